"""The kubelet's flags in a running cluster, and what a change of settings says of edits to CoreDNS and kube-proxy."""

import json

import pytest

from labkit.kubelets import running_settings
from labkit.product import LAB_KUBEADM
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

IMAGES = (f"kubernetes:{KUBERNETES}", "lab-cni:v1")
HOSTS = ("m1", "m2")
NODE_LOCAL_DNS = ["169.254.20.10"]


def document(here, flags, kubelet=None, **spec):
    registration = {"nodeRegistration": {"kubeletExtraArgs": [{"name": name, "value": value} for name, value in flags.items()]}}
    kubeadm = {**LAB_KUBEADM, "init": registration, "join": registration, "kubelet": LAB_KUBEADM["kubelet"] | (kubelet or {})}
    return here.site.document(["m1"], ["m2"], images=IMAGES, kubeadm=kubeadm, **spec)


def kubelets(here):
    """Returns the process ID and the command line of each kubelet."""
    script = "pid=$(systemctl show -p MainPID --value kubelet) && echo $pid && tr '\\0' ' ' </proc/$pid/cmdline"
    return {name: here.site.lab.machines[name].exec(script).stdout.decode().split() for name in HOSTS}


def edit_add_ons_by_hand(cluster):
    cluster.kubectl("-n", "kube-system", "set", "resources", "deployment/coredns", "--limits=memory=600Mi")
    cluster.kubectl("-n", "kube-system", "scale", "deployment/coredns", "--replicas=1")
    settings = cluster.get("configmap", "kube-proxy", "-n", "kube-system")["data"]["config.conf"]
    patch = {"data": {"config.conf": settings.replace("strictARP: false", "strictARP: true")}}
    cluster.kubectl("-n", "kube-system", "patch", "configmap", "kube-proxy", "-p", json.dumps(patch))


def overwritten(here):
    return [text for text in here.get()["status"].get("warnings", ()) if "overwrites" in text]


def test_a_new_flag_reaches_all_joined_hosts_and_a_wrong_one_stops_at_the_first(managed):
    here = managed(2, images=IMAGES)
    here.apply(document(here, {"event-qps": "7"}))
    here.ready()
    cluster = here.cluster()
    edit_add_ons_by_hand(cluster)
    wanted = {"registry-qps": "9"}
    here.apply(document(here, wanted, rollout={"approval": "Manual"}))
    dns, proxy = here.told("the warnings of edits by hand", lambda: overwritten(here), 60)
    assert ("(containers.resources.limits.memory)" in dns, "(ipvs.strictARP)" in proxy) == (True, True), (dns, proxy)

    here.apply(document(here, wanted, {"clusterDNS": NODE_LOCAL_DNS}))
    here.ready(seconds=300)
    before = kubelets(here)
    for name, words in before.items():
        settings = running_settings(cluster, name)
        assert (settings["registryPullQPS"], settings["clusterDNS"]) == (9, NODE_LOCAL_DNS)
        assert "--event-qps=7" not in words
        assert f"--node-ip={here.site.lab.machines[name].address}" in words
    assert "600Mi" not in json.dumps(cluster.get("deployment", "coredns", "-n", "kube-system")["spec"]), "the warning was true"

    here.apply(document(here, wanted | {"no-such-flag": "1"}, {"clusterDNS": NODE_LOCAL_DNS}))
    message = here.stalled("SettingsFailed", seconds=180)["message"]
    assert "unknown flag: --no-such-flag" in message
    after = kubelets(here)
    assert after["m2"] == before["m2"], "its kubelet was not even restarted"
    assert after["m1"][1:] == before["m1"][1:]
    assert running_settings(cluster, "m1")["registryPullQPS"] == 9
    here.apply(document(here, wanted, {"clusterDNS": NODE_LOCAL_DNS}))
    here.ready(seconds=240)
