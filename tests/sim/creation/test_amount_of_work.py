"""Each job and each observation starts dozens of processes on a host, so their numbers have limits."""

from collections import Counter
from dataclasses import replace

import pytest

from sealcluster.api.conditions import Reason
from sealcluster.core.ops import Job, KubeadmReset, PutFiles
from sealcluster.rules.names import SAFEGUARDS_JOB
from sim.simulate import cluster, job_runs, simulate
from simulator import specs
from simulator.model import content_ops, observe
from simulator.model.execution import Failed
from simulator.model.host import ModelHost

HOSTS = ("m1", "m2", "m3", "w1", "w2")
STEPS = ["fetch-parts", "rootfs-parts", "rootfs"]


@pytest.mark.parametrize(
    ("edit", "jobs", "timers", "observations"),
    [(None, 65, 5, 105), (cluster(*HOSTS, "w3"), 8, 5, 20), (specs.upgraded(cluster(*HOSTS)), 61, 12, 118)],
    ids=["creation", "one more worker", "upgrade"],
)
def test_hosts_get_few_jobs_and_observations(monkeypatch, edit, jobs, timers, observations):
    """The limits of observations have a little room, because polls depend on the durations that the model draws."""
    counts = Counter()

    def counted(name, function):
        def call(*arguments):
            counts["timers" if name == "jobs" and arguments[1].step == SAFEGUARDS_JOB else name] += 1
            return function(*arguments)

        return call

    async def scenario(sim):
        await sim.settled()
        if edit is not None:
            counts.clear()
            await sim.apply(edit)
        assert 0 < counts["jobs"] <= jobs, counts
        assert counts["timers"] <= timers, counts
        assert 0 < counts["observations"] <= observations + counts["timers"], counts

    monkeypatch.setattr(ModelHost, "run", counted("jobs", ModelHost.run))
    monkeypatch.setattr(observe, "host_facts", counted("observations", observe.host_facts))
    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("is_earlier_release", [False, True])
@pytest.mark.parametrize("step", STEPS)
def test_a_new_operator_repeats_no_step_of_an_installation(monkeypatch, step, is_earlier_release):
    run = ModelHost.run

    async def one_job_for_each_step(host, job, attempt, fence, query=None):
        for earlier in job.preceded_by:
            await run(host, earlier, attempt, fence)
        return await run(host, replace(job, preceded_by=()), attempt, fence, query)

    async def scenario(sim):
        await job_runs(sim, "w1", step)
        await sim.operators[-1].kill()
        monkeypatch.setattr(ModelHost, "run", run)
        sim.start()
        await sim.settled()
        assert [each for each in sim.work()["w1"] if each in STEPS] == STEPS

    if is_earlier_release:
        monkeypatch.setattr(ModelHost, "run", one_job_for_each_step)
    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize(
    ("model", "step", "reason"),
    [("fetch_parts", "fetch-parts", Reason.REGISTRY_FAILED), ("install_rootfs", "rootfs-parts", Reason.DISTRIBUTION_FAILED)],
)
def test_a_failure_names_the_step_within_the_job(monkeypatch, caplog, model, step, reason):
    working, failures = getattr(content_ops, model), [Failed(1, "broken")]

    async def fails_once(run, op):
        if run.machine.name == "w1" and failures:
            raise failures.pop()
        await working(run, op)

    async def scenario(sim):
        await sim.settled()
        assert [(record.step, record.reason) for record in caplog.records if "broken" in record.getMessage()] == [(step, reason)]

    monkeypatch.setattr(content_ops, model, fails_once)
    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.cheap
def test_a_step_that_destroys_something_shares_no_job():
    with pytest.raises(ValueError, match="merging reset"):
        Job("files", "a", PutFiles()).after(Job("reset", "b", KubeadmReset()))
