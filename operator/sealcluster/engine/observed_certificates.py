"""Compares the certificates that a host has with those that it must have."""

from __future__ import annotations

import logging
from dataclasses import replace

from sealcluster.api.scalars import is_ipv4
from sealcluster.core.errors import SealError, TerminalError
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.observations import Observation
from sealcluster.rules.kubeadm_inputs import certificate_policy, node_identity

log = logging.getLogger("sealcluster.engine")


def _check_kubelet(known: Knowledge, observation: Observation) -> None:
    pem = observation.facts.kubelet_certificate if observation.facts is not None else ""
    observation.kubelet_expiry, observation.kubelet_of_former_authority = None, False
    if not pem or known.pki is None:
        return
    try:
        observation.kubelet_expiry = known.ports.certs.expiry(pem)
        observation.kubelet_of_former_authority = known.ports.certs.is_of_former_authority(known.pki, pem)
    except TerminalError as error:  # the file is the kubelet's own, and its Node shows whether it can use it
        log.debug("reading the certificate of a kubelet: %s", error)


def check_host_certificates(known: Knowledge, name: str, observation: Observation) -> None:
    """Note in the observation which certificates are missing, and when the others are due and expire."""
    _check_kubelet(known, observation)
    spec = known.host_spec(name)
    if spec is None or not spec.is_control_plane or observation.facts is None:
        observation.missing_certificates, observation.expiry, observation.renewals = (), None, {}
        return
    view = known.view({})
    host = view.hosts[name]
    if known.pki is None or not view.version:
        observation.missing_certificates = ("all",)
        return
    found = observation.facts.certificates
    now = known.ports.clock.now() + min(0.0, observation.facts.skew)  # one wrong clock, here or there, makes no certificate expire
    try:
        identity, policy = node_identity(view, host), certificate_policy(view)
        if view.adopted:  # whatever its certificates are is right, unless the spec asks for another name
            present = known.ports.certs.names(found.get("apiserver", ""))
            address = identity.address if identity.address in present else next(filter(is_ipv4, present), identity.address)
            extra = tuple(map(str, view.spec.certificates.extra_sans))
            asked = replace(identity, address=address, sans=extra), replace(policy, endpoint=view.server_name)
            missing = known.ports.certs.missing(known.pki, *asked, found, now)
            observation.missing_certificates = tuple(name for name in missing if name == "apiserver")
        else:
            observation.missing_certificates = known.ports.certs.missing(known.pki, identity, policy, found, now)
        observation.renewals = known.ports.certs.renewals(known.pki, identity, policy, found)
    except SealError:  # unreadable kubeadm documents or invalid names: the phases that use them report this
        observation.missing_certificates, observation.renewals = ("all",), {}
        return
    observation.expiry = min((end for pem in found.values() if (end := _expiry(known, pem)) is not None), default=None)


def _expiry(known: Knowledge, pem: str) -> float | None:
    """None for a text that is no certificate. It then counts as missing and is issued again."""
    try:
        return known.ports.certs.expiry(pem)
    except TerminalError:
        return None
