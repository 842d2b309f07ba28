"""Observes whether the API server admits new pods."""

from sealcluster.core.repair.symptoms import LASTING
from sealcluster.core.unknown import UNKNOWN
from sealcluster.core.view import ClusterView
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.monitors.polled import Polled

CHECK_SECONDS = 55.0
RECHECK_SECONDS = 10.0


class AdmissionMonitor:
    """Remembers since when pods are refused. As with a host's symptoms, the first reading of a process counts at once."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._refusal = Polled[str]("creating a pod as a dry run", CHECK_SECONDS, retry=CHECK_SECONDS)
        self._since: float | None = float("-inf")

    async def observe(self, view: ClusterView) -> str:
        """Return `ClusterFacts.pod_refusal`."""
        if not view.spec.checks.admission:
            self._since = None
            return ""
        found = await self._refusal.get(lambda: self._read(view))
        return "" if found is UNKNOWN else found

    async def _read(self, view: ClusterView) -> str:
        began = monotonic()
        refusal = await self._known.workload(view).pod_refusal("default")
        # A webhook that never answers holds each reading up, and other observations must get their turn.
        self._refusal.interval = (RECHECK_SECONDS if refusal else CHECK_SECONDS) + 2 * (monotonic() - began)
        if not refusal:
            self._since = None
        elif self._since is None:
            self._since = began
        return refusal if self._since is not None and monotonic() - self._since >= LASTING else ""
