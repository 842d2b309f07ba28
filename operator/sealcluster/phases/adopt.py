"""Adopt a running cluster that another tool has made, and later begin its conversion to a built-in image.

The adoption writes the records that the cluster's creation would have written, and changes nothing else. The cluster
counts as initialised last, so a crash at any point repeats the whole action. Hosts that people join later with
kubeadm are adopted in the same way.

Naming a built-in image begins the conversion. From then on all phases take part, and the rollout updates each foreign
host like any other.
"""

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from sealcluster.api import ROTATE_ENCRYPTION_KEY_ANNOTATION, Network, made_from
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.network import SEALOS_SUBNETS
from sealcluster.api.validation.immutable_fields import CONVERTED
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.inspection import HostInspection
from sealcluster.core.journal_steps import CLAIM_JOB, INIT_SCRIPT, JOIN_JOB
from sealcluster.core.keys.key_files import IN_USE, OWN_FILES, SERVICE_ACCOUNT_FILES, pair_in
from sealcluster.core.ops import Claim, Job, TakeSnapshot
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.ports import PKI
from sealcluster.core.requests import ROTATIONS
from sealcluster.core.rotation.authorities import replaced
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import HOST_WORK
from sealcluster.core.state import StateRecord
from sealcluster.core.state.hosts import InventoryEntry
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.conversion import prepare
from sealcluster.render.foreign_cluster import with_edits
from sealcluster.render.yaml_writer import dump
from sealcluster.rules import waits
from sealcluster.rules.adoption.conversion import needs_preparation, obstacles, reason_not_to_prepare, replacement_problems
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster, refusal
from sealcluster.rules.etcd.snapshots import SCHEDULED_JOB
from sealcluster.rules.hosts.ownership import ours
from sealcluster.rules.names import CONVERSION_JOB
from sealcluster.rules.records.inventory import current_entry, new_entry
from sealcluster.rules.requests import requested
from sealcluster.rules.rollout.approval import closed_window, missing_approval
from sealcluster.rules.safety import authorisations

ADOPT = ActionType("adopt", "adopt the running cluster", Stops.NOTHING)
ADD = ActionType("add", "adopt the host", Stops.NOTHING)
UPDATE = ActionType("update", "update its record", Stops.NOTHING)
FOLLOW = ActionType("follow", "record Kubernetes {subject}", Stops.NOTHING)
CONVERT = ActionType("convert", "begin the conversion", Stops.NOTHING)
PREPARE = ActionType("prepare", "prepare the conversion", Stops.NOTHING)
FINISH = ActionType("finish", "record its conversion", Stops.NOTHING)


