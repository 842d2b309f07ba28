"""Reads the flags and feature gates that the cluster stores for kubeadm, while an upgrade lies ahead. The records may not know them all."""

from __future__ import annotations

import logging

from sealcluster.core.errors import SealError
from sealcluster.core.flag_check import Setting
from sealcluster.core.journal_steps import SETTINGS_JOB
from sealcluster.core.objects import ObjectId, field_at
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge
from sealcluster.readers import yaml_reader
from sealcluster.render.kubeadm.documents import LARGEST_DOCUMENTS
from sealcluster.rules.rollout.flag_check import stored_settings, upgrade_is_ahead

log = logging.getLogger("sealcluster.engine")

LOOK_SECONDS = 120.0
PLACES = {
    "cluster": ("kubeadm-config", "ClusterConfiguration"),
    "kubelet": ("kubelet-config", "kubelet"),
    "kubeProxy": ("kube-proxy", "config.conf"),
}
"""ConfigMap in kube-system and its key, by the document's name in `spec.kubeadm`."""


class StoredSettings:
    """Remembers the last look."""

    def __init__(self, known: Knowledge) -> None:
        self._known = known
        self._found: tuple[Setting, ...] | None = None
        self._read_at = float("-inf")
        self._beside: object = None

    async def observe(self) -> tuple[Setting, ...] | None:
        """Return the settings; None if no upgrade lies ahead, or they cannot be read."""
        view = self._known.control_plane_view()
        if not upgrade_is_ahead(view):
            self._found = None
            return None
        # A change of settings that was under way may have stored others since.
        beside = (view.generation, [host.facts.journal.get(SETTINGS_JOB) for host in view.hosts.values() if host.facts is not None])
        if self._found is None or beside != self._beside or monotonic() - self._read_at >= LOOK_SECONDS:
            self._found, self._beside, self._read_at = None, beside, monotonic()
            try:
                self._found = stored_settings(view, {name: await self._read(*place) for name, place in PLACES.items()})
            except SealError as error:  # the upgrade waits, and the next observation tries again
                log.warning("reading the settings that kubeadm has stored: %s", error)
        return self._found

    async def _read(self, name: str, key: str) -> object:
        found = await self._known.workload().find_object(ObjectId("v1", "ConfigMap", "kube-system", name))
        try:
            return next(iter(yaml_reader.load(str(field_at(found, "data", key) or ""), LARGEST_DOCUMENTS)), None)
        except yaml_reader.UNREADABLE as error:  # kubeadm will say what is wrong with it
            log.warning("reading the ConfigMap %s: %s", name, yaml_reader.describe(error))
            return None
