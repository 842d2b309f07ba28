"""The API server's configuration files on machines and in the cluster, as the script library api_server_files.sh treats them."""

from __future__ import annotations

import re
from collections.abc import Iterable

import yaml

from sealcluster.core.ops import File
from sealcluster.core.paths import API_SERVER_FILES
from simulator.model.execution import Failed
from simulator.model.kube import ModelKube
from simulator.model.machine import API_SERVER_CRASHES, MANIFESTS, Machine

UNKNOWN_FIELD = "unknownField"
"""An API server of the model refuses a file with this word."""
MANIFEST = f"{MANIFESTS}/kube-apiserver.yaml"
_PATH = re.compile(rf"{API_SERVER_FILES}/[a-z-]+-[0-9a-f]{{16}}\.yaml")


def named(text: bytes) -> list[str]:
    """Return the paths of the files that a configuration or a manifest refers to."""
    return sorted(set(_PATH.findall(text.decode())))


def flags(machine: Machine, paths: Iterable[str]) -> bytes:
    """Return the lines of a manifest that names these files. They say so if the API server cannot start with them."""
    contents = {path: machine.files.read(path) for path in paths}
    crashes = any(content is None or UNKNOWN_FIELD.encode() in content for content in contents.values())
    return "".join(f"    - {path}\n" for path in contents).encode() + (API_SERVER_CRASHES if crashes else b"")


def in_use(machine: Machine) -> set[str]:
    """Return the texts of the files that the machine's API server is given."""
    return {machine.files.text(path) for path in named(machine.files.read(MANIFEST) or b"")}


def admits_anonymous(kube: ModelKube, path: str) -> bool:
    """Tell whether the cluster's authentication file lets a request without credentials for this path pass."""
    for content in kube.api_server_files.values():
        if anonymous := yaml.safe_load(content).get("anonymous"):
            conditions = anonymous.get("conditions")
            listed = not conditions or {"path": path} in conditions
            return bool(anonymous.get("enabled")) and listed
    return True


def put(machine: Machine, files: Iterable[File]) -> None:
    """Write files on the machine."""
    for file in files:
        machine.files.write(file.path, file.content, file.mode)


def store(machine: Machine, kube: ModelKube, config: bytes) -> None:
    """Store the machine's copies of the files that a configuration names in the cluster."""
    contents = {path: machine.files.read(path) for path in named(config)}
    if None in contents.values():
        raise Failed(1, "storing the API server's file in the cluster failed")
    kube.api_server_files = {path: content or b"" for path, content in contents.items()}


def fetch(machine: Machine, kube: ModelKube) -> None:
    """Get the stored files that the machine lacks."""
    put(machine, (File(path, content) for path, content in kube.api_server_files.items() if not machine.files.exists(path)))


def remove_unused(machine: Machine) -> None:
    """Remove the files that neither the manifest nor one of its copies names."""
    copies = (machine.manifest_copies, machine.healthy_manifests, *machine.previous_manifests.values())
    manifests = (machine.files.read(MANIFEST) or b"", *(each.get("kube-apiserver.yaml", b"") for each in copies))
    for path in set(machine.files.below(API_SERVER_FILES)) - set(named(b"".join(manifests))):
        machine.files.remove(path)
