"""Decide when a control-plane host needs a snapshot of etcd, and which of its snapshots must stay."""

from sealcluster.api import SNAPSHOT_ANNOTATION, duration
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB, RETURN_JOB, UPGRADE_JOB
from sealcluster.core.observed_cluster import MAX_SKEW
from sealcluster.core.plan import ActionType, Stops, action_key
from sealcluster.core.requests import is_served
from sealcluster.core.rotation.authorities import rotating
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import RECORDS, UPKEEP
from sealcluster.core.unknown import UNKNOWN, Answer
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.backup_copies import keys_awaiting_copy
from sealcluster.rules.names import ETCD_SNAPSHOTS, NEW_MEMBER_JOB
from sealcluster.rules.records.generations import keys_digest

IN_SERVICE = UPKEEP.also_during(Activity.MISSING_DATA)
"""The hosts whose snapshots count. A healthy member has the cluster's data, whatever else its host lacks."""
SNAPSHOTS = UPKEEP.also_during(Activity.DATA_LOSS, Activity.MAINTENANCE, Activity.REMOVAL, Activity.MISSING_DATA).without(*RECORDS)
"""A snapshot is most useful when something else is wrong."""
TAKE = ActionType("take", "take a snapshot of etcd", Stops.NOTHING, permit=SNAPSHOTS)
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
STARTUP_DELAY = 240.0
"""Seconds after an operator has started in which it takes no scheduled snapshot. A short command never takes one."""
FIRST_SNAPSHOT_WITHIN = 3600.0
"""Seconds after its join at which a host takes its first snapshot at the latest, unless the interval is shorter."""
DAY = 86400.0
ROLLBACK_PERIOD = 7 * DAY
"""Seconds after the end of an upgrade for which the snapshots from before it stay."""


def has_healthy_member(host: HostView) -> bool:
    """Return whether the etcd member on this host answers, is healthy and has the cluster's data."""
    if host.lost_data is not None:
        return False
    return host.facts is not None and host.facts.etcd is not None and host.facts.etcd.healthy


def has_failed_snapshot(view: ClusterView, host: HostView) -> bool:
    """Return whether the last attempt of the action `TAKE` on this host has failed."""
    return action_key(ETCD_SNAPSHOTS, host.name, TAKE) in view.failures


def has_former_snapshots(host: HostView) -> bool:
    """Return whether the host has taken no snapshot since its damaged member was replaced."""
    if host.facts is None or not host.done(NEW_MEMBER_JOB):
        return False
    return not any(host.done(step) and host.facts.after(step, NEW_MEMBER_JOB) for step in SNAPSHOT_JOBS)


def reason_for_snapshot(view: ClusterView, host: HostView) -> str | None:
    """Return why this host needs a snapshot now, or None if it needs none."""
    if host.facts is None:
        return None
    if any(job.state == "running" for step, job in host.facts.jobs.items() if step in SNAPSHOT_JOBS):
        return "it is being taken"
    if open_request(view, host):
        return "it was requested"
    if update_awaiting_snapshot(view, host):
        return "the host is about to be updated"
    if keys_awaiting_snapshot(view, host):
        return "a backup must follow the change of the keys"
    if _lacks_first_snapshot(view, host):
        return "there is none"
    return _reason_by_schedule(view, host)


def _reason_by_schedule(view: ClusterView, host: HostView) -> str | None:
    """Return why `spec.etcd.snapshots.interval` asks for a snapshot of this host now, or None if it does not."""
    assert host.facts is not None
    interval = duration(view.spec.etcd.snapshots.interval).total_seconds()
    if view.observed_for < min(interval, STARTUP_DELAY):
        return None
    if has_former_snapshots(host):
        return "its member was replaced"
    if not host.facts.snapshots:
        is_due = _seconds_since_join(view, host) >= min(interval, FIRST_SNAPSHOT_WITHIN)
        return "there is none" if is_due else None
    age = view.clock_of(host) - host.facts.snapshots[0].time
    is_recent = -MAX_SKEW <= age < interval  # a time in the future comes from a clock that was wrong
    return None if is_recent else "the newest one is old"


