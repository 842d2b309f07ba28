"""All control-plane hosts are lost, and so are the records: new machines take their places, and the worker's pods keep running."""

import asyncio
from dataclasses import replace

import pyrage
import pytest

import backup_files
from labkit.cluster import Cluster
from labkit.s3 import ACCESS, BUCKET, SECRET, s3_server
from sealab.versions import KUBERNETES
from sealcluster.cli.state.records import Records
from sealcluster.core import ports

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]


def running(cluster):
    """Containers of the pods with the application, by pod."""
    pods = cluster.pods("app=hello", "default")
    return {p["metadata"]["name"]: p["status"]["containerStatuses"][0]["containerID"] for p in pods}


@pytest.mark.parametrize("count", [1, 3])
def test_a_cluster_goes_on_from_its_backup_on_new_control_plane_hosts(site, fault, tmp_path, monkeypatch, count):
    here = site(2 * count + 1)
    machines = here.lab.machines
    *masters, worker = [f"m{number}" for number in range(1, count + 2)]
    spare = [f"m{number}" for number in range(count + 2, 2 * count + 2)]
    key = pyrage.x25519.Identity.generate()
    (tmp_path / "key.txt").write_text(f"{key}\n")
    with s3_server(tmp_path / "s3") as server:
        backup = {
            "endpoint": server.endpoint,
            "bucket": BUCKET,
            "credentialsSecretRef": {"name": "s3"},
            "recipients": [str(key.to_public())],
        }
        login = {"AWS_ACCESS_KEY_ID": ACCESS, "AWS_SECRET_ACCESS_KEY": SECRET}
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s3"}, "stringData": login}
        document = here.document(masters, [worker], etcd={"backup": backup})
        here.apply(document, secret)
        cluster = Cluster(here.kubeconfig())
        cluster.kubectl("create", "configmap", "kept")
        state = ("--state", str(here.folder / "state"))
        assert f"s3://{BUCKET}/ha/" in here.cli("snapshots", "--take", *state).stdout
        cluster.kubectl("create", "configmap", "lost")
        (tmp_path / "signer.txt").write_text(here.cli("snapshots", "--signing-key", *state).stdout)
        before = running(cluster)
        assert before

        for name in masters:
            fault.power_off(here.lab, machines[name])
        (here.folder / "state").rename(here.folder / "lost")
        for name, value in server.environment.items():
            monkeypatch.setenv(name, value)
        keys = ("--identity", str(tmp_path / "key.txt"), "--signed-by", str(tmp_path / "signer.txt"))
        here.cli("recover", f"s3://{BUCKET}/ha", *keys, "--rebuild", "--yes", *state)
        for host, name in zip(document["spec"]["hosts"], spare, strict=False):  # the worker comes last
            host |= {"address": machines[name].address, "port": machines[name].port}
        here.apply(document, secret, timeout=1200)
    cluster = Cluster(here.kubeconfig())
    assert cluster.ready_nodes() == {*masters, worker}
    names = {item["metadata"]["name"] for item in cluster.get("configmaps")["items"]}
    assert ("kept" in names, "lost" in names) == (True, False)
    assert running(cluster) == before, "containers keep running"
    cluster.kubectl("rollout", "restart", "deployment/hello")  # only kubelets that found the new control plane start new pods
    cluster.kubectl("rollout", "status", "deployment/hello", "--timeout=180s", timeout=200)
    cluster.kubectl("create", "configmap", "new")
    assert "nothing to do" in here.cli("retry", *state).stderr


def backup_of(here, machine):
    """A backup file with the records of the command line and the machine's newest snapshot."""
    records = Records(here.folder / "state", "ha")
    state, _ = asyncio.run(records.management.load_state())
    content = ports.Records(records.require_applied().dump(), state, asyncio.run(records.management.load_pki()), "")
    snapshot = machine.exec("cat $(ls -t /var/lib/sealcluster/snapshots/*.db | head -n 1)").stdout
    return backup_files.write_backup(here.folder / "backup.age", content, snapshot, signed=False)


def test_rebuild_and_restore_work_behind_an_image_service_and_without_etcdutl(site, fault, monkeypatch):
    monkeypatch.setattr(backup_files, "SNAPSHOT", replace(backup_files.SNAPSHOT, version=KUBERNETES))
    images = (f"rough:{KUBERNETES}", "lab-cni:v1")
    here = site(2, images=images)
    machines = here.lab.machines
    state = ("--state", str(here.folder / "state"))

    def config_maps():
        return {item["metadata"]["name"] for item in cluster.get("configmaps")["items"]} - {"kube-root-ca.crt"}

    def create(name):
        return int(cluster.kubectl("create", "configmap", name, "-o", "jsonpath={.metadata.resourceVersion}"))

    here.apply(here.document(["m1"], images=images), timeout=1200)
    cluster = Cluster(here.kubeconfig())
    programs = machines["m1"].exec("ls /proc/$(pidof etcd)/root/usr/local/bin").stdout.decode().split()
    assert programs == ["etcd", "etcdctl", "etcdctl-3.5.21"]
    create("kept")
    here.cli("snapshots", "--take", *state)
    seen = create("lost")
    backup = backup_of(here, machines["m1"])

    fault.power_off(here.lab, machines["m1"])
    (here.folder / "state").rename(here.folder / "lost")
    here.cli("recover", str(backup), "--identity", str(backup.with_suffix(".key")), "--unverified", "--rebuild", "--yes", *state)
    here.apply(here.document(["m2"], images=images), timeout=1200)
    cluster = Cluster(here.kubeconfig())
    assert "registry.k8s.io/etcd" not in machines["m2"].exec("ctr -n k8s.io images ls -q").stdout.decode()
    assert [node["metadata"]["name"] for node in cluster.get("nodes")["items"]] == ["m2"]
    assert config_maps() == {"kept"}
    assert create("new") > seen

    snapshot = next(word for word in here.cli("snapshots", "--take", *state).stdout.split() if word.startswith("m2/"))
    seen = create("lost")
    here.cli("restore", "--snapshot", snapshot, "--yes", *state, timeout=1200)
    assert config_maps() == {"kept", "new"}
    assert create("newer") > seen
