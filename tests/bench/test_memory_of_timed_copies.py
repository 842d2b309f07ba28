"""The hosts' memory while their timers turn a snapshot of 500 MB into a backup on a worker."""

import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from sealcluster.backup.copies import open_copy
from sealcluster.core.etcd.backup_content import SNAPSHOT, copy_of
from sshkit.timers import RECORDS, timers

pytestmark = pytest.mark.timeout(1200)

MEGABYTES, MOST_MIB = 500, 100


def descendants(pid):
    """Return the processes below this one, as far as they still run."""
    found = []
    for file in Path(f"/proc/{pid}/task").glob("*/children"):
        found += map(int, read(file).split())
    return [*found, *(below for child in found for below in descendants(child))]


def read(file):
    try:
        return file.read_text()
    except (FileNotFoundError, ProcessLookupError):  # the process has just ended
        return ""


def peak_mib(work):
    """Return the most that the registry and the processes of `work` took together. Each counts with its own peak."""
    most = 0
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(work)
        while not running.done():
            peaks = (read(Path(f"/proc/{pid}/status")).partition("VmHWM:")[2].split()[:1] for pid in descendants(os.getpid()))
            most = max(most, sum(int(peak[0]) for peak in peaks if peak) >> 10)
            time.sleep(0.1)
    assert running.result().returncode == 0, running.result()
    return most


def test_the_hosts_stay_below_100_mib_with_500_mb_in_etcd(needs_binaries, tmp_path):
    with timers(tmp_path) as hosts:
        hosts.snapshot(1_000_000_000, 7, os.urandom(1_000_000), blocks=MEGABYTES)
        peaks = [peak_mib(lambda box=box: hosts.tick(box)) for box in (hosts.first, hosts.worker)]
        print(f"with the registry: {peaks[0]} MiB to offer the backup, {peaks[1]} MiB to fetch it")  # noqa: T201 - a measurement
        (copy,) = hosts.copies()
        with copy.open("rb") as file:
            opened = open_copy(iter(lambda: file.read(1 << 20), b""), RECORDS.pki, copy_of(copy.name, 0, 0).name, None)
    assert opened.manifest.files[SNAPSHOT].size == MEGABYTES * 1_000_000
    assert max(peaks) < MOST_MIB
