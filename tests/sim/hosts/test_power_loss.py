"""Power that is lost takes along what was on its way to the disk: it is done again, and nothing that may happen once happens twice."""

import pytest

from simulator import clock, invariants, scenarios, specs
from simulator.simulation import Simulation


@pytest.mark.parametrize("who", ["m1", "m2", "w1"])
@pytest.mark.parametrize("step", ["fetch-parts", "rootfs-parts", "rootfs", "registry-tree", "certificates", "pull"])
def test_power_is_lost_right_after_a_repeatable_step_ended(who, step):
    async def main():
        sim = Simulation(5, specs.spec(2, 1))
        sim.on_report = lambda report: invariants.check(sim, report)
        lost = []

        def note(text):
            told(text)
            if text.startswith(f"{who}: end {step} ") and not lost:
                lost.append(text)
                sim.model.reboot(sim.model.network.named[who])

        told, sim.model.note = sim.model.note, note
        try:
            sim.start()
            await sim.until(scenarios.ready, scenarios.PATIENCE)
            assert invariants.violations(sim) == []
            return bool(lost), [line for line in sim.model.ledger.trace if "lost from the journal" in line]
        finally:
            await sim.end()

    happened, lines = clock.run(main(), limit=10 * scenarios.PATIENCE)
    if happened:
        assert lines, "the power loss cost no line of the journal: it proves nothing"
    else:
        roles = {"fetch-parts": who != "m1", "registry-tree": who == "m1", "certificates": who != "w1"}
        assert not roles.get(step, True), f"{step} never ran on {who}"
