"""Builds cluster images on first use, and caches them under a hash of all their inputs."""

import hashlib
import json
import shutil
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from sealab.clusterimage import builtin
from sealab.clusterimage.recipes import RECIPES, BuiltIn, Recipe
from sealab.command import progress
from sealab.debian import require_tools
from sealab.errors import LabError
from sealab.oci import Blobs, image, write_archive, write_layout
from sealab.paths import CACHE, SOURCE, locked

_IN_USE_SECONDS = 900


@dataclass(frozen=True)
class ClusterImage:
    """A built cluster image."""

    ref: str
    """`name:version`, without a registry."""
    digest: str
    """Digest of its manifest."""
    layout: Path
    """OCI layout with only this image, under the reference name `ref`."""
    archive: Path
    """The same layout as an `oci-archive` tar file."""


def build(name: str, version: str = "") -> ClusterImage:
    """Returns a cluster image, and builds it if the cache lacks it. Default version: the first recipe of that name.

    Raises LabError if the lab has no such image, or if a build fails.
    """
    recipe = _recipe(name, version)
    ref = f"{recipe.name}:{recipe.version}"
    folder = CACHE / "images" / f"{recipe.name}-{recipe.version}-{_key(recipe)}"
    with locked(folder.parent / f"{folder.name}.lock"):
        if not (folder / "image.json").exists():
            _build(recipe, ref, folder)
        (folder / "image.json").touch()
    digest = json.loads((folder / "image.json").read_text())["digest"]
    return ClusterImage(ref, digest, folder / "layout", folder / f"{recipe.name}_{recipe.version}.tar")


def known() -> list[str]:
    """Returns the references of all images that the lab can build."""
    return [f"{recipe.name}:{recipe.version}" for recipe in RECIPES]


def _recipe(name: str, version: str) -> Recipe | BuiltIn:
    found = [recipe for recipe in RECIPES if recipe.name == name and version in ("", recipe.version)]
    if not found:
        raise LabError(f"building image {name}:{version}: the lab has {', '.join(known())}")
    return found[0]


def _key(recipe: Recipe | BuiltIn) -> str:
    """Returns a hash of everything that goes into the image, without building anything."""
    digest = hashlib.sha256("\n".join([*recipe.inputs(), *_tool_versions()]).encode())
    code = Path(__file__).parent.parent
    files = [path for pattern in ("oci/*.py", "debian.py", "containers.py", "clusterimage/*.py") for path in sorted(code.glob(pattern))]
    for folder in recipe.sources:
        files += sorted(path for path in (SOURCE / "images" / folder).rglob("*") if path.is_file())
    for path in files:
        digest.update(f"\n{path.name} {path.stat().st_mode & 0o111} ".encode() + path.read_bytes())
    return digest.hexdigest()[:16]


def _tool_versions() -> list[str]:
    """Returns the versions of compressor and compiler, because another version may write other bytes."""
    require_tools()
    commands = (["zstd", "--version"], ["gcc", "-dumpfullversion"])
    return [subprocess.run(command, check=True, capture_output=True, text=True).stdout for command in commands]


def _build(recipe: Recipe | BuiltIn, ref: str, folder: Path) -> None:
    started = time.monotonic()
    progress(f"building image {ref}")
    shutil.rmtree(folder, ignore_errors=True)
    with tempfile.TemporaryDirectory(dir=folder.parent, prefix=".new-") as scratch:
        work = Path(scratch)
        result = work / "result"
        result.mkdir()
        layout, archive = result / "layout", result / f"{recipe.name}_{recipe.version}.tar"
        if isinstance(recipe, BuiltIn):
            digest = builtin.write(ref, archive, layout, work)
        else:
            blobs = Blobs(work / "blobs")
            built = image(blobs, recipe.layers(blobs, work), recipe.settings())
            write_layout(blobs, {ref: built}, layout)
            write_archive(layout, archive)
            digest = built.digest
        (result / "image.json").write_text(json.dumps({"ref": ref, "digest": digest}))
        result.rename(folder)
    _forget_older(folder, f"{recipe.name}-{recipe.version}-")
    progress(f"built image {ref} in {time.monotonic() - started:.0f} s")


def _forget_older(newest: Path, prefix: str) -> None:
    """Removes the builds of an image but the two last used, and those that another checkout may be using."""
    used = {record.parent: record.stat().st_mtime for record in newest.parent.glob(f"{prefix}*/image.json")}
    for path in sorted(used, key=used.__getitem__)[:-2]:
        if used[path] < time.time() - _IN_USE_SECONDS:
            shutil.rmtree(path)
