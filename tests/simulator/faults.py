"""Random faults: a schedule drawn from a seed, so that a failed run can be repeated.

Every scheduled fault heals by itself. Faults that need a person (a changed host key, a reinstalled machine) are not scheduled; tests inject
them directly.
"""

from __future__ import annotations

import asyncio
import random
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from simulator.model.machine import MANIFESTS, Machine
from simulator.simulation import Simulation


@dataclass(frozen=True)
class Fault:
    """One scheduled fault."""

    at: float
    """Virtual seconds after the start of the schedule."""
    kind: str
    target: int
    """Selects the machine: this number modulo the number of machines."""
    seconds: float
    """Duration."""

    def __str__(self) -> str:
        return f"{self.kind} target {self.target} at {self.at:.0f} s for {self.seconds:.0f} s"


def schedule(seed: int, window: float, count: int) -> list[Fault]:
    """Draw `count` faults within `window` seconds. Equal seeds give equal schedules."""
    rng = random.Random(f"faults/{seed}")
    names = tuple(KINDS)
    faults = [
        Fault(rng.uniform(0, window), rng.choice(names), rng.randrange(1000), min(rng.expovariate(1 / 60), 600.0)) for _ in range(count)
    ]
    return sorted(faults, key=lambda f: f.at)


async def inject(sim: Simulation, faults: list[Fault]) -> Counter[str]:
    """Inject all faults and wait until they have healed. Returns how many of each kind there were."""
    started = asyncio.get_running_loop().time()
    counts: Counter[str] = Counter()

    async def one(fault: Fault) -> None:
        await asyncio.sleep(max(0.0, started + fault.at - asyncio.get_running_loop().time()))
        sim.model.note(f"FAULT {fault}")
        counts[fault.kind] += 1
        await KINDS[fault.kind](sim, fault)
        sim.model.note(f"HEALED {fault.kind} target {fault.target}")

    async with asyncio.TaskGroup() as group:
        for fault in faults:
            group.create_task(one(fault))
    return counts


def machine_of(sim: Simulation, fault: Fault) -> Machine:
    """The machine that a fault targets."""
    machines = sorted(sim.model.machines.values(), key=lambda m: m.name)
    return machines[fault.target % len(machines)]


async def _cut(sim: Simulation, fault: Fault) -> None:
    name = machine_of(sim, fault).name
    sim.model.network.cut.add(name)
    await asyncio.sleep(fault.seconds)
    sim.model.network.cut.discard(name)


async def _isolate(sim: Simulation, fault: Fault) -> None:
    name = machine_of(sim, fault).name
    sim.model.network.isolated.add(name)
    await asyncio.sleep(fault.seconds)
    sim.model.network.isolated.discard(name)


