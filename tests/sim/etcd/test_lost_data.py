"""An etcd that has started empty or with older data is no witness: nothing is concluded from it, written to it or backed up from it."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sealcluster.core.errors import TransientError
from sealcluster.core.etcd.data_identity import DataLoss
from sealcluster.core.state.etcd import DataRecord
from sealcluster.engine.monitors.data_identity import DataMonitor
from sim.etcd.common import MINUTE, annotate, command_in, has, restore, snapshot, stalled, way, write
from sim.etcd.test_backups import backed_up, begin, in_store
from sim.simulate import cluster, simulate
from simulator.lost_data import refill, save_disks, snapshot_vms, start_empty
from simulator.model.workload import ModelWorkload
from simulator.simulation import released

SMALL = ("m1", "w1", "w2")
LARGE = ("m1", "m2", "m3", "w1")
LOST = "etcd has lost its data on m1"


def guarded(*names):
    return cluster(*names, rollout={"removalApproval": "Always"})


async def stop_operator(sim, *, forget_identity=False):
    """End the operator. Without the identity, the records are those of 0.2.0."""
    await sim.operators[-1].kill()
    if forget_identity:
        state, version = await sim.management.load_state()
        await sim.management.save_state(replace(state, data=DataRecord()), version)


async def assert_named_and_left_alone(sim, minutes=10):
    """Check that the loss is named within two minutes of the boot, and that no host gets a job for a while. Return the message."""
    sim.work()
    await sim.until(lambda _: sim.machine("m1").powered)
    await sim.until(lambda r: LOST in r.conditions[C.STALLED].message, 2 * MINUTE)
    # While the host is only away, the other members' backups go on, and replace older ones on the workers.
    assert {step for steps in sim.work().values() for step in steps} <= {"backup-copies"}
    await asyncio.sleep(minutes * MINUTE)
    assert sim.work() == {}
    assert sim.last.conditions[C.ETCD_HEALTHY].status is ConditionStatus.FALSE
    assert sim.last.conditions[C.ETCD_HEALTHY].message.startswith(LOST)
    assert sim.last.conditions[C.STALLED].message.startswith(LOST)
    return sim.last.conditions[C.STALLED].message


@pytest.mark.parametrize("hosts", [SMALL, LARGE])
def test_mounting_the_disk_is_the_whole_repair(hosts):
    async def scenario(sim):
        await sim.settled()
        write(sim, "before")
        mount = start_empty(sim.model, sim.machine("m1"))
        message = await assert_named_and_left_alone(sim)
        assert message.index("mount it") < message.index("kubectl")
        offers_restore = any("restore" in report.conditions[C.STALLED].message for report in sim.operators[-1].reports)
        assert offers_restore == (hosts == SMALL)
        mount()
        await sim.settled(5 * MINUTE)
        assert sim.work() == {}
        assert has(sim, "before")

    simulate(guarded(*hosts), scenario, approves_removals=False)


@pytest.mark.parametrize("hosts", [SMALL, LARGE])
def test_without_the_disk_the_printed_remedy_leads_to_ready(hosts):
    async def scenario(sim):
        await sim.settled()
        write(sim, "before")
        await snapshot(sim)
        start_empty(sim.model, sim.machine("m1"))
        annotate(sim, command_in(await assert_named_and_left_alone(sim, 2)))
        await sim.settled(15 * MINUTE)
        assert has(sim, "before")
        assert set(sim.work().get("w1", ())) <= {"backup-copies"}

    simulate(guarded(*hosts), scenario, approves_removals=False)


def test_a_running_step_writes_nothing_to_an_api_server_that_has_just_come_back():
    async def scenario(sim):
        await sim.settled()
        observer = sim.operators[-1].engine._observer
        start_empty(sim.model, sim.machine("m1"))
        await sim.until(lambda report: report.view.cluster.answered_by == "m2")
        written = []
        while not sim.last.view.without_data:
            name = f"write-{len(written)}"
            await observer.workload().apply_object({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}})
            written.append(name)
            await asyncio.sleep(0.5)
        assert written
        assert set(written) <= {key.name for key in sim.kube.objects}

    simulate(guarded(*LARGE), scenario, approves_removals=False)


def test_a_reboot_with_the_disk_is_no_loss():
    async def scenario(sim):
        await sim.settled()
        sim.model.reboot(sim.machine("m1"))
        await asyncio.sleep(5 * MINUTE)
        assert sim.last.ready
        assert not any(report.view.without_data for report in sim.operators[-1].reports)

    simulate(guarded(*SMALL), scenario, approves_removals=False)


def test_the_only_member_with_the_latest_writes_stays_beside_a_maintenance():
    async def scenario(sim):
        await sim.settled()
        hosts = tuple(host.model_copy(update={"maintenance": host.name == "m3"}) for host in sim.desired.spec.hosts)
        await sim.apply(sim.desired.spec.model_copy(update={"hosts": hosts}))
        sim.machine("m3").units.stop("kubelet", sim.model.now())
        sim.model.pods.kill(sim.machine("m3"))
        await asyncio.sleep(70)
        start_empty(sim.model, sim.machine("m1"))
        assert command_in(await assert_named_and_left_alone(sim)) == {RESTORE_ANNOTATION: "m2/data"}

    simulate(guarded(*LARGE), scenario, approves_removals=False)


@pytest.mark.parametrize("hosts", [SMALL, LARGE])
def test_the_empty_member_cannot_replace_better_data(hosts):
    async def scenario(sim):
        await sim.settled()
        start_empty(sim.model, sim.machine("m1"))
        await stalled(sim, LOST)
        annotate(sim, {RESTORE_ANNOTATION: "m1/data"})
        await assert_named_and_left_alone(sim, 2)
        assert f"restoring etcd from m1/data: {LOST}" in [problem.message for problem in sim.last.problems]

    simulate(guarded(*hosts), scenario, approves_removals=False)


def test_the_host_without_its_disk_can_be_replaced_by_another_one():
    async def scenario(sim):
        await sim.settled()
        start_empty(sim.model, sim.machine("m1"))
        await stalled(sim, LOST)
        await sim.apply(cluster("m2", "m3", "m4", "w1"), 30 * MINUTE)
        assert sim.voters() == ["m2", "m3", "m4"]

    simulate(cluster(*LARGE), scenario)


def test_the_cluster_can_be_deleted_without_its_data():
    async def scenario(sim):
        await sim.settled()
        start_empty(sim.model, sim.machine("m1"))
        await stalled(sim, LOST)
        sim.submit(sim.desired.spec, deleting=True)
        await sim.until(released, 20 * MINUTE)
        assert sim.clean(*SMALL) == []

    simulate(cluster(*SMALL, deletionPolicy="Reset"), scenario)


def test_no_snapshot_and_no_backup_is_displaced():
    async def scenario(sim):
        await asyncio.sleep(3 * MINUTE)
        snapshots, backups = sim.machine("m1").snapshots, in_store(sim)
        start_empty(sim.model, sim.machine("m1"))
        await assert_named_and_left_alone(sim, 25)
        assert sim.machine("m1").snapshots == snapshots
        assert in_store(sim) == backups != []

    simulate(backed_up("m1", keep=1), scenario, prepare=begin)


@pytest.mark.parametrize(("hosts", "has_snapshots"), [(("m1",), False), (SMALL, True)])
def test_a_cluster_of_an_earlier_release_does_not_learn_the_identity_of_an_empty_etcd(hosts, has_snapshots):
    async def scenario(sim):
        await sim.settled()
        await stop_operator(sim, forget_identity=True)
        if not has_snapshots:
            sim.machine("m1").snapshots = ()
        mount = start_empty(sim.model, sim.machine("m1"))
        sim.start()
        await assert_named_and_left_alone(sim, 5)
        assert sim.last.view.state.data.uid == ""
        mount()
        await sim.settled(5 * MINUTE)
        assert sim.last.view.state.data.uid == sim.kube.etcd.uid

    simulate(guarded(*hosts), scenario, approves_removals=False)


def test_an_answer_that_may_be_from_an_empty_etcd_does_not_count(monkeypatch):
    async def times_out(_):
        raise TransientError("reading kubeadm's configuration: no answer in time")

    async def scenario(sim):
        await sim.settled()
        await stop_operator(sim, forget_identity=True)
        sim.machine("m1").snapshots = ()
        start_empty(sim.model, sim.machine("m1"))
        monkeypatch.setattr(ModelWorkload, "kubeadm_version", times_out)
        sim.work()
        sim.start()
        await asyncio.sleep(5 * MINUTE)
        assert sim.work() == {}
        assert "no answer in time" in sim.last.view.cluster.error

    simulate(guarded(*SMALL), scenario, approves_removals=False)


@pytest.mark.sampled
def test_facts_that_come_with_a_job_leave_the_verdict_on_a_member():
    async def scenario(sim):
        await sim.settled()
        start_empty(sim.model, sim.machine("m1"))
        await assert_named_and_left_alone(sim, 1)
        monitor, facts = DataMonitor(SimpleNamespace(state=sim.last.view.state)), sim.last.view.hosts["m1"].facts
        monitor.saw_host("m1", facts, monitor.expected())
        monitor.saw_host("m1", facts, None)
        assert monitor.loss_of_member("m1") is DataLoss.OTHER_DATA

    simulate(guarded(*SMALL), scenario, approves_removals=False)


def test_the_identity_is_not_learnt_while_a_node_is_missing():
    async def scenario(sim):
        await sim.settled()
        await stop_operator(sim, forget_identity=True)
        del sim.kube.nodes["w1"]
        sim.start()
        await asyncio.sleep(MINUTE)
        assert sim.last.view.state.data.uid == ""
        await sim.settled()
        assert sim.last.view.state.data.uid == sim.kube.etcd.uid

    simulate(guarded(*SMALL), scenario, approves_removals=False)


async def revert_to_before_a_join(sim):
    """Let a worker join, and revert all control-plane hosts to before that while no operator runs."""
    names = [str(host.name) for host in sim.desired.spec.hosts]
    revert = save_disks(sim.model, [sim.machine(name) for name in names if name.startswith("m")])
    await asyncio.sleep(5 * MINUTE)
    await sim.apply(guarded(*names, "w3"))
    await stop_operator(sim)
    mount = revert()
    sim.start()
    return mount


@pytest.mark.parametrize("hosts", [SMALL, LARGE])
def test_older_data_stay_older_when_their_revision_has_caught_up(hosts):
    async def scenario(sim):
        await sim.settled()
        await revert_to_before_a_join(sim)
        assert "gone back in time" in await assert_named_and_left_alone(sim)
        assert sim.last.view.hosts["m1"].facts.etcd.data.revision > sim.last.view.state.data.revision
        await stop_operator(sim)
        sim.model.reboot(sim.machine("m1"))
        sim.start()
        assert way(await assert_named_and_left_alone(sim, 2), "keep the running data") == {RESTORE_ANNOTATION: "m1/data"}
        await restore(sim, "m1/data")
        await sim.settled()
        assert "w3" in sim.nodes()

    simulate(guarded(*hosts), scenario, approves_removals=False)


@pytest.mark.parametrize(("minutes", "is_mount", "needs_confirmation"), [(1, False, False), (9, True, False), (9, False, True)])
@pytest.mark.sampled
def test_no_write_is_lost_when_the_right_disk_replaces_an_old_copy(minutes, is_mount, needs_confirmation):
    async def scenario(sim):
        await sim.settled()
        revert = save_disks(sim.model, [sim.machine("m1")])
        await asyncio.sleep(7 * MINUTE)
        await snapshot(sim)
        write(sim, "after-the-snapshot")
        mount = revert()
        await assert_named_and_left_alone(sim, minutes)
        mount()
        if is_mount:
            sim.machine("m1").mounts["/var/lib/etcd"] = None
        if needs_confirmation:
            annotate(sim, way(await assert_named_and_left_alone(sim, 3), "the right disk is back"))
        await sim.settled(10 * MINUTE)
        assert has(sim, "after-the-snapshot")

    simulate(guarded("m1"), scenario, approves_removals=False)


def test_an_etcd_that_was_filled_again_is_kept_once_that_is_confirmed():
    async def scenario(sim):
        await sim.settled()
        write(sim, "refilled")
        refill(sim.model, [sim.machine("m1")])
        offered = way(await stalled(sim, "data-0a1b2c3d"), "if you have filled it again")
        annotate(sim, {RESTORE_ANNOTATION: "m1/data"})
        await assert_named_and_left_alone(sim, 1)
        assert [command_in(each.remedy) for each in sim.last.problems if "from m1/data" in each.message] == [offered]
        annotate(sim, offered)
        await sim.settled()
        assert has(sim, "refilled")
        assert sim.last.view.state.data.uid == "0a1b2c3d-refilled"

    simulate(guarded(*SMALL), scenario, approves_removals=False)


def test_a_backup_that_is_newer_than_a_reverted_vm_is_offered_and_outlasts_another_choice():
    async def scenario(sim):
        revert = snapshot_vms(sim.model, [sim.machine("m1")])
        await asyncio.sleep(15 * MINUTE)
        (newest,) = in_store(sim)
        revert()
        message = await stalled(sim, f"/{newest.name} --identity FILE --signed-by FILE --rebuild")
        annotate(sim, way(message, "keep the running data"))
        await sim.settled()
        await asyncio.sleep(25 * MINUTE)
        assert in_store(sim)[1:] == [newest]

    simulate(backed_up("m1", keep=1), scenario, prepare=begin)
