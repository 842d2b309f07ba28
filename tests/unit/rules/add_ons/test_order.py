"""What an application waits for."""

from dataclasses import replace

from sealcluster.core.add_ons.add_on import ADD_ON, AddOnFacts
from sealcluster.core.images.resolved import CNI_CONFIG_LAST
from sealcluster.core.state.add_ons import GuestRecord
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.rules.add_ons.inputs import wanted_add_on
from sealcluster.rules.add_ons.order import lacks_pod_network, wait_for_cluster, wait_for_earlier_add_on, wait_for_unreachable_runner
from tables import in_words, table
from unit.rules.installed import (
    BLANK,
    CLAIMED,
    FLANNEL,
    FULL_REGISTRY,
    INSTALLED,
    KUBERNETES,
    NOW,
    OUTDATED,
    UNREACHABLE,
    application,
    combined,
    failure,
    kubernetes,
    view_of,
)

HELM, SHOP = application("helm"), application("shop")
BASE = {"images": (KUBERNETES, HELM, FLANNEL, SHOP), "m1": FULL_REGISTRY}
RUNS = GuestRecord("d", -1, "w1")


@table(
    "record, host, waits",
    {
        "they may still run": (RUNS, UNREACHABLE | {"unreachable_for": 1859}, True),
        "their time is over": (RUNS, UNREACHABLE | {"unreachable_for": 1860}, False),
        "the host answers": (RUNS, {}, False),
        "the host has left": (RUNS, None, False),
        "they have failed": (replace(RUNS, rc=1), UNREACHABLE, False),
        "they never began": (None, UNREACHABLE, False),
    },
)
def test_commands_never_run_on_two_hosts_at_once(record, host, waits):
    view = view_of(BASE, {"w1": host, "state": {"guests": {"shop": record} if record else {}}})
    wait = "w1 to answer, for at most 31 minutes: the commands may still run there"
    assert in_words(wait_for_unreachable_runner(view, SHOP)) == (wait if waits else None)


EMPTY_REGISTRY = {"m1": {"ran": {"registry-tree": None}}}
CLAIMED_LATER = combined(CLAIMED, {"ran": {"claim": {"time": 2.0}}})
LACKS_TAR = BLANK | {"tools_missing": frozenset({"tar"}), "distribution": ("debian",)}


@table(
    "situation, wait",
    {
        "all is ready": ({}, None),
        "the init is not on record": ({"state": {"init": InitRecord()}}, "a reachable API server"),
        "no API server answers": ({"cluster": {"ready_control_plane": frozenset()}}, "a reachable API server"),
        "the control plane is being upgraded": ({"m1": OUTDATED}, "m1 to be updated"),
        "a further round of the upgrade follows": ({"later_stages": {"amd64": (kubernetes("v1.37.3"),)}}, "Kubernetes v1.37.3"),
        "the registry lacks the images": (EMPTY_REGISTRY, "the registry to hold the images"),
        "the registry's host keeps failing": (EMPTY_REGISTRY | failure("distribute-registry/m1/fill"), None),
        "a worker is not claimed yet": ({"w2": BLANK}, "w2 to join"),
        "preflight excludes it": ({"w2": LACKS_TAR}, None),
        "it gets its packages": ({"w2": LACKS_TAR, "spec": {"installPackages": True}}, "w2 to join"),
        "preflight holds the whole cluster": ({"w1": BLANK, "w2": BLANK | {"hostname": "w1"}}, "w1 to join"),
        "preflight excludes it after its scripts": ({"w1": CLAIMED | {"entry": {"preparing": True}, "cpus": 0}}, None),
        "it fails a check that is not asked again": ({"w1": CLAIMED | {"skew": 3600.0}, "w2": LACKS_TAR}, "w1 to join"),
        "it fails one that is": ({"w1": CLAIMED | {"cpus": 0}}, None),
        "its actions keep failing": ({"w1": CLAIMED} | failure("bootstrap/w1/init"), None),
        "less than half of the new workers have joined": ({"w2": CLAIMED, "w3": CLAIMED}, "w2 to join"),
        "half have joined, and the rest still download": ({"w2": CLAIMED}, None),
        "the rest are about to join": ({"w2": combined(INSTALLED, {"ran": {"pull": "d"}})}, "w2 to join"),
        "workers from before the last claim do not count": ({"w2": {}, "w3": CLAIMED, "w4": CLAIMED_LATER}, "w3 to join"),
        "a control-plane host is always awaited": ({"m2": CLAIMED}, "m2 to join"),
    },
)
def test_what_an_application_waits_for(situation, wait):
    assert in_words(wait_for_cluster(view_of(BASE, situation), SHOP)) == wait


