"""Writes Kubernetes events about one SealCluster. Repetitions are counted in one event, and the rate is limited."""

from __future__ import annotations

import hashlib
import logging
from collections import OrderedDict
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from sealcluster.core.errors import SealError
from sealcluster.core.ports import Clock
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Conflict, NotFound
from sealcluster.kube.lease import micro_time
from sealcluster.kube.resources import EVENTS, SEALCLUSTERS

CONTROLLER = "sealcluster.io/operator"
MAX_NOTE = 1024
"""Maximum length of a note in characters, as in the API."""
REPEAT_WINDOW = 1800.0
"""Seconds within which an identical event counts as a repetition. The API server deletes events after an hour."""
SERIES_INTERVAL = 60.0
"""Minimum seconds between two updates of an event's counter."""
BURST = 25
REFILL_SECONDS = 10.0
"""After `BURST` events, one more event may be written every this many seconds."""
REMEMBERED = 256

log = logging.getLogger(__name__)


@dataclass(slots=True)
class _WrittenEvent:
    name: str
    first: float
    written: float
    count: int = 1


class EventRecorder:
    """Writes events about one SealCluster. Never raises: an event that cannot be written is logged.

    Events carry the time of the clock, which may be set back: then the time since an earlier event is negative.
    """

    def __init__(self, client: KubeClient, clock: Clock, namespace: str, name: str, uid: str, instance: str) -> None:
        self._client = client
        self._clock = clock
        self._namespace = namespace
        self._name = name
        self._instance = instance[:128]
        self._regarding = {
            "apiVersion": SEALCLUSTERS.api_version,
            "kind": SEALCLUSTERS.kind,
            "namespace": namespace,
            "name": name,
            "uid": uid,
        }
        self._written: OrderedDict[tuple[str, str, str], _WrittenEvent] = OrderedDict()
        self._tokens = float(BURST)
        self._refilled_at = clock.now()

    async def record(self, reason: str, note: str, *, warning: bool = False) -> None:
        """Records an event of the type Normal or Warning. The `reason` of a warning is a member of `api.conditions.Reason`."""
        kind = "Warning" if warning else "Normal"
        note = note if len(note) <= MAX_NOTE else note[: MAX_NOTE - 1] + "…"
        key, now = (kind, reason, note), self._clock.now()
        event = self._written.get(key)
        try:
            if event is not None and 0 <= now - event.first < REPEAT_WINDOW:
                await self._repeat(event, now)
            elif self._allowed(now):
                await self._first(key, now)
            else:
                log.info("dropping event %s of %s/%s: rate limit reached", reason, self._namespace, self._name)
        except SealError as error:
            log.warning("recording event %s: %s", reason, error)

    async def _first(self, key: tuple[str, str, str], now: float) -> None:
        name = f"{self._name[:200]}.{self._digest(key, now)}"
        event = self._written[key] = _WrittenEvent(name, first=now, written=now)
        self._written.move_to_end(key)
        while len(self._written) > REMEMBERED:
            self._written.popitem(last=False)
        kind, reason, note = key
        body: dict[str, Any] = {
            "metadata": {"name": name, "namespace": self._namespace},
            "eventTime": micro_time(datetime.fromtimestamp(now, UTC)),
            "type": kind,
            "reason": reason,
            "note": note,
            "action": "Reconcile",
            "regarding": self._regarding,
            "reportingController": CONTROLLER,
            "reportingInstance": self._instance,
        }
        try:
            await self._client.create(EVENTS, body, self._namespace)
        except Conflict:  # an earlier operator wrote it, or we did in a request whose answer was lost
            event.written = float("-inf")
            await self._repeat(event, now)

    def _digest(self, key: tuple[str, str, str], now: float) -> str:
        """Identical events within the same half hour get the same name, whichever process writes them."""
        identity = "\0".join((self._regarding["uid"], *key, str(int(now // REPEAT_WINDOW))))
        return hashlib.sha256(identity.encode()).hexdigest()[:16]

    async def _repeat(self, event: _WrittenEvent, now: float) -> None:
        event.count += 1
        if 0 <= now - event.written < SERIES_INTERVAL:
            return
        event.written = now
        series = {"series": {"count": event.count, "lastObservedTime": micro_time(datetime.fromtimestamp(now, UTC))}}
        try:
            await self._client.patch(EVENTS, event.name, series, self._namespace)
        except NotFound:
            event.first = float("-inf")  # the event expired: create a new one next time

    def _allowed(self, now: float) -> bool:
        self._tokens = min(float(BURST), self._tokens + max(0.0, now - self._refilled_at) / REFILL_SECONDS)
        self._refilled_at = now
        if self._tokens < 1:
            return False
        self._tokens -= 1
        return True
