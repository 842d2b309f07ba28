"""Decide whether a planned drain waits because the pods that it evicts could not return.

They cannot while the API server admits no pod, or while no controller manager creates and no scheduler places one.
`spec.healthChecks.admission` turns this wait off. Repairs leave such pods where they are (`rules.repair.repair_drain`).
"""

from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.plan import Action
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits
from sealcluster.rules.disruption.health_gates import needs_no_gate

WAY_OUT = "spec.healthChecks.admission: false lets drains begin, and their pods stay down meanwhile"


def needs_admission(view: ClusterView, action: Action) -> bool:
    """Return True if the action begins a drain that has to wait while evicted pods could not return."""
    if not action.gated or action.despite_refusal or action.takes_slot is Purpose.REPAIR:
        return False
    return view.spec.checks.admission and not needs_no_gate(view, view.hosts[action.host])


def reason_to_await_admission(view: ClusterView, action: Action) -> Wait | None:
    """Return why the pods that this action evicts could not return, or None if it may begin."""
    if not needs_admission(view, action):
        return None
    if view.cluster.pod_refusal:
        return waits.for_health(f"the API server to admit pods, because evicted ones could not return ({view.cluster.pod_refusal})")
    if name := min(view.cluster.stale_leases, default=""):
        return waits.for_health(f"a {name} to work, because evicted pods could not return")
    return None
