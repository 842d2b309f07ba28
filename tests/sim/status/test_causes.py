"""A message keeps its cause: it names the host that is awaited, and offers only what would help now."""

import asyncio

import pytest

from sealcluster.api import ConditionType, Reason, SealClusterStatus
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.kube.drain import evict_round
from sealcluster.status.builder import status_of
from sim.hosts.test_reinstalled import confirm, offered
from sim.network.test_pod_network import alarm, images, pods
from sim.simulate import cluster, job_runs, rows, simulate
from sim.updates.test_host_scripts import cluster as with_scripts
from sim.updates.test_host_scripts import script
from simulator import specs
from simulator.model.machine import Machine
from simulator.model.shutdowns import order_reboot
from simulator.model.sickness import SICKNESSES
from simulator.model.workload import ModelWorkload
from unit.kube.test_drain import STUCK, api_with

SLOW = [{"name": "slow", "script": "sleep 100"}]


def stalled(report):
    return report.conditions[ConditionType.STALLED].message


def states(report):
    return {host.name: str(host.state) for host in status_of(report, SealClusterStatus()).hosts}


@pytest.mark.parametrize("dead", ["m1", pytest.param("m2", marks=pytest.mark.thorough)])
def test_the_others_create_the_cluster_if_a_host_dies_before_anything_is_installed(dead):
    async def scenario(sim):
        await job_runs(sim, dead, "host-script:slow")
        sim.model.power_off(sim.machine(dead))
        await sim.until(lambda report: len(report.view.cluster.nodes) == 2, 1500)
        sim.model.power_on(sim.machine(dead))
        await sim.settled()

    simulate(cluster("m1", "m2", "m3", hostScripts=SLOW), scenario)


def test_a_creation_that_waits_for_the_host_of_its_init_says_how_to_go_on():
    async def scenario(sim):
        await job_runs(sim, "m1", INIT_JOB)
        sim.model.power_off(sim.machine("m1"))
        await asyncio.sleep(200)
        assert not sim.last.blocked
        report = await sim.until(lambda report: report.blocked, 600)
        assert "kubeadm init has begun on m1" in stalled(report)
        lost = stalled(report).partition("acknowledge-lost=")[2].split()[0]
        await sim.apply(cluster("m2", "m3"), annotations={"sealcluster.io/acknowledge-lost": lost})

    simulate(cluster("m1", "m2", "m3"), scenario)


@pytest.mark.thorough
def test_a_creation_that_waits_for_its_only_registry_host_says_how_to_go_on():
    async def scenario(sim):
        await job_runs(sim, "w1", "host-script:slow")
        sim.model.power_off(sim.machine("w1"))
        report = await sim.until(lambda report: report.blocked, 1200)
        assert "move the role registry" in stalled(report)
        sim.submit(cluster("m1", "w1", roles={"m1": ["control-plane", "registry"]}, hostScripts=SLOW))
        await sim.until(lambda report: report.view.initialized, 900)

    simulate(cluster("m1", "w1", roles={"w1": ["worker", "registry"]}, hostScripts=SLOW), scenario)


def test_a_creation_waits_for_its_registry_host_while_that_may_still_be_booting():
    async def scenario(sim):
        sim.model.power_off(sim.machine("w1"))
        await asyncio.sleep(200)
        sim.model.power_on(sim.machine("w1"))
        await sim.settled()
        assert not any(report.blocked for report in sim.operators[-1].reports)

    simulate(cluster("m1", "w1", roles={"w1": ["worker", "registry"]}), scenario)


def test_a_drain_that_a_terminating_pod_holds_names_that_pod(monkeypatch):
    async def evict_pods(_, node, **options):
        left, _ = await evict_round(api_with(STUCK), node, **options)
        return left, ""

    async def scenario(sim):
        await sim.settled()
        monkeypatch.setattr(ModelWorkload, "evict_pods", evict_pods)
        sim.submit(cluster("m1"))
        report = await sim.until(lambda report: report.blocked, 900)
        assert "pod n/stuck is still terminating" in stalled(report)

    simulate(cluster("m1", "w1"), scenario)


