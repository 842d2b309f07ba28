"""Helpers for clusters with add-ons."""

from collections.abc import Iterable, Mapping
from typing import Any

from labkit.cluster import Cluster
from sealab.machines import Machine

STANDARD = {
    "kube-network-policies": "kube-network-policies:v1.1.1",
    "local-path": "local-path:v0.0.37",
    "metrics-server": "metrics-server:v0.8.1",
}
ALL = {**STANDARD, "metallb": "metallb:v0.16.2", "traefik": "traefik:v3.7.13"}
"""References of the built-in add-ons, by name."""


def states(status: Mapping[str, Any]) -> dict[str, str]:
    """Returns the state of each add-on in a SealCluster's status."""
    return {add_on["name"]: add_on["state"] for add_on in status.get("addOns", ())}


def apply(cluster: Cluster, manifests: str) -> None:
    """Runs `kubectl apply`."""
    cluster.kubectl("apply", "-f", "-", stdin=manifests)


def pretend_queue(machines: Iterable[Machine]) -> None:
    """Lets containers pass the preflight of kube-network-policies, although their kernel may lack nftables' queue.

    Its agent then runs there and enforces nothing. Only a virtual machine shows what it does.
    """
    listed = "printf 'kernel/%s.ko\\n' nft_queue nfnetlink_queue >> /lib/modules/$(uname -r)/modules.builtin"
    for machine in machines:
        machine.exec(f"modprobe -n nft_queue || {{ {listed} && depmod && modprobe -n nft_queue; }}")
