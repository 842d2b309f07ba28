"""A cluster that another tool has made: adopted, looked after, given back, or converted."""

import pytest

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION, SealClusterSpec
from sealcluster.api.conditions import Reason
from sim.lives import cluster, live, rows
from sim.updates import Watch, versions
from simulator import scenarios
from simulator.fake_management import FakeManagement
from simulator.model import foreign
from simulator.model.machine import MANIFESTS, PKI
from simulator.scenarios import PATIENCE, ready

HOSTS = ("m1", "m2", "m3", "w1", "w2")
BUILT_IN = [{"name": "kubernetes", "ref": "kubernetes:v1.35.2"}]


def adopted(*names, **more):
    made = cluster(*(names or HOSTS))
    return SealClusterSpec.model_validate({**made.dump(), "adopt": True, "images": [], **more})


async def forget(sim):
    """Leaves a running cluster of which SealCluster knows nothing."""
    await sim.until(ready, PATIENCE)
    await sim.operators[-1].kill()
    network = sim.desired.spec.network
    foreign.disown(sim.world, sim.state_id(), {"podSubnet": str(network.pod_subnet), "serviceSubnet": str(network.service_subnet)})
    sim.management = FakeManagement(sim.name)


async def adopt(life, *names, **more):
    await forget(life.sim)
    spec = adopted(*names, **more)
    life.sim.wish(with_names(spec))
    life.work()
    life.begin()


def with_names(spec):
    names = ["10.103.97.2", "127.0.0.1", "apiserver.cluster.local"]
    return SealClusterSpec.model_validate({**spec.dump(), "certificates": {"extraSANs": names}})


def files(life):
    return {name: dict(machine.files.entries) for name, machine in life.world.machines.items()}


def test_an_adoption_changes_nothing_and_can_be_undone():
    async def scenario(life):
        await adopt(life)
        before = files(life)
        await life.settled()
        assert {step for steps in life.work().values() for step in steps} <= {"claim", "kubeadm-join", "etcd-snapshot", "fence"}
        assert life.machine("m1").snapshots
        assert files(life) == before
        life.sim.wish(life.sim.desired.spec, deleting=True)
        await life.until(lambda _: False)
        assert (files(life), life.nodes()) == (before, list(HOSTS))
        assert not any(machine.owner for machine in life.world.machines.values())
        life.sim.wish(life.sim.desired.spec)

    live(cluster(*HOSTS), scenario)


def test_maintenance_restore_and_removal_work_without_images():
    async def scenario(life):
        await adopt(life)
        await life.settled()
        spec = life.sim.desired.spec
        aside = [{**row, "maintenance": row["name"] == "w1"} for row in rows(*HOSTS)]
        await life.wish(with_names(adopted(hosts=aside)))
        assert life.kube.nodes["w1"].unschedulable
        await life.wish(spec)
        assert not life.kube.nodes["w1"].unschedulable
        request = await scenarios.take_snapshots(life.sim)
        scenarios.lose_quorum(life.sim)
        life.sim.wish(spec, annotations={SNAPSHOT_ANNOTATION: "now", RESTORE_ANNOTATION: request})
        await life.until(lambda r: r.ready and r.view.state.restore.request == request)
        assert life.voters() == ["m1", "m2", "m3"]
        await life.wish(with_names(adopted("m1", "m2", "w1")))
        assert (life.nodes(), life.voters()) == (["m1", "m2", "w1"], ["m1", "m2"])
        assert life.machine("w2").files.exists("/usr/bin/kubelet")
        assert not life.machine("m3").files.exists(MANIFESTS)

    live(cluster(*HOSTS), scenario)


@pytest.mark.parametrize(
    ("names", "fault", "said"),
    [
        (("m1",), lambda life: None, "w1: not reached: it is missing in spec.hosts"),
        (("m1", "w1", "w2"), lambda life: None, "the cluster has no Node w2"),
        (("m1", "w1"), lambda life: life.machine("m1").files.remove(f"{PKI}/ca.key"), "the authority is external"),
    ],
)
def test_a_refusal_touches_nothing(names, fault, said):
    async def scenario(life):
        await adopt(life, *names)
        fault(life)
        (problem,) = (await life.until(lambda r: r.blocked)).problems
        assert (problem.reason, life.work(), life.inventory()) == (Reason.ADOPTION_REFUSED, {}, [])
        assert said in problem.message

    live(cluster("m1", "w1"), scenario)


