"""Bring joined hosts to the node addresses of the spec. See "Hosts that move" in docs/design/joins-and-moves.md.

A host gets certificates for both addresses and restarts with the new one. Then etcd learns it, and the pods in the
host's network restart. Load balancers, firewalls, /etc/hosts and the kubeconfig follow in their own phases.

etcd changes a member's address only with a quorum. If most members have moved, redirects let them meet at their former
addresses. So Raft itself continues from the most advanced log, and no data are replaced.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from itertools import chain

from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core.digest import digest
from sealcluster.core.etcd.quorum import etcd_state
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import HOST_PODS_JOB, MOVE_JOB
from sealcluster.core.ops import EtcdMember, Job, MoveHost, RedirectPeers, RestartHostPods
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.repair.symptoms import KUBELET
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import UPKEEP, WITHOUT_ETCD
from sealcluster.core.unknown import UNKNOWN
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.etcd_lock import etcd_lock
from sealcluster.rules import waits
from sealcluster.rules.etcd.health import NOSPACE, alarms
from sealcluster.rules.etcd.restore import members
from sealcluster.rules.hosts.ownership import ours
from sealcluster.rules.names import MOVE_HOSTS, REACHABLE_API_SERVER, running_job
from sealcluster.rules.network.firewall import opening
from sealcluster.rules.network.node_addresses import address_problems, at_rest, cannot_stay, cut_off, moved_from, must_move, redirects
from sealcluster.rules.removal.host_removal import ETCD_JOB, ETCD_JOBS, REMOVE_MEMBER, member_of, new_host_key

_MOVING = UPKEEP.also_during(*WITHOUT_ETCD, Activity.REMOVAL)
"""A restore waits for hosts that are cut off at their former address, and a member that leaves still votes."""
MOVE = ActionType("move", "move to {subject}", Stops.ETCD, restarts=(KUBELET,))
REDIRECT = ActionType("redirect", "lead etcd to the new addresses of its members", Stops.NOTHING)
UNDO_REDIRECT = ActionType("undo-redirect", "remove etcd's redirects", Stops.NOTHING)
UPDATE_MEMBER = ActionType("update-member", "tell etcd the new address of {subject}", Stops.NOTHING, changes_members=True)
FINISH = ActionType("finish", "restart the pods in the host's network", Stops.PODS)

REDIRECT_JOB = "redirect-peers"
PEER_PORT = 2380
WAITING_PORT = 2382
"""The port in the temporary URL of a member whose new address another member still has.

No two members may have the same URL. Without this port, members that swap addresses could not change one by one.
"""


class MoveHosts(Phase):
    """The phase that moves hosts, one after another while the cluster serves.

    A host that has lost its former address does not wait for its turn.
    """

    name = MOVE_HOSTS
    title = "moving hosts to their new addresses"
    permit = _MOVING
    installs = False
    milestone = True
    host_state = HostState.UPDATING
    stall_reason = Reason.NODES_NOT_READY
    changes_nodes = True
    exclusive_jobs = frozenset({MOVE_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next step of each host that moves."""
        if not view.initialized:
            return PhasePlan()
        hosts = [host for host in view.desired_hosts if _MOVING.allows(host) and not at_rest(view, host)]
        to_move = [host for host in hosts if must_move(view, host)]
        moved = [host for host in hosts if moved_from(host) and not must_move(view, host)]
        actions = (
            *_plan_moves(view, to_move, moved),
            *_plan_redirects(view),
            *_plan_member_update(view, moved),
            *_plan_finishes(view, moved),
        )
        problems = tuple(address_problems(view, hosts, self.name))
        return PhasePlan(actions, problems, total=len(to_move) + len(moved))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Run one step of a move. Each is safe to repeat after a crash at any point."""
        host = view.hosts[action.host]
        if action.type is MOVE:
            await _record_moved_from(context, host.name, moved_from(host) or host.node_ip)
            await context.executor.run(host.name, _move_job(view, host), reason=Reason.HOST_CHANGE_FAILED)
        elif action.type is UPDATE_MEMBER:
            await _update_member(context, view, view.hosts[action.subject], on=host.name)
        elif action.type is FINISH:
            if not _host_pods_restarted(host):
                job = Job(HOST_PODS_JOB, digest(*view.ips(host)), RestartHostPods(), timeout=600)
                await context.executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)
            await _record_moved_from(context, host.name, "")
        else:
            op = RedirectPeers(host.node_ip, redirects(view))
            job = Job(REDIRECT_JOB, _redirect_digest(view, host), op, timeout=60)
            await context.executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the action's host and, if it is a member of etcd, all other members, because they notice its move."""
        now = view()
        host = now.hosts.get(action.host)
        if host is None or not host.was_control_plane:
            return {action.host}
        return {action.host, *(member.name for member in now.joined_control_plane)}


