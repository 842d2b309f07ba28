"""Shares the SealClusters among several operators, with one Lease.

Every SealCluster belongs to a shard, and every shard to one operator. The Lease lists the operators and their shards. Each operator renews its
own entry, takes shards that nobody has, and gives some up when it has more than its share. An operator that stops renewing loses its shards.

`Shares` makes the decisions of one process, without IO. `Sharing` reads and writes the Lease.

Safety does not depend on clocks: hosts refuse a superseded operator by its fencing number, whatever any clock says.
"""

from __future__ import annotations

import asyncio
import logging
import os
import secrets
import zlib
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from sealcluster.core.errors import SealError
from sealcluster.engine.async_utils import monotonic
from sealcluster.kube.errors import Conflict
from sealcluster.kube.lease import Lease, LeaseStore, Member, micro_time

SHARDS = 60
"""Up to six operators can share them evenly. A release with another number must use another annotation (`kube/lease.py`): operators that
disagree about it must not share."""
ALL_SHARDS = frozenset(range(SHARDS))
LEASE_SECONDS = 8
"""Others may take the shards of an operator this long after they saw its last renewal."""
MEMBER_SECONDS = 6.0
"""An operator ends this long after it sent its last successful renewal. The difference allows for clocks that run at different speeds."""
RETRY_SECONDS = 1.5
"""Seconds between two renewals."""
REQUEST_SECONDS = 2.5
"""Time limit of one request, so that an attempt without an answer leaves time for another one."""
STRETCH_INSIDE = 5
"""Factor for these four times if the operator manages the cluster that holds the Lease. That cluster's etcd pauses when a host fails or
is overloaded, and all replicas would end just when they are needed."""
CALM_SECONDS = 30.0
"""An operator gives shards up only if no operator has come or gone for this long. So a rolling update moves each SealCluster once."""

log = logging.getLogger("sealcluster.controller")


def shard_of(uid: str) -> int:
    """The shard of the SealCluster with this UID."""
    return zlib.crc32(uid.encode()) % SHARDS


