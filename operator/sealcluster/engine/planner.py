"""Every phase plans on every pass. A phase that cannot plan does not stop the others."""

from __future__ import annotations

import logging
from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import SealError
from sealcluster.core.plan import PhasePlan, Problem
from sealcluster.core.view import ClusterView
from sealcluster.phases import TEARDOWN, Phase
from sealcluster.phases.adopt import Adopt
from sealcluster.rules.disruption import admit
from sealcluster.rules.etcd.after_restore import wait_for_refresh

log = logging.getLogger("sealcluster.engine")


class Planner:
    """The phases that build a cluster, and those that delete it."""

    def __init__(self, phases: Sequence[Phase]) -> None:
        self._build = {p.name: p for p in phases}
        self._teardown = {p.name: p for p in TEARDOWN}
        self.phases: Mapping[str, Phase] = {**self._teardown, **self._build}
        """All phases by name."""
        self.exclusive_jobs = frozenset().union(*(p.exclusive_jobs for p in self.phases.values()))
        self.parallel_jobs = frozenset().union(*(p.parallel_jobs for p in self.phases.values()))
        self.background_jobs = frozenset().union(*(p.background_jobs for p in self.phases.values()))
        self._logged: AbstractSet[str] = frozenset()

    def plans(self, view: ClusterView) -> dict[str, PhasePlan]:
        """The plan of every phase that takes part now, by its name."""
        phases = self._teardown if view.deleting else self._build
        if view.adopted and not view.deleting:
            phases = {name: phase for name, phase in phases.items() if not phase.installs and (view.initialized or name == Adopt.name)}
        if view.state.restore.running and not view.deleting:
            phases = {name: phase for name, phase in phases.items() if phase.during_restore}
        plans, self._logged = all_plans(phases, view, self._logged)
        if view.deleting:
            return plans
        if not view.state.restore.running:  # a restore needs every control-plane host
            plans = leave_alone(view, phases, wait_for_refresh(view, plans))
        return admit(view, plans, lambda name: self.may_act(view, name))

    def may_act(self, view: ClusterView, name: str) -> bool:
        """False while the observation itself has a problem that the phase cannot do without."""
        phase = self.phases[name]
        problems = [p for p in view.problems if p.cluster and p.terminal]
        return not any(phase.needs_referenced_configs if p.missing_text else phase.needs_records for p in problems)

    def is_teardown(self, name: str) -> bool:
        """True for a phase that runs only while the cluster is being deleted."""
        return name in self._teardown


def all_plans(phases: Mapping[str, Phase], view: ClusterView, logged: AbstractSet[str]) -> tuple[dict[str, PhasePlan], set[str]]:
    """Plans by phase, and the messages of phases that could not plan. Several phases may fail for one reason: it is reported once.

    Usually a template of an image cannot be rendered. A bug of ours is contained in the same way. Messages in `logged` are not logged again.
    """
    plans: dict[str, PhasePlan] = {}
    messages: set[str] = set()
    for name, phase in phases.items():
        try:
            plans[name] = phase.plan(view)
            continue
        except SealError as error:
            problem = Problem(error.reason, error.message, error.host or "", name, error.remedy, cluster=not error.host)
            if error.message not in logged | messages:
                log.warning("%s", error.message, extra={"cluster": view.name, "phase": name})
        except Exception as error:
            problem = Problem(Reason.INTERNAL_ERROR, f"planning {name}: {type(error).__name__}: {error}", phase=name, cluster=True)
            if problem.message not in logged | messages:
                log.exception("internal error", extra={"cluster": view.name, "phase": name})
        plans[name] = PhasePlan(problems=() if problem.message in messages else (problem,), total=1)
        messages.add(problem.message)
    return plans, messages


def leave_alone(view: ClusterView, phases: Mapping[str, Phase], plans: Mapping[str, PhasePlan]) -> dict[str, PhasePlan]:
    """The plans without what other phases would do on hosts in maintenance, and without what they find wrong there."""
    aside = {host.name for host in view.hosts.values() if host.maintenance}
    return (
        {name: plan if phases[name].acts_in_maintenance else _without(plan, aside) for name, plan in plans.items()}
        if aside
        else dict(plans)
    )


def _without(plan: PhasePlan, aside: set[str]) -> PhasePlan:
    actions = tuple(a for a in plan.actions if a.host not in aside or a.housekeeping)
    problems = tuple(p for p in plan.problems if p.host not in aside or p.cluster)
    left_out = {a.host for a in plan.actions} - {a.host for a in actions}
    return replace(plan, actions=actions, problems=problems, total=max(plan.done, plan.total - len(left_out)))