# --- the move of a host -----------------------------------------------------------------------------------------------
def _plan_moves(view: ClusterView, to_move: list[HostView], moved: list[HostView]) -> Iterator[Action]:
    """Plan the move of each host: first moves that have begun, then hosts that are cut off, then the control plane."""

    def priority(host: HostView) -> tuple[bool, bool, bool]:
        return not moved_from(host), not cut_off(view, host), not host.is_control_plane

    ahead = [host.name for host in moved if not view.failing(host)]
    for host in sorted(to_move, key=priority):
        wait = _wait_for_prerequisites(view, host)
        if wait is None and not cannot_stay(view, host):
            wait = _wait_for_turn(view, ahead)
        if not view.failing(host):
            ahead.append(host.name)
        target = ", ".join(view.wanted_ips(host))
        why = _describe_move(view, host)
        move = _action(view, MOVE, host.name, why=why, waiting_for=wait, subject=target, job=MOVE_JOB)
        yield replace(move, repairs=cut_off(view, host))


def _wait_for_turn(view: ClusterView, ahead: list[str]) -> Wait | None:
    """Return what a host waits for that still works at its former address, or None. The hosts `ahead` move first."""
    if view.restoring:
        return waits.RESTORE
    if alarms(view, NOSPACE):  # no member counts as healthy then, so the gate would not protect the quorum
        return waits.for_health("etcd to accept writes again")
    if ahead:
        return waits.for_step(f"{ahead[0]} to move", MoveHosts.name, ahead[0])
    if not view.cluster.reachable:
        return REACHABLE_API_SERVER
    return None if etcd_state(view).healthy else waits.ETCD


def _wait_for_prerequisites(view: ClusterView, host: HostView) -> Wait | None:
    """Return what even an urgent move waits for, or None: open firewalls, etcd's members, and new certificates."""
    for other in (host, *view.joined_control_plane):
        if opening(view, other) and not view.failing(other):
            return waits.firewall(other.name)
    if not host.is_control_plane:
        return None
    # A member in whose place another system answers will not return, and its successor can join only after this move.
    awaited = (member for member in members(view) if not member.set_aside and not new_host_key(member))
    unreachable = [member.name for member in awaited if member.facts is None]
    if unreachable and not etcd_state(view).healthy:
        return waits.answer(unreachable[0])
    if host.missing_certificates:
        return waits.ITS_CERTIFICATES
    return None


def _describe_move(view: ClusterView, host: HostView) -> str:
    """Tell people who read the plan why the host moves, what restarts, and how long the API is away."""
    cause = f"it has joined with {', '.join(view.ips(host))}"
    if not host.is_control_plane:
        return f"{cause}; the kubelet and the pods in the host's network restart"
    etcd = etcd_state(view)
    if not etcd.healthy or not view.cluster.reachable:
        api = "the API is back about a minute after the first move"
    elif etcd.redundant:
        api = "the API stays"
    else:
        api = "the API is away for about 30 seconds"
    restarts = "the control plane, the kubelet, the pods in the host's network and the workers' load balancers restart"
    return f"{cause}; {restarts}; {api}"


