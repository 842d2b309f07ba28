"""An edit that loses many hosts changes nothing until a person approves it."""

import asyncio
import json

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, APPROVE_REMOVAL_ANNOTATION, TAKE_OVER_ANNOTATION, RemovalApproval
from sim.planes import simulate_operator
from sim.records.test_old_records import backup_of, bring_back
from sim.scaling.test_renames import named
from sim.simulate import cluster, simulate
from simulator import specs
from simulator.status_contract import condition

HA = ("m1", "m2", "m3", "w1", "w2")
SMALL = ("m1", "w1", "w2")
PERIOD = {"removalPeriod": "10m"}


async def waiting(sim):
    generation = sim.desired.generation
    return await sim.until(lambda r: r.view.generation == generation and r.view.removal is not None, 120)


def approval(report):
    return {APPROVE_REMOVAL_ANNOTATION: report.view.removal.digest}


def test_an_overlay_that_repeats_one_host_waits_and_its_revert_changes_nothing():
    async def scenario(sim):
        await sim.settled()
        sim.work()
        sim.submit(cluster("m1"))
        report = await waiting(sim)
        assert report.view.removal.hosts == ("m2", "m3", "w1", "w2")
        stalled = report.conditions["Stalled"]
        assert stalled.reason == "AwaitingRemovalApproval"
        assert "reset m2, m3, w1, w2" in stalled.message
        assert f"{APPROVE_REMOVAL_ANNOTATION}={report.view.removal.digest}" in stalled.message
        await sim.operators[-1].kill()
        sim.start()
        await asyncio.sleep(900)
        assert not sim.last.ready
        assert [name for name, node in sim.kube.nodes.items() if node.unschedulable] == []
        sim.submit(cluster(*HA))
        await sim.settled()
        assert sim.nodes() == list(HA)
        assert sim.work() == {}

    simulate(cluster(*HA), scenario, approves_removals=False)


def test_an_approval_removes_the_hosts_once():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1"))
        left_in_git = approval(await waiting(sim))
        await sim.apply(cluster("m1"), annotations=left_in_git)
        assert sim.nodes() == ["m1"]
        await sim.apply(cluster(*SMALL), annotations=left_in_git)
        sim.submit(cluster("m1"), annotations=left_in_git)
        again = approval(await waiting(sim))
        assert sim.nodes() == list(SMALL)
        await sim.apply(cluster("m1"), annotations=again)
        assert sim.clean("w1", "w2") == []

    simulate(cluster(*SMALL), scenario, approves_removals=False)


def test_an_approval_of_other_hosts_approves_nothing():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w1"))
        of_two = approval(await waiting(sim))
        sim.submit(cluster("m1"), annotations=of_two)
        assert (await waiting(sim)).view.removal.hosts == ("w1", "w2", "w3")

    simulate(cluster(*SMALL, "w3"), scenario, approves_removals=False)


def test_an_edit_cannot_drop_the_guard_together_with_the_hosts():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", rollout={"removalApproval": "Never"}))
        await waiting(sim)

    simulate(cluster(*SMALL), scenario, approves_removals=False)


def test_the_operators_policy_holds_for_a_manifest_that_says_never():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", rollout={"removalApproval": "Never"}), removal_approval=RemovalApproval.LARGE)
        await waiting(sim)

    simulate(cluster(*SMALL, rollout={"removalApproval": "Never"}), scenario, approves_removals=False)


def test_replacing_one_host_and_removing_a_lost_one_need_no_approval():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "m2", "m4", "w1"))
        sim.model.power_off(sim.machine("m4"))
        lost = {ACKNOWLEDGE_LOST_ANNOTATION: f"m4={sim.machine('m4').machine_id}"}
        await sim.apply(cluster("m1", "m2", "w1"), annotations=lost)
        assert sim.voters() == ["m1", "m2"]

    simulate(cluster("m1", "m2", "m3", "w1"), scenario, approves_removals=False)


def test_an_acknowledged_loss_excuses_only_hosts_that_do_not_answer():
    async def scenario(sim):
        await sim.settled()
        lost = {ACKNOWLEDGE_LOST_ANNOTATION: ",".join(f"{name}={sim.machine(name).machine_id}" for name in ("w1", "w2"))}
        sim.submit(cluster("m1"), annotations=lost)
        await waiting(sim)
        await sim.operators[-1].kill()
        sim.model.power_off(sim.machine("w1"))
        sim.model.power_off(sim.machine("w2"))
        sim.start()
        await sim.settled()
        assert sim.nodes() == ["m1"]

    simulate(cluster(*SMALL), scenario, approves_removals=False)


