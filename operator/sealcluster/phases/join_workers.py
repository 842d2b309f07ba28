"""Join the workers, in parallel, as soon as one API server answers."""

from sealcluster.api.status import HostState
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB, JOIN_JOB, RESET_JOB
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.safety.permits import HOST_WORK, Input
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait, WaitCause, cause_of
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.join import RESET, join, reset
from sealcluster.rules import waits
from sealcluster.rules.hosts.bootstrap import bootstrapped
from sealcluster.rules.joins.join import must_reset, waiting_for_cluster
from sealcluster.rules.names import CLOSED_PORTS, JOIN_JOBS, REACHABLE_API_SERVER, running_job
from sealcluster.rules.network.hosts_file import hosts_file_written
from sealcluster.rules.preflight.again import wait_before_join
from sealcluster.rules.preflight.network import closed_ports
from sealcluster.rules.registry.pull_container_images import pulled_or_failed
from sealcluster.rules.rollout.held_workers import settings_of_joining_worker
from sealcluster.rules.rollout.refusals import reason_to_await_kubelet_settings
from sealcluster.rules.safety import authorisations

_JOINING = HOST_WORK.needing(Input.REGISTRY_FILES)
JOIN = ActionType("join", "join the cluster", Stops.NOTHING, permit=_JOINING.needing(Input.KUBEADM_CONFIG))


class JoinWorkers(Phase):
    """The phase that runs `kubeadm join` on workers. They do not wait for each other."""

    name = "join-workers"
    title = "joining workers"
    permit = _JOINING
    milestone = True
    host_state = HostState.JOINING
    changes_nodes = True
    exclusive_jobs = JOIN_JOBS

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next action of each claimed worker that is not part of the cluster."""
        missing = [host for host in view.workers if not view.joined(host)]
        actions = tuple(self._next_action(view, host) for host in missing if host.done(CLAIM_JOB))
        return PhasePlan(actions, done=len(view.workers) - len(missing), total=len(view.workers))

    def _next_action(self, view: ClusterView, host: HostView) -> Action:
        """Plan the worker's join, or first its reset if an earlier join has failed."""
        why = "it is not part of the cluster"
        if must_reset(host):
            given = authorisations.to_undo_attempt(view, host)
            return Action(self.name, RESET, host.name, why=why, job=RESET_JOB, undoes=self.key(host.name, JOIN), authorisation=given)
        waiting_for = self._waiting_for(view, host)
        watch = tuple(closed_ports(view, host)) if cause_of(waiting_for) is WaitCause.CLOSED_PORTS else ()
        return Action(self.name, JOIN, host.name, why=why, waiting_for=waiting_for, watch=watch, job=JOIN_JOB)

    @staticmethod
    def _waiting_for(view: ClusterView, host: HostView) -> Wait | None:
        """Return what the worker's join waits for, or None if it can start or runs already."""
        if running_job(host, JOIN_JOB):
            return None
        if not view.initialized or view.leader is None:
            return REACHABLE_API_SERVER
        if change := wait_before_join(view, host) or waiting_for_cluster(view, host) or reason_to_await_kubelet_settings(view):
            return change
        if not bootstrapped(view, host):
            return waits.ITS_BOOTSTRAP
        if not hosts_file_written(view, host):
            return waits.ITS_HOSTS_FILE
        if not pulled_or_failed(view, host):
            return waits.ITS_CONTAINER_IMAGES
        if closed_ports(view, host):
            return CLOSED_PORTS
        return None

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Join the worker, or reset it after a failed join."""
        host = view.hosts[action.host]
        if action.type is JOIN:
            settings = settings_of_joining_worker(view, host)
            if host.entry is not None and host.entry.joined_settings != settings:
                await context.executor.update_state(lambda state: state.with_changed_host(host.name, joined_settings=settings))
            await join(context, view, host)
        else:
            await reset(context, view, host)
