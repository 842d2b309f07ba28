"""Leave a host alone while it lacks a mount. Pure.

All that it shows may only follow from the empty directory, and whatever is written there disappears when the disk returns.
"""

from collections.abc import Mapping
from dataclasses import replace

from sealcluster.core.mounts import missing_mounts
from sealcluster.core.plan import Action, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait, for_health
from sealcluster.rules.names import BACKUPS, CHECK_BMCS, ETCD_SNAPSHOTS, POWER
from sealcluster.rules.treatment import RECORDING

_UNAFFECTED = frozenset({POWER, CHECK_BMCS, "maintenance", "node-settings", "firewall", ETCD_SNAPSHOTS, BACKUPS})
"""The phases that go on. A person needs some of them to repair the disk, and none of them repairs a host that answers."""


def admit(view: ClusterView, plans: dict[str, PhasePlan]) -> dict[str, PhasePlan]:
    """Return the plans with a wait on each action for a host that lacks a mount. A host that has left the spec is still removed."""
    waits = {}
    for host in view.hosts.values():
        if host.spec is not None and (missing := missing_mounts(host)):
            waits[host.name] = for_health(f"{missing[0]} to be mounted on {host.name}", host.name)
    if not waits:
        return plans
    return {name: plan if name in _UNAFFECTED else _held_plan(view, plan, waits) for name, plan in plans.items()}


def _held_plan(view: ClusterView, plan: PhasePlan, waits: Mapping[str, Wait]) -> PhasePlan:
    """Return the plan with these waits, which are by host."""
    actions = tuple(_held_action(view, action, waits) for action in plan.actions)
    # Without our own directory a host looks unclaimed, and preflight would advise to clean it.
    problems = tuple(problem for problem in plan.problems if not (problem.excludes and problem.host in waits))
    return replace(plan, actions=actions, problems=problems)


def _held_action(view: ClusterView, action: Action, waits: Mapping[str, Wait]) -> Action:
    """Return the action with the wait of a host that it concerns. A restore concerns all control-plane hosts, and could not end."""
    if action.type.permit is RECORDING:  # the end of a repair's reboot must not hide the cause
        return action
    concerned = [action.host, action.subject]
    if action.type.stops is Stops.CLUSTER and not view.restoring:
        concerned += [host.name for host in view.control_plane]
    wait = next((waits[name] for name in concerned if name in waits), None)
    return action if wait is None else replace(action, waiting_for=wait, watch=())
