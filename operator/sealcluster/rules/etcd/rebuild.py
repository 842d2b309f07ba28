"""Decide whether the whole control plane is lost, and tell people how to rebuild it from a backup. Pure.

A person confirms a rebuild as they confirm a reinstalled host, with ``NAME=MACHINE-ID/FINGERPRINT`` for each control-plane host, or with
``NAME=MACHINE-ID`` for one that has left the spec. Each value ends with ``@backup-ID``, which names the backup and so the writes that are
given up. Without that ending, no acknowledgement rebuilds anything.

Until `kubeadm init` has succeeded, a person can choose another backup with a value of the same form, which names a new control-plane host.
"""

import re
from collections import Counter
from collections.abc import Iterable
from itertools import count

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.facts import Snapshot
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB
from sealcluster.core.objects import short_list
from sealcluster.core.plan import Problem
from sealcluster.core.requests import is_served, open_acknowledgements
from sealcluster.core.view import ClusterView
from sealcluster.render.fingerprint import fingerprint
from sealcluster.rules.commands import backup_command, loss_command
from sealcluster.rules.etcd.backup_copies import DIRECTORY, Copy, stored_copies, usable_copies
from sealcluster.rules.etcd.newest_backup import from_s3, is_newer, utc
from sealcluster.rules.etcd.unsaved import saving_first
from sealcluster.rules.hosts.ownership import replaced
from sealcluster.rules.joins.init_control_plane import init_digest
from sealcluster.rules.names import running_job
from sealcluster.rules.removal.host_removal import new_host_key

_CONFIRMATION = re.compile(r"([^@]+)@backup-([0-9]+-[0-9]+)(?:\.[0-9]+)?")
"""A value and the ID of its backup. The number after the dot tells it from an earlier confirmation that was refused."""
DOUBTED_AFTER = 2
"""Refused copies after which those of other places are offered first."""


def former_hosts(view: ClusterView) -> list[HostView]:
    """Return the hosts that may have run the control plane. One that was added for it and has not begun to join is not among them."""
    on_record = (host for host in view.hosts.values() if host.entry is not None and host.was_control_plane)
    return [host for host in on_record if not _is_newcomer(view, host)]


def _is_newcomer(view: ClusterView, host: HostView) -> bool:
    is_intact = view.owns(host) and not replaced(host) and not host.missing_data
    return is_intact and not host.is_past_preparation


def successor_key(host: HostView) -> str:
    """Return the host key of a system that answers in the place of this host, and may lack the cluster. Empty if there is none.

    A machine that was reverted to before its installation has the same key and ID as ever.
    """
    is_blank_again = host.facts is not None and not host.claimed and not host.missing_data
    return new_host_key(host) or (host.host_key if is_blank_again else "")


def _is_gone(host: HostView) -> bool:
    """Return True if nothing suggests that the host's former system runs. A refused login or connection does."""
    return bool(successor_key(host)) or host.silent


def is_control_plane_lost(view: ClusterView) -> bool:
    """Return True if no API server answers, and the former system of every control-plane host is gone."""
    if not view.initialized or view.deleting or view.cluster.reachable:
        return False
    hosts = former_hosts(view)
    return bool(hosts) and all(map(_is_gone, hosts))


def is_contradicted(view: ClusterView) -> bool:
    """Return True if the former control plane is seen to run: its API answers, or one of its hosts does."""
    if view.rebuilding:  # the hosts on record are the new ones
        return False
    return view.cluster.reachable or any(host.facts is not None and not successor_key(host) for host in former_hosts(view))


def _awaited(view: ClusterView) -> list[HostView]:
    """Return the control-plane hosts that cannot be given up yet. A silent one that stays in the spec might return with its old etcd."""
    return [host for host in former_hosts(view) if not (_is_gone(host) if host.spec is None else successor_key(host))]


def _losses(view: ClusterView) -> list[str]:
    """Return the value that gives up each former control-plane host. During a rebuild they are gone, and a new one stands for them."""
    if view.rebuilding:
        new = (host for host in view.control_plane if host.facts is not None)
        return [f"{host.name}={host.entry.machine_id}/{fingerprint(host.host_key)}" for host in new if host.entry is not None][:1]
    values = []
    for host in former_hosts(view):
        assert host.entry is not None
        successor = f"/{fingerprint(successor_key(host))}" if host.spec is not None else ""
        values.append(f"{host.name}={host.entry.machine_id}{successor}")
    return values


def _is_snapshot_in_use(view: ClusterView) -> bool:
    """Return True if the rebuild's `kubeadm init` runs, has succeeded, or may have."""
    if not view.state.init.host:
        return False
    host = view.init_host
    if host is None or host.facts is None:
        return True
    return bool(running_job(host, INIT_JOB)) or host.done(INIT_JOB, init_digest(view.state.cluster_id, view.state.init.attempt))


