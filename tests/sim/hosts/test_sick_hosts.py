"""A cluster in which no pod can start is not Ready, and its status names the first cause in the component's own words."""

import asyncio

import pytest

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.core.facts import Disk
from sealcluster.status.warnings import warnings
from sim.simulate import cluster, rows, simulate
from simulator import specs
from simulator.model.machine import ETCD_DATA, MANIFESTS

TWO_MINUTES = 120
YEAR = 365 * 86400


def ready(sim):
    return sim.last.conditions[C.READY]


def crash_kubelet(sim, on):
    sim.machine("w1").units.crash("kubelet", "invalid checkpoint" if on else "", sim.model.now())


def hang_runtime(sim, on):
    sim.machine("w1").units.table["containerd"].hangs = on


def protect_disk(sim, on):
    sim.machine("w1").hardware.read_only = frozenset({"/var/lib/kubelet"} if on else ())
    sim.machine("w1").files.full = on


def protect_disk_under_kubelet(sim, on):
    protect_disk(sim, on)
    crash_kubelet(sim, on)


def fill_log_disk(sim, on):
    sim.machine("w1").hardware.disks["/var/log"] = Disk(2000, 0 if on else 1500)


def turn_clock_back(sim, on):
    sim.machine("w1").skew = -8 * YEAR if on else 0


def crash_controllers(sim, on):
    manifests = ("kube-controller-manager.yaml", "kube-scheduler.yaml") if on else ()
    sim.model.pods.crashing = {("m1", manifest): "unable to load the client CA" for manifest in manifests}


def kill_webhook(sim, on):
    sim.kube.dead_webhook = "check.policy.example" if on else ""


def refuse_pods(sim, on):
    sim.kube.pod_refusal = 'failed calling webhook "inject.mesh.example"' if on else ""


def hang_pod(sim, manifest):
    answers = sim.model.pods.answers
    sim.model.pods.answers = lambda machine, name, now: name != manifest and answers(machine, name, now)


FAULTS = {
    crash_kubelet: "w1: kubelet.service does not stay up: invalid checkpoint",
    hang_runtime: "w1: containerd.service runs but does not answer",
    protect_disk: "w1: the disk is not writable at /var/lib/kubelet",
    protect_disk_under_kubelet: "w1: the disk is not writable at /var/lib/kubelet",
    fill_log_disk: "w1: the kubelet can make no directory for a pod in /var/log/pods: No space left on device",
    turn_clock_back: "w1: its clock is about 2920 days behind",
    crash_controllers: "m1: kube-controller-manager keeps crashing (exit code 1): unable to load the client CA",
    refuse_pods: 'the API server admits no pod: failed calling webhook "inject.mesh.example"',
    kill_webhook: 'no kube-controller-manager renews its Lease: Internal error occurred: failed calling webhook "check.policy.example"',
}


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.__name__)
def test_a_fault_is_named_first_within_two_minutes_and_until_it_ends(fault):
    async def scenario(sim):
        await sim.settled()
        fault(sim, True)
        await asyncio.sleep(TWO_MINUTES)
        assert not sim.last.ready
        assert ready(sim).message.startswith(FAULTS[fault])
        await asyncio.sleep(700)
        assert ready(sim).message.startswith(FAULTS[fault])
        fault(sim, False)
        await sim.settled(TWO_MINUTES)

    simulate(cluster("m1", "w1"), scenario)


def test_controllers_that_hang_without_a_crash_are_found_by_their_leases():
    async def scenario(sim):
        await sim.settled()
        hang_pod(sim, "kube-scheduler.yaml")
        await asyncio.sleep(TWO_MINUTES)
        assert ready(sim).reason is Reason.CONTROL_PLANE_UNHEALTHY
        assert ready(sim).message.startswith("no kube-scheduler renews its Lease; ")

    simulate(cluster("m1", "w1"), scenario)


