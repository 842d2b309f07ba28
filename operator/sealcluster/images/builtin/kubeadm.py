"""Finds the container images that a release of kubeadm uses, from its source text, so that no program for Linux has to run here."""

from __future__ import annotations

import re
from dataclasses import dataclass

from sealcluster.images.errors import UnsupportedImage

REGISTRY = "registry.k8s.io"
_COMPONENTS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy")
_TAG = r'"(\w[\w.-]{0,127})"'
_ETCD_TABLE = re.compile(r"\bSupportedEtcdVersion\s*=\s*map\[uint8\]string\s*\{([^}]*)\}")
_ETCD_ROW = re.compile(rf"^\s*([0-9]{{1,3}}):\s*{_TAG}", re.MULTILINE | re.ASCII)


@dataclass(frozen=True, slots=True)
class KubeadmImages:
    """What `kubeadm config images list` prints."""

    references: tuple[str, ...]
    sandbox: str
    """The pause image, without its registry."""


def constants_address(release: str) -> str:
    """Return the address (``HOST/PATH``) of the source file that names the versions."""
    return f"raw.githubusercontent.com/kubernetes/kubernetes/v{release}/cmd/kubeadm/app/constants/constants.go"


def kubeadm_images(release: str, constants: str) -> KubeadmImages:
    """Return the images of a release (`1.34.3`), given the text of its `constants.go`."""
    sandbox = f"pause:{_constant('PauseVersion', constants, release)}"
    names = [
        *(f"{component}:v{release}" for component in _COMPONENTS),
        f"coredns/coredns:{_constant('CoreDNSVersion', constants, release)}",
        sandbox,
        f"etcd:{_etcd(release, constants)}",
    ]
    return KubeadmImages(tuple(f"{REGISTRY}/{name}" for name in names), sandbox)


def _etcd(release: str, constants: str) -> str:
    """As kubeadm: the row of the minor version, else the nearest end of the table, else the default."""
    table = _ETCD_TABLE.search(constants)
    rows = {int(minor): tag for minor, tag in _ETCD_ROW.findall(table[1] if table else "")}
    minor = int(release.split(".")[1])
    nearest = max(min(rows, default=0), min(minor, max(rows, default=0)))
    return rows.get(nearest) or _constant("DefaultEtcdVersion", constants, release)


def _constant(name: str, constants: str, release: str) -> str:
    found = re.search(rf"^\s*(?:const\s+)?{name}\s*=\s*{_TAG}", constants, re.MULTILINE | re.ASCII)
    if found is None:
        raise UnsupportedImage(
            f"finding the container images of Kubernetes v{release}: {constants_address(release)} does not define {name}",
            remedy="check that a mirror delivers this file unchanged; if upstream has moved the definition, run a newer SealCluster",
        )
    return found[1]
