"""The one budget of `spec.rollout.maxUnavailable`, for maintenance, updates, removals, repairs, rejoins and restarts of kubelets.

`rules.admission` asks it for every action. The queue of updates also asks beforehand, to choose whose turn it is.
"""

from enum import Enum, auto

from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.disruption.drains import Cordon, drain_of, hosts_with_blocked_drain, is_drain_blocked, is_stopped_by_replicas
from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.service import Service, service_of
from sealcluster.core.journal_steps import UNDO_JOIN_JOB
from sealcluster.core.plan import Action
from sealcluster.core.ports.workload import OUT_OF_SERVICE
from sealcluster.core.reuse import cached_property
from sealcluster.core.state.hosts import Departure
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.disruption.topology import in_other_domains, topology_key
from sealcluster.rules.disruption.trial import fails_trial
from sealcluster.rules.hosts.operating_system import is_going_down
from sealcluster.rules.names import CONVERSION_JOB, running_job
from sealcluster.rules.removal.local_volumes import keeps_its_pods
from sealcluster.rules.removal.replacements import arrivals, makes_room


class Absence(Enum):
    """Why a host counts against the budget. A wait names a host of the first kind that counts."""

    TAKEN_OUT = auto()
    """It is drained or stopped for a maintenance, a removal or a repair, or is about to reboot."""
    UPDATING = auto()
    RESTARTING = auto()
    RESERVED = auto()
    """Its work has begun, but it has pods: it was uncordoned, or is not cordoned yet."""
    AWAITING_JOIN = auto()
    """It is out of service until it, or a new host, has joined."""
    DOWN = auto()
    """Pods do not work on it, or that is not proved yet."""
    CORDONED = auto()
    """A person keeps new pods off this worker."""


_DRAINED = (Absence.TAKEN_OUT, Absence.UPDATING, Absence.RESERVED, Absence.AWAITING_JOIN)


