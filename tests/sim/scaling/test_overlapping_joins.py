"""What may happen beside the join of a control-plane host."""

import asyncio

import pytest

from sealcluster.core.errors import TransientError
from sealcluster.core.journal_steps import JOIN_JOB
from sim.simulate import cluster, job_runs, simulate
from sim.updates.common import images, push
from simulator.model import kubeadm
from simulator.model.host import ModelHost
from simulator.model.workload import ModelWorkload

THREE = ("m1", "m2", "m3")


def is_joining(sim, name):
    return any(run.key[0] == JOIN_JOB for run in sim.machine(name).jobs.running())


def delay(monkeypatch, step, *, before=0, after=0):
    original = getattr(kubeadm, step)

    async def delayed(*arguments):
        await asyncio.sleep(before)
        await original(*arguments)
        await asyncio.sleep(after)

    monkeypatch.setattr(kubeadm, step, delayed)


@pytest.mark.parametrize(("version", "overlaps"), [("v1.32.3", False), ("v1.33.0", True)])
def test_joins_of_old_versions_stay_serial(monkeypatch, version, overlaps):
    async def scenario(sim):
        push(sim, version)
        await job_runs(sim, "m3", JOIN_JOB)
        assert sim.voters() == ["m1", "m2"]
        assert is_joining(sim, "m2") == overlaps

    delay(monkeypatch, "_join_control_plane", after=20)
    simulate(cluster(*THREE, images=images(version)), scenario, seed=3)


@pytest.mark.parametrize("edited", [cluster("m1", "m3"), cluster(*THREE, roles={"m2": ["worker"]})], ids=["removed", "now a worker"])
def test_a_host_that_leaves_during_its_join_keeps_its_turn(monkeypatch, edited):
    async def scenario(sim):
        await job_runs(sim, "m2", JOIN_JOB)
        sim.submit(edited)
        await job_runs(sim, "m3", JOIN_JOB)
        assert not is_joining(sim, "m2")
        await sim.settled()
        assert sim.voters() == ["m1", "m3"]

    delay(monkeypatch, "register", before=40)
    simulate(cluster(*THREE), scenario, seed=3)


def test_a_join_that_ends_just_before_the_operator_attaches_to_it_is_not_repeated(monkeypatch):
    run, ensure_token, lost = ModelHost.run, ModelWorkload.ensure_token, []

    async def scenario(sim):
        async def losing_the_link(host, job, *more):
            if job.step != JOIN_JOB or lost:
                return await run(host, job, *more)
            lost.append(sim.model.spawn(run(host, job, *more), "join"))
            await asyncio.sleep(2)
            raise TransientError("the connection was lost", host=host.target.name)

        async def slowly(*arguments):
            if is_joining(sim, "m2"):
                await asyncio.wait(lost)
                await asyncio.sleep(5)
            await ensure_token(*arguments)

        monkeypatch.setattr(ModelHost, "run", losing_the_link)
        monkeypatch.setattr(ModelWorkload, "ensure_token", slowly)
        await sim.settled()
        assert sim.work()["m2"].count(JOIN_JOB) == 1

    simulate(cluster("m1", "m2", "m3", "m4"), scenario, seed=3)