class Adopt(Phase):
    """The phase that adopts a cluster. Until the conversion, it takes the place of all phases that install anything."""

    name = "adopt"
    title = "adopting the cluster"
    permit = HOST_WORK.also_during(Activity.REMOVAL)
    milestone = True
    changes_nodes = True
    cancel_on_deletion = False
    installs = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan one adoption of the cluster, then one for each host that joins later, and at last the conversion."""
        if not view.adopted:
            return self._plan_conversion(view)
        if not view.initialized:
            return self._plan_adoption(view)
        actions = list(self._host_actions(view))
        done = len(view.desired_hosts) - len(actions)
        versions = {view.version_of(host) for host in view.joined_control_plane}
        if len(versions) == 1 and view.state.version not in versions:
            actions.append(Action(self.name, FOLLOW, why="somebody has upgraded the cluster", subject=versions.pop()))
        if view.spec.images and not actions:
            waiting_for = _reason_not_to_convert(view)
            actions.append(Action(self.name, CONVERT, why="spec.images names an image", waiting_for=waiting_for))
        return PhasePlan(tuple(actions), tuple(self._problems(view)), done=done, total=len(view.desired_hosts))

    def _plan_adoption(self, view: ClusterView) -> PhasePlan:
        """Plan the adoption of all hosts in one action, which waits until they all answer."""
        unreachable = [host.name for host in view.desired_hosts if host.facts is None]
        waiting_for = waits.answer(unreachable[0]) if unreachable else None
        retention = authorisations.to_prune_snapshots(view, view.control_plane[0]) if view.control_plane else None
        action = Action(self.name, ADOPT, why="spec.adopt asks for it", waiting_for=waiting_for, authorisation=retention)
        return PhasePlan((action,), total=len(view.desired_hosts))

    def _host_actions(self, view: ClusterView) -> Iterator[Action]:
        """Yield an action for each reachable host of an adopted cluster whose record is missing or outdated."""
        for host in view.desired_hosts:
            if host.facts is None:
                continue
            is_new_machine = host.entry is None and view.node(host) is None
            if is_new_machine and view.spec.images:
                continue  # it joins after the conversion
            is_adopted = host.entry is not None and ours(view, host) and host.done(JOIN_JOB)
            if not is_adopted:
                waiting_for = _reason_to_await_api_server(view)
                yield Action(self.name, ADD, host.name, why="it is not on record", waiting_for=waiting_for)
            elif host.entry != _foreign_entry(view, host):
                yield Action(self.name, UPDATE, host.name, why="how to reach it has changed")

    def _plan_conversion(self, view: ClusterView) -> PhasePlan:
        """Plan the preparation of each foreign host, and the record of its conversion once the rollout has updated it.

        A preparation may restart the kubelet, whose pods are then unready for a moment. So it takes a slot of the budget.
        """
        hosts = [host for host in view.desired_hosts if host.foreign and view.desired_images(host)]
        actions = []
        for host in hosts:
            if needs_preparation(view, host):
                prepare = Action(self.name, PREPARE, host.name, why="it is foreign", job=CONVERSION_JOB, takes_slot=Purpose.RESTART)
                actions.append(prepare.after(reason_not_to_prepare(view, host)))
            elif host.done(INIT_SCRIPT):
                actions.append(Action(self.name, FINISH, host.name, why="it runs the built-in image"))
        return PhasePlan(tuple(actions), total=len(actions))

    def _problems(self, view: ClusterView) -> Iterator[Problem]:
        """Yield the problems with the keys and certificate authorities of an adopted cluster, and with its conversion."""
        if view.spec.images:
            yield from replacement_problems(view, self.name)
        for annotation in (*ROTATIONS, ROTATE_ENCRYPTION_KEY_ANNOTATION):
            if requested(view, annotation):
                text = f"{annotation}: SealCluster does not replace the keys of an adopted cluster"
                yield Problem(Reason.ADOPTION_REFUSED, text, phase=self.name, remedy="remove the annotation")
        if view.pki is None:
            text = "the Secrets with the cluster's CAs are missing"
            yield Problem(Reason.PKI_MISSING, text, phase=self.name, remedy="restore them from a backup", cluster=True)
        elif replaced(view.pki):  # earlier releases have adopted such clusters
            yield Problem(
                Reason.ADOPTION_REFUSED,
                "the cluster's ca.crt has a chain, so SealCluster renews no certificates",
                phase=self.name,
                remedy="renew them with kubeadm, or undo the adoption and follow what `sealcluster adopt` says",
                terminal=False,
                housekeeping=True,
            )

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Carry out one step of the adoption or the conversion.

        Hosts are inspected first, and nothing is written anywhere if something stands in the way.
        """
        if action.type is UPDATE:
            entry = _foreign_entry(view, view.hosts[action.host])
            await context.executor.update_state(lambda state: _with_updated_entry(state, entry))
        elif action.type is FOLLOW:
            await context.executor.update_state(lambda state: replace(state, version=action.subject))
        elif action.type is CONVERT:
            await _begin_conversion(context, view)
        elif action.type is PREPARE:
            await prepare(context, view, view.hosts[action.host])
        elif action.type is FINISH:
            await context.executor.update_state(lambda state: state.with_changed_host(action.host, foreign=False))
        elif action.type is ADD:
            await _adopt_host(context, view, view.hosts[action.host])
        else:
            await _adopt_cluster(context, view)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the hosts to observe again. An action on the whole cluster, such as its adoption, concerns all."""
        return (action.host,) if action.host else view().hosts

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Return True for the conditions of what is not installed in an adopted cluster, so that it can be Ready."""
        if not view.adopted:
            return {}
        unmanaged = (
            ConditionType.IMAGE_AVAILABLE,
            ConditionType.REGISTRY_AVAILABLE,
            ConditionType.ENDPOINT_REACHABLE,
            ConditionType.GUESTS_APPLIED,
        )
        return dict.fromkeys(unmanaged, ConditionValue.true(message="not managed in an adopted cluster"))


