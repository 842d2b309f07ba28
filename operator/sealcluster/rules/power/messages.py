"""What people are told about dead hosts, their power and their BMCs."""

from collections.abc import Iterator
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import joined
from sealcluster.core.host_view import HostView
from sealcluster.core.objects import short_list
from sealcluster.core.plan import Problem
from sealcluster.core.power import HeldUp, PowerRequest
from sealcluster.core.state.power import Cause, Outage, OutageStep
from sealcluster.core.view import ClusterView
from sealcluster.rules.commands import power_command
from sealcluster.rules.names import CHECK_BMCS, POWER
from sealcluster.rules.power.proof import current_record, reason_not_to_switch
from sealcluster.rules.power.requests import is_served_despite_hold, reason_to_refuse


def describe(name: str, outage: Outage) -> str:
    """Return how far the outage of this host has come."""
    is_off = f"{name} was reported to be off" if outage.cause == Cause.IS_OFF else f"{name} is off"
    freed = ", and its pods and volumes were freed" if outage.freed else ""
    why = "its kubelet and its SSH server are silent" if outage.cause == Cause.REPAIR else "somebody has asked for that"
    texts: dict[str, str] = {
        OutageStep.SWITCH_OFF: f"{name} is being powered off, because {why}",
        OutageStep.FREE: f"{is_off}; its pods and volumes are being freed",
        OutageStep.OFF: f"{is_off}{freed}",
        OutageStep.SWITCH_ON: f"{is_off}{freed}; it is being powered on",
        OutageStep.BOOT: f"{name} was powered on, and has not answered yet",
    }
    return texts.get(outage.step) or outage.note or f"{name} is back"


def _offer(view: ClusterView, verb: Cause, host: HostView, purpose: str) -> str:
    """Return the command for this purpose if its request would be accepted now, and otherwise the obstacle."""
    request = PowerRequest(verb, (host.name,))
    why = "the cluster is paused" if view.spec.paused else reason_to_refuse(view, request)
    if not why and view.hold is not None and not is_served_despite_hold(view, request):
        why = f"it would wait for {view.hold.waiting_for}"
    return f"power {verb} is not possible now: {why}" if why else f"{purpose}: {power_command(view, request)}"


def _how_to_switch_on(view: ClusterView, host: HostView) -> str:
    if reason_not_to_switch(view, host):
        return "power it on; it then returns by itself"
    return _offer(view, Cause.ON, host, "to power it on")


def how_to_end_maintenance(view: ClusterView, host: HostView) -> str:
    """Return what a person must do to bring a host in maintenance back; empty if it returns by itself."""
    steps = []
    if host.spec is not None and host.spec.maintenance:
        steps.append(f"remove maintenance: true from the entry of {host.name} in spec.hosts")
    if host.outage is not None and host.outage.cause in (Cause.OFF, Cause.IS_OFF):
        steps.append(_how_to_switch_on(view, host))
    return "; ".join(steps)


def _how_to_free(view: ClusterView, host: HostView) -> str:
    text = _offer(view, Cause.IS_OFF, host, "if you have made sure that it is off, free its pods")
    if reason_not_to_switch(view, host):
        return text
    return f"{_offer(view, Cause.CYCLE, host, 'to power it off, free its pods and power it on')}; {text}"


def _held_text(held: HeldUp) -> str:
    parts = []
    if held.pods:
        volumes = f", and the volumes of {short_list(held.claims)}" if held.claims else ""
        parts.append(f"it holds up the pods {short_list(held.pods)}{volumes}")
    if held.local_claims:
        parts.append(f"only it has the data of {short_list(held.local_claims)}")
    return "; ".join(parts)


