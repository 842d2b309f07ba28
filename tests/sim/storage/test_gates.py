"""`spec.rollout.gates`: no host is drained while replicated storage still copies, and nothing else waits for that."""

import asyncio
from collections import Counter

import pytest

from sealcluster.api import ROTATE_AUTHORITIES_ANNOTATION, Reason
from sealcluster.api.conditions import ConditionType as C
from sim.simulate import cluster, simulate
from simulator import add_ons, day_two
from simulator.model.volumes import GATE, ReplicatedStorage, add_local_volume
from simulator.model.workload import ModelWorkload
from simulator.specs import OS_UPDATES

MINUTE = 60.0
HOSTS = ("m1", "w1", "w2")
IDLE_CALLS = 155
"""Calls of the cluster's API in 30 idle minutes, for its Nodes, its network and certificate requests alone."""
HEALTH = {"apiVersion": "v1", "kind": "ConfigMap", "name": "health", "field": "data.state", "values": ["good"]}
BAD = "spec.rollout.gates[0]: ConfigMap default/health has data.state bad, not good"


def install_storage(sim):
    storage = ReplicatedStorage(sim, copy_seconds=2 * MINUTE, lag=40)
    sim.each.append(lambda _report: storage.tick())


def report_health(sim, state, **more):
    add_ons.api(sim).apply(add_ons.manifest("v1", "ConfigMap", "default", "health", data={"state": state, **more}))


def says(text):
    return lambda report: text in report.conditions[C.READY].message


def cordoned(sim):
    return [name for name, node in sim.kube.nodes.items() if node.unschedulable]


def boots(sim):
    return [sim.machine(name).boots for name in HOSTS]


def reboot_all_hosts(**rollout):
    async def scenario(sim):
        await sim.settled()
        install_storage(sim)
        await sim.apply(cluster(*HOSTS, rollout={**OS_UPDATES, **rollout}))
        assert boots(sim) == [2, 2, 2]

    simulate(cluster(*HOSTS), scenario)


def test_no_volume_loses_its_last_replica_although_two_hosts_may_be_unavailable():
    reboot_all_hosts(gates=[GATE], maxUnavailable=2)


@pytest.mark.thorough
@pytest.mark.parametrize("gates", [None, [{**GATE, "settle": "1s"}]], ids=["no gate", "a gate that believes old health"])
def test_without_the_gate_a_volume_loses_its_last_replica(gates):
    async def scenario(sim):
        await sim.settled()
        storage = ReplicatedStorage(sim, copy_seconds=2 * MINUTE, lag=55)
        sim.each.append(lambda _report: storage.tick())
        sim.management.set("ConfigMap", "quick", {"script": "echo done"})
        await sim.apply(cluster(*HOSTS, rollout={"task": {"configMapKeyRef": {"name": "quick", "key": "script"}}, "gates": gates}))

    with pytest.raises(AssertionError, match="has lost its last healthy replica"):
        simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_removals_and_maintenance_take_turns_at_the_gate():
    async def scenario(sim):
        await sim.settled()
        install_storage(sim)
        spec = cluster("m1", "w1", "w2", rollout={"gates": [GATE], "maxUnavailable": 3})
        aside = (*spec.hosts[:2], spec.hosts[2].model_copy(update={"maintenance": True}))
        await sim.apply(spec.model_copy(update={"hosts": aside}))
        assert (sim.nodes(), cordoned(sim)) == (list(HOSTS), ["w2"])

    simulate(cluster(*HOSTS, "w3", "w4"), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("gate", "text", "minutes"),
    [
        (HEALTH, BAD, 60),
        ({**HEALTH, "name": "other"}, "which selects nothing: there is no ConfigMap named other", 10),
        (GATE, "which cannot be read: the cluster has no kind Volume in storage.example/v1", 10),
    ],
    ids=["unhealthy", "selects nothing", "unknown kind"],
)
def test_a_closed_gate_is_named_and_the_rollout_goes_on_by_itself(gate, text, minutes):
    async def scenario(sim):
        await sim.settled()
        report_health(sim, "bad")
        sim.submit(cluster(*HOSTS, rollout={**OS_UPDATES, "gates": [gate]}))
        named = await sim.until(says(text), 2 * MINUTE)
        stalled = await sim.until(lambda report: report.blocked)
        assert round((stalled.view.monotonic - named.view.monotonic) / MINUTE) == minutes
        assert stalled.conditions[C.STALLED].reason is Reason.GATE_CLOSED
        assert text in stalled.conditions[C.STALLED].message
        assert (boots(sim), cordoned(sim)) == ([1, 1, 1], [])
        if gate is not HEALTH:
            sim.submit(cluster(*HOSTS, rollout={**OS_UPDATES, "gates": [HEALTH]}))
        report_health(sim, "good")
        await sim.settled()
        assert boots(sim) == [2, 2, 2]

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_each_host_waits_for_a_new_heartbeat_also_in_a_new_operator():
    async def scenario(sim):
        await sim.settled()
        report_health(sim, "good", checked="0")
        sim.submit(cluster(*HOSTS, rollout={**OS_UPDATES, "gates": [{**HEALTH, "heartbeat": "data.checked"}]}))
        for done in range(len(HOSTS)):
            await sim.until(says("ConfigMap default/health has not changed its data.checked yet"))
            await sim.operators[-1].kill()
            sim.start()
            await asyncio.sleep(5 * MINUTE)
            assert boots(sim).count(2) == done
            report_health(sim, "good", checked=str(done + 1))
            await sim.until(lambda _report: cordoned(sim))
        await sim.settled()

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_repairs_and_certificates_do_not_wait():
    async def scenario(sim):
        await sim.settled()
        report_health(sim, "bad")
        spec = cluster(*HOSTS, certificates={"validity": "30d"}, rollout={**OS_UPDATES, "gates": [HEALTH]})
        sim.submit(spec)
        expiry = (await sim.until(says(BAD))).view.hosts["m1"].soonest_expiry
        await sim.operators[-1].kill()
        await asyncio.sleep(27 * day_two.DAY)
        sim.start()
        await sim.until(lambda report: (report.view.hosts["m1"].soonest_expiry or 0) > expiry + 20 * day_two.DAY, 10 * MINUTE)
        sim.submit(spec, annotations={ROTATE_AUTHORITIES_ANNOTATION: "1"})
        await sim.until(lambda report: any(action.phase == "replace-authorities" for action in report.running.values()), 10 * MINUTE)
        former = sim.kube.nodes.pop("w1").uid
        await sim.until(lambda _report: "w1" in sim.kube.nodes and sim.kube.nodes["w1"].uid != former, 20 * MINUTE)
        assert boots(sim) == [1, 1, 1]

    simulate(cluster(*HOSTS, certificates={"validity": "30d"}), scenario, limit=60 * day_two.DAY)


