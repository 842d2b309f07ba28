"""Compares the certificates that a host has with those that it must have."""

from __future__ import annotations

import logging
from dataclasses import replace

from sealcluster.api.scalars import is_ipv4
from sealcluster.core.errors import SealError, TerminalError
from sealcluster.core.ports import NodeIdentity
from sealcluster.core.view import ClusterView
from sealcluster.engine.hosts.observations import Observation
from sealcluster.engine.knowledge import Knowledge
from sealcluster.rules.keys.certificates import KUBELET_CLIENT
from sealcluster.rules.kubeadm.kubeadm_inputs import certificate_policy, node_identity

log = logging.getLogger("sealcluster.engine")


def _check_kubelet(known: Knowledge, observation: Observation) -> None:
    """Note in the observation when the kubelet's certificate expires, and whether another CA has signed it."""
    observation.kubelet_expiry = None
    observation.kubelet_of_other_authority = False
    pem = observation.facts.kubelet_certificate if observation.facts is not None else None
    if not pem or known.pki is None:
        return
    try:
        observation.kubelet_expiry = known.ports.certs.expiry(pem)
        observation.kubelet_of_other_authority = known.ports.certs.is_of_other_authority(known.pki, pem)
    except TerminalError as error:  # the file is the kubelet's own, and its Node shows whether it can use it
        log.debug("reading the certificate of a kubelet: %s", error)


def _premature(known: Knowledge, observation: Observation) -> tuple[str, ...]:
    """Return the names of the host's certificates that were signed by a clock that was ahead, and have not begun.

    The later of the two clocks counts, so that one wrong clock, here or there, makes no certificate invalid.
    """
    facts, pki = observation.facts, known.pki
    if facts is None or pki is None:
        return ()
    now = known.ports.clock.now() + max(0.0, facts.skew)
    found = {**facts.certificates, KUBELET_CLIENT: facts.kubelet_certificate}
    return tuple(name for name, pem in found.items() if pem and known.ports.certs.is_premature(pki, pem, now))


def check_certificates(known: Knowledge) -> None:
    """Compare the observed certificates of all hosts with the policy again."""
    for name, observation in known.observations.items():
        check_host_certificates(known, name, observation)


def check_host_certificates(known: Knowledge, name: str, observation: Observation) -> None:
    """Note in the observation which certificates are missing, and when the others are due and expire."""
    _check_kubelet(known, observation)
    observation.premature_certificates = _premature(known, observation)
    spec = known.host_spec(name)
    if spec is None or not spec.is_control_plane or observation.facts is None:
        observation.missing_certificates = ()
        observation.expiry = None
        observation.renewals = {}
        return
    view = known.view({})
    host = view.hosts[name]
    if known.pki is None or not view.version:
        observation.missing_certificates = ("all",)
        return
    certs = known.ports.certs
    found = observation.facts.certificates
    begun = {name: pem for name, pem in found.items() if name not in observation.premature_certificates}
    # The earlier of the two clocks counts, so that one wrong clock, here or there, makes no certificate expire.
    now = known.ports.clock.now() + min(0.0, observation.facts.skew)
    try:
        identity = node_identity(view, host)
        policy = certificate_policy(view)
        if view.adopted:  # its certificates are right as they are, unless the spec asks for another name
            required = _adopted_identity(view, identity, certs.names(found.get("apiserver", "")))
            missing = certs.missing(known.pki, required, replace(policy, endpoint=view.server_name), begun, now)
            observation.missing_certificates = tuple(name for name in missing if name == "apiserver")
        else:
            observation.missing_certificates = certs.missing(known.pki, identity, policy, begun, now)
        observation.renewals = certs.renewals(known.pki, identity, policy, found)
    except SealError:  # unreadable kubeadm documents or invalid names: the phases that use them report this
        observation.missing_certificates = ("all",)
        observation.renewals = {}
        return
    finally:
        view.release()
    expiries = (_expiry(known, pem) for pem in found.values())
    observation.expiry = min((expiry for expiry in expiries if expiry is not None), default=None)


def _adopted_identity(view: ClusterView, identity: NodeIdentity, present: tuple[str, ...]) -> NodeIdentity:
    """Return the names that the certificate of an adopted API server must have: the spec's extra ones.

    `present` are the names that it has. Any IPv4 address among them will do in place of the host's node address.
    """
    address = identity.address
    if address not in present:
        address = next(filter(is_ipv4, present), address)
    return replace(identity, address=address, sans=view.spec.own_api_names)


def _expiry(known: Knowledge, pem: str) -> float | None:
    """Return when a certificate expires, or None if the text is no certificate.

    It then counts as missing and is issued again.
    """
    try:
        return known.ports.certs.expiry(pem)
    except TerminalError:
        return None
