"""The rows follow the step "Catch up" of a restore in docs/design/recovery.md."""

from sealcluster.api import ROTATE_ALL_KEYS_ANNOTATION
from sealcluster.core.journal_steps import HOST_PODS_JOB, JOIN_JOB, MOVE_JOB
from sealcluster.rules.etcd.after_restore import (
    former_nodes,
    host_pods_digest,
    hosts_with_former_addresses,
    inherited_ready_nodes,
    is_kubeadm_config_outdated,
    next_refresh,
    pending_after_restore,
)
from tables import table
from unit.core.situations import (
    ADOPTED,
    CONTROL_PLANE,
    DAY,
    HOUR,
    INSTALLED,
    NEWER,
    NO_API,
    NO_IMAGES,
    NOW,
    OLDER,
    RESTORING,
    VERSION,
    cluster,
    facts,
    having,
    in_maintenance,
    job,
    names_of,
    no_node,
    node,
    not_joined,
    ran,
    record,
    removed,
    runs_version,
    served,
    serving,
    state,
    unconfigured,
    unreachable,
    updating,
)

USUAL = "version settings addons nodes addresses"


def pending(parts):
    return record("restore", pending=tuple(parts.split()))


@table(
    "situation, parts",
    {
        "a plain restore": ([], USUAL),
        "an adopted cluster": (ADOPTED, "nodes"),
        "a return to an earlier version": (record("restore", version=OLDER), "version nodes addresses"),
        "the encryption key was rotated": (record("encryption", request="1"), f"{USUAL} secrets"),
        "all keys were rotated": (served(ROTATE_ALL_KEYS_ANNOTATION, "1"), f"{USUAL} secrets"),
    },
)
def test_what_must_be_written_again(situation, parts):
    assert pending_after_restore(cluster(situation)) == tuple(parts.split())


ALL = {"version", "settings", "addons"}


@table(
    "situation, expected",
    {
        "all hosts are up to date": ([], ("m1", VERSION, ALL)),
        "nothing is pending": (pending(""), None),
        "only Nodes are pending": (pending("nodes"), None),
        "no API server answers": (NO_API, None),
        "the first is unreachable": (unreachable("m1"), ("m2", VERSION, ALL)),
        "the first does not serve": (serving("m2"), ("m2", VERSION, ALL)),
        "the first leaves": (removed("m1"), ("m2", VERSION, ALL)),
        "the first is in maintenance": (in_maintenance("m1"), ("m2", VERSION, ALL)),
        "the first runs an older version": (runs_version("m1", OLDER), ("m2", VERSION, {"version", "settings"})),
        "an update has begun": (updating("m3"), ("m1", VERSION, {"version", "settings"})),
        "no host has a Node": (no_node(CONTROL_PLANE), ("m1", VERSION, {"version"})),
        "the images are unknown": (NO_IMAGES, ("m1", VERSION, {"version"})),
        "a host is ahead of the images": (runs_version("m3", NEWER), ("m3", NEWER, {"version"})),
        "one host has the settings": (unconfigured("m2 m3"), ("m1", VERSION, ALL)),
        "no host has the settings": (unconfigured(CONTROL_PLANE), ("m1", VERSION, {"version"})),
    },
)
def test_who_writes_which_parts(situation, expected):
    found = next_refresh(cluster(INSTALLED, pending(USUAL), situation))
    assert (found and (found.host.name, found.version, found.parts)) == expected


@table(
    "situation, names",
    {
        "the host is gone": (having(hosts={}), "w1"),
        "it joined again before the snapshot": (ran("w1", JOIN_JOB, ago=HOUR), ""),
        "it joined again after the snapshot": (ran("w1", JOIN_JOB), "w1"),
        "only its fast clock says so": ([ran("w1", JOIN_JOB), facts("w1", skew=DAY)], ""),
        "it has yet to join again": (facts("w1", journal={}), "w1"),
        "it is joining": ([facts("w1", journal={}), job("w1", JOIN_JOB)], ""),
        "it cannot be asked": (unreachable("w1"), ""),
        "after a rebuild it inherits the Node": ([ran("w1", JOIN_JOB), record("restore", snapshot_time=0)], ""),
    },
)
def test_when_the_node_of_a_released_host_is_deleted(situation, names):
    assert names_of(former_nodes(cluster(state(released=("w1",)), record("restore", snapshot_time=NOW - HOUR), situation))) == names


@table(
    "situation, names",
    {
        "a new machine has yet to join": ([], "w1"),
        "no host was released": (state(released=()), ""),
        "the host is gone": (having(hosts={}), ""),
        "it cannot be asked": (unreachable("w1"), ""),
        "it is joining": (job("w1", JOIN_JOB), ""),
        "it has joined": (ran("w1", JOIN_JOB), ""),
        "the Node is not Ready": (node("w1", ready=False), ""),
    },
)
def test_which_node_is_ready_only_in_the_snapshot(situation, names):
    assert names_of(inherited_ready_nodes(cluster(state(released=("w1",)), facts("w1", journal={}), situation))) == names


@table(
    "situation, names",
    {
        "it has moved": (ran("w1", MOVE_JOB), "w1"),
        "it may have moved": (unreachable("w1"), "w1"),
        "it has not joined": ([not_joined("w1"), unreachable("w1")], ""),
        "its pods have restarted": ([ran("w1", MOVE_JOB), ran("w1", HOST_PODS_JOB, host_pods_digest)], ""),
        "that step is over": ([ran("w1", MOVE_JOB), pending("nodes")], ""),
    },
)
def test_whose_former_address_etcd_may_hold(situation, names):
    assert names_of(hosts_with_former_addresses(cluster(pending(USUAL), situation))) == names


@table(
    "situation, is_outdated",
    {
        "nothing is pending": ([], False),
        "Nodes are pending": (pending("nodes"), True),
        "the version is pending": (pending("version"), True),
        "no API server could take it": ([pending(USUAL), NO_API], False),
        "another restore runs": ([pending(USUAL), RESTORING], False),
    },
)
def test_kubeadm_waits_only_for_what_can_be_written_now(situation, is_outdated):
    assert is_kubeadm_config_outdated(cluster(situation)) is is_outdated
