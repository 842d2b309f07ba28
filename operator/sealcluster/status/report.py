"""Sums up one pass of the engine in a `Report`, which answers: is the cluster ready, is work going on, or does it need a person?

In each pass, the engine observes the cluster (the view) and lets each phase plan the actions that are still needed. The object's status,
its events, the metrics, and the output and exit code of a command are all made from the report of that pass. If each of them judged for
itself, a command could succeed while the status says that the cluster is stalled.

The report is a pure function of the view and the plans, and never of an earlier status. So it is right again at once after a restart.
This module puts it together from four others: `problems` collects what is wrong, `health` judges the conditions, `progress` tells what
goes on by itself, and `masking` takes out secrets.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cached_property

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.status import AddOnState, AddOnStatus, ConditionStatus
from sealcluster.core.cluster_facts import HostAnswer
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind, WaitCause, cause_of
from sealcluster.phases import Phase
from sealcluster.phases.application_images import unready_add_on
from sealcluster.phases.kubeconfig import own_address
from sealcluster.phases.rollout import UNDRAINED
from sealcluster.rules.network.endpoint_host import published_host
from sealcluster.rules.repair.diagnosis import diagnoses
from sealcluster.status.add_ons import add_on_statuses, network_add_on_starts
from sealcluster.status.causes import explained_timeout
from sealcluster.status.conditions import HEALTH, Assessment, Cause, first_failing, summarize
from sealcluster.status.health import detailed_conditions, untested_hosts, why_not_ready
from sealcluster.status.masking import masked_action, masked_plan, masked_problems
from sealcluster.status.problems import all_problems, first_blocker, is_only_down, with_end_of_pause, with_remedy
from sealcluster.status.progress import PhaseProgress, phase_progress, work_under_way


@dataclass(frozen=True)
class Report:
    """The result of one pass: what was observed, what is planned and running, and the verdict on it.

    Secrets are already masked in its texts. That is not so in `view`, so a text that is taken from there must pass through `view.mask`.
    """

    view: ClusterView
    phases: Mapping[str, Phase]
    plans: Mapping[str, PhasePlan]
    running: Mapping[str, Action]
    notes: Mapping[str, str]
    """The last progress line of each running action, by queue."""
    step: PhaseProgress | None
    """The phase that people see as the current one, or None if no action is planned."""
    assessment: Assessment
    """The verdict from which the conditions are made."""
    problems: tuple[Problem, ...]
    """What is wrong, each with its remedy."""
    housekeeping_problems: tuple[Problem, ...] = ()
    """Failures of upkeep in the background. Events and metrics report them, but they change no condition and no host's state."""

    @cached_property
    def conditions(self) -> Mapping[C, ConditionValue]:
        """All conditions of the status: Ready, Reconciling and Stalled, and the detailed ones that they sum up."""
        return summarize(self.assessment)

    @cached_property
    def add_ons(self) -> tuple[AddOnStatus, ...]:
        """The state of each add-on."""
        return add_on_statuses(self.view, self.plans)

    @property
    def awaits_add_on(self) -> bool:
        """True while an add-on is starting in a cluster that is otherwise healthy."""
        return self.view.healthy and any(add_on.state is AddOnState.STARTING for add_on in self.add_ons)

    @property
    def ready(self) -> bool:
        """True if the condition Ready is True. Events, metrics and exit codes use this too."""
        return self.conditions[C.READY].status is ConditionStatus.TRUE

    @property
    def unhealthy(self) -> bool:
        """True if the cluster is not Ready, although nothing is left to do and nothing is expected to get better by itself.

        The Nodes are healthy then, or a fault of the pod network explains why they are not. A command should stop waiting, and report it.
        """
        has_explanation = self.view.healthy or bool(self.view.network.faults)
        return self.assessment.applied and self.assessment.working is None and has_explanation and not self.running and not self.ready

    def blocked_by(self, action: Action) -> str:
        """Name what would block this drain if it began now: unhealthy gates of `spec.rollout`, PDBs, and pods that cannot be evicted.

        A plan shows this in advance, beside what the action waits for anyway. The text is empty if nothing would, or the action is no drain.
        """
        evicts = action.drains and action.type is not UNDRAINED
        blockers = self.view.cluster.drain_blockers.get(action.host, ()) if evicts else ()
        gates = self.view.gates
        waits_before_gates = action.gated and cause_of(action.waiting_for) not in (None, WaitCause.OBJECT_GATES)
        if waits_before_gates and gates is not None and gates.unhealthy:
            blockers = (gates.awaited, *blockers)
        return self.view.mask("; ".join(blockers))

    @property
    def released(self) -> bool:
        """True if the cluster is being deleted and no host is ours any more."""
        return self.view.deleting and not self.view.state.inventory and not self.running

    @property
    def blocked(self) -> bool:
        """True if nothing can go on without a person."""
        return self.assessment.working is None and self.assessment.blocked is not None

    @property
    def awaits_window(self) -> bool:
        """True if the cluster is healthy, and all that is left waits for a maintenance window or for the steps that do."""
        if {problem.reason for problem in self.problems} != {Reason.OUTSIDE_MAINTENANCE_WINDOW}:
            return False
        awaited = (action.awaited for plan in self.plans.values() for action in plan.actions)
        if not all(each is not None and each.kind in (Kind.TIME, Kind.STEP) for each in awaited):
            return False
        # A changed add-on waits for the hosts, and is not applied meanwhile.
        kinds = (kind for kind in HEALTH if kind is not C.GUESTS_APPLIED)
        return first_failing(self.conditions, kinds) is None and unready_add_on(self.view) is None

    @property
    def only_pulls(self) -> bool:
        """True if all that is left is to load the images' metadata: no host has to be changed."""
        left = {a.phase for a in (*(a for p in self.plans.values() for a in p.actions), *self.running.values())}
        # The refusal of a newer spec is among the problems, but does not count: it says nothing about the hosts.
        observed = len(self.problems) - (self.view.refused is not None)
        return self.view.healthy and not observed and bool(left) and all(self.phases[name].local for name in left)

    @property
    def endpoint(self) -> str | None:
        """The URL at which an API server of the cluster answers now, or else the one in the published kubeconfig, where one has answered before."""
        published = re.search(r"server: (https://\S+)", self.view.kubeconfig or "")
        return self.verified_endpoint or (published[1] if published else None)

    @property
    def verified_endpoint(self) -> str | None:
        """The URL of an API server that answers now with a certificate of the cluster's own CA, or None.

        An address in the spec proves nothing by itself, because it may be that of another cluster. Nor does one in the records, which a
        tenant can edit.
        """
        host = self.view.state.published_host
        if host and published_host(self.view):
            return self._url(host) if self.view.cluster.host_answers.get(host) is HostAnswer.OURS else None
        if own := own_address(self.view):
            return self._url(own) if self.view.cluster.address_serves else None
        return self._url(self.view.leader.api_address) if self.view.leader is not None else None

    def _url(self, address: str) -> str | None:
        return f"https://{address}:{self.view.spec.endpoint.port}" if address and self.view.initialized else None


