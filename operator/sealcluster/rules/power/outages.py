"""Decide the next step towards the power that a host is wanted to have.

The record of an outage has that wish (`cause`), the conditions under which it was accepted (`request`, `boot_id`, `drains`, `urgent`),
and what was seen so far (`step`). A cut needs all conditions to hold again at each order. Powering on needs none of them.
A maintenance that begins later stops the orders of both kinds.
"""

from collections.abc import Collection
from dataclasses import replace
from typing import NamedTuple

from sealcluster.api import POWER_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.errors import TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import ActionType, Stops, action_key
from sealcluster.core.ports.power import Power, System
from sealcluster.core.ports.workload import OFF_FOR_NOW, OUT_OF_SERVICE
from sealcluster.core.safety import permits
from sealcluster.core.safety.activities import Activity
from sealcluster.core.state import StateRecord
from sealcluster.core.state.power import Cause, Outage, OutageStep
from sealcluster.core.unknown import UNKNOWN, Answer, Unknown
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.disruption.disruption import reason_not_to_disrupt
from sealcluster.rules.names import POWER, REACHABLE_API_SERVER, READ_RECORD_STEP
from sealcluster.rules.power.proof import proven_system, reason_not_to_switch
from sealcluster.rules.power.repair import has_absent_bmc, is_dead, is_overdue, is_own_host, still_needs_repair
from sealcluster.rules.power.requests import (
    is_held_by_maintenance,
    is_still_urgent,
    may_cycle_despite_hold,
    needs_drain,
    reason_to_stay_reachable,
)
from sealcluster.rules.requests import requested

POWER_CONTROL = permits.UPKEEP.also_during(
    *permits.WITHOUT_ETCD, Activity.DELETION, Activity.REMOVAL, *permits.OUT_OF_SERVICE, Activity.PREPARATION, Activity.MISSING_DATA
)
"""Restores and deletions need every host."""
POWERING_ON = POWER_CONTROL.without(*permits.RECORDS)
"""That is the safe direction, and the host may be the only one that can confirm the records."""

SWITCH_OFF = ActionType("switch-off", "power off", Stops.POWER)
AWAIT_OFF = ActionType("await-off", "see whether it has gone off", Stops.NOTHING, permit=POWERING_ON)
CALL_OFF = ActionType("call-off", "leave it powered on", Stops.NOTHING)
FREE = ActionType("free", "free its pods and volumes", Stops.PODS)
SKIP_FREE = ActionType("skip-free", "give up freeing its pods", Stops.NOTHING, permit=POWERING_ON)
SWITCH_ON = ActionType("switch-on", "power on", Stops.NOTHING, permit=POWERING_ON)
LEAVE_OFF = ActionType("leave-off", "leave it powered off", Stops.NOTHING, permit=POWERING_ON)
TAKE_BACK = ActionType("take-back", "return it to service", Stops.NOTHING, permit=POWERING_ON)
FORGET = ActionType("forget", "record the end of its outage", Stops.NOTHING, permit=POWERING_ON)

REQUEST_DEADLINE = 86400.0
"""Seconds after which a cut that is still held up is called off, because nobody expects it any more."""
ORDERS, ORDER_INTERVAL = 4, 30.0
"""How often a cut is ordered at most, and the seconds in between. A busy BMC drops orders, and so does an operator that is killed."""
OFF_DEADLINE = 180.0
"""Seconds after its last order within which a BMC may still cut the power."""
FREE_DEADLINE = 180.0
"""Seconds after which a host is powered on although its pods could not be freed. The API may need this very host."""
ON_DEADLINE = 60.0
"""Seconds after which an order to power on has failed. It is then repeated, for as long as the host is off."""


class Reading(NamedTuple):
    """What the host's BMC says at this moment."""

    system: System
    since_order: float | None
    """Seconds since the last order of this step; None if none is pending."""


