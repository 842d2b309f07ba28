"""Decide how the outage of a host goes on: switch off, free, switch on, and take back."""

from __future__ import annotations

from sealcluster.api import POWER_ANNOTATION
from sealcluster.core.activities import was_drained_for_maintenance
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Stops
from sealcluster.core.ports.workload import OFF_FOR_NOW, OUT_OF_SERVICE
from sealcluster.core.state import Cause, Outage, Step
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.disruption import reason_not_to_disrupt
from sealcluster.rules.power.proof import reason_not_to_switch
from sealcluster.rules.power.repair import is_overdue, is_own_host, still_needs_repair
from sealcluster.rules.power.requests import is_still_urgent, reason_to_stay_reachable
from sealcluster.rules.requests import requested

OBEDIENCE = 180.0
"""Seconds after its last order within which a BMC may still cut the power."""
FREE_DEADLINE = 180.0
"""Seconds after which a host is switched on although its pods could not be freed. The API may need this very host."""


def reason_to_call_off(view: ClusterView, host: HostView, outage: Outage) -> str:
    """Return why the power must not be cut any more; empty if it is still to be."""
    if view.deleting:
        return "the cluster is being deleted"
    if outage.cause == Cause.REPAIR:
        return "" if still_needs_repair(view, host) else "it no longer needs a repair, or may not have one"
    if outage.cause == Cause.ON:
        return "somebody has asked to switch it on"
    asked = view.annotations.get(POWER_ANNOTATION)
    if asked is None or (asked != outage.request and not view.by_operator):
        return "the request was withdrawn" if view.by_operator else "the command that asked for it has ended"
    node = view.node(host)
    has_booted = host.facts is not None and host.facts.boot_id != outage.boot_id
    takes_pods = node is not None and node.ready and not outage.drains
    if has_booted or takes_pods:
        return "it has come back since the request"
    return reason_not_to_switch(view, host) or reason_to_stay_reachable(view, host)


def wait_before_switching_off(view: ClusterView, host: HostView, outage: Outage) -> Wait | None:
    """Return what must happen before the power is cut; None if nothing must."""
    if requested(view, POWER_ANNOTATION):  # it may withdraw this one
        return waits.for_time("the answer to a newer request")
    node = view.node(host)
    urgent = is_still_urgent(view, host, outage)
    cannot_be_drained = urgent or (host.silent and node is not None and node.stale)
    if outage.drains and not cannot_be_drained and not is_drained(host):
        return waits.for_step("its drain", "maintenance", host.name)
    if is_own_host(view, host):
        return waits.for_time("the operator to move to another host", host.name)
    return reason_not_to_disrupt(view, host, Stops.POWER, urgent=urgent)


def is_drained(host: HostView) -> bool:
    """Return True if the host was drained for its outage or its maintenance."""
    return was_drained_for_maintenance(host)


def step_after_freeing(outage: Outage) -> Step:
    """Return whether the host now stays off, or is switched on."""
    return Step.OFF if outage.cause in (Cause.OFF, Cause.IS_OFF) else Step.SWITCH_ON


def step_after_switching_off(view: ClusterView, outage: Outage) -> Step:
    """Return the step that follows once the BMC says Off. Even a drained host is freed: its kubelet may have died first."""
    lacks_api = not view.cluster.reachable and outage.cause != Cause.REPAIR
    return step_after_freeing(outage) if lacks_api else Step.FREE


def has_returned(view: ClusterView, host: HostView, outage: Outage) -> bool:
    """Return True if a host that was off runs again. The facts of a host that ran until the cut may be older than that."""
    if outage.cause == Cause.IS_OFF:
        node = view.node(host)
        return host.facts is not None or (node is not None and node.ready)
    if outage.step == Step.SWITCH_OFF or host.facts is None:
        return False
    is_newer = host.facts_age < abs(view.now - outage.time)
    return is_newer and host.facts.boot_id != outage.boot_id


def has_our_taint(view: ClusterView, host: HostView) -> bool:
    """Return True if we have marked the Node as out of service. A person's taint has another value, and stays."""
    node = view.node(host)
    return node is not None and any((key, value) == (OUT_OF_SERVICE, OFF_FOR_NOW) for key, value, _ in node.taints)


def needs_taint_removed(view: ClusterView, host: HostView) -> bool:
    """Return True if the host runs and its Node is still out of service, also if a restore of etcd has brought the taint back."""
    node = view.node(host)
    is_being_freed = host.outage is not None and host.outage.step == Step.FREE
    runs = host.facts is not None or (node is not None and node.ready)
    is_staying = not host.leaving and not view.deleting
    return runs and not is_being_freed and is_staying and has_our_taint(view, host)


def is_back_at_work(view: ClusterView, host: HostView) -> bool:
    """Return True if nothing is left of an outage that has ended. The rollout ends the drain."""
    takes_pods = not has_our_taint(view, host) and (host.set_aside or not is_drained(host))
    return takes_pods or view.deleting


def is_coming_on(view: ClusterView, host: HostView) -> bool:
    """Return True if the host is being switched on, and still has time to answer."""
    outage = host.outage
    return outage is not None and step_after_freeing(outage) is Step.SWITCH_ON and not is_overdue(view, outage)
