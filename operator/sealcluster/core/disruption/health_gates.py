"""Whether the objects that `spec.rollout.gates` select are healthy. Pure."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sealcluster.core.objects import Object, ObjectId, condition, field_at, printable

if TYPE_CHECKING:
    from sealcluster.api import Gate


@dataclass(frozen=True, slots=True)
class GateVerdict:
    """The result of a look at all gates."""

    gates: tuple[Gate, ...]
    awaited: str = ""
    """The words after "waiting for"; empty if all gates are open."""
    unhealthy: bool = False
    """True if an object or a mistake holds a gate, and not only the time for which it must stay healthy."""
    mistake: bool = False
    """True if a gate cannot be read or selects nothing. Waiting rarely mends that."""


def gate_name(number: int) -> str:
    """Return the field of the spec that has this gate."""
    return f"spec.rollout.gates[{number}]"


def selection(gate: Gate) -> str:
    """Return the objects that a gate selects, for people."""
    limits = (("named", gate.name), ("with the labels", gate.selector), ("in the namespace", gate.namespace))
    return " ".join((str(gate.kind), *(f"{words} {value}" for words, value in limits if value)))


def value_at(found: Object, path: str) -> str | None:
    """Return a field as a text, in JSON if it is no string; None if the object lacks it."""
    value = field_at(found, *path.split("."))
    return value if value is None or isinstance(value, str) else json.dumps(value, sort_keys=True)


def first_unhealthy(gate: Gate, objects: Sequence[Object]) -> str:
    """Return the first object that holds the gate and why, and how many others do; empty if none does."""
    faults = [f"{ObjectId.of(found)} {fault}" for found in objects if (fault := _fault(gate, found))]
    more = f" (and {len(faults) - 1} more)" if len(faults) > 1 else ""
    return faults[0] + more if faults else ""


def _fault(gate: Gate, found: Object) -> str:
    if gate.heartbeat and value_at(found, gate.heartbeat) is None:
        return f"has no {gate.heartbeat}"
    return _wrong_condition(gate, found) or _wrong_field(gate, found)


def _wrong_condition(gate: Gate, found: Object) -> str:
    if gate.condition is None:
        return ""
    entry = condition(found, gate.condition)
    if not entry:
        return f"has no condition {gate.condition}"
    if entry.get("status") != "True":
        details = entry.get("message") or entry.get("reason")
        return printable(f"has the condition {gate.condition}={entry.get('status')}{f': {details}' if details else ''}")
    observed = entry.get("observedGeneration")
    is_outdated = isinstance(observed, int) and observed < found["metadata"].get("generation", 0)
    return f"has the condition {gate.condition} of an earlier generation" if is_outdated else ""


def _wrong_field(gate: Gate, found: Object) -> str:
    if gate.field is None:
        return ""
    actual = value_at(found, gate.field)
    if actual is None:
        return f"has no {gate.field}"
    if gate.equals_field is None:
        allowed = gate.values or ()
        return "" if actual in allowed else printable(f"has {gate.field} {actual or 'empty'}, not {' or '.join(allowed)}")
    wanted = value_at(found, gate.equals_field)
    if wanted is None:
        return f"has no {gate.equals_field}"
    return "" if actual == wanted else printable(f"has {gate.field} {actual}, but {gate.equals_field} {wanted}")