class NextStep(NamedTuple):
    """What to do for an outage now. With neither `wait`, `order` nor `then`, that is to read the BMC."""

    kind: ActionType
    why: str = ""
    wait: Wait | None = None
    order: Power | None = None
    then: OutageStep | None = None
    """The step to record, because the present one is over."""


def next_step(view: ClusterView, host: HostView, outage: Outage, bmc: Reading | Unknown = UNKNOWN) -> NextStep | None:
    """Return what to do for this outage; None if only a person or another phase can go on.

    A plan has no reading of the BMC. Raises TransientError for a reading which shows that an order to power on has failed.
    """
    if outage.step == OutageStep.ENDED:
        is_at_work = not _has_our_taint(view, host) and not is_drained_for_outage(view, host)
        return NextStep(FORGET) if is_at_work or view.deleting else None
    if has_returned(view, host, outage):
        return NextStep(TAKE_BACK, "it runs again", then=OutageStep.ENDED)
    if outage.step == OutageStep.SWITCH_OFF:
        return _towards_off(view, host, outage, bmc)
    awaits_host = NextStep(TAKE_BACK, wait=waits.answer(host.name))
    if outage.step in (OutageStep.FREE, OutageStep.SWITCH_ON) and host.spec is None:  # its BMC has left the spec with it
        return awaits_host
    if outage.step == OutageStep.FREE:
        return _towards_free(view, host, outage)
    if outage.step == OutageStep.SWITCH_ON:
        return _towards_on(host, outage, bmc)
    if outage.step == OutageStep.OFF:
        return _after_maintenance(host, outage)
    return awaits_host if outage.step == OutageStep.BOOT and not is_overdue(view, outage) else None


def _towards_off(view: ClusterView, host: HostView, outage: Outage, bmc: Reading | Unknown) -> NextStep:
    objection = _reason_to_call_off(view, host, outage)
    wait = None if objection else _wait_before_cut(view, host, outage)
    if not outage.orders and objection:
        return _call_off(objection)
    if not outage.orders and wait:
        return NextStep(SWITCH_OFF, wait=wait)
    if bmc is UNKNOWN:
        return _after_order(view, host, outage) if outage.orders else NextStep(SWITCH_OFF)
    if bmc.system.power == Power.OFF:
        # Even a drained host is freed: its kubelet may have died first.
        lacks_api = not view.cluster.reachable and outage.cause != Cause.REPAIR
        return NextStep(AWAIT_OFF, then=step_after_freeing(outage) if lacks_api else OutageStep.FREE)
    if outage.cause == Cause.REPAIR and has_absent_bmc(view, host):
        return _call_off("its BMC answers again, so it may be booting")
    is_due = _is_cut_due(view, host, outage, bmc)
    if is_due and not objection and not wait:
        return NextStep(SWITCH_OFF, order=Power.OFF)
    if (bmc.since_order or 0.0) >= OFF_DEADLINE:
        return _call_off(f"its BMC still reports the power as {bmc.system.power or 'unknown'}")
    return NextStep(SWITCH_OFF if is_due else AWAIT_OFF)


def _after_order(view: ClusterView, host: HostView, outage: Outage) -> NextStep:
    """Return the step while a BMC that may still cut the power has not been read."""
    is_unreadable = host.spec is None or action_key(POWER, host.name, AWAIT_OFF) in view.failures
    if is_unreadable and host.facts is not None and abs(view.now - outage.time) >= OFF_DEADLINE:
        return _call_off("it still answers, and its BMC does not")
    return NextStep(AWAIT_OFF, wait=waits.answer(host.name) if host.spec is None else None)


def _is_cut_due(view: ClusterView, host: HostView, outage: Outage, bmc: Reading) -> bool:
    is_proven = proven_system(view.state.bmcs[host.name], [bmc.system]) is not None  # powering on needs less
    is_obeying = bmc.since_order is not None and (bmc.since_order < ORDER_INTERVAL or bmc.system.power == "PoweringOff")
    return is_proven and outage.orders < ORDERS and not is_obeying


def _call_off(why: str) -> NextStep:
    return NextStep(CALL_OFF, why, then=OutageStep.ENDED)


