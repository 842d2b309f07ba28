"""NetworkPolicies beside Flannel. Their agent needs a kernel with nftables' queue, so the worker is a virtual machine."""

import json

import pytest

from labkit.add_ons import STANDARD, apply, pretend_queue
from labkit.built_in import HELLO, mirror_of
from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.machines import MachineSpec
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

AGENT = "kube-network-policies"


def policy(name, **spec):
    spec = {"podSelector": {"matchLabels": {"run": "server"}}, "policyTypes": ["Ingress"], **spec}
    return json.dumps({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name}, "spec": spec})


def test_a_policy_that_denies_all_blocks_and_one_that_allows_admits(site, monkeypatch):
    here = site(1, MachineSpec("v1", kind="vm", disk_gib=8), images=["hello:v1"])
    pretend_queue([here.lab.machines["m1"]])
    document = here.document(["m1"], ["v1"], images=["hello:v1"])
    refs = {"kubernetes": f"kubernetes:{KUBERNETES}", "flannel": FLANNEL, AGENT: STANDARD[AGENT]}
    document["spec"]["images"][:0] = [{"name": name, "ref": ref} for name, ref in refs.items()]
    with mirror_of(KUBERNETES, add_ons=[AGENT]) as mirror:
        monkeypatch.setenv("SEALCLUSTER_MIRROR", mirror.url)
        # An emulated processor may need longer for a pod than the command waits for one.
        wait_for("a Ready cluster", lambda: here.apply(document, check=False, timeout=1800).returncode == 0, 1800)
    cluster = Cluster(here.kubeconfig())
    for name, node in (("server", "v1"), ("friend", "m1"), ("stranger", "m1")):
        cluster.kubectl("run", name, f"--image={HELLO}", "--overrides", json.dumps({"spec": {"nodeName": node}}))
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=300s", "pod", "server", "friend", "stranger", timeout=310)
    url = f"http://{cluster.get('pod', 'server')['status']['podIP']}:8080/"

    def admitted():
        answers = {name: cluster.kubectl("exec", name, "--", "/hello", "get", url, check=False) for name in ("friend", "stranger")}
        return {name for name, answer in answers.items() if answer.startswith("hello from server")}

    wait_for("both clients to be admitted", lambda: admitted() == {"friend", "stranger"}, 180)
    apply(cluster, policy("deny-all"))
    wait_for("both to be blocked", lambda: not admitted(), 180)
    apply(cluster, policy("friends", ingress=[{"from": [{"podSelector": {"matchLabels": {"run": "friend"}}}]}]))
    wait_for("one to be admitted", lambda: admitted() == {"friend"}, 180)
