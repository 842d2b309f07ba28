"""Update joined hosts to the spec's images, kubeadm settings and operating system task, and reboot those that need it.

One host after another gets everything at once, control-plane hosts first. Until its turn comes, nothing on a host changes. For other images (another
Kubernetes version, another root file system, a patch), for the task and for a reboot the host is drained first, once; for other settings only its
kubelet and its static pods restart.
Each host is judged by what it runs, so a new operator goes on where the old one stopped. While any host is unhealthy, no other one begins.

If the spec returns to an earlier version, kubelets return in the same way. Static pods that kubeadm has upgraded stay: they return only with a restore
of etcd, which a person has to ask for.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core import paths
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.images import version_numbers
from sealcluster.core.journal_steps import ETCD_PATCH_JOB, INIT_SCRIPT, ROOTFS_FILES_JOB, SETTINGS_JOB, UPDATE_JOB, UPGRADE_JOB
from sealcluster.core.ops import FILES_REFUSED, Job, PatchEtcd, PutFiles, ReconnectClients, RunCommands
from sealcluster.core.paths import MANIFESTS
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.state import MAINTENANCE
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.drain import drain
from sealcluster.phases.steps.configure import configure
from sealcluster.phases.steps.conversion import convert, prepare
from sealcluster.phases.steps.flag_check import check_flags
from sealcluster.phases.steps.upgrade import upgrade
from sealcluster.rules import waits
from sealcluster.rules.add_on_checks import obstacles_to_upgrade
from sealcluster.rules.adoption.conversion import needs_preparation
from sealcluster.rules.bootstrap import INIT_CRI, script_job
from sealcluster.rules.control_plane_address import address_job, service_runs
from sealcluster.rules.disruption import cordoned, third_member
from sealcluster.rules.distribute_rootfs import PREPARE_JOB, rootfs_ready
from sealcluster.rules.drift_repair import COPIES, edited_manifests
from sealcluster.rules.etcd.versions import missing_patches, needed_patch
from sealcluster.rules.hosts_file import api_address, hosts_file_written
from sealcluster.rules.kubeadm_inputs import patches
from sealcluster.rules.kubernetes_versions import (
    needs_kubeadm,
    next_intermediate,
    reason_not_to_return,
    stages,
    upgrade_interrupted,
    versions_ahead,
)
from sealcluster.rules.local_volumes import keeps_its_pods
from sealcluster.rules.names import REACHABLE_API_SERVER, running_job
from sealcluster.rules.preflight.checks import MIN_FREE_MIB, check_cgroups
from sealcluster.rules.pull_container_images import pulled, pulled_or_failed
from sealcluster.rules.rollout import flag_check
from sealcluster.rules.rollout.approval import missing_restore, plan_digest
from sealcluster.rules.rollout.estimate import estimate
from sealcluster.rules.rollout.operating_system import REBOOT_JOB, TASK_JOB, next_job, not_rebooted, os_work
from sealcluster.rules.rollout.progress import (
    begins_with_drain,
    needs_drain,
    needs_settings,
    settings_stored,
    spec_changed,
    update_begun,
    waits_for_update,
)
from sealcluster.rules.rollout.record import with_updates_recorded
from sealcluster.rules.rollout.update_queue import RECONNECT_JOB, UpdateQueue, reason_not_to_update, reason_to_await_registry, update_order
from sealcluster.rules.running_spec import must_return

CHECK_FLAGS = ActionType(flag_check.CHECK_ACTION, "check flags and feature gates against {subject}", Stops.NOTHING)
DRAIN = ActionType("drain", "drain for the update", Stops.PODS)
UNDRAINED = ActionType("drain", "begin the update without a drain: its pods stay and may restart", Stops.PODS)
UPGRADE = ActionType("upgrade", "upgrade Kubernetes", Stops.ETCD)
UPGRADE_CONTROL_PLANE = ActionType("upgrade-control-plane", "upgrade the control plane to {subject}", Stops.ETCD)
PATCH_ETCD = ActionType("patch-etcd", "update etcd to {subject}", Stops.ETCD)
RECONNECT = ActionType("reconnect", "detach kubelet and kube-proxy from a single API server", Stops.NOTHING)
CONFIGURE = ActionType("configure", "change kubeadm settings", Stops.ETCD)
RUN = ActionType("run", "run the {subject} script", Stops.ETCD)
TASK = ActionType("task", "run the operating system's task", Stops.ETCD)
REBOOT = ActionType("reboot", "reboot", Stops.ETCD)
UNCORDON = ActionType("uncordon", "uncordon", Stops.NOTHING)
RECORD = ActionType("record", "record the new version and settings", Stops.NOTHING)

BEGUN = "its update has begun"
RESTART_PROXY_JOB = "restart-kube-proxy"
KUBE_PROXY_SETTINGS = ("spec.kubeadm.kubeProxy", "spec.network.proxyMode")
"""Settings that only kube-proxy reads."""
_FAILURES = {
    RECONNECT_JOB: Reason.HOST_CHANGE_FAILED,
    ETCD_PATCH_JOB: Reason.KUBEADM_UPGRADE_FAILED,
    TASK_JOB: Reason.TASK_FAILED,
    REBOOT_JOB: Reason.REBOOT_FAILED,
}
"""By journal step, for all jobs but the settings and the scripts of the images."""


class Rollout(Phase):
    """As many hosts at a time as `spec.rollout.maxUnavailable` allows, but only one control-plane host."""

    name = "rollout"
    title = "updating hosts"
    installs = False  # without images and new settings, it only takes hosts back from maintenance
    milestone = True
    host_state = HostState.UPDATING
    stall_reason = Reason.NODES_NOT_READY
    changes_nodes = True
    exclusive_jobs = frozenset({ETCD_PATCH_JOB, UPGRADE_JOB, SETTINGS_JOB, TASK_JOB, REBOOT_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """The next step of each host whose update has begun, then the hosts that wait for theirs."""
        joined = _reachable(view)
        if not view.initialized or (view.spec.images and not view.images):
            return PhasePlan(total=len(joined))
        waiting = sorted((h for h in joined if waits_for_update(view, h)), key=lambda h: update_order(view, h))
        begun = [h for h in joined if update_begun(view, h)]
        silent = _silent_in_update(view)
        actions = list(self._continue(view, begun, silent))
        problems = self._refusals(view, waiting)
        if not problems:
            queue = UpdateQueue(view, waiting, begun, self.name)
            waiting = queue.waiting
            actions += self._check_flags(view)
            actions += self._begin(view, queue)
            problems += self._no_third_member(view)
            if not begun and not silent:  # an update that has begun goes on, and that is what people wait for
                problems += queue.awaited_decision()
                problems += self._awaited_restore(view, waiting)
        if with_updates_recorded(view, view.state) != view.state:
            # A job on a host has to take its turn in that host's queue.
            on = view.leader.name if view.leader is not None and _kube_proxy_is_outdated(view) else ""
            why = "the hosts run other images or settings than on record"
            actions.append(Action(self.name, RECORD, on, why=why, job=RESTART_PROXY_JOB if on else ""))
        rest = estimate(view, joined, [*begun, *waiting])
        between_steps = bool(rest.steps and rest.steps[0] and not problems)
        going = begun or between_steps or any(not action.waiting_for for action in actions)
        return PhasePlan(
            tuple(actions),
            tuple(problems),
            done=len(joined) - len(waiting) - len(begun),
            total=len(joined) + len(silent),
            steps=rest.steps,
            seconds_left=rest.seconds_left if going else 0.0,
        )

    # --- hosts that wait ---------------------------------------------------------------------------------------
    def _check_flags(self, view: ClusterView) -> Iterator[Action]:
        """Yield the check on the host that is updated first, because that host needs the programs soon anyway."""
        if flag_check.result(view) is not None or flag_check.lacks_stored_settings(view):
            return
        host = min(flag_check.able_hosts(view), key=lambda h: (h.leaving, update_order(view, h)))
        waiting_for = reason_to_await_registry(view) or ("" if hosts_file_written(view, host) else waits.ITS_HOSTS_FILE)
        job = running_job(host, PREPARE_JOB) or flag_check.CHECK_JOB
        yield Action(
            self.name, CHECK_FLAGS, host.name, why=flag_check.summary(view), waiting_for=waiting_for, subject=view.version, job=job
        )

    def _begin(self, view: ClusterView, queue: UpdateQueue) -> Iterator[Action]:
        """Yield the first action of each waiting host. Only those that are safe now have no `waiting_for`."""
        for host in queue.drained_too_early:
            waiting_for = "" if view.cluster.reachable else REACHABLE_API_SERVER
            yield Action(self.name, UNCORDON, host.name, why="its update begins later", waiting_for=waiting_for)
        for host in queue.to_reconnect:
            yield Action(self.name, RECONNECT, host.name, why="control-plane hosts are about to restart", job=RECONNECT_JOB)
        for host, waiting_for in queue.choose():
            why = _why(view, host)
            if tag := needed_patch(view, host):
                why = "etcd leaves its minor version only from a late patch"
                yield Action(self.name, PATCH_ETCD, host.name, why=why, waiting_for=waiting_for, subject=tag, job=ETCD_PATCH_JOB)
            elif (image := next_intermediate(view, host)) is not None:
                kind = UPGRADE_CONTROL_PLANE
                yield Action(self.name, kind, host.name, why=why, waiting_for=waiting_for, subject=image.version, job=UPGRADE_JOB)
            elif needs_drain(view, host):
                kind = UNDRAINED if keeps_its_pods(view, host) else DRAIN
                yield Action(self.name, kind, host.name, why=why, waiting_for=waiting_for, drains=True, gated=True)
            else:
                yield self._settings(view, host, why, waiting_for)

    def _refusals(self, view: ClusterView, waiting: Sequence[HostView]) -> list[Problem]:
        """Why no further update may begin."""
        checks = (self._unfit_hosts, self._no_way_back, self._no_etcd_patch, self._unfit_add_ons, self._refused_flags)
        return [problem for check in checks for problem in check(view, waiting)]

    def _unfit_hosts(self, view: ClusterView, waiting: Sequence[HostView]) -> Iterator[Problem]:
        for host in waiting:
            yield from self._obstacles(view, host)

    def _obstacles(self, view: ClusterView, host: HostView) -> Iterator[Problem]:
        """What a person has to decide or repair before any host is touched."""
        assert host.facts is not None
        if (
            (needs_settings(view, host) or needs_kubeadm(view, host))
            and not upgrade_interrupted(host)
            and not running_job(host, ETCD_PATCH_JOB)
        ):
            # The preparation of a foreign host compares its static pods, and renews their copies.
            for name in () if needs_preparation(view, host) else edited_manifests(view, host):
                text = f"{host.name}: kubeadm would overwrite the static pod {name}, which was edited"
                remedy = f"set what you need in spec.kubeadm.cluster, then run on {host.name}: cp -p {COPIES}/{name} {MANIFESTS}/"
                yield Problem(Reason.DRIFT_FOUND, text, host.name, self.name, remedy)
            if directory := _missing_patches(view, host):
                text = f"{host.name} cannot be updated: {directory} (patches.directory in spec.kubeadm) is missing"
                remedy = f"restore it on {host.name}, or create it empty to drop the patches"
                yield Problem(Reason.DRIFT_FOUND, text, host.name, self.name, remedy)
        if host.name not in view.updates.outdated:
            return
        for check in check_cgroups(view, host, host.facts):
            if check.blocks:
                yield Problem(check.reason, f"{host.name} cannot be updated: {check.message}", host.name, self.name, check.remedy)
        disk = host.facts.disks.get("/var/lib")
        if disk is not None and disk.free < MIN_FREE_MIB:
            text = f"{host.name} cannot be updated: {disk.free} MiB free below /var/lib, {MIN_FREE_MIB} needed"
            yield Problem(Reason.DISK_FULL, text, host.name, self.name, "free or add disk space below /var/lib")

    def _no_way_back(self, view: ClusterView, _waiting: Sequence[HostView]) -> Iterator[Problem]:
        """Control planes that are newer than the spec's images, if no restore can take them back."""
        why_not = reason_not_to_return(view, view.version) if view.updates.ahead else ""
        for name in sorted(view.updates.ahead) if why_not else ():
            running = view.version_of(view.hosts[name])
            text = f"{name} already runs {running}, and its control plane cannot go back to {view.version}: {why_not}"
            remedy = f"set spec.images to an image of {running} or newer"
            yield Problem(Reason.UPGRADE_NOT_SUPPORTED, text, name, self.name, remedy, cluster=True)

    def _no_etcd_patch(self, view: ClusterView, waiting: Sequence[HostView]) -> Iterator[Problem]:
        return missing_patches(view, self.name) if waiting else iter(())

    def _unfit_add_ons(self, view: ClusterView, waiting: Sequence[HostView]) -> Iterator[Problem]:
        return obstacles_to_upgrade(view, self.name) if waiting else iter(())

    def _refused_flags(self, view: ClusterView, _waiting: Sequence[HostView]) -> Iterator[Problem]:
        return flag_check.refused_flags(view, self.name)

    def _awaited_restore(self, view: ClusterView, waiting: Sequence[HostView]) -> Iterator[Problem]:
        """Once all kubelets have returned to an earlier version, a person has to ask for the rest."""
        if view.updates.ahead and not waiting:
            yield missing_restore(view, self.name)

    def _no_third_member(self, view: ClusterView) -> Iterator[Problem]:
        """etcd's two members wait for a third one, which kubeadm would give another version than the spec's."""
        stored, joining = view.cluster.kubeadm_version, third_member(view)
        if joining is None or not view.updates.outdated_control_plane or stored in ("", view.version):
            return
        if must_return(view):  # it joins with what ran
            return
        text = (
            f"etcd has two members and stops with either of them, and {joining.name} can join only with {stored}, not with {view.version}"
        )
        remedy = (
            f"set spec.images to an image of {stored} until {joining.name} has joined; or remove {joining.name} from "
            "spec.hosts for now, and the API pauses while each host is updated"
        )
        yield Problem(Reason.QUORUM_AT_RISK, text, phase=self.name, remedy=remedy, cluster=True)

    # --- hosts whose update has begun --------------------------------------------------------------------------
    def _continue(self, view: ClusterView, begun: Sequence[HostView], silent: Sequence[str]) -> Iterator[Action]:
        yield from filter(None, (self._next(view, host) for host in begun))
        for name in silent:
            yield Action(self.name, UNCORDON, name, why=BEGUN, waiting_for=waits.ITS_ANSWER, watch=(name,))

    def _next(self, view: ClusterView, host: HostView) -> Action | None:
        """None while other phases bring the new files."""
        updating = host.name in view.updates.updating
        if updating and not rootfs_ready(view, host):
            return None
        if updating and needs_kubeadm(view, host):
            waiting_for = "" if pulled(view, host) else waits.ITS_CONTAINER_IMAGES
            return Action(self.name, UPGRADE, host.name, why=BEGUN, waiting_for=waiting_for, job=UPGRADE_JOB)
        if needs_settings(view, host) and settings_stored(view, host):
            return self._settings(view, host, BEGUN)
        if updating:
            return self._script(view, host)
        job = next_job(view, host)
        if job is not None and job.step == TASK_JOB:
            return Action(self.name, TASK, host.name, why=BEGUN, job=TASK_JOB)
        if job is not None:
            waiting_for = reason_not_to_update(view, host)
            return Action(self.name, REBOOT, host.name, why=os_work(view, host), waiting_for=waiting_for, job=REBOOT_JOB)
        ended = "maintenance" if host.entry and host.entry.drained == MAINTENANCE else "update"
        return Action(
            self.name,
            UNCORDON,
            host.name,
            why=f"its {ended} has ended",
            waiting_for=_reason_not_to_uncordon(view, host),
            watch=(host.name,),
        )

    def _settings(self, view: ClusterView, host: HostView, why: str, waiting_for: str = "") -> Action:
        """Return the action that applies the settings. Refused files are tried again only on request: each try stops the API server."""
        has_files = host.is_control_plane and view.updates.api_server_files
        texts = view.updates.control_plane_settings if has_files else ""  # so that a failure does not count for other texts
        action = Action(self.name, CONFIGURE, host.name, why=why, waiting_for=waiting_for, subject=texts, job=SETTINGS_JOB)
        failure = view.failures.get(action.key)
        if failure is not None and failure.exit_code == FILES_REFUSED:
            return replace(action, waiting_for=waits.for_person("other settings, or a request to retry", host.name))
        return action

    def _script(self, view: ClusterView, host: HostView) -> Action:
        """Return the action that runs the host's next script. A conversion that has failed is repeated only on request."""
        script = _next_script(view, host)
        action = Action(self.name, RUN, host.name, why=BEGUN, subject=script, job=script)
        failure = view.failures.get(action.key)
        if host.foreign and failure is not None and failure.exit_code is not None and failure.problem.terminal:
            return replace(action, waiting_for=waits.for_person("a request to retry", host.name))
        return action if pulled_or_failed(view, host) else replace(action, waiting_for=waits.ITS_CONTAINER_IMAGES)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One step. Each is safe to repeat after a crash at any point."""
        executor = context.executor
        if action.type is RECORD:
            await self._restart_kube_proxy(context, view)
            await executor.update_state(lambda state: with_updates_recorded(view, state))
            return
        host = view.hosts[action.host]
        if action.type is CHECK_FLAGS:
            await check_flags(context, view, host)
        else:
            await self._update(context, view, host, action)

    async def _update(self, context: Context, view: ClusterView, host: HostView, action: Action) -> None:
        executor = context.executor
        if host.foreign and action.disruptive and not update_begun(view, host):
            await prepare(context, view, host)
        if action.disruptive:
            await _record_working_network(context, view)
        if action.type in (DRAIN, UNDRAINED, CONFIGURE) and spec_changed(view, host) and service_runs(view, host):
            # This release's service may differ. Its restart can move the address, so it waits for a person's update.
            await executor.run(host.name, address_job(view), reason=Reason.ENDPOINT_UNREACHABLE)
        if action.drains:
            await self._drain(context, view, host, action)
        elif action.type is UPGRADE:
            await upgrade(context, view, host)
        elif action.type is UPGRADE_CONTROL_PLANE:
            await upgrade(context, view, host, next(i for i in stages(view, host) if i.version == action.subject))
        elif action.type is CONFIGURE:
            await configure(context, view, host)
        elif action.type is UNCORDON:
            await self._uncordon(context, view, host)
        elif action.type is RUN and host.foreign:
            await convert(context, host, script_job(view, host, action.subject, joined=True))
        elif (job := _job(view, host, action)) is not None:
            await executor.run(host.name, job, reason=Reason.SCRIPT_FAILED if action.type is RUN else _FAILURES[job.step])

    @staticmethod
    async def _uncordon(context: Context, view: ClusterView, host: HostView) -> None:
        if host.entry is not None and host.entry.drained:
            await context.executor.update_state(lambda state: state.with_drained(host.name, ""))
        if cordoned(view, host):
            await context.executor.workload.set_unschedulable(host.name, value=False)

    @staticmethod
    async def _drain(context: Context, view: ClusterView, host: HostView, action: Action) -> None:
        """Drain the Node, then allow the other phases to replace the host's images."""
        executor = context.executor
        if action.type is DRAIN:
            await executor.workload.set_unschedulable(host.name, value=True)
            await drain(context, view, host, action)
        boot_id = host.facts.boot_id if host.facts is not None else ""
        await executor.update_state(lambda state: state.with_drained(host.name, boot_id))
        if host.name in view.updates.outdated:
            await executor.run(
                host.name,
                Job(UPDATE_JOB, view.updates.update_digest(host), PutFiles(), timeout=60),
                reason=Reason.HOST_CHANGE_FAILED,
            )

    @staticmethod
    async def _restart_kube_proxy(context: Context, view: ClusterView) -> None:
        """kube-proxy reads its configuration only at its start. All hosts have their other settings by now: `kubeadm upgrade` would undo an earlier
        restart, because it applies the DaemonSet again."""
        if view.leader is None or not _kube_proxy_is_outdated(view):
            return
        kubectl = "kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system"
        absent = f"{kubectl} get daemonset kube-proxy 2>&1 | grep -q NotFound"  # a cluster may go without it
        command = f"{kubectl} rollout restart daemonset kube-proxy || {absent}"
        job = Job(RESTART_PROXY_JOB, view.updates.settings, RunCommands(paths.rootfs(view.name), (command,)), timeout=60)
        await context.executor.run(view.leader.name, job, reason=Reason.SETTINGS_FAILED)


