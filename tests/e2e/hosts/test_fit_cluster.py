"""On three control-plane hosts and a worker: what pods lack is named within 90 seconds, and etcd is tuned while it runs."""

import json
import time
from contextlib import contextmanager

import pytest

from labkit.built_in import HELLO
from labkit.network import is_ready_without_alarm
from labkit.product import LAB_KUBEADM, journal
from labkit.traffic import ApiClient
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(1800)]

IMAGES = (f"kubernetes:{KUBERNETES}", FLANNEL, "hello:v1")
CONTROL_PLANE, WORKER = ["m1", "m2", "m3"], "m4"
MIB = 1 << 20


def with_etcd(here, quota, **flags):
    named = {"quota-backend-bytes": quota, **{name.replace("_", "-"): value for name, value in flags.items()}}
    etcd = {"local": {"extraArgs": [{"name": name, "value": str(value)} for name, value in named.items()]}}
    return here.site.document(CONTROL_PLANE, [WORKER], images=IMAGES, kubeadm={**LAB_KUBEADM, "cluster": {"etcd": etcd}})


def ready_without_alarm(here, seconds=600):
    here.told("Ready", lambda: is_ready_without_alarm(here), seconds)


@pytest.fixture(scope="module")
def here(module_managed):
    here = module_managed(4, images=IMAGES)
    here.apply(with_etcd(here, 32 * MIB))
    ready_without_alarm(here)
    here.cluster().kubectl("run", "tenant", f"--image={HELLO}", "--overrides", json.dumps({"spec": {"nodeName": WORKER}}))
    here.cluster().kubectl("wait", "--for=condition=Ready", "--timeout=180s", "pod/tenant", timeout=190)
    return here


@pytest.fixture(autouse=True)
def ready_before(here):
    here.ready(seconds=180)


# --- what a pod gets ---------------------------------------------------------------------------------------------------


def assert_named(here, limit, *texts):
    began = time.monotonic()
    here.told(str(texts), lambda: all(text in here.condition("NetworkHealthy")["message"] for text in texts), 150)
    took = time.monotonic() - began
    print(f"after {took:.0f} s: {here.condition('NetworkHealthy')['message']}")  # noqa: T201 - for people who read the output
    assert here.condition("Ready")["status"] == "False"
    limit(took, 90, "naming the fault")


def tenant_reaches_a_service(here):
    return here.cluster().kubectl("exec", "tenant", "--", "/hello", "get", "http://hello.default.svc/", check=False).startswith("hello")


@contextmanager
def no_forwarding(machine):
    """Keeps forwarding off, as a hardening agent does, whoever turns it on."""
    loop = "while :; do echo 0 >/proc/sys/net/ipv4/ip_forward; sleep 0.05; done"
    machine.exec(f"systemd-run --unit hardening sh -c '{loop}'")
    try:
        yield
    finally:
        machine.exec("systemctl stop hardening && sysctl -w net.ipv4.ip_forward=1")


@contextmanager
def no_subnet_file(machine):
    """Takes away what Flannel's CNI program needs. Missing programs would be repaired before they are named."""
    machine.exec("mv /run/flannel/subnet.env /run/flannel/away")
    try:
        yield
    finally:
        machine.exec("mv /run/flannel/away /run/flannel/subnet.env")


@contextmanager
def deny_all(cluster):
    names = [found["metadata"]["name"] for found in cluster.get("namespaces")["items"]]
    spec = {"podSelector": {}, "policyTypes": ["Ingress", "Egress"]}
    for name in names:
        policy = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny-all"}, "spec": spec}
        cluster.kubectl("-n", name, "create", "-f", "-", stdin=json.dumps(policy))
    try:
        yield
    finally:
        cluster.kubectl("delete", "networkpolicies", "--all", "--all-namespaces")


@contextmanager
def dropping_forwarded_packets(machines):
    chain = "add chain ip fault pass { type filter hook forward priority -10; policy drop; }"
    for machine in machines:
        machine.exec(f"nft 'add table ip fault; {chain}'")
    try:
        yield
    finally:
        for machine in machines:
            machine.exec("nft delete table ip fault")


