"""Delete the cluster with `deletionPolicy: Reset`: every host that was ever claimed is cleaned, verified and released; workers first."""

from __future__ import annotations

from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.clean import clean
from sealcluster.rules import waits
from sealcluster.rules.adoption.conversion import reset_refused, undo_refused
from sealcluster.rules.host_removal import CLEAN_JOB, acknowledged, lost, not_clean, ours, out_of_reach
from sealcluster.rules.local_volumes import data_in_the_way
from sealcluster.rules.names import running_job

CLEAN = ActionType("clean", "clean the host", Stops.CLUSTER)
RELEASE = ActionType("release", "release the host", Stops.NOTHING)
GIVE_UP = ActionType("release", "release the host", Stops.CLUSTER)


class Teardown(Phase):
    """Works on half-made clusters too: what does not exist is not cleaned."""

    name = "teardown"
    title = "cleaning hosts"
    cancel_on_deletion = False
    exclusive_jobs = frozenset({CLEAN_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Each host by itself: a problem holds up only its own host."""
        if view.spec.adopt and not view.adopted:
            return PhasePlan(problems=(reset_refused(self.name),), total=len(view.hosts))
        if view.adopted and view.state.restore.running:
            return PhasePlan(problems=(undo_refused(self.name),), total=len(view.hosts))
        if in_the_way := self._data_in_the_way(view):
            return PhasePlan(problems=in_the_way, total=len(view.hosts))
        actions: list[Action] = []
        problems: list[Problem] = []
        hosts = [h for h in view.hosts.values() if h.entry is not None]
        workers_left = [h.name for h in hosts if not h.was_control_plane and ours(view, h)]
        for host in hosts:
            if out_of_reach(host):
                if acknowledged(view, host):
                    actions.append(Action(self.name, GIVE_UP, host.name, why="it is acknowledged as lost"))
                else:
                    problems.append(lost(view, host, self.name))
            elif host.facts is not None:
                problem = None if ours(view, host) else not_clean(view, host, self.name)
                if problem is not None:
                    problems.append(problem)
                else:
                    actions.append(self._action(view, host, workers_left))
        return PhasePlan(tuple(actions), tuple(problems), done=len(view.hosts) - len(hosts), total=len(view.hosts))

    def _data_in_the_way(self, view: ClusterView) -> tuple[Problem, ...]:
        """Return the volumes that cleaning would delete. They hold up all hosts, because people need the cluster to get at them."""
        cleaned = () if view.adopted else (host for host in view.hosts.values() if ours(view, host))
        return tuple(problem for host in cleaned if (problem := data_in_the_way(view, host, self.name)))

    def _action(self, view: ClusterView, host: HostView, workers_left: list[str]) -> Action:
        if ours(view, host):
            waiting_for = (
                waits.for_step(f"{workers_left[0]} to be cleaned", self.name, workers_left[0])
                if host.was_control_plane and workers_left
                else ""
            )
            return Action(self.name, CLEAN, host.name, why="the cluster is being deleted", waiting_for=waiting_for, job=CLEAN_JOB)
        foreign = host.facts is not None and host.facts.owner is not None
        job = "" if foreign else running_job(host)
        why = "it belongs to another cluster now" if foreign else "it no longer belongs to this cluster"
        waiting_for = waits.for_time(f"its job {job} to end", host.name) if job else ""
        return Action(self.name, RELEASE, host.name, why=why, waiting_for=waiting_for, watch=(host.name,))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Clean or release."""
        host = view.hosts[action.host]
        if action.type is CLEAN:
            await clean(context, view, host)
        else:
            await context.executor.forget_host(host.name)
