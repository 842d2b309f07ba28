"""Operations that know where the data is: a rollout waits for a custom resource, and a worker with a local volume leaves only when told to."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from labkit.add_ons import STANDARD, apply
from labkit.built_in import mirror_of
from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]  # the add-on may have to be built first

APPLICATION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: pools.storage.example}
spec:
  group: storage.example
  scope: Namespaced
  names: {kind: Pool, plural: pools}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      nodeSelector: {kubernetes.io/hostname: m2}
      terminationGracePeriodSeconds: 1
      containers: [{name: db, image: "busybox:1.37.0", command: [sleep, "1d"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}]
"""
GATE = {
    "apiVersion": "storage.example/v1",
    "kind": "Pool",
    "selector": "tier in (fast, slow)",
    "field": "status.health",
    "values": ["healthy"],
    "settle": "30s",
}
TASK = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "os"}, "data": {"update.sh": "touch /var/log/updated"}}
HELD = "waiting for spec.rollout.gates[0]: Pool default/main has status.health degraded, not healthy"
AWAY = "these pods are away while m2 is drained, because their volumes are only there: default/db-0"
STRANDED = "m2 is removed, and only it has the data of these PVCs: default/data-db-0"


def report_health(cluster, health):
    metadata = {"name": "main", "labels": {"tier": "fast"}}
    apply(cluster, json.dumps({"apiVersion": "storage.example/v1", "kind": "Pool", "metadata": metadata, "status": {"health": health}}))


def cordoned(cluster):
    return {node["metadata"]["name"] for node in cluster.get("nodes")["items"] if node["spec"].get("unschedulable")}


def updated(here):
    return {name for name, machine in here.lab.machines.items() if machine.exec("test -e /var/log/updated", check=False).returncode == 0}


def write_manifest(here, workers, *others, **rollout):
    """Write the manifest, and return the options with which commands read it."""
    document = here.document(["m1"], workers, images=[], rollout=rollout)
    references = {"kubernetes": f"kubernetes:{KUBERNETES}", "flannel": "flannel:v0.28.11", "local-path": STANDARD["local-path"]}
    document["spec"]["images"] = [{"name": name, "ref": reference} for name, reference in references.items()]
    document["spec"]["hosts"][0]["taints"] = []
    file = here.folder / "cluster.yaml"
    file.write_text("\n---\n".join(map(json.dumps, (document, *others))))
    return ["-f", str(file), *here.flags()]


def stored_status(here):
    """Return the status that the command records while it works."""
    return next((here.folder / "state").rglob("status.json")).read_text()


def roll_out_behind_the_gate(here, cluster):
    manifest = write_manifest(here, ["m2"], TASK, gates=[GATE], task={"configMapKeyRef": {"name": "os", "key": "update.sh"}})
    plan = here.cli("plan", *manifest).stdout
    assert "spec.rollout.gates[0], which selects nothing" in plan
    assert AWAY in plan
    report_health(cluster, "degraded")
    with ThreadPoolExecutor() as background:
        command = background.submit(here.cli, "apply", *manifest, "--timeout", "10m", timeout=700)
        wait_for("the gate to hold m1", lambda: HELD in stored_status(here), 180)
        assert (updated(here), cordoned(cluster)) == (set(), set())
        report_health(cluster, "healthy")
        wait_for("the update of m1", lambda: updated(here) == {"m1"}, 240, every=1)
        wait_for("m2 to wait although the pool says healthy", lambda: "to stay healthy for 30s" in stored_status(here), 120)
        report_health(cluster, "degraded")
        wait_for("the gate to hold m2", lambda: HELD in stored_status(here), 60)
        assert (updated(here), cordoned(cluster)) == ({"m1"}, set())
        report_health(cluster, "healthy")
        done = command.result()
    assert updated(here) == {"m1", "m2"}
    assert HELD in done.stderr
    assert AWAY in done.stderr


def remove_the_worker(here, cluster):
    manifest, state = write_manifest(here, []), here.flags()[2:4]
    assert STRANDED in here.cli("plan", *manifest, check=False).stdout
    waiting = here.cli("apply", *manifest, check=False)
    assert waiting.returncode != 0
    assert STRANDED in waiting.stderr
    assert "sealcluster retry ha --acknowledge-data m2" in waiting.stderr
    assert STRANDED in here.cli("status", "ha", *state, check=False).stdout
    assert cordoned(cluster) == set()
    assert cluster.kubectl("exec", "db-0", "--", "cat", "/data/file") == "kept\n"

    here.cli("retry", "ha", "--acknowledge-data", "m2", *state)
    worker = here.lab.machines["m2"]
    assert cluster.ready_nodes() == {"m1"}
    assert worker.exec("test -e /var/lib/kubelet", check=False).returncode != 0
    assert worker.exec("cat /opt/local-path-provisioner/*/file").stdout == b"kept\n"
    assert cluster.get("pvc", "data-db-0")["status"]["phase"] == "Bound"


def test_a_rollout_waits_for_its_gate_and_a_removal_for_its_acknowledgement(site):
    here = site(2, images=[])
    with mirror_of(KUBERNETES, add_ons=["local-path"]) as mirror:
        here.cli("apply", *write_manifest(here, ["m2"]), "--mirror", mirror.url, timeout=1500)
        cluster = Cluster(here.kubeconfig())
        apply(cluster, APPLICATION)
        cluster.kubectl("rollout", "status", "statefulset/db", "--timeout=240s", timeout=250)
        cluster.kubectl("exec", "db-0", "--", "sh", "-c", "echo kept > /data/file")
        roll_out_behind_the_gate(here, cluster)
        cluster.kubectl("rollout", "status", "statefulset/db", "--timeout=240s", timeout=250)
        remove_the_worker(here, cluster)
