"""An in-process mirror with the layout of upstream's release sites. The addresses are written out here, not taken from the recipe."""

from __future__ import annotations

import io
import json
import struct
import zipfile
import zlib
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from aiohttp import web

from sealcluster.images.builtin.recipe import Document, Recipe
from sealcluster.images.operator import package
from unit.images.builders import INDEX, MANIFEST, Image, files, index, sha
from unit.images.registry_server import Registry

ARCHITECTURES = ("amd64", "arm64")
CONSTANTS = """package constants

const (
	// MinExternalEtcdVersion indicates minimum external etcd version which kubeadm supports
	MinExternalEtcdVersion = "3.5.24-0"
	DefaultEtcdVersion = "3.6.5-0"
	CoreDNSVersion = "v1.12.1"
	PauseVersion = "3.10.1"
)

var (
	SupportedEtcdVersion = map[uint8]string{
		33: "3.5.24-0",
		34: "3.6.5-0",
	}
)
"""
CILIUM_CHART = "quay.io/cilium/charts/cilium"
ADD_ON_CONTAINERS = {
    "cilium:v1.20.5": ["quay.io/cilium/cilium:v1.20.5", "quay.io/cilium/operator-generic:v1.20.5"],
    "kube-network-policies:v1.1.3": ["registry.k8s.io/networking/kube-network-policies:v1.1.3"],
    "local-path:v0.0.37": ["docker.io/library/busybox:1.37.0", "docker.io/rancher/local-path-provisioner:v0.0.37"],
    "metallb:v0.16.2": ["quay.io/metallb/controller:v0.16.2", "quay.io/metallb/speaker:v0.16.2"],
    "metrics-server:v0.8.1": ["registry.k8s.io/metrics-server/metrics-server:v0.8.1"],
    "traefik:v3.7.20": ["docker.io/library/traefik:v3.7.20"],
}
EARLIER_ADD_ON_CONTAINERS = {
    "kube-network-policies:v1.1.1": ["registry.k8s.io/networking/kube-network-policies:v1.1.1"],
    "traefik:v3.7.13": ["docker.io/library/traefik:v3.7.13"],
}
"""The versions that the first recipes have, where those are not the newest."""
METALLB_MANIFEST = "raw.githubusercontent.com/metallb/metallb/v0.16.2/config/manifests/metallb-native.yaml"
_METALLB_WORKLOAD = """apiVersion: apps/v1
kind: {kind}
metadata: {{name: {name}, namespace: metallb-system}}
spec:
  selector: {{matchLabels: {{component: {name}}}}}
  template:
    metadata: {{labels: {{component: {name}}}}}
    spec:
      containers:
      - {{name: {name}, image: "quay.io/metallb/{name}:v0.16.2", readinessProbe: {{httpGet: {{port: 9120}}, periodSeconds: 10}}}}
"""
_DEFINITION = "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {{name: {1}.{0}}}\nspec: {{group: {0}}}\n"
_GATEWAY_KINDS = (
    "backendtlspolicies gatewayclasses gateways grpcroutes httproutes listenersets referencegrants tcproutes tlsroutes udproutes"
)
_GATEWAY_API = "raw.githubusercontent.com/kubernetes-sigs/gateway-api/v1.6.1/config/crd/standard/gateway.networking.k8s.io"
TRAEFIK_DEFINITIONS = (
    "raw.githubusercontent.com/traefik/traefik/{}/docs/content/reference/dynamic-configuration/kubernetes-crd-definition-v1.yml"
)
DOCUMENTS = {
    METALLB_MANIFEST: "---\n".join(
        [
            _DEFINITION.format("metallb.io", "ipaddresspools"),
            _METALLB_WORKLOAD.format(kind="Deployment", name="controller"),
            _METALLB_WORKLOAD.format(kind="DaemonSet", name="speaker"),
        ]
    ),
    **{f"{_GATEWAY_API}_{kind}.yaml": _DEFINITION.format("gateway.networking.k8s.io", kind) for kind in _GATEWAY_KINDS.split()},
    TRAEFIK_DEFINITIONS.format("v3.7.20"): _DEFINITION.format("traefik.io", "middlewares"),
}
"""Stand-ins for the manifests that recipes take from upstream. The digests of released recipes depend on them."""
_WITH_EARLIER_DOCUMENTS = {**DOCUMENTS, TRAEFIK_DEFINITIONS.format("v3.7.13"): _DEFINITION.format("traefik.io", "middlewares")}
PYTHON = "docker.io/library/python:3.11.17-slim-bookworm"
WHEELS = {
    "any": ("files.pythonhosted.org/packages/pure-1-py3-none-any.whl", ["pure/", "pure/__init__.py", "pure/tests/a.py", "pure/a.pyi"]),
    "amd64": ("files.pythonhosted.org/packages/fast-1-cp311-abi3-manylinux2014_x86_64.whl", ["fast.so"]),
    "arm64": ("files.pythonhosted.org/packages/fast-1-cp311-abi3-manylinux2014_aarch64.whl", ["fast.so"]),
}
CHART_LAYER = "application/vnd.cncf.helm.chart.content.v1.tar+gzip"