def _lacks_first_snapshot(view: ClusterView, host: HostView) -> bool:
    """Return whether the host has no snapshot although the cluster is healthy and its applications are installed."""
    if view.adopted and not view.state.safeguards:
        return False
    if host.facts is None or host.facts.snapshots:
        return False
    if not view.healthy:
        return False
    results = (view.state.guests.get(image.name) for image in view.applications)
    return all(result is not None and result.rc == 0 for result in results)


def is_before_first_snapshot(view: ClusterView) -> bool:
    """Return whether all joined control-plane hosts answer and none has a snapshot, as until a creation ends."""
    return all(host.facts is not None and not host.facts.snapshots for host in view.joined_control_plane)


def without_snapshot(view: ClusterView) -> list[str]:
    """Return the names of the hosts that should have their first snapshot by now, and have none."""
    return [host.name for host in view.joined_control_plane if not host.leaving and _lacks_first_snapshot(view, host)]


def ready_waits_for(view: ClusterView, host: HostView) -> bool:
    """Return whether the condition Ready waits for this host's first snapshot.

    It waits for one attempt only, because a cluster also works without a snapshot.
    """
    if host.facts is None or not _lacks_first_snapshot(view, host):
        return False
    can_take_one = has_healthy_member(host) and view.hold is None and IN_SERVICE.allows(host)
    if not can_take_one:
        return False
    if action_key(ETCD_SNAPSHOTS, host.name, TAKE_FIRST) in view.failures or has_failed_snapshot(view, host):
        return False
    if action_key(ETCD_SNAPSHOTS, host.name, TAKE) in view.running_keys:
        return False
    attempts = (host.facts.journal.get(step) for step in SNAPSHOT_JOBS)
    return all(attempt is None or attempt.state == "started" for attempt in attempts)


def timer_failed(host: HostView) -> bool:
    """Return whether the last attempt of the host's timer has failed, and no snapshot was taken since."""
    if host.facts is None:
        return False
    attempt = host.facts.journal.get(TIMER_JOB)
    if attempt is None or attempt.state != "failed":
        return False
    return not any(host.done(step) and host.facts.after(step, TIMER_JOB) for step in SNAPSHOT_JOBS)


def newest_version(view: ClusterView) -> str:
    """Return the newest Kubernetes version that has written to etcd.

    Only a control plane of this version or a newer one can read everything.
    """
    return max([view.running_version, *map(view.version_of, view.joined_control_plane)], key=version_numbers)


def spared_snapshots(view: ClusterView, host: HostView) -> tuple[int, ...]:
    """Return the numbers of the host's snapshots that must stay, so that the control plane can return to them.

    During an update, and for ROLLBACK_PERIOD after an upgrade, these are the newest one of each other version.
    """
    assert host.facts is not None
    if may_roll_back(view) is Answer.NO:
        return ()
    newest_by_version: dict[str, int] = {}
    for snapshot in host.facts.snapshots:  # the newest comes first
        if snapshot.version != newest_version(view):
            newest_by_version.setdefault(snapshot.version, snapshot.number)
    return tuple(sorted(newest_by_version.values()))


def may_roll_back(view: ClusterView) -> Answer:
    """Tell whether an update is unfinished, or a control-plane host was upgraded within ROLLBACK_PERIOD."""
    upgrades = ((host, host.facts.journal.get(UPGRADE_JOB)) for host in view.joined_control_plane if host.facts is not None)
    is_recent = any(upgrade is not None and view.clock_of(host) - upgrade.time < ROLLBACK_PERIOD for host, upgrade in upgrades)
    if is_recent or view.updates.outdated or view.updates.ahead:
        return Answer.YES
    lacks_images = bool(view.spec.images) and not view.images
    return UNKNOWN if lacks_images or any(host.facts is None for host in view.hosts.values() if host.entry) else Answer.NO


