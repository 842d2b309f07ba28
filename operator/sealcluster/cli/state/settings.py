"""Registry settings of the command line, from its options and from `settings.json`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from sealcluster.images.mirror import Mirror, absolute


@dataclass(frozen=True, slots=True)
class Settings:
    """How to connect to the registries of a cluster."""

    insecure_registries: tuple[str, ...] = ()
    """Registries without TLS (host:port)."""
    registry_ca: str | None = None
    """Path of a PEM file."""
    mirror: tuple[str, ...] = field(default=(), repr=False)
    """Entries of --mirror. They may contain a password."""

    def effective_mirror(self) -> Mirror:
        """Returns the cluster's own mirror, or else the one in the environment."""
        return Mirror.parse(self.mirror) if self.mirror else Mirror.from_environment()

    def updated(self, insecure_registries: Sequence[str] | None, registry_ca: Path | None, mirror: Sequence[str] | None = None) -> Settings:
        """Returns the settings with new values from options."""
        merged = tuple(dict.fromkeys([*self.insecure_registries, *(insecure_registries or ())]))
        ca = str(registry_ca.resolve()) if registry_ca else self.registry_ca
        return replace(self, insecure_registries=merged, registry_ca=ca, mirror=absolute(mirror) if mirror else self.mirror)