def _towards_free(view: ClusterView, host: HostView, outage: Outage) -> NextStep:
    failure = view.failures.get(action_key(POWER, host.name, FREE))
    has_failed = failure is not None and failure.step != READ_RECORD_STEP  # without the records, it cannot be powered on either
    is_hindered = not view.cluster.reachable or view.hold is not None or has_failed
    is_given_up = view.deleting or (is_hindered and abs(view.now - outage.time) >= FREE_DEADLINE)
    if is_given_up and step_after_freeing(outage) is OutageStep.SWITCH_ON:
        return NextStep(SKIP_FREE, "it must not stay off", then=OutageStep.SWITCH_ON)
    return NextStep(FREE, wait=None if view.cluster.reachable else REACHABLE_API_SERVER)


def _after_maintenance(host: HostView, outage: Outage) -> NextStep | None:
    """Return the step that resumes an outage whose host was left off only for its maintenance; None if the host stays off."""
    stays_off = step_after_freeing(outage) is OutageStep.OFF or host.spec is None or is_held_by_maintenance(host, outage)
    return None if stays_off else NextStep(SWITCH_ON, "its maintenance has ended", then=OutageStep.SWITCH_ON)


def _towards_on(host: HostView, outage: Outage, bmc: Reading | Unknown) -> NextStep:
    if is_held_by_maintenance(host, outage):
        return NextStep(LEAVE_OFF, "it is in maintenance", then=OutageStep.OFF)
    if bmc is UNKNOWN:
        return NextStep(SWITCH_ON)
    if bmc.system.power == Power.ON:
        return NextStep(SWITCH_ON, then=OutageStep.BOOT)
    if (bmc.since_order or 0.0) >= ON_DEADLINE:
        text = f"powering {host.name} on: its BMC still reports the power as {bmc.system.power or 'unknown'}"
        raise TransientError(text, reason=Reason.BMC_UNAVAILABLE, host=host.name)
    return NextStep(SWITCH_ON, order=Power.ON if bmc.since_order is None else None)


def _reason_to_call_off(view: ClusterView, host: HostView, outage: Outage) -> str:
    """Return which of the accepted conditions has ended for good; empty if the power is still to be cut."""
    if view.deleting:
        return "the cluster is being deleted"
    if outage.cause == Cause.REPAIR:
        return "" if still_needs_repair(view, host) else "it no longer needs a repair, or may not have one"
    if outage.cause == Cause.ON:
        return "somebody has asked to power it on"
    if is_held_by_maintenance(host, outage):
        return "it was put into maintenance after the request"
    asked = view.annotations.get(POWER_ANNOTATION)
    if asked is None or (asked != outage.request and not view.by_operator):
        return "the request was withdrawn" if view.by_operator else "the command that asked for it has ended"
    if view.now - outage.began >= REQUEST_DEADLINE:
        return "the request was held up for 24 hours"
    has_booted = host.facts is not None and host.facts.boot_id != outage.boot_id
    if has_booted or (needs_drain(view, host) is Answer.YES and not outage.drains):
        return "it has come back since the request"
    return reason_not_to_switch(view, host) or reason_to_stay_reachable(view, host)


def _wait_before_cut(view: ClusterView, host: HostView, outage: Outage) -> Wait | None:
    """Return which of the accepted conditions does not hold yet; None if all do."""
    if requested(view, POWER_ANNOTATION):  # it may withdraw this one
        return waits.for_time("the answer to a newer request")
    if view.hold is not None and not (outage.urgent and may_cycle_despite_hold(view)):  # the gate lets AWAIT_OFF pass
        return view.hold.waiting_for
    urgent = is_still_urgent(view, host, outage)
    is_drained = drain_of(view, host).holds_for(Purpose.MAINTENANCE)
    may_run_pods = not (urgent or is_dead(view, host) or is_drained or _has_nothing_to_drain(view, host, outage))
    if may_run_pods and outage.drains:
        return waits.for_step("its drain", "maintenance", host.name)
    if may_run_pods and needs_drain(view, host) is UNKNOWN:
        return REACHABLE_API_SERVER
    if is_own_host(view, host):
        return waits.for_time("the operator to move to another host", host.name)
    return reason_not_to_disrupt(view, host, Stops.POWER, urgent=urgent)


