"""Which edits would install a second pod network: by the records, by the observed cluster, and between two revisions."""

from dataclasses import replace

from sealcluster.api import SealClusterSpec
from sealcluster.core.network.network_plugins import built_in_network
from sealcluster.core.network.pod_network import NetworkVerdict
from sealcluster.core.state import StateRecord
from sealcluster.core.state.add_ons import GuestRecord, NetworkRecord
from sealcluster.core.state.images import ImageRecord
from sealcluster.engine.records.state_store import with_accepted
from sealcluster.rules.add_ons.single_network import check_single_network, refused_networks, with_network_recorded
from sealcluster.rules.versions.revisions import changes
from tables import table
from unit.core.situations import Says
from unit.rules.installed import FLANNEL, KUBERNETES, application, refusal_of, view_of

BUILT_IN = {"name": "flannel", "ref": "flannel:v0.28.11"}
CILIUM = {"name": "cilium", "ref": "cilium:v1.20.5"}
CHART = {"name": "calico", "ref": "chart:https://charts.example/tigera-operator:v3.31.3"}
OWN = {"name": "mesh", "ref": "registry.example/mesh:v1", "podNetwork": True}
ARCHIVE = {"name": "mesh", "ref": "oci-archive:/srv/mesh-1.tar", "podNetwork": True}
SHOP = {"name": "shop", "ref": "registry.example/shop:v1"}
DONE, FAILED = GuestRecord("d", 0), GuestRecord("d", 1)


def spec_with(*entries):
    hosts = [{"name": "m1", "address": "10.0.0.1", "roles": ["control-plane"]}]
    return SealClusterSpec.model_validate({"images": [{"name": "kubernetes", "ref": KUBERNETES.ref}, *entries], "hosts": hosts})


def left_by_earlier_release(*entries, result=DONE):
    return StateRecord("id", accepted=spec_with(*entries).dump(), guests={entry["name"]: result for entry in entries}).migrated()


EDITS = {
    "a new version": ([BUILT_IN], [BUILT_IN | {"ref": "flannel:v0.28.12"}], False),
    "a mirror": ([OWN], [OWN | {"ref": "mirror.example:5000/team/mesh@sha256:" + "0" * 64}], False),
    "another archive": ([ARCHIVE], [ARCHIVE | {"ref": "oci-archive:/srv/mesh-2.tar"}], False),
    "an archive under another name": ([ARCHIVE], [ARCHIVE | {"name": "net"}], True),
    "another plugin": ([BUILT_IN], [CILIUM], True),
    "another plugin under the same name": ([BUILT_IN], [CILIUM | {"name": "flannel"}], True),
    "another plugin beside it": ([BUILT_IN], [BUILT_IN, OWN], True),
    "another plugin before it": ([BUILT_IN], [CILIUM, BUILT_IN], True),
    "another application becomes a plugin": ([BUILT_IN, SHOP], [BUILT_IN, CILIUM | {"name": "shop"}], True),
    "a well-known chart in its place": ([BUILT_IN], [CHART], True),
    "a well-known chart beside it": ([BUILT_IN], [BUILT_IN, CHART], False),
    "a well-known chart is replaced": ([CHART], [BUILT_IN], True),
    "the new one only adds to it": ([BUILT_IN], [BUILT_IN, CILIUM | {"podNetwork": False}], False),
    "the first one was none": ([OWN], [OWN | {"podNetwork": False}, CILIUM], False),
    "it is renamed": ([BUILT_IN], [BUILT_IN | {"name": "net"}], False),
    "it is there twice": ([BUILT_IN], [BUILT_IN, BUILT_IN | {"name": "net"}], True),
    "a chart is renamed": ([CHART], [CHART | {"name": "net"}], True),
    "its entry is deleted": ([BUILT_IN], [], False),
    "an earlier release has installed two": ([BUILT_IN, CILIUM], [BUILT_IN, CILIUM | {"ref": "cilium:v1.20.6"}], False),
    "an installed application is declared": ([BUILT_IN, SHOP], [BUILT_IN, SHOP | {"podNetwork": True}], False),
}


@table("before, after, is_refused", EDITS)
def test_the_records_and_the_former_revision_refuse_the_same_edits(before, after, is_refused):
    assert bool(refused_networks(left_by_earlier_release(*before), spec_with(*after))) is is_refused
    assert ("SecondPodNetwork" in [change.type for change in changes(spec_with(*before), spec_with(*after))]) is is_refused


