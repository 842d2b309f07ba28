"""Decides which facts to gather from each host, by its role and by how far it has joined."""

from __future__ import annotations

from itertools import chain, islice

from sealcluster.api import Host, Reboot
from sealcluster.core import paths
from sealcluster.core.disruption.drain_purpose import drained_for
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.needs import POLICY_AGENT_MODULES, USUAL, Needs, needs_of
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.keys.key_files import SIGNING_FILES
from sealcluster.core.network.network_facts import NetworkQuery
from sealcluster.core.network.network_plugins import policy_agent_entry
from sealcluster.core.ports import FactsQuery
from sealcluster.core.repair.symptoms import KUBE_PROXY, REGISTRIES, RUNTIME, STATIC_PODS
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.knowledge import Knowledge
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH
from sealcluster.render.static_pods import HAPROXY_NAME, LVSCARE_NAME
from sealcluster.rules.hosts.missing_data import volume_directories
from sealcluster.rules.keys.encryption import foreign_key_file
from sealcluster.rules.network.load_balancer import balancer_targets
from sealcluster.rules.preflight.network import checked_ports
from sealcluster.rules.preflight.port_numbers import join_ports, member_ports
from sealcluster.rules.registry.pull_port import endpoints
from sealcluster.rules.registry.registry_tls import pull_service

MAX_PROBED = 100
"""Largest number of joining hosts to which a control-plane host connects at each observation."""
POD_TEST = 170.0
"""Seconds after which a host's next observation starts a test pod."""
POD_RETEST = 8.0
"""The same for a host that has failed that test, or is being treated."""


def facts_query(known: Knowledge, name: str, network: NetworkQuery | None = None) -> FactsQuery:
    """Return the query for the next observation of this host."""
    spec = known.in_force.spec
    host = HostView(name, known.host_spec(name), known.state.inventory.get(name))
    in_inventory = host.entry is not None
    is_new = not in_inventory or host.preparing
    # Preflight facts tell whether a host is fit to join, and whether it is clean enough to leave.
    needs_preflight = is_new or host.leaving or known.in_force.deleting
    has_balancer = in_inventory and not host.is_control_plane
    has_etcd = in_inventory and host.was_control_plane
    key_files = _key_files(known) if has_etcd else ()
    return FactsQuery(
        files=(*key_files, *_adopted_files(known)),
        directories=(*spec.kubeadm.patch_directories, *([paths.rootfs_binaries(known.in_force.name)] if in_inventory else [])),
        rootfs=paths.rootfs(known.in_force.name) if in_inventory else "",
        registry=paths.registry_tree(known.in_force.name) if in_inventory else "",
        volumes=volume_directories(spec),
        static_pods=tuple(zip(STATIC_PODS, (2379, int(spec.endpoint.port), 10257, 10259), strict=True)) if has_etcd else (),
        proxies=_proxies(known, host),
        registries=tuple(zip(REGISTRIES, (int(spec.registry.port), spec.pull_port), strict=True)) if in_inventory else (),
        pod=_is_pod_test_due(known, host, has_network=network is not None),
        etcd=has_etcd,
        certificates=in_inventory and host.is_control_plane,
        probe=(
            *_control_plane_targets(known, host),
            *_joining_targets(known, host),
            *_endpoint_targets(known, host),
            *_repair_targets(known, host),
            *endpoints(known.state.pull_targets),
        ),
        balancers=balancer_targets(spec) if has_balancer else (),
        network=network,
        ports=checked_ports(spec) if is_new else (),
        vip=str(spec.endpoint.address or "") if is_new and host.is_control_plane else "",
        fitness=in_inventory,
        preflight=needs_preflight,
        needs=_unusual_needs(known),
        ssh_address=host.spec is not None and host.spec.only_for_ssh,
        reboot=spec.rollout.reboot is Reboot.IF_REQUIRED,
        next_boot=known.state.is_treated(name) or _starts_no_sandbox(known, name),
    )


def _starts_no_sandbox(known: Knowledge, name: str) -> bool:
    seen = known.observations.get(name)
    facts = seen.facts if seen is not None else None
    return facts is not None and (bool(facts.pod_failure) or RUNTIME in facts.silent_units)


def _proxies(known: Knowledge, host: HostView) -> tuple[tuple[str, int], ...]:
    """Return the names and ports of the proxies that the host may run. kube-proxy is last, because it needs the load balancer."""
    if host.entry is None:
        return ()
    return (HAPROXY_NAME, int(known.in_force.spec.endpoint.port)), (LVSCARE_NAME, 0), (KUBE_PROXY, 10256)


def _is_pod_test_due(known: Knowledge, host: HostView, *, has_network: bool) -> bool:
    """Return True if this observation is to start a test pod. `has_network`: the host's pod network should work by now."""
    if not known.gets_test_pods(host.name):
        return False
    if known.awaits_first_pod(host.name):
        return True
    seen = known.observations[host.name]
    age = monotonic() - seen.pod_tested_at
    has_failed = seen.facts is not None and bool(seen.facts.pod_failure or seen.facts.pod_network_failure)
    node = known.cluster.nodes.get(host.name)
    may_be_uncordoned = _awaits_removal(host) and seen.untested and node is not None and node.unschedulable
    if has_failed or may_be_uncordoned or known.state.is_treated(host.name):
        return age >= POD_RETEST
    lacks_api = host.was_control_plane and known.api_observed and not known.cluster.reachable
    has_stopped_working = (lacks_api or (node is not None and not node.ready)) and not known.network.changing
    return age >= POD_TEST and (has_network or has_stopped_working) and not host.activities


