"""A fault that keeps pods from starting ends Ready within two minutes, and the status names it. Afterwards a real pod is the judge.

The tests share one cluster, and each leaves it Ready.
"""

import json
import re
import time

import pytest

from labkit.product import IMAGES, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800), pytest.mark.xdist_group("sick-hosts")]

NOTICED_WITHIN = 120
CONTAINERD = "systemctl kill --kill-whom=main -s {} containerd"
KUBELET_CONF, DATABASE = "/etc/kubernetes/kubelet.conf", "/var/lib/etcd/member/snap/db"
REGISTRY = "/var/lib/sealos/data/ha/rootfs/registry/docker"


@pytest.fixture(scope="module")
def here(module_managed):
    managed = module_managed(2, images=IMAGES[:2])
    managed.apply(managed.site.document(["m1"], ["m2"], images=IMAGES[:2]))
    managed.ready(seconds=900)
    return managed


def run(here, host, command):
    return here.site.lab.machines[host].exec(command).stdout.decode()


def assert_named(here, words):
    """Waits until the condition Ready is not True and has these words."""
    began = time.monotonic()

    def look():
        ready = here.condition("Ready")
        return ready if ready["status"] != "True" and re.search(words, ready["message"]) else None

    found = here.told(f"Ready to say {words!r}", look, NOTICED_WITHIN)
    print(f"after {time.monotonic() - began:.0f} s: {found['message']}")  # noqa: T201 - shown with -s


def assert_a_pod_starts(here, host):
    here.ready(seconds=400)
    cluster = here.cluster()
    (pause,) = set(re.findall(r"""["']([^"']*/pause:[^"']+)["']""", run(here, host, "cat /etc/containerd/config.toml")))
    placed = {"spec": {"nodeSelector": {"kubernetes.io/hostname": host}, "tolerations": [{"operator": "Exists"}]}}
    cluster.kubectl("run", "judge", f"--image={pause}", "--image-pull-policy=Always", f"--overrides={json.dumps(placed)}")
    try:
        wait_for(f"a pod on {host}", lambda: cluster.get("pod", "judge")["status"]["phase"] == "Running", 90)
    finally:
        cluster.kubectl("delete", "pod", "judge", "--now")


def test_a_container_runtime_that_hangs(here):
    run(here, "m2", CONTAINERD.format("STOP"))
    try:
        assert_named(here, "m2: containerd.service runs but does not answer")
    finally:
        run(here, "m2", CONTAINERD.format("CONT"))
    assert_a_pod_starts(here, "m2")


def test_an_empty_kubelet_conf(here):
    run(here, "m2", f"cp {KUBELET_CONF} /root/saved && : >{KUBELET_CONF} && systemctl restart kubelet")
    try:
        assert_named(here, "m2: kubelet.service does not stay up: .*(kubeconfig|configuration)")
    finally:
        run(here, "m2", f"cp /root/saved {KUBELET_CONF}")
    assert_a_pod_starts(here, "m2")


def test_a_dead_webhook_that_blocks_the_leases(here):
    rule = {"apiGroups": ["coordination.k8s.io"], "apiVersions": ["*"], "operations": ["UPDATE"], "resources": ["leases"]}
    hook = {
        "name": "dead.example.com",
        "clientConfig": {"service": {"namespace": "default", "name": "absent"}},
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "kube-system"}},
        "rules": [rule],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    kind = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration"}
    cluster = here.cluster()
    cluster.kubectl("create", "-f", "-", stdin=json.dumps({**kind, "metadata": {"name": "dead"}, "webhooks": [hook]}))
    try:
        assert_named(here, "renews its Lease: .*dead.example.com")
    finally:
        cluster.kubectl("delete", "validatingwebhookconfiguration", "dead")
    assert_a_pod_starts(here, "m2")


def test_an_emptied_registry_is_filled_again(here):
    run(here, "m1", f"rm -r {REGISTRY}")
    machine = here.site.lab.machines["m1"]
    here.told("the registry's content", lambda: machine.exec(f"ls {REGISTRY}/registry/v2/repositories", check=False).stdout, NOTICED_WITHIN)
    assert_a_pod_starts(here, "m2")


def test_a_damaged_database_of_etcd(here):
    pid = run(here, "m1", "crictl inspect -o go-template --template '{{.info.pid}}' $(crictl ps -q --name '^etcd$')").strip()
    run(here, "m1", f"kill -STOP {pid} && cp {DATABASE} /root/saved && truncate -s 8192 {DATABASE} && kill -KILL {pid}")
    try:
        assert_named(here, "m1: .*etcd")
    finally:
        run(here, "m1", f"cp /root/saved {DATABASE}")
    assert_a_pod_starts(here, "m2")
