"""Rules that every version of an object's status must keep for any client that reads it."""

from __future__ import annotations

from datetime import datetime
from typing import Any

OF_A_RUNNING_CLUSTER = (
    "Available",
    "ControlPlaneHealthy",
    "EtcdHealthy",
    "WorkersReady",
    "EndpointReachable",
    "GuestsApplied",
    "NetworkHealthy",
)
"""Conditions for which a script may wait before it uses the cluster."""


class StatusHistory:
    """Checks every version of one SealCluster. Pass them in order."""

    def __init__(self) -> None:
        self._uid = ""
        self._observed = -1
        self._times: dict[str, tuple[str, str]] = {}
        """By condition type: status and last transition time."""
        self._newest = ""
        """Newest transition time in the previous version. The statuses of that version still held at that moment."""

    def check(self, body: dict[str, Any], now: str) -> list[str]:
        """Return the broken rules. `now`: current time in the API's format."""
        metadata, status = body["metadata"], body.get("status") or {}
        if metadata["uid"] != self._uid:
            self._uid, self._observed, self._times, self._newest = metadata["uid"], -1, {}, ""
        broken = []
        observed = int(status.get("observedGeneration", -1))
        if observed > metadata["generation"]:
            broken.append(f"observedGeneration {observed} is ahead of generation {metadata['generation']}")
        if observed < self._observed:
            broken.append(f"observedGeneration fell from {self._observed} to {observed}")
        self._observed = max(self._observed, observed)
        conditions = {c["type"]: c for c in status.get("conditions") or ()}
        true = {kind for kind, c in conditions.items() if c["status"] == "True"}
        if {"Reconciling", "Stalled"} <= true:
            broken.append("Reconciling and Stalled are both True")
        if "Ready" in true:
            broken += [f"Ready and {other} are both True" for other in ("Reconciling", "Stalled", "Deleting") if other in true]
        broken += _unfounded(body)
        for kind, condition in conditions.items():
            broken += self._check_times(kind, condition, now)
            if condition.get("observedGeneration", 0) > observed:
                broken.append(f"{kind} is about generation {condition['observedGeneration']}, the status about {observed}")
        self._newest = max((c["lastTransitionTime"] for c in conditions.values()), default="")
        return broken

    def _check_times(self, kind: str, condition: dict[str, Any], now: str) -> list[str]:
        """Check a transition time: it never decreases, and changes with every change of the status.

        It may change alone, because the status may flip twice between two writes.
        """
        status, since = condition["status"], condition["lastTransitionTime"]
        before = self._times.get(kind)
        self._times[kind] = (status, since)
        if since > now:
            return [f"{kind}: lastTransitionTime {since} is ahead of {now}"]
        if before is not None and since < before[1]:
            return [f"{kind}: lastTransitionTime fell from {before[1]} to {since}"]
        if before is not None and status != before[0] and since == before[1] and not self._twice_in_a_second(since, now):
            return [f"{kind} became {status} and its lastTransitionTime stayed {since}"]
        return []

    def _twice_in_a_second(self, since: str, now: str) -> bool:
        """True if the condition may have flipped twice within one second. Transition times have a resolution of one second.

        Every flip is written at once, so it is visible in the same second or, near its end, in the next one. In addition, the previous version must
        not contain a later transition time, because the old status still held at that time.
        """
        age = (datetime.fromisoformat(now) - datetime.fromisoformat(since)).total_seconds()
        return age <= 1 and self._newest <= since


def _unfounded(body: dict[str, Any]) -> list[str]:
    """Return the conditions that are True only because there is nothing to judge yet."""
    broken = []
    # Its other reasons are about lost keys or records, without which a cluster keeps running.
    if condition(body, "ControlPlaneInitialized") in {("False", "Provisioning"), ("False", "KubeadmInitFailed")}:
        broken += [f"{kind} is True without a control plane" for kind in OF_A_RUNNING_CLUSTER if condition(body, kind)[0] == "True"]
    if condition(body, "ImageAvailable")[0] == "Unknown" and condition(body, "GuestsApplied")[0] == "True":
        broken.append("GuestsApplied is True although the images are not known")
    return broken


def condition(body: dict[str, Any], kind: str) -> tuple[str, str]:
    """Status and reason of a condition. Empty if it does not exist."""
    for entry in (body.get("status") or {}).get("conditions") or ():
        if entry["type"] == kind:
            return str(entry["status"]), str(entry["reason"])
    return "", ""
