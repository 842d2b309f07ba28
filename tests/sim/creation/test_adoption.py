"""A cluster that another tool has made: adopted, looked after, given back, or converted."""

from dataclasses import replace

import pytest

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.host.forecast import DROP_INS
from sealcluster.render.htpasswd import htpasswd
from sealcluster.rules.registry.registry_access import registry_warnings
from sim.etcd.common import command_in
from sim.simulate import cluster, rows, simulate
from sim.updates.common import Watch, images, push, versions
from simulator import scenarios
from simulator.fake_management import FakeManagement
from simulator.model import data_disks, foreign
from simulator.model.machine import MANIFESTS
from simulator.scenarios import PATIENCE, ready
from simulator.specs import NETWORKS

HOSTS = ("m1", "m2", "m3", "w1", "w2")
BUILT_IN = [{"name": "kubernetes", "ref": "kubernetes:v1.35.2"}]


def adopted(*names, **more):
    made = cluster(*(names or HOSTS))
    return SealClusterSpec.model_validate({**made.dump(), "adopt": True, "images": [], "network": NETWORKS, **more})


async def forget(sim):
    """Leaves a running cluster of which SealCluster knows nothing."""
    await sim.until(ready, PATIENCE)
    await sim.operators[-1].kill()
    foreign.disown(sim.model, sim.state_id())
    sim.management = FakeManagement(sim.name)


async def adopt(sim, *names, **more):
    await forget(sim)
    spec = adopted(*names, **more)
    sim.submit(with_names(spec))
    sim.work()
    sim.start()


def with_names(spec):
    names = ["10.103.97.2", "127.0.0.1", "apiserver.cluster.local"]
    return SealClusterSpec.model_validate({**spec.dump(), "certificates": {"extraSANs": names}})


def files(sim):
    return {name: dict(machine.files.entries) for name, machine in sim.model.machines.items()}


def test_a_missing_mount_of_an_adopted_host_is_named_with_no_file_written_there():
    async def scenario(sim):
        await adopt(sim, "m1", "w1")
        machine, before = sim.machine("w1"), files(sim)
        machine.mounts[data_disks.RUNTIME] = None
        await sim.settled()
        assert files(sim) == before
        data_disks.boot_without(sim.model, machine, data_disks.RUNTIME)
        await sim.until(lambda report: any("missing in /var/lib/containerd" in each.message for each in report.problems), 120)
        data_disks.mount_and_reboot(sim.model, machine, data_disks.RUNTIME)
        await sim.until(ready, 600)

    simulate(cluster("m1", "w1"), scenario)


def test_an_adoption_changes_nothing_and_can_be_undone():
    async def scenario(sim):
        await adopt(sim)
        before = files(sim)
        await sim.settled()
        assert {step for steps in sim.work().values() for step in steps} <= {"claim", "kubeadm-join", "etcd-snapshot", "fence"}
        assert sim.machine("m1").snapshots
        assert files(sim) == before
        sim.submit(sim.desired.spec, deleting=True)
        await sim.until(lambda _: False)
        assert (files(sim), sim.nodes()) == (before, list(HOSTS))
        assert not any(machine.owner for machine in sim.model.machines.values())
        sim.submit(sim.desired.spec)

    simulate(cluster(*HOSTS), scenario)


