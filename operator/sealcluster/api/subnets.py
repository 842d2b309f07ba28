"""Decides which IPv4 networks a spec means if it names none: the recorded ones, or else the defaults for a new cluster.

The CRD has no default for these fields, because an API server would write it into the object of an existing cluster.
"""

from collections.abc import Iterator, Mapping
from ipaddress import IPv4Network

from sealcluster.api.built_in import add_on_name
from sealcluster.api.demands import demands_of
from sealcluster.api.field_errors import FieldError
from sealcluster.api.network import DEFAULT_SUBNETS, SEALOS_SUBNETS, Network
from sealcluster.api.scalars import is_ipv4, is_ipv4_network
from sealcluster.api.spec import SealClusterSpec
from sealcluster.api.validation.spec import validate

SUBNET_FLAGS = {"podSubnet": "cluster-cidr", "serviceSubnet": "service-cluster-ip-range"}
"""The flags with which the controller manager gets the networks."""


def with_subnets(spec: SealClusterSpec, made: Mapping[str, str]) -> SealClusterSpec:
    """Returns the spec with both IPv4 networks. `made` has the recorded values by path, as `made_from` returns them."""
    given = spec.network.given_subnets
    absent = {name: made.get(f"spec.network.{name}") or _default(spec, name) for name in DEFAULT_SUBNETS if name not in given}
    if not absent:
        return spec
    return spec.model_copy(update={"network": Network.model_validate(spec.network.dump() | absent)})


def without_default_subnets(spec: SealClusterSpec) -> SealClusterSpec:
    """Returns the spec without the networks that `with_subnets` may have chosen for a new cluster."""
    kept = {name: value for name, value in spec.network.dump().items() if value not in DEFAULT_SUBNETS.get(name, ())}
    return spec.model_copy(update={"network": Network.model_validate(kept)})


def subnet_errors(spec: SealClusterSpec, made: Mapping[str, str]) -> list[FieldError]:
    """Returns the errors that a valid spec has with the networks that `with_subnets` adds, such as a new host inside one of them."""
    complete = with_subnets(spec, made)
    return [] if complete is spec else validate(complete)


def _default(spec: SealClusterSpec, name: str) -> str:
    """Returns the first default of a field that overlaps nothing else in the spec. If all do, validation names the overlap."""
    if spec.adopt:  # the cluster exists, and the adoption is refused if it has other networks than those of sealos
        return SEALOS_SUBNETS[name]
    if named := _in_flags(spec).get(name):  # a flag overrides what kubeadm derives from the field
        return named
    used = list(_networks_in_use(spec))
    free = (subnet for subnet in DEFAULT_SUBNETS[name] if not any(map(IPv4Network(subnet).overlaps, used)))
    return next(free, DEFAULT_SUBNETS[name][0])


def _in_flags(spec: SealClusterSpec) -> dict[str, str]:
    """Returns the IPv4 networks that flags in spec.kubeadm name, by the names of their fields."""
    flags = spec.kubeadm.controller_manager_flags | spec.kubeadm.api_server_flags
    found = {name: flags.get(flag, "") for name, flag in SUBNET_FLAGS.items()}
    return {name: subnet for name, subnet in found.items() if is_ipv4_network(subnet)}


def _networks_in_use(spec: SealClusterSpec) -> Iterator[IPv4Network]:
    """Yields the IPv4 networks and addresses that the spec names."""
    endpoint = spec.endpoint
    addresses = [endpoint.vip, endpoint.address, endpoint.host, *(text for host in spec.hosts for text in (host.address, host.node_ip))]
    yield from (IPv4Network(address) for address in addresses if address and is_ipv4(address))
    yield from (
        IPv4Network(subnet) for subnet in (spec.network.pod_subnet, spec.network.service_subnet, *_in_flags(spec).values()) if subnet
    )
    for entry in spec.images:
        if (name := add_on_name(entry.ref)) and not entry.is_removed:
            yield from demands_of(name).networks(entry.values or {})
