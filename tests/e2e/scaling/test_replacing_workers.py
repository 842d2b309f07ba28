"""Workers leave a cluster without harm to its application. The tests share the cluster, and each also runs alone."""

import json
import subprocess
from contextlib import contextmanager

import asyncssh
import pytest

from labkit.product import journal, wait_for
from labkit.traffic import ServiceClient
from sealab.gobuild import binary

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(1500)]

OLD, NEW = ["m2", "m3"], ["m4", "m5"]
BUDGET = {
    "apiVersion": "policy/v1",
    "kind": "PodDisruptionBudget",
    "metadata": {"name": "hello", "namespace": "default"},
    "spec": {"minAvailable": "100%", "selector": {"matchLabels": {"app": "hello"}}},
}


@pytest.fixture(scope="module")
def here(module_managed):
    here = module_managed(5)
    here.apply(here.site.document(["m1"], OLD))
    here.ready()
    return here


@contextmanager
def ready_replicas(cluster):
    """Provides a list that afterwards has the number of hello's Ready replicas in every version of its Deployment."""
    watch = ["get", "deployment", "hello", "-n", "default", "-w", "-o", 'jsonpath=0{.status.readyReplicas}{"\\n"}']
    with subprocess.Popen([binary("kubectl"), "--kubeconfig", cluster.kubeconfig, *watch], stdout=subprocess.PIPE, text=True) as process:
        try:
            counts = [int(process.stdout.readline())]
            yield counts
            assert process.poll() is None, "the watch has ended early"
        finally:
            process.kill()
        counts += map(int, process.stdout)


def test_a_replica_is_ready_while_one_edit_replaces_both_workers(here):
    """The new workers have a wrong key at first. The application has two replicas and no PDB."""
    machines = here.site.lab.machines
    cluster = here.cluster()
    cluster.kubectl("rollout", "status", "deployment/hello", "--timeout=120s", timeout=130)
    service = cluster.get("service", "hello")["spec"]
    client = ServiceClient(machines["m1"], f"http://{service['clusterIP']}:{service['ports'][0]['port']}/")
    here.secret("new-ssh", ssh_privatekey=asyncssh.generate_private_key("ssh-ed25519").export_private_key().decode())
    replaced = here.site.document(["m1"], NEW)
    for row in replaced["spec"]["hosts"][1:]:
        row["ssh"] = {**row.get("ssh", {}), "credentialsSecretRef": {"name": "new-ssh"}}

    def waits():
        return {step.get("host"): step.get("waitingFor") for step in here.get()["status"].get("plan", {}).get("steps", [])}

    with client, ready_replicas(cluster) as counts:
        here.apply(replaced)
        here.approve_removal()
        for name in NEW:
            here.host_says(name, "AuthenticationFailed")
        here.told("the old workers to wait", lambda: all(waits().get(name) == "m4 to join" for name in OLD), 60)
        here.told("Stalled", lambda: here.condition("Stalled").get("status") == "True", 120)
        for name in OLD:
            assert not cluster.get("node", name)["spec"].get("unschedulable")
            assert "clean" not in {step for _, step in journal(machines[name])}

        here.secret("new-ssh", ssh_privatekey=here.site.key.read_text())
        here.ready()
        assert cluster.ready_nodes() == {"m1", *NEW}
        cluster.kubectl("rollout", "status", "deployment/hello", "--timeout=120s", timeout=130)
    assert min(counts) == 1, counts
    assert client.lost == [], f"{client.asked} requests, {client.retries} retries"


def test_a_blocked_drain_names_the_budget_and_goes_on_without_it(here):
    cluster = here.cluster()
    workers = [row["name"] for row in here.get()["spec"]["hosts"][1:]]

    def running():
        return [p for p in cluster.pods("app=hello", "default") if p["status"]["phase"] == "Running"]

    wait_for("hello to run", lambda: len(running()) >= 2, 120)
    cluster.kubectl("apply", "-f", "-", stdin=json.dumps(BUDGET))
    crowded = running()[0]["spec"]["nodeName"]
    kept = next(name for name in workers if name != crowded)
    here.apply(here.site.document(["m1"], [kept]))

    def named():
        here.approve_waiting_removal()  # it adds up with the replacements, if their test has run
        return next((c["message"] for c in here.get()["status"]["conditions"] if "DrainBlocked" in c["reason"]), None)

    message = wait_for("DrainBlocked", named, 150)
    assert f"draining {crowded}" in message
    assert "disruption budget" in message
    assert "hello" in message
    assert here.site.lab.machines[crowded].exec("test -e /etc/kubernetes/kubelet.conf", check=False).returncode == 0

    cluster.kubectl("delete", "pdb", "hello")
    here.ready()
    assert cluster.ready_nodes() == {"m1", kept}
    assert here.site.lab.machines[crowded].exec("test -e /etc/kubernetes", check=False).returncode != 0