def _has_nothing_to_drain(view: ClusterView, host: HostView, outage: Outage) -> bool:
    """Return True if the API shows no Node of the host.

    While no API answers, only a bare machine is known to have no pods. One that needed a drain at the request may only have lost its files.
    """
    if view.cluster.reachable:
        return view.node(host) is None
    is_bare = host.facts is not None and not view.joined(host) and not host.has_begun_to_join
    return is_bare and not outage.drains


def is_drained_for_outage(view: ClusterView, host: HostView) -> bool:
    """Return True if nothing but an outage that has ended keeps pods off the host. The rollout uncordons it."""
    outage = view.state.outages.get(host.name)
    if outage is None or not outage.drains or host.set_aside or host.leaving:
        return False
    return drained_for(host.entry) is Purpose.MAINTENANCE or (
        drain_of(view, host).has_planned_cordon and Activity.UPDATE not in host.activities
    )


def step_after_freeing(outage: Outage) -> OutageStep:
    """Return whether the host now stays off, or is powered on."""
    return OutageStep.OFF if outage.cause in (Cause.OFF, Cause.IS_OFF) else OutageStep.SWITCH_ON


def _is_seen_running(view: ClusterView, host: HostView) -> bool:
    return host.facts is not None or view.has_ready_node(host)


def has_returned(view: ClusterView, host: HostView, outage: Outage) -> bool:
    """Return True if a host that was off runs again. The facts of a host that ran until the cut may be older than that."""
    if outage.cause == Cause.IS_OFF:
        return _is_seen_running(view, host)
    if outage.step == OutageStep.SWITCH_OFF or host.facts is None:
        return False
    is_newer = host.facts_age < abs(view.now - outage.time)
    return is_newer and host.facts.boot_id != outage.boot_id


def _has_our_taint(view: ClusterView, host: HostView) -> bool:
    """Return True if we have marked the Node as out of service. A person's taint has another value, and stays."""
    node = view.node(host)
    return node is not None and any((key, value) == (OUT_OF_SERVICE, OFF_FOR_NOW) for key, value, _ in node.taints)


def needs_taint_removed(view: ClusterView, host: HostView) -> bool:
    """Return True if the host runs and its Node is still out of service, also if a restore of etcd has brought the taint back."""
    is_being_freed = host.outage is not None and host.outage.step == OutageStep.FREE
    is_staying = not host.leaving and not view.deleting
    return _has_our_taint(view, host) and _is_seen_running(view, host) and is_staying and not is_being_freed


def is_coming_on(view: ClusterView, host: HostView) -> bool:
    """Return True if the host is being powered on, and still has time to answer."""
    outage = host.outage
    if outage is None or is_held_by_maintenance(host, outage):
        return False
    is_left_off = outage.step == OutageStep.OFF and host.spec is None
    return step_after_freeing(outage) is OutageStep.SWITCH_ON and not is_left_off and not is_overdue(view, outage)


def hosts_left_off(state: StateRecord) -> list[str]:
    """Return the hosts that are off, and whose pods nothing is about to free."""
    return [name for name, outage in state.outages.items() if outage.step in (OutageStep.OFF, OutageStep.SWITCH_ON)]


def with_pods_back(state: StateRecord, names: Collection[str], now: float) -> StateRecord:
    """Return the record in which these hosts are freed again, because a restore of etcd has put pods back on them.

    That needs a BMC which confirms that the host is still off. A person's word may be old by now, so the status asks for it again.
    """
    for name in hosts_left_off(state):
        if name in names:
            outage = replace(state.outages[name], freed=False)
            state = state.with_outage(name, outage if outage.cause == Cause.IS_OFF else outage.at(OutageStep.FREE, now))
    return state
