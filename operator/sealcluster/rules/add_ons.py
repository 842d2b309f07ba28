"""The state of an add-on, and the step that reconciles it. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto

from sealcluster.api import AddOnState, ApplicationMode
from sealcluster.core.add_ons import AddOnFacts
from sealcluster.core.images import ImageInfo
from sealcluster.core.view import ClusterView
from sealcluster.rules.add_on_inputs import VALUE_PREFIX, VERSION, wanted_add_on

START_TIME = 600.0
"""Seconds after a change during which workloads without an error count as starting. They may be pulling images."""
_MAX_LISTED = 3


class Need(Enum):
    """The step that an add-on needs."""

    NOTHING = auto()
    APPLY = auto()
    REPAIR = auto()
    """It is applied again although the spec is the same."""
    REMOVE = auto()


@dataclass(frozen=True, slots=True)
class Verdict:
    """The state of an add-on with a line for people, and its next step."""

    state: AddOnState
    text: str = ""
    need: Need = Need.NOTHING


def current_facts(view: ClusterView, name: str) -> AddOnFacts | None:
    """Return the observation of an add-on; None if there is none since its last change."""
    facts = view.cluster.add_ons.get(name)
    record = view.state.guests.get(name)
    changed_at = record.time if record is not None else None
    if facts is None or facts.recorded_at != changed_at:
        return None
    return facts


def is_left_alone(view: ClusterView, name: str) -> bool:
    """Return True if the application was to be installed once, and that has happened."""
    entry = view.spec.image(name)
    if entry is None or entry.mode is not ApplicationMode.INSTALL_ONCE:
        return False
    facts = current_facts(view, name)
    if facts is not None and facts.digest:  # the cluster has it, even if the records were lost
        return True
    record = view.state.guests.get(name)
    return record is not None and record.rc == 0


def judge_add_on(view: ClusterView, image: ImageInfo) -> Verdict:
    """Return the state of an add-on and its next step.

    Raises TerminalError if its values or templates cannot be read.
    """
    entry = view.spec.image(image.name)
    if entry is not None and entry.is_removed:
        return _judge_removal(view, image)
    if is_left_alone(view, image.name):
        return Verdict(AddOnState.UNMANAGED, "it was installed once")

    record = view.state.guests.get(image.name)
    if record is None:
        return Verdict(AddOnState.PENDING, "it is not installed yet", Need.APPLY)
    if record.rc != 0:
        return Verdict(AddOnState.PENDING, "its last change has not ended", Need.APPLY)

    facts = current_facts(view, image.name)
    if facts is not None and facts.tracked:
        return Verdict(AddOnState.UNMANAGED, f"{facts.tracked}, so SealCluster changes nothing")
    lacks_referenced_configs = any(problem.missing_text for problem in view.problems)
    if lacks_referenced_configs:  # its desired state is unknown, so only its health is judged
        return _judge_workloads(view, facts, record.time)

    wanted = wanted_add_on(view, image.name)
    if record.digest != wanted.digest:
        return Verdict(AddOnState.PENDING, _describe_change(record.inputs, wanted.inputs), Need.APPLY)
    if facts is not None and facts.digest != wanted.digest:
        return Verdict(AddOnState.DEGRADED, "the cluster has another version of it, or none", Need.REPAIR)
    if facts is not None and facts.missing:
        return Verdict(AddOnState.DEGRADED, f"{_short_list(facts.missing)} was deleted", Need.REPAIR)
    return _judge_workloads(view, facts, record.time)


def _judge_removal(view: ClusterView, image: ImageInfo) -> Verdict:
    """Return the verdict on an add-on whose mode is Remove. It is gone once it has no record and no inventory."""
    facts = current_facts(view, image.name)
    has_inventory = facts is not None and facts.digest is not None
    if image.name in view.state.guests or has_inventory:
        return Verdict(AddOnState.REMOVING, "its mode is Remove", Need.REMOVE)
    return Verdict(AddOnState.REMOVED, "its entry can be deleted")


def _judge_workloads(view: ClusterView, facts: AddOnFacts | None, applied_at: float) -> Verdict:
    """Return the verdict on an add-on that needs no step, from the readiness of its workloads."""
    if not view.cluster.reachable:
        return Verdict(AddOnState.DEGRADED, "no API server answers")
    if facts is None:
        return Verdict(AddOnState.STARTING, "it has not been observed yet")
    if not facts.unready:
        text = f"{facts.workloads} of {facts.workloads} workloads are ready" if facts.workloads else ""
        return Verdict(AddOnState.READY, text)
    was_just_applied = abs(view.now - applied_at) < START_TIME
    if was_just_applied and not facts.failing:
        return Verdict(AddOnState.STARTING, facts.unready[0])
    return Verdict(AddOnState.DEGRADED, facts.unready[0])


def _describe_change(old: Mapping[str, str], new: Mapping[str, str]) -> str:
    """Return a text for people that says how two versions of `AddOn.inputs` differ."""
    changed = sorted(key for key in {*old, *new} if old.get(key) != new.get(key))
    values = tuple(key.removeprefix(VALUE_PREFIX) for key in changed if key.startswith(VALUE_PREFIX))
    reasons = []
    if VERSION in changed:
        reasons.append("the spec has another image")
    if values and old:
        reasons.append(f"changed values: {_short_list(values)}")
    if not reasons:
        return "its files are made from other settings"
    return "; ".join(reasons)


def _short_list(names: tuple[str, ...]) -> str:
    """Return the first few names, and the number of the others."""
    text = ", ".join(names[:_MAX_LISTED])
    if len(names) > _MAX_LISTED:
        return f"{text} and {len(names) - _MAX_LISTED} more"
    return text
