"""Runs actions: each as soon as it can, those of one queue one after another. Stopping an action is always safe."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from collections.abc import Set as AbstractSet

from sealcluster.core.errors import Fenced, SealError, StateConflict
from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.ports import Progress
from sealcluster.core.view import ClusterView
from sealcluster.engine.action_results import ActionResults
from sealcluster.engine.executor import Executor
from sealcluster.engine.observer import Observer
from sealcluster.engine.planner import Planner
from sealcluster.phases import Context

log = logging.getLogger("sealcluster.engine")


class Scheduler:
    """The running actions of one engine, by queue."""

    def __init__(
        self,
        observer: Observer,
        executor: Executor,
        planner: Planner,
        results: ActionResults,
        resolve: Callable[[str, Progress], Awaitable[None]],
    ) -> None:
        self._observer = observer
        self._executor = executor
        self._planner = planner
        self._results = results
        self._resolve = resolve
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self.running: dict[str, Action] = {}
        self.progress: dict[str, str] = {}
        """The last progress line of each action, by queue."""
        self.blocked: set[str] = set()
        """Hosts with an orphaned job that kept an action from starting."""
        self.fenced: Fenced | None = None
        """Set when another operator took over. The engine then ends."""

    @property
    def hosts(self) -> frozenset[str]:
        """Hosts with a running action. The empty name stands for the cluster."""
        return frozenset(a.host for a in self.running.values())

    @property
    def changing(self) -> dict[str, Action]:
        """The running actions that bring the cluster to its spec, by queue."""
        return {queue: action for queue, action in self.running.items() if not action.housekeeping}

    @property
    def idle(self) -> bool:
        """True if nothing runs."""
        return not self._tasks

    def start(self, view: ClusterView, plans: Mapping[str, PhasePlan]) -> None:
        """Start every action that can run now."""
        if self._observer.desired.spec.paused:
            return
        self.blocked.clear()
        planned = [a for p in plans.values() for a in p.actions]
        self._results.keep_only({key for a in (*planned, *self.running.values()) for key in (a.key, a.undoes)})
        by_host: dict[str, list[Action]] = {}
        for action in self.running.values():
            by_host.setdefault(action.host, []).append(action)
        acting = {name for name in plans if self._planner.may_act(view, name)}
        for action in planned:
            if action.phase not in acting:
                continue
            if action.waiting_for or action.queue in self._tasks or self._results.backing_off(action, view.monotonic):
                continue
            if self._blocked_by_job(view, action, by_host.get(action.host, ())):
                self.blocked.add(action.host)
                continue
            if action.type.changes_members and any(other.type.changes_members for other in self.running.values()):
                continue
            if self._results.ineffective(action):
                continue
            self.running[action.queue] = action
            by_host.setdefault(action.host, []).append(action)
            self._tasks[action.queue] = asyncio.create_task(self._apply(view, action), name=action.key)

    async def finish(self, view: ClusterView, actions: Sequence[Action]) -> None:
        """Carry out these actions side by side, after all others were stopped."""
        await asyncio.gather(*(self._apply(view, action) for action in actions))

    def _blocked_by_job(self, view: ClusterView, action: Action, ours: Sequence[Action]) -> bool:
        """True if an orphaned job blocks this action: one of an earlier operator, or one whose connection was lost.

        An action that would start this very job may begin, and then waits for the job. `ours`: our running actions on this host.
        Deletion is never blocked, because cleaning ends whatever runs.
        """
        host = view.hosts.get(action.host)
        if host is None or host.facts is None or self._planner.is_teardown(action.phase):
            return False
        exclusive, parallel = self._planner.exclusive_jobs, self._planner.parallel_jobs
        jobs = {job.step for job in host.facts.jobs.values() if job.state == "running"} - {action.job} - self._planner.background_jobs
        ours = [a for a in ours if a.job not in self._planner.background_jobs]
        if action.parallel:
            return bool(jobs & (parallel | exclusive)) or any(a.job in exclusive for a in ours)
        if action.job in exclusive and ours:
            return True
        return bool(jobs - parallel) or (bool(jobs & parallel) and not ours)

    def pause(self) -> None:
        """Cancel everything: running jobs end on their hosts, and no action starts its next step."""
        for task in self._tasks.values():
            task.cancel()

    def cancel(self, phases: AbstractSet[str]) -> None:
        """Cancel the actions of these phases, as a pause does."""
        for queue, action in self.running.items():
            if action.phase in phases:
                self._tasks[queue].cancel()

    def cancel_obsolete(self, view: ClusterView, plans: Mapping[str, PhasePlan]) -> None:
        """Cancel actions on hosts that are leaving, unless they are planned there. Their jobs end by themselves, or cleaning ends them; this is as safe
        as a crash."""
        for queue, action in self.running.items():
            phase, host = self._planner.phases[action.phase], view.hosts.get(action.host)
            leaving = host is not None and host.leaving and not phase.acts_on_leaving_hosts
            planned = leaving and any(a.key == action.key for a in plans.get(action.phase, PhasePlan()).actions)
            if phase.cancel_on_deletion and (view.deleting or (leaving and not planned)):
                self._tasks[queue].cancel()

    async def wait(self, event: asyncio.Event, others: AbstractSet[asyncio.Task[None]], seconds: float) -> bool:
        """Wait until an action or another task ends or the event is set. Returns False after `seconds` without any of these."""
        waiter = asyncio.create_task(event.wait())
        try:
            done, _ = await asyncio.wait({*self._tasks.values(), *others, waiter}, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
        finally:
            waiter.cancel()
        return bool(done)

    def collect(self) -> tuple[Action, ...]:
        """Remove actions that have ended and return the cancelled ones. Raises errors that an action could not contain."""
        cancelled = []
        for queue in [queue for queue, task in self._tasks.items() if task.done()]:
            task, action = self._tasks.pop(queue), self.running.pop(queue)
            self.progress.pop(queue, None)
            if task.cancelled():
                cancelled.append(action)
            else:
                task.result()
        return tuple(cancelled)

    async def stop(self) -> None:
        """Cancel all actions. Jobs go on on their hosts, and the next engine finds them."""
        for task in self._tasks.values():
            task.cancel()
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)
        self._tasks.clear()
        self.running.clear()

    async def refresh_after(self, ended: Sequence[Action]) -> None:
        """Observe what these actions may have changed, and whatever became stale meanwhile."""
        touched: set[str] = set()
        phases = self._planner.phases
        for action in ended:
            if not action.host:
                await self._observer.load_records()
            touched.update(phases[action.phase].stale_hosts(lambda: self._observer.view({}), action))
        touched |= self._observer.stale
        self._observer.stale = set()
        await self._observer.observe_hosts(sorted(touched))
        if any(phases[action.phase].changes_nodes for action in ended):
            await self._observer.observe_cluster()

    async def _apply(self, view: ClusterView, action: Action) -> None:
        """Carry out the action, then observe what it changed. It has ended only then; other actions do not wait for this."""
        await self._carry_out(view, action)
        if self.fenced is None:
            await self.refresh_after((action,))

    async def _carry_out(self, view: ClusterView, action: Action) -> None:
        phase = self._planner.phases[action.phase]
        log.info(
            "%s: %s", phase.title, action.title, extra={"cluster": view.name, "host": action.host, "phase": action.phase, "why": action.why}
        )
        try:
            async with self._observer.budgets.of(action):
                await phase.apply(self._context(action, view), view, action)
        except Fenced as error:
            self.fenced = error
        except StateConflict as error:
            self._results.conflicted(action, error)
        except SealError as error:
            self._results.failed(action, error)
        except ExceptionGroup as group:
            self._results.failed_together(action, group)
        except Exception as error:
            log.exception("internal error", extra={"cluster": view.name, "host": action.host, "phase": action.phase})
            self._results.broke(action, error)
        else:
            self._results.succeeded(action)

    def _context(self, action: Action, view: ClusterView) -> Context:
        observer = self._observer

        def progress(text: str) -> None:
            if text:
                self.progress[action.queue] = text
            else:
                self.progress.pop(action.queue, None)

        def remember_differences(host: str, lines: Sequence[str]) -> None:
            if lines:
                observer.differences[host] = tuple(lines)
                log.info("cleaned; differs from before the claim: %s", ", ".join(lines), extra={"cluster": view.name, "host": host})

        return Context(
            self._executor.for_plan(view),
            observer.ports.certs,
            observer.ports.clock,
            lambda arch: self._resolve(arch, progress),
            progress,
            observer.ports.token,
            observer.drained.add,
            remember_differences,
        )
