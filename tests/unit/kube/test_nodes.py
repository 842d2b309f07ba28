"""Facts about Nodes, and patches that leave the taints of others alone."""

import json
from typing import Any

import pytest

from sealcluster.kube.client import FIELD_MANAGER
from sealcluster.kube.nodes import (
    CORDONED_ANNOTATION,
    LABELS_ANNOTATION,
    TAINTS_ANNOTATION,
    Taint,
    cordon_patch,
    dns_ready,
    node_facts,
    node_patch,
    unsettled_pods,
)
from tables import table

NOT_READY = {"key": "node.kubernetes.io/not-ready", "effect": "NoExecute", "timeAdded": "2026-01-01T00:00:00Z"}
CONTROL_PLANE = {"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}
THEIRS = {"key": "somebody.example/gpu", "value": "yes", "effect": "NoSchedule"}


def node(*taints: dict[str, Any], ours: list[list[str]] | None = None, **labels: str) -> dict[str, Any]:
    annotations = {} if ours is None else {TAINTS_ANNOTATION: json.dumps(ours)}
    metadata = {"name": "m1", "uid": "u1", "resourceVersion": "7", "labels": labels, "annotations": annotations}
    return {"metadata": metadata, "spec": {"taints": list(taints)} if taints else {}}


def keys(patch: dict[str, Any]) -> list[Taint]:
    return [(t["key"], t.get("value", ""), t["effect"]) for t in patch["spec"]["taints"]]


def test_facts_of_a_node() -> None:
    full = node(CONTROL_PLANE, **{"node-role.kubernetes.io/control-plane": "", "zone": "a"})
    full["spec"]["unschedulable"] = True
    full["status"] = {
        "conditions": [{"type": "MemoryPressure", "status": "False"}, {"type": "Ready", "status": "False", "message": "no network"}],
        "addresses": [{"type": "InternalIP", "address": "10.0.0.11"}, {"type": "Hostname", "address": "m1"}],
        "nodeInfo": {"kubeletVersion": "v1.34.4"},
    }
    facts = node_facts(full)
    assert (facts.name, facts.uid, facts.ready, facts.version) == ("m1", "u1", False, "v1.34.4")
    assert facts.unschedulable
    assert facts.taints == (("node-role.kubernetes.io/control-plane", "", "NoSchedule"),)
    assert facts.labels["zone"] == "a"


def test_a_node_that_has_not_reported_is_not_ready() -> None:
    assert not node_facts({"metadata": {"name": "w", "uid": "u"}}).ready


def test_labels_are_set_and_removed() -> None:
    patch = node_patch(node(keep="1", old="1", change="1"), {"old": None, "absent": None, "change": "2", "new": "3", "keep": "1"}, None)
    assert patch["metadata"].pop("annotations") == {LABELS_ANNOTATION: '["change", "keep", "new"]'}
    assert patch == {"metadata": {"labels": {"old": None, "change": "2", "new": "3"}, "resourceVersion": "7"}}


def test_nothing_to_change_is_no_patch() -> None:
    ours = [["dedicated", "NoSchedule"]]
    present = node({"key": "dedicated", "effect": "NoSchedule"}, NOT_READY, ours=ours, a="b")
    present["metadata"]["annotations"][LABELS_ANNOTATION] = '["a"]'
    assert node_patch(present, {"a": "b"}, [("dedicated", "", "NoSchedule")]) == {}
    assert node_patch(node(NOT_READY, THEIRS, ours=[]), {}, []) == {}
    assert node_patch(node(CONTROL_PLANE), {}, None) == {}


def test_taints_of_others_stay() -> None:
    patch = node_patch(node(NOT_READY, THEIRS), {}, [("dedicated", "x", "NoExecute")])
    assert patch["spec"]["taints"][0] == NOT_READY
    assert keys(patch)[1:] == [("somebody.example/gpu", "yes", "NoSchedule"), ("dedicated", "x", "NoExecute")]
    assert json.loads(patch["metadata"]["annotations"][TAINTS_ANNOTATION]) == [["dedicated", "NoExecute"]]


def test_an_unwanted_taint_of_ours_is_removed() -> None:
    patch = node_patch(node(THEIRS, {"key": "dedicated", "effect": "NoExecute"}, ours=[["dedicated", "NoExecute"]]), {}, [])
    assert keys(patch) == [("somebody.example/gpu", "yes", "NoSchedule")]
    assert patch["metadata"]["annotations"] == {TAINTS_ANNOTATION: "[]"}


def test_a_changed_value_keeps_its_position() -> None:
    patch = node_patch(
        node({"key": "a", "value": "1", "effect": "NoSchedule"}, THEIRS, ours=[["a", "NoSchedule"]]), {}, [("a", "2", "NoSchedule")]
    )
    assert keys(patch) == [("a", "2", "NoSchedule"), ("somebody.example/gpu", "yes", "NoSchedule")]


def test_the_control_planes_taint_follows_the_list() -> None:
    assert keys(node_patch(node(CONTROL_PLANE, NOT_READY), {}, [])) == [("node.kubernetes.io/not-ready", "", "NoExecute")]
    kept = node_patch(node(CONTROL_PLANE), {}, [("node-role.kubernetes.io/control-plane", "", "NoSchedule")])
    assert "spec" not in kept


@pytest.mark.parametrize("annotation", ["", "{", "[1]", '{"a": 1}', '[["a"]]'])
def test_a_malformed_taints_annotation_removes_nothing(annotation: str) -> None:
    broken = node(THEIRS)
    broken["metadata"]["annotations"] = {TAINTS_ANNOTATION: annotation}
    assert "spec" not in node_patch(broken, {}, [])


@pytest.mark.parametrize(
    ("deployments", "ready"),
    [([], True), ([{"status": {"readyReplicas": 1}}], True), ([{"status": {}}], False), ([{}, {"status": {"readyReplicas": 2}}], True)],
)
def test_dns_is_ready_with_one_ready_replica_or_without_a_deployment(deployments: list[dict[str, Any]], ready: bool) -> None:
    assert dns_ready(deployments) is ready


def test_our_labels_and_taints_are_read_from_annotations() -> None:
    bare = node_facts(node())
    assert (bare.our_labels, bare.our_taints) == (frozenset(), None)
    marked = node(ours=[["a", "NoSchedule"]])
    marked["metadata"]["annotations"][LABELS_ANNOTATION] = '["x", "y"]'
    facts = node_facts(marked)
    assert (facts.our_labels, facts.our_taints) == ({"x", "y"}, {("a", "NoSchedule")})


@pytest.mark.parametrize("annotation", ["", "{", "[1]", '{"a": 1}', "7", "null"])
def test_a_malformed_labels_annotation_is_ignored(annotation: str) -> None:
    broken = node()
    broken["metadata"]["annotations"] = {LABELS_ANNOTATION: annotation}
    assert node_facts(broken).our_labels == frozenset()


@pytest.mark.parametrize(("strategy", "unsettled"), [("RollingUpdate", 3), ("OnDelete", 1)])
def test_outdated_pods_count_only_if_the_controller_replaces_them(strategy, unsettled):
    status = {"observedGeneration": 2, "desiredNumberScheduled": 5, "updatedNumberScheduled": 3, "numberUnavailable": 1}
    assert unsettled_pods({"metadata": {"generation": 2}, "spec": {"updateStrategy": {"type": strategy}}, "status": status}) == unsettled


@pytest.mark.parametrize(("status", "kept"), [("False", "PLEG is not healthy [2J"), ("True", "")])
def test_a_node_that_is_not_ready_keeps_its_own_words(status, kept):
    condition = {"type": "Ready", "status": status, "message": "PLEG is not healthy\x1b[2J"}
    assert node_facts({"metadata": {"name": "w1", "uid": "1"}, "status": {"conditions": [condition]}}).why_unready == kept


CORDON = {"metadata": {"resourceVersion": "7", "annotations": {CORDONED_ANNOTATION: "true"}}, "spec": {"unschedulable": True}}
UNMARK = {"metadata": {"resourceVersion": "7", "annotations": {CORDONED_ANNOTATION: None}}}
UNCORDON = {**UNMARK, "spec": {"unschedulable": None}}


@table(
    "unschedulable, marked, managers, patches",
    {
        "in service": (False, False, [], [CORDON, {}]),
        "our cordon": (True, True, [FIELD_MANAGER], [{}, UNCORDON]),
        "ours, and the field managers were reset": (True, True, [], [{}, UNCORDON]),
        "no annotation": (True, False, [], [{}, {}]),
        "uncordoned by a person": (False, True, [], [CORDON, UNMARK]),
        "and cordoned again": (True, True, ["kubectl"], [UNMARK, UNMARK]),
    },
)
def test_only_our_own_cordon_is_ended(unschedulable, marked, managers, patches):
    found = node() | {"spec": {"unschedulable": unschedulable}}
    entries = [{"manager": name, "fieldsV1": {"f:spec": {"f:unschedulable": {}}}} for name in managers]
    found["metadata"]["managedFields"] = [{"manager": "kubelet", "fieldsV1": {"f:status": {}}}, *entries]
    found["metadata"]["annotations"] = {CORDONED_ANNOTATION: "true"} if marked else {}
    assert [cordon_patch(found, unschedulable=value) for value in (True, False)] == patches
    assert (node_facts(found).cordoned, node_facts(found).has_cordon_mark) == (UNCORDON in patches, marked)
