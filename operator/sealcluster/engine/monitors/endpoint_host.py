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
CLEAN_CHECKS = 10
"""Checks that a name must pass after a stranger has answered there. A single one is soon passed by chance, and the name would come and go."""


class EndpointHostMonitor:
    """Connects to the user's own names for the API. A cluster without one costs nothing."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._answers = Polled[dict[str, HostAnswer]]("connecting to spec.endpoint.host", CHECK_SECONDS)
        self._checks_owed: dict[str, int] = {}

    async def observe(self, view: ClusterView) -> dict[str, HostAnswer]:
        """Return the answers by name. A name that could not be asked has none."""
        wanted = view.spec.endpoint.host
        if not wanted or view.pki is None:
            return {}
        names = sorted({wanted, view.state.published_host or wanted})

        async def read() -> dict[str, HostAnswer]:
            self._checks_owed = {name: self._checks_owed.get(name, 0) for name in names}
            return dict(zip(names, await asyncio.gather(*(self._check(view, name) for name in names)), strict=True))

        found = await self._answers.get(read, inputs=(names, view.pki.ca[0]))
        return {} if found is UNKNOWN else found

    async def _check(self, view: ClusterView, name: str) -> HostAnswer:
        """Return the answer, in which a stranger is remembered for `CLEAN_CHECKS`."""
        answer = await self._ask(view, name)
        if answer is HostAnswer.FOREIGN:
            self._checks_owed[name] = CLEAN_CHECKS
        elif answer is HostAnswer.OURS and self._checks_owed.get(name):
            self._checks_owed[name] -= 1
            return HostAnswer.FOREIGN
        return answer

    async def _ask(self, view: ClusterView, name: str) -> HostAnswer:
        workload = self._known.workload(view)
        for _ in range(1 if name == view.state.published_host else PROOFS):
            answer = await workload.answer_at(name, int(view.spec.endpoint.port))
            if answer is not HostAnswer.OURS:
                return answer
        return HostAnswer.OURS
