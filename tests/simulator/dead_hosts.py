"""Random scenario from a seed: hosts die while networks part, BMCs misbehave and operators are killed.

Nobody helps until the end. Then a person switches on what is off, and the cluster must become Ready without a trace.
"""

from __future__ import annotations

import asyncio
import random
from collections import Counter
from collections.abc import Awaitable, Callable
from typing import Any
from unittest import mock

from sealcluster.api import POWER_ANNOTATION, SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.ports.power import Power
from sealcluster.core.ports.workload import OUT_OF_SERVICE
from sealcluster.core.state.power import Cause
from sealcluster.engine import polling
from sealcluster.rules.power.outages import OFF_DEADLINE
from sealcluster.rules.removal.host_removal import acknowledgements
from sealcluster.status.report import Report
from sealcluster.status.warnings import warnings
from simulator import add_ons, clock, faults, specs
from simulator.hands_off import HandsOff
from simulator.model import bmcs, lost_nodes
from simulator.scenarios import Outcome, finish
from simulator.simulation import Simulation, describe
from simulator.true_ready import TrueReady

STEP = 5.0
UNTOLD = 120.0
"""Virtual seconds for which a running operator may say nothing of a host that is off by our order."""
IF_OFF = "if it is off, "
OTHER_FAULTS = ("cut-link", "isolate", "partition", "workload-5xx", "management-down", "operator-dies", "second-operator")


def with_bmcs(spec: SealClusterSpec, after: str | None = "1m", **wrong: str) -> SealClusterSpec:
    """Return the spec with a BMC for each host, and with repairs. `wrong` gives hosts the BMCs of other machines."""
    document = spec.dump()
    for host in document["hosts"]:
        host["bmc"] = bmcs.entry(wrong.get(host["name"], host["name"]))
    return SealClusterSpec.model_validate(document | ({"hostRepair": {"after": after}} if after else {}))


class PowerChecks:
    """The invariants of repairs, checked against the model. It also gives the cluster the Secret of its BMCs."""

    def __init__(self, sim: Simulation) -> None:
        self._sim = sim
        self._untold: dict[str, float] = {}
        self._forgotten: dict[str, int] = {}
        """The number of orders that each BMC had got when the records were last replaced."""
        sim.management.set("Secret", "bmc", bmcs.SECRET)
        sim.model.ledger.on_freeing = self._freeing

    def _freeing(self, name: str) -> None:
        outage = self._sim.management.history[-1].outages.get(name)
        may_run_pods = self._sim.bmcs.has_power(name) and "containerd" in self._sim.model.machine(name).units.table  # or it was reinstalled
        if outage is not None and outage.cause != Cause.IS_OFF and may_run_pods:
            self._sim.model.violate(f"the pods of {name} are freed although it has power")

    def records_replaced(self) -> None:
        """Note that the records know nothing of the orders so far. The status must then say what to do if such a host is off."""
        self._forgotten = {name: len(self._sim.bmcs.of(name).orders) for name in self._sim.model.machines}

    def report(self, report: Report) -> None:
        """Record a violation if a host is off by our order for long, and the status does not say what to do."""
        sim, now = self._sim, self._sim.model.now()
        told = {problem.host for problem in report.problems if problem.reason is Reason.HOST_NOT_REPAIRED}
        forgotten = {name for name, orders in self._forgotten.items() if orders == len(sim.bmcs.of(name).orders)}
        told |= forgotten & {
            problem.host for problem in report.problems if IF_OFF in problem.written_remedy or "bring it back" in problem.written_remedy
        }
        # Nothing can tell that a cut which was given up has happened after all, on a host that may be off for its maintenance.
        told |= {str(host.name) for host in report.view.spec.hosts if host.maintenance and sim.bmcs.of(str(host.name)).delay > OFF_DEADLINE}
        if report.view.deleting:  # a person who has given a host up for good does not expect it to be switched on
            told |= {name for name, _ in acknowledgements(report.view.state, report.view.annotations)}
        for name in report.view.hosts.keys() & sim.model.machines.keys():
            is_off_by_us = sim.bmcs.of(name).orders[-1:] == [Power.OFF] and not sim.bmcs.has_power(name)
            if not is_off_by_us or name in told or any(text.startswith(f"{name} ") for text in warnings(report.view)):
                self._untold.pop(name, None)
            elif now - self._untold.setdefault(name, now) > UNTOLD:
                self._untold[name] = float("inf")
                sim.model.violate(f"{name} is left off without a word; {describe(report)}")


