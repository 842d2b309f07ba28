"""Changes of the state record that come at the same time are written together, and each caller hears of its own."""

import asyncio
import contextlib
from dataclasses import replace

import pytest

from sealcluster.core.errors import Fenced, TerminalError
from sealcluster.engine.records.state_store import StateStore
from simulator import clock
from simulator.fake_management import FakeManagement


def guests(name):
    return lambda record: replace(record, rootfs={**record.rootfs, name: name})


def simulate(scenario):
    async def main():
        management = FakeManagement(latency=1.0)
        record = StateStore(management, "me")
        await record.acquire(lambda: "id")
        await scenario(record, management)

    clock.run(main())


@pytest.mark.parametrize(
    ("stored", "is_fenced"),
    [
        ({}, False),
        ({"fence": 2}, True),
        ({"holder": "another"}, True),
        ({"fence": 0, "holder": "another"}, False),
        (None, False),
    ],
    ids=["ours", "higher number", "other holder", "restored from a backup", "missing"],
)
def test_only_a_record_that_another_operator_has_taken_fails_the_confirmation(stored, is_fenced):
    async def scenario(record, management):
        management.state = None if stored is None else replace(record.state, **stored).dumps()
        management.version += 1
        before = management.state
        with pytest.raises(Fenced) if is_fenced else contextlib.nullcontext():
            await record.confirm_holder()
        assert management.state == before

    simulate(scenario)


def test_an_unchanged_record_is_confirmed_without_being_parsed():
    async def scenario(record, management):
        management.state = "no parser would take this"
        await record.confirm_holder()
        management.version += 1
        with pytest.raises(ValueError, match="Expecting value"):
            await record.confirm_holder()

    simulate(scenario)


def test_a_thousand_changes_at_once_are_two_writes():
    async def scenario(record, management):
        before = management.version
        await asyncio.gather(*(record.update(guests(str(n))) for n in range(1000)))
        assert len(management.history[-1].rootfs) == 1000
        assert management.version - before <= 2

    simulate(scenario)


def test_all_changes_of_one_write_go_on_together():
    """One after another, each of thousands of claimed machines was followed by a turn of the engine over all of them."""

    async def scenario(record, management):
        gone_on = 0

        async def one(name):
            nonlocal gone_on
            await record.update(guests(name))
            gone_on += 1

        tasks = [asyncio.create_task(one(str(n))) for n in range(1000)]
        await asyncio.wait(tasks[1:], return_when=asyncio.FIRST_COMPLETED)
        await asyncio.sleep(0)
        assert gone_on == 1000
        assert all(task.done() for task in tasks)

    simulate(scenario)


@pytest.mark.sampled
def test_a_change_that_cannot_be_made_hinders_no_other():
    def refuse(record):
        raise TerminalError("no", reason="InternalError")

    async def scenario(record, management):
        results = await asyncio.gather(
            record.update(guests("a")), record.update(refuse), record.update(guests("b")), return_exceptions=True
        )
        assert [isinstance(r, TerminalError) for r in results] == [False, True, False]
        assert set(management.history[-1].rootfs) == {"a", "b"}

    simulate(scenario)


@pytest.mark.sampled
def test_who_is_cancelled_takes_no_other_with_it():
    async def scenario(record, management):
        first, second, third = (asyncio.create_task(record.update(guests(n))) for n in "abc")
        await asyncio.sleep(0.5)
        first.cancel()
        second.cancel()
        await third
        assert "c" in management.history[-1].rootfs

    simulate(scenario)


def test_all_hear_of_a_take_over():
    async def scenario(record, management):
        await StateStore(management, "other").acquire(lambda: "id")
        results = await asyncio.gather(*(record.update(guests(n)) for n in "abc"), return_exceptions=True)
        assert [type(r) for r in results] == [Fenced] * 3

    simulate(scenario)


@pytest.mark.parametrize("conflicts", [1, 4])
@pytest.mark.sampled
def test_a_conflict_applies_all_changes_to_what_is_there_now(conflicts):
    async def scenario(record, management):
        management.conflicts = conflicts
        await asyncio.gather(*(record.update(guests(n)) for n in "abc"))
        assert set(management.history[-1].rootfs) == set("abc")

    simulate(scenario)
