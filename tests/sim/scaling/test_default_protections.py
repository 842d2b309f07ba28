"""A manifest with only images, hosts and ssh is protected against a wrong edit. The judge of removals watches each scenario."""

import asyncio
from functools import partial

import pytest

from sealcluster.api import APPROVE_REMOVAL_ANNOTATION, Reason
from sealcluster.rules.removal import local_volumes, removal_approval
from sim.creation.test_adoption import adopt, adopted, with_names
from sim.planes import simulate_operator
from sim.scaling.test_renames import named
from sim.simulate import cluster, simulate
from simulator import add_ons
from simulator.model.applications import Application, Applications
from simulator.model.volumes import add_local_volume
from simulator.status_contract import condition


@pytest.mark.parametrize(
    ("before", "after", "shop_on"), [("m1 m2 m3 w1 w2 w3", "m1", "w1 w2 w3"), ("m1 w1", "m1", "w1 w1"), ("m1 w1", "m1 w1=a", "w1 w1")]
)
def test_an_edit_that_would_take_the_applications_down_waits_under_the_operator_until_it_is_approved(before, after, shop_on):
    async def tell(plane):
        kube = plane.model.kube_of(plane.record().cluster_id)
        apps = plane.workloads.applications = Applications(plane.model, kube)
        apps.add(shop := Application("shop", len(shop_on.split())), *shop_on.split())
        await asyncio.sleep(60)
        plane.submit(named(after))
        await asyncio.sleep(900)
        apps.catch_up()
        assert plane.problems() == []
        assert (apps.working(shop), sorted(kube.nodes)) == (len(shop_on.split()), before.split())
        assert condition(plane.object(), "Ready")[1] == Reason.AWAITING_REMOVAL_APPROVAL
        plane.annotate(**{APPROVE_REMOVAL_ANNOTATION: plane.object()["status"]["removal"]["digest"]})
        await plane.until(plane.ready, 3600)

    simulate_operator(tell, named(before), ready=True, approves_removals=False)


async def drop_the_only_data_of_an_adopted_cluster(sim):
    await adopt(sim, "m1", "w1", "w2")
    await sim.settled()
    add_local_volume(add_ons.api(sim), "w1", "data", pod="db")
    sim.submit(with_names(adopted("m1", "w2")))
    await asyncio.sleep(600)


def test_an_adopted_host_with_the_only_copy_of_a_pvc_waits():
    async def scenario(sim):
        await drop_the_only_data_of_an_adopted_cluster(sim)
        assert sim.model.ledger.violations == []
        assert [problem.reason for problem in sim.last.problems] == [Reason.DATA_NEEDS_ACKNOWLEDGEMENT]

    simulate(cluster("m1", "w1", "w2"), scenario)


async def edit(edits, sim):
    await sim.settled()
    for hosts in edits:
        await sim.apply(named(hosts))


@pytest.mark.parametrize(
    ("before", "scenario", "harm"),
    [
        ("m1 m2", partial(edit, ["m1"]), "the control plane shrinks"),
        ("m1 w1", partial(edit, ["m1"]), "no other Node takes ordinary pods"),
        ("m1 w1 w2 w3", partial(edit, ["m1 w1 w2", "m1 w1"]), "that makes w2, w3 within the period"),
        ("m1 w1 w2", drop_the_only_data_of_an_adopted_cluster, "only it has the data of the PVC data"),
    ],
    ids=["control plane", "last worker", "small edits", "data"],
)
def test_the_judge_notices_an_engine_that_asks_nobody(monkeypatch, before, scenario, harm):
    monkeypatch.setattr(removal_approval, "is_large_removal", lambda *_specs, **_earlier: False)
    monkeypatch.setattr(local_volumes, "stranded_volumes", lambda _view, _host: [])
    with pytest.raises(AssertionError, match=harm):
        simulate(named(before), scenario)
