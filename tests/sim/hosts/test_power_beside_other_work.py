"""Requests and repairs that meet a partition, a maintenance, a deletion, old records or a jump host."""

import asyncio

import pytest

from sealcluster.api import POWER_ANNOTATION, RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION, Reason, RequestState, SealClusterSpec
from sealcluster.status.requests import requests
from sealcluster.status.warnings import warnings
from sim.hosts.test_dead_hosts import CYCLE, add_database, ask, orders, problem_of, send, with_proofs, without_a_trace
from sim.records.test_reverted_machines import revert
from sim.simulate import cluster, rows
from simulator import specs
from simulator.dead_hosts import with_bmcs
from simulator.model import kubeadm
from simulator.model.execution import Failed
from simulator.model.lost_nodes import stateful_pods

PAIR = with_bmcs(cluster("m1", "w1"), after=None)
TRIO = with_bmcs(cluster("m1", "m2", "m3"), after=None)


def test_a_cycle_that_a_pdb_holds_back_waits_while_etcd_is_out_of_sight():
    async def scenario(sim):
        sim.kube.blocked_evictions["w1"] = "a PDB"
        send(sim, "cycle:w1")
        await asyncio.sleep(120)
        sim.model.network.cut.add("m1")
        await asyncio.sleep(120)
        assert orders(sim) == {}
        sim.model.network.cut.clear()
        sim.kube.blocked_evictions.clear()
        assert (await ask(sim, "cycle:w1")).state is RequestState.DONE
        assert orders(sim) == {"w1": CYCLE}

    with_proofs(PAIR, scenario)


def test_a_host_whose_join_has_failed_after_its_node_was_registered_is_cycled(monkeypatch):
    register = kubeadm.register
    failed = asyncio.Event()

    async def register_and_fail(run, config, kube):
        await register(run, config, kube)
        await asyncio.sleep(10)
        failed.set()
        raise Failed(1, "error execution phase kubelet-wait-bootstrap")

    async def scenario(sim):
        with monkeypatch.context() as patch:
            patch.setattr(kubeadm, "register", register_and_fail)
            revert(sim, "w1")
            await asyncio.wait_for(failed.wait(), 900)
            send(sim, "cycle:w1")
            await sim.until(lambda _: orders(sim) == {"w1": CYCLE}, 900)
        await without_a_trace(sim)

    with_proofs(PAIR, scenario)


@pytest.mark.parametrize(
    "lost", [("/var/lib/sealcluster",), ("/var/lib/sealcluster", "/etc/kubernetes")], ids=["journal", "kubelet.conf too"]
)
def test_a_host_that_has_lost_its_journal_is_drained_before_its_cycle(lost):
    async def scenario(sim):
        sim.kube.blocked_evictions["w1"] = "a PDB"
        send(sim, "cycle:w1")
        await asyncio.sleep(60)
        machine = sim.machine("w1")
        for path in [path for path in machine.files.entries if path.startswith(lost)]:
            del machine.files.entries[path]
        machine.journal.clear()
        await asyncio.sleep(600)
        assert orders(sim) == {}
        sim.kube.blocked_evictions.clear()
        await sim.until(lambda _: orders(sim) == {"w1": CYCLE}, 900)

    with_proofs(PAIR, scenario)


def test_a_cycle_goes_on_if_the_node_is_deleted_in_its_drain():
    async def scenario(sim):
        sim.kube.blocked_evictions["w1"] = "a PDB"
        send(sim, "cycle:w1")
        await asyncio.sleep(60)
        del sim.kube.nodes["w1"]
        await sim.until(lambda _: orders(sim) == {"w1": CYCLE}, 900)

    with_proofs(PAIR, scenario)


