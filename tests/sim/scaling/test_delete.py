"""Deletion: Reset leaves clean machines and no records; Retain leaves a running cluster that the same object takes up again."""

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sim.simulate import cluster, simulate

MOMENTS = ["claim", "rootfs-parts", "registry", "check", "init", "pull", "kubeadm-init", "kubeadm-join", "guest-cni"]


def begun(sim, step):
    """True once the step was started anywhere."""
    return any(key[1] == step for key in sim.model.ledger.starts)


async def deleted(sim, spec, limit=3600, **more):
    """Ask for deletion and wait until everything is released."""
    sim.submit(spec, deleting=True, **more)
    await sim.until(lambda _report: False, limit)
    assert sim.operators[-1].finished
    assert sim.management.state is None


@pytest.mark.parametrize("names", [("m1",), ("m1", "w1"), ("m1", "m2", "m3", "w1", "w2")])
def test_a_finished_cluster_is_reset(names):
    async def scenario(sim):
        await sim.settled()
        sim.work()
        await deleted(sim, cluster(*names))
        assert sim.work() == {name: ["clean"] for name in names}
        assert sim.clean(*names) == []
        assert sim.model.ledger.logged_in == set()

    simulate(cluster(*names), scenario)


@pytest.mark.parametrize("moment", MOMENTS)
@pytest.mark.sampled
def test_a_cluster_is_reset_while_it_is_being_made(moment):
    async def scenario(sim):
        await sim.until(lambda r: begun(sim, moment))
        began = sim.model.now()
        await deleted(sim, cluster("m1", "m2", "w1"))
        assert sim.model.now() - began < 300, "what still ran was not waited for"
        assert sim.clean("m1", "m2", "w1") == []

    simulate(cluster("m1", "m2", "w1"), scenario, seed=MOMENTS.index(moment))


@pytest.mark.parametrize("moment", MOMENTS)
def test_a_half_made_cluster_of_a_dead_operator_is_reset_by_the_next(moment):
    async def scenario(sim):
        await sim.until(lambda r: begun(sim, moment))
        await sim.operators[-1].kill()
        sim.submit(cluster("m1", "m2", "w1"), deleting=True)
        sim.start()
        await sim.until(lambda _report: False, 3600)
        assert sim.clean("m1", "m2", "w1") == []

    simulate(cluster("m1", "m2", "w1"), scenario, seed=MOMENTS.index(moment))


def test_a_cluster_is_reset_in_the_middle_of_a_scale_up():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "m2", "m3", "w1", "w2"))
        await sim.until(lambda r: "kubeadm-join" in r.view.hosts["m2"].facts.journal if r.view.hosts["m2"].facts else False)
        await deleted(sim, cluster("m1", "m2", "m3", "w1", "w2"))
        assert sim.clean("m1", "m2", "m3", "w1", "w2") == []

    simulate(cluster("m1", "w1"), scenario)


def test_a_cluster_is_reset_in_the_middle_of_a_scale_down():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1"))
        await sim.until(lambda r: any(a.phase == "remove-hosts" for a in r.running.values()))
        await deleted(sim, cluster("m1"))
        assert sim.clean("m1", "m2", "m3", "w1", "w2") == []

    simulate(cluster("m1", "m2", "m3", "w1", "w2"), scenario)


