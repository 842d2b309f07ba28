"""Keep the markers of data directories up to date, and offer the ways on for a host that lacks data.

The init and the join write a host's first markers. `Activity.MISSING_DATA` keeps other work from a host that lacks one.
"""

from collections.abc import Iterator

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView, describe_missing
from sealcluster.core.journal_steps import FORGET_JOB
from sealcluster.core.ops import ForgetData, Job, MarkData
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.repair.symptoms import KUBELET, RUNTIME
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import UPKEEP, WITHOUT_ETCD, Input
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.etcd.unsaved import saving_first
from sealcluster.rules.hosts import missing_data
from sealcluster.rules.hosts.host_scripts import Script, due_host_scripts, job_of_script
from sealcluster.rules.hosts.operating_system import is_reboot_requested
from sealcluster.rules.removal import lost_claims
from sealcluster.rules.requests import requested
from sealcluster.rules.rollout.approval import closed_window, missing_approval
from sealcluster.rules.rollout.progress import is_held_back

MARK_JOB = "mark-data"
_MOUNTING = UPKEEP.also_during(Activity.MISSING_DATA).needing(Input.TASK_SCRIPT)

MARK = ActionType("mark", "mark its data directories", Stops.NOTHING, permit=UPKEEP)
GIVE_UP = ActionType("give-up", "go on without its missing data", Stops.NOTHING)
LIST_CLAIMS = ActionType("list-claims", "record the PVCs whose data were given up", Stops.NOTHING)
END_WAIT = ActionType("end-wait", "let its units start without a former mount", Stops.NOTHING)
HOST_SCRIPT = ActionType("host-script", "run the host script {subject}", Stops.ETCD, permit=_MOUNTING)


class GuardData(Phase):
    """The phase that guards the data directories of hosts."""

    name = "guard-data"
    title = "guarding data"
    permit = UPKEEP.also_during(Activity.MISSING_DATA, *WITHOUT_ETCD, Activity.REMOVAL, Activity.MAINTENANCE)
    host_state = HostState.NOT_READY
    stall_reason = futile_reason = Reason.HOST_NEEDS_REPAIR
    installs = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next step of each host in the spec. One that has left it is removed with or without its data."""
        found = [step for host in view.hosts.values() if host.spec is not None for step in self._steps(view, host)]
        if lost_claims.listable_losses(view):  # this is no housekeeping: after the command's end, new PVCs would count as lost
            found.append(Action(self.name, LIST_CLAIMS, why="the API has listed them"))
        actions = tuple(each for each in found if isinstance(each, Action))
        return PhasePlan(actions, tuple(each for each in found if isinstance(each, Problem)))

    def closing(self, view: ClusterView) -> tuple[Action, ...]:
        """Return the markers that are due. Until the next command, they alone guard the hosts."""
        return () if view.spec.paused else tuple(action for action in self.plan(view).actions if action.type is MARK)

    def _steps(self, view: ClusterView, host: HostView) -> Iterator[Action | Problem]:
        if missing_data.is_given_up(view, host):
            yield Action(self.name, GIVE_UP, host.name, why="their loss is acknowledged", job=FORGET_JOB, repairs=True)
        elif host.missing_data:
            if script := _script_that_may_mount(view, host):
                yield Action(self.name, HOST_SCRIPT, host.name, why="it may mount the missing data", subject=script.name, job=script.step)
            if host.lacks_data and _is_needed(view, host):
                remedy = missing_data.remedy_for_missing_data(view, host)
                yield Problem(Reason.HOST_NEEDS_REPAIR, f"{host.name}: {describe_missing(host)}", host.name, self.name, remedy)
        elif missing_data.has_lost_kubelet(view, host):
            remedy = missing_data.remedy_for_lost_kubelet(view, host, saving_first(view, [host]))
            yield Problem(Reason.HOST_NEEDS_REPAIR, f"{host.name}: its kubelet has lost its files", host.name, self.name, remedy)
        elif missing_data.awaits_former_mount(host) and not host.done(FORGET_JOB, _digest(host)):
            yield Action(self.name, END_WAIT, host.name, why="its data are there", job=FORGET_JOB, repairs=True)
        elif missing_data.needs_markers(view, host):
            yield Action(self.name, MARK, host.name, why="they are new or were moved", job=MARK_JOB, housekeeping=True)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Run the action's job, and then drop the mounts on record that it has settled."""
        if action.type is LIST_CLAIMS:
            await context.executor.update_state(lambda state: lost_claims.with_losses_listed(view, state))
            return
        host = view.hosts[action.host]
        assert host.facts is not None and host.entry is not None
        if action.type is HOST_SCRIPT:
            script = due_host_scripts(view, host)[0]
            await context.executor.run(host.name, job_of_script(view, host, script), reason=script.failure)
            return
        if action.type is GIVE_UP:  # after the job, nothing on the host tells of the loss
            await context.executor.update_state(lambda state: state.with_directories_lost(host.name, host.missing_data))
        boot_id, is_marking = host.facts.boot_id, action.type is MARK
        op = MarkData(boot_id, missing_data.volume_directories(view.spec)) if is_marking else ForgetData(boot_id, host.missing_data)
        await context.executor.run(host.name, Job(action.job, _digest(host), op, timeout=60), reason=Reason.HOST_CHANGE_FAILED)
        left = {} if is_marking else {point: source for point, source in host.entry.mounts.items() if point not in host.missing_data}
        if left != host.entry.mounts:
            await context.executor.update_state(lambda state: state.with_mounts({host.name: left}))


def _digest(host: HostView) -> str:
    assert host.facts is not None
    return digest(host.facts.boot_id, host.facts.data.token or "", *host.missing_data)


def _is_needed(view: ClusterView, host: HostView) -> bool:
    """Return False for a host in maintenance, whose disks a person may be changing. Only a restore cannot do without it."""
    restores = view.restoring or bool(requested(view, RESTORE_ANNOTATION))
    return not host.set_aside or (restores and host.is_control_plane)


def _script_that_may_mount(view: ClusterView, host: HostView) -> Script | None:
    """Return the host script that runs without a drain, because the host's units wait for data and so no drain could end."""
    assert host.facts is not None
    units_wait = any(host.facts.units.get(unit) != "active" for unit in (KUBELET, RUNTIME))
    is_down = units_wait and view.joined(host) and not view.has_ready_node(host)
    script = next(iter(due_host_scripts(view, host)), None)
    if script is None or not is_down or host.foreign or is_reboot_requested(host) or is_held_back(view, host):
        return None
    return None if missing_approval(view, GuardData.name) or closed_window(view, GuardData.name) else script
