"""Adopt a running cluster that another tool has made: write the records that its creation would have written, and change nothing else.

The cluster counts as initialised last, so a crash at any point repeats the whole action. Hosts that people join later with kubeadm are adopted
in the same way.

Naming a built-in image begins the conversion. From then on all phases take part, and the rollout updates each foreign host like any other.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from sealcluster.api import ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION, Network, made_from
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.validation.immutable_fields import CONVERTED
from sealcluster.core.authorities import replaced
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.inspection import HostInspection
from sealcluster.core.journal_steps import CLAIM_JOB, INIT_SCRIPT, JOIN_JOB
from sealcluster.core.key_files import IN_USE, OWN_FILES, SERVICE_ACCOUNT_FILES, pair_in
from sealcluster.core.ops import Claim, Job, TakeSnapshot
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.ports import PKI
from sealcluster.core.state import InitRecord, InventoryEntry, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.conversion import prepare
from sealcluster.render.foreign_cluster import with_edits
from sealcluster.render.yaml_writer import dump
from sealcluster.rules import waits
from sealcluster.rules.adoption.conversion import PREPARE_JOB, needs_preparation, obstacles, reason_not_to_prepare
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster, refusal
from sealcluster.rules.disruption import max_unavailable
from sealcluster.rules.etcd.snapshots import SCHEDULED_JOB
from sealcluster.rules.host_removal import ours
from sealcluster.rules.inventory import current_entry, new_entry
from sealcluster.rules.names import running_job
from sealcluster.rules.requests import requested
from sealcluster.rules.rollout.approval import closed_window, missing_approval

ADOPT = ActionType("adopt", "adopt the running cluster", Stops.NOTHING)
ADD = ActionType("add", "adopt the host", Stops.NOTHING)
UPDATE = ActionType("update", "update its record", Stops.NOTHING)
FOLLOW = ActionType("follow", "record Kubernetes {subject}", Stops.NOTHING)
CONVERT = ActionType("convert", "begin the conversion", Stops.NOTHING)
PREPARE = ActionType("prepare", "prepare the conversion", Stops.NOTHING)
FINISH = ActionType("finish", "record its conversion", Stops.NOTHING)


class Adopt(Phase):
    """Takes the place of all phases that install something."""

    name = "adopt"
    title = "adopting the cluster"
    milestone = True
    changes_nodes = True
    cancel_on_deletion = False
    installs = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """All hosts together, and later each new one by itself."""
        if not view.adopted:
            return self._conversion(view)
        if not view.initialized:
            silent = next((waits.answer(h.name) for h in view.desired if h.facts is None), "")
            return PhasePlan((Action(self.name, ADOPT, why="spec.adopt asks for it", waiting_for=silent),), total=len(view.desired))
        actions = []
        for host in (h for h in view.desired if h.facts is not None):
            if view.spec.images and host.entry is None and view.node(host) is None:
                continue  # it joins after the conversion
            if host.entry is None or not (ours(view, host) and host.done(JOIN_JOB)):
                waiting_for = "" if view.leader is not None else waits.for_health("an API server")
                actions.append(Action(self.name, ADD, host.name, why="it is not on record", waiting_for=waiting_for))
            elif host.entry != _entry(view, host):
                actions.append(Action(self.name, UPDATE, host.name, why="how to reach it has changed"))
        done = len(view.desired) - len(actions)
        versions = {view.version_of(host) for host in view.joined_control_plane}
        if len(versions) == 1 and view.state.version not in versions:
            actions.append(Action(self.name, FOLLOW, why="somebody has upgraded the cluster", subject=versions.pop()))
        if view.spec.images and not actions:
            actions.append(Action(self.name, CONVERT, why="spec.images names an image", waiting_for=_reason_not_to_convert(view)))
        return PhasePlan(tuple(actions), tuple(self._problems(view)), done=done, total=len(view.desired))

    def _conversion(self, view: ClusterView) -> PhasePlan:
        """A preparation may restart the kubelet, whose pods are then unready for a moment. So the hosts take turns."""
        actions = []
        hosts = [h for h in view.desired if h.foreign and view.desired_images(h)]
        busy = [h.name for h in hosts if running_job(h, PREPARE_JOB) or self.key(h.name, PREPARE) in view.running_keys]
        for host in hosts:
            if needs_preparation(view, host):
                waiting_for = reason_not_to_prepare(view, host)
                if not waiting_for and host.name not in busy and not view.failing(host):
                    waiting_for = (
                        waits.for_step(f"{busy[0]} to be prepared", self.name, busy[0]) if len(busy) >= max_unavailable(view) else ""
                    )
                    busy.append(host.name)
                actions.append(Action(self.name, PREPARE, host.name, why="it is foreign", waiting_for=waiting_for, job=PREPARE_JOB))
            elif host.done(INIT_SCRIPT):
                actions.append(Action(self.name, FINISH, host.name, why="it runs the built-in image"))
        return PhasePlan(tuple(actions), total=len(actions))

    def _problems(self, view: ClusterView) -> Iterator[Problem]:
        for annotation in (ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION):
            if requested(view, annotation):
                text = f"{annotation}: SealCluster does not replace the keys of an adopted cluster"
                yield Problem(Reason.ADOPTION_REFUSED, text, phase=self.name, remedy="remove the annotation")
        if view.pki is not None and replaced(view.pki):  # earlier releases have adopted such clusters
            text = "the cluster's ca.crt has a chain, so SealCluster renews no certificates"
            remedy = "renew them with kubeadm, or undo the adoption and follow what `sealcluster adopt` says"
            yield Problem(Reason.ADOPTION_REFUSED, text, phase=self.name, remedy=remedy, terminal=False, housekeeping=True)
        if view.pki is None:
            text, remedy = "the Secrets with the cluster's certificate authorities are missing", "restore them from a backup"
            yield Problem(Reason.PKI_MISSING, text, phase=self.name, remedy=remedy, cluster=True)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Look first. Nothing is written anywhere if something stands in the way."""
        if action.type is UPDATE:
            entry = _entry(view, view.hosts[action.host])
            await context.executor.update_state(lambda state: state.with_host(entry) if entry.name in state.inventory else state)
        elif action.type is FOLLOW:
            await context.executor.update_state(lambda state: replace(state, version=action.subject))
        elif action.type is CONVERT:
            await _convert(context, view)
        elif action.type is PREPARE:
            await prepare(context, view, view.hosts[action.host])
        elif action.type is FINISH:
            await context.executor.update_state(lambda state: _converted(state, action.host))
        elif action.type is ADD:
            assert view.leader is not None
            host = view.hosts[action.host]
            cluster = await _look(context, view, (view.leader, host))
            _require_matching_nodes(cluster, (host,))
            if error := refusal([check for check in cluster.checks() if check.host == host.name]):
                raise error
            await context.executor.update_state(lambda state: state.with_host(_entry(view, host)))
            await _claim(context, view, host)
        else:
            await _adopt(context, view)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """The first adoption changes all hosts."""
        return (action.host,) if action.host else view().hosts

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """What SealCluster has not installed keeps no adopted cluster from being Ready."""
        if not view.adopted:
            return {}
        kinds = (ConditionType.IMAGE_AVAILABLE, ConditionType.REGISTRY_AVAILABLE, ConditionType.ENDPOINT_REACHABLE)
        return dict.fromkeys((*kinds, ConditionType.GUESTS_APPLIED), ConditionValue.true(message="not managed in an adopted cluster"))


