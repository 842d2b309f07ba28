"""SealCluster's built-in images as files: its own builder makes them from the lab's mirror."""

import hashlib
import importlib.util
import json
import sys
import tarfile
from pathlib import Path

from sealab.archives import extract
from sealab.command import run
from sealab.errors import LabError
from sealab.mirror import content_key, prepare
from sealab.mirror.process import start


def product_folder() -> Path:
    """Returns the folder of the package `sealcluster.images`, without importing it."""
    spec = importlib.util.find_spec("sealcluster")
    if spec is None or spec.origin is None:
        raise LabError("building a built-in image: SealCluster is not installed; run make setup")
    return Path(spec.origin).parent / "images"


def inputs(ref: str) -> list[str]:
    """Returns the mirror's content, the recipes and the builder's code, as texts that change when they do."""
    files = [path for name in ("assembly", "builtin") for path in sorted((product_folder() / name).rglob("*"))]
    sources = [path for path in files if path.is_file() and path.suffix != ".pyc"]
    return [content_key(ref), *(f"{path.name} {hashlib.sha256(path.read_bytes()).hexdigest()}" for path in sources)]


def write(ref: str, archive: Path, layout: Path, scratch: Path) -> str:
    """Builds the image into an archive, and unpacks that as a layout. Returns the digest of its manifest."""
    mirror = start(prepare(ref), "127.0.0.1", 0, scratch / "mirror.log")
    try:
        options = ["--arch", "amd64", "--mirror", mirror.url, "--file", str(archive), "--state", str(scratch / "state")]
        run(str(Path(sys.executable).with_name("sealcluster")), "image", "build", ref, *options, timeout=1800)
    finally:
        mirror.stop()
    with tarfile.open(archive) as tar:
        extract(tar, layout)
    (manifest,) = json.loads((layout / "index.json").read_text())["manifests"]
    return str(manifest["digest"])