@pytest.mark.parametrize("accepted", [{}, {"fieldOfALaterRelease": True}])
@pytest.mark.sampled
def test_without_a_readable_previous_spec_nothing_is_changed(accepted):
    async def scenario(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        sim.management.state = json.dumps({**json.loads(sim.management.state), "accepted": accepted})
        sim.submit(cluster("m1"))
        sim.work()
        sim.start()
        approved = approval(await waiting(sim))
        await asyncio.sleep(300)
        assert sim.work() == {}
        await sim.apply(cluster("m1"), annotations=approved)
        assert sim.nodes() == ["m1"]

    simulate(cluster(*SMALL), scenario, approves_removals=False)


def test_dropping_the_successor_of_a_control_plane_host_waits():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "m2", "m4", "w1"))
        sim.model.power_off(sim.machine("m4"))
        await sim.until(lambda r: "m4" in r.view.hosts and r.view.hosts["m4"].error is not None)
        sim.submit(cluster("m1", "m2", "w1"))
        assert (await waiting(sim)).view.removal.hosts == ("m3",)
        await asyncio.sleep(300)
        assert sim.voters() == ["m1", "m2", "m3"]

    simulate(cluster("m1", "m2", "m3", "w1"), scenario, approves_removals=False)


def test_a_second_commit_counts_with_a_removal_under_way_and_goes_on_waiting():
    async def scenario(sim):
        await sim.settled()
        sim.kube.blocked_evictions["w2"] = "a disruption budget"
        sim.submit(cluster("m1", "w1", "w3"))
        await sim.until(lambda r: r.view.state.inventory["w2"].leaving)
        sim.submit(cluster("m1", "w3"))
        assert (await waiting(sim)).view.removal.hosts == ("w1",)
        sim.kube.blocked_evictions.clear()
        await sim.until(lambda r: "w2" not in r.view.hosts)
        await sim.operators[-1].kill()
        sim.start()
        await waiting(sim)
        assert sim.nodes() == ["m1", "w1", "w3"]

    simulate(cluster(*SMALL, "w3"), scenario, approves_removals=False)


def test_nothing_else_of_a_waiting_edit_is_carried_out_but_a_pause():
    async def scenario(sim):
        before = (await sim.settled()).view.spec
        sim.submit(cluster("m1", "w3", kubeadm={"kubelet": {"maxPods": 50}}))
        assert (await waiting(sim)).view.spec == before
        sim.submit(cluster("m1", paused=True))
        assert (await waiting(sim)).view.spec.paused

    simulate(cluster(*SMALL), scenario, approves_removals=False)


def test_an_invalid_edit_after_a_waiting_one_does_not_put_that_in_force():
    async def tell(plane):
        done = sum(plane.jobs().values())
        plane.submit(specs.spec(1, 0))
        await plane.until(lambda: "removal" in plane.object()["status"], 60)
        assert plane.object()["status"]["removal"]["hosts"] == ["w1", "w2"]
        assert condition(plane.object(), "SpecValid")[0] == "True"
        plane.submit(specs.spec(1, 0, kubeadm={"kubelet": {"maxPods": "200"}}))
        await plane.until(lambda: condition(plane.object(), "SpecValid")[0] == "False", 60)
        await asyncio.sleep(300)
        assert sum(plane.jobs().values()) == done
        plane.submit(specs.spec(1, 2))
        await plane.until(plane.ready, 120)
        assert "removal" not in plane.object()["status"]

    simulate_operator(tell, specs.spec(1, 2), ready=True, approves_removals=False)


def test_a_waiting_edit_that_has_lost_the_pause_does_not_end_it():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*SMALL, paused=True))
        await sim.until(lambda r: r.view.spec.paused)
        sim.submit(cluster("m1"))
        report = await waiting(sim)
        assert report.view.spec.paused
        for kind in ("Ready", "Paused"):
            assert f"{APPROVE_REMOVAL_ANNOTATION}={report.view.removal.digest}" in report.conditions[kind].message
        await sim.apply(cluster("m1"), annotations=approval(report))
        assert sim.nodes() == ["m1"]

    simulate(cluster(*SMALL), scenario, approves_removals=False)


def test_a_take_over_does_not_put_the_spec_of_old_records_in_force_while_the_newest_one_waits():
    newest = cluster("m1")

    async def scenario(sim):
        await sim.settled()
        backup = backup_of(sim)
        sim.submit(newest)
        await sim.apply(newest, annotations=approval(await waiting(sim)))
        await bring_back(sim, backup, spec=newest)
        held = await sim.until(lambda r: r.view.hold is not None and bool(r.view.hold.take_over))
        take_over = {TAKE_OVER_ANNOTATION: held.view.hold.take_over}
        sim.submit(newest, annotations=take_over)
        await asyncio.sleep(300)
        assert sim.clean("w1", "w2") == []
        await sim.apply(newest, annotations=take_over | approval(sim.last))
        assert sim.inventory() == ["m1"]

    simulate(cluster(*SMALL), scenario, approves_removals=False)


