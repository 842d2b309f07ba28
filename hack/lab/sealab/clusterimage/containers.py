"""Container images inside the cluster images: all of kubeadm's images and a few others, built from the lab's binaries.

An image with a static program has one layer and no base image. Names and tags are those that kubeadm requires, without
the registry's host. The program inside is the version that the lab builds, even if the tag names another one.
"""

import subprocess
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from sealab import conda
from sealab.debian import installed, libc, versions, with_libraries
from sealab.errors import LabError
from sealab.gobuild import binaries, binary
from sealab.oci import Blobs, Entry, Image, Layer, Settings, image, layer, tree
from sealab.paths import SOURCE
from sealab.versions import minor

COMPRESSION = "zstd"
"""Compression of container images' layers. Measured CPU time and transfer size when containerd pulls kubeadm's images:
zstd 3.0 s and 137 MB, uncompressed 2.9 s and 490 MB, gzip 4.9 s."""

_ETCD = {37: "v3.7.0", 34: "v3.6.5", 0: "v3.5.21"}
"""First minor version of Kubernetes whose kubeadm asks for a series of etcd -> the lab's build of that series."""

_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

_PROXY_PACKAGES = ("iptables", "nftables", "conntrack", "ipset", "kmod")
_BALANCER_PACKAGES = ("ipvsadm", "kmod")
_PROXY_PROGRAMS = ("xtables-nft-multi", "xtables-legacy-multi", "nft", "conntrack", "ipset")
_PROXY_LINKS = ("iptables", "iptables-save", "iptables-restore", "ip6tables", "ip6tables-save", "ip6tables-restore")


@dataclass(frozen=True)
class Container:
    """An image in a registry."""

    repository: str
    tag: str
    image: Image

    @property
    def name(self) -> str:
        """`repository:tag`, without the registry's host."""
        return f"{self.repository}:{self.tag}"


def kubernetes(blobs: Blobs, version: str) -> list[Container]:
    """Returns all images that this version of kubeadm requires, under the same names."""
    kubeadm = binary("kubeadm", version)
    shown = subprocess.run(
        [kubeadm, "config", "images", "list", "--kubernetes-version", version], check=True, capture_output=True, text=True
    ).stdout
    found = []
    for line in shown.split():
        repository, tag = line.split("/", 1)[1].rsplit(":", 1)
        make = _MAKERS.get(repository)
        if make is None:
            raise LabError(f"building kubeadm's images: {version} requires {repository}, and the lab has no recipe for it")
        found.append(Container(repository, tag, make(blobs, version)))
    return found


def haproxy(blobs: Blobs) -> list[Container]:
    """Returns Debian's haproxy for the workers' load balancer, tagged with its version and its series (`2.6`)."""
    root = installed(["haproxy"])
    version = versions(("haproxy",))["haproxy"].split("-")[0]
    settings = Settings(env={"PATH": _PATH}, cmd=("haproxy", "-f", "/usr/local/etc/haproxy/haproxy.cfg"))
    packed = _image(blobs, with_libraries(root, ["usr/sbin/haproxy"]), settings)
    return [Container("haproxy", tag, packed) for tag in (version, version.rsplit(".", 1)[0])]


def lvscare(blobs: Blobs) -> list[Container]:
    """Returns a replacement for lvscare: the same arguments, and real IPVS through Debian's ipvsadm."""
    root = installed(_BALANCER_PACKAGES)
    programs = list(with_libraries(root, ["sbin/ipvsadm", "bin/kmod"]))
    entries = [*programs, Entry("usr/sbin/modprobe", link="../bin/kmod"), Entry("usr/bin/lvscare", source=binary("lvscare"), mode=0o755)]
    settings = Settings(env={"PATH": _PATH}, entrypoint=("/usr/bin/lvscare",))
    return [Container("sealos/lvscare", "v1", _image(blobs, entries, settings))]


def lab_cni(blobs: Blobs) -> list[Container]:
    """Returns the lab's pod network: agent and CNI plugins."""
    built = binaries(["lab-cni", "bridge", "loopback", "host-local", "portmap"])
    agent = built.pop("lab-cni")
    entries = [Entry("lab-cni", source=agent, mode=0o755)]
    entries += [Entry(f"plugins/{name}", source=path, mode=0o755) for name, path in built.items()]
    return [Container("lab-cni", "v1", _image(blobs, entries, Settings(entrypoint=("/lab-cni",))))]


