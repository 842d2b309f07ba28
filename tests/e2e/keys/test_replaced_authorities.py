"""The certificate authorities are replaced while clients write; then the former ones are worth nothing."""

import json

import pytest

from labkit.cluster import Cluster
from labkit.product import wait_for
from labkit.traffic import ApiClient
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3000)]

FORMER = "/root/former-ca.crt"


def annotate(here, kind, value="e2e"):
    here.plane.kubectl("annotate", "sealcluster", "ha", f"sealcluster.io/{kind}-authorities={value}")


def logs_answer(cluster: Cluster) -> bool:
    """API servers reach every kubelet, and each accepts the other's certificate."""
    pods = {pod["spec"]["nodeName"]: pod["metadata"]["name"] for pod in cluster.pods("k8s-app=kube-proxy", "kube-system")}
    return all(cluster.kubectl("logs", "-n", "kube-system", pod, "--tail=1", check=False) for pod in pods.values())


def restarts(cluster: Cluster) -> dict[str, int]:
    """Restarts of pods that nobody has to restart, by name."""
    pods = [*cluster.pods("k8s-app=kube-proxy", "kube-system"), *cluster.pods("k8s-app=kube-dns", "kube-system")]
    return {pod["metadata"]["name"]: pod["status"]["containerStatuses"][0]["restartCount"] for pod in pods}


@pytest.mark.alone
def test_new_authorities_under_load(managed, tmp_path):
    here = managed(4)
    machines = here.site.lab.machines
    masters = [machines[name] for name in ("m1", "m2", "m3")]
    here.apply(here.site.document(["m1", "m2", "m3"], ["m4"], images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1")))
    here.ready(seconds=1500)
    old = here.cluster()
    before = restarts(old)
    former = masters[0].exec(f"cp /etc/kubernetes/pki/ca.crt {FORMER}; cat {FORMER}").stdout
    addresses = [machine.address for machine in masters]

    with ApiClient(old.kubeconfig, lambda: addresses, tmp_path) as client:
        annotate(here, "rotate")
        here.told("the wait for a person", lambda: "old CAs" in json.dumps(here.get()["status"]["conditions"]), 1500)
        assert logs_answer(old)
    assert (client.failures, client.writes > 50) == ([], True)

    old.kubectl("delete", "configmap", "traffic")
    new = Cluster(tmp_path / "new.yaml")
    new.kubeconfig.write_text(here.cluster().kubeconfig.read_text())
    folder = tmp_path / "new"
    folder.mkdir()
    with ApiClient(new.kubeconfig, lambda: addresses, folder) as client:
        annotate(here, "retire")
        here.told("the former certificates to be refused", lambda: not old.kubectl("get", "nodes", check=False), 1500)
        here.ready(seconds=900)
    assert client.failures == []
    assert client.writes > 20

    latest = here.cluster()
    assert latest.ready_nodes() == {"m1", "m2", "m3", "m4"}
    wait_for("kubelets to answer", lambda: logs_answer(latest), 120)
    assert restarts(latest) == before, "no pod had to restart"
    for machine in masters:
        # Pods that started earlier know only the former CA, and still reach the API.
        assert (
            masters[0].exec(f"curl -s --cacert {FORMER} --resolve kubernetes:6443:{machine.address} https://kubernetes:6443/healthz").stdout
            == b"ok"
        )
        assert machine.exec("cat /etc/kubernetes/pki/ca.crt").stdout != former
