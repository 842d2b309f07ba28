"""Names the hosts that a manifest removes, and asks a person at a terminal. A wrong edit would cost their data."""

from __future__ import annotations

import sys
from collections.abc import Mapping

import typer

from sealcluster.api import APPROVE_REMOVAL_ANNOTATION, InvalidSealCluster, RemovalStatus, SealCluster
from sealcluster.cli.errors import print_message
from sealcluster.cli.session import annotated, desired_of
from sealcluster.core.errors import invalid_spec
from sealcluster.core.host_view import HostView
from sealcluster.core.state import StateRecord
from sealcluster.rules.add_ons.single_network import refused_networks
from sealcluster.rules.kubeadm.refused_settings import refused_settings
from sealcluster.rules.removal.removal_approval import describe_removal, refused_removals, unapproved_removal
from sealcluster.rules.self_managed.self_management import own_removal_approval


def confirm_removals(
    cluster: SealCluster,
    before: SealCluster | None,
    state: StateRecord | None,
    lost: Mapping[str, str],
    *,
    yes: bool,
    now: float = 0.0,
) -> SealCluster:
    """Returns the SealCluster, with the approval of its removal if that needs one. Raises TerminalError if the user declines.

    Raises InvalidSealCluster if the records refuse the removal of a host, another pod network, or an edit of `spec.kubeadm`.
    Without a terminal it only names the hosts, so that scripts go on, unless the removal needs an approval.
    """
    if state is not None and (errors := refused_removals(state, cluster.spec, desired_of(cluster, lost).annotations, state.inventory)):
        raise InvalidSealCluster(errors)
    if state is not None and (errors := refused_networks(state, cluster.spec) or refused_settings(state, cluster.spec)):
        raise InvalidSealCluster(errors)
    specs = {host.name: host for host in cluster.spec.hosts}
    inventory = state.inventory if state else {}
    for host in before.spec.hosts if before else ():
        if host.name not in specs and host.name not in inventory:
            print_message(f"{host.name} ({host.address}) will be removed from {cluster.name}; nothing was set up on it")
    leaving = [entry for name, entry in inventory.items() if entry.is_being_removed or HostView(name, specs.get(name), entry).departs]
    for entry in leaving:
        after = ", then joins again" if entry.name in specs else ""
        print_message(f"{entry.name} ({entry.address}) will be drained, removed from {cluster.name} and cleaned{after}")
    if all(entry.is_being_removed for entry in leaving):  # a removal that has begun cannot be declined
        return cluster
    if yes:
        return with_removal_approved(cluster, before, state)
    if sys.stdin.isatty():
        _ask(cluster.name, len(leaving))
        return with_removal_approved(cluster, before, state)
    removal = _unapproved(cluster, before, state, lost, now)
    if removal is None:
        return cluster
    raise invalid_spec(
        f"changing {cluster.name}: {describe_removal(removal)}, which needs an approval",
        "put the entries of spec.hosts back, or approve the removal with --yes",
    )


def with_removal_approved(cluster: SealCluster, before: SealCluster | None, state: StateRecord | None) -> SealCluster:
    """Returns the SealCluster with the annotation that approves its removal of hosts, if that needs one."""
    removal = _unapproved(cluster, before, state, None)
    return cluster if removal is None else annotated(cluster, {APPROVE_REMOVAL_ANNOTATION: removal.digest})


def _unapproved(
    cluster: SealCluster, before: SealCluster | None, state: StateRecord | None, lost: Mapping[str, str] | None, now: float = 0.0
) -> RemovalStatus | None:
    """Returns the removal for whose approval the cluster's manager would wait.

    With `lost`, every acknowledged loss is believed, and the engine checks it later. Without, none is.
    """
    if state is None:
        return None
    of_operator, out_of_reach = own_removal_approval((before or cluster).spec), () if lost is None else state.inventory
    return unapproved_removal(state, cluster.spec, desired_of(cluster, lost).annotations, of_operator, out_of_reach, now)


def _ask(name: str, count: int) -> None:
    question = f"Remove {count} host{'s' if count != 1 else ''}? [y/N]"
    if typer.prompt(question, err=True, default="", show_default=False).strip().lower() not in ("y", "yes"):
        raise invalid_spec(f"changing {name}: not confirmed")
