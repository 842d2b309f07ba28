"""The judges of "proof comes before exposure". They read the model; reports tell only which spec is in force and what a person was shown.

- SealCluster uncordons no host that starts no pod after its update, its reboot or its maintenance.
- No planned drain begins while the API server refuses pods, unless the work may be the cure.
- No planned drain begins at a closed gate on a machine whose pods may run, whatever its Node says.
- No control plane is upgraded past an API in use before a person, who was shown its name, has approved that.
"""

from __future__ import annotations

from collections.abc import Iterable

from sealcluster.api import APPROVE_ANNOTATION, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.cluster_facts import DeprecatedApi
from sealcluster.core.disruption.health_gates import first_unhealthy
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.journal_steps import UPGRADE_JOB
from sealcluster.core.view import ClusterView
from sealcluster.status.report import Report
from simulator.model.cordons import NOTICED
from simulator.model.kube import ModelKube, ModelNode
from simulator.model.machine import Machine
from simulator.model.model import Model
from simulator.model.objects import ObjectApi

KEEPS_CALLING = float("inf")
"""The time in `ModelKube.deprecated_requests` of a client that also calls each API server that has just started."""
DEAD_WEBHOOK = 'failed calling webhook "pods.policy.example": no endpoints available'
REFUSAL, CLOSED_GATE = "pods are refused", "a gate is closed"
JUST_BEFORE = 5.0
"""Seconds by which a test pod may be older than the uncordon that follows it."""


def use_doomed_api(kube: ModelKube) -> None:
    """Start a client that keeps calling an API which the next minor version removes."""
    api = DeprecatedApi(version_numbers(kube.version)[1] + 1, "example.k8s.io/v1beta1", "widgets")
    kube.deprecated_requests |= {(node.name, api): KEEPS_CALLING for node in kube.nodes.values() if node.control_plane}


