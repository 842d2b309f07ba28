"""Repair drift on joined hosts: stopped units, missing static pods and changed files of ours.

People edit and move the manifests of static pods, for example to restart one. So an edited manifest stays as it is, and a missing one is
restored only after a while. etcd's manifest is never restored: that could start etcd in the middle of a restore.

The phases for /etc/hosts, load balancers and certificates repair those by themselves.
"""

from __future__ import annotations

from collections.abc import Mapping

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, KeepManifests, PutFiles, RestoreManifests, StartUnits
from sealcluster.core.paths import API_SERVER_MANIFEST, ETCD_MANIFEST, MANIFESTS
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.drift_repair import (
    CONTROL_PLANE,
    COPIES,
    PATIENCE,
    PORTS,
    REWRITE_JOB,
    changed_files,
    drift,
    missing_manifests,
    restorable_manifests,
    stopped_units,
)
from sealcluster.rules.etcd.restore import left_stopped
from sealcluster.rules.rootfs_files import files_digest

START = ActionType("start-units", "start units", Stops.NOTHING)
RESTORE = ActionType("restore-manifests", "restore static pods", Stops.NOTHING)
KEEP = ActionType("keep-manifests", "copy edited static pods", Stops.NOTHING)
REWRITE = ActionType("rewrite-files", "rewrite files", Stops.NOTHING)


class DriftRepair(Phase):
    """None of these repairs interrupts a workload, so hosts are repaired side by side."""

    name = "drift-repair"
    title = "repairing drift"

    def plan(self, view: ClusterView) -> PhasePlan:
        """What is stopped, missing or changed on joined hosts."""
        actions: list[Action] = []
        problems: list[Problem] = []
        joined = [h for h in view.desired if view.joined(h) and h.facts is not None and h.name not in view.updates.updating]
        without_etcd = tuple(h.name for h in joined if ETCD_MANIFEST in missing_manifests(view, h))
        for host in joined:
            stopped, changed = stopped_units(view, host), changed_files(view, host)
            missing = restorable_manifests(view, host)
            problems += self._unrestorable(view, host)
            if missing:
                actions.append(self._restore(host, missing, without_etcd))
            if working := working_edits(view, host):
                actions.append(Action(self.name, KEEP, host.name, why=f"edited: {', '.join(name for name, _ in working)}"))
            if stopped and not host.node_missing:  # a restarted kubelet would register a deleted Node with another pod network
                actions.append(Action(self.name, START, host.name, why=f"stopped: {', '.join(stopped)}"))
            if changed:
                actions.append(Action(self.name, REWRITE, host.name, why=f"{len(changed)} changed"))
        touched = {a.host for a in actions}
        return PhasePlan(tuple(actions), tuple(problems), done=len(joined) - len(touched), total=len(joined))

    def _restore(self, host: HostView, missing: tuple[str, ...], without_etcd: tuple[str, ...]) -> Action:
        """API servers must not start while somebody restores etcd, on whatever host."""
        waiting_for = ""
        if without_etcd:
            waiting_for = waits.for_person(f"etcd's manifest on {without_etcd[0]}", without_etcd[0])
        elif any(host.unchanged_for.get(name, 0.0) < PATIENCE for name in missing):
            waiting_for = waits.for_time(f"somebody to put them back, for {PATIENCE / 60:.0f} minutes")
        why = f"missing: {', '.join(missing)}"
        return Action(self.name, RESTORE, host.name, why=why, waiting_for=waiting_for, watch=(host.name, *without_etcd))

    def _unrestorable(self, view: ClusterView, host: HostView) -> list[Problem]:
        """Missing manifests that a person must restore: etcd's, and those without a copy."""
        assert host.facts is not None
        problems = []
        for name in sorted(set(missing_manifests(view, host)) - set(restorable_manifests(view, host))):
            pod = host.facts.static_pods.get(name)
            text = f"{host.name}: the static pod {MANIFESTS}/{name} is missing"
            if pod is None:
                remedy = "restore the file from a backup, or remove the host and add it again"
                problems.append(Problem(Reason.DRIFT_FOUND, f"{text}, and the host has no copies of it", host.name, self.name, remedy))
                continue
            copy = f"{COPIES}/{name}" if pod.healthy == pod.written else f"{COPIES}/healthy/{name}"
            remedy = f"once no restore of etcd is in progress, run on {host.name}: cp -p {copy} {MANIFESTS}/"
            if left_stopped(host):  # its data may be older than those of other hosts
                remedy = "a restore of etcd that these records do not know has stopped it; ask for one again: sealcluster restore"
            problems.append(
                Problem(Reason.ETCD_UNHEALTHY, f"{text}, and SealCluster never starts etcd unasked", host.name, self.name, remedy)
            )
        return problems

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One repair."""
        host = view.hosts[action.host]
        if action.type is START:
            units = stopped_units(view, host)
            job = Job("start-units", digest(*units), StartUnits(units), timeout=120)
        elif action.type is RESTORE:
            missing = restorable_manifests(view, host)
            job = Job("restore-manifests", digest(*missing), RestoreManifests(missing), timeout=60)
        elif action.type is KEEP:
            edits = working_edits(view, host)
            job = Job("keep-manifests", digest(*(part for edit in edits for part in edit)), KeepManifests(edits), timeout=60)
        else:
            files = changed_files(view, host)
            job = Job(REWRITE_JOB, files_digest(files), PutFiles(files), timeout=60)
        await context.executor.run(host.name, job, reason=Reason.DRIFT_FOUND)

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Whether anything differs from what we left."""
        found = [str(difference) for difference in drift(view)]
        more = f" (and {len(found) - 5} more)" if len(found) > 5 else ""
        text = f"{'; '.join(found[:5])}{more}"
        return {ConditionType.DRIFTED: ConditionValue.true(Reason.DRIFT_FOUND, text) if found else ConditionValue.false()}


def working_edits(view: ClusterView, host: HostView) -> tuple[tuple[str, str], ...]:
    """(file name, digest) of manifests that differ from the copy to restore, have not changed for a while, and whose pods run well."""
    if host.facts is None or not host.is_control_plane or not view.joined(host):
        return ()
    found = []
    for name in CONTROL_PLANE:
        pod = host.facts.static_pods.get(name)
        if pod is None or pod.actual in (None, pod.healthy) or host.unchanged_for.get(name, 0.0) < PATIENCE:
            continue
        if _runs(view, host, name):
            found.append((name, str(pod.actual)))
    return tuple(found)


def _runs(view: ClusterView, host: HostView, manifest: str) -> bool:
    assert host.facts is not None
    if manifest == API_SERVER_MANIFEST:
        return host.name in view.cluster.ready_control_plane
    if manifest == ETCD_MANIFEST:
        return host.facts.etcd is not None and host.facts.etcd.healthy
    return PORTS[manifest] in host.facts.listening
