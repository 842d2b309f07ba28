"""The plans that the engine reuses are those that planning everything gives."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.phases.preflight import Preflight
from sim.simulate import cluster, simulate
from simulator import reused_results
from simulator.clock import true_time

SEED = reused_results.EVERY - 1
"""A seed whose simulation plans everything on every pass."""


async def idle(sim):
    await sim.settled()
    await asyncio.sleep(120)


def test_an_idle_cluster_reuses_most_plans_and_all_of_them_are_right():
    reports = simulate(cluster("m1", "w1"), idle, SEED).operators[-1].reports
    former, last = reports[-2].plans, reports[-1].plans
    reused = [name for name in last if last[name] is former[name]]
    assert len(reused) > len(last) / 2


def test_the_simulator_notices_a_plan_with_an_input_outside_of_the_view(monkeypatch):
    plan = Preflight.plan
    monkeypatch.setattr(Preflight, "plan", lambda self, view: replace(plan(self, view), seconds_left=true_time()))
    with pytest.raises(AssertionError, match=r"_plan for \['preflight'\] is outdated"):
        simulate(cluster("m1"), idle, SEED)
