"""Which connections are tested for a new host, and what it waits for until they have a result."""

from dataclasses import replace

from sealcluster.core.network.reach import Circumstances, Finding, Link, Reply
from sealcluster.core.state.etcd import RestoreRecord
from sealcluster.core.state.images import ImageRecord
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.rules.preflight.links import Demand, demands, is_new, servers
from sealcluster.rules.preflight.reach import seems_open, waits_for_ports
from tables import in_words, table
from unit.rules.installed import (
    API_DOWN,
    BLANK,
    CLAIMED,
    FOREIGN,
    IN_MAINTENANCE,
    INSTALLED,
    KUBERNETES,
    NEW_CLUSTER,
    NO_IMAGES,
    UNREACHABLE,
    ask,
    combined,
    container_images,
    failure,
    kubernetes,
    view_of,
)


@table(
    "host, situation, is_tested",
    {
        "it is claimed": ({}, {}, True),
        "it has its root file system": ({"runs": (KUBERNETES,)}, {}, False),
        "it is leaving": ({"entry": {"leaving": True}}, {}, False),
        "it is in maintenance": (IN_MAINTENANCE, {}, False),
        "it does not answer": (UNREACHABLE, {}, False),
        "it lacks its address": ({"addresses": frozenset()}, {}, False),
        "it is not converted": (FOREIGN, {}, False),
        "another tool has joined it": ({"kubelet_server": "https://api.example"}, {}, False),
        "a restore": ({}, {"state": {"restore": RestoreRecord(running=True)}}, False),
        "a rebuild": ({}, {"state": {"rebuild": "d"}}, False),
        "a deletion": ({}, {"deleting": True}, False),
        "an adoption": ({}, {"state": {"adopted": True}}, False),
    },
)
def test_whose_ports_are_tested(host, situation, is_tested):
    assert ask(is_new, "w1", {"w1": CLAIMED | host}, situation) is is_tested


CREATION = NEW_CLUSTER | {"m2": BLANK}


@table(
    "situation, names",
    {
        "all that serve": ({"m2": {}}, ["m1", "m2"]),
        "one API server is down": ({"m2": {}, "cluster": {"ready_control_plane": {"m2"}}}, ["m2"]),
        "all are down, and one host too": ({"m2": UNREACHABLE} | API_DOWN, ["m1"]),
        "the first host of a new cluster": (CREATION, ["m1"]),
        "it lacks its address": (CREATION | {"m1": BLANK | {"addresses": frozenset()}}, ["m2"]),
        "another one is claimed first": (CREATION | {"m2": CLAIMED}, ["m2"]),
        "another one has begun the init": (CREATION | {"state": {"init": InitRecord(1, "m2")}}, ["m2"]),
    },
)
def test_through_whom_hosts_join(situation, names):
    assert [host.name for host in servers(view_of(situation))] == names


PLAIN = kubernetes(registry=container_images("pause:3"))
WITH_TLS = {"images": (replace(PLAIN, labels={"sealcluster.io/registry-tls": "true"}),)}
BUILT_IN = NEW_CLUSTER | NO_IMAGES | {"entries": {"kubernetes": {"ref": "kubernetes:v1.34.4"}}}


def recorded(recipe, ref="kubernetes:v1.34.4"):
    return combined(BUILT_IN, {"state": {"images": {"kubernetes": ImageRecord(ref, recipe=recipe)}}})


@table(
    "situation, needed_by_port",
    {
        "an image without TLS": ({"images": (PLAIN,)}, {5000: True}),
        "it has no container images": ({}, {5000: False}),
        "the record tells while it is not loaded": (NO_IMAGES, {5000: True}),
        "pulls over TLS": (WITH_TLS | {"state": {"registry_tls": "On"}}, {5003: True}),
        "a new cluster with that image": (WITH_TLS | NEW_CLUSTER, {5003: True}),
        "the changeover": (WITH_TLS | {"state": {"registry_tls": "Changing"}}, {5000: False, 5003: False}),
        "recipe 1 is on record": (recorded(1), {5000: True}),
        "recipe 5 is on record": (recorded(5), {5003: True}),
        "the record is of another version": (recorded(1, "kubernetes:v1.34.3"), {5003: True}),
        "only an add-on is built in": (BUILT_IN | {"entries": {"net": {"ref": "flannel:v0.28.11"}}}, {5000: False, 5003: False}),
    },
)
def test_the_links_of_a_new_worker(situation, needed_by_port):
    expected = {("w1", "m1", 6443): True, ("m1", "w1", 10250): True} | {
        ("w1", "m1", port): is_needed for port, is_needed in needed_by_port.items()
    }
    found = demands(view_of({"w1": BLANK}, situation))
    assert {(link.source, link.target, link.port): demand.is_needed for link, demand in found.items()} == expected


