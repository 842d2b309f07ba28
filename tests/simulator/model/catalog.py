"""Small cluster images for the model, with real packed parts. Their scripts run in the model's shell."""

from __future__ import annotations

import gzip
import hashlib
import io
import tarfile
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import lru_cache

import yaml

from sealcluster.core.add_ons.add_on import ADD_ON
from sealcluster.core.images.builtin import BUILT_FROM, PATCHED, RECIPE, Input, built_from, inputs_of
from sealcluster.core.images.resolved import ImageInfo, Part, RegistryTree
from sealcluster.images.builtin.recipe import load_recipe
from sealcluster.images.manifest import MANIFEST_TYPES
from sealcluster.rules.registry.registry_tls import LABEL
from simulator.model.content_ops import KUBEADM_IMAGES
from simulator.model.registry import container_image, container_layer
from simulator.model.registry_access import HOSTS_SCRIPT

VERSION = "v1.34.4"
TLS_RECIPE = 5
HAPROXY = "docker.io/library/haproxy:3.0"
LVSCARE = "sealos.hub:5000/labring/lvscare:v4.3.7"

SCRIPTS = {
    "scripts/check.sh": "true\n",
    "scripts/init-registry.sh": "model install-registry\n",
    "scripts/clean-registry.sh": "model remove-registry\n",
    "scripts/init-cri.sh": "model install-containerd\n",
    "scripts/clean-cri.sh": "model remove-containerd\n",
    "scripts/init.sh": "model install-kubelet ..\n",
    "scripts/clean.sh": "model remove-kubelet\n",
}
LABELS = {
    "check": "check.sh $registryData",
    "init": "init-cri.sh $registryDomain $registryPort && bash init.sh",
    "clean": "clean.sh && bash clean-cri.sh",
    "init-registry": "init-registry.sh $registryData $registryConfig",
    "clean-registry": "clean-registry.sh $registryData $registryConfig",
}


