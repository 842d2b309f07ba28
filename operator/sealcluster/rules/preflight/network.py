"""The preflight checks of a host's network: its ports, addresses and routes, its connections to other hosts, and IPVS."""

import ipaddress
from collections.abc import Iterable, Iterator
from itertools import chain, groupby

from sealcluster.api import SealClusterSpec
from sealcluster.api.network import LoadBalancer, ProxyMode
from sealcluster.api.remedies import KUBEADM_KUBELET, POD_SUBNET, SERVICE_SUBNET, Remedy, worded
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.needs import SERVICE_ROUTE
from sealcluster.core.journal_steps import INIT_SCRIPT
from sealcluster.core.network.reach import Endpoint, Link
from sealcluster.core.view import ClusterView
from sealcluster.pki.leaf_certificates import service_address
from sealcluster.rules.kubeadm.kubeadm_inputs import has_addon, proxy_mode
from sealcluster.rules.kubeadm.kubelet_settings import effective_setting
from sealcluster.rules.network.firewall import opening
from sealcluster.rules.network.load_balancer import HAPROXY, balancer
from sealcluster.rules.preflight.built_in import FREE_PORTS, uses_built_in
from sealcluster.rules.preflight.disk import kubelet_settings_of_image
from sealcluster.rules.preflight.former_network import networks_of_leftovers
from sealcluster.rules.preflight.links import is_new
from sealcluster.rules.preflight.overlaps import first_overlap
from sealcluster.rules.preflight.port_numbers import KUBELET_PORT, OPEN_THEM, REACH, describe, join_ports, member_ports
from sealcluster.rules.preflight.report_line import ERROR, WARNING, Check
from sealcluster.rules.preflight.shared_resolver import check_shared_resolver
from sealcluster.rules.registry.registry_tls import image_has_tls

KUBELET_PORTS = (10248, KUBELET_PORT)
PROXY_PORTS = (10249, 10256)
CONTROL_PLANE_PORTS = (2379, 2380, 2381, 10257, 10259)
"""The ports of etcd, the controller manager and the scheduler."""


def checked_ports(spec: SealClusterSpec) -> tuple[int, ...]:
    """Return every port that must be free on some host before it joins."""
    chosen = (int(spec.endpoint.port), int(spec.registry.port), spec.pull_port)
    return tuple(sorted({*KUBELET_PORTS, *PROXY_PORTS, *CONTROL_PLANE_PORTS, *FREE_PORTS, *chosen}))


