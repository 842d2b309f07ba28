"""The rootfs image `rough`: combines everything that makes real runtime images hard to install.

One compressed layer with tarballs inside. Every label and variable of the format, and every template syntax. A check
that refuses busy ports. An init script that succeeds only once. An image service in front of containerd, without which
only names with the registry's host resolve. Commands that fail if the env says so. An etcd without etcdutl.
"""

from collections.abc import Iterator
from pathlib import Path

from sealab import containers
from sealab.debian import unpacked, versions
from sealab.gobuild import binaries, binary, origin
from sealab.oci import Blobs, Entry, Image, Layer, Settings, layer, tree, write_registry
from sealab.paths import SOURCE

_RUNTIME = ("containerd", "runc", "docker-registry")
_LIBRARIES = ("libseccomp2", "libnetfilter-conntrack3", "libmnl0", "libnfnetlink0")
_NODE_PROGRAMS = ("kubeadm", "kubelet", "kubectl")
_CRI_PROGRAMS = ("usr/bin/containerd", "usr/bin/containerd-shim-runc-v2", "usr/bin/ctr", "usr/sbin/runc")
_OLD_ETCDCTL = "v3.5.21"


def inputs(version: str) -> list[str]:
    """Returns the image's inputs except its source files."""
    packages = versions(tuple(sorted((*_RUNTIME, *_LIBRARIES))))
    return [*containers.inputs(version), origin("crishim"), origin("etcdctl", _OLD_ETCDCTL), str(sorted(packages.items()))]


def layers(blobs: Blobs, scratch: Path, version: str) -> list[Layer]:
    """Packs everything into one layer."""
    registry = scratch / "registry"
    write_registry(blobs, _registry_content(blobs, version), registry)
    entries = [
        *tree(SOURCE / "images" / "rough", keep_modes=False),
        *tree(registry, "registry", keep_modes=False),
        *_node_programs(version),
        *_cri(blobs),
    ]
    return [layer(blobs, entries, "gzip")]


def settings(version: str) -> Settings:
    """Returns every label and variable of the format."""
    labels = {
        "sealos.io.type": "rootfs",
        "sealos.io.version": "v1beta2",
        "apps.sealos.io/distribution": "kubernetes",
        "version": version,
        "image": "$registryDomain:${registryPort}/sealos/lvscare:v1",
        "vip": "$defaultVIP",
        "check": "check.sh $registryData",
        "init-cri": "init-cri.sh $registryDomain $registryPort",
        "clean-cri": "clean-cri.sh $criData",
        "init": "init.sh",
        "clean": "clean.sh",
        "init-registry": "init-registry.sh $registryData $registryConfig",
        "clean-registry": "clean-registry.sh $registryData $registryConfig",
        "auth": "auth.sh",
    }
    env = {
        "criData": "/var/lib/containerd",
        "registryData": "/var/lib/registry",
        "registryConfig": "/etc/registry",
        "registryDomain": "sealos.hub",
        "registryPort": "5000",
        "registryUsername": "admin",
        "registryPassword": "passw0rd",
        "disableApparmor": "false",
        "defaultVIP": "10.103.97.2",
        "sandboxImage": f"pause:{containers.kubeadm_images(version)['pause']}",
        "SEALOS_SYS_CRI_ENDPOINT": "/var/run/containerd/containerd.sock",
        "SEALOS_SYS_IMAGE_ENDPOINT": "/var/run/image-cri-shim.sock",
        "sharedKernel": "true",
        "cgroupDriver": "systemd",
        "criState": "",
        "roughFail": "",
    }
    commands = ("/bin/sh", "-c", "bash scripts/guest.sh first $(roughFail)", "bash scripts/guest.sh second ${roughFail}")
    return Settings(labels=labels, env=env, cmd=commands)


def _registry_content(blobs: Blobs, version: str) -> Iterator[tuple[str, str, Image]]:
    """Yields (repository, tag, image) of kubeadm's images and of both load balancers."""
    binaries([*_NODE_PROGRAMS, *containers.CONTROL_PLANE, "kube-proxy"], version)  # one `go build` for all of them
    packer = containers.Packer(blobs)
    for repository, tag in containers.kubeadm_images(version).items():
        bare = repository == "etcd" and containers.etcd_version(version).startswith(("v3.5.", "v3.6."))
        yield repository, tag, _etcd(packer, version) if bare else containers.for_kubeadm(packer, repository, version)
    yield from (("etcd", tag, containers.etcd(packer, build)) for tag, build in containers.late_etcd(version).items())
    yield "haproxy", "2.6", containers.haproxy(packer)
    yield from ((item.repository, item.tag, item.image) for item in containers.lvscare(blobs))


def _node_programs(version: str) -> Iterator[Entry]:
    """Yields `bin/`, the programs for every host's /usr/bin."""
    built = {**binaries(_NODE_PROGRAMS, version), "crictl": binary("crictl")}
    built["conntrack"] = unpacked(["conntrack"]) / "usr/sbin/conntrack"
    yield from (Entry(f"bin/{name}", source=path, mode=0o755) for name, path in built.items())


def _libraries() -> Iterator[Entry]:
    """Yields the libraries of Debian's runtime and conntrack that another distribution may lack."""
    for path in sorted((unpacked(_LIBRARIES) / "usr/lib/x86_64-linux-gnu").glob("*.so.*")):
        if not path.is_symlink():
            # The loader looks for a name with the major version only.
            name, _, rest = path.name.partition(".so.")
            yield Entry(f"lib/{name}.so.{rest.split('.')[0]}", source=path)


def _etcd(packer: containers.Packer, version: str) -> Image:
    """Returns etcd with the programs of registry.k8s.io/etcd up to 3.6.4-0: only the etcdctl of 3.5 restores snapshots."""
    programs = binaries(["etcd", "etcdctl"], containers.etcd_version(version))
    programs = {**programs, f"etcdctl-{_OLD_ETCDCTL[1:]}": binary("etcdctl", _OLD_ETCDCTL)}
    entries = [Entry(f"usr/local/bin/{name}", source=path, mode=0o755) for name, path in programs.items()]
    return packer.pack(Settings(env={"PATH": "/usr/local/bin"}), entries)


def _cri(blobs: Blobs) -> list[Entry]:
    """Returns tarballs as in real images. The packer of layers writes them, so they are reproducible."""
    runtime = unpacked(_RUNTIME)
    programs = [Entry(f"usr/bin/{Path(name).name}", source=runtime / name, mode=0o755) for name in _CRI_PROGRAMS]
    return [
        Entry("cri/cri-containerd.tar.gz", source=blobs.path(layer(blobs, programs, "gzip").blob.digest)),
        Entry("cri/libseccomp.tar.gz", source=blobs.path(layer(blobs, _libraries(), "gzip").blob.digest)),
        Entry("cri/registry", source=runtime / "usr/bin/docker-registry", mode=0o755),
        Entry("cri/image-cri-shim", source=binary("crishim"), mode=0o755),
    ]