def test_maintenance_restore_and_removal_work_without_images():
    async def scenario(sim):
        await adopt(sim)
        await sim.settled()
        spec = sim.desired.spec
        aside = [{**row, "maintenance": row["name"] == "w1"} for row in rows(*HOSTS)]
        await sim.apply(with_names(adopted(hosts=aside)))
        assert sim.kube.nodes["w1"].unschedulable
        await sim.apply(spec)
        assert not sim.kube.nodes["w1"].unschedulable
        request = await scenarios.take_snapshots(sim)
        scenarios.lose_quorum(sim)
        sim.submit(spec, annotations={SNAPSHOT_ANNOTATION: "now", RESTORE_ANNOTATION: request})
        await sim.until(lambda r: r.ready and r.view.state.restore.request == request)
        assert sim.voters() == ["m1", "m2", "m3"]
        await sim.apply(with_names(adopted("m1", "m2", "w1")))
        assert (sim.nodes(), sim.voters()) == (["m1", "m2", "w1"], ["m1", "m2"])
        assert sim.machine("w2").files.exists("/usr/bin/kubelet")
        assert not sim.machine("m3").files.exists(MANIFESTS)

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize(
    ("names", "fault", "said"),
    [
        (("m1",), lambda sim: None, "w1: not reached: it is missing in spec.hosts"),
        (("m1", "w1", "w2"), lambda sim: None, "the cluster has no Node w2"),
    ],
)
def test_a_refusal_touches_nothing(names, fault, said):
    async def scenario(sim):
        await adopt(sim, *names)
        fault(sim)
        (problem,) = (await sim.until(lambda r: r.blocked)).problems
        assert (problem.reason, sim.work(), sim.inventory()) == (Reason.ADOPTION_REFUSED, {}, [])
        assert said in problem.message

    simulate(cluster("m1", "w1"), scenario)


def test_a_conversion_drains_each_host_once_and_leaves_an_ordinary_cluster():
    async def scenario(sim):
        await adopt(sim)
        await sim.settled()
        watch = Watch(sim)
        await sim.apply(with_names(adopted(images=BUILT_IN)))
        watch.stop()
        assert (watch.most, watch.silent) == (1, 0)
        assert [steps.count("update") for steps in sim.work().values()] == [1] * 5
        assert set(versions(sim).values()) == {frozenset({"v1.35.2"})}
        assert "controlPlaneEndpoint: apiserver.cluster.local:6443" in sim.kube.cluster_configuration
        await sim.apply(with_names(adopted("m1", "m2", "m3", "w1", "w3", images=BUILT_IN)))
        assert sim.clean("w2") == []
        sim.submit(sim.desired.spec, deleting=True)
        (problem,) = (await sim.until(lambda r: r.view.deleting and r.problems)).problems
        assert "remove spec.adopt" in problem.remedy
        sim.submit(with_names(adopted("m1", "m2", "m3", "w1", "w3", images=BUILT_IN, adopt=None)), deleting=True)
        await sim.until(lambda _: False)
        assert sim.clean(*HOSTS, "w3") == []

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize(
    ("more", "said"),
    [
        ({"images": [{"name": "kubernetes", "ref": "registry.example/kubernetes:v1.35.2"}]}, "is no built-in image"),
        ({"images": BUILT_IN, "rollout": {"approval": "Manual"}}, "waits for its approval"),
    ],
)
def test_a_conversion_that_cannot_begin_touches_nothing(more, said):
    async def scenario(sim):
        await adopt(sim, "m1", "w1")
        await sim.settled()
        before = files(sim)
        sim.submit(with_names(adopted("m1", "w1", **more)))
        await sim.until(lambda r: any(said in problem.message for problem in r.problems))
        await sim.apply(with_names(adopted("m1", "w1")))
        assert files(sim) == before

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("convert", [False, True], ids=["adoption", "conversion"])
def test_a_crash_at_any_effect_ends_the_same(convert):
    def run(crash_at):
        async def scenario(sim):
            sim.start()
            await forget(sim)
            sim.submit(with_names(adopted("m1", "w1")))
            if convert:
                await sim.run_until(ready, PATIENCE)
                await sim.operators[-1].kill()
                sim.submit(with_names(adopted("m1", "w1", images=BUILT_IN)))
            await sim.run_until(ready, PATIENCE, crash_at)

        return scenarios.outcome_of(1, cluster("m1", "w1"), scenario, tested=1 + convert)

    _, runs = scenarios.crashes(run, scenarios.one_side())
    assert [str(run) for run in runs if run.problems] == []


