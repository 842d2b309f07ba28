"""Keeps old records, and a second manager, from changing a cluster. See "Old records" in docs/architecture.md.

It runs before every plan. It compares the records with the hosts and sets `Observer.hold`. While nothing differs, it
begins a generation for each change of the records and shows it to the control-plane hosts.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from sealcluster.api import TAKE_OVER_ANNOTATION, SealClusterSpec
from sealcluster.core.errors import SealError
from sealcluster.core.generation import Generation, new_manager
from sealcluster.core.plan import Action, Hold, PhasePlan
from sealcluster.core.state import RanRecord, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.engine.key_reader import TIMEOUT, KeyReader
from sealcluster.engine.observer import Observer
from sealcluster.engine.take_over import before_import
from sealcluster.phases import Phase
from sealcluster.rules import generations, running_spec, waits

log = logging.getLogger("sealcluster.engine")


def held(view: ClusterView, phases: Mapping[str, Phase], plans: dict[str, PhasePlan]) -> dict[str, PhasePlan]:
    """The plans under the view's hold: all but snapshots waits. So people can see what a take-over would do."""
    hold = view.hold
    if hold is None:
        return plans
    return {
        name: plan
        if _goes_on(view, phases[name])
        else replace(plan, actions=tuple(replace(a, waiting_for=hold.waiting_for, watch=()) for a in plan.actions))
        for name, plan in plans.items()
    }


def forbidden(view: ClusterView, phases: Mapping[str, Phase]) -> set[str]:
    """Names of the phases whose running actions must end now, because the records have turned out to be old."""
    outdated = view.hold is not None and view.hold.take_over
    return {name for name, phase in phases.items() if outdated and not _goes_on(view, phase)}


def _goes_on(view: ClusterView, phase: Phase) -> bool:
    """A restore brings an operator inside the cluster back with old records. Even its snapshots would fence the command that restores."""
    return phase.local or not (phase.needs_records or view.inside)


