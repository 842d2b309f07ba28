"""Decides whether the desired spec is accepted. Every manager's spec passes here, so none has a way around an approval."""

from __future__ import annotations

from collections.abc import Container
from dataclasses import replace

from sealcluster.api import DeletionPolicy, SealClusterSpec
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.plan import Problem
from sealcluster.core.state import StateRecord
from sealcluster.engine.ports import Desired
from sealcluster.engine.records.state_store import with_recorded_subnets
from sealcluster.rules.add_ons.single_network import refused_networks
from sealcluster.rules.kubeadm.refused_settings import refused_settings
from sealcluster.rules.records.running_spec import accepted_spec
from sealcluster.rules.removal.removal_approval import missing_removal_approval, refused_removals, unapproved_removal


def with_acceptable_spec(desired: Desired, state: StateRecord, out_of_reach: Container[str], now: float) -> Desired:
    """Return `desired`, with the accepted spec in place of its own while the records refuse that, or its removal waits for an approval."""
    desired = replace(desired, spec=with_recorded_subnets(desired.spec, state))
    # Behind a refused spec stands the last valid one, which may still be waiting. An approval cannot be meant for it any more.
    annotations = {} if desired.refused else desired.annotations
    removal = None
    errors = refused_removals(state, desired.spec, annotations, out_of_reach) or refused_networks(state, desired.spec)
    if errors := errors or refused_settings(state, desired.spec):
        problem = Problem(errors[0].reason, f"{errors[0]}; the previous spec stays in force", cluster=True)
    elif removal := unapproved_removal(state, desired.spec, annotations, desired.removal_approval, out_of_reach, now):
        problem = missing_removal_approval(removal, desired.name, desired.namespace, desired.managed_by)
    else:
        return desired
    accepted = accepted_spec(state)
    if desired.deleting and desired.managed_by is ManagedBy.COMMAND_LINE:
        # A person has confirmed the reset of all hosts on record, and no later command could approve or undo the edit.
        return replace(desired, spec=(accepted or desired.spec).model_copy(update={"paused": desired.spec.paused}))
    in_force = (accepted or desired.spec).model_copy(update={"paused": _is_paused(desired, accepted)})
    if desired.refused:
        return replace(desired, spec=in_force)
    return replace(desired, spec=in_force, refused=problem, removal=removal)


def _is_paused(desired: Desired, accepted: SealClusterSpec | None) -> bool:
    """Return True if nothing may be changed while the desired spec is not accepted."""
    if accepted is None:  # this release cannot read it, so only a pause keeps the hosts safe
        return True
    if desired.deleting and accepted.deletion_policy is DeletionPolicy.RETAIN:
        return True
    # The edit may pause the cluster. It cannot end a pause, because it may have lost that field like the hosts.
    return accepted.paused or desired.spec.paused


def is_acceptable(desired: Desired, state: StateRecord, now: float) -> bool:
    """Return True if the records alone show that the desired spec is neither refused nor waits for the approval of a removal."""
    return with_acceptable_spec(replace(desired, deleting=False), state, (), now).refused is None