def explained_error(view: ClusterView, host: HostView) -> Problem:
    """Return the problem of an unreachable host, with what it holds up and how to free that."""
    assert host.error is not None
    error, outage = host.error, host.outage
    if host.leaving or view.deleting:
        return error
    if host.silent and outage is not None and outage.may_be_off and outage.step != OutageStep.SWITCH_OFF:
        way = _how_to_switch_on(view, host) if outage.step == OutageStep.OFF else "it returns by itself once it has booted"
        error = replace(error, message=describe(host.name, outage), remedy=way)
    elif host.silent and outage is None and host.spec is not None and host.spec.bmc is not None:
        # Records from a backup do not know of a later cut, and only a person can tell that from a wanted shutdown.
        error = replace(error, remedy=joined(error.remedy, f"if it is off, {_how_to_switch_on(view, host)}"))
    held = view.cluster.held_up.get(host.name, HeldUp())
    if held == HeldUp():
        return error
    needs_freeing = host.silent and bool(held.pods) and (outage is None or outage.step != OutageStep.FREE)
    remedy = joined(_how_to_free(view, host), error.remedy, by="; or ") if needs_freeing else error.remedy
    return replace(error, message=f"{error.message}; {_held_text(held)}", remedy=remedy)


def not_repaired(view: ClusterView, host: HostView, why: str) -> Problem:
    """Return the problem of a dead host that needs a person."""
    return Problem(Reason.HOST_NOT_REPAIRED, f"repairing {host.name}: {why}", host.name, POWER, _how_to_free(view, host))


def not_back(view: ClusterView, host: HostView, minutes: float) -> Problem:
    """Return the problem of a host that has not come on, or has not booted."""
    text = f"{host.name} was powered on more than {minutes:.0f} minutes ago, and does not answer"
    remedy = f"look at its console; {_offer(view, Cause.CYCLE, host, 'to try again')}"
    if host.outage is not None and host.outage.step == OutageStep.SWITCH_ON:
        text = f"{host.name} could not be powered on for more than {minutes:.0f} minutes"
        remedy = "check its power supply and its BMC, or power it on by hand"
    return Problem(Reason.HOST_NOT_REPAIRED, text, host.name, POWER, remedy)


def doubted_bmcs(view: ClusterView) -> dict[str, str]:
    """Return why BMCs have failed the comparison with their hosts, by host."""
    doubted = (host for host in view.desired_hosts if (record := current_record(view, host)) is not None and record.doubt)
    return {host.name: f"{reason_not_to_switch(view, host)}; it is not used to control power" for host in doubted}


def unusable_bmcs(view: ClusterView) -> dict[str, str]:
    """Return why BMCs have failed that comparison or could not be read for it, by host."""
    found = doubted_bmcs(view)
    for failure in view.failures.values():
        if failure.problem.phase == CHECK_BMCS:
            found[failure.problem.host] = "; ".join(filter(None, (failure.problem.message, failure.problem.written_remedy)))
    return found


def _outage_warning(view: ClusterView, host: HostView, outage: Outage) -> str:
    if host.spec is None and outage.may_be_off:
        return (
            f"{host.name} has left the spec after its power was cut: power it on by hand so that it can be cleaned, or give it up as lost"
        )
    text = describe(host.name, outage)
    if outage.step == OutageStep.OFF:
        return f"{text}; {_how_to_switch_on(view, host)}"
    is_pending = outage.cause != Cause.REPAIR and not outage.may_be_off
    return f"{text}; {_offer(view, Cause.ON, host, 'to withdraw that')}" if is_pending else text


def power_warnings(view: ClusterView) -> Iterator[str]:
    """Yield which hosts are being switched or are off, and which could not be repaired if they died."""
    for host in view.hosts.values():
        if host.outage is not None and host.outage.cause != Cause.IS_OFF:
            yield _outage_warning(view, host, host.outage)
        is_switching = host.outage is not None and host.outage.step in (OutageStep.SWITCH_OFF, OutageStep.FREE)
        if host.set_aside and host.silent and not is_switching and (held := view.cluster.held_up.get(host.name, HeldUp())).pods:
            yield f"{host.name} is dead in its maintenance; {_held_text(held)}; {_how_to_free(view, host)}"
    yield from unusable_bmcs(view).values()
    if view.spec.host_repair is None or all(host.bmc is None for host in view.spec.hosts):
        return
    if not view.by_operator:
        yield "spec.hostRepair has no effect while the command line manages the cluster, because only an operator repairs hosts"
    elif names := [str(host.name) for host in view.spec.hosts if host.bmc is None]:
        yield f"spec.hostRepair does not cover the hosts without a bmc: {short_list(names)}"
