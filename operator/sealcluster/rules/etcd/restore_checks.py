"""Decide when etcd needs a restore, which snapshot to suggest for it, and why a restore must not begin."""

import math
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, RESTORE_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import ManagedBy, Remedy, joined, offer
from sealcluster.core.etcd.data_identity import DataLoss
from sealcluster.core.etcd.quorum import foreign_members, members_of_other_etcd
from sealcluster.core.facts import Snapshot
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.journal_steps import INIT_SCRIPT, JOIN_JOB
from sealcluster.core.plan import Problem
from sealcluster.core.requests import refusal_of, unused_value
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.commands import restore_command
from sealcluster.rules.disruption.disruption import first_obstacle
from sealcluster.rules.etcd.damage import damage_of
from sealcluster.rules.etcd.health import members_without_host
from sealcluster.rules.etcd.rebuild import use_backup, way_to_rebuild
from sealcluster.rules.etcd.restore import (
    OWN_DATA,
    can_abort,
    confirmed_data,
    control_plane_on_record,
    members,
    parse_request,
    snapshot_of,
    source_of,
)
from sealcluster.rules.hosts.ownership import replaced
from sealcluster.rules.kubeadm.kubernetes_versions import reason_not_to_roll_back
from sealcluster.rules.names import ETCD_RESTORE, running_job
from sealcluster.rules.removal.host_removal import acknowledged, acknowledgement, new_host_key, out_of_reach

RESTART_SECONDS = 120.0
"""The time that an API server gets to answer again after the update of its host."""
LOST_AFTER = 300.0
"""Seconds without an answer after which the hosts that etcd needs for its quorum count as lost, not as rebooting."""
OR_LOST = "or, if they are lost for good"
WITHDRAW = f"remove the annotation {RESTORE_ANNOTATION}"
_SEE_SNAPSHOTS = "see `sealcluster snapshots` for what there is"
OTHER_SNAPSHOT = Remedy(f"{_SEE_SNAPSHOTS}, or {WITHDRAW}", _SEE_SNAPSHOTS)
"""A command leaves no annotation that a person could remove."""


class Obstacle(NamedTuple):
    """The reason why a restore cannot begin, and its remedy."""

    why: str
    remedy: str | Remedy = OTHER_SNAPSHOT


def obstacle(view: ClusterView, request: str) -> Obstacle | None:
    """Return the first obstacle to this restore, or None if it can begin."""
    checks = (
        _operator_is_outside,
        _every_member_is_known,
        _every_member_answers,
        _lost_hosts_are_lost,
        _snapshot_exists,
        _data_are_ours,
        _snapshot_is_readable,
        _version_can_return,
    )
    return first_obstacle((partial(check, view) for check in checks), request)


def _operator_is_outside(view: ClusterView, request: str) -> Obstacle | None:
    """Require that the operator does not run in the cluster that it restores."""
    if not view.inside:
        return None
    return Obstacle("the operator runs in this cluster, and would stop its own API", restore_from_outside(view, request))


def restore_from_outside(view: ClusterView, request: str) -> Remedy:
    """Return the remedy for a restore of a cluster that manages itself."""
    text = f"{WITHDRAW}, or do it with the command line: {restore_command(view, request)}"
    return offer(text, {RESTORE_ANNOTATION: request}, WITHDRAW)


def _every_member_is_known(view: ClusterView, _request: str) -> Obstacle | None:
    """Require that an adopted cluster has no unknown member of etcd. People may have joined one with kubeadm."""
    if not view.state.adopted or view.restoring:
        return None
    unknown = members_without_host(view)
    if not unknown:
        return None
    member = unknown[0]
    name = member.name or member.id
    remedy = f"add it to spec.hosts or, if its host is gone, run `etcdctl member remove {member.id}`"
    return Obstacle(f"etcd's member {name} is not in spec.hosts, and would go on with the old data", remedy)


