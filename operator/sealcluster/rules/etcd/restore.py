"""Tell how far a restore of etcd has come, from the state record and the hosts' journals."""

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.core.digest import digest
from sealcluster.core.facts import JournalEntry, Snapshot
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import RETURN_JOB
from sealcluster.core.view import ClusterView
from sealcluster.rules.names import running_job
from sealcluster.rules.removal.host_removal import acknowledged, out_of_reach

PREPARE_JOB = "etcd-restore-prepare"
STOP_JOB = "etcd-restore-stop"
RESTORE_JOB = "etcd-restore"
ADMIT_JOB = "etcd-restore-admit"
START_JOB = "etcd-restore-start"
RESUME_JOB = "etcd-restore-resume"

OWN_DATA = "data"
"""In a request, in the place of a revision: the data that the host's member of etcd has now."""

_NOTHING_REPLACED = (1, 66)
"""Exit codes with which RESTORE_JOB fails before it changes etcd's data."""


def parse_request(request: str) -> tuple[str, int]:
    """Return the host and the revision in ``<host>/<revision>``. A suffix after ``@`` only makes the request a new one.

    The revision is 0 for `OWN_DATA`, and -1 if it is no revision.
    """
    snapshot_name = request.partition("@")[0].strip()
    host, _, revision = snapshot_name.rpartition("/")
    if revision.partition("-")[0] == OWN_DATA:
        return host, 0
    is_number = revision.isascii() and revision.isdigit() and len(revision) < 20
    if not is_number or int(revision) == 0:
        return host, -1
    return host, int(revision)


def confirmed_data(host: HostView) -> str:
    """Return the request for a member's data that are not known to be the cluster's. It names their UID, and so fits no others."""
    return f"{host.name}/{OWN_DATA}-{uid_on(host)[:8] or 'unknown'}"


def uid_on(host: HostView) -> str:
    """Return the UID of kube-system in the host's member; empty if it cannot be read."""
    etcd = host.facts.etcd if host.facts is not None else None
    return etcd.data.uid if etcd is not None and etcd.data is not None else ""


def source_of(view: ClusterView, request: str) -> HostView | None:
    """Return the host that has the requested snapshot, or None if the cluster has no host of that name."""
    name, _ = parse_request(request)
    return view.hosts.get(name)


def snapshot_of(view: ClusterView, request: str) -> Snapshot | None:
    """Return the requested snapshot, if its host answers and has it. A member's own data count as one taken now."""
    host = source_of(view, request)
    if host is None or host.facts is None:
        return None
    _, revision = parse_request(request)
    wants_own_data = revision == 0
    if wants_own_data and host.was_control_plane:
        return Snapshot(number=0, time=view.clock_of(host), revision=0, size=0, version=view.version_of(host))
    return next((snapshot for snapshot in host.facts.snapshots if snapshot.revision == revision), None)


def restore_digest(view: ClusterView, request: str) -> str:
    """Return the identity of the restore in the hosts' journals."""
    return digest("restore", view.state.cluster_id, request)


def control_plane_on_record(view: ClusterView) -> list[HostView]:
    """Return the hosts that were claimed for the control plane and are still in the inventory."""
    return [host for host in view.hosts.values() if host.entry is not None and host.was_control_plane]


def members(view: ClusterView) -> list[HostView]:
    """Return the control-plane hosts that may run etcd.

    An unreachable host counts until a person has removed it from the spec and acknowledged it as lost.
    """
    found = []
    for host in control_plane_on_record(view):
        if host.facts is None or out_of_reach(host):
            is_given_up = host.leaving and acknowledged(view, host)
            if not is_given_up:
                found.append(host)
        elif view.joined(host):
            found.append(host)
    return found


def entry_of(view: ClusterView, host: HostView, step: str) -> JournalEntry | None:
    """Return the host's journal entry for this step of the latest restore, if it has one."""
    entry = host.last_run(step)
    if entry is None or entry.digest != restore_digest(view, view.state.restore.request):
        return None
    return entry


def has_done(view: ClusterView, host: HostView, step: str) -> bool:
    """Return whether the host has done this step of the latest restore."""
    return host.done(step, restore_digest(view, view.state.restore.request))


def can_abort(view: ClusterView) -> bool:
    """Return whether a restore runs and every host certainly still has the data and the static pods from before it."""
    record = view.state.restore
    if not record.running or not record.reversible:
        return False
    if any(action.job in (RETURN_JOB, RESTORE_JOB) for action in view.running.values()):
        return False
    if not record.replacing:
        return True
    if record.version:
        return False  # the static pods of the earlier version may be in place
    source = source_of(view, record.request)
    if source is None or source.facts is None or running_job(source, RESTORE_JOB):
        return False
    entry = entry_of(view, source, RESTORE_JOB)
    if entry is None:
        return True
    return entry.state == "failed" and entry.rc in _NOTHING_REPLACED


def is_withdrawn(view: ClusterView) -> bool:
    """Return whether a person has removed the request. An older value that Git has put back withdraws nothing."""
    value = view.annotations.get(RESTORE_ANNOTATION)
    if value is None:
        return view.by_operator  # those of the command line last for one command only
    return not value


def must_resume(view: ClusterView, host: HostView) -> bool:
    """Return whether an aborted restore has prepared or stopped something on this host that is not undone yet."""
    if not view.state.restore.aborted:
        return False
    if host.facts is None or host.entry is None or out_of_reach(host):
        return False
    if host.entry.has_begun_to_leave and entry_of(view, host, STOP_JOB) is None:
        return False  # an earlier restore may have stopped it for good
    for step in (PREPARE_JOB, STOP_JOB):
        if step not in host.facts.journal:
            continue
        is_undone = host.done(RESUME_JOB) and host.facts.after(RESUME_JOB, step)
        if not is_undone:
            return True
    return False


def left_stopped(host: HostView) -> bool:
    """Return whether a restore has stopped this host's control plane, and nothing has started it since."""
    facts = host.facts
    if facts is None or STOP_JOB not in facts.journal:
        return False
    starting_steps = (RESTORE_JOB, START_JOB, RESUME_JOB)
    return not any(facts.done(step) and facts.after(step, STOP_JOB) for step in starting_steps)


def before_restore(host: HostView, step: str) -> bool:
    """Return whether this step was done before etcd was restored, so that its effect on the cluster may be lost."""
    if host.facts is None:
        return False
    ran_afterwards = host.facts.after(step, STOP_JOB) and host.facts.after(step, RETURN_JOB)
    return not ran_afterwards
