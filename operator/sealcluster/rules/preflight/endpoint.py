"""The checks for an address or a name that stands in the wrong field of `spec.endpoint`.

Neither `vip` nor `domain` can change later, so only a new cluster is refused. All hosts are held back, because the first claim fixes both.
"""

from collections.abc import Iterator
from ipaddress import IPv4Address, IPv4Network

from sealcluster.api.network import Endpoint, LoadBalancer
from sealcluster.api.remedies import ENDPOINT_DOMAIN, worded
from sealcluster.api.scalars import is_ipv4, is_ipv4_network, is_same_host
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView
from sealcluster.rules.preflight.report_line import CLUSTER, Check

_DEFAULTS = Endpoint()


def check_endpoint(view: ClusterView, observed: list[tuple[HostView, HostFacts]]) -> Iterator[Check]:
    """Yield a failure for each of the two fields, with the first host that shows it."""
    if not _is_new(view, observed):
        return
    endpoint = view.spec.endpoint
    if endpoint.vip != _DEFAULTS.vip and endpoint.load_balancer is not LoadBalancer.EXTERNAL:
        yield from _check_vip(endpoint.vip, observed)
    if endpoint.domain != _DEFAULTS.domain:
        yield from _check_domain(endpoint.domain, observed)


def _is_new(view: ClusterView, observed: list[tuple[HostView, HostFacts]]) -> bool:
    """Return False for a cluster that has begun, also if it is adopted, built again from a backup, or has lost its records."""
    has_records = bool(view.state.inventory or view.state.made_from)
    return not has_records and not view.spec.adopt and not any(facts.owner for _, facts in observed)


def _check_vip(vip: str, observed: list[tuple[HostView, HostFacts]]) -> Iterator[Check]:
    for host, facts in observed:
        network = _own_network(host, facts)
        if network is not None and IPv4Address(vip) in network:
            yield Check(
                host.name,
                "endpoint-vip",
                ok=False,
                scope=CLUSTER,
                value=vip,
                message=f"spec.endpoint.vip {vip} is in the network of {host.name}, {network}, but it would exist only inside each worker",
                remedy="move it to spec.endpoint.address for a floating VIP, or to spec.endpoint.host if it is your load balancer",
            )
            return


def _own_network(host: HostView, facts: HostFacts) -> IPv4Network | None:
    """Return the smallest network with the host's node address. A larger one is a route to other sites."""
    if not is_ipv4(host.node_ip):
        return None
    networks = (IPv4Network(route) for route in facts.routes if is_ipv4_network(route))
    around = (network for network in networks if IPv4Address(host.node_ip) in network and network.num_addresses > 1)
    return min(around, key=lambda network: network.num_addresses, default=None)


def _check_domain(domain: str, observed: list[tuple[HostView, HostFacts]]) -> Iterator[Check]:
    for host, facts in observed:
        if any(is_same_host(domain, name) for name in (host.name, host.address, facts.hostname.lower())):
            yield Check(
                host.name,
                "endpoint-domain",
                ok=False,
                scope=CLUSTER,
                value=domain,
                message=f"spec.endpoint.domain {domain} is a name of host {host.name}, which the other hosts would no longer reach by it",
                remedy=worded("remove {}. To have this name in the kubeconfig, set spec.endpoint.host to it", ENDPOINT_DOMAIN),
            )
            return
