"""The scenario `idle` of `make bench`: the CPU time of an idle cluster of 3+2 and its operator, beside release 0.2.0.

That release creates the cluster. Then its operator and that of the work tree take turns, and neither may start a job.
"""

import asyncio
import json
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from bench_line import ROOT, source_of
from bench_scale import cpu_of
from bench_start import managed_lab, replace_operator

from labkit.product import IMAGES, Managed, commands, wait_for
from sealab.mirror import FLANNEL
from sealcluster.engine.monitors.canary import PORTS
from sealcluster.kube.canary import write_canary
from sealcluster.kube.client import KubeClient
from sealcluster.kube.transport import Transport

BASELINE = "99cd3660"
CONTROL_PLANE, WORKERS = ["m1", "m2", "m3"], ["w1", "w2"]
WINDOW = 190.0
"""Seconds of each measurement. Every host starts one test pod in that time."""
WARM_UP = 20.0
"""Seconds between an operator's first pass and the measurement, so that the work of its start does not count."""
QUIET = 30.0
"""Seconds without a job after which the creation's housekeeping has ended."""


def measure(runs: int, *, timeline: bool) -> dict[str, float]:
    """Returns the median of each figure, and prints each run to stderr. With `timeline`, the operators' logs go there too."""
    images, results = (IMAGES[0], FLANNEL), []
    with (
        source_of(BASELINE) as baseline,
        managed_lab("bench-idle", (*CONTROL_PLANE, *WORKERS), images, show_log=timeline, PYTHONPATH=str(baseline)) as managed,
    ):
        managed.operator.start()
        managed.apply(managed.site.document(CONTROL_PLANE, WORKERS, images=images))
        managed.ready(seconds=900)
        _create_canary(managed)
        wait_for("the end of all jobs", lambda: time.time() - managed.operator.log.stat().st_mtime > QUIET, 600)
        jobs = _jobs(managed)
        for _ in range(runs):
            # The work tree goes first, so that whatever is left of the creation counts against it.
            result = {"product": _cores(managed, ROOT / "operator"), "baseline": _cores(managed, baseline)}
            results.append(result | {"ratio": result["product"] / result["baseline"]})
            print(json.dumps({"scenario": "idle", **results[-1]}), file=sys.stderr)
        assert _jobs(managed) == jobs, "an operator has changed the idle cluster"
    return {key: statistics.median(result[key] for result in results) for key in results[0]}


def lines(figures: dict[str, float]) -> Iterator[str]:
    """Yields one line with the figures."""
    yield f"an idle cluster: {figures['product']:.3f} cores, and {figures['baseline']:.3f} with 0.2.0; ratio {figures['ratio']:.2f}"


def _create_canary(managed: Managed) -> None:
    """Creates the canary Service with both of its ports. An operator would take two minutes, in which hosts do not probe it."""

    async def create() -> str:
        transport = await Transport.from_file(kubeconfig)
        try:
            return await write_canary(KubeClient(transport), "", tuple(PORTS[:2]), 6443)
        finally:
            await transport.close()

    kubeconfig = managed.cluster().kubeconfig
    refusal = asyncio.run(create())
    assert not refusal, refusal


def _jobs(managed: Managed) -> int:
    return sum(map(commands, managed.site.lab.machines.values()))


def _cores(managed: Managed, source: Path) -> float:
    """Returns the cores that the machines and the operator of this source use."""
    replace_operator(managed.operator, source)
    managed.ready()
    time.sleep(WARM_UP)
    before = _cpu_seconds(managed)
    time.sleep(WINDOW)
    assert managed.is_ready()
    return (_cpu_seconds(managed) - before) / WINDOW


def _cpu_seconds(managed: Managed) -> float:
    """Returns the CPU time of the lab's cgroup and of the operator, so that other work on this machine does not count."""
    group = managed.site.lab.layout.cgroup.strip("/")
    if (of_version_1 := Path("/sys/fs/cgroup/cpuacct", group, "cpuacct.usage")).exists():
        machines = int(of_version_1.read_text()) / 1e9
    else:
        machines = int(Path("/sys/fs/cgroup", group, "cpu.stat").read_text().split()[1]) / 1e6
    assert managed.operator.process is not None
    return machines + cpu_of(managed.operator.process.pid)
