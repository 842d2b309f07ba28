"""Reads from an operator's status whether it has finished what a command asked for. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from sealcluster.api import (
    POWER_ANNOTATION,
    RETRY_ANNOTATION,
    ConditionStatus,
    ConditionType,
    RequestState,
    RequestStatus,
    SealClusterStatus,
)
from sealcluster.api.conditions import Reason
from sealcluster.api.reasons.catalog import CATALOGUE, Nature
from sealcluster.api.status import Condition
from sealcluster.status.conditions import shorten
from sealcluster.status.requests import LONGEST

STOPPED_FOR = 15.0
"""Seconds for which the operator must have stopped before a command ends. Its first status may still hold what it saw before."""
_AWAITED = frozenset(str(reason) for reason, entry in CATALOGUE.items() if entry.nature is Nature.AWAITED)


def true_condition(status: SealClusterStatus, kind: ConditionType) -> Condition | None:
    """Return the condition if it is True."""
    return next((c for c in status.conditions if c.type == kind and c.status is ConditionStatus.TRUE), None)


def is_ready(status: SealClusterStatus) -> bool:
    """Return True if the condition Ready is True."""
    return true_condition(status, ConditionType.READY) is not None


def cause_of(status: SealClusterStatus) -> Condition | None:
    """Return the condition that best tells what the cluster does or lacks; None if nobody has written any."""
    kinds = (ConditionType.PAUSED, ConditionType.STALLED, ConditionType.RECONCILING)
    causes = (*(true_condition(status, kind) for kind in kinds), *(c for c in status.conditions if c.type == ConditionType.READY))
    return next(filter(None, causes), None)


def has_seen(metadata: Mapping[str, Any], status: SealClusterStatus, asked: Mapping[str, str]) -> bool:
    """Return True if the status is from after the command's change. Every command sets a new value for a retry, which the status repeats."""
    if status.observed_generation != metadata["generation"]:
        return False
    stalled = true_condition(status, ConditionType.STALLED)
    if stalled is not None and stalled.reason == Reason.NEEDS_COMMAND_LINE:
        return True
    newest = (metadata.get("annotations") or {}).get(RETRY_ANNOTATION)
    return RETRY_ANNOTATION not in asked or status.last_handled_retry_at == newest


def patience(status: SealClusterStatus, asked: Mapping[str, str], settling: float) -> float | None:
    """Return the seconds for which this status must last until the command ends; None while the operator works.

    `settling` is that time for a cluster that is unhealthy: a replica that has just taken over does not know that pods are still starting.
    """
    if ended_power_request(status.requests, asked) is not None:
        return 0.0
    if working := true_condition(status, ConditionType.RECONCILING):
        return STOPPED_FOR if working.reason in _AWAITED else None
    if true_condition(status, ConditionType.STALLED) or true_condition(status, ConditionType.PAUSED):
        return STOPPED_FOR
    if not is_ready(status):
        return settling
    ours = (request for request in status.requests or () if asked.get(request.annotation) == request.value)
    return None if any(request.state in (RequestState.WAITING, RequestState.RUNNING) for request in ours) else 0.0


def unfinished_request(status: SealClusterStatus, annotations: Mapping[str, str], annotation: str, phase: str) -> str:
    """Return the value of an annotation with which the operator has begun something that is not finished; else an empty text."""
    if status.requests is not None:  # Git may have put an older value back
        return next((r.value for r in status.requests if r.annotation == annotation and r.state == RequestState.RUNNING), "")
    plan = status.plan  # an operator of an earlier release
    is_unfinished = plan is not None and any(step.phase == phase for step in plan.steps)
    return annotations.get(annotation, "") if is_unfinished else ""


def ended_power_request(requests: Iterable[RequestStatus] | None, asked: Mapping[str, str]) -> RequestStatus | None:
    """Return a command's request to switch hosts, once it is done or refused. Such a command does not wait for Ready."""
    value = shorten(asked.get(POWER_ANNOTATION, ""), LONGEST)
    ours = (request for request in requests or () if (request.annotation, request.value) == (POWER_ANNOTATION, value))
    return next((request for request in ours if request.state in (RequestState.DONE, RequestState.REFUSED)), None)


def power_result(request: RequestStatus) -> tuple[str, bool]:
    """Return what a command says of such a request, and whether it has succeeded."""
    is_done = request.state is RequestState.DONE
    what = request.value.partition("@")[0].replace(":", " ")
    return f"power {what}: {'done' if is_done else f'refused: {request.message}'}", is_done
