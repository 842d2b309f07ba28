"""Store backups in an S3 store, and delete old ones.

A backup holds a verified snapshot of etcd and all records of the cluster, encrypted for keys that the user holds.
Backups are housekeeping, like the snapshots: they never change Ready. All control-plane hosts have snapshots of the
same data, so one of them provides its own.
"""

from dataclasses import replace

from sealcluster.api import API_VERSION, KIND
from sealcluster.api.conditions import Reason
from sealcluster.core.activities import Activity
from sealcluster.core.permits import CLUSTER_WORK, Input
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.ports import Records
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules import authorisations
from sealcluster.rules.etcd.backups import NextBackup, next_backup, outdated_backups
from sealcluster.rules.etcd.snapshots import has_failed_snapshot, keys_awaiting_backup, keys_awaiting_snapshot
from sealcluster.rules.generations import keys_digest
from sealcluster.rules.names import BACKUPS
from sealcluster.rules.running_spec import spec_of_snapshot

SAVE = ActionType("save", "store the snapshot of {subject} as a backup", Stops.NOTHING)
DELETE = ActionType("delete", "delete old backups", Stops.NOTHING)

SHORT_COMMAND = 60.0
"""Seconds after its start in which an engine stores no backup that nobody waits for. Most commands end before."""


class StoreBackups(Phase):
    """The phase that stores the newest snapshot as a backup, and deletes backups by number and age."""

    name = BACKUPS
    title = "storing backups"
    permit = CLUSTER_WORK.also_during(Activity.DATA_LOSS, Activity.MISSING_DATA).without(Input.HOST_FILES)
    installs = False

    def __init__(self, *, at_once: bool = False) -> None:
        """Create the phase. `at_once` skips the delay after the start, for a command that waits for the backup."""
        self._delay = 0.0 if at_once else SHORT_COMMAND

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next backup, or else the deletion of old ones.

        Nothing is planned while the store cannot be read, because what is missing there is not known.
        """
        if view.spec.etcd.backup is None or view.backups is None or view.pki is None:
            return PhasePlan()
        if view.backups.problem is not None:
            return PhasePlan(problems=(replace(view.backups.problem, phase=self.name),))
        if view.hold is not None:  # the records may be outdated, and must not become the newest backup
            text = f"storing a backup: waiting for {view.hold.waiting_for}"
            problem = Problem(Reason.BACKUP_FAILED, text, phase=self.name, terminal=False, housekeeping=True)
            return PhasePlan(problems=(problem,))
        backup = next_backup(view)
        if backup is not None and self._may_save_now(view):
            return PhasePlan((Action(self.name, SAVE, why=backup.why, subject=backup.host, housekeeping=True),))
        if outdated_backups(view):
            retention = authorisations.to_prune_backups(view)
            return PhasePlan((Action(self.name, DELETE, why="there are newer ones", housekeeping=True, authorisation=retention),))
        return PhasePlan()

    def _may_save_now(self, view: ClusterView) -> bool:
        """Return whether the delay after the engine's start is over. Changed keys do not wait for it."""
        return view.observed_for >= self._delay or keys_awaiting_backup(view) is not None

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Delete the outdated backups, or store the next one and record which keys it holds."""
        if action.type is DELETE:
            await context.executor.delete_backups([backup.name for backup in outdated_backups(view)])
            return
        backup = next_backup(view)
        keys = keys_digest(view.pki)
        assert backup is not None and view.backups is not None
        newest = next(iter(view.backups.found), None)
        if newest is not None and backup.snapshot.revision < newest.revision:  # somebody has restored etcd by hand
            await context.executor.update_state(lambda state: state.with_step_back(newest.stored))
        await context.executor.save_backup(backup.host, backup.snapshot, _records(view, backup))
        await context.executor.update_state(lambda state: replace(state, backed_up_keys=keys))


def backups_finished(view: ClusterView) -> bool:
    """Return whether nothing is left to wait for: the store has the newest snapshot, or the attempt has failed."""
    if view.spec.etcd.backup is None:
        return True
    if view.backups is None:
        return False
    left = StoreBackups(at_once=True).plan(view).actions
    return all(action.key in view.failures for action in left)


def saving_keys(view: ClusterView) -> bool:
    """Return whether changed keys still wait for their snapshot or its backup, and neither has failed.

    A command waits for it, because nothing runs after the command.
    """
    if not keys_awaiting_backup(view):
        return False
    if view.spec.paused or any(problem.cluster for problem in view.problems) or view.restoring:
        return False
    if not backups_finished(view):
        return True
    due = (host for host in view.joined_control_plane if keys_awaiting_snapshot(view, host))
    return any(not has_failed_snapshot(view, host) for host in due)


def _records(view: ClusterView, backup: NextBackup) -> Records:
    """Return the records that go into a backup.

    Its SealCluster has the spec that fits the snapshot. The state record has the spec that was wanted.
    """
    assert view.pki is not None
    left_out = ("sealcluster.io/", "kubectl.kubernetes.io/")
    annotations = {key: value for key, value in view.annotations.items() if not key.startswith(left_out)}
    metadata = {"name": view.name, "labels": dict(view.labels), "annotations": annotations}
    spec = spec_of_snapshot(view, backup.snapshot.version)
    cluster = {"apiVersion": API_VERSION, "kind": KIND, "metadata": metadata, "spec": spec}
    state = replace(view.state, backed_up_keys=keys_digest(view.pki))
    return Records(cluster, state, view.pki, view.kubeconfig or "", backup.series)
