"""Decide which hosts need safeguards, with which the cluster can do without its manager.

Control-plane hosts get a timer for snapshots, and the workers that keep backups one that fetches them (`copies_by_hosts.py`).
Control-plane hosts also get a copy of the records, unless an operator outside the cluster has those.
"""

import json

from sealcluster.api import API_VERSION, KIND, duration
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, SetSafeguards, SnapshotSchedule
from sealcluster.core.paths import SNAPSHOT_TIMER
from sealcluster.core.records.records_copy import RecordsCopy
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.backup_copies import keeps_copies
from sealcluster.rules.etcd.backup_places import HOLDERS, can_hold, holders, reserve_mib
from sealcluster.rules.etcd.copies_by_hosts import fetch_of, offer_of, offering_hosts, series_in_use
from sealcluster.rules.etcd.snapshots import (
    SNAPSHOT_JOBS,
    TIMER_JOB,
    is_before_first_snapshot,
    newest_version,
    spared_snapshots,
    spared_until,
)
from sealcluster.rules.hosts.ownership import ours
from sealcluster.rules.names import SAFEGUARDS_JOB, awaits_images
from sealcluster.rules.records.generations import keys_digest

REMOVAL = Job(SAFEGUARDS_JOB, digest("no safeguards"), SetSafeguards(), timeout=60)
OPERATORS_LEAD = 120
"""Seconds for which the timer leaves a due snapshot to an operator, which can also compare the data with its records."""


def hosts_needing_safeguards(view: ClusterView) -> list[HostView]:
    """Return the hosts whose safeguards are missing, out of date or no longer wanted, and that can be changed now."""
    state = view.state
    records_are_trusted = view.hold is None and not state.from_backup and view.pki is not None
    cluster_runs = view.initialized and not view.deleting and not view.restoring
    are_wanted = view.inside or state.safeguards or not view.adopted
    if not (are_wanted and records_are_trusted and cluster_runs):
        return []
    staying = (host for host in view.joined_control_plane if not host.leaving and ours(view, host))
    outdated = [host for host in (*staying, *_fetching_workers(view)) if not _has_current_safeguards(view, host)]
    return [host for host in (*outdated, *_former_fetchers(view)) if not _runs_other_job(host)]


def due_safeguards(view: ClusterView) -> list[HostView]:
    """Return those of these hosts that do not wait for the end of a command.

    An operator has no end, and takes a moment in which nothing else runs. No timer goes on with former keys, whose backups may be useless,
    and none that would delete the last backup from before a step back. That of a former manager takes no snapshots any more.
    """
    is_calm = all(action.housekeeping for action in view.running.values()) and not is_before_first_snapshot(view)
    knows_updates = not awaits_images(view)  # only the images tell whether one is unfinished
    if view.inside or (view.by_operator and is_calm and knows_updates):
        return hosts_needing_safeguards(view)
    with_timer = (*view.joined_control_plane, *(view.hosts[name] for name in holders(view)))
    is_urgent = any(_has_harmful_timer(view, host) for host in with_timer)
    return [host for host in hosts_needing_safeguards(view) if _has_harmful_timer(view, host)] if is_urgent else []


def safeguards_job(view: ClusterView, host: HostView) -> Job:
    """Return the job that brings the host's safeguards up to date."""
    if not host.is_control_plane:
        is_fetching = any(each.name == host.name for each in _fetching_workers(view))
        return Job(SAFEGUARDS_JOB, _digest(view, host), SetSafeguards(fetch=fetch_of(view, host)), timeout=60) if is_fetching else REMOVAL
    records = _records(view, view.state) if _keeps_records(view) else ""
    op = SetSafeguards(records, _schedule(view, host), offer_of(view, host) if _offers(view, host) else None)
    return Job(SAFEGUARDS_JOB, _digest(view, host), op, timeout=60)