API = Link("w1", "m1", "10.0.0.1", 6443)
LEAVES_FIREWALL_ON = {"images": (kubernetes(labels={"sealcluster.io/firewall": "true"}),)}


@table(
    "situation, stopping",
    {
        "an image of sealos": ({}, ("w1",)),
        "the first host has run it already": (NEW_CLUSTER | {"m1": INSTALLED}, ("w1",)),
        "an adopted host never does": ({"m1": FOREIGN}, ("w1",)),
        "a built-in image": (BUILT_IN, ()),
        "an image that leaves it on": (LEAVES_FIREWALL_ON, ()),
    },
)
def test_whose_firewall_an_init_script_may_stop(situation, stopping):
    assert demands(view_of({"w1": BLANK}, situation))[API] == Demand("w1", True, False, Circumstances(False, stopping))


LISTENS = {"listening": {6443}}


@table(
    "reply, target, is_open",
    {
        "it is accepted": (Reply.ACCEPTED, LISTENS, True),
        "nothing listens yet": (Reply.REFUSED, {}, True),
        "a refusal where the cluster listens": (Reply.REFUSED, LISTENS, False),
        "something else listens, perhaps on loopback": (Reply.REFUSED, LISTENS | BLANK, True),
        "no answer": (Reply.SILENT, {}, False),
    },
)
def test_which_replies_need_no_second_attempt(reply, target, is_open):
    assert seems_open(view_of({"m1": target}), API, reply) is is_open


OPEN, CLOSED, UNCLEAR = Finding(), Finding("no answer"), Finding("no answer", is_certain=False)
TEST, OPENING = "the test of the ports between the hosts", "closed ports to be opened"
UFW = {"firewalls": ("ufw",)}
PREPARED_FIRST = NEW_CLUSTER | {"m1": CLAIMED | {"entry": {"preparing": True}}, "w1": CLAIMED}


@table(
    "finding, situation, of_server, of_worker, of_its_claim",
    {
        "it is open": (OPEN, {}, None, None, None),
        "it is not tested": (None, {}, None, TEST, TEST),
        "it is closed": (CLOSED, {}, None, OPENING, None),
        "it is unclear": (UNCLEAR, {}, None, None, None),
        "a script has run since": (UNCLEAR._replace(circumstances=Circumstances(True)), {}, None, TEST, TEST),
        "the worker joins through another": (None, {"m2": {}, "cluster": {"ready_control_plane": {"m2"}}}, None, None, None),
        "we will open the firewall": (CLOSED, {"m1": UFW}, None, "the firewall of m1 to open", None),
        "that keeps failing": (CLOSED, {"m1": UFW} | failure("firewall/m1/open"), None, None, None),
        "that host is not claimed": (CLOSED, NEW_CLUSTER | {"m1": BLANK | UFW}, None, None, None),
        "a new cluster waits as a whole": (None, NEW_CLUSTER, TEST, TEST, TEST),
        "it is closed for all who need it": (CLOSED, NEW_CLUSTER, OPENING, OPENING, None),
        "it is open for another": (CLOSED, NEW_CLUSTER | {"w2": BLANK}, None, OPENING, None),
        "the server's script may open it": (UNCLEAR, PREPARED_FIRST, None, "the preparation of m1", None),
        "it is open before that": (OPEN, PREPARED_FIRST, None, None, None),
        "the script keeps failing": (UNCLEAR, PREPARED_FIRST | failure("prepare-hosts/m1/run"), None, None, None),
        "the worker is not claimed meanwhile": (UNCLEAR, PREPARED_FIRST | {"w1": BLANK}, None, None, None),
    },
)
def test_who_waits_for_the_port_of_the_api(finding, situation, of_server, of_worker, of_its_claim):
    view = view_of(LEAVES_FIREWALL_ON, {"w1": CLAIMED}, situation)
    view = replace(view, reach={link: OPEN for link in demands(view) if link != API} | ({API: finding} if finding else {}))
    ports, claims = waits_for_ports(view), waits_for_ports(view, claims=True)
    assert in_words([ports.get("m1"), ports.get("w1"), claims.get("w1")]) == [of_server, of_worker, of_its_claim]
