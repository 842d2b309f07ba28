"""The scenario `start` of `make bench`: how soon a new operator with an empty store acts, beside the last release.

One machine has Flannel and two add-ons. While no operator runs, an add-on's Deployment is deleted. The clock runs
from the start of the operator's process until it logs the repair, which is its first action, and on until the Deployment is back.
"""

import json
import shutil
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from bench_line import ROOT, source_of

from labkit.add_ons import STANDARD, pretend_queue
from labkit.built_in import mirror_of
from labkit.cluster import Cluster
from labkit.operator_process import Operator
from labkit.product import Managed, Site, wait_for
from sealab import paths, plane
from sealab.machines import Lab, MachineSpec, take_down
from sealab.machines.systems import DEBIAN
from sealab.mirror import FLANNEL, Mirror
from sealab.registry import serve
from sealab.versions import KUBERNETES
from sealcluster.api import RETRY_ANNOTATION

LAB = "bench-start"
BASELINE = "576c959d"
ADD_ONS = {name: STANDARD[name] for name in ("local-path", "metrics-server")}
"""The standard add-ons whose versions the baseline has too."""
DEPLOYMENT = ("deployment", "metrics-server", "-n", "kube-system")
HAS_COPY = "cd /var/lib/sealcluster/store && cat ../kept/* | xargs ls && ls ../kept/*"
FIGURES = (
    ("seconds of the last release", "baseline_s"),
    ("seconds", "product_s"),
    ("against the last release (target: 0.33)", "ratio"),
    ("until the repair, last release", "baseline_repaired_s"),
    ("until the repair", "product_repaired_s"),
    ("requests of the last release to the mirror", "baseline_requests"),
    ("requests to the mirror (target: 0)", "product_requests"),
    ("MiB read from hosts (target: 20)", "product_mib"),
)


def measure(runs: int, *, timeline: bool) -> dict[str, float]:
    """Returns the median of each figure, and prints each run to stderr. With `timeline`, the operators' logs go there too."""
    results = []
    with (
        mirror_of(KUBERNETES, add_ons=list(ADD_ONS)) as mirror,
        source_of(BASELINE) as baseline,
        managed_lab(LAB, ["m1"], (), show_log=timeline, SEALCLUSTER_MIRROR=mirror.url, PYTHONPATH=str(baseline)) as managed,
    ):
        cluster = _create(managed)
        for _ in range(runs):
            result: dict[str, float] = {}
            for name, source in (("product", ROOT / "operator"), ("baseline", baseline)):
                result |= {f"{name}_{key}": value for key, value in _start(managed, cluster, mirror, source).items()}
            results.append(result | {"ratio": result["product_s"] / result["baseline_s"]})
            print(json.dumps({"scenario": "start", **{key: round(value, 2) for key, value in results[-1].items()}}), file=sys.stderr)
    return {key: statistics.median(result[key] for result in results) for key in results[0]}


def lines(figures: dict[str, float]) -> Iterator[str]:
    """Yields one line for each figure."""
    for title, key in FIGURES:
        yield f"a new operator's first action, {title + ':':44}{figures[key]:7.2f}"


@contextmanager
def managed_lab(
    name: str, machines: Sequence[str], images: tuple[str, ...], *, show_log: bool, user: str = "root", **settings: str
) -> Iterator[Managed]:
    """Yields fresh machines, a registry with these images, and a management plane whose operator is yet to start. Removes all in the end."""
    with tempfile.TemporaryDirectory(dir=paths.CACHE) as folder:
        operator = None
        try:
            lab, management = Lab.up(name, [MachineSpec(machine, system=DEBIAN, user=user) for machine in machines]), plane.Plane.up(name)
            site = Site(lab, serve(name, lab.bridge_address, images), Path(folder))
            operator = Operator(management, Path(folder), site.registry.address, **settings)
            managed = Managed(management, site, operator)
            management.install(ROOT / "crds", "/apis/sealcluster.io/v1alpha1/sealclusters")
            managed.secret("lab-ssh", ssh_privatekey=site.key.read_text())
            yield managed
        finally:
            if operator is not None:
                operator.kill()
                if show_log:
                    print(operator.log.read_text(errors="replace"), file=sys.stderr)
            plane.down(name)
            take_down(name)


def _create(managed: Managed) -> Cluster:
    """Lets the older operator create the cluster, because it cannot read newer recipes. That of the work tree adds the copy of the images."""
    pretend_queue(managed.site.lab.machines.values())
    managed.operator.start()
    document = managed.site.document(["m1"], images=())
    refs = {"kubernetes": f"kubernetes:{KUBERNETES}", "flannel": FLANNEL, **ADD_ONS}
    document["spec"]["images"] = [{"name": name, "ref": ref} for name, ref in refs.items()]
    managed.apply(document)
    managed.ready()
    make_copies(managed, ["m1"])
    return managed.cluster()


def replace_operator(operator: Operator, source: Path) -> None:
    """Starts the operator of this source in place of the running one, and waits for its first pass."""
    operator.kill()
    operator.settings["PYTHONPATH"] = str(source)
    operator.start()
    wait_for("the operator's first pass", lambda: operator.said("pull images"), 120)


def make_copies(managed: Managed, hosts: Sequence[str]) -> None:
    """Lets the operator of the work tree give these hosts their copy of the cluster images."""
    replace_operator(managed.operator, ROOT / "operator")
    managed.kubectl("annotate", "sealcluster", "ha", f"{RETRY_ANNOTATION}=keep-images")
    machines = [managed.site.lab.machines[name] for name in hosts]
    wait_for("the hosts' copies", lambda: all(machine.exec(HAS_COPY, check=False).returncode == 0 for machine in machines), 600)


def _start(managed: Managed, cluster: Cluster, mirror: Mirror, source: Path) -> dict[str, float]:
    """Replaces the operator by that of this source, and returns what its first repair has taken."""
    operator = managed.operator
    operator.kill()
    store = Path(operator.settings["SEALCLUSTER_STORE"])
    shutil.rmtree(store)
    cluster.kubectl("delete", *DEPLOYMENT)
    operator.settings["PYTHONPATH"] = str(source)
    asked, began = len(mirror.requests()), time.monotonic()
    operator.start()
    wait_for("the first action", lambda: operator.said("apply the add-on"), 600, every=0.05)
    acted = time.monotonic()
    cluster.kubectl("wait", "--for=create", *DEPLOYMENT, "--timeout=600s", timeout=610)
    figures = {"s": acted - began, "repaired_s": time.monotonic() - began, "requests": len(mirror.requests()) - asked}
    figures["mib"] = sum(file.stat().st_size for file in (store / "blobs").iterdir()) / (1 << 20)
    wait_for("the add-on to work", lambda: cluster.get(*DEPLOYMENT)["status"].get("readyReplicas"), 600, every=2)
    managed.ready()
    return figures
