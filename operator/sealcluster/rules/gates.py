"""`spec.rollout.gates`: hosts go down one at a time, and the next one only when the user's objects are healthy again. Pure.

A host that has gone through is never held again, because its own drain may be what closes the gates.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from sealcluster.api.conditions import Reason
from sealcluster.core.gates import GateWait
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.state import MAINTENANCE
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Awaited, Kind
from sealcluster.rules import waits


def reason_to_await_gates(view: ClusterView, action: Action, starting: Sequence[Action]) -> str:
    """Return what an action that takes its host's pods away waits for; empty: nothing. `starting`: such actions that start in this pass."""
    gates = view.spec.rollout.gates
    if not gates or _is_down(view, view.hosts[action.host]):
        return ""
    if other := next(_under_way(view, action.host, starting), None):
        return waits.removal(other.name) if other.leaving else _end_of_drain(other)
    if view.gates is None or view.gates.gates != gates:
        return GateWait("a look at spec.rollout.gates", Awaited(Kind.TIME))
    if not view.gates.awaited:
        return ""
    return GateWait(view.gates.awaited, Awaited(Kind.HEALTH if view.gates.unhealthy else Kind.TIME))


def waits_at_gates(plans: Mapping[str, PhasePlan]) -> bool:
    """Return True if an action waits for nothing but the gates."""
    return any(isinstance(action.waiting_for, GateWait) for plan in plans.values() for action in plan.actions)


def _end_of_drain(host: HostView) -> str:
    return waits.for_step(f"{host.name} to be drained", "maintenance", host.name) if host.maintenance else waits.update(host.name)


def _is_down(view: ClusterView, host: HostView) -> bool:
    """Return True if the host serves no pods already. Holding it protects nothing, and the action may be its repair."""
    node = view.node(host)
    return node is None or not node.ready or _has_gone_through(view, host)


def _has_gone_through(view: ClusterView, host: HostView) -> bool:
    """Return True from the start of the host's drain. Only a blocked drain tells that of a Node that somebody else has cordoned."""
    node = view.node(host)
    if node is None:
        return False
    if host.entry is not None and host.entry.drained_for_update:
        return True
    failures = (failure.problem for failure in view.failures.values())
    return node.cordoned or (node.unschedulable and any(p.reason is Reason.DRAIN_BLOCKED and p.host == host.name for p in failures))


def _under_way(view: ClusterView, besides: str, starting: Sequence[Action]) -> Iterator[HostView]:
    """Yield the other hosts that have yet to go down or to come back. One that is lost, or drained for maintenance, has arrived."""
    acting = {action.host for action in (*view.running.values(), *starting) if action.gated}
    for host in view.hosts.values():
        if host.name != besides and host.entry is not None and (host.name in acting or _is_away(view, host)):
            yield host


def _is_away(view: ClusterView, host: HostView) -> bool:
    assert host.entry is not None
    if host.leaving:
        is_drained = host.name in view.drained and view.node(host) is not None
        return host.facts is not None and (is_drained or _has_gone_through(view, host))
    if host.maintenance:
        return host.entry.drained != MAINTENANCE and _has_gone_through(view, host)
    return bool(host.entry.drained) or host.name in view.updates.updating or _has_gone_through(view, host)
