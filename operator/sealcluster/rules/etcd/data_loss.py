"""Tell people that etcd has lost its data, and how to get them back."""

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy, joined, worded
from sealcluster.core.etcd.data_identity import DataLoss
from sealcluster.core.etcd.quorum import etcd_state
from sealcluster.core.host_view import HostView, describe_missing
from sealcluster.core.plan import Problem
from sealcluster.core.view import ClusterView
from sealcluster.rules.commands import repair_command
from sealcluster.rules.etcd.damage import damage_of
from sealcluster.rules.etcd.data_identity import recorded_data
from sealcluster.rules.etcd.newest_backup import utc
from sealcluster.rules.etcd.rebuild import use_backup
from sealcluster.rules.etcd.restore import OWN_DATA, snapshot_of, uid_on
from sealcluster.rules.etcd.restore_checks import has_running_survivor, newest_snapshot, offer_other_data, offer_restore, remedy_for_damage
from sealcluster.rules.hosts.missing_data import remedy_for_missing_data
from sealcluster.rules.names import ETCD_RESTORE
from sealcluster.rules.repair.treatment import may_interrupt


def data_loss_problems(view: ClusterView) -> tuple[Problem, ...]:
    """Return a problem for each host whose member runs without the cluster's data. A deletion does not need them."""
    if view.deleting:
        return ()
    return tuple(_problem(view, host, host.lost_data) for host in view.without_data if host.lost_data is not None)


def _problem(view: ClusterView, host: HostView, loss: DataLoss) -> Problem:
    """Return the problem of one such host. Its remedy begins with the way that loses nothing."""
    text = f"etcd has lost its data on {host.name}: {loss.value}"
    if host.missing_data:
        text += f"; {describe_missing(host)}"
        return Problem(Reason.ETCD_CORRUPT, text, host.name, ETCD_RESTORE, remedy_for_missing_data(view, host), cluster=True)
    mount = f"if etcd's disk is not mounted on {host.name}, mount it and reboot the host, which loses nothing"
    remedy = worded("{}; if the data are gone for good, {}", mount, _remedy_without_disk(view, host), otherwise=mount)
    return Problem(Reason.ETCD_CORRUPT, text, host.name, ETCD_RESTORE, remedy, terminal=not _may_be_replaced(view, host), cluster=True)


def _may_be_replaced(view: ClusterView, host: HostView) -> bool:
    """Return True if the member's replacement is allowed. Its phase then tells if a person is needed after all."""
    others_serve = view.cluster.reachable and etcd_state(view).redundant
    return others_serve and may_interrupt(view, host) and not host.set_aside


def _remedy_without_disk(view: ClusterView, host: HostView) -> str | Remedy:
    """Return the remedy that goes on with the data of other members, or else the choice among what is left."""
    etcd = etcd_state(view)
    others_are_healthy = etcd.redundant and etcd.healthy_voters == len(etcd.voters) - 1
    if others_are_healthy and damage_of(view, host) and not view.adopted:
        return f"replace the member with a copy of the others: {repair_command(view, host.name)}"
    if view.cluster.reachable and len(view.without_data) >= etcd.quorum > 1:
        return _choice(view, host)  # the others answer only together with these members, and may have got their data
    if view.cluster.reachable:  # the others have every write, so a restore would only stop them
        return "remove the host from spec.hosts and add it again"
    return remedy_for_damage(view) if has_running_survivor(view) else _choice(view, host)


def _choice(view: ClusterView, host: HostView) -> str | Remedy:
    """Return the ways on with the running data, the newest snapshot and the newest backup. Each discards something else."""
    ways: list[str | Remedy] = [_keep_running_data(view, host)]
    source = newest_snapshot(view) or ""
    snapshot = snapshot_of(view, source)
    if snapshot is not None:
        ways.append(offer_restore(view, f"restore the newest snapshot, which discards all writes since {utc(snapshot.time)}", source))
    if backup := use_backup(view, snapshot):
        ways.append(backup)
    return worded("choose: {}", joined(*(worded("({}) {}", str(number), way) for number, way in enumerate(ways, 1))))


def _keep_running_data(view: ClusterView, host: HostView) -> Remedy:
    """Return the way that makes the member's present data the cluster's. They have no date, but the host's snapshots do."""
    uid = uid_on(host)
    are_ours = bool(uid) and uid == recorded_data(view.state).uid
    if not are_ours:
        return offer_other_data(view, host)
    age = "of an unknown time"
    if host.facts is not None and host.facts.snapshots:
        taken = utc(host.facts.snapshots[0].time)
        is_behind = host.lost_data is DataLoss.BEHIND_SNAPSHOT
        age = f"from before {taken} unless the right disk is back" if is_behind else f"from {taken} or later"
    return offer_restore(view, f"keep the running data, {age}, which discards the writes that they lack", f"{host.name}/{OWN_DATA}")
