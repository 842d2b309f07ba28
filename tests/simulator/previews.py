"""``python -m simulator.previews --seed N --runs M``: judges the preview of `validate --previous` by what the engine then does.

The preview must name every host that is drained, restarted or reset, and whatever it calls certain must happen. Each seed is one
edit, which runs in a copy of a cluster that several seeds share.
"""

from __future__ import annotations

import argparse
import logging
import os
import random
import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from sealcluster.api import SealClusterSpec
from sealcluster.api.removals import impossible_removals
from sealcluster.api.validation.immutable_fields import made_from, validate_change
from sealcluster.cli.input.preview import recipe_files
from sealcluster.rules.versions import effects as parts
from sealcluster.rules.versions.edit_steps import Manifest, StoredText
from sealcluster.rules.versions.effects import Effect, Kind, effects
from simulator import clock, paths, spec_edits, specs
from simulator.forks import result_in_copy
from simulator.model.machine import Machine
from simulator.simulation import Simulation
from simulator.spec_edits import Change, edited

STARTS = (
    (1, ()),
    (1, (Change("hosts[].roles", ["control-plane", "worker"], "m1"),)),
    (
        1,
        (
            Change("hosts[]", specs.host("w5", 25, "worker", labels={"gpu": "yes"})),
            Change("images[]", {"name": "motd", "ref": spec_edits.PATCH}),
            Change("hostScripts[].script", "true"),
            Change("configs[].data", "a: 1\n"),
            Change("kubeadm.kubelet", {"maxPods": 150}),
        ),
    ),
    (3, ()),
)
"""The clusters: their number of control-plane hosts, and how they differ from the plain one. In the first, the worker is never drained."""
_DISRUPTIVE = (
    "hosts[]",
    "images[]",
    "env",
    "hostScripts[]",
    "configs[]",
    "kubeadm",
    "apiServer",
    "network",
    "rollout.task",
    "rollout.hold",
)
"""Half of the draws come from these sections, because most other fields stop nothing."""
TASK = {("ConfigMap", "task", "text"): StoredText("true")}
"""The one text that the files show. Those of Secrets are unknown, as in most repositories."""
DRAINED, RESET, CONTAINERD, BOOT = "drain", "reset", "containerd", "boot"
_STATIC_PODS = (parts.API_SERVER, parts.ETCD, parts.CONTROLLER_MANAGER, parts.SCHEDULER)
_UNSEEN = (parts.API_SERVER, parts.CONTROLLER_MANAGER, parts.SCHEDULER, parts.POD_NETWORK)
"""The model may miss their restarts: its manifests lack most flags, and applications have no pods."""


class Edit(NamedTuple):
    """Changes of one of `STARTS`."""

    start: int
    changes: Sequence[Change]
    drops: str = ""
    """The host that it removes."""

    def specs(self) -> tuple[SealClusterSpec, SealClusterSpec]:
        """Return the specs before and after it."""
        before = start_spec(self.start)
        after = edited(before, self.changes)
        return before, after.model_copy(update={"hosts": tuple(host for host in after.hosts if host.name != self.drops)})


class Verdict(NamedTuple):
    """What one edit has done, as pairs of a host and an event, and where the preview was wrong."""

    events: frozenset[tuple[str, str]]
    mistakes: list[str]


def start_spec(start: int) -> SealClusterSpec:
    """Return the spec of one of `STARTS`."""
    control_planes, changes = STARTS[start]
    return edited(paths.plain(control_planes), changes)


def draw(seed: int) -> Edit:
    """Return the edit of this seed. It has few fields, because one that drains every host would hide the mistakes about all others."""
    rng = random.Random(f"previews/{seed}")
    start = rng.choice((0, 0, 1, 1, 1, 2, 2, 2, 2, 3))
    before = start_spec(start)
    mutable = [path for path in spec_edits.choices() if path not in spec_edits.immutable_paths()]
    likely = [path for path in mutable if any(spec_edits.is_within(path, section) for section in _DISRUPTIVE)]
    while True:
        changes = spec_edits.draw(rng, before, [rng.choice(rng.choice((mutable, likely))) for _ in range(rng.randint(1, 3))])
        if start and rng.random() < 0.08:
            changes += [Change("hosts[].maintenance", True, "w1"), Change("rollout.maxUnavailable", 2)]  # so that updates go on
        edit = Edit(start, changes, "w5" if start == 2 and rng.random() < 0.1 else "")
        _, after = edit.specs()
        is_refused = validate_change(made_from(before), after) or any(impossible_removals(before, after))
        if after != before and spec_edits.is_valid(before, changes) and not is_refused:
            return edit


def verdicts(edits: Sequence[Edit]) -> Iterator[tuple[Edit, Verdict]]:
    """Make each edit, and yield it with its verdict."""
    for start in sorted({edit.start for edit in edits}):
        own = [edit for edit in edits if edit.start == start]
        yield from zip(own, clock.run(_in_copies(start, own)), strict=True)


