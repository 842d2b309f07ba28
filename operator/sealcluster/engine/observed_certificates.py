"""Compares the certificates that a host has with those that it must have."""

from __future__ import annotations

import logging
from dataclasses import replace
from typing import TYPE_CHECKING

from sealcluster.core.errors import SealError, TerminalError
from sealcluster.engine.observations import Observation
from sealcluster.rules.kubeadm_inputs import certificate_policy, node_identity

if TYPE_CHECKING:
    from sealcluster.engine.observer import Observer

log = logging.getLogger("sealcluster.engine")


def _check_kubelet(observer: Observer, observation: Observation) -> None:
    pem = observation.facts.kubelet_certificate if observation.facts is not None else ""
    observation.kubelet_expiry, observation.kubelet_of_former_authority = None, False
    if not pem or observer.pki is None:
        return
    try:
        observation.kubelet_expiry = observer.ports.certs.expiry(pem)
        observation.kubelet_of_former_authority = observer.ports.certs.is_of_former_authority(observer.pki, pem)
    except TerminalError as error:  # the file is the kubelet's own, and its Node shows whether it can use it
        log.debug("reading the certificate of a kubelet: %s", error)


def judge_certificates(observer: Observer, name: str, observation: Observation) -> None:
    """Note in the observation which certificates are missing, and when the others are due and expire."""
    _check_kubelet(observer, observation)
    spec = observer.host_spec(name)
    if spec is None or not spec.is_control_plane or observation.facts is None:
        observation.missing_certificates, observation.expiry, observation.renewals = (), None, {}
        return
    view = observer.view({})
    host = view.hosts[name]
    if observer.pki is None or not view.version:
        observation.missing_certificates = ("all",)
        return
    found = observation.facts.certificates
    now = observer.ports.clock.now() + min(0.0, observation.facts.skew)  # one wrong clock, here or there, makes no certificate expire
    try:
        identity, policy = node_identity(view, host), certificate_policy(view)
        if view.adopted:  # whatever its certificates are is right, unless the spec asks for another name
            asked = replace(identity, sans=tuple(map(str, view.spec.certificates.extra_sans))), replace(policy, endpoint=view.server_name)
            missing = observer.ports.certs.missing(observer.pki, *asked, found, now)
            observation.missing_certificates = tuple(name for name in missing if name == "apiserver")
        else:
            observation.missing_certificates = observer.ports.certs.missing(observer.pki, identity, policy, found, now)
        observation.renewals = observer.ports.certs.renewals(observer.pki, identity, policy, found)
    except SealError:  # unreadable kubeadm documents or invalid names: the phases that use them report this
        observation.missing_certificates, observation.renewals = ("all",), {}
        return
    observation.expiry = min((end for pem in found.values() if (end := _expiry(observer, pem)) is not None), default=None)


def _expiry(observer: Observer, pem: str) -> float | None:
    """None for a text that is no certificate. It then counts as missing and is issued again."""
    try:
        return observer.ports.certs.expiry(pem)
    except TerminalError:
        return None
