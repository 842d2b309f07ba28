"""Faults that leave old things working are named with their cause within five minutes. Hung proxies heal, and nothing reboots.

The tests share one cluster of 1+3 that allows every repair. The faults of a round lie side by side, each on a host of its own, and each has its own
test. At most two hosts are sick at a time, because more would get no restart. Each fault is undone whatever its result.
"""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from labkit.firmware import firmware
from labkit.product import IMAGES, wait_for
from labkit.sickness import FAULTS, FIVE_MINUTES, Fault, assert_a_pod_starts, assert_named, repairs, run
from sealab import faults
from sealab.mirror import FLANNEL

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

HOSTS = ("m1", "m2", "m3", "m4")
SYSTEM = ("-n", "kube-system")
RESUME_PROXIES = "for name in kube-proxy haproxy; do kill -CONT $(pidof $name) || true; done"
CLOSE_KUBELET = (
    "nft 'add table ip fault; add chain ip fault in { type filter hook input priority -10; }; add rule ip fault in tcp dport 10250 drop'"
)
# Its container's /etc/hosts leads it to a closed port, and its connection is reset. The kubelet writes that file anew for the next container.
LOST_API = Fault(
    "echo 127.0.0.9 apiserver.cluster.local >/proc/$(pidof kube-proxy)/root/etc/hosts && "
    """ports=$(ss -Htnp dport = :6443 | awk '/"kube-proxy"/ { sub(/.*:/, "", $4); printf "%s,", $4 }') && """
    'nft "add table ip lost; add chain ip lost out { type filter hook output priority -10; }; '
    'add rule ip lost out tcp sport { $ports } tcp dport 6443 reject with tcp reset"',
    "kube-proxy does not follow changes of Services",
    undo="nft delete table ip lost; ! grep -qs 127.0.0.9 /proc/$(pidof kube-proxy)/root/etc/hosts || kill $(pidof kube-proxy)",
)


@pytest.fixture(scope="module")
def here(module_managed):
    images = (IMAGES[0], FLANNEL)
    managed = module_managed(len(HOSTS), images=images)
    settings = {"hostRepair": {"rebuild": True}, "endpoint": {"loadBalancer": "haproxy"}}
    managed.apply(managed.site.document(HOSTS[:1], HOSTS[1:], images=images, **settings))
    managed.ready(seconds=900)
    with firmware(managed.site.lab, faults):
        yield managed


@pytest.fixture(scope="module")
def cluster(here):
    """Provides one client for all threads, because each new one writes the kubeconfig again."""
    return here.cluster()


@pytest.fixture(scope="module", autouse=True)
def first_boots(here):
    return boots(here)


def boots(here):
    """Returns the boot ID of each machine, with the start time of its first process."""
    return {host: run(here, host, "cat /proc/sys/kernel/random/boot_id; cut -d ' ' -f 22 /proc/1/stat") for host in HOSTS}


@contextmanager
def broken(here, host, command, undo):
    try:
        run(here, host, command)
        yield
    finally:
        run(here, host, undo)


def new_service(cluster, name):
    """Creates a Service for the API server, and returns its address."""
    return cluster.kubectl(*SYSTEM, "expose", "pod", "kube-apiserver-m1", f"--name={name}", "--port=6443", "-o=jsonpath={.spec.clusterIP}")


def reaches(here, host, address):
    return here.site.lab.machines[host].exec(f"timeout 2 bash -c 'exec 3<>/dev/tcp/{address}/6443'", check=False).returncode == 0


def misses_a_new_service(here, cluster, host):
    address = new_service(cluster, f"for-{host}-{time.monotonic_ns()}")
    wait_for("the new Service on a healthy host", lambda: reaches(here, "m1", address), 60)
    return not any(reaches(here, host, address) for _ in range(3))


def has_logs(cluster, host):
    (pod,) = (pod for pod in cluster.pods("k8s-app=kube-proxy", "kube-system") if pod["spec"]["nodeName"] == host)
    return bool(cluster.kubectl(*SYSTEM, "logs", pod["metadata"]["name"], "--tail=1", "--request-timeout=10s", check=False))


def proxy_fails_and_heals(here, cluster, host, fault):
    with broken(here, host, fault.command, fault.undo or RESUME_PROXIES), ThreadPoolExecutor() as threads:
        began = time.monotonic()
        named = threads.submit(assert_named, here, f"{host}: {fault.words}", FIVE_MINUTES)
        wait_for(f"a new Service that {host} misses", lambda: misses_a_new_service(here, cluster, host), 90)
        named.result()
        address = new_service(cluster, f"new-for-{host}")
        wait_for(f"the new Service on {host}", lambda: reaches(here, host, address), FIVE_MINUTES, every=3)
        wait_for(f"the Node {host}", lambda: host in cluster.ready_nodes(), 120, every=3)
        print(f"healed after {time.monotonic() - began:.0f} s: {fault.words}", flush=True)  # noqa: T201 - shown with -s
    assert repairs(here.site.lab.machines)[host] == ["restart"]


def kubelet_port_is_closed(here, cluster, host):
    with broken(here, host, CLOSE_KUBELET, "nft delete table ip fault"):
        assert_named(here, f"does not reach the kubelet of {host}: .*10250", FIVE_MINUTES)
        assert not has_logs(cluster, host)
        assert host in cluster.ready_nodes()
    wait_for("kubectl logs", lambda: has_logs(cluster, host), 90, every=3)
    assert host not in repairs(here.site.lab.machines)


