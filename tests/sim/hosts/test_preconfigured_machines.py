"""Machines that were set up for something else before."""

import pytest

from sim.simulate import cluster, simulate
from simulator.model import etc_hosts


def test_an_older_line_of_etc_hosts_does_not_win_and_swap_is_no_obstacle():
    async def scenario(sim):
        machine = sim.machine("m1")
        machine.hardware.swap_mib = 4096
        for _ in ("before the creation", "in a running cluster"):
            machine.files.write(etc_hosts.PATH, f"10.9.9.9 sealos.hub\n{machine.hosts_text}".encode(), 0o644)
            await sim.until(lambda report: report.ready and etc_hosts.resolve(machine.hosts_text, "sealos.hub") == machine.address)

    simulate(cluster("m1"), scenario)


@pytest.mark.thorough
def test_a_host_with_noexec_is_not_touched_until_it_is_mounted_otherwise():
    async def scenario(sim):
        machine = sim.machine("w1")
        machine.hardware.noexec = ("/var/lib/sealos",)
        await sim.until(lambda report: report.view.initialized and any("noexec" in problem.message for problem in report.problems))
        assert machine.owner is None
        machine.hardware.noexec = ()
        await sim.settled()

    simulate(cluster("m1", "w1"), scenario)
