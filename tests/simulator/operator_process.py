"""One simulated process of the operator: the real manager on the fake API server, with a watch that can lag, break and expire."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import json
import random
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, cast

from sealcluster.controller.manager import Manager
from sealcluster.core.errors import SealError
from sealcluster.core.ports import BackupFolder, Management
from sealcluster.engine.ports import Ports
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import ApiResponse
from sealcluster.kube.resources import SEALCLUSTERS
from simulator.clock import OWNER, VirtualClock
from simulator.effects import CountedBackups, CountedBmcs, CountedFolder, CountedHosts, CountedWorkloads, Effects
from simulator.endless_waits import INTERVAL, WaitChecks
from simulator.fake_api.errors import StatusError
from simulator.fake_store import FakeFolder
from simulator.model.host import ModelHosts

if TYPE_CHECKING:
    from simulator.management_plane import Plane

RELIST = 1.0
"""Seconds between the end of a watch and the next list."""


class CountedTransport:
    """`Transport` that counts writes as effects."""

    def __init__(self, plane: Plane, effects: Effects) -> None:
        self._plane = plane
        self._effects = effects
        self.server = plane.kube.server

    async def request(self, method: str, url: str, *, doing: str, **how: Any) -> ApiResponse:
        """Send one request."""
        call = lambda: self._plane.kube.request(method, url, doing=doing, **how)  # noqa: E731 - used twice below
        if method == "GET":
            return await self._effects.read(call)
        return await self._effects.change(f"API: {doing}", call)


@dataclass
class ModelAdapters:
    """Replaces `wiring.Adapters` of a real process."""

    plane: Plane
    effects: Effects
    clock: VirtualClock
    rng: random.Random
    closed: bool = False
    folders: dict[tuple[str, str], FakeFolder] = field(default_factory=dict)

    def ports(self, management: Management) -> Ports:
        """The ports of one cluster. Writes to its records are counted at the API server."""
        plane, rng = self.plane, self.rng
        return Ports(
            hosts=CountedHosts(ModelHosts(plane.model, self.clock), self.effects),
            images=plane.images,
            certs=plane.certs,
            management=management,
            workloads=CountedWorkloads(plane.workloads, self.effects),
            backups=CountedBackups(plane.store, self.effects),
            bmcs=CountedBmcs(plane.bmcs, self.effects),
            clock=self.clock,
            random=rng.random,
            token=lambda: f"{rng.getrandbits(24):06x}.{rng.getrandbits(64):016x}",
            new_id=lambda: f"{rng.getrandbits(64):016x}",
        )

    def backup_folder(self, namespace: str, name: str) -> BackupFolder:
        """The cluster's place in the store. It ends with the process, like the chart's ephemeral volume."""
        return CountedFolder(self.folders.setdefault((namespace, name), FakeFolder()), self.effects)

    def traffic(self) -> Mapping[str, int]:
        """No SSH is used here."""
        return {"connections": 0, "commands": 0}

    async def close(self) -> None:
        self.closed = True


class Process:
    """One run of an operator. Watch faults: `lag` (delay in seconds), and `break_watch` until `mend_watch`."""

    def __init__(self, plane: Plane, name: str, crash_at: int = 0, side: str = "before") -> None:
        self.name = name
        self.effects = Effects(crash_at, side)
        self.clock = VirtualClock()
        self.lag = 0.0
        self.died = asyncio.Event()
        self.effects.on_death = self.died.set
        self._plane = plane
        self._broken, self._mended = asyncio.Event(), asyncio.Event()
        self._mended.set()
        self._tasks: set[asyncio.Task[Any]] = set()
        self.adapters = ModelAdapters(plane, self.effects, self.clock, random.Random(f"{plane.seed}/{name}"))
        self.client = KubeClient(cast(Any, CountedTransport(plane, self.effects)))
        self.manager = Manager(self.client, self.adapters, name)
        context = contextvars.copy_context()
        context.run(OWNER.set, self._tasks)
        self._task = asyncio.get_running_loop().create_task(self._run(), name=name, context=context)

    async def kill(self) -> None:
        """End the process at once."""
        self.effects.dead = True
        tasks = [t for t in (*self._tasks, self._task) if t is not asyncio.current_task()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def stop(self) -> None:
        """Shut down gracefully, as on SIGTERM."""
        self._task.cancel()
        await asyncio.wait({self._task})
        await self.manager.close()
        await self.kill()

    def break_watch(self) -> None:
        """The watch hangs: no events arrive until `mend_watch`, or until the manager asks for a list."""
        self._broken.set()
        self._mended.clear()

    def mend_watch(self) -> None:
        """The broken connection is detected: list and watch again."""
        self._broken.clear()
        self._mended.set()

    # --- the watch ---------------------------------------------------------------------------------------------
    async def _check_waits(self) -> None:
        checks: dict[tuple[str, str], WaitChecks] = defaultdict(lambda: WaitChecks(self._plane.model))
        while True:
            await asyncio.sleep(INTERVAL)
            for report in self.manager.reports():
                checks[report.view.namespace, report.view.name].check(report)

    async def _restart_watch_on_request(self) -> None:
        while True:
            await self.manager.needs_list.wait()
            self.break_watch()
            await asyncio.sleep(RELIST)
            self.manager.needs_list.clear()
            self.mend_watch()

    async def _run(self) -> None:
        self._tasks.add(asyncio.create_task(self._check_waits(), name=f"{self.name}: waits"))
        self._tasks.add(asyncio.create_task(self._restart_watch_on_request(), name=f"{self.name}: restarts"))
        while True:
            with contextlib.suppress(SealError, StatusError):
                stream = asyncio.create_task(self._list_and_watch())
                cut = asyncio.create_task(self._broken.wait())
                try:
                    await asyncio.wait({stream, cut}, return_when=asyncio.FIRST_COMPLETED)
                finally:
                    stream.cancel()
                    cut.cancel()
                if stream.done() and not stream.cancelled():
                    stream.result()
            await self._mended.wait()
            await asyncio.sleep(RELIST)

    async def _list_and_watch(self) -> None:
        listed = json.loads(await self.client.raw(SEALCLUSTERS.path(None, None, None)))
        for item in listed["items"]:
            self._deliver(None, item)
        async for event, body in self._plane.kube.watch(SEALCLUSTERS.plural, since=int(listed["metadata"]["resourceVersion"])):
            await self.effects.running.wait()
            await asyncio.sleep(self.lag)
            self._deliver(event, body)

    def _deliver(self, event: str | None, body: dict[str, Any]) -> None:
        self.effects.alive()
        self.manager.on_event(event, body)
