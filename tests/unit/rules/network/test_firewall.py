"""Whose firewall is opened, and who waits for that."""

from sealcluster.core.facts import Owner
from sealcluster.core.plan import Action
from sealcluster.rules.network.firewall import (
    DEVICES,
    LABEL,
    OPEN,
    follows_cluster,
    may_be_opened,
    opening,
    pod_ways,
    public_port,
    rules_digest,
    wait_before_claims,
)
from tables import in_words, table
from unit.core import views
from unit.rules.installed import (
    BLANK,
    CLAIMED,
    FLANNEL,
    IN_MAINTENANCE,
    KUBERNETES,
    NO_IMAGES,
    REMOVED,
    STARTED,
    THREE_SERVERS,
    UNREACHABLE,
    ask,
    combined,
    failure,
    kubernetes,
    view_of,
)

BASE = {"images": (kubernetes(labels={LABEL: "true"}), FLANNEL), "m2": {"firewalls": ("ufw",)}}
OPENED = {"ran": {"firewall": rules_digest}, "firewall_intact": True}
OF_SEALOS = {"images": (KUBERNETES,)}
HANDS_OFF = {"spec": {"env": {"manageFirewall": "false"}}}


@table(
    "host, situation, is_due, may_be_due",
    {
        "it has no rules yet": ({}, {}, True, True),
        "it has the rules": (OPENED, {}, False, False),
        "their action has not ended": (OPENED, {"running": {"m2": Action("firewall", OPEN, "m2")}}, True, True),
        "somebody has changed them": (OPENED | {"firewall_intact": False}, {}, True, True),
        "they are for other hosts": (OPENED | {"ran": {"firewall": "other"}}, {}, True, True),
        "no firewall is on": ({"firewalls": ()}, {}, False, False),
        "it does not answer": (UNREACHABLE, {}, False, False),
        "it is left to the user": (HANDS_OFF, {}, False, False),
        "the image stops it": (BLANK, OF_SEALOS, False, False),
        "our rules are kept up with any image": ({"ran": {"firewall": "other"}}, OF_SEALOS, True, True),
        "the images of a new host are unknown": (BLANK, NO_IMAGES, False, True),
        "that host has no firewall": (BLANK | {"firewalls": ()}, NO_IMAGES, False, False),
        "that host is left to the user": (BLANK | HANDS_OFF, NO_IMAGES, False, False),
        "that host has its rules": (combined(CLAIMED, OPENED), NO_IMAGES, False, False),
        "a host has joined without rules": ({}, NO_IMAGES, False, False),
    },
)
def test_whether_a_firewall_is_to_be_opened(host, situation, is_due, may_be_due):
    view = view_of(BASE, {"m2": host}, situation)
    assert (opening(view, view.hosts["m2"]), may_be_opened(view, view.hosts["m2"])) == (is_due, may_be_due)


BUILT_IN_FLANNEL, BUILT_IN_CILIUM = {"ref": "flannel:v0.28.11"}, {"ref": "cilium:v1.20.5"}
CALICO = {"ref": "chart:https://docs.tigera.io/calico/charts/tigera-operator:v3.31.3"}
HOST_GW = {"env": {"flannelBackend": "host-gw"}}
FROM_A_SECRET = {"valuesFrom": [{"secretKeyRef": {"name": "cilium", "key": "values"}}]}
ALL_PLUGINS = "flannel cilium calico"


def view_with(entries, settings):
    images = [{"name": f"image-{place}", **entry} for place, entry in enumerate([{"ref": "kubernetes:v1.34.3"}, *entries])]
    spec = views.spec(1, 0, images=images, **settings)
    return views.view(spec, {"m1": views.host(spec.hosts[0], firewalls=("ufw",))})


