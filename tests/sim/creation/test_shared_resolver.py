"""Before v1.31, `kubeadm init` stores its host's resolvConf for all kubelets. It waits while a host lacks that file."""

import asyncio
from dataclasses import replace

import pytest

from sim.simulate import cluster, simulate
from sim.updates.common import images, push
from simulator.model.machine import RESOLVED_FILE

VERSION = "v1.30.3"
SCRIPT = {"name": "motd", "script": "set -e\necho hello >> /etc/motd"}


@pytest.mark.parametrize(
    ("control_plane", "scripts"),
    [
        pytest.param(["m1"], [], id="nothing else"),
        pytest.param(["m1"], [SCRIPT], id="a host script defers the check"),
        pytest.param(["m1", "m2"], [], id="the second host becomes the first"),
    ],
)
def test_the_creation_waits_until_the_spec_names_a_file(control_plane, scripts):
    *too_small, first = control_plane

    async def scenario(sim):
        push(sim, VERSION)
        sim.machine(first).files.write(RESOLVED_FILE, b"nameserver 10.0.0.2\n")
        for machine in map(sim.machine, too_small):
            machine.hardware = replace(machine.hardware, cpus=1)
        await asyncio.sleep(400)
        assert not any("kubeadm-init" in steps for steps in sim.work().values())
        assert any(f"{first} has systemd-resolved and w1 does not" in problem.message for problem in sim.last.problems)

        await sim.apply(cluster(first, "w1", images=images(VERSION), hostScripts=scripts, kubeadm={"kubelet": {"resolvConf": ""}}), 900)

    simulate(cluster(*control_plane, "w1", images=images(VERSION), hostScripts=scripts), scenario)
