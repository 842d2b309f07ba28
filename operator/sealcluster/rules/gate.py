"""The one gate that every planned action passes. It turns what an action's `Permit` does not allow into a named wait.

`rules.disruption` then decides among the remaining actions which of them may stop a host.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.activities import Activity
from sealcluster.core.permits import WITHOUT_ETCD, Input, Permit
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.reuse import reusable
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.etcd.after_restore import is_kubeadm_config_outdated
from sealcluster.rules.missing_inputs import image_that_may_concern_hosts
from sealcluster.rules.names import ETCD_RESTORE, MOVE_HOSTS, POWER, PREPARE_HOSTS, PULL_IMAGES, REPLACE_AUTHORITIES
from sealcluster.rules.power.messages import how_to_end_maintenance

_END_OF: Mapping[Activity, Callable[[str], Wait]] = {
    Activity.DELETION: lambda _host: waits.for_step("the deletion of the cluster", "teardown"),
    Activity.RESTORE: lambda _host: waits.RESTORE,
    Activity.DATA_LOSS: lambda _host: waits.for_person("etcd's data to be back"),
    Activity.AFTER_RESTORE: lambda _host: waits.for_step("the restored etcd to be brought up to date", ETCD_RESTORE),
    Activity.REBUILD: lambda _host: waits.for_step("the control plane to be rebuilt", "init-control-plane"),
    Activity.CA_ROTATION: lambda _host: waits.for_step("the rotation of the CAs to end", REPLACE_AUTHORITIES),
    Activity.KEY_ROTATION: lambda _host: waits.for_step("the rotation of the encryption key to end", "replace-encryption-key"),
    Activity.MAINTENANCE: waits.maintenance,
    Activity.OUTAGE: lambda host: waits.for_step(f"{host} to be powered on", POWER, host),
    Activity.REMOVAL: waits.removal,
    Activity.MOVE: lambda host: waits.for_step(f"{host} to move to its new address", MOVE_HOSTS, host),
    Activity.UPDATE: waits.update,
    Activity.REPAIR: lambda host: waits.for_health(f"the repair of {host} to end", host),
    Activity.PREPARATION: lambda host: waits.for_step(f"the preparation of {host}", PREPARE_HOSTS, host),
    Activity.MISSING_DATA: waits.data,
}
"""The wait for the end of each activity, from the name of the action's host."""