@pytest.mark.parametrize("name", ["m1", "w1"])
def test_a_machine_that_is_off_holds_the_deletion_until_named(name):
    async def scenario(sim):
        await sim.settled()
        sim.model.power_off(sim.machine(name))
        others = [n for n in ("m1", "w1", "w2") if n != name]
        sim.submit(cluster("m1", "w1", "w2"), deleting=True)
        blocked = await sim.until(lambda r: r.blocked)
        assert blocked.assessment.blocked.reason == "LostHostNeedsAcknowledgement"
        assert f"{ACKNOWLEDGE_LOST_ANNOTATION}={name}={sim.machine(name).machine_id}" in blocked.assessment.blocked.message
        assert sim.clean(*others) == [], "the others do not wait"
        assert sim.inventory() == [name]
        machine_id = sim.machine(name).machine_id
        sim.machine(name).files.remove("/etc/kubernetes")
        sim.model.network.machines.pop(sim.machine(name).address)
        await deleted(sim, cluster("m1", "w1", "w2"), annotations={ACKNOWLEDGE_LOST_ANNOTATION: f"{name}={machine_id}"})

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.sampled
def test_what_is_not_clean_is_named_and_holds_the_deletion():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1"), deleting=True)
        left = sim.machine("m1")
        await sim.until(lambda r: any(a.type.name == "clean" for a in r.running.values()))
        real = left.leftovers
        left.leftovers = lambda: ("/etc/cni/net.d/odd.conf",)
        blocked = await sim.until(lambda r: r.blocked)
        assert blocked.assessment.blocked.reason == "HostNotClean"
        assert "/etc/cni/net.d/odd.conf" in blocked.assessment.blocked.message
        assert sim.management.state is not None
        left.leftovers = real
        await sim.until(lambda _report: False, 600)

    simulate(cluster("m1"), scenario)


@pytest.mark.parametrize("moment", ["claim", "init", "kubeadm-init", "kubeadm-join", "guest-cni", None])
def test_a_retained_cluster_is_taken_up_again_where_it_was(moment):
    async def scenario(sim):
        if moment is None:
            await sim.settled()
        else:
            await sim.until(lambda r: begun(sim, moment))
        before = sim.state_id()
        authorities = sim.management.pki
        # Retain: the engine is stopped at once, the object goes, the records stay
        await sim.operators[-1].kill()
        sim.work()
        sim.desired = None
        sim.submit(cluster("m1", "m2", "w1"))
        sim.start()
        await sim.settled()
        assert sim.state_id() == before
        assert authorities is None or sim.management.pki == authorities
        assert sim.certs.created == 1
        if moment is None:
            assert sim.work() == {}
        assert all(count == 1 for count in sim.model.ledger.init_successes.values())

    simulate(cluster("m1", "m2", "w1"), scenario)


def test_a_retained_cluster_is_taken_up_with_another_list_of_hosts():
    async def scenario(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        sim.desired = None
        sim.submit(cluster("m1", "w2"))
        sim.start()
        await sim.settled()
        assert sim.nodes() == ["m1", "w2"]
        assert sim.clean("w1") == []

    simulate(cluster("m1", "w1"), scenario)


def test_pause_stops_leaving_and_deleting():
    async def scenario(sim):
        await sim.settled()
        sim.work()
        sim.submit(cluster("m1", paused=True))
        paused = await sim.until(lambda r: r.view.generation == 2 and r.assessment.paused)
        assert [a.type.name for a in paused.plans["remove-hosts"].actions] == ["begin"], "the plan is told"
        sim.submit(cluster("m1", paused=True), deleting=True)
        await sim.until(lambda r: r.view.deleting and r.view.now > paused.view.now + 200)
        assert sim.work() == {}
        assert sim.nodes() == ["m1", "w1"]
        await deleted(sim, cluster("m1"))
        assert sim.clean("m1", "w1") == []

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.sampled
def test_a_machine_that_another_cluster_took_meanwhile_is_left_alone():
    async def scenario(sim):
        await sim.settled()
        machine = sim.machine("w1")
        key, identity = machine.host_key, machine.machine_id
        machine.reinstall()
        machine.host_key, machine.machine_id = key, identity
        machine.owner = type(sim.machine("m1").owner)("another", "x")
        sim.submit(cluster("m1", "w1"), deleting=True)
        await sim.until(lambda _report: sim.management.state is None or "w1" not in sim.inventory(), 3600)
        assert machine.owner.cluster_id == "another"
        machine.owner = None

    simulate(cluster("m1", "w1"), scenario)