async def _adopt(context: Context, view: ClusterView) -> None:
    executor = context.executor
    cluster = await _look(context, view, (*view.control_plane, *view.workers))
    _require_matching_nodes(cluster, view.desired if cluster.first.nodes else ())
    if error := refusal(cluster.checks()):
        raise error
    _refuse_other_settings(view, cluster)

    def listed(state: StateRecord) -> StateRecord:
        for host in view.desired:
            state = state.with_host(_entry(view, host))
        return replace(state, adopted=True, version=cluster.version, made_from=made_from(view.spec))

    await executor.update_state(listed)
    await asyncio.gather(*(_claim(context, view, host) for host in view.desired))
    first, etcd = view.control_plane[0].name, cluster.first.facts.etcd
    assert etcd is not None
    pki = _pki(await executor.read_files(first, OWN_FILES), digest(context.token(), context.token()))
    context.certs.verify(pki)
    if view.pki is None:
        await executor.create_pki(pki)
    elif view.pki.ca != pki.ca:
        raise _refused("its records have the authorities of another cluster", "adopt the cluster under another name")
    snapshot = TakeSnapshot(cluster.version, view.spec.etcd.snapshots.keep)
    await executor.run(first, Job(SCHEDULED_JOB, digest("snapshot after", 0), snapshot, 3600), reason=Reason.SNAPSHOT_FAILED)
    await asyncio.gather(*(executor.refresh(host.name) for host in view.desired))  # or they would look released
    init = InitRecord(etcd_cluster_id=etcd.cluster_id, ca_hash=context.certs.ca_hash(pki))
    await executor.update_state(lambda state: replace(state, init=init, pki_created=True))


def _entry(view: ClusterView, host: HostView) -> InventoryEntry:
    """No image has set the host up, so none can clean it."""
    entry = new_entry(view, host) if host.entry is None else current_entry(view, host)
    return replace(entry, foreign=True, clean=(), clean_env={})


def _converted(state: StateRecord, name: str) -> StateRecord:
    return state.with_host(replace(state.inventory[name], foreign=False)) if name in state.inventory else state


def _reason_not_to_convert(view: ClusterView) -> str:
    hosts = [h for h in view.hosts.values() if h.entry is not None]
    if away := next((h.name for h in hosts if h.facts is None or h.leaving), ""):
        return waits.removal(away) if view.hosts[away].leaving else waits.answer(away)
    if not all(view.desired_images(h) for h in hosts):
        return waits.CLUSTER_IMAGES
    if missing_approval(view, Adopt.name) or closed_window(view, Adopt.name):
        return waits.for_person("its approval") if missing_approval(view, Adopt.name) else waits.for_time("a maintenance window")
    return "" if view.leader is not None else waits.for_health("an API server")


