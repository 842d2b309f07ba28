"""Keeps old records, and a second manager, from changing a cluster. See "Old records" in docs/design/architecture.md.

It runs before every plan. It compares the records with the hosts and sets `Observer.hold`. While nothing differs, it
begins a generation for each change of the records and shows it to the control-plane hosts.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Callable, Sequence
from dataclasses import replace

from sealcluster.api import TAKE_OVER_ANNOTATION, SealClusterSpec
from sealcluster.core.errors import SealError
from sealcluster.core.plan import Action, Hold
from sealcluster.core.records.generation import Generation, new_manager
from sealcluster.core.safety.activities import has_existed
from sealcluster.core.state import StateRecord
from sealcluster.core.state.rollout import RanRecord
from sealcluster.core.view import ClusterView
from sealcluster.engine.keys.key_reader import TIMEOUT, KeyReader
from sealcluster.engine.observer import Observer
from sealcluster.engine.records.take_over import without_superseded_work
from sealcluster.rules import waits
from sealcluster.rules.hosts import missing_data
from sealcluster.rules.names import has_failed_pull
from sealcluster.rules.records import generations, running_spec
from sealcluster.rules.records.unrecorded_cluster import hold_for_unrecorded_cluster, newly_claimed_hosts, with_claims_seen
from sealcluster.rules.rollout import running_repairs

log = logging.getLogger("sealcluster.engine")

BETWEEN_FUTILE_REPAIRS = 600.0
"""Seconds for which the running spec stays out of force after its images could not be had, so that the update can go on."""


class RecordsGuard:
    """The guard that compares the records with the hosts, and counts the generations of the records.

    `review`, `record` and their steps return True if the view that they were given is out of date now.
    """

    def __init__(self, observer: Observer) -> None:
        self._observer = observer
        self._store = observer.state_store
        self._keys = KeyReader(observer)
        self._next_repair = -math.inf
        self._spec: tuple[SealClusterSpec, dict[str, str]] | None = None
        """The last spec and its parts: one of 2,000 hosts must not be hashed in every pass."""
        self._announced: dict[str, tuple[Generation, int]] = {}
        """By host: the generation that was last sent there, and the number of the observation that led to it."""

    async def review(self, view: ClusterView) -> bool:
        """Compare the records with the hosts. Take the cluster over if nothing differs, or if a person asks for it."""
        state = view.state
        may_exist = has_existed(state) or view.deleting
        if not may_exist:
            return await self._review_creation(view)
        if await self._keys.read(view):
            return True
        newer = [generation for generation in generations.seen_by_hosts(view) if not state.knows(generation)]
        if newer and not self._store.read_only:
            newest = str(newer[0])
            is_recorded = state.from_backup and state.newer_generation == newest
            if not is_recorded:
                # These hosts may be out of reach later. And if another replica has fenced us, this write tells us.
                return await self._update(lambda stored: replace(stored, from_backup=True, newer_generation=newest))
        return await self._compare(view, newer)

    async def _review_creation(self, view: ClusterView) -> bool:
        """Set or clear the hold of records that know no cluster yet, and record the claims that a later review compares."""
        hold = hold_for_unrecorded_cluster(view)
        may_write = hold is None and not self._store.read_only and not view.spec.paused
        if may_write and (names := newly_claimed_hosts(view)):
            return await self._update(lambda state: with_claims_seen(state, names))
        return self._set_hold(view, hold)

    async def _compare(self, view: ClusterView, newer: Sequence[Generation]) -> bool:
        """Set or clear the hold, by what differs between the records and the hosts. A take-over ends it."""
        state = view.state
        differences = generations.differences(view, newer, self._parts(view))
        unknown_keys = self._keys.unknown(view)
        keys_are_read = self._keys.complete(view)
        needs_a_witness = view.initialized and not view.deleting
        lacks_a_witness = needs_a_witness and not generations.witnesses(view)
        can_compare = keys_are_read and not lacks_a_witness
        may_write = can_compare and not self._store.read_only and not view.spec.paused
        if differences or unknown_keys:
            hold = generations.hold_for_outdated_records(view, differences, unknown_keys)
            # While an edit waits or is refused, the spec in force is that of the old records, and not the one that the person has applied.
            if may_write and view.refused is None and view.annotations.get(TAKE_OVER_ANNOTATION) == hold.take_over:
                return await self._take_over(view, newer)
            return self._set_hold(view, hold)
        if state.from_backup and may_write:
            return await self._become_newest(view, newer)
        unconfirmed_backup = state.from_backup and lacks_a_witness
        if not keys_are_read or unconfirmed_backup:
            return self._set_hold(view, Hold(waits.for_connection("a control-plane host to confirm the records")))
        is_for_repair = view.monotonic >= self._next_repair and running_repairs.repair_needs_running_spec(view)
        if (running_spec.needs_running_spec(view) or is_for_repair) and not self._store.read_only:
            return await self._update(running_spec.with_running_spec_in_force)
        return self._set_hold(view, running_spec.hold_for_wrong_version(view))

    async def record(self, view: ClusterView, work: Sequence[Action]) -> bool:
        """Begin a generation if the records have changed, and announce it to the control-plane hosts.

        `work` are the actions that are about to change the cluster.
        """
        witnesses = generations.witnesses(view)
        is_managed = view.initialized and not view.spec.paused and not view.deleting
        if view.hold is not None or not is_managed:
            return False
        if not witnesses:  # old records could count up to the hosts' generation unnoticed
            return False
        if await self._record_mounts(view) or await self._leave_running_spec(view, work):
            return True
        current = view.state.current_generation
        parts = self._parts(view)
        if not current.number and not work:  # a cluster of an earlier release is left alone
            return False
        if generations.needs_generation(current, parts, has_work=any(not action.housekeeping for action in work)):
            return await self._begin_generation(view, parts)
        staying = (host for host in witnesses if not host.set_aside and not host.leaving)
        behind = [host.name for host in staying if host.facts is not None and host.facts.generation != current]
        return await self._announce(behind, current)

    async def _record_mounts(self, view: ClusterView) -> bool:
        """Record the mounts that hold the data of adopted hosts. This is no action, because it changes nothing but the record."""
        changed = missing_data.mounts_to_record(view)
        return bool(changed) and await self._update(lambda state: state.with_mounts(changed))

    async def _leave_running_spec(self, view: ClusterView, work: Sequence[Action]) -> bool:
        """Return from the running spec (`RanRecord`) to the accepted one, and forget it once no host runs it."""
        state = view.state

        def not_in_force(stored: StateRecord) -> StateRecord:
            return replace(stored, ran=replace(stored.ran, in_force=False))

        def forgotten(stored: StateRecord) -> StateRecord:
            if stored.accepted != state.accepted:  # another spec was accepted meanwhile
                return stored
            return replace(stored, ran=RanRecord())

        if state.ran.in_force:
            only_housekeeping = all(action.housekeeping for action in work)
            if only_housekeeping and running_spec.can_leave_running_spec(view) and not running_repairs.is_repair_unfinished(view):
                if has_failed_pull(view):
                    self._next_repair = view.monotonic + BETWEEN_FUTILE_REPAIRS
                return await self._update(not_in_force)
        elif state.ran.spec and running_spec.caught_up(view) and not running_repairs.network_keeps_running_spec(view):
            return await self._update(forgotten)
        return False

    async def _begin_generation(self, view: ClusterView, parts: dict[str, str]) -> bool:
        """Record the next generation, with these digests of the records' parts."""
        keys = generations.keys_digest(view.pki)

        def with_next_generation(stored: StateRecord) -> StateRecord:
            return replace(stored.with_generation(parts), backed_up_keys=stored.backed_up_keys or keys)

        return await self._update(with_next_generation)

    def _parts(self, view: ClusterView) -> dict[str, str]:
        """Return the digests that describe the current records in a generation, by part."""
        if self._spec is None or self._spec[0] is not view.spec:
            self._spec = view.spec, generations.spec_parts(view.spec)
        return self._spec[1] | generations.other_parts(view)

    def _set_hold(self, view: ClusterView, hold: Hold | None) -> bool:
        """Set or clear the hold, and return whether the view has another one."""
        self._observer.hold = hold
        return hold != view.hold

    async def _update(self, change: Callable[[StateRecord], StateRecord]) -> bool:
        """Change the state record, and return True because every view is out of date then."""
        await self._store.update(change)
        return True

    async def _become_newest(self, view: ClusterView, newer: Sequence[Generation]) -> bool:
        """Make these records the newest ones: begin a generation after the hosts', under a new manager."""
        parts = self._parts(view)
        manager = new_manager(view.state.holder, view.state.fence, int(view.now))

        def newest(state: StateRecord) -> StateRecord:
            state = generations.without_served_power_request(state, view, newer)
            return generations.with_superseding_generation(state, newer, manager, parts)

        return await self._update(newest)

    async def _take_over(self, view: ClusterView, newer: Sequence[Generation]) -> bool:
        """Import the hosts' keys, and make these records the newest ones.

        It is safe to repeat: after a crash the hosts still differ, or there is nothing left to import.
        """
        management = self._observer.ports.management
        ours = view.pki
        theirs = self._keys.imported(view)
        log.warning("taking the cluster over, as requested", extra={"cluster": f"{view.namespace}/{view.name}"})
        await self._store.update(lambda state: without_superseded_work(state, view, theirs))
        if ours is not None and theirs is not None and theirs != ours:
            await self._store.outdate_backups()
            signing_keys_differ = replace(theirs, encryption=ours.encryption) != ours
            if signing_keys_differ:
                await management.replace_pki(theirs)
            if theirs.encryption != ours.encryption:
                await management.replace_encryption(ours.encryption, theirs.encryption)
            await self._observer.records.load()
        return await self._become_newest(self._observer.view({}), newer)

    async def _announce(self, names: Sequence[str], generation: Generation) -> bool:
        """Send the generation to these hosts, once for each observation, and return whether any was asked.

        Jobs carry the generation too, but a change of a Node or the removal of a worker runs none on these hosts.
        """
        wanted = {name: (generation, self._observer.observations[name].finished) for name in names}
        due = [name for name in names if self._announced.get(name) != wanted[name]]
        self._announced |= wanted

        async def show(name: str) -> None:
            try:
                async with asyncio.timeout(TIMEOUT):
                    await self._observer.port(name).announce(self._observer.fence)
            except (SealError, TimeoutError) as error:  # it is tried again after the host's next observation
                log.info("showing %s the generation of the records: %r", name, error)

        if due:
            await asyncio.gather(*map(show, due))
        return bool(due)
