"""Run the images' own commands, in the order of the list: those of rootfs and patch images on every host, those of application images on one
healthy control-plane host. Add-ons have no commands: their objects are applied, repaired and removed in the same order.

The state record holds the result of an application's commands, not a host: every control-plane host can be replaced.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import replace
from itertools import takewhile

from sealcluster.api import AddOnState
from sealcluster.api.built_in import add_on_name
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.images import ConfigStrategy
from sealcluster.core import paths
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest, digest_items
from sealcluster.core.errors import JobFailed, TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.images import ImageInfo, image_set
from sealcluster.core.journal_steps import CLAIM_JOB, JOIN_JOB
from sealcluster.core.observed_cluster import is_add_on
from sealcluster.core.ops import Job, RunCommands
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.state import STARTED, GuestRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase, provisioning
from sealcluster.phases.steps.add_ons import AddOnChange, add_on_job
from sealcluster.render.variables import expand
from sealcluster.rules import waits
from sealcluster.rules.add_on_checks import check_application, check_version
from sealcluster.rules.add_on_inputs import wanted_add_on
from sealcluster.rules.add_ons import Need, Verdict, is_left_alone, judge_add_on
from sealcluster.rules.application_configs import NO_CONFIGS, configs_digest, configs_of
from sealcluster.rules.applications import installs_tool, sealos_call
from sealcluster.rules.distribute_registry import tree_ready
from sealcluster.rules.environment import application_env, host_env
from sealcluster.rules.etcd.restore import before_restore
from sealcluster.rules.host_removal import ours
from sealcluster.rules.names import REACHABLE_API_SERVER, running_job
from sealcluster.rules.preflight.checks import CLUSTER, preflight
from sealcluster.rules.preflight.packages import being_prepared
from sealcluster.rules.pull_container_images import pulled_or_failed
from sealcluster.rules.rootfs_files import application_files

RUN = ActionType("run", "run the commands of {subject}", Stops.NOTHING)
INSTALL = ActionType("install", "install {subject}", Stops.NOTHING)
RECORD = ActionType("record", "record the configs of {subject}", Stops.NOTHING)
APPLY = ActionType("apply", "apply the add-on {subject}", Stops.NOTHING)
REMOVE = ActionType("remove", "remove the add-on {subject}", Stops.PODS)

KUBE_PROXY_START = waits.for_health("kube-proxy to start")
"""What the pod network waits for."""
KUBE_PROXY_PORT = 10256
"""Port of kube-proxy's health check."""
TIMEOUT = 1800.0
"""Seconds after which the commands of an image are ended."""
EXPIRY = TIMEOUT + 60.0
"""Seconds after which they have ended on an unreachable host."""