def _check_free_ports(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the ports that a new host will listen on are free."""
    if not host.is_blank:
        return
    in_use = sorted(_ports_of_roles(view, host) & (facts.listening | facts.holders.keys()))
    named = ", ".join(f"{port} by {facts.holders[port]}" if port in facts.holders else str(port) for port in in_use)
    yield Check(
        host.name,
        "ports",
        ok=not in_use,
        value=" ".join(map(str, in_use)),
        message=f"ports are in use: {named}",
        remedy="stop or restart the processes that use them",
    )


def _ports_of_roles(view: ClusterView, host: HostView) -> set[int]:
    """Return the ports on which the host will listen in its roles, and those that its image wants free."""
    ports = set(KUBELET_PORTS)
    if has_addon(view, "kube-proxy"):
        ports.update(PROXY_PORTS)
    if uses_built_in(view):
        ports.update(FREE_PORTS)
    if host.is_control_plane:
        ports.update(CONTROL_PLANE_PORTS)
    runs_haproxy = not host.is_control_plane and bool(view.desired_images(host)) and balancer(view, host) == HAPROXY
    if host.is_control_plane or runs_haproxy:
        ports.add(int(view.spec.endpoint.port))
    runs_registry = "registry" in host.roles or view.has_registry(host)
    if runs_registry:
        ports.add(int(view.spec.registry.port))
    if runs_registry and image_has_tls(view):
        ports.add(view.spec.pull_port)
    return ports


def _check_node_address(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the host has its node address."""
    yield Check(
        host.name,
        "address",
        ok=host.node_ip in facts.addresses,
        value=host.node_ip,
        message=f"{host.node_ip or host.address} is not an address of the host",
        remedy="set nodeIP to the address that the other hosts use",
    )


def _check_subnets(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the cluster's subnets overlap no route, address or DNS resolver of a new host."""
    if not host.is_blank:
        return
    routes = list(facts.routes)
    if _lacks_default_route(view, facts):  # such a host needs a route for exactly the Services
        service_subnet = view.spec.network.services
        routes = [route for route in routes if route != service_subnet]
    named_elsewhere = networks_of_leftovers(view, host, facts)
    routes_and_addresses = [network for network in (*routes, *sorted(facts.addresses)) if network not in named_elsewhere]
    for field, subnet in view.spec.network.subnets.items():
        clash = first_overlap(routes_and_addresses, subnet)
        kind = "the address" if clash in facts.addresses else "a route to"
        yield Check(
            host.name,
            f"{field.lower()}-routes",
            ok=clash is None,
            value=clash or "",
            message=f"the host has {kind} {clash}, which overlaps spec.network.{field} {subnet}",
            remedy=_overlap_remedy(facts, field, subnet, clash),
        )
        yield _check_resolver(view, host, facts, field, subnet)


def _overlap_remedy(facts: HostFacts, field: str, subnet: str, clash: str | None) -> str | Remedy:
    """Return the remedy for a route or an address in a subnet. Nothing tells a route to a former node's pods from one of the site."""
    remedy = worded("choose another {}", _subnet_field(field))
    if clash is None or facts.traces is None or field != "podSubnet":
        return remedy
    if clash not in facts.traces.indirect_routes or not ipaddress.IPv4Network(clash).subnet_of(ipaddress.IPv4Network(subnet)):
        return remedy
    flush = f"ip route flush root {subnet} scope global"  # the routes to the host's own networks have the scope link
    return worded("{}. If another cluster left the route, reboot the host, or run as root: {}", remedy, flush)


def _subnet_field(field: str) -> str | Remedy:
    """Return how a remedy names this field of spec.network."""
    return {"podSubnet": POD_SUBNET, "serviceSubnet": SERVICE_SUBNET}.get(field, f"spec.network.{field}")


def _check_resolver(view: ClusterView, host: HostView, facts: HostFacts, field: str, subnet: str) -> Check:
    """Check that no DNS resolver of the host is inside the subnet that this field of spec.network names."""
    resolver = first_overlap(facts.nameservers, str(subnet))
    if view.initialized:  # the subnet of a running cluster cannot change, and its other hosts may work
        level = WARNING
        remedy: str | Remedy = "use another resolver on the host"
    else:
        level = ERROR
        remedy = worded("choose another {}, or another resolver", _subnet_field(field))
    return Check(
        host.name,
        f"{field.lower()}-resolver",
        ok=resolver is None,
        value=resolver or "",
        limit=f"outside {subnet}" if resolver else "",
        level=level,
        message=f"the host's DNS resolver {resolver} is inside spec.network.{field} {subnet}, so pods may not reach it",
        remedy=remedy,
    )


def _check_resolver_of_pods(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that CoreDNS can run on a new host. It ends if it has no name server to forward to, or if it would forward to itself."""
    has_own_file = effective_setting(view, host, "resolvConf", kubelet_settings_of_image(view)) is not None
    if not host.is_blank or facts.pod_nameservers is None or has_own_file or not has_addon(view, "coredns"):
        return
    addresses = map(ipaddress.ip_address, facts.pod_nameservers)
    local = next((address for address in addresses if address.is_loopback or address.is_unspecified), None)
    cause = f"names {local}, so CoreDNS would forward to itself" if local else "has no name server, so CoreDNS would not start"
    yield Check(
        host.name,
        "pod-resolver",
        ok=bool(facts.pod_nameservers) and local is None,
        value=" ".join(facts.pod_nameservers),
        level=WARNING if view.initialized else ERROR,  # a running cluster may have a CoreDNS that forwards elsewhere
        message=f"the host's resolv.conf {cause}",
        remedy=worded(
            "name only servers that pods can reach there, or put such a file on every host and set resolvConf to it in {}", KUBEADM_KUBELET
        ),
    )


def _lacks_default_route(view: ClusterView, facts: HostFacts) -> bool:
    """Return True if the host's default routes were observed, and none of them covers the Services."""
    if facts.default_routes is None:
        return False
    return first_overlap(facts.default_routes, view.spec.network.services) is None


def _check_service_route(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the host has a route to the Services.

    Without one, the kernel refuses a connection before kube-proxy's rules see it. In IPVS mode, the host has the
    addresses itself.
    """
    subnet = view.spec.network.services
    if not _lacks_default_route(view, facts) or subnet in facts.routes:
        return
    if proxy_mode(view) == ProxyMode.IPVS or _proxies_use_ipvs(view):
        return
    needed = any(image.labels.get(SERVICE_ROUTE) == "true" for image in view.desired_images(host))
    yield Check(
        host.name,
        "service-route",
        ok=False,
        level=ERROR if needed else WARNING,
        value="none",
        limit=subnet,
        message=f"the host has no route to the Services ({subnet}), "
        "so pods in its network, such as the pod network's, cannot reach the API",
        remedy=f"add a default route, or one for the Services (ip route add {subnet} dev INTERFACE), "
        "also in the host's network configuration",
    )


def _check_control_plane_address(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that spec.endpoint.address is unused, and in a network of this control-plane host.

    Whether another machine answers there is only observed before the cluster exists. Later, the first host to have the
    address finds out.
    """
    address = str(view.spec.endpoint.address or "")
    if not address or not host.is_control_plane:
        return
    # Its network is observed until the host is in the inventory. Its claim may have been interrupted after that.
    if host.claimed or facts.is_in_vip_network is None:
        return
    has_answered = any(found == address for found, _ in facts.answers | facts.refused)
    is_used = address in facts.addresses or has_answered or bool(facts.vip_owner)
    fault = "used by a machine already" if is_used else "in no network of the host"
    yield Check(
        host.name,
        "control-plane-address",
        ok=facts.is_in_vip_network and not is_used,
        value=address,
        message=f"spec.endpoint.address {address} is {fault}",
        remedy="set it to an unused address in a network of all control-plane hosts",
    )


def closed_ports(view: ClusterView, host: HostView) -> dict[str, list[Link]]:
    """Return the connections that failed between a host that wants to join and the serving control-plane hosts.

    Each key names the host that tried to connect, and its value lists the links that failed. The serving
    hosts listen, so they must accept. On the joining host nothing listens yet, so it must refuse. Firewalls that we
    are about to open do not count.
    """
    if host.facts is None or view.joined(host):
        return {}
    servers = [server for server in view.serving_control_plane if server.name in view.cluster.ready_control_plane]
    closed: dict[str, list[Link]] = {}
    for server in servers:
        links = []
        if not opening(view, server):
            ports = join_ports(view.spec, control_plane=host.is_control_plane)
            links += _links_among(host.facts.unanswered, host, server, ports)
        if server.facts is not None and not opening(view, host):
            ports = member_ports(view.spec, control_plane=host.is_control_plane)
            links += _links_among(server.facts.unanswered - server.facts.refused, server, host, ports)
        for link in links:
            closed.setdefault(link.source, []).append(link)
    return closed


def _links_among(failed: frozenset[Endpoint], source: HostView, target: HostView, ports: Iterable[int]) -> list[Link]:
    return [Link(source.name, target.name, target.node_ip, port) for port in ports if (target.node_ip, port) in failed]


def _check_connectivity(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that a host and the running control plane can connect to each other, from its installation until it joins."""
    was_probed = facts.answers or facts.unanswered
    if not was_probed or not view.initialized or view.joined(host) or is_new(view, host):
        return
    closed = closed_ports(view, host)
    links = list(chain.from_iterable(closed.values()))
    pairs = groupby(links, key=lambda link: (link.source, link.target))
    # The image's init script may stop the host's firewall. Until then, ports that only it closes are a warning.
    stays_closed = host.name in closed or host.done(INIT_SCRIPT)
    yield Check(
        host.name,
        REACH,
        ok=not closed,
        value=" ".join(f"{link.address}:{link.port}" for link in links),
        level=ERROR if stays_closed else WARNING,
        message="; ".join(describe(view.spec, list(same)) for _, same in pairs),
        remedy=OPEN_THEM,
    )


def _check_ipvs(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the kernel has IPVS, if the spec asks for it by name or `Auto` has chosen it for kube-proxy.

    A cluster has one proxy mode, so a new host must support it.
    """
    mode = proxy_mode(view)
    proxy_needs_ipvs = mode == ProxyMode.IPVS or (mode == ProxyMode.AUTO and _proxies_use_ipvs(view))
    if proxy_needs_ipvs:
        alternative = "iptables" if view.initialized else "Auto"
        yield _check_ipvs_for("kube-proxy", host, facts, field="spec.network.proxyMode", alternative=alternative)
    if not host.is_control_plane and view.spec.endpoint.load_balancer is LoadBalancer.LVSCARE:
        other_balancer = None if view.initialized else "Auto"
        yield _check_ipvs_for("lvscare", host, facts, field="spec.endpoint.loadBalancer", alternative=other_balancer)


def _check_ipvs_for(program: str, host: HostView, facts: HostFacts, *, field: str, alternative: str | None) -> Check:
    """Return the line for one program that needs IPVS. `alternative` is a value of `field` that works without it."""
    remedy = "install the kernel's module ip_vs"
    if alternative is not None:
        remedy += f", or set {field}: {alternative}"
    return Check(
        host.name,
        f"ipvs-{program}",
        ok=facts.ipvs,
        value="" if facts.ipvs else "no module ip_vs",
        message=f"the kernel has no IPVS, which {program} needs ({field})",
        remedy=remedy,
    )


def _proxies_use_ipvs(view: ClusterView) -> bool:
    """Return True if kube-proxy runs in IPVS mode. Only then do hosts have the address of the Service `kubernetes`."""
    address = service_address(view.spec.network.services)
    return any(h.facts is not None and address in h.facts.addresses for h in view.serving_control_plane)


NETWORK_CHECKS = (
    _check_free_ports,
    _check_node_address,
    _check_subnets,
    _check_resolver_of_pods,
    check_shared_resolver,
    _check_service_route,
    _check_control_plane_address,
    _check_connectivity,
    _check_ipvs,
)
