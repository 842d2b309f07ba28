"""What etcd knows about itself: its alarms, its size against its quota, and its list of members. Pure."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator
from urllib.parse import urlsplit

from sealcluster.core.facts import EtcdAlarm, EtcdDatabase, EtcdFacts, ObservedMember
from sealcluster.core.host_view import HostView
from sealcluster.core.quorum import etcd_state, foreign_members
from sealcluster.core.view import ClusterView
from sealcluster.rules.node_addresses import at_rest

NOSPACE = "NOSPACE"
CORRUPT = "CORRUPT"
MIB = 1 << 20
NEARLY_FULL = 0.8
"""Share of the quota from which people are warned."""
FULL = 0.9
"""Share of the quota from which a member has no room. An alarm that is cleared above it would soon be back."""


def answers(view: ClusterView) -> dict[str, EtcdFacts]:
    """Returns what the members of the cluster's own etcd have answered, by host."""
    foreign = foreign_members(view)
    hosts = (h for h in view.joined_control_plane if h.name not in foreign)
    return {h.name: h.facts.etcd for h in hosts if h.facts is not None and h.facts.etcd is not None}


def in_quorum(view: ClusterView) -> dict[str, EtcdFacts]:
    """Returns the answers of the members that reach a quorum. The others may not know that an alarm was cleared."""
    return {name: etcd for name, etcd in answers(view).items() if etcd.members}


def alarms(view: ClusterView, name: str) -> list[EtcdAlarm]:
    """Returns etcd's alarms of this name."""
    return list(dict.fromkeys(alarm for etcd in in_quorum(view).values() for alarm in etcd.alarms if alarm.name == name))


def exceeds(database: EtcdDatabase, share: float) -> bool:
    """Tells whether the database takes at least this share of its quota."""
    return database.quota > 0 and database.size >= share * database.quota


def fullest(view: ClusterView) -> EtcdDatabase | None:
    """Returns the database that is closest to its quota; None if no member answers."""
    databases = [etcd.database for etcd in answers(view).values()]
    return max(databases, key=lambda d: (d.size / d.quota if d.quota else 0.0, d.size), default=None)


def space_warning(view: ClusterView) -> str:
    """Returns a warning if etcd is nearly full. It leaves out the size, because each new text costs a write of the status."""
    database = fullest(view)
    if database is None or not exceeds(database, NEARLY_FULL):
        return ""
    return f"the database takes more than {NEARLY_FULL:.0%} of its quota of {database.quota // MIB} MiB"


def member_differences(view: ClusterView) -> list[str]:
    """Returns how etcd's list of members differs from the hosts, each with its remedy. Hosts that join, move or leave are left out."""
    if view.state.restore.running or not in_quorum(view):
        return []
    return [*_strangers(view), *_hosts_without_member(view), *_wrong_addresses(view)]


def members_without_host(view: ClusterView) -> list[ObservedMember]:
    """Returns the members that are on none of the control-plane hosts."""
    etcd = etcd_state(view)
    hosts = (h for h in view.hosts.values() if h.was_control_plane or h.is_control_plane)
    known = {etcd.member(h.name, h.peer_ip) for h in hosts}
    return [member for member in etcd.members if member not in known]


def _strangers(view: ClusterView) -> Iterator[str]:
    for member in members_without_host(view):
        addition = "add its host to spec.hosts, or " if view.adopted else ""
        yield (
            f"etcd lists the member {member.name or member.id} at {', '.join(member.peer_urls)}, which is no control-plane host: "
            f"{addition}run `etcdctl member remove {member.id}`"
        )


def _hosts_without_member(view: ClusterView) -> Iterator[str]:
    etcd, answering = etcd_state(view), in_quorum(view)
    for host in _settled(view):
        if host.name not in answering and etcd.member(host.name, host.peer_ip) is None:
            yield f"etcd lists no member for {host.name}: remove the host from spec.hosts and add it again"


def _wrong_addresses(view: ClusterView) -> Iterator[str]:
    etcd = etcd_state(view)
    for host in _settled(view):
        member = etcd.member(host.name)
        if member is not None and _leads_elsewhere(member, host):
            yield (
                f"etcd lists {host.name} at {', '.join(member.peer_urls)}, an address that the host does not have: "
                f"run `etcdctl member update {member.id} --peer-urls=https://{host.peer_ip}:2380`"
            )


def _settled(view: ClusterView) -> list[HostView]:
    return [h for h in view.control_plane if h.facts is not None and view.joined(h) and at_rest(view, h)]


def _leads_elsewhere(member: ObservedMember, host: HostView) -> bool:
    """Tells whether none of the member's URLs has an address of the host. Peers may use another network than Nodes, or DNS names."""
    assert host.facts is not None
    addresses = [_ipv4_in(url) for url in member.peer_urls]
    return bool(addresses) and all(addresses) and host.facts.addresses.isdisjoint(addresses)


def _ipv4_in(url: str) -> str:
    try:
        return str(ipaddress.IPv4Address(urlsplit(url).hostname))
    except ValueError:  # a name, which only the hosts can resolve
        return ""
