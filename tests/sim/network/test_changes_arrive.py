"""Ready means that changes arrive: hosts follow Services, API servers reach kubelets, and new pods of CoreDNS run."""

import asyncio

import pytest

from sealcluster.api import ConditionType, Reason
from sealcluster.api.remedies import ManagedBy
from sealcluster.engine.engine import Engine
from sealcluster.status.warnings import warnings
from sim.creation.test_adoption import adopt
from sim.network.test_pod_network import alarm, condition, images, pods
from sim.simulate import cluster, simulate
from simulator.model.images import NEWER

FIVE_MINUTES = 300
STALE = "w1: kube-proxy does not follow changes of Services"


def spec(**more):
    return cluster("m1", "w1", "w2", **{"images": images(), "hostRepair": {"rebuild": True}, **more})


async def with_canary(sim):
    await sim.settled()
    await sim.until(lambda _report: len(sim.kube.canary_history) >= 2, FIVE_MINUTES)
    sim.work()


def lose_api(sim):
    sim.machine("w1").units.sicken("kube-proxy", "stale", "restart", sim.model.now())


def says(report, words):
    return not report.ready and words in report.conditions[ConditionType.READY].message


def repairs(sim):
    return [(name, step) for name, steps in sim.work().items() for step in steps if step.startswith("repair")]


async def stays_ready(sim, seconds=FIVE_MINUTES):
    reports = []
    sim.each.append(reports.append)
    await asyncio.sleep(seconds)
    sim.each.pop()
    assert reports
    assert [report.conditions[ConditionType.READY].message for report in reports if not report.ready] == []


async def status(sim):
    return await Engine(sim.desired, sim.operators[-1].engine._ports, holder="status", listener=lambda _report: None).plan()


def test_a_kube_proxy_that_has_lost_the_api_is_named_and_restarted():
    async def scenario(sim):
        lose_api(sim)
        await sim.until(lambda report: says(report, STALE), FIVE_MINUTES)
        assert says(await status(sim), STALE)
        await sim.settled(FIVE_MINUTES)
        assert pods(sim).follows_services(sim.machine("w1"))
        assert repairs(sim) == [("w1", "repair-restart")]

    simulate(spec(), scenario, prepare=with_canary)


def test_a_fault_of_every_kube_proxy_is_quoted_and_no_repair_is_offered():
    async def scenario(sim):
        for machine in sim.model.machines.values():
            machine.units.sicken("kube-proxy", "services is forbidden", "person", sim.model.now())
        report = await sim.until(lambda report: report.blocked, 2 * FIVE_MINUTES)
        assert says(report, "Services: services is forbidden; 3 hosts fail together")
        assert not any("repair" in problem.remedy for problem in report.problems)

    simulate(spec(), scenario, prepare=with_canary)


def test_a_hung_registry_is_named_and_restarted():
    async def scenario(sim):
        sim.machine("m1").units.sicken("registry", "", "restart", sim.model.now())
        await sim.until(lambda report: says(report, "m1: registry.service runs but does not answer"), 120)
        await sim.settled(FIVE_MINUTES)
        assert repairs(sim) == [("m1", "repair-restart")]

    simulate(spec(), scenario, prepare=with_canary)


def test_if_its_restart_does_not_help_a_person_is_called_and_nothing_reboots():
    async def scenario(sim):
        sim.machine("w1").units.sicken("kube-proxy", "stale", "reboot", sim.model.now())
        report = await sim.until(lambda report: report.conditions[ConditionType.STALLED].reason is Reason.HOST_NEEDS_REPAIR, 900)
        assert says(report, STALE)
        await asyncio.sleep(600)
        assert repairs(sim) == [("w1", "repair-restart")]

    simulate(spec(), scenario, prepare=with_canary)


def test_slow_hosts_a_second_observer_and_a_deleted_canary_cause_no_alarm():
    async def scenario(sim):
        pods(sim).slow_proxies["w1"], pods(sim).slow_kubelets["w2"] = 50, 25
        before = len(sim.kube.canary_history)
        await stays_ready(sim)
        assert 4 <= len(sim.kube.canary_history) - before <= 6
        for _ in range(3):
            assert (await status(sim)).ready
        sim.kube.canary_history.append((sim.model.now(), ()))
        await stays_ready(sim)
        assert len(sim.kube.canary_ports(sim.model.now())) == 2

    simulate(spec(), scenario, prepare=with_canary)


