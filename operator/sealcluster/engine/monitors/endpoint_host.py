"""Asks who answers at `spec.endpoint.host`, and at its former value while that is still published."""

from __future__ import annotations

import asyncio

from sealcluster.core.cluster_facts import HostAnswer
from sealcluster.core.unknown import UNKNOWN
from sealcluster.core.view import ClusterView
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.monitors.polled import Polled

CHECK_SECONDS = 10.0
PROOFS = 7
"""Connections in a row that must reach the cluster before a name is published. One backend of a load balancer may be a stranger."""


class EndpointHostMonitor:
    """Connects to the user's own names for the API. A cluster without one costs nothing."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._answers = Polled[dict[str, HostAnswer]]("connecting to spec.endpoint.host", CHECK_SECONDS)

    async def observe(self, view: ClusterView) -> dict[str, HostAnswer]:
        """Return the answers by name. A name that could not be asked has none."""
        wanted = view.spec.endpoint.host
        if not wanted or view.pki is None:
            return {}
        names = sorted({wanted, view.state.published_host or wanted})

        async def read() -> dict[str, HostAnswer]:
            return dict(zip(names, await asyncio.gather(*(self._ask(view, name) for name in names)), strict=True))

        found = await self._answers.get(read, inputs=(names, view.pki.ca[0]))
        return {} if found is UNKNOWN else found

    async def _ask(self, view: ClusterView, name: str) -> HostAnswer:
        workload = self._known.workload(view)
        for _ in range(1 if name == view.state.published_host else PROOFS):
            answer = await workload.answer_at(name, int(view.spec.endpoint.port))
            if answer is not HostAnswer.OURS:
                return answer
        return HostAnswer.OURS
