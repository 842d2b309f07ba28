"""Chooses the control plane's virtual address. The default lies in 10.96.0.0/12, kubeadm's default for Services."""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping
from typing import Any

from sealcluster.api import Endpoint
from sealcluster.api.scalars import is_ipv4_network

DEFAULT_VIP = Endpoint().vip
_CANDIDATES = (DEFAULT_VIP, "10.203.97.2", "172.29.97.2", "192.168.197.2")


def usable_vip(vip: str, network: Mapping[str, Any], notes: list[str]) -> str:
    """Return `vip`, or another address if it is the default and lies in one of the networks of spec.network."""
    texts = (str(network.get(name)) for name in ("podSubnet", "serviceSubnet"))
    subnets = [ipaddress.IPv4Network(text) for text in texts if is_ipv4_network(text)]
    free = [each for each in _CANDIDATES if not any(ipaddress.IPv4Address(each) in subnet for subnet in subnets)]
    if vip != DEFAULT_VIP or not free or vip in free:
        return vip
    notes.append(
        f"the internal VIP of the control plane is {free[0]}, because {vip} lies in a network of the cluster: "
        "if your network uses that address, set another one as the variable defaultVIP"
    )
    return free[0]
