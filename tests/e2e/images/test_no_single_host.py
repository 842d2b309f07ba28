"""In a cluster that the command line has made, pulls and DNS go on without its first host, and without SealCluster."""

import json
import time

import pytest

from labkit.built_in import HELLO, mirror_of
from labkit.cluster import Cluster
from labkit.manifests import ROOT
from labkit.product import journal
from sealab import faults
from sealab.machines.systems import SUDO_USER
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]


def dns_nodes(cluster):
    pods = cluster.pods("k8s-app=kube-dns", "kube-system")
    return {pod["spec"].get("nodeName") for pod in pods if "deletionTimestamp" not in pod["metadata"]} - {None}


def test_a_pod_pulls_its_image_while_the_first_host_is_off(site, limit):
    here = site(3, images=["hello:v1"])
    machines = here.lab.machines
    hosts = [
        "--user",
        SUDO_USER,
        "--masters",
        ",".join(machine.address for machine in machines.values()),
        "--config-file",
        str(ROOT / "hack/lab/kubeadm.yaml"),
    ]
    with mirror_of(KUBERNETES) as mirror:
        here.cli("run", f"kubernetes:{KUBERNETES}", FLANNEL, *hosts, "--mirror", mirror.url, *here.flags())
    cluster = Cluster(here.kubeconfig("default"))
    assert len(dns_nodes(cluster)) == 2
    here.cli("run", here.registry.ref("hello:v1"), *here.flags())
    assert [("done", "registry-copy") in journal(machine) for machine in machines.values()] == [False, True, True]

    second = machines["m2"]
    node = next(n["metadata"]["name"] for n in cluster.get("nodes")["items"] if second.address in json.dumps(n["status"]["addresses"]))
    spec = {"nodeName": node, "containers": [{"name": "late", "image": HELLO, "imagePullPolicy": "Always"}]}
    pod = json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "late"}, "spec": spec})
    second.exec(f"crictl rmi {HELLO}", check=False)  # the application's own pods may have pulled it
    faults.power_off(here.lab, machines["m1"])

    began = time.monotonic()
    second.exec(f"crictl pull {HELLO}")
    print(f"the pull took {time.monotonic() - began:.1f} s")  # noqa: T201 - pytest shows it with -s
    limit(time.monotonic() - began, 15)
    server = f"--server=https://{second.address}:6443"
    cluster.kubectl(server, "create", "-f", "-", stdin=pod)
    cluster.kubectl(server, "wait", "--for=condition=Ready", "--timeout=60s", "pod/late", timeout=70)
    said = cluster.kubectl(server, "get", "events", "--field-selector=involvedObject.name=late")
    print(said)  # noqa: T201
    assert "Successfully pulled" in said
    assert "Failed" not in said
