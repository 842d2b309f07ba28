"""A hardened host has /var/log on a partition of its own. When that is full, the kubelet starts no pod and reports nothing."""

import pytest

from labkit.product import IMAGES
from labkit.sickness import assert_a_pod_starts, assert_named, repairs, run

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]

# Unlike ext4, tmpfs needs no block for a directory, so this also uses up its inodes.
FILL = "mkdir /var/log/old && cd /var/log/old && { cat /dev/zero >syslog; seq 2000 | xargs touch; true; } 2>/dev/null"


def test_a_full_log_disk_is_named_within_90_seconds_and_its_remedy_leads_to_ready(managed):
    here = managed(1, images=IMAGES[:2])
    run(here, "m1", "mount -t tmpfs -o size=400m,nr_inodes=1000 tmpfs /var/log")
    here.apply(here.site.document(["m1"], images=IMAGES[:2]))
    here.ready()
    assert_a_pod_starts(here, "m1")
    exit_codes = run(here, "m1", "head -q -n 1 /run/sealcluster-tests/pod*.result | cut -d ' ' -f 1").split()
    assert exit_codes[-1] == "0", "crictl does not take the test pod, and its own errors count as no fault of the host"

    run(here, "m1", FILL)
    assert_named(here, "m1: the kubelet can make no directory for a pod in /var/log/pods: No space left on device", 90)
    assert "delete files on that file system" in here.stalled("HostNeedsRepair")["message"]

    run(here, "m1", "rm -r /var/log/old")
    here.ready(seconds=120)
    assert_a_pod_starts(here, "m1")
    assert not repairs(here.site.lab.machines)
