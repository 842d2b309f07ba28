"""A scenario as data, and as one line of text: ``3+1 flannel outside-operator 17 upgrade,power-loss``."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

from sealcluster.api.remedies import ManagedBy


class Origin(StrEnum):
    """How the cluster came to be."""

    PLAIN = "plain"
    """It has images from a registry, and a pod network that SealCluster does not know."""
    FLANNEL = "flannel"
    """It has the built-in pod network, for which Ready waits."""
    BUILT_IN = "built-in"
    """It has the built-in Kubernetes too."""
    ADOPTED = "adopted"


class Cluster(NamedTuple):
    """The Ready cluster with which a scenario begins."""

    control_planes: int
    workers: int
    origin: Origin
    manager: ManagedBy


@dataclass(frozen=True)
class Scenario:
    """Operations that each begin whether the last has ended or not."""

    cluster: Cluster
    seed: int
    """It decides the details: hosts, values, pauses and durations."""
    operations: tuple[str, ...]
    takes_every_way: bool = True
    """False: no stop is judged in forks, each of which costs as much as the rest of the scenario."""

    def __str__(self) -> str:
        control_planes, workers, origin, manager = self.cluster
        return f"{control_planes}+{workers} {origin} {manager} {self.seed} {','.join(self.operations)}"

    @classmethod
    def parse(cls, line: str) -> Scenario:
        """Read a line, without its comment. Raises ValueError with the right form."""
        try:
            size, origin, manager, seed, operations = line.partition("#")[0].split()
            control_planes, workers = map(int, size.split("+"))
            return cls(Cluster(control_planes, workers, Origin(origin), ManagedBy(manager)), int(seed), tuple(operations.split(",")))
        except ValueError as error:
            form = f"CONTROL-PLANES+WORKERS {'|'.join(Origin)} {'|'.join(ManagedBy)} SEED OPERATION,OPERATION"
            raise ValueError(f"reading the scenario {line!r}: {error}; write {form}") from error


def scenarios_in(text: str) -> list[Scenario]:
    """Return the scenarios of a file. Empty lines and comments are skipped."""
    return [Scenario.parse(line) for line in text.splitlines() if line.partition("#")[0].strip()]
