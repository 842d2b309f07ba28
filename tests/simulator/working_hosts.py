"""Which machines could not run a new pod by the model's truth, whatever their Nodes say, and whether SealCluster must know that."""

from __future__ import annotations

from dataclasses import dataclass

from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.status.report import Report
from simulator.model.cordons import NOTICED
from simulator.model.kube import KUBECTL, ModelKube
from simulator.model.machine import Machine
from simulator.model.model import Model

TIME_TO_TEST = 300.0
"""Seconds within which the routine tests of a host must have found its fault."""
PRESSURE, CORDON = "is under pressure", "is cordoned by a person"
"""The obstacles that a Node shows. They need no test."""


@dataclass
class _Trouble:
    """An obstacle that every look at a machine has found."""

    text: str
    life: tuple[int, bool]
    """The machine's boots and whether it had joined, at the first look."""
    since: float
    """Since when SealCluster could have tested the machine."""


class WorkingHosts:
    """Looks at the machines with each report. The reports tell only which hosts SealCluster can test, and which boot it has seen."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._troubles: dict[str, _Trouble] = {}
        self._troubled_at: dict[str, float] = {}
        self._has_built_in_network = False

    def report(self, report: Report, kube: ModelKube) -> None:
        """Note the obstacle on each machine of the spec."""
        now, troubles = self._model.now(), {}
        self._has_built_in_network = report.view.network.built_in
        for host in report.view.hosts.values():
            machine = self._model.network.at(host.address)
            if machine is None or not (text := self.obstacle(kube, host.name, machine)):
                continue
            former = self._troubles.get(host.name)
            trouble = former if former is not None and former.text == text else _Trouble(text, _life(machine), now)
            if host.foreign or host.leaving:  # it is never tested
                trouble.life = _life(machine)
            if host.facts is None or host.facts.boot_id != machine.boot_id or host.activities or host.foreign:
                trouble.since = now
            troubles[host.name], self._troubled_at[host.name] = trouble, now
        self._troubles = troubles

    def obstacle(self, kube: ModelKube, name: str, machine: Machine) -> str:
        """Return why a new pod would not work on this host although its Node may be Ready; empty if it would."""
        if "pod" in machine.units.refusals or "network" in machine.units.refusals:
            return "starts no pod"
        if self._is_cut_off(kube, machine):
            return "is cut off from the pod network"
        node = kube.nodes.get(name)
        if node is None:
            return ""
        if node.pressure:
            return PRESSURE
        return CORDON if node.cordoned_by == KUBECTL and not node.control_plane else ""

    def _is_cut_off(self, kube: ModelKube, machine: Machine) -> bool:
        """Return True if the machine's pods reach those of no other host. Of another network than the built-in one, nobody can prove that."""
        network = self._model.control_planes.pod_network
        broken = network.closed_tunnels | network.small_packets_only | network.not_forwarding
        if not broken or not self._has_built_in_network:
            return False
        others = [node.machine for node in kube.nodes.values() if node.machine != machine.name and node.ready]
        return bool(others) and (machine.name in broken or broken.issuperset(others))

    def never_worked(self, name: str, machine: Machine) -> str:
        """Return the fault that the host has had ever since its join or its boot; empty if it has none."""
        trouble = self._troubles.get(name)
        is_older = trouble is not None and trouble.life != _life(machine)
        return trouble.text if trouble is not None and is_older and trouble.text not in (PRESSURE, CORDON) else ""

    def is_known_to_fail(self, name: str) -> bool:
        """Return True if pods have not worked on the host for so long that SealCluster must have found it."""
        trouble = self._troubles.get(name)
        return trouble is not None and self._model.now() - trouble.since > (NOTICED if trouble.text in (PRESSURE, CORDON) else TIME_TO_TEST)

    def has_just_failed(self, name: str) -> bool:
        """Return True if the host has an obstacle, or had one so recently that SealCluster may not know of its end."""
        return self._model.now() - self._troubled_at.get(name, float("-inf")) <= NOTICED


def _life(machine: Machine) -> tuple[int, bool]:
    entries = (machine.journal.get(step) for step in (INIT_JOB, JOIN_JOB))
    return machine.boots, any(entry is not None and entry.state == "done" for entry in entries)
