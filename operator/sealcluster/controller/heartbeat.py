"""Renews the Lease of an operator that shares its work with none, so that readers can tell whether its statuses are fresh.

Unlike the Lease of several replicas, it decides nothing: the operator goes on repairing hosts if it cannot be renewed.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace

from sealcluster.core.errors import SealError
from sealcluster.kube.errors import Refused
from sealcluster.kube.lease import Lease, LeaseStore, micro_time
from sealcluster.kube.presence import RENEWALS
from sealcluster.status.conditions import moment

LEASE_SECONDS = 40
"""Readers take the operator for absent this long after its last renewal."""

log = logging.getLogger("sealcluster.controller")


@asynccontextmanager
async def heartbeat(store: LeaseStore, instance: str, now: Callable[[], float], problem: Callable[[], str] = str) -> AsyncIterator[bool]:
    """Renew the Lease while the block runs, except while `problem` names why the operator cannot work. Then give the Lease up.

    Yields False if the operator may not write it. Its statuses must then name no Lease, or they would all seem stale.
    """
    refusal = await _write(store, instance, now())
    if isinstance(refusal, Refused):
        log.warning("%s; readers cannot tell whether this operator runs. Let it get, create and update %s", refusal, store)
        yield False
        return
    renewal = asyncio.create_task(_renew(store, instance, now, problem), name=f"renewal of {store}")
    try:
        yield True
    finally:
        renewal.cancel()
        await asyncio.wait({renewal})
    if error := await _write(store, "", now()):
        log.warning("%s; %s expires in %d s", error, store, LEASE_SECONDS)


async def _renew(store: LeaseStore, instance: str, now: Callable[[], float], problem: Callable[[], str]) -> None:
    has_failed = False
    while True:
        await asyncio.sleep(LEASE_SECONDS / RENEWALS)
        if problem():
            continue
        error = await _write(store, instance, now())
        if error is not None and not has_failed:
            log.warning("%s; the work goes on", error)
        has_failed = error is not None


async def _write(store: LeaseStore, holder: str, now: float) -> SealError | None:
    """Write the holder and the time into the Lease. Return the error if that fails."""
    try:
        found = await store.read() or Lease()
        await store.write(replace(found, holder=holder, seconds=LEASE_SECONDS, renewed=micro_time(moment(now)), members={}))
    except SealError as error:
        return error
    return None
