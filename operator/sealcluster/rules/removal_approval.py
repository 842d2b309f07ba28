"""Decide whether an edit that removes hosts has to wait for a person's approval.

The decision is made before the spec is accepted. Until then the previous spec stays in force as a whole: its hosts are
looked after as ever, and whatever else a broken edit has lost is not acted on either. So reverting it undoes nothing.
"""

from collections.abc import Container, Mapping
from dataclasses import replace

from sealcluster.api import APPROVE_REMOVAL_ANNOTATION, Host, RemovalApproval, RemovalStatus, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import ManagedBy
from sealcluster.api.removals import departures, is_large_removal, removal_approval, strictest
from sealcluster.core.activities import has_existed
from sealcluster.core.digest import digest
from sealcluster.core.plan import Problem
from sealcluster.core.requests import unused_value, with_served
from sealcluster.core.state import InventoryEntry, StateRecord
from sealcluster.rules.commands import annotate_command
from sealcluster.rules.host_removal import acknowledgements
from sealcluster.rules.rollout.approval import PLAN_DIGEST_LENGTH
from sealcluster.rules.running_spec import accepted_spec

NAMED_HOSTS = 12
"""Hosts that a message names. `status.removal` has all of them."""


def unapproved_removal(
    state: StateRecord,
    spec: SealClusterSpec,
    annotations: Mapping[str, str],
    at_least: RemovalApproval = RemovalApproval.NEVER,
    out_of_reach: Container[str] = (),
) -> RemovalStatus | None:
    """Return the removal that this spec asks for and that nobody has approved. Return None if the spec may be accepted.

    `at_least` is the operator's own policy. That of the accepted spec counts too, because the edit that has lost the
    hosts may have lost the field as well. An acknowledged loss counts only for the hosts that are seen to be
    `out_of_reach`, because the annotation may stem from an outage that is long over.
    """
    if not has_existed(state):
        return None
    if _keeps_every_host(state, spec):  # the usual case, in which the accepted spec need not be parsed
        return None
    before = _before(state, spec)
    machines = {name: state.inventory[name].machine_id for name in sorted(departures(before, spec))}
    lost = {name for name, machine in acknowledgements(state, annotations) if machines.get(name) == machine and name in out_of_reach}
    if lost == machines.keys():
        return None
    value = unused_value(state, APPROVE_REMOVAL_ANNOTATION, digest(*map("=".join, machines.items()))[:PLAN_DIGEST_LENGTH])
    if annotations.get(APPROVE_REMOVAL_ANNOTATION) == value:
        return None
    policy = strictest(at_least, removal_approval(before), removal_approval(spec))
    alive = before.model_copy(update={"hosts": tuple(host for host in before.hosts if host.name not in lost)})
    # A removal that was announced as waiting goes on waiting, also when others have ended and it is no longer large.
    is_announced = state.awaited_removal == value and not lost
    if is_announced or _needs_approval(policy, alive, spec, _workers_under_way(state, before, spec)):
        return RemovalStatus(digest=value, hosts=tuple(machines))
    return None


def _keeps_every_host(state: StateRecord, spec: SealClusterSpec) -> bool:
    """Return True if the spec has each host of the inventory, with its role."""
    listed = {(host.name, host.is_control_plane) for host in spec.hosts}
    return all((name, "control-plane" in entry.roles) in listed for name, entry in state.inventory.items())


def _before(state: StateRecord, spec: SealClusterSpec) -> SealClusterSpec:
    """Return the accepted spec with the hosts that have something to lose, which are those of the inventory."""
    staying = [entry for entry in state.inventory.values() if not entry.leaving]
    accepted = accepted_spec(state)
    if accepted is None:  # another release has written the record
        return spec.model_copy(update={"hosts": tuple(map(_host_of, staying))})
    hosts = [host for host in accepted.hosts if host.name in state.inventory]
    if len(spec.control_plane()) < len(accepted.control_plane()):
        # A host that was to be replaced is at stake again if its successor is dropped.
        hosts += [_host_of(entry) for entry in staying if "control-plane" in entry.roles and accepted.host(entry.name) is None]
    return accepted.model_copy(update={"hosts": tuple(hosts)})


def _host_of(entry: InventoryEntry) -> Host:
    return Host.model_validate({"name": entry.name, "address": entry.address, "roles": entry.roles})


def _workers_under_way(state: StateRecord, before: SealClusterSpec, spec: SealClusterSpec) -> int:
    listed = {host.name for host in (*before.hosts, *spec.hosts)}
    return sum(name not in listed and "control-plane" not in entry.roles for name, entry in state.inventory.items())


def _needs_approval(policy: RemovalApproval, before: SealClusterSpec, spec: SealClusterSpec, workers_under_way: int) -> bool:
    if policy is RemovalApproval.LARGE:
        return is_large_removal(before, spec, workers_under_way=workers_under_way)
    return policy is RemovalApproval.ALWAYS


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