def _move_job(view: ClusterView, host: HostView) -> Job:
    """Return the job that restarts the host with its new addresses.

    On a control-plane host, it first copies etcd's data unless another member is healthy.
    """
    op = MoveHost(host.node_ip, view.wanted_ips(host))
    if host.is_control_plane:
        other_healthy_members = etcd_state(view).healthy - {host.name}
        op = replace(op, api_name=str(view.spec.endpoint.domain), copy_data=not other_healthy_members)
    return Job(MOVE_JOB, digest(*op.addresses), op, timeout=900)


def _plan_finishes(view: ClusterView, moved: list[HostView]) -> Iterator[Action]:
    """Plan the last step for each host that has moved, which restarts the pods in its network."""
    for host in moved:
        wait = _wait_before_finish(view, host)
        yield _action(view, FINISH, host.name, why="it has moved", waiting_for=wait, job=HOST_PODS_JOB)


def _wait_before_finish(view: ClusterView, host: HostView) -> Wait | None:
    """Return the wait for the first of etcd, API server and Node that lacks the host's new address, or None."""
    node = view.node(host)
    if _needs_member_update(view, host):
        return waits.for_step("etcd to know its new address", MoveHosts.name, action=UPDATE_MEMBER.name)
    if host.is_control_plane and host.name not in view.cluster.ready_control_plane:
        return waits.ITS_API_SERVER_TO_ANSWER
    if node is None or not node.addresses.issuperset(view.ips(host)):
        return waits.for_health("its Node to have the new address", waits.OWN_HOST)
    return None


def _host_pods_restarted(host: HostView) -> bool:
    """Return True if the pods in the host's network were restarted after its last move."""
    return host.facts is not None and host.done(HOST_PODS_JOB) and host.facts.after(HOST_PODS_JOB, MOVE_JOB)


async def _record_moved_from(context: Context, name: str, address: str) -> None:
    """Record the address by which etcd knows a moving host. An empty address ends the move."""
    await context.executor.update_state(lambda state: state.with_changed_host(name, moved_from=address))


def _action(
    view: ClusterView,
    kind: ActionType,
    host: str,
    *,
    why: str,
    job: str,
    waiting_for: Wait | None = None,
    subject: str = "",
) -> Action:
    """Return an action of this phase. While it waits, its host and all control-plane hosts are observed."""
    others = [member.name for member in view.joined_control_plane if member.name != host]
    watch = (host, *others)
    return Action(MoveHosts.name, kind, host, why=why, waiting_for=waiting_for, subject=subject, watch=watch, job=job)


# --- etcd -------------------------------------------------------------------------------------------------------------
def _plan_redirects(view: ClusterView) -> Iterator[Action]:
    """Plan to set, update or remove the redirects on each member of etcd.

    All members get the redirects once the quorum is gone. From then on they follow the moves, until none is left.
    """
    wanted = redirects(view)
    if not _redirects_apply(view, wanted):
        return
    for host in view.joined_control_plane:
        can_act = ours(view, host) and not cut_off(view, host) and _MOVING.allows(host)
        if not can_act:
            continue
        if not wanted and not _has_redirects(host):
            continue
        if host.done(REDIRECT_JOB, _redirect_digest(view, host)):
            continue
        if wanted:
            why = "it has no quorum without those that have moved"
            yield _action(view, REDIRECT, host.name, why=why, job=REDIRECT_JOB)
        else:
            yield _action(view, UNDO_REDIRECT, host.name, why="it knows all members", job=REDIRECT_JOB)


def _redirects_apply(view: ClusterView, wanted: tuple[tuple[str, str], ...]) -> bool:
    """Return True if a member has redirects already, or if members have moved and etcd has lost its quorum."""
    hosts = view.joined_control_plane
    if any(_has_redirects(host) for host in hosts):
        return True
    return bool(wanted) and len(hosts) > 1 and not etcd_state(view).healthy


def _has_redirects(host: HostView) -> bool:
    """Return True if redirects were set on the host, and not removed since."""
    return host.last_run(REDIRECT_JOB) is not None and not host.done(REDIRECT_JOB, digest())  # their removal has the digest of nothing


