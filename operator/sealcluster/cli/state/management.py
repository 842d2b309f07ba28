"""`core.ports.Management` in a local directory: the state record, certificate authorities and credentials of one cluster.

::

    <directory>/                 0700
        state.json               the state record; compare-and-swap under `lock`
        pki/                     <ca|etcd|proxy|sa>.{crt,key}, registry-password and encryption.yaml; created by one rename
        pki.new/                 replaces pki/ once it is complete
        backups/                 the newest backup, encrypted for a key that is derived from sa.key
        kubeconfig
        evidence.json            failed steps
        secrets/<name>.json      {key: text} from options and manifests: credentials, pull secrets
        configmaps/<name>.json
        lock                     flock, held for milliseconds

Every file has mode 0600. Files are replaced atomically, after an fsync.
"""

from __future__ import annotations

import asyncio
import hashlib
import json
import logging
import os
import shutil
from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Concatenate, ParamSpec, TypeVar

from sealcluster.api.conditions import Reason
from sealcluster.backup.folder import LocalBackupFolder
from sealcluster.cli.state import private_files
from sealcluster.core import evidence
from sealcluster.core.errors import StateConflict, TerminalError
from sealcluster.core.etcd.backup_content import ENCRYPTION, PKI_FILES, pki_files, pki_of
from sealcluster.core.evidence import Evidence
from sealcluster.core.ports import PKI, Credentials, PullAuth
from sealcluster.core.state import StateRecord
from sealcluster.folders import make_folder, sync_folder
from sealcluster.kube import secret_data
from sealcluster.pki.encryption import check_encryption

log = logging.getLogger("sealcluster.cli")

P = ParamSpec("P")
T = TypeVar("T")

EVIDENCE = "evidence.json"
_FOLDERS = {"Secret": "secrets", "ConfigMap": "configmaps"}


def _in_thread(method: Callable[Concatenate[LocalManagement, P], T]) -> Callable[Concatenate[LocalManagement, P], Coroutine[Any, Any, T]]:
    """Turns a method that blocks on the disk into one that is awaited."""

    async def awaited(self: LocalManagement, /, *args: P.args, **named: P.kwargs) -> T:
        return await self._thread(method, self, *args, **named)

    return awaited


