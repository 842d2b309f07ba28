"""Give up a lost control plane, once a person has confirmed the rebuild from one of the cluster's own backups.

This phase only verifies the backup and changes the state record, as `recover --rebuild` does with a backup that a person holds.
The phases of a creation then prepare the new hosts, and `kubeadm init` starts etcd from the backup's snapshot.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.core.etcd.backup_content import SNAPSHOT, own_keys_digest
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.journal_steps import INIT_JOB
from sealcluster.core.plan import Action, ActionType, PhasePlan, Stops
from sealcluster.core.ports import Manifest
from sealcluster.core.requests import with_served
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import UPKEEP, WITHOUT_ETCD, Input
from sealcluster.core.state import StateRecord
from sealcluster.core.state.etcd import Pending
from sealcluster.core.state.hosts import FirstKey, InventoryEntry
from sealcluster.core.state.requests import Refusal
from sealcluster.core.state.rollout import RanRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.etcd.newest_backup import utc
from sealcluster.rules.etcd.rebuild import (
    confirmed_backup,
    former_hosts,
    has_lost_its_backup,
    is_contradicted,
    lost_backup_problem,
    open_confirmations,
)
from sealcluster.rules.removal.reinstallation import with_confirmation

BEGIN = ActionType("begin", "verify the backup, and give up the lost control plane", Stops.NOTHING)
SWITCH = ActionType("switch", "verify another backup, and rebuild from that one", Stops.NOTHING)
DISMISS = ActionType("dismiss", "dismiss the confirmation of a rebuild", Stops.NOTHING)


class Rebuild(Phase):
    """The phase that begins the rebuild of a lost control plane."""

    name = "rebuild"
    title = "giving up the lost control plane"
    # No host is left that could confirm the records. If they are outdated, their hold still keeps every host from being changed.
    permit = UPKEEP.also_during(*WITHOUT_ETCD, Activity.REBUILD).without(Input.CONFIRMED_RECORDS, Input.CONFIRMED_IF_INSIDE)
    installs = False
    changes_nodes = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the begin of a confirmed rebuild, or its switch to another backup.

        A confirmation that was a mistake must not stay for the next outage.
        """
        if open_confirmations(view) and is_contradicted(view):
            return PhasePlan((Action(self.name, DISMISS, why="the former control plane still answers"),), total=1)
        copy = confirmed_backup(view)
        if copy is None:
            return PhasePlan(problems=(lost_backup_problem(view, self.name),) if has_lost_its_backup(view) else ())
        if any(action.job == INIT_JOB for action in view.running.values()):  # it may still start from the present backup
            return PhasePlan(total=1)
        why = f"the rebuild from the backup of {utc(copy.backup.time)} was confirmed"
        return PhasePlan((Action(self.name, SWITCH if view.rebuilding else BEGIN, why=why),), total=1)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Dismiss the confirmation, or begin or switch the rebuild with one write of the state record."""
        executor = context.executor
        if action.type is DISMISS:
            await executor.update_state(lambda state: _with_confirmation_served(view, state))
            return
        copy = confirmed_backup(view)
        assert copy is not None
        opened = await executor.open_backup(copy.id, None)
        if action.type is SWITCH:
            await executor.update_state(lambda state: _with_other_backup(view, state, copy.id, opened.manifest))
            return
        # This comes last, because reading a large backup may take longer than a reboot.
        if sign := await executor.sign_of_former_hosts(_confirmed_entries(view)):
            refusal = Refusal(view.annotations[ACKNOWLEDGE_LOST_ANNOTATION], sign, view.now)
            await executor.update_state(lambda state: _with_refusal(view, state, refusal))
            return
        await executor.update_state(lambda state: _with_rebuild_begun(view, state, copy.id, opened.manifest))

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the control-plane hosts. The keys of the new systems are trusted only now."""
        return [host.name for host in view().control_plane]


def _with_confirmation_served(view: ClusterView, state: StateRecord) -> StateRecord:
    for text in open_confirmations(view):
        state = with_served(state, ACKNOWLEDGE_LOST_ANNOTATION, text)
    return state


def _with_refusal(view: ClusterView, state: StateRecord, refusal: Refusal) -> StateRecord:
    state = _with_confirmation_served(view, state)
    return replace(state, refusals={**state.refusals, ACKNOWLEDGE_LOST_ANNOTATION: refusal})


def _with_rebuild_begun(view: ClusterView, state: StateRecord, backup: str, manifest: Manifest) -> StateRecord:
    """Return the record from which `kubeadm init` rebuilds the control plane. It stays the record of today, not that of the backup."""
    if not state.init.initialized:  # an earlier attempt of this action has written it
        return state
    state = _with_successors_trusted(view, _with_confirmation_served(view, state))
    lost = [host.name for host in former_hosts(view)]
    begun = replace(state.without_control_plane(manifest.files[SNAPSHOT].sha256, lost), from_backup=state.from_backup)
    return _with_backup(view, begun, backup, manifest)


def _with_other_backup(view: ClusterView, state: StateRecord, backup: str, manifest: Manifest) -> StateRecord:
    """Return the record in which the rebuild that is under way starts from this backup."""
    if not state.rebuild:
        return state
    return _with_backup(view, replace(_with_confirmation_served(view, state), rebuild=manifest.files[SNAPSHOT].sha256), backup, manifest)


def _with_backup(view: ClusterView, state: StateRecord, backup: str, manifest: Manifest) -> StateRecord:
    """Return the record of a rebuild with what follows from the time and the version of its backup."""
    skew = next((host.facts.skew for host in view.hosts.values() if host.facts is not None), 0.0)
    taken = manifest.time - skew
    pending = (*state.restore.pending, Pending.ADDRESSES, *([Pending.VERSION] if manifest.version != state.version else []))
    restore = replace(state.restore, backup=backup, snapshot_time=taken, pending=tuple(dict.fromkeys(pending)))
    # As after a restore, the applications that came after the snapshot are installed again.
    guests = {name: guest for name, guest in state.guests.items() if guest.time <= taken}
    begun = replace(state, restore=replace(restore, own_keys=own_keys_digest(manifest)), guests=guests)
    if version_numbers(manifest.version) > version_numbers(state.version):  # an upgrade had begun, and no older API server may read it
        return replace(begun, version=manifest.version, ran=RanRecord())
    return begun


def _confirmed_entries(view: ClusterView) -> list[InventoryEntry]:
    """Return the entries of the former control-plane hosts, with the confirmed keys of the systems that take their places."""
    return [with_confirmation(view, view.state, host).inventory[host.name] for host in former_hosts(view)]


def _with_successors_trusted(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record in which these systems are accepted only with those keys."""
    for entry in _confirmed_entries(view):
        host = view.hosts[entry.name]
        if host.spec is None:
            continue
        port = int(host.spec.port or view.spec.ssh.port)
        key = FirstKey(str(host.spec.address), port, entry.next_host_key, entry.replaced_keys, reinstalled=True)
        state = replace(state, first_keys={**state.first_keys, host.name: key})
    return state
