"""Give each host its keys and logins of the cluster's registry, and change a cluster over to pulls over TLS."""

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB
from sealcluster.core.ops import File, Job, WriteRegistryAccess
from sealcluster.core.permits import CLUSTER_WORK, UPKEEP, Input
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.distribute_registry import REGISTRY_JOB
from sealcluster.rules.environment import host_env
from sealcluster.rules.registry_access import PHASE, given_paths, has_access, next_stage, running_registries, wanted_texts
from sealcluster.rules.registry_tls import ACCESS_JOB, keys_in_use, serves_tls, tls_stage
from sealcluster.rules.rootfs_files import files_digest

WRITE = ActionType("write", "write the registry's keys", Stops.NOTHING)
RECORD = ActionType("record", "record how hosts pull", Stops.NOTHING, permit=CLUSTER_WORK.without(Input.HOST_FILES))


class RegistryAccess(Phase):
    """The phase that decides who can pull from the cluster's registry, and who can push to it.

    No host is drained for that: containerd reads its files at each pull, and the registry's port stays open while it restarts.
    """

    name = PHASE
    title = "securing the registry"
    permit = UPKEEP

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan to write the files of each host that has others, and to record the next stage of a changeover."""
        is_stage_known = view.rootfs is not None or bool(tls_stage(view))
        if view.pki is None or not is_stage_known:
            return PhasePlan()
        claimed = [host for host in view.desired if host.done(CLAIM_JOB) and not host.foreign]
        lacking = {host.name: not has_access(view, host) for host in claimed}
        actions = [Action(self.name, WRITE, name, why="it lacks the current ones", job=ACCESS_JOB) for name in lacking if lacking[name]]
        done = sum(1 for host in claimed if given_paths(host) and not lacking[host.name])
        total = done + len(actions)
        if view.initialized and next_stage(view) != view.state.registry_tls:
            actions.append(Action(self.name, RECORD, why="that changes with the rootfs image"))
        return PhasePlan(tuple(actions), done=done, total=total)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Record the stage, or write a host's files and put them to use."""
        if action.type is RECORD:
            stage = next_stage(view)
            await context.executor.update_state(lambda state: replace(state, registry_tls=stage))
            return
        op = _operation(view, view.hosts[action.host])
        job = Job(ACCESS_JOB, files_digest(op.files), op, timeout=180)
        await context.executor.run(action.host, job, reason=Reason.REGISTRY_FAILED, ends_action=True)


def _operation(view: ClusterView, host: HostView) -> WriteRegistryAccess:
    """Return the operation that brings the host's files up to date."""
    texts = wanted_texts(view, host)
    changes_over = paths.REGISTRY_CA in texts and keys_in_use(view, host) is None
    serving = (other.node_ip for other in running_registries(view) if serves_tls(view, other))
    has_run_registry = host.last_run(REGISTRY_JOB) is not None
    return WriteRegistryAccess(
        files=tuple(File(path, text.encode()) for path, text in sorted(texts.items())),
        remove=tuple(sorted(given_paths(host) - texts.keys())),
        root=paths.rootfs(view.name),
        server=view.spec.registry.server,
        config=host_env(view, host).get("registryConfig", "/etc/registry") if has_run_registry else "",
        must_reach=tuple(f"{address}:{view.spec.pull_port}" for address in serving) if changes_over else (),
    )
