"""All keys are rotated under load. Afterwards nothing accepts a copy of a control-plane host's secrets.

The tests are stages. The first rotates only the key that encrypts Secrets.
"""

import base64
import json
import re
from collections import Counter
from types import SimpleNamespace

import pytest

from labkit.built_in import HELLO
from labkit.cluster import Cluster
from labkit.host_secrets import SERVERS, Copy, accepts
from labkit.product import wait_for
from labkit.registry_logins import PULL_PORT, PUSH_PORT, ask, logins_on
from labkit.traffic import ApiClient

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(1800)]

CONTROL_PLANE, WORKERS = ("m1", "m2", "m3"), ("m4", "m5")
ASKING = ("m2", "m4")
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
# Like client-go, it reads the CA once and its token once a minute.
ASK_EACH_SECOND = f"""cp {ACCOUNT}/ca.crt /ca.crt
while :; do
  token=$(cat {ACCOUNT}/token) end=$((SECONDS + 60))
  while [ $SECONDS -lt $end ]; do
    curl -s -m 5 --cacert /ca.crt -o /dev/null -w '%{{http_code}}\\n' -H "Authorization: Bearer $token" https://$KUBERNETES_SERVICE_HOST/api &
    sleep 1
  done
done"""
UNUSED = re.compile(r"/sa\.key\.replaced-|/kubelet-(client|server)-[\d-]+\.pem$|^/var/lib/sealcluster/requests/")
"""Files that keep a former key, and that no process reads."""


@pytest.fixture(scope="module")
def made(module_site):
    here = module_site(5)
    here.apply(here.document(CONTROL_PLANE, WORKERS), timeout=900)
    return SimpleNamespace(here=here, machines=here.lab.machines, cluster=Cluster(here.kubeconfig()))


def asking_pod(node):
    """The lab's image has no shell, so the pod borrows its host's."""
    folders = ("usr", "lib", "lib64")
    mounts = [{"name": name, "mountPath": f"/{name}", "readOnly": True} for name in folders]
    container = {"name": "ask", "image": HELLO, "command": ["/usr/bin/bash", "-c", ASK_EACH_SECOND], "volumeMounts": mounts}
    container |= {"env": [{"name": "PATH", "value": "/usr/bin"}], "securityContext": {"runAsUser": 0}}
    spec = {"nodeName": node, "containers": [container], "volumes": [{"name": name, "hostPath": {"path": f"/{name}"}} for name in folders]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"ask-{node}"}, "spec": spec}


def answers(made, node):
    return made.cluster.kubectl("logs", f"ask-{node}", check=False).split()


def stored_token(made):
    return base64.b64decode(made.cluster.get("secret", "ci").get("data", {}).get("token", "")).decode()


def workloads(made):
    """Returns the containers of all pods but those of the control plane."""
    pods = made.cluster.get("pods", "-A", "-l", "tier!=control-plane")["items"]
    return {pod["metadata"]["name"]: [each.get("containerID") for each in pod["status"].get("containerStatuses", ())] for pod in pods}


def servers():
    return {(name, server) for name in CONTROL_PLANE for server in SERVERS} | {(name, "kubelet") for name in WORKERS}


def accepted(made, copy, tokens):
    """Returns (host, server, credential) for each certificate of the copy, and each of these tokens, that a server accepts."""
    found, file = set(), made.here.folder / "pair.pem"
    for subject, pem in copy.pairs(copy.certificates()):
        file.write_bytes(pem)
        found |= {(name, server, subject) for name, server in servers() if accepts(made.machines[name], server, pair=file)}
    for kind, token in tokens.items():
        found |= {(name, server, kind) for name, server in servers() if accepts(made.machines[name], server, token=token)}
    return found


def open_registries(made, logins):
    """Returns (host, port) of each registry that accepts one of these logins."""
    hosts = [name for name, machine in made.machines.items() if (machine.rootfs / "etc/cluster-registry/server.pem").exists()]
    places = [(name, port) for name in hosts for port in (PUSH_PORT, PULL_PORT)]
    return {(name, port) for name, port in places for login in logins if ask(made.machines[name], port, login, "GET", "/v2/").status != 401}


def rotate_under_load(made, folder, *flags):
    made.cluster.kubectl("delete", "secret", "traffic", "--ignore-not-found")
    addresses = [made.machines[name].address for name in CONTROL_PLANE]
    state = str(made.here.folder / "state")
    with ApiClient(made.cluster.kubeconfig, lambda: addresses, folder, resource="secrets") as client:
        done = made.here.cli("rotate-authorities", "ha", *flags, "--state", state, "--timeout", "12m", timeout=800, check=False)
    return done, client


