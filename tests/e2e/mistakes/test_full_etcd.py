"""A client fills etcd. The status names that, and the cluster is Ready again once its objects are deleted."""

import json

import pytest

from labkit.built_in import mirror_of
from labkit.product import LAB_KUBEADM, journal, wait_for
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

MASTERS = ["m1", "m2", "m3"]
QUOTA = 32 << 20
SMALL_ETCD = {"etcd": {"local": {"extraArgs": [{"name": "quota-backend-bytes", "value": str(QUOTA)}]}}}


def fill(cluster):
    """Creates ConfigMaps until etcd refuses one."""
    for _ in range(100):
        ballast = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "ballast-", "labels": {"ballast": "yes"}}}
        if not cluster.kubectl("create", "-f", "-", stdin=json.dumps({**ballast, "data": {"text": "x" * 900_000}}), check=False):
            return
    raise AssertionError("etcd accepted more than its quota")


def test_a_full_etcd_is_named_and_repaired_once_there_is_room(managed):
    with mirror_of(KUBERNETES) as mirror:
        here = managed(3, images=[], SEALCLUSTER_MIRROR=mirror.url)
        document = here.site.document(MASTERS, images=[], kubeadm={**LAB_KUBEADM, "cluster": SMALL_ETCD})
        document["spec"]["images"] = [{"name": "kubernetes", "ref": f"kubernetes:{KUBERNETES}"}, {"name": "flannel", "ref": FLANNEL}]
        here.apply(document)
        here.ready()
    cluster = here.cluster()

    fill(cluster)
    assert "NOSPACE" in here.stalled("EtcdFull", seconds=90)["message"]

    def is_beyond_repair():
        """A defragmentation makes room until the objects themselves fill the quota."""
        if here.is_ready():
            fill(cluster)
        return "quota of 32 MiB; Delete objects" in here.condition("Stalled")["message"]

    here.told("Stalled", is_beyond_repair, 420)

    cluster.kubectl("delete", "configmaps", "--selector=ballast=yes", "--wait=false", timeout=120)
    here.ready(seconds=300)
    assert cluster.etcdctl(here.site, "m1", "alarm", "list").strip() == b""
    assert all(("done", "etcd-defragment") in journal(here.site.lab.machines[name]) for name in MASTERS)
    cluster.kubectl("create", "configmap", "written-again")

    member = next(f"{m['ID']:x}" for m in cluster.etcd_members(here.site, "m1") if m["name"] == "m3")
    address = here.site.lab.machines["m3"].address
    cluster.etcdctl(here.site, "m1", "member", "update", member, "--peer-urls=https://127.0.0.9:2380")
    remedy = f"member update {member} --peer-urls=https://{address}:2380"
    assert remedy in here.stalled("EtcdMembersDiffer", seconds=90)["message"]
    cluster.etcdctl(here.site, "m1", remedy)
    wait_for("Ready", here.is_ready, 90)
