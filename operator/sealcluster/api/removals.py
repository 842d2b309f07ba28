"""Which hosts an edit of the spec removes, whether that can end well, and whether a person has to approve it.

The engine and `sealcluster validate` both ask here, so the check of a pull request agrees with the operator.
"""

from collections.abc import Iterator, Sequence

from sealcluster.api.field_errors import FieldError
from sealcluster.api.hosts import Host, TaintEffect
from sealcluster.api.lifecycle import RemovalApproval
from sealcluster.api.scalars import duration
from sealcluster.api.spec import SealClusterSpec

DEFAULT_PERIOD = "24h"


def removal_approval(spec: SealClusterSpec) -> RemovalApproval:
    """Returns which removals need an approval by this spec."""
    return spec.rollout.removal_approval or RemovalApproval.LARGE


def removal_period(spec: SealClusterSpec) -> float:
    """Returns the seconds over which removals add up by this spec."""
    return duration(spec.rollout.removal_period or DEFAULT_PERIOD).total_seconds()


def strictest(*policies: RemovalApproval) -> RemovalApproval:
    """Returns the policy that asks for the most approvals."""
    return max(policies, key=list(RemovalApproval).index)


def departures(before: SealClusterSpec, after: SealClusterSpec) -> tuple[str, ...]:
    """Returns the names of the hosts that the edit resets. A host with a new name or another role is reset too, and joins again."""
    return tuple(str(host.name) for host in _leaving(before.hosts, after))


def is_large_removal(
    before: SealClusterSpec, after: SealClusterSpec, *, workers_under_way: int = 0, workers_back: int = 0, control_plane_removed: int = 0
) -> bool:
    """Returns True if the edit shrinks the control plane, replaces several of its hosts, removes many workers, or keeps no host for pods.

    Many are more than one, and more than a quarter. The other arguments count the machines of earlier edits: workers that are leaving
    or have left, workers that were reset and are in `before` again, and control-plane hosts.
    """
    leaving = _leaving(before.hosts, after)
    control_plane = sum(host.is_control_plane for host in leaving)
    replaces_several = control_plane > 0 and control_plane + control_plane_removed > 1
    if replaces_several or len(after.control_plane()) < len(before.control_plane()):
        return True
    if leaving and not keeps_host_for_pods(before, after):
        return True
    workers = len(leaving) - control_plane
    if not workers:
        return False
    workers += workers_under_way + workers_back
    return workers > 1 and 4 * workers > len(before.workers()) + workers_under_way


def keeps_host_for_pods(before: SealClusterSpec, after: SealClusterSpec) -> bool:
    """Returns True if a host that the edit does not reset takes ordinary pods. A new one does not count, because it may never join."""
    present = {(host.name, host.is_control_plane) for host in before.hosts}
    return any(_takes_pods(host) for host in after.hosts if (host.name, host.is_control_plane) in present)


def _takes_pods(host: Host) -> bool:
    """Returns True if the host's entry lets ordinary pods run there. A control-plane host keeps its taint when it becomes the only host."""
    has_control_plane_taint = host.is_control_plane and not host.is_also_worker and host.taints != ()
    repels_pods = any(taint.effect is not TaintEffect.PREFER_NO_SCHEDULE for taint in host.taints or ())
    return not (has_control_plane_taint or repels_pods or host.maintenance)


def impossible_removals(before: SealClusterSpec, after: SealClusterSpec) -> Iterator[FieldError]:
    """Yields the reasons why the edit would reset hosts and then get stuck. No approval helps with these."""
    yield from _shifted_names(before, after)
    yield from _renamed_only_member(before, after)


def _shifted_names(before: SealClusterSpec, after: SealClusterSpec) -> Iterator[FieldError]:
    """Yields an error for each host that gets the address of one that leaves, as when a template numbers a shorter list.

    The host that leaves is reset at that address. Hosts that stay may swap their addresses, because that resets none.
    """
    known, listed = {host.name for host in before.hosts}, {host.name for host in after.hosts}
    dropped = {_ssh_server(before, host): host.name for host in before.hosts if host.name not in listed}
    for index, host in enumerate(after.hosts):
        former = dropped.get(_ssh_server(after, host))
        if former is not None and host.name in known:
            text = f"{host.name} gets the address {host.address} of {former}, whose removal would reset the machine there"
            remedy = f"keep each machine's name or, if {host.name} really moves, remove {former} in an edit of its own first"
            yield FieldError(f"spec.hosts[{index}].address", f"{text}: {remedy}")


def _renamed_only_member(before: SealClusterSpec, after: SealClusterSpec) -> Iterator[FieldError]:
    """Yields an error if the only control-plane host would have to leave before its own machine can replace it."""
    if len(before.control_plane()) != 1 or len(after.control_plane()) != 1:
        return
    (old,), (new,) = before.control_plane(), after.control_plane()
    has_same_node_address = old.internal_ip == new.internal_ip and bool(new.node_ip or not new.only_for_ssh)
    is_same_machine = has_same_node_address or _ssh_server(before, old) == _ssh_server(after, new)
    if is_same_machine and old.name != new.name:
        text = f"a new name would reset {old.name}, which is the only control-plane host"
        yield FieldError(f"spec.hosts[{after.hosts.index(new)}].name", f"{text}: keep its name, or add another control-plane host first")


def _ssh_server(spec: SealClusterSpec, host: Host) -> tuple[str, int]:
    return host.address, host.port or spec.ssh.port


def _leaving(hosts: Sequence[Host], after: SealClusterSpec) -> list[Host]:
    staying = {(host.name, host.is_control_plane) for host in after.hosts}
    return [host for host in hosts if (host.name, host.is_control_plane) not in staying]