class Budget:
    """The hosts that are unavailable in one pass, with those whose work begins in it."""

    def __init__(self, view: ClusterView) -> None:
        self._view = view

    @cached_property
    def _absent(self) -> dict[Absence, dict[str, Wait]]:
        """The wait for each unavailable host. Most passes take no host out, and never compute it."""
        view = self._view
        starting = {action.disrupted_host: slot for action in view.running.values() if (slot := slot_of(view, action))}
        absent: dict[Absence, dict[str, Wait]] = {kind: {} for kind in Absence}
        for host in view.hosts.values():
            purpose = starting.get(host.name)
            if kind := _absence_for(purpose) if purpose else absence_of(view, host):
                absent[kind][host.name] = _wait_for(view, host, kind, purpose)
        return absent

    def take(self, host: HostView, purpose: Purpose) -> None:
        """Count the host, whose work begins in this pass."""
        for hosts in self._absent.values():
            hosts.pop(host.name, None)
        kind = _absence_for(purpose)
        self._absent[kind][host.name] = _wait_for(self._view, host, kind, purpose)

    def reason_to_wait(self, host: HostView, purpose: Purpose) -> Wait | None:
        """Return what this work on the host waits for, or None if the host may be taken out now."""
        view = self._view
        counted = self._counted_by(host, purpose)
        if sum(len(hosts) - (host.name in hosts) for hosts in counted) < max_unavailable(view):
            return self._wait_for_other_domain(host, purpose, counted)
        wait = next(wait for hosts in counted for name, wait in hosts.items() if name != host.name)
        return wait.because(f"spec.rollout.maxUnavailable is {view.spec.rollout.max_unavailable}").behind(wait.host)

    def _wait_for_other_domain(self, host: HostView, purpose: Purpose, counted: list[dict[str, Wait]]) -> Wait | None:
        """Return the wait for an unavailable host in another rack or zone. It is one that a budget of 1 would wait for, so it ends as that does."""
        view = self._view
        for hosts in counted:
            for name in in_other_domains(view, host, hosts):
                if self._holds_other_domains(view.hosts[name], purpose) and not _may_need_cure_of(view, view.hosts[name], host):
                    return hosts[name].because(f"it has another {topology_key(view)}").behind(hosts[name].host)
        return None

    def _holds_other_domains(self, absent: HostView, purpose: Purpose) -> bool:
        """Return True if this unavailable host holds up such work in other racks or zones."""
        has_key = self._view.spec.rollout.topology_key is not None
        if purpose in (Purpose.REJOIN, Purpose.RESTART):  # they evict no pod, but restarts in all racks would leave no replica Ready
            return has_key and absent.name in self._absent[Absence.RESTARTING]
        if has_key:
            return True
        # A host that broke by itself must not stop clusters that have asked for nothing.
        drain = drain_of(self._view, absent)
        return drain.has_our_cordon or bool(drain.purposes) or any(absent.name in self._absent[kind] for kind in _DRAINED)

    def _counted_by(self, host: HostView, purpose: Purpose) -> list[dict[str, Wait]]:
        """Return the unavailable hosts that this work waits for."""
        view = self._view
        if purpose is Purpose.REJOIN:  # it is the cure, so it only takes turns with the joins that can go on
            ahead = {name: wait for name, wait in self._absent[Absence.AWAITING_JOIN].items() if not view.failing(view.hosts[name])}
            return [{name: wait for name, wait in ahead.items() if view.hosts[name].leaving or not _joins_await_update(view)}]
        if purpose is Purpose.RESTART:  # a host whose drain is blocked still serves, and must not hold up a rotation of leaked keys
            awaited = (each for kind in _awaited_by_restart(view, host) for each in self._absent[kind].items())
            blocked = hosts_with_blocked_drain(view).keys() - self._absent[Absence.RESTARTING].keys()
            return [{name: wait for name, wait in awaited if name not in blocked}]
        # A drain that has begun always goes on, or two hosts could wait for each other.
        if is_out_of_service(view, host):
            return []
        # Containers outlive their kubelet. But nothing that we do can stop those of a host that does not answer.
        if service_of(view, host) is Service.STOPPED and (host.facts is None or is_off_or_empty(view, host)):
            return []
        ignored = self._ignored_by(host, purpose)
        counted = [hosts for kind, hosts in self._absent.items() if kind not in ignored]
        if _is_down_before_maintenance(view, host):  # such hosts count as taken out, so they go by name, or each would wait for the others
            later = {other.name for other in view.desired_hosts if other.name > host.name and _is_down_before_maintenance(view, other)}
            return [{name: wait for name, wait in hosts.items() if name not in later} for hosts in counted]
        return counted

    def _ignored_by(self, host: HostView, purpose: Purpose) -> set[Absence]:
        """Return the kinds of hosts that this one does not wait for, because they may wait for it."""
        ignored = set()
        if host.name in self._absent[Absence.RESERVED]:
            ignored.add(Absence.RESERVED)
        rejoins = host.entry is not None and host.entry.departure is Departure.REJOIN
        service = service_of(self._view, host)
        # A host that is not proved yet may be the last one that works, and that shows soon. Without the API, it never does.
        if rejoins or service.fails or not self._view.cluster.reachable:
            ignored |= {Absence.DOWN, Absence.AWAITING_JOIN, Absence.CORDONED}
        if service is Service.CORDONED:
            ignored.add(Absence.CORDONED)
        if purpose is Purpose.UPDATE and host.was_control_plane:  # the queue lets it begin only alone, and beside healthy hosts
            ignored |= {Absence.UPDATING, Absence.RESERVED, Absence.DOWN, Absence.CORDONED}
        if purpose is Purpose.UPDATE and _joins_await_update(self._view):
            ignored.add(Absence.AWAITING_JOIN)
        return ignored