async def _adopt_cluster(context: Context, view: ClusterView) -> None:
    """Check the cluster, claim its hosts, store its authorities, take a snapshot, and record it as initialised."""
    executor = context.executor
    cluster = await _inspect(context, view, (*view.control_plane, *view.workers))
    if cluster.first.nodes:  # without Nodes, the checks below say what is wrong
        _require_matching_nodes(cluster, view.desired_hosts)
    if error := refusal(cluster.checks()):
        raise error
    _require_matching_settings(view, cluster)

    def with_all_hosts(state: StateRecord) -> StateRecord:
        for host in view.desired_hosts:
            state = state.with_host(_foreign_entry(view, host))
        return replace(state, adopted=True, version=cluster.version, made_from=made_from(view.spec))

    await executor.update_state(with_all_hosts)
    await asyncio.gather(*(_claim(context, view, host) for host in view.desired_hosts))

    first = view.control_plane[0].name
    etcd = cluster.first.facts.etcd
    assert etcd is not None
    key_files = await executor.read_files(first, OWN_FILES)
    pki = _pki_of(key_files, registry_password=digest(context.token(), context.token()))
    context.certs.verify(pki)
    if view.pki is None:
        await executor.create_pki(pki)
    elif view.pki.ca != pki.ca:
        raise _refused("its records have the CAs of another cluster", "adopt the cluster under another name")

    snapshot = TakeSnapshot(cluster.version, view.spec.etcd.snapshots.keep)
    job = Job(SCHEDULED_JOB, digest("snapshot after", 0), snapshot, timeout=3600)
    await executor.run(first, job, reason=Reason.SNAPSHOT_FAILED)
    await asyncio.gather(*(executor.refresh(host.name) for host in view.desired_hosts))  # or they would look unclaimed
    init = InitRecord(etcd_cluster_id=etcd.cluster_id, ca_hash=context.certs.ca_hash(pki))
    await executor.update_state(lambda state: replace(state, init=init, pki_created=True))


async def _adopt_host(context: Context, view: ClusterView, host: HostView) -> None:
    """Check, record and claim a host that somebody has joined to the adopted cluster."""
    assert view.leader is not None
    cluster = await _inspect(context, view, (view.leader, host))
    _require_matching_nodes(cluster, (host,))
    own_checks = [check for check in cluster.checks() if check.host == host.name]
    if error := refusal(own_checks):
        raise error
    await context.executor.update_state(lambda state: state.with_host(_foreign_entry(view, host)))
    await _claim(context, view, host)


def _foreign_entry(view: ClusterView, host: HostView) -> InventoryEntry:
    """Return the inventory entry of an adopted host. No image has set the host up, so none can clean it."""
    entry = new_entry(view, host) if host.entry is None else current_entry(view, host)
    return replace(entry, foreign=True, clean=(), clean_env={})


def _with_updated_entry(state: StateRecord, entry: InventoryEntry) -> StateRecord:
    """Return the record with this entry, unless its host has been removed meanwhile."""
    if entry.name not in state.inventory:
        return state
    return state.with_host(entry)


def _reason_not_to_convert(view: ClusterView) -> Wait | None:
    """Return what the conversion waits for, or None if it may begin."""
    hosts = [host for host in view.hosts.values() if host.entry is not None]
    for host in hosts:
        if host.leaving:
            return waits.removal(host.name)
        if host.facts is None:
            return waits.answer(host.name)
    if not all(view.desired_images(host) for host in hosts):
        return waits.CLUSTER_IMAGES
    if missing_approval(view, Adopt.name):
        return waits.for_person("its approval")
    if closed_window(view, Adopt.name):
        return waits.for_time("a maintenance window")
    return _reason_to_await_api_server(view)


def _reason_to_await_api_server(view: ClusterView) -> Wait | None:
    """Return the wait for an API server, or None if a control-plane host can be asked."""
    return waits.for_health("an API server") if view.leader is None else None


async def _begin_conversion(context: Context, view: ClusterView) -> None:
    """Record that the conversion has begun. The hosts stay as they were until then."""
    # A host is prepared already if the records are older than the conversion.
    has_begun = any(host.done(CONVERSION_JOB) for host in view.desired_hosts)
    if not has_begun:
        await _store_edits(context, view)

    def with_conversion_begun(state: StateRecord) -> StateRecord:
        return replace(state, converted=True, made_from={**state.made_from, **CONVERTED})

    await context.executor.update_state(with_conversion_begun)


