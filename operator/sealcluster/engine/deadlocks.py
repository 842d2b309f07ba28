"""Finds actions that wait for each other."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from sealcluster.core.plan import Action, PhasePlan
from sealcluster.core.waits import Awaited, Kind


def cycle_of_waits(plans: Mapping[str, PhasePlan], running: Mapping[str, Action]) -> tuple[Action, ...]:
    """Return actions of which each waits for the next, and the last for the first; empty if there are none.

    A wait that several actions may end is hopeless only if none of them can ever start.
    """
    planned = {action.key: action for plan in plans.values() for action in plan.actions}
    started = {action.key: action for action in running.values()}
    enders = _enders([*(planned | started).values()])
    waiting = {key: awaited for key, action in planned.items() if key not in started and (awaited := action.awaited) in enders}
    while hopeful := {awaited for awaited in set(waiting.values()) if not waiting.keys() >= set(enders[awaited])}:
        waiting = {key: awaited for key, awaited in waiting.items() if awaited not in hopeful}
    if not waiting:
        return ()
    path, key = [], next(iter(waiting))
    while key not in path:
        path.append(key)
        key = enders[waiting[key]][0]
    return tuple(planned[key] for key in path[path.index(key) :])


def describe_cycle(cycle: Sequence[Action]) -> str:
    """Return the actions of a cycle with their waits, for people."""
    return "; ".join(f"{action.host or 'cluster'}: {action.title} waits for {action.waiting_for}" for action in cycle)


def _enders(actions: Sequence[Action]) -> dict[Awaited, list[str]]:
    """Return the keys of the actions that may end each wait."""
    found: dict[Awaited, list[str]] = defaultdict(list)
    for action in actions:
        hosts = {"", action.host, action.subject}
        ended = [Awaited(Kind.STEP, host, action.phase, name) for host in hosts for name in ("", action.type.name)]
        if action.repairs:
            repaired = hosts if action.host else {"", *(other.awaited.host for other in actions if other.awaited)}
            ended += [Awaited(Kind.HEALTH, host) for host in repaired]
        for awaited in ended:
            found[awaited].append(action.key)
    return dict(found)