def has_lost_its_backup(view: ClusterView) -> bool:
    """Return True if the rebuild that is under way needs its backup, and no place that answers has a usable copy."""
    backup = view.state.restore.backup
    if not view.rebuilding or not backup or view.deleting or _is_snapshot_in_use(view):
        return False
    host = view.init_host
    is_delivered = host is not None and host.facts is not None and view.state.rebuild in host.facts.parts
    is_needed = not is_delivered or bool(view.state.restore.own_keys)  # each attempt reads those again
    return is_needed and all(copy.id != backup for copy in usable_copies(view))


def lost_backup_problem(view: ClusterView, phase: str) -> Problem:
    """Return the problem of a rebuild that has lost its backup. It may end by itself while a worker is away."""
    silent = _silent_workers(view)
    text = f"the control plane cannot be rebuilt from the backup of {utc(view.state.restore.snapshot_time)}: no intact copy of it answers"
    return Problem(Reason.BACKUP_FAILED, text, phase=phase, remedy=way_to_rebuild(view), terminal=not silent, cluster=True)


def can_rebuild(view: ClusterView) -> bool:
    """Return True if only a backup and a person's confirmation are missing. An adopted cluster has no images to build from."""
    if view.rebuilding:
        return bool(_losses(view)) and not view.deleting and not _is_snapshot_in_use(view)
    return is_control_plane_lost(view) and not view.adopted and not _awaited(view)


def names_backup(values: Iterable[str]) -> bool:
    """Return True if one of these acknowledgements is part of the confirmation of a rebuild."""
    return any(map(_CONFIRMATION.fullmatch, values))


def open_confirmations(view: ClusterView) -> list[str]:
    """Return the acknowledgements that name a backup, and are not served yet."""
    return [text for text in open_acknowledgements(view.state, view.annotations, ACKNOWLEDGE_LOST_ANNOTATION) if names_backup([text])]


def confirmed_backup(view: ClusterView) -> Copy | None:
    """Return a copy of the backup for which a person has given up all former control-plane hosts, or None."""
    given = {found.groups() for found in map(_CONFIRMATION.fullmatch, open_confirmations(view)) if found}
    if not given or not can_rebuild(view):
        return None
    losses = _losses(view)
    return next((copy for copy in usable_copies(view) if all((loss, copy.id) in given for loss in losses)), None)


def confirmation_of(view: ClusterView, copy: Copy) -> str:
    """Return the value that confirms the rebuild from this backup, in a spelling that was not served yet."""
    endings = (f"@backup-{copy.id}{f'.{number}' if number > 1 else ''}" for number in count(1))
    spellings = ([loss + ending for loss in _losses(view)] for ending in endings)
    unused = (values for values in spellings if not any(is_served(view.state, ACKNOWLEDGE_LOST_ANNOTATION, each) for each in values))
    return ",".join(next(unused))


def only_copy_problem(view: ClusterView, host: HostView, phase: str) -> Problem | None:
    """Return the problem of a leaving host without whose copy the rebuild that is under way could not go on. Else None.

    The backup is read only when the new control-plane host is prepared, and a removal deletes all copies on its host. If it is lost,
    the one that is offered in its place counts.
    """
    if not view.rebuilding:
        return None
    offered = _offered_copy(view) if has_lost_its_backup(view) else None
    needed = view.state.restore.backup if offered is None else offered.id
    places = {copy.place for copy in usable_copies(view) if copy.id == needed}
    # A machine that gets another name shows its copies under both names.
    staying = {DIRECTORY, *(each.name for each in view.hosts.values() if each.entry is not None and not each.leaving)}
    if host.name not in places or places & staying:
        return None
    text = f"{host.name} is not reset yet: the control plane is being rebuilt from its copy of the backup, and no host that stays has one"
    remedy = f"if the new control plane needs this machine, list {host.name} as a worker again, and another machine for the control plane"
    return Problem(Reason.BACKUP_FAILED, text, host.name, phase, remedy, terminal=host.is_control_plane)


def has_backup(view: ClusterView) -> bool:
    """Return True if a backup is known outside the control plane, or may be in an S3 store that has not answered."""
    return bool(usable_copies(view) or from_s3(view))