def cni_plugin_hangs(here, host):
    fault = FAULTS["hung-cni-plugin"]
    with broken(here, host, fault.command, fault.undo):
        assert_named(here, f"{host}: {fault.words}", FIVE_MINUTES)


def corefile_has_a_typo(here, cluster):
    def start_with(corefile):
        cluster.kubectl(*SYSTEM, "patch", "configmap", "coredns", "-p", json.dumps({"data": {"Corefile": corefile}}))
        cluster.kubectl(*SYSTEM, "delete", "pods", "-l", "k8s-app=kube-dns", "--wait=false")

    good = cluster.get(*SYSTEM, "configmap", "coredns")["data"]["Corefile"]
    try:
        start_with(good.replace("errors", "erors"))
        assert_named(here, "coredns.* keeps crashing .*Unknown directive 'erors'", FIVE_MINUTES)
        assert here.condition("NetworkHealthy")["reason"] == "NetworkUnhealthy"
        assert here.condition("Ready")["reason"] != "NodesNotReady"
        assert not cluster.get(*SYSTEM, "deployment", "coredns")["status"].get("readyReplicas")
    finally:
        start_with(good)


@pytest.fixture(scope="module")
def first_round(here, cluster):
    with ThreadPoolExecutor() as threads:
        return {
            "hung-kube-proxy": threads.submit(proxy_fails_and_heals, here, cluster, "m2", FAULTS["hung-kube-proxy"]),
            "hung-haproxy": threads.submit(proxy_fails_and_heals, here, cluster, "m3", FAULTS["hung-haproxy"]),
            "closed-kubelet-port": threads.submit(kubelet_port_is_closed, here, cluster, "m4"),
        }


@pytest.fixture(scope="module")
def second_round(here, cluster):
    here.ready(seconds=FIVE_MINUTES)
    cluster.kubectl("cordon", "m2")  # a pod of CoreDNS would not get as far as its Corefile there
    with ThreadPoolExecutor() as threads:
        results = {
            "hung-cni-plugin": threads.submit(cni_plugin_hangs, here, "m2"),
            "mistyped-corefile": threads.submit(corefile_has_a_typo, here, cluster),
            "kube-proxy-without-api": threads.submit(proxy_fails_and_heals, here, cluster, "m4", LOST_API),
        }
    cluster.kubectl("uncordon", "m2")
    return results


@pytest.mark.parametrize("fault", ["hung-kube-proxy", "hung-haproxy", "closed-kubelet-port"])
def test_a_fault_of_the_first_round_is_named_and_a_proxy_heals(first_round, fault):
    assert first_round[fault].result() is None


@pytest.mark.parametrize("fault", ["hung-cni-plugin", "mistyped-corefile", "kube-proxy-without-api"])
def test_a_fault_of_the_second_round_is_named_and_a_proxy_heals(second_round, fault):
    assert second_round[fault].result() is None


def test_a_hung_registry_is_named_and_restarted(here):
    here.ready(seconds=FIVE_MINUTES)
    with broken(here, "m1", "systemctl kill -s STOP registry", "systemctl kill -s CONT registry"):
        assert_named(here, "m1: registry.service runs but does not answer", FIVE_MINUTES)
        here.ready(seconds=FIVE_MINUTES)
        assert repairs(here.site.lab.machines)["m1"][-1] == "restart"


def test_the_error_of_kube_proxies_without_their_role_is_quoted_and_no_repair_is_offered(here, cluster):
    def stalled_together():
        message = here.condition("Stalled").get("message", "")
        return "fail together" in message and message

    cluster.kubectl("delete", "clusterrolebinding", "kubeadm:node-proxier")
    try:
        run(here, "m1", "kill -KILL $(pidof kube-apiserver)")  # open watches would go on for up to ten minutes
        message = wait_for("Stalled with a common cause", stalled_together, 2 * FIVE_MINUTES, every=5)
        assert "forbidden" in message
        assert "rebuild" not in message
    finally:
        binding = ("kubeadm:node-proxier", "--clusterrole=system:node-proxier", "--serviceaccount=kube-system:kube-proxy")
        cluster.kubectl("create", "clusterrolebinding", *binding)
    here.ready(seconds=FIVE_MINUTES)


def test_a_typo_for_the_kubelet_of_the_only_control_plane_host_is_left_to_a_person_while_the_api_serves(here, cluster):
    fault = FAULTS["mistyped-kubelet-flag"]
    api_server = run(here, "m1", "pidof kube-apiserver")

    def is_stalled_while_the_api_serves():
        cluster.kubectl("annotate", "--overwrite", "namespace", "default", f"written={time.time()}")
        stalled = here.condition("Stalled")
        return stalled.get("status") == "True" and "--max-podz" in stalled["message"]

    with broken(here, "m1", fault.command, fault.undo):
        assert_named(here, f"m1: {fault.words}", FIVE_MINUTES)
        wait_for("Stalled with the cause", is_stalled_while_the_api_serves, FIVE_MINUTES, every=5)
        assert here.condition("Stalled")["reason"] == "HostNeedsRepair"
        assert run(here, "m1", "pidof kube-apiserver") == api_server


def test_the_cluster_is_ready_again_and_no_host_has_rebooted(here, first_boots):
    assert boots(here) == first_boots
    assert {step for steps in repairs(here.site.lab.machines).values() for step in steps} <= {"restart"}
    here.ready(seconds=FIVE_MINUTES)
    assert_a_pod_starts(here, "m2")
