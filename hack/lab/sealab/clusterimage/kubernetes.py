"""The rootfs image `kubernetes`: container runtime, registry, Kubernetes' programs, all of kubeadm's images, scripts.

It has one uncompressed layer per kind of content. On two cores, decompression takes longer than the transfer saves, and
the largest files (the registry's blobs) are already compressed.
"""

from collections.abc import Iterator
from pathlib import Path

from sealab.clusterimage import containers
from sealab.debian import unpacked, versions
from sealab.gobuild import binaries, binary, origin
from sealab.oci import Blobs, Entry, Image, Layer, Settings, layer, tree, write_registry
from sealab.paths import SOURCE
from sealab.versions import minor

RUNTIME = ("containerd", "runc", "docker-registry")
_LIBRARIES = ("libseccomp2", "libnetfilter-conntrack3", "libmnl0", "libnfnetlink0")
_CONNTRACK = ("conntrack",)
_PACKAGES = (*RUNTIME, *_LIBRARIES, *_CONNTRACK, "haproxy", "iptables", "nftables", "ipset", "kmod", "ipvsadm")

_CRI_PROGRAMS = ("usr/bin/containerd", "usr/bin/containerd-shim-runc-v2", "usr/bin/ctr", "usr/sbin/runc")
_CONTAINERD_2_MINOR = 36

_NODE_PROGRAMS = ("kubeadm", "kubelet", "kubectl")
_KUBERNETES = (*_NODE_PROGRAMS, "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy")


def inputs(version: str) -> list[str]:
    """Returns the image's inputs except its source files: build keys and package versions."""
    built = [origin("kubelet", version), origin("etcd", containers.etcd_version(version))]
    built += [origin(name) for name in ("coredns", "crictl", *(["containerd"] if _containerd_2(version) else []))]
    return [version, *built, str(sorted(versions(tuple(sorted(_PACKAGES))).items()))]


def layers(blobs: Blobs, scratch: Path, version: str) -> list[Layer]:
    """Packs the image's layers. Uses `scratch` for the registry's tree."""
    registry = scratch / "registry"
    write_registry(blobs, registry_content(blobs, version), registry)
    source = SOURCE / "images" / "kubernetes"
    return [
        layer(blobs, [*_cri(version), Entry("opt", mode=0o755)], "none"),
        layer(blobs, node_programs(version), "none"),
        layer(blobs, tree(source, keep_modes=False), "none"),
        layer(blobs, tree(registry, "registry", keep_modes=False), "none"),
    ]


def settings(version: str) -> Settings:
    """Returns the same labels and environment as sealos' runtime images with containerd."""
    return Settings(labels=labels(version), env=environment(version))


def labels(version: str) -> dict[str, str]:
    """Returns the labels for installers: type, version and the scripts to call."""
    return {
        "sealos.io.type": "rootfs",
        "sealos.io.version": "v1beta1",
        "sealos.io.distribution": "kubernetes",
        "version": version,
        "image": "sealos.hub:5000/sealos/lvscare:v1",
        "vip": "$defaultVIP",
        "check": "check.sh $registryData",
        "init": "init-cri.sh $registryDomain $registryPort && bash init.sh",
        "clean": "clean.sh && bash clean-cri.sh $criData",
        "init-registry": "init-registry.sh $registryData $registryConfig",
        "clean-registry": "clean-registry.sh $registryData $registryConfig",
    }


def environment(version: str) -> dict[str, str]:
    """Returns defaults that a cluster's env can override."""
    return {
        "criData": "/var/lib/containerd",
        "registryData": "/var/lib/registry",
        "registryConfig": "/etc/registry",
        "registryDomain": "sealos.hub",
        "registryPort": "5000",
        "registryUsername": "admin",
        "registryPassword": "passw0rd",
        "disableApparmor": "false",
        "SEALOS_SYS_CRI_ENDPOINT": "/run/containerd/containerd.sock",
        "SEALOS_SYS_IMAGE_ENDPOINT": "/run/containerd/containerd.sock",
        "defaultVIP": "10.103.97.2",
        "sandboxImage": containers.pause_version(version),
        # The lab's machines share one kernel. SEALAB=0 in a cluster's env adapts the image to machines with their own.
        "SEALAB": "1",
    }


def registry_content(blobs: Blobs, version: str) -> list[tuple[str, str, Image]]:
    """Returns the images in the cluster image's registry as (repository, tag, image)."""
    binaries(_KUBERNETES, version)  # one `go build` for all of them
    images = [*containers.kubernetes(blobs, version), *containers.haproxy(blobs), *containers.lvscare(blobs)]
    return [(item.repository, item.tag, item.image) for item in images]


def node_programs(version: str) -> Iterator[Entry]:
    """Yields `bin/`, the programs for every host's /usr/bin."""
    built = {**binaries(_NODE_PROGRAMS, version), "crictl": binary("crictl")}
    yield from (Entry(f"bin/{name}", source=path, mode=0o755) for name, path in built.items())
    yield Entry("bin/conntrack", source=unpacked(_CONNTRACK) / "usr/sbin/conntrack", mode=0o755)


def libraries() -> Iterator[Entry]:
    """Yields `cri/lib/`, the libraries of Debian's runtime and conntrack that another distribution may lack."""
    for path in sorted((unpacked(_LIBRARIES) / "usr/lib/x86_64-linux-gnu").glob("*.so.*")):
        if not path.is_symlink():
            # The loader looks for a name with the major version only.
            name, _, rest = path.name.partition(".so.")
            yield Entry(f"cri/lib/{name}.so.{rest.split('.')[0]}", source=path)


def _containerd_2(version: str) -> bool:
    """Debian's containerd is 1.6. Kubernetes v1.36 and later want 2.x."""
    return minor(version) >= _CONTAINERD_2_MINOR


def _cri(version: str) -> Iterator[Entry]:
    runtime = unpacked(RUNTIME)
    programs = {Path(program).name: runtime / program for program in _CRI_PROGRAMS}
    if _containerd_2(version):
        programs |= binaries(["containerd", "containerd-shim-runc-v2", "ctr"])
    for name, program in programs.items():
        yield Entry(f"cri/bin/{name}", source=program, mode=0o755)
    yield Entry("cri/registry", source=runtime / "usr/bin/docker-registry", mode=0o755)
    yield from libraries()