def _digest(view: ClusterView, host: HostView) -> str:
    """Return the digest of the host's safeguards. It ends with `_urgent_part`."""
    if not host.is_control_plane:
        fetch = fetch_of(view, host)
        return digest(repr(fetch), fetch.plain_login) + _urgent_part(view, host)
    if _keeps_records(view):
        # Mounts are recorded and dropped without any change to the cluster, so that reaches the copy only together with something else.
        records = _records(view, view.state.with_mounts({name: {} for name, entry in view.state.inventory.items() if entry.mounts}))
    else:  # only backups hold them, and a rebuild takes the operator's own
        records = json.dumps([view.state.generation, view.state.accepted, dict(view.labels)], sort_keys=True)
    series = series_in_use(view) if _offers(view, host) else ()
    return digest(records, repr(_schedule(view, host)), *series) + _urgent_part(view, host)


def _urgent_part(view: ClusterView, host: HostView) -> str:
    """Return a digest of the keys in new backups, if there are any, and of the manager or, for a worker, the latest step back."""
    keys = keys_digest(view.pki) if keeps_copies(view) else "0" * len(keys_digest(view.pki))
    more = view.state.current_generation.manager if host.is_control_plane else repr(view.state.steps_back[-1:])
    return digest(keys, more)[: len(keys)]


def _has_harmful_timer(view: ClusterView, host: HostView) -> bool:
    """Return whether the host has a timer from before the keys or the manager have changed, backups were turned on or off, or etcd has gone back."""
    last = host.last_run(SAFEGUARDS_JOB)
    return last is not None and last.digest != REMOVAL.digest and not last.digest.endswith(_urgent_part(view, host))


def _keeps_records(view: ClusterView) -> bool:
    """Return whether the hosts need a copy of the records. Those of an operator inside cannot be read while the cluster is down."""
    return view.inside or not view.by_operator


def _records(view: ClusterView, state: StateRecord) -> str:
    metadata = {"name": view.name, "labels": dict(view.labels)}
    cluster = {"apiVersion": API_VERSION, "kind": KIND, "metadata": metadata, "spec": state.accepted or view.spec.dump()}
    return RecordsCopy(cluster, state, view.registry_password).dumps()


def _offers(view: ClusterView, host: HostView) -> bool:
    return any(each.name == host.name for each in offering_hosts(view))


def _fetching_workers(view: ClusterView) -> list[HostView]:
    """Return the workers that are to fetch backups. One that has lost its room stays among them while none takes its place."""
    if not offering_hosts(view):
        return []
    names = holders(view)
    stays = _workers_with_timer(view) if len(names) < HOLDERS else []
    return [*(view.hosts[name] for name in names), *(host for host in stays if host.name not in names)]


def _workers_with_timer(view: ClusterView) -> list[HostView]:
    ever = (host for host in view.workers if host.facts is not None and SAFEGUARDS_JOB in host.facts.journal)
    return [host for host in ever if not host.done(SAFEGUARDS_JOB, REMOVAL.digest) and can_hold(view, host)]


def _former_fetchers(view: ClusterView) -> list[HostView]:
    """Return the workers whose timer is to be removed."""
    fetching = {host.name for host in _fetching_workers(view)}
    return [host for host in _workers_with_timer(view) if host.name not in fetching]


def _runs_other_job(host: HostView) -> bool:
    """Return whether the host runs a job that neither takes a snapshot nor sets the safeguards."""
    if host.facts is None:
        return False
    own_steps = {SAFEGUARDS_JOB, *SNAPSHOT_JOBS}
    return any(job.state == "running" and job.step not in own_steps for job in host.facts.jobs.values())


def _has_current_safeguards(view: ClusterView, host: HostView) -> bool:
    """Return whether the host has the present safeguards, and its timer is active.

    A timer that has stood in for an operator lets it go first only after its next job.
    """
    if host.facts is None or host.facts.units.get(SNAPSHOT_TIMER) != "active":
        return False
    has_stood_in = view.by_operator and host.done(TIMER_JOB) and host.facts.after(TIMER_JOB, SAFEGUARDS_JOB)
    return not has_stood_in and host.done(SAFEGUARDS_JOB, _digest(view, host))


def _schedule(view: ClusterView, host: HostView) -> SnapshotSchedule:
    """Return the schedule of the host's timer. Each host has its own offset, so that they take turns.

    A manager copies only the snapshots of the first host, so only that one stands in for it. The workers would fetch those of the others too.
    """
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
        lead=OPERATORS_LEAD if view.by_operator else 0,
        offers_all=any(first.name == host.name for first in offering_hosts(view)[:1]),
    )