class Night:
    """What happens to a cluster while nobody watches."""

    def __init__(self, sim: Simulation, rng: random.Random) -> None:
        self._sim, self._rng = sim, rng
        self._requests = 0

    def _host(self) -> str:
        return self._rng.choice(sorted(self._sim.model.machines))

    async def freeze(self) -> None:
        """A host stops, and keeps its power."""
        self._sim.bmcs.freeze(self._host())

    async def lose_power(self) -> None:
        """A host goes off. If it was unplugged, its BMC does too."""
        name = self._host()
        self._sim.model.power_off(self._sim.model.machine(name))
        self._sim.bmcs.of(name).answers = self._rng.random() < 0.5

    async def isolate(self) -> None:
        """A host runs on without its network, for long enough to be taken for dead."""
        self._sim.model.network.isolated.add(self._host())

    async def ask(self) -> None:
        """Somebody asks to switch a host."""
        assert self._sim.desired is not None
        self._requests += 1
        value = f"{self._rng.choice(('on', 'off', 'cycle'))}:{self._host()}@{self._requests}"
        self._sim.submit(self._sim.desired.spec, annotations={POWER_ANNOTATION: value})

    async def kill_at_an_order(self) -> None:
        """A host freezes, and the operator is killed within seconds of an order to its BMC."""
        name = self._host()
        bmc = self._sim.bmcs.of(name)
        before = len(bmc.orders) + self._rng.randrange(2)
        self._sim.bmcs.freeze(name)
        for _ in range(240):
            await asyncio.sleep(1)
            if len(bmc.orders) > before:
                break
        await faults.KINDS["operator-dies"](self._sim, faults.Fault(0, "", 0, self._rng.choice((4, 60, 900))))

    async def other_fault(self) -> None:
        """A fault that heals by itself begins."""
        fault = faults.Fault(0, self._rng.choice(OTHER_FAULTS), self._rng.randrange(1000), self._rng.choice((20, 90, 300)))
        self._sim.model.spawn(_ignoring_result(faults.inject(self._sim, [fault])), str(fault))

    def set_aside(self, name: str | None) -> None:
        """Put this host into maintenance, and end that of the others."""
        desired = self._sim.desired
        assert desired is not None
        document = desired.spec.dump()
        for host in document["hosts"]:
            host["maintenance"] = host["name"] == name
        self._sim.model.note(f"EVENT maintenance of {name}")
        self._sim.submit(SealClusterSpec.model_validate(document), annotations=desired.annotations)

    def misbehave(self) -> Counter[str]:
        """Give BMCs their faults, and count them."""
        choices: dict[str, dict[str, Any]] = {
            "slow BMC": {"delay": self._rng.choice((45, 150, 400))},
            "busy BMC": {"busy": self._rng.randrange(1, 6)},
            "deaf BMC": {"obeys": False},
            "silent BMC": {"answers": False},
            "no boot": {"boots": False},
        }
        drawn = {name: self._rng.choice(tuple(choices)) for name in sorted(self._sim.model.machines) if self._rng.random() < 0.4}
        for name, kind in drawn.items():
            vars(self._sim.bmcs.of(name)).update(choices[kind])
        return Counter(drawn.values())

    def morning(self) -> None:
        """A person mends network and BMCs, and switches every machine on."""
        sim = self._sim
        sim.model.network.isolated.clear()
        for name, machine in sim.model.machines.items():
            vars(sim.bmcs.of(name)).update(answers=True, obeys=True, boots=True, busy=0, delay=5.0)
            sim.model.power_on(machine)


