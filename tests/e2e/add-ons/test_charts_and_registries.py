"""Somebody else's chart as one entry, with the real Helm on the host, and workloads that pull from a private registry and a mirror."""

import base64
import json
import shutil
import ssl
import subprocess
import threading
import urllib.error
import urllib.request
from contextlib import contextmanager
from functools import partial
from http.server import BaseHTTPRequestHandler, SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest

from labkit.add_ons import apply, states
from labkit.age import without_age
from labkit.built_in import mirror_of
from labkit.cleanliness import assert_clean, picture
from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.gobuild import binary
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

DEFINITION = """\
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: PLURAL.shop.example, labels: {version: "VERSION"}}
spec:
  group: shop.example
  scope: Namespaced
  names: {kind: KIND, plural: PLURAL}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""
DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: {{ .Values.replicas }}
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: shop, image: "busybox:1.37.0", command: [sleep, 1d]}]
"""
INTERRUPT_HELM = """\
export KUBECONFIG=/etc/kubernetes/admin.conf HOME=/tmp/slow
mkdir -p ~/templates
echo '{apiVersion: v2, name: shop, version: 1.5.0}' > ~/Chart.yaml
echo '{apiVersion: batch/v1, kind: Job, metadata: {name: slow, annotations: {helm.sh/hook: pre-upgrade}},
  spec: {suspend: true, template: {spec: {restartPolicy: Never, containers: [{name: slow, image: absent}]}}}}' > ~/templates/hook.yaml
helm upgrade -n shop shop ~ &
until kubectl get job -n shop slow; do sleep 0.2; done
kill -KILL $!
rm -r /tmp/slow
"""
"""Kills Helm in the middle of an upgrade."""
LOGIN = "Basic " + base64.b64encode(b"ada:secret").decode()


def definition(kind, version):
    return DEFINITION.replace("PLURAL", f"{kind.lower()}s").replace("KIND", kind).replace("VERSION", version)


def publish(folder, version, templates):
    """Adds a version of the chart shop to the repository in this folder."""
    files = {f"templates/{name}.yaml": text for name, text in {"deployment": DEPLOYMENT, **templates}.items()}
    files |= {"Chart.yaml": f"apiVersion: v2\nname: shop\nversion: {version}\n", "values.yaml": "replicas: 1\n"}
    files["crds/basket.yaml"] = definition("Basket", version)
    for path, text in files.items():
        (folder / "shop" / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / "shop" / path).write_text(text)
    for words in (["package", "shop"], ["repo", "index", "."]):
        subprocess.run([binary("helm"), *words], cwd=folder, check=True, capture_output=True)
    shutil.rmtree(folder / "shop")


class PrivateRegistry(BaseHTTPRequestHandler):
    """Passes requests on to the mirror. Like Harbor, it wants a token, for which it wants a login."""

    mirror = ""

    def do_GET(self):
        authorization = self.headers.get("Authorization")
        if self.path.startswith("/token"):
            self.reply(200 if authorization == LOGIN else 401, {}, b'{"token": "t"}')
        elif authorization != "Bearer t":
            self.reply(401, {"WWW-Authenticate": f'Bearer realm="https://{self.headers["Host"]}/token",service="lab"'}, b"")
        else:
            self.forward()

    do_HEAD = do_GET  # noqa: N815 - the name is the library's

    def forward(self):
        request = urllib.request.Request(self.mirror + self.path.partition("?")[0], headers={"Accept": self.headers.get("Accept", "")})
        try:
            with urllib.request.urlopen(request) as answer:
                kept = {name: answer.headers[name] for name in ("Content-Type", "Docker-Content-Digest") if answer.headers[name]}
                self.reply(200, kept, answer.read())
        except urllib.error.HTTPError as error:
            self.reply(error.code, {}, b"")

    def reply(self, code, headers, body):
        self.send_response(code)
        for name, value in {**headers, "Content-Length": str(len(body))}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)


@contextmanager
def serving(handler, address, certificate=None):
    with ThreadingHTTPServer((address, 0), handler) as server:
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"{address}:{server.server_port}"
        finally:
            server.shutdown()


@pytest.fixture(scope="module")
def one_host(module_site):
    """A cluster of one machine, and the mirror. At the end, the machine must be clean."""
    here = module_site(1, images=[])
    before = {"m1": picture(here.lab.machines["m1"])}
    with mirror_of(KUBERNETES, add_ons=["local-path", "metallb"]) as mirror, pytest.MonkeyPatch.context() as patch:
        patch.setenv("SEALCLUSTER_MIRROR", mirror.url)
        document = here.document(["m1"], images=[])
        document["spec"]["images"] = [{"name": "kubernetes", "ref": f"kubernetes:{KUBERNETES}"}, {"name": "flannel", "ref": FLANNEL}]
        here.apply(document)
        yield here, document, mirror
        here.cli("delete", "ha", "--reset", "--yes", "--state", str(here.folder / "state"))
    assert_clean(before, {"m1": picture(here.lab.machines["m1"])})


def status(here):
    return json.loads(here.cli("status", "-o", "json", "--state", str(here.folder / "state")).stdout)["status"]


