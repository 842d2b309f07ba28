"""Reads the flags and feature gates that the cluster stores for kubeadm, while an upgrade lies ahead.

The records may not know them all.
"""

from __future__ import annotations

import logging

from sealcluster.core.errors import SealError
from sealcluster.core.flag_check import Setting
from sealcluster.core.journal_steps import SETTINGS_JOB
from sealcluster.core.objects import ObjectId, field_at
from sealcluster.core.view import ClusterView
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge
from sealcluster.readers import yaml_reader
from sealcluster.render.kubeadm.documents import LARGEST_DOCUMENTS
from sealcluster.rules.rollout.flag_check import stored_settings, upgrade_is_ahead

log = logging.getLogger("sealcluster.engine")

READ_SECONDS = 120.0
"""Time between two readings of the settings."""
PLACES = {
    "cluster": ("kubeadm-config", "ClusterConfiguration"),
    "kubelet": ("kubelet-config", "kubelet"),
    "kubeProxy": ("kube-proxy", "config.conf"),
}
"""ConfigMap in kube-system and its key, by the document's name in `spec.kubeadm`."""


class StoredSettings:
    """Remembers the settings that were read last."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._found: tuple[Setting, ...] | None = None
        self._read_at = float("-inf")
        self._read_for: object = None
        """The spec's generation and the hosts' journal entries of settings at the last reading."""

    async def observe(self, view: ClusterView) -> tuple[Setting, ...] | None:
        """Return the settings; None if no upgrade lies ahead, or they cannot be read."""
        if not upgrade_is_ahead(view):
            self._found = None
            return None
        # A change of settings that was under way may have stored others since.
        jobs = [host.facts.journal.get(SETTINGS_JOB) for host in view.hosts.values() if host.facts is not None]
        inputs = (view.generation, jobs)
        is_current = self._found is not None and inputs == self._read_for
        if is_current and monotonic() - self._read_at < READ_SECONDS:
            return self._found
        self._found = None
        self._read_for = inputs
        self._read_at = monotonic()
        try:
            documents = {name: await self._read(*place) for name, place in PLACES.items()}
            self._found = stored_settings(view, documents)
        except SealError as error:  # the upgrade waits, and the next observation tries again
            log.warning("reading the settings that kubeadm has stored: %s", error)
        return self._found

    async def _read(self, name: str, key: str) -> object:
        """Return the first YAML document under a key of a ConfigMap; None if it is missing or unreadable."""
        found = await self._known.workload().find_object(ObjectId("v1", "ConfigMap", "kube-system", name))
        try:
            text = str(field_at(found, "data", key) or "")
            return next(iter(yaml_reader.load(text, LARGEST_DOCUMENTS)), None)
        except yaml_reader.UNREADABLE as error:  # kubeadm will say what is wrong with it
            log.warning("reading the ConfigMap %s: %s", name, yaml_reader.describe(error))
            return None
