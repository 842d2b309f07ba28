"""Preflight: check every host before anything on it is changed. A host that fails is left out; the others go on.

A check is a pure function of one host, or of all, and yields lines of the report. All checks run on every host, so that a person sees
everything at once. To add a check: write the function, add it to `_HOST_CHECKS`.
"""

from __future__ import annotations

import ipaddress
import statistics
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache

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
from sealcluster.rules.kubeadm_inputs import KUBEADM_FILE
from sealcluster.rules.preflight.commands import how_to_install, needed_commands
from sealcluster.rules.preflight.disk import MIN_FREE_MIB, check_disks, image_kubelet
from sealcluster.rules.preflight.needs import LATER_NEEDS
from sealcluster.rules.preflight.report_line import CLUSTER, ERROR, HOST, WARNING, Check
from sealcluster.rules.preflight.system import SYSTEM_CHECKS

__all__ = ["CLUSTER", "ERROR", "HOST", "MIN_FREE_MIB", "WARNING", "Check"]

KUBELET_PORT = 10250
CONTROL_PLANE_PORTS = (2379, 2380, KUBELET_PORT, 10257, 10259)
"""Besides spec.endpoint.port."""
WORKER_PORTS = (KUBELET_PORT,)
MIN_CPUS = {True: 2, False: 1}
MIN_MEMORY_MIB = {True: 1700, False: 900}
MAX_BEHIND_SIGNER = 300.0 - MAX_SKEW
"""Seconds by which the hosts' median may be behind the clock that signs. Certificates are valid from five minutes before their signing."""
SIGNER = "the computer that runs SealCluster"
ETCD_PORTS = (2379, 2380)
CGROUP_V2_SINCE = 35
"""Kubernetes minor from which kubelet refuses cgroup v1, unless its configuration has ``failCgroupV1: false``."""


def preflight(view: ClusterView) -> tuple[Check, ...]:
    """The report over every desired host that is reachable."""
    seen = [(h, h.facts) for h in view.desired if h.facts is not None]
    results = list(_across(view, seen))
    for host, facts in seen:
        for check in _HOST_CHECKS:
            results.extend(check(view, host, facts))
    return tuple(results)


def checks_of(view: ClusterView, host: HostView) -> list[Check]:
    """Return the results for one host, without the checks that compare hosts."""
    return [result for check in _HOST_CHECKS for result in check(view, host, host.facts)] if host.facts is not None else []


def checked_ports(spec: SealClusterSpec) -> tuple[int, ...]:
    """Every port that must be free on some host before it joins."""
    return tuple(sorted({*CONTROL_PLANE_PORTS, *WORKER_PORTS, int(spec.endpoint.port), int(spec.registry.port)}))


def blockers(checks: Iterable[Check], host: str) -> tuple[Check, ...]:
    """Failed checks that exclude this host."""
    return tuple(c for c in checks if c.blocks and (c.scope == CLUSTER or c.host == host))


def excluded(checks: Iterable[Check], hosts: Iterable[str]) -> frozenset[str]:
    """Those of the hosts that failed checks exclude: `blockers` for thousands of hosts at once."""
    failed = [c for c in checks if c.blocks]
    if any(c.scope == CLUSTER for c in failed):
        return frozenset(hosts)
    return frozenset(hosts) & {c.host for c in failed}


def _fresh(facts: HostFacts) -> bool:
    """Return True if no cluster has claimed the host.

    A cluster's own files, ports and disk usage would fail these checks. Their remedies would destroy a cluster whose records are lost.
    """
    return facts.owner is None


Observed = list[tuple[HostView, HostFacts]]


def _across(view: ClusterView, seen: Observed) -> Iterator[Check]:
    yield from _duplicates(
        seen, "hostname", Reason.DUPLICATE_HOSTNAME, lambda f: f.hostname, "give every host its own hostname (hostnamectl)"
    )
    yield from _duplicates(
        seen,
        "machine-id",
        Reason.DUPLICATE_MACHINE_ID,
        lambda f: f.machine_id,
        "machines cloned from one image share it: rm /etc/machine-id && systemd-machine-id-setup, then reboot",
    )
    yield from _shared_node_addresses(seen)
    yield from _clocks(view, seen)
    if len(view.control_plane) % 2 == 0:
        yield Check(
            "", "control-plane-odd", ok=False, level=WARNING, scope=CLUSTER, value=str(len(view.control_plane)), limit="odd",
            message=f"{len(view.control_plane)} control-plane hosts tolerate no more failures than {len(view.control_plane) - 1}",
            remedy="use an odd number of control-plane hosts",
        )  # fmt: skip


