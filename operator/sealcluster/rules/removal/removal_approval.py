"""Decide whether an edit that removes hosts is refused, or has to wait for a person's approval.

The decision is made before the spec is accepted. Until then the previous spec stays in force as a whole: its hosts are
looked after as ever, and whatever else a broken edit has lost is not acted on either. So reverting it undoes nothing.
"""

from collections.abc import Container, Mapping
from dataclasses import replace

from sealcluster.api import APPROVE_REMOVAL_ANNOTATION, Host, RemovalApproval, RemovalStatus, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.api.field_errors import FieldError
from sealcluster.api.remedies import ManagedBy
from sealcluster.api.removals import (
    departures,
    impossible_removals,
    is_large_removal,
    keeps_host_for_pods,
    removal_approval,
    removal_period,
    strictest,
)
from sealcluster.core.digest import digest
from sealcluster.core.plan import Problem
from sealcluster.core.requests import unused_value, with_served
from sealcluster.core.safety.activities import has_existed
from sealcluster.core.state import StateRecord
from sealcluster.core.state.hosts import InventoryEntry
from sealcluster.rules.commands import annotate_command
from sealcluster.rules.names import PLAN_DIGEST_LENGTH
from sealcluster.rules.records.running_spec import accepted_spec
from sealcluster.rules.removal.host_removal import acknowledgements

NAMED_HOSTS = 12
"""Hosts that a message names. `status.removal` has all of them."""


def refused_removals(
    state: StateRecord, spec: SealClusterSpec, annotations: Mapping[str, str], out_of_reach: Container[str] = ()
) -> list[FieldError]:
    """Return why the removals that this spec adds cannot end well; empty if they can. The arguments are those of `unapproved_removal`."""
    if not has_existed(state) or _keeps_every_host(state, spec):
        return []
    # Outdated records lack the edits in between, and their take-over needs the newest spec.
    if state.newer_generation or not departures(_before(state, spec), spec):
        return []
    lost = _lost(state, annotations, out_of_reach)
    # The inventory has the addresses at which the machines have answered. Those of the accepted spec may be wrong.
    hosts = tuple(_host_of(entry) for entry in state.inventory.values() if entry.name not in lost)
    return list(impossible_removals(spec.model_copy(update={"hosts": hosts}), spec))


def unapproved_removal(
    state: StateRecord,
    spec: SealClusterSpec,
    annotations: Mapping[str, str],
    at_least: RemovalApproval = RemovalApproval.NEVER,
    out_of_reach: Container[str] = (),
    now: float = 0.0,
) -> RemovalStatus | None:
    """Return the removal that this spec asks for and that nobody has approved. Return None if the spec may be accepted.

    `at_least` is the operator's own policy. That of the accepted spec counts too, because the edit that has lost the
    hosts may have lost the field as well. An acknowledged loss counts only for the hosts that are seen to be
    `out_of_reach`, because the annotation may stem from an outage that is long over. Without `now`, every removal
    on record counts as recent.
    """
    if not has_existed(state):
        return None
    if _keeps_every_host(state, spec):  # the usual case, in which the accepted spec need not be parsed
        return None
    before = _before(state, spec)
    machines = {name: state.inventory[name].machine_id for name in sorted(departures(before, spec))}
    lost = _lost(state, annotations, out_of_reach) & machines.keys()
    if lost == machines.keys():
        return None
    value = unused_value(state, APPROVE_REMOVAL_ANNOTATION, digest(*map("=".join, machines.items()))[:PLAN_DIGEST_LENGTH])
    if annotations.get(APPROVE_REMOVAL_ANNOTATION) == value:
        return None
    policy = strictest(at_least, removal_approval(before), removal_approval(spec))
    alive = before.model_copy(update={"hosts": tuple(host for host in before.hosts if host.name not in lost)})
    # A removal that was announced as waiting goes on waiting, also when others have ended and it is no longer large.
    is_announced = state.awaited_removal == value and not lost
    is_too_large = policy is RemovalApproval.LARGE and _is_large(state, alive, spec, _earlier_removals(state, before, spec, now))
    if is_announced or is_too_large or policy is RemovalApproval.ALWAYS:
        return RemovalStatus(digest=value, hosts=tuple(machines))
    return None


def _lost(state: StateRecord, annotations: Mapping[str, str], out_of_reach: Container[str]) -> set[str]:
    """Return the hosts that are out of reach, and whose machines are acknowledged as lost."""
    machines = {name: entry.machine_id for name, entry in state.inventory.items()}
    return {name for name, machine in acknowledgements(state, annotations) if machines.get(name) == machine and name in out_of_reach}