@pytest.mark.parametrize(("fields", "more"), [({"paused": True}, {}), ({}, {"managed_by": ManagedBy.COMMAND_LINE})])
@pytest.mark.sampled
def test_neither_a_paused_operator_nor_a_command_writes_the_canary(fields, more):
    async def scenario(sim):
        await sim.apply(spec(**fields), **more)
        before = list(sim.kube.canary_history)
        await stays_ready(sim)
        assert (await status(sim)).ready
        assert sim.kube.canary_history == before

    simulate(spec(), scenario, prepare=with_canary)


def test_a_policy_that_refuses_the_canary_causes_only_a_warning():
    async def scenario(sim):
        sim.kube.service_refusal = "denied by no-services"
        await stays_ready(sim)
        assert "denied by no-services" in str(list(warnings(sim.last.view)))
        sim.kube.service_refusal = ""
        await sim.until(lambda report: not report.view.network.canary_obstacle, 700)

    simulate(spec(), scenario, prepare=with_canary)


@pytest.mark.sampled
def test_checks_that_are_turned_off_find_nothing_and_leave_no_service():
    async def scenario(sim):
        sim.kube.pod_refusal = "a webhook fails for this pod"
        pods(sim).closed_kubelets.add("w2")
        await sim.until(lambda report: report.view.cluster.pod_refusal and report.view.network.kubelet_fault, FIVE_MINUTES)
        await sim.apply(spec(healthChecks={"admission": False, "services": False, "kubelets": False}), 120)
        await stays_ready(sim, 150)
        assert sim.kube.canary_ports(sim.model.now()) == ()
        assert sim.work() == {}

    simulate(spec(), scenario, prepare=with_canary)


@pytest.mark.parametrize("host", ["w1", "m1"])
def test_a_closed_port_of_a_kubelet_is_named_and_holds_no_upgrade_back(host):
    async def scenario(sim):
        pods(sim).closed_kubelets.add(host)
        cause = f"the API server on m1 does not reach the kubelet of {host}: error trying to reach service"
        assert cause in await alarm(sim, FIVE_MINUTES)
        assert says(await status(sim), cause)
        await sim.operators[-1].kill()
        sim.start()
        assert cause in condition(await sim.until(lambda _report: True)).message
        sim.submit(spec(images=images(kubernetes=NEWER)))
        await sim.until(lambda _report: {node.version for node in sim.kube.nodes.values()} == {"v1.35.2"}, 1800)
        pods(sim).closed_kubelets.clear()
        await sim.settled()
        assert repairs(sim) == []

    simulate(spec(), scenario, prepare=with_canary)


def test_a_typo_in_the_corefile_is_named_with_the_error_of_coredns():
    async def scenario(sim):
        pods(sim).dns_crash = "Corefile:3 - Error during parsing: Unknown directive 'erors'"
        assert (await alarm(sim)).startswith(f"the pod kube-system/coredns-m1 on m1 keeps crashing (exit code 1): {pods(sim).dns_crash}")
        assert sim.last.conditions[ConditionType.READY].reason is Reason.NETWORK_UNHEALTHY
        assert Reason.NODES_NOT_READY not in {condition.reason for condition in sim.last.conditions.values()}
        await asyncio.sleep(FIVE_MINUTES)
        pods(sim).dns_crash = ""
        await sim.settled(60)
        assert repairs(sim) == []

    simulate(spec(), scenario, prepare=with_canary)


def test_an_adopted_cluster_gets_no_canary():
    async def scenario(sim):
        await adopt(sim, "m1", "w1")
        writes = sim.model.control_planes.of(sim.machine("m1")).canary_history
        writes.clear()  # an operator has played the other tool
        await sim.settled()
        await stays_ready(sim)
        assert writes == []

    simulate(cluster("m1", "w1"), scenario)


def test_a_cluster_whose_pod_network_replaces_kube_proxy_gets_no_canary():
    async def scenario(sim):
        await sim.settled()
        sim.kube.deleted_addons.add("kube-proxy")
        await stays_ready(sim)
        assert sim.kube.canary_ports(sim.model.now()) == ()

    simulate(cluster("m1", "w1", kubeadm={"init": {"skipPhases": ["addon/kube-proxy"]}}), scenario)