def _kube_proxy_is_outdated(view: ClusterView) -> bool:
    recorded = with_updates_recorded(view, view.state).made_from
    return any(recorded.get(path) != view.state.made_from.get(path) for path in KUBE_PROXY_SETTINGS)


async def _record_working_network(context: Context, view: ClusterView) -> None:
    """Record that the pod network works before this update, so that the rollout stops if it breaks."""
    rollout = plan_digest(view)
    if view.network.works and view.state.network_worked_before != rollout:
        await context.executor.update_state(lambda state: replace(state, network_worked_before=rollout))


def _job(view: ClusterView, host: HostView, action: Action) -> Job | None:
    """The job of an action that is nothing but one."""
    if action.type is RECONNECT:
        return Job(RECONNECT_JOB, digest(view.state.cluster_id), ReconnectClients(api_address(view, host)), timeout=120)
    if action.type is PATCH_ETCD:
        return Job(ETCD_PATCH_JOB, digest(action.subject), PatchEtcd(action.subject, host.name), timeout=900)
    return script_job(view, host, action.subject, joined=True) if action.type is RUN else next_job(view, host)


def _reachable(view: ClusterView) -> list[HostView]:
    """Joined hosts that answer and are not set aside."""
    return [h for h in view.desired if view.joined(h) and h.facts is not None and not h.maintenance]