async def _ignoring_result(work: Awaitable[object]) -> None:
    await work


EVENTS: dict[str, Callable[[Night], Awaitable[None]]] = {
    "freeze": Night.freeze,
    "power-loss": Night.lose_power,
    "isolation": Night.isolate,
    "request": Night.ask,
    "killed-at-an-order": Night.kill_at_an_order,
    "other-fault": Night.other_fault,
}
"""The order matters: a seed selects by position."""


async def _until_ready(sim: Simulation, night: Night) -> None:
    """Do the morning's work again and again, because a slow BMC may obey only now, until nothing is left of the night."""
    for _ in range(40):
        night.morning()
        await asyncio.sleep(90)
        report = sim.alive[-1].last if sim.alive else None
        if report is not None and report.ready and not report.view.state.outages:
            return
    raise AssertionError(f"not Ready in the morning; {describe(sim.operators[-1].last)}")


def _add_judges(sim: Simulation) -> None:
    judges = (PowerChecks(sim), HandsOff(sim), TrueReady(sim))

    def judge(report: Report) -> None:
        for each in judges:
            each.report(report)

    sim.on_report = judge


def run(seed: int) -> tuple[Outcome, Counter[str]]:
    """Run the scenario of this seed. It succeeded if `Outcome.problems` is empty. Also counts its events and orders."""
    rng = random.Random(f"dead-hosts/{seed}")
    spec = specs.spec(*rng.choice(((1, 1), (1, 1), (1, 2), (1, 2), (3, 0))))
    names = [str(host.name) for host in spec.hosts]
    swapped = dict(zip(names[-2:], names[:-3:-1], strict=True)) if rng.random() < 0.15 else {}
    events = rng.choices(tuple(EVENTS), weights=(3, 1, 2, 2, 2, 3), k=rng.randrange(2, 5))
    outcome, counts = Outcome(seed), Counter([*events, *(["swapped BMCs"] if swapped else [])])

    async def scenario() -> None:
        sim = Simulation(seed, with_bmcs(spec, **swapped), approves_removals=True)
        night = Night(sim, rng)
        _add_judges(sim)
        quirks = random.Random(f"quirks/{seed}")  # its own sequence, so that a seed keeps its events
        for name in names:
            bmc = sim.bmcs.of(name)
            bmc.tells_uuid, bmc.has_board = quirks.random() < 0.7, quirks.random() < 0.3
        try:
            await sim.run_until(lambda report: report.ready and len(report.view.state.bmcs) == len(names), 2400)
            counts.update(night.misbehave())
            sim.bmcs.of(quirks.choice(names)).stray_refusals = quirks.randrange(3)
            for name in names:
                lost_nodes.add_stateful_pod(add_ons.api(sim), name, f"db-{name}")
            maintenance_after = quirks.randrange(2 * len(events))  # in half of the nights
            for number, name in enumerate(events):
                sim.model.note(f"EVENT {name}")
                await EVENTS[name](night)
                if number == maintenance_after:
                    counts["maintenance"] += 1
                    night.set_aside(names[-1])
                await asyncio.sleep(rng.choice((5, 70, 150, 320)))
            await asyncio.sleep(200)
            sim.model.note("MORNING")
            if counts["maintenance"]:
                night.set_aside(None)
            await _until_ready(sim, night)
            kube = sim.model.kube_of(sim.state_id())
            assert kube is not None
            for node in kube.nodes.values():
                assert not node.unschedulable and all(key != OUT_OF_SERVICE for key, _, _ in node.taints), f"{node.name} takes no pods"
            counts["repairs"] += len(sim.management.history[-1].repairs)
            outcome.seconds = sim.model.now() - clock.EPOCH
        except AssertionError as error:
            outcome.problems.append(str(error))
        finish(sim, outcome)
        await sim.end()

    with mock.patch.object(polling, "POLL", STEP):
        clock.run(scenario(), limit=86400.0)
    return outcome, counts