class RecordsGuard:
    """Its methods return True if the view that they were given is out of date now."""

    def __init__(self, observer: Observer) -> None:
        self._observer = observer
        self._store = observer.state_store
        self._keys = KeyReader(observer)
        self._spec: tuple[SealClusterSpec, dict[str, str]] | None = None
        """The last spec and its parts: one of 2,000 hosts must not be hashed in every pass."""
        self._announced: dict[str, tuple[Generation, int]] = {}
        """By host: the generation that was last sent there, and the number of the observation that led to it."""

    async def review(self, view: ClusterView) -> bool:
        """Compare the records with the hosts. Take the cluster over if nothing differs, or if a person asks for it."""
        state = view.state
        if not (view.initialized or state.rebuild or view.deleting):
            return self._hold(view, None)
        if await self._keys.read(view):
            return True
        newer = [generation for generation in generations.shown(view) if not state.knows(generation)]
        if newer and not self._store.read_only and (not state.from_backup or state.newer_generation != str(newer[0])):
            # These hosts may be out of reach later. And if another replica has taken over, this write tells us.
            return await self._update(lambda s: replace(s, from_backup=True, newer_generation=str(newer[0])))
        return await self._compare(view, newer)

    async def _compare(self, view: ClusterView, newer: Sequence[Generation]) -> bool:
        state = view.state
        found, unknown_keys = generations.differences(view, newer, self._parts(view)), self._keys.unknown(view)
        can_tell = self._keys.complete(view) and bool(generations.witnesses(view) or not view.initialized or view.deleting)
        may_write = can_tell and not self._store.read_only and not view.spec.paused
        if found or unknown_keys:
            hold = generations.outdated(view, found, unknown_keys)
            if may_write and view.annotations.get(TAKE_OVER_ANNOTATION) == hold.take_over:
                return await self._take_over(view, newer)
            return self._hold(view, hold)
        if state.from_backup and may_write:
            return await self._continue(view, newer)
        if not self._keys.complete(view) or (state.from_backup and not can_tell):
            return self._hold(view, Hold(waits.for_connection("a control-plane host to confirm the records")))
        if running_spec.must_return(view) and not self._store.read_only:
            return await self._update(running_spec.in_force)
        return self._hold(view, running_spec.wrong_version(view))

    async def record(self, view: ClusterView, work: Sequence[Action]) -> bool:
        """Begin a generation if the records have changed, and show it. `work`: what is about to change it."""
        state, witnesses = view.state, generations.witnesses(view)
        # Without a witness, old records could count up to the hosts' generation unnoticed.
        if view.hold is not None or view.spec.paused or view.deleting or not view.initialized or not witnesses:
            return False
        if state.ran.in_force:
            if all(action.housekeeping for action in work) and running_spec.may_go_on(view):
                return await self._update(lambda s: replace(s, ran=replace(s.ran, in_force=False)))
        elif state.ran.spec and running_spec.caught_up(view):
            return await self._update(lambda s: replace(s, ran=RanRecord()) if s.accepted == state.accepted else s)
        current, parts = state.current_generation, self._parts(view)
        if not current.number and not work:  # a cluster of an earlier release is left alone
            return False
        if not parts.items() <= dict(current.parts).items():
            keys = generations.keys_digest(view.pki)
            return await self._update(lambda s: replace(s.with_generation(parts), backed_up_keys=s.backed_up_keys or keys))
        staying = (host for host in witnesses if not host.maintenance and not host.leaving)
        behind = [host.name for host in staying if host.facts is not None and host.facts.generation != current]
        return await self._announce(behind, current)

    def _parts(self, view: ClusterView) -> dict[str, str]:
        if self._spec is None or self._spec[0] is not view.spec:
            self._spec = view.spec, generations.spec_parts(view.spec)
        return self._spec[1] | generations.other_parts(view)

    def _hold(self, view: ClusterView, hold: Hold | None) -> bool:
        self._observer.hold = hold
        return hold != view.hold

    async def _update(self, change: Callable[[StateRecord], StateRecord]) -> bool:
        await self._store.update(change)
        return True

    async def _continue(self, view: ClusterView, newer: Sequence[Generation]) -> bool:
        """Make these records the newest ones."""
        parts = self._parts(view)
        manager = new_manager(view.state.holder, view.state.fence, int(view.now))
        return await self._update(lambda state: generations.continued(state, newer, manager, parts))

    async def _take_over(self, view: ClusterView, newer: Sequence[Generation]) -> bool:
        """Import the hosts' keys. After a crash the hosts still differ, or there is nothing left to import."""
        management, ours, theirs = self._observer.ports.management, view.pki, self._keys.imported(view)
        log.warning("taking the cluster over, as requested", extra={"cluster": f"{view.namespace}/{view.name}"})
        await self._store.update(lambda state: before_import(state, view, theirs))
        if ours is not None and theirs is not None and theirs != ours:
            await self._store.outdate_backups()
            if replace(theirs, encryption=ours.encryption) != ours:
                await management.replace_pki(theirs)
            if theirs.encryption != ours.encryption:
                await management.replace_encryption(ours.encryption, theirs.encryption)
            await self._observer.load_records()
        return await self._continue(self._observer.view({}), newer)

    async def _announce(self, names: Sequence[str], generation: Generation) -> bool:
        """Jobs carry the generation too, but a change of a Node or the removal of a worker runs none on these hosts."""
        wanted: Mapping[str, tuple[Generation, int]] = {name: (generation, self._observer.observations[name].finished) for name in names}
        due = [name for name in names if self._announced.get(name) != wanted[name]]
        self._announced |= wanted

        async def show(name: str) -> None:
            try:
                async with asyncio.timeout(TIMEOUT):
                    await self._observer.port(name).announce(self._observer.fence)
            except (SealError, TimeoutError) as error:  # again after the host's next observation
                log.info("showing %s the generation of the records: %r", name, error)

        if due:
            await asyncio.gather(*map(show, due))
        return bool(due)