def test_no_worker_is_cycled_without_its_drain_because_etcd_is_out_of_sight():
    async def scenario(sim):
        sim.model.network.cut.add("m1")
        await sim.until(lambda r: r.view.hosts["m1"].silent and not r.view.cluster.reachable, 600)
        assert (await ask(sim, "cycle:w1")).message == "no API server answers, so w1 cannot be drained"

    with_proofs(PAIR, scenario)


def test_a_host_whose_power_does_not_come_on_is_named_and_holds_up_no_repair():
    async def scenario(sim):
        send(sim, "cycle:w1")
        await sim.until(lambda _: not sim.bmcs.has_power("w1"), 900)
        sim.bmcs.of("w1").obeys = False
        assert (await problem_of(sim, "w1", Reason.HOST_NOT_REPAIRED)).message == "w1 could not be powered on for more than 10 minutes"
        sim.bmcs.freeze("w2")
        await sim.until(lambda _: sim.bmcs.of("w2").orders == CYCLE, 300)

    with_proofs(with_bmcs(cluster("m1", "w1", "w2")), scenario)


@pytest.mark.thorough
def test_a_remedy_names_the_maintenance_that_prevents_a_cycle_instead_of_the_cycle():
    hosts = ("m1", "m2", "m3")

    async def scenario(sim):
        await sim.apply(with_bmcs(specs.spec(hosts=[{**row, "maintenance": row["name"] == "m1"} for row in rows(*hosts)])))
        add_database(sim, "m2")
        sim.bmcs.freeze("m2")
        problem = await problem_of(sim, "m2", Reason.HOST_NOT_REPAIRED)
        assert "end the maintenance of m1 first" in problem.remedy
        assert f"{POWER_ANNOTATION}=cycle" not in str(sim.last.problems)
        sim.submit(with_bmcs(cluster(*hosts)))
        await sim.until(lambda _: orders(sim) == {"m2": CYCLE}, 600)

    with_proofs(with_bmcs(cluster(*hosts)), scenario)


@pytest.mark.sampled
def test_old_records_do_not_carry_out_a_request_that_was_withdrawn_since():
    async def scenario(sim):
        sim.kube.blocked_evictions["w1"] = "a PDB"
        send(sim, "off:w1")
        await asyncio.sleep(120)
        old = sim.management.state
        await ask(sim, "on:w1")
        sim.kube.blocked_evictions.clear()
        await asyncio.sleep(100)
        await sim.operators[-1].kill()
        sim.management.state, sim.management.version = old, sim.management.version + 1
        sim.start()
        await without_a_trace(sim)
        assert orders(sim) == {}

    with_proofs(PAIR, scenario)


def test_the_jump_host_for_its_own_bmc_is_not_switched_off():
    ssh = PAIR.dump()["ssh"] | {"bastion": {"address": PAIR.hosts[1].address}}

    async def scenario(sim):
        assert (await ask(sim, "cycle:w1")).message.startswith("w1 is the jump host for its own BMC")
        document = sim.desired.spec.dump()
        document["hosts"][1]["bmc"]["direct"] = True
        await sim.apply(SealClusterSpec.model_validate(document))
        assert (await ask(sim, "cycle:w1@direct")).state is RequestState.DONE

    with_proofs(with_bmcs(cluster("m1", "w1", ssh=ssh), after=None), scenario)


def test_a_deletion_switches_no_host_off_and_cleans_one_that_is_switched_on():
    spec = with_bmcs(cluster("m1", "w1", "w2", deletionPolicy="Reset", rollout={"maxUnavailable": 2}), after=None)

    async def scenario(sim):
        await ask(sim, "off:w1")
        sim.kube.blocked_evictions["w2"] = "a PDB"
        send(sim, "off:w2")
        await asyncio.sleep(60)
        sim.submit(spec, annotations={POWER_ANNOTATION: "cycle:m1"}, deleting=True)
        report = await sim.until(lambda r: r.blocked, 900)
        assert requests(report.view)[-1].message == "the cluster is being deleted, so hosts are only powered on"
        sim.submit(spec, annotations={POWER_ANNOTATION: "on:w1"}, deleting=True)
        await sim.until(lambda r: r.released, 900)
        assert orders(sim) == {"w1": CYCLE}
        assert sim.clean("m1", "w1", "w2") == []

    with_proofs(spec, scenario)