def _every_member_answers(view: ClusterView, request: str) -> Obstacle | None:
    """Require that every host which may run etcd is reachable, so that its member can be stopped."""
    unreachable = [host for host in members(view) if host.facts is None or out_of_reach(host)]
    if not unreachable:
        return None
    first = unreachable[0]
    if acknowledged(view, first):
        why = f"{first.name} is acknowledged as lost but still in spec.hosts: it would come back with the old data"
    else:
        why = f"{first.name} does not answer, and its etcd might go on with the old data"
    return Obstacle(why, _remedy_with_new_request(view, unreachable, request))


def _lost_hosts_are_lost(view: ClusterView, _request: str) -> Obstacle | None:
    """Require, for a request that was refused before, that no host which was acknowledged as lost is back.

    A request that waits because hosts are lost must not fire when they return: the cluster then needs no restore.
    """
    if refusal_of(view.state, view.annotations, RESTORE_ANNOTATION) is None:
        return None
    for host in members(view):
        if acknowledged(view, host):
            return Obstacle(f"{host.name} was acknowledged as lost, and answers again")
    return None


def _snapshot_exists(view: ClusterView, request: str) -> Obstacle | None:
    """Require that the snapshot is on a host that has joined the cluster and stays."""
    host = source_of(view, request)
    if host is None or snapshot_of(view, request) is None or not view.joined(host):
        return Obstacle("there is no such snapshot")
    if host.leaving:
        return Obstacle(f"{host.name} leaves the cluster, so that its snapshots cannot be used")
    return None


def _data_are_ours(view: ClusterView, request: str) -> Obstacle | None:
    """Require a confirmation before other data replace the cluster's, while another member or a snapshot has those."""
    name, revision = parse_request(request)
    host = view.hosts[name]
    restores_other_data = revision == 0 and host.lost_data is DataLoss.OTHER_DATA
    is_confirmed = request.partition("@")[0].strip() == confirmed_data(host)
    has_better_data = _best_survivor(view) is not None or newest_snapshot(view) is not None
    if restores_other_data and has_better_data and not is_confirmed:
        return Obstacle(f"etcd has lost its data on {name}", joined(OTHER_SNAPSHOT, offer_other_data(view, host)))
    return None


def offer_restore(view: ClusterView, text: str, source: str, otherwise: str = "") -> Remedy:
    """Return the text with the command that restores this snapshot, or these data of a member."""
    request = unused_value(view.state, RESTORE_ANNOTATION, source)
    return offer(f"{text}: {restore_command(view, request)}", {RESTORE_ANNOTATION: request}, otherwise)


def offer_other_data(view: ClusterView, host: HostView) -> Remedy:
    """Return the remedy that keeps what a member has in place of the cluster's data. Only a person knows what that is."""
    text = "only if you have filled it again, keep the running data, which discards every object that they lack"
    return offer_restore(view, text, confirmed_data(host))


def remedy_for_unknown_restore(view: ClusterView) -> str | Remedy:
    """Return the remedy for a member that was stopped by a restore of which the records know nothing, not even its snapshot."""
    cause = "a restore of etcd that these records do not know has stopped it"
    without_request = f"{cause}; ask for one again, with a snapshot or a backup that `sealcluster snapshots` lists"
    source = newest_snapshot(view)
    if source is None:
        return without_request
    text = f"{cause}; ask for one again, for example with the newest snapshot, which discards all later writes"
    return offer_restore(view, text, source, without_request)


def newest_snapshot(view: ClusterView) -> str | None:
    """Return the request for the newest usable snapshot, if there is one."""
    return _other_snapshot(view, math.inf)


def has_running_survivor(view: ClusterView) -> bool:
    """Return whether an undamaged member runs with the cluster's data, which are then newer than every snapshot and backup."""
    survivor = _best_survivor(view)
    return survivor is not None and _runs_etcd(survivor)


def _snapshot_is_readable(view: ClusterView, request: str) -> Obstacle | None:
    """Require that the snapshot is not of a newer Kubernetes than the control plane."""
    snapshot = snapshot_of(view, request)
    if snapshot is None or is_readable(view, snapshot):
        return None
    version = _version_after_restore(view)
    return Obstacle(f"the snapshot is of {snapshot.version}, which the control plane of {version} cannot read")


