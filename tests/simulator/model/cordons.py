"""Cordons, and two judges: a person's cordon stays, and nothing that needs a drain starts on a Node that has taken pods again."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sealcluster.core.journal_steps import HOST_SCRIPT_JOBS, INIT_SCRIPT, TASK_JOB, UPGRADE_JOB, kind_of_step
from sealcluster.core.objects import Object
from sealcluster.kube.client import FIELD_MANAGER
from sealcluster.kube.nodes import CORDONED_ANNOTATION
from simulator.model.kube import CONTROL_PLANE_TAINT, KUBECTL, ModelNode
from simulator.model.machine import Machine

if TYPE_CHECKING:
    from simulator.model.model import Model

UNDER_WAY = 5.0
"""Seconds between the last look at a Node and the start of a job."""
NOTICED = 60.0
"""Seconds after which SealCluster must know that a Node has become Ready, or has stopped being so."""
_NEED_A_DRAIN = frozenset({"init-cri", INIT_SCRIPT, HOST_SCRIPT_JOBS, TASK_JOB, "reboot", "repair-reboot", "repair-rebuild", "clean"})


def as_object(node: ModelNode) -> Object:
    """Return what the API shows of the Node's cordon."""
    managed = [{"manager": node.cordoned_by, "fieldsV1": {"f:spec": {"f:unschedulable": {}}}}] if node.unschedulable else []
    annotations = {CORDONED_ANNOTATION: "true"} if node.has_cordon_mark else {}
    metadata = {"annotations": annotations, "managedFields": managed, "resourceVersion": "1"}
    return {"metadata": metadata, "spec": {"unschedulable": node.unschedulable}}


def apply(model: Model, node: ModelNode, patch: Object) -> None:
    """Apply SealCluster's patch."""
    node.has_cordon_mark = bool(patch["metadata"]["annotations"][CORDONED_ANNOTATION])
    if "spec" not in patch:
        return
    if patch["spec"]["unschedulable"]:
        model.note(f"node {node.name} cordoned")
        model.ledger.on_cordon(node.name)
        node.cordoned_by = node.cordoned_by or FIELD_MANAGER
        return
    model.note(f"node {node.name} uncordoned")
    model.ledger.on_uncordon(node.name)
    if node.cordoned_by == KUBECTL:
        model.violate(f"a person's cordon of {node.name} is undone")
    node.cordoned_by, node.is_drained = "", False


def is_known_to_be_ready(node: ModelNode, now: float) -> bool:
    """Return True if the Node has been Ready for so long that SealCluster must have seen it."""
    return node.ready and node.healthy_since is not None and now - node.healthy_since > NOTICED


def judge_job(model: Model, machine: Machine, step: str) -> None:
    """Record a violation if this job starts under pods that could have been moved."""
    kube = model.control_planes.of(machine)
    node = kube.nodes.get(machine.owner.name) if kube is not None and machine.owner is not None else None
    if kube is None or node is None or node.reopened_at is None or kube.owner in model.deleting:
        return
    # A control plane takes the versions in between without a drain.
    needs_drain = kind_of_step(step) in _NEED_A_DRAIN or (step == UPGRADE_JOB and not node.control_plane)
    has_pods = model.now() - node.reopened_at > UNDER_WAY and is_known_to_be_ready(node, model.now())
    others = (other for other in kube.nodes.values() if other is not node and is_known_to_be_ready(other, model.now()))
    has_other_place = any(CONTROL_PLANE_TAINT not in other.taints and not other.unschedulable for other in others)
    api_answers = any(model.control_planes.api_up(each, kube, model.now()) for each in model.machines.values())
    if needs_drain and has_pods and has_other_place and api_answers:
        model.violate(f"{machine.name}: {step} starts although its Node has taken pods again")