class Shares:
    """Decides what one process may write into the Lease, and on which shards it works.

    `now` is the monotonic clock of this process. It is never compared with the times in the Lease, which come from other machines.
    """

    def __init__(self, identity: str, stretch: int = 1) -> None:
        self._stretch = stretch
        self.identity = identity
        self.lease = Lease()
        """The Lease as it was read or written last."""
        self.assigned: frozenset[int] = frozenset()
        """Shards on which this process works."""
        self.ending: frozenset[int] = frozenset()
        """Shards that it gives up. They stay in its entry until the work on all of them has ended.

        If each one became free on its own, the first operator to come would get those without a SealCluster.
        """
        self.valid_until = float("-inf")
        """Until when this process may work."""
        self._seen: dict[str, tuple[Member, float]] = {}
        """Entries of the other operators, and when their content was read first."""
        self._changed_at = float("-inf")
        """When an operator last came or went."""

    def observe(self, found: Lease | None, now: float) -> None:
        """Take the Lease that was read. `now`: after the answer. If it was deleted, its last content still counts, and is written again."""
        self.lease = replace(self.lease, metadata={}) if found is None else found
        before, self._seen = self._seen, {}
        for name, member in _members(self.lease).items():
            if name != self.identity:
                known = before.get(name)
                self._seen[name] = known if known is not None and known[0] == member else (member, now)
        if before.keys() != self._seen.keys():
            self._changed_at = now

    @property
    def busy(self) -> frozenset[int]:
        """Shards that no other operator may take."""
        return self.assigned | self.ending

    @property
    def successor(self) -> str:
        """Another operator that has taken shards on which this process works; empty if there is none."""
        found = _members(self.lease).items()
        return next((name for name, member in found if name != self.identity and member.shards & self.busy), "")

    def wait(self, now: float) -> float:
        """Seconds until this process may write the Lease, unless its holder renews it. Members never have to wait.

        A holder that is no member does not share: it is a single operator, or belongs to an earlier release.
        """
        holder = self.lease.holder
        if holder in self.lease.members or holder not in self._seen:
            return 0.0
        return max(0.0, self._seen[holder][1] + self.lease.seconds - now)

    def claim(self, date: datetime, now: float) -> Lease:
        """The Lease to write: without operators that have stopped renewing, and with the shards that this process has or takes."""
        others = self._others(now)
        free = ALL_SHARDS - self.busy - frozenset().union(*(member.shards for member in others.values()))
        missing = max(0, self._share(others) - len(self.busy))
        text = micro_time(date)
        members = {**others, self.identity: Member(self.busy | frozenset(sorted(free)[:missing]), text)}
        renewed = replace(self.lease, seconds=LEASE_SECONDS * self._stretch, renewed=text, members=members)
        if self.lease.holder in members:
            return renewed
        return replace(renewed, holder=self.identity, acquired=text, transitions=self.lease.transitions + 1)

    def written(self, claim: Lease, sent: float) -> None:
        """The claim was written. `sent`: before the request."""
        self.lease = claim
        self.valid_until = sent + MEMBER_SECONDS * self._stretch

    def assign(self, now: float) -> bool:
        """Decide on which shards to work, after the claim was written. Returns False if nothing changes and no work has to end."""
        before = self.assigned
        mine = sorted(self.lease.members[self.identity].shards - self.ending)
        calm = now - self._changed_at >= CALM_SECONDS
        self.assigned = frozenset(mine[: self._share(self._others(now))] if calm else mine)
        self.ending |= before - self.assigned
        return self.assigned != before or bool(self.ending)

    def without_me(self) -> Lease:
        """The Lease to write when this process leaves."""
        others = {name: member for name, member in self.lease.members.items() if name != self.identity}
        holder = self.lease.holder if self.lease.holder != self.identity else min(others, default="")
        return replace(self.lease, holder=holder, members=others)

    def pause(self, now: float) -> float:
        """Seconds until the next renewal. An entry that expires before is taken care of at once."""
        return min([RETRY_SECONDS * self._stretch, *(self._seen[name][1] + self.lease.seconds - now for name in self._others(now))])

    def _others(self, now: float) -> dict[str, Member]:
        """The other operators that may still be at work."""
        return {name: member for name, (member, since) in self._seen.items() if now < since + self.lease.seconds}

    def _share(self, others: dict[str, Member]) -> int:
        """How many shards this process should have. The shares of all operators add up to all shards."""
        rank = sorted((*others, self.identity)).index(self.identity)
        return SHARDS // (len(others) + 1) + (rank < SHARDS % (len(others) + 1))


def _members(lease: Lease) -> dict[str, Member]:
    """The members. A holder that is not listed works on everything, and the list is out of date."""
    if lease.holder in lease.members:
        return dict(lease.members)
    return {lease.holder: Member(ALL_SHARDS, lease.renewed or "")} if lease.holder else {}


def end_process(cause: str) -> None:
    """End at once, because other operators take over within seconds. Kubernetes restarts this one, which then takes part again."""
    log.error("%s; ending. Jobs on hosts continue", cause)
    os._exit(1)


