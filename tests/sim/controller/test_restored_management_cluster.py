"""An operator that outlives a restore of its management cluster acts like one that starts after it: the old spec is no edit."""

import asyncio

import pytest

from sealcluster.api import REPAIR_ANNOTATION, RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION, TAKE_OVER_ANNOTATION, Reason
from sealcluster.engine.executor import Executor
from sealcluster.phases import remove_hosts
from sim.planes import simulate_operator
from simulator import specs
from simulator.management_plane import NAMESPACE
from simulator.model.sickness import SICKNESSES
from simulator.status_contract import condition

BEFORE = specs.spec(1, 1)
GROWN = specs.spec(1, 2)
LABELLED = specs.spec(hosts=[{**row, "labels": {"zone": "a"}} for row in specs.hosts(1, 1)])


async def the_watch_tells(plane, snapshot):
    plane.restore(snapshot)


async def the_operator_writes_before_its_watch_is_back(plane, snapshot):
    """A minute after an edit, the operator notes in the record that all hosts have caught up."""
    operator = plane.processes[-1]
    operator.break_watch()
    plane.restore(snapshot)
    restored = plane.record()
    await plane.until(lambda: plane.record() != restored, 600)
    await asyncio.sleep(10)
    operator.mend_watch()


async def somebody_else_writes_the_state_secret_first(plane, snapshot):
    """A backup tool may annotate it. Its version is then later than the one that the operator knows."""
    operator, store, key = plane.processes[-1], plane.kube.store, ("secrets", NAMESPACE, "demo-state")
    operator.break_watch()
    plane.restore(snapshot)
    secret = store.get(key)
    secret["metadata"]["annotations"] = {"example.com/backup": "1"}
    store.update(store.kinds["secrets"], key, secret)
    await asyncio.sleep(200)
    operator.mend_watch()


async def the_watch_stays_silent(plane, snapshot):
    """It does so after a restore without --bump-revision."""
    plane.processes[-1].break_watch()
    plane.restore(snapshot)


async def the_old_spec_is_edited_before_the_watch_is_back(plane, snapshot):
    """Neither the generation nor the version of the object is then lower than the operator knows."""
    operator = plane.processes[-1]
    operator.break_watch()
    plane.restore(snapshot)
    for policy in ("Reset", "Retain"):
        plane.submit(BEFORE, deletionPolicy=policy)
    operator.mend_watch()


async def an_engine_starts_before_the_watch_is_back(plane, snapshot, *, edits=()):
    """A new operator has listed the newest spec just before the outage. With it, the old records would catch up with the hosts."""
    await plane.processes[-1].stop()
    operator = plane.start()
    operator.manager.on_event(None, plane.object())
    operator.break_watch()
    plane.kube.down = True
    await asyncio.sleep(60)
    plane.restore(snapshot)
    for policy in edits:
        plane.submit(BEFORE, deletionPolicy=policy)
    plane.kube.down = False
    await asyncio.sleep(60)
    operator.mend_watch()


async def an_engine_starts_after_an_edit_of_the_old_spec(plane, snapshot):
    """The object has a later generation and version than the operator knows, so only its spec differs."""
    await an_engine_starts_before_the_watch_is_back(plane, snapshot, edits=["Reset", "Retain"])


@pytest.mark.parametrize(
    "restarted",
    [
        pytest.param(True, id="an operator that started after the snapshot"),
        pytest.param(False, id="the same fencing number", marks=pytest.mark.thorough),
    ],
)
@pytest.mark.parametrize(
    ("newest", "restore"),
    [
        (GROWN, the_watch_tells),
        (LABELLED, the_operator_writes_before_its_watch_is_back),
        (LABELLED, somebody_else_writes_the_state_secret_first),
        (GROWN, the_watch_stays_silent),
        (GROWN, the_old_spec_is_edited_before_the_watch_is_back),
        (GROWN, an_engine_starts_before_the_watch_is_back),
        (GROWN, an_engine_starts_after_an_edit_of_the_old_spec),
    ],
    ids=lambda value: getattr(value, "__name__", "edit"),
)
def test_the_restored_spec_is_held_until_the_newest_one_is_applied(newest, restore, restarted):
    async def scenario(plane):
        snapshot = plane.snapshot()
        if restarted:
            await plane.processes[-1].stop()
            plane.start()
        plane.submit(newest)
        await plane.until(plane.ready, 3600)
        await asyncio.sleep(60)  # the timers are set after Ready
        state = plane.end_state()

        await restore(plane, snapshot)
        await asyncio.sleep(900)
        assert condition(plane.object(), "Stalled") == ("True", Reason.RECORDS_OUTDATED)
        assert plane.end_state() == state | {"inventory": ["m1", "w1"]}

        plane.submit(newest)
        await plane.until(plane.ready, 600)
        await asyncio.sleep(60)
        assert plane.end_state() == state

    simulate_operator(scenario, BEFORE, ready=True)


