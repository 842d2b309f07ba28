"""What MetalLB demands."""

import ipaddress
from collections.abc import Iterator, Mapping

from sealcluster.api.demands.base import Addition, ClusterSettings, Conflict, Demands, Values
from sealcluster.api.field_errors import FieldError
from sealcluster.api.spec import SealClusterSpec

_Address = ipaddress.IPv4Address | ipaddress.IPv6Address


class MetalLB(Demands):
    """It needs unused addresses, for which only one host answers."""

    def required_values(self) -> Mapping[str, str]:
        """Return `addresses`, which can have no default."""
        return {"addresses": "needs a range of unused addresses in the hosts' network, such as [10.0.0.240-10.0.0.250]"}

    def value_errors(self, spec: SealClusterSpec, values: Values, path: str) -> Iterator[FieldError]:
        """Yield an error for each range that is malformed or in use."""
        return _range_errors(spec, values.get("addresses") or [], f"{path}.addresses")

    def networks(self, values: Values) -> Iterator[ipaddress.IPv4Network]:
        """Yield the networks that make up its IPv4 ranges."""
        ranges = values.get("addresses")
        for text in ranges if isinstance(ranges, list | tuple) else ():
            try:
                first, last = _bounds(str(text))
            except ValueError:  # `value_errors` reports it
                continue
            yield from (each for each in ipaddress.summarize_address_range(first, last) if isinstance(each, ipaddress.IPv4Network))

    def conflict(self, values: Values, cluster: ClusterSettings) -> Conflict | None:
        """Refuse IPVS without strict ARP."""
        if cluster.has_strict_arp() or cluster.proxy_mode() != "ipvs":
            return None
        return Conflict(
            "with kube-proxy in IPVS mode, every host would answer for the addresses of metallb",
            "set spec.kubeadm.kubeProxy.ipvs.strictARP to true",
        )

    def kubeadm_settings(self, addition: Addition) -> Values:
        """Turn strict ARP on where kube-proxy may use IPVS."""
        if addition.is_added and addition.may_use_ipvs:
            return {"kubeProxy": {"ipvs": {"strictARP": True}}}
        return {}


def _range_errors(spec: SealClusterSpec, ranges: list[str], path: str) -> Iterator[FieldError]:
    for index, text in enumerate(ranges):
        try:
            first, last = _bounds(text)
        except (ValueError, TypeError):
            yield FieldError(f"{path}[{index}]", "must be a range such as 10.0.0.240-10.0.0.250, or a network such as 10.0.0.240/28")
            continue
        for what, (start, end) in _addresses_in_use(spec):
            if start.version == first.version and int(start) <= int(last) and int(first) <= int(end):
                yield FieldError(f"{path}[{index}]", f"contains {what}: choose unused addresses")
                break


def _bounds(text: str) -> tuple[_Address, _Address]:
    """Return the first and the last address of a range or a network. Raises ValueError."""
    if "/" in text:
        network = ipaddress.ip_network(text)
        return network[0], network[-1]
    first, last = (ipaddress.ip_address(part.strip()) for part in text.split("-"))
    if first.version != last.version or int(first) > int(last):
        raise ValueError(text)
    return first, last


def _addresses_in_use(spec: SealClusterSpec) -> Iterator[tuple[str, tuple[_Address, _Address]]]:
    """Yield a description and the bounds of each address and network that the spec names."""
    single = [(f"the address of host {host.name}", text) for host in spec.hosts for text in (host.address, host.node_ip, host.node_ipv6)]
    single += [("spec.endpoint.address", spec.endpoint.address), ("spec.endpoint.vip", spec.endpoint.vip)]
    for what, text in single:
        try:
            address = ipaddress.ip_address(text or "")
        except ValueError:  # a DNS name, or none
            continue
        yield f"{what} ({address})", (address, address)
    for field, subnet in spec.network.given_subnets.items():
        yield f"addresses of spec.network.{field}", _bounds(subnet)
