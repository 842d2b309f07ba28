"""Observes the hosts of one cluster over SSH, and keeps one `Observation` for each.

A script on the host prints its facts in one round trip. A host that does not answer is normal, so the error is kept as the
observation's result instead of being raised, and the host is tried again after a growing pause. Its former facts are dropped: nobody may
decide on the state in which a host was before it went silent.

Observations of one host can overlap, because the engine polls while actions end. They are therefore numbered, and the result of an
older one never replaces that of a newer one. Otherwise a finished job could appear to be missing, and would be run again.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from sealcluster.api import Host, Reason
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.errors import HostAnswers, SealError, TerminalError
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import BOOT_TIME, HostView, data_symptom
from sealcluster.core.network.network_facts import misses_service_changes
from sealcluster.core.plan import CONNECT, Problem
from sealcluster.core.ports import FactsQuery, HostPort, HostTarget
from sealcluster.core.repair.symptoms import RUNTIME, Part, starts_no_pod
from sealcluster.core.safety.activities import was_powered_on
from sealcluster.core.state.hosts import UNKNOWN_MACHINE
from sealcluster.engine.async_utils import decisive_error, monotonic
from sealcluster.engine.backoff import delay
from sealcluster.engine.hosts.connections import own_refused_key, remedy_for_swap, target
from sealcluster.engine.hosts.facts_query import POD_TEST, facts_query
from sealcluster.engine.hosts.observations import Observation, ReturnedFacts
from sealcluster.engine.keys.observed_certificates import check_host_certificates
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.observers.logins import Logins

BOOT_POLL = 5.0
"""Longest pause in seconds between two attempts to reach a host that probably reboots for its update."""
HANG = 20.0
"""Seconds from which a failed observation counts as one that hung. A login may take minutes."""


class HostObserver:
    """Writes what `Knowledge` holds about hosts."""

    def __init__(self, known: Knowledge, logins: Logins) -> None:
        self._known = known
        self._logins = logins

    def reset_backoff(self, *, keep_refusals: bool) -> None:
        """Make each unreachable host due for another attempt now. Without `keep_refusals`, each host also starts a new test pod."""
        for observation in self._known.observations.values():
            observation.retry_at = 0.0
            observation.failures = 0
            if not keep_refusals:
                observation.pod_tested_at = float("-inf")

    def note_drained(self, name: str) -> None:
        """Remember that the host's Node was drained for its removal. This is forgotten once the host is released or joins again."""
        self._known.drained.add(name)

    def note_last_replicas(self, name: str, workloads: Sequence[str]) -> None:
        """Remember the workloads that lose their last pod in the host's drain. Its next drain replaces them."""
        self._known.evicted_last_replicas[name] = tuple(workloads)

    def note_differences(self, name: str, lines: Sequence[str]) -> None:
        """Remember how a cleaned host differs from the time before it was claimed. This is forgotten once the host is released."""
        self._known.differences[name] = tuple(lines)

    async def observe_all(self, skip: frozenset[str]) -> None:
        """Observe the hosts of the spec and of the inventory, except those in `skip`, and forget the hosts that neither has."""
        names = self._known.names()
        for gone in self._known.observations.keys() - set(names):
            del self._known.observations[gone]
            self._known.network.saw_host(gone, None, None, monotonic())
        await self.observe_many(name for name in names if name not in skip)
        if self._known.first_keys.recorded(self._known.state, self._known.in_force.spec) != self._known.state:
            await self._record_keys()

    async def observe_many(self, names: Iterable[str], returned: Mapping[str, ReturnedFacts] | None = None) -> None:
        """Observe these hosts concurrently. A key that was trusted on first use is on record when this returns."""
        try:
            async with asyncio.TaskGroup() as group:
                for name in names:
                    if self._has_left_for_good(name):
                        self._known.observations[name].observed_at = monotonic()  # it would be due again at once
                    else:
                        group.create_task(self.observe(name, returned.get(name) if returned else None))
        except ExceptionGroup as errors:
            raise decisive_error(errors) from errors
        if self._known.first_keys.has_unrecorded:
            await self._record_keys()

    def _has_left_for_good(self, name: str) -> bool:
        """Return True for a host that a deletion has released. A deletion may wait for days, and must not keep logging in there."""
        if not self._known.in_force.deleting or name in self._known.state.inventory:
            return False
        facts = self._known.facts.get(name)
        return facts is not None and (facts.owner is None or facts.owner.cluster_id != self._known.state.cluster_id)

    async def _record_keys(self) -> None:
        """Write the host keys that were trusted on first use to the state record, unless that is read-only."""
        if self._known.state_store.read_only:
            return
        await self._known.state_store.update(lambda state: self._known.first_keys.recorded(state, self._known.in_force.spec))
        self._known.first_keys.mark_recorded()

    def query_for_job(self, name: str) -> FactsQuery | None:
        """Return what a job may observe on this host at its end; None if a probe or a test pod is due, which need their own timing."""
        if name not in self._known.observations or self._known.network.probe_for(name, monotonic()) is not None:
            return None
        query = facts_query(self._known, name)
        return None if query.pod else query

    async def observe(self, name: str, returned: ReturnedFacts | None = None) -> None:
        """Observe one host. An error is kept as the reason why it is unreachable.

        The host is not asked if a job has just `returned` the answer to the same query, and no observation may be newer.
        """
        observation = self._known.observations.setdefault(name, Observation())
        last_began = observation.observed_at
        observation.started += 1
        number = observation.started
        now = monotonic()
        spec = self._known.host_spec(name)
        entry = self._known.state.inventory.get(name)
        self._forget_removal(name)
        if spec is None and entry is None:
            self._known.observations.pop(name, None)
            return
        expected = self._known.data.expected()
        reach: HostTarget | None = None
        connection: HostPort | None = None
        try:
            observation.observed_at = now
            reach = await target(self._known.in_force, self._known.secrets, spec, entry, self._known.first_keys)
            if entry is None:
                reach = _with_observed_key(reach, observation)
            login = (reach.credentials.version, reach.keys.replaced if entry is None else ())
            if observation.is_backing_off(login, now):
                return
            observation.login = login
            async with self._known.budgets.observe:
                connection = self._logins.connect(name, reach)
                began = monotonic()
                probe = self._known.network.probe_for(name, began)
                query = facts_query(self._known, name, probe.query if probe else None)
                is_same_endpoint = observation.facts_from == (reach.address, reach.port)
                if returned is not None and is_same_endpoint and returned.answers(query, since=last_began):
                    facts, now = returned.facts, returned.not_before
                    expected = None  # they are older than that
                    connection = None  # it has shown no key this time
                else:
                    facts = await connection.facts(query)
        except SealError as error:
            if number >= observation.finished:
                self._record_failure(name, observation, error, number, now)
            return
        finally:
            if reach is not None and connection is not None:
                self._note_keys(observation, reach, connection, claimed=entry is not None)
        if number < observation.finished:
            return  # an observation that began later was faster
        observation.finished = number
        if misses_service_changes(query.network, facts.network_probe):
            facts = replace(facts, misses_service_changes=True)
        self._known.network.saw_host(name, facts, probe, began)
        self._known.data.saw_host(name, facts, expected)
        has_pod_test = query.pod and RUNTIME not in facts.pending_tests  # the test pod stays due until containerd answers
        await self._take_facts(name, observation, facts, reach, now, has_pod_test=has_pod_test)

    async def _take_facts(
        self, name: str, observation: Observation, facts: HostFacts, reach: HostTarget, now: float, *, has_pod_test: bool
    ) -> None:
        """Make these facts the host's latest, and update what follows from them."""
        is_first_test = has_pod_test and observation.pod_tested_at == float("-inf")
        if starts_no_pod(facts) and not starts_no_pod(observation.facts):
            self._make_pod_tests_due(now)
        self._record_facts(observation, observation.with_pod_test(facts, now, is_tested=has_pod_test), reach, now)
        if has_pod_test:
            is_first_test |= observation.untested
            observation.track_pod_test()
        self._track_health(name, observation, now, is_first_test=is_first_test)
        check_host_certificates(self._known, name, observation)
        await self._catch_up(name, facts, observation.host_key)

    def _make_pod_tests_due(self, now: float) -> None:
        """Let each host start a test pod soon. A common cause must show before a repair moves pods to the hosts that share it."""
        for observation in self._known.observations.values():
            observation.pod_tested_at = min(observation.pod_tested_at, now - POD_TEST)

    def _note_keys(self, observation: Observation, reach: HostTarget, connection: HostPort, *, claimed: bool) -> None:
        """Note the keys that the host and its jump hosts have shown, even if the login has failed."""
        if connection.host_key:
            observation.host_key = connection.host_key
            observation.host_key_from = (reach.address, reach.port)
        has_user = self._known.in_force.managed_by is ManagedBy.COMMAND_LINE
        self._known.first_keys.learn(reach, connection.host_key, connection.bastion_keys, claimed=claimed, has_user=has_user)

    def _record_facts(self, observation: Observation, facts: HostFacts, reach: HostTarget, now: float) -> None:
        """Note the facts of a successful observation that began at `now`, and end the host's backoff."""
        observation.facts = replace(facts, network_probe=None, pod_probe=None)
        observation.facts_from = (reach.address, reach.port)
        observation.clock = self._known.ports.clock.now() + facts.skew - (monotonic() - observation.observed_at)
        observation.facts_at = now
        observation.error = observation.refused_key = None
        observation.silent_since = None
        observation.hangs = False
        observation.failures = 0
        observation.retry_at = 0.0
        observation.track_pods(now)

    def _track_health(self, name: str, observation: Observation, now: float, *, is_first_test: bool) -> None:
        """Update the host's symptoms. A host must pass a test pod after its drain, and all tests after a repair, before it counts as well."""
        is_treated = self._known.state.is_treated(name)
        entry = self._known.state.inventory.get(name)
        is_drained = drained_for(entry) is not None
        of_data = data_symptom(HostView(name, entry=entry, facts=observation.facts))
        if is_treated or self._known.network.conclusive:
            observation.track_symptoms(now, tuple(Part), of_data)
        else:
            at_once = [Part.POD, Part.UNANSWERED] if is_first_test else []
            if not is_drained:  # a disk that comes late in the reboot for an update must not end the command
                at_once += [Part.MOUNT, Part.DIRECTORY]
            observation.track_symptoms(now, at_once, of_data)
        lacks_agent = bool(observation.symptoms) and (
            not self._known.cluster.reachable or name in self._known.network_verdict().without_agent
        )
        observation.track_verdict(now, is_treated=is_treated, lacks_agent=lacks_agent)
        if is_drained:
            observation.forget_pod_test()

    def _forget_removal(self, name: str) -> None:
        """Forget what was noted during the host's removal, once it is released or joins again."""
        entry = self._known.state.inventory.get(name)
        if entry is None or not entry.has_begun_to_leave:
            self._known.drained.discard(name)
        if entry is None:
            self._known.differences.pop(name, None)

    async def _catch_up(self, name: str, facts: HostFacts, host_key: str) -> None:
        """Record what a host of ours shows and recovered records lack: its fencing number and its identity."""
        if facts.owner is None or facts.owner.cluster_id != self._known.state.cluster_id:
            return
        if facts.fence > self._known.state.fence:
            await self._known.state_store.raise_fence(facts.fence)
        entry = self._known.state.inventory.get(name)
        lacks_identity = entry is not None and entry.machine_id == UNKNOWN_MACHINE
        if lacks_identity and not self._known.state_store.read_only:
            await self._known.state_store.update(lambda state: state.with_machine(name, facts.machine_id, host_key))

    def _record_failure(self, name: str, observation: Observation, error: SealError, number: int, now: float) -> None:
        """Note why the observation with this number has failed, and when to try the host again."""
        observation.finished = number
        observation.failures += 1
        if observation.error is None:
            observation.unreachable_since = now
            observation.left_as_announced = observation.announces_shutdown(monotonic())
        terminal = isinstance(error, TerminalError)
        entry = self._known.state.inventory.get(name)
        may_reboot = (entry is not None and (drained_for(entry) is Purpose.UPDATE or entry.preparing)) or self._known.state.is_treated(name)
        is_switched_on = was_powered_on(self._known.state, name) and not terminal
        may_be_booting = is_switched_on or (may_reboot and not terminal and now - observation.unreachable_since < BOOT_TIME)
        pause = delay(error.reason, observation.failures, terminal=terminal, jitter=self._known.ports.random())
        if may_be_booting:
            pause = min(pause, BOOT_POLL)
        observation.retry_at = now + pause
        observation.failed_at = monotonic()
        observation.hangs = observation.failed_at - now >= HANG
        spec = self._known.host_spec(name)
        if not _is_silence(error, name, spec):
            observation.silent_since = None
        elif observation.silent_since is None:
            observation.silent_since = now
        of_swap = remedy_for_swap(error, self._known.state, spec)
        remedy = of_swap or error.remedy
        observation.refused_key = None if of_swap else own_refused_key(error, name)
        observation.error = Problem(error.reason, error.message, name, CONNECT, remedy, terminal=terminal)
        observation.facts = observation.verdict = None
        observation.forget_pod_test()
        self._known.network.saw_host(name, None, None, now)
        self._known.data.saw_host(name, None, None)
        observation.track_pods(now)
        observation.track_symptoms(now)


def _is_silence(error: SealError, name: str, spec: Host | None) -> bool:
    """Return True if the host's own port was tried, and nothing has answered. A jump host that is down proves nothing."""
    is_forwarded = spec is not None and bool(spec.forwarded)  # the router may be the one that answers
    has_answered = isinstance(error, HostAnswers) and not is_forwarded
    return error.reason is Reason.HOST_UNREACHABLE and error.host == name and not has_answered


def _with_observed_key(reach: HostTarget, observation: Observation) -> HostTarget:
    """Return the target of an unclaimed host, pinned to the key that it last showed there unless it has a pinned one.

    A host that was unclaimed a moment ago and is still in the spec must be the machine that we know.
    """
    if observation.facts is None or observation.host_key_from != (reach.address, reach.port):
        return reach
    pinned = reach.keys.pinned or observation.host_key
    return replace(reach, keys=replace(reach.keys, pinned=pinned))