class ApplicationImages(Phase):
    """Strictly one application after another. Failed commands are retried, never skipped."""

    name = "application-images"
    title = "running the images' commands"
    milestone = True
    changes_nodes = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Commands of rootfs and patch images on hosts where they have not run, then the first application that is not done."""
        actions: list[Action] = []
        done = 0
        total = 0
        for host in view.desired:
            if not view.images_for(host) or not view.joined(host):
                continue
            for image in image_set(view.images_for(host)):
                if not commands(view, image, {}):
                    continue
                total += 1
                if host.done(_job(image), self._host_digest(view, host, image)):
                    done += 1
                else:
                    actions.append(Action(self.name, RUN, host.name, why="they have not run here", subject=image.name, job=_job(image)))
        applications = self._plan_applications(view)
        return replace(
            applications, actions=(*actions, *applications.actions), done=done + applications.done, total=total + applications.total
        )

    def _plan_applications(self, view: ClusterView) -> PhasePlan:
        """Return the next step of each application. A change waits for those before it, and a repair for none."""
        images = [image for image in view.any_images if image.type == "application"]
        actions: list[Action] = []
        problems: list[Problem] = []
        previous = ""
        for image in images:
            try:
                action, is_change = self._next_step(view, image, previous)
            except TerminalError as error:
                problems.append(Problem(error.reason, error.message, phase=self.name, remedy=error.remedy, subject=image.name))
                action, is_change = None, True
            if action is not None:
                actions.append(action)
            if is_change:
                previous = waits.for_step(f"image {image.name}, which comes first", self.name, image.name)
        left = len(problems) + sum(not action.housekeeping for action in actions)
        return PhasePlan(tuple(actions), tuple(problems), done=len(images) - left, total=len(images))

    def _next_step(self, view: ClusterView, image: ImageInfo, previous: str) -> tuple[Action | None, bool]:
        """Return the action that an application needs, and whether later ones wait for it. Raises TerminalError if it is refused."""
        if is_left_alone(view, image.name):
            return None, False
        if not any(problem.missing_text for problem in view.problems):
            check_application(view, image)
        if is_add_on(view.spec, image):
            verdict = judge_add_on(view, image)
            return self._add_on_action(view, image, verdict, previous), verdict.need is Need.APPLY
        if not self._succeeded(view, image):
            self._refuse_sealos_calls(view, image)
            return self._action(view, image, previous), True
        if _must_be_applied_again(view, image):
            return self._repetition(view, image), False
        if not view.state.guests[image.name].configs and any(config.data_from for config in configs_of(view, image)):
            return Action(self.name, RECORD, why="an earlier release has not", subject=image.name, housekeeping=True), False
        return None, False

    def _add_on_action(self, view: ClusterView, image: ImageInfo, verdict: Verdict, previous: str) -> Action | None:
        if verdict.need is Need.NOTHING:
            return None
        waiting_for = (REACHABLE_API_SERVER if view.leader is None else "") or self._out_of_sight(view, image)
        if verdict.need is Need.REMOVE:
            return Action(self.name, REMOVE, why=verdict.text, waiting_for=waiting_for or _running_helm(view, image), subject=image.name)
        wanted, record = wanted_add_on(view, image.name), view.state.guests.get(image.name)
        if record is None or record.digest != wanted.digest:  # neither a repair nor a change that has begun waits for anything else
            check_version(view, image)
            waiting_for = previous or waiting_for or self._waiting_for(view, image) or _starting_before(view, image)
        runner = _add_on_runner(view, image) if wanted.charts or wanted.kustomized else None
        on = runner.name if runner is not None else ""
        if runner is not None and not waiting_for and (tool := _missing_tool(view, runner, image)):
            return Action(self.name, INSTALL, on, why=f"image {image.name} may need it here", subject=tool.name, job=_job(tool))
        watch = (view.leader.name,) if view.leader is not None and waiting_for == KUBE_PROXY_START else ()
        return Action(
            self.name,
            APPLY,
            on,
            why=verdict.text,
            waiting_for=waiting_for,
            subject=image.name,
            watch=watch,
            job=add_on_job(image.name) if on else "",
        )

    def _action(self, view: ClusterView, image: ImageInfo, previous: str) -> Action:
        """The commands of an application, or before them a tool that their host lacks."""
        waiting_for = previous or self._out_of_sight(view, image) or self._waiting_for(view, image)
        runner = self._runner(view, image)
        on = runner.name if runner else ""
        if runner is not None and not waiting_for and (tool := _missing_tool(view, runner, image)):
            return Action(self.name, INSTALL, on, why=f"image {image.name} may need it here", subject=tool.name, job=_job(tool))
        watch = (on,) if waiting_for == KUBE_PROXY_START else ()
        record = view.state.guests.get(image.name)
        has_other_configs = record is not None and record.rc == 0 and record.digest in _digests(view, image)
        why = "its files in spec.configs have changed" if has_other_configs else "they have not succeeded yet"
        return Action(self.name, RUN, on, why=why, waiting_for=waiting_for, subject=image.name, watch=watch, job=_job(image))

    def _repetition(self, view: ClusterView, image: ImageInfo) -> Action:
        """Return the action that applies the pod network again. It is a repair, so it waits for no join and no update."""
        on = view.leader.name if view.leader is not None else ""
        waiting_for = "" if on else REACHABLE_API_SERVER
        return Action(
            self.name, RUN, on, why="objects of the pod network are gone", waiting_for=waiting_for, subject=image.name, job=_job(image)
        )

    @staticmethod
    def _refuse_sealos_calls(view: ClusterView, image: ImageInfo) -> None:
        """Raise TerminalError for commands that need the program `sealos`. They would fail halfway, or skip their work without a word."""
        configs = (config for config in view.spec.configs if config.match in (None, image.name))
        replaced = {str(config.path) for config in configs if config.strategy is ConfigStrategy.OVERRIDE}
        files = {path.removesuffix(".tmpl"): text for path, text in (*image.small_files.items(), *image.templates.items())}
        call = sealos_call(_texts(view, image), {path: text for path, text in files.items() if path not in replaced})
        if not call:
            return
        raise TerminalError(
            f"image {image.name} cannot run: {call}, and the hosts have no program sealos",
            reason=Reason.UNSUPPORTED_IMAGE,
            remedy="replace the script in spec.configs, or the commands in the image's args; `sealcluster exec` runs a command on all hosts",
        )

    @staticmethod
    def _succeeded(view: ClusterView, image: ImageInfo) -> bool:
        record = view.state.guests.get(image.name)
        if record is None or record.rc != 0 or record.digest not in _digests(view, image):
            return False
        return record.configs in ("", configs_digest(view, image)) or any(problem.missing_text for problem in view.problems)

    @staticmethod
    def _out_of_sight(view: ClusterView, image: ImageInfo) -> str:
        """The commands may still run on an unreachable host. They do not run on another one at the same time."""
        record = view.state.guests.get(image.name)
        host = view.hosts.get(record.host) if record is not None and record.rc == STARTED else None
        if host is None or host.facts is not None or host.unreachable_for >= EXPIRY:
            return ""
        return waits.for_time(f"{host.name} to answer, for at most {EXPIRY / 60:.0f} minutes: the commands may still run there", host.name)

    @staticmethod
    def _runner(view: ClusterView, image: ImageInfo) -> HostView | None:
        """The host where the commands run, else the one where they already ran (if the record was lost), else the leader."""
        step, identity = _job(image), _job_digest(view, image)
        for host in view.joined_control_plane:
            if ApplicationImages.key(host.name, RUN, image.name) in view.running_keys or running_job(host, step):
                return host
        for host in view.joined_control_plane:
            if host.facts is None or host.maintenance or host.leaving:  # no action of this phase starts there
                continue
            job = host.facts.jobs.get(step)
            if host.done(step, identity) or (job is not None and job.digest == identity):
                return host
        return view.leader

    @staticmethod
    def _waiting_for(view: ClusterView, image: ImageInfo) -> str:
        if not view.initialized or view.leader is None:
            return REACHABLE_API_SERVER
        if view.updates.outdated_control_plane:
            return waits.update(view.updates.outdated_control_plane)
        if view.destination:  # the control plane stops at an earlier version until all kubelets have followed
            return waits.for_step(f"Kubernetes {view.destination}", "rollout")
        early = _needed_for_network(view, image)
        if not early or not _services_work(view, view.leader):
            joining = _needed(view, _joining(view))
            if joining:
                return KUBE_PROXY_START if early else waits.join(joining[0])
        registry = view.registry
        if registry is None or (not tree_ready(view, registry) and not view.failing(registry)):
            return waits.for_step("the registry to hold the images", "distribute-registry")
        return ""

    @staticmethod
    def _host_digest(view: ClusterView, host: HostView, image: ImageInfo) -> str:
        return digest(image.digest, *commands(view, image, host_env(view, host)))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Run the commands. For an application, record the beginning and the result."""
        if action.type in (APPLY, REMOVE):
            await self._change_add_on(context, view, action)
            return
        if action.type is RECORD:
            known = next(image for image in view.applications if image.name == action.subject)
            await self._record(context, known, replace(view.state.guests[known.name], configs=configs_digest(view, known)))
            return
        host = view.hosts[action.host]
        image = next(i for i in view.desired_images(host) if i.name == action.subject)
        step = _job(image)
        if image.type != "application":
            env = host_env(view, host)
            op = RunCommands(paths.rootfs(view.name), commands(view, image, env), env)
            await context.executor.run(
                host.name, Job(step, self._host_digest(view, host, image), op, timeout=TIMEOUT), reason=Reason.GUEST_FAILED
            )
            return
        if action.type is INSTALL:
            await context.executor.run(host.name, await self._prepared(context, view, host, image), reason=Reason.GUEST_FAILED)
            return
        await self._run_application(context, view, host, image)

    async def _run_application(self, context: Context, view: ClusterView, host: HostView, image: ImageInfo) -> None:
        step, before = _job(image), view.state.guests.get(image.name)
        configs = configs_digest(view, image)

        def result(exit_code: int) -> GuestRecord:
            return GuestRecord(application_digest(view, image), exit_code, host.name, context.clock.now(), configs)

        has_run = host.done(step, _job_digest(view, image)) and not before_restore(host, step)
        had_other_configs = before is not None and before.configs not in ("", configs)
        if not has_run or had_other_configs or _must_be_applied_again(view, image):
            job = await self._prepared(context, view, host, image)
            await self._record(context, image, result(STARTED))
            try:
                await context.executor.run(host.name, job, reason=Reason.GUEST_FAILED)
            except JobFailed as error:
                await self._record(context, image, result(error.exit_code or 1))
                raise
        await self._record(context, image, result(0))

    async def _change_add_on(self, context: Context, view: ClusterView, action: Action) -> None:
        change = AddOnChange(context, view, action.subject, action.host)
        if action.type is REMOVE:
            await change.remove()
            await context.executor.update_state(lambda state: state.without_guest(action.subject))
            return
        wanted = wanted_add_on(view, action.subject)
        started = GuestRecord(wanted.digest, STARTED, action.host, context.clock.now(), NO_CONFIGS, wanted.inputs)
        await self._record(context, wanted.image, started)
        try:
            await change.apply(wanted)
        except JobFailed as error:
            await self._record(context, wanted.image, replace(started, rc=error.exit_code or 1))
            raise
        await self._record(context, wanted.image, replace(started, rc=0, time=context.clock.now()))

    @staticmethod
    async def _prepared(context: Context, view: ClusterView, host: HostView, image: ImageInfo) -> Job:
        """Send an application's parts to the host, and return the job that runs its commands."""
        step, identity = _job(image), _job_digest(view, image)
        env = application_env(view, host, image)
        files = application_files(view, host, image)
        parts = tuple(p.digest for p in image.parts)
        missing = frozenset() if host.running(step, identity) else await context.executor.missing(host.name, parts)
        await context.executor.send(host.name, [p for p in parts if p in missing], context.progress)
        op = RunCommands(paths.application(view.name, image.name), commands(view, image, env), env, parts, files)
        return Job(step, identity, op, timeout=TIMEOUT)

    @staticmethod
    async def _record(context: Context, image: ImageInfo, record: GuestRecord) -> None:
        await context.executor.update_state(lambda state: state.with_guest(image.name, record))

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Whether all commands have succeeded, and all add-ons work."""
        applied = provisioning(plan.without_housekeeping(), "not all of the images' commands have succeeded yet")
        if plan.problems or plan.done < plan.total or not plan.total:
            return {ConditionType.GUESTS_APPLIED: applied}
        verdicts = {image.name: judge_add_on(view, image) for image in view.applications if is_add_on(view.spec, image)}
        for state, reason in ((AddOnState.DEGRADED, Reason.ADD_ON_UNHEALTHY), (AddOnState.STARTING, Reason.PROVISIONING)):
            for name, verdict in verdicts.items():
                if verdict.state is state:
                    return {ConditionType.GUESTS_APPLIED: ConditionValue.false(reason, f"the add-on {name}: {verdict.text}")}
        return {ConditionType.GUESTS_APPLIED: applied}


def _add_on_runner(view: ClusterView, image: ImageInfo) -> HostView | None:
    """Return the host on which Helm or Kustomize runs for this add-on, or else the leader."""
    for host in view.joined_control_plane:
        if ApplicationImages.key(host.name, APPLY, image.name) in view.running_keys or running_job(host, add_on_job(image.name)):
            return host
    return view.leader


def _running_helm(view: ClusterView, image: ImageInfo) -> str:
    """Return the wait for a job that still installs the add-on; empty if there is none."""
    running = any(action.type is APPLY and action.subject == image.name for action in view.running.values())
    running = running or any(running_job(host, add_on_job(image.name)) for host in view.joined_control_plane)
    return waits.for_time("its installation to end") if running else ""


def _starting_before(view: ClusterView, image: ImageInfo) -> str:
    """Return the wait for an earlier add-on that is starting, because this one may need its webhooks.

    Built-in add-ons need no other, and nothing starts without the pod network.
    """
    if add_on_name(image.ref) or _needed_for_network(view, image):
        return ""
    for other in takewhile(lambda other: other.name != image.name, view.applications):
        if is_add_on(view.spec, other) and _is_starting(view, other):
            return waits.for_time(f"the add-on {other.name} to start")
    return ""


def _is_starting(view: ClusterView, image: ImageInfo) -> bool:
    return judge_add_on(view, image).state is AddOnState.STARTING


def _must_be_applied_again(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if a person has asked to retry since this pod network was applied, and its objects are gone.

    Nobody knows what another network consists of, so that must also leave the cluster unhealthy.
    """
    record = view.state.guests.get(image.name)
    if view.retried_at is None or record is None or record.time >= view.retried_at:
        return False
    is_broken = view.network.built_in or not view.healthy or bool(view.network.remark)
    return view.is_pod_network(image) and view.network.lacks_objects and is_broken


