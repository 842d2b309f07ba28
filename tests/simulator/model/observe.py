"""Observes a machine, as the real adapter does."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator

from sealcluster.api.registration import Registration
from sealcluster.core.facts import DataFacts, EtcdFacts, HostFacts, ManagedFile
from sealcluster.core.images.needs import USUAL, Needs
from sealcluster.core.network.network_facts import NetworkProbe, NetworkQuery
from sealcluster.core.network.network_traces import NetworkTraces
from sealcluster.core.network.reach import Reply
from sealcluster.core.paths import API_SERVER_FILES, DNS_PATCH, PROTECTION_MARK, SEALOS_REGISTRY_USERS
from sealcluster.core.ports import FactsQuery
from simulator.fake_store import copies_in
from simulator.model import certificate_texts, data_disks, data_markers, etc_hosts, host_tests, image_content, kubelet
from simulator.model.control_plane import etcd_version
from simulator.model.expiry import rotate_kubelet_certificate
from simulator.model.file_ops import certificate_path
from simulator.model.machine import (
    ETCD_DATA,
    KUBELET_CERTIFICATE,
    KUBELET_CONF,
    MANIFESTS,
    REBOOT_REQUEST,
    REBOOT_REQUIRED,
    RESOLVED_FILE,
    SHUTDOWN_SCHEDULE,
    SHUTTING_DOWN,
    Machine,
)
from simulator.model.model import Model
from simulator.model.next_boot import next_boot

PROBE = 2.0
"""Seconds that the script waits for an address that does not answer at all."""
DATA_DIRECTORIES = ("/var/lib/kubelet", "/var/lib/containerd", "/var/lib/etcd")


def _probed(machine: Machine, query: FactsQuery) -> Iterator[tuple[str, int]]:
    yield from query.probe
    yield from ((address, port) for address, port, manifest in query.balancers if machine.files.exists(f"{MANIFESTS}/{manifest}"))


def _registry_users(machine: Machine, query: FactsQuery) -> dict[str, ManagedFile]:
    if SEALOS_REGISTRY_USERS not in query.files or not machine.registry.htpasswd:
        return {}
    return {SEALOS_REGISTRY_USERS: ManagedFile("", hashlib.sha256(machine.registry.htpasswd.encode()).hexdigest())}


def reply(model: Model, machine: Machine, address: str, port: int) -> Reply:
    """How a connection from this machine ends."""
    if model.control_planes.connects(machine, address, port, model.now()):
        return Reply.ACCEPTED
    target = model.network.target(machine, address)
    if target is None:
        return Reply.SILENT
    return model.network.filtered(machine, target, port) or Reply.REFUSED


def probing(model: Model, machine: Machine, query: FactsQuery) -> float:
    """Seconds that the probes take. They run side by side, and a machine that runs refuses a closed port at once."""
    now = model.now()
    silent = (model.control_planes.silent(machine, address, port, now) for address, port in _probed(machine, query))
    return (PROBE if any(silent) else 0.0) + host_tests.waiting(machine, query)


def host_facts(model: Model, machine: Machine, query: FactsQuery, observer_now: float) -> HostFacts:
    """All facts of a machine."""
    now = model.now()
    rotate_kubelet_certificate(machine, model.machines.values(), now)
    hardware = machine.hardware
    fitness = query.fitness or query.preflight
    needs = USUAL | query.needs if fitness else Needs()
    since, bridge = machine.bridge
    unmanaged = (path for path in (*query.files, *machine.files.below(API_SERVER_FILES)) if path not in machine.managed)
    files = machine.managed_files() | {path: ManagedFile("", machine.files.sha256(path)) for path in unmanaged}
    files |= _registry_users(machine, query)
    probed = _network_probe(model, machine, query.network)
    refusals = _refusals(model, machine) if query.pod and machine.units.answers("containerd") else {}
    facts = HostFacts(
        machine_id=machine.machine_id,
        hostname=machine.hostname,
        boot_id=machine.boot_id,
        arch=hardware.arch,
        skew=now + machine.skew - observer_now,
        hardware_id=machine.hardware_id,
        serial_number=machine.serial_number,
        cpus=hardware.cpus,
        memory_mib=hardware.memory_mib,
        cgroup=hardware.cgroup,
        systemd=hardware.systemd,
        ipvs=hardware.ipvs,
        modules_missing=hardware.modules_missing & needs.modules,
        tools_missing=hardware.tools_missing & needs.commands,
        read_only=hardware.read_only & needs.paths,
        asked=query.needs,
        distribution=hardware.distribution if fitness else (),
        kernel="6.1.0-28" if fitness else "",
        default_routes=hardware.default_routes if query.preflight else None,
        disks=machine.disks(),
        addresses=model.network.addresses_of(machine)
        | ({bridge} if since == (machine.boots, machine.era) else frozenset())
        | frozenset(filter(None, [model.control_planes.held_address(machine, now), hardware.ipv6])),
        ipv6_beside={machine.address: hardware.ipv6} if hardware.ipv6 else {},
        ipv6_default_route=query.preflight and bool(hardware.ipv6),
        ssh_address=machine.address if query.ssh_address else "",
        routes=hardware.routes if query.preflight else (),
        is_in_vip_network=True if query.vip else None,  # all machines are on one switch
        vip_owner=_vip_owner(model, machine, query),
        swap_mib=hardware.swap_mib if fitness else 0,
        noexec=hardware.noexec if fitness else (),
        listening=model.control_planes.listening(machine, now),
        holders={port: "nginx (process 812)" for port in query.ports if port in hardware.busy_ports},
        answers=frozenset((a, p) for a, p in _probed(machine, query) if model.control_planes.connects(machine, a, p, now)),
        unanswered=frozenset((a, p) for a, p in query.probe if not model.control_planes.connects(machine, a, p, now)),
        refused=frozenset((a, p) for a, p in query.probe if reply(model, machine, a, p) is Reply.REFUSED),
        nameservers=hardware.nameservers,
        has_resolved=machine.files.exists(RESOLVED_FILE),
        pod_nameservers=hardware.nameservers if query.preflight else None,
        firewalls=(machine.firewall,) if machine.firewall else (),
        firewall_intact=machine.firewall_rules is not None,
        reboot_required=query.reboot and machine.files.exists(REBOOT_REQUIRED),
        reboot_requested=machine.files.exists(REBOOT_REQUEST),
        shutdown_at=float(machine.files.text(SHUTDOWN_SCHEDULE)) if machine.files.exists(SHUTDOWN_SCHEDULE) else None,
        shutting_down=machine.files.exists(SHUTTING_DOWN),
        shutdown_blocked=(query.reboot or machine.files.exists(REBOOT_REQUEST)) and machine.installing,
        next_boot=next_boot(machine) if query.next_boot else None,
        directories_missing=frozenset(path for path in query.directories if not machine.files.exists(path)),
        leftovers=machine.leftovers() if query.preflight else (),
        traces=_traces(machine) if query.preflight and machine.owner is None else None,
        owner=machine.owner,
        fence=machine.fence,
        generation=machine.generation,
        kubelet_flags=kubelet.proven_flags(machine)[0],
        registration=Registration.parse(kubelet.proven_flags(machine)[1]),
        kubelet_patch=machine.files.text(kubelet.OWN_PATCH),
        has_protection_mark=machine.files.exists(PROTECTION_MARK),
        has_dns_patch=machine.files.exists(DNS_PATCH),
        kubelet_capacity=kubelet.proven_config(machine),
        node_address="".join(machine.node_ips[:1]),
        node_ipv6="".join(machine.node_ips[1:]),
        journal=dict(machine.journal),
        jobs=machine.jobs.facts(),
        parts=frozenset(machine.store) if machine.verified_boot == machine.boots else frozenset(),
        moved_tags={tag: digest for tree in machine.registry.trees.values() for tag, digest in tree.moved.items()},
        deliveries=tuple(delivery for tree in machine.registry.trees.values() for delivery in tree.recorded()),
        files=files,
        content=image_content.observe(machine, query.rootfs),
        hosts_block=etc_hosts.block(machine.hosts_text),
        hosts_overridden=etc_hosts.overridden(machine.hosts_text),
        units={name: machine.units.table[name].state for name in query.units if name in machine.units.table},
        unit_errors={name: unit.error for name, unit in machine.units.table.items() if unit.state in ("activating", "failed")},
        proxy_error=machine.units.refusals.get("kube-proxy", "") if query.network else "",
        has_leaked_addresses=bool(refusals) and machine.units.has_leaked_addresses(),
        directory_failure=machine.directory_failure() if machine.files.exists(kubelet.CONFIG) else "",
        pod_failure=refusals.get("pod", ""),
        pod_network_failure=refusals.get("network") or refusals.get("pod", ""),
        unwritable=tuple(path for path in DATA_DIRECTORIES if path in hardware.read_only),
        data=data_markers.observe(machine, query.volumes) if query.registry else DataFacts(),
        mounts=data_disks.observe(machine, query, now),
        lacks_curl=machine.lacks_curl,
        lacks_openssl="openssl" in machine.hardware.tools_missing,
        timer_failure=machine.timer_failure,
        registry_empty=bool(query.registry) and _lacks_images(machine, query.registry),
        pod_crashes=_pod_crashes(model, machine, query),
        damaged_manifests=machine.damaged_manifests() if query.static_pods else frozenset(),
        manifests=machine.files.names(MANIFESTS),
        static_pods=machine.static_pods(),
        pod_images=_pod_images(machine),
        network_probe=probed,
        pod_probe=model.control_planes.pod_network.probe_from_pods(machine, query.network, probed) if query.network and probed else None,
        kubelet_server=machine.files.text(KUBELET_CONF).removeprefix("server: ").strip(),
        api_addresses=() if "init" in machine.journal else tuple(etc_hosts.addresses(machine.hosts_text, _api_name(machine))),
        peer_address=machine.peer_address,
        kubelet_certificate=machine.files.text(KUBELET_CERTIFICATE),
        previous_versions=frozenset(machine.previous_manifests),
        certificates=_certificates(machine) if query.certificates else {},
        etcd=_etcd(model, machine, now) if query.etcd else None,
        etcd_divergence=machine.etcd_divergence if query.etcd else "",
        snapshots=machine.snapshots,
        backups=copies_in(machine.backups) if machine.backups else (),
    )
    return host_tests.with_test_results(facts, machine, query, now)


def _vip_owner(model: Model, machine: Machine, query: FactsQuery) -> str:
    """A machine that runs answers ARP, whatever its firewall does."""
    other = model.network.at(query.vip) if any(address == query.vip for address, _ in query.probe) else None
    return "02:00:00:00:00:01" if other is not None and other is not machine and other.powered else ""


def _traces(machine: Machine) -> NetworkTraces:
    """The bridge of the pods stays until the machine is cleaned or boots."""
    since, address = machine.bridge
    return NetworkTraces(links={"cni0": (address,)} if address and since == (machine.boots, machine.era) else {})


def _refusals(model: Model, machine: Machine) -> dict[str, str]:
    """What containerd answers to a test pod. Flannel's plugin needs a file that its agent writes after each boot."""
    agent = model.control_planes.pod_network.agents.get(machine.name)
    if agent is not None and agent.life[1] == machine.era and agent.life[0] != machine.boots:
        return {**machine.units.refusals, "network": "open /run/flannel/subnet.env: no such file or directory"}
    return machine.units.refusals


