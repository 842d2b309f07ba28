"""Which hosts have a firewall that we open for the cluster, and who has to wait for that. Pure."""

from typing import NamedTuple

from sealcluster.api import ClusterImage, SealClusterSpec
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.images.builtin import CILIUM, FLANNEL
from sealcluster.core.journal_steps import CLAIM_JOB
from sealcluster.core.network.network_plugins import built_in_plugin, network_entries, plugin_of
from sealcluster.core.plan import ActionType, Stops, action_key
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.hosts.environment import host_env

FIREWALL = "firewall"
"""The name of the phase, and of its journal step."""
OPEN = ActionType("open", "open the firewall for the cluster", Stops.NOTHING)

LABEL = "sealcluster.io/firewall"
"""The label of a root file system image whose scripts leave the host's firewall on."""
VARIABLE = "manageFirewall"
"""The variable that people set to `false` to keep us out of a host's firewall."""

DEVICES = {
    FLANNEL: ("cni0", "flannel+"),
    CILIUM: ("cilium_+", "lxc+"),
    "calico": ("cali+", "tunl0", "vxlan.calico", "vxlan-v6.calico", "wireguard.cali", "wg-v6.cali", "bpfin.cali", "bpfout.cali"),
}
"""The interfaces of the plugins that the manual names. A final ``+`` stands for any ending. Most plugins with a bridge call it cni0."""
_FLANNEL_TUNNELS = ("vxlan", "wireguard")


class PodWays(NamedTuple):
    """Where packets of pods reach a host. The fields are those of `OpenFirewall`."""

    devices: tuple[str, ...]
    link_addresses: tuple[str, ...]


def pod_ways(view: ClusterView, host: HostView) -> PodWays:
    """Return the interfaces on which the host admits the pod network.

    The rules come before the plugin, and nobody may be there to change them later. So a plugin that the spec does not tell gets the
    devices of all known ones, and the host's own interface is left out only for a plugin that is certain to use a tunnel.
    """
    entries = network_entries(view.spec)
    is_known = bool(entries) and all(plugin_of(entry.ref) in DEVICES for entry in entries)
    plugins = {plugin_of(entry.ref) for entry in view.spec.images}  # also one that only adds policies has devices
    devices = tuple(device for plugin, names in DEVICES.items() if plugin in plugins or not is_known for device in names)
    if entries and all(_always_tunnels(view.spec, entry) for entry in entries):
        return PodWays(devices, ())
    return PodWays(devices, tuple(sorted({*view.ips(host), *view.wanted_ips(host)} - {""})))


def _always_tunnels(spec: SealClusterSpec, entry: ClusterImage) -> bool:
    """Return True for a built-in plugin without a setting that could make it send pods' packets as they are."""
    plugin = built_in_plugin(entry.ref)
    is_edited = entry.args is not None or any(config.path.startswith(("manifests/", "charts/")) for config in spec.configs)
    if not plugin or is_edited:
        return False
    if plugin == CILIUM:
        return not entry.values_from and not (entry.values or {}).get("chartValues")
    return all(env.get("flannelBackend", "vxlan") in _FLANNEL_TUNNELS for env in (spec.env, entry.env))


def managed(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's firewall is on and ours to open.

    An image asks for that with a label. Once the firewall has our rules, we keep them up whatever the image is.
    """
    if host.facts is None or not host.facts.firewalls:
        return False
    has_our_rules = FIREWALL in host.facts.journal
    if not has_our_rules and not image_leaves_firewall_on(view, host):
        return False
    return host_env(view, host).get(VARIABLE) != "false"


def image_leaves_firewall_on(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's images are known, and leave its firewall to us."""
    return any(image.labels.get(LABEL) == "true" for image in view.desired_images(host))


def public_port(view: ClusterView, host: HostView) -> int:
    """Return the port that is open to everybody, which is the API server's. It is 0 on a worker, which has none."""
    return int(view.spec.endpoint.port) if host.was_control_plane else 0


def rules_digest(view: ClusterView, host: HostView) -> str:
    """Return the digest of the rules that the host needs."""
    assert host.facts is not None
    pods = ",".join(view.spec.network.pod_subnets)
    ways = (",".join(names) for names in pod_ways(view, host))
    return digest(view.node_addresses_digest, pods, public_port(view, host), *ways, *host.facts.firewalls)


def outdated(view: ClusterView, host: HostView) -> bool:
    """Return True if the host needs other rules than it has."""
    if host.facts is None or not managed(view, host):
        return False
    up_to_date = host.facts.firewall_intact and host.done(FIREWALL, rules_digest(view, host))
    return not up_to_date


def opening(view: ClusterView, host: HostView) -> bool:
    """Return True while the host's firewall may still block hosts of the cluster, and we are about to change that."""
    return outdated(view, host) or action_key(FIREWALL, host.name, OPEN) in view.running_keys


def may_be_opened(view: ClusterView, host: HostView) -> bool:
    """Return True while the firewall is `opening`, or may turn out to be once the images are known."""
    if host.facts is None or not host.facts.firewalls:
        return False
    is_undecided = not view.desired_images(host) and FIREWALL not in host.facts.journal and not view.joined(host)
    return host_env(view, host).get(VARIABLE) != "false" if is_undecided else opening(view, host)


def wait_before_claims(view: ClusterView) -> Wait | None:
    """Return the wait for a firewall that must open before new hosts are claimed, or None.

    Only then can preflight tell whether the new hosts reach the cluster.
    """
    for host in (*view.joined_control_plane, *view.registry_hosts):
        failing = action_key(FIREWALL, host.name, OPEN) in view.failures
        if follows_cluster(view, host) and opening(view, host) and not failing:
            return waits.firewall(host.name)
    return None


def follows_cluster(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's rules are reconciled with the cluster: from its claim on, until it has left."""
    owner = host.facts.owner if host.facts is not None else None
    if owner is None or owner.cluster_id != view.state.cluster_id or owner.name != host.name:
        return False
    if host.entry is None or not host.done(CLAIM_JOB):
        return False
    return not host.leaving or view.joined(host)