def stored_gzip(data: bytes) -> bytes:
    """Gzip of less than 64 KiB without compression, so that the digests do not depend on the version of zlib or Python."""
    block = struct.pack("<BHH", 1, len(data), len(data) ^ 0xFFFF) + data
    return b"\x1f\x8b\x08" + bytes(7) + block + struct.pack("<II", zlib.crc32(data), len(data))


class Upstream(Registry):
    """Serves files at /HOST/PATH and container images at /v2/REGISTRY/REPOSITORY. The faults of `Registry` apply to both."""

    def __init__(self, auth: str = "") -> None:
        super().__init__(auth)
        self.files: dict[str, bytes] = {}
        self.tagged: dict[str, dict[str, tuple[str, bytes]]] = {}
        """Media type and content of the manifests, by repository and then by tag or digest."""

    @property
    def url(self) -> str:
        return f"http://{self.address}"

    def routes(self, router: web.UrlDispatcher) -> None:
        super().routes(router)
        router.add_post("/v2/{repository:.+}/blobs/uploads/", self._begin_upload)
        router.add_put("/v2/{repository:.+}/blobs/uploads/{session}", self._upload)
        router.add_put("/v2/{repository:.+}/manifests/{name}", self._put_manifest)
        router.add_get("/{address:.+}", self._file)

    def add_kubernetes(self, version: str) -> None:
        """Publishes a release (`v1.34.3`) as the newest one, with everything that its image needs."""
        minor = version.split(".")[1]
        self.files["dl.k8s.io/release/stable.txt"] = self.files[f"dl.k8s.io/release/stable-1.{minor}.txt"] = version.encode()
        self.files[f"raw.githubusercontent.com/kubernetes/kubernetes/{version}/cmd/kubeadm/app/constants/constants.go"] = CONSTANTS.encode()
        for arch in ARCHITECTURES:
            for name in ("kubeadm", "kubelet", "kubectl"):
                self.add_file(f"dl.k8s.io/release/{version}/bin/linux/{arch}/{name}", self.program(name, version, arch))
            self._add_archives(minor, arch)
        for release in ("1.5.3", "1.5.4"):
            runc = f"github.com/opencontainers/runc/releases/download/v{release}/runc"
            self.files |= {f"{runc}.{arch}": self.program("runc", "", arch) for arch in ARCHITECTURES}
            sums = "".join(f"{sha(self.files[f'{runc}.{arch}'])}  runc.{arch}\n" for arch in ARCHITECTURES)
            signed = f"-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\n{sums}-----BEGIN PGP SIGNATURE-----\n"
            self.files[f"{runc}.sha256sum"] = signed.encode()
        components = [f"kube-{name}:{version}" for name in ("apiserver", "controller-manager", "scheduler", "proxy")]
        for name in (*components, "coredns/coredns:v1.12.1", "pause:3.10.1", "etcd:3.6.5-0", "etcd:3.5.24-0", "etcd:3.5.27-0"):
            self.add_container(f"registry.k8s.io/{name}")
        self.add_container("docker.io/library/haproxy:3.2.26-alpine")

    def _add_archives(self, minor: str, arch: str) -> None:
        containerds = ("2.3.7", "2.3.8", "2.3.9") if int(minor) >= 30 else ("1.7.32", "1.7.34", "1.7.36")
        github = "github.com/{}/releases/download/v{}/".format
        archives = {
            github("kubernetes-sigs/cri-tools", f"1.{minor}.0") + f"crictl-v1.{minor}.0-linux-{arch}.tar.gz": (".sha256", ["crictl"]),
            github("containernetworking/plugins", "1.9.1") + f"cni-plugins-linux-{arch}-v1.9.1.tgz": (
                ".sha256",
                ["./portmap", "./README.md", "./bridge", "./LICENSE"],
            ),
        }
        for version in ("3.22.1", "4.3.2"):
            archives[f"get.helm.sh/helm-v{version}-linux-{arch}.tar.gz"] = ".sha256sum", [f"linux-{arch}/LICENSE", f"linux-{arch}/helm"]
        for version in containerds:
            address = github("containerd/containerd", version) + f"containerd-static-{version}-linux-{arch}.tar.gz"
            archives[address] = ".sha256sum", ["bin/containerd-stress", "bin/ctr", "bin/containerd", "bin/containerd-shim-runc-v2"]
        for version in ("3.1.2", "3.1.3"):
            address = github("distribution/distribution", version) + f"registry_{version}_linux_{arch}.tar.gz"
            archives[address] = ".sha256", ["LICENSE", "registry"]
        for address, (suffix, members) in archives.items():
            content = files({member: self.program(member.rpartition("/")[2], "", arch) for member in members})
            self.add_file(address, stored_gzip(content), suffix)

    def add_runc(self, version: str) -> str:
        """Publishes a further release of runc for amd64, and returns the address of its binary."""
        runc = f"github.com/opencontainers/runc/releases/download/v{version}/runc"
        self.files[f"{runc}.amd64"] = binary = self.program("runc", version, "amd64")
        self.files[f"{runc}.sha256sum"] = f"{sha(binary)}  runc.amd64\n".encode()
        return f"{runc}.amd64"

    def add_flannel(self, version: str = "v0.28.11") -> None:
        self.add_container(f"ghcr.io/flannel-io/flannel:{version}")
        self.add_container("ghcr.io/flannel-io/flannel-cni-plugin:v1.10.0-flannel1")
        self.add_container("docker.io/library/busybox:1.37.0-musl")

    def add_add_ons(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Publishes what the built-in add-ons need, and makes the recipes pin the stand-ins in place of upstream's manifests."""
        for references in (ADD_ON_CONTAINERS | EARLIER_ADD_ON_CONTAINERS).values():
            for ref in references:
                self.add_container(ref)
        self.files |= {address: text.encode() for address, text in _WITH_EARLIER_DOCUMENTS.items()}
        self.add_oci_chart(CILIUM_CHART, "1.20.5", b"the chart")
        pinned = Recipe.documents

        def stand_ins(recipe: Recipe, ref: str) -> tuple[Document, ...]:
            documents = pinned(recipe, ref)
            return tuple(
                replace(each, sha256=sha(_WITH_EARLIER_DOCUMENTS[each.url].encode())) if each.sha256 else each for each in documents
            )

        monkeypatch.setattr(Recipe, "documents", stand_ins)

    def add_operator(self, monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:
        """Publishes the Python image and small wheels, and makes these the locked ones. The lock is written to the folder."""
        self.add_container(PYTHON)
        lines = []
        for arch, (address, members) in WHEELS.items():
            packed = io.BytesIO()
            with zipfile.ZipFile(packed, "w") as archive:
                for name in members:
                    archive.writestr(zipfile.ZipInfo(name), arch)
            self.files[address] = packed.getvalue()
            lines.append(f"{arch} {sha(self.files[address])} {address}\n")
        (folder / "wheels.lock").write_text("".join(lines))
        monkeypatch.setattr(package, "LOCK", folder / "wheels.lock")

    def add_chart(self, repository: str, name: str, version: str, packed: bytes, **entry: object) -> None:
        """Publishes a chart as the only one in the index.yaml of a repository (`HOST/PATH`)."""
        file = f"{name}-{version}.tgz"
        self.files[f"{repository}/{file}"] = packed
        entries = {name: [{"version": version, "urls": [file], "digest": sha(packed), **entry}]}
        self.files[f"{repository}/index.yaml"] = yaml.safe_dump({"apiVersion": "v1", "entries": entries}).encode()

    def add_oci_chart(self, repository: str, tag: str, packed: bytes) -> None:
        self.blobs[sha(packed)] = packed
        layer = {"mediaType": CHART_LAYER, "digest": f"sha256:{sha(packed)}", "size": len(packed)}
        self.tagged.setdefault(repository, {})[tag] = MANIFEST, json.dumps({"schemaVersion": 2, "layers": [layer]}).encode()

    def program(self, name: str, version: str, arch: str) -> bytes:
        return f"\x7fELF\0 {name} {version} {arch}".encode()

    def add_file(self, address: str, data: bytes, suffix: str = ".sha256") -> None:
        """Publishes a file with its checksum, which is bare or followed by the name, as upstream's are."""
        self.files[address] = data
        name = f"  {address.rpartition('/')[2]}\n" if suffix == ".sha256sum" else ""
        self.files[address + suffix] = f"{sha(data)}{name}".encode()

    def add_container(self, ref: str, content: Mapping[str, str] | None = None) -> str:
        """Publishes an image for both architectures, and returns the digest of its index."""
        repository, _, tag = ref.rpartition(":")
        images = [
            Image([files({"arch": arch, **(content or {"name": ref})})], labels={}, env=(), arch=arch, compression="")
            for arch in ARCHITECTURES
        ]
        return self.add_images(repository, tag, images)

    def add_images(self, repository: str, tag: str, images: list[Image]) -> str:
        manifests = self.tagged.setdefault(repository, {})
        for image in images:
            self.blobs |= image.blobs()
            manifests[f"sha256:{sha(image.manifest())}"] = MANIFEST, image.manifest()
        digest = f"sha256:{sha(index(images))}"
        manifests[tag] = manifests[digest] = INDEX, index(images)
        return digest

    async def _manifest(self, request: web.Request) -> web.Response:
        self.manifests = self.tagged.get(request.match_info["repository"], {})
        return await super()._manifest(request)

    async def _tags(self, request: web.Request) -> web.Response:
        self.manifests = self.tagged.get(request.match_info["repository"], {})
        return await super()._tags(request)

    async def _begin_upload(self, request: web.Request) -> web.Response:
        if (refusal := self._refusal(request)) is not None:
            return refusal
        return web.Response(status=202, headers={"Location": f"{request.path}1?_state=a%3D"})

    async def _upload(self, request: web.Request) -> web.Response:
        self.requests["upload"] += 1
        data = await request.read()
        if (refusal := self._refusal(request)) is not None:
            return refusal
        assert dict(request.query) == {"_state": "a=", "digest": f"sha256:{sha(data)}"}
        self.blobs[sha(data)] = data
        return web.Response(status=201)

    async def _put_manifest(self, request: web.Request) -> web.Response:
        if (refusal := self._refusal(request)) is not None:
            return refusal
        data, manifests = await request.read(), self.tagged.setdefault(request.match_info["repository"], {})
        document = json.loads(data)
        assert all(entry["digest"] in manifests for entry in document.get("manifests", ()))
        assert all(entry["digest"].removeprefix("sha256:") in self.blobs for entry in document.get("layers", ()))
        manifests[request.match_info["name"]] = manifests[f"sha256:{sha(data)}"] = request.content_type, data
        return web.Response(status=201)

    async def _file(self, request: web.Request) -> web.StreamResponse:
        self.requests["file"] += 1
        if (refusal := self._refusal(request)) is not None:
            return refusal
        data = self.files.get(request.match_info["address"])
        if data is None:
            return web.Response(status=404)
        if request.headers.get("Range") == "bytes=0-0":
            return web.Response(status=206, body=data[:1])
        self.blobs[sha(data)] = data
        return await self._content(request, sha(data))
