"""Store backups on workers, in the state directory and in an S3 store, and delete old ones.

A backup holds a verified snapshot of etcd and all records of the cluster. For an S3 store it is encrypted for keys that the
user holds, and for the other places for a key in the records.
Backups are housekeeping, like the snapshots: they never change Ready. All control-plane hosts have snapshots of the
same data, so one of them provides its own.
"""

from collections.abc import Iterator
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.ops import DeleteBackups, Job
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Executor, Phase
from sealcluster.rules.etcd.backup_age import are_old
from sealcluster.rules.etcd.backup_copies import DIRECTORY, keys_awaiting_copy
from sealcluster.rules.etcd.backup_places import COPY, STORING, is_urgent, missing_copies, needless_copies, reserve_mib
from sealcluster.rules.etcd.backups import next_backup, outdated_backups, records_of_backup
from sealcluster.rules.etcd.snapshots import has_failed_snapshot, keys_awaiting_backup, keys_awaiting_snapshot
from sealcluster.rules.names import BACKUPS
from sealcluster.rules.records.generations import keys_digest
from sealcluster.rules.safety import authorisations
from sealcluster.rules.safety.gate import Gate

SAVE = ActionType("save", "store the snapshot of {subject} as a backup", Stops.NOTHING)
DELETE = ActionType("delete", "delete old backups", Stops.NOTHING)
DELETE_COPIES = ActionType("delete-copies", "delete old copies of backups", Stops.NOTHING)
COPIES_JOB = "backup-copies"

SHORT_COMMAND = 60.0
"""Seconds after its start in which an engine stores no backup that nobody waits for. Most commands end before."""


class StoreBackups(Phase):
    """The phase that stores the newest snapshot as a backup, and deletes backups by number and age."""

    name = BACKUPS
    title = "storing backups"
    permit = STORING
    installs = False
    background_jobs = frozenset({COPIES_JOB})

    def __init__(self, *, at_once: bool = False) -> None:
        """Create the phase. `at_once` skips the delay after the start, for a command that waits for the backup."""
        self._delay = 0.0 if at_once else SHORT_COMMAND

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan what each place lacks, and the deletion of old backups."""
        in_store = self._plan_for_store(view)
        return replace(in_store, actions=(*self.plan_copies(view), *in_store.actions))

    def plan_copies(self, view: ClusterView) -> Iterator[Action]:
        """Yield an action for each worker, and for the state directory, that lacks the newest backup or has needless ones."""
        missing = missing_copies(view)
        urgent = [place for place, backup in missing.items() if view.by_operator or is_urgent(view, place, backup.snapshot)]
        due = list(missing) if missing and view.observed_for >= self._delay else urgent
        for place in due:
            yield self._action_in(place, COPY, missing[place].why)
        for place in needless_copies(view):
            if place not in due:
                retention = authorisations.to_prune_copies(view, view.hosts.get(place))
                yield replace(self._action_in(place, DELETE_COPIES, "they are no longer needed"), authorisation=retention)

    def _action_in(self, place: str, kind: ActionType, why: str) -> Action:
        """Return an action for which nothing else on its worker waits."""
        return Action(self.name, kind, place, why=why, job=COPIES_JOB if place else "", parallel=self.name, housekeeping=True)

    def _plan_for_store(self, view: ClusterView) -> PhasePlan:
        """Plan the next backup for the S3 store, or else the deletion of old ones there.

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
        """Return whether the delay after the engine's start is over. Changed keys and a store with only old backups do not wait for it."""
        return view.observed_for >= self._delay or keys_awaiting_backup(view) is not None or _store_is_old(view)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Delete the outdated backups, or store the next one and record which keys it holds."""
        if action.type in (COPY, DELETE_COPIES):
            await change_copies(context.executor, view, action)
            return
        if action.type is DELETE:
            await context.executor.delete_backups([backup.name for backup in reversed(outdated_backups(view))])
            return
        backup = next_backup(view)
        keys = keys_digest(view.pki)
        assert backup is not None and view.backups is not None
        newest = next(iter(view.backups.found), None)
        if newest is not None and backup.snapshot.revision < newest.revision:  # somebody has restored etcd by hand
            await context.executor.update_state(lambda state: state.with_step_back(newest.stored))
        await context.executor.save_backup(backup.host, backup.snapshot, records_of_backup(view, backup.snapshot.version, backup.series))
        await context.executor.update_state(lambda state: replace(state, backed_up_keys=keys))


async def change_copies(executor: Executor, view: ClusterView, action: Action) -> None:
    """Carry out an action of `StoreBackups.plan_copies`."""
    place = action.host
    if action.type is COPY:
        copy = missing_copies(view)[place]
        records = records_of_backup(view, copy.snapshot.version, copy.series)
        await executor.save_copy(place, copy.host, copy.snapshot, records, reserve_mib(view, place))
        return
    files = tuple(backup.file for backup in needless_copies(view)[place])
    if place == DIRECTORY:
        await executor.delete_own_backups(files)
    else:
        await executor.run(place, Job(COPIES_JOB, digest(*files), DeleteBackups(files), timeout=60), reason=Reason.BACKUP_FAILED)


def copying_backups(view: ClusterView, *, at_once: bool = False) -> bool:
    """Return whether a worker or the state directory is about to get or lose a backup, and that has not failed.

    A command waits for it, because nothing runs after the command. `at_once` is as for `StoreBackups`.
    """
    if view.spec.paused or view.deleting:
        return False
    left = [action for action in StoreBackups(at_once=at_once).plan_copies(view) if action.key not in view.failures]
    return any(Gate(view).wait_of(STORING, action.host) is None for action in left)


def backups_finished(view: ClusterView) -> bool:
    """Return whether nothing is left to wait for: every place has the newest snapshot, or the attempt has failed."""
    return not copying_backups(view, at_once=True) and _store_is_finished(view)


def _store_is_finished(view: ClusterView) -> bool:
    """Return the same for the S3 store alone."""
    if view.spec.etcd.backup is None:
        return True
    if view.backups is None:
        return False
    left = [action for action in StoreBackups(at_once=True).plan(view).actions if action.type in (SAVE, DELETE)]
    return all(action.key in view.failures for action in left)


def _store_is_old(view: ClusterView) -> bool:
    return view.spec.etcd.backup is not None and view.backups is not None and are_old(view, view.backups.found)


def renewing_store(view: ClusterView) -> bool:
    """Return whether an S3 store with only old backups is about to get a new one. A command waits for it, because no timer does that."""
    if not _store_is_old(view) or view.spec.paused or view.deleting:
        return False
    return Gate(view).wait_of(STORING, "") is None and not _store_is_finished(view)


def saving_keys(view: ClusterView) -> bool:
    """Return whether changed keys still wait for their snapshot or its backup, and neither has failed.

    A command waits for it, because nothing runs after the command.
    """
    if not keys_awaiting_backup(view) and not keys_awaiting_copy(view):
        return False
    if view.spec.paused or any(problem.cluster for problem in view.problems) or view.restoring:
        return False
    if keys_awaiting_backup(view) and not _store_is_finished(view):
        return True
    due = (host for host in view.joined_control_plane if keys_awaiting_snapshot(view, host))
    return any(not has_failed_snapshot(view, host) for host in due)