def _version_can_return(view: ClusterView, request: str) -> Obstacle | None:
    """Require that a return to an earlier version is possible, and that the snapshot fits a return that has begun."""
    earlier = earlier_version(view, request)
    if earlier is not None:
        why_not = reason_not_to_roll_back(view, earlier)
        return Obstacle(why_not) if why_not else None
    if _is_returning(view):
        version = view.state.restore.version
        return Obstacle(f"the control plane is returning to {version}, and the snapshot is from another version")
    return None


def _is_returning(view: ClusterView) -> bool:
    """Return whether a running restore takes the control plane back to an earlier version."""
    return view.restoring and bool(view.state.restore.version)


def _version_after_restore(view: ClusterView) -> str:
    """Return the newest Kubernetes version that a control-plane host will run after a restore."""
    if _is_returning(view):
        return view.state.restore.version
    staying = (host for host in members(view) if host.facts is not None and not host.leaving)
    return max(map(view.version_of, staying), key=version_numbers, default=view.running_version)


def is_readable(view: ClusterView, snapshot: Snapshot) -> bool:
    """Return whether the control plane can read the snapshot. It cannot if a newer Kubernetes has written to it."""
    return version_numbers(snapshot.version) <= version_numbers(_version_after_restore(view))


def earlier_version(view: ClusterView, request: str) -> str | None:
    """Return the earlier version to which this restore takes the control plane, or None if it keeps its version.

    The control plane returns only if the spec asks for the version of the snapshot.
    """
    wanted = view.version if view.updates.ahead else ""
    if view.restoring:  # the static pods are moved aside, so that no host can tell its version
        wanted = view.state.restore.version
    snapshot = snapshot_of(view, request)
    if not wanted or snapshot is None:
        return None
    return wanted if snapshot.version == wanted else None


def reason_to_await_join(view: ClusterView) -> Wait | None:
    """Return the wait for a control-plane host whose join is running. A restore would not stop the member that the join starts."""
    joining = (host for host in control_plane_on_record(view) if running_job(host, JOIN_JOB))
    return next((waits.etcd_change(host.name) for host in joining), None)


def reason_to_await_kubelets(view: ClusterView) -> Wait | None:
    """Return the wait for the first kubelet whose minor version is newer than the spec's, if there is one.

    A kubelet may not be newer than its API server, so all of them return first. Without an API server, none can.
    """
    wanted = version_numbers(view.version)[:2]
    for name, node in view.cluster.nodes.items():
        if version_numbers(node.version)[:2] > wanted:
            return waits.for_step(f"the kubelet on {name} to return to {view.version}", "rollout", name)
    restarted = [host for host in view.control_plane if _is_restarting(view, host)]
    if restarted and not view.cluster.reachable:  # no Node is known now, but the other kubelets can still return
        return waits.for_time(f"the API server on {restarted[0].name} to answer again", restarted[0].name)
    return None


def _is_restarting(view: ClusterView, host: HostView) -> bool:
    """Return whether the host is being updated, or was so recently that its API server may still be starting."""
    if any(action.host == host.name and action.disruptive for action in view.running.values()):
        return True
    return host.done(INIT_SCRIPT) and 0 <= view.seconds_since(host, INIT_SCRIPT) < RESTART_SECONDS


# --- problems that only a person can solve ----------------------------------------------------------------------------
def lost_quorum_problems(view: ClusterView, patience: float = LOST_AFTER) -> tuple[Problem, ...]:
    """Return a problem if the API is down because half of the control-plane hosts or more are lost.

    `patience` is the number of seconds after which an unreachable host counts as lost.
    """
    control_plane = control_plane_on_record(view)
    total = len(control_plane)
    lost = _lost_hosts(view, patience)
    if view.cluster.reachable or not lost:
        return ()
    # The member of a host that leaves may be removed already, and a damaged one does not come back either.
    leaving = [host for host in control_plane if host.leaving and host not in lost]
    removed = [host for host in leaving if host.etcd_down_for >= LOST_AFTER]
    damaged = [host for host in control_plane if host.treatment.member or damage_of(view, host)]
    if 2 * len({host.name for host in (*lost, *removed, *damaged)}) < total:
        return ()
    names = ", ".join(host.name for host in lost)
    text = f"etcd has lost its quorum: {len(lost)} of {total} control-plane hosts do not answer ({names})"
    survivor = _best_survivor(view)
    if survivor is not None and _runs_etcd(survivor):  # it has later data than any of its snapshots
        remedy: str | Remedy = _remedy_with_new_request(view, lost, f"{survivor.name}/{OWN_DATA}")
    else:
        remedy = _remedy_with_other_snapshot(view, lost)
    return (Problem(Reason.ETCD_UNHEALTHY, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True),)


