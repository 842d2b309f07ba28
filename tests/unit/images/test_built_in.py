"""Built-in images, built from a mirror with upstream's layout."""

import asyncio
import contextlib
import errno
import gzip
import io
import random
import shutil
import ssl
import tarfile
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from sealcluster.core.errors import SealError
from sealcluster.core.images.builtin import Origin, inputs_of, origin_of, recipe_of
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.images.assembly import export
from sealcluster.images.builtin import recipe
from sealcluster.images.builtin.kubeadm import kubeadm_images
from sealcluster.images.errors import (
    DigestMismatch,
    ImageCorrupt,
    ImageNotFound,
    RegistryUnavailable,
    RegistryUntrusted,
    StoreFull,
    UnsupportedImage,
)
from sealcluster.images.layers.tar_writer import TarWriter
from sealcluster.images.mirror import Mirror
from sealcluster.images.service import ImageService
from sealcluster.images.settings import ImageSettings
from sealcluster.images.store.content import ContentStore
from sealcluster.images.store.download import Partial
from unit.images.builders import files, sha
from unit.images.conftest import ANONYMOUS
from unit.images.upstream import CONSTANTS, Upstream

KUBERNETES = "kubernetes:v1.34.3"
KUBELET = "dl.k8s.io/release/v1.34.3/bin/linux/amd64/kubelet"
HAPROXY = "docker.io/library/haproxy:3.2.26-alpine"


@asynccontextmanager
async def opened(settings: ImageSettings, store: str = "", **changes: Any) -> AsyncIterator[ImageService]:
    service = ImageService(replace(settings, store=settings.store.with_name(store or "store"), **changes))
    try:
        yield service
    finally:
        await service.close()


async def build(settings: ImageSettings, ref: str = KUBERNETES, store: str = "", arch: str = "amd64", **how: Any) -> ImageInfo:
    async with opened(settings, store) as service:
        return await service.resolve("image", ref, arch, ANONYMOUS, **how)


async def rebuild(settings: ImageSettings, first: ImageInfo) -> ImageInfo:
    """As an operator with an empty store does."""
    return await build(settings, first.ref, "empty", digest=first.digest, origin=origin_of(first, Origin()))


def programs(settings: ImageSettings, info: ImageInfo) -> dict[str, bytes]:
    found = {}
    for part in (part for part in info.parts if part.name in ("bin", "cri", "cni", "helm")):
        with tarfile.open(fileobj=io.BytesIO((settings.store / "blobs" / part.digest).read_bytes())) as tar:
            found |= {member.name: tar.extractfile(member).read() for member in tar if member.isfile()}
    return found


@pytest.mark.parametrize("arch", ["amd64", "arm64"])
async def test_kubernetes_has_upstreams_programs_and_container_images(upstream: Upstream, mirrored: ImageSettings, arch: str) -> None:
    info = await build(mirrored, arch=arch)
    assert (info.type, info.version, info.arch, info.env["sandboxImage"]) == ("rootfs", "v1.34.3", arch, "pause:3.10.1")
    versioned = {f"bin/{name}": upstream.program(name, "v1.34.3", arch) for name in ("kubeadm", "kubelet", "kubectl")}
    others = "bin/crictl cri/bin/containerd cri/bin/containerd-shim-runc-v2 cri/bin/ctr cri/bin/runc cri/registry helm/helm"
    paths = [*others.split(), "cni/bin/bridge", "cni/bin/portmap"]
    assert programs(mirrored, info) == versioned | {path: upstream.program(path.rpartition("/")[2], "", arch) for path in paths}
    assert sorted(f"{name}:{tag}" for name, tag in info.registry.tags()) == [
        "coredns/coredns:v1.12.1",
        "etcd:3.5.27-0",
        "etcd:3.6.5-0",
        *(f"kube-{name}:v1.34.3" for name in ("apiserver", "controller-manager", "proxy", "scheduler")),
        "library/haproxy:3.2.26-alpine",
        "pause:3.10.1",
    ]
    kubelet = next(item for item in inputs_of(info) if item.name == "kubelet")
    assert (kubelet.version, kubelet.digest) == ("1.34.3", f"sha256:{sha(versioned['bin/kubelet'])}")


