"""Makes the operator's Helm chart name an image by default, and packs it."""

from __future__ import annotations

import gzip
import io
import json
import re
from collections.abc import Mapping

from sealcluster.api.built_in import OPERATOR
from sealcluster.images.assembly.assemble import PLAIN
from sealcluster.images.errors import ImageCorrupt
from sealcluster.images.layers.tar_writer import TarWriter


def with_image(chart: Mapping[str, bytes], repository: str, tag: str = "", digest: str = "") -> dict[str, bytes]:
    """Return the chart's files with these defaults for `image`. Unlike given values, defaults do not outlast an upgrade to another chart."""
    values = chart["values.yaml"].decode()
    for name, value in {"repository": repository, "tag": tag, "digest": digest}.items():
        found = re.search(rf'^image:\n(?:  .*\n)*?  {name}: (".*")$', values, re.MULTILINE)
        if found is None:
            raise ImageCorrupt(f"packing the operator's chart: its values.yaml has no image.{name}")
        values = values[: found.start(1)] + json.dumps(value) + values[found.end(1) :]
    return {**chart, "values.yaml": values.encode()}


def packed(chart: Mapping[str, bytes]) -> bytes:
    """Return the archive that `helm package` would write, but without times."""
    result = io.BytesIO()
    tar = TarWriter(result)
    for path, data in sorted(chart.items()):
        tar.file(f"{OPERATOR}/{path}", PLAIN, io.BytesIO(data), 0, len(data))
    tar.close()
    return gzip.compress(result.getvalue(), mtime=0)