def second_cluster_problems(view: ClusterView) -> tuple[Problem, ...]:
    """Return a problem if some control-plane hosts run another etcd cluster than the rest.

    Hosts that leave do not count, because they are cleaned anyway. Nor does one whose member is being replaced.
    """
    foreign = (host for host in view.control_plane if host.name in members_of_other_etcd(view) and not host.treatment.member)
    names = ", ".join(host.name for host in foreign if view.joined(host) and host.lost_data is None)
    if not names:
        return ()
    text = f"there are two etcd clusters: the one on {names} has another cluster ID and other data than the rest"
    remedy = (
        "take snapshots (sealcluster snapshots --take), then restore the one of a host with the data to keep "
        "(sealcluster restore): all control-plane hosts join it"
    )
    return (Problem(Reason.ETCD_UNHEALTHY, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True),)


def lost_host_problems(view: ClusterView) -> tuple[Problem, ...]:
    """Return a problem if the running restore waits for lost hosts.

    If the snapshot is lost with them, the remedy names another one.
    """
    request = view.state.restore.request
    lost = _lost_hosts(view)
    source = source_of(view, request)
    if source is None or source in lost:
        _, revision = parse_request(request)
        remedy = _remedy_with_other_snapshot(view, lost, revision)
    else:
        lost = [host for host in lost if host in members(view)]
        remedy = _remedy_for_lost_hosts(view, lost, request)
    if not lost:
        return ()
    text = f"restoring etcd from {request}: no answer from {', '.join(host.name for host in lost)}"
    return (Problem(Reason.RESTORE_FAILED, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True),)


def leaving_source_problems(view: ClusterView, source: HostView) -> tuple[Problem, ...]:
    """Return a problem if the restored etcd stays down on a host that leaves. Nothing is repaired or renewed there."""
    if not source.leaving or out_of_reach(source) or source.etcd_down_for < LOST_AFTER:
        return ()
    request = view.state.restore.request
    text = f"restoring etcd from {request}: it does not run on {source.name}, which leaves the cluster"
    _, revision = parse_request(request)
    other = _other_snapshot(view, revision)
    repair = f"repair etcd on {source.name}"
    remedy = repair if other is None else offer_restore(view, "restore another snapshot", other, repair)
    return (Problem(Reason.RESTORE_FAILED, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True),)


def _lost_hosts(view: ClusterView, patience: float = LOST_AFTER) -> list[HostView]:
    """Return the control-plane hosts that are unreachable for longer than a reboot, or are known to be gone."""
    if all(host.facts is None for host in view.hosts.values()):
        return []  # the operator's own network may be down
    lost = []
    for host in control_plane_on_record(view):
        if not out_of_reach(host):
            continue
        if host.unreachable_for >= patience or replaced(host) or new_host_key(host) or acknowledged(view, host):
            lost.append(host)
    return lost


def _remedy_with_other_snapshot(view: ClusterView, lost: Sequence[HostView], revision: float = math.inf) -> str | Remedy:
    """Return the remedy that restores the best data left: a snapshot, else a member's own data, else a backup.

    A snapshot up to `revision` is preferred.
    """
    snapshot = _other_snapshot(view, revision)
    if snapshot is not None:
        return _remedy_with_new_request(view, lost, snapshot)
    survivor = _best_survivor(view)
    if survivor is not None:
        return _remedy_with_new_request(view, lost, f"{survivor.name}/{OWN_DATA}")
    return f"{_bring_back(view)} {OR_LOST}, {way_to_rebuild(view)}"


