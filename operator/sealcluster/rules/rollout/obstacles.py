"""Find the problems that a person has to solve before the next host may be updated.

An update that fails halfway leaves a drained host with two versions. So all that is known to make it fail, or to destroy a person's edits, is
looked for first, while nothing has changed. The phase `rollout` reports these problems, and still finishes the updates that have begun.
"""

from collections.abc import Iterator, Sequence

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import IMAGES, worded
from sealcluster.core import paths
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import ETCD_PATCH_JOB
from sealcluster.core.paths import MANIFESTS
from sealcluster.core.plan import Problem
from sealcluster.core.repair.symptoms import Part
from sealcluster.core.view import ClusterView
from sealcluster.rules.add_ons.checks import obstacles_to_upgrade
from sealcluster.rules.adoption.conversion import needs_preparation
from sealcluster.rules.disruption.disruption import third_member
from sealcluster.rules.etcd.quota import quota_too_low, raise_unfinished
from sealcluster.rules.etcd.versions import missing_patches
from sealcluster.rules.hosts.host_scripts import due_host_scripts, due_scripts, unusable_scripts
from sealcluster.rules.hosts.operating_system import reason_for_os_work
from sealcluster.rules.kubeadm.kubeadm_inputs import patches
from sealcluster.rules.kubeadm.kubelet_settings import effective_setting, settings_error
from sealcluster.rules.kubeadm.kubernetes_versions import needs_kubeadm, reason_not_to_roll_back, upgrade_interrupted
from sealcluster.rules.names import running_job
from sealcluster.rules.preflight.again import unfit_for_boot, unfit_for_update
from sealcluster.rules.preflight.checks import check_cgroups
from sealcluster.rules.preflight.disk import kubelet_settings_of_image
from sealcluster.rules.records.running_spec import needs_running_spec
from sealcluster.rules.repair.drift_repair import COPIES, edited_manifests
from sealcluster.rules.rollout import flag_check
from sealcluster.rules.rollout.containerd import containerd_obstacles
from sealcluster.rules.rollout.disks import full_disks
from sealcluster.rules.rollout.held_workers import skew_problems
from sealcluster.rules.rollout.progress import needs_drain, needs_settings
from sealcluster.rules.rollout.refusals import settings_half_applied


def obstacles_to_updates(view: ClusterView, waiting: Sequence[HostView], phase: str) -> Iterator[Problem]:
    """Yield the problems that a person has to solve before any further update may begin."""
    for host in waiting:
        if _kubeadm_is_about_to_run(view, host):
            yield from _edits_that_would_be_lost(view, host, phase)
        if host.name in view.updates.outdated:
            yield from _unmet_requirements(view, host, phase)
        yield from _failed_preflight(view, host, phase)
        yield from unusable_scripts(view, host, phase)
        yield from containerd_obstacles(view, host, phase)
        if error := settings_error(view, host):
            yield Problem(error.reason, error.message, host.name, phase, error.remedy)
    yield from _impossible_rollback(view, phase)
    yield from skew_problems(view, phase)
    if waiting:
        yield from missing_patches(view, phase)
        yield from obstacles_to_upgrade(view, phase)
        yield from quota_too_low(view, phase)
    yield from flag_check.refused_flags(view, phase)


def _edits_that_would_be_lost(view: ClusterView, host: HostView, phase: str) -> Iterator[Problem]:
    """Yield a problem for each edited static pod that kubeadm would overwrite, and one if its patches are gone."""
    if not needs_preparation(view, host):  # that compares a foreign host's static pods, and renews their copies
        for name in edited_manifests(view, host):
            text = f"{host.name}: kubeadm would overwrite the static pod {name}, which was edited"
            command = f"cp -p {COPIES}/{name} {MANIFESTS}/"
            remedy = f"set what you need in spec.kubeadm.cluster, then run on {host.name}: {command}"
            yield Problem(Reason.DRIFT_FOUND, text, host.name, phase, remedy)
    if directory := _missing_patch_directory(view, host):
        text = f"{host.name} cannot be updated: {directory} (patches.directory in spec.kubeadm) is missing"
        remedy = f"restore it on {host.name}, or create it empty to drop the patches"
        yield Problem(Reason.DRIFT_FOUND, text, host.name, phase, remedy)


