"""What the commands of application images wait for."""

from dataclasses import replace

import pytest

from sealcluster.core.images.resolved import CNI_CONFIG_LAST, NETWORK, ImageInfo
from sealcluster.phases.application_images import ApplicationImages
from sealcluster.rules.add_ons.order import KUBE_PROXY_START
from tables import in_words
from unit.core.views import host, running_view

REGISTRY = "the registry to hold the images"


def waits_for(*, network, kube_proxy=False, joined=(), cni_config_last="false"):
    """What an application image waits for, and which hosts are observed meanwhile. The cluster has m1, and these of its workers w1 and w2."""
    cluster = running_view(1, workers=2)
    hosts = {str(h.name): host(h, joined=str(h.name) in ("m1", *joined)) for h in cluster.spec.hosts}
    hosts["m1"] = replace(hosts["m1"], facts=replace(hosts["m1"].facts, listening=frozenset({10256} if kube_proxy else ())))
    labels = {NETWORK: "true", CNI_CONFIG_LAST: cni_config_last} if network else {}
    image = ImageInfo("r/x:v1", "x", "sha256:1", "amd64", "application", labels=labels, commands=("true",))
    (action,) = ApplicationImages().plan(replace(cluster, hosts=hosts, images={"amd64": (image,)})).actions
    return in_words(action.waiting_for), action.watch


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        ({}, (KUBE_PROXY_START, ("m1",))),
        ({"kube_proxy": True}, (REGISTRY, ())),
        ({"joined": ("w1",)}, (REGISTRY, ())),
        ({"cni_config_last": "true"}, (REGISTRY, ())),
    ],
    ids=["CoreDNS would hang", "kube-proxy runs", "without kube-proxy", "its pods wait themselves"],
)
def test_the_pod_network_waits_for_kube_proxy_and_not_for_the_slowest_host(state, expected):
    assert waits_for(network=True, **state) == in_words(expected)


def test_other_applications_wait_for_all_hosts():
    assert waits_for(network=False, kube_proxy=True, joined=("w1",)) == ("w2 to join", ())
    assert waits_for(network=False, joined=("w1", "w2")) == (REGISTRY, ())
