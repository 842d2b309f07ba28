"""Notices within seconds when a Secret or ConfigMap that a failing cluster refers to has changed.

Nothing is watched while the cluster is healthy, and never all Secrets of a namespace: only the versions of those that
the spec names. (SSH credentials need no watch: hosts that refuse them are observed again every few seconds.)
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping

from sealcluster.api import SealClusterSpec
from sealcluster.api.registries import Place
from sealcluster.core.errors import SealError
from sealcluster.core.ports import Clock, Management

INTERVAL = 5.0
"""Seconds between two checks of the versions."""

log = logging.getLogger("sealcluster.engine")


class ReferenceWatch:
    """Compares the versions of referenced Secrets and ConfigMaps with those that the last attempt used."""

    def __init__(self, management: Management, clock: Clock, texts: Mapping[Place, str]) -> None:
        self._management = management
        self._clock = clock
        self._texts = texts
        """What the engine has read last."""
        self._known: dict[tuple[str, str], str] = {}
        self._needed = asyncio.Event()

    def resume(self) -> None:
        """Check the versions from now on, until nothing fails. In between there is no timer, which would wake an idle operator."""
        self._needed.set()

    async def used(self, spec: SealClusterSpec) -> None:
        """Record the versions of the pull Secrets before they are read. From now on, any other one is a change."""
        for kind, name in _pull_secrets(spec):
            self._known[kind, name] = await self._management.stamp(kind, name)

    async def watch(self, failing_spec: Callable[[], SealClusterSpec | None], wake: Callable[[], None]) -> None:
        """Call `wake` whenever a Secret or ConfigMap that a failing spec names has changed. Runs for ever.

        `failing_spec` returns the spec while something is failing, and otherwise None.
        """
        while True:
            await self._needed.wait()
            await self._clock.sleep(INTERVAL)
            spec = failing_spec()
            if spec is None:
                self._needed.clear()
                continue
            try:
                if await self._changed(spec):
                    log.info("a Secret or ConfigMap that the spec names has changed; retrying now")
                    wake()
            except SealError as error:  # the management plane is down; the next check will tell
                log.debug("checking versions of Secrets: %s", error)

    async def _changed(self, spec: SealClusterSpec) -> bool:
        """Read the versions of what the spec refers to, and return True if a change makes a retry worthwhile."""
        names = (*_pull_secrets(spec), *dict.fromkeys(place[:2] for place in spec.referenced_texts()))
        stamps = await asyncio.gather(*(self._management.stamp(*name) for name in names))
        found = dict(zip(names, stamps, strict=True))
        # An unknown version may be newer than the one that was read.
        changed = {name for name, stamp in found.items() if self._known.get(name) != stamp}
        self._known = found
        # For the API server's files, the text decides: a needless retry of refused ones would stop an API server.
        files = spec.api_server_places().values()
        others = (*_pull_secrets(spec), *(place[:2] for place in spec.referenced_texts() if place not in files))
        if not changed.isdisjoint(others):
            return True
        for place in files:
            if place[:2] in changed and await self._management.text(*place) != self._texts.get(place):
                return True
        return False


def _pull_secrets(spec: SealClusterSpec) -> tuple[tuple[str, str], ...]:
    """Return the kind and the name of each of the spec's pull Secrets."""
    return tuple(("Secret", str(reference.name)) for reference in spec.pull_secret_refs)
