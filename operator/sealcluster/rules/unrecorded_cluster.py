"""Recognise a state record from before the end of `kubeadm init`, when the hosts run the cluster already. Pure.

Creating the cluster again from such a record would give the hosts other CAs, and run the scripts of the images a second time.
"""

from sealcluster.api.conditions import Reason
from sealcluster.core.activities import has_existed
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.plan import Hold, Problem
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.host_removal import ours
from sealcluster.rules.init_control_plane import init_digest

PHASE = "init-control-plane"


def hold_for_unrecorded_cluster(view: ClusterView) -> Hold | None:
    """Return the hold that keeps a record from before the creation from being applied, or None if no host shows a cluster."""
    problem = unrecorded_cluster_problem(view)
    return None if problem is None else Hold(waits.for_person("the newest records"), problem)


def unrecorded_cluster_problem(view: ClusterView) -> Problem | None:
    """Return a problem if a host is part of the cluster, although the record says that there has never been one."""
    if has_existed(view.state):
        return None
    host = next((host for host in view.hosts.values() if ours(view, host) and _is_ahead_of_record(view, host)), None)
    if host is None:
        return None
    message = (
        f"{host.name} is already part of this cluster, but the state record {view.name}-state does not say so: "
        "the record is older than the cluster"
    )
    restart = " and restart the operator" if view.by_operator else ""
    remedy = (
        f"restore the newest backup of the state record and the CAs{restart}, or get them from a control-plane host: "
        "sealcluster recover --from-host ADDRESS; until then nothing is changed on any host"
    )
    return Problem(Reason.STATE_UNREADABLE, message, host.name, PHASE, remedy, cluster=True)


def _is_ahead_of_record(view: ClusterView, host: HostView) -> bool:
    """Return whether the host has joined, has seen later records, or has run a `kubeadm init` that the record does not know."""
    assert host.facts is not None
    if host.done(JOIN_JOB):
        return True
    generation = host.facts.generation
    has_seen_later_records = generation is not None and not view.state.knows(generation)
    # A record that knows the attempt has the CAs. Once it has recorded the success, a person can take the cluster over with it.
    if has_seen_later_records and not view.state.init.attempt:
        return True
    entry = host.last_run(INIT_JOB)
    if entry is None or entry.state not in ("started", "done"):
        return False
    recorded = {init_digest(view.state.cluster_id, attempt) for attempt in range(view.state.init.attempt + 1)}
    return entry.digest not in recorded