def _silent_in_update(view: ClusterView) -> list[str]:
    """Hosts that were drained for their update and do not answer, for example because they reboot."""
    drained = (h for h in view.desired if h.entry is not None and h.entry.drained_for_update)
    return [h.name for h in drained if h.facts is None and not h.maintenance]


def _why(view: ClusterView, host: HostView) -> str:
    """Why the host needs an update, for people."""
    if host.name not in view.updates.outdated:
        return os_work(view, host) if begins_with_drain(view, host) else "it has other settings than the spec's"
    if host.name not in view.updates.other_images:
        return "its files are made from other settings than the spec's"
    return versions_ahead(view, host) or "it runs other images than the spec's"


def _missing_patches(view: ClusterView, host: HostView) -> str:
    """The directory of kubeadm's patches, if the host lacks it and the update's own files cannot bring it."""
    missing = host.facts.directories_missing if host.facts is not None else ()
    if not missing or (directory := patches(view, host)) not in missing:
        return ""
    return "" if host.name in view.updates.outdated and directory.startswith(f"{paths.rootfs(view.name)}/") else directory


def _reason_not_to_uncordon(view: ClusterView, host: HostView) -> str:
    """What is missing until an updated host can take pods again."""
    node = view.node(host)
    if host.is_control_plane and host.name not in view.cluster.ready_control_plane:
        return waits.ITS_API_SERVER_TO_ANSWER
    if node is None or not node.ready:
        return waits.for_health("its Node to be Ready", waits.OWN_HOST)
    if version_numbers(node.version)[:2] != version_numbers(view.version)[:2]:
        return waits.for_health(f"its kubelet to report {view.version} instead of {node.version}", waits.OWN_HOST)
    return not_rebooted(view, host)


def _next_script(view: ClusterView, host: HostView) -> str:
    """The next of the images' scripts that has not run since the new files were installed. `check` is for hosts without Kubernetes."""
    revision = view.updates.revision(host)
    done = host.facts is not None and host.done(INIT_CRI, revision.script(INIT_CRI)) and host.facts.after(INIT_CRI, ROOTFS_FILES_JOB)
    return INIT_SCRIPT if INIT_CRI not in revision.scripts or done else INIT_CRI
