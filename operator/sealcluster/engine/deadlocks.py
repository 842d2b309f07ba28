"""Finds actions that wait for each other."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.waits import Kind

_Awaited = tuple[Kind, str, str, str]
"""The kind, host, phase and action of a wait."""


def cycle_of_waits(plans: Mapping[str, PhasePlan], running: Mapping[str, Action]) -> tuple[Action, ...]:
    """Return actions of which each waits for the next, and the last for the first. Without a deadlock, return none."""
    planned: dict[str, Action] = {}
    for plan in plans.values():
        planned |= {action.key: action for action in plan.actions}
    started = {action.key: action for action in running.values()}
    ended_by = _actions_by_wait([*(planned | started).values()])

    waiting = {}
    for key, action in planned.items():
        wait = action.awaited
        if wait and key not in started and (awaited := (wait.kind, wait.host, wait.phase, wait.action)) in ended_by:
            waiting[key] = awaited
    deadlocked = _deadlocked(waiting, ended_by)
    if not deadlocked:
        return ()

    # Each of them waits for another of them, so following the waits from any one leads into a cycle.
    path = []
    key = next(iter(deadlocked))
    while key not in path:
        path.append(key)
        key = ended_by[deadlocked[key]][0]
    cycle = path[path.index(key) :]
    return tuple(planned[key] for key in cycle)


def describe_cycle(cycle: Sequence[Action]) -> str:
    """Return the actions of a cycle with their waits, as a text for people."""
    parts = (f"{action.host or 'cluster'}: {action.title} waits for {action.waiting_for}" for action in cycle)
    return "; ".join(parts)


def _deadlocked(waiting: dict[str, _Awaited], ended_by: Mapping[_Awaited, list[str]]) -> dict[str, _Awaited]:
    """Return those of the waiting actions that can never start, with their waits, by key.

    A wait that several actions may end lasts for ever only if none of them can ever start.
    """
    while True:
        can_end = {awaited for awaited in set(waiting.values()) if any(key not in waiting for key in ended_by[awaited])}
        if not can_end:
            return waiting
        waiting = {key: awaited for key, awaited in waiting.items() if awaited not in can_end}


def _actions_by_wait(actions: Sequence[Action]) -> dict[_Awaited, list[str]]:
    """Return the keys of the actions that may end each wait."""
    found: dict[_Awaited, list[str]] = defaultdict(list)
    for action in actions:
        for awaited in _waits_ended_by(action, actions):
            found[awaited].append(action.key)
    return dict(found)


def _waits_ended_by(action: Action, actions: Sequence[Action]) -> Iterator[_Awaited]:
    """Yield the waits that this action may end. In a wait, an empty host or action stands for any."""
    hosts = {"", action.host, action.subject}
    for host in hosts:
        yield Kind.STEP, host, action.phase, ""
        yield Kind.STEP, host, action.phase, action.type.name
    if not action.repairs:
        return
    if not action.host:  # it repairs the control plane, which may make any host healthy
        hosts = {"", *(other.awaited.host for other in actions if other.awaited)}
    for host in hosts:
        yield Kind.HEALTH, host, "", ""
