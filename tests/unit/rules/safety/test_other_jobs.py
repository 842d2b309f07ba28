"""Actions wait for orphaned jobs that run on their host."""

from dataclasses import replace

import pytest

from sealcluster.core.facts import JobFacts
from sealcluster.core.plan import Action, ActionType, Stops
from sealcluster.core.waits import WaitCause, cause_of
from sealcluster.engine.planner import Planner
from sealcluster.phases import PHASES
from unit.core.views import spec, view


def action(phase, name, **more):
    return Action(phase, ActionType(name, name, Stops.NOTHING), "m1", **more)


ORDINARY = action("bootstrap", "run", job="init")
SHORT = action("hosts-file", "write")
PARALLEL = action("certificates", "issue", parallel="certificates")
EXCLUSIVE = action("init-control-plane", "init", job="kubeadm-init")


def blocked(view, action, running=()):
    """True if an orphaned job blocks the action. `running` are our own running actions on the host."""
    admission = Planner(PHASES).admission(replace(view, running={each.queue: each for each in running}))
    return cause_of(admission.at_start(action).waiting_for) is WaitCause.OTHER_JOB


def cluster(*steps, state="running"):
    """One host with jobs for these steps."""
    fresh = view(spec(1))
    host = fresh.hosts["m1"]
    jobs = {step: JobFacts(step, "d", 1, state) for step in steps}
    return replace(fresh, hosts={"m1": replace(host, facts=replace(host.facts, jobs=jobs))})


@pytest.mark.parametrize(
    ("jobs", "running", "action", "is_blocked"),
    [
        ((), (), ORDINARY, False),
        (("init",), (), ORDINARY, False),  # its own job: the action attaches to it
        (("pull",), (), ORDINARY, True),
        (("pull",), (), SHORT, True),
        (("certificates",), (), SHORT, True),  # orphaned: no action of ours waits for it
        (("certificates",), (PARALLEL,), SHORT, False),
        (("pull",), (), PARALLEL, False),
        (("certificate-requests",), (), PARALLEL, True),
        (("kubeadm-join",), (), PARALLEL, True),
        ((), (EXCLUSIVE,), PARALLEL, True),
        ((), (PARALLEL,), EXCLUSIVE, True),
        (("kubeadm-init",), (), EXCLUSIVE, False),
        (("kubeadm-init",), (PARALLEL,), EXCLUSIVE, True),
    ],
)
def test_jobs_that_block_an_action(jobs, running, action, is_blocked):
    assert blocked(cluster(*jobs), action, running) is is_blocked


def test_an_interrupted_job_blocks_nothing():
    assert not blocked(cluster("pull", state="interrupted"), ORDINARY)


def test_nothing_is_blocked_without_facts_or_without_a_host():
    fresh = view(spec(1))
    unreachable = replace(fresh, hosts={"m1": replace(fresh.hosts["m1"], facts=None)})
    assert not blocked(unreachable, EXCLUSIVE)
    assert not blocked(fresh, replace(ORDINARY, host=""))
