"""What happens to which cluster, as one line, and how a seed draws that."""

from __future__ import annotations

import random
import re
from dataclasses import dataclass

from simulator import specs
from simulator.model.sickness import SICKNESSES
from simulator.twin.bystanders import BYSTANDERS
from simulator.twin.faults import AROUND, FAULTS, LATENT, MOVING, OF_HOSTS

_SHAPES = {(1, 0): 3, (1, 1): 3, (1, 2): 6, (2, 0): 1, (3, 0): 4, (3, 2): 1, (1, 4): 1}
"""The weight of each number of control-plane hosts and workers."""
_LINE = re.compile(r"([1-9])\+(\d) (\d+) (\S+)(?: (\S+))?")


@dataclass(frozen=True)
class Scenario:
    """A cluster, its bystanders and its faults."""

    shape: tuple[int, int]
    seed: int
    faults: tuple[tuple[str, str], ...]
    """Each with its host."""
    bystanders: tuple[str, ...] = ()

    def __str__(self) -> str:
        faults = ",".join(f"{name}@{host}" for name, host in self.faults)
        return f"{self.shape[0]}+{self.shape[1]} {self.seed} {faults} {','.join(self.bystanders)}".strip()

    @property
    def spare(self) -> str:
        """A host without a fault that the cluster can do without; empty if there is none."""
        hit = {host for _, host in self.faults}
        return next((host for host in _hosts(self.shape) if host not in hit and self._is_redundant(host)), "")

    @property
    def must_heal(self) -> bool:
        """True if the manual promises a repair: one curable fault, and for an interruption nothing that depends on the host."""
        (name, host), *others = self.faults
        cure = SICKNESSES[name].cure if name in SICKNESSES and not others else ""
        may_interrupt = set(self.bystanders) - {"bmcs", "no-curl"} == {"rebuild"} and self._is_redundant(host)
        return cure == "restart" or (cure in ("reboot", "rebuild") and may_interrupt)

    def _is_redundant(self, host: str) -> bool:
        control_planes, workers = self.shape
        return control_planes >= 3 if host.startswith("m") else workers >= 2


def _hosts(shape: tuple[int, int]) -> list[str]:
    return [host["name"] for host in specs.hosts(*shape)]


def parsed(line: str) -> Scenario:
    """Return the scenario of this line. Raises ValueError for one that cannot run."""
    found = _LINE.fullmatch(line.strip())
    if found is None:
        raise ValueError(f"'{line}' is not like '1+2 7 wrong-bridge@w1,unread-flag@w1 rebuild,pdb'")
    faults = tuple(each.partition("@")[::2] for each in found[4].split(","))
    scenario = Scenario((int(found[1]), int(found[2])), int(found[3]), faults, tuple(found[5].split(",")) if found[5] else ())
    names, hosts = zip(*faults, strict=True)
    for words, known in ((names, FAULTS), (hosts, _hosts(scenario.shape)), (scenario.bystanders, BYSTANDERS)):
        if unknown := sorted(set(words).difference(known)):
            raise ValueError(f"'{unknown[0]}' in '{line}' is none of {', '.join(known)}")
    if "maintenance" in scenario.bystanders and not scenario.spare:
        raise ValueError(f"'{line}' has no host to spare for a maintenance; add one")
    return scenario


def scenarios_in(text: str) -> list[Scenario]:
    """Return the scenario of each line that has more than a comment."""
    lines = (line.partition("#")[0].strip() for line in text.splitlines())
    return [parsed(line) for line in lines if line]


def drawn(seed: int) -> Scenario:
    """Return the scenario of this seed. It changes with the tables, so only its line is worth keeping."""
    rng = random.Random(f"twin/{seed}")
    (shape,) = rng.choices(list(_SHAPES), list(_SHAPES.values()))
    needs_interruption = [name for name, sickness in SICKNESSES.items() if sickness.cure in ("reboot", "rebuild")]
    (names,) = rng.choices([needs_interruption, list(OF_HOSTS), list(MOVING), list(AROUND)], [6, 9, 1, 4])
    name, host, other = rng.choice(names), rng.choice(_hosts(shape)), rng.choice(_hosts(shape))
    seconds = [(name, host), (rng.choice(list(LATENT)), host), (name, other), (rng.choice(list(FAULTS)), other)]
    faults = tuple(dict.fromkeys([(name, host), *rng.choices(seconds, [4, 3, 1, 2])]))
    bystanders = [each for each in BYSTANDERS if rng.random() < (0.9 if each == "rebuild" else 0.15)]
    has_spare = bool(Scenario(shape, seed, faults).spare)
    return Scenario(shape, seed, faults, tuple(each for each in bystanders if each != "maintenance" or has_spare))
