"""The actions that people find on a SealCluster in Argo CD: when they are offered, and exactly what they change."""

import copy
import datetime
from typing import Any

import pytest
from lupa.lua51 import LuaError

from labkit import argocd
from labkit.manifests import ROOT, manifest
from sealcluster.api import APPROVE_ANNOTATION, RETIRE_AUTHORITIES_ANNOTATION, RETRY_ANNOTATION, parse
from sealcluster.api.cluster import APPROVE_REMOVAL_ANNOTATION

ACTIONS = ROOT / "examples" / "argocd" / "actions"
NOW = datetime.datetime(2026, 1, 31, 9, 5, 7, tzinfo=datetime.UTC).timestamp()
REMOVAL = {"digest": "0123456789ab", "hosts": ["w1", "w2"]}
ROLLOUT = {"digest": "ba9876543210", "updated": 0, "total": 3}


def cluster(stalled: str = "False", **more: Any) -> dict[str, Any]:
    """An object as the API server has it: empty maps and lists included."""
    obj = manifest({"env": {}, "configs": [], "kubeadm": {"kubelet": {}}, "paused": False})
    obj["metadata"] |= {"generation": 3, "finalizers": ["sealcluster.io/finalizer"]}
    condition = {"type": "Stalled", "status": stalled, "reason": "AsExpected", "message": "", "lastTransitionTime": "2026-01-31T09:00:00Z"}
    obj["status"] = {"observedGeneration": 3, "conditions": [condition], **more}
    return obj


def script(name: str) -> str:
    return (ACTIONS / f"{name}.lua").read_text()


def offered(obj: dict[str, Any]) -> set[str]:
    return {name for name, enabled in argocd.offered(obj, script("discovery")).items() if enabled}


def test_a_cluster_at_work_can_be_paused() -> None:
    assert offered(cluster()) == {"pause"}


def test_a_paused_cluster_can_only_be_resumed() -> None:
    obj = cluster(stalled="True", lastFailure={"reason": "GuestFailed"}, removal=REMOVAL)
    obj["spec"]["paused"] = True
    assert offered(obj) == {"resume"}


def test_a_stalled_cluster_can_be_tried_again() -> None:
    assert offered(cluster(stalled="True")) == {"pause", "retry"}


def test_a_failure_that_is_tried_again_by_itself_can_be_tried_at_once() -> None:
    assert offered(cluster(lastFailure={"reason": "GuestFailed"})) == {"pause", "retry"}


def test_a_removal_that_waits_can_be_approved() -> None:
    assert offered(cluster(stalled="True", removal=REMOVAL)) == {"pause", "retry", "approve-removal"}


def test_an_update_can_be_approved_only_while_it_waits_for_that() -> None:
    waits = [{"type": "Reconciling", "status": "True", "reason": "AwaitingApproval"}]
    assert offered(cluster(conditions=waits, rollout=ROLLOUT)) == {"pause", "approve"}
    assert offered(cluster(rollout=ROLLOUT)) == {"pause"}
    assert offered(cluster(conditions=waits)) == {"pause"}


def test_old_cas_are_retired_by_an_action_of_its_own_so_that_no_approval_of_an_update_ends_kubeconfigs() -> None:
    obj = cluster(conditions=[{"type": "Reconciling", "status": "True", "reason": "AwaitingApproval"}], retireAuthorities="7@again")
    assert offered(obj) == {"pause", "retire-authorities"}
    assert argocd.act(obj, script("retire-authorities"))[1] == {"metadata": {"annotations": {RETIRE_AUTHORITIES_ANNOTATION: "7@again"}}}


@pytest.mark.parametrize("annotations", [None, {"owner": "team", APPROVE_ANNOTATION: "old", APPROVE_REMOVAL_ANNOTATION: "old"}])
@pytest.mark.parametrize(
    ("action", "written"),
    [("approve", {APPROVE_ANNOTATION: ROLLOUT["digest"]}), ("approve-removal", {APPROVE_REMOVAL_ANNOTATION: REMOVAL["digest"]})],
)
def test_an_approval_copies_its_own_digest_and_nothing_else(
    action: str, written: dict[str, str], annotations: dict[str, str] | None
) -> None:
    obj = cluster(removal=REMOVAL, rollout=ROLLOUT)
    if annotations:
        obj["metadata"]["annotations"] = annotations
    assert argocd.act(obj, script(action))[1] == {"metadata": {"annotations": written}}


@pytest.mark.parametrize("obj", [manifest(), cluster()], ids=["no status", "nothing waits"])
@pytest.mark.parametrize("action", ["approve", "approve-removal", "retire-authorities"])
def test_an_approval_of_nothing_is_an_error(action: str, obj: dict[str, Any]) -> None:
    with pytest.raises(LuaError, match="waits for an approval"):
        argocd.act(obj, script(action))


def test_an_object_that_nobody_has_looked_at_offers_a_pause() -> None:
    obj = manifest()
    assert offered(obj) == {"pause"}
    assert offered({**obj, "status": {"observedGeneration": -1}}) == {"pause"}


def test_every_action_that_is_offered_has_a_script_and_the_other_way_round() -> None:
    assert {*argocd.offered(cluster(), script("discovery"))} == {path.stem for path in ACTIONS.glob("*.lua")} - {"discovery"}


@pytest.mark.parametrize(("action", "before", "after"), [("pause", False, True), ("resume", True, False)])
def test_pausing_and_resuming_change_one_field(action: str, before: bool, after: bool) -> None:
    obj = cluster()
    obj["spec"]["paused"] = before
    wanted, patch = argocd.act(obj, script(action))
    assert patch == {"spec": {"paused": after}}
    assert wanted == {**obj, "spec": {**obj["spec"], "paused": after}}
    assert parse(wanted).spec.paused is after


def test_pausing_works_on_an_object_that_does_not_mention_it() -> None:
    obj = manifest()
    assert argocd.act(obj, script("pause"))[1] == {"spec": {"paused": True}}


def test_a_retry_sets_the_annotation_that_the_operator_looks_for() -> None:
    obj = cluster(stalled="True")
    wanted, patch = argocd.act(obj, script("retry"), NOW)
    assert patch == {"metadata": {"annotations": {RETRY_ANNOTATION: "2026-01-31T09:05:07Z"}}}
    assert parse(wanted).metadata.annotations[RETRY_ANNOTATION] == "2026-01-31T09:05:07Z"


def test_a_second_retry_has_another_value_and_leaves_other_annotations_alone() -> None:
    obj = cluster(stalled="True")
    obj["metadata"]["annotations"] = {RETRY_ANNOTATION: "2026-01-31T09:05:07Z", "owner": "team"}
    patch = argocd.act(obj, script("retry"), NOW + 1)[1]
    assert patch == {"metadata": {"annotations": {RETRY_ANNOTATION: "2026-01-31T09:05:08Z"}}}


@pytest.mark.parametrize("action", ["pause", "resume", "retry"])
def test_an_action_leaves_what_it_was_given_as_it_was(action: str) -> None:
    obj = cluster()
    before = copy.deepcopy(obj)
    argocd.act(obj, script(action), NOW)
    assert obj == before


def test_the_check_refuses_what_argo_cd_would_refuse() -> None:
    for bad in ("return 1", 'return ("a"):upper()', "return os.time()", 'return {require("os").date("!%T")}', "return {[1] = 1, a = 2}"):
        with pytest.raises(Exception, match=r"table is expected|index|nil value|does not know|several kinds"):
            argocd.run(bad, cluster())
