"""What people are told of data that only one host has, and when that host may leave or be cleaned."""

from dataclasses import replace

from sealcluster.api import ACKNOWLEDGE_DATA_ANNOTATION as ACKNOWLEDGE
from sealcluster.core import paths
from sealcluster.core.requests import open_acknowledgements
from sealcluster.core.unknown import UNKNOWN
from sealcluster.core.volumes import LocalVolume
from sealcluster.rules.removal import local_volumes as rules
from tables import table
from unit.core import situations as s
from unit.core.situations import Says, annotated, cluster, on, removed

VOLUME = LocalVolume("pv", "shop/data", ("w1",), "/srv/pv", ("shop/db-0",))
ONLY_WORKER = [s.no_node("w2"), s.node(s.CONTROL_PLANE, taints=(("node-role.kubernetes.io/control-plane", "", "NoSchedule"),))]


def volume(**fields):
    return s.api(local_volumes={"w1": (replace(VOLUME, **fields),)})


def claims(count):
    return s.api(local_volumes={"w1": tuple(replace(VOLUME, claim=f"shop/data-{number:02}") for number in range(count))})


def foreign_node(view):
    return s.api(nodes={**view.cluster.nodes, "other": view.cluster.nodes["w2"]})(view)


def words(problem):
    return problem if problem in (None, UNKNOWN) else f"{problem.message}; {problem.remedy}."


LEAVES, HELD = removed("w1"), Says("w1 is removed", "the PVC shop/data;", "acknowledge-data=w1.")


@table(
    "changes, said",
    {
        "it has the only copy": (LEAVES, HELD),
        "it stays": ([], None),
        "it only joins again": (s.entry("w1", leaving=True), None),
        "it gets another role": (s.host_spec("w1", roles=["control-plane"]), Says("gets another role")),
        "it is renamed": ([LEAVES, s.facts("w2", machine_id="id-w1")], Says("is renamed to w2")),
        "the PVC was deleted": ([LEAVES, volume(claim="")], None),
        "another host can use the volume": ([LEAVES, volume(hosts=("w1", "w2"))], None),
        "that host leaves too": ([removed("w1 w2"), volume(hosts=("w1", "w2"))], HELD),
        "somebody else's Node can use it": ([LEAVES, volume(hosts=("w1", "other")), foreign_node], None),
        "that Node is gone": ([LEAVES, volume(hosts=("w1", "other"))], HELD),
        "it has many PVCs": ([LEAVES, claims(5)], Says("the PVCs shop/data-00", "2 more")),
        "the spec asks only for a warning": ([LEAVES, s.spec(rollout={"localVolumes": "Warn"})], None),
        "the cluster is adopted": ([LEAVES, s.state(adopted=True)], HELD),
        "its spec asks for the guard": ([LEAVES, s.spec(rollout={"localVolumes": "Acknowledge"})], HELD),
        "it is acknowledged": ([LEAVES, annotated(ACKNOWLEDGE, "w2, w1@today")], None),
        "another host is": ([LEAVES, annotated(ACKNOWLEDGE, "w2")], Says("=w2,w1.")),
        "only a disk of it is": ([LEAVES, annotated(ACKNOWLEDGE, "disk/w1@1")], Says(",w1.")),
        "an earlier host of its name was": ([LEAVES, annotated(ACKNOWLEDGE, "w1"), s.served(ACKNOWLEDGE, "w1")], Says("=w1@again.")),
    },
)
def test_a_host_with_the_only_copy_leaves_once_that_is_acknowledged(changes, said):
    assert words(rules.missing_acknowledgement(*on("w1", volume(), changes), "phase")) == said


def test_a_removal_spends_only_the_acknowledgements_of_its_host():
    view = cluster(annotated(ACKNOWLEDGE, "w1,w2,w1@again"))
    assert open_acknowledgements(rules.with_acknowledgement_served(view, view.state, "w1"), view.annotations, ACKNOWLEDGE) == ["w2"]


