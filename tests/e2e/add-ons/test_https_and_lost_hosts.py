"""Traefik serves HTTPS and loses no request in a drain, and metrics-server leaves a dead host.

The tests share one cluster. The last one leaves a worker off.
"""

import time
from dataclasses import dataclass
from typing import Any

import pytest

from labkit.add_ons import ALL, apply, states
from labkit.built_in import HELLO, mirror_of
from labkit.cluster import Cluster
from labkit.https import Certificate, answer, of_a_new_authority, requests_meanwhile
from labkit.product import Managed, wait_for
from sealab import faults
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]  # the add-ons may have to be built first

ADD_ONS = ("metallb", "metrics-server", "traefik")
CONTROL_PLANE, WORKERS = "m1", ("m2", "m3")
INGRESS, GATEWAY = NAMES = ("ingress.example", "gateway.example")
SECRET = "default-tls"
SERVED = "200 hello from shop-"
# It has what the manual asks of an application that is to lose no request: a second pod, a budget, and a delay before it ends.
APPLICATION = f"""
apiVersion: apps/v1
kind: Deployment
metadata: {{name: shop}}
spec:
  replicas: 2
  selector: {{matchLabels: {{app: shop}}}}
  template:
    metadata: {{labels: {{app: shop}}}}
    spec:
      containers:
      - name: shop
        image: "{HELLO}"
        readinessProbe: {{httpGet: {{port: 8080}}, periodSeconds: 2, timeoutSeconds: 5}}
        lifecycle: {{preStop: {{sleep: {{seconds: 10}}}}}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{name: shop}}
spec: {{maxUnavailable: 1, selector: {{matchLabels: {{app: shop}}}}}}
---
apiVersion: v1
kind: Service
metadata: {{name: shop}}
spec: {{selector: {{app: shop}}, ports: [{{port: 80, targetPort: 8080}}]}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{name: shop}}
spec:
  rules:
  - host: {INGRESS}
    http: {{paths: [{{path: /, pathType: Prefix, backend: {{service: {{name: shop, port: {{number: 80}}}}}}}}]}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{name: shop}}
spec:
  parentRefs: [{{name: traefik, namespace: traefik, sectionName: websecure}}]
  hostnames: [{GATEWAY}]
  rules: [{{backendRefs: [{{name: shop, port: 80}}]}}]
"""


@dataclass
class Shop:
    """The cluster with its application."""

    here: Managed
    cluster: Cluster
    document: dict[str, Any]
    first_host: str
    """The address of the control-plane host."""
    balanced: str
    """The only address of MetalLB."""

    def new_certificate(self) -> Certificate:
        """Writes a certificate of a new authority into Traefik's Secret."""
        certificate = of_a_new_authority(NAMES)
        apply(self.cluster, certificate.secret("traefik", SECRET))
        return certificate

    def published(self) -> list[str]:
        """Returns the addresses in the status of the Ingress, and then those of the Gateway."""
        ingress = self.cluster.get("ingress", "shop")["status"]["loadBalancer"].get("ingress", [])
        gateway = self.cluster.get("gateways.gateway.networking.k8s.io", "-n", "traefik", "traefik")["status"].get("addresses", [])
        return [*(each["ip"] for each in ingress), *(each["value"] for each in gateway)]

    def nodes_of(self, namespace: str, selector: str) -> set[str]:
        """Returns the Nodes of the pods that are not ending."""
        pods = self.cluster.pods(selector, namespace)
        return {pod["spec"].get("nodeName", "") for pod in pods if "deletionTimestamp" not in pod["metadata"]}

    def settle(self, namespace: str, deployment: str) -> None:
        """Waits until all pods of a Deployment are ready."""
        self.cluster.kubectl("rollout", "status", "-n", namespace, f"deployment/{deployment}", "--timeout=180s", timeout=190)

    def worker_of(self, namespace: str, deployment: str, selector: str) -> str:
        """Returns a worker with a pod of this Deployment. If the control-plane host has them all, they are moved first."""
        if self.nodes_of(namespace, selector) == {CONTROL_PLANE}:
            self.cluster.kubectl("cordon", CONTROL_PLANE)
            self.cluster.kubectl("delete", "pods", "-n", namespace, "-l", selector, timeout=120)
            wait_for("pods on the workers", lambda: self.nodes_of(namespace, selector) & set(WORKERS), 60, every=1)
            self.cluster.kubectl("uncordon", CONTROL_PLANE)
        self.settle(namespace, deployment)
        return min(self.nodes_of(namespace, selector) & set(WORKERS))


