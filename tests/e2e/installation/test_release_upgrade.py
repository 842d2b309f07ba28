"""Helm replaces the operator by the one of the next release and back, by the commands of the page.

No pod of its cluster restarts, and the cluster gets the protections of this release without an edit.
"""

import json
import shlex

import pytest
import yaml

from labkit.chart import helm
from labkit.cluster import Cluster
from labkit.docs import blocks
from labkit.management import Management, reach_registry
from labkit.manifests import ROOT
from labkit.product import journal, wait_for
from labkit.registry_logins import reaches_push_port
from labkit.releases import earlier, make
from sealab.versions import KUBERNETES
from sealcluster.rules.etcd.snapshots import SCHEDULED_JOB

pytestmark = [pytest.mark.lab, pytest.mark.timeout(5400)]

PAGE = [block.text for block in blocks(ROOT / "docs/operator.md")]
INTERVAL = 120
"""Seconds between two snapshots."""


def on_machine(machine):
    """The jobs that its journal knows, except the scheduled snapshots, and the processes of its services."""
    jobs = [(state, job) for state, job in journal(machine) if job != SCHEDULED_JOB]
    return jobs, machine.exec("systemctl show --property=MainPID,NRestarts containerd kubelet").stdout


def assert_unchanged(machine, before, but_for):
    """The machine is as `on_machine` has found it before, except that these jobs may have run since."""
    (former_jobs, former_services), (jobs, services) = before, on_machine(machine)
    assert (jobs[: len(former_jobs)], services) == (former_jobs, former_services)
    assert {job for _, job in jobs[len(former_jobs) :]} <= but_for


def containers(*machines):
    """The pod's name and the ID of each running container."""
    found = [each for machine in machines for each in json.loads(machine.exec("crictl ps -o json").stdout)["containers"]]
    assert found
    return {(each["labels"]["io.kubernetes.pod.name"], each["id"]) for each in found}


def wait_for_coredns(cluster):
    """Waits until the pod of CoreDNS has ended that a creation moves to the second host."""
    cluster.kubectl("rollout", "status", "deployment/coredns", "-n", "kube-system", timeout=180)
    wait_for("two pods of CoreDNS", lambda: len(cluster.pods("k8s-app=kube-dns", "kube-system")) == 2, 60)


def wait_until_settled(management, what, seconds=120):
    """Waits until the operator has observed the cluster and finds nothing to do."""
    expected = {"ready": "1.0", "actions_planned": "0.0", "actions_running": "0.0"}
    wait_for(what, lambda: {name: management.metric(f"sealcluster_{name}", "shop") for name in expected} == expected, seconds)


def client_of_shop(management, kubeconfig):
    decoded = "go-template={{.data.value | base64decode}}"
    kubeconfig.write_text(management.cluster.kubectl("get", "secret", "shop-kubeconfig", "-o", decoded))
    return Cluster(kubeconfig)


def change(management, **spec):
    management.cluster.kubectl("patch", "sealcluster", "shop", "--type=merge", "-p", json.dumps({"spec": spec}))


def assert_role_edit_only_reads(management):
    management.cluster.kubectl("create", "rolebinding", "tenant", "--clusterrole=edit", "--user=tenant")

    def may(verb):
        return management.cluster.kubectl("auth", "can-i", verb, "sealclusters", "--as=tenant", check=False).strip()

    wait_for("the role binding", lambda: may("get") == "yes", 30)
    assert may("patch") == "no"


def assert_backups_are_renewed_in_a_pause(management, worker):
    def backups():
        return set(worker.exec("ls /var/lib/sealcluster/backups", check=False).stdout.split())

    change(management, paused=True)
    paused = int(worker.exec("date +%s").stdout)
    wait_for("a later backup", lambda: any(int(name.split(b"-")[2]) > paused + 10 for name in backups()), 3 * INTERVAL, every=5)
    change(management, paused=False)


