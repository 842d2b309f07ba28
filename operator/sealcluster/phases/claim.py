"""Claim a host: first its entry in the durable inventory, then the owner file on the host."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.images import image_set
from sealcluster.core.ops import Claim as ClaimOp
from sealcluster.core.ops import Job
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.state import InventoryEntry
from sealcluster.core.view import CLAIMED, ClusterView, HostView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.bootstrap import reserved_ports
from sealcluster.rules.environment import host_env
from sealcluster.rules.firewall import before_new_hosts
from sealcluster.rules.node_addresses import changed_addresses
from sealcluster.rules.preflight import excluded, preflight

CLAIM = ActionType("claim", "claim", Stops.NOTHING)
UPDATE = ActionType("update", "update its record", Stops.NOTHING)


class Claim(Phase):
    """The first change on a host. Once the inventory has its entry, the owner file must follow, also if the cluster is being deleted."""

    name = "claim"
    title = "claiming hosts"
    cancel_on_deletion = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """Reachable hosts that passed preflight and are not ours yet, and entries of the inventory that are out of date."""
        free = [h.name for h in view.desired if h.facts is not None and not self._claimed(view, h)]
        out = excluded(preflight(view), free) if free else frozenset()
        firewalls = before_new_hosts(view) if free else ""
        actions = []
        done = 0
        for host in view.desired:
            if host.facts is None:
                continue
            if self._claimed(view, host):
                done += 1
                if view.images_for(host) and host.entry != _current(view, host):
                    actions.append(Action(self.name, UPDATE, host.name, "how to reach or clean it has changed"))
            elif host.name not in out:
                # A host that old records lack may be part of the cluster, and wait for its update.
                waiting_for = firewalls if view.desired_images(host) else "the cluster images"
                actions.append(Action(self.name, CLAIM, host.name, "it belongs to no cluster", waiting_for))
        return PhasePlan(tuple(actions), tuple(changed_addresses(view, self.name)), done=done, total=len(view.desired))

    @staticmethod
    def _claimed(view: ClusterView, host: HostView) -> bool:
        owner = host.facts.owner if host.facts else None
        return owner is not None and owner.cluster_id == view.state.cluster_id and host.entry is not None

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Write the inventory entry by compare-and-swap, then the owner file."""
        host = view.hosts[action.host]
        assert host.spec is not None and host.facts is not None
        if action.type is UPDATE:
            current = _current(view, host)
            await context.executor.update_state(lambda state: state.with_host(current) if host.name in state.inventory else state)
            return
        entry = InventoryEntry(
            name=host.name,
            address=str(host.spec.address),
            port=host.spec.port or view.spec.ssh.port,
            roles=host.roles,
            machine_id=host.facts.machine_id,
            host_key=host.host_key,
            user=str((host.spec.ssh.user if host.spec.ssh else None) or view.spec.ssh.user),
            credentials_secret=_secret_name(view, host),
            node_ip=host.node_ip,
            registry=serves(view, host),
            clean=clean_scripts(view, host),
            clean_env=clean_env(view, host),
            leaving=_acknowledged_lost(view, host),
        )
        if view.state.inventory.get(host.name) != entry:
            await context.executor.update_state(lambda state: state.with_host(entry))
        cluster = view.state.cluster_id
        await context.executor.run(
            host.name,
            Job(CLAIMED, digest(cluster, host.name), ClaimOp(cluster, host.name, ports=reserved_ports(view)), timeout=60),
            reason=Reason.HOST_CHANGE_FAILED,
        )


def _acknowledged_lost(view: ClusterView, host: HostView) -> bool:
    """True for a host that was acknowledged as lost and is back. It joined once and left the cluster, so it is cleaned first."""
    gone = view.initialized and view.cluster.reachable and view.node(host) is None
    return gone and host.entry is None and host.claimed and view.joined(host)


def _current(view: ClusterView, host: HostView) -> InventoryEntry:
    """The inventory entry by today's spec. Machine id and host key stay."""
    assert host.spec is not None and host.entry is not None
    return replace(
        host.entry,
        address=str(host.spec.address),
        port=host.spec.port or view.spec.ssh.port,
        roles=host.roles,
        user=str((host.spec.ssh.user if host.spec.ssh else None) or view.spec.ssh.user),
        credentials_secret=_secret_name(view, host),
        node_ip=host.node_ip,
        registry=serves(view, host),
        clean=clean_scripts(view, host),
        clean_env=clean_env(view, host),
    )


def serves(view: ClusterView, host: HostView) -> bool:
    """True if the host serves the cluster's registry, or once did."""
    return any(h.name == host.name for h in view.registry_hosts) or host.done("registry")


def clean_scripts(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Texts of the image's clean scripts, in the order in which they run."""
    scripts = view.updates.revision(host).scripts
    order = ("clean-registry", "clean-cri", "clean") if serves(view, host) else ("clean-cri", "clean")
    return tuple(scripts[name] for name in order if name in scripts)


def clean_env(view: ClusterView, host: HostView) -> dict[str, str]:
    """Environment of the clean scripts: the variables of the images' own env and the registry's address. Holds no secret."""
    names = {name for image in image_set(view.desired_images(host)) for name in image.env if "password" not in name.lower()}
    env = {name: value for name, value in host_env(view, host).items() if name in names}
    return {**env, "registryDomain": str(view.spec.registry.domain), "registryPort": str(view.spec.registry.port)}


def _secret_name(view: ClusterView, host: HostView) -> str:
    own = host.spec.ssh.credentials_secret_ref if host.spec and host.spec.ssh else None
    reference = own or view.spec.ssh.credentials_secret_ref
    return str(reference.name) if reference else ""