@pytest.mark.thorough
def test_a_host_that_is_back_from_maintenance_takes_pods_before_the_gate_is_asked():
    async def scenario(sim):
        await sim.settled()
        install_storage(sim)
        spec = cluster("m1", "w1", rollout={"gates": [GATE]})
        await sim.apply(spec.model_copy(update={"hosts": (spec.hosts[0], spec.hosts[1].model_copy(update={"maintenance": True}))}))
        await sim.apply(cluster("m1", "w1", rollout={**OS_UPDATES, "gates": [GATE]}), 30 * MINUTE)

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("gates", [None, [HEALTH]], ids=["without gates", "with a gate"])
def test_an_idle_cluster_reads_neither_volumes_nor_gates(monkeypatch, gates):
    calls = Counter()
    latency, leader_leases = ModelWorkload._latency, ModelWorkload.leader_leases

    async def counted_leases(workload):
        calls["leases"] += 1
        return await leader_leases(workload)

    async def counted_dry_run(_workload, _namespace):
        calls["dry runs"] += 1
        return ""

    async def counted_kubelet(_workload, _host, _node):
        calls["kubelets"] += 1
        return ""

    async def counted(workload):
        calls["requests"] += 1
        await latency(workload)

    async def scenario(sim):
        await sim.settled()
        add_local_volume(add_ons.api(sim), "w1", "data", pod="db")
        await asyncio.sleep(10 * MINUTE)
        monkeypatch.setattr(ModelWorkload, "_latency", counted)
        monkeypatch.setattr(ModelWorkload, "leader_leases", counted_leases)
        monkeypatch.setattr(ModelWorkload, "pod_refusal", counted_dry_run)
        monkeypatch.setattr(ModelWorkload, "kubelet_error", counted_kubelet)
        earlier_writes = len(sim.kube.canary_history)
        await asyncio.sleep(30 * MINUTE)
        writes = len(sim.kube.canary_history) - earlier_writes
        assert 0 < writes <= 30  # one a minute shows that hosts follow changes of Services
        assert 0 < calls["kubelets"] <= 30 * len(HOSTS)
        assert 0 < calls["dry runs"] <= 30  # one a minute shows that the API server admits pods
        assert 0 < calls["leases"] <= 40  # one reading in 45 seconds shows that scheduler and controller manager work
        assert 0 < calls["requests"] - calls["leases"] - writes <= IDLE_CALLS

    simulate(cluster(*HOSTS, rollout={"gates": gates}), scenario)
