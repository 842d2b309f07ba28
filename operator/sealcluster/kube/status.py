"""Writes the status of one SealCluster with server-side apply. Unchanged statuses are skipped, and minor changes are combined."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from typing import Any

from sealcluster.api.remedies import for_operator
from sealcluster.core.errors import SealError
from sealcluster.core.ports import Clock
from sealcluster.kube.client import KubeClient, Object, is_earlier, on_conflict
from sealcluster.kube.errors import Conflict, NotFound
from sealcluster.kube.packed_status import pack, status_in, unpack
from sealcluster.kube.resources import SEALCLUSTERS

MIN_INTERVAL = 5.0
"""Minimum seconds between two writes that only change messages and counters."""
RETRY_AFTER = 10.0
"""Seconds until a failed write is repeated with the newest status."""
CONFLICTS = 4
"""Maximum attempts of one write if others change the object at the same time."""

log = logging.getLogger(__name__)


class StatusWriter:
    """`offer` accepts a status at any time and returns at once; the newest one is written later.

    A status is written immediately if a condition (type, status, reason), the generation, the phase or the current step changed. Otherwise at
    least `MIN_INTERVAL` seconds pass between writes. Use it in `async with`; leaving the block writes the waiting status.

    `gone` becomes True after the object was deleted or replaced by another one with the same name; then nothing is written. `current` is the
    object's status at the start. `ours` is asked before overwriting a status that someone else wrote; False means that another operator has
    taken over.
    """

    def __init__(
        self,
        client: KubeClient,
        clock: Clock,
        namespace: str,
        name: str,
        uid: str,
        current: Mapping[str, Any] | None = None,
        ours: Callable[[], Awaitable[bool]] | None = None,
    ) -> None:
        self._client = client
        self._clock = clock
        self._namespace = namespace
        self._name = name
        self._uid = uid
        self._ours = ours
        self._version: str | None = None
        self._written = pack(current or {})
        self._foreign = False
        """True if somebody else has changed the status since our last write."""
        self._waiting: Mapping[str, Any] | None = None
        self._last_write = float("-inf")
        self._wake = asyncio.Event()
        self._writing = asyncio.Lock()
        self._task: asyncio.Task[None] | None = None
        self.gone = False

    async def __aenter__(self) -> StatusWriter:
        self._task = asyncio.create_task(self._run(), name=f"status of {self._namespace}/{self._name}")
        return self

    async def __aexit__(self, *_: object) -> None:
        assert self._task is not None
        self._task.cancel()
        await asyncio.wait({self._task})
        if not self._task.cancelled():
            self._task.result()
        await self.flush()

    def offer(self, status: Mapping[str, Any]) -> None:
        """Write this status, unless a newer one arrives first."""
        if self._task is not None and self._task.done() and not self.gone:
            self._task.result()  # a bug ended the writer: raise its exception here
        self._waiting = status
        self._wake.set()

    def seen(self, body: Mapping[str, Any]) -> None:
        """Takes the object from a watch event. If someone else changed the status after our last write, the next `offer` writes ours again."""
        newer = self._version is not None and is_earlier(self._version, body["metadata"]["resourceVersion"])
        if newer and self._differs(status_in(body)):
            self._written, self._foreign = pack(status_in(body)), True

    def _differs(self, status: Mapping[str, Any]) -> bool:
        """Return True if this is not the status that was written last. The texts alone may differ in how they write a number."""
        return status != unpack(self._written)

    async def flush(self) -> bool:
        """Write the waiting status now. Returns True if the API server has the newest status, or if the object is gone."""
        async with self._writing:
            status = self._waiting
            if status is not None and not self.gone and self._differs(status):
                try:
                    await self._write(status)
                except SealError as error:
                    log.warning("%s; retrying in %g s%s", error, RETRY_AFTER, f"; {for_operator(error.remedy)}" if error.remedy else "")
                    return False
                self._written = pack(status)
                self._last_write = self._clock.now()
            if self._waiting is status:
                self._waiting = None
            return True

    async def _run(self) -> None:
        while not self.gone:
            await self._wake.wait()
            self._wake.clear()
            await self._until_allowed()
            if not await self.flush():
                await self._clock.sleep(RETRY_AFTER)
                self._wake.set()

    async def _until_allowed(self) -> None:
        """Wait until the minimum interval is over or a status with an urgent change is offered."""
        while self._waiting is not None and outline(self._waiting) == outline(unpack(self._written)):
            # `min` limits the wait if the clock is set back.
            rest = min(MIN_INTERVAL, self._last_write + MIN_INTERVAL - self._clock.now())
            if rest <= 0:
                return
            await first_of(self._clock.sleep(rest), self._wake.wait())
            self._wake.clear()

    async def _write(self, status: Mapping[str, Any]) -> None:
        """Write the status, unless another operator has taken over."""
        if self._foreign and self._ours is not None and not await self._ours():
            return
        self._foreign = False
        await self._apply(status)

    @on_conflict(CONFLICTS, NotFound)
    async def _apply(self, status: Mapping[str, Any]) -> None:
        """Apply the status to the resourceVersion that we know.

        So it never reaches a new object with the same name; the API server ignores a UID in the body when applying a subresource. If another writer
        has changed the object, its new version is read first.
        """
        if self._version is None:
            current = await self._client.find(SEALCLUSTERS, self._name, self._namespace)
            if current is None or current["metadata"]["uid"] != self._uid:
                self.gone = True
                return
            observed = status.get("observedGeneration")  # the API server refuses a wrong type, and names the field
            if isinstance(observed, int) and observed > current["metadata"].get("generation", 1):
                return  # the object was restored to an earlier generation, of which this status says nothing
            if self._ours is not None and self._differs(status_in(current)) and not await self._ours():
                return
            self._version = current["metadata"]["resourceVersion"]
        metadata = {"name": self._name, "namespace": self._namespace, "resourceVersion": self._version}
        body: Object = {"metadata": metadata, "status": dict(status)}
        try:
            written = await self._client.apply(SEALCLUSTERS, body, self._namespace, subresource="status")
        except (NotFound, Conflict):
            self._version = None
            raise
        self._version = written["metadata"]["resourceVersion"]


def outline(status: Mapping[str, Any]) -> tuple[Any, ...]:
    """The urgent parts of a status: conditions without messages, generation, phase, current step, and the answer to a retry."""
    conditions = [(c.get("type"), c.get("status"), c.get("reason"), c.get("observedGeneration")) for c in status.get("conditions") or ()]
    step = (status.get("progress") or {}).get("phase")
    return conditions, status.get("observedGeneration"), status.get("phase"), step, status.get("lastHandledRetryAt")


async def first_of(*waits: Coroutine[Any, Any, Any]) -> None:
    """Return when one of them has ended, and cancel the others. Raises its exception."""
    tasks = {asyncio.ensure_future(wait) for wait in waits}
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in done:
            task.result()
    finally:
        for task in tasks:
            task.cancel()