def assert_last_worker_stays(management, hosts):
    change(management, hosts=hosts[:1])
    assert wait_for("the removal to wait", lambda: management.seal("shop")["status"].get("removal"), 60)["hosts"] == [hosts[1]["name"]]
    change(management, hosts=hosts)


def prepare_rollback(management, worker, registry_host):
    """Takes the steps of the changelog for the way back."""
    change(management, network=management.seal("shop")["status"]["network"], registry={"push": "Open"})
    wait_for("the port for pushes", lambda: reaches_push_port(worker, registry_host), 120)
    wait_until_settled(management, "this release to finish")


def test_an_upgrade_and_a_rollback_leave_clusters_alone(site, tmp_path):
    before = tmp_path / "before"
    print(f"the earlier release: {earlier(before)}")  # noqa: T201 - pytest shows it when the test fails
    here = site(3)
    m1, m2, m3 = here.lab.machines.values()
    registry = here.registry.address
    make(before, tmp_path / "release-before", "--registry", f"http://{registry}/before")
    make(ROOT, tmp_path / "release", "--registry", f"http://{registry}")

    here.apply(here.document(["m1"], name="mgmt", images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1")))
    reach_registry(m1, registry)
    management = Management(here.kubeconfig("mgmt"))

    def run_helm(verb, place, *options):
        """Runs the first command of the page with this verb."""
        text = next(text for text in PAGE if text.startswith(f"helm {verb}")).replace("registry.example", place)
        helm(*shlex.split(text)[1:], *options, "--wait", "--timeout=180s", kubeconfig=management.kubeconfig, timeout=240)

    version = yaml.safe_load((before / "charts/sealcluster/Chart.yaml").read_text())["version"]
    run_helm("install", f"{registry}/before", f"--version={version}", "--plain-http", f"--set=operator.insecureRegistries={{{registry}}}")
    login = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "lab-ssh"}, "stringData": {"ssh-privatekey": here.key.read_text()}}
    snapshots = {"snapshots": {"interval": f"{INTERVAL}s"}}
    shop = here.document(["m2"], ["m3"], name="shop", images=(f"kubernetes:{KUBERNETES}", "lab-cni:v1"), etcd=snapshots)
    for document in (login, shop):
        management.cluster.kubectl("apply", "-f", "-", stdin=json.dumps(document))
    wait_until_settled(management, "the earlier release to make a cluster", 900)
    cluster = client_of_shop(management, tmp_path / "shop.kubeconfig")
    wait_for_coredns(cluster)
    first, made, running = management.pod(), on_machine(m2), containers(m2, m3)

    run_helm("upgrade", registry, "--plain-http")
    second = management.pod()
    assert second not in ("", first)
    wait_until_settled(management, "this release to find nothing to do")
    assert_unchanged(m2, made, but_for={"fence", "registry-access"})

    assert not reaches_push_port(m3, m2)
    assert_role_edit_only_reads(management)
    assert_backups_are_renewed_in_a_pause(management, m3)
    assert_last_worker_stays(management, shop["spec"]["hosts"])
    wait_until_settled(management, "this release to be at rest again")
    assert running <= containers(m2, m3), "a container was started again"

    change(management, images=here.document(["m2"])["spec"]["images"])
    wait_for("hello to run", lambda: any(pod["status"]["phase"] == "Running" for pod in cluster.pods("app=hello", "default")), 120)
    prepare_rollback(management, m3, m2)
    changed = on_machine(m2)
    assert changed[0][: len(made[0])] == made[0]
    assert changed[1] == made[1]

    run_helm("rollback", registry)
    assert management.pod() not in ("", second)
    wait_until_settled(management, "the earlier release to find nothing to do")
    assert_unchanged(m2, changed, but_for={"fence"})  # a new operator writes its fencing number before its first snapshot
    change(management, hosts=[{**here.row("m2", "control-plane"), "labels": {"rack": "b7"}}, here.row("m3", "worker")])
    wait_for("the label", lambda: cluster.get("node", "m2")["metadata"]["labels"].get("rack") == "b7", 60)
    assert running <= containers(m2, m3), "a container was started again"
