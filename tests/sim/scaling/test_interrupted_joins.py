"""A master that loses power in the middle of its join, at every second of it: what was a vote is not wiped away.

A few moments by default; SEALCLUSTER_EVERY_EFFECT=1 tries every second of it.
"""

import asyncio
import os

import pytest

from sim.creation.test_regressions import job_runs
from sim.simulate import cluster, simulate
from simulator.model import kubeadm
from simulator.model.execution import Failed

MOMENTS = range(32) if os.environ.get("SEALCLUSTER_EVERY_EFFECT") else (4, 18, 21)


@pytest.mark.thorough
@pytest.mark.parametrize("seconds", MOMENTS)
def test_a_second_master_that_loses_power_in_its_join_comes_back_and_joins(seconds):
    async def tell(sim):
        await job_runs(sim, "m2", "kubeadm-join")
        await asyncio.sleep(seconds)
        sim.model.power_off(sim.machine("m2"))
        await asyncio.sleep(200)
        sim.model.power_on(sim.machine("m2"))
        await sim.settled()
        assert sim.voters() == ["m1", "m2", "m3"]

    simulate(cluster("m1", "m2", "m3"), tell, seed=21)


@pytest.mark.parametrize("event", ["nothing", "failure", "power cut"])
@pytest.mark.parametrize("new_operator", [False, True])
def test_the_next_host_begins_once_the_last_member_votes(monkeypatch, event, new_operator):
    """The first join does not end before the second has begun. The model objects if two hosts change members at a time."""
    join, joining, seen = kubeadm._join_control_plane, [], []

    both_join = asyncio.Event()

    async def held(run, *rest):
        joining.append(run.machine)
        is_first = len(joining) == 1
        if not is_first:
            both_join.set()
        await join(run, *rest)
        if is_first:
            await run.until(300, "the next join", lambda: bool(seen))
            if event == "failure":
                raise Failed(1, "error execution phase wait-control-plane")

    async def tell(sim):
        await both_join.wait()
        assert [run.key[0] for run in joining[0].jobs.running()] == ["kubeadm-join"]
        assert sim.voters() == ["m1", joining[0].name]
        if new_operator:
            await sim.operators[-1].kill()
            sim.start()
            await asyncio.sleep(3)
        seen.append(event)
        if event == "power cut":
            sim.model.power_off(joining[0])
            await asyncio.sleep(200)
            sim.model.power_on(joining[0])
        await sim.settled()
        assert sim.voters() == ["m1", "m2", "m3"]

    monkeypatch.setattr(kubeadm, "_join_control_plane", held)
    simulate(cluster("m1", "m2", "m3"), tell, seed=21)
