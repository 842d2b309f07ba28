"""Which hosts get other flags for their kubelet, what that takes, and which edits of `init` and `join` are refused."""

from dataclasses import replace

import pytest

from sealcluster.api import made_from, validate_change
from sealcluster.api.registration import Registration
from sealcluster.core.ops import KUBELET_REFUSED
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.render.kubeadm.merge import leaves
from sealcluster.render.kubeadm.schema import SCHEMA
from sealcluster.rules.kubeadm.kubelet_flags import (
    changed_options,
    flag_change,
    flag_warnings,
    refused_registrations,
    with_first_documents_saved,
)
from sealcluster.rules.kubeadm.kubelet_settings import fields_that_need_a_drain, kubelet_warnings, states_to_delete
from sealcluster.rules.rollout.approval import hosts_digest
from sealcluster.rules.rollout.refusals import reason_to_await_kubelet_settings
from tables import table
from unit.rules.installed import FOREIGN, REMOVED, UNREACHABLE, ask, combined, kubernetes, tried_settings, view_of

FIRST_HOST = {"m1": {"ran": {"kubeadm-init": "d"}}}
PATCHES = {"join": {"patches": {"directory": "/etc/patches"}}}


def flags(document="join", **values):
    return {document: {"nodeRegistration": {"kubeletExtraArgs": {name.replace("_", "-"): value for name, value in values.items()}}}}


def spelled(name):
    return {"join": {"nodeRegistration": {"kubeletExtraArgs": {name: "9"}}}}


def wanted(kubeadm):
    return {"spec": {"kubeadm": kubeadm}}


def accepted(kubeadm):
    return {"state": {"accepted": {"kubeadm": kubeadm}}}


def unchanged(kubeadm):
    return wanted(kubeadm) | accepted(kubeadm)


def has(*given, besides=""):
    return {"w1": {"registration": Registration(given), "kubelet_flags": " ".join((*given, besides))}}


@table(
    "given, text",
    {
        "a map is sorted": ({"v": 2, "a": True, "b": 1.0, "c": None}, "--a=true --b=1 --v=2"),
        "a repeated flag keeps its order": ([{"name": "v", "value": "3"}, {"name": "v", "value": "1"}], "--v=3 --v=1"),
        "quotes and line breaks stay inside the file's quotes": ({"a": '"x"\n'}, '--a=\\"x\\"\\n'),
        "flags that a host keeps are left out": ({"node-ip": "10.0.0.1", "root-dir": "/data"}, ""),
    },
)
def test_the_flags_of_a_document(given, text):
    registration = Registration.of({"nodeRegistration": {"kubeletExtraArgs": given}})
    assert (" ".join(registration.flags), Registration.parse(registration.text)) == (text, registration)


@pytest.mark.parametrize("text", ["", "[", "1", "[1, 2]", "[[]]"])
def test_a_damaged_note_counts_as_none(text):
    assert Registration.parse(text) is None


JOINED_AGAIN = {"m1": {"ran": {"kubeadm-join": "again"}}}
EARLIER_SETTINGS = {"w1": {"ran": {"settings": lambda view, _: view.updates.settings}}}


@table(
    "situation, names",
    {
        "a new flag in join": ([wanted(flags(v=2)), accepted({})], {"w1"}),
        "a new flag in init": ([wanted(flags("init", v=2)), accepted({})], {"m1"}),
        "the first host has joined again": ([wanted(flags(v=2)), accepted({}), JOINED_AGAIN], {"m1", "w1"}),
        "another directory of patches": ([wanted(PATCHES), accepted({})], {"w1"}),
        "the host has it": ([wanted(flags(v=2)), accepted({}), has("--v=2")], set()),
        "the flag has left the spec": ([accepted({}), has("--v=2")], {"w1"}),
        "the host has left the spec": ([accepted({}), has("--v=2"), {"w1": REMOVED}], set()),
        "an earlier release has not brought it": ([unchanged(flags(v=2))], set()),
        "nor with its job of settings": ([unchanged(flags(v=2)), EARLIER_SETTINGS], set()),
        "the first release has stored no spec": ([wanted(flags(v=2))], set()),
        "the edit was accepted since": ([unchanged(flags(v=2)), {"state": {"first_documents": {"init": {}, "join": {}}}}], {"w1"}),
    },
)
def test_which_hosts_need_settings(situation, names):
    assert view_of(FIRST_HOST, *situation).updates.unconfigured == names


