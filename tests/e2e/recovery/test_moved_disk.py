"""Two clusters of one host each get a wrong disk and a new one. Release 0.3.0 has made one of them. The tests run in this order."""

import contextlib
import json

import pytest

from labkit.built_in import mirror_of
from labkit.crds import COLLECTION, install
from labkit.docs import blocks
from labkit.host_scripts import attach_disk, empty_disk
from labkit.manifests import ROOT
from labkit.product import IMAGES, journal
from labkit.releases import unpack
from sealab import faults
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

RELEASE = "2e895b59"
HOSTS = {"old": "m1", "new": "m2"}
ETCD, RECORD = "/var/lib/etcd", "/etc/kubernetes/data-directories"
NO_DISK = rf"cp /etc/fstab /root/fstab && sed -i '\#{ETCD}#d' /etc/fstab"
DISK_BACK = "cp /root/fstab /etc/fstab"


def bound(source):
    return f"mkdir -p {source} {ETCD} && echo '{source} {ETCD} none bind,nofail 0 0' >>/etc/fstab"


def machine(here, name):
    return here.site.lab.machines[HOSTS[name]]


def run(here, name, command, check=True):
    return machine(here, name).exec(command, check=check, timeout=400).stdout.decode()


def recorded_mounts(here):
    state = here.kubectl("get", "secret", "old-state", "-o", "go-template={{range .data}}{{. | base64decode}}{{end}}").stdout
    return '"mounts"' in state


@pytest.fixture(scope="module")
def here(module_managed, seal_plane, tmp_path_factory):
    """The CRD and the operator of 0.3.0, and its cluster with a disk for etcd."""
    source = tmp_path_factory.mktemp("release")
    unpack(RELEASE, source)
    seal_plane.install(source / "crds", COLLECTION)  # today's lacks fields of that operator's status
    with contextlib.ExitStack() as stack:
        mirror = stack.enter_context(mirror_of(KUBERNETES))
        managed = module_managed(2, SEALCLUSTER_MIRROR=mirror.url, PYTHONPATH=str(source / "operator"))
        for name in HOSTS:
            attach_disk(machine(managed, name), stack.enter_context(empty_disk(managed.site.folder / f"{name}.disk", 1024)), ETCD)
            run(managed, name, "touch /etc/fstab")
        run(managed, "old", "update-alternatives --set awk /usr/bin/mawk")  # 0.3.0 cannot set up a host with GNU awk
        run(managed, "old", f"{bound('/var/etcd-disk')} && mount {ETCD}")
        # Without Open, today's operator restarts the registry to move its port to loopback.
        document = managed.site.document([HOSTS["old"]], name="old", registry={"push": "Open"})
        document["spec"]["images"] = [{"name": "kubernetes", "ref": f"kubernetes:{KUBERNETES}"}, {"name": "flannel", "ref": FLANNEL}]
        managed.apply(document)
        managed.ready("old", 900)
        managed.told("the mount to be on record", lambda: recorded_mounts(managed), 120, "old")
        yield managed


def reboot_after(here, command):
    for name in HOSTS:
        run(here, name, f"{command} && sync")
        faults.reboot(here.site.lab, machine(here, name))


def assert_guarded(here, name):
    here.told("the missing data", lambda: f"its data are missing in {ETCD}" in here.condition("Stalled", name)["message"], 240, name)
    here.told("the kubelet to wait", lambda: "kubelet waits for" in run(here, name, "journalctl -u kubelet -n 20 -o cat"), 60, name)
    assert run(here, name, "crictl ps -q --name etcd") == ""


def comes_and_goes(here, fault, write):
    """Boot both hosts with this fault and then without it. No write is lost, and no command is needed."""
    for name in HOSTS:
        here.cluster(name).kubectl("create", "configmap", write)
    reboot_after(here, fault)
    for name in HOSTS:
        assert_guarded(here, name)
    reboot_after(here, DISK_BACK)
    for name in HOSTS:
        here.ready(name, 420)
        here.cluster(name).get("configmap", write)


def pause(here, name, paused):
    here.kubectl("patch", "sealcluster", name, "--type=merge", "-p", json.dumps({"spec": {"paused": paused}}))
    generation = here.get(name)["metadata"]["generation"]
    here.told("the edit to be seen", lambda: here.get(name)["status"]["observedGeneration"] == generation, 120, name)


def test_a_cluster_of_0_3_0_gets_its_markers_with_no_restart(here):
    processes = "systemctl show --property=MainPID,NRestarts containerd kubelet registry && crictl ps -q | sort"
    before, steps = run(here, "old", processes), journal(machine(here, "old"))
    run(here, "old", f"test ! -e {RECORD}")
    here.operator.kill()
    install(here.plane)
    del here.operator.settings["PYTHONPATH"]
    here.operator.start()
    here.apply(here.site.document([HOSTS["new"]], name="new", images=IMAGES[:2]))
    here.told("markers to take the place of the mount", lambda: not recorded_mounts(here), 240, "old")
    assert f" etcd {ETCD}" in run(here, "old", f"cat {RECORD}"), "the mount stays on record until the markers are there"
    assert f"{ETCD} " in run(here, "old", "cat /etc/kubernetes-mounts/kubelet"), "the kubelet of recipe 5 still waits for its mount"
    for name in HOSTS:
        here.ready(name, 900)
        kinds = {line.split()[1] for line in run(here, name, f"cat {RECORD}").splitlines()}
        assert kinds == {"containerd", "etcd", "images", "kubelet", "sealcluster"}
    assert run(here, "old", processes) == before
    later = journal(machine(here, "old"))[len(steps) :]
    assert {step for _, step in later if "snapshot" not in step} - {"fence"} == {"mark-data"}
    assert ("done", "mark-data") not in journal(machine(here, "new")), "the init has written the markers"


def test_a_wrong_disk_comes_and_goes(here):
    comes_and_goes(here, f"{NO_DISK} && {bound('/var/wrong-disk')}", "before-the-wrong-disk")


def test_etcds_data_move_by_the_manual_and_are_guarded_at_the_next_boot(here):
    (commands,) = (block.text for block in blocks(ROOT / "docs/hosts.md") if "cp -a" in block.text)
    records = {name: run(here, name, f"cat {RECORD}") for name in HOSTS}
    for name in HOSTS:
        pause(here, name, True)
        run(here, name, commands.replace("/dev/sdb", "/dev/data-disk"))
    reboot_after(here, "true")
    for name in HOSTS:
        pause(here, name, False)
    for name in HOSTS:
        here.told("new markers", lambda name=name: run(here, name, f"cat {RECORD}") != records[name], 420, name)
        here.ready(name, 240)
        assert run(here, name, f"findmnt -n -o SOURCE {ETCD}").startswith("/dev/")
    comes_and_goes(here, NO_DISK, "after-the-move")
