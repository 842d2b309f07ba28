"""Repair drift on joined hosts: stopped units, missing static pods, changed files of ours, and what the image has installed.

People edit and move the manifests of static pods, for example to restart one. So an edited manifest stays as it is,
and a missing or damaged one is restored only after a while. etcd's manifest is never restored: that could start etcd in the
middle of a restore.

The phases for /etc/hosts, load balancers and certificates repair those by themselves.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.core import paths
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import (
    CreateAddon,
    Job,
    KeepManifests,
    PutFiles,
    RepairKernel,
    RestoreImageFiles,
    RestoreManifests,
    StartUnits,
    UndoSettings,
)
from sealcluster.core.paths import API_SERVER_MANIFEST, ETCD_MANIFEST, MANIFESTS
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.repair.symptoms import KUBELET
from sealcluster.core.rollout.running_spec import as_running_spec
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import UPKEEP, Permit
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.render.kubeadm.documents import render_init
from sealcluster.rules import waits
from sealcluster.rules.etcd.restore import left_stopped
from sealcluster.rules.etcd.restore_checks import remedy_for_unknown_restore
from sealcluster.rules.hosts.rootfs_files import files_digest
from sealcluster.rules.kubeadm.kubeadm_inputs import cluster_inputs, node_inputs
from sealcluster.rules.repair.drift_repair import (
    CONTROL_PLANE_MANIFESTS,
    COPIES,
    GRACE_SECONDS,
    PORTS,
    REWRITE_JOB,
    changed_files,
    deleted_addons,
    drift,
    missing_manifests,
    missing_or_damaged,
    restorable_manifests,
    stopped_units,
)
from sealcluster.rules.repair.foreign_files import obstacle_to_start
from sealcluster.rules.repair.image_drift import FILES_JOB, KERNEL_JOB, describe_unwatched, image_drift
from sealcluster.rules.rollout.progress import UNDO_SETTINGS_JOB, must_undo_settings

START = ActionType("start-units", "start units", Stops.NOTHING)
RESTORE = ActionType("restore-manifests", "restore static pods", Stops.NOTHING)
KEEP = ActionType("keep-manifests", "copy edited static pods", Stops.NOTHING)
REWRITE = ActionType("rewrite-files", "rewrite files", Stops.NOTHING)
REINSTALL = ActionType(FILES_JOB, "restore files of the image", Stops.NOTHING)
KERNEL = ActionType(KERNEL_JOB, "restore kernel settings", Stops.NOTHING)
CREATE = ActionType("create-addon", "restore {subject}", Stops.NOTHING)
UNDO = ActionType(UNDO_SETTINGS_JOB, "return to its former settings", Stops.ETCD, restarts=(KUBELET,))
CREATION_PAUSE = 120.0
"""Seconds in which the pods of CoreDNS or kube-proxy start and are observed, before their objects are created again."""


class DriftRepair(Phase):
    """The phase that repairs drift. None of its repairs interrupts what works, so hosts are repaired in parallel."""

    name = "drift-repair"
    title = "repairing drift"
    permit = UPKEEP
    futile_reason = Reason.DRIFT_FOUND
    futile_remedy = "a process on the host keeps undoing the repair, such as an agent for hardening or configuration: correct its rules"

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the repair of what is stopped, missing or changed on joined hosts that are not being updated."""
        reachable = (host for host in view.desired_hosts if view.joined(host) and host.facts is not None)
        hosts = [host for host in reachable if host.name not in view.updates.updating]
        without_etcd = tuple(host.name for host in hosts if ETCD_MANIFEST in missing_manifests(view, host))
        actions = list(self._creations(view))
        problems: list[Problem] = []
        for host in hosts:
            actions += self._repairs(view, host, without_etcd)
            problems += self._unrestorable_manifests(view, host)
            problems += self._units_left_stopped(view, host)
        under_repair = {action.host for action in actions if action.type is not CREATE}
        return PhasePlan(tuple(actions), tuple(problems), done=len(hosts) - len(under_repair), total=len(hosts))

    def permit_of(self, view: ClusterView, action: Action) -> Permit:
        """Let the control plane's units start during a restore of etcd, which cannot end without containerd and the kubelet.

        No former etcd starts with them, because the restore takes all static pods aside before it replaces any data.
        """
        is_needed_by_restore = action.type is START and view.hosts[action.host].was_control_plane
        return self.permit.also_during(Activity.RESTORE) if is_needed_by_restore else self.permit

    def _creations(self, view: ClusterView) -> Iterator[Action]:
        """Yield the actions that bring CoreDNS and kube-proxy back."""
        host = view.leader
        if host is None or host.facts is None:
            return
        for addon in deleted_addons(view):
            is_recent = host.done(f"create-{addon}") and abs(view.seconds_since(host, f"create-{addon}")) < CREATION_PAUSE
            wait = waits.for_time(f"{addon} to start") if is_recent else None
            yield Action(self.name, CREATE, host.name, subject=addon, why="it was deleted", waiting_for=wait)

    def _repairs(self, view: ClusterView, host: HostView, without_etcd: tuple[str, ...]) -> Iterator[Action]:
        """Yield the repairs of one host. `without_etcd` names the hosts on which etcd's manifest is missing."""
        yield from self._repairs_of_image(view, host)  # units start only with their programs
        if must_undo_settings(view, host):
            yield Action(self.name, UNDO, host.name, why="a change of them was interrupted", job=UNDO_SETTINGS_JOB, repairs=True)
        if missing := restorable_manifests(view, host):
            yield self._restore_action(host, missing, without_etcd)
        if edits := working_edits(view, host):
            yield Action(self.name, KEEP, host.name, why=f"edited: {', '.join(name for name, _ in edits)}")
        if stopped := _units_to_start(view, host):
            yield Action(self.name, START, host.name, why=f"stopped: {', '.join(stopped)}")
        if changed := changed_files(view, host):
            yield Action(self.name, REWRITE, host.name, why=f"{len(changed)} changed")

    def _repairs_of_image(self, view: ClusterView, host: HostView) -> Iterator[Action]:
        """Yield the repairs of what the image has installed on one host."""
        found = image_drift(view, host)
        why = _summary([what for what, _ in found.findings])
        if found.files:
            yield Action(self.name, REINSTALL, host.name, why=why)
        if found.settings or found.modules:
            yield Action(self.name, KERNEL, host.name, why=why)

    def _restore_action(self, host: HostView, missing: tuple[str, ...], without_etcd: tuple[str, ...]) -> Action:
        """Return the action that restores missing manifests.

        It waits while any host lacks etcd's manifest, because API servers must not start while somebody restores etcd.
        """
        waiting_for = None
        if without_etcd:
            waiting_for = waits.for_person(f"etcd's manifest on {without_etcd[0]}", without_etcd[0])
        elif any(_changed_recently(host, name) for name in missing):
            waiting_for = waits.for_time(f"somebody to put them back, for {GRACE_SECONDS / 60:.0f} minutes")
        why = f"missing: {', '.join(missing)}"
        return Action(self.name, RESTORE, host.name, why=why, waiting_for=waiting_for, watch=(host.name, *without_etcd))

    def _units_left_stopped(self, view: ClusterView, host: HostView) -> Iterator[Problem]:
        """Yield a problem for each stopped unit that would start with the files of a package."""
        for unit in stopped_units(view, host):
            if cause := obstacle_to_start(host, (unit,)):
                text = f"{host.name}: {unit}.service is not started, because {cause.text}"
                yield Problem(Reason.DRIFT_FOUND, text, host.name, self.name, cause.remedy)

    def _unrestorable_manifests(self, view: ClusterView, host: HostView) -> Iterator[Problem]:
        """Yield a problem for each missing manifest that a person must restore: etcd's, and those without a copy."""
        assert host.facts is not None
        for name in sorted(set(missing_manifests(view, host)) - set(restorable_manifests(view, host))):
            pod = host.facts.static_pods.get(name)
            missing = f"{host.name}: the static pod {MANIFESTS}/{name} is {missing_or_damaged(host, name)}"
            if pod is None:
                way = "restore the file from a backup, or remove the host and add it again"
                yield Problem(Reason.DRIFT_FOUND, f"{missing}, and the host has no copies of it", host.name, self.name, way)
                continue
            if left_stopped(host):  # its data may be older than those of other hosts
                remedy = remedy_for_unknown_restore(view)
            else:
                # Both are digests of copies: the manifest as it last ran well, and as kubeadm wrote it.
                copy = f"{COPIES}/{name}" if pod.healthy == pod.written else f"{COPIES}/healthy/{name}"
                remedy = f"once no restore of etcd is in progress, run on {host.name}: cp -p {copy} {MANIFESTS}/"
            text = f"{missing}, and SealCluster never starts etcd unasked"
            yield Problem(Reason.ETCD_UNHEALTHY, text, host.name, self.name, remedy)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Run the job of one repair."""
        host = view.hosts[action.host]
        if action.type is START:
            units = _units_to_start(view, host)
            job = Job("start-units", digest(*units), StartUnits(units), timeout=120)
        elif action.type is RESTORE:
            missing = restorable_manifests(view, host)
            job = Job("restore-manifests", digest(*missing), RestoreManifests(missing), timeout=60)
        elif action.type is REINSTALL:
            lost = tuple(image_drift(view, host).files)
            job = Job(FILES_JOB, digest(*(file.path for file in lost)), RestoreImageFiles(paths.rootfs(view.name), lost), timeout=300)
        elif action.type is KERNEL:
            found = image_drift(view, host)
            op = RepairKernel(tuple(found.modules), found.settings, found.changes_whole_kernel)
            job = Job(KERNEL_JOB, found.kernel_digest, op, timeout=60)
        elif action.type is CREATE:
            running = replace(view, spec=as_running_spec(view.spec, view.state))  # the spec's settings may wait for their approval
            config = render_init(replace(cluster_inputs(running), kubernetes_version=view.running_version), node_inputs(view, host))
            job = Job(f"create-{action.subject}", digest(config), CreateAddon(action.subject, config.encode()), timeout=120)
        elif action.type is UNDO:
            job = Job(UNDO_SETTINGS_JOB, digest(), UndoSettings(), timeout=300)
        elif action.type is KEEP:
            edits = working_edits(view, host)
            job = Job("keep-manifests", digest(*chain.from_iterable(edits)), KeepManifests(edits), timeout=60)
        else:
            files = changed_files(view, host)
            job = Job(REWRITE_JOB, files_digest(files), PutFiles(files), timeout=60)
        await context.executor.run(host.name, job, reason=Reason.DRIFT_FOUND)

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Return the condition Drifted, whose message names the first few differences."""
        found = [str(difference) for difference in drift(view)]
        if not found:
            return {ConditionType.DRIFTED: ConditionValue.false(message=describe_unwatched(view))}
        return {ConditionType.DRIFTED: ConditionValue.true(Reason.DRIFT_FOUND, _summary(found))}