async def _convert(context: Context, view: ClusterView) -> None:
    """Begin the conversion. Hosts are as they were until its record is written."""
    has_begun = any(host.done(PREPARE_JOB) for host in view.desired)  # the records are older than the conversion
    if not has_begun:
        await _store_edits(context, view)
    await context.executor.update_state(lambda state: replace(state, converted=True, made_from={**state.made_from, **CONVERTED}))


async def _store_edits(context: Context, view: ClusterView) -> None:
    """Compare all hosts, then put the edits of the static pods into the stored configuration, by which kubeadm upgrades."""
    assert view.leader is not None
    others = [h for h in view.desired if h.entry is not None and h is not view.leader]
    cluster = await _look(context, view, (view.leader, *others))
    if error := refusal(cluster.checks(), "converting the cluster") or refusal(obstacles(view, cluster), "converting the cluster"):
        raise error
    endpoint = f"{view.spec.endpoint.domain}:{view.spec.endpoint.port}"
    stored = dump([{**with_edits(list(cluster.control_plane.values())), "controlPlaneEndpoint": endpoint}])
    await context.executor.workload.change_kubeadm_configuration(lambda _: stored)


async def _look(context: Context, view: ClusterView, hosts: Sequence[HostView]) -> ForeignCluster:
    """The first host must be of the control plane."""
    inspections: list[HostInspection] = await asyncio.gather(*(context.executor.inspect(host.name) for host in hosts))
    if inspections[0].error and view.initialized:
        raise TransientError(f"asking the API on {hosts[0].name}: {inspections[0].error}", reason=Reason.CONTROL_PLANE_UNHEALTHY)
    return ForeignCluster(
        inspections[0], {h.name: inspection for h, inspection in zip(hosts, inspections, strict=True)}, view.now, view.state.cluster_id
    )


async def _claim(context: Context, view: ClusterView, host: HostView) -> None:
    """The journal of the host then says what that of a host which SealCluster has joined says."""
    op = Claim(view.state.cluster_id, host.name, adopted=True)
    for step in (step for step in (CLAIM_JOB, JOIN_JOB) if not (ours(view, host) and host.done(step))):
        await context.executor.run(host.name, Job(step, digest(op.cluster_id, host.name), op, 60), reason=Reason.HOST_CHANGE_FAILED)


def _require_matching_nodes(cluster: ForeignCluster, hosts: Sequence[HostView]) -> None:
    nodes = {node.name: node for node in cluster.first.nodes}
    for host in hosts:
        if host.name not in nodes:
            remedy = "give the host the name of its Node; a new machine must join with kubeadm first"
            raise _refused(f"the cluster has no Node {host.name}", remedy)
        if cluster.hosts[host.name].is_control_plane != host.is_control_plane:
            role = "worker" if host.is_control_plane else "control-plane"
            raise _refused(f"{host.name} has another role", f"set its roles in spec.hosts to [{role}]")
        if host.node_ip != nodes[host.name].address:
            raise _refused(f"the Node {host.name} has another address", f"set its nodeIP in spec.hosts to {nodes[host.name].address}")


def _refuse_other_settings(view: ClusterView, cluster: ForeignCluster) -> None:
    """These fields cannot change later, and renewed certificates get their names from the spec."""
    found, spec = cluster.settings(), view.spec
    network = Network.model_validate(found.get("network", {}))
    for path, wanted, given in (
        ("network.serviceSubnet", network.service_subnet, spec.network.service_subnet),
        ("network.podSubnet", found.get("network", {}).get("podSubnet", spec.network.pod_subnet), spec.network.pod_subnet),
        ("network.dnsDomain", network.dns_domain, spec.network.dns_domain),
        ("endpoint.port", found.get("endpoint", {}).get("port", 6443), spec.endpoint.port),
    ):
        if wanted != given:
            raise _refused(f"spec.{path} is {given}, but the cluster has {wanted}", f"set it to {wanted}")
    if lost := [name for name in found.get("certificates", {}).get("extraSANs", ()) if name not in spec.certificates.extra_sans]:
        raise _refused(f"the API servers' certificates have the names {', '.join(lost)}", "add them to spec.certificates.extraSANs")


def _refused(why: str, remedy: str) -> TerminalError:
    return TerminalError(f"adopting the cluster: {why}", reason=Reason.ADOPTION_REFUSED, remedy=remedy)


def _pki(files: Mapping[str, str], password: str) -> PKI:
    """`password`: of the registry that a conversion starts."""
    public, private = (files.get(path, "") for path in SERVICE_ACCOUNT_FILES)
    pairs = {**{name: pair_in(files, stem) for name, stem in IN_USE.items()}, "sa": (public, private)}
    return PKI(pairs["ca"], pairs["etcd"], pairs["proxy"], pairs["sa"], password)
