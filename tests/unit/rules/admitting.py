"""Passes made-up actions through the list of checks."""

from types import SimpleNamespace

from sealcluster.core.plan import PhasePlan
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import Permit
from sealcluster.rules.admission import Admission
from sealcluster.rules.safety.other_jobs import JobKinds

ALWAYS = Permit(frozenset(Activity), frozenset())
NO_KINDS = JobKinds(frozenset(), frozenset(), frozenset())


def admission(view, actions, permit=ALWAYS):
    """Return the checks for phases that plan these actions, all with this permit."""
    phase = SimpleNamespace(title="working", permit=permit, permit_of=lambda _view, _action: permit)
    return Admission(view, {action.phase: phase for action in actions}, NO_KINDS)


def admit(view, *actions, permit=ALWAYS):
    """Return the plan of each action after the checks, by its phase."""
    return admission(view, actions, permit).plans({action.phase: PhasePlan((action,)) for action in actions})
