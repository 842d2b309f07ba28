"""When a control-plane host needs a snapshot of etcd."""

from __future__ import annotations

from sealcluster.api import SNAPSHOT_ANNOTATION, duration
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.images import version_numbers
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB, RETURN_JOB, UPGRADE_JOB
from sealcluster.core.observed_cluster import MAX_SKEW
from sealcluster.core.plan import ActionType, Stops, action_key
from sealcluster.core.requests import is_served
from sealcluster.core.view import ClusterView
from sealcluster.rules.generations import keys_digest
from sealcluster.rules.names import ETCD_SNAPSHOTS

TAKE = ActionType("take", "take a snapshot of etcd", Stops.NOTHING)
TAKE_FIRST = ActionType("take-first", "take the first snapshot of etcd", Stops.NOTHING)

SCHEDULED_JOB = "etcd-snapshot"
"""Journal step of a snapshot on schedule."""
REQUESTED_JOB = "etcd-snapshot-request"
"""Journal step whose digest tells which request was served."""
BEFORE_UPDATE_JOB = "etcd-snapshot-update"
"""Journal step whose digest tells before which update of the host the snapshot was taken."""
KEYS_JOB = "etcd-snapshot-keys"
"""Journal step of the snapshot for the backup that follows a change of the keys. Its digest is that of the keys."""
TIMER_JOB = "etcd-snapshot-timer"
"""Journal step of a snapshot that the host's timer takes."""
SNAPSHOT_JOBS = frozenset({SCHEDULED_JOB, REQUESTED_JOB, BEFORE_UPDATE_JOB, KEYS_JOB, TIMER_JOB})
QUIET = 240.0
"""Seconds after an operator has started in which it takes no scheduled snapshot. A short command never takes one."""
FIRST = 3600.0
"""Seconds after its join at which a host takes its first snapshot at the latest, unless the interval is shorter."""
DAY = 86400.0
WAY_BACK = 7 * DAY
"""Seconds after the end of an upgrade for which the snapshots from before it stay."""


def healthy(host: HostView) -> bool:
    """True if the etcd member on this host answers and is healthy."""
    return host.facts is not None and host.facts.etcd is not None and host.facts.etcd.healthy


def why_due(view: ClusterView, host: HostView) -> str:
    """Why this host needs a snapshot now; empty: it needs none."""
    if host.facts is None:
        return ""
    if any(job.state == "running" for step, job in host.facts.jobs.items() if step in SNAPSHOT_JOBS):
        return "it is being taken"
    if open_request(view, host):
        return "it was requested"
    if before_update(view, host):
        return "the host is about to be updated"
    if after_new_keys(view, host):
        return "a backup must follow the change of the keys"
    if _lacks_first(view, host):
        return "there is none"
    interval = duration(view.spec.etcd.snapshots.interval).total_seconds()
    if view.observed_for < min(interval, QUIET):
        return ""
    if not host.facts.snapshots:
        return "there is none" if _member_for(view, host) >= min(interval, FIRST) else ""
    age = view.clock_of(host) - host.facts.snapshots[0].time
    return "" if -MAX_SKEW <= age < interval else "the newest one is old"  # a time in the future comes from a clock that was wrong


def _lacks_first(view: ClusterView, host: HostView) -> bool:
    """True if the host has no snapshot although the cluster is complete."""
    if not view.state.safeguards or host.facts is None or host.facts.snapshots or not view.healthy:
        return False
    results = (view.state.guests.get(image.name) for image in view.applications)
    return all(result is not None and result.rc == 0 for result in results)


def without_snapshot(view: ClusterView) -> list[str]:
    """Returns the names of the hosts that should have their first snapshot by now."""
    return [host.name for host in view.joined_control_plane if not host.leaving and _lacks_first(view, host)]


def ready_waits_for(view: ClusterView, host: HostView) -> bool:
    """True if Ready waits for this host's first snapshot. It does so for one attempt: a cluster also works without."""
    if host.facts is None or not _lacks_first(view, host) or not healthy(host) or view.hold is not None or host.maintenance:
        return False
    first, later = (action_key(ETCD_SNAPSHOTS, host.name, kind) for kind in (TAKE_FIRST, TAKE))
    if first in view.failures or later in view.failures or later in view.running_keys:
        return False
    entries = (host.facts.journal.get(step) for step in SNAPSHOT_JOBS)
    return all(entry is None or entry.state == "started" for entry in entries)


