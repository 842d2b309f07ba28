"""Wires the adapters together for both entry points, operator and CLI. Only this module imports every adapter."""

from __future__ import annotations

import asyncio
import random
import secrets
import string
import time
import uuid
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from sealcluster.backup.copies import AllBackups
from sealcluster.backup.folder import SharedBackupFolder
from sealcluster.bmc.redfish import RedfishBmcs
from sealcluster.core.errors import invalid_spec
from sealcluster.core.ports import PKI, ApiServer, BackupFolder, CertificatePolicy, Management
from sealcluster.engine import Ports
from sealcluster.host.adapter import SshHosts
from sealcluster.images.mirror import secrets_of_settings
from sealcluster.images.service import ImageService
from sealcluster.images.settings import ImageSettings
from sealcluster.kube.workload import KubeWorkloads
from sealcluster.pki.adapter import Certificates
from sealcluster.readers import user_text
from sealcluster.render.kubeconfig import admin_kubeconfig
from sealcluster.ssh.settings import SshSettings

BOOT_ID = Path("/proc/sys/kernel/random/boot_id")
OWN_CERTIFICATE_SECONDS = 7 * 86400
_TOKEN_ALPHABET = string.ascii_lowercase + string.digits


class SystemClock:
    """The wall clock and real sleep."""

    def now(self) -> float:
        """Seconds since the epoch."""
        return time.time()

    async def sleep(self, seconds: float) -> None:
        """Sleep for this many seconds."""
        await asyncio.sleep(seconds)


def bootstrap_token() -> str:
    """A random kubeadm bootstrap token."""
    return "".join(secrets.choice(_TOKEN_ALPHABET) for _ in range(6)) + "." + "".join(secrets.choice(_TOKEN_ALPHABET) for _ in range(16))


@dataclass
class Adapters:
    """Adapters shared by all clusters of one process."""

    settings: ImageSettings
    """Its proxy, its hosts with plain HTTP and its rule for local addresses also apply to backups, and that rule to BMCs and APIs."""
    ssh_config: Path | None = None
    """The user's OpenSSH configuration (CLI)."""
    ssh_attempts: Path | None = None
    """The folder in which commands note their latest connections for each other (CLI)."""
    clock: SystemClock = field(default_factory=SystemClock)

    def __post_init__(self) -> None:
        settings, trusted = self.settings, self.settings.allow_local_addresses
        self.hosts = SshHosts(SshSettings(user_config=self.ssh_config, attempts_folder=self.ssh_attempts))
        self.certs = Certificates(self.clock.now, admin_kubeconfig)
        self.workloads = KubeWorkloads(self._kubeconfig, self.clock, open_tunnel=self.hosts.tunnel, trusted=trusted)
        self.bmcs = RedfishBmcs(self.hosts.tunnel, trusted=trusted)
        self.backups = AllBackups(trusted=trusted, plain_http=settings.plain_http, proxy=settings.proxy, no_proxy=sorted(settings.no_proxy))
        self.images = ImageService(settings)

    def ports(self, management: Management) -> Ports:
        """The ports of one cluster."""
        return Ports(
            hosts=self.hosts,
            images=self.images,
            certs=self.certs,
            management=management,
            workloads=self.workloads,
            backups=self.backups,
            bmcs=self.bmcs,
            clock=self.clock,
            random=random.random,
            token=bootstrap_token,
            new_id=lambda: str(uuid.uuid4()),
            secrets_of_settings=secrets_of_settings(self.settings.mirror, self.settings.proxy),
            boot_id=_own_boot_id(),
        )

    def backup_folder(self, namespace: str, name: str) -> BackupFolder:
        """An operator's place for the backups of one cluster. All of them may take a quarter of the store's limit, beside the images."""
        return SharedBackupFolder(self.settings.store / "backups", namespace, name, self.settings.store_limit // 4)

    def traffic(self) -> Mapping[str, int]:
        """SSH connections and commands so far."""
        return {"connections": self.hosts.counters.connections, "commands": self.hosts.counters.commands}

    def _kubeconfig(self, cluster: str, endpoint: ApiServer, domain: str, pki: PKI) -> str:
        # The identity of v1.28 (system:masters) works in every version, also before kubeadm has bound the newer group.
        policy = CertificatePolicy("v1.28.0", "10.96.0.0/22", "cluster.local", OWN_CERTIFICATE_SECONDS, OWN_CERTIFICATE_SECONDS, domain)
        name = cluster.rsplit("/", 1)[-1]
        return self.certs.kubeconfig(pki, name, endpoint.address, endpoint.port, domain, policy, self.clock.now())

    async def close(self) -> None:
        """Close connections and sessions."""
        await self.workloads.close()
        await self.hosts.close()
        await self.images.close()


def read_certificates(path: Path) -> str:
    """Returns the text of a file with CA certificates."""
    try:
        return user_text.read(path)
    except ValueError as error:
        raise invalid_spec(f"reading the certificates in {path}: {error}") from None


def _own_boot_id() -> str:
    """The boot ID of this machine. Only Linux has one, and only Linux machines are hosts."""
    return BOOT_ID.read_text().strip() if BOOT_ID.exists() else ""
