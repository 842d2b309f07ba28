"""How many steps an update has, and how long the rest will take. A step brings one host to one minor version."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from statistics import fmean

from sealcluster.core.host_view import HostView
from sealcluster.core.images import version_numbers
from sealcluster.core.journal_steps import ETCD_PATCH_JOB, INIT_SCRIPT, UPDATE_JOB, UPGRADE_JOB
from sealcluster.core.upgrade_path import kubelet_skew
from sealcluster.core.view import ClusterView
from sealcluster.rules.disruption import max_unavailable


@dataclass(frozen=True, slots=True)
class Estimate:
    """What people are told of an update."""

    steps: tuple[int, int] | None
    """Finished steps and all steps; None if each host has one."""
    seconds_left: float
    """0: unknown."""


def estimate(view: ClusterView, joined: Sequence[HostView], left: Sequence[HostView]) -> Estimate:
    """`left`: the hosts that do not run the images of the view yet."""
    minors, unfinished = _minors(view), {host.name for host in left}
    current = version_numbers(view.version)[1]
    total = between = control_plane = workers = 0
    for host in joined:
        running = version_numbers(view.version_of(host))[1]
        for minor, drained in minors:
            total += drained or host.is_control_plane
            if not drained:
                between += host.is_control_plane and running < minor
            elif minor > current or (minor == current and host.name in unfinished):
                control_plane, workers = control_plane + host.is_control_plane, workers + (not host.is_control_plane)
    took = _updates(joined)
    step = _last_upgrade(view, joined) if view.state.upgrade_start else 0.0
    longest = fmean(took[True] or took[False] or [step])
    seconds = between * (step or longest) + control_plane * longest
    seconds += math.ceil(workers / max_unavailable(view)) * fmean(took[False] or [longest])
    return Estimate((total - between - control_plane - workers, total) if len(minors) > 1 else None, seconds)


def _minors(view: ClusterView) -> list[tuple[int, bool]]:
    """The minor versions of the whole upgrade, and whether hosts are drained for each. For the others, only control planes change."""
    last = version_numbers(view.destination or view.version)[1]
    kubelets = version_numbers(view.state.upgrade_start)[1] if view.state.upgrade_start else last
    found = []
    for minor in range(kubelets + 1, last):
        drained = minor == kubelets + kubelet_skew(kubelets)
        found.append((minor, drained))
        kubelets = minor if drained else kubelets
    return [*found, (last, True)]


def _updates(joined: Sequence[HostView]) -> dict[bool, list[float]]:
    """How long the last update of each host took without its drain, by whether it is a control-plane host."""
    took: dict[bool, list[float]] = {True: [], False: []}
    for host in joined:
        journal = host.facts.journal if host.facts is not None else {}
        if UPDATE_JOB in journal and host.done(INIT_SCRIPT) and journal[INIT_SCRIPT].time > journal[UPDATE_JOB].time:
            took[host.is_control_plane].append(journal[INIT_SCRIPT].time - journal[UPDATE_JOB].time)
    return took


def _last_upgrade(view: ClusterView, joined: Sequence[HostView]) -> float:
    """How long the latest upgrade of a control plane took: since the step before it had ended, on any host. 0: this upgrade has had none."""
    facts = [host.facts for host in joined if host.is_control_plane and host.facts is not None]
    began = [s.time - f.skew for f in facts for s in f.snapshots if s.version == view.state.upgrade_start]
    ends = {step: [f.journal[step].time - f.skew for f in facts if f.done(step)] for step in (UPGRADE_JOB, ETCD_PATCH_JOB, INIT_SCRIPT)}
    last = max(ends[UPGRADE_JOB], default=0.0)
    if not began or last < max(began):
        return 0.0
    return last - max(time for time in (*began, *(time for times in ends.values() for time in times)) if time < last or time in began)