def _awaits_removal(host: HostView) -> bool:
    """Return True for a leaving host that may take pods until its turn."""
    return host.leaving and host.entry is not None and not host.entry.has_begun_to_leave and not drained_for(host.entry)


def _key_files(known: Knowledge) -> tuple[str, ...]:
    """Return the paths of the files on a control-plane host that hold encryption keys or signing keys."""
    encryption_file = ENCRYPTION_PATH if known.state.hardened else foreign_key_file(known.in_force.spec, known.state)
    if encryption_file:
        return (encryption_file, *SIGNING_FILES)
    return tuple(SIGNING_FILES)


def _adopted_files(known: Knowledge) -> tuple[str, ...]:
    """Return the path of the file in which a converted cluster may still have the login of sealos."""
    return (paths.SEALOS_REGISTRY_USERS,) if known.state.converted else ()


def _unusual_needs(known: Knowledge) -> Needs:
    """Return what the images need of a host, apart from what preflight always checks."""
    images = tuple(chain.from_iterable(known.images.values()))
    of_spec = Needs(modules=POLICY_AGENT_MODULES) if policy_agent_entry(known.in_force.spec) else Needs()
    return (needs_of(images) | of_spec) - USUAL


def _control_plane_targets(known: Knowledge, host: HostView) -> list[tuple[str, int]]:
    """Return the addresses and ports of the control plane that this host must reach to join; none if it has its Node.

    Thousands of hosts may ask, so this looks at the serving hosts only.
    """
    seen = known.observations[host.name]
    is_unjoined = seen.facts is not None and not _has_joined(seen.facts)
    joins = host.entry is None or is_unjoined or seen.node_missing or seen.node_replaced
    if host.spec is None or host.leaving:
        return []
    if not joins or not known.state.init.initialized:
        return []
    ports = join_ports(known.in_force.spec, control_plane=host.is_control_plane)
    serving = known.cluster.ready_control_plane or {known.state.init.host}
    targets: list[tuple[str, int]] = []
    for name in sorted(serving - {host.name}):
        spec = known.host_spec(name)
        if spec is None:
            continue
        if address := _node_ip(known, spec):
            targets.extend((address, port) for port in ports)
    return targets


def _repair_targets(known: Knowledge, host: HostView) -> list[tuple[str, int]]:
    """Return the addresses and ports of the running registries and API servers, if this host is sick and may need them after a boot."""
    if not known.state.is_treated(host.name):
        return []
    spec = known.in_force.spec
    unit, port = pull_service(spec, known.state)
    serving = {name for name, facts in known.facts.items() if facts.units.get(unit) == "active"}
    registries = [(_node_ip(known, other), port) for other in spec.hosts if other.name in serving]
    ready = known.cluster.ready_control_plane
    return registries + [(_node_ip(known, other), int(spec.endpoint.port)) for other in spec.hosts if other.name in ready]


def _node_ip(known: Knowledge, spec: Host) -> str:
    """Return the node address of a host of the spec; empty while it is not known."""
    return HostView(spec.name, spec, known.state.inventory.get(spec.name), known.facts.get(spec.name)).node_ip


def _joining_targets(known: Knowledge, host: HostView) -> list[tuple[str, int]]:
    """Return the addresses and ports on joining hosts that this host must reach, if it serves the control plane.

    Hosts that SealCluster cannot reach either are left out.
    """
    serving = {known.state.init.host, *known.cluster.ready_control_plane}
    if host.leaving or host.name not in serving:
        return []
    others = (other for other in known.in_force.spec.hosts if str(other.name) != host.name)
    joining = (other for other in others if _may_join(known, str(other.name)))
    targets: list[tuple[str, int]] = []
    for other in islice(joining, MAX_PROBED):
        if address := _node_ip(known, other):
            ports = member_ports(known.in_force.spec, control_plane=other.is_control_plane)
            targets.extend((address, port) for port in ports)
    return targets


def _endpoint_targets(known: Knowledge, host: HostView) -> list[tuple[str, int]]:
    """Return the address and port that the control plane of a new cluster will have. No machine may answer there."""
    endpoint = known.in_force.spec.endpoint
    is_new_control_plane_host = host.entry is None and host.is_control_plane
    if is_new_control_plane_host and not known.state.init.initialized and endpoint.address:
        return [(str(endpoint.address), int(endpoint.port))]
    return []


def _may_join(known: Knowledge, name: str) -> bool:
    """Return True for a host that answers and has not joined.

    A host that was not observed yet counts if it is not in the inventory.
    """
    observation = known.observations.get(name)
    if observation is not None:
        if observation.facts is not None:
            return not _has_joined(observation.facts)
        if observation.error is not None:
            return False
    return name not in known.state.inventory


def _has_joined(facts: HostFacts) -> bool:
    """Return True if the host has joined the cluster or initialised it."""
    return facts.done(JOIN_JOB) or facts.done(INIT_JOB)
