"""The rows follow "The evidence for an interruption" in docs/design/repairs.md."""

from dataclasses import replace

from sealcluster.core.host_view import HostView
from sealcluster.core.images.image_content import ContainerdFacts, ContentFacts
from sealcluster.core.repair.next_boot import NextBoot
from sealcluster.core.repair.symptoms import KUBELET, RUNTIME, SHIM, Part, Symptom
from sealcluster.rules.repair.repair_evidence import Blamed, blamed_state, doubts, is_confirmed, reaches_a_registry
from tables import table
from unit.core.situations import (
    CONTROL_PLANE,
    NO_API,
    Says,
    cluster,
    entry,
    etcd,
    etcd_stopped,
    facts,
    in_maintenance,
    member_list,
    no_quorum,
    not_joined,
    on,
    serving,
    state,
    unreachable,
)

BOOTS = NextBoot(frozenset({KUBELET, RUNTIME}), runtime_root="/var/lib/containerd")
REGISTRY, API_OF_M1, API_OF_M3 = ("10.0.0.1", 5000), ("10.0.0.1", 6443), ("10.0.0.3", 6443)
BAD_CHECKPOINT = "could not restore state from checkpoint"


def symptom(part, subject, text="it fails"):
    return Symptom(part, subject, text, "")


def boot(**fields):
    return facts("m3 w1", next_boot=replace(BOOTS, **fields))


def reaches(*targets):
    return facts("m3 w1", answers=frozenset(targets))


COMES_BACK = [boot(), reaches(REGISTRY, API_OF_M1), facts("m1", units={"registry": "active"})]
OF_RUNTIME, OF_KUBELET = symptom(Part.UNIT, RUNTIME), symptom(Part.UNIT, KUBELET)
HANGS = facts("w1", silent_units=(RUNTIME,))


@table(
    "failing_for, age, confirmed",
    {
        "it has failed for a minute": (60, 59, True),
        "it has failed for less": (59, 0, False),
        "the last test is a minute old": (600, 60, False),
    },
)
def test_pods_must_have_failed_for_a_minute_up_to_now(failing_for, age, confirmed):
    assert is_confirmed(HostView("w1", steady_for=failing_for, facts_age=age)) is confirmed


@table(
    "situation, seen, blamed",
    {
        "a unit hangs": (HANGS, OF_RUNTIME, Blamed.KERNEL),
        "another unit hangs": (HANGS, OF_KUBELET, None),
        "it hangs with an error in its log": ([HANGS, facts("w1", unit_errors={RUNTIME: "bad flag"})], OF_RUNTIME, None),
        "it hangs after a fatal error": ([HANGS, boot(fatal_errors={RUNTIME: "bad flag"})], OF_RUNTIME, None),
        "a pod fails in another way": (HANGS, symptom(Part.POD, RUNTIME), None),
        "a sandbox hangs": ([], symptom(Part.POD, RUNTIME, "no answer in 240 s"), Blamed.KERNEL),
        "a device is busy": ([], symptom(Part.POD_NETWORK, "network", "device or resource busy"), Blamed.KERNEL),
        "the bridge is wrong": ([], symptom(Part.POD_NETWORK, "network", "cni0 already has an IP address different from"), Blamed.KERNEL),
        "cgroups have run out": ([], symptom(Part.POD, RUNTIME, "mkdir /sys/fs/cgroup/x: no space left on device"), Blamed.KERNEL),
        "files have run out": ([], symptom(Part.POD, RUNTIME, "too many open files"), None),
        "memory has run out": ([], symptom(Part.POD, RUNTIME, "fork: cannot allocate memory"), None),
        "a layer is missing": ([], symptom(Part.POD, RUNTIME, "parent snapshot sha256:1 does not exist"), Blamed.IMAGES),
        "containerd's database is damaged": ([], symptom(Part.UNIT, RUNTIME, "invalid database"), Blamed.DATABASE),
        "only its fatal error says so": (boot(fatal_errors={RUNTIME: "invalid database"}), OF_RUNTIME, Blamed.DATABASE),
        "the kubelet says these words": ([], symptom(Part.UNIT, KUBELET, "invalid database"), None),
        "a pod says these words": ([], symptom(Part.POD, RUNTIME, "invalid database"), None),
        "a unit's error is not a pod's": (boot(fatal_errors={RUNTIME: "device or resource busy"}), symptom(Part.POD, RUNTIME), None),
        "a checkpoint is damaged": ([], symptom(Part.UNIT, KUBELET, BAD_CHECKPOINT), Blamed.CHECKPOINT),
        "a checkpoint is of another policy": ([], symptom(Part.UNIT, KUBELET, f"{BAD_CHECKPOINT}: configured policy"), None),
    },
)
def test_what_an_error_blames(situation, seen, blamed):
    assert blamed_state(cluster(situation).hosts["w1"].facts, seen) is blamed


def doubts_on(name, situation, symptoms=(OF_RUNTIME,), rebuilds=False):
    return list(doubts(*on(name, COMES_BACK, situation), symptoms, rebuilds=rebuilds))


NO_OTHER_API = ["it reaches no API server on another host"]
NOT_REPORTED = ["it has not reported whether its units would start again"]
FAULTY_SETTINGS = ContentFacts(containerd=ContainerdFacts(unread=True, complaint="CRI is off"))