def test_a_new_machine_under_an_old_name_gets_the_command_once_the_former_one_is_off():
    async def scenario(sim):
        await sim.settled()
        sim.model.add(Machine("fresh", "10.0.0.99"))
        m1, w1 = rows("m1", "w1")
        sim.submit(specs.spec(hosts=[m1, w1 | {"address": "10.0.0.99"}]))
        await asyncio.sleep(600)
        assert not offered(sim.last)
        assert "the kubelet of the former w1 still reports" in stalled(sim.last)
        sim.model.power_off(sim.machine("w1"))
        confirm(sim, offered(await sim.until(offered, 200)))
        await sim.settled(600)

    simulate(cluster("m1", "w1"), scenario)


def test_a_host_that_is_cut_off_by_a_vpn_inside_the_pod_network_is_named_with_that_address():
    async def scenario(sim):
        await sim.settled()
        sim.model.network.put("10.75.102.103", sim.machine("w2"))
        pods(sim).closed_tunnels.add("w2")
        assert (await alarm(sim)).startswith("w2 has the address 10.75.102.103, which overlaps spec.network.podSubnet")
        pods(sim).closed_tunnels.clear()
        await sim.settled()
        pods(sim).closed_tunnels.add("w1")
        await alarm(sim)
        await asyncio.sleep(60)
        assert sim.last.view.network.fault == "w1 reaches no pod on other hosts: is 8472/udp open?", "that address does no harm"

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)


@pytest.mark.parametrize("rebooted", ["w1", "w2"])
def test_a_scheduled_reboot_that_an_update_awaits_is_neither_a_stall_nor_an_unreachable_host(rebooted):
    async def scenario(sim):
        await sim.settled()
        order_reboot(sim.model, sim.machine(rebooted), 1800)
        problems = []
        sim.each.append(lambda report: problems.extend(report.problems))
        await asyncio.sleep(100)
        await sim.apply(with_scripts(script("tune"), hosts="m1 w1 w2", gpus="w1"))
        assert sim.machine(rebooted).boots == 2
        assert {each.message for each in problems} == set()

    simulate(with_scripts(hosts="m1 w1 w2", gpus="w1"), scenario)


def test_a_host_that_does_not_return_from_its_reboot_is_named_and_then_unreachable():
    async def scenario(sim):
        await sim.settled()
        sim.submit(with_scripts(script("kernel", "touch /run/sealcluster-reboot"), hosts="m1 w1 w2", gpus="w1"))
        sim.model.reboot = sim.model.power_off
        await sim.until(lambda report: report.view.hosts["w1"].error is not None and not report.running)
        await asyncio.sleep(700)
        assert sim.last.problems == ()
        assert "waiting for w1 to answer" in sim.last.conditions[ConditionType.READY].message
        await asyncio.sleep(300)
        assert [each.reason for each in sim.last.problems] == [Reason.HOST_UNREACHABLE]

    simulate(with_scripts(hosts="m1 w1 w2", gpus="w1"), scenario)


def test_a_removal_that_waits_for_a_broken_replacement_blames_that_host_and_names_its_cause():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w2", images=images()))
        pods(sim).installs_config_last, pods(sim).crashing_agents["w2"] = True, "Failed to find any valid interface"
        await asyncio.sleep(1200)
        assert states(sim.last) == {"m1": "Ready", "w1": "Leaving", "w2": "Failed"}
        assert "valid interface" in stalled(sim.last)
        assert "take w2 out of spec.hosts" in stalled(sim.last)
        await sim.apply(cluster("m1", "w1", images=images()))

    simulate(cluster("m1", "w1", images=images()), scenario)


@pytest.mark.thorough
def test_a_removal_that_waits_for_a_replacement_without_pods_quotes_the_cni_plugin():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w2"))
        await job_runs(sim, "w2", JOIN_JOB)
        SICKNESSES["wrong-bridge"].befall(sim.machine("w2"), sim.model.now())
        await asyncio.sleep(1500)
        assert states(sim.last)["w1"] == "Leaving"
        assert "cni0" in stalled(sim.last)
        await sim.apply(cluster("m1", "w1"))

    simulate(cluster("m1", "w1"), scenario)