def remedy_for_damage(view: ClusterView) -> str | Remedy:
    """Return the remedy for a damaged member that cannot be replaced: a restore from an intact member, else from a snapshot."""
    survivor = _best_survivor(view)
    source = f"{survivor.name}/{OWN_DATA}" if survivor is not None and _runs_etcd(survivor) else _other_snapshot(view, math.inf)
    if source is None:
        return way_to_rebuild(view)
    request = unused_value(view.state, RESTORE_ANNOTATION, source)
    text = f"restore {_with_its_loss(request)}: {restore_command(view, request)}{_or_backup(view, request)}"
    return offer(text, {RESTORE_ANNOTATION: request}, "repair the control plane")


def _best_survivor(view: ClusterView) -> HostView | None:
    """Return the member whose data are most likely the latest: one that runs, then the one with the newest snapshot."""

    def rank(host: HostView) -> tuple[bool, int]:
        assert host.facts is not None
        newest_revision = max((snapshot.revision for snapshot in host.facts.snapshots), default=0)
        return _runs_etcd(host), newest_revision

    reachable = (host for host in members(view) if host.facts is not None and not out_of_reach(host))
    candidates = (host for host in reachable if not host.leaving and host.name not in foreign_members(view))
    return max((host for host in candidates if not damage_of(view, host) and not host.treatment.member), key=rank, default=None)


def _runs_etcd(host: HostView) -> bool:
    return host.facts is not None and host.facts.etcd is not None


def _other_snapshot(view: ClusterView, revision: float) -> str | None:
    """Return the request for the newest usable snapshot up to this revision, else for the oldest usable one."""
    usable: list[tuple[int, str]] = []
    for host in control_plane_on_record(view):
        if host.leaving or replaced(host) or host.facts is None:
            continue
        usable += [(snapshot.revision, host.name) for snapshot in host.facts.snapshots if is_readable(view, snapshot)]
    if not usable:
        return None
    limit = revision or math.inf  # 0 stands for a member's own data, which are later than every snapshot
    up_to_limit = [(number, name) for number, name in usable if number <= limit]
    number, name = max(up_to_limit, default=min(usable))
    return f"{name}/{number}"


def _remedy_with_new_request(view: ClusterView, lost: Sequence[HostView], request: str) -> Remedy:
    """Return `_remedy_for_lost_hosts` with a spelling of the request that was not served yet."""
    return _remedy_for_lost_hosts(view, lost, unused_value(view.state, RESTORE_ANNOTATION, request))


def _remedy_for_lost_hosts(view: ClusterView, lost: Sequence[HostView], request: str) -> Remedy:
    """Return the remedy that acknowledges these hosts as lost and restores etcd without them."""
    annotations = {RESTORE_ANNOTATION: request, ACKNOWLEDGE_LOST_ANNOTATION: acknowledgement(view, *lost)}
    command = restore_command(view, request, annotations[ACKNOWLEDGE_LOST_ANNOTATION])
    what = _with_its_loss(request)
    # `sealcluster restore` removes them itself.
    removal = "remove them from spec.hosts and " if view.managed_by is ManagedBy.OUTSIDE_OPERATOR else ""
    back = _bring_back(view)
    text = f"{back} {OR_LOST}, {removal}restore {what}: {command}{_or_backup(view, request)}"
    return offer(text, annotations, back, [each.name for each in lost])


def _or_backup(view: ClusterView, request: str) -> str:
    """Return the end of a remedy that restores a snapshot, which compares it with the newest backup."""
    _, revision = parse_request(request)
    backup = use_backup(view, snapshot_of(view, request)) if revision else ""
    return f"; as an alternative, {backup}" if backup else ""


def _with_its_loss(request: str) -> str:
    """Return what this request restores, and what that costs."""
    host, revision = parse_request(request)
    if revision:
        return "a snapshot, which lacks all later writes"
    return f"etcd from the data of {host}, which lack any writes that it had not applied"


def _bring_back(view: ClusterView) -> str:
    """Return the remedies for lost hosts that lose no data."""
    if not can_abort(view):
        return "bring them back"
    # A command leaves no annotation that a person could remove.
    abort = WITHDRAW if view.by_operator else f"abort the restore: sealcluster restore {view.name} --abort"
    return f"to start the control plane as it was, {abort}; else bring them back"