class Gate:
    """The gate of one pass: the activities and the missing inputs of one view. They are derived once, whoever asks."""

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._missing = _missing_inputs(view)
        self._set_aside = _hosts_set_aside(view)

    def lacking(self, permit: Permit) -> list[Input]:
        """Return the inputs that this permit needs and that are missing."""
        return [each for each in Input if each in self._missing and each in permit.needs]

    def conflicts(self, permit: Permit, host: str = "") -> list[Activity]:
        """Return the activities of the cluster and of this host that the permit does not allow."""
        activities = self._view.activities
        if host in self._view.hosts:
            activities |= self._view.hosts[host].activities
        if host not in self._set_aside:
            activities -= {Activity.MAINTENANCE}
        return sorted(activities - permit.during, key=lambda activity: activity.value)

    def wait_of(self, permit: Permit, host: str = "") -> Wait | None:
        """Return what an action with this permit waits for on this host, or None if it may start."""
        if self._missing and (lacking := self.lacking(permit)):
            return self._missing[lacking[0]]
        if conflicts := self.conflicts(permit, host):
            return _END_OF[conflicts[0]](host)
        return None

    def admit(self, plan: PhasePlan, default: Permit, permit_of: Callable[[Action], Permit], title: str) -> PhasePlan:
        """Return the plan of a phase with a wait on each action that may not start. `default` and `title` are the phase's."""
        actions = []
        left_out = set()
        for action in plan.actions:
            permit = permit_of(action)
            if self._is_postponed(permit, action.host):
                left_out.add(action.host)
            elif wait := self.wait_of(permit, action.host) or self._wait_for_return(permit, action):
                actions.append(replace(action, waiting_for=wait, watch=()))
            else:
                actions.append(action)
        problems = [problem for problem in plan.problems if self._is_relevant(problem, default)]
        if self._set_aside and all(_needs_every_host(permit_of(action), action) for action in actions):
            problems += self._maintenance_problems(actions, title)
        total = max(plan.done, plan.total - len(left_out)) if left_out else plan.total
        return replace(plan, actions=tuple(actions), problems=tuple(problems), total=total)

    def _wait_for_return(self, permit: Permit, action: Action) -> Wait | None:
        """Return the wait for a person, if work for the whole cluster waits for something on a host in maintenance."""
        awaited = action.awaited if self._set_aside and _needs_every_host(permit, action) else None
        return waits.maintenance(awaited.host) if awaited is not None and awaited.host in self._set_aside else None

    def _is_postponed(self, permit: Permit, host: str) -> bool:
        """Return True for work that concerns only a host in maintenance. Nothing counts it until the host is back."""
        return host in self._set_aside and permit.concerns_only_its_host and Activity.MAINTENANCE not in permit.during

    def _is_relevant(self, problem: Problem, default: Permit) -> bool:
        """Return False for a problem of postponed work, and for one that only follows from a restore or from lost data."""
        if self._view.activities.intersection(WITHOUT_ETCD) - default.during:
            return False
        return problem.cluster or not self._is_postponed(default, problem.host)

    def _maintenance_problems(self, actions: list[Action], title: str) -> list[Problem]:
        """Return a problem for each host in maintenance, if all that is left of a phase waits for such hosts."""
        needed = {each.awaited.host if each.awaited and each.host not in self._set_aside else each.host: each for each in actions}
        if not self._set_aside.issuperset(needed):
            return []
        problems = []
        for name, action in needed.items():
            if remedy := how_to_end_maintenance(self._view, self._view.hosts[name]):
                text = f"{title} cannot finish while {name} is in maintenance"
                problems.append(Problem(Reason.HOST_IN_MAINTENANCE, text, phase=action.phase, remedy=remedy, cluster=True))
        return problems


def _needs_every_host(permit: Permit, action: Action) -> bool:
    """Return True for work that a host in maintenance holds up. An action without a host is always work for the cluster."""
    is_for_cluster = not permit.concerns_only_its_host or not action.host
    return is_for_cluster and Activity.MAINTENANCE not in permit.during


@reusable
def _hosts_set_aside(view: ClusterView) -> frozenset[str]:
    """Return the hosts that are left alone. A restore needs every control-plane host, and a deletion needs every host."""
    needs_all_hosts = view.restoring or view.deleting
    return frozenset(() if needs_all_hosts else (name for name, host in view.hosts.items() if host.set_aside))


@reusable
def _missing_inputs(view: ClusterView) -> dict[Input, Wait]:
    """Return the wait for each input that is missing."""
    missing = {}
    for problem in reversed(view.problems):
        if problem.missing is not None:
            missing[problem.missing] = waits.for_person(f"a Secret or ConfigMap ({problem.message})")
        elif problem.cluster and problem.terminal:
            missing[Input.KEYS] = waits.for_person(f"the cluster's records ({problem.message})")
    if view.hold is not None:
        missing[Input.CONFIRMED_RECORDS] = view.hold.waiting_for
        if view.inside:
            missing[Input.CONFIRMED_IF_INSIDE] = view.hold.waiting_for
    if view.unknown_images and (name := image_that_may_concern_hosts(view)):
        missing[Input.ALL_IMAGES] = waits.for_step(f"the image of {name}", PULL_IMAGES)
    if is_kubeadm_config_outdated(view):
        missing[Input.KUBEADM_CONFIG] = _END_OF[Activity.AFTER_RESTORE]("")
    return missing