IMAGE = {
    "images": (kubernetes(small_files={"etc/kubeadm.yml": "{kind: JoinConfiguration, nodeRegistration: {kubeletExtraArgs: {v: 1}}}"}),)
}


@table(
    "situation, names, added",
    {
        "another value": ([wanted(flags(v=3)), has("--v=2", besides="--own=1")], ("v",), ("--v=3",)),
        "one leaves": ([has("--v=2", besides="--own=1")], ("v",), ()),
        "the image's value returns": ([has("--v=2"), IMAGE], ("v",), ("--v=1",)),
        "the spec has never overridden that": ([has(), IMAGE], (), ()),
    },
)
def test_what_a_job_does_to_the_flags(situation, names, added):
    change = ask(flag_change, "w1", *situation)
    assert (change.names, change.added) == (names, added)


@table(
    "situation, changed, drains, states",
    {
        "a harmless flag": ([wanted(flags(v=3)), has()], ["--v"], False, ()),
        "the number of pods": ([wanted(flags(max_pods=9)), has()], ["--max-pods"], True, ()),
        "the kubelet reads underscores as dashes": ([wanted(spelled("max_pods")), has()], ["--max-pods"], True, ()),
        "a directory of settings may do anything": ([wanted(flags(config_dir="/etc/k")), has()], ["--config-dir"], True, ()),
        "a higher one": ([wanted(flags(max_pods=10)), has("--max-pods=9")], ["--max-pods"], False, ()),
        "a lower one": ([wanted(flags(max_pods=200)), has("--max-pods=250")], ["--max-pods"], True, ()),
        "a low one is undone": ([has("--max-pods=2", "--pods-per-core=1")], ["--max-pods", "--pods-per-core"], False, ()),
        "a high one is undone": ([has("--max-pods=250")], ["--max-pods"], True, ()),
        "zero is not the default": ([wanted(flags(max_pods=0)), has()], ["--max-pods"], True, ()),
        "that flag stays": ([wanted(flags(max_pods=9, v=3)), has("--max-pods=9")], ["--v"], False, ()),
        "a reservation goes": ([has("--kube-reserved=cpu=1")], ["--kube-reserved"], True, ("cpu_manager_state",)),
        "patches may do anything": ([wanted(PATCHES), has()], ["patches.directory"], True, ()),
    },
)
def test_what_a_change_takes(situation, changed, drains, states):
    rules = (changed_options, fields_that_need_a_drain, states_to_delete)
    assert [ask(rule, "w1", *situation) for rule in rules] == [changed, changed if drains else [], states]


@table(
    "situation, warning",
    {
        "a host lacks a flag": ([FIRST_HOST, unchanged(flags(v=2))], "--v differs from spec.kubeadm on w1:"),
        "it has the flag": ([FIRST_HOST, unchanged(flags(v=2)), {"w1": {"kubelet_flags": "--a=1 --v=2"}}], ""),
        "the rollout brings it": ([FIRST_HOST, wanted(flags(v=2)), accepted({})], ""),
        "it does not answer": ([FIRST_HOST, unchanged(flags(v=2)), {"w1": UNREACHABLE}], ""),
        "another tool has set it up": ([FIRST_HOST, unchanged(flags(v=2)), {"w1": FOREIGN}], ""),
        "no host follows init": ([unchanged(flags("init", v=2))], "none gets its value of --v"),
        "the first one may be down": ([unchanged(flags("init", v=2)), {"m1": UNREACHABLE}], ""),
        "labels leave the spec": ([accepted(flags(node_labels="a=b"))], "joined hosts keep what they have got from"),
        "they stay there": ([unchanged(flags(node_labels="a=b"))], ""),
        "there is no cluster yet": ([accepted(flags(node_labels="a=b")), {"state": {"init": InitRecord()}}], ""),
    },
)
def test_what_no_rollout_brings_is_named(situation, warning):
    assert [warning in text for text in flag_warnings(view_of(*situation))] == ([True] if warning else [])


def test_a_flag_of_the_spec_that_wins_over_a_field_is_removed_there():
    (warning,) = kubelet_warnings(view_of(has("--max-pods=9"), {"w1": {"spec": {"kubelet": {"maxPods": 5}}}}))
    assert warning.endswith("remove the flag --max-pods from spec.kubeadm.join")


def tainted(key):
    return {"join": {"nodeRegistration": {"taints": [{"key": key, "effect": "NoSchedule"}]}}}


ADOPTED = {"spec": {"adopt": True}, "images": ()}


