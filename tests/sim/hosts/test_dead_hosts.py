"""A dead host is named with what it holds up, freed at a person's word, powered on request, and repaired where the spec asks."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, POWER_ANNOTATION, RESTORE_ANNOTATION, Reason, RequestState, SealClusterSpec
from sealcluster.controller.events import EventLog
from sealcluster.core.ports.power import Power
from sealcluster.core.ports.workload import OUT_OF_SERVICE
from sealcluster.core.state.power import OutageStep
from sealcluster.rules.power.messages import power_warnings
from sealcluster.status.requests import requests
from sim.simulate import cluster, simulate
from simulator import dead_hosts, specs
from simulator.dead_hosts import PowerChecks, with_bmcs
from simulator.effects import Crash
from simulator.model import bmcs
from simulator.model.lost_nodes import ATTACHMENT, add_stateful_pod, held_by
from simulator.model.objects import ObjectApi
from simulator.model.volumes import add_local_volume

POD = ("v1", "Pod")
SMALL, HIGHLY_AVAILABLE = cluster("m1", "w1", "w2"), cluster("m1", "m2", "m3")
CYCLE = [Power.OFF, Power.ON]


def with_proofs(spec, scenario):
    """Runs the scenario once all BMCs were checked."""
    simulate(spec, scenario, prepare=check_bmcs)


async def check_bmcs(sim):
    sim.each.append(PowerChecks(sim).report)
    await sim.settled()
    await sim.until(lambda r: len(r.view.state.bmcs) == sum(host.bmc is not None for host in sim.desired.spec.hosts))


def add_database(sim, host):
    api = ObjectApi(sim.model, sim.kube)
    add_stateful_pod(api, host, "db-0")
    return api


def send(sim, value):
    sim.submit(sim.desired.spec, annotations={POWER_ANNOTATION: value})


async def ask(sim, value):
    """Sets the annotation, and returns its entry in the status once it is done or refused."""

    def ended(report):
        return [r for r in requests(report.view) if r.value == value and r.state in (RequestState.DONE, RequestState.REFUSED)]

    send(sim, value)
    return ended(await sim.until(ended, 1500))[0]


async def problem_of(sim, host, reason, limit=900):
    def found(report):
        return [p for p in report.problems if (p.host, p.reason) == (host, reason)]

    return found(await sim.until(found, limit))[0]


async def without_a_trace(sim):
    await sim.until(lambda r: r.ready and not r.view.state.outages)
    for node in sim.kube.nodes.values():
        assert (node.unschedulable, [key for key, _, _ in node.taints if key == OUT_OF_SERVICE]) == (False, [])


def orders(sim):
    return {name: sim.bmcs.of(name).orders for name in sim.model.machines if sim.bmcs.of(name).orders}


# --- without a BMC -------------------------------------------------------------------------------------------------------
def test_the_status_names_what_is_held_up_and_its_command_frees_it_until_the_host_returns():
    async def scenario(sim):
        api = add_database(sim, "w1")
        add_local_volume(api, "w1", "logs", pod="collector")
        sim.model.power_off(sim.machine("w1"))
        (problem,) = (await sim.until(lambda r: any("holds up" in p.message for p in r.problems), 120)).problems
        assert problem.message.endswith(
            "it holds up the pods default/db-0, and the volumes of default/data-db-0; only it has the data of default/logs"
        )
        assert f" {POWER_ANNOTATION}=is-off:w1;" in problem.remedy
        await asyncio.sleep(900)
        assert held_by(api, "w1", POD), "nothing goes before a person says so"

        began = sim.model.now()
        assert (await ask(sim, "is-off:w1")).state is RequestState.DONE
        assert (held_by(api, "w1", POD), held_by(api, "w1", ATTACHMENT), sim.model.now() - began < 30) == ([], [], True)
        assert sim.last.problems[0].message.startswith("w1 was reported to be off, and its pods and volumes were freed")
        assert (sim.nodes(), sim.inventory()) == (["m1", "w1", "w2"],) * 2
        sim.work()
        sim.model.power_on(sim.machine("w1"))
        await without_a_trace(sim)
        assert "join" not in sim.work().get("w1", [])

        add_database(sim, "w1")  # the annotation is still there, as in Git
        sim.model.network.isolated.add("w1")
        await asyncio.sleep(600)
        assert held_by(api, "w1", POD)
        assert f"{POWER_ANNOTATION}=is-off:w1@again;" in sim.last.problems[0].remedy

    with_proofs(SMALL, scenario)


def test_a_host_that_answers_is_not_believed_to_be_off_and_the_refusal_does_not_lie_in_wait():
    async def scenario(sim):
        api = add_database(sim, "w1")
        assert (await ask(sim, "is-off:w1")).message == "w1 is not off: it answers at its SSH port"
        sim.model.network.isolated.add("w1")
        await asyncio.sleep(300)
        sim.model.network.isolated.clear()
        sim.model.network.cut.add("w1")
        await sim.until(lambda r: r.view.cluster.nodes["w1"].ready)
        assert (await ask(sim, "is-off:w1@2")).message == "w1 is not off: its kubelet still reports"
        assert (await ask(sim, "is-off:w9")).message == "w9 is no host of the running cluster, or is leaving it"
        assert (await ask(sim, "w1")).message == "write VERB:HOST, where VERB is one of on, off, cycle, is-off"
        assert (await ask(sim, "cycle:w2")).message == "the entry of w2 in spec.hosts has no bmc"
        assert held_by(api, "w1", POD)

    with_proofs(SMALL, scenario)


def test_a_control_plane_host_that_has_only_just_gone_off_keeps_its_member_and_can_still_be_given_up():
    async def scenario(sim):
        api = add_database(sim, "m1")
        sim.model.power_off(sim.machine("m1"))
        assert (await ask(sim, "is-off:m1")).state is RequestState.DONE
        assert (held_by(api, "m1", POD), sim.voters()) == ([], ["m1", "m2", "m3"])
        report = await sim.apply(cluster("m2", "m3"), annotations={ACKNOWLEDGE_LOST_ANNOTATION: f"m1={sim.machine('m1').machine_id}"})
        assert report.view.state.outages == {}

    with_proofs(HIGHLY_AVAILABLE, scenario)


def test_only_our_own_taint_is_removed_also_without_a_record():
    async def scenario(sim):
        sim.kube.nodes["w1"].taints = ((OUT_OF_SERVICE, "sealcluster", "NoExecute"),)
        theirs = sim.kube.nodes["w2"].taints = ((OUT_OF_SERVICE, "nodeshutdown", "NoExecute"),)
        await asyncio.sleep(60)
        assert (sim.kube.nodes["w1"].taints, sim.kube.nodes["w2"].taints) == ((), theirs)

    with_proofs(SMALL, scenario)


# --- on request ----------------------------------------------------------------------------------------------------------
def test_a_working_host_is_drained_before_its_power_is_cut_and_stays_off_with_a_word():
    async def scenario(sim):
        sim.kube.blocked_evictions["w1"] = "a budget"
        send(sim, "off:w1")
        await asyncio.sleep(200)
        assert orders(sim) == {}
        sim.kube.blocked_evictions.clear()
        assert (await ask(sim, "off:w1")).state is RequestState.DONE
        await asyncio.sleep(900)
        assert (orders(sim), sim.kube.nodes["w1"].unschedulable) == ({"w1": [Power.OFF]}, True)
        (warning,) = power_warnings(sim.last.view)
        assert warning.startswith("w1 is off, and its pods and volumes were freed; to power it on: kubectl annotate") and warning.endswith(
            "=on:w1"
        )
        assert (await ask(sim, "on:w1")).state is RequestState.DONE
        await without_a_trace(sim)
        assert orders(sim) == {"w1": CYCLE}

    with_proofs(with_bmcs(SMALL), scenario)


def test_on_withdraws_a_request_that_still_waits_and_leaves_a_running_host_alone():
    async def scenario(sim):
        sim.kube.blocked_evictions["w1"] = "a budget"
        send(sim, "cycle:w1")
        await asyncio.sleep(60)
        assert (await ask(sim, "on:w1")).state is RequestState.DONE
        sim.kube.blocked_evictions.clear()
        assert (await ask(sim, "on:w2")).state is RequestState.DONE
        await without_a_trace(sim)
        assert orders(sim) == {}

    with_proofs(with_bmcs(SMALL), scenario)


def test_no_request_costs_the_quorum_but_a_cluster_that_is_down_may_be_cycled():
    async def scenario(sim):
        assert (await ask(sim, "off:m1")).state is RequestState.DONE
        assert (await ask(sim, "cycle:m2")).message.startswith("etcd would lose its quorum")
        sim.bmcs.freeze("m3")
        await sim.until(lambda r: not r.view.cluster.reachable and r.view.hosts["m3"].silent)
        await asyncio.sleep(600)
        assert orders(sim) == {"m1": [Power.OFF]}
        assert (await ask(sim, "cycle:m3")).state is RequestState.DONE
        assert (await ask(sim, "on:m1")).state is RequestState.DONE
        await without_a_trace(sim)

    with_proofs(with_bmcs(HIGHLY_AVAILABLE), scenario)


def test_an_etcd_that_is_out_of_sight_is_not_down():
    async def scenario(sim):
        sim.model.network.cut.update({"m1", "m2", "m3"})
        await sim.until(lambda r: all(host.silent for host in r.view.hosts.values()) and not r.view.cluster.reachable, 600)
        assert (await ask(sim, "off:m1")).message.startswith("etcd would lose its quorum")

    with_proofs(with_bmcs(HIGHLY_AVAILABLE), scenario)


def test_a_budget_holds_while_the_host_answers_and_a_dead_cluster_is_cycled_without_a_drain():
    async def scenario(sim):
        sim.kube.blocked_evictions["m1"] = "a budget"
        send(sim, "cycle:m1")
        await asyncio.sleep(100)
        sim.model.network.partitions |= {frozenset(("m1", other)) for other in ("m2", "m3")}
        await asyncio.sleep(200)
        sim.model.network.partitions.clear()
        assert orders(sim) == {}
        assert "; to withdraw that: " in next(power_warnings(sim.last.view))
        for name in ("m1", "m2"):
            sim.bmcs.freeze(name)
        await asyncio.sleep(200)
        assert orders(sim) == {}, "the request was accepted with a drain"
        send(sim, "cycle:m1@again")
        await sim.until(lambda _: orders(sim) == {"m1": CYCLE}, 600)

    with_proofs(with_bmcs(HIGHLY_AVAILABLE, after=None), scenario)


def test_a_host_that_is_switched_on_by_hand_or_was_never_off_is_taken_back():
    async def scenario(sim):
        await ask(sim, "off:w1")
        sim.bmcs.of("w1").answers = False
        send(sim, "on:w1")
        await asyncio.sleep(200)
        sim.model.power_on(sim.machine("w1"))
        await without_a_trace(sim)

        sim.kube.blocked_evictions["w2"] = "a budget"
        send(sim, "cycle:w2")
        await asyncio.sleep(60)
        sim.model.network.cut.add("w2")
        send(sim, "on:w2")
        await sim.until(lambda r: r.view.state.outages["w2"].step == OutageStep.BOOT)
        sim.model.network.cut.clear()
        await without_a_trace(sim)
        assert orders(sim) == {"w1": [Power.OFF]}

    with_proofs(with_bmcs(SMALL), scenario)


@pytest.mark.sampled
def test_a_host_that_dies_in_its_maintenance_is_named_and_freed():
    async def scenario(sim):
        await _maintenance(sim)
        await sim.settled()
        api = add_database(sim, "w1")  # as a pod that its dead kubelet never ends
        sim.bmcs.freeze("w1")
        await sim.until(lambda r: any("it holds up the pods default/db-0" in text for text in power_warnings(r.view)), 300)
        await ask(sim, "off:w1")
        assert held_by(api, "w1", POD) == []

    with_proofs(with_bmcs(SMALL), scenario)


def test_a_host_that_leaves_the_spec_while_it_is_off_is_named_and_cleaned_when_it_boots():
    async def scenario(sim):
        await ask(sim, "off:w1")
        sim.submit(with_bmcs(cluster("m1", "w2")))
        await sim.until(lambda r: any("power it on by hand" in text for text in power_warnings(r.view)), 300)
        sim.model.power_on(sim.machine("w1"))
        assert ((await sim.settled()).view.state.outages, sim.clean("w1")) == ({}, [])

    with_proofs(with_bmcs(SMALL), scenario)


def test_a_request_that_has_failed_never_reads_as_done():
    async def scenario(sim):
        sim.bmcs.of("w1").obeys = False
        assert (await ask(sim, "off:w1")).message == "w1 was not powered off: its BMC still reports the power as On"
        sim.submit(sim.desired.spec)
        await without_a_trace(sim)
        assert requests(sim.last.view) == ()

    with_proofs(with_bmcs(SMALL), scenario)


def test_a_bmc_that_says_on_contradicts_a_person():
    async def scenario(sim):
        api = add_database(sim, "w1")
        sim.bmcs.freeze("w1")
        assert (await ask(sim, "is-off:w1")).message.startswith("w1 is not off: its BMC reports the power as On")
        await asyncio.sleep(1800)
        assert (orders(sim), bool(held_by(api, "w1", POD))) == ({}, True), "the spec asks for no repairs"
        assert (await ask(sim, "cycle:w1")).state is RequestState.DONE
        assert held_by(api, "w1", POD) == []

    with_proofs(with_bmcs(SMALL, after=None), scenario)


def test_old_records_do_not_carry_a_request_out_again():
    async def scenario(sim):
        old = sim.management.state
        await ask(sim, "cycle:w1")
        await without_a_trace(sim)
        await sim.operators[-1].kill()
        sim.management.state, sim.management.version = old, sim.management.version + 1
        sim.start()
        assert (await ask(sim, "cycle:w1")).message.startswith("newer records than these may have carried it out already")
        assert orders(sim) == {"w1": CYCLE}

    with_proofs(with_bmcs(SMALL), scenario)


def test_nor_one_that_was_refused_and_that_git_brings_only_later():
    async def scenario(sim):
        old, sim.workloads.failing = sim.management.state, True
        assert (await ask(sim, "off:w1")).state is RequestState.REFUSED
        sim.workloads.failing = False
        await asyncio.sleep(120)
        await sim.operators[-1].kill()
        sim.management.state, sim.management.version = old, sim.management.version + 1
        sim.submit(sim.desired.spec)
        sim.start()
        await sim.settled()
        send(sim, "off:w1")
        await asyncio.sleep(300)
        assert orders(sim) == {}

    with_proofs(with_bmcs(SMALL), scenario)


# --- proofs --------------------------------------------------------------------------------------------------------------
def test_swapped_bmcs_are_named_and_switch_nothing():
    async def scenario(sim):
        assert sim.last.ready
        assert next(power_warnings(sim.last.view)) == (
            "the BMC at w2.bmc:443 is not proven to be that of w1: it is the BMC of w2; it is not used to control power"
        )
        assert (await ask(sim, "off:w2")).message.endswith("it is the BMC of w1")
        sim.bmcs.freeze("w1")
        assert (await problem_of(sim, "w1", Reason.HOST_NOT_REPAIRED)).message.endswith("it is the BMC of w2")
        sim.submit(with_bmcs(SMALL))  # too late: a dead host proves nothing
        await asyncio.sleep(900)
        assert orders(sim) == {}

    with_proofs(with_bmcs(SMALL, w1="w2", w2="w1"), scenario)


@pytest.mark.sampled
def test_a_bmc_that_has_become_another_machines_gets_no_order():
    async def scenario(sim):
        sim.bmcs.of("w1").machine = "w2"
        sim.bmcs.freeze("w1")
        assert "another machine's BMC answers" in (await problem_of(sim, "w1", Reason.BMC_UNAVAILABLE)).message
        assert orders(sim) == {}

    with_proofs(with_bmcs(SMALL), scenario)


def test_a_refused_login_is_repeated_only_once_and_costs_no_readiness():
    async def scenario(sim):
        sim.bmcs.of("w1").password = "another"
        sim.submit(with_bmcs(SMALL))
        await asyncio.sleep(3600)
        assert (sim.last.ready, sim.bmcs.of("w1").refused_logins) == (True, 2)
        assert list(power_warnings(sim.last.view)) == ["logging in to the BMC of w1: 401"]
        sim.management.set("Secret", "bmc", {**bmcs.SECRET, "password": "another\n"})
        await sim.until(lambda r: "w1" in r.view.state.bmcs, 120)

    with_proofs(SMALL, scenario)


@pytest.mark.parametrize(
    ("quirks", "entry"),
    [
        ({"tells_uuid": False, "has_board": True}, {}),
        ({"tells_uuid": False, "has_board": True, "forgets_serial": True}, {}),
        ({"tells_uuid": False, "serial": "Default string", "has_old_ciphers": True}, {"system": bmcs.HOST, "legacyCiphers": True}),
    ],
    ids=["serial number and a second system", "no serial number while off", "stated system and old ciphers"],
)
def test_a_host_whose_bmc_has_no_uuid_is_repaired(quirks, entry):
    async def scenario(sim):
        vars(sim.bmcs.of("w1")).update(quirks)
        document = with_bmcs(sim.desired.spec).dump()
        document["hosts"][-1]["bmc"] |= entry
        _edit(sim, **document)
        await sim.until(lambda r: "w1" in r.view.state.bmcs, 120)
        sim.bmcs.freeze("w1")
        await sim.until(lambda _: orders(sim) == {"w1": CYCLE}, 300)
        await without_a_trace(sim)

    with_proofs(cluster("m1", "w1"), scenario)


def test_stray_refusals_of_the_login_leave_no_host_off():
    async def scenario(sim):
        bmc = sim.bmcs.of("w1")
        sim.bmcs.freeze("w1")
        await sim.until(lambda _: bmc.orders, 300)
        bmc.stray_refusals = 3
        await sim.until(lambda _: bmc.orders == CYCLE, 300)
        await without_a_trace(sim)
        assert bmc.refused_logins == 3

    with_proofs(with_bmcs(cluster("m1", "w1")), scenario)


def test_nor_do_two_refusals_in_a_row_just_after_the_cut():
    async def scenario(sim):
        bmc = sim.bmcs.of("w1")
        sim.bmcs.freeze("w1")
        await sim.until(lambda _: bmc.orders, 300)
        bmc.password = "another"
        await sim.until(lambda _: bmc.refused_logins == 2, 300)
        bmc.password = bmcs.PASSWORD
        await sim.until(lambda _: bmc.orders == CYCLE, 600)

    with_proofs(with_bmcs(cluster("m1", "w1")), scenario)


# --- repairs -------------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(("spec", "host"), [(SMALL, "w1"), (HIGHLY_AVAILABLE, "m1")], ids=["worker", "control plane"])
def test_a_frozen_host_is_repaired_once_and_each_step_is_an_event(spec, host):
    async def scenario(sim):
        api, log, events = add_database(sim, host), EventLog(), []
        sim.each.append(lambda report: events.extend(event.text for event in log.new(report) if event.reason == "HostPower"))
        sim.bmcs.of(host).swaps_bytes = True
        began = sim.model.now()
        sim.bmcs.freeze(host)
        await sim.until(lambda _: not held_by(api, host, POD), 145)
        assert sim.model.now() - began > 60
        await without_a_trace(sim)
        assert events == [
            f"{host} is being powered off, because its kubelet and its SSH server are silent",
            f"{host} is off; its pods and volumes are being freed",
            f"{host} is off, and its pods and volumes were freed; it is being powered on",
            f"{host} was powered on, and has not answered yet",
            f"{host} is back",
        ]
        sim.bmcs.freeze(host)
        assert "within the last 24 hours" in (await problem_of(sim, host, Reason.HOST_NOT_REPAIRED)).message
        assert (orders(sim), sim.last.blocked) == ({host: CYCLE}, True)

    with_proofs(with_bmcs(spec), scenario)


@pytest.mark.parametrize(
    ("fault", "reason", "text", "is_freed"),
    [
        ({"answers": False}, Reason.BMC_UNAVAILABLE, "timed out", False),
        ({"obeys": False}, Reason.HOST_NOT_REPAIRED, "tried already", False),
        ({"boots": False}, Reason.HOST_NOT_REPAIRED, "was powered on more than 10 minutes ago", True),
    ],
    ids=["silent BMC", "deaf BMC", "no boot"],
)
def test_a_repair_that_fails_needs_a_person_and_frees_only_what_is_off(fault, reason, text, is_freed):
    async def scenario(sim):
        api = add_database(sim, "w1")
        vars(sim.bmcs.of("w1")).update(fault)
        sim.bmcs.freeze("w1")
        assert text in (await problem_of(sim, "w1", reason)).message
        await sim.until(lambda r: r.blocked, 1800)
        before = list(sim.bmcs.of("w1").orders)
        await asyncio.sleep(1800)
        assert (sim.bmcs.of("w1").orders, not held_by(api, "w1", POD)) == (before, is_freed)
        if not is_freed:
            sim.bmcs.of("w1").hangs_at = 0  # a person pulls the plug
            assert (await ask(sim, "is-off:w1")).state is RequestState.DONE
            assert held_by(api, "w1", POD) == []
        sim.model.power_on(sim.machine("w1"))
        await without_a_trace(sim)

    with_proofs(with_bmcs(SMALL), scenario)


def _edit(sim, **changes):
    sim.submit(type(sim.desired.spec).model_validate(sim.desired.spec.dump() | changes))


async def _many_fail(sim):
    sim.bmcs.freeze("w2")


async def _api_is_unreadable(sim):
    sim.workloads.failing = True


async def _paused(sim):
    _edit(sim, paused=True)


async def _maintenance(sim):
    _edit(sim, hosts=[{**host, "maintenance": host["name"] == "w1"} for host in sim.desired.spec.dump()["hosts"]])


async def _own_host(sim):
    await sim.operators[-1].kill()
    sim.wrap = lambda ports: replace(ports, boot_id=sim.machine("w1").boot_id)
    sim.start()


@pytest.mark.parametrize(
    ("obstacle", "text"),
    [(_many_fail, "2 hosts fail together"), (_api_is_unreadable, ""), (_paused, ""), (_own_host, "operator itself")],
)
def test_no_repair_begins(obstacle, text):
    async def scenario(sim):
        sim.bmcs.freeze("w1")
        await obstacle(sim)
        await asyncio.sleep(600)
        told = [problem.message for problem in sim.last.problems if problem.reason is Reason.HOST_NOT_REPAIRED]
        assert (orders(sim), bool(told), all(text in message for message in told)) == ({}, bool(text), True)

    with_proofs(with_bmcs(SMALL), scenario)


@pytest.mark.parametrize("cause", ["maintenance", "unplugged"])
def test_a_host_that_a_person_has_just_switched_on_gets_the_whole_time_to_boot(cause):
    async def scenario(sim):
        spec, bmc = sim.desired.spec, sim.bmcs.of("w1")
        if cause == "maintenance":
            await _maintenance(sim)
            await sim.settled()
        bmc.answers = False
        sim.model.power_off(sim.machine("w1"))
        await asyncio.sleep(1800)
        bmc.answers, bmc.hangs_at = True, sim.machine("w1").boots
        if cause == "maintenance":
            sim.submit(spec)
        await asyncio.sleep(540)
        assert orders(sim) == {}
        await without_a_trace(sim)

    with_proofs(with_bmcs(SMALL, after="10m"), scenario)


def test_a_host_of_which_only_ssh_or_only_the_kubelet_is_silent_is_left_on():
    async def scenario(sim):
        sim.model.network.cut.add("w1")
        await asyncio.sleep(600)
        sim.model.network.cut.clear()
        sim.model.network.partitions.add(frozenset(("m1", "w1")))
        await asyncio.sleep(600)
        assert (orders(sim), sim.last.view.cluster.nodes["w1"].stale) == ({}, True)

    with_proofs(with_bmcs(SMALL), scenario)


def test_a_member_that_may_still_vote_is_not_switched_off_if_the_quorum_needs_it():
    async def scenario(sim):
        sim.machine("m2").units.stop("kubelet", sim.model.now())
        sim.model.network.cut.add("m2")
        assert "its etcd member may still vote" in (await problem_of(sim, "m2", Reason.HOST_NOT_REPAIRED)).message
        assert orders(sim) == {}

    with_proofs(with_bmcs(cluster("m1", "m2")), scenario)


@pytest.mark.parametrize("side", ["before", "after"])
@pytest.mark.parametrize("effect", [3, 4, *(pytest.param(number, marks=pytest.mark.thorough) for number in (1, 2, *range(5, 14)))])
def test_another_operator_finishes_a_repair(effect, side):
    async def scenario(sim):
        api, effects = add_database(sim, "w1"), sim.operators[-1].effects
        await asyncio.sleep(120)
        effects.crash_at, effects.side = effects.count + effect, side
        sim.bmcs.freeze("w1")
        with pytest.raises(Crash):
            await sim.until(lambda _: False, 600)
        sim.start()
        await without_a_trace(sim)
        assert (orders(sim), held_by(api, "w1", POD)) == ({"w1": CYCLE}, [])

    with_proofs(with_bmcs(cluster("m1", "w1")), scenario)


@pytest.mark.thorough
def test_an_upgrade_goes_on_after_the_repair_of_a_host():
    async def scenario(sim):
        sim.submit(specs.upgraded(sim.desired.spec))
        await sim.until(lambda r: bool(r.view.state.inventory["m1"].drained))
        sim.bmcs.freeze("w2")
        await sim.settled()
        assert (orders(sim), len({node.version for node in sim.kube.nodes.values()})) == ({"w2": CYCLE}, 1)

    with_proofs(with_bmcs(SMALL), scenario)


@pytest.mark.thorough
def test_a_host_that_we_have_switched_off_is_switched_on_for_a_restore():
    async def scenario(sim):
        snapshot = sim.machine("m2").snapshots[0].revision
        sim.bmcs.of("m1").delay = 40
        sim.bmcs.freeze("m1")
        await sim.until(lambda r: "m1" in r.view.state.outages and r.view.state.outages["m1"].step == OutageStep.FREE)
        report = await sim.apply(sim.desired.spec, annotations={RESTORE_ANNOTATION: f"m2/{snapshot}"})
        assert (orders(sim), report.view.state.restore.request) == ({"m1": CYCLE}, f"m2/{snapshot}")
        await without_a_trace(sim)

    with_proofs(with_bmcs(HIGHLY_AVAILABLE), scenario)


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.thorough) for seed in (*range(2, 7), 29))])
def test_random_nights_end_well(seed):
    """With 29, a host is off on request while the API is down: its freeing waits, which is no deadlock."""
    assert dead_hosts.run(seed)[0].problems == []


def test_a_host_in_maintenance_that_a_person_has_uncordoned_is_drained_again_before_its_power_is_cut():
    async def scenario(sim):
        document = sim.desired.spec.dump()
        document["hosts"][1]["maintenance"] = True
        await sim.apply(SealClusterSpec.model_validate(document))
        sim.kube.nodes["w1"].unschedulable = False
        sim.kube.blocked_evictions["w1"] = "a PDB"
        send(sim, "off:w1")
        await asyncio.sleep(200)
        assert orders(sim) == {}
        sim.kube.blocked_evictions.clear()
        await sim.until(lambda _: orders(sim) == {"w1": [Power.OFF]}, 300)

    with_proofs(with_bmcs(cluster("m1", "w1"), after=None), scenario)
