"""Read workloads with their pods and errors, and record before a drain how available they are."""

import asyncio
import logging
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from sealcluster.core.errors import SealError, StateConflict
from sealcluster.core.host_view import HostView
from sealcluster.core.objects import Object, ObjectId, PodProblem, field_at, printable
from sealcluster.core.ports import Workload
from sealcluster.core.rollout.applications import (
    SCALED_KINDS,
    Found,
    available_before,
    common_labels,
    key_of,
    owners_of,
    pods_by_workload,
    ready_since,
    seconds_in_doubt,
    without_credentials,
    workload_with,
)
from sealcluster.core.state import StateRecord
from sealcluster.core.state.rollout import MovedWorkload
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.rules.rollout.applications import application_gate, is_drain_recorded, settle_seconds, with_drain

log = logging.getLogger("sealcluster.engine")

MAX_CONCURRENT = 8
"""Maximum number of workloads that are read at the same time."""
ERROR_SECONDS = 10.0
"""Shortest time between two readings of a pod's error, which asks a kubelet for its log."""
_HELD_VOLUME = ("Multi-Attach error", "Waiting for detach")
"""With these words, an event says that a pod waits for a volume that another Node has. The second are those of newer versions."""


async def record_applications(context: Context, view: ClusterView, host: HostView) -> None:
    """Record that the host's drain is about to begin, and the workloads that have pods there unless the built-in gate is off."""
    if is_drain_recorded(view, host):
        return
    workloads = await _workloads_on(context, view, host.name) if application_gate(view.spec) is not None else {}

    def with_host(state: StateRecord) -> StateRecord:
        moved = with_drain(view, state.moved, host.name, workloads)
        if moved is None:
            raise StateConflict(f"the drain of {host.name} waits, because other drains have just moved as many workloads as can be watched")
        return replace(state, moved=moved)

    await context.executor.update_state(with_host)


async def _workloads_on(context: Context, view: ClusterView, node: str) -> dict[str, MovedWorkload]:
    """Return the workloads that have pods on this Node and are available, by their keys."""
    api = context.executor.workload
    pods, daemon_pods = await asyncio.gather(api.pods_on(node), api.daemon_pods_on(node))
    daemon_sets = owners_of(daemon_pods, node)
    owners, nodes = owners_of(pods) | daemon_sets, dict.fromkeys(daemon_sets, node)
    results = await read_workloads(api, owners, nodes)
    new = [found for key, found in results.items() if isinstance(found, Found) and key not in view.state.moved.workloads]
    if pause := max((seconds_in_doubt(found.pods, context.clock.now(), settle_seconds(view.spec)) for found in new), default=0.0):
        await context.clock.sleep(pause)  # a workload that has never worked is Ready until its first crash, and must not stop the rollout
        results = await read_workloads(api, owners, nodes)
    now, workloads = context.clock.now(), {}
    for key, owner in owners.items():
        found = results[key]
        if isinstance(found, SealError):
            raise found
        if available := available_before(found.pods, now, settle_seconds(view.spec)):
            identity = (owner.api_version, owner.kind, owner.namespace, owner.name)
            workloads[key] = MovedWorkload(*identity, found.uid, available, now, nodes.get(key, ""))
    return workloads


async def read_workloads(
    api: Workload, workloads: Mapping[str, ObjectId], nodes: Mapping[str, str] | None = None
) -> dict[str, Found | SealError]:
    """Return each of these workloads by its key, or the error with which it could not be read. `nodes` has those of DaemonSets.

    A custom resource is known only by its pods. Those of one namespace share one list, and so do the DaemonSets of one Node.
    """
    limit = asyncio.Semaphore(MAX_CONCURRENT)
    results: dict[str, Found | SealError] = {}

    async def read(node: str, keys: Sequence[str]) -> None:
        first = workloads[keys[0]]
        try:
            async with limit:
                if first.group_kind in SCALED_KINDS:
                    results[keys[0]] = await _read_scaled(api, first)
                    return
                listed = pods_by_workload(await (api.daemon_pods_on(node) if node else api.list_objects("v1", "Pod", first.namespace)))
                for key in keys:
                    pods = listed.get(key_of(workloads[key]), ())
                    results[key] = await _read_daemon(api, workloads[key], pods) if node else workload_with(_stub(workloads[key]), pods)
        except SealError as error:
            results.update(dict.fromkeys(keys, error))

    groups: dict[tuple[str, str], list[str]] = {}
    for key, workload in workloads.items():
        node = (nodes or {}).get(key, "")
        shared = key if workload.group_kind in SCALED_KINDS else workload.namespace
        groups.setdefault((node, "" if node else shared), []).append(key)
    await asyncio.gather(*(read(node, keys) for (node, _), keys in groups.items()))
    return results


