"""Read-only records, for commands that only observe (plan, status, preflight).

The engine raises the fencing number when it starts, even to observe. Here, the new number stays in memory. A command that observes
therefore never takes a cluster away from another command or an operator, and leaves no trace.
"""

from __future__ import annotations

import os
from collections.abc import AsyncIterator, Collection, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from pathlib import Path

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import StateConflict, TerminalError, TransientError
from sealcluster.core.evidence import Evidence
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.ports import PKI, BackupFolder, Credentials, Management, PullAuth
from sealcluster.core.state import StateRecord
from sealcluster.kube import secret_data


class ReadOnlyManagement:
    """`core.ports.Management` on top of stored records. Keeps the state record in memory and refuses all other writes.

    `unsaved`: Secrets and ConfigMaps by (kind, name) that come from options or a manifest. They hide stored ones.
    """

    def __init__(self, stored: Management, unsaved: Mapping[tuple[str, str], Mapping[str, str]] | None = None) -> None:
        self._stored = stored
        self._unsaved = unsaved or {}
        self._state: StateRecord | None = None
        self._version = 0

    @property
    def backup_folder(self) -> BackupFolder | None:
        """The stored backups. A command that only observes runs no action, so it only lists them."""
        return self._stored.backup_folder

    async def load_state(self) -> tuple[StateRecord | None, str]:
        """Returns the record in memory, if the engine has written one, else the stored record."""
        if self._state is not None:
            return self._state, str(self._version)
        return (await self._stored.load_state())[0], "0"

    async def state_version(self) -> str:
        """Return the version of the record in memory."""
        return str(self._version)

    async def save_state(self, record: StateRecord, version: str) -> str:
        """Compare-and-swap in memory."""
        if version != str(self._version):
            raise StateConflict("saving the state record: it changed since it was read")
        self._state, self._version = record, self._version + 1
        return str(self._version)

    async def load_pki(self) -> PKI | None:
        return await self._stored.load_pki()

    async def create_pki(self, pki: PKI) -> None:
        raise _read_only("CAs")

    async def replace_pki(self, pki: PKI) -> None:
        raise _read_only("CAs")

    async def replace_encryption(self, former: str, new: str) -> None:
        raise _read_only("the keys that encrypt Secrets")

    async def save_kubeconfig(self, text: str) -> None:
        raise _read_only("the kubeconfig")

    async def load_kubeconfig(self) -> str | None:
        return await self._stored.load_kubeconfig()

    async def credentials(self, reference: str) -> Credentials:
        """Returns credentials from options or the manifest, else stored ones."""
        data = self._unsaved_data("Secret", reference)
        if data is None:
            return await self._stored.credentials(reference)
        return secret_data.credentials(data, f"Secret {reference}", "unsaved", os.environ.get("SSH_AUTH_SOCK", ""))

    async def text(self, kind: str, reference: str, key: str) -> str:
        data = self._unsaved_data(kind, reference)
        return await self._stored.text(kind, reference, key) if data is None else secret_data.text_of(data, key, f"{kind} {reference}")

    async def keep_secrets(self, names: frozenset[str]) -> None:
        """Does nothing."""

    async def pull_auth(self, references: Sequence[str]) -> PullAuth:
        """Merges registry credentials. The first entry for a registry wins."""
        merged: dict[str, tuple[str, str]] = {}
        for reference in references:
            data = self._unsaved_data("Secret", reference)
            one = await self._stored.pull_auth([reference]) if data is None else PullAuth(secret_data.registry_auths([(reference, data)]))
            merged = {**one.auths, **merged}
        return PullAuth(merged)

    async def stamp(self, kind: str, reference: str) -> str:
        """Returns the stamp of stored data. Unsaved data never changes while the command runs."""
        return "unsaved" if self._unsaved_data(kind, reference) is not None else await self._stored.stamp(kind, reference)

    async def load_evidence(self) -> tuple[Evidence, ...]:
        return await self._stored.load_evidence()

    async def save_evidence(self, entries: tuple[Evidence, ...]) -> None:
        raise _read_only("evidence")

    async def confirm_spec(self) -> None:
        """Does nothing."""

    async def purge(self) -> None:
        raise _read_only("the records")

    def _unsaved_data(self, kind: str, reference: str) -> dict[str, bytes] | None:
        data = self._unsaved.get((kind, reference))
        return None if data is None else {key: value.encode() for key, value in data.items()}


class NoImages:
    """`core.ports.Images` without images, for commands that only observe hosts. Nothing is pulled."""

    async def resolve(self, name: str, ref: str, *_how: object, **_options: object) -> ImageInfo:

        raise TransientError(f"resolving {ref}: this command does not use images", reason=Reason.IMAGE_PULL_FAILED)

    stored = resolve

    async def has(self, digest: str, user: object) -> bool:
        raise _read_only("images")

    async def receive(self, digest: str, limit: int, blocks: AsyncIterator[bytes], *, name: str, ref: str, user: object) -> bool:
        raise _read_only("images")

    async def newest_patches(self, ref: str, auth: PullAuth) -> Mapping[str, str]:
        raise TransientError(f"resolving {ref}: this command does not use images", reason=Reason.IMAGE_PULL_FAILED)

    async def release(self, user: object, keep: Collection[tuple[str, str]] = ()) -> None:
        """Does nothing."""

    def scratch(self) -> AbstractContextManager[Path]:
        raise _read_only("images")

    def open_part(self, digest: str) -> AbstractAsyncContextManager[Path]:
        raise _read_only("images")


def _read_only(what: str) -> TerminalError:
    return TerminalError(f"changing {what}: this command is read-only")