def test_no_secret_is_unreadable_while_the_encryption_key_changes(made, tmp_path):
    here, cluster = made.here, made.cluster
    cluster.kubectl("create", "secret", "generic", "old", "--from-literal=word=swordfish")

    def stored(name):
        return cluster.etcdctl(here, "m1", "get", f"/registry/secrets/default/{name}")

    assert b"k8s:enc:secretbox:v1:key1" in stored("old")
    addresses = [made.machines[name].address for name in CONTROL_PLANE]
    with ApiClient(cluster.kubeconfig, lambda: addresses, tmp_path, resource="secrets") as client:
        here.cli("rotate-encryption-key", "--state", str(here.folder / "state"), timeout=900)
    assert client.failures == [], f"{client.writes} writes, {client.retries} retries"
    assert client.retries == 0
    assert b"k8s:enc:secretbox:v1:key2" in stored("old")
    assert b"k8s:enc:secretbox:v1:key2" in stored("traffic")
    assert cluster.kubectl("get", "secret", "old", "-o", "jsonpath={.data.word}") == "c3dvcmRmaXNo"


def test_a_cluster_runs_pods_that_ask_the_api(made):
    metadata = {"name": "ci", "annotations": {"kubernetes.io/service-account.name": "default"}}
    secret = {"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token", "metadata": metadata}
    for document in (secret, *map(asking_pod, ASKING)):
        made.cluster.kubectl("apply", "-f", "-", stdin=json.dumps(document))
    wait_for("the pods to reach the API", lambda: all("200" in answers(made, node) for node in ASKING), 90, every=2)


def test_at_first_every_server_accepts_something_of_the_copy(made):
    first = made.machines["m1"]
    made.copy, made.logins = Copy.of(first), logins_on(first)
    assert made.copy.tokens()
    made.tokens = {f"token {number} of a pod": token for number, token in enumerate(made.copy.tokens())}
    issued = {
        "issued token": made.cluster.kubectl("create", "token", "default", "--duration=24h").strip(),
        "token of a Secret": stored_token(made),
        "bootstrap token": first.exec("kubeadm token create").stdout.decode().strip(),
    }
    made.tokens |= issued
    found = accepted(made, made.copy, made.tokens)
    assert {(name, server) for name, server, _ in found} == servers()
    assert issued.keys() <= {credential for _, _, credential in found}
    assert {port for _, port in open_registries(made, made.logins)} == {PUSH_PORT, PULL_PORT}
    made.workloads = workloads(made)


def test_new_keys_come_into_use_while_the_old_ones_work(made, tmp_path):
    old = made.tokens["issued token"], stored_token(made)
    done, made.first_client = rotate_under_load(made, tmp_path, "--all-keys")
    assert "the old CAs and keys are still accepted" in done.stderr
    assert all(accepts(made.machines[name], "API server", token=token) for name in CONTROL_PLANE for token in old)


def test_the_old_keys_are_retired_and_the_user_gets_a_list(made, tmp_path):
    done, made.second_client = rotate_under_load(made, tmp_path, "--retire", "--yes")
    assert done.returncode == 0
    assert all(words in done.stderr for words in ("SSH keys", "content of all Secrets", "default/ci"))


def test_nothing_accepts_the_copy(made):
    assert accepted(made, made.copy, {}) == set()
    wait_for("the kubelets' two minutes of memory to pass", lambda: not accepted(made, Copy({}), made.tokens), 130, every=5)
    assert open_registries(made, made.logins) == set()
    trusted = made.cluster.get("configmap", "-n", "kube-system", "extension-apiserver-authentication")["data"]
    assert not [name for name, text in trusted.items() if any(pem.decode() in text for pem in made.copy.certificates())]


def test_the_hosts_new_secrets_work(made):
    found = accepted(made, Copy.of(made.machines["m1"]), {"token": stored_token(made)})
    assert {(name, server) for name, server, _ in found} == servers()
    assert ("m1", "API server", "token") in found
    assert {port for _, port in open_registries(made, logins_on(made.machines["m1"]))} == {PUSH_PORT, PULL_PORT}
    made.machines["m5"].exec(f"crictl pull {HELLO}")


def test_no_key_of_the_copy_is_certified_again_or_in_use(made):
    now, keys = Copy.of(made.machines["m1"]), made.copy.keys()
    assert [subject for subject, _ in made.copy.pairs(now.certificates() - made.copy.certificates())] == []
    kept = [path for path, text in now.files.items() if any(key in text for key in keys)]
    assert [path for path in kept if not UNUSED.search(path)] == []
    stored = made.cluster.etcdctl(made.here, "m1", "get", "--prefix", "/registry/secrets/")
    assert set(re.findall(rb"k8s:enc:\w+:v1:(\w+):", stored)) == {b"key3"}


def test_no_pod_saw_a_401_or_restarted_and_no_write_failed(made):
    for node in ASKING:
        seen = answers(made, node)
        counts = Counter(seen)
        assert (counts["401"], "200" in seen[-3:]) == (0, True), counts
        assert counts["200"] > max(200, 0.9 * len(seen)), counts
    assert workloads(made) == made.workloads
    for client in (made.first_client, made.second_client):
        assert (client.failures, client.writes > 20) == ([], True)
