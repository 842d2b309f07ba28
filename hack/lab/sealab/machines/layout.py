"""Names and paths of a lab. Every path and every kernel object's name follows from the lab's name alone.

Therefore `down` works after a crash at any moment: it finds everything without a record.
"""

import hashlib
import uuid
from dataclasses import dataclass
from pathlib import Path

from sealab import paths


@dataclass(frozen=True)
class Layout:
    """Names and paths of one lab."""

    lab: str

    @property
    def run(self) -> Path:
        """Small files: state, keys, runc bundles, console logs."""
        return paths.RUN / self.lab

    @property
    def data(self) -> Path:
        """Disks of the machines."""
        return paths.DATA / self.lab

    @property
    def state(self) -> Path:
        return self.run / "lab.json"

    @property
    def runc(self) -> Path:
        """State directory of runc. Each lab has its own, so container names are unique per lab only."""
        return self.run / "runc"

    @property
    def key(self) -> Path:
        return self.run / "id_ed25519"

    @property
    def tag(self) -> str:
        """Hash of the lab's name for interface names, which have at most 15 characters."""
        return hashlib.sha256(self.lab.encode()).hexdigest()[:8]

    @property
    def bridge(self) -> str:
        return f"sl{self.tag}"

    @property
    def link_prefix(self) -> str:
        return f"sl{self.tag}-"

    def link(self, index: int) -> str:
        """Host side of a machine's network link (veth or tap)."""
        return f"{self.link_prefix}{index}"

    @property
    def cgroup(self) -> str:
        """Cgroup path, relative to the root of every hierarchy."""
        return f"sealab/{self.lab}"

    def product_uuid(self, machine: str) -> str:
        """UUID of the machine's hardware, in its DMI and its BMC. Unlike the machine-id, no clone shares it."""
        return str(uuid.uuid5(uuid.NAMESPACE_DNS, f"{machine}.{self.lab}.sealab"))

    def machine_run(self, machine: str) -> Path:
        return self.run / "machines" / machine

    def machine_data(self, machine: str) -> Path:
        return self.data / machine

    def image(self, machine: str) -> Path:
        """File behind the machine's disk."""
        return self.machine_data(machine) / "disk.img"

    def disk(self, machine: str) -> Path:
        """Mount point of that disk on the host."""
        return self.machine_data(machine) / "disk"

    def rootfs(self, machine: str) -> Path:
        """Mount point of the machine's root on the host."""
        return self.machine_data(machine) / "rootfs"
