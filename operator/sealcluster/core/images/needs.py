"""What images declare that they need of a host, and the packages that are installed for it."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import lru_cache

from sealcluster.core.images.resolved import ImageInfo

COMMANDS = "sealcluster.io/commands"
MODULES = "sealcluster.io/kernel-modules"
CONTROLLERS = "sealcluster.io/cgroup-controllers"
PATHS = "sealcluster.io/writable-paths"
"""Labels of an image. Each has words that are separated by spaces."""
SERVICE_ROUTE = "sealcluster.io/service-route"
"""Label of an image: ``true`` if it connects to Services from the host's own network."""

NAME = re.compile(r"[A-Za-z0-9]([-A-Za-z0-9_.+]{0,126}[A-Za-z0-9_+])?")
"""A command, module, controller or package. It can be neither an option nor a pattern, and apt removes a package whose name ends with a dash."""
_PATH = re.compile(r"(/[-A-Za-z0-9_.@+]{1,100}){1,20}")
_FORMS = {COMMANDS: NAME, MODULES: NAME, CONTROLLERS: NAME, PATHS: _PATH}


@dataclass(frozen=True, slots=True)
class Needs:
    """What a host is asked for by name."""

    commands: frozenset[str] = frozenset()
    modules: frozenset[str] = frozenset()
    paths: frozenset[str] = frozenset()
    """Directories that must be writable, or possible to create."""

    def __bool__(self) -> bool:
        return bool(self.commands or self.modules or self.paths)

    def __or__(self, other: Needs) -> Needs:
        return Needs(self.commands | other.commands, self.modules | other.modules, self.paths | other.paths)

    def __sub__(self, other: Needs) -> Needs:
        return Needs(self.commands - other.commands, self.modules - other.modules, self.paths - other.paths)


OUR_PATHS = frozenset(("/etc/kubernetes", "/etc/systemd/system", "/var/lib/kubelet", "/var/lib/sealcluster", "/var/lib/sealos"))
"""SealCluster and kubeadm write there, whatever the image is."""

POD_DATA = {
    "/var/lib/kubelet": "pods cannot run binaries from an emptyDir, as those of CloudNativePG and KubeVirt do",
    "/var/lib/containerd": "no container starts with the snapshotter native",
}
"""The directories with the files of pods, and what follows if one is mounted with noexec."""

USUAL_COMMANDS = (
    "awk bash base64 chmod cmp conntrack cp cut df find flock grep gzip head ip iptables kill ln losetup mkdir mkfifo modprobe mount"
    " mv nproc nsenter readlink rm sed setsid sha256sum sleep sync systemctl systemd-run tail tar tr umount uname xargs"
)
"""Commands that our scripts and kubeadm's preflight checks need on every host."""

USUAL = Needs(
    commands=frozenset(USUAL_COMMANDS.split()),
    modules=frozenset(("br_netfilter", "nf_conntrack", "overlay", "veth", "vxlan", "xt_comment", "xt_conntrack")),
    paths=OUR_PATHS | {"/opt/cni/bin", "/usr/bin"},
)
"""Every new host is asked for these, also before the images are known. They cover the built-in images, which saves a second observation."""

POLICY_AGENT_MODULES = frozenset(("nf_conntrack_netlink", "nfnetlink_queue", "nft_ct", "nft_queue"))
"""What kube-network-policies needs: its rules in nftables queue each new connection, and its verdict labels the entry in conntrack.

On a kernel without them, its pod can be Ready and enforce nothing. So hosts are asked as soon as the spec names it.
"""


@dataclass(frozen=True, slots=True)
class Installation:
    """Packages to install on a host, and what the host must have afterwards."""

    manager: str
    """``apt-get``, ``dnf`` or ``zypper``."""
    packages: tuple[str, ...]
    provides: Needs
    cluster_id: str = ""
    """The cluster that has claimed the host for its host scripts. Empty: the host must have no owner."""


def declared(images: Iterable[ImageInfo], label: str) -> frozenset[str]:
    """Return the well-formed words of this label in all of these images."""
    return frozenset().union(*(_words(label, image.labels[label]) for image in images if label in image.labels))


def needs_of(images: tuple[ImageInfo, ...]) -> Needs:
    """Return what these images declare."""
    return Needs(declared(images, COMMANDS), declared(images, MODULES), declared(images, PATHS))


def malformed(image: ImageInfo) -> list[tuple[str, str]]:
    """Return label and word of each declaration that `declared` leaves out."""
    texts = {label: image.labels[label] for label in _FORMS if label in image.labels}
    return [(label, word) for label, text in texts.items() for word in text.split() if word not in _words(label, text)]


@lru_cache(64)
def _words(label: str, text: str) -> frozenset[str]:
    return frozenset(word for word in text.split() if _FORMS[label].fullmatch(word))
