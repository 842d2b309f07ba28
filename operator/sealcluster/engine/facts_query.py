"""What to ask of each host, by its role and by how far it has joined."""

from __future__ import annotations

from itertools import islice

from sealcluster.api import Host, Reboot
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.key_files import SIGNING_FILES
from sealcluster.core.needs import USUAL, Needs, needs_of
from sealcluster.core.network_facts import NetworkQuery
from sealcluster.core.ports import FactsQuery
from sealcluster.engine.knowledge import Knowledge
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH
from sealcluster.rules.encryption import foreign_key_file
from sealcluster.rules.load_balancer import balancer_targets
from sealcluster.rules.preflight.checks import checked_ports, join_ports, member_ports

MAX_PROBED = 100
"""Hosts that want to join to which a control-plane host connects at each observation."""


def facts_query(known: Knowledge, name: str, network: NetworkQuery | None = None) -> FactsQuery:
    """What to ask of this host now."""
    host = HostView(name, known.host_spec(name), known.state.inventory.get(name))
    touched = host.entry is not None
    checked = not touched or host.leaving or known.desired.deleting  # is it fit to join, is it clean enough to leave
    balancers = balancer_targets(known.desired.spec) if touched and not host.is_control_plane else ()
    etcd, certificates = touched and host.was_control_plane, touched and host.is_control_plane
    ports = () if touched else checked_ports(known.desired.spec)
    keys = ENCRYPTION_PATH if known.state.hardened else foreign_key_file(known.desired.spec, known.state)
    files = (keys,) if etcd and keys else ()
    authorities = SIGNING_FILES if etcd else ()
    probe = (*_join_targets(known, host), *_joining_targets(known, host), *_address_targets(known, host))
    return FactsQuery(
        files=(*files, *authorities),
        directories=known.desired.spec.kubeadm.patch_directories,
        etcd=etcd,
        certificates=certificates,
        probe=probe,
        balancers=balancers,
        network=network,
        ports=ports,
        preflight=checked,
        needs=Needs() if touched else needs_of(tuple(image for images in known.images.values() for image in images)) - USUAL,
        ssh_address=host.spec is not None and host.spec.only_for_ssh,
        reboot=known.desired.spec.rollout.reboot is Reboot.IF_REQUIRED,
    )


def _join_targets(known: Knowledge, host: HostView) -> tuple[tuple[str, int], ...]:
    """What a host that is not part of the cluster must reach to join. Thousands may ask, so this looks at the serving hosts only."""
    facts = known.observations[host.name].facts
    joins = host.entry is None or (facts is not None and not facts.done(JOIN_JOB) and not facts.done(INIT_JOB))
    if host.spec is None or host.leaving or not joins or not known.state.init.initialized:
        return ()
    ports = join_ports(known.desired.spec, control_plane=host.is_control_plane)
    serving = sorted((known.cluster.ready_control_plane or {known.state.init.host}) - {host.name})
    specs = (spec for spec in map(known.host_spec, serving) if spec is not None)
    return tuple((address, port) for spec in specs if (address := _node_ip(known, spec)) for port in ports)


def _node_ip(known: Knowledge, spec: Host) -> str:
    return HostView(spec.name, spec, known.state.inventory.get(spec.name), known.facts.get(spec.name)).node_ip


def _joining_targets(known: Knowledge, host: HostView) -> tuple[tuple[str, int], ...]:
    """What a serving control-plane host must reach on hosts that want to join, without those that we cannot reach either."""
    if host.leaving or host.name not in {known.state.init.host, *known.cluster.ready_control_plane}:
        return ()
    joining = (h for h in known.desired.spec.hosts if str(h.name) != host.name and _may_join(known, str(h.name)))
    return tuple(
        (address, port)
        for h in islice(joining, MAX_PROBED)
        if (address := _node_ip(known, h))
        for port in member_ports(known.desired.spec, control_plane=h.is_control_plane)
    )


def _address_targets(known: Knowledge, host: HostView) -> tuple[tuple[str, int], ...]:
    """Where another machine must not answer: the address that the control plane of a new cluster will have."""
    endpoint = known.desired.spec.endpoint
    new = host.entry is None and host.is_control_plane and not known.state.init.initialized
    return ((str(endpoint.address), int(endpoint.port)),) if endpoint.address and new else ()


def _may_join(known: Knowledge, name: str) -> bool:
    """True for a host that is not part of the cluster. One that was not observed yet is new if it is not in the inventory."""
    observation = known.observations.get(name)
    if observation is None or (observation.facts is None and observation.error is None):
        return name not in known.state.inventory
    return observation.facts is not None and not (observation.facts.done(JOIN_JOB) or observation.facts.done(INIT_JOB))
