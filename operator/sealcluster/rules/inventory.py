"""What the state record holds of a host: how to reach it, and how to clean it."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.core.host_view import HostView
from sealcluster.core.images import image_set
from sealcluster.core.state import InventoryEntry, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.rules.environment import host_env


def new_entry(view: ClusterView, host: HostView) -> InventoryEntry:
    """The entry of the machine that answers now."""
    assert host.facts is not None
    return _by_spec(view, host, InventoryEntry(host.name, "", 0, (), host.facts.machine_id, host.host_key))


def current_entry(view: ClusterView, host: HostView) -> InventoryEntry:
    """The host's entry by today's spec. Machine ID and host key stay."""
    assert host.entry is not None
    if view.images_for(host) and not host.maintenance and not view.state.restore.running:
        return _by_spec(view, host, host.entry)
    return _with_access(view, host, host.entry)  # it is cleaned by the images that it still runs


def _by_spec(view: ClusterView, host: HostView, entry: InventoryEntry) -> InventoryEntry:
    entry = _with_access(view, host, entry)
    return replace(
        entry, roles=host.roles, registry=_is_on_record(view, host, entry), clean=clean_scripts(view, host), clean_env=clean_env(view, host)
    )


def _with_access(view: ClusterView, host: HostView, entry: InventoryEntry) -> InventoryEntry:
    """Return the entry with all that is needed to reach the host once it has left the spec."""
    assert host.spec is not None
    return replace(
        entry,
        address=str(host.spec.address),
        port=host.spec.port or view.spec.ssh.port,
        user=str((host.spec.ssh.user if host.spec.ssh else None) or view.spec.ssh.user),
        credentials_secret=_secret_name(view, host),
        node_ip=host.node_ip,
        node_ipv6=host.node_ipv6 if view.spec.network.dual_stack else "",
    )


def serves(view: ClusterView, host: HostView) -> bool:
    """True if the host serves the cluster's registry, or once did."""
    return view.has_registry(host) or host.done("registry")


def _is_on_record(view: ClusterView, host: HostView, entry: InventoryEntry) -> bool:
    """Returns `InventoryEntry.registry`. A copy does not count: the order of spec.hosts would then decide where pushed images are."""
    before = entry.registry if view.redundant else host.done("registry")
    return before or any(h.name == host.name for h in view.registry_hosts)


def with_entry(view: ClusterView, state: StateRecord, entry: InventoryEntry) -> StateRecord:
    """Returns the record with this entry. The edit that makes a cluster redundant cannot be seen any more afterwards, so that is recorded too."""
    return replace(state.with_host(entry), redundant=state.redundant or (view.initialized and view.redundant))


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