def make_report(
    view: ClusterView,
    phases: Mapping[str, Phase],
    plans: Mapping[str, PhasePlan],
    running: Mapping[str, Action],
    notes: Mapping[str, str],
    *,
    settling: bool = False,
    overdue: tuple[Problem, ...] = (),
) -> Report:
    """Judge one pass, and return its report.

    `plans` has the plan of each phase. `running` has the actions that run now, and `notes` their last progress lines, both by queue (a queue
    runs one action at a time). `settling` is True if something was changed a moment ago, so that an unhealthy Node may only be starting.
    `overdue` has a problem for each action that has waited for too long.
    """
    known = all_problems(view, plans)
    causes = diagnoses(view)
    overdue = tuple(explained_timeout(view, causes, plans, problem) for problem in overdue)
    found = (*(p for p in known if not p.housekeeping), *(with_remedy(view, p) for p in overdue))
    found = tuple(with_end_of_pause(view, problem) for problem in found)
    problems = (with_remedy(view, view.refused), *found) if view.refused else found
    finished = not running and all(not p.actions for p in plans.values())
    # The spec counts as applied when no work is left, even if hosts are down.
    applied = finished and all(is_only_down(view, p) for p in problems) and not view.deleting
    details = detailed_conditions(view, phases, plans, problems, causes)
    step = phase_progress(phases, plans, running)
    # Health takes a while to show after a change. Until then, the cluster is reported as in progress, not as unhealthy.
    network_starts = view.network.built_in and bool(view.network.doubt)
    is_being_tested = (network_starts or bool(untested_hosts(view, view.desired_hosts))) and view.healthy
    # An add-on that starts counts as progress only if the Nodes are healthy, or wait for that very add-on as their pod network.
    is_explained = view.healthy or network_add_on_starts(view, plans)
    add_on_starts = finished and is_explained and details.get(C.GUESTS_APPLIED, ConditionValue.true()).reason is Reason.PROVISIONING
    waiting_for = why_not_ready(view, details) if (settling or is_being_tested or add_on_starts) and not found else ""
    # Retries that have not helped for that long must not hide that a request is not carried out.
    is_request_overdue = not running and any(phases[problem.phase].serves_requests for problem in overdue)
    assessment = Assessment(
        details=details,
        applied=applied,
        working=None
        if view.spec.paused or is_request_overdue
        else work_under_way(view, plans, running, found, step, causes=causes, waiting_for=waiting_for, standstill=bool(overdue)),
        blocked=first_blocker(problems),
        paused=bool(view.spec.paused),
        deleting=view.deleting,
    )
    housekeeping = tuple(p for p in known if p.housekeeping)
    return _masked(Report(view, phases, plans, running, notes, step, assessment, problems, housekeeping))


def _masked(report: Report) -> Report:
    """Return the report without secrets.

    Its texts quote the output of other tools, which may repeat a password. Masking them here covers the status, events and the command line.
    """
    mask = report.view.mask
    return replace(
        report,
        plans={name: masked_plan(plan, mask) for name, plan in report.plans.items()},
        running={queue: masked_action(action, mask) for queue, action in report.running.items()},
        notes={queue: mask(note) for queue, note in report.notes.items()},
        assessment=report.assessment.masked(mask),
        problems=masked_problems(report.problems, mask),
        housekeeping_problems=masked_problems(report.housekeeping_problems, mask),
    )


def superseded(report: Report, message: str) -> Report:
    """Return the report that an operator keeps after another one has taken its cluster over.

    Its plans and problems are dropped. They may no longer be true, and its metrics would otherwise go on showing them.
    """
    problem = Problem(Reason.FENCED, message, terminal=False, cluster=True)
    return replace(report, plans={}, running={}, problems=(problem,), assessment=Assessment(working=Cause(Reason.FENCED, message)))