@dataclass(eq=False, repr=False)
class Sharing:
    """Takes part for one process.

    `assign` gets the shards on which the process should work, starts and stops work accordingly, and returns True if all other work has ended.
    Otherwise, it is called again. `lost` is called with the cause if the process must end. `stretch` is a factor for all times of the Lease.
    """

    store: LeaseStore
    instance: str
    assign: Callable[[frozenset[int]], Awaitable[bool]]
    lost: Callable[[str], None] = end_process
    stretch: int = 1

    def __post_init__(self) -> None:
        self._shares = Shares(f"{self.instance}_{secrets.token_hex(4)}", self.stretch)  # a restarted process is a new member
        self._assignment: asyncio.Task[None] | None = None
        self._renewal: asyncio.Task[str] | None = None
        self._said: tuple[int, int] = (0, 0)
        self.problem = f"{self.store} was not read yet"
        """Why the last attempt failed; empty if it succeeded."""
        self.stands_by = False
        """True if the last attempt that succeeded found an operator that does not share."""

    async def join(self) -> None:
        """Return when this process is a member. From then on, its entry is renewed until `leave`."""
        pause = await self._attempt()
        while pause:
            await asyncio.sleep(pause)
            pause = await self._attempt()
        self._renewal = asyncio.create_task(self._renew(), name=f"renewal of {self.store}")
        self._renewal.add_done_callback(self._renewal_ended)

    async def leave(self) -> None:
        """Give all shards up. Call it after all work has stopped."""
        tasks = {task for task in (self._renewal, self._assignment) if task is not None}
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks)
        try:
            while not await self._leave():
                pass
        except SealError as error:
            log.warning("%s; other operators replace this one after %d s", error, LEASE_SECONDS * self.stretch)

    async def _leave(self) -> bool:
        """Returns False if another operator has written the Lease at the same time."""
        found = await self.store.read()
        if found is not None and self._shares.identity in found.members:
            self._shares.observe(found, monotonic())
            try:
                await self.store.write(self._shares.without_me())
            except Conflict:
                return False
        return True

    async def _renew(self) -> str:
        """Renew the entry until that is no longer possible. Returns the cause."""
        shares = self._shares
        try:
            async with asyncio.timeout_at(shares.valid_until) as deadline:
                while not shares.successor:
                    await asyncio.sleep(shares.pause(monotonic()))
                    await self._attempt()
                    deadline.reschedule(shares.valid_until)
        except TimeoutError:
            return f"{self.store} was not renewed for {MEMBER_SECONDS * self.stretch:g} s"
        return f"{shares.successor} has replaced this operator ({self.store})"

    def _renewal_ended(self, renewal: asyncio.Task[str]) -> None:
        if not renewal.cancelled():
            error = renewal.exception()
            self.lost(renewal.result() if error is None else f"renewing {self.store} crashed: {error!r}")

    def _reassign(self) -> None:
        """Tell the process its shards, unless it has not answered yet. The renewal does not wait for the answer."""
        if self._assignment is not None:
            if not self._assignment.done():
                return
            self._assignment.result()
        shares = self._shares
        if shares.assign(monotonic()):
            self._assignment = asyncio.create_task(self._tell())
        said = len(shares.assigned), len(shares.lease.members)
        if said != self._said:
            self._said = said
            log.info("%s works on %d of %d shards; operators: %d", shares.identity, said[0], SHARDS, said[1])

    async def _tell(self) -> None:
        if await self.assign(self._shares.assigned):
            self._shares.ending = frozenset()

    async def _attempt(self) -> float:
        """Read the Lease, and write it if this process may. Returns 0 if it is a member now, otherwise the seconds until the next attempt."""
        shares = self._shares
        before = shares.lease.holder
        try:
            while True:
                shares.observe(await self.store.read(), monotonic())
                pause = min(shares.wait(monotonic()), RETRY_SECONDS)
                if pause or shares.successor:
                    break
                claim, sent = shares.claim(datetime.now(UTC), monotonic()), monotonic()
                try:
                    await self.store.write(claim)
                except Conflict:
                    continue  # another member was faster. It pauses now, so this one succeeds after as many attempts as there are members
                shares.written(claim, sent)
                self._reassign()
                break
        except SealError as error:
            if self.problem != error.message:
                log.warning("%s", error)
            self.problem = error.message
            return RETRY_SECONDS
        self.stands_by = pause > 0
        self.problem = ""  # last, because another thread reads it first
        if self.stands_by and shares.lease.holder != before:
            log.info("%s, which does not share, works on all SealClusters; standing by", shares.lease.holder)
        return pause
