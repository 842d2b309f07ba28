"""Run the images' own scripts on every host: `check`, `init-cri` where the image has it, and `init`. Each runs once, in this order."""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB, INIT_JOB, INIT_SCRIPT, RESET_JOB
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.bootstrap import CHECK, INIT_CRI, bootstrapped, script_job, script_ran
from sealcluster.rules.distribute_registry import tree_ready
from sealcluster.rules.distribute_rootfs import registry_serves, rootfs_ready
from sealcluster.rules.hosts_file import hosts_file_written
from sealcluster.rules.init_control_plane import init_digest
from sealcluster.rules.join import must_reset

RUN = ActionType("run", "run the {subject} script", Stops.NOTHING)


class Bootstrap(Phase):
    """Container runtime, kubelet and kernel settings come from the images, not from us."""

    name = "bootstrap"
    title = "bootstrapping hosts"

    def plan(self, view: ClusterView) -> PhasePlan:
        """The next script of each host."""
        actions = []
        done = 0
        for host in view.desired:
            if not host.done(CLAIM_JOB) or not view.images_for(host):
                continue
            if bootstrapped(view, host) or view.joined(host):  # on joined hosts, new images are a matter of the rollout
                done += 1
                continue
            script = self._next(view, host)
            waiting_for = "" if rootfs_ready(view, host) else waits.ITS_ROOTFS
            if not waiting_for and _awaits_reset(view, host):
                waiting_for = waits.for_time("the clean-up after kubeadm's failure")
            if not waiting_for and script != CHECK and host.facts is not None:
                waiting_for = self._waiting_for(view, host)
            actions.append(Action(self.name, RUN, host.name, why="it has not run yet", waiting_for=waiting_for, subject=script, job=script))
        return PhasePlan(tuple(actions), done=done, total=len(view.desired))

    @staticmethod
    def _waiting_for(view: ClusterView, host: HostView) -> str:
        if not hosts_file_written(view, host):
            return waits.ITS_HOSTS_FILE
        registry = view.registry
        if registry is None or not registry_serves(view, registry) or not tree_ready(view, registry):
            return waits.registry(registry.name) if registry else waits.for_person("a registry host")
        return ""

    @staticmethod
    def _next(view: ClusterView, host: HostView) -> str:
        scripts = view.updates.revision(host).scripts
        if CHECK in scripts and not host.done(CHECK, view.updates.revision(host).script(CHECK)):
            return CHECK
        return INIT_CRI if INIT_CRI in scripts and not script_ran(view, host, INIT_CRI) else INIT_SCRIPT

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Run the script."""
        job = script_job(view, view.hosts[action.host], action.subject)
        await context.executor.run(action.host, job, reason=Reason.CHECK_SCRIPT_FAILED if action.subject == CHECK else Reason.SCRIPT_FAILED)


def _awaits_reset(view: ClusterView, host: HostView) -> bool:
    """True while the kubelet and the pods of a failed `kubeadm init` or `join` may hold ports that the scripts expect to be free."""
    assert host.facts is not None
    if must_reset(host):
        return True
    tried = host.facts.journal.get(INIT_JOB)
    if view.initialized or tried is None or tried.state == "done" or view.state.init.host != host.name:
        return False
    return tried.digest == init_digest(view.state.cluster_id, view.state.init.attempt) and not host.done(RESET_JOB, tried.digest)
