"""From the wheel in a new virtual environment to a running operator: as a built-in image, and through a registry with Helm."""

import json
import shlex

import pytest

from labkit import own_wheel
from labkit.built_in import mirror_of
from labkit.chart import NAMESPACE, helm
from labkit.cluster import Cluster
from labkit.management import Management, reach_registry
from labkit.manifests import ROOT
from labkit.product import wait_for
from sealab import mirror
from sealab.machines.systems import SUDO_USER
from sealab.versions import KUBERNETES
from sealcluster.api.built_in import own_version

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

IMAGES = (f"kubernetes:{KUBERNETES}", mirror.FLANNEL, f"sealcluster:v{own_version()}")


def container(cluster):
    (found,) = cluster.get("deployment", "sealcluster", "-n", NAMESPACE)["spec"]["template"]["spec"]["containers"]
    return found


def test_the_operator_comes_from_a_bundle_builds_itself_again_and_is_installed_from_a_registry(site, tmp_path):
    here, archive = site(2, images=[]), tmp_path / "site.tar"
    program, m1 = own_wheel.install(tmp_path / "user"), here.lab.machines["m1"]
    with mirror_of(KUBERNETES, add_ons=["sealcluster"]) as source:
        options = ["--file", str(archive), "--mirror", source.url, "--state", str(tmp_path / "elsewhere")]
        own_wheel.command(program, "image", "bundle", *IMAGES[:2], "--with", "sealcluster", *options)

    def run(*words):
        own_wheel.command(program, "run", *words, "--mirror", str(archive), *here.flags(), timeout=1500)

    for_pods = mirror.serve(here.lab.name, here.lab.bridge_address, IMAGES)
    try:
        values = ["--set", f"sealcluster.operator.mirror={for_pods.url}", "--config-file", str(ROOT / "hack/lab/kubeadm.yaml")]
        run(*IMAGES[:2], "--user", SUDO_USER, "--masters", m1.address, "--with", "sealcluster", *values)
        management = Management(here.kubeconfig("default"))
        is_an_ordinary_release(management, {"operator": {"mirror": [for_pods.url]}})
        makes_a_cluster_with_the_same_operator(here, management)
    finally:
        for_pods.stop()

    run(IMAGES[2], "--set", "sealcluster.operator.logLevel=DEBUG")
    assert {"name": "SEALCLUSTER_LOG_LEVEL", "value": "DEBUG"} in container(management.cluster)["env"]

    helm("uninstall", "sealcluster", "--namespace", NAMESPACE, "--wait", kubeconfig=management.kubeconfig)
    reach_registry(m1, here.registry.address)
    options = ["--arch", "amd64", "--mirror", str(archive), "--insecure-registry", here.registry.address]
    printed = own_wheel.command(program, "image", "push-operator", here.registry.address, *options)
    name, *words = shlex.split(printed.splitlines()[-1])
    assert name == "helm"
    helm(*words, "--wait", "--timeout", "400s", kubeconfig=management.kubeconfig, timeout=450)
    assert f"pushed {container(management.cluster)['image']}" == printed.splitlines()[0]
    assert management.pod()


def is_an_ordinary_release(management, values):
    def ask(*words):
        return json.loads(helm(*words, "--namespace", NAMESPACE, "-o", "json", kubeconfig=management.kubeconfig).stdout)

    assert [(each["name"], each["status"], each["app_version"]) for each in ask("list")] == [("sealcluster", "deployed", own_version())]
    assert ask("get", "values", "sealcluster") == values
    assert management.cluster.get("deployment", "sealcluster", "-n", NAMESPACE)["status"]["readyReplicas"] == 1
    script = "import os; print(os.listdir('/usr/bin'), os.listdir('/usr/sbin'), os.path.lexists('/usr/local/bin/pip'))"
    assert (
        management.cluster.kubectl("exec", "-n", NAMESPACE, "deployment/sealcluster", "--", "python3", "-c", script).strip()
        == "[] [] False"
    )


def makes_a_cluster_with_the_same_operator(here, management):
    """The pod has an empty store, so it assembles the operator's image from its own files."""
    login = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "lab-ssh"}, "stringData": {"ssh-privatekey": here.key.read_text()}}
    wanted = here.document(["m2"], name="second", images=[])
    wanted["spec"]["images"] = [{"name": ref.partition(":")[0], "ref": ref} for ref in IMAGES]
    for document in (login, wanted):
        management.cluster.kubectl("apply", "-f", "-", stdin=json.dumps(document))
    try:
        wait_for("the second cluster to be Ready", lambda: management.is_ready("second"), 1200, every=5)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{json.dumps(management.seal('second').get('status'))[:6000]}\n{management.log()[-4000:]}") from None
    kubeconfig = here.folder / "second.kubeconfig"
    kubeconfig.write_text(
        management.cluster.kubectl("get", "secret", "second-kubeconfig", "-o", "go-template={{.data.value | base64decode}}")
    )

    def image_ids(cluster):
        return {
            status["imageID"]
            for pod in cluster.pods("app.kubernetes.io/name=sealcluster", NAMESPACE)
            for status in pod["status"]["containerStatuses"]
        }

    (first,) = image_ids(management.cluster)
    assert image_ids(Cluster(kubeconfig)) == {first}
    assert "@sha256:" in first
    # The operators that follow have no mirror, so they must find no cluster whose images they would download.
    management.cluster.kubectl("delete", "sealcluster", "second", timeout=600)
