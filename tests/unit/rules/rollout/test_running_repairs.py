"""When a repair needs the images from before an update that waits."""

from sealcluster.api.conditions import Reason
from sealcluster.core.network.pod_network import NetworkVerdict
from sealcluster.core.plan import Failure, Problem
from sealcluster.core.state.add_ons import STARTED, GuestRecord, NetworkRecord
from sealcluster.core.state.images import ImageRecord
from sealcluster.core.state.rollout import RanRecord
from sealcluster.rules.add_ons.network_updates import has_network_update
from sealcluster.rules.rollout.running_repairs import is_repair_unfinished, network_keeps_running_spec, repair_needs_running_spec
from tables import table
from unit.rules.installed import FLANNEL, KUBERNETES, NO_IMAGES, NOW, at, kubernetes, view_of

FORMER = {"images": [{"name": KUBERNETES.name, "ref": KUBERNETES.ref}]}


def ran(spec=FORMER, version=KUBERNETES.version, **more):
    return {"state": {"ran": RanRecord(spec, version, **more)}}


WAITS = ran() | {"spec": {"rollout": {"approval": "Manual"}}}
AUTOMATIC = {"spec": {"rollout": {"approval": "Automatic"}}}
NO_WINDOW = {"spec": {"rollout": {"approval": "Automatic", "windows": [{"schedule": "0 0 1 6 *", "duration": "1h"}]}}}
UPGRADE = {"images": (kubernetes("v1.35.1"),), "m1": at(KUBERNETES.version)}
RETURNS = {"w1": {"node": None, "ran": {"undo-join": "d"}}}
REBUILD = {"state": {"rebuild": "d"}}
OTHER_NETWORK = {"images": (KUBERNETES, FLANNEL), "state": {"guests": {"flannel": GuestRecord("former", 0)}}}
RETRIED = {"retried_at": NOW, "network": NetworkVerdict(built_in=True, lacks_objects=True)}
NOT_APPLIED = {"network": NetworkVerdict(lacks_objects=True)}


def last_run(exit_code, time):
    return {"state": {"guests": {"flannel": GuestRecord("former", exit_code, time=time)}}}


@table(
    "situation, needs",
    {
        "nothing is broken": ([UPGRADE], False),
        "a worker joins again": ([UPGRADE, RETURNS], True),
        "the upgrade waits for a window": ([UPGRADE, RETURNS, NO_WINDOW], True),
        "the upgrade can begin": ([UPGRADE, RETURNS, AUTOMATIC], False),
        "it has begun": ([UPGRADE, RETURNS, {"m2": at("v1.35.1")}], False),
        "the worker can join with the spec's version": ([RETURNS], False),
        "the running spec is in force": ([UPGRADE, RETURNS, ran(in_force=True)], False),
        "the cluster is being deleted": ([UPGRADE, RETURNS, {"deleting": True}], False),
        "the pod network is to be applied again": ([OTHER_NETWORK, RETRIED], True),
        "that was interrupted": ([OTHER_NETWORK, RETRIED, NOT_APPLIED, last_run(STARTED, NOW + 1)], True),
        "that has failed": ([OTHER_NETWORK, RETRIED, NOT_APPLIED, last_run(1, NOW + 1)], False),
        "it had failed before the request": ([OTHER_NETWORK, RETRIED, NOT_APPLIED, last_run(1, NOW - 1)], True),
        "an unknown network works without those objects": ([OTHER_NETWORK, RETRIED, NOT_APPLIED], False),
        "nobody has asked for that": ([OTHER_NETWORK], False),
        "its update can begin": ([OTHER_NETWORK, RETRIED, AUTOMATIC], False),
        "the control plane is rebuilt": ([REBUILD], True),
        "the update needs no approval": ([REBUILD, AUTOMATIC], False),
        "the snapshot is of another version": ([REBUILD, ran(version="v1.33.1")], False),
        "an edit has brought the snapshot's version": ([REBUILD, ran(images={KUBERNETES.name: ImageRecord("kubernetes:v1.36.1")})], False),
        "the image of Kubernetes is the same": ([REBUILD, ran(images={KUBERNETES.name: ImageRecord(KUBERNETES.ref)})], True),
        "no update waits": ([REBUILD, ran({})], False),
        "the images are unknown, and so is their approval": ([REBUILD, NO_IMAGES], False),
    },
)
def test_when_a_repair_needs_the_running_spec(situation, needs):
    assert repair_needs_running_spec(view_of(WAITS, *situation)) is needs


@table(
    "situation, is_unfinished",
    {
        "nothing is left": ([], False),
        "the images are coming": ([NO_IMAGES], True),
        "they cannot be had": (
            [NO_IMAGES, {"failures": {"pull": Failure(1, Problem(Reason.IMAGE_NOT_FOUND, "", phase="pull-images"), 0)}}],
            False,
        ),
        "a worker has yet to join": ([RETURNS], True),
        "the pod network is still gone": ([OTHER_NETWORK, RETRIED], True),
    },
)
def test_the_running_spec_stays_in_force_until_the_repair_has_ended(situation, is_unfinished):
    assert is_repair_unfinished(view_of(*situation)) is is_unfinished


@table(
    "situation, keeps",
    {
        "only the pod network differs": ([OTHER_NETWORK], True),
        "it has no update": ([], False),
        "the hosts have got other settings": ([OTHER_NETWORK, ran({**FORMER, "kubeadm": {"kubelet": {}}})], False),
        "they have got another image": ([OTHER_NETWORK, ran(images={KUBERNETES.name: ImageRecord("former")})], False),
    },
)
def test_the_running_spec_is_kept_for_the_commands_of_the_pod_network(situation, keeps):
    assert network_keeps_running_spec(view_of(WAITS, *situation)) is keeps


@table("ref, is_update", {"it had another version": ("flannel:former", True), "it had this one": (FLANNEL.ref, False)})
def test_a_restore_that_drops_the_record_of_the_pod_network_approves_no_update(ref, is_update):
    view = view_of({"images": (KUBERNETES, FLANNEL), "state": {"pod_networks": {"flannel": NetworkRecord(ref)}}})
    assert has_network_update(view) is is_update
