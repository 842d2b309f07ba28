"""With two workers, no setting and no PDB, a rollout keeps applications up. The tests share one cluster, and each leaves it Ready."""

import json

import pytest

from labkit.firmware import firmware
from labkit.product import wait_for
from labkit.traffic import ServiceClient
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(1800)]  # the previous version may have to be built first

WORKERS = ("m2", "m3")
OTHERS = ("lab-cni:v1", "hello:v1")
CONTENT = "/srv/shop"
FIRST_FREE_PORT = "/proc/sys/net/ipv4/ip_unprivileged_port_start"
WEBHOOK = "pods.policy.example"


def document(here, version=KUBERNETES, **spec):
    return here.site.document(["m1"], WORKERS, images=(f"kubernetes:{version}", *OTHERS), **spec)


def with_script(here, script, **spec):
    return document(here, hostScripts=[{"name": "tune", "script": script}], **spec)


def deploy(cluster, kind, name, container, pod, **spec):
    """Run the lab's web server in the namespace web, and wait for its pods."""
    image = cluster.get("deployment", "hello")["spec"]["template"]["spec"]["containers"][0]["image"]
    container = {"name": name, "image": image, "ports": [{"containerPort": 8080}], "securityContext": {"runAsUser": 65532}, **container}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"terminationGracePeriodSeconds": 5, "containers": [container], **pod}}
    spec |= {"selector": {"matchLabels": {"app": name}}, "template": template}
    manifest = {"apiVersion": "apps/v1", "kind": kind, "metadata": {"namespace": "web", "name": name}, "spec": spec}
    cluster.kubectl("apply", "-f", "-", stdin=json.dumps(manifest))
    cluster.kubectl("rollout", "status", f"{kind}/{name}", "-n", "web", "--timeout=120s", timeout=130)


@pytest.fixture(scope="module")
def here(module_managed):
    """Provides a cluster with a shop: two replicas that take 20 seconds to start, and need a directory of their host."""
    here = module_managed(3, images=(f"kubernetes:{PREVIOUS}", f"kubernetes:{KUBERNETES}", *OTHERS))
    here.apply(document(here, PREVIOUS))
    here.ready(seconds=400)
    on_workers(here, f"mkdir -p {CONTENT}")
    cluster = here.cluster()
    cluster.kubectl("create", "namespace", "web")
    cluster.kubectl("label", "namespace", "web", "pod-security.kubernetes.io/enforce=privileged")
    container = {
        "readinessProbe": {"httpGet": {"path": "/", "port": 8080}, "initialDelaySeconds": 20, "periodSeconds": 1},
        "lifecycle": {"preStop": {"sleep": {"seconds": 3}}},  # Nodes learn only after a moment that a pod takes no more requests
        "volumeMounts": [{"name": "content", "mountPath": "/content"}],
    }
    volumes = [{"name": "content", "hostPath": {"path": CONTENT, "type": "Directory"}}]
    deploy(cluster, "Deployment", "shop", container, {"volumes": volumes}, replicas=2)
    cluster.kubectl("expose", "deployment", "shop", "-n", "web", "--port=80", "--target-port=8080")
    return here


@pytest.fixture
def customers(here):
    """Fails the test if a request to the shop is lost meanwhile."""
    url = f"http://{here.cluster().get('service', 'shop', '-n', 'web')['spec']['clusterIP']}/"
    wait_for("the shop to answer", lambda: answers(here, url), 60)
    with ServiceClient(here.site.lab.machines["m1"], url) as client:
        yield
    print(f"{client.asked} requests, {client.retries} retries")  # noqa: T201 - a number for people who read the test's output
    assert (client.lost, int(client.asked) > 0) == ([], True)


def answers(here, url):
    return here.site.lab.machines["m1"].exec(f"curl -sf -m 3 -o /dev/null {url} && echo yes || echo no").stdout.strip() == b"yes"


def on_workers(here, command):
    return [here.site.lab.machines[name].exec(command).stdout.decode().strip() for name in WORKERS]


def node_info(here, field):
    return {node["metadata"]["name"]: node["status"]["nodeInfo"][field] for node in here.cluster().get("nodes")["items"]}


def stop(here):
    """Wait until the cluster is Stalled, and return the reason and the message."""

    def look():
        found = here.condition("Stalled")
        return found if found.get("status") == "True" else None

    stalled = here.told("the rollout to stop", look, 500)
    print(stalled["message"])  # noqa: T201 - for people who read the test's output
    return stalled["reason"], stalled["message"]