async def test_flannel_is_a_pod_network_that_names_its_images(mirrored: ImageSettings) -> None:
    info = await build(mirrored, "flannel:v0.28.11")
    assert (info.type, info.labels["sealcluster.io/network"]) == ("application", "true")
    assert info.installs_cni_config_last
    assert info.env["flannelImage"] == "ghcr.io/flannel-io/flannel:v0.28.11"
    assert ("flannel-io/flannel-cni-plugin", info.env["flannelPluginImage"].rpartition(":")[2]) in info.registry.tags()


async def test_the_archive_is_the_same_image(mirrored: ImageSettings, tmp_path: Path) -> None:
    async with opened(mirrored) as service, service.build_context("k", ANONYMOUS) as shop:
        await export.save(shop, {KUBERNETES: await export.built_in(shop, KUBERNETES, ["amd64", "arm64"])}, tmp_path / "k.tar")
    for arch in ("amd64", "arm64"):
        imported = await build(mirrored, f"oci-archive:{tmp_path}/k.tar", "other", arch)
        assert replace(imported, ref=KUBERNETES) == await build(mirrored, arch=arch)


async def test_long_headers_of_files_and_registries_are_read_up_to_a_limit(upstream: Upstream, mirrored: ImageSettings) -> None:
    upstream.faults.header = "x" * 60_000
    assert (await build(mirrored)).version == "v1.34.3"
    upstream.faults.header = "x" * 70_000
    with pytest.raises(RegistryUnavailable):
        await build(mirrored, store="other")


async def test_a_second_build_asks_no_source(upstream: Upstream, mirrored: ImageSettings) -> None:
    first = await build(mirrored)
    upstream.requests.clear()
    assert await build(mirrored) == first == await build(mirrored, digest=first.digest, origin=origin_of(first, Origin()))
    assert not upstream.requests


async def test_the_digest_depends_neither_on_the_mirror_nor_on_the_store(mirrored: ImageSettings) -> None:
    async with Upstream("basic") as other:
        other.add_kubernetes("v1.34.3")
        mirror = Mirror.parse([f"http://user:pa%3Ass@{other.address}/"])
        assert await build(replace(mirrored, mirror=mirror), store="other") == await build(mirrored)