def test_an_edit_that_resets_both_hosts_of_a_cluster_waits():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w1", roles={"m1": ["worker"], "w1": ["control-plane"]}))
        assert (await waiting(sim)).view.removal.hosts == ("m1", "w1")

    simulate(cluster("m1", "w1"), scenario, approves_removals=False)


@pytest.mark.parametrize("seconds", [2, 60])
def test_small_commits_add_up_and_go_on_waiting_after_the_period(seconds):
    async def scenario(sim):
        await sim.settled()
        for workers in (("w1", "w2"), ("w1",), ()):
            sim.submit(cluster("m1", *workers, rollout=PERIOD))
            await asyncio.sleep(seconds)
        await asyncio.sleep(700)
        assert sim.nodes() == list(SMALL)
        await sim.apply(sim.desired.spec, annotations=approval(sim.last))
        assert sim.nodes() == ["m1"]

    simulate(cluster(*SMALL, "w3", rollout=PERIOD), scenario, approves_removals=False)


@pytest.mark.parametrize(
    ("hosts", "first", "second"),
    [("m1 w1 w2 w3", "m1 w1 w2", "m1 w1"), ("m1 w1 w2", "m1 w1=a w2", "m1 w1=a w2=b"), ("m1 m2 m3 w1", "m1 m2 m4 w1", "m1 m5 m4 w1")],
)
def test_the_period_outlasts_the_operator_and_an_edit_that_shortens_it(hosts, first, second):
    async def scenario(sim):
        await sim.settled()
        await sim.apply(named(first))
        await sim.assert_new_operator_is_idle()
        sim.submit(named(second, rollout={"removalPeriod": "1s"}))
        assert len((await waiting(sim)).view.removal.hosts) == 1

    simulate(named(hosts), scenario, approves_removals=False)


def test_a_machine_counts_once_and_only_within_the_period():
    async def scenario(sim):
        await sim.settled()
        for hosts in ("m1 w1=a w2 w3", "m1 w2 w3"):
            await sim.apply(named(hosts, rollout=PERIOD), 600)
        await asyncio.sleep(600)
        report = await sim.apply(cluster("m1", "w3", rollout=PERIOD), 600)
        assert list(report.view.state.removed_machines) == [sim.machine("w2").machine_id]

    simulate(named("m1 w1 w2 w3", rollout=PERIOD), scenario, approves_removals=False)


async def hosts_after_deletion(plane):
    plane.delete()
    await plane.until(lambda: plane.object() is None, 600)
    return sorted(machine.name for machine in plane.model.machines.values() if machine.owner is not None)


@pytest.mark.parametrize(("first", "trial"), [("Retain", "Reset"), ("Retain", "Retain"), ("Reset", "Reset")])
def test_deleting_a_trial_cluster_that_waits_keeps_the_retained_one_of_its_name(first, trial):
    spec = cluster(*SMALL, rollout={"removalApproval": "Always"})

    async def tell(plane):
        plane.submit(spec, deletionPolicy="Retain")
        assert await hosts_after_deletion(plane) == list(SMALL)
        plane.submit(cluster("m5", "w5", deletionPolicy=trial))
        await asyncio.sleep(100)
        assert condition(plane.object(), "Ready")[1] == "AwaitingRemovalApproval"
        assert await hosts_after_deletion(plane) == list(SMALL)
        assert "demo-ca" in plane.secrets()

    simulate_operator(tell, spec, ready=True, deletionPolicy=first, approves_removals=False)


@pytest.mark.parametrize(
    ("accepted", "hosts", "more", "left"),
    [
        ("Retain", "m1 w1", {"kubeadm": {"kubelet": {"maxPods": "200"}}}, ["m1", "w1"]),
        ("Retain", "m1 w1", {"network": {"podSubnet": "nonsense"}}, ["m1", "w1"]),
        ("Retain", "m1=a w1", {}, ["m1", "w1"]),
        ("Retain", "m1 w1", {}, []),
        ("Reset", "m1", {}, []),
        ("Reset", "m1 w1", {"kubeadm": {"kubelet": {"maxPods": "200"}}}, []),
    ],
)
@pytest.mark.sampled
def test_a_deletion_right_after_an_edit_cleans_hosts_only_by_an_accepted_spec(accepted, hosts, more, left):
    async def tell(plane):
        plane.submit(named(hosts), deletionPolicy="Reset", **more)
        assert await hosts_after_deletion(plane) == left

    simulate_operator(
        tell, cluster("m1", "w1", rollout={"removalApproval": "Always"}), ready=True, deletionPolicy=accepted, approves_removals=False
    )