def test_the_record_remembers_a_network_whose_entry_is_deleted():
    state = with_accepted(left_by_earlier_release(BUILT_IN), spec_with())
    (error,) = refused_networks(state, spec_with(CILIUM))
    assert str(error) == Says("spec.images[1]: cilium", "put the entry flannel with the ref flannel:v0.28.11 back")
    assert refused_networks(state, spec_with(BUILT_IN)) == []


def test_the_record_of_an_earlier_release_stays_as_it_is_without_an_edit():
    assert with_accepted(left_by_earlier_release(BUILT_IN), spec_with(BUILT_IN)).as_stored().pod_networks == {}


def test_the_records_alone_do_not_judge_a_failed_installation():
    assert refused_networks(left_by_earlier_release(BUILT_IN, result=FAILED), spec_with(CILIUM)) == []


@table(
    "before, after, is_unknown",
    {
        "it may be the first one, which 0.4.0 lets pass": ([], [CILIUM], False),
        "an unknown image takes its place": ([BUILT_IN], [SHOP], True),
        "that image says that it is none": ([BUILT_IN], [SHOP | {"podNetwork": False}], False),
        "an unknown image comes beside it": ([BUILT_IN], [BUILT_IN, SHOP], False),
        "an unknown image comes to a cluster without one": ([], [SHOP], False),
    },
)
def test_what_two_revisions_cannot_show_is_of_unknown_effect(before, after, is_unknown):
    assert ("UnknownEffect" in [change.type for change in changes(spec_with(*before), spec_with(*after))]) is is_unknown


MESH = application("mesh", labels=FLANNEL.labels)
NOT_READY = {"node": {"ready": False}}
NOTHING_INSTALLED = {
    "images": (KUBERNETES, MESH),
    "state": {"guests": {"flannel": FAILED}, "pod_networks": {"flannel": NetworkRecord(FLANNEL.ref)}},
    "m1": NOT_READY,
    "w1": NOT_READY,
    "network": NetworkVerdict(lacks_objects=True),
}


@table(
    "situation, is_refused",
    {
        "it has failed and left nothing": ({}, False),
        "it was applied": ({"state": {"guests": {"flannel": DONE}}}, True),
        "a Node is Ready": ({"w1": {"node": {"ready": True}}}, True),
        "it has a DaemonSet": ({"network": NetworkVerdict()}, True),
        "the API does not answer": ({"cluster": {"reachable": False}}, True),
    },
)
def test_a_first_network_can_be_replaced_only_if_nothing_of_it_is_installed(situation, is_refused):
    refusal = refusal_of(check_single_network, view_of(NOTHING_INSTALLED, situation), MESH)
    assert refusal == (Says("would be a second pod network") if is_refused else None)


UNEXPLAINED = {"images": (KUBERNETES, MESH), "state": {"guests": {"net": DONE}, "images": {"net": ImageRecord("registry.example/net:v1")}}}


@table(
    "situation, is_refused",
    {
        "a network runs": ({}, True),
        "it has no DaemonSet": ({"network": NetworkVerdict(lacks_objects=True)}, False),
        "no Node is Ready": ({"m1": NOT_READY, "w1": NOT_READY}, False),
        "another tool has installed it": ({"state": {"adopted": True}}, False),
        "no entry was deleted": ({"images": (KUBERNETES, application("net"), MESH)}, False),
    },
)
def test_a_deleted_entry_of_an_earlier_release_may_be_the_network(situation, is_refused):
    assert bool(refusal_of(check_single_network, view_of(UNEXPLAINED, situation), MESH)) is is_refused


def test_the_network_that_is_applied_takes_the_place_of_the_failed_one():
    view = view_of(NOTHING_INSTALLED)
    assert list(with_network_recorded(view, MESH, view.state).pod_networks) == ["mesh"]
    assert with_network_recorded(view, replace(MESH, labels={}, name="shop"), view.state) == view.state


@table("entries, name", {"Flannel": ([SHOP, BUILT_IN], "flannel"), "Cilium": ([CILIUM], "cilium"), "a chart": ([CHART], "")})
def test_the_built_in_network_of_a_spec(entries, name):
    assert built_in_network(spec_with(*entries)) == name