def way_to_rebuild(view: ClusterView) -> str:
    """Return the next step towards a new control plane. It names only a backup that exists."""
    if view.adopted:
        return _way_without_images(view)
    copy = _offered_copy(view)
    if copy is None:
        return from_s3(view, first=_saving_first(view)) or _without_backup(view)
    backup = f"the backup of {utc(copy.backup.time)}{_refused_beside(view, copy)}{_unseen_copies(view)}"
    rebuild = f"rebuild the control plane from {backup}, which discards all writes since then"
    if not can_rebuild(view):
        return f"{_clear_the_way(view)}, and the status prints the command to {rebuild}"
    command = _command(view, confirmation_of(view, copy))
    if view.rebuilding:
        return f"{rebuild}: {command}"
    hosts = short_list([host.name for host in former_hosts(view)])
    return f"{_last_refusal(view)}{rebuild} and the data that {hosts} had, local volumes included: {command}"


def _way_without_images(view: ClusterView) -> str:
    """Return how an adopted cluster comes back. Only the records open its copies, so a command must hand one over first."""
    way = "restore etcd with kubeadm and etcdutl, because an adopted cluster has no images to build a control plane from"
    copy = _offered_copy(view)
    if copy is None:
        return way
    return f"{way}; this writes the snapshot of {utc(copy.backup.time)} and the keys to a file that age opens: {backup_command(view)}"


def _offered_copy(view: ClusterView) -> Copy | None:
    """Return the newest usable copy. A place whose copies keep being refused comes last, because it can make up new ones for ever."""
    refusals = Counter(path.partition("/")[0] for path in view.state.refused_backups)
    return min(usable_copies(view), key=lambda copy: refusals[copy.place] >= DOUBTED_AFTER, default=None)


def _silent_workers(view: ClusterView) -> str:
    """Return the names of the workers whose copies cannot be seen."""
    return short_list([host.name for host in view.workers if host.facts is None and host.entry is not None])


def _unseen_copies(view: ClusterView) -> str:
    """Return the words that tell where a newer backup may be; empty if all workers answer."""
    silent = _silent_workers(view)
    return f" (there may be a newer one on {silent}, which cannot be reached)" if silent else ""


def _refused_beside(view: ClusterView, copy: Copy) -> str:
    """Return the words that tell why a newer backup than this one is not offered; empty if there is none."""
    stored = (Copy(place, backup) for place, backups in stored_copies(view).items() for backup in backups)
    refused = [each for each in stored if each.path in view.state.refused_backups and each.backup.time > copy.backup.time]
    return f" (the newer one {refused[0].at} is damaged or forged)" if refused else ""


def _clear_the_way(view: ClusterView) -> str:
    """Return what a person must do before the control plane can be given up."""
    if view.rebuilding:
        return "wait until a new control-plane host is claimed"
    if names := short_list([host.name for host in _awaited(view)]):
        return f"{_saving_first(view)}reinstall {names}, or power them off and put new machines in their place in spec.hosts"
    return "power off the former control-plane hosts, whose API still answers"


def _saving_first(view: ClusterView) -> str:
    """Return what a person must save before the former control-plane hosts are wiped."""
    return saving_first(view, former_hosts(view))


def _last_refusal(view: ClusterView) -> str:
    refusal = view.state.refusals.get(ACKNOWLEDGE_LOST_ANNOTATION)
    return "" if refusal is None else f"make sure that the former machines are off (at {utc(refusal.time)}, {refusal.why}), and "


def _command(view: ClusterView, value: str) -> str:
    """Return how a person confirms. The operator inside the cluster is lost with it, so its users have only the command line."""
    if view.managed_by is ManagedBy.OWN_OPERATOR:
        return f"sealcluster retry {view.name} --acknowledge-lost {value}"
    return loss_command(view, value)


def _without_backup(view: ClusterView) -> str:
    if silent := _silent_workers(view):
        return f"bring {silent} back, because no host that answers has a backup from which to rebuild the control plane"
    stored = (Copy(place, backup) for place, backups in stored_copies(view).items() for backup in backups)
    if locked := next((copy for copy in stored if copy.path not in view.state.refused_backups), None):
        return (
            f"find the records that open the backup of {utc(locked.backup.time)} {locked.at}, which is encrypted for other keys than these: "
            "another state directory or a backup of your own may have them (docs/disaster-recovery.md)"
        )
    return (
        f"{_saving_first(view)}delete the cluster and create it again, because no backup is known outside the control plane "
        "(if you have saved one yourself, see docs/disaster-recovery.md)"
    )


def use_backup(view: ClusterView, snapshot: Snapshot | None) -> str:
    """Return the way that uses the newest backup in place of this snapshot, or why that is none. Empty if the cluster has no backup."""
    copy = _offered_copy(view)
    if copy is not None and is_newer(copy.backup, snapshot):
        return way_to_rebuild(view)
    return from_s3(view, snapshot, _saving_first(view))