def _job(image: ImageInfo) -> str:
    return f"guest-{image.name}"


def commands(view: ClusterView, image: ImageInfo, env: dict[str, str]) -> tuple[str, ...]:
    """ENTRYPOINT and CMD (or the spec's args in place of CMD), with variables expanded."""
    return tuple(expand(t, env) for t in _texts(view, image))


def _texts(view: ClusterView, image: ImageInfo) -> tuple[str, ...]:
    spec = view.spec.image(image.name)
    if spec is None or spec.args is None:
        return image.commands
    return (*image.commands[: image.entrypoint], *spec.args)


def application_digest(view: ClusterView, image: ImageInfo) -> str:
    """Identity of an application: its image, its commands and the env that the spec gives it. A change runs the commands again."""
    spec = view.spec.image(image.name)
    env = {**(spec.env if spec else {}), **view.spec.env}
    return digest(image.digest, *_texts(view, image), digest_items(env.items()))


def _job_digest(view: ClusterView, image: ImageInfo) -> str:
    """Identity of the job that runs an application's commands. Without configs it is that of earlier releases."""
    identity, configs = application_digest(view, image), configs_digest(view, image)
    return identity if configs == NO_CONFIGS else digest(identity, configs)


def _digests(view: ClusterView, image: ImageInfo) -> set[str]:
    """Identity of an application for each architecture. Its commands ran on a control-plane host of any of them."""
    record = view.state.images.get(image.name)
    recorded = record.digests.values() if record is not None and record.ref == image.ref else ()
    return {application_digest(view, replace(image, digest=known)) for known in (image.digest, *recorded)}