def _duplicates(seen: Observed, what: str, reason: Reason, key: Callable[[HostFacts], str], remedy: str) -> Iterator[Check]:
    by_value: dict[str, list[str]] = {}
    for host, facts in seen:
        by_value.setdefault(key(facts), []).append(host.name)
    for value, names in by_value.items():
        yield Check(
            names[0],
            what,
            ok=len(names) == 1,
            reason=reason,
            scope=CLUSTER,
            value=value,
            message=f"{what} {value} is shared by {', '.join(names)}" if len(names) > 1 else f"{what} is unique",
            remedy=remedy,
        )


def _shared_node_addresses(seen: Observed) -> Iterator[Check]:
    """Find hosts that report the same node address, as Vagrant's machines do. Validation finds those that the spec gives."""
    first: dict[str, HostView] = {}
    for host, _ in seen:
        other = first.setdefault(host.node_ip, host)
        found = any(h.entry is None and h.spec is not None and h.spec.only_for_ssh and not h.spec.node_ip for h in (host, other))
        if host.node_ip and other is not host and found:
            yield Check(
                other.name, "address-unique", ok=False, scope=CLUSTER, value=host.node_ip,
                message=f"the node address {host.node_ip} is shared by {other.name}, {host.name}",
                remedy="set nodeIP of each to the address that the other hosts use",
            )  # fmt: skip


def _clocks(view: ClusterView, seen: Observed) -> Iterator[Check]:
    """Compare each host with the median, and that with our own clock. Fewer than three hosts have no majority, so our clock decides."""
    if not seen:
        return
    middle = statistics.median(f.skew for _, f in seen) if len(seen) > 2 else 0.0
    reference = "the others" if len(seen) > 2 else SIGNER
    if abs(middle) > MAX_SKEW:
        invalid = middle < -MAX_BEHIND_SIGNER and not view.initialized  # a running cluster only holds the signing back
        yield Check(
            "", "clock-signer", ok=False, reason=Reason.CLOCK_SKEW, level=ERROR if invalid else WARNING, scope=CLUSTER,
            value=f"{middle:+.0f} s", limit=f"{MAX_SKEW:.0f} s",
            message=f"the hosts' clocks are {abs(middle):.0f} s {'ahead of' if middle > 0 else 'behind'} {SIGNER} and signs their certificates",
            remedy="run a time service (chrony, systemd-timesyncd) on the hosts and on that computer",
        )  # fmt: skip
    for host, facts in seen:
        off = facts.skew - middle
        yield Check(
            host.name,
            "clock",
            ok=abs(off) <= MAX_SKEW,
            reason=Reason.CLOCK_SKEW,
            value=f"{round(off, 1) + 0.0:+.1f} s",
            limit=f"{MAX_SKEW:.0f} s",
            message=f"clock is {abs(off):.0f} s {'ahead of' if off > 0 else 'behind'} {reference}",
            remedy="run a time service (chrony, systemd-timesyncd) on the host",
        )


