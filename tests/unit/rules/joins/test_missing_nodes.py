"""The rows follow "Deleted Nodes" in docs/design/hosts.md."""

from sealcluster.api.conditions import Reason
from sealcluster.core.facts import Disk, EtcdDatabase, MountFacts
from sealcluster.core.plan import Problem
from sealcluster.rules.joins.missing_nodes import (
    hosts_with_deleted_node,
    missing_for_rejoin,
    pending_update_problem,
    settled_rejoins,
    several_missing_problem,
    unexplained,
    with_rejoins_allowed,
)
from tables import in_words, table
from unit.core.situations import (
    ADOPTED,
    INSTALLED,
    NEWER,
    NO_API,
    NO_IMAGES,
    Says,
    cluster,
    entry,
    etcd,
    etcd_stopped,
    facts,
    host,
    image,
    in_maintenance,
    names_of,
    no_node,
    not_joined,
    on,
    runs_version,
    sized,
    state,
    unreachable,
    wanted,
)


def missing(observations=3, seconds=20):
    return [no_node("w1"), host("w1", node_missing=observations, node_missing_for=seconds)]


@table(
    "situation, names",
    {
        "it stays missing": (missing(), "w1"),
        "it was missed only twice": (missing(2, 600), ""),
        "its kubelet may be about to register it": (missing(9, 19), ""),
        "it is back with another pod CIDR": (host("w1", node_replaced=True), "w1"),
        "the host has not joined": ([missing(), not_joined("w1")], ""),
        "the cluster is adopted": ([missing(), ADOPTED], ""),
    },
)
def test_which_node_counts_as_deleted(situation, names):
    assert names_of(hosts_with_deleted_node(cluster(situation))) == names


@table(
    "situation, names",
    {
        "the host is in service": ([], ["w1"]),
        "it is in maintenance": (in_maintenance("w1"), []),
        "a person has allowed its return": (state(allowed_rejoins=("w1",)), []),
    },
)
def test_which_missing_node_points_to_a_common_cause(situation, names):
    view = cluster(missing(), situation)
    assert unexplained(view, view.desired_hosts) == names


@table(
    "situation, remedy",
    {
        "the first takes a repair": ([], Says("deleted, let all", "repair=w1")),
        "it is unreachable": (unreachable("w1"), Says("deleted, let all", "repair=w2")),
        "none is converted": (entry("w1 w2", foreign=True), Says("fix what else is reported about w1", "repair=w1")),
    },
)
def test_the_remedy_names_a_host_whose_repair_is_accepted(situation, remedy):
    expected = Problem(Reason.NODES_NOT_READY, Says("2 Nodes are missing"), "w1", "phase", remedy)
    assert several_missing_problem(cluster(situation), ["w1", "w2"], "phase") == expected


@table(
    "situation, remedy",
    {
        "two Nodes are missing before an upgrade": (no_node("m2 m3"), Says("put spec.images back", "reboot m2, m3")),
        "one is missing": (no_node("m3"), None),
        "the other is in maintenance": ([no_node("m2 m3"), in_maintenance("m2")], None),
        "both hosts have yet to join": (not_joined("m2 m3"), None),
        "no Node can be read": (NO_API, None),
        "no update waits": ([no_node("m2 m3"), NO_IMAGES], None),
        "one of three has the new version": ([no_node("m2 m3"), runs_version("m1", NEWER)], None),
        "one of five has it": (
            [sized(5, 0), wanted(image(NEWER)), no_node("m2 m3"), runs_version("m1", NEWER)],
            "reboot m2, m3, one at a time, so that each kubelet registers a new Node",
        ),
    },
)
def test_when_a_join_and_an_update_would_wait_for_each_other(situation, remedy):
    found = pending_update_problem(*on("m3", wanted(image(NEWER)), situation), "phase")
    assert found == (remedy and Problem(Reason.NODES_NOT_READY, Says("m3 cannot join again"), "m3", "phase", remedy))


@table(
    "situation, names",
    {
        "it has joined": ([], ("w1",)),
        "it may have joined": (unreachable("w1"), ("w1",)),
        "it has not": (not_joined("w1"), ()),
        "no Node can be read": (NO_API, ()),
        "the cluster is adopted": (ADOPTED, ()),
    },
)
def test_a_request_covers_the_hosts_that_lack_their_node_at_that_moment(situation, names):
    view = cluster(missing(), situation)
    assert with_rejoins_allowed(view, view.state).allowed_rejoins == names


def test_that_permission_ends_with_a_node_or_with_the_host():
    assert settled_rejoins(cluster(missing(), state(allowed_rejoins=("w1", "w2", "gone")))) == {"w2", "gone"}


def reaches(address, *ports):
    return facts("m3 w1", answers=frozenset((address, port) for port in ports))


def free(mib, *mounts):
    return facts("m3 w1", disks={"/var/lib": Disk(9000, mib)}, mounts=MountFacts(mounted=dict.fromkeys(mounts, "/")))


ABLE = [INSTALLED, facts("m3 w1", units={"containerd": "active"}), reaches("10.0.0.1", 6443, 2379, 2380)]
DATABASE = etcd("m3", database=EtcdDatabase(100 << 20))


@table(
    "name, situation, wait",
    {
        "it has everything": ("m3", [], None),
        "it is unreachable": ("m3", unreachable("m3"), "m3 to answer"),
        "the images are unknown": ("m3", NO_IMAGES, "the cluster images"),
        "kubeadm's patches are gone": ("m3", facts("m3", directories_missing={"/a", "/b"}), "kubeadm's patches in /a"),
        "its disk is full": ("m3", free(0), Says("a writable disk")),
        "its disk is read-only": ("m3", facts("m3", unwritable=("/var/lib",)), Says("a writable disk")),
        "a copy of etcd's data fits": ("m3", [DATABASE, free(612, "/var/lib/etcd")], None),
        "it does not": ("m3", [DATABASE, free(600, "/var", "/var/lib/etcd")], Says("12 MiB more")),
        "a stopped member needs room for its log": ("m3", [etcd_stopped("m3"), free(500, "/var/lib/etcd")], Says("12 MiB more")),
        "without a data disk nothing is copied": ("m3", free(1, "/var"), None),
        "nor on a worker": ("w1", free(1, "/var/lib/kubelet"), None),
        "containerd is stopped": ("m3", facts("m3", units={}), "containerd on m3"),
        "containerd hangs": ("m3", facts("m3", silent_units=("containerd",)), "containerd on m3"),
        "a member does not reach etcd": ("m3", reaches("10.0.0.1", 6443), Says("to reach the control plane")),
        "a worker need not": ("w1", reaches("10.0.0.1", 6443), None),
        "it reaches only itself": ("m3", reaches("10.0.0.3", 6443, 2379, 2380), Says("to reach the control plane")),
    },
)
def test_a_host_is_left_alone_until_it_can_join(name, situation, wait):
    assert in_words(missing_for_rejoin(*on(name, ABLE, situation))) == wait
