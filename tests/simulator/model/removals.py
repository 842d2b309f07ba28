"""The judge of removals: no reset does great harm unless a person has agreed to it, or has turned that protection off.

Great harm is a smaller control plane, many hosts within a day, no Node for ordinary pods, or the only copy of a PVC's data.
The judge reads the Nodes and volumes at the moment of the reset, and knows nothing of the product's rules.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sealcluster.api import ACKNOWLEDGE_DATA_ANNOTATION, APPROVE_REMOVAL_ANNOTATION, LocalVolumePolicy, RemovalApproval, SealClusterSpec
from sealcluster.api.scalars import duration
from simulator.model.kube import ModelKube, ModelNode
from simulator.model.machine import Machine
from simulator.model.objects import ObjectApi

if TYPE_CHECKING:
    from simulator.model.model import Model


@dataclass
class _Dropped:
    """A host that the newest manifest lacks, or has in another role."""

    control_plane_before: int
    """The working control-plane hosts in the last manifest that had it."""
    control_plane_since: int = 0
    """The most control-plane hosts in any later manifest."""


@dataclass(frozen=True)
class _Reset:
    time: float
    node: ModelNode
    was_approved: bool


class Removals:
    """Sees each manifest, what the status asks and a person answers, and each reset as it begins."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._spec: SealClusterSpec | None = None
        self._dropped: dict[tuple[str, bool], _Dropped] = {}
        """By name, and whether the host was in the control plane."""
        self._asked: dict[str, tuple[str, ...]] = {}
        self._approved: set[str] = set()
        self._data_given_up: set[str] = set()
        self._resets: dict[str, _Reset] = {}
        """By machine."""

    def note_spec(self, spec: SealClusterSpec) -> None:
        """Note which hosts a manifest drops or puts back."""
        before, self._spec = _hosts(self._spec) if self._spec else set(), spec
        working = {name for kube in self._model.control_planes.by_ca.values() for name in self._working_control_plane(kube)}
        had = sum(control_plane and name in working for name, control_plane in before)
        listed = _hosts(spec)
        dropped = {host: _Dropped(had) for host in before} | self._dropped
        self._dropped = {host: each for host, each in dropped.items() if host not in listed}
        for each in self._dropped.values():
            each.control_plane_since = max(each.control_plane_since, len(spec.control_plane()))

    def note_question(self, value: str, hosts: Iterable[str]) -> None:
        """Note that a status names these hosts, and the value that approves their removal."""
        self._asked[value] = tuple(hosts)

    def note_answers(self, annotations: Mapping[str, str]) -> None:
        """Note what a person has agreed to. A value that no status has shown approves nothing."""
        self._approved.update(self._asked.pop(annotations.get(APPROVE_REMOVAL_ANNOTATION, ""), ()))
        self._data_given_up.update(text.partition("@")[0] for text in annotations.get(ACKNOWLEDGE_DATA_ANNOTATION, "").split(","))

    def forget_resets(self) -> None:
        """Stop counting the earlier resets, because a person has replaced the records that knew of them."""
        self._resets.clear()

    def judge_reset(self, machine: Machine) -> None:
        """Record a violation for each great harm that the reset of this machine does unasked."""
        kube = self._model.control_planes.of(machine)
        node = kube.nodes.get(machine.owner.name) if kube is not None and machine.owner is not None else None
        if kube is None or node is None or self._spec is None or kube.owner in self._model.deleting:
            return
        dropped = self._dropped.pop((node.name, node.control_plane), None)
        if dropped is None:
            return
        rollout, now = self._spec.rollout, self._model.now()
        period = duration(rollout.removal_period or "24h").total_seconds()
        was_approved = node.name in self._approved or rollout.removal_approval is RemovalApproval.NEVER
        self._approved.discard(node.name)
        self._resets = {name: reset for name, reset in self._resets.items() if now - reset.time < period}
        self._resets[machine.name] = _Reset(now, node, was_approved)
        for harm in () if was_approved else self._harms(kube, node, dropped):
            self._model.violate(f"{node.name} is reset without an approval, although {harm}")
        may_lose_data = node.name in self._data_given_up or rollout.local_volumes is LocalVolumePolicy.WARN
        for claim in () if may_lose_data else self._claims_only_on(kube, node.name):
            self._model.violate(f"{node.name} is reset without an acknowledgement, although only it has the data of the PVC {claim}")

    def _harms(self, kube: ModelKube, node: ModelNode, dropped: _Dropped) -> Iterator[str]:
        if node.control_plane and dropped.control_plane_since < dropped.control_plane_before:
            yield "the control plane shrinks"
        unasked = [reset.node for reset in self._resets.values() if not reset.was_approved]
        alike = sorted(other.name for other in unasked if other.control_plane == node.control_plane)
        workers = {
            each.machine for each in (*kube.nodes.values(), *(reset.node for reset in self._resets.values())) if not each.control_plane
        }
        if len(alike) > 1 and (node.control_plane or 4 * len(alike) > len(workers)):
            yield f"that makes {', '.join(alike)} within the period"
        # A later edit that was approved may overtake this one.
        others = [*kube.nodes.values(), *(reset.node for reset in self._resets.values() if reset.was_approved)]
        if _takes_pods(node) and not any(_takes_pods(other) for other in others if other is not node):
            yield "no other Node takes ordinary pods"

    def _working_control_plane(self, kube: ModelKube) -> set[str]:
        machines = {node.name: self._model.machines.get(node.machine) for node in kube.nodes.values() if node.control_plane}
        return {name for name, machine in machines.items() if machine is not None and machine.powered and machine.owner is not None}

    def _claims_only_on(self, kube: ModelKube, name: str) -> Iterator[str]:
        for volume in ObjectApi(self._model, kube).select("v1", "PersistentVolume"):
            terms = volume["spec"].get("nodeAffinity", {}).get("required", {}).get("nodeSelectorTerms", ())
            places = {value for term in terms for match in term.get("matchExpressions", ()) for value in match.get("values", ())}
            if places == {name} and volume.get("status", {}).get("phase") == "Bound":
                yield volume["spec"]["claimRef"]["name"]


def _hosts(spec: SealClusterSpec) -> set[tuple[str, bool]]:
    return {(str(host.name), host.is_control_plane) for host in spec.hosts}


def _takes_pods(node: ModelNode) -> bool:
    """Return True unless a taint repels ordinary pods for good. Those of Kubernetes' controllers pass."""
    return all(effect == "PreferNoSchedule" or key.startswith("node.kubernetes.io/") for key, _, effect in node.taints)
