"""Keeps the preflight report of one cluster in the Secret `<name>-preflight`, for `kubectl seal preflight`. No decision depends on it."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterable

from sealcluster.core.digest import digest
from sealcluster.core.errors import SealError
from sealcluster.engine import Report
from sealcluster.kube.management import KubeManagement
from sealcluster.rules.preflight.checks import Check
from sealcluster.status.preflight_report import all_checks, dumps, loads

PAUSE = 30.0
"""Seconds between two comparisons of the report with the stored one: each runs all checks on thousands of hosts."""

log = logging.getLogger("sealcluster.controller")


class PreflightLog:
    """Writes the report when a result changes. Measured values, such as free disk space, change all the time and cause no write."""

    def __init__(self, management: KubeManagement) -> None:
        self._management = management
        self._compared_at = float("-inf")
        self._stored: str | None = None
        """Digest of the results in the Secret; None if unknown, as after the start of the operator."""
        self._task: asyncio.Task[None] | None = None

    def report(self, report: Report) -> None:
        """Take a report of the engine."""
        view = report.view
        writing = self._task is not None and not self._task.done()
        if view.deleting or writing or view.monotonic - self._compared_at < PAUSE:
            return
        self._compared_at = view.monotonic
        checks = all_checks(view)
        if self._stored != _results(checks):
            self._task = asyncio.create_task(self._write(checks, view.now))

    async def _write(self, checks: list[Check], now: float) -> None:
        results, text = _results(checks), dumps(checks, now)
        try:
            if self._stored is None and await self._load() == _results(loads(text).checks):
                self._stored = results
                return
            self._stored = None
            await self._management.save_preflight(text)
            self._stored = results
        except SealError as error:
            log.warning("writing the preflight report: %s; retrying", error)

    async def _load(self) -> str:
        """Return the digest of the results that an earlier operator stored; empty if there are none."""
        text = await self._management.load_preflight()
        try:
            return _results(loads(text).checks) if text is not None else ""
        except ValueError:  # damaged: it is written again
            return ""

    async def stop(self) -> None:
        """Wait for the last write, so that it cannot follow the removal of the Secrets."""
        if self._task is not None:
            await asyncio.wait({self._task})


def _results(checks: Iterable[Check]) -> str:
    """Return a digest of which checks have passed and which have failed on each host."""
    return digest(*sorted({f"{check.host} {check.id} {check.ok}" for check in checks}))
