"""Backups in an S3 store: each one holds a proven snapshot of etcd and all records of the cluster, encrypted for keys that the user holds.

Housekeeping, like the snapshots: it never changes Ready. All control-plane hosts have snapshots of the same data, so one of them provides its
own.
"""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api import API_VERSION, KIND
from sealcluster.api.conditions import Reason
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops, action_key
from sealcluster.core.ports import Records
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.etcd.backups import NextBackup, next_backup, outdated_backups
from sealcluster.rules.etcd.snapshots import TAKE, after_new_keys, unsaved_keys
from sealcluster.rules.generations import keys_digest
from sealcluster.rules.names import ETCD_SNAPSHOTS
from sealcluster.rules.running_spec import spec_of_snapshot

SAVE = ActionType("save", "store the snapshot of {subject} as a backup", Stops.NOTHING)
DELETE = ActionType("delete", "delete old backups", Stops.NOTHING)

SHORT_COMMAND = 60.0
"""Seconds after its start in which an engine stores no backup, unless somebody waits for it: most commands end before."""


class StoreBackups(Phase):
    """Stores the newest snapshot, and deletes backups by number and age."""

    name = "backups"
    title = "storing backups"
    installs = False
    needs_referenced_configs = False

    def __init__(self, *, at_once: bool = False) -> None:
        """`at_once`: for a command that waits for the backup."""
        self._patience = 0.0 if at_once else SHORT_COMMAND

    def plan(self, view: ClusterView) -> PhasePlan:
        """Nothing is planned while the store cannot be read: what is missing there is not known."""
        if view.spec.etcd.backup is None or view.backups is None or view.pki is None:
            return PhasePlan()
        if view.backups.problem is not None:
            return PhasePlan(problems=(replace(view.backups.problem, phase=self.name),))
        if view.hold is not None:  # old records must not become the newest backup
            text = f"storing a backup: waiting for {view.hold.waiting_for}"
            return PhasePlan(problems=(Problem(Reason.BACKUP_FAILED, text, phase=self.name, terminal=False, housekeeping=True),))
        actions = []
        backup = next_backup(view)
        if backup is not None and (view.observed_for >= self._patience or unsaved_keys(view)):
            actions.append(Action(self.name, SAVE, why=backup.why, subject=backup.host, housekeeping=True))
        elif outdated_backups(view):
            actions.append(Action(self.name, DELETE, why="there are newer ones", housekeeping=True))
        return PhasePlan(tuple(actions))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Store or delete."""
        if action.type is DELETE:
            await context.executor.delete_backups([backup.name for backup in outdated_backups(view)])
            return
        backup, keys = next_backup(view), keys_digest(view.pki)
        assert backup is not None
        await context.executor.save_backup(backup.host, backup.snapshot, _records(view, backup))
        await context.executor.update_state(lambda state: replace(state, backed_up_keys=keys))


def backups_finished(view: ClusterView) -> bool:
    """True once the store has the newest snapshot, or could not take it."""
    left = StoreBackups(at_once=True).plan(view).actions
    return view.spec.etcd.backup is None or (view.backups is not None and all(action.key in view.failures for action in left))


def saving_keys(view: ClusterView) -> bool:
    """True while a backup of new keys is under way and has not failed. A command waits for it: nothing runs after it."""
    if not unsaved_keys(view) or view.spec.paused or view.problems or view.state.restore.running:
        return False
    due = (host.name for host in view.joined_control_plane if after_new_keys(view, host))
    return not backups_finished(view) or any(action_key(ETCD_SNAPSHOTS, name, TAKE) not in view.failures for name in due)


def _records(view: ClusterView, backup: NextBackup) -> Records:
    """The SealCluster in a backup fits its snapshot. The state record has the spec that was wanted."""
    assert view.pki is not None
    annotations = {
        key: value for key, value in view.annotations.items() if not key.startswith(("sealcluster.io/", "kubectl.kubernetes.io/"))
    }
    metadata = {"name": view.name, "labels": dict(view.labels), "annotations": annotations}
    spec = spec_of_snapshot(view, backup.snapshot.version)
    cluster = {"apiVersion": API_VERSION, "kind": KIND, "metadata": metadata, "spec": spec}
    state = replace(view.state, backed_up_keys=keys_digest(view.pki))
    return Records(cluster, state, view.pki, view.kubeconfig or "", backup.series)
