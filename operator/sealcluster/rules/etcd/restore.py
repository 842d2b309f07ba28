"""How far a restore of etcd has come, by the state record and the hosts' journals."""

from __future__ import annotations

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.core.digest import digest
from sealcluster.core.facts import JournalEntry, Snapshot
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import RETURN_JOB
from sealcluster.core.view import ClusterView
from sealcluster.rules.host_removal import acknowledged, out_of_reach
from sealcluster.rules.names import running_job

ETCD_RESTORE = "etcd-restore"
"""Name of the phase."""

PREPARE_JOB = "etcd-restore-prepare"
STOP_JOB = "etcd-restore-stop"
RESTORE_JOB = "etcd-restore"
START_JOB = "etcd-restore-start"
RESUME_JOB = "etcd-restore-resume"

OWN_DATA = "data"
"""In a request, in the place of a revision: the data that the host's member of etcd has now."""

_NOTHING_REPLACED = (1, 66)
"""Exit codes with which RESTORE_JOB fails before it changes etcd's data."""


def parse_request(request: str) -> tuple[str, int]:
    """Host and revision in ``<host>/<revision>``. Anything after an ``@`` only makes the request a new one.

    The revision is 0 for `OWN_DATA`, and -1 if it is no revision.
    """
    host, _, revision = request.partition("@")[0].strip().rpartition("/")
    if revision == OWN_DATA:
        return host, 0
    is_number = revision.isascii() and revision.isdigit() and len(revision) < 20
    return host, (int(revision) if is_number else 0) or -1


def source_of(view: ClusterView, request: str) -> HostView | None:
    """The host that has the snapshot."""
    return view.hosts.get(parse_request(request)[0])


def snapshot_of(view: ClusterView, request: str) -> Snapshot | None:
    """The snapshot, if its host answers and has it. A member's own data count as one that is taken now."""
    host = source_of(view, request)
    if host is not None and host.facts is not None and host.was_control_plane and parse_request(request)[1] == 0:
        return Snapshot(number=0, time=view.clock_of(host), revision=0, size=0, version=view.version_of(host))
    snapshots = host.facts.snapshots if host is not None and host.facts is not None else ()
    return next((s for s in snapshots if s.revision == parse_request(request)[1]), None)


def restore_digest(view: ClusterView, request: str) -> str:
    """Identity of the restore in the hosts' journals."""
    return digest("restore", view.state.cluster_id, request)


def control_plane_on_record(view: ClusterView) -> list[HostView]:
    """Hosts that were claimed for the control plane and are not released yet."""
    return [h for h in view.hosts.values() if h.entry is not None and h.was_control_plane]


def members(view: ClusterView) -> list[HostView]:
    """Control-plane hosts that may run etcd. Left out are only those that a person has removed and declared lost."""
    found = []
    for host in control_plane_on_record(view):
        if host.facts is None or out_of_reach(host):
            if not (host.leaving and acknowledged(view, host)):
                found.append(host)
        elif view.joined(host):
            found.append(host)
    return found


def entry_of(view: ClusterView, host: HostView, step: str) -> JournalEntry | None:
    """The host's journal entry of this step of the latest restore."""
    entry = host.facts.journal.get(step) if host.facts is not None else None
    return entry if entry is not None and entry.digest == restore_digest(view, view.state.restore.request) else None


def has_done(view: ClusterView, host: HostView, step: str) -> bool:
    """True if the host has done this step of the latest restore."""
    return host.done(step, restore_digest(view, view.state.restore.request))


def can_abort(view: ClusterView) -> bool:
    """True while a restore runs and every host certainly has the data and the static pods from before it."""
    record = view.state.restore
    if not (record.running and record.reversible):
        return False
    if any(action.job in (RETURN_JOB, RESTORE_JOB) for action in view.running.values()):
        return False
    if not record.replacing:
        return True
    source = source_of(view, record.request)
    if record.version or source is None or source.facts is None or running_job(source, RESTORE_JOB):
        return False
    entry = entry_of(view, source, RESTORE_JOB)
    return entry is None or (entry.state == "failed" and entry.rc in _NOTHING_REPLACED)


def taken_back(view: ClusterView) -> bool:
    """True if a person has removed the request. An older value that Git has put back takes nothing back."""
    value = view.annotations.get(RESTORE_ANNOTATION)
    return view.keeps_annotations if value is None else not value


def must_resume(view: ClusterView, host: HostView) -> bool:
    """True if an aborted restore has prepared or stopped something on this host."""
    if not view.state.restore.aborted or host.facts is None or host.entry is None or out_of_reach(host):
        return False
    if host.entry.leaving and entry_of(view, host, STOP_JOB) is None:
        return False  # an earlier restore may have stopped it for good
    steps = [step for step in (PREPARE_JOB, STOP_JOB) if step in host.facts.journal]
    return not all(host.done(RESUME_JOB) and host.facts.after(RESUME_JOB, step) for step in steps)


def left_stopped(host: HostView) -> bool:
    """True if a restore has stopped this host's control plane, and nothing has started it since."""
    facts = host.facts
    if facts is None or STOP_JOB not in facts.journal:
        return False
    return not any(facts.done(step) and facts.after(step, STOP_JOB) for step in (RESTORE_JOB, START_JOB, RESUME_JOB))


def before_restore(host: HostView, step: str) -> bool:
    """True if this step was done before etcd was restored, so that its effect on the cluster may be lost."""
    return host.facts is not None and not (host.facts.after(step, STOP_JOB) and host.facts.after(step, RETURN_JOB))
