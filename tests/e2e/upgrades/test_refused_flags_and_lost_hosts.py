"""On one cluster: an upgrade that the new programs refuse touches no host, a lost host lets go of its workloads, and the upgrade then succeeds."""

import json
import re
import time

import pytest

from labkit.age import without_age
from labkit.product import LAB_KUBEADM, journal, wait_for
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3000)]

OLD, NEW = PREVIOUS, KUBERNETES
OTHERS = ("lab-cni:v1", "hello:v1")
DROPPED = ("DevicePluginCDIDevices", "PodDisruptionConditions")
"""Feature gates that v1.33 knows and v1.34 does not."""
BETA = "admissionregistration.k8s.io/v1beta1"
"""v1.34 removes its ValidatingAdmissionPolicies."""
PREPARATIONS = {
    "fence",
    "prepare-update",
    "ask-programs",
    "registry-tree",
    "registry-parts",
    "etcd-snapshot",
    "etcd-snapshot-update",
    "keep-images",
}
"""Jobs that change nothing that runs."""


def settings(*gates):
    """Returns spec.kubeadm with something for every program to accept, and with these feature gates."""
    server = {"runtime-config": f"{BETA}=true", "feature-gates": ",".join(f"{gate}=true" for gate in (*gates, "SidecarContainers"))}
    enabled = dict.fromkeys(gates[:1], True)
    return {
        "cluster": {
            "featureGates": {"RootlessControlPlane": False},
            "apiServer": {"extraArgs": [{"name": name, "value": value} for name, value in server.items()]},
            "controllerManager": {"extraArgs": [{"name": "terminated-pod-gc-threshold", "value": "100"}]},
            "scheduler": {"extraArgs": [{"name": "v", "value": "1"}]},
            "etcd": {"local": {"extraArgs": [{"name": "heartbeat-interval", "value": "100"}]}},
        },
        "kubelet": {**LAB_KUBEADM["kubelet"], "featureGates": {**LAB_KUBEADM["kubelet"]["featureGates"], **enabled}},
        "kubeProxy": {**LAB_KUBEADM["kubeProxy"], "featureGates": {"SidecarContainers": True, **enabled}},
    }


def apply(here, version, workers, kubeadm):
    here.apply(here.site.document(["m1"], workers, images=(f"kubernetes:{version}", *OTHERS), kubeadm=kubeadm))


def plan(here):
    return here.site.cli("plan", "ha", "--kubeconfig", str(here.plane.kubeconfig), "-n", "default", check=False).stdout


def warnings(here):
    return "\n".join(without_age(here.get()["status"].get("warnings", ())))


