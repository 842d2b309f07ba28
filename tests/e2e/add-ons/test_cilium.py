"""The built-in Cilium carries traffic and enforces policies, with and without kube-proxy, and is cleaned from released hosts."""

import json

import pytest

from labkit.add_ons import apply
from labkit.built_in import HELLO, mirror_of
from labkit.cleanliness import Intended, assert_clean, picture
from labkit.cluster import Cluster
from labkit.manifests import ROOT
from labkit.product import wait_for
from sealab.machines.systems import SUDO_USER
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]  # Cilium may have to be built first

SHIELD_THE_KERNEL = """\
for name in unprivileged_bpf_disabled timer_migration; do
  cat /proc/sys/kernel/$name >/run/$name && mount --bind /run/$name /proc/sys/kernel/$name || exit
done
"""
"""The agent changes these two settings, and containers share their kernel with the computer."""
CAPABILITIES = ["CHOWN", "KILL", "NET_ADMIN", "NET_RAW", "IPC_LOCK", "SYS_ADMIN", "DAC_OVERRIDE", "FOWNER", "SETGID", "SETUID", "SYSLOG"]
"""Cilium's own list without SYS_MODULE and SYS_RESOURCE, which a container may lack."""
LAB_VALUES = {"l7Proxy": False, "securityContext": {"capabilities": {"ciliumAgent": CAPABILITIES, "cleanCiliumState": CAPABILITIES}}}
UNTIL_THE_NEXT_BOOT = (
    Intended("nft table ip raw: new", "an empty table of iptables; rules in it would be differences of their own"),
    Intended("mounts /sys/fs/bpf bpf: new", "outside containers, systemd has mounted it, and other programs use it too"),
)
DENY_ALL = {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "deny"}, "spec": {"podSelector": {}}}


@pytest.mark.parametrize("has_kube_proxy", [True, False], ids=["with kube-proxy", "alone"])
def test_pods_reach_services_until_a_policy_forbids_it(site, has_kube_proxy):
    here = site(2, images=["hello:v1"])
    machines = here.lab.machines
    for machine in machines.values():
        machine.exec(SHIELD_THE_KERNEL)
    before = {name: picture(machine) for name, machine in machines.items()}
    images = [f"kubernetes:{KUBERNETES}", here.registry.ref("hello:v1"), "--network", "cilium"]
    values = ["--set", f"cilium.chartValues={json.dumps(LAB_VALUES)}", "--set", f"cilium.replaceKubeProxy={json.dumps(not has_kube_proxy)}"]
    hosts = [
        "--user",
        SUDO_USER,
        "--masters",
        machines["m1"].address,
        "--nodes",
        machines["m2"].address,
        "--config-file",
        str(ROOT / "hack/lab/kubeadm.yaml"),
    ]
    with mirror_of(KUBERNETES, add_ons=["cilium"]) as mirror:
        here.cli("run", *images, *values, *hosts, "--mirror", mirror.url, *here.flags(), timeout=1500)
        cluster = Cluster(here.kubeconfig("default"))
        assert bool(cluster.kubectl("get", "daemonset", "-n", "kube-system", "kube-proxy", "--ignore-not-found")) == has_kube_proxy
        nodes = ("default-m1", "default-w1")
        for node in nodes:
            spec = {"nodeName": node, "terminationGracePeriodSeconds": 1}
            cluster.kubectl("run", node, f"--image={HELLO}", "--overrides", json.dumps({"spec": spec}))
        cluster.kubectl("wait", "--for=condition=Ready", "--timeout=300s", "pod", *nodes, timeout=310)

        def answered():
            url = "http://hello.default.svc.cluster.local/"
            answers = [cluster.kubectl("exec", node, "--", "/hello", "get", url, check=False) for node in nodes]
            return [answer.startswith("hello from hello-") for answer in answers]

        wait_for("the Service to answer on both hosts", lambda: all(answered()), 180)
        apply(cluster, json.dumps(DENY_ALL))
        wait_for("the policy to block", lambda: not any(answered()), 180)
        here.cli("delete", "default", "--reset", "--yes", "--state", str(here.folder / "state"))
    assert_clean(before, {name: picture(machine) for name, machine in machines.items()}, *UNTIL_THE_NEXT_BOOT)
