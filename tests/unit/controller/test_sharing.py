"""Sharing: the rules of one operator, and several operators in virtual time."""

import asyncio
from datetime import UTC, datetime

from sealcluster.controller.sharing import (
    ALL_SHARDS,
    CALM_SECONDS,
    LEASE_SECONDS,
    MEMBER_SECONDS,
    RETRY_SECONDS,
    STRETCH_INSIDE,
    Shares,
    Sharing,
    shard_of,
)
from sealcluster.kube.lease import Lease, Member
from simulator import clock
from unit.controller.lease_server import LeaseServer

NOON = datetime(2026, 1, 1, 12, tzinfo=UTC)
HALF = frozenset(range(30))


# --- the rules -----------------------------------------------------------------------------------------------------
def lease(renewed: str = "1", **members: frozenset[int]) -> Lease:
    found = {name: Member(shards, renewed) for name, shards in members.items()}
    return Lease(next(iter(members)), LEASE_SECONDS, "0", renewed, 3, found, {"resourceVersion": renewed})


def test_the_shard_of_a_cluster_never_changes() -> None:
    """Operators of different releases must agree about it."""
    assert [shard_of(uid) for uid in ("6e8a1c9e-0b4e-4b6f-9d0c-2f1f2a3b4c5d", "u1", "u2")] == [6, 2, 24]


def test_an_operator_inside_its_cluster_outlasts_a_pause_of_etcd_and_still_ends_before_others_take_over() -> None:
    shares, other = Shares("a", STRETCH_INSIDE), Shares("b", STRETCH_INSIDE)
    claim = shares.claim(NOON, 100.0)
    shares.written(claim, 100.0)
    other.observe(claim, 100.0)
    assert shares.valid_until == 130.0
    assert other.claim(NOON, 139.9).members["b"].shards == frozenset()
    assert other.claim(NOON, 140.0).members["b"].shards == ALL_SHARDS


def test_shards_are_taken_when_their_operator_was_seen_unchanged_for_the_duration_of_the_lease() -> None:
    shares = Shares("a")
    shares.observe(lease(b=ALL_SHARDS), 100.0)
    assert shares.claim(NOON, 104.0).members["a"].shards == frozenset()
    shares.observe(lease(renewed="2", b=ALL_SHARDS), 106.0)
    assert shares.claim(NOON, 106.0 + LEASE_SECONDS - 0.1).holder == "b"
    taken = shares.claim(NOON, 106.0 + LEASE_SECONDS)
    assert taken.members == {"a": Member(ALL_SHARDS, "2026-01-01T12:00:00.000000Z")}
    assert (taken.holder, taken.transitions, taken.acquired, taken.renewed) == ("a", 4, taken.renewed, "2026-01-01T12:00:00.000000Z")
    assert taken.metadata == {"resourceVersion": "2"}


def test_the_dates_in_a_lease_decide_nothing() -> None:
    for date in ("1999-01-01T00:00:00.000000Z", "2999-01-01T00:00:00.000000Z", ""):
        shares = Shares("a")
        shares.observe(lease(renewed=date, b=ALL_SHARDS), 100.0)
        assert shares.claim(NOON, 100.0 + LEASE_SECONDS - 0.1).members["a"].shards == frozenset()


def test_free_shards_are_taken_only_up_to_the_own_share() -> None:
    shares = Shares("a")
    shares.observe(lease(b=frozenset(range(10))), 100.0)
    assert shares.claim(NOON, 100.0).members["a"].shards == frozenset(range(10, 40))


def test_shards_stay_in_the_entry_until_their_work_has_ended() -> None:
    shares = Shares("a")
    shares.observe(None, 0.0)
    shares.written(shares.claim(NOON, 0.0), 0.0)
    assert shares.assign(0.0)
    shares.observe(lease(a=ALL_SHARDS, b=frozenset()), 1.0)
    shares.written(shares.claim(NOON, 1.0), 1.0)
    assert not shares.assign(1.0), "an operator has just come"
    now = 1.0 + CALM_SECONDS
    shares.observe(lease(renewed="2", a=ALL_SHARDS, b=frozenset()), now)
    shares.written(shares.claim(NOON, now), now)
    assert shares.assign(now)
    assert (shares.assigned, shares.ending) == (HALF, ALL_SHARDS - HALF)
    assert shares.claim(NOON, now).members["a"].shards == ALL_SHARDS
    shares.ending = frozenset()
    assert shares.claim(NOON, now).members["a"].shards == HALF


def test_a_holder_of_an_earlier_release_works_on_everything() -> None:
    """That release also keeps the annotation of a later one, which is then out of date."""
    old = Lease("old", LEASE_SECONDS, "0", "1", 3, {"gone": Member(HALF, "0")}, {"resourceVersion": "1"})
    shares = Shares("a")
    shares.observe(old, 100.0)
    assert shares.wait(104.0) == LEASE_SECONDS - 4
    assert shares.wait(100.0 + LEASE_SECONDS) == 0.0
    assert shares.claim(NOON, 100.0 + LEASE_SECONDS).members["a"].shards == ALL_SHARDS
    shares.observe(Lease("", LEASE_SECONDS, "0", "2", 3, old.members), 101.0)
    assert shares.wait(101.0) == 0.0
    assert shares.claim(NOON, 101.0).members["a"].shards == ALL_SHARDS


