"""Writes failed steps to the Secret `<name>-evidence`.

No decision depends on that Secret, and writing it never delays an action.
"""

from __future__ import annotations

import asyncio
import logging

from sealcluster.core.errors import SealError
from sealcluster.core.evidence import Evidence, add_evidence
from sealcluster.core.plan import Failure
from sealcluster.core.ports import Clock, Management

PAUSE = 5.0
"""Seconds between two writes."""
RETRY = 30.0
"""Seconds after a failed write."""
FINAL_WRITE = 3.0
"""Seconds that the last write may take."""

log = logging.getLogger("sealcluster.engine")


class FailureLog:
    """Collects failures and writes them soon after."""

    def __init__(self, management: Management, clock: Clock) -> None:
        self._management = management
        self._clock = clock
        self._new: list[Evidence] = []
        self._wake = asyncio.Event()

    def add(self, failure: Failure) -> None:
        """Add the failure of a step."""
        problem = failure.problem
        found = Evidence(
            phase=problem.phase,
            step=failure.step,
            reason=problem.reason,
            message=problem.message,
            time=failure.time,
            host=problem.host,
            remedy=problem.written_remedy,
            count=failure.count,
            exit_code=failure.exit_code,
            output=failure.output,
            unit=failure.unit,
            unit_log=failure.unit_log,
        )
        self._new = list(add_evidence(self._new, found))
        self._wake.set()

    async def run(self) -> None:
        """Write new failures, for ever."""
        while True:
            await self._wake.wait()
            self._wake.clear()
            try:
                await self._write()
            except SealError as error:
                log.warning("writing the failure log: %s; retrying in %g s", error, RETRY)
                self._wake.set()
                await self._clock.sleep(RETRY)
            else:
                await self._clock.sleep(PAUSE)

    async def flush(self) -> None:
        """Write the remaining failures, but give up after `FINAL_WRITE` seconds."""
        try:
            async with asyncio.timeout(FINAL_WRITE):
                await self._write()
        except (SealError, TimeoutError) as error:
            log.warning("writing the failure log: %s", str(error) or "it took too long")

    async def _write(self) -> None:
        """Add the new failures to the Secret. If that fails or is cancelled, keep them for the next write."""
        writing, self._new = self._new, []
        if not writing:
            return
        try:
            entries = await self._management.load_evidence()
            for entry in writing:
                entries = add_evidence(entries, entry)
            await self._management.save_evidence(entries)
        except BaseException:
            self._new = [*writing, *self._new]
            raise