class Proofs:
    """Sees each cordon, uncordon and job as it arrives."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._view: ClusterView | None = None
        self._ready_spec: SealClusterSpec | None = None
        self._since: dict[str, float] = {}
        """Since when every report has found a fault: `REFUSAL`, `CLOSED_GATE`, or by its name a machine that starts no pod."""
        self._boots_at_cordon: dict[str, int] = {}
        self._worked_on: set[str] = set()
        """The hosts whose drain for an update or a maintenance has ended since their cordon."""
        self._drained: set[str] = set()
        """The same since the cluster was last Ready."""
        self._shown: set[str] = set()
        self._apis_at_edit: set[tuple[int, str]] | None = None
        ledger = model.ledger
        self._other_judges = ledger.on_cordon, ledger.on_job
        ledger.on_cordon, ledger.on_uncordon, ledger.on_job = self._cordon, self._uncordon, self._job

    def report(self, report: Report) -> None:
        """Note which faults the model has now."""
        view = self._view = report.view
        if (kube := self._kube()) is None:
            return
        self._since = {fault: self._since.get(fault, self._model.now()) for fault in self._faults(kube, view.spec)}
        drained = {name for name, entry in view.state.inventory.items() if entry.drained}
        self._worked_on |= drained
        self._drained |= drained
        if report.ready:
            self._ready_spec, self._drained = view.spec, set()
        self._shown.update(problem.message for problem in report.problems if problem.reason is Reason.AWAITING_APPROVAL)
        if not view.images or view.version == view.running_version:
            self._apis_at_edit = None
        elif self._apis_at_edit is None:
            in_use = (api for (name, api), when in kube.deprecated_requests.items() if when == KEEPS_CALLING and name in view.hosts)
            self._apis_at_edit = {(api.removed_in, api.resource) for api in in_use}

    def _kube(self) -> ModelKube | None:
        return self._model.kube_of(self._view.state.cluster_id) if self._view is not None else None

    def _faults(self, kube: ModelKube, spec: SealClusterSpec) -> Iterable[str]:
        yield from (machine.name for machine in self._model.machines.values() if _starts_no_pod(machine))
        if kube.pod_refusal and spec.checks.admission:
            yield REFUSAL
        for gate in spec.rollout.object_gates:
            of_kind = (key for key in kube.objects if (key.api_version, key.kind) == (gate.api_version, gate.kind))
            api = ObjectApi(self._model, kube, "sealcluster")
            objects = api.select(str(gate.api_version), str(gate.kind), gate.namespace or "", gate.selector or "") if any(of_kind) else []
            if first_unhealthy(gate, [each for each in objects if gate.name in (None, each["metadata"]["name"])]):
                yield CLOSED_GATE

    def _has_lasted(self, kube: ModelKube, fault: str, seconds: float) -> bool:
        assert self._view is not None
        now = self._model.now()
        return now - self._since.get(fault, now) > seconds and fault in self._faults(kube, self._view.spec)

    def _cordon(self, name: str) -> None:
        self._other_judges[0](name)
        kube, view = self._kube(), self._view
        if kube is None or view is None or name not in kube.nodes or kube.nodes[name].unschedulable:
            return
        node = kube.nodes[name]
        machine = self._model.machine(node.machine)
        self._boots_at_cordon[name] = machine.boots
        self._worked_on.discard(name)
        actions = [action for action in view.running.values() if action.host == name]
        is_repair = name in view.state.treatments or any(action.phase == "repair-hosts" for action in actions)
        has_begun = name in view.state.inventory and bool(view.state.inventory[name].drained)
        if is_repair or has_begun or not machine.powered or machine.boot_id != node.boot_id:
            return
        if self._has_lasted(kube, CLOSED_GATE, NOTICED):
            self._model.violate(f"the drain of {name} begins although {CLOSED_GATE}, and its pods may serve")
        if self._has_lasted(kube, REFUSAL, NOTICED / 2) and not self._may_be_cure(node, view.spec):
            self._model.violate(f"the drain of {name} begins although {REFUSAL}")

    def _may_be_cure(self, node: ModelNode, spec: SealClusterSpec) -> bool:
        """Return True for a sick host, for one that an earlier edit has reached, and for a control plane that precedes a cure or gets one."""
        if self._model.machine(node.machine).units.refusals or node.name in self._drained:
            return True
        before = self._ready_spec or spec
        has_other_api_server = (spec.kubeadm.cluster, spec.api_server) != (before.kubeadm.cluster, before.api_server)
        return node.control_plane and (has_other_api_server or bool(self._drained))

    def _uncordon(self, name: str) -> None:
        kube, view = self._kube(), self._view
        if kube is None or view is None or name not in view.hosts or view.hosts[name].foreign:
            return
        machine = self._model.machine(kube.nodes[name].machine)
        was_worked_on = name in self._worked_on or machine.boots > self._boots_at_cordon.get(name, machine.boots)
        others = (node for node in kube.nodes.values() if node.name != name and node.ready and node.name in view.hosts)
        has_better_host = any(not self._model.machine(node.machine).units.refusals and not view.hosts[node.name].leaving for node in others)
        if was_worked_on and has_better_host and self._has_lasted(kube, machine.name, JUST_BEFORE):
            self._model.violate(f"{name} is uncordoned although it starts no pod")

    def _job(self, name: str, step: str) -> None:
        self._other_judges[1](name, step)
        kube, view = self._kube(), self._view
        if step != UPGRADE_JOB or kube is None or view is None:
            return
        for removed_in, resource in sorted(self._apis_at_edit or ()):
            is_removed = version_numbers(kube.version)[1] < removed_in <= version_numbers(view.version)[1]
            is_approved = bool(view.state.approval or view.annotations.get(APPROVE_ANNOTATION))
            if is_removed and not (is_approved and any(resource in message for message in self._shown)):
                self._model.violate(f"{name} is upgraded although {resource} is in use, and nobody has approved its removal")


def _starts_no_pod(machine: Machine) -> bool:
    return "pod" in machine.units.refusals or "network" in machine.units.refusals
