"""Lists the certificates that a control-plane host needs, from the identities of the node and the cluster. Pure data.

Names, subjects and usages match those of kubeadm in the same minor version, so `kubeadm init`, `join` and `certs renew` accept them. Up to
v1.28 every privileged client was in the group ``system:masters``. Since v1.29 they are in ``kubeadm:cluster-admins``, whose role binding can
be revoked, and only ``super-admin.conf`` is in ``system:masters``.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Literal

from sealcluster.api.conditions import Reason
from sealcluster.api.scalars import MAX_NAME_IN_CERTIFICATE, is_certificate_name
from sealcluster.core.errors import TerminalError
from sealcluster.core.ports import CertificatePolicy, NodeIdentity

Usage = Literal["server", "client"]
CAName = Literal["ca", "etcd", "proxy"]

SERVICE_NAMES = ("kubernetes", "kubernetes.default", "kubernetes.default.svc")
SUPER_ADMIN_MINOR = 29
"""First Kubernetes minor version with super-admin.conf and the group kubeadm:cluster-admins."""

_CN_LIMIT = 64


@dataclass(frozen=True, slots=True)
class LeafSpec:
    """One certificate that a control-plane host needs."""

    name: str
    """Name used by `kubeadm certs generate-csr`: ``apiserver``, ``etcd/server``, ``admin.conf``, …"""
    ca: CAName
    common_name: str
    organizations: tuple[str, ...] = ()
    usages: tuple[Usage, ...] = ("client",)
    dns_names: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    groups_optional: bool = False
    """Sign a request without groups as it is. Some kubeadm versions give this user its rights without a group."""


def expected_certificates(node: NodeIdentity, cluster: CertificatePolicy, minor: int) -> tuple[LeafSpec, ...]:
    """All certificates of this control-plane host, in a fixed order. `node.sans` are kubeadm's certSANs; `minor` is 23 for v1.23."""
    admins = admin_groups(minor)
    etcd_clients = () if minor >= SUPER_ADMIN_MINOR else admins
    dns, addresses = _api_server_names(node, cluster)
    leaves = [
        LeafSpec("apiserver", "ca", "kube-apiserver", (), ("server",), dns, addresses),
        # Patch releases since v1.33.13 and v1.36.1 bind this user to system:kubelet-api-admin and request no group. Only the host's own kubeadm
        # knows whether it creates that binding; without the binding the group is needed.
        LeafSpec("apiserver-kubelet-client", "ca", "kube-apiserver-kubelet-client", admins, groups_optional=minor >= SUPER_ADMIN_MINOR),
        LeafSpec("front-proxy-client", "proxy", "front-proxy-client"),
        _etcd_leaf("etcd/server", node, node.etcd_server_sans),
        _etcd_leaf("etcd/peer", node, node.etcd_peer_sans),
        LeafSpec("etcd/healthcheck-client", "etcd", "kube-etcd-healthcheck-client", etcd_clients),
        LeafSpec("apiserver-etcd-client", "etcd", "kube-apiserver-etcd-client", etcd_clients),
        LeafSpec("admin.conf", "ca", "kubernetes-admin", admins),
        LeafSpec("controller-manager.conf", "ca", "system:kube-controller-manager"),
        LeafSpec("scheduler.conf", "ca", "system:kube-scheduler"),
    ]
    if node.new:
        leaves.append(LeafSpec("kubelet.conf", "ca", f"system:node:{node.name}", ("system:nodes",)))
    if minor >= SUPER_ADMIN_MINOR and node.super_admin:
        leaves.append(LeafSpec("super-admin.conf", "ca", "kubernetes-super-admin", ("system:masters",)))
    return _checked(leaves)


def kubelet_certificates(node: NodeIdentity) -> tuple[LeafSpec, ...]:
    """The client and the serving certificate of a host's kubelet, as the controller manager signs them."""
    name, groups = f"system:node:{node.name}", ("system:nodes",)
    dns, addresses = split_names((node.name, node.address), "the kubelet's names")
    return _checked([LeafSpec("client", "ca", name, groups), LeafSpec("server", "ca", name, groups, ("server",), dns, addresses)])


def _checked(leaves: Sequence[LeafSpec]) -> tuple[LeafSpec, ...]:
    """Raises TerminalError if a common name is too long."""
    for leaf in leaves:
        if len(leaf.common_name) > _CN_LIMIT:
            raise TerminalError(
                f"naming the certificate {leaf.name}: {leaf.common_name!r} is longer than X.509's {_CN_LIMIT} characters",
                reason=Reason.PKI_INVALID,
                remedy=f"give the host a shorter name (at most {MAX_NAME_IN_CERTIFICATE} characters)",
            )
    return tuple(leaves)


def admin_groups(minor: int) -> tuple[str, ...]:
    """The group of privileged clients in this Kubernetes minor version."""
    return ("kubeadm:cluster-admins",) if minor >= SUPER_ADMIN_MINOR else ("system:masters",)


def admin_leaf(minor: int) -> LeafSpec:
    """The identity in `<cluster>-kubeconfig`: the same as in kubeadm's admin.conf of that Kubernetes minor version.

    Since v1.29 its group gets its rights from a role binding that `kubeadm init` creates, so the access can be revoked. For emergencies
    the first control-plane host has super-admin.conf.
    """
    return LeafSpec("admin.conf", "ca", "kubernetes-admin", admin_groups(minor))


def split_names(names: tuple[str, ...], what: str) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Split names into (DNS names, IP addresses), without duplicates and in order. `what` names the list in errors."""
    dns: dict[str, None] = {}
    addresses: dict[str, None] = {}
    for name in names:
        try:
            addresses[str(ipaddress.ip_address(name))] = None
        except ValueError:
            if not is_certificate_name(name):
                raise TerminalError(
                    f"reading {what}: {name!r} is neither an IP address nor a lower-case DNS name", reason=Reason.PKI_INVALID
                ) from None
            dns[name] = None
    return tuple(dns), tuple(addresses)


@lru_cache
def service_address(service_subnet: str) -> str:
    """Address of the Service `kubernetes`: the first one of the service subnet."""
    return str(ipaddress.ip_network(service_subnet)[1])


def _api_server_names(node: NodeIdentity, cluster: CertificatePolicy) -> tuple[tuple[str, ...], tuple[str, ...]]:
    service = list(SERVICE_NAMES)
    if cluster.dns_domain:
        service.append(f"kubernetes.default.svc.{cluster.dns_domain}")
    names = (
        node.name,
        *service,
        cluster.endpoint,
        service_address(cluster.service_subnet),
        node.address,
        *node.sans,
    )
    return split_names(names, "the API server's names")


def _etcd_leaf(name: str, node: NodeIdentity, extra: tuple[str, ...]) -> LeafSpec:
    names = (node.name, "localhost", node.address, "127.0.0.1", "::1", *extra)
    dns, addresses = split_names(names, f"the names of {name}")
    return LeafSpec(name, "etcd", node.name, (), ("server", "client"), dns, addresses)