def _runtime_hangs(machine: Machine) -> bool:
    return machine.units.active("containerd") and machine.units.table["containerd"].hangs


def _lacks_images(machine: Machine, path: str) -> bool:
    tree = machine.registry.trees.get(path)
    return tree is None or not tree.blobs or not tree.links


def _pod_crashes(model: Model, machine: Machine, query: FactsQuery) -> dict[str, str]:
    """What the containers of the static pods have printed before they ended. Only a runtime that answers can tell."""
    if not query.static_pods or _runtime_hangs(machine) or not machine.units.active("containerd"):
        return {}
    lines = {manifest.removesuffix(".yaml"): line for (name, manifest), line in model.pods.crashing.items() if name == machine.name}
    if not machine.files.exists(ETCD_DATA) and model.pods.answers(machine, "etcd.yaml", model.now()):
        lines["etcd"] = "discovery failed: member 8e9e05c52164694d has already been bootstrapped"
    kube = model.control_planes.of(machine)
    member = kube.etcd.members.get(model.control_planes.member_of(machine) or "") if kube is not None else None
    if member is not None and member.crash and model.pods.answers(machine, "etcd.yaml", model.now()):
        lines["etcd"] = member.crash
    return {name: f"{name} keeps crashing (exit code 1): {line}" for name, line in lines.items()}


