"""The preflight checks, which every host must pass before anything on it is changed.

A host that fails is left out; the others go on. A check is a pure function of one host, or of all, and yields lines of
the report. All checks run on every host, so that a person sees everything at once. To add a check, write the function
and add it to `_HOST_CHECKS`.
"""

from __future__ import annotations

import ipaddress
import statistics
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from itertools import chain

from sealcluster.api import SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.api.network import LoadBalancer, ProxyMode
from sealcluster.api.scalars import MAX_NAME_IN_CERTIFICATE
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_SCRIPT
from sealcluster.core.needs import SERVICE_ROUTE
from sealcluster.core.observed_cluster import MAX_SKEW
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.inputs import kubernetes_minor
from sealcluster.rules.firewall import opening
from sealcluster.rules.preflight.commands import how_to_install, needed_commands
from sealcluster.rules.preflight.disk import MIN_FREE_MIB, check_disks, kubelet_settings_of_image
from sealcluster.rules.preflight.needs import LATER_NEEDS
from sealcluster.rules.preflight.report_line import CLUSTER, ERROR, HOST, WARNING, Check
from sealcluster.rules.preflight.system import SYSTEM_CHECKS

__all__ = ["CLUSTER", "ERROR", "HOST", "MIN_FREE_MIB", "WARNING", "Check"]

KUBELET_PORT = 10250
CONTROL_PLANE_PORTS = (2379, 2380, KUBELET_PORT, 10257, 10259)
"""The ports that a control-plane host needs besides spec.endpoint.port."""
WORKER_PORTS = (KUBELET_PORT,)
MIN_CPUS = {True: 2, False: 1}
"""The CPUs that a control-plane host (True) and a worker (False) need."""
MIN_MEMORY_MIB = {True: 1700, False: 900}
"""The memory that a control-plane host (True) and a worker (False) need."""
MAX_BEHIND_SIGNER = 300.0 - MAX_SKEW
"""The seconds by which the median of the hosts' clocks may be behind the clock that signs their certificates.

Certificates are valid from five minutes before their signing.
"""
SIGNER = "the computer that runs SealCluster"
ETCD_PORTS = (2379, 2380)
CGROUP_V2_SINCE = 35
"""Kubernetes minor from which kubelet refuses cgroup v1, unless its configuration has ``failCgroupV1: false``."""


def preflight(view: ClusterView) -> tuple[Check, ...]:
    """Run all checks on every desired host that is reachable, and return the lines of the report."""
    observed = [(host, host.facts) for host in view.desired if host.facts is not None]
    results = list(_check_across_hosts(view, observed))
    for host, facts in observed:
        for check in _HOST_CHECKS:
            results.extend(check(view, host, facts))
    return tuple(results)


def checks_of(view: ClusterView, host: HostView) -> list[Check]:
    """Return the results for one host, without the checks that compare hosts."""
    if host.facts is None:
        return []
    results: list[Check] = []
    for check in _HOST_CHECKS:
        results.extend(check(view, host, host.facts))
    return results


def checked_ports(spec: SealClusterSpec) -> tuple[int, ...]:
    """Return every port that must be free on some host before it joins."""
    return tuple(sorted({*CONTROL_PLANE_PORTS, *WORKER_PORTS, int(spec.endpoint.port), int(spec.registry.port)}))


def blockers(checks: Iterable[Check], host: str) -> tuple[Check, ...]:
    """Return the failed checks that exclude this host: its own, and those of the whole cluster."""
    failed = (check for check in checks if check.blocks)
    return tuple(check for check in failed if check.scope == CLUSTER or check.host == host)


def excluded(checks: Iterable[Check], hosts: Iterable[str]) -> frozenset[str]:
    """Return those of the hosts that a failed check excludes. Unlike `blockers`, it is fast for thousands of hosts."""
    failed = [check for check in checks if check.blocks]
    if any(check.scope == CLUSTER for check in failed):
        return frozenset(hosts)
    return frozenset(hosts) & {check.host for check in failed}


def _is_unclaimed(facts: HostFacts) -> bool:
    """Return True if no cluster has claimed the host.

    Some checks run only on such hosts, because a cluster's own files, ports and disk usage would fail them. Their
    remedies would destroy a cluster whose records are lost.
    """
    return facts.owner is None


Observed = list[tuple[HostView, HostFacts]]
"""The hosts that answered, each with its facts."""


