"""Give each host its keys and logins of the cluster's registry, and change a cluster over to pulls over TLS."""

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import CLAIM_JOB
from sealcluster.core.ops import File, Job, WriteRegistryAccess
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.safety.permits import CLUSTER_WORK, UPKEEP, Input
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import waits
from sealcluster.rules.hosts.environment import host_env
from sealcluster.rules.hosts.rootfs_files import files_digest
from sealcluster.rules.registry.distribute_registry import REGISTRY_JOB
from sealcluster.rules.registry.pull_port import reaches
from sealcluster.rules.registry.registry_access import (
    PHASE,
    given_paths,
    has_access,
    has_pull_port,
    next_stage,
    pull_targets,
    reason_to_await_port,
    untested_hosts,
    wanted_texts,
)
from sealcluster.rules.registry.registry_tls import ACCESS_JOB, client_keys, keys_in_use, tls_stage

WRITE = ActionType("write", "write the registry's keys", Stops.NOTHING)
RECORD = ActionType("record", "record how hosts pull", Stops.NOTHING, permit=CLUSTER_WORK.without(Input.HOST_FILES))
PORT_TEST = waits.for_time("a test of the registry's pull port")


class RegistryAccess(Phase):
    """The phase that decides who can pull from the cluster's registry, and who can push to it.

    No host is drained for that: containerd reads its files at each pull, and the pull port stays open while its registry restarts.
    """

    name = PHASE
    title = "securing the registry"
    permit = UPKEEP

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan to write the files of each host that has others, and to record the next stage of a changeover."""
        is_stage_known = view.rootfs is not None or bool(tls_stage(view))
        if view.pki is None or not is_stage_known:
            return PhasePlan()
        claimed = [host for host in view.desired_hosts if host.done(CLAIM_JOB) and not host.foreign]
        lacking = {host.name: not has_access(view, host) for host in claimed}
        actions = [self._write(view, host) for host in claimed if lacking[host.name]]
        done = sum(1 for host in claimed if given_paths(host) and not lacking[host.name])
        total = done + len(actions)
        if view.initialized:
            actions += self._record(view)
        return PhasePlan(tuple(actions), done=done, total=total)

    def _record(self, view: ClusterView) -> list[Action]:
        """Plan to record how far the changeover is. A closed port leaves nothing to do or to wait for."""
        why = "that changes with the rootfs image"
        if (next_stage(view), pull_targets(view)) != (view.state.registry_tls, view.state.pull_targets):
            return [Action(self.name, RECORD, why=why)]
        untested = untested_hosts(view)
        return [Action(self.name, RECORD, why=why, waiting_for=PORT_TEST, watch=untested)] if untested else []

    def _write(self, view: ClusterView, host: HostView) -> Action:
        """Plan to write a host's files. One that only pulls follows the registries to another port."""
        action = Action(self.name, WRITE, host.name, why="it lacks the current ones", job=ACCESS_JOB)
        if not reaches(host, _must_reach(view, host)):
            return replace(action, watch=(host.name,)).after(PORT_TEST)
        changes_port = bool(given_paths(host)) and not has_pull_port(view, host)
        return action.after(reason_to_await_port(view) if changes_port and not view.has_registry(host) else None)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Record the stage, or write a host's files and put them to use."""
        if action.type is RECORD:
            stage, targets = next_stage(view), pull_targets(view)
            await context.executor.update_state(lambda state: replace(state, registry_tls=stage, pull_targets=targets))
            return
        op = _operation(view, view.hosts[action.host])
        job = Job(ACCESS_JOB, files_digest(op.files), op, timeout=180)
        await context.executor.run(action.host, job, reason=Reason.REGISTRY_FAILED, ends_action=True)


def _must_reach(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the registries to which the host must connect, if its next files change it over."""
    changes_over = client_keys(view, host) is not None and keys_in_use(view, host) is None
    return pull_targets(view) if changes_over else ()


def _operation(view: ClusterView, host: HostView) -> WriteRegistryAccess:
    """Return the operation that brings the host's files up to date."""
    texts = wanted_texts(view, host)
    has_run_registry = host.last_run(REGISTRY_JOB) is not None
    return WriteRegistryAccess(
        files=tuple(File(path, text.encode(), 0o644 if path == paths.REGISTRY_LOCAL else 0o600) for path, text in sorted(texts.items())),
        remove=tuple(sorted(given_paths(host) - texts.keys())),
        root=paths.rootfs(view.name),
        server=view.spec.registry.server,
        config=host_env(view, host).get("registryConfig", "/etc/registry") if has_run_registry else "",
        must_reach=_must_reach(view, host),
    )
