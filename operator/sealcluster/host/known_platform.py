"""Remembers what a host has said of its architecture, processors, systemd and IPVS, so that most observations need not ask again."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sealcluster.core.objects import printable
from sealcluster.host.output import text

_SECTIONS = ("arch", "cpus", "systemd", "ipvs")
_MAX_LENGTH = 200
"""Limits what is kept of each section, because an operator may have thousands of hosts."""


@dataclass(slots=True)
class Platform:
    """The last answer of one host. `stamp` is the word with which `platform.sh` tells whether that answer still holds."""

    stamp: str = ""
    _sections: dict[str, bytes] = field(default_factory=dict)

    def complete(self, sections: Mapping[str, bytes]) -> dict[str, bytes]:
        """Return the sections of an observation with those that it has left out, or remember them if it has them."""
        if "platform" not in sections:
            return {**self._sections, **sections}
        self.stamp = printable(text(sections["platform"]), _MAX_LENGTH)
        self._sections = {title: sections[title][:_MAX_LENGTH] for title in _SECTIONS if title in sections}
        return dict(sections)
