"""Runs the real engine against the model: operators start, die and are replaced while the model continues."""

from __future__ import annotations

import asyncio
import contextvars
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any

from sealcluster.api import APPROVE_REMOVAL_ANNOTATION, SealClusterSpec
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.errors import Fenced, TransientError
from sealcluster.core.safety.masking import own_mask
from sealcluster.engine.engine import Engine
from sealcluster.engine.polling import Pace
from sealcluster.engine.ports import Desired, Ports
from sealcluster.status.report import Report
from simulator import reused_results
from simulator.clock import OWNER, VirtualClock
from simulator.effects import CountedBackups, CountedBmcs, CountedHosts, CountedManagement, CountedWorkloads, Crash, CrashAt, Effects
from simulator.endless_waits import WaitChecks
from simulator.fake_management import FakeManagement
from simulator.fake_store import FakeStore
from simulator.model.bmcs import ModelBmcs
from simulator.model.certs import ModelCerts
from simulator.model.host import ModelHosts
from simulator.model.images import ModelImages
from simulator.model.kube import CONTROL_PLANE_TAINT
from simulator.model.machine import Machine
from simulator.model.model import Model
from simulator.model.workload import ModelWorkloads
from simulator.proofs import Proofs
from simulator.recording import RECORDER
from simulator.usable_nodes import UsableNodes

RESTART = 5.0
"""Seconds before an engine is started again after a transient error, as the manager does."""


@dataclass
class Operator:
    """One run of an operator: an engine with empty memory, its effects, and its reports."""

    name: str
    effects: Effects
    clock: VirtualClock
    engine: Engine | None = None
    task: asyncio.Task[Any] | None = None
    tasks: set[asyncio.Task[Any]] = field(default_factory=set)
    died: asyncio.Event = field(default_factory=asyncio.Event)
    reports: list[Report] = field(default_factory=list)
    finished: bool = False
    """True once all hosts are released and the records are deleted."""

    @property
    def last(self) -> Report | None:
        """The newest report."""
        return self.reports[-1] if self.reports else None

    async def kill(self) -> None:
        """End the process at once, whatever it is doing."""
        self.effects.dead = True
        tasks = [task for task in self.tasks if task is not asyncio.current_task()]
        for task in tasks:
            task.cancel()
        if self.task is not None and self.task is not asyncio.current_task():
            tasks.append(self.task)
        await asyncio.gather(*tasks, return_exceptions=True)


