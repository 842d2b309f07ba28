"""Interpret what etcd reports of itself: its alarms, its size against its quota, and its list of members."""

import ipaddress
from collections.abc import Iterator
from functools import lru_cache
from urllib.parse import urlsplit

from sealcluster.core.etcd.quorum import etcd_state, foreign_members
from sealcluster.core.facts import EtcdAlarm, EtcdDatabase, EtcdFacts, ObservedMember
from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView
from sealcluster.rules.network.node_addresses import at_rest

NOSPACE = "NOSPACE"
CORRUPT = "CORRUPT"
MIB = 1 << 20
NEARLY_FULL = 0.8
"""Share of the quota from which people are warned."""


def answers(view: ClusterView) -> dict[str, EtcdFacts]:
    """Return what the members of the cluster's own etcd have answered, by host."""
    foreign = foreign_members(view)
    by_host = {}
    for host in view.joined_control_plane:
        if host.name in foreign:
            continue
        if host.facts is not None and host.facts.etcd is not None:
            by_host[host.name] = host.facts.etcd
    return by_host


def in_quorum(view: ClusterView) -> dict[str, EtcdFacts]:
    """Return the answers of the members that reach a quorum. The others may not know that an alarm was cleared."""
    return {name: etcd for name, etcd in answers(view).items() if etcd.members}


def alarms(view: ClusterView, name: str) -> list[EtcdAlarm]:
    """Return etcd's alarms of this name, each of them once."""
    reported: list[EtcdAlarm] = []
    for etcd in in_quorum(view).values():
        reported += [alarm for alarm in etcd.alarms if alarm.name == name]
    return list(dict.fromkeys(reported))


def exceeds(database: EtcdDatabase, share: float) -> bool:
    """Return whether the database takes at least this share of its quota."""
    return database.quota > 0 and database.size >= share * database.quota


def fullest(view: ClusterView) -> EtcdDatabase | None:
    """Return the database that is closest to its quota, or None if no member answers."""

    def fullness(database: EtcdDatabase) -> tuple[float, int]:
        share = database.size / database.quota if database.quota else 0.0
        return share, database.size

    databases = [etcd.database for etcd in answers(view).values()]
    return max(databases, key=fullness, default=None)


def space_warning(view: ClusterView) -> str | None:
    """Return a warning if etcd is nearly full. It omits the size, because each new text costs a write of the status."""
    database = fullest(view)
    if database is None or not exceeds(database, NEARLY_FULL):
        return None
    return f"the database takes more than {NEARLY_FULL:.0%} of its quota of {database.quota // MIB} MiB"


def member_differences(view: ClusterView) -> list[str]:
    """Describe each difference between etcd's list of members and the hosts, with its remedy.

    Hosts that join, move or leave are left out.
    """
    if view.restoring or not in_quorum(view):
        return []
    return [*_unknown_members(view), *hosts_without_member(view).values(), *_wrong_addresses(view)]


def members_without_host(view: ClusterView) -> list[ObservedMember]:
    """Return the members that are on none of the control-plane hosts."""
    etcd = etcd_state(view)
    hosts = (host for host in view.hosts.values() if host.was_control_plane or host.is_control_plane)
    known = {etcd.member(host.name, host.peer_ip) for host in hosts}
    return [member for member in etcd.members if member not in known]


def _unknown_members(view: ClusterView) -> Iterator[str]:
    """Yield a message for each member that is on no control-plane host."""
    for member in members_without_host(view):
        name = member.name or member.id
        remedy = f"run `etcdctl member remove {member.id}`"
        if view.adopted:
            remedy = f"add its host to spec.hosts, or {remedy}"
        yield f"etcd lists the member {name} at {', '.join(member.peer_urls)}, which is no control-plane host: {remedy}"


def hosts_without_member(view: ClusterView) -> dict[str, str]:
    """Return a message with the remedy for each joined control-plane host that etcd does not list, by its name."""
    etcd = etcd_state(view)
    answering = in_quorum(view)
    if view.restoring or not answering:
        return {}
    silent = (host for host in _settled_hosts(view) if host.name not in answering)
    unlisted = (host.name for host in silent if etcd.member(host.name, host.peer_ip) is None)
    return {name: f"etcd lists no member for {name}: remove the host from spec.hosts and add it again" for name in unlisted}


def _wrong_addresses(view: ClusterView) -> Iterator[str]:
    """Yield a message for each member that etcd lists at an address which its host does not have."""
    etcd = etcd_state(view)
    for host in _settled_hosts(view):
        member = etcd.member(host.name)
        if member is not None and _leads_elsewhere(member, host):
            yield (
                f"etcd lists {host.name} at {', '.join(member.peer_urls)}, an address that the host does not have: "
                f"run `etcdctl member update {member.id} --peer-urls=https://{host.peer_ip}:2380`"
            )


def _settled_hosts(view: ClusterView) -> list[HostView]:
    """Return the reachable control-plane hosts that have joined, are not moving, and keep their member."""
    reachable = (host for host in view.control_plane if host.facts is not None)
    return [host for host in reachable if view.joined(host) and at_rest(view, host) and not host.treatment.member]


def _leads_elsewhere(member: ObservedMember, host: HostView) -> bool:
    """Return whether it is certain that none of the member's URLs has an address of the host.

    Peers may use another network than Nodes, or DNS names.
    """
    assert host.facts is not None
    addresses = [_ipv4_in(url) for url in member.peer_urls]
    if not addresses or None in addresses:
        return False
    return host.facts.addresses.isdisjoint(addresses)


@lru_cache(1024)
def _ipv4_in(url: str) -> str | None:
    """Return the IPv4 address in a URL, or None if it has none."""
    try:
        return str(ipaddress.IPv4Address(urlsplit(url).hostname))
    except ValueError:  # a name, which only the hosts can resolve
        return None