def _is_down_before_maintenance(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's Node is not Ready, and the drain for its maintenance has not begun."""
    return host.set_aside and not view.has_ready_node(host) and not is_out_of_service(view, host)


def _may_need_cure_of(view: ClusterView, drained: HostView, host: HostView) -> bool:
    """Return True if a drain is stuck while this host is broken. Its PDB or its replicas may wait for that host's repair or update."""
    failure = hosts_with_blocked_drain(view).get(drained.name)
    return failure is not None and failure.problem.terminal and service_of(view, host).fails


def _awaited_by_restart(view: ClusterView, host: HostView) -> tuple[Absence, ...]:
    """Return the kinds of hosts for which the restart of a kubelet waits. Broken hosts and joins may need what it brings.

    Restarts take turns even where they cost no pod, so that a mistake does not reach every host.
    """
    if not view.has_ready_node(host) or is_out_of_service(view, host):
        return (Absence.RESTARTING,)
    if host.foreign:  # updates wait until all hosts are prepared for their conversion
        return Absence.TAKEN_OUT, Absence.RESTARTING
    return Absence.TAKEN_OUT, Absence.UPDATING, Absence.RESTARTING


def max_unavailable(view: ClusterView) -> int:
    """Return the number of hosts that may be out of service at the same time."""
    value = view.spec.rollout.max_unavailable
    if isinstance(value, int):
        return value
    percent = int(str(value).rstrip("%"))
    return max(1, len(view.workers) * percent // 100)


def slot_of(view: ClusterView, action: Action) -> Purpose | None:
    """Return the work for which the action takes its host out of service, for the first time or again. None if it does not."""
    if not repeats_drain(view, action):
        return action.takes_slot
    host = view.hosts[action.disrupted_host]
    return _purpose_of(view, host) if drain_of(view, host).is_reopened else action.takes_slot


def repeats_drain(view: ClusterView, action: Action) -> bool:
    """Return True if the Node is drained again before this action. A person or a restore of etcd may have uncordoned it unseen.

    A Node that is not Ready is left as it is, because the action may be its repair.
    """
    host = view.hosts.get(action.disrupted_host) if action.type.needs_drain else None
    if host is None or not view.cluster.reachable or not view.has_ready_node(host):
        return False
    if action.job and running_job(host, action.job):  # it only attaches to its job
        return False
    purposes = drain_of(view, host).purposes
    return Purpose.REMOVAL in purposes or (Purpose.UPDATE in purposes and not keeps_its_pods(view, host))


def is_out_of_service(view: ClusterView, host: HostView) -> bool:
    """Return True if we have drained the host or are draining it, whoever has cordoned its Node."""
    drain = drain_of(view, host)
    is_drained = bool(drain.purposes) and not drain.is_reopened
    return is_drained or drain.cordon is Cordon.OURS or is_drain_blocked(view, host)


def is_off_or_empty(view: ClusterView, host: HostView) -> bool:
    """Return True if the host is proved to serve no pods. A Node that is not Ready proves nothing: its containers may run on.

    A host gets pods only from the API, so it has none if its kubelet has not reported since the boot.
    The taint out-of-service is set only once a BMC or a person has said that the host is off.
    """
    node = view.node(host)
    if node is None or node.ready:
        return node is None
    if host.facts is not None:
        return node.stale and node.boot_id not in ("", host.facts.boot_id)
    return any(key == OUT_OF_SERVICE for key, _, _ in node.taints)


def has_abandoned_drain(view: ClusterView, host: HostView) -> bool:
    """Return True if a leaving host was dropped in the middle of a drain for other work, and may take pods until its removal begins."""
    assert host.entry is not None
    drain = drain_of(view, host)
    is_abandoned = drain.cordon is Cordon.OURS and not drain.purposes and not host.entry.has_begun_to_leave
    return is_abandoned and not host.untested and service_of(view, host) is not Service.SICK


def absence_of(view: ClusterView, host: HostView) -> Absence | None:
    """Return why the host counts against the budget, or None if it does not."""
    if host.leaving:
        return _absence_of_leaving(view, host)
    if not view.joined(host):
        return Absence.AWAITING_JOIN if _has_left_to_join_again(view, host) else None
    if is_going_down(view, host) or host.treatment.boot_id:
        return Absence.TAKEN_OUT
    if is_out_of_service(view, host) and not fails_trial(view, host):
        return _absence_for(_purpose_of(view, host))
    if running_job(host, CONVERSION_JOB):  # an earlier operator may have started it
        return Absence.RESTARTING
    service = service_of(view, host)
    if service.fails or service.is_unproved:
        return Absence.TAKEN_OUT if host.set_aside and not view.has_ready_node(host) else Absence.DOWN
    if drain_of(view, host).is_reopened:
        return Absence.RESERVED
    return None if service.works else Absence.CORDONED


def _absence_of_leaving(view: ClusterView, host: HostView) -> Absence | None:
    """Return why a leaving host counts. One that does not come back counts only until its pods have gone."""
    assert host.entry is not None
    has_no_pods = host.facts is None or view.node(host) is None or drain_of(view, host).holds_for(Purpose.REMOVAL)
    if has_no_pods:
        return Absence.AWAITING_JOIN if makes_room(view, host) else None
    if is_going_down(view, host):
        return Absence.TAKEN_OUT
    is_out = is_out_of_service(view, host)
    if (is_out and host.entry.has_begun_to_leave) or has_abandoned_drain(view, host):
        return Absence.TAKEN_OUT
    if host.was_control_plane:  # it may wait for a replacement that needs a slot itself
        return None
    if is_out:
        return Absence.AWAITING_JOIN
    if host.entry.has_begun_to_leave:
        return None if is_stopped_by_replicas(view, host) else Absence.RESERVED  # it has left its slot to their cure
    # Of several workers that come back, one that fails goes first. Otherwise the last one that works might be drained beside it.
    return Absence.DOWN if makes_room(view, host) and service_of(view, host).fails else None


def _has_left_to_join_again(view: ClusterView, host: HostView) -> bool:
    """Return True if the machine of a host that has yet to join was part of the cluster. A new one takes nothing away."""
    record = host.entry or view.state.first_keys.get(host.name)
    if record is not None and record.reinstalled:
        return True
    if host.facts is None:
        return False
    was_member = host.facts.machine_id in view.state.removed_machines or host.last_run(UNDO_JOIN_JOB) is not None
    return was_member and host.name not in arrivals(view).successors.values()  # or it still counts under its former name


def _joins_await_update(view: ClusterView) -> bool:
    """Return True if hosts may be unable to join until others are updated."""
    updates = view.updates
    has_other_images = any(host.name in updates.other_images for host in view.joined_control_plane)
    has_other_settings = any(host.name in updates.unconfigured for host in view.control_plane)
    return has_other_images or has_other_settings or bool(updates.ahead or updates.refusing_kubelets)


def _purpose_of(view: ClusterView, host: HostView) -> Purpose:
    """Return the work that ends the host's drain. The rollout also ends that of a maintenance."""
    if host.leaving:
        return Purpose.REMOVAL
    if host.set_aside:
        return Purpose.MAINTENANCE
    is_repaired = bool(host.treatment.boot_id) or Purpose.REPAIR in drain_of(view, host).purposes
    return Purpose.REPAIR if is_repaired else Purpose.UPDATE


def _absence_for(purpose: Purpose) -> Absence:
    kinds = {Purpose.UPDATE: Absence.UPDATING, Purpose.RESTART: Absence.RESTARTING, Purpose.REJOIN: Absence.AWAITING_JOIN}
    return kinds.get(purpose, Absence.TAKEN_OUT)


def _wait_for(view: ClusterView, host: HostView, kind: Absence, purpose: Purpose | None) -> Wait:
    """Return the wait for an unavailable host. `purpose` is that of work which the records do not show yet."""
    purpose = purpose or _purpose_of(view, host)
    if purpose is Purpose.MAINTENANCE:
        return waits.maintenance(host.name)
    if is_going_down(view, host):
        return waits.shutdown(host.name)
    if purpose is Purpose.REMOVAL:
        return waits.removal(host.name)
    if purpose is Purpose.REPAIR:
        return waits.for_health(f"the repair of {host.name} to end", host.name)
    if kind is Absence.RESTARTING:
        return waits.for_time(f"the restart of the kubelet on {host.name}", host.name)
    if kind in (Absence.DOWN, Absence.CORDONED):
        return waits.answer(host.name) if host.facts is None and kind is Absence.DOWN else waits.service(view, host)
    return waits.join(host) if kind is Absence.AWAITING_JOIN else waits.update(host.name)
