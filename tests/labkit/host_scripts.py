"""The shipped examples of host scripts, and disks for them."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from labkit.manifests import ROOT
from sealab.machines import Machine

DISK_UNIT = """\
[Unit]
Description=Does what udev would: shows the disk, and has it mounted as /etc/fstab says
Before=containerd.service ssh.service
[Service]
Type=oneshot
ExecStart=mknod {device} b 7 {minor}
ExecStart=ln -s {device} /dev/data-disk
ExecStart=-mount {directory}
[Install]
WantedBy=multi-user.target
"""


def example() -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """Returns spec.hostScripts of the example, and the ConfigMap with their texts."""
    cluster, config_map = yaml.safe_load_all((ROOT / "examples/host-scripts/cluster.yaml").read_text())
    return cluster["spec"]["hostScripts"], config_map


def attach_disk(machine: Machine, device: str, directory: str) -> None:
    """Shows a loop device to a machine as /dev/data-disk. Each boot mounts this directory if /etc/fstab has it."""
    unit = DISK_UNIT.format(device=device, minor=os.minor(Path(device).stat().st_rdev), directory=directory)
    machine.exec("cat >/etc/systemd/system/disk.service && systemctl enable --now disk", input=unit.encode())


@contextmanager
def empty_disk(file: Path, mib: int) -> Iterator[str]:
    """Yields the path of a new loop device. One that is still mounted at the end goes with its last mount."""
    with file.open("wb") as sparse:
        sparse.truncate(mib << 20)
    device = subprocess.run(["losetup", "--find", "--show", file], capture_output=True, text=True, check=True).stdout.strip()
    try:
        yield device
    finally:
        subprocess.run(["losetup", "--detach", device], check=True)
        file.unlink()
