"""Runs the operator: starts, watches and stops its parts (API client, probes, event source and manager)."""

from __future__ import annotations

import asyncio
import gc
import logging
import signal
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from pathlib import Path

from sealcluster.api import GROUP, PLURAL
from sealcluster.controller.event_source import EventSource
from sealcluster.controller.heartbeat import heartbeat
from sealcluster.controller.logs import configure
from sealcluster.controller.manager import Manager
from sealcluster.controller.metrics import Metrics
from sealcluster.controller.phase_durations import Histogram
from sealcluster.controller.probes import serve_probes
from sealcluster.controller.settings import Settings
from sealcluster.controller.sharing import ALL_SHARDS, SHARDS, STRETCH_INSIDE, end_process
from sealcluster.controller.sharing_thread import SharingThread
from sealcluster.core.errors import SealError
from sealcluster.engine import Report
from sealcluster.kube.client import KubeClient
from sealcluster.kube.installed_crd import require_current, require_served
from sealcluster.kube.lease import LeaseStore
from sealcluster.kube.status import first_of
from sealcluster.kube.transport import Transport
from sealcluster.ui.clusters import KubeReader
from sealcluster.ui.server import Pages, Server
from sealcluster.ui.viewers import Viewers

CRD_POLL = 5.0
"""Seconds between checks for the CRD."""
RESTART_SECONDS = 5.0
"""Seconds until a watch that ended is restarted."""
HEARTBEAT_TIMEOUT = 4.0
"""Seconds for one request about that Lease. The last one must not hold up the end of the process."""

ManagerFactory = Callable[[KubeClient], Manager]
"""Creates the manager. Called in the main event loop once the API server serves SealClusters."""

log = logging.getLogger(__name__)

YOUNG_OBJECTS = 10_000
"""New objects after which the garbage collector runs. With Python's default, new facts keep causing walks over all clusters."""


def run_operator(factory: ManagerFactory, settings: Settings) -> int:
    """Configure logs and run until SIGTERM or SIGINT. Returns the exit code of the process."""
    configure(settings.log_format, settings.log_level)
    gc.set_threshold(YOUNG_OBJECTS)
    try:
        asyncio.run(_run_until_signal(Operator(factory, settings)))
    except SealError as error:
        log.error("%s", error.with_remedy())
        return 1
    return 0


async def _run_until_signal(operator: Operator) -> None:
    stop = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    await operator.run(stop)


async def _wait_for_crd(require: Callable[[KubeClient], Awaitable[None]], client: KubeClient, stop: asyncio.Event) -> bool:
    """Wait until the CRD meets this requirement. Returns False if `stop` is set first.

    kopf looks for SealClusters only when it starts. And a process that ended here would be restarted minutes after the CRD has come.
    """
    while not stop.is_set():
        try:
            await require(client)
        except SealError as error:
            log.warning("waiting for the API server to serve %s.%s: %s", PLURAL, GROUP, error.with_remedy())
        else:
            return True
        await first_of(stop.wait(), asyncio.sleep(CRD_POLL))
    return False


