"""A host may get another address in the middle of anything else."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import (
    ACKNOWLEDGE_LOST_ANNOTATION,
    RESTORE_ANNOTATION,
    RETIRE_AUTHORITIES_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    Reason,
)
from sealcluster.core.plan import Action, Stops
from sealcluster.phases import etcd_restore
from sealcluster.phases.move_hosts import UPDATE_MEMBER, MoveHosts
from sealcluster.rules.disruption.disruption import reason_not_to_disrupt
from sealcluster.rules.network.node_addresses import must_move
from sealcluster.rules.removal.host_removal import REMOVE_MEMBER
from sim.etcd.common import annotate, snapshot
from sim.network.test_moves import NEW, moved, ship
from sim.simulate import cluster, rows, simulate
from sim.updates.common import images
from simulator import scenarios, specs

THREE = ("m1", "m2", "m3")


def awaits_approval(report):
    return any(problem.reason == Reason.AWAITING_APPROVAL for problem in report.problems)


@pytest.mark.parametrize("busy_with", ["approval", "maintenance"])
def test_a_host_that_is_not_updated_is_cleaned_at_its_new_address(busy_with):
    more = {"images": images("v1.35.2"), "rollout": {"approval": "Manual"}} if busy_with == "approval" else {}
    control_plane, worker = rows("m1", "w1")

    async def scenario(sim):
        await sim.settled()
        before = sim.last.view.state.inventory["w1"]
        ship(sim.model, {"w1": NEW["w1"]})
        sim.submit(specs.spec(hosts=[control_plane, {**worker, "address": NEW["w1"], "maintenance": busy_with == "maintenance"}], **more))
        await asyncio.sleep(200)
        entry = sim.last.view.state.inventory["w1"]
        assert (entry.address, entry.clean, entry.clean_env) == (NEW["w1"], before.clean, before.clean_env)
        sim.submit(cluster("m1", **more))
        await sim.until(lambda report: "w1" not in report.view.state.inventory, 600)
        assert (sim.clean("w1"), sim.nodes()) == ([], ["m1"])

    simulate(cluster("m1", "w1"), scenario)


def test_a_host_moves_before_it_changes_to_new_authorities():
    async def scenario(sim):
        await sim.settled()
        asked = {ROTATE_AUTHORITIES_ANNOTATION: "1"}
        annotate(sim, asked)
        await sim.until(awaits_approval)
        asked[RETIRE_AUTHORITIES_ANNOTATION] = "1"
        sim.submit(specs.spec(hosts=[{**row, "maintenance": row["name"] == "m3"} for row in rows(*THREE)]), annotations=asked)
        await asyncio.sleep(45)
        ship(sim.model, {"m3": NEW["m3"]})
        await sim.apply(moved(THREE, {"m3": NEW["m3"]}), 600, annotations=asked)
        steps = [step for step in sim.work()["m3"] if step in ("move", "trust-authorities")]
        assert steps == ["move", "trust-authorities"]

    simulate(cluster(*THREE), scenario)


async def restore_between_two_moves(sim):
    await sim.settled()
    request = await snapshot(sim)
    for name in THREE:
        sim.model.network.put(NEW[name], sim.machine(name))
    sim.submit(specs.spec(hosts=[{**row, "nodeIP": NEW[row["name"]]} for row in rows(*THREE)]))
    await sim.until(lambda report: report.view.hosts["m1"].done("move"))
    scenarios.lose_quorum(sim)
    annotate(sim, {RESTORE_ANNOTATION: request})
    await sim.until(
        lambda report: bool(sim.model.ledger.violations) or (report.ready and report.view.state.restore.request == request), 900
    )


def test_a_restore_does_not_wait_for_moves_that_need_etcd():
    async def scenario(sim):
        await restore_between_two_moves(sim)
        assert {member.peer_url for member in sim.kube.etcd.voters()} == {f"https://{NEW[name]}:2380" for name in THREE}

    simulate(cluster(*THREE), scenario)


def test_the_simulator_notices_a_restore_that_does(monkeypatch):
    monkeypatch.setattr(etcd_restore, "cannot_stay", must_move)
    with pytest.raises(AssertionError, match=r"a cycle of waits: .*begin to restore etcd waits for m2 to move"):
        simulate(cluster(*THREE), restore_between_two_moves)


def test_a_host_that_is_removed_before_it_has_answered_at_its_new_address_can_still_be_cleaned():
    async def scenario(sim):
        await sim.settled()
        ship(sim.model, {"w1": NEW["w1"]})
        sim.submit(cluster("m1"))
        report = await sim.until(lambda report: report.blocked)
        assert "put it into spec.hosts with that address" in report.assessment.blocked.message
        await sim.apply(moved(("m1", "w1"), {"w1": NEW["w1"]}))
        await sim.apply(cluster("m1"))
        assert sim.clean("w1") == []

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.sampled
def test_etcd_learns_new_addresses_and_drops_a_lost_member_one_after_another():
    async def scenario(sim):
        await sim.settled()
        sim.model.power_off(sim.machine("m1"))
        ship(sim.model, {name: NEW[name] for name in ("m2", "m3")})
        sim.submit(moved(("m2", "m3"), NEW), annotations={ACKNOWLEDGE_LOST_ANNOTATION: f"m1={sim.machine('m1').machine_id}"})
        report = await sim.until(lambda report: any(action.type is UPDATE_MEMBER for action in report.running.values()))
        view = report.view
        updating = {queue: action for queue, action in report.running.items() if action.type is UPDATE_MEMBER}
        assert "tell etcd the new address" in reason_not_to_disrupt(replace(view, running=updating), view.hosts["m1"], Stops.MEMBER).text
        removing = {"m3": Action("remove-hosts", REMOVE_MEMBER, "m3", subject="m1")}
        planned = MoveHosts().plan(replace(view, running=removing)).actions
        assert [str(action.waiting_for) for action in planned if action.type is UPDATE_MEMBER] == ["the etcd change on m3"]
        await sim.settled()
        assert sim.voters() == ["m2", "m3"]

    simulate(cluster(*THREE), scenario)
