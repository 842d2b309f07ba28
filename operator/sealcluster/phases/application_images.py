"""Run the images' own commands and reconcile the add-ons, in the order of `spec.images`.

The commands of rootfs and patch images run on every host, those of application images on one healthy control-plane
host. Add-ons have no commands: their objects are applied, repaired and removed in the same order.

The result of an application's commands is kept in the state record and not on a host, because every control-plane host
can be replaced.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from itertools import takewhile

from sealcluster.api import AddOnState
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.images import ConfigStrategy
from sealcluster.core import paths
from sealcluster.core.add_ons.add_on import add_on_job
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.errors import JobFailed, SealError, TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import ImageInfo, image_set
from sealcluster.core.objects import short_list
from sealcluster.core.observed_cluster import is_add_on
from sealcluster.core.ops import Job, RunCommands
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import CLUSTER_WORK, Input
from sealcluster.core.state.add_ons import STARTED, GuestRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait, WaitCause, cause_of
from sealcluster.phases.base import Context, Executor, Phase, provisioning
from sealcluster.phases.steps.add_on_survey import Surveyor
from sealcluster.phases.steps.add_ons import AddOnChange
from sealcluster.phases.steps.running_add_ons import restore, restoring_on_failure
from sealcluster.rules import waits
from sealcluster.rules.add_ons.checks import check_application, check_version
from sealcluster.rules.add_ons.commands import (
    application_digest,
    commands,
    commands_succeeded,
    has_successful_record,
    host_commands_digest,
    job_digest,
    job_name,
    lacks_referenced_configs,
    must_record_configs,
    raw_commands,
)
from sealcluster.rules.add_ons.configs import NO_CONFIGS, configs_digest
from sealcluster.rules.add_ons.host_needs import check_joined_hosts
from sealcluster.rules.add_ons.inputs import wanted_add_on
from sealcluster.rules.add_ons.network_updates import needs_repair
from sealcluster.rules.add_ons.order import (
    TIMEOUT,
    images_before,
    lacks_pod_network,
    may_cure_rollout,
    needed_for_network,
    wait_for_cluster,
    wait_for_earlier_add_on,
    wait_for_unreachable_runner,
)
from sealcluster.rules.add_ons.running_version import lost_objects, must_keep_manifests
from sealcluster.rules.add_ons.sealos_images import find_sealos_call, installs_tool
from sealcluster.rules.add_ons.single_network import with_network_recorded
from sealcluster.rules.add_ons.state import Need, Verdict, has_returned, is_left_alone, judge_add_on
from sealcluster.rules.etcd.restore import before_restore
from sealcluster.rules.hosts.environment import application_env, host_env
from sealcluster.rules.hosts.rootfs_files import application_files
from sealcluster.rules.missing_inputs import is_held
from sealcluster.rules.names import PULL_IMAGES, REACHABLE_API_SERVER, awaits_images, running_job
from sealcluster.rules.records.running_spec import with_running_application
from sealcluster.rules.rollout.approval import awaited_by_network

RUN = ActionType("run", "run the commands of {subject}", Stops.NOTHING)
INSTALL = ActionType("install", "install {subject}", Stops.NOTHING)
RECORD = ActionType("record", "record the configs of {subject}", Stops.NOTHING)
RESUME = ActionType("resume", "record that {subject} is in the spec again", Stops.NOTHING)
APPLY = ActionType("apply", "apply the add-on {subject}", Stops.NOTHING)
REMOVE = ActionType("remove", "remove the add-on {subject}", Stops.PODS)
RESTORE = ActionType("restore", "restore the add-on {subject} as it ran", Stops.NOTHING, permit=CLUSTER_WORK.without(Input.HOST_FILES))
KEEP = ActionType("keep", "store the manifests of the add-on {subject}", Stops.NOTHING)


@dataclass(frozen=True, slots=True)
class _Step:
    """What an application needs next."""

    action: Action | None = None
    blocks_later: bool = False
    """True if the applications after it wait. They wait for a change, but not for a repair or a removal that has failed."""
    decision: Problem | None = None
    """The approval or the window that the action waits for."""


class ApplicationImages(Phase):
    """The phase that installs the applications, one after another. Failed commands are retried, never skipped."""

    name = "application-images"
    title = "running the images' commands"
    permit = CLUSTER_WORK.also_during(Activity.REMOVAL)
    milestone = True
    changes_nodes = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the commands of rootfs and patch images on joined hosts, and then the next step of each application."""
        actions: list[Action] = []
        done = 0
        total = 0
        for host in view.desired_hosts:
            if not view.images_for(host) or not view.joined(host):
                continue
            for image in image_set(view.images_for(host)):
                if not commands(view, image, {}):
                    continue
                total += 1
                job = job_name(image)
                if host.done(job, host_commands_digest(view, host, image)):
                    done += 1
                else:
                    why = "they have not run here"
                    actions.append(Action(self.name, RUN, host.name, why=why, subject=image.name, job=job))
        applications = self._with_restorations(view, self._plan_applications(view))
        return replace(
            applications,
            actions=(*actions, *applications.actions),
            done=done + applications.done,
            total=total + applications.total,
        )

    def _plan_applications(self, view: ClusterView) -> PhasePlan:
        """Plan the next step of each application. A change waits for the changes before it, and a repair for none."""
        images = [image for image in view.any_images if image.type == "application"]
        actions: list[Action] = []
        problems: list[Problem] = []
        decisions: list[Problem] = []
        blocking: dict[str, Action | None] = {}
        # Removals come first, because they make room. A later add-on goes before those whose controllers it may need.
        removed = [image for image in reversed(images) if image not in view.applications]
        for image in (*removed, *view.applications):
            if image not in removed:
                blocking = dict.fromkeys(_unknown_before(view, image)) | blocking
            try:
                step = self._next_step(view, image, self._wait_for_earlier_change(view, image, blocking))
                step = self._unless_undecided(view, image, step)
            except TerminalError as error:
                problems.append(self._problem(error, image.name))
                step = _Step(blocks_later=image not in removed)
            if step.action is not None:
                actions.append(replace(step.action, needs_newest_spec=not _is_repair(view, image, step.action)))
            if step.decision is not None:
                decisions.append(step.decision)
            if step.blocks_later:
                blocking[image.name] = step.action
        held = sum(is_held(view, image.name) for image in images)
        unfinished = held + len(problems) + sum(not action.housekeeping for action in actions)
        total = len(images) + len(view.unknown_images)
        return PhasePlan(tuple(actions), (*problems, *decisions), done=len(images) - unfinished, total=total)

    def _with_restorations(self, view: ClusterView, plan: PhasePlan) -> PhasePlan:
        """Return the plan with a repair of each add-on that has lost objects, and that is not about to be applied."""
        if awaits_images(view) or not view.cluster.reachable:
            return plan
        restoring = {action.subject for action in view.running.values() if action.type is RESTORE}
        wait = waits.for_time("its deleted objects to be restored")
        actions = [each.after(wait) if each.subject in restoring else each for each in plan.actions]
        starting = (each for each in plan.actions if not each.waiting_for and not (each.needs_newest_spec and view.state.ran.in_force))
        changing = {each.subject for each in (*starting, *view.running.values()) if each.type is APPLY}
        for entry in view.spec.images:
            lost = lost_objects(view, entry)
            if lost and entry.name not in changing and view.cluster.add_ons[entry.name].digest:
                actions.append(Action(self.name, RESTORE, why=f"{short_list(lost)} was deleted", subject=entry.name))
        return replace(plan, actions=tuple(actions))

    def _unless_undecided(self, view: ClusterView, image: ImageInfo, step: _Step) -> _Step:
        """Return the step, with a wait if it would begin an update of the pod network that lacks its approval or its window."""
        action = step.action
        if action is None or action.waiting_for or not step.blocks_later:
            return step
        decision = awaited_by_network(view, image, self.name)
        if decision is None:
            return step
        lacks_approval = decision.reason is Reason.AWAITING_APPROVAL
        wait = waits.for_person("its approval") if lacks_approval else waits.for_time("a maintenance window")
        return replace(step, action=action.after(wait), decision=decision)

    def _wait_for_earlier_change(self, view: ClusterView, image: ImageInfo, earlier: Mapping[str, Action | None]) -> Wait | None:
        """Return the wait for the last of these changes that has to come before one of this image."""
        for name, action in reversed(list(earlier.items())):
            if not _lets_pass(view, action, image):
                text = f"image {name}, which comes first"
                return waits.for_step(text, PULL_IMAGES) if view.why_unavailable(name) else waits.for_step(text, self.name, name)
        return None

    def _next_step(self, view: ClusterView, image: ImageInfo, earlier_change: Wait | None) -> _Step:
        """Return what an application needs next. Raises TerminalError if it is refused."""
        if has_returned(view, image.name):
            return _Step(Action(self.name, RESUME, why="its entry is back", subject=image.name, housekeeping=True))
        if is_left_alone(view, image.name):
            return _Step()
        if is_held(view, image.name):
            if commands_succeeded(view, image) and needs_repair(view, image):  # the image that it had before stands in
                return _Step(self._plan_pod_network_repair(view, image))
            return _Step(blocks_later=image.name not in view.state.guests)
        if not lacks_referenced_configs(view):
            check_application(view, image)
        earlier_change = check_joined_hosts(view, image) or earlier_change
        if is_add_on(view.spec, image):
            verdict = judge_add_on(view, image)
            action = self._plan_add_on(view, image, verdict, earlier_change)
            is_under_way = action is not None and not action.waiting_for and action.key not in view.failures
            is_being_removed = verdict.need is Need.REMOVE and is_under_way
            return _Step(action, blocks_later=verdict.need is Need.APPLY or is_being_removed)
        if not commands_succeeded(view, image):
            _refuse_sealos_calls(view, image)
            return _Step(self._plan_commands(view, image, earlier_change), blocks_later=True)
        if needs_repair(view, image):
            return _Step(self._plan_pod_network_repair(view, image))
        if must_record_configs(view, image):
            why = "an earlier release has not"
            return _Step(Action(self.name, RECORD, why=why, subject=image.name, housekeeping=True))
        return _Step()

    def _plan_add_on(
        self,
        view: ClusterView,
        image: ImageInfo,
        verdict: Verdict,
        earlier_change: Wait | None,
    ) -> Action | None:
        """Return the action that applies, repairs or removes an add-on, or that first installs a tool for it."""
        if verdict.need is Need.NOTHING:
            return self._plan_keeping(view, image, verdict)
        waiting_for = REACHABLE_API_SERVER if view.leader is None else wait_for_unreachable_runner(view, image)
        if verdict.need is Need.REMOVE:
            waiting_for = waiting_for or _wait_for_installation(view, image) or self._wait_for_later_removal(view, image)
            return Action(self.name, REMOVE, why=verdict.text, waiting_for=waiting_for, subject=image.name)

        wanted = wanted_add_on(view, image.name)
        record = view.state.guests.get(image.name)
        is_new_change = record is None or record.digest != wanted.digest
        if is_new_change:  # neither a repair nor a change that has begun waits for anything else
            check_version(view, image)
            if earlier_change is not None:
                waiting_for = earlier_change
            waiting_for = waiting_for or wait_for_cluster(view, image) or wait_for_earlier_add_on(view, image)

        needs_host = bool(wanted.charts) or wanted.kustomized
        runner = _add_on_runner(view, image) if needs_host else None
        if runner is not None and waiting_for is None:
            installation = self._plan_missing_tool(view, runner, image)
            if installation is not None:
                return installation
        watch: tuple[str, ...] = ()
        if view.leader is not None and cause_of(waiting_for) is WaitCause.KUBE_PROXY:
            watch = (view.leader.name,)
        action = Action(self.name, APPLY, why=verdict.text, waiting_for=waiting_for, subject=image.name, watch=watch)
        if runner is None:
            return action
        return replace(action, host=runner.name, job=add_on_job(image.name))

    def _plan_keeping(self, view: ClusterView, image: ImageInfo, verdict: Verdict) -> Action | None:
        """Return the action that stores the manifests of a healthy add-on of an earlier release, if that is due."""
        if verdict.state is AddOnState.READY and view.leader is not None and must_keep_manifests(view, image.name):
            return Action(self.name, KEEP, why="an earlier release has not", subject=image.name, housekeeping=True)
        return None

    def _wait_for_later_removal(self, view: ClusterView, image: ImageInfo) -> Wait | None:
        """Return the wait for the removal of a later add-on, whose custom resources may need this one's controller."""
        for later in images_before(image, reversed(view.any_images)):
            is_removable = later not in view.applications and is_add_on(view.spec, later) and not view.is_pod_network(later)
            if is_removable and judge_add_on(view, later).need is Need.REMOVE:
                return waits.for_step(f"the removal of {later.name}", self.name, later.name)
        return None

    def _plan_commands(self, view: ClusterView, image: ImageInfo, earlier_change: Wait | None) -> Action:
        """Return the action that runs an application's commands, or that first installs a tool for them."""
        waiting_for = earlier_change or wait_for_unreachable_runner(view, image) or wait_for_cluster(view, image)
        runner = _commands_runner(view, image)
        if runner is not None and waiting_for is None:
            installation = self._plan_missing_tool(view, runner, image)
            if installation is not None:
                return installation
        host_name = runner.name if runner is not None else ""
        why = "they have not succeeded yet"
        if has_successful_record(view, image):
            why = "its files in spec.configs have changed"
        return Action(
            self.name,
            RUN,
            host_name,
            why=why,
            waiting_for=waiting_for,
            subject=image.name,
            watch=(host_name,) if cause_of(waiting_for) is WaitCause.KUBE_PROXY else (),
            job=job_name(image),
        )

    def _plan_missing_tool(self, view: ClusterView, host: HostView, application: ImageInfo) -> Action | None:
        """Return the action that installs a tool, such as Helm, that the application may need and this host lacks.

        Such a tool comes from an image before the application, whose commands have run on another host only.
        """
        if running_job(host, job_name(application), add_on_job(application.name)):
            return None
        for image in images_before(application, view.desired_images(host)):
            if _is_tool(view, image) and not host.done(job_name(image), job_digest(view, image)):
                why = f"image {application.name} may need it here"
                return Action(self.name, INSTALL, host.name, why=why, subject=image.name, job=job_name(image))
        return None

    def _plan_pod_network_repair(self, view: ClusterView, image: ImageInfo) -> Action:
        """Return the action that applies the pod network again. As a repair, it waits for no join and no update."""
        action = Action(
            self.name,
            RUN,
            why="objects of the pod network are gone",
            subject=image.name,
            job=job_name(image),
        )
        if view.leader is None:
            return action.after(REACHABLE_API_SERVER)
        return replace(action, host=view.leader.name)

    def is_withdrawn(self, view: ClusterView, action: Action) -> bool:
        """Return True for a removal that was taken back. It may have minutes of hooks and finalizers before it."""
        if action.type is not REMOVE:
            return False
        entry = view.spec.image(action.subject)
        return entry is not None and not entry.is_removed

    async def preview(self, executor: Executor, view: ClusterView, plan: PhasePlan) -> PhasePlan:
        """Add to each step of an add-on what it takes over, deletes and keeps, and to the problems why it would be refused."""
        if view.leader is None:
            return plan
        actions = []
        problems = list(plan.problems)
        for action in plan.actions:
            if action.type not in (APPLY, REMOVE):
                unknown = ("what the next step overwrites and deletes is not known yet",) if action.type is INSTALL else ()
                actions.append(replace(action, details=unknown))
                continue
            details, errors = await Surveyor(executor, view, action.subject, action.host).preview()
            if action.waiting_for:  # the steps before it may remove the cause
                details += [f"as the cluster is now: {error.message}" for error in errors]
            else:
                problems += [replace(self._problem(error, action.subject), cluster=True) for error in errors]
            actions.append(replace(action, details=tuple(details)))
        return replace(plan, actions=tuple(actions), problems=tuple(problems))

    def _problem(self, error: SealError, name: str) -> Problem:
        is_terminal = isinstance(error, TerminalError)
        return Problem(error.reason, error.message, phase=self.name, remedy=error.remedy, terminal=is_terminal, subject=name)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Change an add-on, record an application's configs, or run the commands of an image."""
        if action.type is RESTORE:
            await restore(context, view, action.subject)
            return
        if action.type is KEEP:
            assert view.leader is not None
            await AddOnChange(context, view, action.subject, view.leader.name).keep_manifests()
            return
        is_application = any((image.name, image.type) == (action.subject, "application") for image in view.any_images)
        if view.state.ran.spec and is_application and action.type is not INSTALL:
            await context.executor.update_state(lambda state: with_running_application(state, view, action.subject))
        if action.type in (APPLY, REMOVE):
            async with restoring_on_failure(context, view, action.subject):
                await self._change_add_on(context, view, action)
            return
        if action.type is RESUME:
            returned = replace(view.state.guests[action.subject], abandoned="")
            await context.executor.update_state(lambda state: state.with_guest(action.subject, returned))
            return
        if action.type is RECORD:
            application = next(image for image in view.applications if image.name == action.subject)
            record = replace(view.state.guests[application.name], configs=configs_digest(view, application))
            await self._record(context, view, application, record)
            return
        host = view.hosts[action.host]
        image = next(image for image in view.desired_images(host) if image.name == action.subject)
        if image.type != "application":
            env = host_env(view, host)
            op = RunCommands(paths.rootfs(view.name), commands(view, image, env), env)
            job = Job(job_name(image), host_commands_digest(view, host, image), op, timeout=TIMEOUT)
            await context.executor.run(host.name, job, reason=Reason.GUEST_FAILED)
        elif action.type is INSTALL:
            job = await self._prepare_job(context, view, host, image)
            await context.executor.run(host.name, job, reason=Reason.GUEST_FAILED)
        else:
            await self._run_application(context, view, host, image)

    async def _run_application(self, context: Context, view: ClusterView, host: HostView, image: ImageInfo) -> None:
        """Run an application's commands, and record their start and their result.

        If the host's journal shows that they have succeeded already, only the result is recorded.
        """
        step = job_name(image)
        before = view.state.guests.get(image.name)
        configs = configs_digest(view, image)

        def result(exit_code: int) -> GuestRecord:
            return GuestRecord(application_digest(view, image), exit_code, host.name, context.clock.now(), configs)

        has_run = host.done(step, job_digest(view, image)) and not before_restore(host, step)
        had_other_configs = before is not None and before.configs not in ("", configs)
        if not has_run or had_other_configs or needs_repair(view, image):
            job = await self._prepare_job(context, view, host, image)
            await self._record(context, view, image, result(STARTED))
            try:
                await context.executor.run(host.name, job, reason=Reason.GUEST_FAILED)
            except JobFailed as error:
                await self._record(context, view, image, result(error.exit_code or 1))
                raise
        await self._record(context, view, image, result(0))

    async def _change_add_on(self, context: Context, view: ClusterView, action: Action) -> None:
        """Remove an add-on and its record, or apply it and record the start and the result."""
        attempt = AddOnChange(context, view, action.subject, action.host)
        change = await attempt.compute()
        if action.type is REMOVE:
            await attempt.remove(change)
            await context.executor.update_state(lambda state: state.without_guest(action.subject))
            return
        wanted = wanted_add_on(view, action.subject)
        started = GuestRecord(wanted.digest, STARTED, action.host, context.clock.now(), NO_CONFIGS, wanted.inputs)
        await self._record(context, view, wanted.image, started)
        try:
            await attempt.apply(change, wanted)
        except JobFailed as error:
            await self._record(context, view, wanted.image, replace(started, rc=error.exit_code or 1))
            raise
        await self._record(context, view, wanted.image, replace(started, rc=0, time=context.clock.now()))

    @staticmethod
    async def _prepare_job(context: Context, view: ClusterView, host: HostView, image: ImageInfo) -> Job:
        """Send an application's parts to the host, and return the job that runs its commands."""
        step = job_name(image)
        identity = job_digest(view, image)
        env = application_env(view, host, image)
        files = application_files(view, host, image)
        parts = tuple(part.digest for part in image.parts)
        missing: frozenset[str] = frozenset()
        if not host.running(step, identity):
            missing = await context.executor.missing(host.name, parts)
        await context.executor.send(host.name, [part for part in parts if part in missing], context.progress)
        op = RunCommands(paths.application(view.name, image.name), commands(view, image, env), env, parts, files)
        return Job(step, identity, op, timeout=TIMEOUT)

    @staticmethod
    async def _record(context: Context, view: ClusterView, image: ImageInfo, record: GuestRecord) -> None:
        """Store an application's entry in the state record."""
        await context.executor.update_state(lambda state: with_network_recorded(view, image, state.with_guest(image.name, record)))

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Report whether all commands have succeeded, and all add-ons work."""
        applied = provisioning(plan.without_housekeeping(), "not all of the images' commands have succeeded yet")
        is_all_applied = not plan.problems and 0 < plan.total <= plan.done
        if is_all_applied:
            unready = unready_add_on(view)
            if unready is not None:
                return {ConditionType.GUESTS_APPLIED: unready}
        return {ConditionType.GUESTS_APPLIED: applied}


def unready_add_on(view: ClusterView) -> ConditionValue | None:
    """Return a false condition that names the first degraded add-on, or else the first starting one."""
    verdicts = {image.name: judge_add_on(view, image) for image in view.applications if is_add_on(view.spec, image)}
    reasons = {AddOnState.DEGRADED: Reason.ADD_ON_UNHEALTHY, AddOnState.STARTING: Reason.PROVISIONING}
    for state, reason in reasons.items():
        for name, verdict in verdicts.items():
            if verdict.state is state:
                return ConditionValue.false(reason, f"the add-on {name}: {verdict.text}")
    return None


# --- what an application needs -------------------------------------------------------------------------------------
def _is_repair(view: ClusterView, image: ImageInfo, action: Action) -> bool:
    """Return True for a repair. It goes on while the running spec is in force, because a join may need the pod network."""
    return needs_repair(view, image) or (action.type is APPLY and judge_add_on(view, image).need is Need.REPAIR)


def _unknown_before(view: ClusterView, image: ImageInfo) -> list[str]:
    """Return the entries before this one that are not installed yet, and whose images cannot be had. It may need them."""
    earlier = takewhile(lambda name: name != image.name, (entry.name for entry in view.spec.images))
    return [name for name in earlier if name in view.unknown_images and name not in view.state.guests]


def _lets_pass(view: ClusterView, earlier: Action | None, image: ImageInfo) -> bool:
    """Return True if the earlier change of an add-on has failed, and a change of this image may be its remedy.

    The cure of a stopped rollout also passes a change that waits, because that may wait for the rollout.
    """
    if earlier is not None and earlier.waiting_for and may_cure_rollout(view, image):
        return True
    if earlier is None or earlier.type is not APPLY or earlier.key not in view.failures:
        return False
    if needed_for_network(view, image) and lacks_pod_network(view):  # webhooks and hooks need one
        return True
    is_installed = image.name in view.state.guests  # so it may have the object that the earlier one wants
    return is_installed and view.failures[earlier.key].problem.reason is Reason.ADD_ON_NEEDS_CONSENT


def _is_tool(view: ClusterView, image: ImageInfo) -> bool:
    """Return True for an application whose commands only install programs on the host that runs them."""
    if image.type != "application" or is_add_on(view.spec, image):
        return False
    return installs_tool(image, raw_commands(view, image))


def _refuse_sealos_calls(view: ClusterView, image: ImageInfo) -> None:
    """Raise TerminalError for commands that need the program `sealos`.

    They would fail halfway, or silently skip their work. Scripts that `spec.configs` overrides do not count.
    """
    configs = [config for config in view.spec.configs if config.match in (None, image.name)]
    overridden = {str(config.path) for config in configs if config.strategy is ConfigStrategy.OVERRIDE}
    files = {path.removesuffix(".tmpl"): text for path, text in (*image.small_files.items(), *image.templates.items())}
    original_files = {path: text for path, text in files.items() if path not in overridden}
    call = find_sealos_call(raw_commands(view, image), original_files)
    if call is None:
        return
    remedy = "replace the script in spec.configs, or the commands in the image's args"
    raise TerminalError(
        f"image {image.name} cannot run: {call}, and the hosts have no sealos binary",
        reason=Reason.UNSUPPORTED_IMAGE,
        remedy=f"{remedy}; `sealcluster exec` runs a command on all hosts",
    )


# --- where and when it runs ------------------------------------------------------------------------------------------
def _commands_runner(view: ClusterView, image: ImageInfo) -> HostView | None:
    """Return the host for an application's commands.

    That is the host where they run now, else one where they already ran (if the record was lost), else the leader.
    """
    step = job_name(image)
    identity = job_digest(view, image)
    for host in view.joined_control_plane:
        if ApplicationImages.key(host.name, RUN, image.name) in view.running_keys or running_job(host, step):
            return host
    for host in view.joined_control_plane:
        if host.facts is None or not CLUSTER_WORK.allows(host):
            continue
        job = host.facts.jobs.get(step)
        has_same_job = job is not None and job.digest == identity
        if has_same_job or host.done(step, identity):
            return host
    return view.leader


def _add_on_runner(view: ClusterView, image: ImageInfo) -> HostView | None:
    """Return the host on which Helm or Kustomize runs for this add-on now, or else the leader."""
    for host in view.joined_control_plane:
        has_running_action = ApplicationImages.key(host.name, APPLY, image.name) in view.running_keys
        if has_running_action or running_job(host, add_on_job(image.name)):
            return host
    return view.leader


def _wait_for_installation(view: ClusterView, image: ImageInfo) -> Wait | None:
    """Return the wait for an action or a job that still installs the add-on."""
    wait = waits.for_time("its installation to end")
    if any(action.type is APPLY and action.subject == image.name for action in view.running.values()):
        return wait
    if any(running_job(host, add_on_job(image.name)) for host in view.joined_control_plane):
        return wait
    return None