async def _partition(sim: Simulation, fault: Fault) -> None:
    machines = sorted(sim.model.machines)
    pair = frozenset((machines[fault.target % len(machines)], machines[(fault.target // 7) % len(machines)]))
    sim.model.network.partitions.add(pair)
    await asyncio.sleep(fault.seconds)
    sim.model.network.partitions.discard(pair)


async def _power(sim: Simulation, fault: Fault) -> None:
    machine = machine_of(sim, fault)
    sim.model.power_off(machine)
    await asyncio.sleep(fault.seconds)
    sim.model.power_on(machine)


async def _reboot(sim: Simulation, fault: Fault) -> None:
    machine = machine_of(sim, fault)
    machine.rewrites_hosts = fault.target % 2 == 0
    sim.model.reboot(machine)
    await asyncio.sleep(120)
    sim.model.power_on(machine)


async def _slow(sim: Simulation, fault: Fault) -> None:
    machine = machine_of(sim, fault)
    machine.slow = 2.0 + fault.target % 8
    await asyncio.sleep(fault.seconds)
    machine.slow = 1.0


async def _disk(sim: Simulation, fault: Fault) -> None:
    machine = machine_of(sim, fault)
    machine.files.full = True
    await asyncio.sleep(fault.seconds)
    machine.files.full = False


async def _skew(sim: Simulation, fault: Fault) -> None:
    machine = machine_of(sim, fault)
    machine.skew = (fault.target % 7 - 3) * 40.0
    await asyncio.sleep(fault.seconds)
    machine.skew = 0.0


async def _password(sim: Simulation, fault: Fault) -> None:
    machine = machine_of(sim, fault)
    machine.login.password = "changed"
    await asyncio.sleep(fault.seconds)
    machine.login.password = sim.password


async def _killed_job(sim: Simulation, fault: Fault) -> None:
    machine = machine_of(sim, fault)
    for run in machine.jobs.interrupt():
        sim.model.note(f"{machine.name}: killed {run.key[0]} #{run.key[2]}")


async def _kubelet(sim: Simulation, fault: Fault) -> None:
    machine = machine_of(sim, fault)
    unit = ("kubelet", "containerd", "registry")[fault.target % 3]
    sim.model.pods.sync(machine, sim.model.now())
    if machine.units.active(unit):
        machine.units.stop(unit, sim.model.now(), failed=True)
        await asyncio.sleep(fault.seconds)
        if machine.powered:
            machine.units.start(unit, sim.model.now())


async def _drift(sim: Simulation, fault: Fault) -> None:
    machine = machine_of(sim, fault)
    for path in sorted(machine.managed):
        if path.startswith(MANIFESTS):
            machine.files.remove(path)
    machine.reset_hosts()
    if machine.node_ips and "init" in machine.journal and fault.target % 2:
        machine.forwarding = 0
        machine.files.remove("/usr/bin/kubectl")


async def _management(sim: Simulation, fault: Fault) -> None:
    """Let the management API refuse all calls, or answer none."""
    kind = "frozen" if fault.target % 2 else "down"
    setattr(sim.management, kind, True)
    await asyncio.sleep(fault.seconds)
    setattr(sim.management, kind, False)


async def _conflicts(sim: Simulation, fault: Fault) -> None:
    sim.management.conflicts += 1 + fault.target % 3


async def _workload(sim: Simulation, fault: Fault) -> None:
    sim.workloads.failing = True
    await asyncio.sleep(fault.seconds)
    sim.workloads.failing = False


async def _images(sim: Simulation, fault: Fault) -> None:
    sim.images.failing += 1 + fault.target % 4


async def _operator_dies(sim: Simulation, fault: Fault) -> None:
    for operator in sim.operators:
        await operator.kill()
    await asyncio.sleep(fault.seconds / 4)
    sim.start()


async def _second_operator(sim: Simulation, fault: Fault) -> None:
    sim.start()


async def _operator_pauses(sim: Simulation, fault: Fault) -> None:
    """The operator hangs, another one takes over, then the first one resumes."""
    hung = sim.operators[-1].effects
    hung.running.clear()
    await asyncio.sleep(20)
    sim.start()
    await asyncio.sleep(fault.seconds)
    hung.running.set()


async def _operator_clock(sim: Simulation, fault: Fault) -> None:
    clock = sim.operators[-1].clock
    clock.offset = (fault.target % 5 - 2) * 1800.0
    await asyncio.sleep(fault.seconds)
    clock.offset = 0.0


KINDS: dict[str, Callable[[Simulation, Fault], Awaitable[None]]] = {
    "cut-link": _cut,
    "isolate": _isolate,
    "partition": _partition,
    "power-loss": _power,
    "reboot": _reboot,
    "slow": _slow,
    "disk-full": _disk,
    "clock-skew": _skew,
    "wrong-password": _password,
    "killed-job": _killed_job,
    "unit-stops": _kubelet,
    "drift": _drift,
    "management-down": _management,
    "conflicts": _conflicts,
    "workload-5xx": _workload,
    "image-pulls-fail": _images,
    "operator-dies": _operator_dies,
    "second-operator": _second_operator,
    "operator-pauses": _operator_pauses,
    "operator-clock": _operator_clock,
}
"""Fault name to the function that injects and heals it. The order matters: a seed selects by position."""
