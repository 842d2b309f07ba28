"""Draws a scenario from a seed. Consecutive seeds go through all compatible pairs of operations, and add others at random."""

from __future__ import annotations

import random
from collections.abc import Iterable
from functools import cache
from itertools import combinations, product

from sealcluster.api.remedies import ManagedBy
from simulator.day_two.scenario import Cluster, Origin, Scenario
from simulator.day_two.table import OPERATIONS

_SIZES = {(1, 0): 16.0, (1, 1): 16.0, (1, 2): 1.0, (3, 0): 4.0, (3, 1): 1.0}
"""The weight of each size. Every host costs as much as a whole small scenario."""
_ORIGINS = {Origin.PLAIN: 3.0, Origin.FLANNEL: 1.0, Origin.BUILT_IN: 1.0, Origin.ADOPTED: 1.0}
_MANAGERS = {ManagedBy.OUTSIDE_OPERATOR: 2.0, ManagedBy.COMMAND_LINE: 1.0, ManagedBy.OWN_OPERATOR: 1.0}
_CLUSTERS = {
    Cluster(*size, origin, manager): _SIZES[size] * _ORIGINS[origin] * _MANAGERS[manager]
    for size, origin, manager in product(_SIZES, _ORIGINS, _MANAGERS)
    if (origin, manager) != (Origin.ADOPTED, ManagedBy.OWN_OPERATOR)  # the operator is an add-on, which needs a conversion
}
LENGTHS = (3, 3, 4, 4, 5)
WITH_CORDONS = 0.5
"""The share of the scenarios in which a person cordons and uncordons from the beginning."""


def with_set_ups(names: Iterable[str]) -> list[str]:
    """Return these operations, each after the set-up that it needs. What happens only once is not repeated."""
    result: list[str] = []
    for name in names:
        set_ups = [each for each in with_set_ups(OPERATIONS[name].after) if each not in result]
        result += set_ups if OPERATIONS[name].once and name in result else [*set_ups, name]
    return result


@cache
def _clusters_for(name: str) -> frozenset[Cluster]:
    operations = [OPERATIONS[each] for each in with_set_ups([name])]
    return frozenset(cluster for cluster in _CLUSTERS if not any(operation.misfit(cluster) for operation in operations))


def why_incompatible(one: str, other: str) -> str:
    """Return why these operations cannot be in one scenario; empty if they can."""
    if _clusters_for(one) & _clusters_for(other):
        return ""
    cluster = next(cluster for cluster in _CLUSTERS if cluster in _clusters_for(one))
    misfits = (f"{name} {why}" for name in with_set_ups([other]) if (why := OPERATIONS[name].misfit(cluster)))
    return f"no cluster for {one} fits: {', '.join(misfits)}"


@cache
def _pairs() -> list[tuple[str, str]]:
    """Return the compatible pairs, without those that the set-up of another pair brings anyway."""
    compatible = [pair for pair in combinations(sorted(OPERATIONS), 2) if not why_incompatible(*pair)]
    implied = {other for pair in compatible for other in combinations(sorted(with_set_ups(pair)), 2) if other != pair}
    pairs = [pair for pair in compatible if pair not in implied]
    random.Random("pairs").shuffle(pairs)
    return pairs


def drawn(seed: int) -> Scenario:
    """Return the scenario of this seed. It changes with the table, so only its line is worth keeping."""
    rng = random.Random(f"day-two/{seed}")
    names = list(_pairs()[seed % len(_pairs())])
    clusters = [cluster for cluster in _CLUSTERS if all(cluster in _clusters_for(name) for name in names)]
    (cluster,) = rng.choices(clusters, [_CLUSTERS[each] for each in clusters])
    fitting = [name for name in OPERATIONS if cluster in _clusters_for(name)]
    length = rng.choice(LENGTHS)
    while len(with_set_ups(names)) < length:
        names += rng.choices(fitting, [OPERATIONS[name].weight for name in fitting])
    rng.shuffle(names)
    names.sort(key=lambda name: OPERATIONS[name].is_last)
    if rng.random() < WITH_CORDONS:
        names.insert(0, "cordons")
    return Scenario(cluster, seed, tuple(with_set_ups(names)))


def drawn_with_waiting_update(seed: int) -> Scenario:
    """Return a scenario of only the operation `waiting-update`. Its clusters are larger, because many repairs need a second host."""
    clusters = [cluster for cluster in _CLUSTERS if cluster in _clusters_for("waiting-update") and cluster[:2] in ((1, 1), (3, 0))]
    (cluster,) = random.Random(f"waiting/{seed}").choices(clusters, [cluster.workers * 3 + 1 for cluster in clusters])
    return Scenario(cluster, seed, ("waiting-update",))


def obstacle(scenario: Scenario) -> str:
    """Return why this scenario cannot run; empty if it can."""
    for index, name in enumerate(scenario.operations):
        if name not in OPERATIONS:
            return f"{name} is none of the operations {', '.join(OPERATIONS)}"
        operation, earlier = OPERATIONS[name], scenario.operations[:index]
        if why := operation.misfit(scenario.cluster):
            return f"{name} {why}"
        if missing := [each for each in operation.after if each not in earlier]:
            return f"{name} needs {missing[0]} before it"
        if operation.once and name in earlier:
            return f"{name} can happen only once"
        if operation.is_last and index + 1 < len(scenario.operations):
            return f"nothing can follow {name}"
    return ""
