"""What a command leaves on the control-plane hosts, because nothing runs after it: a timer for snapshots, and a copy of the records.

An operator inside the cluster keeps the copy up to date, because its own records cannot be read while the cluster is down.
"""

from __future__ import annotations

from sealcluster.api import API_VERSION, KIND, duration
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, SetSafeguards, SnapshotSchedule
from sealcluster.core.paths import SNAPSHOT_TIMER
from sealcluster.core.records_copy import RecordsCopy
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.snapshots import SNAPSHOT_JOBS, newest_version, spared, spared_until
from sealcluster.rules.host_removal import ours

SAFEGUARDS_JOB = "safeguards"
REMOVAL = Job(SAFEGUARDS_JOB, digest("no safeguards"), SetSafeguards(), timeout=60)


def must_remove(view: ClusterView, host: HostView) -> bool:
    """True if the host has safeguards although an operator manages the cluster. That takes the snapshots itself."""
    if not view.by_operator or view.inside or view.hold is not None or host.facts is None:
        return False
    return SAFEGUARDS_JOB in host.facts.journal and not host.done(SAFEGUARDS_JOB, REMOVAL.digest)


def lacking(view: ClusterView) -> list[HostView]:
    """Returns the hosts whose safeguards are missing or out of date, and that can take new ones now."""
    state = view.state
    trusted = view.hold is None and not state.from_backup and view.pki is not None
    running = view.initialized and not view.deleting and not state.restore.running
    wanted = view.inside or (state.safeguards and not view.by_operator)
    if not (wanted and trusted and running):
        return []
    return [host for host in _guarded(view) if ours(view, host) and not _is_busy(host) and not _is_current(view, host)]


def safeguards_job(view: ClusterView, host: HostView) -> Job:
    """Returns the job that brings the host's safeguards up to date."""
    metadata = {"name": view.name, "labels": dict(view.labels)}
    cluster = {"apiVersion": API_VERSION, "kind": KIND, "metadata": metadata, "spec": view.state.accepted or view.spec.dump()}
    records = RecordsCopy(cluster, view.state, view.registry_password).dumps()
    schedule = _schedule(view, host) if _has_timer(view) else None
    return Job(SAFEGUARDS_JOB, digest(records, repr(schedule)), SetSafeguards(records, schedule), timeout=60)


def _has_timer(view: ClusterView) -> bool:
    return not view.spec.paused and not view.by_operator


def _guarded(view: ClusterView) -> list[HostView]:
    return [host for host in view.joined_control_plane if not host.leaving]


def _is_busy(host: HostView) -> bool:
    jobs = host.facts.jobs.values() if host.facts is not None else ()
    return any(job.state == "running" and job.step not in {SAFEGUARDS_JOB, *SNAPSHOT_JOBS} for job in jobs)


def _is_current(view: ClusterView, host: HostView) -> bool:
    ticking = host.facts is not None and host.facts.units.get(SNAPSHOT_TIMER) == "active"
    return host.done(SAFEGUARDS_JOB, safeguards_job(view, host).digest) and ticking == _has_timer(view)


def _schedule(view: ClusterView, host: HostView) -> SnapshotSchedule:
    settings, names = view.spec.etcd.snapshots, [h.name for h in view.control_plane]
    interval = int(duration(settings.interval).total_seconds())
    tick = 600 if interval >= 3600 else 60
    return SnapshotSchedule(
        cluster_id=view.state.cluster_id,
        manager=view.state.current_generation.manager,
        interval=interval,
        tick=tick,
        offset=tick * names.index(host.name) // len(names) if host.name in names else 0,
        version=newest_version(view),
        keep=settings.keep,
        spared=spared(view, host),
        spared_until=spared_until(view, host),
    )
