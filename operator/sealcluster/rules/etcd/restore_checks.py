"""When etcd needs a restore, which snapshot to name for it, and why a restore must not begin."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import NamedTuple

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.facts import Snapshot
from sealcluster.core.host_view import HostView
from sealcluster.core.images import version_numbers
from sealcluster.core.plan import Problem
from sealcluster.core.quorum import foreign_members
from sealcluster.core.requests import refusal_of, unused_value
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.etcd.health import members_without_host
from sealcluster.rules.etcd.restore import (
    ETCD_RESTORE,
    OWN_DATA,
    can_abort,
    control_plane_on_record,
    members,
    parse_request,
    snapshot_of,
    source_of,
)
from sealcluster.rules.host_removal import acknowledge, acknowledged, out_of_reach, replaced
from sealcluster.rules.kubernetes_versions import reason_not_to_return
from sealcluster.rules.self_management import from_outside

LOST_AFTER = 300.0
"""Seconds without an answer after which the hosts that etcd needs for its quorum count as lost, not as rebooting."""
BRING_BACK = "bring them back or, if they are lost for good"
OTHER_SNAPSHOT = f"see `sealcluster snapshots` for what there is, or remove the annotation {RESTORE_ANNOTATION}"


class Obstacle(NamedTuple):
    """Why a restore cannot begin, and what a person can do."""

    why: str
    remedy: str = OTHER_SNAPSHOT


def obstacle(view: ClusterView, request: str) -> Obstacle | None:
    """The first reason against this restore."""
    checks = (
        _operator_is_outside,
        _every_member_is_known,
        _every_member_answers,
        _lost_hosts_are_lost,
        _snapshot_exists,
        _snapshot_is_readable,
        _version_can_return,
    )
    return next((found for check in checks if (found := check(view, request)) is not None), None)


def _operator_is_outside(view: ClusterView, request: str) -> Obstacle | None:
    if not view.inside:
        return None
    return Obstacle("the operator runs in this cluster, and would stop its own API", restore_from_outside(view.name, request))


def restore_from_outside(name: str, request: str) -> str:
    """Return the remedy for a restore of a cluster that manages itself."""
    return from_outside(name, f"sealcluster restore {name} --snapshot {request.partition('@')[0].strip()}")


def _every_member_is_known(view: ClusterView, _request: str) -> Obstacle | None:
    """People join hosts to an adopted cluster with kubeadm."""
    strangers = members_without_host(view) if view.state.adopted and not view.state.restore.running else []
    if not strangers:
        return None
    name = strangers[0].name or strangers[0].id
    remedy = f"add it to spec.hosts or, if its host is gone, run `etcdctl member remove {strangers[0].id}`"
    return Obstacle(f"etcd's member {name} is not in spec.hosts, and would go on with the old data", remedy)


def _every_member_answers(view: ClusterView, request: str) -> Obstacle | None:
    silent = [h for h in members(view) if h.facts is None or out_of_reach(h)]
    if not silent:
        return None
    why = f"{silent[0].name} does not answer, and its etcd might go on with the old data"
    if acknowledged(view, silent[0]):
        why = f"{silent[0].name} is acknowledged as lost but still in spec.hosts: it would come back with the old data"
    return Obstacle(why, _restore_without(view, silent, request))


def _lost_hosts_are_lost(view: ClusterView, _request: str) -> Obstacle | None:
    """A request that waits because hosts are lost must not fire when they return: the cluster then needs no restore."""
    if refusal_of(view.state, view.annotations, RESTORE_ANNOTATION) is None:
        return None
    back = next((h.name for h in members(view) if acknowledged(view, h)), "")
    return Obstacle(f"{back} was acknowledged as lost, and answers again") if back else None


def _snapshot_exists(view: ClusterView, request: str) -> Obstacle | None:
    host = source_of(view, request)
    if host is None or snapshot_of(view, request) is None or not view.joined(host):
        return Obstacle("there is no such snapshot")
    return Obstacle(f"{host.name} leaves the cluster, so that its snapshots cannot be used") if host.leaving else None


def _snapshot_is_readable(view: ClusterView, request: str) -> Obstacle | None:
    snapshot = snapshot_of(view, request)
    if snapshot is None or is_readable(view, snapshot):
        return None
    return Obstacle(f"the snapshot is of {snapshot.version}, which the control plane of {_version(view)} cannot read")


def _version_can_return(view: ClusterView, request: str) -> Obstacle | None:
    record, earlier = view.state.restore, earlier_version(view, request)
    if _returning(view) and not earlier:
        return Obstacle(f"the control plane is returning to {record.version}, and the snapshot is from another version")
    why_not = reason_not_to_return(view, earlier) if earlier else ""
    return Obstacle(why_not) if why_not else None


def _returning(view: ClusterView) -> bool:
    """True while a restore takes the control plane back to an earlier version."""
    return view.state.restore.running and bool(view.state.restore.version)


def _version(view: ClusterView) -> str:
    """The newest Kubernetes version that a control-plane host will run after a restore."""
    if _returning(view):
        return view.state.restore.version
    staying = (h for h in members(view) if h.facts is not None and not h.leaving)
    return max(map(view.version_of, staying), key=version_numbers, default=view.running_version)


def is_readable(view: ClusterView, snapshot: Snapshot) -> bool:
    """False if a newer Kubernetes has written to the snapshot."""
    return version_numbers(snapshot.version) <= version_numbers(_version(view))


def earlier_version(view: ClusterView, request: str) -> str:
    """The version to which the control plane returns with this snapshot, because the spec asks for it too.

    Empty if it keeps its version.
    """
    version = view.version if view.updates.ahead else ""
    if view.state.restore.running:  # the static pods are aside, so that no host can tell
        version = view.state.restore.version
    snapshot = snapshot_of(view, request)
    return version if snapshot is not None and snapshot.version == version else ""


def newer_kubelet(view: ClusterView) -> str:
    """A kubelet may not be newer than its API server, so all of them return first. Without an API server, none can."""
    wanted = version_numbers(view.version)[:2]
    newer = (name for name, node in view.cluster.nodes.items() if version_numbers(node.version)[:2] > wanted)
    name = next(newer, "")
    return waits.for_step(f"the kubelet on {name} to return to {view.version}", "rollout", name) if name else ""


# --- problems that only a person can solve ----------------------------------------------------------------------------
def lost_quorum(view: ClusterView, patience: float = LOST_AFTER) -> tuple[Problem, ...]:
    """The problem of a cluster whose API is down because half of its control-plane hosts or more are lost."""
    total, lost = len(control_plane_on_record(view)), _lost(view, patience)
    # The member of a host that leaves may be removed already.
    former = [h for h in control_plane_on_record(view) if h.leaving and h not in lost and h.etcd_down_for >= LOST_AFTER]
    if view.cluster.reachable or not lost or 2 * (len(lost) + len(former)) < total:
        return ()
    names = ", ".join(h.name for h in lost)
    text = f"etcd has lost its quorum: {len(lost)} of {total} control-plane hosts do not answer ({names})"
    survivor = _survivor(view)
    runs = survivor is not None and survivor.facts is not None and survivor.facts.etcd is not None
    # A member that still runs has later data than any of its snapshots.
    remedy = _restore_without(view, lost, f"{survivor.name}/{OWN_DATA}") if survivor and runs else _restore_another(view, lost)
    return (Problem(Reason.ETCD_UNHEALTHY, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True),)


def second_cluster(view: ClusterView) -> tuple[Problem, ...]:
    """The problem of control-plane hosts that serve other data than the rest. Those that leave are cleaned anyway."""
    names = ", ".join(h.name for h in view.control_plane if h.name in foreign_members(view) and view.joined(h))
    if not names:
        return ()
    text = f"there are two etcd clusters: the one on {names} has another cluster ID and other data than the rest"
    remedy = (
        "take snapshots (sealcluster snapshots --take), then restore the one of a host with the data to keep "
        "(sealcluster restore): all control-plane hosts join it"
    )
    return (Problem(Reason.ETCD_UNHEALTHY, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True),)


def lost_in_restore(view: ClusterView) -> tuple[Problem, ...]:
    """The problem of a running restore that waits for lost hosts. If the snapshot is lost too, another takes its place."""
    request, lost = view.state.restore.request, _lost(view)
    source = source_of(view, request)
    if source is None or source in lost:
        remedy = _restore_another(view, lost, parse_request(request)[1])
    else:
        lost = [h for h in lost if h in members(view)]
        remedy = _without(view, lost, request)
    if not lost:
        return ()
    if can_abort(view):
        remedy = f"to start the control plane as it was, remove the annotation {RESTORE_ANNOTATION}; else {remedy}"
    text = f"restoring etcd from {request}: no answer from {', '.join(h.name for h in lost)}"
    return (Problem(Reason.RESTORE_FAILED, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True),)


def source_given_up(view: ClusterView, source: HostView) -> tuple[Problem, ...]:
    """The problem of a restore whose new etcd stays down on a host that leaves. Nothing is repaired or renewed there."""
    if not source.leaving or out_of_reach(source) or source.etcd_down_for < LOST_AFTER:
        return ()
    request = view.state.restore.request
    text = f"restoring etcd from {request}: it does not run on {source.name}, which leaves the cluster"
    other = _other_snapshot(view, parse_request(request)[1])
    remedy = f"repair etcd on {source.name}"
    if other:
        value = unused_value(view.state, RESTORE_ANNOTATION, other)
        command = f"kubectl annotate sealcluster {view.name} -n {view.namespace} --overwrite {RESTORE_ANNOTATION}={value}"
        remedy = f"restore another snapshot: {command}"
    return (Problem(Reason.RESTORE_FAILED, text, phase=ETCD_RESTORE, remedy=remedy, cluster=True),)


def _lost(view: ClusterView, patience: float = LOST_AFTER) -> list[HostView]:
    """Control-plane hosts that have been out of reach for so long that they do not just reboot.

    None while no host at all answers: the operator's own network may be down.
    """
    if all(h.facts is None for h in view.hosts.values()):
        return []
    silent = (h for h in control_plane_on_record(view) if out_of_reach(h))
    return [h for h in silent if h.unreachable_for >= patience or replaced(h) or acknowledged(view, h)]


def _restore_another(view: ClusterView, lost: Iterable[HostView], revision: float = math.inf) -> str:
    """The remedy that restores the newest usable snapshot that is left, up to this revision if there is one."""
    other = _other_snapshot(view, revision)
    if not other and (survivor := _survivor(view)) is not None:
        other = f"{survivor.name}/{OWN_DATA}"
    if not other:
        command = "sealcluster recover BACKUP --identity FILE --rebuild"
        return f"{BRING_BACK}, build the control plane again from a backup: {command}"
    return _restore_without(view, lost, other)


def _survivor(view: ClusterView) -> HostView | None:
    """The member whose data are most likely the latest: one that runs, and of those the one with the newest snapshot."""

    def rank(host: HostView) -> tuple[bool, int]:
        assert host.facts is not None
        return host.facts.etcd is not None, max((snapshot.revision for snapshot in host.facts.snapshots), default=0)

    answering = (h for h in members(view) if h.facts is not None and not out_of_reach(h) and not h.leaving)
    return max((h for h in answering if h.name not in foreign_members(view)), key=rank, default=None)


def _other_snapshot(view: ClusterView, revision: float) -> str:
    hosts = (h for h in control_plane_on_record(view) if not h.leaving and not replaced(h))
    snapshots = [(s.revision, h.name) for h in hosts if h.facts for s in h.facts.snapshots if is_readable(view, s)]
    if not snapshots:
        return ""
    number, name = max((s for s in snapshots if s[0] <= (revision or math.inf)), default=min(snapshots))
    return f"{name}/{number}"


def _restore_without(view: ClusterView, lost: Iterable[HostView], request: str) -> str:
    return _without(view, lost, unused_value(view.state, RESTORE_ANNOTATION, request))


def _without(view: ClusterView, lost: Iterable[HostView], request: str) -> str:
    command = f"{acknowledge(view, *lost)} {RESTORE_ANNOTATION}={request}"
    host, revision = parse_request(request)
    what = "a snapshot" if revision else f"etcd from the data of {host}, which lack any writes that it had not applied"
    removal = "remove them from spec.hosts and " if view.by_operator else ""  # `sealcluster restore` does that itself
    return f"{BRING_BACK}, {removal}restore {what}: {command}"
