"""Watches SealClusters with kopf. No other module uses kopf.

kopf runs in its own thread with its own event loop: it cancels all tasks of its loop when it ends, and a busy engine must not delay its watch.
Events are passed to the main loop in order.

The only handler is `on.event`. So kopf stores nothing in the object, neither annotations nor a finalizer, and misses nothing after a restart.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Callable, Sequence
from typing import Any

import kopf
from kopf._cogs.structs.references import Insights  # the type of a public parameter; it has no public name

from sealcluster.api import GROUP, PLURAL, VERSION
from sealcluster.controller.finalizer import Body
from sealcluster.core.errors import SealError, TransientError
from sealcluster.kube.transport import Transport

UNUSED_FINALIZER = f"{GROUP}/unused-by-kopf"
"""kopf removes its own finalizer from every object that none of its handlers needs. So it must not have the name of ours."""

log = logging.getLogger(__name__)


class EventSource:
    """Passes all SealClusters of these namespaces (none: all namespaces) to `on_event`, at the start and after each change.

    `on_event` gets the type of the watch event (None for an object from a list) and the object. `identity` is called again whenever the API
    server answers 401.
    """

    def __init__(self, on_event: Callable[[str | None, Body], None], transport: Transport, namespaces: Sequence[str] = ()) -> None:
        self._on_event = on_event
        self._transport = transport
        self._namespaces = namespaces
        self._main_loop = asyncio.get_running_loop()
        self._stop = threading.Event()
        self._ready = threading.Event()
        self._thread = threading.Thread(target=self._run, name="kopf", daemon=True)
        self.ended = asyncio.Event()
        """Set in the main loop when kopf has ended, for any reason."""

    @property
    def ready(self) -> bool:
        """True while SealClusters are watched."""
        return self._ready.is_set() and not self.ended.is_set()

    def start(self) -> None:
        """Start the thread."""
        self._thread.start()

    async def stop(self, seconds: float) -> bool:
        """Stop kopf. Returns False if it did not end in time; its thread does not keep the process alive."""
        self._stop.set()
        try:
            async with asyncio.timeout(seconds):
                await self.ended.wait()
        except TimeoutError:
            log.warning("the watch did not stop within %g s", seconds)
            return False
        return True

    # --- in kopf's thread --------------------------------------------------------------------------------------
    def _run(self) -> None:
        try:
            asyncio.run(self._watch())
        except SealError as error:
            log.warning("%s", error)
        except Exception:
            log.exception("the watch crashed")
        finally:
            self._call_in_main_loop(self.ended.set)

    async def _watch(self) -> None:
        """Run kopf until `stop`. Raises TransientError if the API server does not serve SealClusters: kopf looks for them only once."""
        insights = Insights()
        operator = asyncio.create_task(
            kopf.operator(
                registry=self._handlers(),
                settings=_kopf_settings(),
                standalone=True,
                clusterwide=not self._namespaces,
                namespaces=self._namespaces,
                stop_flag=self._stop,
                insights=insights,
            )
        )
        try:
            discovery = asyncio.create_task(insights.ready_resources.wait())
            await asyncio.wait({operator, discovery}, return_when=asyncio.FIRST_COMPLETED)
            discovery.cancel()
            missing = insights.ready_resources.is_set() and not insights.watched_resources
            (self._stop if missing else self._ready).set()
            await operator
            if missing:
                raise TransientError(f"watching {PLURAL}.{GROUP}: the API server does not serve this kind")
        finally:
            self._stop.set()  # kopf waits for this flag in a thread of the loop, which could not end after a failure of the watch
            _abort_connections()

    def _handlers(self) -> kopf.OperatorRegistry:
        handlers = kopf.OperatorRegistry()

        @kopf.on.login(registry=handlers)
        async def log_in(**_: Any) -> kopf.ConnectionInfo:
            config, headers = self._transport.configuration, await self._transport.authorization()
            scheme, _space, token = (headers.get("authorization") or "").partition(" ")
            return kopf.ConnectionInfo(
                server=self._transport.server,
                ca_path=config.ssl_ca_cert,
                certificate_path=config.cert_file,
                private_key_path=config.key_file,
                scheme=scheme.capitalize() or None,
                token=token or None,
                insecure=not config.verify_ssl,
                proxy_url=config.proxy,
                trust_env=True,
            )

        @kopf.on.event(GROUP, VERSION, PLURAL, registry=handlers)
        async def pass_on(event: kopf.RawEvent, **_: Any) -> None:
            self._call_in_main_loop(self._on_event, event["type"], event["object"])

        return handlers

    def _call_in_main_loop(self, function: Callable[..., None], *arguments: Any) -> None:
        try:
            self._main_loop.call_soon_threadsafe(function, *arguments)
        except RuntimeError:
            log.debug("event dropped: the main loop is closed")


def _abort_connections() -> None:
    """Abort all connections of the running loop.

    kopf drops its watch without waiting for the server's part of the TLS shutdown, so the socket would outlive the loop.
    """
    loop: Any = asyncio.get_running_loop()  # asyncio has no public list of a loop's connections
    for transport in list(loop._transports.values()):
        is_open = transport.get_extra_info("socket").fileno() != -1
        if is_open:  # one that has ended cannot always be aborted
            transport.abort()


def _kopf_settings() -> kopf.OperatorSettings:
    """Settings for one process that watches one kind for a long time."""
    settings = kopf.OperatorSettings()
    settings.persistence.finalizer = UNUSED_FINALIZER
    settings.persistence.progress_storage = kopf.AnnotationsProgressStorage(prefix=GROUP)
    settings.persistence.diffbase_storage = kopf.AnnotationsDiffBaseStorage(prefix=GROUP)
    settings.posting.enabled = False
    settings.scanning.disabled = True
    settings.networking.request_timeout = 60.0
    settings.networking.connect_timeout = 10.0
    settings.networking.enforce_retry_after = True
    settings.networking.trust_env = True
    settings.watching.server_timeout = 600
    settings.watching.client_timeout = 630
    settings.watching.connect_timeout = 10
    settings.watching.chunk_size = 100
    return settings