def _keeps_every_host(state: StateRecord, spec: SealClusterSpec) -> bool:
    """Return True if the spec has each host of the inventory, with its role."""
    listed = {(host.name, host.is_control_plane) for host in spec.hosts}
    return all((name, "control-plane" in entry.roles) in listed for name, entry in state.inventory.items())


def _before(state: StateRecord, spec: SealClusterSpec) -> SealClusterSpec:
    """Return the accepted spec with the hosts that have something to lose, which are those of the inventory."""
    staying = [entry for entry in state.inventory.values() if not entry.has_begun_to_leave]
    accepted = accepted_spec(state)
    if accepted is None:  # another release has written the record
        return spec.model_copy(update={"hosts": tuple(map(_host_of, staying))})
    before = accepted.model_copy(update={"hosts": tuple(host for host in accepted.hosts if host.name in state.inventory)})
    # A host that an earlier edit has dropped is at stake again if this one drops those that were to do its work.
    dropped = [_host_of(entry) for entry in staying if accepted.host(entry.name) is None]
    drops_successor = len(spec.control_plane()) < len(accepted.control_plane())
    drops_last_for_pods = keeps_host_for_pods(before, accepted) and not keeps_host_for_pods(before, spec)
    again = [host for host in dropped if (drops_successor if host.is_control_plane else drops_last_for_pods)]
    return before.model_copy(update={"hosts": (*before.hosts, *again)})


def _host_of(entry: InventoryEntry) -> Host:
    host = Host.model_validate({"name": entry.name, "address": entry.address, "roles": entry.roles})
    return host.model_copy(update={"port": entry.port, "node_ip": entry.node_ip or None})


def _earlier_removals(state: StateRecord, before: SealClusterSpec, spec: SealClusterSpec, now: float) -> dict[str, bool]:
    """Return the machines of earlier edits that count together with this one: by ID, whether each was a control-plane host."""
    period = max(removal_period(before), removal_period(spec))
    listed = {(host.name, host.is_control_plane) for host in (*before.hosts, *spec.hosts)}
    roles = ((entry, "control-plane" in entry.roles) for entry in state.inventory.values())
    under_way = {entry.machine_id: control_plane for entry, control_plane in roles if (entry.name, control_plane) not in listed}
    recent = {machine: removed.control_plane for machine, removed in state.removed_machines.items() if now - removed.time < period}
    return recent | under_way


def _is_large(state: StateRecord, before: SealClusterSpec, spec: SealClusterSpec, earlier: Mapping[str, bool]) -> bool:
    """Return True if the edit and the earlier ones are a large removal together. A machine counts once, whatever names it has had."""
    others = earlier.keys() - {state.inventory[name].machine_id for name in departures(before, spec)}
    workers = {machine for machine in others if not earlier[machine]}
    back = workers & {state.inventory[host.name].machine_id for host in before.workers()}
    return is_large_removal(
        before, spec, workers_under_way=len(workers - back), workers_back=len(back), control_plane_removed=len(others - workers)
    )


def with_approval_spent(state: StateRecord, annotations: Mapping[str, str]) -> StateRecord:
    """Return the record for a spec that is accepted. No removal waits, and a value that stays in Git approves no later one."""
    value = annotations.get(APPROVE_REMOVAL_ANNOTATION)
    if value:
        state = with_served(state, APPROVE_REMOVAL_ANNOTATION, value)
    return replace(state, awaited_removal="")


def describe_removal(removal: RemovalStatus) -> str:
    """Return what the removal would do, for people."""
    names = ", ".join(removal.hosts[:NAMED_HOSTS])
    unnamed = len(removal.hosts) - NAMED_HOSTS
    more = f" and {unnamed} more hosts" if unnamed > 0 else ""
    return f"the spec would drain and reset {names}{more}"


def missing_removal_approval(removal: RemovalStatus, name: str, namespace: str, managed_by: ManagedBy) -> Problem:
    """Return the problem that asks a person to approve the removal, or to undo the edit."""
    if managed_by is ManagedBy.COMMAND_LINE:
        command = f"sealcluster status {name} -o yaml | sealcluster apply -f - --yes"
    else:
        command = annotate_command(name, namespace, APPROVE_REMOVAL_ANNOTATION, removal.digest)
    text = f"{describe_removal(removal)}, which needs an approval; the previous spec stays in force"
    remedy = f"put the entries of spec.hosts back, or approve the removal: {command}"
    return Problem(Reason.AWAITING_REMOVAL_APPROVAL, text, remedy=remedy, cluster=True)
