"""Observes what may stand in the way of an upgrade, while one lies ahead: stored settings, edits by hand, and requests for deprecated APIs."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping

from sealcluster.core.cluster_facts import ClusterFacts, DeprecatedApi, HandEdits
from sealcluster.core.journal_steps import SETTINGS_JOB
from sealcluster.core.objects import Object, ObjectId, field_at
from sealcluster.core.rollout.flag_check import Setting
from sealcluster.core.unknown import UNKNOWN
from sealcluster.core.view import ClusterView
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.monitors.polled import Polled
from sealcluster.readers import yaml_reader
from sealcluster.render.kubeadm.documents import LARGEST_DOCUMENTS
from sealcluster.rules.rollout.flag_check import stored_settings, upgrade_is_ahead
from sealcluster.rules.rollout.overwritten_edits import hand_edits, kubeadm_is_ahead
from sealcluster.rules.rollout.removed_apis import hosts_to_ask

log = logging.getLogger("sealcluster.engine")

ASK_AGAIN_SECONDS = 600.0
"""Time between two questions to an API server. Its metrics have megabytes, and an upgrade may wait for weeks."""
RETRY_SECONDS = 60.0
"""Time until an API server that did not answer is asked again."""
READ_SECONDS = 120.0
"""Time between two readings of the settings."""
PLACES = {
    "cluster": ("kubeadm-config", "ClusterConfiguration"),
    "kubelet": ("kubelet-config", "kubelet"),
    "kubeProxy": ("kube-proxy", "config.conf"),
}
"""ConfigMap in kube-system and its key, by the document's name in `spec.kubeadm`."""


class StoredSettings:
    """Reads the flags and feature gates that the cluster stores for kubeadm. The records may not know them all."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._settings = Polled[tuple[Setting, ...]]("reading the settings that kubeadm has stored", READ_SECONDS)

    async def observe(self, view: ClusterView) -> tuple[Setting, ...] | None:
        """Return the settings; None if no upgrade lies ahead, or they cannot be read. The upgrade then waits."""
        if not upgrade_is_ahead(view):
            self._settings.expire()
            return None

        async def read() -> tuple[Setting, ...]:
            return stored_settings(view, {name: _document(await _config_map(self._known, name), name) for name in PLACES})

        # A change of settings that was under way may have stored others since.
        jobs = [host.facts.journal.get(SETTINGS_JOB) for host in view.hosts.values() if host.facts is not None]
        found = await self._settings.get(read, (view.generation, jobs))
        return None if found is UNKNOWN else found


class EditedAddOns:
    """Reads what people have edited in CoreDNS's Deployment and kube-proxy's ConfigMap, while kubeadm is about to write them."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._edits = Polled[HandEdits]("reading the objects of CoreDNS and kube-proxy", READ_SECONDS, retry=RETRY_SECONDS)

    async def observe(self, view: ClusterView) -> HandEdits:
        """Return the edits; none if no such update lies ahead, or if they cannot be read."""
        if not kubeadm_is_ahead(view):
            self._edits.expire()
            return HandEdits()

        async def read() -> HandEdits:
            deployment = await self._known.workload().find_object(ObjectId("apps/v1", "Deployment", "kube-system", "coredns"))
            config_map = await _config_map(self._known, "kubeProxy")
            return hand_edits(view, deployment or {}, config_map, _document(config_map, "kubeProxy"))

        found = await self._edits.get(read, view.generation)
        return HandEdits() if found is UNKNOWN else found


async def _config_map(known: Knowledge, document: str) -> Object:
    """Return the ConfigMap in which kubeadm keeps this document of `PLACES`; empty if it is missing."""
    return await known.workload().find_object(ObjectId("v1", "ConfigMap", "kube-system", PLACES[document][0])) or {}


def _document(config_map: Object, document: str) -> object:
    """Return this document from its ConfigMap; None if it is missing or unreadable."""
    name, key = PLACES[document]
    try:
        text = str(field_at(config_map, "data", key) or "")
        return next(iter(yaml_reader.load(text, LARGEST_DOCUMENTS)), None)
    except yaml_reader.UNREADABLE as error:  # kubeadm will say what is wrong with it
        log.warning("reading the ConfigMap %s: %s", name, yaml_reader.describe(error))
        return None


class DeprecatedApis:
    """Asks the API servers for the deprecated APIs that were requested from them.

    It remembers the answers until the control plane is upgraded, because the upgrade restarts the API servers.
    """

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._answers: dict[str, frozenset[DeprecatedApi] | None] = {}
        self._metrics: dict[str, Polled[frozenset[DeprecatedApi]]] = {}

    async def observe(self, view: ClusterView, cluster: ClusterFacts) -> Mapping[str, frozenset[DeprecatedApi] | None]:
        """Ask the API servers for which that is due, and return the answers of all."""
        names = hosts_to_ask(view)
        self._answers = {name: self._answers.get(name) for name in names}
        self._metrics = {name: metrics for name, metrics in self._metrics.items() if name in names}
        await asyncio.gather(*(self._ask(name) for name in names if name in cluster.ready_control_plane))
        return dict(self._answers)

    async def _ask(self, name: str) -> None:
        """Ask the API server on one host, and add its answer to its earlier ones."""
        doing = f"reading the metrics of the API server on {name}"
        metrics = self._metrics.setdefault(name, Polled(doing, ASK_AGAIN_SECONDS, retry=RETRY_SECONDS))
        requested = await metrics.get(lambda: self._known.workload().deprecated_apis(name))
        if requested is not UNKNOWN:  # people are warned while a server has never answered
            self._answers[name] = requested.union(self._answers.get(name) or ())
