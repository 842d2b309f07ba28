"""A host whose loss is acknowledged lets go of its pods and volumes. Its claims are listed, and never deleted."""

import asyncio

import pytest

from labkit.age import other_warnings
from sealcluster.core.objects import ObjectId
from sealcluster.engine.monitors.volumes import POLL_SECONDS, VolumeMonitor
from sealcluster.phases.steps.lost_host import LONGEST_WAIT
from sim.scaling.test_scale_lost import gone
from sim.simulate import cluster, simulate
from simulator.model.lost_nodes import ATTACHMENT, add_attached_pod, held_by
from simulator.model.objects import ObjectApi
from simulator.model.volumes import add_local_volume
from simulator.model.workload import ModelWorkload

POD = ("v1", "Pod")
AFRESH = (
    "only the lost host w1 could use the volume of the PVC default/data-db-0; to give its data up and start afresh: "
    "kubectl delete pvc -n default data-db-0 && kubectl delete pod -n default --ignore-not-found db-0"
)


async def lose(sim, name, left):
    """Power the host off, and wait until the status asks for the acknowledgement."""
    sim.model.power_off(sim.machine(name))
    sim.submit(left)
    await sim.until(lambda r: r.blocked and not r.view.cluster.nodes[name].ready)


@pytest.mark.parametrize(("lost", "hosts"), [("w1", ("m1", "w1", "w2")), ("m1", ("m1", "m2", "m3"))])
def test_pods_and_attachments_go_at_once_and_before_the_node(lost, hosts):
    left = cluster(*(name for name in hosts if name != lost))

    async def scenario(sim):
        await sim.settled()
        api = ObjectApi(sim.model, sim.kube)
        add_attached_pod(api, lost, "web-0")
        add_attached_pod(api, hosts[-1], "web-1")
        await lose(sim, lost, left)
        assert held_by(api, lost, POD), "nothing goes before a person says so"
        began = sim.model.now()
        sim.submit(left, annotations=gone(sim, lost))
        await sim.until(lambda _: not held_by(api, lost, POD))
        assert sim.model.now() - began < 30
        await sim.settled()
        assert [each["metadata"]["name"] for kind in (POD, ATTACHMENT) for each in api.select(*kind)] == ["web-1", "web-1"]
        assert sim.management.history[-1].lost_claims == {}

    simulate(cluster(*hosts), scenario)


def test_an_acknowledgement_before_the_node_is_not_ready_and_a_driver_that_is_down():
    async def scenario(sim):
        await sim.settled()
        api = ObjectApi(sim.model, sim.kube)
        add_attached_pod(api, "w1", "web-0")
        sim.kube.driver_detaches = False
        sim.model.power_off(sim.machine("w1"))
        began = sim.model.now()
        await sim.apply(cluster("m1"), annotations=gone(sim, "w1"))
        assert not held_by(api, "w1", POD)
        assert LONGEST_WAIT < sim.model.now() - began < 2 * LONGEST_WAIT

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.sampled
def test_claims_are_listed_until_a_person_deletes_them():
    async def scenario(sim):
        await sim.settled()
        api = ObjectApi(sim.model, sim.kube)
        add_local_volume(api, "w1", "data-db-0", pod="db-0")
        add_local_volume(api, "w2", "data-db-1", pod="db-1")
        await lose(sim, "w1", cluster("m1", "w2"))
        assert other_warnings(sim.last.view) == ("only w1, which is out of reach, can use the volume of the PVC default/data-db-0",)
        await sim.apply(cluster("m1", "w2"), annotations=gone(sim, "w1"))
        await sim.assert_new_operator_is_idle()
        assert other_warnings(sim.last.view) == (AFRESH,)

        api.delete(ObjectId("v1", "PersistentVolumeClaim", "default", "data-db-0"))
        api.apply({**api.find(ObjectId("v1", "PersistentVolume", "", "pv-data-db-0")), "status": {"phase": "Released"}})
        await asyncio.sleep(3 * POLL_SECONDS)
        assert other_warnings(sim.last.view) == ()
        assert sim.management.history[-1].lost_claims == {}

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_nobody_is_told_to_delete_the_claims_of_a_host_that_is_back():
    async def scenario(sim):
        await sim.settled()
        add_local_volume(ObjectApi(sim.model, sim.kube), "w1", "data-db-0", pod="db-0")
        await lose(sim, "w1", cluster("m1"))
        sim.kube.driver_detaches = False
        add_attached_pod(ObjectApi(sim.model, sim.kube), "w1", "web-0")
        sim.submit(cluster("m1"), annotations=gone(sim, "w1"))
        await sim.until(lambda r: bool(r.view.state.lost_claims))
        await sim.operators[-1].kill()
        sim.model.power_on(sim.machine("w1"))
        await asyncio.sleep(120)
        sim.start()
        report = await sim.apply(cluster("m1", "w1"))
        assert (other_warnings(report.view), report.view.state.lost_claims) == ((), {})
        assert sim.kube.nodes["w1"].taints == ()

    simulate(cluster("m1", "w1"), scenario)


def test_one_observation_lists_the_volumes_once_for_a_host_that_is_dead_and_leaves(monkeypatch):
    listings = []
    list_objects = ModelWorkload.list_objects

    async def noted(workload, api_version, kind, *rest):
        if kind == "PersistentVolume":
            listings.append(asyncio.current_task())
        return await list_objects(workload, api_version, kind, *rest)

    async def scenario(sim):
        await sim.settled()
        add_local_volume(ObjectApi(sim.model, sim.kube), "w1", "data-db-0", pod="db-0")
        await lose(sim, "w1", cluster("m1"))
        await sim.until(lambda r: "w1" in r.view.cluster.held_up)
        monkeypatch.setattr(ModelWorkload, "list_objects", noted)
        facts = await VolumeMonitor(sim.operators[-1].engine._observer).observe(sim.last.view.cluster)
        assert list(facts.local_volumes) == ["w1"]
        assert list(facts.held_up) == ["w1"]
        assert listings.count(asyncio.current_task()) == 1

    simulate(cluster("m1", "w1"), scenario)
