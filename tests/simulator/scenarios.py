"""Complete scenarios: create, edit or delete a cluster, optionally with a crash of the operator, then check the result."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any

from sealcluster.api import (
    RESTORE_ANNOTATION,
    RETIRE_AUTHORITIES_ANNOTATION,
    ROTATE_ALL_KEYS_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ROTATE_ENCRYPTION_KEY_ANNOTATION,
    SNAPSHOT_ANNOTATION,
    SealClusterSpec,
)
from sealcluster.core.etcd.backup_content import object_name
from sealcluster.core.rotation.authorities import in_use, replaced, rotating
from sealcluster.core.state.keys import EncryptionRecord
from sealcluster.phases.backups import backups_finished
from sealcluster.phases.distribute_registry import DistributeRegistry, copying
from sealcluster.phases.etcd_snapshots import request_served
from sealcluster.phases.keep_images import storing_images
from sealcluster.phases.prune_registry import pruning
from sealcluster.rules.etcd.safeguards import hosts_needing_safeguards
from sealcluster.rules.etcd.snapshots import REQUESTED_JOB
from sealcluster.rules.hosts.missing_data import needs_markers
from sealcluster.status.report import Report
from simulator import clock, invariants, rotation, specs
from simulator.effects import SIDES, Crash, CrashAt
from simulator.fake_store import content_of
from simulator.forks import Sides, with_forks
from simulator.model import certificate_texts
from simulator.model.machine import ETCD_DATA, KUBELET_CERTIFICATE, PKI, Machine
from simulator.simulation import Operator, Simulation

PATIENCE = 7200.0
"""Virtual seconds within which a cluster must be ready, despite a crash."""
QUIET = 200.0
"""Virtual seconds during which a new operator must not change a finished cluster."""


@dataclass
class Outcome:
    """Result of one scenario."""

    seed: int
    seconds: float = 0.0
    """Virtual seconds until the cluster was ready."""
    effects: list[str] = field(default_factory=list)
    """Changes made by the operator under test, in order."""
    problems: list[str] = field(default_factory=list)
    """Everything that went wrong. Empty: success."""
    state: dict[str, Any] = field(default_factory=dict)
    trace: list[str] = field(default_factory=list)
    repeated: list[str] = field(default_factory=list)
    """Jobs that succeeded more than once with the same inputs, which is wasted work. /etc/hosts is exempt: its content may change back."""

    def __str__(self) -> str:
        return f"seed {self.seed}: " + ("; ".join(self.problems) or f"ready after {self.seconds:.0f} s, {len(self.effects)} effects")


def ready(report: Report) -> bool:
    """True if the report says Ready."""
    return report.ready


def tends_registry(report: Report) -> bool:
    """Return True while the registry or the cluster images are copied or pruned, which goes on after Ready."""
    return copying(report.view) or storing_images(report.view) or pruning(report.view)


def create(spec: SealClusterSpec, seed: int, crash_at: CrashAt = 0, side: str = "before") -> Outcome:
    """Create a cluster. The first operator dies at effect `crash_at`. At the end, a new operator must find nothing to do."""
    return outcome_of(seed, spec, lambda sim: sim.run_until(ready, PATIENCE, crash_at, side))


def edit(
    before: SealClusterSpec,
    after: SealClusterSpec,
    seed: int,
    crash_at: CrashAt = 0,
    side: str = "before",
    *,
    created: SealClusterSpec | None = None,
) -> Outcome:
    """Create a cluster, then change its spec. The operator that applies the change dies at effect `crash_at`.

    `created`: the cluster is created like this, and changed to `before` without a crash.
    """

    async def scenario(sim: Simulation) -> None:
        await sim.run_until(ready, PATIENCE)
        if created is not None:
            sim.submit(before)
            await sim.until(lambda r: r.view.spec == specs.in_force(before, r.view) and r.ready, PATIENCE)
        await sim.operators[-1].kill()
        sim.submit(after)
        await sim.run_until(lambda r: r.ready and not r.view.leaving, PATIENCE, crash_at, side)

    return outcome_of(seed, created or before, scenario, tested=1)


def delete(spec: SealClusterSpec, seed: int, crash_at: CrashAt = 0, side: str = "before") -> Outcome:
    """Create a cluster, then delete it (policy Reset). The operator that deletes it dies at effect `crash_at`."""

    async def scenario(sim: Simulation) -> None:
        await sim.run_until(ready, PATIENCE)
        await sim.operators[-1].kill()
        sim.submit(spec, deleting=True)
        await sim.run_until(lambda _report: False, PATIENCE, crash_at, side)

    return outcome_of(seed, spec, scenario, tested=1)


def restore(spec: SealClusterSpec, seed: int, crash_at: CrashAt = 0, side: str = "before") -> Outcome:
    """Create a cluster, take snapshots of etcd, lose its quorum, then restore a snapshot. The operator that restores it dies at effect `crash_at`."""

    async def scenario(sim: Simulation) -> None:
        await sim.run_until(ready, PATIENCE)
        request = await take_snapshots(sim)
        await sim.operators[-1].kill()
        lose_quorum(sim)
        sim.submit(spec, annotations={RESTORE_ANNOTATION: request})
        await sim.run_until(lambda r: r.ready and r.view.state.restore.request == request, PATIENCE, crash_at, side)

    return outcome_of(seed, spec, scenario, tested=1)


def replace_authorities(spec: SealClusterSpec, seed: int, crash_at: CrashAt = 0, side: str = "before") -> Outcome:
    """Create a cluster, then replace its certificate authorities. The operator that does so dies at effect `crash_at`."""

    async def scenario(sim: Simulation) -> None:
        await sim.run_until(ready, PATIENCE)
        await sim.operators[-1].kill()
        sim.submit(spec, annotations={ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"})
        await sim.run_until(lambda r: r.ready and _authorities_replaced(sim), PATIENCE, crash_at, side)

    return outcome_of(seed, spec, scenario, tested=1)


def rotate_all_keys(spec: SealClusterSpec, seed: int, crash_at: CrashAt = 0, side: str = "before") -> Outcome:
    """Create a cluster, then rotate all its keys. The operator that does so dies at effect `crash_at`."""

    async def scenario(sim: Simulation) -> None:
        await sim.run_until(ready, PATIENCE)
        await sim.operators[-1].kill()
        former = {keys.signer for keys in sim.model.pods.token_keys.values()}
        sim.submit(spec, annotations={ROTATE_ALL_KEYS_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"})
        await sim.run_until(lambda r: r.ready and _authorities_replaced(sim), PATIENCE, crash_at, side)
        if any(former & keys.accepted for keys in sim.model.pods.token_keys.values()):
            sim.model.violate("the former service-account key is still accepted")
        if not any(kube.encrypted_at for kube in sim.model.control_planes.by_ca.values()):
            sim.model.violate("the Secrets were not encrypted again")

    return outcome_of(seed, spec, scenario, tested=1)


def rotate_encryption_key(spec: SealClusterSpec, seed: int, crash_at: CrashAt = 0, side: str = "before") -> Outcome:
    """Create a cluster, then rotate the key that encrypts its Secrets. The operator that does so dies at effect `crash_at`."""

    async def scenario(sim: Simulation) -> None:
        await sim.run_until(ready, PATIENCE)
        await sim.operators[-1].kill()
        sim.submit(spec, annotations={ROTATE_ENCRYPTION_KEY_ANNOTATION: "1"})
        await sim.run_until(lambda r: r.ready and r.view.state.encryption == EncryptionRecord("1"), PATIENCE, crash_at, side)

    return outcome_of(seed, spec, scenario, tested=1)


def _authorities_replaced(sim: Simulation) -> bool:
    """True if the cluster has new CAs, and every host has them and nothing else."""
    pki = sim.management.pki
    if pki is None or not replaced(pki) or rotating(pki):
        return False
    ca = in_use(pki.ca)[0]
    used = {machine.files.text(f"{PKI}/ca.crt") for machine in sim.model.machines.values()}
    kubelets = {machine.files.text(KUBELET_CERTIFICATE) for machine in sim.model.machines.values()}
    return used == {ca} and {certificate_texts.read(text)["issuer"] for text in kubelets} == {certificate_texts.identity(ca)}


def take_back(before: SealClusterSpec, after: SealClusterSpec, seed: int, crash_at: CrashAt = 0, side: str = "before") -> Outcome:
    """Create and upgrade a cluster, then return to the earlier version with a restore of etcd. The operator that does so dies at effect `crash_at`."""

    async def scenario(sim: Simulation) -> None:
        version = (await sim.run_until(ready, PATIENCE)).view.version
        sim.submit(after)
        await sim.until(lambda r: r.view.spec == specs.in_force(after, r.view) and r.ready, PATIENCE)
        await sim.operators[-1].kill()
        first = sim.model.machine(str(before.control_plane()[0].name))
        revision = next(s.revision for s in first.snapshots if s.version == version)
        sim.submit(before, annotations={RESTORE_ANNOTATION: f"{first.name}/{revision}"})
        await sim.run_until(lambda r: r.ready and r.view.state.version == version, PATIENCE, crash_at, side)

    return outcome_of(seed, before, scenario, tested=1)


def back_up(spec: SealClusterSpec, seed: int, crash_at: CrashAt = 0, side: str = "before") -> Outcome:
    """Create a cluster with an S3 store, then ask for snapshots twice. The operator that stores the second backup dies at effect `crash_at`."""

    async def scenario(sim: Simulation) -> None:
        sim.management.set("Secret", "s3", {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"})
        await sim.run_until(ready, PATIENCE)
        await take_snapshots(sim)
        await sim.until(_backed_up(sim), PATIENCE)
        await sim.operators[-1].kill()
        sim.submit(spec, annotations={SNAPSHOT_ANNOTATION: "again"})
        await sim.run_until(lambda r: r.ready and request_served(r.view) and _backed_up(sim)(r), PATIENCE, crash_at, side)

    return outcome_of(seed, spec, scenario, tested=1)


def _backed_up(sim: Simulation) -> Callable[[Report], bool]:
    """The store has the newest snapshot of the first host, and no other one."""

    def holds(report: Report) -> bool:
        facts = report.view.control_plane[0].facts
        names = [name for folder in sim.store.objects.values() for name in folder]
        return facts is not None and bool(facts.snapshots) and names == [object_name(facts.snapshots[0])]

    return holds


def rebuild(spec: SealClusterSpec, seed: int, crash_at: CrashAt = 0, side: str = "before") -> Outcome:
    """Create a cluster, lose all control-plane hosts, then build it again from a snapshot. The operator that does so dies at effect `crash_at`."""

    async def scenario(sim: Simulation) -> None:
        await sim.run_until(ready, PATIENCE)
        await take_snapshots(sim)
        await sim.operators[-1].kill()
        await lose_control_plane(sim)
        await sim.run_until(ready, PATIENCE, crash_at, side)

    return outcome_of(seed, spec, scenario, tested=1)


async def lose_control_plane(sim: Simulation) -> None:
    """Put new machines in the place of all control-plane hosts, and prepare the records for a snapshot of the first one."""
    assert sim.desired is not None
    lost = [sim.model.machine(str(host.name)) for host in sim.desired.spec.control_plane()]
    content = content_of(lost[0].snapshots[0])
    digest = hashlib.sha256(content).hexdigest()
    sim.images.snapshots[digest] = content
    spec = sim.desired.spec.dump()
    for number, (machine, host) in enumerate(zip(lost, spec["hosts"], strict=False), start=101):
        assert machine.name == host["name"], "control-plane hosts come first"
        sim.model.power_off(machine)
        host["address"] = specs.address(number)
        new = Machine(machine.name, host["address"])
        new.era = machine.era + 1
        sim.model.add(new)
    sim.submit(SealClusterSpec.model_validate(spec))  # without the request for snapshots
    state, version = await sim.management.load_state()
    assert state is not None
    await sim.management.save_state(state.without_control_plane(digest), version)


async def take_snapshots(sim: Simulation) -> str:
    """Let every control-plane host take a snapshot. Returns the name of the one on the first host."""
    assert sim.desired is not None
    sim.submit(sim.desired.spec, annotations={SNAPSHOT_ANNOTATION: "now"})
    machines = [sim.model.machine(str(host.name)) for host in sim.desired.spec.control_plane()]

    def served(machine: Machine) -> bool:
        entry = machine.journal.get(REQUESTED_JOB)
        return entry is not None and entry.state == "done"

    await sim.until(lambda _: all(map(served, machines)), PATIENCE)
    return f"{machines[0].name}/{machines[0].snapshots[0].revision}"


def lose_quorum(sim: Simulation) -> None:
    """Destroy the data of all etcd members but the first."""
    assert sim.desired is not None
    for host in sim.desired.spec.control_plane()[1:]:
        sim.model.machine(str(host.name)).files.remove(ETCD_DATA)


def outcome_of(seed: int, spec: SealClusterSpec, scenario: Callable[[Simulation], Awaitable[object]], tested: int = 0) -> Outcome:
    """Run a scenario in a new model. `tested`: index of the operator whose effects the outcome lists."""
    outcome = Outcome(seed)

    async def main() -> None:
        sim = Simulation(seed, spec, approves_removals=True)
        sim.on_report = lambda report: invariants.check(sim, report)
        try:
            await scenario(sim)
            outcome.seconds = sim.model.now() - clock.EPOCH
            assert sim.desired is not None
            if not sim.desired.deleting:
                await expect_no_changes(sim, outcome)
        except AssertionError as error:
            outcome.problems.append(str(error))
        finish(sim, outcome, tested)
        await sim.end()

    clock.run(main(), limit=10 * PATIENCE)
    return outcome


async def expect_no_changes(sim: Simulation, outcome: Outcome) -> None:
    """Replace the operator. The new one may save its fencing number, and must change nothing else."""

    def is_finished(report: Report) -> bool:
        awaits_markers = any(needs_markers(report.view, host) for host in report.view.desired_hosts)
        retries_copy = any(failure.problem.phase == DistributeRegistry.name for failure in report.view.failures.values())
        is_safe = backups_finished(report.view) and not (report.view.by_operator and hosts_needing_safeguards(report.view))
        return not tends_registry(report) and not retries_copy and not awaits_markers and is_safe

    def in_charge() -> Operator:
        return (sim.alive or sim.operators)[-1]  # of two operators, the older one may have fenced the newer one

    if (last := in_charge().last) is not None and not is_finished(last):
        try:
            await sim.until(is_finished, PATIENCE, in_charge())
        except Crash:  # copies, markers and backups go on after Ready, and so do the effects at which an operator can die
            await sim.run_until(lambda report: report.ready and is_finished(report), PATIENCE)
    await in_charge().kill()
    successor = sim.start()
    await sim.until(ready, PATIENCE)
    await asyncio.sleep(QUIET)
    if successor.effects.names[1:]:
        outcome.problems.append(f"a new operator changed a finished cluster: {', '.join(successor.effects.names[1:])}")


def finish(sim: Simulation, outcome: Outcome, tested: int = 0) -> None:
    """Fill in the outcome from the invariants and the ledger."""
    outcome.effects = list(sim.operators[tested].effects.names) if len(sim.operators) > tested else []
    outcome.problems += invariants.violations(sim)
    outcome.state = invariants.end_state(sim)
    outcome.trace = list(sim.model.ledger.trace)
    repeated = [(key, n) for key, n in sim.model.ledger.successes.items() if n > 1 and key[1] != "hosts"]
    outcome.repeated = [f"{machine}: {step} succeeded {n} times" for (machine, step, _), n in repeated]


def differences(wanted: object, found: object, path: str = "") -> list[str]:
    """List the differences between two end states."""
    if isinstance(wanted, dict) and isinstance(found, dict):
        lines = []
        for key in sorted({*wanted, *found}, key=str):
            lines += differences(wanted.get(key), found.get(key), f"{path}.{key}" if path else str(key))
        return lines
    return [] if wanted == found else [f"{path}: {found!r} instead of {wanted!r}"]


Scenario = Callable[[CrashAt, str], Outcome]
"""Runs a scenario whose operator dies at this effect (0: never), on this side of it."""


@dataclass(frozen=True)
class Crashed:
    """One run of a crash sweep."""

    effect: int
    side: str
    name: str
    """Name of the effect."""
    outcome: Outcome
    problems: tuple[str, ...]
    """What went wrong, and differences from the end state without a crash. Empty: success."""

    def __str__(self) -> str:
        return f"{self.side} effect {self.effect} ({self.name}): {'; '.join(self.problems) or 'same end'}"


def crashes(scenario: Callable[[CrashAt], Outcome], sides: Sides, *, rotates: bool = True) -> tuple[Outcome, list[Crashed]]:
    """Return the outcome without a crash, and the runs with a crash on these sides of each effect.

    Under `--part`, only a part of these crashes happens, unless `rotates` is False.
    Raises AssertionError if the scenario fails without a crash, because there is no end state to compare with.
    """
    points: list[tuple[int, str]] = []

    def chosen(effect: int) -> list[str]:
        first = len(points)
        points.extend((effect, side) for side in sides(effect))
        return [side for index, (_, side) in enumerate(points[first:], first) if not rotates or rotation.includes(index)]

    reference, outcomes = with_forks(scenario, chosen)
    assert not reference.problems, f"without any crash: {reference}"
    assert points, "no effect was chosen"
    return reference, [
        Crashed(effect, side, reference.effects[effect - 1], outcome, (*outcome.problems, *differences(reference.state, outcome.state)))
        for (effect, side), outcome in outcomes.items()
    ]


def all_sides(every: int = 1) -> Sides:
    """Crash before, during and after every `every`-th effect."""
    return lambda effect: () if (effect - 1) % every else SIDES


def one_side(every: int = 1) -> Sides:
    """Crash at every `every`-th effect, on another side each time."""
    return lambda effect: () if (effect - 1) % every else (SIDES[(effect - 1) // every % len(SIDES)],)


def sweep(scenario: Scenario, every: int = 1) -> list[Crashed]:
    """Repeat a scenario with a crash before, during and after every `every`-th effect."""
    return crashes(lambda crash_at: scenario(crash_at, "before"), all_sides(every))[1]
