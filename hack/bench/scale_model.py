"""Creates a finished cluster in virtual time and stores what an operator observes: facts of hosts and cluster, and objects of the management plane.

All durations are zero, so that thousands of machines are created in seconds.
"""

import asyncio
import logging
import pickle
import sys
import time
from pathlib import Path
from typing import Any

from sealcluster.core.ports import ApiServer, FactsQuery
from sealcluster.engine import budgets
from sealcluster.rules.network.load_balancer import balancer_targets
from simulator import clock, management_plane, specs
from simulator.model import observe
from simulator.model.model import Model

ROOT = Path(__file__).resolve().parents[2]
CRD = ROOT / "crds" / "sealclusters.sealcluster.io.yaml"
LIMIT = 100_000.0
LEAD = 3600.0
"""Seconds before now at which the model begins. The benchmark's operator runs in real time, in which certificates and snapshots must not be due."""


def create(control_planes: int, workers: int) -> dict[str, Any]:
    """Create the cluster.

    Returns `objects` of the namespace by plural and name, `hosts` (pickled facts by name and kind of query), `keys` (host keys), `workload`
    (pickled facts of the cluster), `network` (pickled objects of its pod network) and `descriptions` (pickled, of the images, by digest).
    """
    management_plane.Model = lambda seed: Model(seed, 0.0)  # type: ignore[assignment,misc]  # a model without durations
    budgets.HOSTS = budgets.UPLOADS = 10_000  # and without limits for parallel work
    clock.EPOCH = time.time() - LEAD
    stored: dict[str, Any] = {}

    async def main() -> None:
        plane = management_plane.Plane(1, CRD)
        plane.kube.latency = 0.0
        plane.submit(specs.spec(control_planes, workers))
        plane.start()
        await plane.until(plane.ready, LIMIT)
        await asyncio.sleep(60)
        assert not plane.problems(), plane.problems()
        record = plane.record()
        assert record is not None
        stored["objects"] = {key: value for key, value in plane.kube.store.objects.items() if key[0] in ("secrets", "sealclusters")}
        stored["hosts"] = {
            (name, preflight): pickle.dumps(_facts(plane, name, preflight)) for name in record.inventory for preflight in (False, True)
        }
        stored["keys"] = {name: entry.host_key for name, entry in record.inventory.items()}
        kept = (digest for image in record.images.values() for digest in image.descriptions.values())
        stored["descriptions"] = {digest: pickle.dumps(plane.model.content[digest]) for digest in kept}
        endpoints = [ApiServer(name, entry.address, 6443) for name, entry in record.inventory.items() if "control-plane" in entry.roles]
        management = plane.processes[-1].manager.reports()[0].view
        assert management.pki is not None
        workload = plane.workloads.open("", endpoints, "apiserver.cluster.local", management.pki)
        stored["workload"] = pickle.dumps(await workload.facts())
        stored["network"] = pickle.dumps(await workload.network_objects())
        stored["leases"] = pickle.dumps(tuple(await workload.leader_leases()))
        stored["admission"] = pickle.dumps(await workload.pod_refusal("default"))
        await plane.end()

    clock.run(main(), limit=10 * LIMIT)
    return stored


def _facts(plane: management_plane.Plane, name: str, preflight: bool) -> Any:
    machine = plane.model.machine(name)
    control_plane = machine.files.exists("/etc/kubernetes/admin.conf")
    balancers = () if control_plane else balancer_targets(specs.spec())
    query = FactsQuery(etcd=control_plane, certificates=control_plane, balancers=balancers, preflight=preflight)
    return observe.host_facts(plane.model, machine, query, plane.model.now())


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    Path(sys.argv[3]).write_bytes(pickle.dumps(create(int(sys.argv[1]), int(sys.argv[2]))))