def _check_across_hosts(view: ClusterView, observed: Observed) -> Iterator[Check]:
    """Run the checks that compare hosts with each other."""
    yield from _check_unique(
        observed,
        "hostname",
        Reason.DUPLICATE_HOSTNAME,
        lambda facts: facts.hostname,
        "give every host its own hostname (hostnamectl)",
    )
    yield from _check_unique(
        observed,
        "machine-id",
        Reason.DUPLICATE_MACHINE_ID,
        lambda facts: facts.machine_id,
        "machines cloned from one image share it: rm /etc/machine-id && systemd-machine-id-setup, then reboot",
    )
    yield from _check_unique_node_addresses(observed)
    yield from _check_clocks(view, observed)
    count = len(view.control_plane)
    if count % 2 == 0:
        yield Check(
            "",
            "control-plane-odd",
            ok=False,
            level=WARNING,
            scope=CLUSTER,
            value=str(count),
            limit="odd",
            message=f"{count} control-plane hosts tolerate no more failures than {count - 1}",
            remedy="use an odd number of control-plane hosts",
        )


def _check_unique(
    observed: Observed,
    what: str,
    reason: Reason,
    value_of: Callable[[HostFacts], str],
    remedy: str,
) -> Iterator[Check]:
    """Check that no two hosts have the same value of a fact. Yield one line for each value."""
    names_by_value: dict[str, list[str]] = {}
    for host, facts in observed:
        names_by_value.setdefault(value_of(facts), []).append(host.name)
    for value, names in names_by_value.items():
        is_unique = len(names) == 1
        message = f"{what} is unique" if is_unique else f"{what} {value} is shared by {', '.join(names)}"
        yield Check(
            names[0],
            what,
            ok=is_unique,
            reason=reason,
            scope=CLUSTER,
            value=value,
            message=message,
            remedy=remedy,
        )


def _check_unique_node_addresses(observed: Observed) -> Iterator[Check]:
    """Find hosts that report the same node address, as Vagrant's machines do.

    Duplicates among the addresses that the spec gives are left to its validation.
    """
    first_by_address: dict[str, HostView] = {}
    for host, _ in observed:
        first = first_by_address.setdefault(host.node_ip, host)
        if not host.node_ip or first is host:
            continue
        if _reports_its_node_address(host) or _reports_its_node_address(first):
            yield Check(
                first.name,
                "address-unique",
                ok=False,
                scope=CLUSTER,
                value=host.node_ip,
                message=f"the node address {host.node_ip} is shared by {first.name}, {host.name}",
                remedy="set nodeIP of each to the address that the other hosts use",
            )


def _reports_its_node_address(host: HostView) -> bool:
    """Return True if the node address comes from the host itself, because neither inventory nor spec has one."""
    if host.entry is not None or host.spec is None:
        return False
    return host.spec.only_for_ssh and not host.spec.node_ip


def _check_clocks(view: ClusterView, observed: Observed) -> Iterator[Check]:
    """Compare each host's clock with the median of all, and the median with our own clock.

    Fewer than three hosts have no majority, so our clock decides.
    """
    if len(observed) > 2:
        reference_skew = statistics.median(facts.skew for _, facts in observed)
        reference = "the others"
    else:
        reference_skew = 0.0
        reference = SIGNER
    if abs(reference_skew) > MAX_SKEW:
        # Certificates would not be valid yet on such hosts. A running cluster only holds the signing back.
        blocks_creation = reference_skew < -MAX_BEHIND_SIGNER and not view.initialized
        yield Check(
            "",
            "clock-signer",
            ok=False,
            reason=Reason.CLOCK_SKEW,
            level=ERROR if blocks_creation else WARNING,
            scope=CLUSTER,
            value=f"{reference_skew:+.0f} s",
            limit=f"{MAX_SKEW:.0f} s",
            message=f"the hosts' clocks are {_describe_skew(reference_skew)} {SIGNER} and signs their certificates",
            remedy="run a time service (chrony, systemd-timesyncd) on the hosts and on that computer",
        )
    for host, facts in observed:
        skew = facts.skew - reference_skew
        yield Check(
            host.name,
            "clock",
            ok=abs(skew) <= MAX_SKEW,
            reason=Reason.CLOCK_SKEW,
            value=f"{round(skew, 1) + 0.0:+.1f} s",  # adding 0.0 turns -0.0 into 0.0
            limit=f"{MAX_SKEW:.0f} s",
            message=f"clock is {_describe_skew(skew)} {reference}",
            remedy="run a time service (chrony, systemd-timesyncd) on the host",
        )