def _network_probe(model: Model, machine: Machine, query: NetworkQuery | None) -> NetworkProbe | None:
    if query is None:
        return None
    planes, now = model.control_planes, model.now()
    kube = planes.of(machine)
    servers = (model.machines.get(member.machine) for member in kube.etcd.members.values()) if kube is not None else ()
    reached = (server for server in servers if server is not None and model.network.reaches(machine, server))
    api_answers = kube is not None and any(planes.api_up(server, kube, now) for server in reached)
    return planes.pod_network.probe(machine, kube, query, now, api_answers=api_answers)


def _api_name(machine: Machine) -> str:
    return machine.files.text(KUBELET_CONF).removeprefix("server: https://").partition(":")[0]


def _pod_images(machine: Machine) -> dict[str, str]:
    found = {}
    for name in machine.files.names(MANIFESTS):
        image = re.search(r"image: (\S+)", machine.files.text(f"{MANIFESTS}/{name}"))
        if image is not None:
            found[name] = image.group(1)
    return found


def _certificates(machine: Machine) -> dict[str, str]:
    found = {}
    for name in (*certificate_texts.LEAVES, *certificate_texts.MORE_LEAVES):
        text = machine.files.text(certificate_path(name))
        at = text.find("-----BEGIN CERTIFICATE-----")
        if at >= 0:
            found[name] = text[at:]
    return found


def _etcd(model: Model, machine: Machine, now: float) -> EtcdFacts | None:
    kube = model.control_planes.of(machine)
    member_id = model.control_planes.member_of(machine)
    can_ask = "curl" not in machine.hardware.tools_missing or machine.units.answers("containerd")  # else etcdctl in its container
    if kube is None or member_id is None or not can_ask:
        return None
    etcd = model.control_planes.etcd_of(machine, kube)
    member = etcd.members.get(member_id)
    if member is None or not model.control_planes.etcd_runs(machine, member, now) or now < member.busy_until:
        return None
    healthy = model.control_planes.etcd_healthy(machine, kube, now)
    members = etcd.member_list() if healthy else ()  # reading the list needs the quorum
    alarms = tuple(sorted(etcd.alarms, key=repr))
    data = etcd.mark(now) if healthy else None
    return EtcdFacts(etcd.id, member_id, healthy and not alarms, members, etcd_version(machine), etcd.database(member), alarms, data)