def stateful_set(name, node, source=None, affinity=None):
    """Returns a StatefulSet whose pod prefers this Node, and with `source` a volume for its claim."""
    on_node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
    container = {"name": "app", "image": "sealos.hub:5000/hello:v1"}
    preference = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "preference": on_node}]}}
    pod = {"metadata": {"labels": {"app": name}}, "spec": {"affinity": preference, "containers": [container]}}
    spec = {"selector": {"matchLabels": {"app": name}}, "serviceName": name, "template": pod}
    found = [{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": spec}]
    if source is None:
        return found
    size, kind = {"storage": "1Mi"}, {"accessModes": ["ReadWriteOnce"], "storageClassName": name}
    container["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    spec["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": {**kind, "resources": {"requests": size}}}]
    bound = {"nodeAffinity": {"required": {"nodeSelectorTerms": [on_node]}}} if affinity else {}
    volume = {**kind, "capacity": size, **source, **bound}
    return [{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": volume}, *found]


def running_on(cluster, name):
    return [pod["spec"]["nodeName"] for pod in cluster.pods(f"app={name}", "default") if pod["status"]["phase"] == "Running"]


def attachments(cluster):
    return {each["spec"]["nodeName"]: each["metadata"]["name"] for each in cluster.get("volumeattachments")["items"]}


def test_refused_gates_touch_no_host_and_a_lost_host_lets_go(managed, fault, limit):
    here = managed(3, images=(f"kubernetes:{OLD}", f"kubernetes:{NEW}", *OTHERS))
    apply(here, OLD, ["m2", "m3"], settings(*DROPPED))
    here.ready(seconds=900)
    refuse_the_upgrade(here)
    apply(here, OLD, ["m2", "m3"], settings())
    here.ready()
    lose_a_worker(here, fault, limit)

    apply(here, NEW, ["m2"], settings())
    here.ready(seconds=900)
    assert here.get()["status"]["version"] == NEW
    assert warnings(here) == ""


def refuse_the_upgrade(here):
    cluster, machines = here.cluster(), here.site.lab.machines

    def what_runs():
        script = "crictl ps | awk '{ print $1, $(NF-1) }' | sort; systemctl show -p MainPID kubelet containerd; kubelet --version"
        nodes = {node["metadata"]["name"]: node["spec"] for node in cluster.get("nodes")["items"]}
        return nodes, {name: machine.exec(script).stdout.decode().splitlines() for name, machine in machines.items()}

    def ending_pods():
        return [pod for pod in cluster.get("pods", "-A")["items"] if "deletionTimestamp" in pod["metadata"]]

    wait_for("the pod of CoreDNS that was moved to end", lambda: not ending_pods(), 120)
    cluster.kubectl("wait", "-A", "pods", "--all", "--for=condition=Ready", "--timeout=180s", timeout=240)
    cluster.kubectl("get", "--raw", f"/apis/{BETA}/validatingadmissionpolicies")
    before, jobs = what_runs(), {name: len(journal(machine)) for name, machine in machines.items()}
    apply(here, NEW, ["m2", "m3"], settings(*DROPPED))
    here.stalled("UpgradeNotSupported", seconds=400)
    shown = plan(here)
    for program, gate in (*(("kube-apiserver", gate) for gate in DROPPED), ("kubelet", DROPPED[0]), ("kube-proxy", DROPPED[0])):
        assert f"{program} does not know the feature gate {gate}" in shown
    assert f"Kubernetes v1.34 removes validatingadmissionpolicies of {BETA}" in shown
    assert "could not be checked" not in shown
    assert what_runs() == before
    assert {step for name, machine in machines.items() for _, step in journal(machine)[jobs[name] :]} <= PREPARATIONS
    assert b"sealcluster" not in machines["m1"].exec("ctr -n k8s.io containers ls -q").stdout


def lose_a_worker(here, fault, limit):
    cluster, lost = here.cluster(), here.site.lab.machines["m3"]
    objects = [
        *stateful_set("plain", "m3"),
        *stateful_set("local", "m3", {"hostPath": {"path": "/opt/local", "type": "DirectoryOrCreate"}}, affinity=True),
        *stateful_set("attached", "m3", {"csi": {"driver": "disks.example", "volumeHandle": "1"}}),
    ]
    cluster.kubectl("apply", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
    wait_for("the pods to run on m3", lambda: running_on(cluster, "plain") == running_on(cluster, "local") == ["m3"], 120)
    # The lab has no storage driver. The test confirms the attachment in its place; Kubernetes' own controller decides when it ends.
    attachment = wait_for("an attachment to m3", lambda: attachments(cluster).get("m3"), 60)
    cluster.kubectl("patch", "volumeattachment", attachment, "--subresource=status", "--type=merge", "-p", '{"status":{"attached":true}}')
    in_use = ("volumesAttached", "volumesInUse")
    wait_for("the volume to be in use", lambda: all(map(cluster.get("node", "m3")["status"].get, in_use)), 120)

    fault.power_off(here.site.lab, lost)
    apply(here, OLD, ["m2"], settings())
    here.stalled("LostHostNeedsAcknowledgement", seconds=200)
    wait_for("m3 to be NotReady", lambda: "m3" not in cluster.ready_nodes(), 120)
    assert "default/data-local-0" in warnings(here)
    assert (running_on(cluster, "plain"), list(attachments(cluster))) == (["m3"], ["m3"]), "nothing goes before a person says so"

    began = time.monotonic()
    here.kubectl("annotate", "sealcluster", "ha", f"sealcluster.io/acknowledge-lost=m3={lost.machine_id}")
    here.told("the pod to run on m2", lambda: running_on(cluster, "plain") == ["m2"], 240)
    moved = time.monotonic() - began
    here.told("the volume to go to m2", lambda: list(attachments(cluster)) == ["m2"], 240)  # by itself, Kubernetes waits six minutes
    print(f"the pod ran after {moved:.0f} s, the volume had moved after {time.monotonic() - began:.0f} s")  # noqa: T201 - for people
    limit(time.monotonic() - began, 60)
    here.told("m3 to be released", lambda: not here.host("m3") and here.is_ready(), 240)

    claim = cluster.get("pvc", "data-local-0")
    assert claim["status"]["phase"] == "Bound" and "deletionTimestamp" not in claim["metadata"]
    (commands,) = re.findall(r"start afresh: (.*)", plan(here))
    for command in commands.split(" && "):
        cluster.kubectl(*command.split()[1:])
    uids = ("get", "pvc", "data-local-0", "--ignore-not-found", "-o", "jsonpath={.metadata.uid}")
    wait_for("a new claim", lambda: cluster.kubectl(*uids) not in ("", claim["metadata"]["uid"]), 60)
    here.told("the warning to go", lambda: "data-local-0" not in warnings(here), 200)
    cluster.kubectl("delete", "statefulsets", "--all")