def hello(blobs: Blobs) -> list[Container]:
    """Returns a web server that answers with its pod's name."""
    entries = [Entry("hello", source=binary("hello"), mode=0o755)]
    return [Container("hello", "v1", _image(blobs, entries, Settings(entrypoint=("/hello",))))]


def pause_version(version: str) -> str:
    """Returns `pause:X` as this version of kubeadm names it."""
    shown = subprocess.run(
        [binary("kubeadm", version), "config", "images", "list", "--kubernetes-version", version],
        check=True,
        capture_output=True,
        text=True,
    ).stdout
    return next(name.split("/", 1)[1] for name in shown.split() if "/pause:" in name)


def _component(name: str) -> Callable[[Blobs, str], Image]:
    def make(blobs: Blobs, version: str) -> Image:
        program = Entry(f"usr/local/bin/{name}", source=binary(name, version), mode=0o755)
        layers = [*_libc(blobs, version), layer(blobs, [program], COMPRESSION)]
        return image(blobs, layers, Settings(env={"PATH": _PATH}, entrypoint=(f"/usr/local/bin/{name}",)))

    return make


def _libc(blobs: Blobs, version: str) -> list[Layer]:
    """Returns the layer that conda-forge's programs need. The lab's own builds are static."""
    return [layer(blobs, libc(), COMPRESSION)] if conda.offers(["kube-apiserver"], version) else []


def _kube_proxy(blobs: Blobs, version: str) -> Image:
    root = installed(_PROXY_PACKAGES)
    base = layer(blobs, _proxy_base(root), COMPRESSION)
    program = layer(blobs, [Entry("usr/local/bin/kube-proxy", source=binary("kube-proxy", version), mode=0o755)], COMPRESSION)
    return image(blobs, [*_libc(blobs, version), base, program], Settings(env={"PATH": _PATH}))


def _proxy_base(root: Path) -> Iterator[Entry]:
    plugins = "usr/lib/x86_64-linux-gnu/xtables"
    loaded = [f"{plugins}/{path.name}" for path in sorted((root / plugins).glob("*.so"))]
    yield from with_libraries(root, [*(f"usr/sbin/{name}" for name in _PROXY_PROGRAMS), "bin/kmod", *loaded])
    yield from tree(root / plugins, plugins)
    yield from (Entry(f"usr/sbin/{name}", link="xtables-nft-multi") for name in _PROXY_LINKS)
    yield Entry("usr/sbin/modprobe", link="../bin/kmod")
    yield Entry("run", mode=0o755)  # iptables keeps its lock there


def etcd_version(version: str) -> str:
    """Returns the version of etcd for this version of Kubernetes."""
    return next(etcd for first, etcd in _ETCD.items() if minor(version) >= first)


def _etcd(blobs: Blobs, version: str) -> Image:
    built = binaries(["etcd", "etcdctl", "etcdutl"], etcd_version(version))
    entries = [Entry(f"usr/local/bin/{name}", source=path, mode=0o755) for name, path in built.items()]
    return _image(blobs, entries, Settings(env={"PATH": _PATH}))


def _coredns(blobs: Blobs, _version: str) -> Image:
    return _image(blobs, [Entry("coredns", source=binary("coredns"), mode=0o755)], Settings(entrypoint=("/coredns",)))


def _pause(blobs: Blobs, _version: str) -> Image:
    source = SOURCE / "images" / "pause" / "pause.c"
    target = blobs.root / ".pause"
    command = ["gcc", "-static", "-Os", "-s", "-Wl,--build-id=none", "-o", target, source.name]
    done = subprocess.run(command, check=False, capture_output=True, text=True, cwd=source.parent)
    if done.returncode != 0:
        raise LabError(f"building pause: gcc: {done.stderr.strip()}")
    program = target.read_bytes()
    target.unlink()
    return _image(blobs, [Entry("pause", content=program, mode=0o755)], Settings(entrypoint=("/pause",), user="65535:65535"))


def _image(blobs: Blobs, entries: Iterable[Entry], settings: Settings) -> Image:
    return image(blobs, [layer(blobs, entries, COMPRESSION)], settings)


_MAKERS: dict[str, Callable[[Blobs, str], Image]] = {
    "kube-apiserver": _component("kube-apiserver"),
    "kube-controller-manager": _component("kube-controller-manager"),
    "kube-scheduler": _component("kube-scheduler"),
    "kube-proxy": _kube_proxy,
    "etcd": _etcd,
    "coredns/coredns": _coredns,
    "pause": _pause,
}