def _missing_tool(view: ClusterView, host: HostView, application: ImageInfo) -> ImageInfo | None:
    """An image before the application that installs a tool, and has done so on another host only."""
    if running_job(host, _job(application), add_on_job(application.name)):
        return None
    for image in takewhile(lambda image: image.name != application.name, view.desired_images(host)):
        is_tool = image.type == "application" and not is_add_on(view.spec, image) and installs_tool(image, _texts(view, image))
        if is_tool and not host.done(_job(image), _job_digest(view, image)):
            return image
    return None


def _needed_for_network(view: ClusterView, image: ImageInfo) -> bool:
    """True for the pod network, and for what comes before it in the list, such as Helm."""
    return any(map(view.is_pod_network, view.any_images[view.any_images.index(image) :]))


def _services_work(view: ClusterView, leader: HostView) -> bool:
    """True if kube-proxy runs on the first host. A cluster without kube-proxy waits for its second host instead.

    CoreDNS starts once the pod network works. If it cannot reach the API's Service address then, it hangs for 30 seconds.
    """
    return (leader.facts is not None and KUBE_PROXY_PORT in leader.facts.listening) or sum(view.joined(h) for h in view.desired) > 1


def _joining(view: ClusterView) -> list[HostView]:
    """Hosts that will join without help: neither failing ones, nor those that preflight excludes until somebody repairs them."""
    waiting = [h for h in view.desired if not view.joined(h) and not view.failing(h)]
    if all(ours(view, h) for h in waiting):
        return waiting
    checks = preflight(view)
    unfit = {c.host for c in checks if c.blocks and c.scope != CLUSTER} - being_prepared(view, checks)
    return [h for h in waiting if ours(view, h) or h.name not in unfit]


def _needed(view: ClusterView, joining: list[HostView]) -> list[HostView]:
    """The joining hosts that applications wait for: all, until half of the new workers have joined; then only workers that have their downloads.
    They always wait for control-plane hosts: some count their Nodes once, as kube-ovn does.

    New are those that had not joined when the joining ones were claimed: an application that
    comes with new hosts may be meant for them.
    """
    claimed = min((_seconds_since(view, h, CLAIM_JOB) for h in joining), default=math.inf)
    if claimed == math.inf:
        return joining
    faster = sum(_seconds_since(view, h, JOIN_JOB) <= claimed for h in view.workers)
    slower = [h for h in joining if not h.is_control_plane]
    if faster < max(1, len(slower)):
        return joining
    return [h for h in joining if h.is_control_plane or pulled_or_failed(view, h)]


def _seconds_since(view: ClusterView, host: HostView, step: str) -> float:
    """Seconds since a step was done, by the host's own clock; infinite if it was not."""
    return view.clock_of(host) - host.facts.journal[step].time if host.facts is not None and host.done(step) else math.inf