@pytest.fixture(scope="module")
def shop(module_managed):
    with mirror_of(KUBERNETES, add_ons=ADD_ONS) as mirror:
        here = module_managed(3, images=["hello:v1"], SEALCLUSTER_MIRROR=mirror.url)
        first_host = here.site.lab.machines[CONTROL_PLANE].address
        balanced = f"{first_host.rpartition('.')[0]}.240"
        document = here.site.document([CONTROL_PLANE], WORKERS, images=["hello:v1"])
        document["spec"]["images"] = [
            {"name": "kubernetes", "ref": f"kubernetes:{KUBERNETES}"},
            {"name": "flannel", "ref": "flannel:v0.28.11"},
            *document["spec"]["images"],
            {"name": "metrics-server", "ref": ALL["metrics-server"]},
            {"name": "metallb", "ref": ALL["metallb"], "values": {"addresses": [f"{balanced}/32"]}},
            {
                "name": "traefik",
                "ref": ALL["traefik"],
                "values": {"hostPorts": True, "defaultCertificate": SECRET, "redirectToHTTPS": True},
            },
        ]
        here.apply(document)
        assert states(here.ready(seconds=1200)["status"]) == dict.fromkeys(ADD_ONS, "Ready"), "although the Secret does not exist yet"
        made = Shop(here, here.cluster(), document, first_host, balanced)
        apply(made.cluster, APPLICATION)
        made.settle("default", "shop")
        yield made


def wait_for_answer(expected, *request, **options):
    seen = []

    def has_it():
        seen.append(answer(*request, **options))
        return seen[-1].startswith(expected)

    try:
        wait_for(f"the answer {expected!r} for {request[:2]}", has_it, 90, every=1)
    except AssertionError as error:
        raise AssertionError(f"{error}; the last was {seen[-1]!r}") from None


def test_with_host_ports_the_ingress_and_the_gateway_get_an_address(shop):
    wait_for("their addresses", lambda: shop.published() == [shop.first_host] * 2, 60, every=1)


def test_http_is_redirected_to_https(shop):
    for name in NAMES:
        wait_for_answer(f"301 https://{name}/cart?item=1", shop.first_host, name, path="/cart?item=1")


def test_the_ingress_and_the_gateway_serve_the_default_certificate_also_after_it_was_replaced(shop):
    pods = {pod["metadata"]["uid"] for pod in shop.cluster.pods("app=traefik", "traefik")}
    former = of_a_new_authority(NAMES)
    for _ in range(2):
        certificate = shop.new_certificate()
        for machine in shop.here.site.lab.machines.values():
            for name in NAMES:
                wait_for_answer(SERVED, machine.address, name, certificate)
            # The Gateway's listener offers the same certificate for its names. Only the default one is sent without a name.
            wait_for_answer(SERVED, machine.address, INGRESS, certificate, sends_name=False)
            assert "CERTIFICATE_VERIFY_FAILED" in answer(machine.address, INGRESS, former)
        former = certificate
    assert {pod["metadata"]["uid"] for pod in shop.cluster.pods("app=traefik", "traefik")} == pods


def test_no_request_is_lost_while_a_host_with_traefik_is_drained(shop):
    here, certificate = shop.here, shop.new_certificate()
    shop.document["spec"]["images"][-1]["values"]["hostPorts"] = False
    here.apply(shop.document)
    here.ready()
    wait_for("the address of MetalLB", lambda: shop.published() == [shop.balanced] * 2, 90, every=1)
    worker = shop.worker_of("traefik", "traefik", "app=traefik")
    row = next(row for row in shop.document["spec"]["hosts"] if row["name"] == worker)

    def request():
        return answer(shop.balanced, INGRESS, certificate)

    def has_a_pod_on_the_worker():
        return any(pod["spec"].get("nodeName") == worker for pod in shop.cluster.pods("app=traefik", "traefik"))

    wait_for("both pods to answer", lambda: all(request().startswith(SERVED) for _ in range(20)), 90, every=1)
    with requests_meanwhile(request) as answers:
        row["maintenance"] = True
        here.apply(shop.document)
        wait_for("the end of its pod", lambda: not has_a_pod_on_the_worker(), 300, every=2)
        here.ready()
        shop.settle("traefik", "traefik")
        shop.settle("default", "shop")
        sent = len(answers)
        wait_for("requests to the new pods", lambda: len(answers) > sent + 50, 60)
    del row["maintenance"]
    here.apply(shop.document)
    here.ready()
    print(f"{len(answers)} requests during the drain")  # noqa: T201 - a figure for people who run it with -s
    assert [(number, each) for number, each in enumerate(answers) if not each.startswith(SERVED)] == []


def test_kubectl_top_answers_within_two_minutes_of_the_power_cut_of_its_host(shop, limit):
    lab, selector = shop.here.site.lab, "k8s-app=metrics-server"
    worker = shop.worker_of("kube-system", "metrics-server", selector)

    def has_metrics():
        lines = shop.cluster.kubectl("top", "nodes", "--no-headers", "--request-timeout=3s", check=False).splitlines()
        return any(line.startswith(f"{CONTROL_PLANE} ") and "unknown" not in line for line in lines)

    wait_for("kubectl top", has_metrics, 120, every=2)
    began = time.monotonic()
    faults.power_off(lab, lab.machines[worker])
    wait_for("a pod on another host", lambda: shop.nodes_of("kube-system", selector) - {worker, ""}, 150, every=2)
    moved = time.monotonic() - began
    wait_for("kubectl top", has_metrics, 90, every=1)
    seconds = time.monotonic() - began
    print(f"the pod moved after {moved:.0f} s, and kubectl top answered after {seconds:.0f} s")  # noqa: T201 - as above
    limit(seconds, 120, "kubectl top after a power cut")
