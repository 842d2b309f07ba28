"""The lab's cluster images for arm64 workers, built on first use and offered under the references of the normal images.

They lack what only control-plane and registry hosts need. The first build takes half an hour on two cores, most of it for the kubelet.
"""

import hashlib
import json
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from sealab.clusterimage import ClusterImage, application, build, containers, kubernetes
from sealab.command import progress, run
from sealab.gobuild import binaries, binary, build_key, recipe_of
from sealab.machines.rootfs import SUITE, mirror_options
from sealab.oci import Blobs, Descriptor, Entry, Image, Layer, Settings, image, layer, tree, write_layout, write_registry
from sealab.oci.images import INDEX
from sealab.paths import CACHE, SOURCE, locked
from sealab.registry import Registry
from sealab.requirements import install
from sealab.versions import KUBERNETES
from sealimage.build import for_architecture

ARCH = "arm64"
VERSION = KUBERNETES

_RUNTIME = ("containerd", "runc", "conntrack")
_NETWORK = ("iptables", "nftables", "conntrack", "ipset", "kmod", "ipvsadm")
_LIBRARIES = ("libseccomp", "libnetfilter_conntrack", "libmnl", "libnfnetlink")
_PROGRAMS = ("usr/bin/containerd", "usr/bin/containerd-shim-runc-v2", "usr/bin/ctr", "usr/sbin/runc")
_ENV = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}