async def _read_scaled(api: Workload, workload: ObjectId) -> Found:
    """Read a workload of one of Kubernetes' own kinds, and the pods that it selects."""
    found = await api.find_object(workload)
    if found is None or found["metadata"].get("deletionTimestamp"):
        return Found(_stub(workload))
    labels = field_at(found, "spec", "selector", "matchLabels") or {}
    selector = ",".join(f"{name}={value}" for name, value in labels.items())
    listed = pods_by_workload(await api.list_objects("v1", "Pod", workload.namespace, selector))
    return workload_with(found, listed.get(key_of(workload), ()), found["spec"].get("replicas", 1))


async def _read_daemon(api: Workload, workload: ObjectId, pods: Sequence[Object]) -> Found:
    """Read a DaemonSet that has these pods on one Node. If it has none there and lacks none, it no longer selects that Node."""
    found = await api.find_object(workload)
    if found is None or found["metadata"].get("deletionTimestamp"):
        return Found(_stub(workload))
    status = found.get("status") or {}
    lacks_pods = status.get("currentNumberScheduled", 0) < status.get("desiredNumberScheduled", 0)
    return workload_with(found, pods, int(bool(pods) or lacks_pods))


@dataclass
class Trouble:
    """Why the pods of a workload do not work. That is remembered, because a pod that keeps crashing shows no error while it runs."""

    problem: PodProblem | None = None
    asked_at: float = float("-inf")

    @property
    def is_error(self) -> bool:
        """True if a pod has crashed or could not start."""
        return self.problem is not None and self.problem.is_error

    async def explain(self, api: Workload, found: Found, lacking: Sequence[Object], now: float) -> None:
        """Read why these pods are not available, or why none is created, if that is due. `now` is a monotonic time."""
        unready = [pod for pod in lacking if ready_since(pod) is None]
        if now - self.asked_at < ERROR_SECONDS:
            return
        self.asked_at = now
        labels = common_labels(unready) if unready else {}  # the selector of a custom resource is not known
        try:
            problem = await api.pod_problem({**found.manifest, "spec": {"selector": {"matchLabels": labels}}})
            if problem is None and unready and (warning := await api.pod_warning(unready[0])):  # a failed mount, sandbox or probe
                is_held = any(words in warning for words in _HELD_VOLUME)
                problem = PodProblem(f"{_state_of(unready)}: {warning}", is_error=False, volume_is_held=is_held)
        except SealError as error:
            log.info("reading the error of %s: %s", ObjectId.of(found.manifest), error.message)
            return
        if problem is not None and (problem.is_error or not self.is_error):
            self.problem = problem

    def describe(self, lacking: Sequence[Object]) -> str:
        """Return the error, or else the state of one of the pods that are not available; empty if there is neither."""
        return without_credentials(self.problem.text) if self.problem is not None else _state_of(lacking)


def _state_of(lacking: Sequence[Object]) -> str:
    """Name a pod that is not available although it shows no error; empty if pods are missing."""
    if not lacking:
        return ""
    unready = [pod for pod in lacking if ready_since(pod) is None]
    pod = (unready or lacking)[0]
    where = f" on {node}" if (node := pod["spec"].get("nodeName")) else ""
    return printable(f"the pod {pod['metadata']['name']}{where} {'is not Ready' if unready else 'has not been Ready for long enough'}")


def _stub(workload: ObjectId) -> Object:
    """Return a manifest with nothing but the identity of the workload."""
    metadata = {"namespace": workload.namespace, "name": workload.name, "uid": ""}
    return {"apiVersion": workload.api_version, "kind": workload.kind, "metadata": metadata}
