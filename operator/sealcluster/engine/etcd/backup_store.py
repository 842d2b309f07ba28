"""Observes the cluster's folder in its S3 store, and knows how to reach it. Also lists the backups in the state directory."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api import Backup
from sealcluster.api.conditions import Reason
from sealcluster.api.etcd import AddressingStyle
from sealcluster.api.remedies import ManagedBy
from sealcluster.core import facts
from sealcluster.core.errors import SealError, TransientError
from sealcluster.core.observed_cluster import BackupView
from sealcluster.core.plan import Problem
from sealcluster.core.ports import BackupFolder, Backups, BackupTarget
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.hosts.connections import SecretCache
from sealcluster.engine.ports import Desired
from sealcluster.readers.user_text import plain

INTERVAL = 30.0
"""Seconds between two observations. A store that does not answer is reported within a minute."""


class BackupStore:
    """Remembers the backups that the store has. A failure of the store affects nothing but backups."""

    def __init__(self, backups: Backups, secrets: SecretCache) -> None:
        self._backups = backups
        self._secrets = secrets
        self._settings: Backup | None = None
        self._observed_at = float("-inf")
        self.found: BackupView | None = None
        """None until the store was observed, and for a cluster without one."""
        self.in_directory: tuple[facts.Backup, ...] | None = None
        """None for a manager without a folder for backups."""

    def own_backups(self, desired: Desired) -> tuple[facts.Backup, ...] | None:
        """Return the backups that the manager keeps itself, or None if it keeps none. An operator begins to only for a single machine."""
        is_unused = desired.managed_by is not ManagedBy.COMMAND_LINE and len(desired.spec.hosts) > 1 and not self.in_directory
        return None if is_unused else self.in_directory

    async def observe_directory(self, folder: BackupFolder | None) -> None:
        """List the backups in the state directory."""
        self.in_directory = await folder.list() if folder is not None else None

    def due(self, desired: Desired) -> bool:
        """Return True if it is time to observe the store. Forget its backups if the spec names another store."""
        if desired.spec.etcd.backup != self._settings:  # what is known is of another store
            self._settings = desired.spec.etcd.backup
            self._observed_at = float("-inf")
            self.found = None
        return self._settings is not None and monotonic() - self._observed_at >= INTERVAL

    async def target(self, desired: Desired, cluster_id: str) -> BackupTarget:
        """Return the cluster's own folder with its credentials. Raises TerminalError SecretMissing."""
        backup = desired.spec.etcd.backup
        if backup is None:
            text = "connecting to the S3 store: spec.etcd.backup was removed meanwhile"
            raise TransientError(text, reason=Reason.BACKUP_FAILED)
        secret = str(backup.credentials_secret_ref.name)
        ca = backup.ca_secret_ref
        return BackupTarget(
            endpoint=str(backup.endpoint).rstrip("/"),
            region=str(backup.region),
            bucket=str(backup.bucket),
            folder="/".join(part for part in (str(backup.prefix), desired.name, cluster_id) if part),
            access_key=plain(await self._secrets.text("Secret", secret, "AWS_ACCESS_KEY_ID")).strip(),
            secret_key=plain(await self._secrets.text("Secret", secret, "AWS_SECRET_ACCESS_KEY")).strip(),
            recipients=tuple(map(str, backup.recipients)),
            ca=await self._secrets.text("Secret", str(ca.name), str(ca.key)) if ca is not None else "",
            virtual_host=backup.addressing_style is AddressingStyle.VIRTUAL_HOST,
        )

    def note_locked(self, names: frozenset[str]) -> None:
        """Remember that the store keeps these backups for now. Their deletion is tried again after the next backup."""
        if self.found is not None:
            self.found = replace(self.found, locked=self.found.locked | names)

    async def observe(self, desired: Desired, cluster_id: str) -> None:
        """List the backups. If that fails, the last list stays, with the reason."""
        self._observed_at = monotonic()
        try:
            target = await self.target(desired, cluster_id)
            listed = await self._backups.list(target)
            known = self.found or BackupView()
            has_same_newest = [each.name for each in listed[:1]] == [each.name for each in known.found[:1]]
            self.found = BackupView(target.url, listed, locked=known.locked if has_same_newest else frozenset())
        except SealError as error:
            before = self.found or BackupView()
            problem = Problem(
                Reason.BACKUP_FAILED,
                error.message,
                remedy=error.remedy,
                terminal=False,
                housekeeping=True,
            )
            self.found = replace(before, problem=problem)
