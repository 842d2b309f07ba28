"""Client certificates for people."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sealcluster.core.errors import invalid_spec
from sealcluster.core.ports import PKI
from sealcluster.pki.bundle import load_pki
from sealcluster.pki.leaf_certificates import LeafSpec
from sealcluster.pki.signing import ClientCertificate, create_client

LONGEST_VALIDITY = timedelta(days=30)
"""Kubernetes cannot revoke a certificate, so none lasts long."""

_MAX_NAME_BYTES = 64
"""X.509's limit for a common name and for an organization."""
_RESERVED_PREFIXES = ("system:", "kubeadm:")
"""Kubernetes and kubeadm give such names rights that the cluster needs itself, or that bypass authorization."""
_RESERVED_USERS = frozenset({"kubernetes-admin", "kubernetes-super-admin", "kube-apiserver", "kube-apiserver-kubelet-client"})
"""The users of kubeadm's own certificates. The last one may run commands in every pod."""


@dataclass(frozen=True, slots=True)
class Person:
    """The identity in a personal certificate. Raises TerminalError for names that a person must not have."""

    user: str
    groups: Sequence[str] = ()

    def __post_init__(self) -> None:
        _check_name("user", self.user, is_reserved=self.user in _RESERVED_USERS)
        for group in self.groups:
            _check_name("group", group, is_reserved=False)


def _check_name(what: str, name: str, *, is_reserved: bool) -> None:
    if not name or name != name.strip() or not name.isprintable():
        cause, remedy = "it is empty, or has an invisible character", "type the name again, without spaces around it"
    elif len(name.encode()) > _MAX_NAME_BYTES:
        cause, remedy = f"it is longer than X.509's {_MAX_NAME_BYTES} bytes", "choose a shorter name"
    elif is_reserved or name.lower().startswith(_RESERVED_PREFIXES):
        cause = "that name is the cluster's own, and its rights could not be taken from a person again"
        remedy = f"choose a {what} of your own, and give it rights with a RoleBinding or a ClusterRoleBinding"
    else:
        return
    raise invalid_spec(f"issuing a certificate for the {what} {name!r}: {cause}", remedy)


def personal_certificate(pki: PKI, person: Person, validity: timedelta, now: datetime) -> ClientCertificate:
    """Create a key and its certificate from the cluster's CA."""
    ca = load_pki({"ca": pki.ca, "etcd": pki.etcd, "proxy": pki.proxy, "sa": pki.sa}).ca
    leaf = LeafSpec(f"the certificate of {person.user}", "ca", person.user, tuple(dict.fromkeys(person.groups)))
    return create_client(leaf, ca, validity, now)
