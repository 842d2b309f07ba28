"""Reads the key files of control-plane hosts that differ from the records, before anything can overwrite them."""

from __future__ import annotations

import asyncio
import hashlib
import logging
from dataclasses import dataclass, field

from sealcluster.core.errors import SealError
from sealcluster.core.host_view import HostView
from sealcluster.core.key_files import KEY_FILES, OBSERVED_FILES, observed_files
from sealcluster.core.ports import PKI
from sealcluster.core.view import ClusterView
from sealcluster.engine import keys_of_hosts
from sealcluster.engine.observer import Observer
from sealcluster.rules.generations import witnesses

log = logging.getLogger("sealcluster.engine")

TIMEOUT = 15.0
"""Seconds for which a pass waits for a host that has just answered."""


@dataclass(frozen=True, slots=True)
class _Read:
    """One attempt to read a host's files."""

    digests: dict[str, str]
    """What the host's facts said of them."""
    observation: int
    files: keys_of_hosts.Files | None = field(repr=False)
    """None if it failed."""


class KeyReader:
    """The keys of the control-plane hosts that answer. Those that have the records' files are never read."""

    def __init__(self, observer: Observer) -> None:
        self._observer = observer
        self._read: dict[str, _Read] = {}

    async def read(self, view: ClusterView) -> bool:
        """Read what is needed and not known. Returns True if a host was asked."""
        differing = _differing(view)
        self._read = {name: read for name, read in self._read.items() if read.digests == differing.get(name)}
        due = [name for name in differing if self._due(name)]
        if due:
            await asyncio.gather(*(self._read_host(name, differing[name], view.state.cluster_id) for name in due))
        return bool(due)

    def _due(self, name: str) -> bool:
        read = self._read.get(name)
        return read is None or (read.files is None and read.observation != self._observer.observations[name].finished)

    async def _read_host(self, name: str, digests: dict[str, str], cluster_id: str) -> None:
        observation, files = self._observer.observations[name].finished, None
        try:
            async with asyncio.timeout(TIMEOUT):
                files = await self._observer.port(name).read_files(KEY_FILES, cluster_id)
        except (SealError, TimeoutError) as error:  # again after the host's next observation
            log.warning("reading the keys on %s: %r", name, error)
        self._read[name] = _Read(digests, observation, files)

    def complete(self, view: ClusterView) -> bool:
        """True if the keys of every host that differs are known."""
        return all(name in self._read and self._read[name].files is not None for name in _differing(view))

    def unknown(self, view: ClusterView) -> dict[str, list[str]]:
        """See `keys_of_hosts.unknown_keys`."""
        if view.pki is None or not self._read:
            return {}
        succeeds = self._observer.ports.certs.succeeds
        return keys_of_hosts.unknown_keys(view.pki, self._files(view), succeeds, edited=not view.state.from_backup)

    def imported(self, view: ClusterView) -> PKI | None:
        """The PKI with the hosts' keys."""
        if view.pki is None:
            return None
        files = list(self._files(view).values())
        return keys_of_hosts.with_keys_of_hosts(view.pki, files, self._observer.ports.certs.succeeds)

    def _files(self, view: ClusterView) -> dict[str, keys_of_hosts.Files]:
        """By host, the one with the newest generation first. Empty for hosts that have nothing but the records' keys."""
        hosts = sorted(witnesses(view), key=_generation, reverse=True)
        return {h.name: (self._read[h.name].files or {}) if h.name in self._read else {} for h in hosts}


def _generation(host: HostView) -> int:
    return host.facts.generation.number if host.facts is not None and host.facts.generation is not None else 0


def _differing(view: ClusterView) -> dict[str, dict[str, str]]:
    """Digests of the key files of each host that has other ones than the records. Missing files hold no keys."""
    if view.pki is None:
        return {}
    ours = {path: hashlib.sha256(text.encode()).hexdigest() for path, text in observed_files(view.pki).items()}
    found = {}
    for host in witnesses(view):
        files = host.facts.files if host.facts is not None else {}
        theirs = {path: actual for path in OBSERVED_FILES if path in files and (actual := files[path].actual)}
        if not theirs.items() <= ours.items():
            found[host.name] = theirs
    return found