def test_hosts_are_prepared_in_turn_and_a_reset_in_the_middle_of_the_conversion_spares_none():
    async def scenario(sim):
        await adopt(sim, "m1", "w1", "w2")
        await sim.settled()
        preparing = set()
        sim.each.append(lambda report: preparing.add(sum(action.job == "prepare-conversion" for action in report.running.values())))
        sim.submit(with_names(adopted("m1", "w1", "w2", images=BUILT_IN)))
        await sim.until(lambda r: not r.view.hosts["m1"].foreign)
        assert preparing == {0, 1}
        sim.submit(with_names(adopted("m1", "w1", "w2", images=BUILT_IN, adopt=None)), deleting=True)
        await sim.until(lambda _: False)
        assert sim.clean("m1") == []
        for machine in map(sim.machine, ("w1", "w2")):
            assert machine.leftovers() == ("kubelet.service", "containerd.service"), "only what the former tool has installed stays"
            machine.units.table.clear()

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_records_from_before_a_conversion_do_not_mistake_our_registry_for_another_program():
    async def scenario(sim):
        await adopt(sim, "m1")
        await sim.settled()
        before, spec = sim.management.state, with_names(adopted("m1", images=BUILT_IN))
        sim.submit(spec)
        await sim.until(lambda r: r.view.hosts["m1"].done("registry-tree"))
        await sim.operators[-1].kill()
        sim.management.state = before
        sim.management.version += 1
        sim.start()
        report = await sim.until(lambda r: r.blocked or r.ready)
        await sim.apply(spec, 900, annotations=command_in(report.assessment.blocked.message) if report.blocked else {})

    simulate(cluster("m1"), scenario)


def give_a_drop_in(machine):
    machine.former_files[f"{DROP_INS}gpu.toml"] = '[plugins."io.containerd.grpc.v1.cri"]\nenable_cdi = true\n'


def make_read_only(machine):
    machine.hardware = replace(machine.hardware, read_only=frozenset({"/usr/bin"}))


@pytest.mark.parametrize(("change", "said"), [(give_a_drop_in, "drop-ins/gpu.toml"), (make_read_only, "cannot write to /usr/bin")])
@pytest.mark.sampled
def test_what_would_fail_on_a_host_stops_the_conversion_before_it_begins(change, said):
    async def scenario(sim):
        push(sim, "v1.29.4")
        await adopt(sim, "m1")
        await sim.settled()
        change(sim.machine("m1"))
        sim.submit(with_names(adopted("m1", images=[{"name": "kubernetes", "ref": "kubernetes:v1.29.4"}])))
        report = await sim.until(lambda r: r.blocked)
        assert said in report.problems[0].message
        assert not report.view.state.converted
        await sim.apply(with_names(adopted("m1")))

    simulate(cluster("m1", images=images("v1.29.4")), scenario)


def test_a_control_plane_host_is_replaced_after_the_conversion_and_not_with_it():
    async def scenario(sim):
        await adopt(sim, "m1", "m2")
        await sim.settled()
        sim.submit(with_names(adopted("m1", "m3", images=BUILT_IN)))
        (problem,) = (await sim.until(lambda r: r.blocked)).problems
        assert "put m2 back into spec.hosts" in problem.remedy
        sim.submit(with_names(adopted("m1", "m2", "m3", images=BUILT_IN)))
        sim.kube.serving_bootstrap = True  # in a cluster that came with it, its owner approves the CSRs
        await sim.until(lambda r: "kubectl certificate approve" in r.view.network.kubelet_fault)
        sim.kube.serving["m3"] = sim.kube.nodes["m3"].addresses
        await sim.settled()
        await sim.apply(with_names(adopted("m1", "m3", images=BUILT_IN)))
        assert sim.voters() == ["m1", "m3"]

    simulate(cluster("m1", "m2"), scenario)


def test_the_login_of_sealos_stays_and_is_named_until_it_is_deleted():
    async def scenario(sim):
        await adopt(sim, "m1")
        await sim.settled()
        registry, theirs = sim.machine("m1").registry, htpasswd("admin", "passw0rd")
        registry.htpasswd = theirs
        await sim.apply(with_names(adopted("m1", images=[{**BUILT_IN[0], "recipe": 5}])))
        assert registry.admits("admin", "passw0rd")
        assert "registry_htpasswd on m1" in "".join(registry_warnings(sim.last.view))
        registry.htpasswd = registry.htpasswd.replace(theirs, "")
        await sim.until(lambda r: not list(registry_warnings(r.view)), 600)

    simulate(cluster("m1"), scenario)
