"""The management API refuses, hangs or is slow. Repairs go on, and changes in the cluster's API wait for it without doing harm."""

import asyncio
from itertools import pairwise

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, Reason
from sealcluster.phases.steps import switching
from sim.hosts.test_dead_hosts import POD, add_database, send, with_proofs, without_a_trace
from sim.hosts.test_repairs import REBUILDING
from sim.records.test_suspended_operator import BUDGET, HOSTS, in_the_drain_of_a_removal, in_the_drain_of_an_update
from sim.simulate import cluster, simulate
from sim.updates.common import images, push
from simulator.dead_hosts import with_bmcs
from simulator.model.lost_nodes import held_by

OUTAGES = ["down", "frozen"]


async def until(holds, limit):
    """Wait for a fact of the model. An operator that waits for the management API sends few reports."""
    async with asyncio.timeout(limit):
        while not holds():  # noqa: ASYNC110 - the model has no events
            await asyncio.sleep(1)


async def stopped_kubelets_are_started(sim, names, limit):
    units = [sim.machine(name).units for name in names]
    for each in units:
        each.stop("kubelet", sim.model.now())
    await until(lambda: all(each.active("kubelet") for each in units), limit)


def fail_before_the_freeing(sim, monkeypatch, outage):
    """Begin an outage when a host's pods are about to be freed for the first time. Return an event that is set then."""
    await_freed, has_begun = switching.await_freed, asyncio.Event()

    async def without_records_at_first(*arguments):
        if not has_begun.is_set():
            setattr(sim.management, outage, True)
            has_begun.set()
        return await await_freed(*arguments)

    monkeypatch.setattr(switching, "await_freed", without_records_at_first)
    return has_begun


@pytest.mark.parametrize(("fault", "value"), [("down", True), ("frozen", True), ("latency", 6)], ids=["down", "frozen", "slow"])
def test_hosts_are_repaired(fault, value):
    async def scenario(sim):
        await sim.settled()
        await asyncio.sleep(300)
        setattr(sim.management, fault, value)
        await stopped_kubelets_are_started(sim, ["w1"], 240)

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize(("fault", "value"), [("frozen", True), ("latency", 6)], ids=["frozen", "slow"])
def test_reports_keep_their_pace_and_a_changed_secret_still_arrives(fault, value):
    async def scenario(sim):
        await sim.settled()
        await asyncio.sleep(300)
        setattr(sim.management, fault, value)
        times = []
        for _ in range(16):
            last = sim.last
            await until(lambda last=last: sim.last is not last, 200)
            times.append(sim.model.now())
        assert max(later - earlier for earlier, later in pairwise(times)) < 25
        sim.management.frozen = False
        sim.management.drop("Secret", "ssh")
        await sim.until(lambda report: any(problem.reason is Reason.SECRET_MISSING for problem in report.problems))

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("seconds", [10, 25])
def test_a_short_outage_is_no_failed_round_of_a_drain(seconds):
    async def scenario(sim):
        await sim.settled()
        await in_the_drain_of_a_removal(sim)
        began = sim.model.now()
        sim.management.down = True
        await asyncio.sleep(seconds)
        assert not sim.last.view.failures
        sim.management.down = False
        await sim.until(lambda report: any(problem.reason is Reason.DRAIN_BLOCKED and problem.terminal for problem in report.problems))
        assert sim.model.now() - began > 270, "the default timeout is five minutes"

    simulate(cluster(*HOSTS, images=images(), **REBUILDING), scenario)


@pytest.mark.parametrize("outage", OUTAGES)
def test_a_drain_that_waits_for_the_records_does_not_keep_its_host_from_repairs(outage):
    async def scenario(sim):
        await sim.settled()
        await in_the_drain_of_an_update(sim)
        setattr(sim.management, outage, True)
        await stopped_kubelets_are_started(sim, ["w1"], 900)

    simulate(cluster(*HOSTS, images=images(), **REBUILDING), scenario)


def test_drains_do_not_wait_for_frozen_records_one_after_another():
    workers = [f"w{number}" for number in range(1, 8)]

    def with_images(*version):
        return cluster("m1", *workers, images=images(*version), rollout={"maxUnavailable": 6})

    async def scenario(sim):
        await sim.settled()
        sim.kube.blocked_evictions.update(dict.fromkeys(workers, BUDGET))
        push(sim, "v1.35.2")
        sim.submit(with_images("v1.35.2"))
        changes = sim.operators[-1].effects.names
        await until(lambda: sum(f"workload: evict {name}" in changes for name in workers) == 6, 1500)
        sim.management.frozen = True
        await stopped_kubelets_are_started(sim, workers, 300)

    simulate(with_images(), scenario)