def add_arm64(registry: Registry, reference: str) -> None:
    """Makes the reference of a normal image, such as `hello:v1`, an index of this image and the one for arm64."""
    name, _, version = reference.partition(":")
    images = {"amd64": build(name, version), ARCH: arm64_image(reference)}
    for each in images.values():
        registry.add(each)
    listed = [_descriptor(each) | {"platform": {"architecture": arch, "os": "linux"}} for arch, each in images.items()]
    with tempfile.TemporaryDirectory() as folder:
        blobs = Blobs(Path(folder))
        index = blobs.add(json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": listed}).encode(), INDEX)
        write_registry(blobs, [(name, version, Image(index, ()))], registry.root)


def _descriptor(made: ClusterImage) -> dict[str, object]:
    blobs = Blobs(made.layout / "blobs" / "sha256")
    return Descriptor(blobs.read_json(made.digest)["mediaType"], made.digest, blobs.path(made.digest).stat().st_size).as_dict()


def arm64_image(reference: str) -> ClusterImage:
    """Returns an image from the lab's cache. Its folder's name contains a hash of its inputs, except for the versions of Debian's packages."""
    name, _, version = reference.partition(":")
    recipes, layers, settings = _IMAGES[name]
    digest = hashlib.sha256("\n".join(build_key(recipe_of([command])) for command in recipes).encode() + Path(__file__).read_bytes())
    for path in sorted((SOURCE / "images" / name).rglob("*")):
        digest.update(path.read_bytes() if path.is_file() else b"")
    folder = CACHE / "images" / f"{ARCH}-{name}-{version}-{digest.hexdigest()[:16]}"
    with locked(folder.parent / f"{folder.name}.lock"):
        if not folder.exists():
            progress(f"building image {reference} for {ARCH}")
            with tempfile.TemporaryDirectory(dir=folder.parent, prefix=".new-") as scratch:
                blobs = Blobs(Path(scratch) / "blobs")
                made = for_architecture(blobs, image(blobs, layers(blobs, Path(scratch)), settings()), ARCH)
                write_layout(blobs, {reference: made}, Path(scratch) / "result")
                (Path(scratch) / "result").rename(folder)
    made_digest = json.loads((folder / "index.json").read_text())["manifests"][0]["digest"]
    return ClusterImage(reference, made_digest, folder, folder)


def _kubernetes(blobs: Blobs, scratch: Path) -> list[Layer]:
    programs = binaries(["kubeadm", "kubelet", "kube-proxy"], VERSION, ARCH)
    runtime, network = _packages(_RUNTIME), _packages(_NETWORK)
    base = layer(blobs, _network_tools(network), "none")
    proxy = layer(blobs, [Entry("usr/local/bin/kube-proxy", source=programs["kube-proxy"], mode=0o755)], "none")
    balancer = layer(blobs, [Entry("usr/bin/lvscare", source=binary("lvscare", arch=ARCH), mode=0o755)], "none")
    pause, _, pause_version = containers.pause_version(VERSION).partition(":")
    images = [
        ("kube-proxy", VERSION, _container(blobs, [base, proxy], Settings(env=_ENV))),
        (pause, pause_version, _container(blobs, [_pause(blobs, scratch)], Settings(entrypoint=("/pause",), user="65535:65535"))),
        ("sealos/lvscare", "v1", _container(blobs, [base, balancer], Settings(env=_ENV, entrypoint=("/usr/bin/lvscare",)))),
    ]
    scripts = SOURCE / "images" / "kubernetes"
    check = (scripts / "scripts/check.sh").read_text().replace("x86_64", "aarch64")
    entries = [
        *(Entry(f"cri/bin/{Path(path).name}", source=runtime / path, mode=0o755) for path in _PROGRAMS),
        *_libraries(runtime),
        *(Entry(f"bin/{name}", source=programs[name], mode=0o755) for name in ("kubeadm", "kubelet")),
        Entry("bin/crictl", source=binary("crictl", arch=ARCH), mode=0o755),
        Entry("bin/conntrack", source=runtime / "usr/sbin/conntrack", mode=0o755),
        Entry("opt", mode=0o755),
        *tree(scripts, keep_modes=False),
        Entry("scripts/check.sh", content=check.encode(), mode=0o755),
    ]
    return [layer(blobs, entries, "none"), _registry(blobs, scratch, images)]


def _lab_cni(blobs: Blobs, scratch: Path) -> list[Layer]:
    plugins = binaries(["lab-cni", "bridge", "loopback", "host-local", "portmap"], arch=ARCH)
    entries = [Entry("lab-cni", source=plugins.pop("lab-cni"), mode=0o755)]
    entries += [Entry(f"plugins/{name}", source=path, mode=0o755) for name, path in plugins.items()]
    return _application(blobs, scratch, "lab-cni", entries, "/lab-cni")


def _hello(blobs: Blobs, scratch: Path) -> list[Layer]:
    return _application(blobs, scratch, "hello", [Entry("hello", source=binary("hello", arch=ARCH), mode=0o755)], "/hello")


def _application(blobs: Blobs, scratch: Path, name: str, entries: Iterable[Entry], command: str) -> list[Layer]:
    packed = _container(blobs, [layer(blobs, entries, "none")], Settings(entrypoint=(command,)))
    manifests = layer(blobs, tree(SOURCE / "images" / name, keep_modes=False), "none")
    return [manifests, _registry(blobs, scratch, [(name, "v1", packed)])]


def _container(blobs: Blobs, layers: list[Layer], settings: Settings) -> Image:
    return for_architecture(blobs, image(blobs, layers, settings), ARCH)


def _registry(blobs: Blobs, scratch: Path, images: list[tuple[str, str, Image]]) -> Layer:
    write_registry(blobs, images, scratch / "registry")
    return layer(blobs, tree(scratch / "registry", "registry", keep_modes=False), "none")


def _packages(packages: tuple[str, ...]) -> Path:
    """Returns a folder with the files of Debian's packages for arm64 and their dependencies. No program for arm64 runs."""
    folder = CACHE / "debs" / f"{ARCH}-{'-'.join(packages)}"
    with locked(folder.parent / f"{folder.name}.lock"):
        if not folder.exists():
            with tempfile.TemporaryDirectory(dir=folder.parent, prefix=".new-") as scratch:
                options = [f"--architectures={ARCH}", "--variant=extract", f"--include={','.join(packages)}"]
                run("unshare", "--mount", "mmdebstrap", *options, SUITE, f"{scratch}/root", *mirror_options(), timeout=900)
                (Path(scratch) / "root").rename(folder)
    return folder


def _network_tools(root: Path) -> Iterator[Entry]:
    for folder in ("bin", "sbin", "lib", "usr/bin", "usr/sbin", "usr/lib"):
        yield from tree(root / folder, folder)
    for name in ("iptables", "iptables-save", "iptables-restore", "ip6tables", "ip6tables-save", "ip6tables-restore"):
        yield Entry(f"usr/sbin/{name}", link="xtables-nft-multi")
    yield Entry("run", mode=0o755)  # iptables keeps its lock there


def _libraries(root: Path) -> Iterator[Entry]:
    for path in sorted((root / "usr/lib/aarch64-linux-gnu").glob("*.so.*")):
        name, _, rest = path.name.partition(".so.")
        if name in _LIBRARIES and not path.is_symlink():
            yield Entry(f"cri/lib/{name}.so.{rest.split('.')[0]}", source=path)


def _pause(blobs: Blobs, scratch: Path) -> Layer:
    if shutil.which("aarch64-linux-gnu-gcc") is None:
        install(["gcc-aarch64-linux-gnu", "libc6-dev-arm64-cross"], progress)
    source = SOURCE / "images" / "pause" / "pause.c"
    subprocess.run(["aarch64-linux-gnu-gcc", "-static", "-Os", "-s", "-o", scratch / "pause", source], check=True)
    return layer(blobs, [Entry("pause", source=scratch / "pause", mode=0o755)], "none")


_IMAGES: dict[str, tuple[tuple[str, ...], Callable[[Blobs, Path], list[Layer]], Callable[[], Settings]]] = {
    "kubernetes": (("kubelet", "crictl", "lvscare"), _kubernetes, lambda: kubernetes.settings(VERSION)),
    "lab-cni": (("lab-cni",), _lab_cni, application.lab_cni_settings),
    "hello": (("hello",), _hello, application.hello_settings),
}
"""Name -> a command of each Go module in it, its layers and its settings."""
