"""Lets SealCluster assemble the operator's image, and writes it as an OCI layout and as an oci-archive file."""

import asyncio
import hashlib
import shutil
import tarfile
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sealab.archives import extract
from sealab.errors import LabError
from sealab.oci import Blobs
from sealcluster.api.built_in import OPERATOR, own_version
from sealcluster.cli.environment import network_settings
from sealcluster.cli.state.settings import Settings
from sealcluster.core.errors import SealError
from sealcluster.core.observed_cluster import ARCHITECTURES
from sealcluster.core.ports import PullAuth
from sealcluster.images.assembly.archive_writer import platform_index, write_archive
from sealcluster.images.operator.build import REPOSITORY
from sealcluster.images.operator.publish import Operator, operator_parts
from sealcluster.images.service import ImageService
from sealcluster.images.settings import ImageSettings

_WHITEOUT, _OPAQUE = ".wh.", ".wh..wh..opq"


@dataclass(frozen=True)
class Built:
    """A built image: an OCI index of one image for each architecture."""

    ref: str
    digest: str
    layout: Path
    archive: Path
    manifests: Mapping[str, str]
    """Digest of the image for each architecture."""
    chart: Mapping[str, bytes]
    """The files of the chart that belongs to it."""

    def read(self, digest: str) -> Any:
        """Returns a parsed JSON blob."""
        return Blobs(self.layout / "blobs/sha256").read_json(digest)

    def packed(self, architecture: str) -> int:
        """Returns the download size in bytes."""
        manifest = self.read(self.manifests[architecture])
        return sum(blob["size"] for blob in (manifest["config"], *manifest["layers"]))

    def unpack(self, architecture: str, folder: Path) -> None:
        """Writes the files of the image for an architecture, as a container runtime does."""
        for packed in self.read(self.manifests[architecture])["layers"]:
            with tarfile.open(Blobs(self.layout / "blobs/sha256").path(packed["digest"])) as archive:
                whiteouts = [member for member in archive if Path(member.name).name.startswith(_WHITEOUT)]
                for member in whiteouts:
                    _hide(folder / member.name)
                extract(archive, folder, "fully_trusted", [member for member in archive if member not in whiteouts])


def build(output: Path) -> Built:
    """Builds the image, through the mirror in SEALCLUSTER_MIRROR if there is one. Replaces an earlier build in the output folder."""
    output.mkdir(parents=True, exist_ok=True)
    layout, archive = output / REPOSITORY, output / f"{REPOSITORY}.tar"
    with tempfile.TemporaryDirectory(dir=output, prefix=".store-") as store:
        try:
            operator = asyncio.run(_write(Path(store), archive))
        except SealError as error:
            raise LabError(error.with_remedy()) from error
    shutil.rmtree(layout, ignore_errors=True)
    with tarfile.open(archive) as packed:
        extract(packed, layout)
    digest = f"sha256:{hashlib.sha256(platform_index(operator.images)).hexdigest()}"
    manifests = {name: f"sha256:{image.manifest.digest}" for name, image in operator.images.items()}
    return Built(f"{REPOSITORY}:{operator.version}", digest, layout, archive, manifests, operator.chart)


async def _write(store: Path, archive: Path) -> Operator:
    mirror, proxy, no_proxy = network_settings(Settings())
    service = ImageService(ImageSettings(store, proxy=proxy, no_proxy=frozenset(no_proxy), mirror=mirror))
    try:
        async with service.build_context(OPERATOR, PullAuth()) as shop:
            operator = await operator_parts(service, shop, f"{OPERATOR}:v{own_version()}", ARCHITECTURES)
            # The name is only the version, because tools add the repository in their registry.
            await shop.run(write_archive, archive, {operator.version: operator.images}, shop.store)
            return operator
    finally:
        await service.close()


def _hide(whiteout: Path) -> None:
    """Removes what a whiteout hides of the layers below."""
    named = whiteout.with_name(whiteout.name.removeprefix(_WHITEOUT))
    for path in [*whiteout.parent.glob("*")] if whiteout.name == _OPAQUE else [named]:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink(missing_ok=True)
