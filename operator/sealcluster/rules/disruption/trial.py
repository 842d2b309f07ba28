"""Decide when a host that was drained may take pods again: once its test pod and its probes of the pod network have passed.

The record of its drain ends first, so that the host is tested, diagnosed and repaired like any other. Only our cordon stays.
That time is its *trial*. A person's `kubectl uncordon` ends it too.
"""

from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.disruption.drains import drain_of, hosts_with_blocked_drain
from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.service import Service, service_of
from sealcluster.core.journal_steps import SETTINGS_JOB
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.names import BOOTED_STEP

_KUBELET_START = 120.0
_PASSED = (Service.WORKS, Service.CORDONED, Service.REFUSES_PODS)
"""A Node that refuses pods has a taint which keeps them off."""


def reason_to_keep_cordon(view: ClusterView, host: HostView) -> Wait | None:
    """Return the proof that is missing before the host may take pods, or None.

    A host that fails like all others is uncordoned. Pods have no better place, and those on the host's network may bring the cure.
    But a host that fails its own tests may be why the others are cut off, so those do not excuse it.
    """
    service = service_of(view, host)
    if service in _PASSED and not host.untested:
        return None
    others = (each for each in view.desired_hosts if each.name != host.name and view.joined(each) and not each.set_aside)
    theirs = (service_of(view, each) for each in others)
    if service.fails and all(each.fails and (service, each) != (Service.SICK, Service.CUT_OFF) for each in theirs):
        return None
    return waits.service(view, host) if service.fails else waits.for_health(f"a test pod to work on {host.name}", host.name)


def is_on_trial(view: ClusterView, host: HostView) -> bool:
    """Return True if our cordon is all that is left of the host's drain."""
    drain = drain_of(view, host)
    if not drain.has_planned_cordon or drain.is_for(*Purpose) or host.set_aside:
        return False
    running = view.running.get(host.name)
    is_blocked = host.name in hosts_with_blocked_drain(view)
    return not is_blocked and not (running is not None and running.drains)


def fails_trial(view: ClusterView, host: HostView) -> bool:
    """Return True if the host stays cordoned because pods do not work on it.

    That may last, so it holds up others only as any broken host does. Their update may be its cure.
    """
    has_fault = is_on_trial(view, host) and service_of(view, host) in (Service.SICK, Service.CUT_OFF)
    return has_fault and reason_to_keep_cordon(view, host) is not None


def awaits_verdict(view: ClusterView, host: HostView) -> bool:
    """Return True while the host has our cordon, and its tests will soon end or confirm that. A command stays for that long."""
    if not drain_of(view, host).has_our_cordon or host.facts is None or host.activities or drained_for(host.entry):
        return False
    service = service_of(view, host)
    if service is Service.NOT_READY:  # a kubelet that has got its former settings back needs a moment
        return abs(view.seconds_since(host, SETTINGS_JOB)) < _KUBELET_START
    return service.is_unproved and not view.network.faults and not view.spec.paused


def keeps_cordon_of_repair(view: ClusterView, host: HostView) -> Wait | None:
    """Return the proof that a host lacks after the reboot of its repair. If the repair ends without it, the host's trial goes on."""
    has_rebooted = host.treatment.steps.get(BOOTED_STEP, float("-inf")) >= host.treatment.interrupted_at
    return reason_to_keep_cordon(view, host) if has_rebooted else None
