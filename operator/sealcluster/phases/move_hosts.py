"""Bring joined hosts to the node addresses of the spec. See "Hosts that move" in docs/architecture.md.

A host gets certificates for both addresses, restarts with the new one, etcd learns it, and the pods in the host's network start anew. Load
balancers, firewalls, /etc/hosts and the kubeconfig follow in their own phases.

etcd changes a member's address only with a quorum. If most members have moved, redirects let them meet at their former addresses. So Raft itself
continues from the most advanced log, and no data are replaced.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import HOST_PODS_JOB, MOVE_JOB
from sealcluster.core.ops import EtcdMember, Job, MoveHost, RedirectPeers, RestartHostPods
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.quorum import etcd_state
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.etcd_lock import etcd_lock
from sealcluster.rules import waits
from sealcluster.rules.etcd.health import NOSPACE, alarms
from sealcluster.rules.etcd.restore import ETCD_RESTORE, members
from sealcluster.rules.firewall import opening
from sealcluster.rules.host_removal import ETCD_JOB, ETCD_JOBS, REMOVE_MEMBER, member_of, ours
from sealcluster.rules.names import REACHABLE_API_SERVER, running_job
from sealcluster.rules.node_addresses import address_problems, at_rest, cannot_stay, cut_off, moved_from, must_move, redirects

MOVE = ActionType("move", "move to {subject}", Stops.ETCD)
REDIRECT = ActionType("redirect", "lead etcd to the new addresses of its members", Stops.NOTHING)
UNDO_REDIRECT = ActionType("undo-redirect", "remove etcd's redirects", Stops.NOTHING)
UPDATE_MEMBER = ActionType("update-member", "tell etcd the new address of {subject}", Stops.NOTHING, changes_members=True)
FINISH = ActionType("finish", "restart the pods in the host's network", Stops.PODS)

REDIRECT_JOB = "redirect-peers"
PEER_PORT = 2380
WAITING_PORT = 2382
"""Members that take each other's addresses cannot change one by one, because no two may have the same URL. So one waits at the second port."""


