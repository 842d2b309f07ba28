"""A management plane as people have one: the command line makes its cluster, helm installs the operator's image there, and that makes another cluster."""

import json

import pytest

from labkit.chart import CHART, NAMESPACE, helm
from labkit.cluster import Cluster
from labkit.management import MASQUERADE, Management
from labkit.product import journal, wait_for
from labkit.releases import mirrored_sources
from sealab.versions import KUBERNETES
from sealcluster.api.built_in import own_version
from sealimage.build import build

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

REPOSITORY = "registry.example/sealcluster-operator"
CLUSTER_IMAGES = (f"kubernetes:{KUBERNETES}", "lab-cni:v1")


def release(here, verb, *words):
    """Runs helm install or upgrade for the chart of the repository."""
    values = [
        f"image.repository={REPOSITORY}",
        "image.pullPolicy=Never",
        "operator.logFormat=console",
        f"operator.insecureRegistries={{{here.registry.address}}}",
    ]
    command = [verb, "sealcluster", str(CHART), "--namespace", NAMESPACE, "--wait", "--timeout", "180s", "--set", ",".join(values)]
    return helm(*command, *words, kubeconfig=here.kubeconfig("mgmt"), timeout=240)


def started(machine, step):
    return journal(machine).count(("started", step))


def test_helm_installs_upgrades_in_the_middle_of_a_creation_and_leaves_clusters_alone(site, tmp_path):
    here = site(3, images=CLUSTER_IMAGES)
    m1, m2, m3 = (here.lab.machines[name] for name in ("m1", "m2", "m3"))
    here.apply(here.document(["m1"], name="mgmt", images=CLUSTER_IMAGES))
    management = Management(here.kubeconfig("mgmt"))

    with mirrored_sources():
        image = build(tmp_path / "image")
    m1.exec(f"ctr -n k8s.io images import --base-name {REPOSITORY} -", input=image.archive.read_bytes(), timeout=300)
    assert f"{REPOSITORY}:{own_version()}" in m1.exec("ctr -n k8s.io images list -q").stdout.decode()
    m1.exec(MASQUERADE)
    release(here, "install", "--create-namespace")
    first = management.pod()
    assert first

    login = {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "lab-ssh"},
        "stringData": {"ssh-privatekey": here.key.read_text()},
    }
    management.cluster.kubectl("apply", "-f", "-", stdin=json.dumps(login))
    wanted = here.document(["m2"], ["m3"], name="second", images=CLUSTER_IMAGES)
    management.cluster.kubectl("apply", "-f", "-", stdin=json.dumps(wanted))

    wait_for("kubeadm init to begin on m2", lambda: started(m2, "kubeadm-init"), 300)
    release(here, "upgrade", "--set", "podAnnotations.round=second")
    assert management.pod() not in ("", first)
    log = management.log
    try:
        wait_for("the second cluster to be Ready", lambda: management.is_ready("second"), 600)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{json.dumps(management.seal('second').get('status'))[:6000]}\n{log()[-4000:]}") from None
    assert started(m2, "kubeadm-init") == 1
    assert "forbidden" not in log().lower()

    kubeconfig = here.folder / "second.kubeconfig"
    secret = management.cluster.kubectl("get", "secret", "second-kubeconfig", "-o", "go-template={{.data.value | base64decode}}")
    kubeconfig.write_text(secret)
    second = Cluster(kubeconfig)
    assert second.ready_nodes() == {"m2", "m3"}

    before = {name: journal(machine) for name, machine in (("m2", m2), ("m3", m3))}
    helm("uninstall", "sealcluster", "--namespace", NAMESPACE, "--wait", kubeconfig=management.kubeconfig)
    assert management.pod() == ""
    assert management.seal("second")["metadata"]["finalizers"]
    assert management.is_ready("second")
    assert second.ready_nodes() == {"m2", "m3"}
    assert {name: journal(machine) for name, machine in (("m2", m2), ("m3", m3))} == before

    replicas = "operator.replicas=2"
    release(here, "install", "--set", replicas)
    wait_for("two replicas in the Lease", lambda: management.replicas() == management.pods().keys(), 60)
    before = management.replicas()
    release(here, "upgrade", "--set", f"{replicas},podAnnotations.round=third")
    wait_for("only the new pods in the Lease", lambda: management.replicas() == management.pods().keys(), 60)
    assert not management.replicas() & before
    management.cluster.kubectl("delete", "sealcluster", "second", "--timeout=300s", timeout=330)
    wait_for("the machines to be clean", lambda: not m2.exec("ls /etc/kubernetes", check=False).stdout.strip(), 60)