@lru_cache(maxsize=256)
def pack(files: tuple[tuple[str, bytes], ...]) -> bytes:
    """Pack a part as a reproducible tar.gz."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for path, content in files:
            info = tarfile.TarInfo(path)
            info.size, info.mode = len(content), 0o755
            archive.addfile(info, io.BytesIO(content))
    return gzip.compress(buffer.getvalue(), mtime=0)


@dataclass
class Built:
    """An image and the content of its parts and blobs."""

    info: ImageInfo
    content: dict[str, bytes] = field(default_factory=dict)


def _part(name: str, files: Mapping[str, bytes], content: dict[str, bytes]) -> Part:
    data = pack(tuple(sorted(files.items())))
    digest = hashlib.sha256(data).hexdigest()
    content[digest] = data
    return Part(digest, len(data), name)


def _tree(images: tuple[str, ...], arch: str, content: dict[str, bytes]) -> RegistryTree:
    blobs, links = [], []
    for image in images:
        data = container_image(image, arch)
        digest = hashlib.sha256(data).hexdigest()
        content[digest] = data
        blobs.append(Part(digest, len(data)))
        name, _, tag = image.rpartition(":")
        links.append((f"docker/registry/v2/repositories/{name}/_manifests/tags/{tag}/current/link", f"sha256:{digest}"))
    return RegistryTree(tuple(blobs), tuple(sorted(links)), tuple((blob.digest, MANIFEST_TYPES[0]) for blob in blobs))


def tree_with_revisions(images: tuple[str, ...], arch: str, content: dict[str, bytes]) -> RegistryTree:
    """Return these container images with the links by which they are pulled by digest. Their blobs are added to `content`."""
    tree = _tree(images, arch, content)
    revisions = ((f"{path.partition('/tags/')[0]}/revisions/{target.replace(':', '/')}/link", target) for path, target in tree.links)
    return replace(tree, links=(*tree.links, *revisions))


def with_layers(built: Built) -> Built:
    """The same image with a layer for each container image. Most scenarios do without: each blob is one more effect to crash at."""
    content, tree = dict(built.content), built.info.registry
    for name, tag in tree.tags():
        data = container_layer(f"{name}:{tag}", built.info.arch)
        digest = hashlib.sha256(data).hexdigest()
        content[digest] = data
        link = (f"docker/registry/v2/repositories/{name}/_layers/sha256/{digest}/link", f"sha256:{digest}")
        tree = replace(tree, blobs=(*tree.blobs, Part(digest, len(data))), links=(*tree.links, link))
    return Built(replace(built.info, registry=tree), content)


def rebuilt(built: Built, ref: str, image: str) -> Built:
    """The same image under another reference, with other content under the tag of this container image."""
    data = b"rebuilt " + container_image(image, built.info.arch)
    old, new = (hashlib.sha256(content).hexdigest() for content in (container_image(image, built.info.arch), data))
    tree = built.info.registry
    tree = RegistryTree(
        tuple(Part(new, len(data)) if blob.digest == old else blob for blob in tree.blobs),
        tuple((path, target.replace(old, new)) for path, target in tree.links),
        tuple((digest.replace(old, new), kind) for digest, kind in tree.manifests),
    )
    digest = "sha256:" + hashlib.sha256((built.info.digest + new).encode()).hexdigest()
    return Built(replace(built.info, ref=ref, digest=digest, registry=tree), {**built.content, new: data})


def rootfs(ref: str, arch: str = "amd64", version: str = VERSION, etcd: tuple[str, ...] = ()) -> Built:
    """A Kubernetes rootfs image with everything that the phases need. `etcd`: tags of etcd in it; kubeadm installs the first one."""
    content: dict[str, bytes] = {}
    parts = (
        _part("bin", {f"bin/{b}": " ".join((b, version, arch, *etcd[:1])).encode() for b in ("kubeadm", "kubelet", "kubectl")}, content),
        _part("cri", {"cri/containerd.tar": b"containerd", "cri/registry": b"registry"}, content),
        _part(
            "etc",
            {"etc/registry.yml": b'domain: sealos.hub\nport: "5000"\nusername: admin\npassword: passw0rd\ndata: /var/lib/registry\n'},
            content,
        ),
        _part("scripts", {path: text.encode() for path, text in SCRIPTS.items()}, content),
    )
    images = tuple(f"{name}:{version}" for name in KUBEADM_IMAGES)
    images += ("library/haproxy:3.0", "labring/lvscare:v4.3.7", *(f"etcd:{tag}" for tag in etcd))
    labels = {"sealos.io.type": "rootfs", "version": version, "vip": "$defaultVIP", "image": LVSCARE}
    info = ImageInfo(
        ref=ref,
        name="kubernetes",
        digest="sha256:" + hashlib.sha256("".join(p.digest for p in parts).encode()).hexdigest(),
        arch=arch,
        type="rootfs",
        version=version,
        labels=labels,
        env={
            "registryData": "/var/lib/registry",
            "registryConfig": "/etc/registry",
            "SEALOS_SYS_CRI_ENDPOINT": "/run/containerd/containerd.sock",
        },
        scripts=LABELS,
        parts=parts,
        templates={"etc/model.conf.tmpl": "registry={{ .registryDomain }}:{{ .registryPort }}\npassword={{ .registryPassword }}\n"},
        registry=_tree(images, arch, content),
    )
    return Built(info, content)


def _with_logins(built: Built, *, has_tls: bool) -> Built:
    """The same rootfs image with scripts that give containerd its login, as the recipes with and without TLS do."""
    way = "tls" if has_tls else "plain"
    scripts = {**SCRIPTS, **{path: f"{SCRIPTS[path].strip()} {way}\n" for path in ("scripts/init-registry.sh", "scripts/init-cri.sh")}}
    info, content = built.info, dict(built.content)
    if has_tls:
        scripts[HOSTS_SCRIPT] = "true\n"
        template = load_recipe(TLS_RECIPE).paths["etc/registry.yml.tmpl"].read_text()
        info = replace(info, labels={**info.labels, LABEL: "true"}, templates={"etc/model.conf.tmpl": template})
    part = _part("scripts", {path: text.encode() for path, text in scripts.items()}, content)
    return Built(replace(info, parts=(*info.parts[:-1], part)), content)


def built_in(ref: str, arch: str, recipe: int, haproxy: str) -> Built:
    """The built-in Kubernetes. Its digest depends on the recipe, and on the digest of the one input that upstream publishes again."""
    built = rootfs(ref, arch, ref.partition(":")[2])
    if recipe >= TLS_RECIPE - 1:
        built = _with_logins(built, has_tls=recipe >= TLS_RECIPE)
    listed = built_from([Input("library/haproxy", "3.0", HAPROXY, haproxy)])
    digest = "sha256:" + hashlib.sha256(f"{built.info.digest} {recipe} {haproxy}".encode()).hexdigest()
    labels = {**built.info.labels, RECIPE: str(recipe)}
    return replace(built, info=replace(built.info, digest=digest, labels=labels, small_files={BUILT_FROM: listed.decode()}))


def with_runtimes(built: Built, patches: Mapping[str, str]) -> Built:
    """The built-in Kubernetes with later patches of containerd or runc."""
    if not patches:
        return built
    info, content = built.info, dict(built.content)
    versions = {"containerd": "2.3.7", "runc": "1.5.3", **patches}
    part = _part("runtime", {f"runtime/{name}": version.encode() for name, version in versions.items()}, content)
    listed = built_from([*inputs_of(info), *(Input(name, version, f"{name}/{version}", part.digest) for name, version in versions.items())])
    digest = "sha256:" + hashlib.sha256(f"{info.digest} {part.digest}".encode()).hexdigest()
    labels = {**info.labels, **{PATCHED + name: version for name, version in patches.items()}}
    info = replace(info, digest=digest, labels=labels, parts=(*info.parts, part), small_files={BUILT_FROM: listed.decode()})
    return replace(built, info=info, content=content)


def patch(ref: str, name: str, arch: str = "amd64", *, files: Mapping[str, bytes], scripts: Mapping[str, str] | None = None) -> Built:
    """An image that replaces files of the root file system."""
    content: dict[str, bytes] = {}
    parts = (_part("patch", files, content),)
    digest = "sha256:" + hashlib.sha256((name + parts[0].digest).encode()).hexdigest()
    return Built(ImageInfo(ref=ref, name=name, digest=digest, arch=arch, type="patch", scripts=dict(scripts or {}), parts=parts), content)


def application(ref: str, name: str, arch: str = "amd64", *, script: str = "", labels: Mapping[str, str] | None = None) -> Built:
    """An application image with one script that applies it. The application `cni` provides the cluster's network."""
    content: dict[str, bytes] = {}
    parts = (_part("root", {"install.sh": (script or f"model apply {name}\n").encode()}, content),)
    info = ImageInfo(
        ref=ref,
        name=name,
        digest="sha256:" + hashlib.sha256((name + parts[0].digest).encode()).hexdigest(),
        arch=arch,
        type="application",
        labels=dict(labels or {}),
        commands=("bash install.sh",),
        parts=parts,
        registry=_tree((f"{name}/{name}:v1",), arch, content),
    )
    return Built(info, content)