class Simulation:
    """One model with one cluster. Create it inside a running `VirtualLoop`."""

    def __init__(self, seed: int = 0, spec: SealClusterSpec | None = None, name: str = "demo", *, approves_removals: bool = False) -> None:
        self.seed = seed
        self.name = name
        self.approves_removals = approves_removals
        """True while the person means each edit, and approves the removal that the status names. Scenarios then never see it wait."""
        self.random = random.Random(seed)
        self.model = Model(seed)
        self.management = FakeManagement(name)
        self.images = ModelImages(self.model.timing)
        self.certs = ModelCerts(self.model.timing)
        self.workloads = ModelWorkloads(self.model)
        self.store = FakeStore()
        self.bmcs = ModelBmcs(self.model)
        self._usable_nodes = UsableNodes(self.model)
        self._proofs = Proofs(self.model)
        self.pace = Pace()
        """Polling pace, shared by all operators of this process. Several simulations may share one."""
        self.pods_apart_since: float | None = None
        """Since when reports say Ready although pods do not reach each other."""
        self.desired: Desired | None = None
        self.operators: list[Operator] = []
        self.on_report: Callable[[Report], None] = lambda _report: None
        self.wrap: Callable[[Ports], Ports] = lambda ports: ports
        """Changes the ports of each new operator."""
        self.replans = reused_results.is_sampled(seed)
        """True if each pass is compared with planning everything."""
        self.password = "secret"
        """That of the machines, while no fault has changed it."""
        asyncio.get_running_loop().set_exception_handler(self._unhandled)
        if spec is not None:
            self.submit(spec)

    def _unhandled(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Record unhandled exceptions as violations. Tasks of dead operators end with `Crash`, which is expected."""
        error = context.get("exception")
        if isinstance(error, BaseExceptionGroup):
            error = error.split(Crash)[1]
        if error is not None and not isinstance(error, Crash):
            self.model.ledger.violate(loop.time(), f"nobody handled: {context.get('message')}: {error!r}")

    # --- the spec ----------------------------------------------------------------------------------------------
    def submit(self, spec: SealClusterSpec, **more: Any) -> None:
        """Change the spec (a new generation). Adds machines to the network that do not exist yet."""
        generation = self.desired.generation + 1 if self.desired else 1
        self.desired = Desired(self.name, "default", generation, spec, **more)
        wanted = set() if self.desired.deleting else {str(host.name) for host in spec.hosts}
        for known in self.model.machines.values():
            known.is_in_spec = known.name in wanted
        self.model.note_spec(spec)
        for host in spec.hosts:
            if self.model.network.at(str(host.address)) is None:
                self.model.add(Machine(str(host.name), str(host.address)))
        if self.desired.deleting:
            record = self.state_id()
            if record:
                self.model.deleting.add(record)
        self._deliver(self.desired)

    def _deliver(self, desired: Desired) -> None:
        self.desired = desired
        self.model.removals.note_answers(desired.annotations)
        for operator in self.operators:
            if operator.engine is not None and not operator.effects.dead:
                operator.engine.update(desired)

    def _answer(self, report: Report) -> bool:
        """Show the person the removal that waits in this report. Return True if they deal with it."""
        removal, desired = report.view.removal, self.desired
        if removal is None or desired is None:
            return False
        self.model.removals.note_question(removal.digest, removal.hosts)
        if self.approves_removals and report.view.generation == desired.generation:
            self.model.note(f"the person approves the removal of {', '.join(removal.hosts)}")
            self._deliver(replace(desired, annotations={**desired.annotations, APPROVE_REMOVAL_ANNOTATION: removal.digest}))
        return self.approves_removals

    def state_id(self) -> str:
        """Cluster ID from the state record. Empty before the first operator has started."""
        return self.management.history[-1].cluster_id if self.management.history else ""

    # --- operators ---------------------------------------------------------------------------------------------
    @property
    def alive(self) -> list[Operator]:
        """Operators that work, the oldest first."""
        return [o for o in self.operators if not o.effects.dead and o.task is not None and not o.task.done()]

    def start(self, crash_at: CrashAt = 0, side: str = "before", clock_offset: float = 0.0) -> Operator:
        """Start a new operator with empty memory. Its store is empty too, unless another operator still uses that."""
        assert self.desired is not None
        if not self.alive:
            self.images.empty_store()
        number = len(self.operators) + 1
        effects = Effects(crash_at, side)
        operator = Operator(f"operator-{number}", effects, VirtualClock(clock_offset))
        effects.on_death = operator.died.set
        rng = random.Random(f"{self.seed}/{number}")
        ports = Ports(
            hosts=CountedHosts(ModelHosts(self.model, operator.clock), effects),
            images=self.images,
            certs=self.certs,
            management=CountedManagement(self.management, effects, is_directory=self.desired.managed_by is ManagedBy.COMMAND_LINE),
            workloads=CountedWorkloads(self.workloads, effects),
            backups=CountedBackups(self.store, effects),
            bmcs=CountedBmcs(self.bmcs, effects),
            clock=operator.clock,
            random=rng.random,
            token=lambda: f"{rng.getrandbits(24):06x}.{rng.getrandbits(64):016x}",
            new_id=lambda: f"{rng.getrandbits(64):016x}",
        )

        waits = WaitChecks(self.model)

        def listen(report: Report) -> None:
            effects.alive()
            RECORDER.note(report)
            waits.check(report)
            self._follow_drains(report)
            self._usable_nodes.report(report)
            self._proofs.report(report)
            for violation in reused_results.outdated(report.view) if self.replans else ():
                self.model.violate(violation)
            if self._answer(report):
                return
            operator.reports.append(report)
            self.on_report(report)

        with own_mask():
            context = contextvars.copy_context()
        context.run(OWNER.set, operator.tasks)
        self.model.note(f"{operator.name}: starts")
        self.operators.append(operator)
        operator.task = asyncio.get_running_loop().create_task(
            self._supervise(operator, self.wrap(ports), listen), name=operator.name, context=context
        )
        return operator

    def _follow_drains(self, report: Report) -> None:
        """Keep `Machine.is_updated_alone` current. The report tells only when an update begins and ends."""
        kube = self.model.kube_of(report.view.state.cluster_id)
        nodes = kube.nodes if kube is not None else {}
        draining = {action.host for action in report.running.values() if action.drains}
        for name, entry in report.view.state.inventory.items():
            machine = self.model.machines.get(name)
            if machine is not None and not entry.drained:
                others = (node for node in nodes.values() if node.name != name and node.ready)
                machine.is_updated_alone = name in draining and all(CONTROL_PLANE_TAINT in node.taints for node in others)

    async def _supervise(self, operator: Operator, ports: Ports, listen: Callable[[Report], None]) -> None:
        """Do what the manager does around an engine: restart it after transient errors, stop it when superseded."""
        while True:
            assert self.desired is not None
            operator.engine = Engine(self.desired, ports, holder=operator.name, listener=listen, pace=self.pace)
            try:
                await operator.engine.run(released)
                await ports.management.purge()
                operator.finished = True
                return
            except TransientError as error:
                self.model.note(f"{operator.name}: the engine ended: {error}")
                await asyncio.sleep(RESTART)

    async def until(self, holds: Callable[[Report], bool], limit: float, operator: Operator | None = None) -> Report:
        """Wait until a report of this operator (default: the newest) fulfils a condition.

        Also returns when the operator has finished (all hosts released, records deleted). Raises `Crash` if the operator died, `Fenced` if it was
        superseded, and AssertionError after `limit` virtual seconds.
        """
        target = operator or self.operators[-1]
        assert target.task is not None
        deadline = asyncio.get_running_loop().time() + limit
        seen = len(target.reports)
        while True:
            for report in target.reports[seen:]:
                if holds(report):
                    return report
            seen = len(target.reports)
            if target.died.is_set():
                await target.kill()
                raise Crash(f"{target.name} died at effect {target.effects.count}")
            if target.finished:
                return target.reports[-1]
            if target.task.done():
                target.task.result()
                raise AssertionError(f"{target.name}: the engine returned")
            if asyncio.get_running_loop().time() > deadline:
                raise AssertionError(f"not reached within {limit:.0f} virtual seconds; {describe(target.last)}")
            await asyncio.sleep(0.5)

    async def run_until(self, holds: Callable[[Report], bool], limit: float, crash_at: CrashAt = 0, side: str = "before") -> Report:
        """Run an operator that dies at `crash_at`, then replace it, until a report fulfils the condition."""
        self.start(crash_at, side)
        try:
            return await self.until(holds, limit)
        except (Crash, Fenced):
            self.start()
            return await self.until(holds, limit)

    async def end(self) -> None:
        """Stop operators and machines."""
        for operator in self.operators:
            await operator.kill()
        await self.model.end()
        self.images.close()


def released(report: Report) -> bool:
    """True if a deletion is complete: no host is left in the inventory."""
    return report.view.deleting and not report.view.state.inventory


def describe(report: Report | None) -> str:
    """Summarize a report in a few lines, for debugging."""
    if report is None:
        return "no report"
    lines = [f"ready={report.ready} unhealthy='{report.view.first_unhealthy or ''}' step={report.step}"]
    lines += [f"running {a.key}" for a in report.running.values()]
    for name, plan in report.plans.items():
        lines += [
            f"plan {name}: {a.title} on {a.host or 'cluster'} waiting for '{a.waiting_for or ''}' why {a.why!r}" for a in plan.actions
        ]
    lines += [f"problem {p}" for p in report.problems]
    return "\n  ".join(lines)