def test_a_new_operator_never_calls_a_sick_cluster_ready():
    async def scenario(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        hang_runtime(sim, True)
        operator = sim.start()
        await asyncio.sleep(TWO_MINUTES)
        assert sim.last.conditions[C.WORKERS_READY].message.startswith(FAULTS[hang_runtime])
        assert not any(report.ready for report in operator.reports)

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize("has_evidence", [True, False])
def test_an_outage_of_the_api_is_never_blamed_on_a_workers_load_balancer(has_evidence):
    async def scenario(sim):
        await sim.settled()
        if has_evidence:
            sim.machine("m1").files.remove(ETCD_DATA)
        else:
            hang_pod(sim, "kube-apiserver.yaml")
        for seconds in (240, 660):
            await asyncio.sleep(seconds)
            assert ("m1: etcd keeps crashing" if has_evidence else "m1") in ready(sim).message
            assert "load balancer" not in ready(sim).message

    simulate(cluster("m1", "w1"), scenario)


def test_an_emptied_registry_is_filled_again():
    async def scenario(sim):
        await sim.settled()
        registry = sim.machine("m1").registry
        before = registry.served()
        registry.trees.clear()
        await sim.until(lambda r: "has lost its content" in r.conditions[C.REGISTRY_AVAILABLE].message, TWO_MINUTES)
        await sim.settled()
        assert registry.served().links == before.links
        assert registry.served().blobs == before.blobs
        await sim.assert_new_operator_is_idle()

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.sampled
def test_an_empty_manifest_is_restored_like_a_missing_one():
    async def scenario(sim):
        await sim.settled()
        files, path = sim.machine("m1").files, f"{MANIFESTS}/kube-apiserver.yaml"
        before = files.read(path)
        files.force(path, b"")
        await asyncio.sleep(TWO_MINUTES)
        assert "kube-apiserver.yaml is damaged" in sim.last.conditions[C.DRIFTED].message
        assert "edited" not in sim.last.conditions[C.DRIFTED].message
        await sim.settled(600)
        assert files.read(path) == before

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.sampled
def test_a_new_machine_id_of_the_same_installation_is_fixed_by_writing_the_former_one_back():
    async def scenario(sim):
        await sim.settled()
        machine = sim.machine("m1")
        former, machine.machine_id = machine.machine_id, "ab" * 16
        await sim.until(lambda r: r.blocked, TWO_MINUTES)
        assert f"echo {former} >/etc/machine-id" in ready(sim).message
        machine.machine_id = former
        await sim.settled(TWO_MINUTES)

    simulate(cluster("m1", "w1"), scenario)


def test_a_runtime_that_is_busy_for_a_moment_causes_no_alarm():
    async def scenario(sim):
        await sim.settled()
        reports = []
        sim.each.append(reports.append)
        for _ in range(6):
            hang_runtime(sim, True)
            await asyncio.sleep(25)
            hang_runtime(sim, False)
            await asyncio.sleep(45)
        assert any(report.view.hosts["w1"].facts.pending_tests for report in reports)
        assert all(report.ready for report in reports)

    simulate(cluster("m1", "w1"), scenario)


def test_a_sick_host_can_be_set_aside_and_is_not_judged_then():
    async def scenario(sim):
        await sim.settled()
        hang_runtime(sim, True)
        await sim.until(lambda r: not r.ready, TWO_MINUTES)
        m1, w1 = rows("m1", "w1")
        await sim.apply(specs.spec(hosts=[m1, {**w1, "maintenance": True}]), 600)
        assert sim.last.view.hosts["w1"].symptoms

    simulate(cluster("m1", "w1"), scenario)


def test_clocks_that_differ_from_ours_together_are_only_a_warning():
    async def scenario(sim):
        await sim.settled()
        for name in ("m1", "w1"):
            sim.machine(name).skew = -3 * 3600
        await asyncio.sleep(3 * TWO_MINUTES)
        assert sim.last.ready
        assert any("clocks are about 3 hours behind" in text for text in warnings(sim.last.view))

    simulate(cluster("m1", "w1"), scenario)
