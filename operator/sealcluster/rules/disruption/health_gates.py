"""Decide what a drain waits for under `spec.rollout.gates`.

With gates for objects, hosts go down one at a time or in the batches of `topology`, and the next ones only when these objects are healthy again.
`rules.rollout.applications` decides for the built-in gate. A host that has passed the gates is never held again, because
its own drain may be what closes them.
"""

from collections.abc import Sequence

from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.disruption.drains import drain_of, is_drain_blocked
from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.service import Service, service_of
from sealcluster.core.plan import Action
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind, Wait, WaitCause
from sealcluster.rules import waits
from sealcluster.rules.disruption.drains import is_off_or_empty
from sealcluster.rules.disruption.topology import share_a_batch
from sealcluster.rules.removal.removal_guards import replacement_guard
from sealcluster.rules.rollout.applications import reason_to_await_applications


def reason_to_await_gates(view: ClusterView, action: Action, starting: Sequence[Action]) -> Wait | None:
    """Return what an action that takes its host's pods away waits for, or None if it may pass the gates.

    `starting` holds the actions of this kind that start in this pass.
    """
    host = view.hosts[action.host]
    if needs_no_gate(view, host):
        return None
    is_update = action.phase == "rollout"
    return (reason_to_await_applications(view, host) if is_update else None) or _reason_to_await_objects(view, host, starting)


def _reason_to_await_objects(view: ClusterView, host: HostView, starting: Sequence[Action]) -> Wait | None:
    """Return what the host waits for under the gates that select objects, or None."""
    gates = view.spec.rollout.object_gates
    if not gates:
        return None
    # A batch passes in one pass, on one verdict. A host that joined it later could not tell its drains from a new fault elsewhere.
    strangers = [action for action in starting if not share_a_batch(view, host, view.hosts[action.host])]
    other = _other_host_in_progress(view, host.name, strangers)
    if other is not None:
        return _wait_for_host(other)
    verdict = view.gates
    if verdict is None or verdict.gates != gates:
        return Wait("a check of spec.rollout.gates", Kind.TIME, cause=WaitCause.OBJECT_GATES)
    if not verdict.awaited:
        return None
    kind = Kind.HEALTH if verdict.unhealthy else Kind.TIME
    return Wait(verdict.awaited, kind, cause=WaitCause.OBJECT_GATES)


def hosts_out_of_order(view: ClusterView) -> frozenset[str]:
    """Return the hosts on which pods fail, or have yet to start for the first time. Objects need time to notice each change of them."""
    services = {host.name: service_of(view, host) for host in view.hosts.values() if view.node(host) is not None}
    return frozenset(name for name, service in services.items() if service.fails or service is Service.UNTESTED)


def _wait_for_host(host: HostView) -> Wait:
    """Return the wait for the end of the host's removal, drain for maintenance, or update."""
    if host.leaving:
        return waits.removal(host.name)
    if host.set_aside:
        return waits.for_step(f"{host.name} to be drained", "maintenance", host.name)
    return waits.update(host.name)


def needs_no_gate(view: ClusterView, host: HostView) -> bool:
    """Return whether holding the host protects nothing: it is proved to be off or empty, or its drain has begun."""
    return is_off_or_empty(view, host) or _has_passed_gates(view, host)


def _has_passed_gates(view: ClusterView, host: HostView) -> bool:
    """Return whether the host's drain has begun."""
    node = view.node(host)
    if node is None:
        return False
    if drained_for(host.entry) is Purpose.UPDATE:
        return True
    return drain_of(view, host).has_our_cordon or is_drain_blocked(view, host)


def _other_host_in_progress(view: ClusterView, besides: str, starting: Sequence[Action]) -> HostView | None:
    """Return the first other host that is passing the gates, or has passed them and is not finished."""
    acting = {action.host for action in (*view.running.values(), *starting) if action.gated}
    for host in view.hosts.values():
        if host.name == besides or host.entry is None:
            continue
        if host.name in acting or _is_in_progress(view, host):
            return host
    return None


def _is_in_progress(view: ClusterView, host: HostView) -> bool:
    """Return whether the host's removal, drain for maintenance, or update has begun and is not finished.

    A leaving host that is lost counts as finished. So does one that was drained for other work and awaits its replacement,
    whose join may need the update of another host.
    """
    assert host.entry is not None
    if host.leaving:
        is_parked = drained_for(host.entry) is not None and not host.entry.has_begun_to_leave
        if host.facts is None or (is_parked and replacement_guard(view, host) is not None):
            return False
        is_drained = drain_of(view, host).is_for(Purpose.REMOVAL) and view.node(host) is not None
        return is_drained or _has_passed_gates(view, host)
    if host.set_aside:
        return drained_for(host.entry) is not Purpose.MAINTENANCE and _has_passed_gates(view, host)
    return drained_for(host.entry) is not None or host.name in view.updates.updating or _has_passed_gates(view, host)
