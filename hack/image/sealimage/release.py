"""Makes everything that people install, reproducibly, in one folder, and pushes it to a registry.

The same commit, Python image and Debian packages give the same bytes, on any computer and in any folder.
"""

import gzip
import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml

from sealab.oci import Blobs, Entry, layer
from sealcluster.api.built_in import own_version
from sealcluster.images.assembly.archive_writer import write_archive
from sealcluster.images.operator.build import REPOSITORY
from sealcluster.images.operator.chart import packed, with_image
from sealcluster.images.operator.publish import CHARTS, chart_artifact
from sealcluster.images.store.content import ContentStore
from sealimage import artifacts, build, materials, program, wheels

FILES = "sealcluster-files"
"""Repository of the files for download."""


def release(output: Path, registry: artifacts.Registry | None, key: artifacts.Key | None) -> list[str]:
    """Writes the release into an empty folder and pushes it. Returns the references of what was pushed."""
    version = own_version()
    shutil.rmtree(output, ignore_errors=True)
    output.mkdir(parents=True)
    with tempfile.TemporaryDirectory(dir=output.parent, prefix=".release-") as scratch:
        work = Path(scratch)
        blobs = Blobs(work / "blobs")
        wheels.build(output)
        image = build.build(work / "image")
        image.archive.rename(output / f"{REPOSITORY}-{version}.tar")
        programs = {}
        for architecture, digest in image.manifests.items():
            root, name = work / f"image-{architecture}", f"sealcluster-{version}-linux-{architecture}"
            image.unpack(architecture, root)
            _write_bill(output / f"{REPOSITORY}-{version}-{architecture}.cdx.json", materials.image_bill(root, version, digest))
            program.write(work / architecture, architecture, work / "amd64")
            _write_bill(output / f"{name}.cdx.json", materials.program_bill(work / architecture, version))
            programs[architecture] = output / f"{name}.tar.gz"
            _pack(blobs, program.packed_entries(work / architecture, architecture, f"sealcluster-{version}"), programs[architecture])
        chart = with_image(image.chart, f"{registry.place}/{REPOSITORY}" if registry else "", digest=image.digest)
        (output / f"sealcluster-chart-{version}.tgz").write_bytes(packed(chart))
        for path in sorted((wheels.ROOT / "crds").glob("*.yaml")):
            shutil.copyfile(path, output / path.name)
        for shell in ("bash", "zsh", "fish"):
            (output / f"sealcluster.{shell}").write_text(_completion(shell))
        (output / "seal.yaml").write_text(_krew(programs, registry))
        names = sorted(path.name for path in output.iterdir())
        sums = "".join(f"{_sha256(output / name)}  {name}\n" for name in names)
        (output / "SHA256SUMS").write_text(sums)
        if key:
            (output / "SHA256SUMS.sig").write_text(key.sign(sums.encode()))
        return _push(output, blobs, image, chart, registry, key) if registry else []


def _push(
    output: Path, blobs: Blobs, image: build.Built, chart: Mapping[str, bytes], registry: artifacts.Registry, key: artifacts.Key | None
) -> list[str]:
    """Pushes the image, the chart and the files for download, then their signatures."""
    version = own_version()
    registry.push(f"oci:{image.layout}:{version}", REPOSITORY, version)
    # The image and the chart are not among the files: they have repositories of their own.
    files = artifacts.files(blobs, [path for path in sorted(output.iterdir()) if path.suffix not in (".tar", ".tgz")])
    registry.push_artifact(blobs, files, FILES, version)
    chart_digest = _push_chart(blobs.root.parent, chart, registry)
    pushed = {REPOSITORY: image.digest, CHARTS: chart_digest, FILES: files.digest}
    if key:
        for repository, digest in pushed.items():
            tag, signature = artifacts.signature(blobs, key, f"{registry.place}/{repository}", digest)
            registry.push_artifact(blobs, signature, repository, tag)
    return [f"{registry.place}/{repository}:{version}@{digest}" for repository, digest in pushed.items()]


def _push_chart(work: Path, chart: Mapping[str, bytes], registry: artifacts.Registry) -> str:
    """Pushes the chart, and returns its digest."""
    store, archive = ContentStore(work / "store"), work / "chart.tar"
    try:
        artifact = chart_artifact(store, chart)
        write_archive(archive, {own_version(): {"amd64": artifact}}, store)
    finally:
        store.lease.close()
    registry.push(f"oci-archive:{archive}", CHARTS, own_version())
    return f"sha256:{artifact.manifest.digest}"


def _pack(blobs: Blobs, entries: Iterator[Entry], target: Path) -> None:
    """Writes a tar.gz without times."""
    plain = blobs.path(layer(blobs, entries, "none").diff_id)
    with plain.open("rb") as source, target.open("wb") as raw, gzip.GzipFile("", "wb", 6, raw, mtime=0) as compressed:
        shutil.copyfileobj(source, compressed, 1 << 20)
    plain.unlink()


def _write_bill(target: Path, bill: dict[str, Any]) -> None:
    target.write_text(json.dumps(bill, indent=1) + "\n")


def _completion(shell: str) -> str:
    """Returns the script that completes the words of `sealcluster`, as typer writes it."""
    command = Path(sys.executable).with_name("sealcluster")
    environment = {**os.environ, "_SEALCLUSTER_COMPLETE": f"source_{shell}"}
    return subprocess.run([command], env=environment, capture_output=True, text=True, check=True).stdout


def _krew(programs: dict[str, Path], registry: artifacts.Registry | None) -> str:
    """Returns the manifest with which krew, kubectl's plugin manager, installs `kubectl seal`."""
    platforms = [
        {
            "selector": {"matchLabels": {"os": "linux", "arch": architecture}},
            "uri": registry.url(FILES, f"sha256:{_sha256(archive)}") if registry else archive.name,
            "sha256": _sha256(archive),
            "bin": f"sealcluster-{own_version()}/kubectl-seal",
        }
        for architecture, archive in programs.items()
    ]
    manifest = {
        "apiVersion": "krew.googlecontainertools.github.com/v1alpha2",
        "kind": "Plugin",
        "metadata": {"name": "seal"},
        "spec": {
            "version": f"v{own_version()}",
            "shortDescription": "Create and watch clusters on bare machines",
            "description": "Shows what the SealCluster operator does with your machines, and creates clusters without an operator.\n",
            "platforms": platforms,
        },
    }
    return yaml.safe_dump(manifest, sort_keys=False)


def _sha256(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
