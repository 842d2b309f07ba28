"""The operator's memory while it stores a backup of a large etcd on a worker, and while it rebuilds the control plane from that."""

import base64
import json
import os
import re
import shlex
import time
from pathlib import Path

import pytest

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(2400)]

MEGABYTES, PER_REQUEST = 500, 25
MOST_MIB = 250


def fill(cluster):
    """Create ConfigMaps of one megabyte each. Nothing can compress them."""
    data = {"data": base64.b64encode(os.urandom(1_000_000)).decode()}
    for first in range(0, MEGABYTES, PER_REQUEST):
        names = (f"filler-{number}" for number in range(first, first + PER_REQUEST))
        items = [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "binaryData": data} for name in names]
        cluster.kubectl(
            "create", "--validate=false", "-f", "-", timeout=180, stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
        )


def test_the_operator_stays_below_250_mib_with_500_mb_in_etcd(managed, fault):
    here, began, peaks = managed(2), time.monotonic(), []

    def measure(step):
        status = Path(f"/proc/{here.operator.process.pid}/status").read_text()
        peaks.append(int(status.partition("VmHWM:")[2].split()[0]) >> 10)
        print(f"{step}: at most {peaks[-1]} MiB so far, after {time.monotonic() - began:.0f} s", flush=True)  # noqa: T201 - a measurement

    def has_large_backup():
        return any(copy["size"] >= MEGABYTES * 1_000_000 for copy in here.get()["status"].get("backupCopies", ()))

    def printed_command():
        return re.search(
            r"kubectl (annotate \S+ \S+ \S+@backup-\S+ -n \S+ --overwrite --field-manager=\w+)",
            here.condition("Stalled").get("message", ""),
        )

    here.apply(here.site.document(["m1"], ["m2"]))
    here.ready(seconds=400)
    measure("creation")
    fill(here.cluster())
    measure("filling etcd")
    here.kubectl("annotate", "sealcluster", "ha", "sealcluster.io/snapshot=large")
    here.told("the large backup", has_large_backup, 400)
    measure("backup")

    fault.reinstall(here.site.lab, here.site.lab.machines["m1"])
    here.kubectl(*shlex.split(here.told("the command", printed_command, 180)[1]))
    here.ready(seconds=500)
    measure("rebuild")
    assert here.cluster().get("configmap", f"filler-{MEGABYTES - 1}")["binaryData"]
    assert max(peaks) < MOST_MIB
