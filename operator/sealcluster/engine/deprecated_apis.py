"""Asks the API servers for the deprecated APIs that were requested from them, while an upgrade lies ahead."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping

from sealcluster.core.errors import SealError
from sealcluster.core.facts import ClusterFacts, DeprecatedApi
from sealcluster.core.view import ClusterView
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge
from sealcluster.rules.rollout.removed_apis import hosts_to_ask

log = logging.getLogger("sealcluster.engine")

ASK_AGAIN_SECONDS = 600.0
"""Time between two questions to an API server. Its metrics have megabytes, and an upgrade may wait for weeks."""
RETRY_SECONDS = 60.0
"""Time until an API server that did not answer is asked again."""


class DeprecatedApis:
    """Remembers the answers until the control plane is upgraded, because the upgrade restarts the API servers."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._answers: dict[str, frozenset[DeprecatedApi] | None] = {}
        self._due: dict[str, float] = {}

    async def observe(self, view: ClusterView, cluster: ClusterFacts) -> Mapping[str, frozenset[DeprecatedApi] | None]:
        """Ask the API servers for which that is due, and return the answers of all."""
        names = hosts_to_ask(view)
        self._answers = {name: self._answers.get(name) for name in names}
        self._due = {name: self._due.get(name, float("-inf")) for name in names}
        ready = [name for name in names if name in cluster.ready_control_plane]
        due = [name for name in ready if self._due[name] <= monotonic()]
        await asyncio.gather(*map(self._ask, due))
        return dict(self._answers)

    async def _ask(self, name: str) -> None:
        """Ask the API server on one host, and add its answer to its earlier ones."""
        try:
            requested = await self._known.workload().deprecated_apis(name)
        except SealError as error:  # people are warned while a server has never answered
            log.info("reading the metrics of the API server on %s: %s", name, error)
            self._due[name] = monotonic() + RETRY_SECONDS
            return
        earlier = self._answers.get(name) or frozenset()
        self._answers[name] = requested | earlier
        self._due[name] = monotonic() + ASK_AGAIN_SECONDS