@table(
    "situation, field",
    {
        "an ordinary flag": ([wanted(flags(v=2))], ""),
        "another directory for pods": ([wanted(flags("init", root_dir="/data"))], "init.nodeRegistration.kubeletExtraArgs.root-dir"),
        "that with an underscore": ([wanted(spelled("root_dir"))], "kubeletExtraArgs.root_dir"),
        "other labels": ([wanted(flags(node_labels="a=c")), accepted(flags(node_labels="a=b"))], "kubeletExtraArgs.node-labels"),
        "the same labels": ([unchanged(flags(node_labels="a=b"))], ""),
        "they are removed": ([accepted(flags(node_labels="a=b"))], ""),
        "they return": ([wanted(flags(node_labels="a=b")), {"state": {"first_documents": flags(node_labels="a=b")}}], ""),
        "a taint": ([wanted(tainted("gpu"))], "join.nodeRegistration.taints[gpu]"),
        "one for the start of a Node": ([wanted(tainted("node.cilium.io/agent-not-ready"))], ""),
        "before the cluster exists": ([wanted(tainted("gpu")), {"state": {"init": InitRecord()}}], ""),
        "a flag in a cluster that is only watched": ([wanted(flags(v=2)), ADOPTED], "spec.kubeadm.join"),
        "it has had that flag": ([unchanged(flags(v=2)), ADOPTED], ""),
    },
)
def test_edits_that_cannot_reach_joined_hosts_are_refused(situation, field):
    view = view_of(accepted({}), *situation)
    assert [error.field.endswith(field) for error in refused_registrations(view.state, view.spec)] == ([True] if field else [])


STEER_A_JOIN = ("ignorePreflightErrors", "imagePullPolicy", "imagePullSerial", "skipPhases", "timeouts")
"""These leave nothing on a host that could differ later, and may be what a failing join needs."""
ALWAYS_REFUSED = ("dryRun", "caCertPath", "discovery", "controlPlane")
VALUES = {"taints": [{"key": "a", "effect": "NoSchedule"}], "kubeletExtraArgs": {"v": "2"}}


@pytest.mark.parametrize(("key", "kind"), [("init", "InitConfiguration"), ("join", "JoinConfiguration")])
def test_the_edit_of_each_field_arrives_or_is_refused(key, kind):
    before, ignored = view_of(FIRST_HOST), []
    for path, _ in leaves(SCHEMA[kind]):
        names = path.split(".")
        document = VALUES.get(names[-1], "x")
        for name in reversed(names):
            document = {name: document}
        view = view_of(FIRST_HOST, accepted({}), wanted({key: document}))
        is_refused = validate_change(made_from(before.spec), view.spec) or refused_registrations(view.state, view.spec)
        if not is_refused and not view.updates.unconfigured and set(names).isdisjoint(STEER_A_JOIN + ALWAYS_REFUSED):
            ignored.append(path)
    assert ignored == []


def test_the_documents_are_saved_once_before_their_first_change():
    state = view_of(accepted(flags(v=1))).state
    assert with_first_documents_saved(state, {"kubeadm": flags(v=1) | {"kubelet": {"maxPods": 9}}}) == state
    saved = with_first_documents_saved(state, {"kubeadm": flags(v=2)})
    assert saved.first_documents == {"init": {}, **flags(v=1)}
    assert with_first_documents_saved(replace(saved, accepted={"kubeadm": flags(v=2)}), {}).first_documents == saved.first_documents
    assert not with_first_documents_saved(replace(state, init=InitRecord()), {}).first_documents


def test_each_edit_of_flags_needs_its_own_approval_and_an_earlier_one_stays_valid():
    plain, earlier, *edited = (
        hosts_digest(view_of(situation))
        for situation in ({}, unchanged(flags(v=1)), wanted(flags(v=2)) | accepted(flags(v=1)), wanted(flags(v=3)) | accepted(flags(v=1)))
    )
    assert (earlier, len({plain, *edited})) == (plain, 3)


@pytest.mark.parametrize(("kubeadm", "waits"), [(flags("init", v=2) | flags(v=2), True), (flags("init", v=2) | flags(v=1), False)])
def test_no_worker_joins_with_a_flag_that_a_kubelet_has_refused(kubeadm, waits):
    refuses = combined(FIRST_HOST, {"m1": tried_settings(state="failed", rc=KUBELET_REFUSED)})
    assert bool(reason_to_await_kubelet_settings(view_of(wanted(kubeadm), accepted({}), refuses))) is waits
