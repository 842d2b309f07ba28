"""Hosts get the packages that the images need, on request, whatever else happens to the cluster."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.core.images import needs
from sim.simulate import cluster, simulate
from simulator import specs
from simulator.model import catalog
from simulator.model.images import ROOTFS

TAR = frozenset({"tar"})


def test_a_command_that_only_the_image_names_is_installed_before_the_claim():
    """So is openssl, which only the backups need."""

    async def scenario(sim):
        built = catalog.rootfs(ROOTFS)
        sim.images.add(replace(built, info=replace(built.info, labels={**built.info.labels, needs.COMMANDS: "iscsiadm"})))
        sim.machine("w1").hardware.tools_missing = frozenset({"iscsiadm", "openssl", "zfs"})
        await sim.settled()
        assert sim.machine("w1").hardware.tools_missing == {"zfs"}
        assert [line.partition("w1: ")[2] for line in sim.model.ledger.trace if ": install " in line] == ["install open-iscsi openssl"]
        await sim.assert_new_operator_is_idle()

    simulate(cluster("m1", "w1", installPackages=True), scenario)


@pytest.mark.thorough
def test_a_host_without_repositories_holds_up_nobody_and_joins_during_an_upgrade():
    async def scenario(sim):
        hardware = sim.machine("w2").hardware
        hardware.tools_missing, hardware.repository = TAR, False
        report = await sim.until(lambda r: r.blocked and bool(r.view.state.guests))
        assert [(p.reason, p.host) for p in report.problems] == [("HostChangeFailed", "w2")]
        assert sim.nodes() == sim.inventory() == ["m1", "w1"]
        hardware.repository = True
        await sim.apply(specs.upgraded(sim.desired.spec))
        assert sim.nodes() == ["m1", "w1", "w2"]

    simulate(cluster("m1", "w1", "w2", installPackages=True), scenario)


@pytest.mark.thorough
def test_hosts_whose_clocks_are_all_behind_get_no_certificates_until_these_are_set():
    async def scenario(sim):
        for machine in sim.model.machines.values():
            machine.skew = -8 * 3600
        await asyncio.sleep(300)
        assert [problem.reason for problem in sim.last.problems] == ["ClockSkew"]
        assert sim.last.view.pki is None
        for machine in sim.model.machines.values():
            machine.skew = 0
        await sim.settled()

    simulate(cluster("m1", "w1", "w2"), scenario)
