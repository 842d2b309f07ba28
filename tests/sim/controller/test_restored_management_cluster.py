"""An operator that outlives a restore of its management cluster acts like one that starts after it: the old spec is no edit."""

import asyncio

import pytest

from sealcluster.api import Reason
from sim.planes import simulate_operator
from simulator import specs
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


async def the_old_spec_is_edited_before_the_watch_is_back(plane, snapshot):
    """Neither the generation nor the version of the object is then lower than the operator knows."""
    operator = plane.processes[-1]
    operator.break_watch()
    plane.restore(snapshot)
    for policy in ("Reset", "Retain"):
        plane.submit(BEFORE, deletionPolicy=policy)
    operator.mend_watch()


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
        (GROWN, the_old_spec_is_edited_before_the_watch_is_back),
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
        state = plane.end_state()

        await restore(plane, snapshot)
        await asyncio.sleep(900)
        assert condition(plane.object(), "Stalled") == ("True", Reason.RECORDS_OUTDATED)
        assert plane.end_state() == state | {"inventory": ["m1", "w1"]}

        plane.submit(newest)
        await plane.until(plane.ready, 600)
        assert plane.end_state() == state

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
