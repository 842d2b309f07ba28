"""Estimate how many steps a rollout has, and how long the rest will take.

A step brings one host to one minor version.
"""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from statistics import fmean

from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.journal_steps import ETCD_PATCH_JOB, INIT_SCRIPT, UPDATE_JOB, UPGRADE_JOB
from sealcluster.core.versions.upgrade_path import kubelet_skew
from sealcluster.core.view import ClusterView
from sealcluster.rules.disruption.drains import max_unavailable
from sealcluster.rules.disruption.topology import most_workers_together


@dataclass(frozen=True, slots=True)
class Estimate:
    """The progress of a rollout, as people are told of it."""

    steps: tuple[int, int] | None
    """The numbers of finished steps and of all steps, or None if each host has only one."""
    seconds_left: float
    """How long the rest will probably take, or 0 if that is unknown."""


@dataclass(slots=True)
class _StepCount:
    """The number of all steps of a rollout, and of those that are left, by their kind."""

    total: int = 0
    undrained_left: int = 0
    """Upgrades of a control plane to an intermediate version, which need no drain."""
    control_plane_left: int = 0
    workers_left: int = 0

    @property
    def finished(self) -> int:
        """The number of steps that are not left."""
        return self.total - self.undrained_left - self.control_plane_left - self.workers_left


def estimate(view: ClusterView, joined: Sequence[HostView], left: Sequence[HostView]) -> Estimate:
    """Estimate the rest of the rollout from how long earlier steps took.

    `left` has the hosts that do not run the images of the view yet.
    """
    minors = _minor_versions(view)
    count = _count_steps(view, joined, left, minors)

    # Where one kind of step was never measured, another kind stands in for it.
    control_plane_took = _update_durations(host for host in joined if host.is_control_plane)
    workers_took = _update_durations(host for host in joined if not host.is_control_plane)
    upgrade_took = _last_upgrade_duration(view, joined) if view.state.upgrade_start else 0.0
    per_control_plane = fmean(control_plane_took or workers_took or [upgrade_took])
    per_undrained_step = upgrade_took or per_control_plane
    per_worker = fmean(workers_took or [per_control_plane])

    worker_batches = math.ceil(count.workers_left / min(max_unavailable(view), most_workers_together(view) or 1))
    seconds = count.undrained_left * per_undrained_step + count.control_plane_left * per_control_plane
    seconds += worker_batches * per_worker
    steps = (count.finished, count.total) if len(minors) > 1 else None
    return Estimate(steps, seconds)


def _count_steps(
    view: ClusterView,
    joined: Sequence[HostView],
    left: Sequence[HostView],
    minors: Sequence[tuple[int, bool]],
) -> _StepCount:
    """Count the steps that take the joined hosts through these minor versions."""
    unfinished = {host.name for host in left}
    current = version_numbers(view.version)[1]
    count = _StepCount()
    for host in joined:
        running = version_numbers(view.version_of(host))[1]
        first_minor_left = current if host.name in unfinished else current + 1
        for minor, drains in minors:
            if drains:
                count.total += 1
                if minor < first_minor_left:
                    continue
                if host.is_control_plane:
                    count.control_plane_left += 1
                else:
                    count.workers_left += 1
            elif host.is_control_plane:
                count.total += 1
                if running < minor:
                    count.undrained_left += 1
    return count


def _minor_versions(view: ClusterView) -> list[tuple[int, bool]]:
    """Return the minor versions of the whole upgrade, each with whether hosts are drained for it.

    Without a drain, only the control planes change. Kubelets follow when the version skew policy demands it.
    """
    last = version_numbers(view.destination or view.version)[1]
    kubelet_minor = version_numbers(view.state.upgrade_start)[1] if view.state.upgrade_start else last
    found = []
    for minor in range(kubelet_minor + 1, last):
        drains = minor == kubelet_minor + kubelet_skew(kubelet_minor)
        found.append((minor, drains))
        if drains:
            kubelet_minor = minor
    return [*found, (last, True)]


def _update_durations(hosts: Iterable[HostView]) -> list[float]:
    """Return the seconds that the last update took without its drain, for each host that has finished one."""
    durations = []
    for host in hosts:
        journal = host.facts.journal if host.facts is not None else {}
        if UPDATE_JOB not in journal or not host.done(INIT_SCRIPT):
            continue
        took = journal[INIT_SCRIPT].time - journal[UPDATE_JOB].time
        if took > 0:
            durations.append(took)
    return durations


def _last_upgrade_duration(view: ClusterView, joined: Sequence[HostView]) -> float:
    """Return the seconds that the latest upgrade of a control plane took, or 0 if this rollout has had none.

    They count from the end of the step before it on any host, or from the snapshots with which the rollout began.
    """
    all_facts = [host.facts for host in joined if host.is_control_plane and host.facts is not None]
    snapshot_times = []
    for facts in all_facts:
        snapshots = [snapshot for snapshot in facts.snapshots if snapshot.version == view.state.upgrade_start]
        snapshot_times += [snapshot.time - facts.skew for snapshot in snapshots]

    def ends_of(step: str) -> list[float]:
        return [facts.journal[step].time - facts.skew for facts in all_facts if facts.done(step)]

    upgrade_end = max(ends_of(UPGRADE_JOB), default=0.0)
    if not snapshot_times or upgrade_end < max(snapshot_times):
        return 0.0
    step_ends = [*ends_of(UPGRADE_JOB), *ends_of(ETCD_PATCH_JOB), *ends_of(INIT_SCRIPT)]
    earlier_ends = [end for end in step_ends if end < upgrade_end]
    return upgrade_end - max(snapshot_times + earlier_ends)