def _summary(differences: Sequence[str]) -> str:
    """Return the first few differences, and the number of the others."""
    text = "; ".join(differences[:5])
    if len(differences) > 5:
        text += f" (and {len(differences) - 5} more)"
    return text


def working_edits(view: ClusterView, host: HostView) -> tuple[tuple[str, str], ...]:
    """Return the file name and the digest of each edited manifest that has proved to work.

    Such a manifest differs from the copy that would be restored, has not changed for a while, and its pod is healthy.
    """
    if host.facts is None or not host.is_control_plane or not view.joined(host):
        return ()
    found = []
    for name in CONTROL_PLANE_MANIFESTS:
        pod = host.facts.static_pods.get(name)
        if pod is None or pod.actual in (None, pod.healthy):
            continue
        if not _changed_recently(host, name) and _pod_is_healthy(view, host, name):
            found.append((name, str(pod.actual)))
    return tuple(found)


def _changed_recently(host: HostView, manifest: str) -> bool:
    """Return True if the manifest has been as it is now, present or missing, for less than `GRACE_SECONDS`."""
    return host.unchanged_for.get(manifest, 0.0) < GRACE_SECONDS


def _pod_is_healthy(view: ClusterView, host: HostView, manifest: str) -> bool:
    """Return True if the static pod of this manifest is seen to work."""
    assert host.facts is not None
    if manifest == API_SERVER_MANIFEST:
        return host.name in view.cluster.ready_control_plane
    if manifest == ETCD_MANIFEST:
        return host.facts.etcd is not None and host.facts.etcd.healthy
    return PORTS[manifest] in host.facts.listening


def _units_to_start(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the stopped units that have our files, except a kubelet that would register a deleted Node again, with another pod network."""
    ours = (unit for unit in stopped_units(view, host) if not obstacle_to_start(host, (unit,)))
    return tuple(unit for unit in ours if unit != "kubelet" or not host.node_missing)
