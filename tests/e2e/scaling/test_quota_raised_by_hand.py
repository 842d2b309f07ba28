"""People raise etcd's quota in the static pods, as most guides say. A member that joins with less would stop the writes of all."""

import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from labkit.product import IMAGES, LAB_KUBEADM, wait_for
from labkit.sickness import run

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

IN_SPEC, BY_HAND = 16 << 20, 128 << 20
SMALL_ETCD = {"etcd": {"local": {"extraArgs": [{"name": "quota-backend-bytes", "value": str(IN_SPEC)}]}}}
MANIFEST = "/etc/kubernetes/manifests/etcd.yaml"
ETCD_FLAGS = "for pid in $(pidof etcd); do tr '\\0' '\\n' </proc/$pid/cmdline; done"


def quota_on(here, host):
    flags = [flag for flag in run(here, host, ETCD_FLAGS).split() if flag.startswith("--quota-backend-bytes=")]
    return int(flags[-1].partition("=")[2]) if flags else 0


def write_until(stopped, here):
    """Writes each second through the API servers in turn, as a client with a load balancer does. Returns the result of each write."""
    cluster, results = here.cluster(), []
    servers = [f"--server=https://{machine.address}:6443" for machine in here.site.lab.machines.values()]
    while not stopped.wait(1):
        words = ("annotate", "--overwrite", "--request-timeout=20s", "namespace", "default", f"written={len(results)}")
        results.append(any(cluster.kubectl(server, *words, check=False) for server in servers))
    return results


def test_a_control_plane_host_is_replaced_and_no_write_fails(managed):
    here = managed(2, images=IMAGES[:2])
    settings = {"images": IMAGES[:2], "kubeadm": {**LAB_KUBEADM, "cluster": SMALL_ETCD}}
    here.apply(here.site.document(["m1"], **settings))
    here.ready()
    cluster = here.cluster()

    run(here, "m1", f"sed 's/bytes={IN_SPEC}$/bytes={BY_HAND}/' {MANIFEST} >/etc/kubernetes/new && mv /etc/kubernetes/new {MANIFEST}")
    wait_for("etcd with the higher quota", lambda: quota_on(here, "m1") == BY_HAND, 120, every=2)
    wait_for("a write", lambda: cluster.kubectl("create", "configmap", "first", check=False), 120, every=2)
    ballast = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "ballast-"}, "data": {"text": "x" * 900_000}}
    for _ in range(22):
        cluster.kubectl("create", "-f", "-", stdin=json.dumps(ballast))
    assert int(run(here, "m1", "stat -c %s /var/lib/etcd/member/snap/db")) > IN_SPEC
    here.ready()

    def is_replaced():
        here.approve_waiting_removal()
        return here.is_ready()

    stopped = threading.Event()
    with ThreadPoolExecutor() as threads:
        writes = threads.submit(write_until, stopped, here)
        try:
            here.apply(here.site.document(["m2"], **settings))
            here.told("m2 to replace m1", is_replaced, 600)
        finally:
            stopped.set()
    assert writes.result() and all(writes.result()), writes.result()
    cluster = here.cluster()
    assert [member["name"] for member in cluster.etcd_members(here.site, "m2")] == ["m2"]
    assert quota_on(here, "m2") == BY_HAND
    assert cluster.etcdctl(here.site, "m2", "alarm", "list").strip() == b""