@table(
    "situation, expected",
    {
        "all is proven": ([], []),
        "nothing is reported": (facts("w1", next_boot=None), NOT_REPORTED),
        "the kubelet is disabled": (boot(enabled_units={RUNTIME}), ["kubelet.service is not enabled"]),
        "containerd is disabled": (boot(enabled_units={KUBELET}), ["containerd.service is not enabled"]),
        "a binary is newer than its start": (boot(unread_files={KUBELET: "/usr/bin/kubelet"}), [Says("/usr/bin/kubelet has changed")]),
        "containerd's settings are unreadable": (boot(runtime_root=""), ["containerd cannot read its configuration"]),
        "containerd's new settings are faulty": (facts("w1", content=FAULTY_SETTINGS), ["CRI is off"]),
        "the log disk is full": (
            facts("w1", directory_failure="/var/log/pods: full"),
            ["its pods could get no directories in /var/log/pods: full"],
        ),
        "the resolver is missing": (facts("w1", missing_resolver="/etc/resolv.conf"), ["/etc/resolv.conf is missing"]),
        "the clock is wrong": (facts("w1", skew=301), [Says("its clock is wrong")]),
        "it reaches no registry": (reaches(API_OF_M1), ["no registry could give it its images again"]),
        "it reaches no API server": (reaches(REGISTRY), NO_OTHER_API),
        "that API server is not ready": (serving("m2 m3"), NO_OTHER_API),
        "that API server is in maintenance": ([reaches(REGISTRY, API_OF_M3), in_maintenance("m3")], NO_OTHER_API),
    },
)
def test_what_runs_on_a_worker_must_come_back(situation, expected):
    assert doubts_on("w1", situation) == expected


@table(
    "situation, expected",
    {
        "the others have the quorum": ([], []),
        "it reaches only its own API server": (reaches(REGISTRY, API_OF_M3), NO_OTHER_API),
        "the quorum needs it": (no_quorum("m2"), [Says("1 of 3 would be left")]),
        "its member only listens": ([no_quorum("m2"), facts("m3", etcd=None, listening={2379})], [Says("1 of 3 would be left")]),
        "its member is stopped anyway": ([unreachable("m2"), etcd_stopped("m3")], []),
    },
)
def test_the_api_must_outlast_a_control_plane_host(situation, expected):
    assert doubts_on("m3", situation) == expected


@table(
    "situation, may_go",
    {
        "its stopped member would be the second of three": ([no_quorum("m1"), etcd_stopped("m2 m3")], True),
        "its member runs": ([no_quorum("m1 m3"), etcd_stopped("m2")], False),
        "its member would be the only one of three": (etcd_stopped(CONTROL_PLANE), False),
        "its member would be one of two": ([not_joined("m2"), etcd_stopped("m1 m3")], False),
        "it is the only control-plane host": ([not_joined("m1 m2"), etcd_stopped("m3")], True),
        "etcd lists more voters than hosts": ([etcd("m1", members=member_list("m1 m2 m3 m4")), etcd_stopped("m2 m3")], False),
    },
)
def test_without_an_api_only_a_host_that_completes_the_quorum_is_interrupted(situation, may_go):
    assert doubts_on("m3", [situation, NO_API]) == ([] if may_go else [Says("no API server answers")])


@table(
    "errors, symptoms, is_second",
    {
        "the kubelet has an error of its own": ({KUBELET: "unknown flag"}, [OF_RUNTIME, OF_KUBELET], True),
        "that error is the first cause": ({KUBELET: "unknown flag"}, [OF_KUBELET], False),
        "it only lacks containerd": ({KUBELET: "dial containerd.sock"}, [OF_RUNTIME, OF_KUBELET], False),
        "a rebuild deletes its checkpoint": ({KUBELET: BAD_CHECKPOINT}, [OF_RUNTIME, OF_KUBELET], False),
        "it has no fatal error": ({}, [OF_RUNTIME, OF_KUBELET], False),
        "another unit has an error": ({SHIM: "unknown flag"}, [OF_RUNTIME, symptom(Part.UNIT, SHIM)], False),
    },
)
def test_the_kubelet_must_have_no_second_fault(errors, symptoms, is_second):
    assert doubts_on("w1", boot(fatal_errors=errors), symptoms) == (["that would not end its other fault: it fails"] if is_second else [])


@table(
    "situation, rebuilds, expected",
    {
        "a rebuild of an adopted host": (boot(was_adopted=True), True, [Says("it was adopted")]),
        "a reboot of an adopted host": (boot(was_adopted=True), False, []),
        "a rebuild of another host": ([], True, []),
        "a rebuild without a report": (facts("w1", next_boot=None), True, NOT_REPORTED),
    },
)
def test_an_adopted_host_is_rebuilt_only_on_request(situation, rebuilds, expected):
    assert doubts_on("w1", situation, rebuilds=rebuilds) == expected


@table(
    "situation, reached",
    {
        "it connects to the registry": ([], True),
        "it connects to a copy": ([state(redundant=True), facts("m2", units={"registry": "active"}), reaches(("10.0.0.2", 5000))], True),
        "it connects to nothing": (reaches(), False),
        "it is unreachable": (unreachable("w1"), False),
        "the registry's host is unreachable": ([entry("m1", registry=True), unreachable("m1")], False),
        "something else listens there": (facts("m1", units={"registry": "failed"}), False),
        "the registry hangs": (facts("m1", silent_units=("registry",)), False),
        "the registry has not answered yet": (facts("m1", pending_tests=("registry",)), False),
        "the registry is empty": (facts("m1", registry_empty=True), False),
        "pulls use another port": (state(registry_tls="On"), False),
    },
)
def test_only_a_connection_to_a_filled_registry_counts(situation, reached):
    assert reaches_a_registry(*on("w1", COMES_BACK, situation)) is reached