async def _store_edits(context: Context, view: ClusterView) -> None:
    """Check all hosts, then put the edits of their static pods into the configuration by which kubeadm upgrades."""
    assert view.leader is not None
    others = [host for host in view.desired_hosts if host.entry is not None and host is not view.leader]
    cluster = await _inspect(context, view, (view.leader, *others))
    if error := refusal(cluster.checks(), "converting the cluster"):
        raise error
    if error := refusal(obstacles(view, cluster), "converting the cluster"):
        raise error
    endpoint = f"{view.spec.endpoint.domain}:{view.spec.endpoint.port}"
    configuration = with_edits(list(cluster.control_plane.values()))
    stored = dump([{**configuration, "controlPlaneEndpoint": endpoint}])
    await context.executor.workload.change_kubeadm_configuration(lambda _: stored)


async def _inspect(context: Context, view: ClusterView, hosts: Sequence[HostView]) -> ForeignCluster:
    """Inspect these hosts in parallel. The first must be a control-plane host, because it tells of the cluster."""
    inspections: list[HostInspection] = await asyncio.gather(*(context.executor.inspect(host.name) for host in hosts))
    first = inspections[0]
    if first.error and view.initialized:
        raise TransientError(f"asking the API on {hosts[0].name}: {first.error}", reason=Reason.CONTROL_PLANE_UNHEALTHY)
    by_name = {host.name: inspection for host, inspection in zip(hosts, inspections, strict=True)}
    return ForeignCluster(first, by_name, view.now, view.state.cluster_id)


async def _claim(context: Context, view: ClusterView, host: HostView) -> None:
    """Claim the host and mark it as joined, so that its journal reads like that of a host that we have joined."""
    op = Claim(view.state.cluster_id, host.name, adopted=True)
    for step in (CLAIM_JOB, JOIN_JOB):
        if ours(view, host) and host.done(step):
            continue
        job = Job(step, digest(op.cluster_id, host.name), op, timeout=60)
        await context.executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)


def _require_matching_nodes(cluster: ForeignCluster, hosts: Sequence[HostView]) -> None:
    """Raise TerminalError unless each host has a Node with the name, the role and the address that the spec says."""
    nodes = {node.name: node for node in cluster.first.nodes}
    for host in hosts:
        if host.name not in nodes:
            remedy = "give the host the name of its Node; a new machine must join with kubeadm first"
            raise _refused(f"the cluster has no Node {host.name}", remedy)
        if cluster.hosts[host.name].is_control_plane != host.is_control_plane:
            role = "worker" if host.is_control_plane else "control-plane"
            raise _refused(f"{host.name} has another role", f"set its roles in spec.hosts to [{role}]")
        address = nodes[host.name].address
        if host.node_ip != address:
            raise _refused(f"the Node {host.name} has another address", f"set its nodeIP in spec.hosts to {address}")


def _require_matching_settings(view: ClusterView, cluster: ForeignCluster) -> None:
    """Raise TerminalError unless the spec has the cluster's networks, its port and the names in its certificates.

    Those fields cannot change later, and renewed certificates get their names from the spec.
    """
    spec = view.spec
    found = cluster.settings()
    network = Network.model_validate(SEALOS_SUBNETS | found.get("network", {}))
    pod_subnet = found.get("network", {}).get("podSubnet", spec.network.pod_subnet)  # kubeadm may not know it
    port = found.get("endpoint", {}).get("port", 6443)
    for path, in_cluster, in_spec in (
        ("network.serviceSubnet", network.service_subnet, spec.network.service_subnet),
        ("network.podSubnet", pod_subnet, spec.network.pod_subnet),
        ("network.dnsDomain", network.dns_domain, spec.network.dns_domain),
        ("endpoint.port", port, spec.endpoint.port),
    ):
        if in_cluster != in_spec:
            raise _refused(f"spec.{path} is {in_spec}, but the cluster has {in_cluster}", f"set it to {in_cluster}")
    extra_names = found.get("certificates", {}).get("extraSANs", ())
    lost = [name for name in extra_names if name not in spec.own_api_names]
    if lost:
        why = f"the API servers' certificates have the names {', '.join(lost)}"
        raise _refused(why, "add them to spec.certificates.extraSANs")


def _refused(why: str, remedy: str) -> TerminalError:
    return TerminalError(f"adopting the cluster: {why}", reason=Reason.ADOPTION_REFUSED, remedy=remedy)


def _pki_of(files: Mapping[str, str], registry_password: str) -> PKI:
    """Return the authorities and keys in a host's files. The password is for the registry that a conversion starts."""
    public, private = (files.get(path, "") for path in SERVICE_ACCOUNT_FILES)
    authorities = {name: pair_in(files, stem) for name, stem in IN_USE.items()}
    return PKI(authorities["ca"], authorities["etcd"], authorities["proxy"], (public, private), registry_password)
