"""No planned drain evicts the last working pod of a workload with several replicas. `Applications.outages` judges every report."""

import asyncio
from functools import partial

import pytest

from sealcluster.api import ACCEPT_UNAVAILABLE_ANNOTATION, Reason
from sealcluster.api.conditions import ConditionType as C
from sealcluster.status.warnings import warnings
from sim.simulate import cluster, rows, simulate
from sim.updates.common import images, push
from sim.updates.test_failing_applications import BREAKS, CURES, FAULT, MINUTE, NO_GATE, broken_workers, install, is_broken, with_script
from simulator import specs
from simulator.model.applications import Application
from tables import table

HOSTS = ("m1", "w1", "w2")
WITHOUT_W2 = partial(cluster, "m1", "w1")


async def stalled(sim, spec, **more):
    sim.submit(spec, **more)
    generation = sim.desired.generation
    report = await sim.until(lambda report: report.view.generation == generation and report.blocked, 20 * MINUTE)
    assert report.conditions[C.STALLED].reason is Reason.DRAIN_BLOCKED
    return report.conditions[C.STALLED].message


def test_two_replicas_that_start_slowly_serve_throughout_an_upgrade():
    async def scenario(sim):
        push(sim, "v1.34.5")
        await sim.settled()
        apps = await install(sim, shop := Application("shop", start=20), "w1", "w2")
        await sim.apply(cluster(*HOSTS, images=images("v1.34.5")))
        assert apps.working(shop) == 2
        assert not any(report.blocked for report in sim.operators[-1].reports)

    simulate(cluster(*HOSTS, images=images()), scenario)


@table(
    "rollout, fields",
    {
        "by default": ({}, {}),
        "without the gate": (NO_GATE, {"has_probe": True}),
        "if its pods crash late": ({}, {"runs_for": 25, "min_ready": 30}),
    },
)
def test_a_script_that_breaks_an_application_on_two_workers_stops_before_its_last_pod(rollout, fields):
    async def scenario(sim):
        await sim.settled()
        apps = await install(sim, shop := Application("shop", 4, fails_on=is_broken, **fields), "w1", "w2", "w1", "w2")
        message = await stalled(sim, with_script(BREAKS, HOSTS, rollout))
        assert "the last working pod of Deployment default/shop" in message
        assert "keeps crashing (exit code 1): cannot reach postgres://***@db" in message
        assert (apps.working(shop), broken_workers(sim)) == (1, ["w1"])
        await sim.apply(with_script(CURES, HOSTS, rollout), 20 * MINUTE)
        await asyncio.sleep(MINUTE)
        apps.catch_up()
        assert apps.working(shop) == 4

    simulate(cluster(*HOSTS), scenario)


def in_maintenance(**fields):
    return specs.spec(hosts=[*rows("m1", "w1"), rows("w2")[0] | {"maintenance": True}], **fields)


@pytest.mark.thorough
@table("edit", {"an update": partial(with_script, "true", HOSTS), "a maintenance": in_maintenance, "a removal": WITHOUT_W2})
def test_one_acceptance_lets_the_last_pod_go(edit):
    async def scenario(sim):
        await sim.settled()
        await install(sim, Application("shop", fails_on=lambda machine: machine.name == "w1", has_probe=True), "w2", "w2")
        message = await stalled(sim, edit())
        await sim.apply(edit(), 20 * MINUTE, annotations={ACCEPT_UNAVAILABLE_ANNOTATION: message.rpartition("=")[2]})

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
@table(
    "edit, annotations",
    {
        "a maintenance": (in_maintenance, {}),
        "a removal": (WITHOUT_W2, {}),
        "beside an old acceptance": (in_maintenance, {ACCEPT_UNAVAILABLE_ANNOTATION: "w123456"}),
    },
)
def test_a_drain_that_failing_replicas_have_stopped_gives_way_to_their_cure(edit, annotations):
    async def scenario(sim):
        await sim.settled()
        sim.machine("w1").files.write(FAULT, b"")
        apps = await install(sim, shop := Application("shop", fails_on=is_broken), "w2", "w2")
        await stalled(sim, edit(), annotations=annotations)
        await sim.apply(edit(hostScripts=[{"name": "tune", "script": CURES}]), 20 * MINUTE, annotations=annotations)
        await asyncio.sleep(MINUTE)
        apps.catch_up()
        assert (apps.working(shop), {pod.node for pod in apps.pods}) == (2, {"w1"})

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_replicas_that_can_run_nowhere_else_go_with_a_warning():
    async def scenario(sim):
        await sim.settled()
        await install(sim, Application("db", 2, "StatefulSet", pinned_to="w1"), "w1", "w1")
        said = set()
        sim.each.append(lambda report: said.update(warnings(report.view)))
        await sim.apply(with_script("sleep 30", HOSTS))
        assert "no other host can run these workloads, so they have no pod while w1 is drained: StatefulSet default/db" in said
        assert not any("no other host" in text for text in warnings(sim.last.view))

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("rollout", [{}, NO_GATE], ids=["by default", "without the gate"])
def test_two_workers_that_are_drained_at_once_keep_a_pod_of_each_workload(rollout):
    async def scenario(sim):
        await sim.settled()
        apps = await install(sim, Application("spread", start=20, is_spread=True), "w1", "w2")
        apps.add(Application("left", 2, "StatefulSet", start=70), "w1", "w1")
        apps.add(Application("right", 2, "Database", start=70), "w2", "w2")
        await sim.apply(with_script("sleep 30", HOSTS, rollout | {"maxUnavailable": 2}), 30 * MINUTE)
        assert not any(report.blocked for report in sim.operators[-1].reports)

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_an_acceptance_frees_a_maintenance_that_has_given_way_to_an_update_which_waits():
    spec = in_maintenance(hostScripts=[{"name": "tune", "script": "true"}], rollout={"approval": "Manual"})

    async def scenario(sim):
        await sim.settled()
        await install(sim, Application("shop", fails_on=lambda machine: machine.name == "w1"), "w2", "w2")
        sim.submit(spec)
        report = await sim.until(lambda report: any(each.problem.terminal for each in report.view.failures.values()), 20 * MINUTE)
        (failure,) = report.view.failures.values()
        await sim.until(lambda _report: not sim.kube.nodes["w2"].cordoned, MINUTE)
        sim.submit(spec, annotations={ACCEPT_UNAVAILABLE_ANNOTATION: str(failure.problem.remedy).rpartition("=")[2]})
        await sim.until(lambda report: report.view.state.inventory["w2"].drained, 5 * MINUTE)

    simulate(cluster(*HOSTS), scenario)
