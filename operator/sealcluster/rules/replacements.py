"""Tell which hosts of the spec have yet to come, and which of them need the machine, name or address of a host that leaves."""

from typing import NamedTuple

from sealcluster.core.activities import Activity
from sealcluster.core.host_view import BOOT_TIME, HostView
from sealcluster.core.reuse import reusable
from sealcluster.core.view import ClusterView


class Arrivals(NamedTuple):
    """The names of hosts, in the spec's order. Those in maintenance are not expected."""

    joining: list[str]
    """They can join while all others stay."""
    starting: list[str]
    """They have joined, and their Nodes are not Ready. No record tells whether they ever were."""
    successors: dict[str, str]
    """By leaving host: the host that can join only once that has left."""


@reusable
def arrivals(view: ClusterView) -> Arrivals:
    """Return the hosts that the cluster still expects."""
    by_machine = {host.entry.machine_id: host.name for host in view.leaving if host.entry is not None}
    by_address = {host.node_ip: host.name for host in view.leaving}
    found = Arrivals([], [], {})
    for host in view.hosts.values():
        if host.spec is None or host.set_aside:
            continue
        if host.leaving:
            found.successors[host.name] = host.name
        elif view.joined(host):
            if not view.has_ready_node(host) and _may_be_starting(host):
                found.starting.append(host.name)
        # Until it answers, nothing shows that it could join, so no host makes room for it.
        elif host.facts is not None and (former := by_machine.get(host.facts.machine_id) or by_address.get(host.wanted_ip)):
            found.successors[former] = host.name
        else:
            found.joining.append(host.name)
    return found


def _may_be_starting(host: HostView) -> bool:
    """Return True unless the host is dead or busy otherwise. A script, a repair or a reboot is how people get a new Node Ready."""
    may_be_alive = host.facts is not None or host.unreachable_for < BOOT_TIME
    return may_be_alive and host.activities <= {Activity.UPDATE, Activity.REPAIR}


def makes_room(view: ClusterView, host: HostView) -> bool:
    """Return True if this host must leave before a host of the spec can join, as for another name or role."""
    return host.name in arrivals(view).successors