class Operator:
    """The operator's process. Can run once. `lost` must end it when other operators may take over its work."""

    def __init__(self, factory: ManagerFactory, settings: Settings, lost: Callable[[str], None] = end_process) -> None:
        self._factory = factory
        self._settings = settings
        self._lost = lost
        self._sharing: SharingThread | None = None
        self._shards = ALL_SHARDS if settings.lease is None else frozenset[int]()
        """Those on which this process works."""
        self._manager: Manager | None = None
        self._source: EventSource | None = None
        self._authorities: tuple[Path, bytes] | None = None
        """For an operator that manages its own cluster: the file with that cluster's certificate authorities, and what it held at the start."""
        self.port = 0
        """Port of the probes and metrics; 0 until they are served."""

    async def run(self, stop: asyncio.Event) -> None:
        """Run until `stop` is set."""
        settings = self._settings
        transport = await self._connect()
        if settings.own_cluster is not None and (path := transport.configuration.ssl_ca_cert):
            self._authorities = Path(path), await asyncio.to_thread(Path(path).read_bytes)
        metrics = Metrics(self._reports, self._traffic, self._durations, self._share)
        try:
            probes = serve_probes(
                settings.listen_address, settings.listen_port, alive=self._not_alive, ready=self._not_ready, metrics=metrics.text
            )
            async with probes as port, self._live_page(transport):
                self.port = port
                client = KubeClient(transport)
                # Before any Lease is taken: without one, `status` tells that nobody keeps the statuses fresh.
                if not await _wait_for_crd(require_current, client, stop):
                    return
                if settings.lease is None:
                    async with self._heartbeat(transport) as lease:
                        await self._manage(client, transport, stop, lease)
                    return
                stretch = 1 if settings.own_cluster is None else STRETCH_INSIDE
                self._sharing = SharingThread(
                    self._connect, settings.lease, settings.instance, self._assign, self._lost, stretch, settings.namespaces
                )
                async with self._sharing:
                    await first_of(stop.wait(), self._sharing.join())
                    if stop.is_set() or await self._manage(client, transport, stop, "/".join(settings.lease)):
                        await self._sharing.leave()
        finally:
            await transport.close()

    @asynccontextmanager
    async def _live_page(self, transport: Transport) -> AsyncIterator[None]:
        """Serve the live page if the settings ask for it. It shows all clusters, because it reads the API server."""
        settings = self._settings
        if settings.ui_tls is None:
            yield
            return
        connections = transport.anonymous()
        try:
            viewers = Viewers(KubeReader(KubeClient(transport), settings.namespaces), connections)
            async with Server(
                Pages(viewers.authenticate).application(), settings.listen_address, settings.ui_port, settings.ui_tls
            ) as server:
                log.info("serving the live page on port %d", server.port)
                yield
        finally:
            await connections.close()

    @asynccontextmanager
    async def _heartbeat(self, transport: Transport) -> AsyncIterator[str]:
        """Renew the Lease of a single operator, if the settings name one. Yields its name; an empty one if there is none to rely on."""
        settings = self._settings
        if settings.heartbeat is None:
            yield ""
            return
        store = LeaseStore(KubeClient(transport, timeout=HEARTBEAT_TIMEOUT, attempts=1), *settings.heartbeat, settings.namespaces)
        async with heartbeat(store, settings.instance, time.time, self._not_ready) as is_renewed:
            yield "/".join(settings.heartbeat) if is_renewed else ""

    async def _connect(self) -> Transport:
        kubeconfig = self._settings.kubeconfig
        return await Transport.from_file(kubeconfig) if kubeconfig else Transport.in_cluster()

    async def _manage(self, client: KubeClient, transport: Transport, stop: asyncio.Event, lease: str) -> bool:
        """Manage SealClusters until `stop` is set. Returns True if all work has stopped. Their statuses name `lease`."""
        self._manager = self._factory(client)
        self._manager.lease = lease
        self._manager.assign(self._shards)
        while await _wait_for_crd(require_served, client, stop):
            self._source = EventSource(self._manager.on_event, transport, self._settings.namespaces)
            self._source.start()
            log.info("watching %s", ", ".join(self._settings.namespaces) or "all namespaces")
            await first_of(stop.wait(), self._source.ended.wait(), self._manager.needs_list.wait())
            if self._manager.needs_list.is_set() and not stop.is_set():
                # After a restore of etcd, kopf may wait for ever for the events that follow a revision in the future.
                log.warning("the watch has missed a change")
                await self._source.stop(self._settings.exit_seconds)
                self._manager.needs_list.clear()
            if not stop.is_set():
                log.warning("the watch ended; restarting it in %g s. Running actions continue", RESTART_SECONDS)
                await first_of(stop.wait(), asyncio.sleep(RESTART_SECONDS))
        if self._source is not None:
            await self._source.stop(self._settings.exit_seconds / 2)
        try:
            async with asyncio.timeout(self._settings.exit_seconds / 2):
                await self._manager.close()
        except TimeoutError:
            log.warning("the reconcilers did not stop within %g s; jobs on hosts continue", self._settings.exit_seconds / 2)
            return False
        return True

    def _assign(self, shards: frozenset[int]) -> bool:
        """Work on these shards only. Returns True if all other work has ended."""
        self._shards = shards
        return self._manager is None or self._manager.assign(shards)

    def _not_alive(self) -> str:
        """Connections keep the authorities with which they were set up, and API servers prove themselves only to the last ones before theirs."""
        if self._authorities is not None and self._authorities[0].read_bytes() != self._authorities[1]:
            return "the cluster has new CAs, which a restart loads"
        healthy = self._manager is None or self._manager.healthy
        return "" if healthy else "a reconciler crashed; the log has its traceback"

    def _not_ready(self) -> str:
        """A process that waits for an operator of an earlier release is ready: a rolling update must go on, so that the other one ends."""
        if self._manager is None and self._sharing is not None:
            if problem := self._sharing.problem:
                return problem
            if self._sharing.stands_by:
                return ""
        if self._source is None or not self._source.ready:
            return f"not yet watching {PLURAL}.{GROUP}"
        return self._not_alive()

    def _share(self) -> float:
        return len(self._shards) / SHARDS if self._manager is not None else 0.0

    def _reports(self) -> Sequence[Report]:
        return self._manager.reports() if self._manager is not None else ()

    def _traffic(self) -> Mapping[str, int]:
        return self._manager.traffic() if self._manager is not None else {}

    def _durations(self) -> Mapping[tuple[str, str], Histogram]:
        return self._manager.durations() if self._manager is not None else {}
