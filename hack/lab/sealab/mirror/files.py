"""Release files under upstream's addresses. Archives and checksum files follow each project's release scripts.

Nothing here is derived from SealCluster's recipes: a wrong address in a recipe must fail in the lab too.
"""

import hashlib
import re
from collections.abc import Iterable, Mapping
from pathlib import Path

from sealab.containers import CNI_PLUGINS, CONTROL_PLANE, kubeadm_images
from sealab.debian import containerd_17, foreign
from sealab.gobuild import binaries, binary, module_folder
from sealab.oci import Blobs, Entry, layer
from sealab.oci.images import link_or_copy
from sealab.versions import COMPILED, HELM_4, minor

_CONTAINERD = ("2.3.7", "2.3.8", "2.3.9")
_CONTAINERD_17 = ("1.7.32", "1.7.34", "1.7.36")
_RUNC = ("1.5.3", "1.5.4")
_REGISTRY = ("3.1.2", "3.1.3")
_CRICTL = tuple(f"1.{number}.0" for number in range(23, 38))
"""The lab has one build of each. It is served under all these versions."""
_CNI = "1.9.1"
_CONTAINERD_PROGRAMS = ("containerd", "containerd-shim-runc-v2", "ctr")

_BARE, _LINE, _NAMED = "{digest}", "{digest}\n", "{digest}  {name}\n"
"""Forms of checksum files."""

_SIGNED = """\
-----BEGIN PGP SIGNED MESSAGE-----
Hash: SHA256

{lines}-----BEGIN PGP SIGNATURE-----

bm8gc2lnbmF0dXJlIGluIHRoZSBsYWI=
-----END PGP SIGNATURE-----
"""

_CONSTANTS = "cmd/kubeadm/app/constants/constants.go"


def write_kubernetes(folder: Path, version: str, arch: str) -> None:
    """Writes Kubernetes' programs, the markers of the newest release, and kubeadm's list of images."""
    names = ["kubeadm", "kubelet", "kubectl"]
    built = binaries([*names, "kube-proxy", *(() if arch else CONTROL_PLANE)], version, arch)  # one `go build`
    release = folder / "files/dl.k8s.io/release"
    for name in names:
        _publish(built[name], release / version / "bin/linux" / (arch or "amd64") / name, ".sha256", _BARE)
    for marker in ("stable.txt", "stable-1.txt", f"stable-1.{minor(version)}.txt"):
        (release / marker).write_text(version)
    constants = folder / "files/raw.githubusercontent.com/kubernetes/kubernetes" / version / _CONSTANTS
    constants.parent.mkdir(parents=True, exist_ok=True)
    constants.write_text(_constants(version))


def write_runtime(folder: Path, arch: str, *, earlier_recipes: bool = True) -> None:
    """Writes containerd, runc, crictl, the CNI plugins, the registry and Helm. Only `earlier_recipes` take Helm 3."""
    cpu = arch or "amd64"
    node = binaries(["crictl", "registry", "coredns", "flanneld", "install-conf"], arch=arch)  # one `go build`

    def github(repository: str, version: str) -> Path:
        return folder / "files/github.com" / repository / "releases/download" / f"v{version}"

    _write_containerd(folder, binaries(_CONTAINERD_PROGRAMS, arch=arch), _CONTAINERD, cpu)

    archive = _archive(folder, {"crictl": node["crictl"]})
    for version in _CRICTL:
        name = f"crictl-v{version}-linux-{cpu}.tar.gz"
        _publish(archive, github("kubernetes-sigs/cri-tools", version) / name, ".sha256", _LINE)

    plugins = binaries(CNI_PLUGINS, arch=arch)
    archive = _archive(folder, {f"./{name}": path for name, path in plugins.items()}, documents="./")
    name = f"cni-plugins-linux-{cpu}-v{_CNI}.tgz"
    _publish(archive, github("containernetworking/plugins", _CNI) / name, ".sha256", _NAMED)

    archive = _archive(folder, {"registry": node["registry"]}, documents="")
    for version in _REGISTRY:
        name = f"registry_{version}_linux_{cpu}.tar.gz"
        _publish(archive, github("distribution/distribution", version) / name, ".sha256", _LINE)

    # Only workers have another architecture. They never run Helm, so one build is enough for them.
    helms = {"4.3.2": binary("helm", arch=arch) if arch else binary("helm", HELM_4)}
    if earlier_recipes:
        helms["3.22.1"] = binary("helm", arch=arch)
    for version, helm in helms.items():
        archive = _archive(folder, {f"linux-{cpu}/helm": helm}, documents=f"linux-{cpu}/")
        _publish(archive, folder / f"files/get.helm.sh/helm-v{version}-linux-{cpu}.tar.gz", ".sha256sum", _NAMED)

    # A static runc for another architecture would need its C libraries too, so that one is Debian's.
    runc = foreign(["runc"], arch) / "usr/sbin/runc" if arch else binary("runc")
    for version in _RUNC:
        release = github("opencontainers/runc", version)
        link_or_copy(runc, release / f"runc.{cpu}")
        (release / "runc.sha256sum").write_text(_SIGNED.format(lines="".join(_runc_checksums(release, version))))


