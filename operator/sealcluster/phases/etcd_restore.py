"""Restore etcd from a snapshot on a control-plane host, if a person asks for it (the annotation `sealcluster.io/restore`).

All API servers and etcd members stop. The snapshot then becomes a new etcd cluster with one member, and the other hosts join it one at a time.
The state record names the restore until its end, and hosts keep what was done in their journals. So it survives a crash, and happens once.
Until it has ended, no other phase changes anything.

This is also how a control plane returns to an earlier Kubernetes version, because kubeadm cannot downgrade it: the snapshot from before the upgrade is
restored together with the static pods of that version.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.images import version_numbers
from sealcluster.core.ops import EtcdMember, Job, Op, RestoreSnapshot, StartEtcdMember, StopControlPlane
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.quorum import etcd_state
from sealcluster.core.state import RestoreRecord
from sealcluster.core.updates import RETURNED
from sealcluster.core.view import ClusterView, HostView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.etcd_lock import etcd_lock
from sealcluster.rules.etcd_restore import RESTORE_JOB, START_JOB, STOP_JOB
from sealcluster.rules.host_removal import ETCD_JOB, ETCD_JOBS, acknowledge, acknowledged, out_of_reach, replaced
from sealcluster.rules.kubernetes_versions import reason_not_to_return
from sealcluster.rules.names import PULL_IMAGES, running_job

BEGIN = ActionType("begin", "begin to restore etcd", Stops.CLUSTER)
STOP = ActionType("stop", "stop the control plane", Stops.CLUSTER)
RESTORE = ActionType("restore", "restore the snapshot", Stops.CLUSTER)
ADD = ActionType("add", "add {subject} to the restored etcd", Stops.CLUSTER)
START = ActionType("start", "start etcd as a new member", Stops.CLUSTER)
PROMOTE = ActionType("promote", "make {subject} a voting member of etcd", Stops.CLUSTER)
END = ActionType("end", "end the restore", Stops.CLUSTER)

LOST_AFTER = 300.0
"""Seconds without an answer after which the hosts that etcd needs for its quorum count as lost, not as rebooting."""
BRING_BACK = "bring them back or, if they are lost for good"


class EtcdRestore(Phase):
    """One restore. Its steps follow from the state record and the hosts' journals."""

    name = "etcd-restore"
    title = "restoring etcd"
    milestone = True
    stall_reason = Reason.RESTORE_FAILED
    changes_nodes = True
    during_restore = True
    acts_in_maintenance = True
    acts_on_leaving_hosts = True
    exclusive_jobs = frozenset({STOP_JOB, RETURNED, RESTORE_JOB, START_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """The next step, or nothing if no restore was requested. Another request takes the place of a running restore once it can be carried out:
        the host with the first snapshot may be lost."""
        if not view.initialized:
            return PhasePlan()
        running, request = view.state.restore.running, view.annotations.get(RESTORE_ANNOTATION, "")
        found = _source(view, request)
        # If the snapshot was restored before, the state record is older than that restore.
        if request in ("", view.state.restore.request) or (found is not None and found.done(RESTORE_JOB, _digest(view, request))):
            return replace(self._next(view), problems=_lost_hosts(view)) if running else PhasePlan(problems=_lost_quorum(view))
        why_not, remedy = _obstacle(view, request)
        if why_not:
            text = f"restoring etcd from {request}: {why_not}"
            problem = Problem("RestoreFailed", text, phase=self.name, remedy=remedy, cluster=True)
            return replace(self._next(view) if running else PhasePlan(), problems=(problem,))
        waiting_for = _newer_kubelet(view) if _earlier_version(view, request) else ""
        if not (running or view.images or any(failure.problem.phase == PULL_IMAGES for failure in view.failures.values())):
            waiting_for = "the cluster images"  # they tell whether the control plane returns to an earlier version
        return PhasePlan((Action(self.name, BEGIN, why=f"{request} was requested", waiting_for=waiting_for),), total=1)

    def _next(self, view: ClusterView) -> PhasePlan:
        request = view.state.restore.request
        key, hosts, source = _digest(view, request), _members(view), _source(view, request)
        silent = [h.name for h in hosts if h.facts is None]
        changing = next((h.name for h in hosts if running_job(h, *ETCD_JOBS)), "")
        waiting_for = f"{silent[0]} to answer" if silent else f"the etcd change on {changing}" if changing else ""
        if source is None or not source.done(RESTORE_JOB, key):
            where = source.name if source is not None else request
            left = [h for h in hosts if h.facts is not None and not h.done(_stop_job(view), key)]
            actions = [self._action(STOP, h.name, f"{request} is restored", waiting_for, hosts, _stop_job(view)) for h in left]
            blocked = waiting_for or (f"{left[0].name} to stop" if left else "")
            actions.append(self._action(RESTORE, where, "its control plane has stopped", blocked, hosts, RESTORE_JOB))
            return PhasePlan(tuple(actions), done=len(hosts) - len(left) - len(silent), total=2 * len(hosts))
        others = [h for h in hosts if h.name != source.name and not h.leaving]
        steps = [(h, step) for h in others if (step := _join_step(view, h, key)) is not None]
        done = 2 * len(hosts) - len(steps)
        if not steps:
            waiting_for = "" if view.cluster.reachable else "an API server"
            return PhasePlan((self._action(END, "", "all members have joined", waiting_for, hosts),), done=done, total=2 * len(hosts))
        actions = []
        for host, kind in steps:
            on_source = kind in (ADD, PROMOTE)
            waiting_for = "" if etcd_state(view).voters else f"etcd on {source.name}"
            if host is not steps[0][0]:
                waiting_for = f"{steps[0][0].name} to join"
            elif host.facts is None:
                waiting_for = f"{host.name} to answer"
            where, subject = (source.name, host.name) if on_source else (host.name, "")
            job = ETCD_JOB if on_source else START_JOB
            actions.append(self._action(kind, where, "it is no member of the restored etcd", waiting_for, hosts, job, subject))
        return PhasePlan(tuple(actions), done=done, total=2 * len(hosts))

    def _action(
        self, kind: ActionType, host: str, why: str, waiting_for: str, hosts: Iterable[HostView], job: str = "", subject: str = ""
    ) -> Action:
        watch = tuple(h.name for h in hosts)
        return Action(self.name, kind, host, why, waiting_for, subject=subject, watch=watch, job=job)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One step."""
        if action.type is BEGIN:
            request = view.annotations[RESTORE_ANNOTATION]
            record = RestoreRecord(request, running=True, version=_earlier_version(view, request))
            lost = _lost_applications(view, request)
            await context.executor.update_state(
                lambda s: replace(s, restore=record, guests={name: guest for name, guest in s.guests.items() if name not in lost})
            )
            return
        if action.type is END:
            await context.executor.update_state(
                lambda s: replace(s, restore=replace(s.restore, running=False), version=s.restore.version or s.version)
            )
            return
        request = view.state.restore.request
        key = _digest(view, request)
        if action.type is STOP:
            version = "" if view.hosts[action.host].leaving else view.state.restore.version  # a host that leaves does not start again
            await self._run(context, action, _stop_job(view), key, StopControlPlane(version), 300)
        elif action.type is RESTORE:
            await self._run(context, action, RESTORE_JOB, key, RestoreSnapshot(_parts(request)[1]), 3600)
        elif action.type is START:
            await self._run(context, action, START_JOB, key, StartEtcdMember(_member_urls(view, view.hosts[action.host])), 300)
        else:
            host = view.hosts[action.subject]
            member = etcd_state(view).member(host.name, host.node_ip)
            op = EtcdMember("promote", member.id) if member is not None else EtcdMember("add", _peer_url(host))
            async with etcd_lock(context, action.host):
                await self._run(context, action, ETCD_JOB, digest(op.action, op.member_id, key), op, 180)

    @staticmethod
    async def _run(context: Context, action: Action, step: str, key: str, op: Op, seconds: float) -> None:
        await context.executor.run(action.host, Job(step, key, op, seconds), reason="RestoreFailed")

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """All members of etcd see the change."""
        return {*((action.host,) if action.host else ()), *(h.name for h in _members(view()))}


def _parts(request: str) -> tuple[str, int]:
    """Host and revision in ``<host>/<revision>``. Anything after an ``@`` only makes the request a new one."""
    host, _, revision = request.partition("@")[0].strip().rpartition("/")
    return host, int(revision) if revision.isascii() and revision.isdigit() else 0


def _source(view: ClusterView, request: str) -> HostView | None:
    """The host that has the snapshot."""
    return view.hosts.get(_parts(request)[0])


def _digest(view: ClusterView, request: str) -> str:
    return digest("restore", view.state.cluster_id, request)


def _members(view: ClusterView) -> list[HostView]:
    """Control-plane hosts that may run etcd, without those that a person acknowledged as lost."""
    return [
        h
        for h in view.hosts.values()
        if h.entry is not None
        and h.was_control_plane
        and (h.facts is None or view.joined(h))
        and not (out_of_reach(h) and acknowledged(view, h))
    ]


def _lost_quorum(view: ClusterView) -> tuple[Problem, ...]:
    """The problem of a cluster whose API is down because half of its control-plane hosts or more are lost. Only a person can help."""
    members = [h for h in view.hosts.values() if h.entry is not None and h.was_control_plane]
    lost = _lost(view)
    if view.cluster.reachable or not lost or 2 * len(lost) < len(members):
        return ()
    names = ", ".join(h.name for h in lost)
    text = f"etcd has lost its quorum: {len(lost)} of {len(members)} control-plane hosts do not answer ({names})"
    return (Problem("EtcdUnhealthy", text, phase=EtcdRestore.name, remedy=_restore_another(view, lost), cluster=True),)


def _lost_hosts(view: ClusterView) -> tuple[Problem, ...]:
    """The problem of a running restore that waits for lost hosts. If the snapshot is lost too, another one has to take its place."""
    request, lost = view.state.restore.request, _lost(view)
    source = _source(view, request)
    if source is None or source in lost:
        remedy = _restore_another(view, lost, _parts(request)[1])
    else:
        lost = [h for h in lost if not acknowledged(view, h)]
        remedy = _restore_without(view, lost, request)
    if not lost:
        return ()
    text = f"restoring etcd from {request}: no answer from {', '.join(h.name for h in lost)}"
    return (Problem("RestoreFailed", text, phase=EtcdRestore.name, remedy=remedy, cluster=True),)


def _lost(view: ClusterView) -> list[HostView]:
    """Control-plane hosts that have been out of reach for so long that they do not just reboot. None while no host at all answers: the operator's
    own network may be down."""
    if all(h.facts is None for h in view.hosts.values()):
        return []
    members = (h for h in view.hosts.values() if h.entry is not None and h.was_control_plane)
    return [h for h in members if out_of_reach(h) and (h.unreachable_for >= LOST_AFTER or replaced(h) or acknowledged(view, h))]


def _restore_another(view: ClusterView, lost: Iterable[HostView], revision: float = math.inf) -> str:
    """What to do about lost hosts without which etcd cannot go on: restore the newest snapshot that is left, up to this revision if there is one."""
    hosts = [h for h in view.hosts.values() if h.entry is not None and h.was_control_plane and not h.leaving and not replaced(h)]
    snapshots = [(s.revision, h.name) for h in hosts if h.facts is not None for s in h.facts.snapshots]
    if not snapshots:
        return f"{BRING_BACK}, build the control plane again from a backup: sealcluster recover BACKUP --identity FILE --rebuild"
    number, name = max((s for s in snapshots if s[0] <= revision), default=min(snapshots))
    again = "@again" if f"{name}/{number}" == view.state.restore.request else ""  # the same value is never carried out twice
    return _restore_without(view, lost, f"{name}/{number}{again}")


def _restore_without(view: ClusterView, lost: Iterable[HostView], request: str) -> str:
    """What to do about hosts without which etcd cannot go on."""
    return f"{BRING_BACK}, remove them from spec.hosts and restore a snapshot: {acknowledge(view, *lost)} {RESTORE_ANNOTATION}={request}"


def _obstacle(view: ClusterView, request: str) -> tuple[str, str]:
    """Why this restore cannot begin, and what to do; empty: it can."""
    name, revision = _parts(request)
    remedy = f"see `sealcluster snapshots` for what there is, or remove the annotation {RESTORE_ANNOTATION}"
    silent = [h for h in _members(view) if h.facts is None]
    if silent:
        return f"{silent[0].name} does not answer, and its etcd might go on with the old data", _restore_without(view, silent, request)
    host = view.hosts.get(name)
    if host is None or host.facts is None or host.leaving or revision not in [s.revision for s in host.facts.snapshots]:
        return "there is no such snapshot", remedy
    earlier, returning = _earlier_version(view, request), view.state.restore.version if view.state.restore.running else ""
    if returning and not earlier:
        return f"the control plane is returning to {returning}, and the snapshot is from another version", remedy
    return reason_not_to_return(view, earlier) if earlier else "", remedy


def _earlier_version(view: ClusterView, request: str) -> str:
    """The version to which the control plane returns with this snapshot, because the spec asks for it too; empty: it keeps its version."""
    name, revision = _parts(request)
    host = view.hosts.get(name)
    snapshots = host.facts.snapshots if host is not None and host.facts is not None else ()
    running = view.state.restore.running  # some hosts may have returned already, and then none can tell
    version = view.state.restore.version if running else view.version if view.updates.ahead else ""
    return version if any((s.revision, s.version) == (revision, version) for s in snapshots) else ""


def _newer_kubelet(view: ClusterView) -> str:
    """A kubelet may not be newer than its API server, so all of them return first. Without an API server, none can."""
    wanted = version_numbers(view.version)[:2]
    newer = next((name for name, node in view.cluster.nodes.items() if version_numbers(node.version)[:2] > wanted), "")
    return f"the kubelet on {newer} to return to {view.version}" if newer else ""


def _lost_applications(view: ClusterView, request: str) -> frozenset[str]:
    """Applications whose commands ran after the snapshot. They have to run again."""
    name, revision = _parts(request)
    host = view.hosts.get(name)
    if host is None or host.facts is None:
        return frozenset()
    taken = min((s.time - host.facts.skew for s in host.facts.snapshots if s.revision == revision), default=math.inf)
    return frozenset(image for image, guest in view.state.guests.items() if guest.time > taken)


def _stop_job(view: ClusterView) -> str:
    return RETURNED if view.state.restore.version else STOP_JOB


def _join_step(view: ClusterView, host: HostView, key: str) -> ActionType | None:
    """What this host needs next to be a member of the restored etcd; None: nothing."""
    member = etcd_state(view).member(host.name, host.node_ip)
    if member is None:
        return ADD
    if not host.done(START_JOB, key):
        return START
    return PROMOTE if member.learner else None


def _peer_url(host: HostView) -> str:
    return f"https://{host.node_ip}:2380"


def _member_urls(view: ClusterView, host: HostView) -> tuple[tuple[str, str], ...]:
    """Name and peer URL of every member, this host included. A member that never started has no name yet."""
    return tuple((member.name or host.name, url) for member in etcd_state(view).members for url in member.peer_urls)
