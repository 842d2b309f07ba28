"""Delivers edits and requests to the engine in the way of each of the three managers."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from sealcluster.api import POWER_ANNOTATION, RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION, SealClusterSpec
from sealcluster.api.remedies import ManagedBy
from sealcluster.cli.managers.local import _has_snapshots
from sealcluster.cli.session import run_to_end
from sealcluster.core.errors import TransientError
from sealcluster.engine.command_end import is_finished
from sealcluster.engine.engine import Engine
from sealcluster.engine.ports import Ports
from sealcluster.phases import PHASES, Phase
from sealcluster.phases.backups import StoreBackups
from sealcluster.phases.etcd_snapshots import EtcdSnapshots
from sealcluster.rules.self_managed.self_management import refused_inside
from sealcluster.status.report import Report
from simulator.model.machine import Machine
from simulator.simulation import Operator, Simulation


class ManagedSimulation(Simulation):
    """A simulation in which the engine of the command line ends with its command."""

    def submit(self, spec: SealClusterSpec, **more: Any) -> None:
        """Change the SealCluster. As in an API server, an annotation makes no new generation."""
        old = self.desired
        if old is not None and old.spec == spec and old.deleting == more.get("deleting", False):
            self.desired = replace(old, generation=old.generation - 1)
        super().submit(spec, **more)

    async def _supervise(self, operator: Operator, ports: Ports, listen: Callable[[Report], None]) -> None:
        assert self.desired is not None
        if self.desired.managed_by is not ManagedBy.COMMAND_LINE:
            await super()._supervise(operator, ports, listen)
            return
        until: Callable[[Report], bool] = partial(is_finished, asked=self.desired.annotations)
        phases: Sequence[Phase] = PHASES
        if self.desired.annotations.keys() == {SNAPSHOT_ANNOTATION}:  # `sealcluster snapshots --take` shows no status
            until, phases, listen = _has_snapshots, (EtcdSnapshots(), StoreBackups(at_once=True)), lambda _report: None
        operator.engine = Engine(self.desired, ports, holder=operator.name, listener=listen, pace=self.pace, phases=phases)
        try:
            report = await run_to_end(operator.engine, lambda report: until(report) and not self._is_being_approved(report))
        except TransientError as error:
            self.model.note(f"{operator.name}: the command fails: {error}")
            return
        self.model.note(f"{operator.name}: the command ends, {'Ready' if report.ready else 'not Ready'}")
        if report.released:
            await ports.management.purge()
            operator.finished = True

    def _is_being_approved(self, report: Report) -> bool:
        """Return True if the command goes on, as one does whose question about the hosts is answered."""
        return self.approves_removals and report.view.removal is not None


@dataclass
class _Change:
    """All that a person has asked for at one moment."""

    spec: SealClusterSpec
    asked: dict[str, str] = field(default_factory=dict)


class Manager:
    """Starts and stops the engine.

    An outside operator always runs. Each command interrupts the last one, and its annotations end with it. The operator of a
    self-managed cluster lives on a control-plane host, and has its records only while an API server answers. For what it cannot do, the
    command line takes the cluster back.
    """

    def __init__(self, sim: ManagedSimulation, kind: ManagedBy) -> None:
        self._sim, self.kind = sim, kind
        self.in_charge: ManagedBy = kind if kind is ManagedBy.OUTSIDE_OPERATOR else ManagedBy.COMMAND_LINE
        self.annotations: dict[str, str] = {}
        """Those of the SealCluster that an operator reads."""
        self.retry = ""
        self.deleting = False
        self.started_at = self._ran_at = sim.model.now()
        self._change: _Change | None = None
        self._boot_id = ""
        """That of the host on which the operator inside the cluster runs."""
        sim.wrap = lambda ports: replace(ports, boot_id=self._boot_id)

    @property
    def by_commands(self) -> bool:
        """True while the command line manages the cluster."""
        return self.in_charge is ManagedBy.COMMAND_LINE

    @property
    def idle_for(self) -> float:
        """The seconds for which no engine has run, or none could write its status."""
        return self._sim.model.now() - self._ran_at

    def report(self) -> Report | None:
        """Return what a person sees of the newest edit: the status, or the output of the last command."""
        sim = self._sim
        report = sim.operators[-1].last if sim.operators else None
        if report is None or sim.desired is None or self._change is not None or sim.operators[-1].effects.dead:
            return None
        if sim.management.down:
            return None
        is_current = report.view.generation == sim.desired.generation and report.view.annotations == sim.desired.annotations
        return report if is_current else None

    def send(self, spec: SealClusterSpec, asked: Mapping[str, str]) -> None:
        """Apply this spec and make these requests with the next step."""
        self._change = _Change(spec, {**(self._change.asked if self._change else {}), **asked})

    async def stop(self) -> None:
        """Kill the engine. The next step starts another operator, but no command."""
        self._boot_id = ""
        for operator in self._sim.alive:
            await operator.kill()

    async def take_back(self) -> None:
        """Let the command line manage a self-managed cluster."""
        self._sim.model.note("the command line takes the cluster back")
        self.in_charge, self._sim.management.down = ManagedBy.COMMAND_LINE, False
        await self.stop()

    async def step(self) -> None:
        """Deliver what was sent, and start or stop the operator."""
        sim = self._sim
        if sim.operators and (task := sim.operators[-1].task) and task.done() and not sim.operators[-1].effects.dead:
            assert task.exception() is None, f"the engine ended: {task.exception()!r}"
        if sim.operators and sim.operators[-1].finished:
            return
        if self._change is not None:
            await self._deliver(self._change)
        if self.kind is ManagedBy.OWN_OPERATOR:
            await self._follow_pod()
        elif self.kind is ManagedBy.OUTSIDE_OPERATOR and not sim.alive:
            self._start()
        if sim.alive and not sim.management.down:
            self._ran_at = sim.model.now()

    async def _deliver(self, change: _Change) -> None:
        self._change = None
        if self._sim.desired is not None and self._sim.desired.deleting and not self.deleting:
            await self.stop()  # a resource that is applied anew gets a new engine
        if self.in_charge is ManagedBy.OWN_OPERATOR and self._needs_command_line(change):
            await self.take_back()
        if self.by_commands:
            await self.stop()
            self._submit(change.spec, change.asked)
            self.retry = ""
            self._start()
        else:
            self.annotations |= change.asked
            self._submit(change.spec, self.annotations)

    def _submit(self, spec: SealClusterSpec, annotations: Mapping[str, str]) -> None:
        self._sim.model.note(f"{self.in_charge} gets {annotations}")
        self._sim.submit(spec, annotations=dict(annotations), retry=self.retry, deleting=self.deleting, managed_by=self.in_charge)

    def _start(self) -> None:
        self.started_at = self._ran_at = self._sim.model.now()
        self._sim.start()

    def _needs_command_line(self, change: _Change) -> bool:
        sim = self._sim
        assert sim.desired is not None
        is_refused = any(refused_inside(sim.name, sim.desired.spec, change.spec, sim.management.history[-1]))
        return is_refused or self.deleting or RESTORE_ANNOTATION in change.asked or not self._api_answers()

    async def _follow_pod(self) -> None:
        sim = self._sim
        assert sim.desired is not None
        if self.by_commands:
            if not self._can_hand_over():
                return
            sim.model.note("the cluster is handed over")
            self.in_charge = ManagedBy.OWN_OPERATOR
            if POWER_ANNOTATION in sim.desired.annotations:
                self.annotations.pop(POWER_ANNOTATION, None)
            self._submit(sim.desired.spec, self.annotations)
        sim.management.down = not self._api_answers()
        places = {machine.boot_id: machine for machine in self._hosts_for_pod()}
        loses_lease = sim.management.down and len(sim.desired.spec.control_plane()) > 1  # a single replica needs none
        if loses_lease or self._boot_id not in places:
            await self.stop()
        if places and not sim.alive and not sim.management.down:
            self._boot_id = next(iter(places))
            self._start()

    def _can_hand_over(self) -> bool:
        report = self.report()
        return report is not None and report.ready and not self._sim.alive and not self.deleting

    def _api_answers(self) -> bool:
        model = self._sim.model
        kube = model.kube_of(self._sim.state_id())
        assert kube is not None
        return any(model.control_planes.api_up(model.machine(node.machine), kube, model.now()) for node in kube.nodes.values())

    def _hosts_for_pod(self) -> list[Machine]:
        """Return the control-plane hosts on which the operator can run."""
        model = self._sim.model
        kube = model.kube_of(self._sim.state_id())
        assert kube is not None
        nodes = [(node, model.machine(node.machine)) for node in kube.nodes.values() if node.control_plane]
        running = [(node, machine) for node, machine in nodes if machine.powered]
        return [machine for node, machine in running if not node.unschedulable] or [machine for _, machine in running]
