"""Delete the cluster with `deletionPolicy: Reset`.

Every host that was ever claimed is cleaned, verified and unclaimed. Workers are cleaned first.
"""

from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import CLUSTER_WORK, OUT_OF_SERVICE, WITHOUT_ETCD
from sealcluster.core.state import StateRecord
from sealcluster.core.unknown import UNKNOWN, Answer
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.clean import clean
from sealcluster.rules import waits
from sealcluster.rules.adoption.conversion import reset_refused_problem, undo_refused_problem
from sealcluster.rules.hosts.ownership import ours, ownership
from sealcluster.rules.names import TEARDOWN, running_job
from sealcluster.rules.power.outages import is_coming_on
from sealcluster.rules.removal.host_removal import (
    CLEAN_JOB,
    acknowledged_lost,
    leftovers_problem,
    lost_host_problem,
    missing_disk_problem,
    out_of_reach,
)
from sealcluster.rules.removal.local_volumes import data_in_the_way, volumes_to_record
from sealcluster.rules.safety import authorisations

CLEAN = ActionType("clean", "clean the host", Stops.CLUSTER)
UNCLAIM = ActionType("release", "release the host", Stops.NOTHING)
GIVE_UP = ActionType("release", "release the host", Stops.CLUSTER)
RECORD = ActionType("record", "record the volumes that cleaning would erase", Stops.NOTHING)


class Teardown(Phase):
    """The phase that deletes the cluster. It works on half-made clusters too: what does not exist is not cleaned."""

    name = TEARDOWN
    title = "cleaning hosts"
    permit = CLUSTER_WORK.also_during(
        Activity.DELETION, *WITHOUT_ETCD, Activity.REMOVAL, *OUT_OF_SERVICE, Activity.PREPARATION, Activity.MISSING_DATA
    )
    cancel_on_deletion = False
    exclusive_jobs = frozenset({CLEAN_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next step of each host in the inventory. The problem of one host does not hold up the others."""
        refusals = self._refusals(view)
        if volumes_to_record(view) and not view.adopted:  # before any cleaning, which ends the API
            return PhasePlan((Action(self.name, RECORD, why="only the API knows them"),), refusals, total=len(view.hosts))
        if refusals:
            return PhasePlan(problems=refusals, total=len(view.hosts))
        actions: list[Action] = []
        problems: list[Problem] = []
        hosts = [host for host in view.hosts.values() if host.entry is not None]
        workers_left = [host.name for host in hosts if not host.was_control_plane and ours(view, host)]
        for host in hosts:
            step = self._next_step(view, host, workers_left)
            if isinstance(step, Action):
                actions.append(step)
            elif isinstance(step, Problem):
                problems.append(step)
        return PhasePlan(tuple(actions), tuple(problems), done=len(view.hosts) - len(hosts), total=len(view.hosts))

    def _refusals(self, view: ClusterView) -> tuple[Problem, ...]:
        """Return the problems that hold up the deletion on all hosts."""
        if view.spec.adopt and not view.adopted:
            return (reset_refused_problem(self.name),)
        if view.adopted:
            return (undo_refused_problem(self.name),) if view.restoring else ()
        # Volumes that cleaning would delete hold up all hosts, because people need the cluster to get at them.
        # A host that is out of sight is cleaned when it returns. A cluster that never lists its volumes can still be deleted.
        to_clean = (host for host in view.hosts.values() if ownership(view, host) is not Answer.NO and not acknowledged_lost(view, host))
        problems = (data_in_the_way(view, host, self.name) for host in to_clean)
        return tuple(problem for problem in problems if problem is not None and problem is not UNKNOWN)

    def _next_step(self, view: ClusterView, host: HostView, workers_left: list[str]) -> Action | Problem | None:
        """Return the host's next action, or the problem that prevents it. Return None until the host is observed."""
        if acknowledged_lost(view, host):
            return Action(self.name, GIVE_UP, host.name, why="it is acknowledged as lost")
        if out_of_reach(host):
            return None if is_coming_on(view, host) else lost_host_problem(view, host, self.name)
        match ownership(view, host):
            case Answer.UNKNOWN:
                return missing_disk_problem(view, host, self.name)
            case Answer.YES:
                return self._plan_cleaning(view, host, workers_left)
            case Answer.NO:
                return leftovers_problem(view, host, self.name) or self._plan_unclaiming(host)

    def _plan_cleaning(self, view: ClusterView, host: HostView, workers_left: list[str]) -> Action:
        """Plan the cleaning of a host. A control-plane host waits until all workers are clean."""
        wait = None
        if host.was_control_plane and workers_left:
            wait = waits.for_step(f"{workers_left[0]} to be cleaned", self.name, workers_left[0])
        return Action(
            self.name,
            CLEAN,
            host.name,
            why="the cluster is being deleted",
            waiting_for=wait,
            job=CLEAN_JOB,
            authorisation=authorisations.to_clean(view, host),
        )

    def _plan_unclaiming(self, host: HostView) -> Action:
        """Plan to take a host that no longer has our owner file out of the inventory, once our last job has ended."""
        wait = None
        if host.claimed:  # a job that runs there is the other cluster's
            why = "it belongs to another cluster now"
        else:
            why = "it no longer belongs to this cluster"
            if job := running_job(host):
                wait = waits.for_time(f"its job {job} to end", host.name)
        return Action(self.name, UNCLAIM, host.name, why=why, waiting_for=wait, watch=(host.name,))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Record the volumes, clean the host, or take it out of the inventory."""
        if action.type is RECORD:
            await context.executor.update_state(lambda state: _with_volumes(view, state))
        elif action.type is CLEAN:
            await clean(context, view, view.hosts[action.host])
        else:
            await context.executor.update_state(lambda state: state.without_host(action.host))


def _with_volumes(view: ClusterView, state: StateRecord) -> StateRecord:
    for name, volumes in volumes_to_record(view).items():
        state = state.with_changed_host(name, volumes_in_the_way=volumes)
    return state