NO_DNS = {"cluster": {"dns_ready": False}}


@table(
    "situation, image, waits",
    {
        "a new cluster lacks its network": (NO_DNS, FLANNEL, False),
        "pods have another network": ({}, FLANNEL, True),
        "its commands have run before": (NO_DNS | {"state": {"guests": {FLANNEL.name: replace(RUNS, rc=0)}}}, FLANNEL, True),
        "it is no network": (NO_DNS, SHOP, True),
    },
)
def test_only_the_first_pod_network_precedes_the_update_of_the_control_plane(situation, image, waits):
    assert (in_words(wait_for_cluster(view_of(BASE, {"m1": OUTDATED}, situation), image)) == "m1 to be updated") is waits


WITH_PROXY = {"m1": {"listening": frozenset({10256})}}


@table(
    "image, situation, wait",
    {
        "Services do not work yet": (FLANNEL, {}, "kube-proxy to start"),
        "kube-proxy runs": (FLANNEL, WITH_PROXY, None),
        "a second host has joined without it": (FLANNEL, {"w2": {}}, None),
        "its pods wait for Services themselves": (replace(FLANNEL, labels={CNI_CONFIG_LAST: "true"}), {}, None),
        "an image before the pod network": (HELM, WITH_PROXY, None),
        "an image after it": (SHOP, WITH_PROXY, "w1 to join"),
    },
)
def test_the_pod_network_does_not_wait_for_joins(image, situation, wait):
    assert in_words(wait_for_cluster(view_of(BASE, {"w1": BLANK}, situation), image)) == wait


OPERATOR = application("operator", labels={ADD_ON: "true"})
STARTS = {"unready": ("no pod",), "lacks_pods": True}


@table(
    "images, facts, waits",
    {
        "its pods start": ((OPERATOR, SHOP), STARTS, True),
        "it was not observed yet": ((OPERATOR, SHOP), {"recorded_at": None}, True),
        "only its custom resources are not ready": ((OPERATOR, SHOP), STARTS | {"lacks_pods": False}, False),
        "its pods fail": ((OPERATOR, SHOP), STARTS | {"failing": True}, False),
        "it comes later": ((SHOP, OPERATOR), STARTS, False),
        "it is no add-on": ((application("operator"), SHOP), STARTS, False),
        "the pod network follows": ((OPERATOR, SHOP, FLANNEL), STARTS, False),
        "a built-in add-on needs no other": ((OPERATOR, replace(SHOP, ref="traefik:v3.7.20")), STARTS, False),
    },
)
def test_an_add_on_waits_for_the_webhooks_of_an_earlier_one(images, facts, waits):
    base = {"images": (KUBERNETES, *images)}
    applied = wanted_add_on(view_of(base), "operator").digest
    record, observed = GuestRecord(applied, 0, time=NOW), replace(AddOnFacts(NOW, applied), **facts)
    view = view_of(base, {"state": {"guests": {"operator": record}}, "cluster": {"add_ons": {"operator": observed}}})
    [shop] = [image for image in images if image.name == "shop"]
    assert in_words(wait_for_earlier_add_on(view, shop)) == ("the add-on operator to start" if waits else None)


@table(
    "situation, lacks",
    {
        "it was never applied": ({}, True),
        "it is being applied": ({"state": {"guests": {"flannel": RUNS}}}, True),
        "it is applied": ({"state": {"guests": {"flannel": GuestRecord("d", 0)}}}, False),
        "the spec has none": ({"images": (KUBERNETES, SHOP)}, False),
    },
)
def test_whether_the_pod_network_is_still_to_come(situation, lacks):
    assert lacks_pod_network(view_of(BASE, situation)) is lacks