# --- several operators ---------------------------------------------------------------------------------------------
class Replica:
    """One process that takes part."""

    def __init__(self, server: LeaseServer, name: str) -> None:
        self.lost: list[tuple[float, str]] = []
        self.shards: frozenset[int] = frozenset()
        self.sharing = Sharing(server.client(name), name, self.assign, lambda cause: self.lost.append((now(), cause)))
        self.joining = asyncio.create_task(self.sharing.join())

    async def assign(self, shards: frozenset[int]) -> bool:
        self.shards = shards
        return True


def now() -> float:
    return asyncio.get_running_loop().time()


async def pair(server: LeaseServer) -> tuple[Replica, Replica]:
    """Two operators with half of the shards each."""
    first = Replica(server, "a")
    await first.joining
    second = Replica(server, "b")
    await asyncio.sleep(100)
    assert (len(first.shards), len(second.shards)) == (30, 30)
    assert first.shards | second.shards == ALL_SHARDS
    return first, second


def test_shards_that_an_operator_gives_up_are_taken_at_once() -> None:
    async def main() -> None:
        server = LeaseServer()
        first, second = await pair(server)
        await first.sharing.leave()
        await asyncio.sleep(RETRY_SECONDS + 0.1)
        assert second.shards == ALL_SHARDS
        assert first.lost == second.lost == []
        await second.sharing.leave()
        assert server.lease is not None
        assert (server.lease.holder, server.lease.members) == ("", {})

    clock.run(main())


def test_the_shards_of_a_dead_operator_are_taken_within_ten_seconds() -> None:
    async def main() -> None:
        server = LeaseServer()
        _, second = await pair(server)
        server.cut_off.add("a")
        await asyncio.sleep(LEASE_SECONDS - RETRY_SECONDS)
        assert len(second.shards) == 30
        await asyncio.sleep(10 - LEASE_SECONDS + RETRY_SECONDS)
        assert second.shards == ALL_SHARDS
        await asyncio.sleep(100)
        assert second.lost == []
        await second.sharing.leave()

    clock.run(main())


def test_an_operator_that_is_cut_off_ends_before_others_take_its_shards() -> None:
    async def main() -> None:
        server = LeaseServer()
        first, second = await pair(server)
        server.cut_off.add("a")
        while not first.lost:
            assert len(second.shards) == 30
            await asyncio.sleep(0.1)
        assert "was not renewed for 6 s" in first.lost[0][1]
        await second.sharing.leave()

    clock.run(main())


def test_an_outage_shorter_than_the_limit_changes_nothing() -> None:
    async def main() -> None:
        server = LeaseServer()
        first, second = await pair(server)
        before = first.shards, second.shards
        for _ in range(20):
            await asyncio.sleep(20)
            server.cut_off |= {"a", "b"}
            await asyncio.sleep(MEMBER_SECONDS - 2 * RETRY_SECONDS)
            server.cut_off.clear()
        assert first.lost == second.lost == []
        assert (first.shards, second.shards) == before
        for replica in (first, second):
            await replica.sharing.leave()

    clock.run(main())


def test_a_rolling_update_moves_each_shard_once() -> None:
    async def main() -> None:
        server = LeaseServer()
        old = await pair(server)
        new = []
        for number, replica in enumerate(old):
            new.append(Replica(server, f"new-{number}"))
            await asyncio.sleep(10)
            assert len(new[-1].shards) == 0
            given_up = replica.shards
            await replica.sharing.leave()
            await asyncio.sleep(RETRY_SECONDS + 0.1)
            assert new[-1].shards == given_up
        for replica in new:
            await replica.sharing.leave()

    clock.run(main())


def test_an_operator_whose_lease_was_taken_ends_at_its_next_renewal() -> None:
    async def main() -> None:
        server = LeaseServer()
        first = Replica(server, "a")
        await asyncio.sleep(100)
        assert server.lease is not None
        await server.client().write(Lease("somebody", LEASE_SECONDS, metadata=server.lease.metadata))
        await asyncio.sleep(RETRY_SECONDS + 0.1)
        assert [cause for _, cause in first.lost] == ["somebody has replaced this operator (Lease ns/seal)"]

    clock.run(main())


def test_a_deleted_lease_is_written_again_without_any_move() -> None:
    async def main() -> None:
        server = LeaseServer()
        first, second = await pair(server)
        before = first.shards, second.shards
        server.lease = None
        await asyncio.sleep(100)
        assert server.lease is not None
        assert len(server.lease.members) == 2
        assert first.lost == second.lost == []
        assert (first.shards, second.shards) == before
        for replica in (first, second):
            await replica.sharing.leave()

    clock.run(main())


def test_a_busy_process_delays_no_renewal() -> None:
    async def main() -> None:
        server = LeaseServer()
        first = Replica(server, "a")

        async def hang(_: frozenset[int]) -> bool:
            await asyncio.sleep(60)
            return True

        first.sharing.assign = hang
        await asyncio.sleep(100)
        assert first.lost == []
        await first.sharing.leave()

    clock.run(main())