@pytest.mark.parametrize("outage", OUTAGES)
@pytest.mark.parametrize("verb", ["off", "is-off"])
def test_a_host_that_is_powered_on_while_the_records_are_awaited_is_not_taken_out_of_service(monkeypatch, verb, outage):
    async def scenario(sim):
        has_begun = fail_before_the_freeing(sim, monkeypatch, outage)
        if verb == "is-off":
            sim.model.power_off(sim.machine("w1"))
            await asyncio.sleep(120)
        send(sim, f"{verb}:w1")
        await asyncio.wait_for(has_begun.wait(), 900)
        await asyncio.sleep(3)
        sim.model.power_on(sim.machine("w1"))
        for _ in range(50):  # the model's Nodes change only when somebody looks
            await asyncio.sleep(1)
            sim.model.control_planes.sync_nodes(sim.kube, sim.model.now())
        setattr(sim.management, outage, False)
        await without_a_trace(sim)
        assert "workload: free w1" not in sim.operators[-1].effects.names

    with_proofs(with_bmcs(cluster(*HOSTS), after=None), scenario)


def test_a_persons_word_ends_with_the_hosts_return_also_if_the_state_record_answers_before_all_other_reads(monkeypatch):
    """The engine withdraws the freeing of a host that it sees running. Here it sees nothing, because it still waits for a Secret."""

    async def scenario(sim):
        has_begun = fail_before_the_freeing(sim, monkeypatch, "frozen")

        async def answer_once_the_node_is_ready():
            await until(lambda: sim.kube.nodes["w1"].ready, 60)
            return str(sim.management.version)

        monkeypatch.setattr(sim.management, "state_version", answer_once_the_node_is_ready)
        sim.model.power_off(sim.machine("w1"))
        await asyncio.sleep(120)
        send(sim, "is-off:w1")
        await asyncio.wait_for(has_begun.wait(), 900)
        await asyncio.sleep(3)
        sim.model.power_on(sim.machine("w1"))
        await asyncio.sleep(50)
        sim.management.frozen = False
        await without_a_trace(sim)
        assert "workload: free w1" not in sim.operators[-1].effects.names

    with_proofs(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("cause", ["is-off", "acknowledged loss", "repair"])
def test_slow_records_do_not_keep_the_pods_on_a_dead_host(cause):
    async def scenario(sim):
        api = add_database(sim, "w1")
        sim.management.latency = 11
        sim.bmcs.of("w1").boots = False
        sim.bmcs.freeze("w1")
        await asyncio.sleep(120)
        if cause == "is-off":
            send(sim, "is-off:w1")
        elif cause == "acknowledged loss":
            sim.submit(cluster("m1", "w2"), annotations={ACKNOWLEDGE_LOST_ANNOTATION: f"w1={sim.machine('w1').machine_id}"})
        await until(lambda: not held_by(api, "w1", POD), 900)

    with_proofs(with_bmcs(cluster(*HOSTS)) if cause == "repair" else cluster(*HOSTS), scenario)


@pytest.mark.parametrize("outage", OUTAGES)
def test_a_long_outage_does_not_leave_the_pods_on_a_host_that_never_boots_again(monkeypatch, outage):
    async def scenario(sim):
        has_begun = fail_before_the_freeing(sim, monkeypatch, outage)
        api = add_database(sim, "w1")
        sim.bmcs.of("w1").boots = False
        sim.bmcs.freeze("w1")
        await asyncio.wait_for(has_begun.wait(), 900)
        await asyncio.sleep(240)
        setattr(sim.management, outage, False)
        await until(lambda: not held_by(api, "w1", POD), 300)

    with_proofs(with_bmcs(cluster(*HOSTS)), scenario)


def test_an_action_may_end_while_the_pass_reads_the_records():
    """A missing Secret has the records read every second, and the end of an action for the whole cluster reads them anew."""
    config = {"path": "etc/model.conf", "strategy": "override", "dataFrom": {"secretKeyRef": {"name": "files", "key": "a"}}}

    async def scenario(sim):
        sim.management.set("Secret", "files", {"a": "text"})
        await sim.settled()
        sim.management.drop("Secret", "files")
        await sim.until(lambda report: report.view.problems)
        sim.management.kubeconfig, sim.management.latency = None, 0.6
        await until(lambda: sim.management.kubeconfig, 600)
        await asyncio.sleep(10)
        sim.management.set("Secret", "files", {"a": "text"})
        await sim.until(lambda report: report.ready, 120)

    simulate(cluster("m1", configs=[config]), scenario)
