"""The operating systems that machines can run, and their firewalls."""

from dataclasses import dataclass


@dataclass(frozen=True)
class System:
    """How a root file system differs from that of hack/lab/rootfs."""

    suite: str
    packages: tuple[str, ...] = ()
    without: tuple[str, ...] = ()
    scripts: tuple[str, ...] = ()
    """Files in hack/lab/rootfs/systems that run after customize.sh."""
    security: str = ""
    """The security module that the kernel of a virtual machine enforces: `apparmor` or `selinux`."""


DEFAULT = "debian-12"

SYSTEMS = {
    "debian-11": System("bullseye", ("firewalld", "ufw"), scripts=("firewalls-off.sh",)),
    DEFAULT: System("bookworm"),
    "debian-12-minimal": System(
        "bookworm",
        without=("conntrack", "curl", "ethtool", "ipset", "iptables", "nftables", "python3-minimal", "socat"),
        scripts=("without-tar.sh",),
    ),
    "debian-13": System("trixie", ("firewalld", "ufw", "network-manager"), scripts=("firewalls-off.sh", "network-manager.sh")),
    "debian-13-apparmor": System("trixie", ("apparmor",), security="apparmor"),
    "debian-13-selinux": System("trixie", ("selinux-policy-default", "policycoreutils", "selinux-utils"), security="selinux"),
    # What Ubuntu 26.04 has: sudo and coreutils in Rust, ufw and systemd-resolved.
    "debian-13-rust": System(
        "trixie",
        ("ufw", "sudo-rs", "rust-coreutils", "systemd-resolved"),
        scripts=("firewalls-off.sh", "rust.sh", "resolved.sh"),
    ),
}

FIREWALLS = {
    "firewalld": "firewall-offline-cmd -q --add-port={port}/tcp && systemctl enable -q --now firewalld && firewall-cmd -q --state",
    "ufw": "ufw allow {port}/tcp && systemctl enable -q --now ufw && ufw --force enable",
}
"""Commands with which an administrator turns each firewall on, with the port of sshd open."""