def test_a_conversion_drains_each_host_once_and_leaves_an_ordinary_cluster():
    async def scenario(life):
        await adopt(life)
        await life.settled()
        watch = Watch(life)
        await life.wish(with_names(adopted(images=BUILT_IN)))
        watch.stop()
        assert (watch.most, watch.silent) == (1, 0)
        assert [steps.count("update") for steps in life.work().values()] == [1] * 5
        assert set(versions(life).values()) == {frozenset({"v1.35.2"})}
        assert "controlPlaneEndpoint: apiserver.cluster.local:6443" in life.kube.cluster_configuration
        await life.wish(with_names(adopted("m1", "m2", "m3", "w1", "w3", images=BUILT_IN)))
        assert life.clean("w2") == []
        life.sim.wish(life.sim.desired.spec, deleting=True)
        (problem,) = (await life.until(lambda r: r.view.deleting and r.problems)).problems
        assert "remove spec.adopt" in problem.remedy
        life.sim.wish(with_names(adopted("m1", "m2", "m3", "w1", "w3", images=BUILT_IN, adopt=None)), deleting=True)
        await life.until(lambda _: False)
        assert life.clean(*HOSTS, "w3") == []

    live(cluster(*HOSTS), scenario)


@pytest.mark.parametrize(
    ("more", "said"),
    [
        ({"images": [{"name": "kubernetes", "ref": "registry.example/kubernetes:v1.35.2"}]}, "is no built-in image"),
        ({"images": BUILT_IN, "env": {"criData": "/data"}}, "containerd would lose its data"),
        ({"images": BUILT_IN, "rollout": {"approval": "Manual"}}, "waits for its approval"),
    ],
)
def test_a_conversion_that_cannot_begin_touches_nothing(more, said):
    async def scenario(life):
        await adopt(life, "m1", "w1")
        await life.settled()
        before = files(life)
        life.sim.wish(with_names(adopted("m1", "w1", **more)))
        await life.until(lambda r: any(said in problem.message for problem in r.problems))
        await life.wish(with_names(adopted("m1", "w1")))
        assert files(life) == before

    live(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("convert", [False, True], ids=["adoption", "conversion"])
def test_a_crash_at_any_effect_ends_the_same(convert):
    def run(crash_at):
        async def scenario(sim):
            sim.start()
            await forget(sim)
            sim.wish(with_names(adopted("m1", "w1")))
            if convert:
                await sim.run_until(ready, PATIENCE)
                await sim.operators[-1].kill()
                sim.wish(with_names(adopted("m1", "w1", images=BUILT_IN)))
            await sim.run_until(ready, PATIENCE, crash_at)

        return scenarios.outcome_of(1, cluster("m1", "w1"), scenario, tested=1 + convert)

    _, runs = scenarios.crashes(run, scenarios.one_side())
    assert [str(run) for run in runs if run.problems] == []


def test_hosts_are_prepared_in_turn_and_a_reset_in_the_middle_of_the_conversion_spares_none():
    async def scenario(life):
        await adopt(life, "m1", "w1", "w2")
        await life.settled()
        preparing = set()
        life.each.append(lambda report: preparing.add(sum(action.job == "prepare-conversion" for action in report.running.values())))
        life.sim.wish(with_names(adopted("m1", "w1", "w2", images=BUILT_IN)))
        await life.until(lambda r: not r.view.hosts["m1"].foreign)
        assert preparing == {0, 1}
        life.sim.wish(with_names(adopted("m1", "w1", "w2", images=BUILT_IN, adopt=None)), deleting=True)
        await life.until(lambda _: False)
        assert life.clean("m1") == []
        for machine in map(life.machine, ("w1", "w2")):
            assert machine.leftovers() == ("kubelet.service", "containerd.service"), "only what the former tool has installed stays"
            machine.units.table.clear()

    live(cluster("m1", "w1", "w2"), scenario)
