"""Commands that only look run the same tests of hosts as an operator."""

import pytest

from simulator.model.sickness import SICKNESSES

pytestmark = pytest.mark.scenarios


@pytest.mark.parametrize("command", ["status", "plan"])
def test_a_command_that_only_looks_finds_a_host_that_starts_no_pod(cli, command):
    machines = cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    SICKNESSES["damaged-runc"].befall(machines["b"], cli.environment.loop.time())
    done = cli(command, "--exit-code")
    assert done.code != 0
    assert "exec format error" in done.out