def write_containerd_17(folder: Path, cpu: str) -> None:
    """Writes containerd 1.7, which old versions of Kubernetes get."""
    _write_containerd(folder, {name: containerd_17(cpu) / name for name in _CONTAINERD_PROGRAMS}, _CONTAINERD_17, cpu)


def _write_containerd(folder: Path, programs: Mapping[str, Path], versions: Iterable[str], cpu: str) -> None:
    archive = _archive(folder, {f"bin/{name}": path for name, path in programs.items()})
    for version in versions:
        release = folder / f"files/github.com/containerd/containerd/releases/download/v{version}"
        _publish(archive, release / f"containerd-static-{version}-linux-{cpu}.tar.gz", ".sha256sum", _NAMED)


def _runc_checksums(release: Path, version: str) -> Iterable[str]:
    """One file covers the whole release. Files that the lab lacks get a checksum of their name."""
    for name in ("libseccomp-2.6.0.tar.gz", "runc.386", "runc.amd64", "runc.arm64", "runc.s390x", f"runc-{version}.tar.xz"):
        file = release / name
        digest = _sha256(file) if file.exists() else hashlib.sha256(name.encode()).hexdigest()
        yield _NAMED.format(digest=digest, name=name)


def _archive(folder: Path, programs: Mapping[str, Path], documents: str | None = None) -> Path:
    """Returns a tar.gz with programs by path, and with LICENSE and README.md after the prefix `documents`."""
    entries = [Entry(path, source=source, mode=0o755) for path, source in programs.items()]
    if documents is not None:
        entries += [Entry(documents + name, content=b"See the project.\n") for name in ("LICENSE", "README.md")]
    blobs = Blobs(folder / "archives")
    return blobs.path(layer(blobs, entries, "gzip").blob.digest)


def _publish(source: Path, target: Path, ending: str, form: str) -> None:
    link_or_copy(source, target)
    target.with_name(target.name + ending).write_text(form.format(digest=_sha256(target), name=target.name))


def _sha256(file: Path) -> str:
    with file.open("rb") as content:
        return hashlib.file_digest(content, "sha256").hexdigest()


def _constants(version: str) -> str:
    """Returns kubeadm's source file. Without a pinned module of the version: the next one's, with this one's tags."""
    pinned = min((one for one in COMPILED if minor(one) >= minor(version)), key=minor)
    text = (module_folder(f"kubernetes-1.{minor(pinned)}", "k8s.io/kubernetes") / _CONSTANTS).read_text()
    if pinned == version:
        return text
    tags = kubeadm_images(version)
    for before, repository in (
        ("CoreDNSVersion =", "coredns/coredns"),
        ("PauseVersion =", "pause"),
        ("DefaultEtcdVersion =", "etcd"),
        ("[0-9]+:", "etcd"),
    ):
        text = re.sub(rf'(\t{before}) "v?[0-9][^"]*"', rf'\1 "{tags[repository]}"', text)
    return text