def test_outdated_records_switch_a_host_on_but_none_off():
    async def scenario(sim):
        await ask(sim, "off:w1")
        old, spec = sim.management.state, sim.desired.spec
        await sim.apply(SealClusterSpec.model_validate(spec.dump() | {"rollout": {"maxUnavailable": 2}}))
        await asyncio.sleep(60)
        await sim.operators[-1].kill()
        sim.management.state, sim.management.version = old, sim.management.version + 1
        sim.submit(spec, annotations={POWER_ANNOTATION: "off:w2"})
        sim.start()
        await sim.until(lambda r: r.blocked, 300)
        send(sim, "on:w1")
        report = await sim.until(lambda r: r.view.hosts["w1"].facts is not None, 600)
        assert report.view.hold.problem.reason is Reason.RECORDS_OUTDATED
        assert orders(sim) == {"w1": CYCLE}

    with_proofs(with_bmcs(cluster("m1", "w1", "w2"), after=None), scenario)


@pytest.mark.parametrize(
    ("change", "last_request"),
    [
        pytest.param(specs.upgraded, "cycle:m1", id="upgrade"),
        pytest.param(specs.upgraded, "on:m1", id="withdrawn cycle", marks=pytest.mark.thorough),
        pytest.param(lambda spec: _with(spec, network={"proxyMode": "nftables"}), "cycle:m1", id="settings", marks=pytest.mark.thorough),
    ],
)
def test_a_cycle_starts_no_update_outside_its_window(change, last_request):
    async def scenario(sim):
        sim.submit(change(_with(TRIO, rollout={"windows": [{"schedule": "0 0 29 2 *", "duration": "1m"}]})))
        await sim.until(lambda r: any(problem.reason is Reason.OUTSIDE_MAINTENANCE_WINDOW for problem in r.problems))
        started = set()
        sim.each.append(lambda r: started.update(action.type.name for action in r.running.values() if action.phase == "rollout"))
        if last_request == "on:m1":
            sim.kube.blocked_evictions["m1"] = "a PDB"
            send(sim, "cycle:m1")
            await sim.until(lambda _: sim.kube.nodes["m1"].unschedulable)
            sim.kube.blocked_evictions.clear()
        assert (await ask(sim, last_request)).state is RequestState.DONE
        await asyncio.sleep(300)
        assert started <= {"test", "uncordon", "check-flags"}
        assert not sim.kube.nodes["m1"].unschedulable

    with_proofs(TRIO, scenario)


def _with(spec, **changes):
    return SealClusterSpec.model_validate(spec.dump() | changes)


