"""What the state record holds of a host: how to reach it, and how to clean it."""

from dataclasses import replace

from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import image_set
from sealcluster.core.state.hosts import InventoryEntry
from sealcluster.core.view import ClusterView
from sealcluster.rules.hosts.environment import host_env
from sealcluster.rules.hosts.host_scripts import host_scripts
from sealcluster.rules.removal.replacements import is_replacing


def new_entry(view: ClusterView, host: HostView) -> InventoryEntry:
    """Return a new inventory entry for the machine that answers now."""
    assert host.facts is not None
    preparing = bool(host_scripts(view, host)) and not host.has_begun_to_join
    identity = InventoryEntry(host.name, "", 0, (), host.facts.machine_id, host.host_key, preparing=preparing)
    identity = replace(identity, replaces_others=is_replacing(view, host))
    if known := host.entry or view.state.first_keys.get(host.name):
        identity = replace(identity, replaced_keys=known.replaced_keys, reinstalled=known.reinstalled)
    return _by_spec(view, host, identity)


def current_entry(view: ClusterView, host: HostView) -> InventoryEntry:
    """Return the host's entry, updated from the present spec. Its machine ID and host key stay."""
    assert host.entry is not None
    entry = replace(host.entry, replaces_others=is_replacing(view, host))
    follows_spec = view.images_for(host) and not host.set_aside and not view.restoring
    if follows_spec:
        return _by_spec(view, host, entry)
    return _with_access(view, host, entry)  # it is cleaned by the images that it still runs


def _by_spec(view: ClusterView, host: HostView, entry: InventoryEntry) -> InventoryEntry:
    """Return the entry with all that the spec determines: the access to the host, its roles and its clean scripts."""
    entry = _with_access(view, host, entry)
    return replace(
        entry,
        roles=host.roles,
        registry=_is_or_was_registry_host(view, host, entry),
        clean=clean_scripts(view, host),
        clean_env=clean_env(view, host),
    )


def _with_access(view: ClusterView, host: HostView, entry: InventoryEntry) -> InventoryEntry:
    """Return the entry with all that is needed to reach the host once it has left the spec."""
    assert host.spec is not None
    own_user = host.spec.ssh.user if host.spec.ssh else None
    return replace(
        entry,
        address=str(host.spec.address),
        port=host.spec.port or view.spec.ssh.port,
        user=str(own_user or view.spec.ssh.user),
        credentials_secret=_secret_name(view, host),
        node_ip=host.node_ip,
        node_ipv6=host.node_ipv6 if view.spec.network.dual_stack else "",
    )


def _has_or_had_registry(view: ClusterView, host: HostView) -> bool:
    """Return True if the host serves the cluster's registry or a copy of it, or once did."""
    return view.has_registry(host) or host.done("registry")


def _is_or_was_registry_host(view: ClusterView, host: HostView, entry: InventoryEntry) -> bool:
    """Return True if the host serves or served the cluster's registry itself. This is `InventoryEntry.registry`.

    A copy does not count, because the order of spec.hosts would then decide where pushed images are.
    """
    served_before = entry.registry if view.redundant else host.done("registry")
    return served_before or any(other.name == host.name for other in view.registry_hosts)


def clean_scripts(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the texts of the image's clean scripts, in the order in which they run."""
    scripts = view.updates.revision(host).scripts
    order = ["clean-cri", "clean"]
    if _has_or_had_registry(view, host):
        order.insert(0, "clean-registry")
    return tuple(scripts[name] for name in order if name in scripts)


def clean_env(view: ClusterView, host: HostView) -> dict[str, str]:
    """Return the environment of the clean scripts: the variables that the images declare, and the registry's address.

    It holds no secret, because it is stored in the state record.
    """
    names: set[str] = set()
    for image in image_set(view.desired_images(host)):
        names.update(name for name in image.env if "password" not in name.lower())
    env = {name: value for name, value in host_env(view, host).items() if name in names}
    return {**env, "registryDomain": str(view.spec.registry.domain), "registryPort": str(view.spec.registry.port)}


def _secret_name(view: ClusterView, host: HostView) -> str:
    """Return the name of the Secret with the host's SSH credentials: its own, else the cluster's, else empty."""
    own = None
    if host.spec is not None and host.spec.ssh:
        own = host.spec.ssh.credentials_secret_ref
    reference = own or view.spec.ssh.credentials_secret_ref
    return str(reference.name) if reference else ""
