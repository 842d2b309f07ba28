"""Backups in an S3 store: each one holds a proven snapshot of etcd and all records of the cluster, encrypted for keys that the user holds.

Housekeeping, like the snapshots: it never changes Ready. All control-plane hosts have snapshots of the same data, so one of them provides its
own.
"""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api import API_VERSION, KIND, duration
from sealcluster.core.backup_content import object_name
from sealcluster.core.facts import Backup
from sealcluster.core.plan import Action, ActionType, PhasePlan, action_key
from sealcluster.core.ports import Records
from sealcluster.core.view import ClusterView, HostView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.etcd_snapshots import TAKE, healthy, why_due
from sealcluster.rules.names import ETCD_SNAPSHOTS

SAVE = ActionType("save", "store the snapshot of {subject} as a backup")
DELETE = ActionType("delete", "delete old backups")

SHORT_COMMAND = 60.0
"""Seconds after its start in which an engine stores no backup, unless somebody waits for it: most commands end before."""


class StoreBackups(Phase):
    """Stores the newest snapshot, and deletes backups by number and age."""

    name = "backups"
    title = "storing backups"
    needs_texts = False

    def __init__(self, *, at_once: bool = False) -> None:
        """`at_once`: for a command that waits for the backup."""
        self._patience = 0.0 if at_once else SHORT_COMMAND

    def plan(self, view: ClusterView) -> PhasePlan:
        """Nothing is planned while the store cannot be read: what is missing there is not known."""
        if view.spec.etcd.backup is None or view.backups is None or view.pki is None:
            return PhasePlan()
        if view.backups.problem is not None:
            return PhasePlan(problems=(replace(view.backups.problem, phase=self.name),))
        actions = []
        host = _source(view)
        if host is not None and view.observed_for >= self._patience and not _stored(view, host):
            why = "the store does not have its newest snapshot"
            actions.append(Action(self.name, SAVE, why=why, subject=host.name, housekeeping=True))
        elif _outdated(view):
            actions.append(Action(self.name, DELETE, why="there are newer ones", housekeeping=True))
        return PhasePlan(tuple(actions))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Store or delete."""
        if action.type is DELETE:
            await context.executor.delete_backups([backup.name for backup in _outdated(view)])
            return
        host = view.hosts[action.subject]
        assert host.facts is not None and view.pki is not None
        await context.executor.save_backup(host.name, host.facts.snapshots[0], _records(view))


def backups_finished(view: ClusterView) -> bool:
    """True once the store has the newest snapshot, or could not take it."""
    left = StoreBackups(at_once=True).plan(view).actions
    return view.spec.etcd.backup is None or (view.backups is not None and all(action.key in view.failures for action in left))


def _source(view: ClusterView) -> HostView | None:
    """The control-plane host whose snapshots are stored: the first one that takes them without a failure, else the first that has any.

    None while it is about to take another one.
    """
    hosts = [h for h in view.joined_control_plane if h.facts is not None and h.facts.snapshots and not h.leaving]
    working = [h for h in hosts if healthy(h) and action_key(ETCD_SNAPSHOTS, h.name, TAKE) not in view.failures]
    if working:
        return working[0] if not why_due(view, working[0]) else None
    return hosts[0] if hosts else None


def _stored(view: ClusterView, host: HostView) -> bool:
    """True if the store has the newest snapshot of this host."""
    assert host.facts is not None and view.backups is not None
    return object_name(host.facts.snapshots[0]) in {backup.name for backup in view.backups.found}


def _outdated(view: ClusterView) -> tuple[Backup, ...]:
    """Backups to delete. Ages count from the newest one, which always stays: a wrong clock, or backups that have stopped, delete nothing."""
    settings, backups = view.spec.etcd.backup, view.backups
    if settings is None or backups is None or not backups.found:
        return ()
    oldest = backups.found[0].stored - duration(settings.max_age).total_seconds() if settings.max_age else float("-inf")
    return tuple(b for number, b in enumerate(backups.found) if number >= settings.keep or b.stored < oldest)


def _records(view: ClusterView) -> Records:
    assert view.pki is not None
    annotations = {
        key: value for key, value in view.annotations.items() if not key.startswith(("sealcluster.io/", "kubectl.kubernetes.io/"))
    }
    metadata = {"name": view.name, "labels": dict(view.labels), "annotations": annotations}
    cluster = {"apiVersion": API_VERSION, "kind": KIND, "metadata": metadata, "spec": view.spec.dump()}
    return Records(cluster, view.state, view.pki, view.kubeconfig or "")
