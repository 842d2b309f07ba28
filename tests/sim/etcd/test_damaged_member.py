"""A member with damaged data is named, and replaced where that is allowed and safe."""

import asyncio

import pytest

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.status import ConditionStatus
from sealcluster.controller.metrics import Metrics
from sim.etcd.common import MINUTE, annotate, command_in, has, restore, snapshot, stalled, write
from sim.etcd.test_backups import backed_up, begin, in_store
from sim.simulate import PATIENCE, cluster, job_runs, simulate
from simulator import scenarios
from simulator.etcd_damage import INVALID_DATABASE, delete, diverge, garble, member_on
from simulator.lost_data import start_empty
from simulator.simulation import released
from simulator.specs import upgraded

HOSTS = ("m1", "m2", "m3", "w1")


def repairing(*names, **more):
    return cluster(*names, hostRepair={"rebuild": True}, etcd={"snapshots": {"interval": "10m"}}, **more)


async def replaced(sim, name):
    report = await sim.until(lambda r: r.view.hosts[name].treatment.running, 15 * MINUTE)
    assert report.conditions[C.ETCD_HEALTHY].message == f"{name}: its etcd member has damaged data, and is being replaced"
    await sim.settled(10 * MINUTE)
    assert not sim.last.view.hosts[name].treatment.running


def inflict(sim, damage, name):
    damage(sim.model if damage is start_empty else sim.kube, sim.machine(name))


def metrics(sim):
    return Metrics(lambda: [sim.last]).text().decode().replace('name="demo",namespace="default",', "")


@pytest.mark.parametrize(("damage", "name"), [(garble, "m2"), (delete, "m3"), (start_empty, "m1"), (diverge, "m1")])
def test_a_damaged_member_is_replaced_without_losing_a_write(damage, name):
    async def scenario(sim):
        await sim.settled()
        before, seen = set(sim.kube.etcd.members), []
        old = member_on(sim.kube, sim.machine(name))
        sim.each.append(lambda r: seen.extend(k for k in (C.DRIFTED, C.STALLED) if r.conditions[k].status is ConditionStatus.TRUE))
        inflict(sim, damage, name)
        write(sim, "after-the-damage")
        await replaced(sim, name)
        assert before - set(sim.kube.etcd.members) == {old.id}
        assert (sim.voters(), seen) == (["m1", "m2", "m3"], [])
        assert has(sim, "after-the-damage")
        assert 'sealcluster_repair_timestamp_seconds{step="replace-member"}' in metrics(sim)
        assert 'sealcluster_hosts{state="etcd_lost"} 0.0' in metrics(sim)

    simulate(repairing(*HOSTS), scenario)


def test_without_permission_the_status_quotes_etcd_until_a_person_asks():
    async def scenario(sim):
        await sim.settled()
        sim.work()
        garble(sim.kube, sim.machine("m2"))
        message = await stalled(sim, "rebuild is not set")
        assert message.startswith(f"m2: etcd keeps crashing (exit code 1): {INVALID_DATABASE};")
        assert command_in(message) == {"sealcluster.io/repair": "m2"}
        await asyncio.sleep(2 * MINUTE)
        assert (sim.work(), sim.last.conditions[C.ETCD_HEALTHY].reason) == ({}, Reason.ETCD_CORRUPT)
        assert all(f'sealcluster_hosts{{state="{state}"}} 1.0' in metrics(sim) for state in ("sick", "etcd_lost"))
        annotate(sim, command_in(message))
        await replaced(sim, "m2")

    simulate(cluster(*HOSTS), scenario)


def test_a_second_member_is_not_replaced_on_the_same_day():
    async def scenario(sim):
        await sim.settled()
        garble(sim.kube, sim.machine("m2"))
        await replaced(sim, "m2")
        garble(sim.kube, sim.machine("m3"))
        annotate(sim, command_in(await stalled(sim, "less than a day ago")))
        await replaced(sim, "m3")

    simulate(repairing(*HOSTS), scenario)


@pytest.mark.sampled
def test_a_member_stays_while_another_one_is_down():
    async def scenario(sim):
        await sim.settled()
        sim.model.pods.crashing["m3", "etcd.yaml"] = "failed to read WAL, cannot be repaired: no space left on device"
        garble(sim.kube, sim.machine("m2"))
        await stalled(sim, "etcd is not healthy on m3;")
        assert sim.last.view.state.treatments == {}
        sim.model.pods.crashing.clear()
        await replaced(sim, "m2")

    simulate(repairing(*HOSTS), scenario)


@pytest.mark.parametrize(("members", "damaged", "keeps_writes"), [(1, 1, False), (2, 1, True), (3, 2, True)])
def test_without_a_quorum_the_remedy_restores_the_best_data(members, damaged, keeps_writes):
    async def scenario(sim):
        await sim.settled()
        write(sim, "after-the-snapshot")
        for name in HOSTS[:damaged]:
            garble(sim.kube, sim.machine(name))
        await restore(sim, command_in(await stalled(sim, ", which lack"))[RESTORE_ANNOTATION])
        await sim.settled()
        assert has(sim, "after-the-snapshot") == keeps_writes

    simulate(repairing(*HOSTS[:members]), scenario)


