"""One machine that manages itself loses its API server and its operator, and comes back each time. The steps share the machine."""

import base64
import json

import pytest
import yaml

from labkit import own_wheel
from labkit.manifests import ROOT
from labkit.product import wait_for
from labkit.self_managed import OWN, SelfManaged
from sealab.machines import MachineSpec
from sealab.machines.systems import SUDO_USER
from sealab.mirror import FLANNEL, serve
from sealab.versions import KUBERNETES
from sealcluster.core.paths import RECORDS_COPY

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

INSIDE = ("-n", OWN[1])
LOGIN_FILE = "/etc/containerd/certs.d/git.example/hosts.toml"


@pytest.fixture
def own(site, tmp_path):
    here = site(MachineSpec("m1", disk_gib=12), images=[])
    mirror = serve(here.lab.name, here.lab.bridge_address, [f"kubernetes:{KUBERNETES}", FLANNEL, "sealcluster"])
    own = SelfManaged(here, own_wheel.install(tmp_path / "user"), {"default-m1": here.lab.machines["m1"]})
    lab = ["--user", SUDO_USER, "--config-file", str(ROOT / "hack/lab/kubeadm.yaml"), "--mirror", mirror.url, "--key", str(here.key)]
    try:
        own.command("run", f"kubernetes:{KUBERNETES}", FLANNEL, "--masters", here.lab.machines["m1"].address, "--self-managed", *lab)
        yield own
    finally:
        mirror.stop()


def set_password(own, password):
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"}, "stringData": {"username": "me", "password": password}}
    own.cluster.kubectl("apply", *INSIDE, "-f", "-", stdin=json.dumps(secret))


def host_has(own, password):
    return base64.b64encode(f"me:{password}".encode()) in own.hosts["default-m1"].exec(f"cat {LOGIN_FILE}", check=False).stdout


def comes_back(own):
    own.command("take-back")
    done = own.command("retry")
    assert "default is ready and manages itself" in done.stderr
    assert len(own.pods()) == 1
    assert own.condition(*OWN, "Ready")
    return done.stderr


def an_outage_does_not_bring_the_former_password_back(own):
    host = own.hosts["default-m1"]
    set_password(own, "former")
    own.patch(
        *OWN, {"op": "add", "path": "/spec/registries", "value": [{"name": "git.example", "credentialsSecretRef": {"name": "login"}}]}
    )
    wait_for("the former password", lambda: host_has(own, "former"), 120, every=1)
    own.command("status")
    set_password(own, "newer")
    own.cluster.kubectl("annotate", "sealcluster", OWN[0], *INSIDE, "--overwrite", "sealcluster.io/retry=1")
    wait_for("the newer password", lambda: host_has(own, "newer"), 120, every=1)

    def has_newest_copy():
        _cluster, *generation, _proof = host.exec("cat /var/lib/sealcluster/generation").stdout.split()
        return b" ".join(generation) in host.exec(f"cat {RECORDS_COPY}").stdout

    wait_for("the copy of the records", has_newest_copy, 120, every=1)
    own.cluster.kubectl("scale", "deployment", "sealcluster", *INSIDE, "--replicas=0")  # or it would put the manifest back in time
    wait_for("the operator to end", lambda: not own.pods(), 120, every=1)
    host.exec("rm /etc/kubernetes/manifests/kube-apiserver.yaml")
    wait_for("the API server to end", lambda: not host.exec("ss -Hltn sport = :6443").stdout, 120, every=1)
    said = comes_back(own)
    assert ("taken from there: Secret login" in said, "was scaled to zero" in said) == (True, True)
    assert base64.b64decode(own.cluster.get("secret", "login", *INSIDE)["data"]["password"]) == b"newer"
    assert host_has(own, "newer")


def a_deleted_namespace_cleans_no_host(own):
    own.patch(*OWN, {"op": "replace", "path": "/spec/deletionPolicy", "value": "Reset"})
    own.wait(*OWN)
    own.command("status")
    node = own.cluster.get("node", "default-m1")["metadata"]["uid"]
    own.cluster.kubectl("delete", "namespace", OWN[1], "--wait=false")
    wait_for("the user's Secrets to go", lambda: "default-ssh" not in own.cluster.kubectl("get", "secrets", *INSIDE).split(), 180, every=2)
    assert own.cluster.get("namespace", OWN[1])["status"]["phase"] == "Terminating"
    comes_back(own)
    assert own.cluster.get("node", "default-m1")["metadata"]["uid"] == node
    assert own.seal(*OWN)["spec"]["deletionPolicy"] == "Reset"
    assert host_has(own, "newer")


def a_deleted_deployment_returns(own):
    own.cluster.kubectl("delete", "deployment", "sealcluster", *INSIDE, "--cascade=foreground")
    comes_back(own)


def the_end_takes_the_keys_out(own):
    own.command("take-back")
    document = yaml.safe_load((own.site.folder / "state/default/cluster.yaml").read_text())
    document["spec"]["images"] = [image for image in document["spec"]["images"] if image["name"] != "sealcluster"]
    file = own.site.folder / "cluster.yaml"
    file.write_text(yaml.safe_dump(document))
    assert "default no longer manages itself" in own.command("apply", "-f", str(file), "--yes").stderr
    assert "default-" not in own.cluster.kubectl("get", "secrets,sealclusters", *INSIDE, "-o", "name")
    assert own.seal(*OWN) == {}


def test_take_back_and_retry_lead_back_to_a_cluster_that_manages_itself(own):
    an_outage_does_not_bring_the_former_password_back(own)
    a_deleted_namespace_cleans_no_host(own)
    a_deleted_deployment_returns(own)
    the_end_takes_the_keys_out(own)