def test_pods_on_a_worker_that_forwards_nothing_and_cannot_start_new_ones(here, limit):
    assert here.condition("NetworkHealthy")["message"] == f"pod traffic, Services and DNS work on {len(CONTROL_PLANE) + 1} hosts"
    machine = here.site.lab.machines[WORKER]
    with no_forwarding(machine), no_subnet_file(machine):
        assert_named(here, limit, "m4 forwards no packets of pods: set net.ipv4.ip_forward=1 there", "new pods cannot start on m4: ")
        here.told("the agent to be suspected", lambda: "keeps undoing the repair" in here.condition("Drifted")["message"], 120)


def test_pods_behind_a_firewall_that_lets_their_host_pass(here, limit):
    with dropping_forwarded_packets([here.site.lab.machines[WORKER]]):
        assert_named(here, limit, "pods on m4 reach no pod on other hosts, unlike their host")
    here.told("the pod to reach a Service", lambda: tenant_reaches_a_service(here), 30)


def test_pods_under_a_deny_all_policy_in_every_namespace_raise_no_alarm(here):
    """The lab's agent enforces nothing in containers. So a rule drops what the policies forbid: all that hosts forward for pods."""
    with deny_all(here.cluster()), dropping_forwarded_packets(here.site.lab.machines.values()):
        assert not tenant_reaches_a_service(here)
        end = time.monotonic() + 100
        while time.monotonic() < end:
            assert is_ready_without_alarm(here)
            time.sleep(1)


# --- etcd --------------------------------------------------------------------------------------------------------------


def quotas(here, address=lambda _machine: "127.0.0.1"):
    """Returns the quota with which each member runs."""
    machines = (here.site.lab.machines[name] for name in CONTROL_PLANE)
    answers = (each.exec(f"curl -s http://{address(each)}:2381/metrics | grep ^etcd_server_quota_backend_bytes") for each in machines)
    return [int(float(answer.stdout.split()[1])) for answer in answers]


def writing(here):
    cluster = here.cluster()
    cluster.kubectl("delete", "configmap", "traffic", "--ignore-not-found")
    addresses = [here.site.lab.machines[name].address for name in CONTROL_PLANE]
    return ApiClient(cluster.kubeconfig, lambda: addresses, here.site.folder)


def test_etcd_that_is_full_takes_writes_again_with_a_higher_quota(here):
    cluster = here.cluster()
    ballast = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "ballast-"}, "data": {"text": "x" * 900_000}}

    def is_beyond_repair():
        """A defragmentation makes room until the objects themselves fill the quota."""
        cluster.kubectl("create", "-f", "-", stdin=json.dumps(ballast), check=False)
        return "still uses 90%" in here.condition("Stalled")["message"]

    here.told("Stalled", is_beyond_repair, 420)
    here.apply(with_etcd(here, 128 * MIB))
    here.ready()
    assert quotas(here) == [128 * MIB] * len(CONTROL_PLANE)
    assert ("done", "etcd-quota") in journal(here.site.lab.machines["m1"])
    cluster.kubectl("create", "configmap", "written-again")


def test_etcd_refuses_a_value_that_is_taken_back_and_then_is_tuned_without_a_failed_write(here):
    before, quota = quotas(here), 4096 * MIB
    with writing(here) as client:
        here.apply(with_etcd(here, quota, heartbeat_interval=500))
        here.told("Stalled", lambda: "has returned to its former settings" in here.condition("Stalled")["message"], 400)
        message = here.condition("Stalled")["message"]
        print(message)  # noqa: T201 - for people who read the output
        assert "should be at least as 5 times as --heartbeat-interval" in message
        assert quotas(here) == before
        assert "heartbeat" not in here.cluster().kubectl("-n", "kube-system", "get", "configmap", "kubeadm-config", "-o", "yaml")

        began = time.monotonic()
        here.apply(with_etcd(here, quota, heartbeat_interval=200, election_timeout=2000, listen_metrics_urls="http://0.0.0.0:2381"))
        ready_without_alarm(here)
    print(f"{time.monotonic() - began:.0f} s, {client.writes} writes, {client.retries} retries, slowest {client.longest:.1f} s")  # noqa: T201
    assert (client.failures, client.writes > 50) == ([], True)
    assert quotas(here, lambda machine: machine.address) == [quota] * len(CONTROL_PLANE)