def _unmet_requirements(view: ClusterView, host: HostView, phase: str) -> Iterator[Problem]:
    """Yield a problem if the host lacks the cgroups or the disk space that the new images need."""
    assert host.facts is not None
    for check in (*check_cgroups(view, host, host.facts), *full_disks(view, host)):
        if check.blocks:
            text = f"{host.name} cannot be updated: {check.message}"
            yield Problem(check.reason, text, host.name, phase, check.remedy)


def _failed_preflight(view: ClusterView, host: HostView, phase: str) -> Iterator[Problem]:
    """Yield a problem for each change of the host after which its services or its pods would not start again.

    A script that runs first may be the cure, so the checks follow it. So may a reboot or the task, for the checks of the kernel.
    """
    task_comes_first = host.name not in view.updates.outdated and not needs_settings(view, host)
    if due_host_scripts(view, host) or (task_comes_first and due_scripts(view, host)):
        return
    reboots = reason_for_os_work(view, host) is not None
    refusal = f"{host.name} is not updated or rebooted"
    for check in unfit_for_boot(view, host) if reboots else unfit_for_update(view, host):
        yield Problem(check.reason, f"{refusal}: {check.message}", host.name, phase, check.remedy)
    if needs_drain(view, host) or (host.was_control_plane and not _moves_its_logs(view, host)):  # settings replace its static pods
        lacking = (symptom for symptom in host.symptoms if symptom.part is Part.DIRECTORY)
        yield from (Problem(Reason.DISK_FULL, f"{refusal}: {each.text}", host.name, phase, each.remedy) for each in lacking)


def _moves_its_logs(view: ClusterView, host: HostView) -> bool:
    """Return True if the spec's settings end the host's lack of directories, because they name another one for the logs of pods."""
    assert host.facts is not None
    failing = host.facts.directory_failure.partition(": ")[0]
    wanted = str(effective_setting(view, host, "podLogsDir", kubelet_settings_of_image(view)) or "/var/log/pods")
    return failing not in ("", "/var/lib/kubelet/pods", wanted.rstrip("/"))


def _impossible_rollback(view: ClusterView, phase: str) -> Iterator[Problem]:
    """Yield a problem for each control plane that is newer than the spec's images and cannot be rolled back."""
    if not view.updates.ahead:
        return
    why_not = reason_not_to_roll_back(view, view.version)
    if why_not is None:
        return
    for name in sorted(view.updates.ahead):
        running = view.version_of(view.hosts[name])
        text = f"{name} already runs {running}, and its control plane cannot go back to {view.version}: {why_not}"
        remedy = worded("set {} to an image of {} or newer", IMAGES, running)
        yield Problem(Reason.UPGRADE_NOT_SUPPORTED, text, name, phase, remedy, cluster=True)


def missing_third_member(view: ClusterView, phase: str) -> Iterator[Problem]:
    """Yield a problem if etcd's two members wait for a third one that cannot join.

    It cannot if kubeadm would give it another version than the spec's.
    """
    joining = third_member(view)
    if joining is None or not view.updates.outdated_control_plane:
        return
    stored_version = view.cluster.kubeadm_version
    if stored_version in ("", view.version):
        return
    if needs_running_spec(view):  # it joins with the running spec
        return
    text = (
        "etcd has two members and stops with either of them, "
        f"and {joining.name} can join only with {stored_version}, not with {view.version}"
    )
    remedy = (
        f"set spec.images to an image of {stored_version} until {joining.name} has joined; "
        f"or remove {joining.name} from spec.hosts for now, and the API pauses while each host is updated"
    )
    yield Problem(Reason.QUORUM_AT_RISK, text, phase=phase, remedy=remedy, cluster=True)


def _kubeadm_is_about_to_run(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's update runs kubeadm, and no job of ours has left its static pods half changed."""
    if not needs_settings(view, host) and not needs_kubeadm(view, host):
        return False
    is_half_changed = upgrade_interrupted(host) or settings_half_applied(host) or raise_unfinished(host)
    return not is_half_changed and not running_job(host, ETCD_PATCH_JOB)


def _missing_patch_directory(view: ClusterView, host: HostView) -> str | None:
    """Return the directory of kubeadm's patches if the host lacks it and the update cannot bring it, or else None."""
    if host.facts is None or not host.facts.directories_missing:
        return None
    directory = patches(view, host)
    if directory not in host.facts.directories_missing:
        return None
    is_in_rootfs = directory.startswith(f"{paths.rootfs(view.name)}/")
    if is_in_rootfs and host.name in view.updates.outdated:
        return None
    return directory