def test_outdated_records_that_end_at_the_order_to_cut_the_power_switch_the_host_on():
    async def scenario(sim):
        send(sim, "off:w1")
        await sim.until(lambda r: "w1" in r.view.state.outages and r.view.state.outages["w1"].step == "free")
        old = next(state for state in sim.management.history if "w1" in state.outages and state.outages["w1"].orders)
        await sim.apply(_with(PAIR, rollout={"maxUnavailable": 2}))
        await asyncio.sleep(60)
        await sim.operators[-1].kill()
        sim.management.state, sim.management.version = old.dumps(), sim.management.version + 1
        sim.submit(PAIR, annotations={POWER_ANNOTATION: "on:w1"})
        sim.start()
        report = await sim.until(lambda r: r.view.hosts["w1"].facts is not None, 600)
        assert report.view.hold.problem.reason is Reason.RECORDS_OUTDATED

    with_proofs(PAIR, scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("restart", [False, True])
def test_a_missing_text_of_a_config_holds_back_neither_the_drain_nor_the_return_of_a_cycle(restart):
    config = {"path": "etc/model.conf", "strategy": "override", "dataFrom": {"secretKeyRef": {"name": "files", "key": "a"}}}

    async def scenario(sim):
        sim.management.set("Secret", "files", {"a": "text"})
        await sim.apply(with_bmcs(cluster("m1", "w1", configs=[config]), after=None))
        sim.management.drop("Secret", "files")
        if restart:
            await sim.operators[-1].kill()
            sim.start()
        await sim.until(lambda r: any(problem.reason is Reason.SECRET_MISSING for problem in r.problems), 600)
        assert (await ask(sim, "cycle:w1")).state is RequestState.DONE
        await sim.until(lambda r: not r.view.state.outages, 600)
        assert (orders(sim), sim.kube.nodes["w1"].unschedulable) == ({"w1": CYCLE}, False)

    with_proofs(PAIR, scenario)


def set_aside(sim, name):
    hosts = [{**host, "maintenance": host["name"] == name} for host in sim.desired.spec.dump()["hosts"]]
    sim.submit(_with(sim.desired.spec, hosts=hosts), annotations=sim.desired.annotations)


@pytest.mark.parametrize(
    ("hosts", "cause", "end"),
    [
        (("m1", "w1"), "repair", "maintenance ends"),
        (("m1", "w1"), "cycle", "power on"),
        pytest.param(("m1", "w1"), "cycle in an earlier maintenance", "maintenance ends", marks=pytest.mark.thorough),
        pytest.param(("m1", "m2", "m3"), "repair", "power on", marks=pytest.mark.thorough),
    ],
)
def test_a_host_that_is_put_into_maintenance_while_it_is_off_stays_off_until_a_person_wants_it(hosts, cause, end):
    name = hosts[-1]

    async def scenario(sim):
        bmc = sim.bmcs.of(name)
        bmc.has_supply = False
        if cause == "repair":
            sim.bmcs.freeze(name)
        else:
            set_aside(sim, None if cause == "cycle" else name)
            send(sim, f"cycle:{name}")
        await sim.until(lambda _: bmc.orders == CYCLE, 900)
        set_aside(sim, None)
        await asyncio.sleep(300)
        set_aside(sim, name)
        await asyncio.sleep(10)
        before, bmc.has_supply = len(bmc.orders), True
        await asyncio.sleep(600)
        assert (bmc.orders[before:], sim.bmcs.has_power(name)) == ([], False)
        assert sim.last.problems == ()
        assert any(text.startswith(f"{name} is off") and "to power it on" in text for text in warnings(sim.last.view))
        assert RequestState.DONE not in [request.state for request in requests(sim.last.view)]
        if end == "power on":
            assert (await ask(sim, f"on:{name}")).state is RequestState.DONE
            assert sim.machine(name).powered
        set_aside(sim, None)
        await sim.settled()
        await without_a_trace(sim)

    with_proofs(with_bmcs(cluster(*hosts)), scenario)


@pytest.mark.sampled
def test_a_maintenance_calls_off_a_power_cut_that_still_waits():
    async def scenario(sim):
        sim.kube.blocked_evictions["w1"] = "a PDB"
        send(sim, "cycle:w1")
        await sim.until(lambda r: "w1" in r.view.state.outages, 60)
        set_aside(sim, "w1")
        sim.kube.blocked_evictions.clear()
        assert "it was put into maintenance after the request" in (await ask(sim, "cycle:w1")).message
        assert orders(sim) == {}
        assert (await ask(sim, "cycle:w1@again")).state is RequestState.DONE
        assert orders(sim) == {"w1": CYCLE}

    with_proofs(PAIR, scenario)


@pytest.mark.parametrize("way", ["off", "cycle", "is-off"])
@pytest.mark.sampled
def test_pods_that_a_restore_puts_back_on_a_host_that_is_off_are_freed_with_its_bmc_and_named_without(way):
    async def scenario(sim):
        add_database(sim, "w1")
        earlier = sim.machine("m1").snapshots
        sim.submit(PAIR, annotations={SNAPSHOT_ANNOTATION: "1"})
        await sim.until(lambda _: sim.machine("m1").snapshots != earlier, 120)
        snapshot = f"m1/{sim.machine('m1').snapshots[0].revision}"
        sim.bmcs.of("w1").has_supply = False
        if way == "is-off":
            sim.model.power_off(sim.machine("w1"))
        send(sim, f"{way}:w1")
        await sim.until(lambda r: any(outage.freed for outage in r.view.state.outages.values()), 600)
        assert stateful_pods(sim.kube, "w1") == []
        sim.submit(PAIR, annotations={**sim.desired.annotations, RESTORE_ANNOTATION: snapshot})
        await sim.until(lambda _: bool(stateful_pods(sim.kube, "w1")), 600)
        if way == "is-off":
            report = await sim.until(lambda r: any("db-0" in each.message and "were freed" not in each.message for each in r.problems), 600)
            assert not report.ready
        else:
            await sim.until(lambda r: r.ready or not stateful_pods(sim.kube, "w1"), 600)
            assert stateful_pods(sim.kube, "w1") == []

    with_proofs(PAIR, scenario)


TWO_MAY_BE_AWAY = with_bmcs(cluster("m1", "w1", "w2", rollout={"maxUnavailable": 2}), after=None)
STRICT_ARP = {"kubeProxy": {"ipvs": {"strictARP": True}}}


def with_strict_arp(sim):
    return {name for name, pod in sim.kube.proxy_set.pods.items() if "strictARP: true" in pod.settings}


@pytest.mark.parametrize("away", ["off", "maintenance"])
def test_kube_proxy_follows_an_edit_and_its_revert_while_a_host_is_away(away):
    async def scenario(sim):
        if away == "off":
            await ask(sim, "off:w1")
        else:
            set_aside(sim, "w1")
        await sim.settled()
        before = sim.desired.spec
        await sim.apply(_with(before, kubeadm=STRICT_ARP))
        assert with_strict_arp(sim) >= {"m1", "w2"}
        await sim.apply(before)
        assert with_strict_arp(sim) == set()
        sim.model.power_on(sim.machine("w1"))
        await sim.apply(TWO_MAY_BE_AWAY)
        await without_a_trace(sim)
        assert sim.kube.proxy_set.revision == 2, "the host's return restarts no other pod"

    with_proofs(TWO_MAY_BE_AWAY, scenario)


def test_an_upgrade_replaces_kube_proxy_while_a_host_is_off():
    async def scenario(sim):
        await ask(sim, "off:w1")
        await sim.apply(specs.upgraded(TWO_MAY_BE_AWAY))
        await asyncio.sleep(10)  # the last worker replaces its pod when its restarted kubelet reaches the API
        sim.model.control_planes.sync_nodes(sim.kube, sim.model.now())
        assert {name for name, pod in sim.kube.proxy_set.pods.items() if pod.revision} == {"m1", "w2"}

    with_proofs(TWO_MAY_BE_AWAY, scenario)


def test_a_kube_proxy_that_has_started_with_an_edit_is_restarted_after_its_revert():
    async def scenario(sim):
        sim.submit(_with(TWO_MAY_BE_AWAY, kubeadm=STRICT_ARP))
        await sim.until(lambda _: "strictARP" in sim.kube.settings, 600)
        sim.model.power_off(sim.machine("w1"))
        sim.model.power_on(sim.machine("w1"))
        await sim.until(lambda _: with_strict_arp(sim) == {"w1"}, 600)
        await sim.apply(TWO_MAY_BE_AWAY)
        assert with_strict_arp(sim) == set()

    with_proofs(TWO_MAY_BE_AWAY, scenario)
