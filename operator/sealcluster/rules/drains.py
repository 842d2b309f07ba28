"""Decide whether one more host may be taken out of service under `spec.rollout.maxUnavailable`."""

from collections.abc import Mapping

from sealcluster.core.drains import Purpose, drain_of, drained_for
from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.rollout.operating_system import is_going_down


def max_unavailable(view: ClusterView) -> int:
    """Return the number of hosts that may be drained at the same time."""
    value = view.spec.rollout.max_unavailable
    if isinstance(value, int):
        return value
    percent = int(str(value).rstrip("%"))
    return max(1, len(view.workers) * percent // 100)


def names_in_maintenance(view: ClusterView) -> tuple[str, ...]:
    """Return the names of the joined hosts in maintenance. They count as drained, also while their drain waits."""
    return tuple(h.name for h in view.desired if h.set_aside and view.joined(h))


def unavailable_hosts(view: ClusterView, *more: str) -> dict[str, None]:
    """Return the names in `more`, then those of the hosts that we have drained or are draining, for whatever reason.

    A host that leaves counts until its pods have gone, and one that is about to reboot counts too.
    The dict is an ordered set: a wait names its first host.
    """
    unavailable = dict.fromkeys(more)
    for host in view.hosts.values():
        is_taken_out = Purpose.REPAIR in drain_of(view, host).purposes or (
            drain_of(view, host).has_planned_cordon and not _waits_for_others(view, host)
        )
        if is_taken_out or (is_going_down(view, host) and view.joined(host)):
            unavailable[host.name] = None
    return unavailable


def _waits_for_others(view: ClusterView, host: HostView) -> bool:
    """Return whether a cordoned host needs nothing but the progress of others, so that they must not wait for it."""
    if not host.leaving:
        # It is back from maintenance, and other hosts are updated first.
        return drained_for(host.entry) is Purpose.MAINTENANCE and not host.set_aside
    if host.facts is None or Purpose.REMOVAL in drain_of(view, host).purposes:
        return True  # it is lost, or only has to be cleaned
    removal_has_begun = host.entry is not None and host.entry.has_begun_to_leave
    return host.was_control_plane and not removal_has_begun  # its replacement has to join first


def reason_not_to_drain(view: ClusterView, host: HostView, busy: Mapping[str, None]) -> Wait | None:
    """Return what the host's drain waits for under `spec.rollout.maxUnavailable`, or None if it may go on.

    `busy` names the hosts that are unavailable or come first.
    """
    if drain_of(view, host).has_planned_cordon:
        return None  # a drain that has begun always goes on, or two hosts could wait for each other
    busy_others = len(busy) - 1 if host.name in busy else len(busy)
    if busy_others < max_unavailable(view):
        return None
    other = next(view.hosts[name] for name in busy if name != host.name)
    if other.set_aside:
        wait = waits.maintenance(other.name)
    elif is_going_down(view, other):
        wait = waits.shutdown(other.name)
    elif other.leaving:
        wait = waits.removal(other.name)
    elif Purpose.REPAIR in drain_of(view, other).purposes:
        wait = waits.for_health(f"the repair of {other.name} to end", other.name)
    else:
        wait = waits.update(other.name)
    return Wait(f"{wait}: spec.rollout.maxUnavailable is {view.spec.rollout.max_unavailable}", wait.awaited)
