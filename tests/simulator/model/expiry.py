"""Certificates begin and end. Nobody talks to a server whose certificate is not valid, and a kubelet renews only a valid one."""

from __future__ import annotations

import math
from collections.abc import Iterable
from functools import lru_cache

from simulator.model import certificate_texts
from simulator.model.machine import KUBELET_CERTIFICATE, PKI, Machine

API_SERVER_CERTIFICATE = f"{PKI}/apiserver.crt"
ETCD_CERTIFICATE = f"{PKI}/etcd/server.crt"
BACKDATE = 300.0
"""Seconds for which a certificate is valid before the time that it names as its beginning."""
ROTATION = 0.8
"""Part of its validity after which a kubelet asks for the next client certificate."""


@lru_cache(maxsize=1024)
def _life(pem: str) -> tuple[float, float]:
    try:
        content = certificate_texts.read(pem)
    except ValueError:  # no certificate of the model, so its end is not what is wrong with it
        return 0.0, math.inf
    return content.get("begins", 0.0), content.get("expires", math.inf)


def ends(machine: Machine, path: str) -> float:
    """When the certificate in this file expires."""
    return _life(machine.files.text(path))[1]


def beginning(pem: str) -> float:
    """When this certificate begins to be valid."""
    return _life(pem)[0] - BACKDATE


def is_valid(machine: Machine, path: str, now: float) -> bool:
    """True during the life of the certificate in this file. A machine whose clock is ahead accepts it earlier."""
    return beginning(machine.files.text(path)) <= now + max(0.0, machine.skew) and now < ends(machine, path)


def rotate_kubelet_certificate(machine: Machine, machines: Iterable[Machine], now: float) -> None:
    """Catch up with the renewals that the kubelet has made by itself since the last call. Years may have passed."""
    pem = machine.files.text(KUBELET_CERTIFICATE)
    begins, expires = _life(pem)
    validity = expires - begins
    if now < begins + ROTATION * validity:
        return
    servers = [m for m in machines if m.powered and m.files.exists(API_SERVER_CERTIFICATE)]
    last_chance = min(now, max((ends(m, API_SERVER_CERTIFICATE) for m in servers), default=0.0))
    renewed = begins
    while (asks := max(renewed + ROTATION * validity, machine.units.since("kubelet"))) <= min(last_chance, renewed + validity):
        renewed = asks
    if renewed != begins and not machine.files.full:
        content = certificate_texts.read(pem) | {"begins": renewed, "expires": renewed + validity}
        signer = certificate_texts.identity(servers[-1].files.text(f"{PKI}/ca.crt"))
        if signer != content["issuer"]:
            content |= {"issuer": signer, "link": ""}
        machine.files.write(KUBELET_CERTIFICATE, certificate_texts.write("CERTIFICATE", **content).encode(), 0o600)