@pytest.mark.usefixtures("customers")
def test_an_upgrade_loses_no_request(here):
    here.apply(document(here))
    here.ready(seconds=900)
    assert set(node_info(here, "kubeletVersion").values()) == {KUBERNETES}


@pytest.mark.usefixtures("customers")
def test_a_rolling_reboot_loses_no_request(here, fault):
    before = node_info(here, "bootID")
    on_workers(here, "touch /run/reboot-required")
    with firmware(here.site.lab, fault):
        here.apply(document(here, rollout={"reboot": "IfRequired"}))
        here.told("both workers to reboot", lambda: all(node_info(here, "bootID")[name] != before[name] for name in WORKERS), 900)
    here.ready(seconds=300)


@pytest.mark.usefixtures("customers")
def test_a_script_that_breaks_the_shop_stops_before_its_last_pod_and_the_correction_finishes_the_rollout(here):
    impatient = {"drain": {"timeout": "2m"}}  # a pod that waits for a volume shows no error, so only the timeout asks a person
    here.apply(with_script(here, f"[ ! -d {CONTENT} ] || rmdir {CONTENT}", rollout=impatient))
    reason, message = stop(here)
    assert reason == "DrainBlocked"
    for words in ("the last working pod of Deployment web/shop", "hostPath type check failed", "accept-unavailable="):
        assert words in message
    assert on_workers(here, f"[ -d {CONTENT} ] && echo kept || echo gone") == ["gone", "kept"]
    here.apply(with_script(here, f"mkdir -p {CONTENT}"))
    here.ready(seconds=600)
    assert here.cluster().get("deployment", "shop", "-n", "web")["status"]["readyReplicas"] == 2


def test_a_script_that_breaks_an_ingress_daemon_set_stops_at_the_first_worker_and_the_correction_finishes_the_rollout(here):
    def reserve_ports_below(port):
        restart = 'for id in $(crictl ps -q --name "^ingress$"); do crictl stop "$id"; done'
        here.apply(with_script(here, f"echo {port} >{FIRST_FREE_PORT}; {restart}"))

    def answering():
        return [answers(here, f"http://{here.site.lab.machines[name].address}:8080/") for name in WORKERS]

    deploy(here.cluster(), "DaemonSet", "ingress", {}, {"hostNetwork": True})
    wait_for("the ingress to answer", lambda: all(answering()), 30)
    reserve_ports_below(9000)
    reason, message = stop(here)
    assert reason == "GateClosed"
    for words in ("not updated yet: m3", "DaemonSet web/ingress has 0 of 1 pods available on m2", "bind: permission denied"):
        assert words in message
    assert answering() == [False, True]
    reserve_ports_below(2000)
    here.ready(seconds=900)
    assert (answering(), on_workers(here, f"cat {FIRST_FREE_PORT}")) == ([True, True], ["2000", "2000"])
    here.cluster().kubectl("delete", "daemonset", "ingress", "-n", "web")


@pytest.mark.usefixtures("customers")
def test_an_update_drains_nothing_while_a_dead_webhook_refuses_pods_and_names_it(here):
    cluster = here.cluster()

    def shop_and_cordons():
        cordoned = [node["metadata"]["name"] for node in cluster.get("nodes")["items"] if node["spec"].get("unschedulable")]
        return {pod["metadata"]["uid"] for pod in cluster.pods("app=shop", "web")}, cordoned

    def is_named():
        seen = here.get()
        is_current = seen["status"].get("observedGeneration") == seen["metadata"]["generation"]
        return is_current and any(WEBHOOK in each["message"] for each in seen["status"]["conditions"])

    hook = {
        "name": WEBHOOK,
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
        "clientConfig": {"service": {"namespace": "web", "name": "missing"}},
    }
    kind = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration"}
    before = shop_and_cordons()
    cluster.kubectl("apply", "-f", "-", stdin=json.dumps({**kind, "metadata": {"name": "dead"}, "webhooks": [hook]}))
    try:
        here.apply(with_script(here, "touch /etc/tuned"))
        here.told("the status to name the webhook", is_named, 180)
        with pytest.raises(AssertionError, match="waiting 60 s for a drain"):
            wait_for("a drain", lambda: shop_and_cordons() != before, 60)
        assert is_named()
        assert on_workers(here, "[ -e /etc/tuned ] && echo ran || echo waits") == ["waits", "waits"]
    finally:
        cluster.kubectl("delete", "validatingwebhookconfiguration", "dead")
    here.ready(seconds=600)
    assert on_workers(here, "[ -e /etc/tuned ] && echo ran || echo waits") == ["ran", "ran"]
