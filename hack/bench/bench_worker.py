"""The scenario `worker` of `make bench`: how long one more worker takes, beside the last release.

Each operator creates a cluster of 3+2 with Flannel from its own recipes, and adds fresh machines, removing each before the next. The clock runs from
`kubectl apply` until a pod on the new machine answers its readiness probe. With the work tree, the machines then join again, to count restarts of Flannel.
"""

import copy
import json
import statistics
import sys
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from typing import Any

from bench_release import APPLICATION, LAST_RELEASE, Contender, image_entries, last_release, work_tree
from bench_start import managed_lab

from labkit.operator_process import Operator
from labkit.product import Managed, wait_for
from sealab.versions import KUBERNETES

LAB = "bench-worker"
MASTERS, WORKERS = ["m1", "m2", "m3"], ["w1", "w2"]
JOINS = 10
"""Joins in which restarts of Flannel are counted."""
QUIET = 8.0
"""Seconds without a command to any machine. Periodic observations are further apart."""


@dataclass(frozen=True)
class Join:
    """What one join took, and the restarts of all of Flannel's containers by then, by the name of the pod."""

    seconds: float
    restarts: dict[str, int]


def measure(runs: int, *, timeline: bool) -> dict[str, float]:
    """Returns the medians and the restarts, and prints each join to stderr. With `timeline`, the operators' logs go there too."""
    with work_tree(KUBERNETES) as contender:
        joins = _joins(contender, runs, max(runs, JOINS), show_log=timeline)
    with last_release(KUBERNETES) as contender:
        release = statistics.median(join.seconds for join in _joins(contender, runs, runs, show_log=timeline))
    product = statistics.median(join.seconds for join in joins[:runs])
    restarts = {pod: count for join in joins for pod, count in join.restarts.items()}
    return {"product_s": product, "release_s": release, "ratio": product / release, "joins": len(joins), "restarts": sum(restarts.values())}


def lines(figures: dict[str, float]) -> Iterator[str]:
    """Yields the figures as text."""
    times = f"{figures['product_s']:.1f} s, and {figures['release_s']:.1f} s with {LAST_RELEASE}"
    yield f"one more worker: {times}; ratio {figures['ratio']:.2f}"
    yield f"restarts of Flannel in the creation and {figures['joins']} joins: {figures['restarts']}"


def _joins(contender: Contender, fresh: int, count: int, *, show_log: bool) -> list[Join]:
    """Creates a cluster, and returns `count` joins, of which the first `fresh` ones are those of fresh machines."""
    spares = [f"x{number + 1}" for number in range(fresh)]
    joins = []
    with managed_lab(LAB, (*MASTERS, *WORKERS, *spares), (APPLICATION,), show_log=show_log, **contender.settings) as managed:
        managed.operator.start()
        document = managed.site.document(MASTERS, WORKERS, images=())
        document["spec"]["images"] = image_entries(managed.site.registry, KUBERNETES)
        for number in range(count):
            managed.apply(document)
            managed.ready()
            if number < fresh:
                _until_quiet(managed.operator)
            joins.append(_add_worker(managed, copy.deepcopy(document), spares[number % fresh]))
            print(json.dumps({"scenario": "worker", **asdict(joins[-1])}), file=sys.stderr)
    return joins


def _add_worker(managed: Managed, document: dict[str, Any], name: str) -> Join:
    """Adds a machine to the manifest, and measures the time until a pod answers on it."""
    cluster = managed.cluster()
    document["spec"]["hosts"].append(managed.site.row(name, "worker"))
    spec = cluster.get("deployment", "hello")["spec"]["template"]["spec"] | {"nodeSelector": {"kubernetes.io/hostname": name}}
    cluster.kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}))
    began = time.monotonic()
    managed.apply(document)
    cluster.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=300s", timeout=310)
    seconds = time.monotonic() - began
    managed.ready()
    cluster.kubectl("delete", "pod", name, "--grace-period=1")  # a pod without a controller would hold the drain
    pods = json.loads(cluster.kubectl("get", "pods", "-n", "kube-flannel", "-o", "json"))["items"]
    return Join(seconds, {pod["metadata"]["name"]: _restarts(pod["status"]) for pod in pods})


def _restarts(status: dict[str, Any]) -> int:
    return sum(container["restartCount"] for key in ("initContainerStatuses", "containerStatuses") for container in status.get(key, ()))


def _until_quiet(operator: Operator) -> None:
    """Waits until the operator has sent no command for `QUIET` seconds."""
    first_seen: dict[float, float] = {}

    def is_quiet() -> bool:
        since = first_seen.setdefault(operator.metric("sealcluster_ssh_commands_total"), time.monotonic())
        return time.monotonic() - since >= QUIET

    wait_for("the operator to send no more commands", is_quiet, 180)
