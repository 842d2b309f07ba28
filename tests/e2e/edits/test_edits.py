"""What changes in place: by edits of the spec, and by hand on machines, which is repaired.

The tests share one cluster. Each also runs alone.
"""

import pytest

from labkit.cluster import Cluster
from labkit.product import commands, wait_for
from sealab.errors import LabError
from sealab.machines import MachineSpec
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

MANIFESTS = "/etc/kubernetes/manifests"


def without_application(here):
    return here.site.document(["m1"], ["m2"], images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1"))


@pytest.fixture(scope="module")
def here(module_managed):
    here = module_managed(MachineSpec("m1", cloud_hosts=True), MachineSpec("m2", cloud_hosts=True))
    here.apply(without_application(here))
    here.ready()
    return here


def names_in_certificate(machine):
    """Names in the certificate that the API server shows."""
    command = "echo | openssl s_client -connect 127.0.0.1:6443 2>/dev/null | openssl x509 -noout -ext subjectAltName"
    return machine.exec(command, check=False).stdout.decode()


def test_labels_taints_certificate_names_and_applications_change_in_place(here):
    machines = here.site.lab.machines
    first = without_application(here)
    cluster: Cluster = here.cluster()
    before = commands(machines["m2"])

    first["spec"]["hosts"][1]["labels"] = {"rack": "b7"}
    first["spec"]["hosts"][1]["taints"] = [{"key": "only", "value": "batch", "effect": "NoSchedule"}]
    here.apply(first)
    here.ready()
    node = cluster.get("node", "m2")
    assert node["metadata"]["labels"]["rack"] == "b7"
    assert [t["key"] for t in node["spec"]["taints"]] == ["only"]
    first["spec"]["hosts"][1]["labels"] = {}
    first["spec"]["hosts"][1]["taints"] = []
    here.apply(first)
    here.ready()
    node = cluster.get("node", "m2")
    assert "rack" not in node["metadata"]["labels"]
    assert not node["spec"].get("taints")
    assert commands(machines["m2"]) == before, "labels and taints are nothing that a machine has to know"

    first["spec"]["certificates"] = {"extraSANs": ["api.example.com"]}
    here.apply(first)
    here.ready()
    wait_for("the new name in the certificate", lambda: "api.example.com" in names_in_certificate(machines["m1"]), 90)

    first["spec"]["images"] = here.site.document(["m1"], ["m2"])["spec"]["images"]
    here.apply(first)
    here.ready()
    wait_for("hello to run", lambda: any(p["status"]["phase"] == "Running" for p in cluster.pods("app=hello", "default")), 90)

    changed = {**first, "spec": {**first["spec"], "network": {"podSubnet": "10.244.0.0/16"}}}
    with pytest.raises(LabError, match="podSubnet"):
        here.apply(changed)
    assert here.condition("Ready")["status"] == "True"


def drifted(here, words, seconds=120):
    """Wait until an event names the drift."""

    def look():
        events = here.plane.kubectl("get", "events", "-o", "jsonpath={range .items[*]}{.reason} {.message}{'\\n'}{end}").stdout
        return any(line.startswith("DriftFound") and words in line for line in events.splitlines())

    wait_for(f"an event DriftFound about {words}", look, seconds)


def test_drift_is_found_said_and_put_right(here, fault):
    lab, master, worker = here.site.lab, here.site.lab.machines["m1"], here.site.lab.machines["m2"]
    cluster = here.cluster()

    worker.exec("systemctl stop kubelet")
    drifted(here, "m2: kubelet.service is inactive")
    wait_for("kubelet to run", lambda: worker.exec("systemctl is-active kubelet", check=False).returncode == 0, 30)

    manifest = worker.exec(f"ls {MANIFESTS}").stdout.decode().split()[0]
    worker.exec(f"rm {MANIFESTS}/{manifest}")
    drifted(here, f"m2: {MANIFESTS}/{manifest} is missing")
    wait_for("the balancer's static pod", lambda: worker.exec(f"test -e {MANIFESTS}/{manifest}", check=False).returncode == 0, 30)

    master.exec(f"rm {MANIFESTS}/kube-scheduler.yaml")
    drifted(here, "m1: static pod kube-scheduler.yaml is missing")
    wait_for(
        "the scheduler's manifest, which people may move aside for 5 minutes",
        lambda: master.exec(f"test -e {MANIFESTS}/kube-scheduler.yaml", check=False).returncode == 0,
        420,
    )
    here.ready()
    wait_for(
        "the scheduler to run",
        lambda: [p for p in cluster.pods("component=kube-scheduler", "kube-system") if p["status"]["phase"] == "Running"],
        60,
    )

    worker.exec("sed -i '/sealcluster/d; /sealos.hub/d; /apiserver.cluster.local/d' /etc/hosts")
    drifted(here, "m2: our entries in /etc/hosts are changed")
    wait_for("our entries to be back", lambda: worker.exec("grep -q sealos.hub /etc/hosts", check=False).returncode == 0, 30)

    for machine in (worker, master):
        machine.exec("echo 192.0.2.9 lost.example >>/etc/hosts")
        fault.reboot(lab, machine)
        assert b"lost.example" not in machine.exec("cat /etc/hosts").stdout, "the boot rewrote the file"
        wait_for("the entries to be back", lambda m=machine: b"sealos.hub" in m.exec("cat /etc/hosts").stdout, 180)
        here.ready()
    # The status may be older than the reboot of the only API server.
    wait_for("the API server to answer", lambda: cluster.kubectl("get", "--raw=/readyz", check=False) == "ok", 180)
    wait_for("both nodes to be Ready", lambda: cluster.ready_nodes() == {"m1", "m2"}, 180)