@table(
    "changes, said",
    {
        "the volumes were not listed": ([], UNKNOWN),
        "the cluster does not exist": (s.NOT_CREATED, None),
        "the volume is elsewhere": (volume(), None),
        "only its driver knows where": (volume(path=""), None),
        "its name only begins alike": (volume(path="/var/lib/kubelet-volumes"), None),
        "it is in the kubelet's directory": (
            volume(path="//var/lib/./kubelet/pv"),
            Says("delete /var/lib/kubelet,", "of the PVC shop/data"),
        ),
        "its PVC was deleted": (volume(path="/var/lib/etcd", claim=""), Says("the volume pv in /var/lib/etcd")),
        "it is in the cluster's directory": (volume(path=paths.rootfs(cluster().name)), Says("delete /var/lib/sealos/data/")),
        "it is in criData": ([volume(), s.entry("w1", clean_env={"criData": "/srv/"})], Says("delete /srv/,")),
        "it is in registryData": ([volume(), s.entry("w1", clean_env={"registryData": "/srv"})], Says("delete /srv,")),
    },
)
def test_no_host_is_cleaned_at_the_cost_of_a_volume(changes, said):
    assert words(rules.data_in_the_way(*on("w1", changes), "phase")) == said


PATH = "/var/lib/kubelet/pv"
RECORDED = s.entry("w1", volumes_in_the_way={"pv": PATH})


def given_up(view):
    """Follows the remedy."""
    return annotated(ACKNOWLEDGE, rules.data_in_the_way(view, view.hosts["w1"], "phase").remedy.rpartition("=")[2])(view)


@table(
    "changes, said",
    {
        "the API has never listed the volumes": ([], UNKNOWN),
        "one is on record": (RECORDED, Says(f"the volume pv in {PATH};", f"erase what is left in {PATH}:", "=disk/w1@")),
        "the API says that it is gone": ([RECORDED, s.api(local_volumes={"w1": ()})], None),
        "a person gives it up": ([RECORDED, given_up], None),
        "the API returns after that": ([RECORDED, given_up, volume(path=PATH)], None),
        "it lists another volume then": ([RECORDED, given_up, volume(path=PATH, name="other")], Says("the volume other")),
        "only the host's removal was acknowledged": ([RECORDED, annotated(ACKNOWLEDGE, "w1")], Says("=w1,disk/w1@")),
    },
)
def test_a_deletion_spares_a_volume_until_it_is_gone_or_given_up(changes, said):
    assert words(rules.data_in_the_way(*on("w1", s.DELETING, changes), "phase")) == said


@table(
    "changes, volumes",
    {
        "a volume is in the way": (volume(path=PATH), {"w1": {"pv": PATH}}),
        "it is on record": ([volume(path=PATH), RECORDED], {}),
        "it is elsewhere": (volume(), {}),
        "it is gone": ([RECORDED, s.api(local_volumes={"w1": ()})], {"w1": {}}),
        "the API is down": (RECORDED, {}),
    },
)
def test_which_volumes_a_deletion_records(changes, volumes):
    assert rules.volumes_to_record(cluster(s.DELETING, changes)) == volumes


@table(
    "changes, warnings",
    {
        "a drain would stop its pod": ([], [Says("while w1 is drained", ": shop/db-0")]),
        "the pod can move": (volume(hosts=("w1", "w2")), []),
        "the only worker is not drained": (ONLY_WORKER, []),
        "except for maintenance": ([ONLY_WORKER, s.in_maintenance("w1")], [Says("shop/db-0")]),
        "it leaves": (LEAVES, [Says("w1 is removed", ": shop/data")]),
        "all of many PVCs are named": ([LEAVES, claims(30)], [Says("shop/data-00"), Says("shop/data-29")]),
        "it is out of reach": ([LEAVES, s.unreachable("w1")], []),
        "the cluster is deleted": (s.DELETING, []),
    },
)
def test_people_are_warned_of_what_cannot_move(changes, warnings):
    assert list(rules.volume_warnings(cluster(volume(), changes))) == warnings
