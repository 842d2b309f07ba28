"""Compare the quota that the spec gives etcd with the databases of its members."""

import re
from collections.abc import Iterator

from sealcluster.api.conditions import Reason
from sealcluster.core.etcd.quorum import etcd_state
from sealcluster.core.facts import DEFAULT_QUOTA, FULL, EtcdDatabase
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import ETCD_QUOTA_JOB, SETTINGS_JOB, UPGRADE_JOB
from sealcluster.core.paths import ETCD_MANIFEST
from sealcluster.core.plan import Problem
from sealcluster.core.view import ClusterView
from sealcluster.rules.etcd.health import MIB, answers, in_quorum
from sealcluster.rules.names import never_ended, running_job
from sealcluster.rules.repair.drift_repair import edited_manifests


def wanted_quota(view: ClusterView) -> int | None:
    """Return the spec's quota in bytes. None if it is switched off, or if it is no plain number: etcd itself then judges it."""
    text = view.spec.kubeadm.etcd_tuning.get("quota-backend-bytes", "0")
    if not re.fullmatch(r"0|[1-9][0-9]{0,17}", text):
        return None
    return int(text) or DEFAULT_QUOTA


def quota_of_new_member(view: ClusterView) -> int:
    """Return the quota that a joining member needs in place of the spec's; 0 if that is enough, and -1 for none.

    People raise it by hand in the manifests. A member with less gets the same database, and its alarm stops the writes of all.
    """
    wanted = wanted_quota(view)
    quotas = [etcd.database.quota for etcd in answers(view).values()]
    if wanted is None or not quotas:
        return 0
    if not all(quotas):
        return -1
    return max(quotas) if max(quotas) > wanted else 0


def quota_with_room(view: ClusterView, host: HostView, database: EtcdDatabase) -> int | None:
    """Return the spec's quota if this full member would have room with it, and may restart for it; otherwise None."""
    quota = wanted_quota(view)
    if quota is None or database.size >= FULL * quota:
        return None
    if not _all_members_answer(view):
        return None
    if host.foreign or host.name not in view.updates.unconfigured or ETCD_MANIFEST in edited_manifests(view, host):
        return None
    return quota


def _all_members_answer(view: ClusterView) -> bool:
    """Return True if every voter reaches the quorum. To the gate, all members of a full etcd look as if they were down."""
    return len(in_quorum(view)) >= len(etcd_state(view).voters)


def raise_unfinished(host: HostView) -> bool:
    """Return True if the job that raises the quota never ended, and kubeadm has not run since.

    That job copies etcd's manifest at its end. Until then, the manifest looks as if somebody had edited it.
    """
    if host.facts is None or not never_ended(host, ETCD_QUOTA_JOB):
        return False
    return host.facts.after(ETCD_QUOTA_JOB, SETTINGS_JOB) and host.facts.after(ETCD_QUOTA_JOB, UPGRADE_JOB)


def interrupted_raises(view: ClusterView) -> dict[str, int]:
    """Return the members that run with the manifest of an interrupted job, with the quota that it has given them.

    The job is repeated, which restarts nothing. Otherwise the next change of settings would first return to the former quota.
    """
    quotas = {}
    for name, etcd in in_quorum(view).items():
        host = view.hosts[name]
        is_interrupted = raise_unfinished(host) and not running_job(host, ETCD_QUOTA_JOB)
        if is_interrupted and etcd.database.quota and ETCD_MANIFEST in edited_manifests(view, host):
            quotas[name] = etcd.database.quota
    return quotas if quotas and _all_members_answer(view) else {}


def quota_too_low(view: ClusterView, phase: str) -> Iterator[Problem]:
    """Yield a problem if new settings would lower the quota so far that a member is full. It would start, and then stop all writes."""
    quota = wanted_quota(view)
    if quota is None:
        return
    for name, etcd in answers(view).items():
        database = etcd.database
        is_lowered = name in view.updates.unconfigured and (quota < database.quota or not database.quota)
        if is_lowered and database.size >= FULL * quota:
            text = f"the database of etcd on {name} would take {FULL:.0%} or more of a quota of {quota} bytes ({quota // MIB} MiB)"
            remedy = "set a higher quota-backend-bytes in spec.kubeadm.cluster.etcd.local.extraArgs"
            yield Problem(Reason.INVALID_SPEC, text, phase=phase, remedy=remedy, cluster=True)
            return