async def _in_copies(start: int, edits: Sequence[Edit]) -> list[Verdict]:
    sim = Simulation(1, approves_removals=True)
    sim.model.add(Machine("w1", specs.address(21)))
    sim.submit(start_spec(start))
    paths.provide(sim)
    sim.start()
    try:
        await paths.settled(sim)
        return [await result_in_copy(partial(_judge, sim, edit)) for edit in edits]
    finally:
        await sim.end()


async def _judge(sim: Simulation, edit: Edit) -> Verdict:
    before, after = edit.specs()
    predicted = effects(Manifest(before, TASK), Manifest(after, TASK), recipe_files)
    names = [str(host.name) for host in before.hosts]
    cordoned: list[str] = []
    other_judge = sim.model.ledger.on_cordon

    def note_cordon(node: str) -> None:
        cordoned.append(node)
        other_judge(node)

    sim.model.ledger.on_cordon = note_cordon
    former = _lives(sim, before)
    sim.submit(after)
    try:
        await paths.settled(sim)
    except AssertionError as error:
        return Verdict(frozenset(), [f"the cluster has not become Ready: {error}"])
    present = _lives(sim, before)
    events = {key for key, life in former.items() if present.get(key) != life} | {(name, DRAINED) for name in cordoned if name in names}
    return Verdict(frozenset(events), list(mistakes(predicted, events)))


def _lives(sim: Simulation, spec: SealClusterSpec) -> dict[tuple[str, str], object]:
    """Return a value for each part of each host, which changes when that part starts anew. The model tells it, not the engine."""
    kube = sim.model.kube_of(sim.state_id())
    assert kube is not None
    sim.model.control_planes.sync_nodes(kube, sim.model.now())
    found: dict[tuple[str, str], object] = {("", parts.KUBE_PROXY): kube.proxy_set.revision}
    for host in spec.hosts:
        machine, node = sim.model.machine(str(host.name)), kube.nodes.get(str(host.name))
        pods = sim.model.pods.sync(machine, sim.model.now())
        lives: dict[str, object] = {RESET: node and node.uid, BOOT: machine.boots}
        lives |= {unit: machine.units.since(unit) for unit in (parts.KUBELET, CONTAINERD)}
        lives |= {name: pods.get(f"{name}.yaml") for name in _STATIC_PODS}
        found |= {(str(host.name), part): life for part, life in lives.items()}
    return found


def mistakes(predicted: Sequence[Effect], events: set[tuple[str, str]]) -> Iterator[str]:
    """Yield each event that no effect names, and each certain effect that has not happened."""
    for host, event in sorted(events):
        if not any(_covers(effect, event) for effect in predicted if host in (effect.hosts or ("",))):
            yield f"not predicted: {event} on {host or 'all hosts'}"
    for effect in (effect for effect in predicted if not effect.doubt):
        for host in effect.hosts or ("",):
            expected = {Kind.DRAIN: DRAINED, Kind.RESET: RESET, Kind.RESTART: effect.subject}.get(effect.kind)
            if expected and expected not in _UNSEEN and (host, expected) not in events:
                yield f"{effect.field}: predicted, but no {expected} on {host or 'all hosts'}"


def _covers(effect: Effect, event: str) -> bool:
    """Return True if the effect tells of this event on its hosts. An update may restart anything there."""
    if effect.kind is Kind.RESTART:
        return effect.subject == event
    beyond = {Kind.RESET: (), Kind.DRAIN: (RESET,), Kind.UPDATE_IN_PLACE: (RESET, DRAINED)}
    return effect.kind in beyond and event not in beyond[effect.kind]


def _summary(found: Iterable[Verdict]) -> str:
    counts = Counter(event for verdict in found for event in {event for _, event in verdict.events} or {"nothing"})
    return ", ".join(f"{event}: {count}" for event, count in counts.most_common())


def main(arguments: list[str] | None = None) -> int:
    """Judge the edits of some seeds, and print the mistakes. Return 1 if there are any."""
    parser = argparse.ArgumentParser(prog="simulator.previews", description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="first seed")
    parser.add_argument("--runs", type=int, default=1, help="number of edits, one per seed")
    options = parser.parse_args(arguments)
    logging.disable(logging.CRITICAL)
    found = []
    for edit, verdict in verdicts([draw(seed) for seed in range(options.seed, options.seed + options.runs)]):
        found.append(verdict)
        if verdict.mistakes:
            sys.stdout.write("\n  ".join([f"BAD {edit}", *verdict.mistakes]) + "\n")
            sys.stdout.flush()
    bad = sum(bool(verdict.mistakes) for verdict in found)
    sys.stdout.write(f"{len(found)} edits, {bad} of them bad. Edits with each event: {_summary(found)}\n")
    return 1 if bad else 0


if __name__ == "__main__":
    if os.environ.get("PYTHONHASHSEED") != "0":  # the result of a seed depends on the order of sets
        os.execve(sys.executable, [sys.executable, "-m", "simulator.previews", *sys.argv[1:]], {**os.environ, "PYTHONHASHSEED": "0"})
    sys.exit(main())