def add_on(ref: str, name: str, files: Mapping[str, str], arch: str = "amd64", *, labels: Mapping[str, str] | None = None) -> Built:
    """An add-on with these files, by path. Like a real image, it has a part for each folder."""
    content: dict[str, bytes] = {}
    folders: dict[str, dict[str, bytes]] = {}
    for path, text in sorted(files.items()):
        folders.setdefault(path.partition("/")[0] if "/" in path else "root", {})[path] = text.encode()
    parts = tuple(_part(folder, packed, content) for folder, packed in folders.items())
    templates = {path: text for path, text in files.items() if path.startswith("manifests/") and path.endswith(".tmpl")}
    info = ImageInfo(
        ref=ref,
        name=name,
        digest="sha256:" + hashlib.sha256("".join((ref, *content)).encode()).hexdigest(),
        arch=arch,
        type="application",
        labels={ADD_ON: "true", **(labels or {})},
        parts=parts,
        templates=templates,
        small_files={path: text for path, text in files.items() if path not in templates},
        registry=_tree((f"{name}/{name}:v1",), arch, content),
    )
    return Built(info, content)


@lru_cache
def policy_agent(ref: str, arch: str) -> Built:
    """The built-in kube-network-policies, with the manifest, the values and the labels of its recipe."""
    files = {path: file.read_text() for path, file in load_recipe(ref=ref).paths.items()}
    labels = yaml.safe_load(files["image.yaml"])["labels"]
    name = ref.partition(":")[0]
    built = add_on(ref, name, {path: files[path] for path in ("manifests/agent.yaml.tmpl", "values.yaml")}, arch, labels=labels)
    return replace(built, info=replace(built.info, env={"agentImage": f"registry.example/{name}/{name}:v1"}))
