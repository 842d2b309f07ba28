"""A reboot or a rebuild that nobody has asked for must earn its risk, and one that was futile stops all others."""

import asyncio

import pytest

from sampling import rotating
from sealcluster.api import REPAIR_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.status.warnings import warnings
from sim.etcd.common import annotate
from sim.hosts.test_repairs import REBUILDING, repairs, sicken, stalled
from sim.simulate import cluster, job_runs, simulate
from simulator.model.sickness import SICKNESSES
from simulator.model.user_pods import App, UserPods

SPEC = cluster("m1", "w1", "w2", "w3", **REBUILDING)
MEMBERS = cluster("m1", "m2", "m3", **REBUILDING)
BRIDGE = SICKNESSES["wrong-bridge"]


def interrupted(sim):
    return sorted(host for host, steps in repairs(sim).items() if set(steps) != {"restart"})


def halts(sim):
    return [text for text in warnings(sim.last.view) if text.startswith("automatic reboots and rebuilds are stopped")]


def with_pod(sim, app):
    sim.workloads.user_pods = UserPods(sim.model, sim.kube)
    sim.workloads.user_pods.add(app, "w1")
    return sim.workloads.user_pods


@pytest.mark.parametrize("name", ["damaged-checkpoint", "wrong-bridge"])
def test_the_only_api_server_keeps_serving(name):
    async def scenario(sim):
        await sim.settled()
        sicken(sim, name, "m1")
        assert SICKNESSES[name].words in await stalled(sim)
        await asyncio.sleep(300)
        assert sim.last.view.cluster.reachable
        assert interrupted(sim) == []

    simulate(cluster("m1", "w1", **REBUILDING), scenario)


@pytest.mark.parametrize(("name", "pause"), [("unknown-flag", 30), ("unknown-flag", 0), ("wrong-bridge", 300), ("damaged-database", 300)])
def test_fixing_one_of_two_hosts_gets_the_other_no_reboot(name, pause):
    async def scenario(sim):
        await sim.settled()
        sicken(sim, name, "w1", "w2")
        await asyncio.sleep(600)
        assert halts(sim)
        for host in ("w1", "w2"):
            sim.machine(host).units.cure(SICKNESSES[name].cure, sim.model.now())
            await asyncio.sleep(pause)
        await sim.settled(300)
        assert interrupted(sim) == []
        assert halts(sim) == []

    simulate(SPEC, scenario)


@pytest.mark.parametrize(("part", "words"), [("containerd", ""), ("network", BRIDGE.words)])
def test_a_fault_that_moves_from_host_to_host_costs_one_reboot(part, words):
    async def scenario(sim):
        await sim.settled()
        for host in ("w1", "w2", "w3"):
            sim.machine(host).units.sicken(part, words, "reboot", sim.model.now())
            await asyncio.sleep(600)
            sim.machine(host).units.cure("reboot", sim.model.now())
        assert interrupted(sim) == ["w1"]

    simulate(SPEC, scenario)


def test_a_futile_reboot_stops_all_others_until_a_person_ends_that():
    async def scenario(sim):
        await sim.settled()
        sim.machine("w1").units.sicken("network", BRIDGE.words, "person", sim.model.now())
        await stalled(sim)
        await asyncio.sleep(30)
        assert repairs(sim) == {"w1": ["restart", "reboot"]}
        assert sim.kube.nodes["w1"].unschedulable, "no pod has started there since the reboot"
        sim.machine("w1").units.cure("person", sim.model.now())
        await sim.operators[-1].kill()
        sim.start()
        await sim.settled(300)
        assert f"{REPAIR_ANNOTATION}=w1" in halts(sim)[0]
        sicken(sim, "damaged-checkpoint", "w2")
        assert "because w1 was interrupted in vain" in await stalled(sim)
        assert repairs(sim) == {"w2": ["restart"]}
        await sim.apply(SPEC, 900, annotations={REPAIR_ANNOTATION: "w1"})
        assert repairs(sim) == {"w2": ["rebuild"]}
        assert halts(sim) == []

    simulate(SPEC, scenario)


def test_a_call_for_a_person_ends_with_its_cause():
    async def scenario(sim):
        await sim.settled()
        sim.machine("w1").hardware.read_only = frozenset({"/var/lib/kubelet"})
        await sim.until(lambda _report: halts(sim), 300)
        sim.machine("w1").hardware.read_only = frozenset()
        await sim.settled(300)
        assert halts(sim) == []

    simulate(SPEC, scenario)


@pytest.mark.parametrize("annotations", [{}, {REPAIR_ANNOTATION: "m2"}])
@pytest.mark.parametrize("missing", [{"curl"}, set()])
def test_a_member_that_cannot_be_asked_counts_for_the_quorum(missing, annotations):
    async def scenario(sim):
        await sim.settled()
        sim.machine("m2").hardware.tools_missing = frozenset(missing)
        hosts = tuple(host.model_copy(update={"maintenance": host.name == "m3"}) for host in MEMBERS.hosts)
        await sim.apply(MEMBERS.model_copy(update={"hosts": hosts}))
        sim.model.power_off(sim.machine("m3"))
        sicken(sim, "damaged-database", "m2")
        annotate(sim, annotations)
        await asyncio.sleep(400)
        assert repairs(sim) == {"m2": ["restart"]}
        assert sim.kube.etcd.quorum()

    simulate(MEMBERS, scenario)


