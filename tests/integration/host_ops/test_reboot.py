"""Reboots of a host: once for what was observed, after the job has ended."""

from pathlib import Path

from eventually import eventually
from sealcluster.core.ops import Reboot
from sshkit.ops import do

BOOT_ID = Path("/proc/sys/kernel/random/boot_id").read_text().strip()


async def test_a_host_reboots_after_its_job_has_ended(m1):
    assert (await do(m1, Reboot(BOOT_ID))).rc == 0
    assert m1.box.journal()[-1][2:4] == ["done", "Reboot"]
    reboots = m1.box.units / "reboots"

    async def ordered() -> bool:
        return reboots.exists()

    await eventually(ordered, "the reboot")
    assert reboots.read_text() == "reboot\n"


async def test_a_host_that_has_booted_since_is_left_alone(m1):
    result = await do(m1, Reboot("00000000-0000-0000-0000-000000000000"))
    assert result.rc == 0
    assert "already booted anew" in result.log
    assert not any("reboot" in unit for unit in m1.box.started())


async def test_a_reboot_that_cannot_be_scheduled_is_a_failure(m1):
    systemd_run = (m1.box.bin / "systemd-run").read_text()
    refusal = "#!/bin/sh\ncase $* in *on-active*) echo 'Access denied' >&2; exit 1 ;; esac\n"
    m1.box.tool("systemd-run", refusal + systemd_run.partition("\n")[2])
    result = await do(m1, Reboot(BOOT_ID))
    assert result.rc != 0
    assert "scheduling the reboot: Access denied" in result.log


async def test_an_installation_of_packages_is_not_interrupted(m1):
    m1.box.tool("loginctl", "#!/bin/sh\necho BlockInhibited=shutdown:sleep\n")
    result = await do(m1, Reboot(BOOT_ID))
    assert result.rc != 0
    assert "a process blocks it" in result.log
    assert not any("reboot" in unit for unit in m1.box.started())
