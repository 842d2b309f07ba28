"""The commands that a host must have, and the packages that have them. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from sealcluster.core.images import ImageInfo

LABEL = "sealcluster.io/commands"
"""Label of an image: the commands that its scripts need and do not bring, separated by spaces."""

OURS = frozenset(("bash", "tar", "gzip", "sha256sum", "flock", "awk", "sed", "grep", "find", "xargs", "cmp"))
"""Needed whatever the image is."""

_PACKAGES = {
    "awk": ("gawk", "gawk"),
    "cmp": ("diffutils", "diffutils"),
    "conntrack": ("conntrack", "conntrack-tools"),
    "cp": ("coreutils", "coreutils"),
    "find": ("findutils", "findutils"),
    "flock": ("util-linux", "util-linux"),
    "ip": ("iproute2", "iproute"),
    "iptables": ("iptables", "iptables-nft"),
    "losetup": ("mount", "util-linux"),
    "modprobe": ("kmod", "kmod"),
    "mount": ("mount", "util-linux"),
    "nsenter": ("util-linux", "util-linux"),
    "sha256sum": ("coreutils", "coreutils"),
    "xargs": ("findutils", "findutils"),
}
"""Of Debian and of Red Hat, unless both are named like the command."""


def needed_commands(images: Sequence[ImageInfo]) -> frozenset[str]:
    """What our scripts and those of these images need. kubeadm has a check of its own."""
    return OURS.union(*(image.labels.get(LABEL, "").split() for image in images))


def how_to_install(commands: Iterable[str]) -> str:
    """The remedy for a host that lacks these commands."""
    packages = [_PACKAGES.get(command, (command, command)) for command in commands]
    remedy = "install them with the distribution's package manager"
    if not packages:
        return remedy
    debian, red_hat = (" ".join(sorted({pair[column] for pair in packages})) for column in (0, 1))
    return f"{remedy}: apt-get install {debian} (Debian, Ubuntu), or dnf install {red_hat} (Red Hat)"
