"""Decide what follows when a planned drain leaves the last working pod of a workload on its host.

`core.rollout.last_replicas` chooses that pod. A round of a drain that ends with one fails in a step of its own, and other drains
learn of it from that failure.
"""

from collections.abc import Iterator, Mapping

from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.core.disruption import drains
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.host_view import HostView
from sealcluster.core.objects import short_list
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.rollout.progress import waits_for_update


def hosts_expected_back(view: ClusterView, nodes: Mapping[str, NodeFacts], besides: str) -> list[str]:
    """Return the other hosts that take no pods now, and will do so without a person. Replicas without a place may find one there."""
    staying = (host.name for host in view.desired_hosts if not host.set_aside and host.name != besides)
    return [name for name in staying if (node := nodes.get(name)) is not None and (drains.is_cordoned_by_us(node) or not node.ready)]


def gives_way_for_room(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's drain is blocked while another drain waits for it to take pods. Neither would end otherwise.

    Of several drains that wait for a place, one goes on: a maintenance or a removal if there is one, and else the first by name.
    """
    blocked = drains.hosts_with_blocked_drain(view)
    without_place = [view.hosts[name] for name, failure in blocked.items() if failure.step == drains.AWAIT_PLACE]
    first = min(without_place, key=lambda each: (not each.leaving and not each.set_aside, each.name), default=host)
    return host.name in blocked and first.name != host.name


def reason_to_await_replicas(view: ClusterView, host: HostView) -> Wait | None:
    """Return the wait for a drain whose replicas are starting or need a place. A further drain might evict them again.

    Replicas that keep failing hold nothing here, and neither does a host without a Ready Node wait, because its update may be the cure.
    """
    if drains.drain_of(view, host).has_planned_cordon or not view.has_ready_node(host):
        return None
    for name, failure in drains.hosts_with_blocked_drain(view).items():
        are_starting = failure.step == drains.AWAIT_REPLICAS and not failure.problem.terminal
        if name != host.name and (are_starting or failure.step == drains.AWAIT_PLACE):
            return waits.for_health(f"the replicas that have left {name} to work", name)
    return None


def update_before_drain(view: ClusterView, host: HostView) -> Wait | None:
    """Return the wait for an update that goes before this worker's maintenance or removal, which failing replicas have stopped.

    The update may be their cure, and needs the worker's slot and its room. A new acceptance ends the drain's failure, and so is tried first.
    """
    if not drains.is_stopped_by_replicas(view, host) or host.was_control_plane:
        return None
    in_service = (other for other in view.desired_hosts if view.joined(other) and other.facts is not None and not other.set_aside)
    return next((waits.update(other.name) for other in in_service if waits_for_update(view, other)), None)


def awaits_replicas(view: ClusterView) -> bool:
    """Return True if a drain waits for replicas that have a place and do not work."""
    return any(failure.step == drains.AWAIT_REPLICAS for failure in view.failures.values())


def outage_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each drained host whose last replicas were evicted for lack of another place."""
    for name, workloads in sorted(view.evicted_last_replicas.items()):
        drain = drains.drain_of(view, view.hosts[name]) if name in view.hosts else None
        if workloads and drain is not None and (drain.is_for(*Purpose) or drain.has_planned_cordon):
            yield f"no other host can run these workloads, so they have no pod while {name} is drained: {short_list(workloads)}"
