"""Keep containerd's settings of registries on every host as `spec.registries` has them."""

from sealcluster.api.conditions import Reason
from sealcluster.core.ops import Job, WriteRegistries
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.safety.permits import UPKEEP
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.hosts.bootstrap import bootstrapped
from sealcluster.rules.hosts.rootfs_files import files_digest
from sealcluster.rules.registry.registries import lost_files, settings_known, wanted_digests, wanted_files, written_files
from sealcluster.rules.registry.registry_access import reason_to_await_port
from sealcluster.rules.registry.registry_tls import keys_in_use

WRITE = ActionType("write", "write the settings of registries", Stops.NOTHING)
RESTORE = ActionType("restore", "restore the settings of registries", Stops.NOTHING)
REGISTRIES_JOB = "registries"


class Registries(Phase):
    """The phase that writes containerd's settings of registries.

    containerd reads these files at each pull, so all hosts get a change at once.
    """

    name = "registries"
    title = "configuring registries"
    permit = UPKEEP

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan to write the files on each host that has our container runtime and other files than the spec's."""
        if not settings_known(view):
            damaged = (host for host in view.desired_hosts if not host.foreign and lost_files(view, host))
            return PhasePlan(tuple(Action(self.name, RESTORE, host.name, why="they were changed", job=REGISTRIES_JOB) for host in damaged))
        actions = []
        total = 0
        for host in view.desired_hosts:
            if host.foreign or host.facts is None:
                continue
            wanted = wanted_digests(view, keys_in_use(view, host))
            present = written_files(host)
            if not wanted and not present:
                continue
            has_container_runtime = view.joined(host) or bootstrapped(view, host)
            if not has_container_runtime:
                continue
            total += 1
            if present != wanted:
                why = "they differ from spec.registries"
                actions.append(Action(self.name, WRITE, host.name, why=why, waiting_for=reason_to_await_port(view), job=REGISTRIES_JOB))
        return PhasePlan(tuple(actions), done=total - len(actions), total=total)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Write the files, and remove those of registries that have left the spec."""
        host = view.hosts[action.host]
        files = lost_files(view, host) if action.type is RESTORE else wanted_files(view, keys_in_use(view, host))
        obsolete = set() if action.type is RESTORE else written_files(host).keys() - {file.path for file in files}
        job = Job(REGISTRIES_JOB, files_digest(files), WriteRegistries(files, tuple(sorted(obsolete))), timeout=120)
        await context.executor.run(action.host, job, reason=Reason.HOST_CHANGE_FAILED, ends_action=True)
