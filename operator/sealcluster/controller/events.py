"""Events of one SealCluster: each problem when it begins, milestones when they are reached, and nothing twice."""

from __future__ import annotations

from dataclasses import dataclass

from sealcluster.api import POWER_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.plan import PhasePlan
from sealcluster.core.requests import refusal_of
from sealcluster.core.safety.authorisation import Basis
from sealcluster.core.view import ClusterView
from sealcluster.engine import Report
from sealcluster.rules.power.messages import describe, doubted_bmcs
from sealcluster.rules.removal.host_removal import differences, ineffective_acknowledgements
from sealcluster.rules.repair.diagnosis import diagnoses
from sealcluster.rules.repair.drift_repair import drift

QUIET = 600.0
"""Seconds within which a problem that comes back is not reported again: a host that flaps causes one event."""
MILESTONE = "PhaseFinished"
CLEANED = "HostCleaned"
AUTHORISED = "StepAuthorised"
POWER = "HostPower"
REPAIR = "HostRepair"
UNPROVEN = "BmcNotProven"
REFUSED = "PowerRequestRefused"

Key = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Event:
    """One event."""

    reason: str
    text: str
    warning: bool


class EventLog:
    """Compares each report with what was reported before."""

    def __init__(self) -> None:
        self._seen: dict[Key, float] = {}
        """When each problem was last there, in monotonic seconds."""
        self._unfinished: frozenset[str] = frozenset()
        self._ready = False

    def forget(self) -> None:
        """The spec has changed: report every remaining problem again."""
        self._seen.clear()
        self._ready = False

    def new(self, report: Report) -> list[Event]:
        """Events for everything that no earlier report had."""
        now = report.view.monotonic
        found = self._problems(report)
        fresh = [event for key, event in found.items() if now - self._seen.get(key, float("-inf")) > QUIET]
        self._seen = {key: at for key, at in self._seen.items() if now - at <= QUIET} | dict.fromkeys(found, now)
        return [*self._milestones(report), *fresh]

    @staticmethod
    def _problems(report: Report) -> dict[Key, Event]:
        """By their subject: another wording (a count, a cause) makes no new event."""
        found: dict[Key, Event] = {}
        for p in (*report.problems, *report.housekeeping_problems):
            text = f"{p.message}{'; ' + p.written_remedy if p.remedy else ''}"
            found.setdefault((p.reason, p.phase, p.host or p.message), Event(p.reason, text, warning=True))
        for difference in drift(report.view):
            reason = Reason.DRIFT_FOUND.value
            found[reason, difference.host, difference.what] = Event(reason, str(difference), warning=True)
        for host, text in ineffective_acknowledgements(report.view).items():
            reason = Reason.LOST_HOST_NEEDS_ACKNOWLEDGEMENT.value
            found[reason, host, text] = Event(reason, text, warning=True)
        for host, text in differences(report.view).items():
            found[CLEANED, host] = Event(CLEANED, text, warning=False)
        return found | _power_events(report.view) | _repair_events(report.view) | _authorisation_events(report)

    def _milestones(self, report: Report) -> list[Event]:
        plans = {name: plan for name, plan in report.plans.items() if report.phases[name].milestone}
        ended = [name for name in plans if name in self._unfinished and _ended(plans[name])]
        self._unfinished = frozenset(name for name, plan in plans.items() if not _ended(plan))
        found = [
            Event(MILESTONE, f"{report.phases[name].title}: done{_count(plans[name].done, plans[name].total)}", warning=False)
            for name in ended
        ]
        if report.ready and not self._ready:
            nodes = len(report.view.desired_hosts)
            text = f"{'1 node is' if nodes == 1 else f'{nodes} nodes are'} Ready, Kubernetes {report.view.version}"
            found.append(Event(Reason.CLUSTER_READY.value, text, warning=False))
        self._ready = report.ready
        return found


def _authorisation_events(report: Report) -> dict[Key, Event]:
    """Return an event for each running step that cannot be undone. Retention is routine, so it is only logged."""
    found: dict[Key, Event] = {}
    for action in report.running.values():
        given = action.authorisation
        if given is not None and given.basis is not Basis.RETENTION:
            text = f"{action.subject or action.host} (machine ID {given.machine_id}): SealCluster {given}"
            found[AUTHORISED, given.machine_id, given.loss] = Event(AUTHORISED, text, warning=False)
    return found


def _power_events(view: ClusterView) -> dict[Key, Event]:
    """Return an event for the present step of each outage, for each wrong BMC, and for a refused request."""
    found: dict[Key, Event] = {}
    for host, outage in view.state.outages.items():
        found[POWER, host, str(outage.began), outage.step] = Event(POWER, describe(host, outage), warning=False)
    for host, text in doubted_bmcs(view).items():
        found[UNPROVEN, host, text] = Event(UNPROVEN, text, warning=True)
    refusal = refusal_of(view.state, view.annotations, POWER_ANNOTATION)
    if refusal is not None:
        found[REFUSED, refusal.value] = Event(REFUSED, view.mask(f"{refusal.value} is refused: {refusal.why}"), warning=True)
    return found


def _repair_events(view: ClusterView) -> dict[Key, Event]:
    """Return an event for each diagnosis, and for the latest step of each treatment."""
    found: dict[Key, Event] = {}
    for each in diagnoses(view):
        reason = (Reason.HOST_UNHEALTHY if each.host else Reason.CONTROL_PLANE_UNHEALTHY).value
        found[reason, each.host, each.symptom.part.name, each.symptom.subject] = Event(reason, view.mask(str(each)), warning=True)
    for host, treatment in view.state.treatments.items():
        if treatment.cause and treatment.steps:
            step, time = max(treatment.steps.items(), key=lambda item: item[1])
            found[REPAIR, host, str(time)] = Event(REPAIR, f"{host}: repair of {treatment.cause}: {step}", warning=False)
    return found


def _ended(plan: PhasePlan) -> bool:
    """A phase that has not started has an empty plan too; its count shows the difference."""
    return plan.finished and plan.done >= plan.total


def _count(done: int, total: int) -> str:
    return f" ({done} of {total})" if total else ""