def _describe_skew(seconds: float) -> str:
    """Return words such as ``40 s ahead of``."""
    direction = "ahead of" if seconds > 0 else "behind"
    return f"{abs(seconds):.0f} s {direction}"


def _check_owner(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that no other cluster has claimed the host."""
    is_taken = facts.owner is not None and facts.owner.cluster_id != view.state.cluster_id
    yield Check(
        host.name,
        "owner",
        ok=not is_taken,
        reason=Reason.HOST_OF_ANOTHER_CLUSTER,
        value=facts.owner.cluster_id if facts.owner else "",
        message="the host belongs to another SealCluster" if is_taken else "the host belongs to no other cluster",
        remedy="remove it from the other cluster first, or choose another machine",
    )


def _check_same_machine(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the machine that answers has the machine ID on record."""
    recorded_id = host.entry.machine_id if host.entry else facts.machine_id
    yield Check(
        host.name,
        "same-machine",
        ok=recorded_id == facts.machine_id,
        reason=Reason.HOST_IDENTITY_CHANGED,
        value=facts.machine_id,
        limit=recorded_id,
        message=f"another machine answers at {host.address} than the one that was installed",
        remedy="remove the host from the spec, acknowledge the loss with the annotation "
        f"sealcluster.io/acknowledge-lost: {host.name}={recorded_id}, then add the new machine",
    )


def _check_name_length(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Warn of a name that is too long for a certificate.

    Validation refuses such names of control-plane hosts. Workers with them join and work, and clusters may have some.
    """
    if len(host.name) > MAX_NAME_IN_CERTIFICATE:
        consequence = "the cluster's certificate authorities cannot be replaced on this host"
        yield Check(
            host.name,
            "name",
            ok=False,
            level=WARNING,
            value=str(len(host.name)),
            limit=str(MAX_NAME_IN_CERTIFICATE),
            message=f"the name has {len(host.name)} characters: {consequence}",
            remedy=f"give the host a name of at most {MAX_NAME_IN_CERTIFICATE} characters before it joins",
        )


def _check_architecture(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the host's architecture is supported."""
    yield Check(
        host.name,
        "arch",
        ok=facts.arch in ("amd64", "arm64"),
        reason=Reason.ARCH_MISMATCH,
        value=facts.arch,
        limit="amd64, arm64",
        message=f"architecture {facts.arch or 'unknown'} is not supported",
        remedy="use a machine with amd64 or arm64",
    )


def _check_systemd_and_commands(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check the version of systemd, and that the host has the commands that our scripts and the images need."""
    yield Check(
        host.name,
        "systemd",
        ok=facts.systemd >= 236,
        value=str(facts.systemd),
        limit="236",
        message="systemd 236 or newer must run the machine",
        remedy="use a distribution with systemd",
    )
    missing: list[str] = []
    if facts.tools_missing:
        missing = sorted(facts.tools_missing & needed_commands(view.desired_images(host)))
    yield Check(
        host.name,
        "tools",
        ok=not missing,
        value=" ".join(missing),
        message=f"commands are missing: {', '.join(missing)}",
        remedy=how_to_install(missing, facts),
    )


def check_cgroups(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the kubelet of the spec's version starts with the host's version of cgroups.

    It is only a warning while the version of Kubernetes is unknown, as in `sealcluster preflight` before `apply`.
    """
    version_known = view.rootfs is not None
    needs_v2 = not version_known or kubernetes_minor(view.destination or view.version) >= CGROUP_V2_SINCE
    refused = facts.cgroup < 2 and needs_v2 and not _cgroup_v1_allowed(view)
    yield Check(
        host.name,
        "cgroup",
        ok=not refused,
        level=ERROR if version_known else WARNING,
        value=f"v{facts.cgroup}",
        limit="v2" if refused else "",
        message=f"the host uses cgroup v{facts.cgroup}, which kubelet refuses from Kubernetes v1.{CGROUP_V2_SINCE} on",
        remedy="boot the host with the kernel parameter systemd.unified_cgroup_hierarchy=1, or set "
        "failCgroupV1: false in spec.kubeadm.kubelet",
    )


def _cgroup_v1_allowed(view: ClusterView) -> bool:
    """Return True if the kubelet is configured to accept cgroup v1. The spec's setting overrides the image's."""
    of_image = kubelet_settings_of_image(view).get("failCgroupV1")
    return view.spec.kubeadm.kubelet.get("failCgroupV1", of_image) is False


def _check_resources(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check the host's CPUs and memory and, until it is claimed, its free disk space."""
    cpus = MIN_CPUS[host.is_control_plane]
    memory = MIN_MEMORY_MIB[host.is_control_plane]
    yield Check(
        host.name,
        "cpu",
        ok=facts.cpus >= cpus,
        value=str(facts.cpus),
        limit=str(cpus),
        message=f"{facts.cpus} CPUs, {cpus} needed",
        remedy="give the machine more CPUs",
    )
    yield Check(
        host.name,
        "memory",
        ok=facts.memory_mib >= memory,
        value=f"{facts.memory_mib} MiB",
        limit=f"{memory} MiB",
        message=f"{facts.memory_mib} MiB of memory, {memory} needed",
        remedy="give the machine more memory",
    )
    if _is_unclaimed(facts):
        yield from check_disks(view, host, facts)


def _check_leftovers(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that no other installation has left anything on an unclaimed host."""
    if not _is_unclaimed(facts):
        return
    shown = ", ".join(facts.leftovers[:5])
    yield Check(
        host.name,
        "leftovers",
        ok=not facts.leftovers,
        reason=Reason.LEFTOVERS_FOUND,
        value=shown,
        message=f"another installation left {shown}",
        remedy="clean the host (kubeadm reset, remove what is named) or reinstall it",
    )


def _check_free_ports(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the ports that an unclaimed host will listen on are free."""
    if not _is_unclaimed(facts):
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
    """Return the ports on which the host will listen in its roles."""
    ports = {*CONTROL_PLANE_PORTS, int(view.spec.endpoint.port)} if host.is_control_plane else set(WORKER_PORTS)
    runs_registry = "registry" in host.roles or (host.is_control_plane and view.has_registry(host))
    if runs_registry:
        ports.add(int(view.spec.registry.port))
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
    """Check that the cluster's subnets overlap no route, address or DNS resolver of an unclaimed host."""
    if not _is_unclaimed(facts):
        return
    routes = list(facts.routes)
    if _lacks_default_route(view, facts):  # such a host needs a route for exactly the Services
        service_subnet = str(view.spec.network.service_subnet)
        routes = [route for route in routes if route != service_subnet]
    routes_and_addresses = (*routes, *sorted(facts.addresses))
    for field, subnet in view.spec.network.subnets.items():
        clash = _first_overlap(routes_and_addresses, subnet)
        kind = "the address" if clash in facts.addresses else "a route to"
        yield Check(
            host.name,
            f"{field.lower()}-routes",
            ok=clash is None,
            value=clash or "",
            message=f"the host has {kind} {clash}, which overlaps spec.network.{field} {subnet}",
            remedy=f"choose another spec.network.{field}",
        )
        yield _check_resolver(view, host, facts, field, subnet)


def _check_resolver(view: ClusterView, host: HostView, facts: HostFacts, field: str, subnet: str) -> Check:
    """Check that no DNS resolver of the host is inside the subnet that this field of spec.network names."""
    resolver = _first_overlap(facts.nameservers, str(subnet))
    if view.initialized:  # the subnet of a running cluster cannot change, and its other hosts may work
        level = WARNING
        remedy = "use another resolver on the host"
    else:
        level = ERROR
        remedy = f"choose another spec.network.{field}, or another resolver"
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


def _lacks_default_route(view: ClusterView, facts: HostFacts) -> bool:
    """Return True if the host's default routes were observed, and none of them covers the Services."""
    if facts.default_routes is None:
        return False
    return _first_overlap(facts.default_routes, str(view.spec.network.service_subnet)) is None


def _check_service_route(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the host has a route to the Services.

    Without one, the kernel refuses a connection before kube-proxy's rules see it. In IPVS mode, the host has the
    addresses itself.
    """
    subnet = str(view.spec.network.service_subnet)
    if not _lacks_default_route(view, facts) or subnet in facts.routes:
        return
    if view.spec.network.proxy_mode is ProxyMode.IPVS or _proxies_use_ipvs(view):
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
    # Routes are observed until the host is in the inventory. Its claim may have been interrupted after that.
    if not _is_unclaimed(facts) or not facts.routes:
        return
    is_used = address in facts.addresses or any(found == address for found, _ in facts.answers | facts.refused)
    is_in_network = _first_overlap(facts.routes, address) is not None
    fault = "used by a machine already" if is_used else "in no network of the host"
    yield Check(
        host.name,
        "control-plane-address",
        ok=is_in_network and not is_used,
        value=address,
        message=f"spec.endpoint.address {address} is {fault}",
        remedy="set it to an unused address in a network of all control-plane hosts",
    )


def join_ports(spec: SealClusterSpec, *, control_plane: bool) -> tuple[int, ...]:
    """Return the ports of the serving control-plane hosts to which a host must connect in order to join."""
    api_port = int(spec.endpoint.port)
    return (api_port, *ETCD_PORTS) if control_plane else (api_port,)


def member_ports(spec: SealClusterSpec, *, control_plane: bool) -> tuple[int, ...]:
    """Return the ports of a host to which the control-plane hosts connect once it has joined."""
    if control_plane:
        return (KUBELET_PORT, *join_ports(spec, control_plane=True))
    return (KUBELET_PORT,)


def closed_ports(view: ClusterView, host: HostView) -> dict[str, list[str]]:
    """Return the connections that failed between a host that wants to join and the serving control-plane hosts.

    Each key names the host that tried to connect, and its value lists the targets as ``address:port``. The serving
    hosts listen, so they must accept. On the joining host nothing listens yet, so it must refuse. Firewalls that we
    are about to open do not count.
    """
    if host.facts is None or view.joined(host):
        return {}
    servers = [server for server in view.serving_control_plane if server.name in view.cluster.ready_control_plane]
    open_addresses = {server.node_ip for server in servers if not opening(view, server)}
    closed = {host.name: {(address, port) for address, port in host.facts.unanswered if address in open_addresses}}
    inbound = {(host.node_ip, port) for port in member_ports(view.spec, control_plane=host.is_control_plane)}
    if not opening(view, host):
        for server in servers:
            if server.facts is not None:
                closed[server.name] = inbound & (server.facts.unanswered - server.facts.refused)
    targets_by_source = {}
    for source, targets in closed.items():
        if targets:
            targets_by_source[source] = [f"{address}:{port}" for address, port in sorted(targets)]
    return targets_by_source


def _check_connectivity(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that a new host and the running control plane can connect to each other."""
    was_probed = facts.answers or facts.unanswered
    if not was_probed or not view.initialized or view.joined(host):
        return
    closed = closed_ports(view, host)
    # The image's init script may stop the host's firewall. Until then, ports that only it closes are a warning.
    stays_closed = host.name in closed or host.done(INIT_SCRIPT)
    yield Check(
        host.name,
        "reach",
        ok=not closed,
        value=" ".join(chain.from_iterable(closed.values())),
        level=ERROR if stays_closed else WARNING,
        message="; ".join(f"{source} cannot connect to {', '.join(targets)}" for source, targets in closed.items()),
        remedy="open these ports between the hosts (firewall, security group)",
    )


def _check_ipvs(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the kernel has IPVS, if the spec asks for it by name or `Auto` has chosen it for kube-proxy.

    A cluster has one proxy mode, so a new host must support it.
    """
    mode = view.spec.network.proxy_mode
    proxy_needs_ipvs = mode is ProxyMode.IPVS or (mode is ProxyMode.AUTO and _proxies_use_ipvs(view))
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
    address = _first_address(str(view.spec.network.service_subnet))
    return any(h.facts is not None and address in h.facts.addresses for h in view.serving_control_plane)


@lru_cache(16)
def _first_address(subnet: str) -> str:
    """Return the first usable address of the subnet."""
    return str(ipaddress.ip_network(subnet)[1])


def _first_overlap(networks: Iterable[str], subnet: str) -> str | None:
    """Return the first of these networks or addresses that overlaps the subnet, or None."""
    for network in networks:
        if _overlaps(network, subnet):
            return network
    return None


@lru_cache(1024)
def _overlaps(network: str, subnet: str) -> bool:
    """Return True if the two share an address. It is cached, because most hosts of a cluster have the same routes."""
    same_family = (":" in network) == (":" in subnet)
    return same_family and ipaddress.ip_network(network, strict=False).overlaps(ipaddress.ip_network(subnet))


_HOST_CHECKS: tuple[Callable[[ClusterView, HostView, HostFacts], Iterator[Check]], ...] = (
    _check_owner,
    _check_same_machine,
    _check_name_length,
    _check_architecture,
    _check_systemd_and_commands,
    *SYSTEM_CHECKS,
    check_cgroups,
    _check_resources,
    _check_leftovers,
    _check_free_ports,
    _check_node_address,
    _check_subnets,
    _check_service_route,
    _check_control_plane_address,
    _check_connectivity,
    _check_ipvs,
    *LATER_NEEDS,
)
