"""An interrupted installation, change or removal of an add-on goes on, and ends as an undisturbed one."""

import asyncio

import pytest

from sealcluster.engine import polling
from sim.add_ons.common import SOON, having, kinds_of, simulate_with
from simulator import add_ons, scenarios
from simulator.add_ons import NAMES, api, entry, greeting


def statuses_of_release(sim):
    return [record["metadata"]["labels"]["status"] for record in api(sim).select("v1", "Secret", "blog", "owner=helm")]


async def cut_power_while_helm_runs(sim, has_got_there):
    for _ in range(10_000):
        if has_got_there():
            break
        await asyncio.sleep(0.05)
    sim.model.reboot(sim.machine("m1"))
    assert statuses_of_release(sim)[-1].startswith("pending-")


def test_helm_goes_on_after_a_power_loss():
    async def scenario(sim):
        for text in ("installed", "upgraded"):
            sim.submit(having(entry("blog", values={"greeting": text})))
            await cut_power_while_helm_runs(sim, lambda text=text: greeting(sim, "blog") == text)
            await sim.settled(SOON)
        assert statuses_of_release(sim) == ["superseded", "deployed"]

    simulate_with([], scenario)


@pytest.mark.sampled
def test_what_an_interrupted_run_of_helm_has_made_goes_with_the_next_version():
    async def scenario(sim):
        sim.submit(having(entry("blog")))
        await cut_power_while_helm_runs(sim, lambda: "Service" in kinds_of(sim, "blog"))
        await sim.apply(having(entry("blog", "v2")), SOON)
        assert "Service" not in kinds_of(sim, "blog")

    simulate_with([], scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize(
    ("before", "after"),
    [(None, {}), ({}, {"version": "v2", "values": {"greeting": "new"}}), ({}, {"mode": "Remove"})],
    ids=["installation", "change", "removal"],
)
def test_the_operator_may_die_at_every_effect(monkeypatch, name, before, after):
    monkeypatch.setattr(polling, "POLL", 10.0)  # most passes only wait for the workloads
    monkeypatch.setattr(scenarios, "QUIET", 0.0)

    def outcome(crash_at):
        async def scenario(sim):
            add_ons.push(sim)
            await sim.run_until(scenarios.ready, SOON)
            await sim.operators[-1].kill()
            sim.submit(having(entry(name, **after)))
            await sim.run_until(scenarios.ready, SOON, crash_at)

        return scenarios.outcome_of(1, having() if before is None else having(entry(name, **before)), scenario, tested=1)

    _, crashed = scenarios.crashes(outcome, scenarios.one_side())
    assert [str(run) for run in crashed if run.problems] == []
