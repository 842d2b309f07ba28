"""Reimplements how other tools interpret an object's conditions.

`kstatus`: the rules of Flux, Helm 4 and kpt. `kubectl_wait`: the rules of `kubectl wait --for=condition=…`. `argo`: the result of
Argo CD's health check (`labkit.argocd` runs it).
"""

from pathlib import Path
from typing import Any, Literal

from labkit import argocd

Kstatus = Literal["Terminating", "InProgress", "Failed", "Current", "Error"]


def kstatus(obj: dict[str, Any]) -> Kstatus:
    """Returns the status by kstatus. The first condition of the list decides that is True and either Reconciling or Stalled."""
    metadata, status = obj["metadata"], obj.get("status") or {}
    if "deletionTimestamp" in metadata:
        return "Terminating"
    observed, generation = status.get("observedGeneration"), metadata.get("generation")
    if any(number is not None and type(number) is not int for number in (observed, generation)):
        return "Error"
    if None not in (observed, generation) and observed != generation:
        return "InProgress"
    conditions = status.get("conditions") or []
    readings: dict[str, Kstatus] = {"Reconciling": "InProgress", "Stalled": "Failed"}
    for condition in conditions:
        if condition["status"] == "True" and condition["type"] in readings:
            return readings[condition["type"]]
    ready = next((condition["status"] for condition in conditions if condition["type"] == "Ready"), "True")
    return "InProgress" if ready in {"False", "Unknown"} else "Current"


def kubectl_wait(obj: dict[str, Any], kind: str, status: str = "True") -> bool:
    """Returns True if the condition has this status for the current generation. Ignores deletion."""
    report = obj.get("status") or {}
    for condition in report.get("conditions") or []:
        if condition["type"].lower() == kind.lower():
            observed = condition.get("observedGeneration", report.get("observedGeneration"))
            generation = obj["metadata"].get("generation")
            if None not in (observed, generation) and observed < generation:
                return False
            return bool(condition["status"].lower() == status.lower())
    return False


def argo(obj: dict[str, Any], check: Path) -> str:
    """Returns the health by a custom health check."""
    return argocd.health(obj, check)[0]