async def test_the_bytes_of_an_image_never_change(mirrored: ImageSettings, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Running clusters have recorded digests. If this fails, an operator with an empty store can no longer serve them."""
    folder = tmp_path / "recipes/kubernetes/r1"
    (folder / "scripts").mkdir(parents=True)
    (folder / "scripts/init.sh").write_text("true\n")
    (folder / "image.yaml").write_text("labels: {sealos.io.type: rootfs, sealos.io.version: v1beta1}\nenv: {b: x, a: y}\n")
    (folder / "sources.yaml").write_text(
        "kubernetes: {oldest: 1.24.0, containers: {}, files: [{name: kubelet, version: '{release}', checksum: kubelet.sha256, "
        "url: 'dl.k8s.io/release/v{version}/bin/linux/{arch}/kubelet', path: bin/kubelet}]}"
    )
    monkeypatch.setattr(recipe, "RECIPES", tmp_path / "recipes")
    assert (await build(mirrored)).digest == "sha256:ad4ae7b6a7e1236d281280cb4c6dbe919d193a4093c203d43cb71c7a44a69a90"


async def test_an_empty_store_and_a_newer_recipe_give_the_recorded_image(
    upstream: Upstream, mirrored: ImageSettings, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = await build(mirrored)
    recipes = shutil.copytree(recipe.RECIPES, tmp_path / "recipes")
    newer = recipes / f"kubernetes/r{recipe_of(first) + 1}"
    (newer / "scripts").mkdir(parents=True)
    (newer / "scripts/init.sh").write_text("echo newer\n")
    monkeypatch.setattr(recipe, "RECIPES", recipes)
    upstream.add_container(HAPROXY, {"rebuilt": "on a newer base"})
    assert await rebuild(mirrored, first) == first
    fresh = await build(mirrored)
    assert (recipe_of(fresh), fresh.digest == first.digest) == (recipe_of(first) + 1, False)


@pytest.mark.parametrize(
    "address", [KUBELET, "raw.githubusercontent.com/kubernetes/kubernetes/v1.34.3/cmd/kubeadm/app/constants/constants.go"]
)
async def test_a_changed_input_is_refused_even_with_a_matching_checksum(upstream: Upstream, mirrored: ImageSettings, address: str) -> None:
    first = await build(mirrored)
    upstream.add_file(address, upstream.files[address] + b"\n")
    with pytest.raises(DigestMismatch, match=f"{address}: it differs from the file that this cluster was built with"):
        await rebuild(mirrored, first)


async def test_a_recorded_container_image_that_is_gone_is_named(upstream: Upstream, mirrored: ImageSettings) -> None:
    first = await build(mirrored)
    del upstream.tagged["docker.io/library/haproxy"]
    upstream.add_container(HAPROXY, {"rebuilt": "on a newer base"})
    with pytest.raises(ImageNotFound, match=f"{HAPROXY}: this cluster was built with sha256:"):
        await rebuild(mirrored, first)


async def test_a_recipe_of_a_later_release_is_named(mirrored: ImageSettings) -> None:
    with pytest.raises(UnsupportedImage, match="recipe 99 of the built-in image kubernetes: the newest recipe of this SealCluster is"):
        await build(mirrored, origin=Origin(99))


async def test_a_short_name_can_still_mean_docker_hub(mirrored: ImageSettings, monkeypatch: pytest.MonkeyPatch) -> None:
    async def asked(_: object, ref: object, *rest: object) -> None:
        raise ImageNotFound(f"asked for {ref}")

    monkeypatch.setattr("sealcluster.images.registry.client.RegistryClient.manifest", asked)
    with pytest.raises(ImageNotFound, match=f"asked for docker.io/library/{KUBERNETES}"):
        await build(mirrored, origin=Origin(docker_hub=True))


@pytest.mark.parametrize(
    ("ref", "message", "remedy"),
    [
        ("kubernetes:v1.34.30", "no such release", "kubernetes:v1.34.3 or kubernetes:v1.35.2"),
        ("kubernetes:v1.53.0", "no such release", "such as kubernetes:v1.35.2"),
        ("kubernetes:v1.34.1", "has no such file", "delivers the content of dl.k8s.io"),
        ("flannel:v0.29.0", "no such release", "such as flannel:v0.28.11"),
        ("kubernetes:v1.22.17", "the oldest built-in version is v1.23.0", "newer"),
        *((ref, "in the form kubernetes:vX.Y.Z", "docker.io/library/") for ref in ("kubernetes", "kubernetes:1.34.3", "kubernetes:v1.34")),
    ],
)
async def test_a_version_that_does_not_exist(upstream: Upstream, mirrored: ImageSettings, ref: str, message: str, remedy: str) -> None:
    upstream.add_kubernetes("v1.35.2")
    with pytest.raises(SealError, match=message) as raised:
        await build(mirrored, ref)
    assert remedy in raised.value.remedy
    assert not upstream.requests["blob"]


def tampered(upstream: Upstream) -> None:
    upstream.files[KUBELET] = b"something else"


def login_page(upstream: Upstream) -> None:
    upstream.files[f"{KUBELET}.sha256"] = b"<html>Sign in</html>"


def empty_archive(upstream: Upstream) -> None:
    upstream.add_file("get.helm.sh/helm-v4.3.2-linux-amd64.tar.gz", gzip.compress(files({"helm": "x"})), ".sha256sum")


@pytest.mark.parametrize(
    ("fault", "message"),
    [
        (tampered, "kubelet: the content has digest sha256:.*, its checksum says sha256:"),
        (login_page, "contains no SHA-256 checksum of kubelet"),
        (empty_archive, "contains no file linux-amd64/helm"),
    ],
)
async def test_a_bad_download_leaves_nothing_behind_that_is_trusted(
    upstream: Upstream, mirrored: ImageSettings, fault: Callable[[Upstream], None], message: str
) -> None:
    fault(upstream)
    with pytest.raises(ImageCorrupt, match=message):
        await build(mirrored)
    upstream.add_kubernetes("v1.34.3")
    assert await build(mirrored) == await build(mirrored, store="other")


async def test_a_closed_mirror_is_named_and_no_mirror_is_advised(mirrored: ImageSettings) -> None:
    mirror = Mirror({**mirrored.mirror.servers, **Mirror.parse(["get.helm.sh=http://127.0.0.1:1"]).servers})
    with pytest.raises(RegistryUnavailable, match=r"get\.helm\.sh/helm-.*127\.0\.0\.1:1") as raised:
        await build(replace(mirrored, mirror=mirror))
    assert raised.value.remedy == "check that the mirror 127.0.0.1:1 runs and can be reached from here, and that its URL is right"


async def test_files_and_container_images_go_through_the_proxy(upstream: Upstream, mirrored: ImageSettings) -> None:
    """Nothing listens at the mirror's address. The server answers requests for any host, as a proxy does."""
    behind_a_proxy = replace(mirrored, mirror=Mirror.parse(["http://127.0.0.1:1"]), proxy=upstream.url)
    assert await build(behind_a_proxy, store="other") == await build(mirrored)


async def test_a_mirror_may_have_a_private_authority(mirrored: ImageSettings, certificates: tuple[str, str, str], tmp_path: Path) -> None:
    authority, certificate, key = certificates
    (tmp_path / "server.pem").write_text(certificate + key)
    server = Upstream()
    server.add_kubernetes("v1.34.3")
    server.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.tls.load_cert_chain(tmp_path / "server.pem")
    async with server:
        settings = replace(mirrored, mirror=Mirror.parse([f"https://{server.address}"]), allow_local_addresses=False)
        with pytest.raises(RegistryUntrusted, match="is not trusted"):
            await build(settings)
        assert (await build(replace(settings, extra_ca=authority))).version == "v1.34.3"


async def test_an_interrupted_download_resumes(upstream: Upstream, mirrored: ImageSettings) -> None:
    kubelet = random.Random(1).randbytes(1_500_000)
    upstream.add_file(KUBELET, kubelet)
    upstream.faults.cut_after, upstream.faults.cuts = {sha(kubelet): 200_000}, mirrored.attempts
    with pytest.raises(RegistryUnavailable):
        await build(mirrored)
    lines: list[str] = []
    before = upstream.sent
    info = await build(mirrored, progress=lines.append)
    assert programs(mirrored, info)["bin/kubelet"] == kubelet
    assert upstream.sent - before < len(kubelet) - 200_000
    assert lines


def test_a_full_disk_is_still_named_when_the_download_is_closed(tmp_path: Path) -> None:
    class Full(io.BytesIO):
        def write(self, _data: object) -> int:
            raise OSError(errno.ENOSPC, "No space left on device")

    store = ContentStore(tmp_path)
    partial = Partial(store, sha(b"rest"), 4, "mirror")
    partial._file = io.BufferedWriter(Full())
    with contextlib.closing(store.lease), pytest.raises(StoreFull), contextlib.closing(partial):
        partial.write(b"rest")


async def test_a_full_disk_is_named_and_leaves_no_image(mirrored: ImageSettings, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(*_: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(TarWriter, "file", full)
        with pytest.raises(StoreFull, match="the disk is full"):
            await build(mirrored)
    assert not [*(mirrored.store / "images").iterdir(), *(mirrored.store / "scratch").iterdir()]
    assert await build(mirrored) == await build(mirrored, store="other")


async def test_many_clusters_at_once_build_once(upstream: Upstream, mirrored: ImageSettings) -> None:
    await build(mirrored, store="other")
    once = upstream.requests.total()
    async with opened(mirrored) as service:
        await asyncio.gather(*(service.resolve("k", KUBERNETES, "amd64", ANONYMOUS, user=user) for user in range(3)))
    assert upstream.requests.total() == 2 * once


async def test_steps_of_an_upgrade_are_the_newest_patches_with_a_runtime_that_fits(upstream: Upstream, mirrored: ImageSettings) -> None:
    for version in ("v1.29.14", "v1.33.6", "v1.35.2"):
        upstream.add_kubernetes(version)
    async with opened(mirrored) as service:
        steps = await service.newest_patches("kubernetes:v1.35.2", ANONYMOUS)
    assert steps == {"v1.29": "kubernetes:v1.29.14", "v1.33": "kubernetes:v1.33.6", "v1.34": KUBERNETES}
    versions = {item.name: item.version for item in inputs_of(await build(mirrored, steps["v1.29"]))}
    assert (versions["containerd"], versions["crictl"]) == ("1.7.36", "1.29.0")


def test_v123_is_built_in_from_recipe_5_on() -> None:
    old, new = (
        {item.name: item.version for item in recipe.load_recipe().downloads(ref, "amd64")} for ref in ("kubernetes:v1.23.8", KUBERNETES)
    )
    assert old.keys() == new.keys()
    assert (old["containerd"], old["crictl"]) == ("1.7.36", "1.23.0")
    with pytest.raises(UnsupportedImage, match=r"recipe 4 begins at v1\.24\.0") as refusal:
        recipe.load_recipe(4).release("kubernetes:v1.23.8")
    assert refusal.value.remedy == f"use recipe {recipe.revisions()[-1]}"


def test_a_release_after_ours_needs_nothing_that_may_not_exist_yet() -> None:
    versions = {download.name: download.version for download in recipe.load_recipe(1).downloads("kubernetes:v1.41.0", "arm64")}
    assert (versions["kubeadm"], versions["crictl"]) == ("1.41.0", "1.37.0")


@pytest.mark.parametrize(
    ("release", "table", "etcd"),
    [
        ("1.33.4", '33: "3.5.21-0",\n34: "3.6.4-0",', "3.5.21-0"),
        ("1.37.3", '35: "3.6.6-0",\n36: "3.7.0-0",', "3.7.0-0"),
        ("1.34.0", "", "3.6.5-0"),
    ],
)
def test_etcd_is_chosen_as_kubeadm_does(release: str, table: str, etcd: str) -> None:
    constants = CONSTANTS.replace('33: "3.5.24-0",\n\t\t34: "3.6.5-0",', table)
    assert f"registry.k8s.io/etcd:{etcd}" in kubeadm_images(release, constants).references


def test_constants_that_have_moved_are_named() -> None:
    with pytest.raises(UnsupportedImage, match="does not define CoreDNSVersion"):
        kubeadm_images("1.44.0", CONSTANTS.replace("CoreDNSVersion", "DNSVersion"))


async def test_minimum_versions_replace_only_their_downloads_and_can_be_rebuilt(upstream: Upstream, mirrored: ImageSettings) -> None:
    runc = upstream.add_runc("1.5.5")
    minimums = {"containerd": "2.3.8", "runc": "1.5.5"}
    plain, fixed = await build(mirrored, origin=Origin(2)), await build(mirrored, origin=Origin(2, minimums=minimums))
    assert {item.name: item.version for item in set(inputs_of(fixed)) - set(inputs_of(plain))} == minimums
    assert programs(mirrored, fixed)["cri/bin/runc"] == upstream.files[runc]
    assert await rebuild(mirrored, fixed) == fixed
    assert await build(mirrored, store="other", origin=Origin(2, minimums={"runc": "1.5.3"})) == plain


async def test_a_minimum_version_must_exist_and_match_its_checksum(upstream: Upstream, mirrored: ImageSettings) -> None:
    origin = Origin(5, minimums={"runc": "1.5.5"})
    with pytest.raises(ImageNotFound, match=r"the source has no runc 1\.5\.5") as raised:
        await build(mirrored, origin=origin)
    assert "minimumVersions.runc" in raised.value.remedy
    upstream.files[upstream.add_runc("1.5.5")] += b"changed"
    with pytest.raises(DigestMismatch):
        await build(mirrored, origin=origin)
