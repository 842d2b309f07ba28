"""Decide which control-plane hosts need safeguards: a timer for snapshots, and a copy of the records.

A command leaves them on the hosts, because nothing runs after it. An operator inside the cluster keeps the copy up to
date, because its own records cannot be read while the cluster is down.
"""

from sealcluster.api import API_VERSION, KIND, duration
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, SetSafeguards, SnapshotSchedule
from sealcluster.core.paths import SNAPSHOT_TIMER
from sealcluster.core.records.records_copy import RecordsCopy
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.backup_places import reserve_mib
from sealcluster.rules.etcd.snapshots import SNAPSHOT_JOBS, newest_version, spared_snapshots, spared_until
from sealcluster.rules.hosts.ownership import ours
from sealcluster.rules.names import SAFEGUARDS_JOB

REMOVAL = Job(SAFEGUARDS_JOB, digest("no safeguards"), SetSafeguards(), timeout=60)


def must_remove_safeguards(view: ClusterView, host: HostView) -> bool:
    """Return whether the host has safeguards although an operator outside the cluster takes the snapshots now."""
    has_outside_operator = view.by_operator and not view.inside
    if not has_outside_operator or view.hold is not None or host.facts is None:
        return False
    return SAFEGUARDS_JOB in host.facts.journal and not host.done(SAFEGUARDS_JOB, REMOVAL.digest)


def hosts_needing_safeguards(view: ClusterView) -> list[HostView]:
    """Return the hosts whose safeguards are missing or out of date, and that can take new ones now."""
    state = view.state
    records_are_trusted = view.hold is None and not state.from_backup and view.pki is not None
    cluster_runs = view.initialized and not view.deleting and not view.restoring
    command_leaves_them = state.safeguards and not view.by_operator
    are_wanted = view.inside or command_leaves_them
    if not (are_wanted and records_are_trusted and cluster_runs):
        return []
    staying = (host for host in view.joined_control_plane if not host.leaving and ours(view, host))
    return [host for host in staying if not _runs_other_job(host) and not _has_current_safeguards(view, host)]


def safeguards_job(view: ClusterView, host: HostView) -> Job:
    """Return the job that brings the host's safeguards up to date."""
    metadata = {"name": view.name, "labels": dict(view.labels)}
    spec = view.state.accepted or view.spec.dump()
    cluster = {"apiVersion": API_VERSION, "kind": KIND, "metadata": metadata, "spec": spec}
    records = RecordsCopy(cluster, view.state, view.registry_password).dumps()
    schedule = _schedule(view, host) if _needs_timer(view) else None
    # Mounts are recorded and dropped without any change to the cluster, so that reaches the copy only together with something else.
    without_mounts = view.state.with_mounts({name: {} for name, entry in view.state.inventory.items() if entry.mounts})
    compared = RecordsCopy(cluster, without_mounts, view.registry_password).dumps()
    return Job(SAFEGUARDS_JOB, digest(compared, repr(schedule)), SetSafeguards(records, schedule), timeout=60)


def _needs_timer(view: ClusterView) -> bool:
    """Return whether the hosts must take snapshots by themselves."""
    return not view.spec.paused and not view.by_operator


def _runs_other_job(host: HostView) -> bool:
    """Return whether the host runs a job that neither takes a snapshot nor sets the safeguards."""
    if host.facts is None:
        return False
    own_steps = {SAFEGUARDS_JOB, *SNAPSHOT_JOBS}
    return any(job.state == "running" and job.step not in own_steps for job in host.facts.jobs.values())


def _has_current_safeguards(view: ClusterView, host: HostView) -> bool:
    """Return whether the host has the present safeguards, and its timer is active exactly if it should be."""
    if not host.done(SAFEGUARDS_JOB, safeguards_job(view, host).digest):
        return False
    timer_is_active = host.facts is not None and host.facts.units.get(SNAPSHOT_TIMER) == "active"
    return timer_is_active == _needs_timer(view)


def _schedule(view: ClusterView, host: HostView) -> SnapshotSchedule:
    """Return the schedule of the host's timer. Each host has its own offset, so that they take turns."""
    settings = view.spec.etcd.snapshots
    interval = int(duration(settings.interval).total_seconds())
    tick = 600 if interval >= 3600 else 60
    names = [other.name for other in view.control_plane]
    offset = 0
    if host.name in names:
        offset = tick * names.index(host.name) // len(names)
    return SnapshotSchedule(
        cluster_id=view.state.cluster_id,
        manager=view.state.current_generation.manager,
        interval=interval,
        tick=tick,
        offset=offset,
        version=newest_version(view),
        keep=settings.keep,
        spared=spared_snapshots(view, host),
        spared_until=spared_until(view, host),
        reserve_mib=reserve_mib(view, host.name),
    )
