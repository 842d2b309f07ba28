"""What the newest recipes bring, what an image can do without, and how a folder becomes a built-in image."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import sealcluster
from sealcluster.api.built_in import NAMES
from sealcluster.core.images.builtin import Origin, origin_of
from sealcluster.core.images.resolved import ImageInfo, version_numbers
from sealcluster.images.assembly import export
from sealcluster.images.builtin.check import check_sources
from sealcluster.images.builtin.recipe import load_recipe, revisions
from sealcluster.images.errors import ArchMismatch, UnsupportedImage
from sealcluster.images.settings import ImageSettings
from sealcluster.status.newer_recipes import mended_since
from unit.images.builders import INDEX, MANIFEST, Image, files, index, sha
from unit.images.conftest import ANONYMOUS
from unit.images.test_built_in import KUBERNETES, build, opened, rebuild
from unit.images.upstream import Upstream

ETCD = "registry.k8s.io/etcd"
COREDNS = "registry.k8s.io/coredns/coredns"


def etcd_tags(info: ImageInfo) -> set[str]:
    return {tag for name, tag in info.registry.tags() if name == "etcd"}


async def problems(settings: ImageSettings, arch: str) -> list[str]:
    async with opened(settings) as service, service.build_context("check", ANONYMOUS) as shop:
        return [finding.source for finding in await check_sources(shop, 0, [KUBERNETES], [arch]) if finding.problem]


@pytest.mark.parametrize(
    ("ref", "name", "oldest"),
    [
        ("kubernetes:v1.30.0", "containerd", (2, 3, 9)),
        ("kubernetes:v1.29.15", "containerd", (1, 7, 34)),
        ("kubernetes:v1.30.0", "runc", (1, 5, 4)),
        ("kubernetes:v1.29.15", "runc", (1, 5, 4)),
    ],
)
def test_the_runtimes_have_the_known_security_fixes(ref: str, name: str, oldest: tuple[int, ...]) -> None:
    (version,) = (download.version for download in load_recipe().downloads(ref, "amd64") if download.name == name)
    assert version_numbers(version)[:2] == oldest[:2]
    assert version_numbers(version) >= oldest


async def test_the_late_patch_of_etcd_is_found_under_its_other_tag(upstream: Upstream, mirrored: ImageSettings) -> None:
    del upstream.tagged[ETCD]["3.5.27-0"]
    upstream.add_container(f"{ETCD}:v3.5.27")
    first = await build(mirrored)
    assert etcd_tags(first) == {"3.6.5-0", "v3.5.27"}
    assert await problems(mirrored, "amd64") == []
    upstream.add_container(f"{ETCD}:3.5.27-0")
    assert await rebuild(mirrored, first) == first


async def test_an_image_is_built_without_the_late_patch_and_stays_so(upstream: Upstream, mirrored: ImageSettings) -> None:
    del upstream.tagged[ETCD]["3.5.27-0"]
    first = await build(mirrored)
    assert etcd_tags(first) == {"3.6.5-0"}
    assert await problems(mirrored, "amd64") == [f"{ETCD}:3.5.27-0 (amd64)"]
    upstream.add_container(f"{ETCD}:3.5.27-0")
    assert await rebuild(mirrored, first) == first
    assert etcd_tags(await build(mirrored)) == {"3.6.5-0", "3.5.27-0"}, "the next cluster of the same store gets it"


async def test_an_index_counts_more_than_the_architecture_in_a_configuration(upstream: Upstream, mirrored: ImageSettings) -> None:
    """Upstream's CoreDNS of Kubernetes 1.24 to 1.26 for arm64 calls itself amd64."""
    images = [Image([files({"coredns": arch})], labels={}, env=(), arch="amd64") for arch in ("amd64", "arm64")]
    upstream.add_images(COREDNS, "v1.12.1", images)
    document = json.loads(index(images))
    document["manifests"][-1]["platform"]["architecture"] = "arm64"
    upstream.tagged[COREDNS]["v1.12.1"] = INDEX, json.dumps(document).encode()
    first = await build(mirrored, arch="arm64")
    assert sha(images[1].packed()[0]) in {blob.digest for blob in first.registry.blobs}
    assert await problems(mirrored, "arm64") == []
    assert await build(mirrored, first.ref, "empty", "arm64", digest=first.digest, origin=origin_of(first, Origin())) == first


async def test_the_check_notices_an_image_that_the_build_refuses(upstream: Upstream, mirrored: ImageSettings) -> None:
    image = Image([files({"coredns": "amd64"})], labels={}, env=(), arch="amd64")
    upstream.add_images(COREDNS, "v1.12.1", [image])
    upstream.tagged[COREDNS]["v1.12.1"] = MANIFEST, image.manifest()
    with pytest.raises(ArchMismatch):
        await build(mirrored, arch="arm64")
    assert await problems(mirrored, "arm64") == [f"{COREDNS}:v1.12.1 (arm64)"]


async def test_one_revision_for_several_images_gives_each_what_it_has(mirrored: ImageSettings) -> None:
    ref, beyond = "flannel:v0.28.11", max(revisions(name)[-1] for name in NAMES)
    async with opened(mirrored) as service, service.build_context("bundle", ANONYMOUS) as shop:
        assert await export.collect(shop, ref, ["amd64"], beyond) == await export.collect(shop, ref, ["amd64"])
        assert await export.collect(shop, ref, ["amd64"], 1) != await export.collect(shop, ref, ["amd64"])
        with pytest.raises(UnsupportedImage, match=f"recipe {beyond + 1} of the built-in image flannel"):
            await export.collect(shop, ref, ["amd64"], beyond + 1)


def test_what_is_mended_depends_on_version_and_revision() -> None:
    new, old = ("\n".join(mended_since(f"kubernetes:{version}", 2)) for version in ("v1.30.0", "v1.29.15"))
    assert ("AppArmor" in new, "1.7.34" in new) == (True, False)
    assert ("AppArmor" in old, "1.7.34" in old) == (False, True)
    assert ("CVE-2026-53490" in new, "CVE-2026-53490" in old, "CVE-2026-151720" in old) == (True, False, True)
    assert list(mended_since(KUBERNETES, revisions()[-1])) == list(mended_since("of-a-later-release:v1.0.0", 1)) == []


NEW_IMAGE = """
from sealcluster.api.images import ClusterImage
from sealcluster.core.images.builtin import is_built_in
from sealcluster.images.builtin.recipe import load_recipe

ref = ClusterImage(name="a", ref="add-on:v1.2.3", recipe=1).ref
print(is_built_in(ref), load_recipe(ref=ref).containers(ref), list(load_recipe(ref=ref).files(ref)), ClusterImage.rules[0].cel)
"""


@pytest.mark.thorough
def test_a_new_image_is_one_folder(tmp_path: Path) -> None:
    package = shutil.copytree(Path(sealcluster.__file__).parent, tmp_path / "sealcluster")
    folder = package / "images/builtin/recipes/add-on/r1"
    folder.mkdir(parents=True)
    (folder / "image.yaml").write_text("cmd: ['true']\n")
    (folder / "sources.yaml").write_text("add-on: {oldest: 1.0.0, containers: {image: 'registry.example/a:v{release}'}}\n")
    shown = subprocess.check_output([sys.executable, "-c", NEW_IMAGE], env={**os.environ, "PYTHONPATH": str(tmp_path)}, text=True)
    assert shown.startswith("True {'image': 'registry.example/a:v1.2.3'} ['image.yaml'] ")
    assert "self.ref.startsWith('add-on:v')" in shown