def spared_until(view: ClusterView, host: HostView) -> int:
    """Return the time on the host's clock until which its spared snapshots stay; 0 while an update is unfinished."""
    upgrade = host.last_run(UPGRADE_JOB)
    if upgrade is None or view.updates.outdated or view.updates.ahead:
        return 0
    return int(upgrade.time + ROLLBACK_PERIOD)


def _seconds_since_join(view: ClusterView, host: HostView) -> float:
    """Return the seconds since the host joined, by its own clock."""
    join = host.last_run(JOIN_JOB) or host.last_run(INIT_JOB)
    if join is None:
        return 0.0
    age = view.clock_of(host) - join.time
    if age < 0:  # the clock was set back
        return view.observed_for
    return age


def open_request(view: ClusterView, host: HostView) -> str | None:
    """Return the digest of the request for a snapshot that this host has not served yet, if there is one."""
    request = view.annotations.get(SNAPSHOT_ANNOTATION, "")
    if not request:
        return None
    # The journal has only the last request. Two managers with different ones would take snapshots in turn for ever.
    is_current = request == view.state.snapshot_request and view.hold is None
    if not is_current and is_served(view.state, SNAPSHOT_ANNOTATION, request):
        return None
    request_digest = digest(request)
    return None if host.done(REQUESTED_JOB, request_digest) else request_digest


def keys_awaiting_backup(view: ClusterView) -> str | None:
    """Return the digest of the cluster's keys if they have changed since the last backup."""
    if view.spec.etcd.backup is None or view.hold is not None or not view.state.backed_up_keys:
        return None
    if view.pki is None:
        return None
    keys = keys_digest(view.pki)
    return None if keys == view.state.backed_up_keys else keys


def _keys_of_ending_rotation(view: ClusterView) -> str | None:
    """Return the digest of the keys if all were just replaced. A cluster without an S3 store then takes a snapshot too."""
    if view.pki is None or view.hold is not None or rotating(view.pki):
        return None
    is_ending = view.state.rotation.unfinished and not view.state.rotation.running
    return keys_digest(view.pki) if is_ending else None


def keys_awaiting_snapshot(view: ClusterView, host: HostView) -> str | None:
    """Return the digest of the changed keys if it is this host's turn to take the snapshot for their backup.

    One snapshot is enough, and the other hosts keep their older ones.
    """
    keys = keys_awaiting_backup(view) or keys_awaiting_copy(view) or _keys_of_ending_rotation(view)
    if keys is None:
        return None
    staying = [other for other in view.joined_control_plane if not other.leaving]
    candidates = [other for other in staying if has_healthy_member(other) and IN_SERVICE.allows(other)]
    if not candidates:
        return None
    chosen = min(candidates, key=lambda other: has_failed_snapshot(view, other))
    # A host whose attempt has failed stays due. Otherwise its failure would be forgotten.
    if chosen.name != host.name and not has_failed_snapshot(view, host):
        return None
    is_taken = any(other.done(KEYS_JOB, keys) for other in staying)
    return None if is_taken else keys


def update_awaiting_snapshot(view: ClusterView, host: HostView) -> str | None:
    """Return the digest of a control-plane host's pending update if the host must take a snapshot before it."""
    if not host.is_control_plane or host.name not in view.updates.outdated:
        return None
    if host.facts is None or view.hold is not None:
        return None
    update = digest("before", view.updates.revision(host).digest)
    has_snapshot = host.done(BEFORE_UPDATE_JOB, update) and host.facts.after(BEFORE_UPDATE_JOB, RETURN_JOB)
    if not has_snapshot:
        return update
    # An update may wait for days, for example for its window.
    return None if view.seconds_since(host, BEFORE_UPDATE_JOB) < DAY else update