def _redirect_digest(view: ClusterView, host: HostView) -> str:
    """Return the digest of the redirects that the host needs. It has the boot ID, because a reboot drops the rules."""
    assert host.facts is not None
    addresses = list(chain.from_iterable(redirects(view)))
    if not addresses:
        return digest()
    return digest(host.facts.boot_id, host.node_ip, *addresses)


def _needs_member_update(view: ClusterView, host: HostView) -> bool:
    """Return True while etcd knows a host that has moved by its former address, or by a temporary URL."""
    if not host.is_control_plane:
        return False
    member = member_of(view, host)
    has_temporary_url = member is not None and member is not UNKNOWN and _peer_url(host.node_ip, WAITING_PORT) in member.peer_urls
    return has_temporary_url or moved_from(host) != host.node_ip


def _new_address_is_taken(view: ClusterView, host: HostView) -> bool:
    """Return True while etcd knows another member by the host's new address."""
    others = (member for member in etcd_state(view).members if member.name != host.name)
    if any(_peer_url(host.node_ip) in member.peer_urls for member in others):
        return True
    return any(former == host.node_ip for former, _ in redirects(view))


def _plan_member_update(view: ClusterView, moved: list[HostView]) -> Iterator[Action]:
    """Plan to tell etcd the new address of one member.

    Members change one at a time, so that the redirects fit etcd's list of members at every moment.
    """
    subject = _next_member_to_update(view, moved)
    if subject is None:
        return
    if any(action.type in (UPDATE_MEMBER, REDIRECT) for action in view.running.values()):
        return
    etcd = etcd_state(view)
    healthy = [host for host in view.joined_control_plane if host.name in etcd.healthy and _MOVING.allows(host)]
    wait = _wait_for_other_etcd_work(view)
    if wait is None and not healthy:
        wait = waits.ETCD
    on = healthy[0].name if healthy else subject.name
    yield _action(view, UPDATE_MEMBER, on, why="it has moved", waiting_for=wait, subject=subject.name, job=ETCD_JOB)


def _next_member_to_update(view: ClusterView, moved: list[HostView]) -> HostView | None:
    """Return the host whose new address etcd learns next, or None.

    That is the first whose new address is free. If all are taken, it is the first that can get a temporary URL.
    """
    pending = [host for host in moved if _needs_member_update(view, host)]
    for host in pending:
        if not _new_address_is_taken(view, host):
            return host
    for host in pending:
        if moved_from(host) != host.node_ip:  # otherwise it has its temporary URL already
            return host
    return None


def _wait_for_other_etcd_work(view: ClusterView) -> Wait | None:
    """Return the wait for another change of etcd's members, or for redirects that are still to be set. Else None."""
    for host in view.joined_control_plane:
        if running_job(host, *ETCD_JOBS):
            return waits.etcd_change(host.name)
    for action in view.running.values():
        if action.type is REMOVE_MEMBER:
            return waits.etcd_change(action.host)
    if any(action.key not in view.failures for action in _plan_redirects(view)):
        return waits.for_step("etcd's redirects", MoveHosts.name, action=REDIRECT.name)
    return None


async def _update_member(context: Context, view: ClusterView, host: HostView, *, on: str) -> None:
    """Change the peer URL of the host's etcd member with a job on the host `on`, and record that etcd knows it.

    A member whose peers use another network than the Nodes keeps its URL.
    """
    member = member_of(view, host)
    former_urls = {_peer_url(moved_from(host)), _peer_url(moved_from(host), WAITING_PORT)}
    if member is not None and member is not UNKNOWN and former_urls.intersection(member.peer_urls):
        port = WAITING_PORT if _new_address_is_taken(view, host) else PEER_PORT
        op = EtcdMember("update", member.id, _peer_url(host.node_ip, port))
        job = Job(ETCD_JOB, digest(op.action, member.id, op.url), op, timeout=120)
        async with etcd_lock(context, on):
            await context.executor.run(on, job, reason=Reason.ETCD_UNHEALTHY)
    await _record_moved_from(context, host.name, host.node_ip)


def _peer_url(address: str, port: int = PEER_PORT) -> str:
    return f"https://{address}:{port}"
