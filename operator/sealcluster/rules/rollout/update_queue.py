"""Whose update begins now, and what each of the other hosts waits for."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cached_property, partial

from sealcluster.core.host_view import HostView
from sealcluster.core.images import version_numbers
from sealcluster.core.journal_steps import JOIN_JOB
from sealcluster.core.plan import Problem, Stops
from sealcluster.core.state import MAINTENANCE
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.adoption.conversion import ready_for_conversion
from sealcluster.rules.certificates import hosts_with_old_authorities
from sealcluster.rules.disruption import (
    cordoned,
    first_obstacle,
    max_unavailable,
    reason_not_to_disrupt,
    reason_not_to_drain,
    set_aside,
    unavailable_hosts,
)
from sealcluster.rules.distribute_registry import tree_ready
from sealcluster.rules.etcd.snapshots import before_update
from sealcluster.rules.etcd.versions import member_behind, needed_patch
from sealcluster.rules.hosts_file import hosts_file_written
from sealcluster.rules.kubernetes_versions import next_intermediate
from sealcluster.rules.names import REACHABLE_API_SERVER, running_job
from sealcluster.rules.removal_guards import outdated_until_replaced
from sealcluster.rules.rollout import flag_check
from sealcluster.rules.rollout.approval import closed_window, missing_approval, reason_to_await_network
from sealcluster.rules.rollout.progress import begins_with_drain, earlier_update_failed, spec_changed
from sealcluster.rules.rollout.removed_apis import not_asked_yet

RECONNECT_JOB = "reconnect"


class UpdateQueue:
    """The choice of one pass. `waiting` and `begun` hold only hosts that answer and are not in maintenance."""

    def __init__(self, view: ClusterView, waiting: Sequence[HostView], begun: Sequence[HostView], phase: str) -> None:
        self._view = view
        self._begun = begun
        replaced = outdated_until_replaced(view)
        self._changed = bool(replaced) or any(spec_changed(view, host) for host in waiting)
        self._unapproved = missing_approval(view, phase) if self._changed else None
        self._closed = closed_window(view, phase) if waiting or replaced else None
        # Outside a window, a reboot that a host asks for is no part of the plan: the spec is already applied.
        self.waiting = [h for h in waiting if self._closed is None or spec_changed(view, h) or cordoned(view, h)]
        # A host that is being replaced, perhaps because it fails, goes last.
        self._queue = sorted((*self.waiting, *replaced), key=lambda h: (h.leaving and view.failing(h), update_order(view, h)))
        self._control_plane = [h.name for h in (*begun, *self._queue) if h.is_control_plane]
        self._busy = [h.name for h in begun]
        """Hosts whose update has begun or begins in this pass."""

    def awaited_decision(self) -> list[Problem]:
        """The approval, or else the window, that changes of the spec wait for."""
        awaited = self._unapproved or self._closed
        return [awaited] if awaited is not None and self._changed else []

    @cached_property
    def drained_too_early(self) -> list[HostView]:
        """Drained hosts whose turn has moved back because the spec changed. They take pods until then, or two hosts
        would be unavailable."""
        drained = (h for h in self._queue if _drained(self._view, h))
        return [h for h in drained if self._unapproved is not None or (self._control_plane and not h.is_control_plane)]

    @cached_property
    def to_reconnect(self) -> list[HostView]:
        """Hosts whose clients leave a single API server now. A restart of kubelet makes its pods unready for a moment, so they take turns."""
        held = self._common_obstacle or self._unapproved or self._closed
        return [] if held else self._bound[: max_unavailable(self._view)]

    def choose(self) -> Iterator[tuple[HostView, str]]:
        """Yield each waiting host in order, with what it waits for; empty: its update begins."""
        checks = (
            self._cluster_serves,
            self._others_are_ready,
            partial(reason_not_to_update, self._view),
            self._maintenance_has_ended,
            self._is_approved,
            self._window_is_open,
            self._control_plane_goes_first,
            self._network_still_works,
            self._clients_are_reconnected,
            self._room_to_drain,
            self._drain_was_forecast,
        )
        for host in self._queue:
            if host in self.drained_too_early:
                continue
            waiting_for = first_obstacle(checks, host)
            if not waiting_for or cordoned(self._view, host):  # a drain that has begun keeps its place while it waits
                self._busy.append(host.name)
                self._taken[host.name] = None
            yield host, waiting_for

    # --- the checks, in their order -----------------------------------------------------------------------------------
    def _cluster_serves(self, _host: HostView) -> str:
        return self._common_obstacle

    def _others_are_ready(self, host: HostView) -> str:
        return next((waits.node(name) for name in self._unready if name != host.name), "")

    def _maintenance_has_ended(self, host: HostView) -> str:
        """A control-plane host in maintenance may stop at any time, and no kubelet may be newer than its API server."""
        wanted = version_numbers(self._view.version)[:2]
        for other in self._view.control_plane:
            node = self._view.node(other) if other.maintenance else None
            if node is not None and (host.is_control_plane or version_numbers(node.version)[:2] < wanted):
                return waits.maintenance(other.name)
        return ""

    def _is_approved(self, _host: HostView) -> str:
        return "" if self._unapproved is None else waits.for_person("its approval")

    def _window_is_open(self, host: HostView) -> str:
        """A host that is drained already need not wait."""
        return "" if self._closed is None or cordoned(self._view, host) else waits.for_time("a maintenance window")

    def _control_plane_goes_first(self, host: HostView) -> str:
        """While any control-plane host is left, only the first of them begins, and beside no other host."""
        if not self._control_plane:
            return ""
        if self._busy:
            return waits.update(self._busy[0])
        return "" if self._control_plane[0] == host.name else waits.update(self._control_plane[0])

    def _network_still_works(self, host: HostView) -> str:
        """A host that is being replaced or is drained already goes on, because a removal or other drains wait for it."""
        return "" if host.leaving or cordoned(self._view, host) else reason_to_await_network(self._view)

    def _clients_are_reconnected(self, host: HostView) -> str:
        if not self._bound or cordoned(self._view, host):
            return ""
        return waits.for_step(f"the kubelet of {self._bound[0].name} to reconnect", "rollout", action="reconnect")

    def _room_to_drain(self, host: HostView) -> str:
        return reason_not_to_drain(self._view, host, self._taken)

    def _drain_was_forecast(self, host: HostView) -> str:
        """People are told what would block the drains before the first one begins."""
        view = self._view
        if self._begun or view.cluster.drain_blockers or not begins_with_drain(view, host) or needed_patch(view, host):
            return ""
        return waits.for_time("a look at what would block its drain")

    # --- what is the same for all hosts -------------------------------------------------------------------------------
    @cached_property
    def _common_obstacle(self) -> str:
        """What every further update waits for."""
        view = self._view
        if view.leader is None or not view.cluster.reachable:
            return REACHABLE_API_SERVER
        if view.adopted:
            return waits.for_step("the conversion to begin", "adopt")
        if preparation := reason_to_await_registry(view) or _reason_to_await_checks(view):
            return preparation
        if unprepared := next((h.name for h in view.desired if not ready_for_conversion(view, h)), ""):
            return waits.for_step(f"{unprepared} to be prepared for the conversion", "adopt", unprepared)
        if failing := next((h.name for h in self._begun if view.failing(h)), ""):
            return waits.for_person(f"{failing} to be repaired", failing)
        if joining := next((h.name for h in view.desired if running_job(h, JOIN_JOB)), ""):
            return waits.for_time(f"{joining} to join", joining)
        if not view.cluster.dns_ready and not view.network.faults:  # with a fault, `_network_still_works` decides
            return waits.for_health("CoreDNS")
        return next((waits.for_step(f"{h.name} to take pods again", "rollout", h.name) for h in self.drained_too_early), "")

    @cached_property
    def _bound(self) -> list[HostView]:
        """Hosts that an earlier release joined, while the spec changes and there are several API servers to choose from."""
        view = self._view
        if view.state.balanced or not self._changed or len(view.joined_control_plane) < 2:
            return []
        return [h for h in view.desired if h.done(JOIN_JOB) and not h.done(RECONNECT_JOB) and not view.failing(h)]

    @cached_property
    def _unready(self) -> list[str]:
        """Unhealthy hosts. A host that the last update broke needs the next one, so it holds up nobody."""
        view = self._view
        exempt = {h.name for h in self._begun} | {h.name for h in self._queue if earlier_update_failed(view, h)}
        working = (h for h in view.desired if view.joined(h) and not h.maintenance and h.name not in exempt)
        return [h.name for h in working if h.facts is None or (node := view.node(h)) is None or not node.ready]

    @cached_property
    def _taken(self) -> dict[str, None]:
        """Hosts that count against maxUnavailable.

        Workers whose removal has begun are about to be drained; a leaving control-plane host may still wait for
        updates. Waiting hosts that are cordoned count from their turn on, because they may wait for the control plane.
        """
        view = self._view
        leaving = (h for h in view.leaving if h.entry is not None and h.entry.leaving and not h.was_control_plane)
        removed = (h.name for h in leaving if h.facts is not None and view.node(h) and h.name not in view.drained)
        taken = unavailable_hosts(view, *(h.name for h in self._begun), *set_aside(view), *removed)
        for host in self._queue:
            taken.pop(host.name, None)
        return taken


def reason_to_await_registry(view: ClusterView) -> str:
    """Return the wait for the new container images; empty once hosts can pull them."""
    if view.registry is None or not tree_ready(view, view.registry):
        return waits.for_step("the registry to hold the new images", "distribute-registry")
    return ""


def _reason_to_await_checks(view: ClusterView) -> str:
    """Return what is not known yet about the next Kubernetes version."""
    if flag_check.lacks_stored_settings(view):
        return waits.for_time("a look at the settings that kubeadm has stored")
    if flag_check.result(view) is None:
        return waits.for_step("the check of flags and feature gates", "rollout", action=flag_check.CHECK_ACTION)
    return waits.for_time("a look at the deprecated APIs in use") if not_asked_yet(view) else ""


def reason_not_to_update(view: ClusterView, host: HostView) -> str:
    """What the update or the reboot of a control-plane host waits for, apart from its turn."""
    if not host.is_control_plane:
        return ""
    checks = (_hosts_file_is_written, _gate_is_open, _authorities_are_settled, _snapshots_are_taken, member_behind)
    return first_obstacle((partial(check, view) for check in checks), host)


def _hosts_file_is_written(view: ClusterView, host: HostView) -> str:
    """A host that is being replaced pulls its images from a registry that may have moved."""
    return waits.ITS_HOSTS_FILE if host.leaving and not hosts_file_written(view, host) else ""


def _gate_is_open(view: ClusterView, host: HostView) -> str:
    return reason_not_to_disrupt(view, host, Stops.ETCD, begins=True)


def _authorities_are_settled(view: ClusterView, host: HostView) -> str:
    """The change of authorities waits for updates that have begun and for silent API servers, so those do not wait."""
    changing = hosts_with_old_authorities(view)
    if not changing or view.updates.updating_control_plane or host.name not in view.cluster.ready_control_plane:
        return ""
    return waits.new_authorities(changing[0].name)


def _snapshots_are_taken(view: ClusterView, host: HostView) -> str:
    """All hosts take theirs before the first update begins. Those in maintenance are waited for anyway."""
    hosts = (h for h in (host, *view.control_plane) if view.joined(h) and not h.maintenance and not h.leaving)
    return next((waits.for_step(f"a snapshot of etcd on {h.name}", "etcd-snapshots", h.name) for h in hosts if before_update(view, h)), "")


def update_order(view: ClusterView, host: HostView) -> tuple[bool, bool, tuple[int, ...], bool, bool]:
    """Control-plane hosts first, and the oldest control plane first. Among equals, those whose etcd needs a patch, then those that an
    earlier update left unfinished or cordoned."""
    image = next_intermediate(view, host)
    unfinished = earlier_update_failed(view, host) or cordoned(view, host)
    return (
        not host.is_control_plane,
        image is None,
        version_numbers(image.version) if image else (),
        not needed_patch(view, host),
        not unfinished,
    )


def _drained(view: ClusterView, host: HostView) -> bool:
    """True if the host is or is being drained for an update, although it could take pods."""
    node = view.node(host)
    # A host that is back from maintenance stays drained until its update, unless the gates of other hosts may need its pods.
    stays_drained = host.entry is not None and host.entry.drained == MAINTENANCE and not view.spec.rollout.gates
    if node is None or not node.ready or stays_drained:
        return False
    running = view.running.get(host.name)
    return node.cordoned or bool(host.entry and host.entry.drained) or (running is not None and running.drains)


def next_in_line(view: ClusterView) -> list[HostView]:
    """The hosts that get other images next, while an update is under way on another one."""
    outdated = [h for h in view.desired if h.name in view.updates.outdated and not view.failing(h)]
    working = {a.host for a in view.running.values() if a.disruptive} | view.updates.updating if outdated else set()
    waiting = (h for h in outdated if h.name not in working and not cordoned(view, h))
    queue = sorted(waiting, key=lambda h: update_order(view, h)) if working & (view.updates.outdated | view.updates.updating) else []
    return queue[: 1 if queue and queue[0].is_control_plane else max_unavailable(view)]
