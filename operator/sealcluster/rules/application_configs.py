"""Which entries of `spec.configs` concern an application, so that its commands run again when they change. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from sealcluster.api import ConfigFile
from sealcluster.core.digest import digest
from sealcluster.core.images import ImageInfo
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView

NO_CONFIGS = "none"
_CHANGED = "changed"
_APPLICATION_FOLDERS = ("charts/", "manifests/")


def configs_of(view: ClusterView, image: ImageInfo) -> list[ConfigFile]:
    """Return the changes that are meant for this application. One that names no image is usually meant for the root file system."""

    def has_file(path: str) -> bool:
        return path in image.small_files or path in image.templates or path in image.opaque

    return [
        config
        for config in view.spec.configs
        if _is_meant_for(image.name, config.match, config.path) or (config.match is None and has_file(config.path))
    ]


def _is_meant_for(name: str, match: str | None, path: str) -> bool:
    return match == name or (match is None and path.startswith(_APPLICATION_FOLDERS))


def configs_digest(view: ClusterView, image: ImageInfo) -> str:
    """Return the identity of these changes, with the texts that they take from Secrets and ConfigMaps."""
    parts: list[str] = []
    for config in configs_of(view, image):
        text = view.config_texts.get(config.data_from.place) if config.data_from is not None else config.data
        parts += [config.path, config.strategy, text or ""]
    return digest(*parts) if parts else NO_CONFIGS


def with_changed_configs(state: StateRecord, configs: Sequence[Mapping[str, Any]]) -> StateRecord:
    """Return the record before it accepts these configs.

    Earlier releases did not record with which configs an application ran. It counts as having those of the last accepted spec.
    """
    if not state.accepted:
        return state

    def meant_for(name: str, listed: Sequence[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
        return [config for config in listed if _is_meant_for(name, config.get("match"), config["path"])]

    for name, record in state.guests.items():
        if not record.configs and meant_for(name, configs) != meant_for(name, state.accepted.get("configs", ())):
            state = state.with_guest(name, replace(record, configs=_CHANGED))
    return state
