"""Prepares what the mirror serves for an image, in folders that are cached under a hash of their inputs.

A folder has `files/HOST/PATH`, `tags/REGISTRY/REPOSITORY/TAG` with a digest in it, and `blobs/`.
"""

import hashlib
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from sealab import containers
from sealab.command import progress
from sealab.debian import require_tools
from sealab.errors import LabError
from sealab.gobuild import origin
from sealab.mirror import add_ons, cilium, cloudnative_pg, files, images, later_runc, operator_sources
from sealab.paths import CACHE, locked
from sealab.versions import HELM_4, minor

FLANNEL = f"flannel:{images.FLANNEL}"

_FIRST_MINOR_WITH_CONTAINERD_2 = 30

_CODE = ("containers.py", "debian.py", "mirror/files.py", "mirror/images.py", "oci/images.py", "oci/layers.py")


@dataclass(frozen=True)
class _Part:
    name: str
    inputs: list[str]
    write: Callable[[Path], None]

    @property
    def folder(self) -> Path:
        digest = hashlib.sha256("\n".join(self.inputs).encode())
        for name in _CODE:
            digest.update((Path(__file__).parent.parent / name).read_bytes())
        return CACHE / "mirror" / f"{self.name}-{digest.hexdigest()[:16]}"


def prepare(ref: str, *, arm64: bool = False, upgrades: bool = True) -> list[Path]:
    """Returns the folders for `kubernetes:VERSION`, `FLANNEL`, the name of an add-on or `sealcluster`, and builds missing ones.

    With `arm64`, they also have what a worker of that architecture runs. Without `upgrades`, they lack what only an upgrade
    to or from that image, or an earlier recipe needs.
    """
    parts = _parts(ref, arm64=arm64, upgrades=upgrades)
    for part in parts:
        folder = part.folder
        with locked(folder.parent / f"{folder.name}.lock"):
            if not folder.exists():
                require_tools()
                progress(f"preparing {part.name} for the mirror")
                with tempfile.TemporaryDirectory(dir=folder.parent, prefix=".new-") as scratch:
                    part.write(Path(scratch) / "part")
                    (Path(scratch) / "part").rename(folder)
    return [part.folder for part in parts]


def is_prepared(ref: str, *, upgrades: bool = True) -> bool:
    """Returns True if `prepare` has nothing to build."""
    return all(part.folder.exists() for part in _parts(ref, arm64=False, upgrades=upgrades))


def content_key(ref: str) -> str:
    """Returns a text that changes whenever the mirror's content for an image does, without building anything."""
    return " ".join(part.folder.name for part in _parts(ref, arm64=False))


def _parts(ref: str, *, arm64: bool, upgrades: bool = True) -> list[_Part]:
    name, _, version = ref.partition(":")
    others = ["arm64"] if arm64 else []

    def runtime(folder: Path) -> None:
        for arch in ("", *others):
            files.write_runtime(folder, arch, earlier_recipes=upgrades)
        images.write_haproxy(folder, others)

    def kubernetes(folder: Path) -> None:
        for arch in ("", *others):
            files.write_kubernetes(folder, version, arch)
        images.write_kubernetes(folder, version, others)

    def containerd_17(folder: Path) -> None:
        for cpu in ("amd64", *others):
            files.write_containerd_17(folder, cpu)

    if ref == FLANNEL:
        return [_Part("flannel", [*containers.inputs(), *others], lambda folder: images.write_flannel(folder, others))]
    if name == operator_sources.NAME:
        return [_Part(name, operator_sources.inputs(), operator_sources.write)]
    if ref == later_runc.REF:
        return [_Part(name, [origin(name, later_runc.BUILD), Path(later_runc.__file__).read_text()], later_runc.write)]
    if name == "cilium":
        return [_Part(name, cilium.inputs(), cilium.write)]
    if name == cloudnative_pg.NAME:
        return [_Part(name, cloudnative_pg.inputs(), cloudnative_pg.write)]
    if name in add_ons.ADD_ONS:
        return [_Part(name, add_ons.inputs(name), add_ons.ADD_ONS[name][1])]
    if name != "kubernetes" or not version:
        known = ("kubernetes:VERSION", FLANNEL, "cilium", operator_sources.NAME, *add_ons.ADD_ONS, cloudnative_pg.NAME, later_runc.REF)
        raise LabError(f"preparing the mirror for {ref}: it has only {', '.join(known)}")
    tools = ("containerd", "runc", "helm") if upgrades else ("containerd", "runc")
    parts = [
        _Part("runtime", [*containers.inputs(), *map(origin, tools), origin("helm", HELM_4), *others], runtime),
        _Part(f"kubernetes-{version}", [*containers.inputs(version), *others], kubernetes),
    ]
    if minor(version) < _FIRST_MINOR_WITH_CONTAINERD_2:
        parts.append(_Part("containerd-1.7", others, containerd_17))
    # A new cluster starts with the patch of etcd that the upgrade to the next minor version needs.
    for target in (f"v1.{minor(version)}.0", f"v1.{minor(version) + 1}.0") if upgrades else ():
        builds = [origin("etcd", build) for build in containers.late_etcd(target).values()]
        if builds:
            parts.append(_Part(f"late-etcd-{target}", builds, partial(images.write_late_etcd, version=target)))
    return parts