def _owner(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    other = facts.owner is not None and facts.owner.cluster_id != view.state.cluster_id
    yield Check(
        host.name,
        "owner",
        ok=not other,
        reason=Reason.HOST_OF_ANOTHER_CLUSTER,
        value=facts.owner.cluster_id if facts.owner else "",
        message="the host belongs to another SealCluster" if other else "the host belongs to no other cluster",
        remedy="remove it from the other cluster first, or choose another machine",
    )


def _identity(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    known = host.entry.machine_id if host.entry else facts.machine_id
    yield Check(
        host.name,
        "same-machine",
        ok=known == facts.machine_id,
        reason=Reason.HOST_IDENTITY_CHANGED,
        value=facts.machine_id,
        limit=known,
        message=f"another machine answers at {host.address} than the one that was installed",
        remedy="remove the host from the spec, acknowledge the loss with the annotation "
        f"sealcluster.io/acknowledge-lost: {host.name}={known}, then add the new machine",
    )


def _name(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Validation refuses such names of control-plane hosts. Workers with them join and work, and clusters may have some."""
    if len(host.name) > MAX_NAME_IN_CERTIFICATE:
        yield Check(
            host.name, "name", ok=False, level=WARNING, value=str(len(host.name)), limit=str(MAX_NAME_IN_CERTIFICATE),
            message=f"the name has {len(host.name)} characters: the cluster's certificate authorities cannot be replaced on this host",
            remedy=f"give the host a name of at most {MAX_NAME_IN_CERTIFICATE} characters before it joins",
        )  # fmt: skip


def _arch(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    yield Check(
        host.name, "arch", ok=facts.arch in ("amd64", "arm64"), reason=Reason.ARCH_MISMATCH, value=facts.arch, limit="amd64, arm64",
        message=f"architecture {facts.arch or 'unknown'} is not supported", remedy="use a machine with amd64 or arm64",
    )  # fmt: skip


def _system(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    yield Check(
        host.name, "systemd", ok=facts.systemd >= 236, value=str(facts.systemd), limit="236",
        message="systemd 236 or newer must run the machine", remedy="use a distribution with systemd",
    )  # fmt: skip
    missing = sorted(facts.tools_missing & needed_commands(view.desired_images(host))) if facts.tools_missing else []
    yield Check(
        host.name, "tools", ok=not missing, value=" ".join(missing), message=f"commands are missing: {', '.join(missing)}",
        remedy=how_to_install(missing, facts),
    )  # fmt: skip


def check_cgroups(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Whether the kubelet of the spec's version starts here. Only a warning while that is unknown, as in `sealcluster preflight` before `apply`."""
    known = view.rootfs is not None
    too_new = not known or kubernetes_minor(view.destination or view.version) >= CGROUP_V2_SINCE
    refused = facts.cgroup < 2 and too_new and not _cgroup_v1_allowed(view)
    yield Check(
        host.name, "cgroup", ok=not refused, level=ERROR if known else WARNING, value=f"v{facts.cgroup}", limit="v2" if refused else "",
        message=f"the host uses cgroup v{facts.cgroup}, which kubelet refuses from Kubernetes v1.{CGROUP_V2_SINCE} on",
        remedy="boot the host with the kernel parameter systemd.unified_cgroup_hierarchy=1, or set "
        "failCgroupV1: false in spec.kubeadm.kubelet",
    )  # fmt: skip


def _cgroup_v1_allowed(view: ClusterView) -> bool:
    """kubelet's setting by the spec, else by the image."""
    image = image_kubelet(view.rootfs.small_files.get(KUBEADM_FILE, "")) if view.rootfs is not None else {}
    return view.spec.kubeadm.kubelet.get("failCgroupV1", image.get("failCgroupV1")) is False


def _resources(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    cpus, memory = MIN_CPUS[host.is_control_plane], MIN_MEMORY_MIB[host.is_control_plane]
    yield Check(
        host.name, "cpu", ok=facts.cpus >= cpus, value=str(facts.cpus), limit=str(cpus),
        message=f"{facts.cpus} CPUs, {cpus} needed", remedy="give the machine more CPUs",
    )  # fmt: skip
    yield Check(
        host.name, "memory", ok=facts.memory_mib >= memory, value=f"{facts.memory_mib} MiB", limit=f"{memory} MiB",
        message=f"{facts.memory_mib} MiB of memory, {memory} needed", remedy="give the machine more memory",
    )  # fmt: skip
    if _fresh(facts):
        yield from check_disks(view, host, facts)


def _leftovers(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    if _fresh(facts):
        shown = ", ".join(facts.leftovers[:5])
        yield Check(
            host.name, "leftovers", ok=not facts.leftovers, reason=Reason.LEFTOVERS_FOUND, value=shown,
            message=f"another installation left {shown}", remedy="clean the host (kubeadm reset, remove what is named) or reinstall it",
        )  # fmt: skip
        ports = {*CONTROL_PLANE_PORTS, int(view.spec.endpoint.port)} if host.is_control_plane else set(WORKER_PORTS)
        if "registry" in host.roles or (host.is_control_plane and view.has_registry(host)):
            ports.add(int(view.spec.registry.port))
        busy = sorted(ports & (facts.listening | facts.holders.keys()))
        named = ", ".join(f"{port} by {facts.holders[port]}" if port in facts.holders else str(port) for port in busy)
        yield Check(
            host.name, "ports", ok=not busy, value=" ".join(map(str, busy)),
            message=f"ports are in use: {named}", remedy="stop or restart the processes that use them",
        )  # fmt: skip


def _network(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    here = host.node_ip in facts.addresses
    yield Check(
        host.name, "address", ok=here, value=host.node_ip,
        message=f"{host.node_ip or host.address} is not an address of the host", remedy="set nodeIP to the address that the other hosts use",
    )  # fmt: skip
    if not _fresh(facts):
        return
    # A host without a default route needs one for exactly the Services.
    for_services = str(view.spec.network.service_subnet) if _lacks_default_route(view, facts) else ""
    routes = [route for route in facts.routes if route != for_services]
    for label, subnet in view.spec.network.subnets.items():
        clash = next((r for r in (*routes, *sorted(facts.addresses)) if _overlap(r, subnet)), None)
        kind = "the address" if clash in facts.addresses else "a route to"
        yield Check(
            host.name, f"{label.lower()}-routes", ok=clash is None, value=clash or "",
            message=f"the host has {kind} {clash}, which overlaps spec.network.{label} {subnet}",
            remedy=f"choose another spec.network.{label}",
        )  # fmt: skip
        resolver = next((n for n in facts.nameservers if _overlap(n, str(subnet))), None)
        yield Check(
            host.name, f"{label.lower()}-resolver", ok=resolver is None, value=resolver or "", limit=f"outside {subnet}" if resolver else "",
            level=WARNING if view.initialized else ERROR,  # the subnet of a running cluster cannot change, and its other hosts may work
            message=f"the host's DNS resolver {resolver} is inside spec.network.{label} {subnet}, so pods may not reach it",
            remedy="use another resolver on the host" if view.initialized else f"choose another spec.network.{label}, or another resolver",
        )  # fmt: skip


def _lacks_default_route(view: ClusterView, facts: HostFacts) -> bool:
    subnet = str(view.spec.network.service_subnet)
    return facts.default_routes is not None and not any(_overlap(route, subnet) for route in facts.default_routes)


def _service_route(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Without a route, the kernel refuses a connection before kube-proxy's rules see it. In IPVS mode, the host has the addresses itself."""
    subnet = str(view.spec.network.service_subnet)
    if not _lacks_default_route(view, facts) or subnet in facts.routes:
        return
    if view.spec.network.proxy_mode is ProxyMode.IPVS or _proxies_use_ipvs(view):
        return
    needed = any(image.labels.get(SERVICE_ROUTE) == "true" for image in view.desired_images(host))
    yield Check(
        host.name, "service-route", ok=False, level=ERROR if needed else WARNING, value="none", limit=subnet,
        message=f"the host has no route to the Services ({subnet}), so pods in its network, such as the pod network's, cannot reach the API",
        remedy=f"add a default route, or one for the Services (ip route add {subnet} dev INTERFACE), also in the host's network configuration",
    )  # fmt: skip


def _control_plane_address(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Whether another machine answers there is only observed before the cluster exists. Later, the first host to have the address finds out."""
    address = str(view.spec.endpoint.address or "")
    if not address or not host.is_control_plane or not _fresh(facts) or not facts.routes:
        return  # routes are observed until the host is in the inventory. Its claim may have been interrupted after that
    used = address in facts.addresses or any(found == address for found, _ in facts.answers | facts.refused)
    inside = any(_overlap(route, address) for route in facts.routes)
    yield Check(
        host.name, "control-plane-address", ok=inside and not used, value=address,
        message=f"spec.endpoint.address {address} is {'used by a machine already' if used else 'in no network of the host'}",
        remedy="set it to an unused address in a network of all control-plane hosts",
    )  # fmt: skip


def join_ports(spec: SealClusterSpec, *, control_plane: bool) -> tuple[int, ...]:
    """Ports of the serving control-plane hosts that a host needs to join: the API server's, and etcd's for a control-plane host."""
    return (int(spec.endpoint.port), *(ETCD_PORTS if control_plane else ()))


def member_ports(spec: SealClusterSpec, *, control_plane: bool) -> tuple[int, ...]:
    """Ports of a host to which the control-plane hosts connect once it has joined: the kubelet's, and those of `join_ports`."""
    return (KUBELET_PORT, *(join_ports(spec, control_plane=True) if control_plane else ()))


def closed_ports(view: ClusterView, host: HostView) -> dict[str, list[str]]:
    """Addresses with ports to which a host could not connect, by its name: from this host, which wants to join, to the serving ones, and back.

    The serving hosts listen, so they must accept. On this host nothing listens yet, so it must refuse.
    Firewalls that we are about to open do not count.
    """
    if host.facts is None or view.joined(host):
        return {}
    serving = [h for h in view.serving_control_plane if h.name in view.cluster.ready_control_plane]
    addresses = {h.node_ip for h in serving if not opening(view, h)}
    closed = {host.name: {pair for pair in host.facts.unanswered if pair[0] in addresses}}
    needed = {(host.node_ip, port) for port in member_ports(view.spec, control_plane=host.is_control_plane)}
    if not opening(view, host):
        closed |= {h.name: needed & h.facts.unanswered - h.facts.refused for h in serving if h.facts is not None}
    return {name: [f"{address}:{port}" for address, port in sorted(pairs)] for name, pairs in closed.items() if pairs}


def _closed(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Images may stop the firewall of a host. Until the init script has run, ports that only that firewall closes are therefore a warning."""
    if (facts.answers or facts.unanswered) and view.initialized and not view.joined(host):
        closed = closed_ports(view, host)
        yield Check(
            host.name, "reach", ok=not closed, value=" ".join(target for targets in closed.values() for target in targets),
            level=ERROR if host.name in closed or host.done(INIT_SCRIPT) else WARNING,
            message="; ".join(f"{source} cannot connect to {', '.join(targets)}" for source, targets in closed.items()),
            remedy="open these ports between the hosts (firewall, security group)",
        )  # fmt: skip


def _ipvs(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Only if the spec asks for IPVS by name, or if `Auto` has chosen it for kube-proxy: a cluster has one mode, and a new host must support it."""
    needs = []
    mode = view.spec.network.proxy_mode
    if mode is ProxyMode.IPVS or (mode is ProxyMode.AUTO and _proxies_use_ipvs(view)):
        needs.append(("kube-proxy", "spec.network.proxyMode", "iptables" if view.initialized else "Auto"))
    if not host.is_control_plane and view.spec.endpoint.load_balancer is LoadBalancer.LVSCARE:
        needs.append(("lvscare", "spec.endpoint.loadBalancer", "" if view.initialized else "Auto"))
    for what, field, other in needs:
        yield Check(
            host.name, f"ipvs-{what}", ok=facts.ipvs, value="" if facts.ipvs else "no module ip_vs",
            message=f"the kernel has no IPVS, which {what} needs ({field})",
            remedy="install the kernel's module ip_vs" + (f", or set {field}: {other}" if other else ""),
        )  # fmt: skip


def _proxies_use_ipvs(view: ClusterView) -> bool:
    """True if the hosts of the cluster have the address of the Service `kubernetes`: only kube-proxy in IPVS mode gives it to them."""
    address = _first_address(str(view.spec.network.service_subnet))
    return any(h.facts is not None and address in h.facts.addresses for h in view.serving_control_plane)


@lru_cache(16)
def _first_address(subnet: str) -> str:
    return str(ipaddress.ip_network(subnet)[1])


@lru_cache(1024)
def _overlap(route: str, subnet: str) -> bool:
    """Cached: most hosts of a cluster have the same routes."""
    return (":" in route) == (":" in subnet) and ipaddress.ip_network(route, strict=False).overlaps(ipaddress.ip_network(subnet))


_HOST_CHECKS: tuple[Callable[[ClusterView, HostView, HostFacts], Iterator[Check]], ...] = (
    _owner,
    _identity,
    _name,
    _arch,
    _system,
    *SYSTEM_CHECKS,
    check_cgroups,
    _resources,
    _leftovers,
    _network,
    _service_route,
    _control_plane_address,
    _closed,
    _ipvs,
    *LATER_NEEDS,
)