class MoveHosts(Phase):
    """One host after another while the cluster serves. Hosts that have lost their former address wait for nothing that works."""

    name = "move-hosts"
    title = "moving hosts to their new addresses"
    installs = False
    milestone = True
    host_state = HostState.UPDATING
    stall_reason = Reason.NODES_NOT_READY
    changes_nodes = True
    during_restore = True
    needs_referenced_configs = False
    exclusive_jobs = frozenset({MOVE_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """The next step of each host that moves."""
        if not view.initialized:
            return PhasePlan()
        hosts = [h for h in view.desired if not h.maintenance and not at_rest(view, h)]
        waiting = [h for h in hosts if must_move(view, h)]
        moved = [h for h in hosts if moved_from(h) and not must_move(view, h)]
        actions = (*_moves(view, waiting, moved), *_redirects(view), *_member_update(view, moved), *_finishes(view, moved))
        return PhasePlan(actions, tuple(address_problems(view, hosts, self.name)), total=len(waiting) + len(moved))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One step. Each is safe to repeat after a crash at any point."""
        executor, host = context.executor, view.hosts[action.host]
        if action.type is MOVE:
            await executor.update_state(lambda state: _with_moved_from(state, host.name, moved_from(host) or host.node_ip))
            await executor.run(host.name, _move_job(view, host), reason=Reason.HOST_CHANGE_FAILED)
        elif action.type is UPDATE_MEMBER:
            await _update_member(context, view, view.hosts[action.subject], on=host.name)
        elif action.type is FINISH:
            if not (host.facts is not None and host.done(HOST_PODS_JOB) and host.facts.after(HOST_PODS_JOB, MOVE_JOB)):
                job = Job(HOST_PODS_JOB, digest(*view.ips(host)), RestartHostPods(), timeout=600)
                await executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)
            await executor.update_state(lambda state: _with_moved_from(state, host.name, ""))
        else:
            job = Job(REDIRECT_JOB, _redirect_digest(view, host), RedirectPeers(host.node_ip, redirects(view)), timeout=60)
            await executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """All members of etcd notice what happens to one of them."""
        now = view()
        host = now.hosts.get(action.host)
        return {action.host, *(h.name for h in now.joined_control_plane if host is not None and host.was_control_plane)}


# --- the move of a host -----------------------------------------------------------------------------------------------
def _moves(view: ClusterView, waiting: list[HostView], moved: list[HostView]) -> Iterator[Action]:
    """Hosts whose move has begun come first, then those that are cut off, then the control plane."""
    ahead = [h.name for h in moved if not view.failing(h)]
    for host in sorted(waiting, key=lambda h: (not moved_from(h), not cut_off(view, h), not h.is_control_plane)):
        waiting_for = _preparation(view, host)
        if not waiting_for and not cannot_stay(view, host):
            waiting_for = _turn(view, ahead)
        if not view.failing(host):
            ahead.append(host.name)
        target = ", ".join(view.wanted_ips(host))
        move = _action(view, MOVE, host.name, _what_restarts(view, host), waiting_for, subject=target, job=MOVE_JOB)
        yield replace(move, repairs=cut_off(view, host))


def _turn(view: ClusterView, ahead: list[str]) -> str:
    """Return what a host waits for that still works at its former address."""
    if view.state.restore.running:
        return waits.for_step("the restore of etcd to end", ETCD_RESTORE)
    if alarms(view, NOSPACE):  # no member counts as healthy then, so the gate would not protect the quorum
        return waits.for_health("etcd to accept writes again")
    if ahead:
        return waits.for_step(f"{ahead[0]} to move", MoveHosts.name, ahead[0])
    return "" if view.cluster.reachable else REACHABLE_API_SERVER


def _preparation(view: ClusterView, host: HostView) -> str:
    closed = (h.name for h in (host, *view.joined_control_plane) if opening(view, h) and not view.failing(h))
    if name := next(closed, ""):
        return waits.firewall(name)
    if not host.is_control_plane:
        return ""
    silent = next((h.name for h in members(view) if h.facts is None and not h.maintenance), "")
    if silent and not etcd_state(view).healthy:
        return waits.answer(silent)
    return waits.ITS_CERTIFICATES if host.missing_certificates else ""


def _what_restarts(view: ClusterView, host: HostView) -> str:
    """For people who read the plan."""
    was = f"it has joined with {', '.join(view.ips(host))}"
    if not host.is_control_plane:
        return f"{was}; the kubelet and the pods in the host's network restart"
    etcd = etcd_state(view)
    if not etcd.healthy or not view.cluster.reachable:
        api = "the API is back about a minute after the first move"
    else:
        api = "the API stays" if etcd.redundant else "the API is away for about 30 seconds"
    return f"{was}; the control plane, the kubelet, the pods in the host's network and the workers' load balancers restart; {api}"


def _move_job(view: ClusterView, host: HostView) -> Job:
    op = MoveHost(host.node_ip, view.wanted_ips(host))
    if host.is_control_plane:
        op = replace(op, api_name=str(view.spec.endpoint.domain), copy_data=not etcd_state(view).healthy - {host.name})
    return Job(MOVE_JOB, digest(*op.addresses), op, timeout=900)


def _finishes(view: ClusterView, moved: list[HostView]) -> Iterator[Action]:
    for host in moved:
        node = view.node(host)
        waiting_for = ""
        if _unknown_to_etcd(view, host):
            waiting_for = waits.for_step("etcd to know its new address", MoveHosts.name, action=UPDATE_MEMBER.name)
        elif host.is_control_plane and host.name not in view.cluster.ready_control_plane:
            waiting_for = waits.ITS_API_SERVER_TO_ANSWER
        elif node is None or not node.addresses.issuperset(view.ips(host)):
            waiting_for = waits.for_health("its Node to have the new address", waits.OWN_HOST)
        yield _action(view, FINISH, host.name, "it has moved", waiting_for, job=HOST_PODS_JOB)


def _with_moved_from(state: StateRecord, name: str, address: str) -> StateRecord:
    return state.with_host(replace(state.inventory[name], moved_from=address)) if name in state.inventory else state


def _action(view: ClusterView, kind: ActionType, host: str, why: str, waiting_for: str = "", *, subject: str = "", job: str) -> Action:
    watch = (host, *(h.name for h in view.joined_control_plane if h.name != host))
    return Action(MoveHosts.name, kind, host, why=why, waiting_for=waiting_for, subject=subject, watch=watch, job=job)


# --- etcd ---------------------------------------------------------------------------------------------------------------
def _redirects(view: ClusterView) -> Iterator[Action]:
    """All members get the redirects once the quorum is gone. From then on they follow the moves, until none is left."""
    wanted, hosts = redirects(view), view.joined_control_plane
    begun = any(_redirected(h) for h in hosts) or (bool(wanted) and len(hosts) > 1 and not etcd_state(view).healthy)
    for host in hosts if begun else ():
        at_home = ours(view, host) and not cut_off(view, host) and not host.maintenance
        if at_home and (wanted or _redirected(host)) and not host.done(REDIRECT_JOB, _redirect_digest(view, host)):
            kind, why = (REDIRECT, "it has no quorum without those that have moved") if wanted else (UNDO_REDIRECT, "it knows all members")
            yield _action(view, kind, host.name, why, job=REDIRECT_JOB)


def _redirected(host: HostView) -> bool:
    return host.facts is not None and REDIRECT_JOB in host.facts.journal and not host.done(REDIRECT_JOB, digest())


def _redirect_digest(view: ClusterView, host: HostView) -> str:
    """The rules do not survive a reboot."""
    assert host.facts is not None
    addresses = [address for pair in redirects(view) for address in pair]
    return digest(host.facts.boot_id, host.node_ip, *addresses) if addresses else digest()


def _unknown_to_etcd(view: ClusterView, host: HostView) -> bool:
    member = member_of(view, host)
    waits = member is not None and _url(host.node_ip, WAITING_PORT) in member.peer_urls
    return host.is_control_plane and (waits or moved_from(host) != host.node_ip)


def _is_taken(view: ClusterView, host: HostView) -> bool:
    """True while etcd knows another member by the host's new address."""
    listed = any(_url(host.node_ip) in member.peer_urls for member in etcd_state(view).members if member.name != host.name)
    return listed or any(former == host.node_ip for former, _ in redirects(view))


def _member_update(view: ClusterView, moved: list[HostView]) -> Iterator[Action]:
    """One member at a time, so that the redirects fit etcd's list of members at every moment."""
    unknown = [h for h in moved if _unknown_to_etcd(view, h)]
    able = sorted((h for h in unknown if not _is_taken(view, h) or moved_from(h) != h.node_ip), key=lambda h: _is_taken(view, h))
    if not able or any(action.type in (UPDATE_MEMBER, REDIRECT) for action in view.running.values()):
        return
    healthy = [h for h in view.joined_control_plane if h.name in etcd_state(view).healthy and not h.maintenance]
    waiting_for = "" if healthy else waits.ETCD
    if busy := next((h.name for h in view.joined_control_plane if running_job(h, *ETCD_JOBS)), ""):
        waiting_for = waits.etcd_change(busy)
    elif removal := next((action for action in view.running.values() if action.type is REMOVE_MEMBER), None):
        waiting_for = waits.etcd_change(removal.host)
    elif any(action.key not in view.failures for action in _redirects(view)):
        waiting_for = waits.for_step("etcd's redirects", MoveHosts.name, action=REDIRECT.name)
    yield _action(view, UPDATE_MEMBER, (healthy or able)[0].name, "it has moved", waiting_for, subject=able[0].name, job=ETCD_JOB)


async def _update_member(context: Context, view: ClusterView, host: HostView, *, on: str) -> None:
    """A member whose peers use another network than the Nodes keeps its URL."""
    member = member_of(view, host)
    if member is not None and {_url(moved_from(host)), _url(moved_from(host), WAITING_PORT)} & set(member.peer_urls):
        op = EtcdMember("update", member.id, _url(host.node_ip, WAITING_PORT if _is_taken(view, host) else PEER_PORT))
        async with etcd_lock(context, on):
            await context.executor.run(on, Job(ETCD_JOB, digest(op.action, member.id, op.url), op, 120), reason=Reason.ETCD_UNHEALTHY)
    await context.executor.update_state(lambda state: _with_moved_from(state, host.name, host.node_ip))


def _url(address: str, port: int = PEER_PORT) -> str:
    return f"https://{address}:{port}"
