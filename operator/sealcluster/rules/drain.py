"""Which hosts are away for their removal, their update or their maintenance, and how many may be."""

from __future__ import annotations

from collections.abc import Mapping

from sealcluster.core.state import MAINTENANCE
from sealcluster.core.view import ClusterView, HostView


def max_unavailable(view: ClusterView) -> int:
    """Number of hosts that may be drained at the same time."""
    value = view.spec.rollout.max_unavailable
    if isinstance(value, int):
        return value
    return max(1, len(view.workers) * int(str(value).rstrip("%")) // 100)


def set_aside(view: ClusterView) -> tuple[str, ...]:
    """Hosts of the cluster that are in maintenance. They count as drained, also while their drain waits."""
    return tuple(h.name for h in view.desired if h.maintenance and view.joined(h))


def cordoned(view: ClusterView, host: HostView) -> bool:
    """True if we cordoned the Node."""
    node = view.node(host)
    return node is not None and node.cordoned


def away(view: ClusterView, *more: str) -> dict[str, None]:
    """Hosts that we have drained or are draining, for whatever reason, after `more` of them. One that leaves counts until its pods have gone.

    A dict without values, because its order tells which one people read.
    """
    return dict.fromkeys((*more, *(h.name for h in view.hosts.values() if cordoned(view, h) and not _waits_for_others(view, h))))


def _waits_for_others(view: ClusterView, host: HostView) -> bool:
    """True if a cordoned host needs nothing but the progress of others, so that they must not wait for it: it is lost or only has to be cleaned, its
    replacement has to join first, or it is back from maintenance and other hosts are updated first."""
    if not host.leaving:
        return host.entry is not None and host.entry.drained == MAINTENANCE and not host.maintenance
    begun = host.entry is not None and host.entry.leaving
    return host.facts is None or host.name in view.drained or (host.was_control_plane and not begun)


def no_place(view: ClusterView, host: HostView, busy: Mapping[str, None]) -> str:
    """What the drain of a host waits for while these hosts are away or come first; empty: nothing. One that is cordoned already always goes on, else
    two hosts could wait for each other."""
    if cordoned(view, host) or len(busy) - (host.name in busy) < max_unavailable(view):
        return ""
    other = next(view.hosts[name] for name in busy if name != host.name)
    text = (
        f"the maintenance of {other.name} to end" if other.maintenance else f"{other.name} to {'leave' if other.leaving else 'be updated'}"
    )
    return f"{text}: spec.rollout.maxUnavailable is {view.spec.rollout.max_unavailable}"
