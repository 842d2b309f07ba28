"""Keep operations that must not overlap apart, and hold back the actions whose inputs are missing.

Each phase plans its actions as if it were alone. But an upgrade must not begin while etcd is being restored, nothing may be installed
on a host that a person has put into maintenance, and no file may be written from a Secret that cannot be read. If every phase checked
all of this itself, each new operation would need an edit in every phase, and a forgotten one could break a cluster.

So `rules.admission` asks this one gate about every action. An action has a `Permit`, which names the activities (a restore, a maintenance,
...) during which it may run, and the inputs that it needs. An activity that the permit does not name holds the action back, so a new
kind of activity is safe by default.

Despite their name, the user's health checks in `spec.rollout.gates` are no part of this gate: `rules.disruption.health_gates` judges them.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.reuse import reusable
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import WITHOUT_ETCD, Input, Permit
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind, Wait
from sealcluster.rules import waits
from sealcluster.rules.etcd.after_restore import is_kubeadm_config_outdated
from sealcluster.rules.missing_inputs import image_that_may_concern_hosts
from sealcluster.rules.names import ETCD_RESTORE, MOVE_HOSTS, POWER, PREPARE_HOSTS, PULL_IMAGES, REPLACE_AUTHORITIES, TEARDOWN
from sealcluster.rules.power.messages import how_to_end_maintenance

_END_OF: Mapping[Activity, Callable[[str], Wait]] = {
    Activity.DELETION: lambda _host: waits.for_step("the deletion of the cluster", TEARDOWN),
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
"""For each activity: a function that takes the name of the action's host, and returns the wait for the end of that activity."""


class Gate:
    """The gate for one pass of planning.

    It finds the missing inputs and the hosts in maintenance once, because a pass may ask about thousands of actions.
    """

    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._missing = _missing_inputs(view)
        self._set_aside = _hosts_set_aside(view)

    def lacking(self, permit: Permit) -> list[Input]:
        """Return the inputs that this permit needs and that are missing."""
        return [each for each in Input if each in self._missing and each in permit.needs]

    def conflicts(self, permit: Permit, host: str = "") -> list[Activity]:
        """Return the activities of the cluster and of this host that the permit does not allow.

        A maintenance is no conflict during a restore or a deletion: see `_hosts_set_aside`.
        """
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

    def without_postponed(self, plan: PhasePlan, default: Permit, permit_of: Callable[[Action], Permit]) -> PhasePlan:
        """Return the plan of a phase without postponed work, which does not count in its progress either.

        `default` is the phase's own permit, by which its problems are judged.
        """
        postponed = {each.key: each.host for each in plan.actions if self._set_aside and self._is_postponed(permit_of(each), each.host)}
        actions = tuple(action for action in plan.actions if not postponed or action.key not in postponed)
        problems = tuple(problem for problem in plan.problems if self._is_relevant(problem, default))
        total = max(plan.done, plan.total - len(set(postponed.values()))) if postponed else plan.total
        return replace(plan, actions=actions, problems=problems, total=total)

    def wait_for_return(self, permit: Permit, action: Action) -> Wait | None:
        """Return the wait for the end of a maintenance, if work for the whole cluster waits for something on a host that is in one.

        What the action itself waits for will not happen there, so the status has to say that a person must end the maintenance.
        """
        awaited = action.awaited if self._set_aside and _needs_every_host(permit, action) else None
        return waits.maintenance(awaited.host) if awaited is not None and awaited.host in self._set_aside else None

    def _is_postponed(self, permit: Permit, host: str) -> bool:
        """Return True for work that concerns only a host in maintenance. It is left out of the plan, so that the cluster can be Ready."""
        return host in self._set_aside and permit.concerns_only_its_host and Activity.MAINTENANCE not in permit.during

    def _is_relevant(self, problem: Problem, default: Permit) -> bool:
        """Return True if a phase's problem is worth reporting.

        While etcd is being restored or has lost its data, a phase that cannot work then sees only the consequences, which would hide
        the cause. The problems of postponed work are not reported either.
        """
        if self._view.activities.intersection(WITHOUT_ETCD) - default.during:
            return False
        return problem.cluster or not self._is_postponed(default, problem.host)

    def maintenance_problems(self, actions: Sequence[Action], permit_of: Callable[[Action], Permit], title: str) -> list[Problem]:
        """Return a problem for each host in maintenance, if all that is left of a phase waits for such hosts.

        Only a person can end that wait. Without a problem, a rotation of the CAs, for example, would seem to be in progress for ever.
        """
        if not self._set_aside or not all(_needs_every_host(permit_of(action), action) for action in actions):
            return []
        needed = {self._needed_host(action): action for action in actions}
        if not self._set_aside.issuperset(needed):
            return []
        problems = []
        for name, action in needed.items():
            if remedy := how_to_end_maintenance(self._view, self._view.hosts[name]):
                text = f"{title} cannot finish while {name} is in maintenance"
                problems.append(Problem(Reason.HOST_IN_MAINTENANCE, text, phase=action.phase, remedy=remedy, cluster=True))
        return problems

    def _needed_host(self, action: Action) -> str:
        """Return the action's own host if that is in maintenance, and otherwise the one on which it waits for a person, if any."""
        wait = action.awaited
        return wait.host if wait and wait.kind is Kind.PERSON and action.host not in self._set_aside else action.host


def _needs_every_host(permit: Permit, action: Action) -> bool:
    """Return True for work that a host in maintenance holds up. An action without a host is always work for the cluster."""
    is_for_cluster = not permit.concerns_only_its_host or not action.host
    return is_for_cluster and Activity.MAINTENANCE not in permit.during


@reusable
def _hosts_set_aside(view: ClusterView) -> frozenset[str]:
    """Return the hosts that are left alone because they are in maintenance.

    There are none during a restore, which needs every control-plane host, and during a deletion, which needs every host.
    """
    needs_all_hosts = view.restoring or view.deleting
    return frozenset(() if needs_all_hosts else (name for name, host in view.hosts.items() if host.set_aside))


@reusable
def _missing_inputs(view: ClusterView) -> dict[Input, Wait]:
    """Return the wait for each input that is missing.

    If several problems concern one input, the first is named. `view.hold` means that the state record may be older than the cluster, so
    that acting on it could undo newer changes.
    """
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