@table(
    "entries, settings, plugins, has_link",
    {
        "Flannel": ([BUILT_IN_FLANNEL], {}, "flannel", False),
        "Flannel with WireGuard": ([BUILT_IN_FLANNEL | {"env": {"flannelBackend": "wireguard"}}], {}, "flannel", False),
        "Flannel with plain routes": ([BUILT_IN_FLANNEL | HOST_GW], {}, "flannel", True),
        "the same for all images": ([BUILT_IN_FLANNEL], HOST_GW, "flannel", True),
        "Flannel with another command": ([BUILT_IN_FLANNEL | {"args": ["true"]}], {}, "flannel", True),
        "a config edits manifests": ([BUILT_IN_FLANNEL], {"configs": [{"path": "manifests/flannel.yaml", "data": "a"}]}, "flannel", True),
        "a config edits another file": ([BUILT_IN_FLANNEL], {"configs": [{"path": "etc/config.toml", "data": "a"}]}, "flannel", False),
        "somebody's image of Flannel": ([{"ref": "registry.example/flannel:v1"}], {}, "flannel", True),
        "Calico adds policies to Flannel": ([BUILT_IN_FLANNEL, CALICO | {"podNetwork": False}], {}, "flannel calico", False),
        "Cilium": ([BUILT_IN_CILIUM | {"values": {"replaceKubeProxy": True}}], {}, "cilium", False),
        "Cilium with values for its chart": (
            [BUILT_IN_CILIUM | {"values": {"chartValues": {"routingMode": "native"}}}],
            {},
            "cilium",
            True,
        ),
        "Cilium with values in a Secret": ([BUILT_IN_CILIUM | FROM_A_SECRET], {}, "cilium", True),
        "Calico": ([CALICO], {}, "calico", True),
        "an unknown plugin": ([{"ref": "registry.example/lab-cni:v1", "podNetwork": True}], {}, ALL_PLUGINS, True),
        "the user installs one": ([], {}, ALL_PLUGINS, True),
    },
)
def test_on_which_interfaces_pods_are_admitted(entries, settings, plugins, has_link):
    view = view_with(entries, settings)
    host = view.hosts["m1"]
    assert pod_ways(view, host) == (tuple(name for each in plugins.split() for name in DEVICES[each]), (host.node_ip,) * has_link)


def test_other_interfaces_need_new_rules():
    settings = [BUILT_IN_FLANNEL, BUILT_IN_FLANNEL | HOST_GW, BUILT_IN_CILIUM]
    assert len({rules_digest(view, view.hosts["m1"]) for view in (view_with([entry], {}) for entry in settings)}) == len(settings)


@table("name, port", {"a control-plane host": ("m1", 6443), "a worker": ("w1", 0)})
def test_only_the_api_is_open_to_everybody(name, port):
    assert ask(public_port, name) == port


@table(
    "host, follows",
    {
        "it is claimed": (CLAIMED, True),
        "it is in maintenance": (IN_MAINTENANCE, True),
        "it is leaving": (REMOVED, True),
        "it has left": (REMOVED | CLAIMED, False),
        "it is not claimed": (BLANK, False),
        "its claim was interrupted": ({"ran": {"claim": STARTED}}, False),
        "it is not on record": ({"entry": None}, False),
        "it is another cluster's": ({"owner": Owner("other", "m2")}, False),
        "it is ours under another name": ({"owner": Owner(views.CLUSTER_ID, "old")}, False),
    },
)
def test_whose_rules_follow_the_cluster(host, follows):
    assert ask(follows_cluster, "m2", THREE_SERVERS, {"m2": host}) is follows


@table(
    "situation, wait",
    {
        "a control-plane host would block them": ({}, "the firewall of m2 to open"),
        "it is open": ({"m2": OPENED}, None),
        "opening it fails": (failure("firewall/m2/open"), None),
        "it is not ours to open": ({"m2": {"entry": None}}, None),
    },
)
def test_what_the_claims_of_new_hosts_wait_for(situation, wait):
    assert in_words(wait_before_claims(view_of(BASE, situation))) == wait
