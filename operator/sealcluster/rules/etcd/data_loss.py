"""Tell people that etcd has lost its data, and how to get them back."""

from sealcluster.api import RESTORE_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.data_identity import DataLoss
from sealcluster.core.data_markers import describe_missing
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Problem
from sealcluster.core.quorum import etcd_state
from sealcluster.core.requests import unused_value
from sealcluster.core.view import ClusterView
from sealcluster.rules.commands import Offer, offer, repair_command, restore_command
from sealcluster.rules.etcd.damage import damage_of
from sealcluster.rules.etcd.data_identity import recorded_data
from sealcluster.rules.etcd.restore import OWN_DATA, members
from sealcluster.rules.etcd.restore_checks import remedy_for_damage
from sealcluster.rules.missing_data import remedy_for_missing_data
from sealcluster.rules.names import ETCD_RESTORE
from sealcluster.rules.treatment import may_interrupt


def data_loss_problems(view: ClusterView) -> tuple[Problem, ...]:
    """Return a problem for each host whose member runs without the cluster's data. A deletion does not need them."""
    if view.deleting:
        return ()
    return tuple(_problem(view, host, host.lost_data) for host in view.without_data if host.lost_data is not None)


def _problem(view: ClusterView, host: HostView, loss: DataLoss) -> Problem:
    """Return the problem of one such host. Its remedy begins with the way that loses nothing."""
    text = f"etcd has lost its data on {host.name}: {loss.value}"
    if host.missing_data:
        remedy = remedy_for_missing_data(view, host)
        return Problem(Reason.ETCD_CORRUPT, f"{text}; {describe_missing(host)}", host.name, ETCD_RESTORE, remedy, cluster=True)
    mount = f"if etcd's disk is not mounted on {host.name}, mount it and reboot the host, which loses nothing"
    otherwise = "if the data are gone for good,"
    second = _remedy_without_disk(view, host, loss)
    if loss is DataLoss.BEHIND_SNAPSHOT and _may_have_its_disk_again(view, host):
        otherwise += " restore one of `sealcluster snapshots`; if the right disk is back already,"
        second = _offer_own_data(view, host, "confirm its data")
    remedy = f"{mount}; {otherwise} {second}"
    if isinstance(second, Offer):
        remedy = offer(remedy, second.annotations, mount)
    return Problem(Reason.ETCD_CORRUPT, text, host.name, ETCD_RESTORE, remedy, terminal=not _may_be_replaced(view, host), cluster=True)


def _may_be_replaced(view: ClusterView, host: HostView) -> bool:
    """Return True if the member's replacement is allowed. Its phase then tells if a person is needed after all."""
    others_serve = view.cluster.reachable and etcd_state(view).redundant
    return others_serve and may_interrupt(view, host) and not host.set_aside


def _remedy_without_disk(view: ClusterView, host: HostView, loss: DataLoss) -> str:
    """Return the remedy that goes on with the newest data that are left."""
    etcd = etcd_state(view)
    others_are_healthy = etcd.redundant and etcd.healthy_voters == len(etcd.voters) - 1
    if others_are_healthy and damage_of(view, host) and not view.adopted:
        return f"replace the member with a copy of the others: {repair_command(view, host.name)}"
    if view.cluster.reachable:  # the others have every write, so a restore would only stop them
        return "remove the host from spec.hosts and add it again"
    if loss is DataLoss.OLDER_DATA and _has_newest_data_left(view, host):
        return _offer_own_data(view, host, "go on with the older ones")
    return remedy_for_damage(view)


def _offer_own_data(view: ClusterView, host: HostView, text: str) -> Offer:
    """Return the remedy that makes the member's present data the cluster's."""
    request = unused_value(view.state, RESTORE_ANNOTATION, f"{host.name}/{OWN_DATA}")
    return offer(f"{text}: {restore_command(view, request)}", {RESTORE_ANNOTATION: request}, "")


def _may_have_its_disk_again(view: ClusterView, host: HostView) -> bool:
    """Return True if only a person can tell whether old data have caught up, or the right ones are back."""
    record = recorded_data(view.state)
    setback = record.setbacks.get(host.name)
    if setback is None or view.cluster.reachable:
        return False
    return setback.caught_up and setback.uid == record.uid


def _has_newest_data_left(view: ClusterView, host: HostView) -> bool:
    """Return True if this member is known not to be empty, and all others have gone back in time with it."""
    etcd = host.facts.etcd if host.facts is not None else None
    has_objects = etcd is not None and etcd.data is not None and bool(etcd.data.uid)
    return has_objects and all(other.lost_data is DataLoss.OLDER_DATA for other in members(view))
