"""A command whose update needs a person still waits for the repairs that only need time."""

from dataclasses import replace

import pytest

from sealcluster.api.conditions import Reason
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.waits import for_person, for_time
from sealcluster.engine.command_end import TIME_FOR_REPAIRS, is_finished
from sealcluster.phases.drift_repair import RESTORE, DriftRepair
from sealcluster.rules.joins.missing_nodes import NODE_MISSING, NODE_REGISTERED_WITHIN
from sealcluster.rules.names import PULL_IMAGES
from sealcluster.status.report import make_report
from unit.core.views import BY_NAME, running_view

WINDOW = Problem(Reason.OUTSIDE_MAINTENANCE_WINDOW, "closed", phase="rollout", cluster=True)
IMAGE = Problem(Reason.IMAGE_NOT_FOUND, "no such image", phase=PULL_IMAGES, cluster=True)
DISK = Problem(Reason.DISK_FULL, "full", phase="preflight", cluster=True)


def ends(problem, wait=None, observed_for=0.0, **of_host):
    view = running_view(1)
    view = replace(view, observed_for=observed_for, hosts={name: replace(host, **of_host) for name, host in view.hosts.items()})
    repairs = (Action(DriftRepair.name, RESTORE, "m1", waiting_for=wait),) if wait else ()
    plans = {problem.phase: PhasePlan(problems=(problem,)), DriftRepair.name: PhasePlan(repairs)}
    return is_finished(make_report(view, BY_NAME, plans, {}, {}))


@pytest.mark.parametrize(
    ("problem", "situation", "expected"),
    [
        (IMAGE, {}, True),
        (IMAGE, {"wait": for_time("five minutes")}, False),
        (IMAGE, {"wait": for_person("a manifest")}, True),
        (IMAGE, {"wait": for_time("a test"), "observed_for": TIME_FOR_REPAIRS}, True),
        (DISK, {"wait": for_time("five minutes")}, True),
        (WINDOW, {}, True),
        (WINDOW, {"node_missing": 1}, False),
        (WINDOW, {"node_missing": NODE_MISSING, "node_missing_for": NODE_REGISTERED_WITHIN}, True),
    ],
)
def test_a_command_ends_at_a_problem_unless_a_repair_is_about_to_begin(problem, situation, expected):
    assert ends(problem, **situation) is expected