@pytest.mark.parametrize("host", ["m1", "m2"])
def test_one_of_three_members_is_rebuilt_although_it_cannot_be_asked(host):
    async def scenario(sim):
        await sim.settled()
        sim.machine(host).hardware.tools_missing = frozenset({"curl"})
        sicken(sim, "damaged-database", host)
        await job_runs(sim, host, "repair-rebuild")
        await sim.settled(900)
        assert repairs(sim) == {host: ["restart", "rebuild"]}

    simulate(MEMBERS, scenario)


DOUBTS = {
    "that would not end its other fault": lambda sim: sicken(sim, "unknown-flag", "w1"),
    "no registry": lambda sim: sim.model.network.closed_ports.add(sim.machine("m1").registry.port),
    "a process blocks its shutdown": lambda sim: setattr(sim.machine("w1"), "installing", True),
    "it was adopted": lambda sim: setattr(sim.machine("w1"), "adopted", True),
}


@pytest.mark.parametrize("doubt", DOUBTS)
def test_a_host_that_might_not_come_back_is_left_to_a_person(doubt):
    async def scenario(sim):
        await sim.settled()
        DOUBTS[doubt](sim)
        sicken(sim, "damaged-database", "w1")
        assert f"it gets no rebuild, because {doubt}" in await stalled(sim)
        assert interrupted(sim) == []

    simulate(SPEC, scenario)


@pytest.mark.parametrize("boots", [True, False])
def test_a_clock_that_is_years_behind_is_named_and_costs_no_image(boots):
    async def scenario(sim):
        await sim.settled()
        if boots:
            sim.model.power_off(sim.machine("w1"))
        sim.machine("w1").skew = -8 * 365 * 86400
        sim.model.power_on(sim.machine("w1"))
        await asyncio.sleep(900)
        assert "w1: its clock" in sim.last.conditions[C.READY].message
        assert interrupted(sim) == []

    simulate(SPEC, scenario)


@pytest.mark.parametrize("is_cordoned", [False, True])
@pytest.mark.sampled
def test_pods_move_before_the_reboot_and_only_our_own_cordon_ends(is_cordoned):
    async def scenario(sim):
        await sim.settled()
        users = with_pod(sim, App("web"))
        sim.kube.nodes["w1"].unschedulable = is_cordoned
        sicken(sim, "wrong-bridge", "w1")
        await job_runs(sim, "w1", "repair-reboot")
        assert [pod.node for pod in users.pods] == ["w2"]
        assert sim.kube.nodes["w1"].unschedulable
        await sim.settled(900)
        assert sim.kube.nodes["w1"].unschedulable == is_cordoned

    simulate(SPEC, scenario)


STUCK = [App("bare", owner=""), App("local", volume_on="w1"), App("pinned", selects="w1"), App("imported", imported_image="own:1")]


@pytest.mark.parametrize("app", STUCK, ids=lambda app: app.name)
def test_a_pod_without_another_place_stops_only_on_request_and_is_never_evicted(app):
    async def scenario(sim):
        await sim.settled()
        users = with_pod(sim, app)
        (pod,) = users.pods
        sicken(sim, "wrong-bridge", "w1")
        assert f"it gets no reboot, because pod default/{pod.name}" in await stalled(sim)
        assert not sim.kube.nodes["w1"].unschedulable
        assert interrupted(sim) == []
        await sim.apply(SPEC, 900, annotations={REPAIR_ANNOTATION: "w1"})
        assert users.runs(pod)

    simulate(SPEC, scenario)


@pytest.mark.sampled
def test_a_pdb_that_refuses_only_during_the_drain_prevents_the_reboot_and_the_cordon_ends():
    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["w1"].pods = 1 << 20
        sicken(sim, "wrong-bridge", "w1")
        await sim.until(lambda report: report.view.hosts["w1"].treatment.cordoned, 600)
        sim.kube.blocked_evictions["w1"] = "pod default/db-1: the PDB db needs 1 healthy pod"
        assert "a refused eviction holds its reboot: pod default/db-1" in await stalled(sim)
        await asyncio.sleep(30)
        assert not sim.kube.nodes["w1"].unschedulable
        assert interrupted(sim) == []
        assert halts(sim)

    simulate(SPEC, scenario)


@pytest.mark.parametrize("effect", rotating(range(4, 14)))
def test_an_operator_that_dies_around_the_drain_leaves_no_cordon(effect):
    async def scenario(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        sicken(sim, "wrong-bridge", "w1")
        await sim.run_until(lambda report: report.ready and not sim.machine("w1").units.cures, 2400, effect, "after")
        assert len(sim.operators) == 3
        assert repairs(sim) == {"w1": ["restart", "reboot"]}
        assert not sim.kube.nodes["w1"].unschedulable

    simulate(SPEC, scenario)