def test_a_chart_is_installed_changed_upgraded_and_removed(one_host, tmp_path):
    here, document, _ = one_host
    cluster, machine = Cluster(here.kubeconfig()), here.lab.machines["m1"]
    publish(tmp_path, "1.0.0", {"old": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: old}\n", "order": definition("Order", "1.0.0")})
    publish(tmp_path, "2.0.0", {})
    with serving(partial(SimpleHTTPRequestHandler, directory=tmp_path), "127.0.0.1") as repository:
        entry = {"name": "shop", "ref": f"chart:http://{repository}/shop:1.0.0"}
        document["spec"]["images"].append(entry)
        here.cli("run", entry["ref"], "--name", "ha", "--insecure-registry", repository, *here.flags())
        assert cluster.get("deployment", "-n", "shop", "shop")["status"]["readyReplicas"] == 1

        entry |= {"ref": f"chart:http://{repository}/shop:2.0.0", "values": {"replicas": 2}}
        machine.exec(INTERRUPT_HELM)
        assert len(cluster.get("secrets", "-n", "shop", "-l", "status=pending-upgrade")["items"]) == 1
        here.apply(document)
        assert cluster.get("deployment", "-n", "shop", "shop")["status"]["readyReplicas"] == 2
        assert not cluster.kubectl("get", "configmap", "-n", "shop", "old", "--ignore-not-found")
        versions = {found["metadata"]["name"]: found["metadata"]["labels"]["version"] for found in cluster.get("crds")["items"]}
        assert versions == {"baskets.shop.example": "2.0.0", "orders.shop.example": "1.0.0"}

        cluster.kubectl("delete", "deployment", "-n", "shop", "shop")
        here.apply(document)
        assert cluster.get("deployment", "-n", "shop", "shop")["status"]["readyReplicas"] == 2

        entry["mode"] = "Remove"
        here.apply(document)
        assert states(status(here)) == {"shop": "Removed"}
    document["spec"]["images"].remove(entry)
    assert cluster.get("deployments,secrets", "-n", "shop")["items"] == []
    assert len(cluster.get("crds")["items"]) == 2


def test_workloads_pull_from_a_private_registry_and_a_mirror(one_host, tmp_path):
    here, document, mirror = one_host
    cluster, address, pem = Cluster(here.kubeconfig()), here.lab.bridge_address, tmp_path / "server.pem"
    new_certificate = [
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "rsa:2048",
        "-nodes",
        "-subj",
        "/CN=lab",
        "-addext",
        f"subjectAltName=IP:{address}",
    ]
    authority = subprocess.run([*new_certificate, "-keyout", pem], check=True, capture_output=True, text=True).stdout
    pem.write_text(pem.read_text() + authority)
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "private"}}
    secret["stringData"] = {"username": "ada", "password": "secret", "ca.crt": authority}

    def pull(name, image):
        """Returns why the image could not be pulled; empty if it was."""
        cluster.kubectl("run", name, f"--image={image}", "--image-pull-policy=Always", "--restart=Never", "--command", "--", "/absent")

        def outcome():
            (container,) = cluster.get("pod", name)["status"].get("containerStatuses") or [{"state": {}}]
            waiting = container["state"].get("waiting", {})
            return [waiting["message"]] if "Pull" in waiting.get("reason", "") else [""] if "terminated" in container["state"] else None

        return wait_for(f"the pull of {image}", outcome, 90)[0]

    with serving(type("Handler", (PrivateRegistry,), {"mirror": mirror.url}), address, pem) as server:
        image = f"{server}/docker.io/library/busybox:1.37.0"
        document["spec"]["registries"] = [{"name": server}]
        here.apply(document)
        assert "x509" in pull("untrusted", image)

        access = {"credentialsSecretRef": {"name": "private"}, "caFrom": {"secretKeyRef": {"name": "private", "key": "ca.crt"}}}
        document["spec"]["registries"] = [
            {"name": server, **access},
            {"name": "quay.io", "mirrors": [{"url": f"https://{server}/quay.io", **access}]},
        ]
        document["spec"]["registries"].append({"name": "ghcr.io", "mirrors": [{"url": f"https://{server}/nothing", **access}]})
        assert "drain" not in here.apply(document, secret).stderr
        assert pull("private", image) == ""
        assert pull("mirrored", "quay.io/metallb/speaker:v0.16.2") == ""
        assert pull("own", "ghcr.io/flannel-io/flannel:v0.28.11") == "", "only the cluster's registry has it"

    del document["spec"]["registries"][0]
    here.apply(document)
    assert here.lab.machines["m1"].exec("ls /etc/containerd/certs.d").stdout.split() == [
        b"_default",
        b"ghcr.io",
        b"quay.io",
        b"sealos.hub:5000",
    ]


def test_the_status_says_that_nothing_enforces_a_policy(one_host):
    here, _, _ = one_host
    policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny"}, "spec": {"podSelector": {}}}
    assert without_age(status(here).get("warnings", ())) == ()
    apply(Cluster(here.kubeconfig()), json.dumps(policy))
    assert "nothing enforces NetworkPolicies such as default/deny" in without_age(status(here)["warnings"])[0]
