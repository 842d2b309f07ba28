"""Builds the Ready cluster with which a scenario begins."""

from __future__ import annotations

from typing import Any

from sealcluster.core.keys.key_files import ENCRYPTION_FILE
from sealcluster.phases.backups import backups_finished
from sealcluster.status.report import Report
from simulator import add_ons, specs
from simulator.day_two import FOREIGN_NAMES, OLD_VERSION, PATIENCE
from simulator.day_two.administrator import Administrator
from simulator.day_two.manager import ManagedSimulation
from simulator.day_two.scenario import Cluster, Origin
from simulator.fake_management import FakeManagement
from simulator.model import bmcs, foreign
from simulator.model.images import CNI, FLANNEL, ROOTFS
from simulator.scenarios import tends_registry
from simulator.simulation import describe

_SETTINGS: dict[str, Any] = {
    "certificates": {"validity": "30d"},
    "etcd": {
        "backup": {
            "endpoint": "https://s3.example.com",
            "bucket": "backups",
            "credentialsSecretRef": {"name": "s3"},
            "recipients": ["age1" + "q" * 58],
            "keep": 1,
        }
    },
}
_IMAGES = {
    Origin.PLAIN: (ROOTFS, CNI),
    Origin.FLANNEL: (ROOTFS, FLANNEL),
    Origin.BUILT_IN: (f"kubernetes:{OLD_VERSION}", FLANNEL),
    Origin.ADOPTED: (ROOTFS, FLANNEL),
}


def administrator_of(cluster: Cluster) -> Administrator:
    """Return the administrator of bare machines, with the manifest for this cluster."""
    kubernetes, network = _IMAGES[cluster.origin]
    images = [{"name": "kubernetes", "ref": kubernetes}, {"name": "cni", "ref": network}]
    sim = ManagedSimulation(0, specs.spec(cluster.control_planes, cluster.workers, **_SETTINGS, images=images))
    add_ons.push(sim)
    return Administrator(sim, cluster.manager)


async def build(admin: Administrator, origin: Origin) -> None:
    """Create the cluster, and wait until nothing is left to do."""
    await _apply(admin)
    if origin is Origin.ADOPTED:
        await _disown(admin)
        await _apply(admin)
    admin.remember()


async def _apply(admin: Administrator) -> None:
    def is_finished(report: Report) -> bool:
        has_ended = admin.manager.by_commands and not admin.sim.alive
        return report.ready and (has_ended or (not tends_registry(report) and backups_finished(report.view)))

    admin.sim.management.set("Secret", "s3", {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "key"})
    admin.sim.management.set("Secret", "bmc", bmcs.SECRET)
    admin.apply()
    assert await admin.wait(PATIENCE, until=is_finished), f"the cluster is not built; {describe(admin.sim.operators[-1].last)}"


async def _disown(admin: Administrator) -> None:
    """Make the cluster another tool's, and the manifest one that adopts it."""
    sim = admin.sim
    await admin.manager.stop()
    foreign.disown(sim.model, sim.state_id())
    sim.management = FakeManagement(sim.name)
    admin.spec |= {"adopt": True, "images": [], "certificates": {**_SETTINGS["certificates"], "extraSANs": FOREIGN_NAMES}}
    admin.spec["network"] = specs.NETWORKS | admin.spec.get("network", {})
    admin.set_kubeadm(cluster={"apiServer": {"extraArgs": [{"name": "encryption-provider-config", "value": ENCRYPTION_FILE}]}})
