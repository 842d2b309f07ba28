"""Hosts of one cluster of 3+1 join again, and real etcd raises no false alarm. The tests run in this order."""

import json

import pytest

from labkit.product import journal
from sealab import faults

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(900)]

CONTROL_PLANE, WORKER = ["m1", "m2", "m3"], "m4"
OURS = "/var/lib/sealcluster"
ADD_DISK = "mkdir -p /var/etcd-disk /var/lib/etcd && mount --bind /var/etcd-disk /var/lib/etcd"
FOREIGN = "/var/lib/kubelet/mine /etc/kubernetes/mine /etc/kubernetes/pki/mine.crt /var/lib/containerd/mine"


@pytest.fixture(scope="module")
def here(module_managed):
    managed = module_managed(4)
    run(managed, "m1", ADD_DISK)
    managed.apply(managed.site.document(CONTROL_PLANE, [WORKER]))
    managed.ready(seconds=900)
    return managed


def run(here, host, command, check=True):
    return here.site.lab.machines[host].exec(command, check=check).stdout.decode()


def snapshots(here, host):
    return set(run(here, host, f"sha256sum {OURS}/snapshots/*.db", check=False).splitlines())


def await_rejoin(here, host):
    def has_joined_again():
        steps, undone = journal(here.site.lab.machines[host]), ("done", "undo-join")
        return undone in steps and ("done", "kubeadm-join") in steps[steps.index(undone) :]

    here.told(f"{host} to join again", has_joined_again, 420)
    here.ready(seconds=240)


def assert_pod_works(here, host, name):
    cluster = here.cluster()
    container = cluster.get("deployment", "hello")["spec"]["template"]["spec"]["containers"][0]
    spec = {"nodeName": host, "containers": [container], "tolerations": [{"operator": "Exists"}]}
    cluster.kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}))

    def answers():
        address, port = cluster.get("pod", name)["status"].get("podIP"), container["ports"][0]["containerPort"]
        return address and here.site.lab.machines["m2"].exec(f"curl -sf -m 3 {address}:{port}", check=False).returncode == 0

    here.told(f"a pod on {host} to answer m2", answers, 90)
    cluster.kubectl("logs", name)
    cluster.kubectl("delete", "pod", name, "--wait=false")


def assert_no_alarm(here):
    assert [e["note"] for e in here.events() if "lost its data" in e["note"] or "data are missing" in e["note"]] == []


def test_a_member_that_was_frozen_during_writes_has_lost_nothing(here):
    pid = json.loads(run(here, "m3", "crictl inspect $(crictl ps -q --name etcd)"))["info"]["pid"]
    run(here, "m3", f"kill -STOP {pid}")
    try:
        here.told("the member to be missed", lambda: not here.is_ready(), 120)  # the Leases are written meanwhile
    finally:
        run(here, "m3", f"kill -CONT {pid}", check=False)
    here.ready(seconds=180)
    assert_no_alarm(here)


def test_a_worker_joins_again_and_keeps_foreign_files_and_images(here):
    assert_pod_works(here, WORKER, "before")
    images = set(run(here, WORKER, f"touch {FOREIGN} && crictl images -q").split())
    here.cluster().kubectl("delete", "node", WORKER)
    run(here, WORKER, "systemctl restart kubelet")  # its Node gets another pod network, which spares the three minutes
    await_rejoin(here, WORKER)
    run(here, WORKER, f"ls {FOREIGN}")
    assert images <= set(run(here, WORKER, "crictl images -q").split())
    assert_pod_works(here, WORKER, "on-worker")


def test_the_first_host_joins_again_and_keeps_snapshots_etcd_data_and_foreign_files(here):
    before = here.told("a snapshot", lambda: snapshots(here, "m1"), 60)
    kubeconfig = run(here, "m1", "ls /root/.kube/config", check=False)
    run(here, "m1", f"touch {FOREIGN}")
    here.cluster().kubectl("delete", "node", "m1")
    await_rejoin(here, "m1")
    run(here, "m1", f"ls {FOREIGN} {kubeconfig.strip()}")
    run(here, "m1", f"test -s {OURS}/before-rejoin.1/var/lib/etcd/member/snap/db && test -s /var/etcd-disk/member/snap/db")
    assert before <= snapshots(here, "m1")
    assert sorted(member["name"] for member in here.cluster().etcd_members(here.site, "m1")) == CONTROL_PLANE
    assert_pod_works(here, "m1", "on-first")


def test_the_first_host_takes_snapshots_and_waits_for_its_disk_after_its_rejoin(here):
    before = snapshots(here, "m1")
    here.kubectl("annotate", "sealcluster", "ha", "sealcluster.io/snapshot=after-rejoin")
    here.told("a new snapshot", lambda: snapshots(here, "m1") - before, 120)
    assert " etcd /var/lib/etcd" in run(here, "m1", "grep -x -F -f /var/etcd-disk/sealcluster-data /etc/kubernetes/data-directories")
    assert_no_alarm(here)


def test_a_worker_that_has_joined_again_is_removed_without_leftovers(here):
    run(here, WORKER, "rm -f /etc/kubernetes/mine /etc/kubernetes/pki/mine.crt /var/lib/kubelet/mine")
    here.apply(here.site.document(CONTROL_PLANE))
    here.approve_removal()
    here.told("the worker's release", lambda: not here.host(WORKER), 240)
    left = f"{OURS}/before-rejoin.* /etc/kubernetes-mounts /usr/bin/kubernetes-wait-for-mounts /var/lib/containerd/io.containerd.*"
    assert run(here, WORKER, f"ls -d {left}", check=False) == ""


def test_a_member_is_replaced_although_its_kubelet_has_not_reached_the_api_since_the_boot(here):
    run(here, "m1", "mv /var/lib/etcd/member /var/lost-member && echo /var/lib/etcd >/etc/kubernetes/ignored-mounts && sync")
    faults.reboot(here.site.lab, here.site.lab.machines["m1"])
    here.told("the remedy", lambda: "sealcluster.io/repair=m1" in here.condition("Stalled")["message"], 300)
    here.kubectl("annotate", "sealcluster", "ha", "sealcluster.io/repair=m1")
    here.ready(seconds=420)
    assert sorted(member["name"] for member in here.cluster().etcd_members(here.site, "m1")) == CONTROL_PLANE
