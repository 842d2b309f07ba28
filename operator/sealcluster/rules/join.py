"""When a host may join, and whether it must be reset first."""

from __future__ import annotations

from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import JOIN_JOB, RESET_JOB
from sealcluster.core.plan import Stops
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.certificates import closed_to_joins, hosts_with_old_authorities
from sealcluster.rules.disruption import reason_not_to_disrupt, third_member
from sealcluster.rules.names import running_job
from sealcluster.rules.removal_guards import outdated_until_replaced


def must_reset(host: HostView) -> bool:
    """True after a failed or interrupted attempt. A join that still runs is waited for instead."""
    facts = host.facts
    assert facts is not None
    entry, job = facts.journal.get(JOIN_JOB), facts.jobs.get(JOIN_JOB)
    if job is not None and job.state == "running":
        return False
    clean = facts.done(RESET_JOB) and facts.after(RESET_JOB, JOIN_JOB)
    return entry is not None and entry.state in ("started", "failed") and not clean


def _joins_first(view: ClusterView, host: HostView) -> bool:
    """True for the third member of etcd that an upgrade waits for, once kubeadm would give it the spec's version."""
    if not host.is_control_plane or third_member(view) is None or view.cluster.kubeadm_version != view.version:
        return False
    return not reason_not_to_disrupt(view, host, Stops.MEMBER)


def waiting_for_cluster(view: ClusterView, host: HostView) -> str:
    """What the cluster must finish or notice before this host can join; empty: nothing."""
    if view.updates.outdated_control_plane and not _joins_first(view, host):
        return waits.update(view.updates.outdated_control_plane)
    replaced = next((h.name for h in outdated_until_replaced(view) if not view.failing(h)), "")
    if replaced:
        return waits.update(replaced)
    if closed_to_joins(view):
        return waits.for_step("the former certificate authorities to end", "replace-authorities")
    changing = hosts_with_old_authorities(view)
    if changing:
        return waits.new_authorities(changing[0].name)
    former = view.cluster.nodes.get(host.name)  # of a lost host, or of a failed join. kubeadm refuses the name while it is Ready
    return waits.for_time("its former Node to become NotReady") if former is not None and former.ready else ""


def may_be_joining(view: ClusterView, host: HostView) -> bool:
    """True while a join runs on the host, or may run there out of our sight."""
    if view.joined(host) or host.entry is None:
        return False
    ours = any(action.host == host.name and action.job == JOIN_JOB for action in view.running.values())
    return ours or host.facts is None or bool(running_job(host, JOIN_JOB))