def timer_failed(host: HostView) -> bool:
    """True if the last attempt of the host's timer has failed, and no snapshot was taken since."""
    entry = host.facts.journal.get(TIMER_JOB) if host.facts is not None else None
    if host.facts is None or entry is None or entry.state != "failed":
        return False
    return not any(host.done(step) and host.facts.after(step, TIMER_JOB) for step in SNAPSHOT_JOBS)


def newest_version(view: ClusterView) -> str:
    """The newest Kubernetes version that has written to etcd. Only a control plane of this version or a newer one can read everything."""
    hosts = (h for h in view.joined_control_plane if h.facts is not None)
    return max([view.running_version, *map(view.version_of, hosts)], key=version_numbers)


def spared(view: ClusterView, host: HostView) -> tuple[int, ...]:
    """The newest snapshot from before each upgrade of the last days: the control plane can return to it."""
    assert host.facts is not None
    upgrades = ((h, h.facts.journal.get(UPGRADE_JOB)) for h in view.joined_control_plane if h.facts is not None)
    recent = any(entry and view.clock_of(h) - entry.time < WAY_BACK for h, entry in upgrades)
    if not (view.updates.outdated or view.updates.ahead or recent):
        return ()
    newest = {s.version: s.number for s in reversed(host.facts.snapshots) if s.version != newest_version(view)}
    return tuple(sorted(newest.values()))


def spared_until(view: ClusterView, host: HostView) -> int:
    """When these snapshots need not stay any more, by the host's clock; 0 while an update is not finished."""
    upgrade = host.facts.journal.get(UPGRADE_JOB) if host.facts is not None else None
    if upgrade is None or view.updates.outdated or view.updates.ahead:
        return 0
    return int(upgrade.time + WAY_BACK)


def _member_for(view: ClusterView, host: HostView) -> float:
    """Seconds since the host joined, by its own clock. If that clock was set back, the time of observation counts."""
    journal = host.facts.journal if host.facts is not None else {}
    joined = journal.get(JOIN_JOB) or journal.get(INIT_JOB)
    age = view.clock_of(host) - joined.time if joined is not None else 0.0
    return age if age >= 0 else view.observed_for


def open_request(view: ClusterView, host: HostView) -> str:
    """Digest of a request that this host has not served yet; empty: none."""
    request = view.annotations.get(SNAPSHOT_ANNOTATION, "")
    # The journal has only the last request. Two managers with different ones would take snapshots in turn for ever.
    goes_on = request == view.state.snapshot_request and view.hold is None
    if not request or (not goes_on and is_served(view.state, SNAPSHOT_ANNOTATION, request)):
        return ""
    return "" if host.done(REQUESTED_JOB, digest(request)) else digest(request)


def unsaved_keys(view: ClusterView) -> str:
    """Digest of the cluster's keys if they have changed since the last backup; else empty."""
    if view.spec.etcd.backup is None or view.hold is not None or not view.state.backed_up_keys:
        return ""
    keys = keys_digest(view.pki)
    return "" if keys == view.state.backed_up_keys else keys


def after_new_keys(view: ClusterView, host: HostView) -> str:
    """`unsaved_keys` if this host takes the snapshot for their backup. One is enough; the others keep older ones."""
    keys = unsaved_keys(view)
    hosts = [h for h in view.joined_control_plane if not h.leaving] if keys else []
    able = [h for h in hosts if healthy(h) and not h.maintenance]
    able.sort(key=lambda h: action_key(ETCD_SNAPSHOTS, h.name, TAKE) in view.failures)
    failed = action_key(ETCD_SNAPSHOTS, host.name, TAKE) in view.failures  # it stays due, or its failure is forgotten
    turn = bool(able) and (able[0].name == host.name or failed)
    return keys if turn and not any(h.done(KEYS_JOB, keys) for h in hosts) else ""


def before_update(view: ClusterView, host: HostView) -> str:
    """Digest of the update that a control-plane host waits for and has no new snapshot for yet; empty: none."""
    if not host.is_control_plane or host.name not in view.updates.outdated or host.facts is None or view.hold is not None:
        return ""
    update, entry = digest("before", view.updates.revision(host).digest), host.facts.journal.get(BEFORE_UPDATE_JOB)
    if not host.done(BEFORE_UPDATE_JOB, update) or entry is None or not host.facts.after(BEFORE_UPDATE_JOB, RETURN_JOB):
        return update
    return "" if view.clock_of(host) - entry.time < DAY else update  # an update may wait for days, for example for its window
