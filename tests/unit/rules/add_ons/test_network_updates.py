"""Which changes of the pod network wait for an approval or a window, and which digest approves them."""

from dataclasses import replace

from sealcluster.api import APPROVE_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.add_ons.add_on import AddOnFacts
from sealcluster.core.network.pod_network import NetworkVerdict
from sealcluster.core.observed_cluster import ADD_ON
from sealcluster.core.state.add_ons import STARTED, GuestRecord
from sealcluster.rules.add_ons.commands import application_digest
from sealcluster.rules.add_ons.configs import configs_digest
from sealcluster.rules.add_ons.inputs import wanted_add_on
from sealcluster.rules.add_ons.network_updates import is_network_update
from sealcluster.rules.add_ons.order import wait_for_cluster
from sealcluster.rules.add_ons.single_network import with_network_recorded
from sealcluster.rules.rollout.approval import awaited_by_network, hosts_digest, missing_approval, plan_digest
from tables import table
from unit.rules.installed import FLANNEL, FULL_REGISTRY, KUBERNETES, OUTDATED, application, view_of

TEMPLATE = "{kind: ConfigMap, apiVersion: v1, metadata: {name: a}, data: {a: '{{ .Values.MTU }} {{ .Cluster.firstAddress }}'}}"
MESH = application("flannel", labels={**FLANNEL.labels, ADD_ON: "true"}, templates={"manifests/all.yaml.tmpl": TEMPLATE}, env={"MTU": "1"})
MANUAL = {"spec": {"rollout": {"approval": "Manual"}}}
CLOSED = {"spec": {"rollout": {"windows": [{"schedule": "0 22 * * sat", "duration": "1h"}]}}}
MOVED = {"m1": {"spec": {"address": "10.0.0.99"}}}


def having(image):
    return {"images": (KUBERNETES, image)}


def newer(image):
    return having(replace(image, digest="sha256:newer"))


def entry(**fields):
    return {"entries": {"flannel": fields}}


def applied(image, *situations, rc=0):
    """The situation in which this application was applied for the spec of these situations."""
    view = view_of(having(image), *situations)
    record = GuestRecord(application_digest(view, image), rc, configs=configs_digest(view, image))
    if ADD_ON in image.labels:
        wanted = wanted_add_on(view, image.name)
        record = GuestRecord(wanted.digest, rc, inputs=wanted.inputs)
    networks = with_network_recorded(view, image, view.state).pod_networks
    return having(image) | {"state": {"guests": {image.name: record}, "pod_networks": networks}}


CONFIG = {"spec": {"configs": [{"path": "manifests/more.yaml", "data": "a: 1", "match": "flannel"}]}}
UNLABELLED = replace(FLANNEL, labels={})


@table(
    "before, edit, is_update",
    {
        "the first installation": ({}, having(FLANNEL), False),
        "no edit": (applied(FLANNEL), {}, False),
        "another image": (applied(FLANNEL), newer(FLANNEL), True),
        "other variables": (applied(FLANNEL), entry(env={"flannelBackend": "host-gw"}), True),
        "other configs": (applied(FLANNEL), CONFIG, True),
        "another name": (applied(FLANNEL), having(replace(FLANNEL, name="net")), True),
        "it has begun": (applied(FLANNEL, rc=STARTED), {}, False),
        "it is installed once": (applied(FLANNEL), newer(FLANNEL) | entry(mode="InstallOnce"), False),
        "only its name is known": (applied(UNLABELLED), newer(UNLABELLED), True),
        "another application": (applied(application()), newer(application()), False),
        "no edit of an add-on": (applied(MESH), {}, False),
        "another image of an add-on": (applied(MESH), newer(MESH), True),
        "other values": (applied(MESH), entry(values={"a": 1}), True),
        "a variable of its templates": (applied(MESH), entry(env={"MTU": "2"}), True),
        "other configs of an add-on": (applied(MESH), CONFIG, True),
        "its files follow a host": (applied(MESH), MOVED, False),
        "they do so after an unrelated variable": (applied(MESH), MOVED | {"spec": {"env": {"OTHER": "1"}}}, False),
    },
)
def test_what_is_an_update_of_the_pod_network(before, edit, is_update):
    view = view_of(before, edit)
    assert is_network_update(view, view.applications[0]) is is_update


def faulty(*names):
    return {"network": NetworkVerdict(faults=("a fault",), broken_on=frozenset(names))}


RESTORABLE = AddOnFacts(0.0, missing=("ServiceAccount a",), keeps_manifests=True)
NOT_READY = {"node": {"ready": False}}
APPROVAL, WINDOW = Reason.AWAITING_APPROVAL, Reason.OUTSIDE_MAINTENANCE_WINDOW


@table(
    "situations, reason",
    {
        "nothing holds it": ([], None),
        "an approval": ([MANUAL], APPROVAL),
        "a window": ([CLOSED], WINDOW),
        "it is broken on one host": ([CLOSED, faulty("w1")], WINDOW),
        "it is broken on all hosts": ([CLOSED, faulty("m1", "w1")], None),
        "no Node is Ready": ([CLOSED, {"m1": NOT_READY, "w1": NOT_READY}], None),
        "its last change has failed": ([CLOSED, {"state": applied(MESH, rc=1)["state"]}], None),
        "an object is gone": ([CLOSED, {"cluster": {"add_ons": {"flannel": AddOnFacts(0.0, missing=("DaemonSet a",))}}}], None),
        "a repair can bring it back": ([CLOSED, {"cluster": {"add_ons": {"flannel": RESTORABLE}}}], WINDOW),
        "no fault replaces the approval": ([MANUAL, faulty("m1", "w1")], APPROVAL),
    },
)
def test_what_an_update_of_the_pod_network_waits_for(situations, reason):
    view = view_of(applied(MESH), newer(MESH), *situations)
    problem = awaited_by_network(view, view.applications[0], "phase")
    assert (problem and problem.reason) == reason


def test_one_approval_covers_the_hosts_and_the_network_until_both_are_done():
    edited = (applied(MESH), newer(MESH), MANUAL)
    approval = {"annotations": {APPROVE_ANNOTATION: plan_digest(view_of(*edited))}}
    waiting, done = view_of(*edited, approval), view_of(applied(newer(MESH)["images"][1]), MANUAL, approval)
    assert awaited_by_network(waiting, waiting.applications[0], "phase") is None
    assert (missing_approval(waiting, "phase"), missing_approval(done, "phase")) == (None, None)
    further = view_of(*edited, approval, entry(values={"a": 1}))
    assert awaited_by_network(further, further.applications[0], "phase").reason is APPROVAL


def test_an_approval_of_the_hosts_alone_holds_for_them_and_not_for_the_network():
    before = view_of(applied(MESH), MANUAL)
    assert plan_digest(before) == hosts_digest(before)
    view = view_of(applied(MESH), newer(MESH), MANUAL, {"annotations": {APPROVE_ANNOTATION: plan_digest(before)}})
    assert missing_approval(view, "phase") is None
    assert awaited_by_network(view, view.applications[0], "phase").reason is APPROVAL


@table("situation, waits", {"it works": ({}, True), "it has a fault, for which the hosts wait": (faulty("w1"), False)})
def test_only_the_cure_of_the_network_goes_before_the_control_plane(situation, waits):
    view = view_of(applied(FLANNEL), newer(FLANNEL), {"m1": OUTDATED | FULL_REGISTRY}, situation)
    assert (wait_for_cluster(view, view.applications[0]) is not None) is waits