class LocalManagement:
    """The records of one cluster in `directory`, which is created with the first write."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.backup_folder = LocalBackupFolder(directory / "backups")

    @_in_thread
    def load_state(self) -> tuple[StateRecord | None, str]:
        data = private_files.read(self.directory / "state.json")
        if data is None:
            return None, ""
        try:
            return StateRecord.loads(data.decode()), _version(data)
        except (ValueError, TypeError) as error:
            raise TerminalError(
                f"reading {self.directory / 'state.json'}: {error}",
                reason=Reason.STATE_UNREADABLE,
                remedy="restore it from a backup, or move the directory away and run `sealcluster recover --from-host ADDRESS`",
            ) from error

    @_in_thread
    def state_version(self) -> str:
        data = private_files.read(self.directory / "state.json")
        return "" if data is None else _version(data)

    @_in_thread
    def save_state(self, record: StateRecord, version: str) -> str:
        path, data = self.directory / "state.json", record.dumps().encode()
        with self._locked():
            current = private_files.read(path)
            if (_version(current) if current is not None else "") != version:
                raise StateConflict(f"saving {path}: it changed since it was read")
            private_files.write(path, data)
        return _version(data)

    @_in_thread
    def load_pki(self) -> PKI | None:
        if (self.directory / "pki.new").is_dir():
            with self._locked():
                self._finish_replacement()
        folder = self.directory / "pki"
        if not folder.is_dir():
            return None
        found = {name: private_files.read(folder / name) for name in PKI_FILES}
        absent = [str(folder / name) for name, data in found.items() if data is None]
        if absent:
            raise TerminalError(
                f"reading the CAs: {', '.join(absent)} {'does' if len(absent) == 1 else 'do'} not exist",
                reason=Reason.PKI_MISSING,
                remedy="restore the files from a backup, or from /etc/kubernetes/pki on a control-plane host",
            )
        text = {name: data.decode() for name, data in found.items() if data is not None}
        encryption = (private_files.read(folder / ENCRYPTION) or b"").decode()  # clusters of earlier releases have none
        if encryption:
            check_encryption(encryption, str(folder / ENCRYPTION))
        return pki_of({**text, ENCRYPTION: encryption})

    @_in_thread
    def create_pki(self, pki: PKI) -> None:
        files = {name: text.encode() for name, text in pki_files(pki).items()}
        with self._locked():
            if (self.directory / "pki").exists():
                raise StateConflict(f"creating {self.directory / 'pki'}: it already exists")
            private_files.write_folder(self.directory / "pki", files)

    @_in_thread
    def replace_pki(self, pki: PKI) -> None:
        new = {name: text.encode() for name, text in pki_files(pki).items() if name != ENCRYPTION}
        with self._locked():
            self._finish_replacement()
            # People may have changed the keys in encryption.yaml.
            files = {file.name: file.read_bytes() for file in (self.directory / "pki").iterdir()}
            private_files.write_folder(self.directory / "pki.new", {**files, **new})
            self._finish_replacement()

    @_in_thread
    def replace_encryption(self, former: str, new: str) -> None:
        path = self.directory / "pki" / ENCRYPTION
        with self._locked():
            self._finish_replacement()
            if (private_files.read(path) or b"").decode() != former:
                raise StateConflict(f"replacing {path}: somebody has changed it meanwhile")
            private_files.write(path, new.encode())

    async def save_kubeconfig(self, text: str) -> None:
        if await self.load_kubeconfig() != text:
            await self._thread(private_files.write, self.directory / "kubeconfig", text.encode())

    async def load_kubeconfig(self) -> str | None:
        data = await self._thread(private_files.read, self.directory / "kubeconfig")
        return None if data is None else data.decode()

    async def credentials(self, reference: str) -> Credentials:
        """Returns the credentials in a Secret. Their `version` changes with every `put`."""
        data, source, version = await self._thread(self._data, "Secret", reference)
        return secret_data.credentials(data, source, version, os.environ.get("SSH_AUTH_SOCK", ""))

    async def text(self, kind: str, reference: str, key: str) -> str:
        data, source, _ = await self._thread(self._data, kind, reference)
        return secret_data.text_of(data, key, source)

    async def keep_secrets(self, names: frozenset[str]) -> None:
        """Does nothing: the files stay until the cluster is deleted."""

    async def pull_auth(self, references: Sequence[str]) -> PullAuth:
        """Merges dockerconfigjson Secrets. The first entry for a registry wins."""
        found = [await self._thread(self._data, "Secret", reference) for reference in references]
        return PullAuth(auths=secret_data.registry_auths((source, data) for data, source, _ in found))

    async def stamp(self, kind: str, reference: str) -> str:
        """Returns a text that changes with every `put`; empty before the first one."""
        return await self._thread(private_files.stamp, self._user_file(kind, reference))

    async def load_evidence(self) -> tuple[Evidence, ...]:
        """Returns the stored evidence. An unreadable file counts as empty, because no decision depends on it."""
        data = await self._thread(private_files.read, self.directory / EVIDENCE)
        try:
            return () if data is None else evidence.loads(data.decode())
        except ValueError as error:
            log.warning("ignoring the unreadable file %s: %s", self.directory / EVIDENCE, error)
            return ()

    async def save_evidence(self, entries: tuple[Evidence, ...]) -> None:
        await self._thread(private_files.write, self.directory / EVIDENCE, evidence.dumps(entries).encode())

    async def confirm_spec(self) -> None:
        """Does nothing: a command has its spec in memory, and no restore withdraws it."""

    @_in_thread
    def purge(self) -> None:
        """Deletes the kubeconfig, the backups, the certificate authorities and, last, the state record. The user's Secrets and ConfigMaps stay."""
        if not self.directory.is_dir():
            return
        with self._locked():
            (self.directory / "kubeconfig").unlink(missing_ok=True)
            (self.directory / EVIDENCE).unlink(missing_ok=True)
            self._finish_replacement()
            for folder in (self.directory / "backups", self.directory / "pki"):
                if folder.is_dir():
                    shutil.rmtree(folder)
            (self.directory / "state.json").unlink(missing_ok=True)
            sync_folder(self.directory)

    async def put(self, kind: str, name: str, data: Mapping[str, str]) -> None:
        """Stores a Secret or ConfigMap. Replaces all keys of an existing one."""
        await self._thread(private_files.write, self._user_file(kind, name), json.dumps(dict(data)).encode())

    async def remove(self, kind: str, name: str) -> None:
        """Deletes a Secret or ConfigMap, if it exists."""
        await self._thread(self._user_file(kind, name).unlink, missing_ok=True)

    async def _thread(self, work: Callable[P, T], *args: P.args, **named: P.kwargs) -> T:
        try:
            return await asyncio.to_thread(work, *args, **named)
        except OSError as error:
            raise TerminalError(
                f"accessing {self.directory}: {error.strerror or error}",
                reason=Reason.STORAGE_REFUSED,
                remedy="check the free space and the owner of the directory",
            ) from error

    def _finish_replacement(self) -> None:
        """A complete pki.new is the truth, wherever an earlier replacement was interrupted."""
        new, folder = self.directory / "pki.new", self.directory / "pki"
        if new.is_dir():
            if folder.is_dir():
                shutil.rmtree(folder)
            new.rename(folder)
            sync_folder(self.directory)

    def _data(self, kind: str, name: str) -> tuple[dict[str, bytes], str, str]:
        file = self._user_file(kind, name)
        version = private_files.stamp(file)
        data = private_files.read(file)
        if data is None:
            raise secret_data.missing(f"{kind} {name} ({file})", remedy="add it to the manifest, or pass the login options")
        return {key: value.encode() for key, value in json.loads(data).items()}, f"{kind} {name} ({file})", version

    def _user_file(self, kind: str, name: str) -> Path:
        return self.directory / _FOLDERS[kind] / f"{private_files.checked_name(name)}.json"

    @contextmanager
    def _locked(self) -> Iterator[None]:
        make_folder(self.directory)
        with private_files.locked(self.directory / "lock"):
            yield


def _version(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()
