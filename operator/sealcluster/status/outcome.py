"""Reads from an operator's status whether it has finished what a command asked for. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from sealcluster.api import (
    POWER_ANNOTATION,
    RETRY_ANNOTATION,
    ROTATE_ALL_KEYS_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ConditionStatus,
    ConditionType,
    RequestState,
    RequestStatus,
    SealClusterStatus,
)
from sealcluster.api.conditions import Reason
from sealcluster.api.reasons.catalog import CATALOGUE, Nature
from sealcluster.api.status import Condition
from sealcluster.core.requests import REQUESTS, UNLESS_RUNNING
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
    ours = (request for request in status.requests or () if _serves(request, asked))
    # A running request has a message only if its result cannot be observed, and no work of the operator changes that.
    return None if any(r.state is RequestState.WAITING or (r.state is RequestState.RUNNING and not r.message) for r in ours) else 0.0


def _serves(request: RequestStatus, asked: Mapping[str, str]) -> bool:
    """Return True if this request is one of the command's, or a rotation that it has joined."""
    joins_any_rotation = asked.get(ROTATE_AUTHORITIES_ANNOTATION, "").endswith(UNLESS_RUNNING)
    has_begun = request.state in (RequestState.RUNNING, RequestState.DONE)
    if request.annotation == ROTATE_ALL_KEYS_ANNOTATION and joins_any_rotation:
        return has_begun
    value = asked.get(request.annotation, "")
    return request.value == shorten(value, LONGEST) or value.endswith(UNLESS_RUNNING)


def left_to_user(requests: Sequence[RequestStatus] | None, asked: Mapping[str, str]) -> list[str]:
    """Return the lines that tell what the user must change after the command's requests; none if there is nothing."""
    tasks = [f"- {task}" for request in requests or () if _serves(request, asked) for task in request.follow_up or ()]
    return ["the keys are replaced; after a leak, this is left for you to do (docs/leaks.md):", *tasks] if tasks else []


def undone_request(requests: Sequence[RequestStatus] | None, asked: Mapping[str, str]) -> str:
    """Return why a command has failed although the cluster is Ready; empty if all its requests are done."""
    for annotation in filter(asked.get, REQUESTS):
        ours = [request for request in requests or () if _serves(request, {annotation: asked[annotation]})]
        if not ours:
            return (
                f"the request {annotation} was not carried out: another value has replaced it, or the operator is older than this command"
            )
        if ours[-1].state is not RequestState.DONE:
            return f"the request {annotation} is not done: {ours[-1].message or ours[-1].state.lower()}"
    return ""


def unfinished_request(status: SealClusterStatus, annotation: str) -> str:
    """Return the value with which the operator has begun something that is not finished, or an empty text. Git may have put another one back."""
    return next((r.value for r in status.requests or () if r.annotation == annotation and r.state == RequestState.RUNNING), "")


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
