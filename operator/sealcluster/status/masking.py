"""Takes secrets out of the plans and problems of a report.

Their texts quote what scripts, registries and API servers have said, and such output may repeat a password or a token. The status and
events can be read by people who may not read Secrets. The cluster's `SecretMask` knows every secret that was read, and replaces it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from sealcluster.api.remedies import combined
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.safety.masking import SecretMask


def masked_plan(plan: PhasePlan, mask: SecretMask) -> PhasePlan:
    """Return the plan with no secret in the texts of its actions and problems."""
    if plan.finished:
        return plan
    actions = tuple(masked_action(action, mask) for action in plan.actions)
    return replace(plan, actions=actions, problems=masked_problems(plan.problems, mask))


def masked_action(action: Action, mask: SecretMask) -> Action:
    """Return the action without secrets. It is copied only if it has some, because a plan may have thousands."""
    wait = action.waiting_for
    if all(mask(text) == text for text in (action.why, str(wait or ""), *action.details)):
        return action
    if wait is not None:
        wait = replace(wait, text=mask(wait.text))
    return replace(action, why=mask(action.why), waiting_for=wait, details=tuple(map(mask, action.details)))


def masked_problems(problems: Sequence[Problem], mask: SecretMask) -> tuple[Problem, ...]:
    """Return the problems with no secret in their messages and remedies."""
    return tuple(replace(problem, message=mask(problem.message), remedy=combined(mask, problem.remedy)) for problem in problems)
