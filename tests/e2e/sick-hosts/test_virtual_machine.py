"""Faults that need a kernel of their own: a file system that turns read-only after an error, and a clock that is years off."""

import pytest

from labkit.product import IMAGES
from labkit.sickness import assert_named, repairs, run
from sealab.machines import MachineSpec

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]


def test_a_wrong_clock_and_a_read_only_disk_are_named_and_not_repaired(managed):
    here = managed(MachineSpec("m1"), MachineSpec("v1", kind="vm", memory_mib=2048, disk_gib=8), images=IMAGES[:2])
    here.apply(here.site.document(["m1"], ["v1"], images=IMAGES[:2], hostRepair={"rebuild": True}))
    here.ready(seconds=2400)
    run(here, "v1", "date -s '-2000 days'")
    assert_named(here, "v1: its clock is about 2000 days behind")
    run(here, "v1", "date -s '+2000 days'")
    run(here, "v1", "sync && echo u >/proc/sysrq-trigger")  # the kernel remounts every disk read-only, whatever is open
    assert_named(here, "v1: the disk is not writable at /var/lib/kubelet")
    assert repairs(here.site.lab.machines) == {}
