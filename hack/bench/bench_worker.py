"""The scenario `worker` of `make bench`: how long one more worker takes, beside 0.1.0.

That release creates a cluster of 3+2 with Flannel. Then its operator and that of the work tree take turns in adding a fresh machine. The clock runs from
`kubectl apply` until a pod on it answers its readiness probe.
"""

import json
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from bench_line import ROOT, source_of
from bench_start import make_copies, managed_lab, replace_operator

from labkit.operator_process import Operator
from labkit.product import Managed, wait_for
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

BASELINE = "cc3347f3"
LAB = "bench-worker"
IMAGES = (f"kubernetes:{KUBERNETES}", FLANNEL, "hello:v1")
MASTERS, WORKERS = ["m1", "m2", "m3"], ["w1", "w2"]
QUIET = 8.0
"""Seconds without a command to any machine. Periodic observations are further apart."""


def measure(runs: int, *, timeline: bool) -> dict[str, float]:
    """Returns the median of each figure, and prints each run to stderr. With `timeline`, the operators' logs go there too."""
    spares = [f"x{number}" for number in range(1, 2 * runs + 1)]
    results = []
    with (
        source_of(BASELINE) as baseline,
        managed_lab(LAB, (*MASTERS, *WORKERS, *spares), IMAGES, show_log=timeline, PYTHONPATH=str(baseline)) as managed,
    ):
        document = _create(managed)
        for number in range(runs):
            turns = [("baseline_s", baseline), ("product_s", ROOT / "operator")]
            if number % 2:
                turns.reverse()  # each worker makes the cluster a little busier
            result = {key: _add_worker(managed, document, spares.pop(0), source) for key, source in turns}
            results.append(result | {"ratio": result["product_s"] / result["baseline_s"]})
            print(json.dumps({"scenario": "worker", **{key: round(value, 2) for key, value in results[-1].items()}}), file=sys.stderr)
    return {key: statistics.median(result[key] for result in results) for key in results[0]}


def lines(figures: dict[str, float]) -> Iterator[str]:
    """Yields one line with the figures."""
    times = f"{figures['product_s']:.1f} s, and {figures['baseline_s']:.1f} s with 0.1.0"
    yield f"one more worker: {times}; ratio {figures['ratio']:.2f}"


def _create(managed: Managed) -> dict[str, Any]:
    """Lets the operator create the cluster, and returns its manifest."""
    managed.operator.start()
    document = managed.site.document(MASTERS, WORKERS, images=IMAGES)
    managed.apply(document)
    managed.ready()
    make_copies(managed, MASTERS)
    return document


def _add_worker(managed: Managed, document: dict[str, Any], name: str, source: Path) -> float:
    """Replaces the operator by that of this source, and returns the seconds until a pod answers on this machine."""
    replace_operator(managed.operator, source)
    _until_quiet(managed.operator)
    cluster = managed.cluster()
    document["spec"]["hosts"].append(managed.site.row(name, "worker"))
    spec = cluster.get("deployment", "hello")["spec"]["template"]["spec"] | {"nodeSelector": {"kubernetes.io/hostname": name}}
    cluster.kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}))
    began = time.monotonic()
    managed.apply(document)
    cluster.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=300s", timeout=310)
    seconds = time.monotonic() - began
    managed.ready()
    return seconds


def _until_quiet(operator: Operator) -> None:
    """Waits until the operator has sent no command for `QUIET` seconds."""
    first_seen: dict[float, float] = {}

    def is_quiet() -> bool:
        since = first_seen.setdefault(operator.metric("sealcluster_ssh_commands_total"), time.monotonic())
        return time.monotonic() - since >= QUIET

    wait_for("the operator to send no more commands", is_quiet, 180)