def test_a_host_that_has_yet_to_join_is_no_third_member():
    async def scenario(sim):
        await sim.settled()
        garble(sim.kube, sim.machine("m2"))
        sim.submit(repairing("m1", "m2", "m3"))
        await sim.until(lambda r: "m3" in r.view.state.inventory)
        await restore(sim, command_in(await stalled(sim, "fewer than three members"))[RESTORE_ANNOTATION])
        await sim.settled()
        assert sim.voters() == ["m1", "m2", "m3"]

    simulate(repairing("m1", "m2"), scenario)


@pytest.mark.parametrize("damage", [diverge, start_empty])
def test_backups_come_from_the_other_members(damage):
    async def scenario(sim):
        await asyncio.sleep(MINUTE)
        before = set(in_store(sim))
        inflict(sim, damage, "m1")
        await asyncio.sleep(25 * MINUTE)
        assert sim.last.conditions[C.STALLED].reason is Reason.ETCD_CORRUPT
        stored = {backup.revision for backup in set(in_store(sim)) - before}
        assert stored
        assert stored <= {each.revision for each in sim.machine("m2").snapshots}

    simulate(backed_up("m1", "m2", "m3"), scenario, prepare=begin)


def in_maintenance(name):
    spec = repairing(*HOSTS)
    return spec.model_copy(update={"hosts": tuple(host.model_copy(update={"maintenance": host.name == name}) for host in spec.hosts)})


EDITS = {
    "its removal": repairing("m1", "m3", "m4", "w1"),
    "another removal": repairing("m1", "m2", "w1"),
    "its maintenance": in_maintenance("m2"),
    "another maintenance": in_maintenance("m3"),
    "an upgrade": upgraded(repairing(*HOSTS)),
}
STEPS = ("etcd-replace-stop", "etcd-replace-start")


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("edit", EDITS)
def test_an_edit_in_the_middle_never_costs_the_quorum(edit, step):
    async def scenario(sim):
        await sim.settled()
        quorums = []
        sim.each.append(lambda _: quorums.append(sim.kube.etcd.quorum()))
        garble(sim.kube, sim.machine("m2"))
        await job_runs(sim, "m2", step)
        await sim.apply(EDITS[edit])
        assert sim.voters() == [host.name for host in EDITS[edit].control_plane()]
        assert all(quorums)

    simulate(repairing(*HOSTS), scenario)


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("is_aborted", [False, True])
def test_a_restore_in_the_middle_ends_with_three_members(is_aborted, step):
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        garble(sim.kube, sim.machine("m2"))
        await job_runs(sim, "m2", step)
        annotate(sim, {RESTORE_ANNOTATION: request})
        await job_runs(sim, "m1", "etcd-restore-stop")
        if is_aborted:
            annotate(sim, {})
        view = (await sim.settled()).view
        assert (sim.voters(), view.state.restore.aborted, view.hosts["m2"].treatment.running) == (["m1", "m2", "m3"], is_aborted, "")

    simulate(repairing(*HOSTS), scenario)


@pytest.mark.sampled
def test_a_deletion_in_the_middle_cleans_all_hosts():
    async def scenario(sim):
        await sim.settled()
        garble(sim.kube, sim.machine("m2"))
        await job_runs(sim, "m2", STEPS[0])
        sim.submit(sim.desired.spec, deleting=True)
        await sim.until(released)
        assert sim.clean(*HOSTS) == []

    simulate(repairing(*HOSTS), scenario)


@pytest.mark.thorough
def test_a_replacement_survives_the_operators_death_at_any_effect():
    def outcome(crash_at):
        async def scenario(sim):
            await sim.run_until(scenarios.ready, PATIENCE)
            await sim.operators[-1].kill()
            garble(sim.model.kube_of(sim.state_id()), sim.model.machine("m2"))
            await sim.run_until(scenarios.ready, 20 * MINUTE, crash_at)

        return scenarios.outcome_of(3, repairing("m1", "m2", "m3"), scenario, tested=1)

    smooth, crashes = scenarios.crashes(outcome, scenarios.all_sides())
    assert len(smooth.effects) > 12
    assert [str(crashed) for crashed in crashes if crashed.outcome.problems] == []


@pytest.mark.parametrize("diverged", ["m1", "m2", "m3"])
def test_the_member_that_reports_an_inconsistency_is_replaced_only_if_the_others_agree(diverged):
    """etcd's check at the start ends a member if any one peer differs, until the peers compact."""

    async def scenario(sim):
        await sim.settled()
        members = {name: member_on(sim.kube, sim.machine(name)) for name in HOSTS[:3]}
        diverge(sim.kube, sim.machine(diverged))
        members["m1"].crash = f"discovery failed: {members['m1'].id} found data inconsistency with peers"
        await asyncio.sleep(4 * MINUTE)
        members["m1"].crash = ""
        await asyncio.sleep(21 * MINUTE)
        assert [name for name, member in members.items() if member.id not in sim.kube.etcd.members] == [diverged]

    simulate(repairing(*HOSTS), scenario)
