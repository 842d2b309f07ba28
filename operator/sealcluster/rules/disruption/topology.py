"""Tell which hosts may be out of service together, by their rack or zone.

Replicas are spread over such domains, so one domain may be lost, but not two. `spec.rollout.topologyKey` names the label and promises
that storage follows it too. Without that field, the well-known label for zones only keeps drains apart, and loosens nothing.
"""

from collections import Counter
from collections.abc import Iterable

from sealcluster.core.host_view import HostView
from sealcluster.core.reuse import reusable
from sealcluster.core.view import ClusterView
from sealcluster.rules.removal.replacements import arrivals

ZONE_LABEL = "topology.kubernetes.io/zone"


def topology_key(view: ClusterView) -> str:
    """Return the label whose values are the domains."""
    return view.spec.rollout.topology_key or ZONE_LABEL


def domain_of(view: ClusterView, host: HostView) -> str:
    """Return the host's rack or zone; empty if it has none."""
    return _domains(view)[host.name]


@reusable
def _domains(view: ClusterView) -> dict[str, str]:
    """Return the domain of each host. One that gets a new name has that of its new entry, once its Node has gone."""
    labelled = {host.name: _label_of(view, host) for host in view.hosts.values()}
    return labelled | {former: labelled[former] or labelled[new] for former, new in arrivals(view).successors.items()}


def _label_of(view: ClusterView, host: HostView) -> str:
    """Return the value of the host's label. Its Node tells that of a host that has left the spec, or that a cloud has labelled."""
    key, node = topology_key(view), view.node(host)
    in_spec = host.spec.labels.get(key) if host.spec is not None else None
    return in_spec or (node.labels.get(key, "") if node is not None else "")


def in_other_domains(view: ClusterView, host: HostView, names: Iterable[str]) -> list[str]:
    """Return those of the hosts that are apart from this one. With `topologyKey`, a host without the label is a domain of its own."""
    domains, has_key = _domains(view), view.spec.rollout.topology_key is not None
    own = domains[host.name]
    if not own:
        return [name for name in names if name != host.name] if has_key else []
    together = {own} if has_key else {own, ""}
    return [name for name in names if domains[name] not in together]


def share_a_batch(view: ClusterView, host: HostView, other: HostView) -> bool:
    """Return True if these hosts may pass the gates for objects together."""
    are_workers = not host.was_control_plane and not other.was_control_plane
    return view.spec.rollout.topology_key is not None and are_workers and not in_other_domains(view, host, [other.name])


def most_workers_together(view: ClusterView) -> int:
    """Return the number of workers in the largest domain, with those that have none."""
    sizes = Counter(domain_of(view, host) for host in view.workers)
    return sizes.pop("", 0) + max(sizes.values(), default=0)
