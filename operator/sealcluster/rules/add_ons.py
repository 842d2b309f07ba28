"""What has to be done for an add-on, and in which state it is. Pure."""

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
"""Seconds after a change during which workloads without an error count as starting. They may be pulling their images."""
_NAMED = 3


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
    facts, record = view.cluster.add_ons.get(name), view.state.guests.get(name)
    is_current = facts is not None and facts.recorded_at == (record.time if record is not None else None)
    return facts if is_current else None


def is_left_alone(view: ClusterView, name: str) -> bool:
    """Return True if the application was to be installed once, and that has happened."""
    entry, record = view.spec.image(name), view.state.guests.get(name)
    if entry is None or entry.mode is not ApplicationMode.INSTALL_ONCE:
        return False
    facts = current_facts(view, name)
    is_in_cluster = facts is not None and bool(facts.digest)  # the records may have been lost
    return is_in_cluster or (record is not None and record.rc == 0)


def judge_add_on(view: ClusterView, image: ImageInfo) -> Verdict:
    """Return the verdict on an add-on. Raises TerminalError if its values or templates cannot be read."""
    entry, record, facts = view.spec.image(image.name), view.state.guests.get(image.name), current_facts(view, image.name)
    if entry is not None and entry.is_removed:
        return _judge_removal(view, image)
    if is_left_alone(view, image.name):
        return Verdict(AddOnState.UNMANAGED, "it was installed once")
    if record is None:
        return Verdict(AddOnState.PENDING, "it is not installed yet", Need.APPLY)
    if record.rc != 0:
        return Verdict(AddOnState.PENDING, "its last change has not ended", Need.APPLY)
    if facts is not None and facts.tracked:
        return Verdict(AddOnState.UNMANAGED, f"{facts.tracked}, so SealCluster changes nothing")
    if any(problem.missing_text for problem in view.problems):
        return _judge_workloads(view, facts, record.time)
    wanted = wanted_add_on(view, image.name)
    if record.digest != wanted.digest:
        return Verdict(AddOnState.PENDING, _what_changed(record.inputs, wanted.inputs), Need.APPLY)
    if facts is not None and facts.digest != wanted.digest:
        return Verdict(AddOnState.DEGRADED, "the cluster has another version of it, or none", Need.REPAIR)
    if facts is not None and facts.missing:
        return Verdict(AddOnState.DEGRADED, f"{_some(facts.missing)} was deleted", Need.REPAIR)
    return _judge_workloads(view, facts, record.time)


def _judge_removal(view: ClusterView, image: ImageInfo) -> Verdict:
    facts = current_facts(view, image.name)
    if image.name in view.state.guests or (facts is not None and facts.digest is not None):
        return Verdict(AddOnState.REMOVING, "its mode is Remove", Need.REMOVE)
    return Verdict(AddOnState.REMOVED, "its entry can be deleted")


def _judge_workloads(view: ClusterView, facts: AddOnFacts | None, applied_at: float) -> Verdict:
    if not view.cluster.reachable:
        return Verdict(AddOnState.DEGRADED, "no API server answers")
    if facts is None:
        return Verdict(AddOnState.STARTING, "it has not been observed yet")
    if not facts.unready:
        return Verdict(AddOnState.READY, f"{facts.workloads} of {facts.workloads} workloads are ready" if facts.workloads else "")
    is_starting = not facts.failing and abs(view.now - applied_at) < START_TIME
    return Verdict(AddOnState.STARTING if is_starting else AddOnState.DEGRADED, facts.unready[0])


def _what_changed(old: Mapping[str, str], new: Mapping[str, str]) -> str:
    changed = sorted(key for key in {*old, *new} if old.get(key) != new.get(key))
    values = [key.removeprefix(VALUE_PREFIX) for key in changed if key.startswith(VALUE_PREFIX)]
    reasons = ["the spec has another image"] if VERSION in changed else []
    if values and old:
        reasons.append(f"changed values: {_some(tuple(values))}")
    return "; ".join(reasons) or "its files are made from other settings"


def _some(names: tuple[str, ...]) -> str:
    text = ", ".join(names[:_NAMED])
    return f"{text} and {len(names) - _NAMED} more" if len(names) > _NAMED else text