@pytest.mark.parametrize("edits", [0, 2], ids=["as restored", "edited since"])
@pytest.mark.parametrize("last_host", ["w1", "m1"])
def test_a_restore_ends_a_reset_although_the_watch_is_late(last_host, edits):
    """The restore comes while a host is cleaned. No further host is, and the restored records stay."""

    async def scenario(plane):
        operator, snapshot, records = plane.processes[-1], plane.snapshot(), plane.secrets()
        cluster_id = plane.record().cluster_id
        plane.delete()
        await plane.until(lambda: any(key[0].startswith(last_host) and key[1] == "clean" for key in plane.model.ledger.starts), 120)
        operator.break_watch()
        plane.restore(snapshot)
        for spec in (LABELLED, BEFORE)[:edits]:
            plane.submit(spec, deletionPolicy="Reset")
        await asyncio.sleep(60)
        operator.mend_watch()
        await asyncio.sleep(700)
        assert plane.record().cluster_id == cluster_id
        assert plane.secrets() == records
        assert (plane.model.machine("m1").owner is None) == (last_host == "m1")

    simulate_operator(scenario, BEFORE, ready=True, deletionPolicy="Reset")


@pytest.mark.parametrize("is_paused", [False, True], ids=["as restored", "paused, which gives it the generation of the edit"])
def test_a_restore_during_the_drain_ends_the_removal_of_a_host_although_the_watch_is_late(monkeypatch, is_paused):
    async def scenario(plane):
        snapshot, restores, take_out = plane.snapshot(), [], remove_hosts.take_out

        async def drain_and_restore(*arguments):
            await take_out(*arguments)
            plane.processes[-1].break_watch()
            plane.restore(snapshot)
            restores.append(snapshot)
            if is_paused:
                plane.submit(GROWN, paused=True)

        monkeypatch.setattr(remove_hosts, "take_out", drain_and_restore)
        plane.submit(BEFORE)
        await asyncio.sleep(400)
        assert len(restores) == 1
        assert plane.model.machine("w2").owner is not None

    simulate_operator(scenario, GROWN, ready=True)


async def restore_after_job(monkeypatch, plane, snapshot, step):
    """Restores the management cluster as the first job of this step ends, and returns the steps that begin on hosts from then on."""
    run, restored = Executor.run, asyncio.Event()

    async def run_and_restore(executor, host, job, **options):
        result = await run(executor, host, job, **options)
        if job.step == step and not restored.is_set():
            plane.processes[-1].break_watch()
            plane.restore(snapshot)
            restored.set()
        return result

    monkeypatch.setattr(Executor, "run", run_and_restore)
    await asyncio.wait_for(restored.wait(), 900)
    earlier = set(plane.jobs())
    await asyncio.sleep(900)
    return {key[1] for key in set(plane.jobs()) - earlier}


def test_a_repair_that_the_restore_has_withdrawn_does_not_begin_again(monkeypatch):
    """The restored record has not served the request, and the object that the operator remembers still has it."""

    async def scenario(plane):
        snapshot = plane.snapshot()
        SICKNESSES["damaged-database"].befall(plane.model.machine("w1"), plane.model.now())
        await plane.until(lambda: condition(plane.object(), "Stalled")[0] == "True", 1800)
        plane.annotate(**{REPAIR_ANNOTATION: "w1"})
        steps = await restore_after_job(monkeypatch, plane, snapshot, "repair-restart")
        assert "repair-rebuild" not in steps
        assert plane.record().repair_request == ""

    simulate_operator(scenario, BEFORE, ready=True)


