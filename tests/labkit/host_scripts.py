"""The shipped examples of host scripts, and disks for them."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from labkit.manifests import ROOT


def example() -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """Returns spec.hostScripts of the example, and the ConfigMap with their texts."""
    cluster, config_map = yaml.safe_load_all((ROOT / "examples/host-scripts/cluster.yaml").read_text())
    return cluster["spec"]["hostScripts"], config_map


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
