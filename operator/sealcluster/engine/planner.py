"""Asks each phase for its plan, unless the last one still holds. A phase that cannot plan does not stop the others."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from functools import lru_cache

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import SealError
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.reuse import reusable
from sealcluster.core.safety.activities import Activity
from sealcluster.core.view import ClusterView
from sealcluster.phases import TEARDOWN, Phase
from sealcluster.phases.adopt import Adopt
from sealcluster.rules.admission import Admission
from sealcluster.rules.safety.other_jobs import JobKinds

log = logging.getLogger("sealcluster.engine")


class Planner:
    """Plans with the phases that build a cluster, or with those that delete it."""

    def __init__(self, phases: Sequence[Phase]) -> None:
        self.phases = _by_name((*TEARDOWN, *phases))
        """All phases by name."""
        self._jobs = _jobs_of((*TEARDOWN, *phases))
        self._logged: AbstractSet[str] = frozenset()

    def plans(self, view: ClusterView) -> dict[str, PhasePlan]:
        """Return the plan of every phase that has a part in this cluster, by its name. What may not start now waits."""
        phases = {name: phase for name, phase in self.phases.items() if self._has_a_part(view, phase)}
        if view.restoring:  # people see the first unfinished phase, which must not be one that waits for the restore
            phases = dict(sorted(phases.items(), key=lambda item: Activity.RESTORE not in item[1].permit.during))
        plans, self._logged = all_plans(phases, view, self._logged)
        return self.admission(view).plans(plans)

    def admission(self, view: ClusterView) -> Admission:
        """Return the checks that decide which actions start with this view."""
        return Admission(view, self.phases, self._jobs)

    def _has_a_part(self, view: ClusterView, phase: Phase) -> bool:
        """Return False for a phase whose work nobody wants: a deletion replaces the spec, and adopted hosts are not ours."""
        if view.deleting:
            return Activity.DELETION in phase.permit.during
        if phase in TEARDOWN:
            return False
        if view.adopted:
            return not phase.installs and (view.initialized or phase.name == Adopt.name)
        return True


@lru_cache
def _by_name(phases: tuple[Phase, ...]) -> Mapping[str, Phase]:
    """Return the phases by their names. The planners of all clusters share the result."""
    return {phase.name: phase for phase in phases}


@lru_cache
def _jobs_of(phases: tuple[Phase, ...]) -> JobKinds:
    """Return the exclusive, the parallel and the background jobs of these phases. The planners of all clusters share the result."""
    return JobKinds(
        frozenset().union(*(phase.exclusive_jobs for phase in phases)),
        frozenset().union(*(phase.parallel_jobs for phase in phases)),
        frozenset().union(*(phase.background_jobs for phase in phases)),
    )


def all_actions(plans: Mapping[str, PhasePlan]) -> Iterator[Action]:
    """Yield the actions of all plans, in the order of the phases."""
    for plan in plans.values():
        yield from plan.actions


@reusable
def _plan(view: ClusterView, phase: Phase) -> PhasePlan:
    return phase.plan(view)


def all_plans(
    phases: Mapping[str, Phase],
    view: ClusterView,
    logged: AbstractSet[str],
) -> tuple[dict[str, PhasePlan], set[str]]:
    """Return the plans by phase, and the messages of the phases that could not plan.

    Usually that is because a template of an image cannot be rendered. A bug of ours is contained in the same way.
    Several phases may fail for one reason: it is reported once. Messages in `logged` are not logged again.
    """
    plans: dict[str, PhasePlan] = {}
    messages: set[str] = set()
    for name, phase in phases.items():
        try:
            plans[name] = _plan(view, phase)
            continue
        except SealError as error:
            problem = Problem(error.reason, error.message, error.host or "", name, error.remedy, cluster=not error.host)
            if error.message not in logged | messages:
                log.warning("%s", error.message, extra={"cluster": view.name, "phase": name})
        except Exception as error:
            text = f"planning {name}: {type(error).__name__}: {error}"
            problem = Problem(Reason.INTERNAL_ERROR, text, phase=name, cluster=True)
            if problem.message not in logged | messages:
                log.exception("internal error", extra={"cluster": view.name, "phase": name})
        is_reported = problem.message in messages
        plans[name] = PhasePlan(problems=() if is_reported else (problem,), total=1)
        messages.add(problem.message)
    return plans, messages
