"""Annotations that ask for something once. Pure.

A value that was served stays served, however often Git or a person puts it back. The state record keeps a digest of
each. A refused value counts as served too, but for a few minutes it is still carried out if the obstacle goes away.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from itertools import count

from sealcluster.api import (
    APPROVE_ANNOTATION,
    POWER_ANNOTATION,
    REPAIR_ANNOTATION,
    RESTORE_ANNOTATION,
    ROTATE_ALL_KEYS_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ROTATE_ENCRYPTION_KEY_ANNOTATION,
    SNAPSHOT_ANNOTATION,
)
from sealcluster.core.digest import digest
from sealcluster.core.state import StateRecord
from sealcluster.core.state.keys import RotationRecord
from sealcluster.core.state.requests import Refusal

REQUESTS = (
    RESTORE_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ROTATE_ENCRYPTION_KEY_ANNOTATION,
    SNAPSHOT_ANNOTATION,
    POWER_ANNOTATION,
    REPAIR_ANNOTATION,
    ROTATE_ALL_KEYS_ANNOTATION,
)
ROTATIONS = (ROTATE_ALL_KEYS_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION)
"""The requests that rotate the CAs, the more urgent one first. They share one record."""
IMPORTED = "imported"
"""Stands for the request of a rotation that only the hosts' keys tell of."""

ARMED_FOR = 600.0
"""Seconds for which a refused request waits for its obstacle to go: a host reboots, or an edit of the spec follows."""
KEPT_SNAPSHOT_REQUESTS = 2000
"""A schedule may ask for snapshots without end, and one snapshot too many does no harm."""
UNLESS_RUNNING = "@unless-running"
"""End of a value of `rotate-authorities` that a replacement which is under way serves too."""
DIGEST_LENGTH = 16


def latest(state: StateRecord, annotation: str) -> str:
    """The value with which the latest restore, rotation or round of snapshots began; empty if there was none."""
    values = {
        APPROVE_ANNOTATION: state.approval,
        POWER_ANNOTATION: state.power_request,
        REPAIR_ANNOTATION: state.repair_request,
        RESTORE_ANNOTATION: state.restore.request,
        annotation_of(state.rotation): state.rotation.request,
        ROTATE_ENCRYPTION_KEY_ANNOTATION: state.encryption.request,
        SNAPSHOT_ANNOTATION: state.snapshot_request,
    }
    return values.get(annotation, "")


def annotation_of(rotation: RotationRecord) -> str:
    """Return the annotation that has asked for this rotation."""
    return ROTATE_ALL_KEYS_ANNOTATION if rotation.all_keys else ROTATE_AUTHORITIES_ANNOTATION


def with_rotation(state: StateRecord, rotation: RotationRecord) -> StateRecord:
    """Return a copy with this rotation, in which its request and that of the previous one are served."""
    state = with_served(state, annotation_of(state.rotation), state.rotation.request)
    return replace(with_served(state, annotation_of(rotation), rotation.request), rotation=rotation)


def retirement_value(state: StateRecord) -> str:
    """Return the value of `retire-authorities` that ends the running rotation.

    That is its request, unless the other annotation has had the same value. Its approval may still be there.
    """
    request = state.rotation.request
    is_ambiguous = all(is_served(state, annotation, request) for annotation in ROTATIONS)
    return f"{request}@again" if is_ambiguous else request


def is_served(state: StateRecord, annotation: str, value: str) -> bool:
    """True if the value has begun something, or was refused."""
    return value == latest(state, annotation) or digest(value)[:DIGEST_LENGTH] in state.served.get(annotation, ())


def refusal_of(state: StateRecord, annotations: Mapping[str, str], annotation: str) -> Refusal | None:
    """The refusal of the value that the annotation has now."""
    refusal = state.refusals.get(annotation)
    return refusal if refusal is not None and refusal.value == annotations.get(annotation) else None


def open_request(state: StateRecord, annotations: Mapping[str, str], annotation: str, now: float) -> str:
    """The annotation's value if it is still to be carried out; otherwise empty."""
    value = annotations.get(annotation, "")
    refusal = refusal_of(state, annotations, annotation)
    if refusal is not None:
        return value if abs(now - refusal.time) < ARMED_FOR else ""
    return "" if is_served(state, annotation, value) else value


def open_acknowledgements(state: StateRecord, annotations: Mapping[str, str], annotation: str) -> list[str]:
    """Return the acknowledgements in the annotation that are not served yet.

    Each counts only once, because a machine that has joined again is not lost.
    """
    texts = (text.strip() for text in annotations.get(annotation, "").split(","))
    return [text for text in texts if text and not is_served(state, annotation, text)]


def unused_value(state: StateRecord, annotation: str, value: str) -> str:
    """A value that asks for the same, and that was not served yet. Remedies name it."""
    if not is_served(state, annotation, value):
        return value
    base = value.partition("@")[0]
    others = (f"{base}@again{number if number > 1 else ''}" for number in count(1))
    return next(other for other in others if not is_served(state, annotation, other))


def with_served_digests(state: StateRecord, annotation: str, *digests: str) -> StateRecord:
    """A copy in which the values with these digests are served."""
    served = tuple(dict.fromkeys((*state.served.get(annotation, ()), *(d[:DIGEST_LENGTH] for d in digests))))
    if annotation == SNAPSHOT_ANNOTATION:
        served = served[-KEPT_SNAPSHOT_REQUESTS:]
    return replace(state, served={**state.served, annotation: served}) if served else state


def with_served(state: StateRecord, annotation: str, value: str) -> StateRecord:
    """A copy in which this value is served, and no refusal is left.

    Call it before the value becomes the latest one: earlier releases remembered only that.
    """
    state = with_served_digests(state, annotation, *(digest(text) for text in (latest(state, annotation), value) if text))
    return replace(state, refusals={key: refusal for key, refusal in state.refusals.items() if key != annotation})


def with_refusal(state: StateRecord, annotation: str, refusal: Refusal) -> StateRecord:
    """A copy in which the value is refused."""
    state = with_served(state, annotation, refusal.value)
    return replace(state, refusals={**state.refusals, annotation: refusal})


def with_approval(state: StateRecord, annotations: Mapping[str, str]) -> StateRecord:
    """A copy that remembers a new approval."""
    value = annotations.get(APPROVE_ANNOTATION, "")
    if not value or is_served(state, APPROVE_ANNOTATION, value):
        return state
    return replace(with_served(state, APPROVE_ANNOTATION, value), approval=value)


def is_approved(state: StateRecord, annotations: Mapping[str, str], updates: str) -> bool:
    """True if the updates with this digest are approved. An older approval that is put back withdraws none.

    A value may join several digests with hyphens.
    """
    value = annotations.get(APPROVE_ANNOTATION, "")
    if updates in value.split("-"):
        return True
    return bool(value) and updates in state.approval.split("-") and is_served(state, APPROVE_ANNOTATION, value)