def test_a_restore_of_etcd_that_the_restore_has_withdrawn_stops_no_control_plane(monkeypatch):
    async def scenario(plane):
        plane.annotate(**{SNAPSHOT_ANNOTATION: "now"})
        await asyncio.sleep(200)
        snapshot = plane.snapshot()
        plane.annotate(**{RESTORE_ANNOTATION: f"m1/{plane.model.machine('m1').snapshots[0].revision}"})
        steps = await restore_after_job(monkeypatch, plane, snapshot, "etcd-restore-prepare")
        assert "etcd-restore-stop" not in steps

        plane.annotate(**{TAKE_OVER_ANNOTATION: plane.object()["status"]["takeOver"]})
        await plane.until(plane.ready, 900)

    simulate_operator(scenario, BEFORE, ready=True)


def test_a_host_whose_member_was_removed_before_the_restore_is_told_how_to_join_again(monkeypatch):
    three, two = specs.spec(3, 0), specs.spec(2, 0)

    async def scenario(plane):
        snapshot = plane.snapshot()
        plane.submit(two)
        await restore_after_job(monkeypatch, plane, snapshot, "etcd-member")
        plane.annotate(**{TAKE_OVER_ANNOTATION: plane.object()["status"]["takeOver"]})
        await asyncio.sleep(800)
        stalled = next(each for each in plane.object()["status"]["conditions"] if each["type"] == "Stalled")
        assert "etcd lists no member for m3: remove the host from spec.hosts and add it again" in stalled["message"]

        plane.processes[-1].mend_watch()
        for spec in (two, three):
            plane.submit(spec)
            await plane.until(plane.ready, 1800)

    simulate_operator(scenario, three, ready=True)


def test_a_slow_watch_is_not_taken_for_a_restore():
    """Each engine that starts raises the fencing number."""

    async def scenario(plane):
        await plane.processes[-1].stop()
        fence = plane.record().fence
        plane.start().lag = 3
        await asyncio.sleep(0.03)  # it has listed the object, and not yet read it
        plane.annotate(note="1")
        plane.submit(LABELLED)
        await asyncio.sleep(300)
        assert plane.ready()
        assert plane.record().fence == fence + 1

    simulate_operator(scenario, BEFORE, ready=True)


def test_a_restored_status_is_corrected_although_the_record_is_the_same():
    async def scenario(plane):
        await asyncio.sleep(900)
        snapshot, record = plane.snapshot(), plane.record()
        plane.model.network.cut.add("w1")
        await asyncio.sleep(900)
        assert not plane.ready()
        assert plane.record() == record

        plane.restore(snapshot)
        assert plane.ready()
        await plane.until(lambda: not plane.ready(), 120)

    simulate_operator(scenario, BEFORE, ready=True)


def test_the_old_record_catches_up_if_the_newest_spec_is_applied_before_the_watch_is_back():
    """Argo CD does so. The object then shows no trace of the restore, and the next edit would meet the old record."""

    async def scenario(plane):
        operator, snapshot = plane.processes[-1], plane.snapshot()
        plane.submit(GROWN)
        await plane.until(plane.ready, 3600)
        await asyncio.sleep(900)
        state = plane.end_state()

        operator.break_watch()
        plane.restore(snapshot)
        plane.submit(GROWN)
        operator.mend_watch()
        await plane.until(lambda: plane.ready() and plane.end_state() == state, 900)

    simulate_operator(scenario, BEFORE, ready=True)


@pytest.mark.parametrize("writes_status", [False, True], ids=["an idle operator", "an operator that writes a status"])
def test_an_object_that_was_replaced_since_the_snapshot_is_managed_again(writes_status):
    """The watch brings the older of two objects with one name, which otherwise is a late event."""

    async def scenario(plane):
        snapshot = plane.snapshot()
        plane.delete()
        await plane.until(lambda: plane.object() is None, 600)
        plane.model.deleting.clear()
        plane.submit(BEFORE)
        await plane.until(plane.ready, 600)
        await asyncio.sleep(900)

        plane.restore(snapshot)
        if not writes_status:
            await asyncio.sleep(900)
        plane.model.network.cut.add("w1")
        await plane.until(lambda: not plane.ready(), 900)
        plane.model.network.cut.clear()
        await plane.until(plane.ready, 900)

    simulate_operator(scenario, BEFORE, ready=True)
