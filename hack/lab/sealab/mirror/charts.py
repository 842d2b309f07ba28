"""Helm charts as OCI registries have them."""

import json
import tarfile
import tempfile
from pathlib import Path

from sealab.oci import MANIFEST, Blobs


def publish(folder: Path, repository: str, version: str, chart: Path) -> None:
    """Packs the folder `chart` into a part of the mirror. The repository ends with the chart's name."""
    name = repository.rpartition("/")[2]
    blobs = Blobs(folder / "blobs")
    with tempfile.TemporaryFile() as packed:
        with tarfile.open(fileobj=packed, mode="w:gz") as archive:
            archive.add(chart, name)
        packed.seek(0)
        layer = blobs.add(packed.read(), "application/vnd.cncf.helm.chart.content.v1.tar+gzip")
    config = blobs.add(json.dumps({"name": name, "version": version}).encode(), "application/vnd.cncf.helm.config.v1+json")
    manifest = {"schemaVersion": 2, "mediaType": MANIFEST, "config": config.as_dict(), "layers": [layer.as_dict()]}
    tag = folder / "tags" / repository / version
    tag.parent.mkdir(parents=True)
    tag.write_text(blobs.add(json.dumps(manifest).encode(), MANIFEST).digest)
