"""One name for the API: the real Argo CD, kubectl and a worker reach three control-plane hosts through an haproxy."""

import base64
import json

import pytest

from labkit.cluster import Cluster
from labkit.firmware import firmware
from labkit.gitops import History
from labkit.gitops_checks import is_ready
from labkit.gitops_platform import IMAGES, Platform
from labkit.haproxy import running
from labkit.names import launcher_with
from labkit.traffic import SteadyClient
from sealab.argocd import NAMESPACE
from sealab.argocd.git import Repository

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

CONTROL_PLANE, WORKER = ["m1", "m2", "m3"], "m4"
FIRST, SECOND = "api.lab.test", "k8s.lab.test"
SILENCE = 15.0
"""Seconds for which a client may get no answer: haproxy must notice the loss, and etcd may have to elect a leader."""
HAPROXY = """
defaults
    mode tcp
    option redispatch
    timeout connect 1s
    timeout check 3s
    timeout client 1h
    timeout server 1h
listen api
    bind {address}:6443
    option httpchk GET /readyz
    default-server check check-ssl verify none inter 1s fall 2 rise 1 on-marked-down shutdown-sessions
"""


@pytest.fixture
def platform(managed, argocd, tmp_path):
    """A platform whose operator and Argo CD resolve both names to an haproxy in front of the control-plane hosts."""
    here = managed(4, secret=False, images=IMAGES, SEALCLUSTER_ARGOCD_NAMESPACE=NAMESPACE)
    lab = here.site.lab
    config = tmp_path / "haproxy.cfg"
    servers = "".join(f"    server {name} {lab.machines[name].address}:6443\n" for name in CONTROL_PLANE)
    config.write_text(HAPROXY.format(address=lab.bridge_address) + servers)
    argo = argocd(here.plane)
    argo.launcher = here.operator.launcher = launcher_with(dict.fromkeys((FIRST, SECOND), lab.bridge_address), lab, tmp_path)
    here.operator.kill()
    here.operator.start()
    with running(config):
        argo.start([f"{lab.bridge_address}:6443"])
        yield Platform(here, argo, Repository.create(tmp_path / "repository"))


def client_of(platform):
    """Returns kubectl with the published kubeconfig."""
    return Cluster(platform.cluster("demo").kubeconfig, platform.here.operator.launcher)


def published(platform):
    """Returns the servers in the kubeconfig, the status and Argo CD."""
    config = json.loads(client_of(platform).kubectl("config", "view", "-o", "json"))
    registered = base64.b64decode(platform.registration("demo").get("data", {}).get("server", "")).decode()
    return {config["clusters"][0]["cluster"]["server"], platform.seal("demo")["status"]["endpoint"], registered}


def commit_name(platform, name):
    document = platform.sealcluster(CONTROL_PLANE, [WORKER])
    document["spec"]["endpoint"] = {"host": name, "loadBalancer": "External", "vip": platform.here.site.lab.bridge_address}
    platform.commit(f"the API at {name}", "clusters/demo", sealcluster=document)


def delivers(platform, word):
    """Waits until Argo CD has brought a commit into the cluster."""
    config = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "from-git"}, "data": {"said": word}}
    platform.commit(word, "base", config=config)
    cluster, get = client_of(platform), ("get", "configmap", "from-git", "-n", "kube-system", "-o", "jsonpath={.data.said}")
    platform.until(f"Argo CD to deliver {word!r}", lambda: cluster.kubectl(*get, check=False) == word, 240)


def reboot(platform, machine, booted):
    machine.exec("systemctl reboot --no-block")
    platform.until(f"{machine.name} to boot", lambda: machine.name in booted, 180)
    ask = "curl -s -k -m 2 https://127.0.0.1:6443/readyz"
    platform.until(f"the API server of {machine.name}", lambda: machine.exec(ask, check=False).stdout == b"ok", 240)
    platform.until(f"Ready with {machine.name}", lambda: is_ready(platform.seal("demo")), 240)


def api_servers(machines):
    return [machines[name].exec("pidof kube-apiserver").stdout for name in CONTROL_PLANE]


@pytest.mark.alone
def test_clients_keep_one_name_while_each_host_reboots_and_follow_when_it_changes(platform, fault):
    lab = platform.here.site.lab
    with History(platform.plane, f"/api/v1/namespaces/{NAMESPACE}/secrets") as secrets:
        commit_name(platform, FIRST)
        platform.apply(platform.application("demo"))
        platform.apply(platform.guests())
        platform.until("the registration", lambda: platform.registration("demo"), 900)
        assert published(platform) == {f"https://{FIRST}:6443"}
        kubeconfig = client_of(platform).kubeconfig.read_text()
        delivers(platform, "created")

        worker = lab.machines[WORKER]
        assert worker.exec("getent hosts apiserver.cluster.local").stdout.split()[0].decode() == lab.bridge_address
        assert not worker.exec("ls /etc/kubernetes/manifests", check=False).stdout, "it runs no load balancer of its own"

        steady = SteadyClient(client_of(platform).kubeconfig, lambda: [lab.bridge_address], platform.here.site.folder, timeout=2.0)
        with firmware(lab, fault) as booted, steady:
            for name in CONTROL_PLANE:
                reboot(platform, lab.machines[name], booted)
                assert steady.goes_on(f"{name} has rebooted") <= SILENCE
                assert WORKER in client_of(platform).ready_nodes()
        assert (booted, steady.failures) == (CONTROL_PLANE, [])
        delivers(platform, "rebooted")
        assert client_of(platform).kubeconfig.read_text() == kubeconfig
        assert len(secrets.of(f"sealcluster-{platform.namespace}.demo")) == 1, "Argo CD's Secret was written once"

    processes = api_servers(lab.machines)
    commit_name(platform, SECOND)
    platform.until("the second name", lambda: published(platform) == {f"https://{SECOND}:6443"}, 240)
    platform.until("Ready with the second name", lambda: is_ready(platform.seal("demo")), 240)
    delivers(platform, "renamed")
    assert client_of(platform).kubectl("--tls-server-name", SECOND, "get", "--raw", "/readyz") == "ok", "the certificates have it"
    assert api_servers(lab.machines) == processes
