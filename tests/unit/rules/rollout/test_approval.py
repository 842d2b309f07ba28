"""What an update waits for: its window, its approval, a restore and the pod network."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from sealcluster.api.conditions import Reason
from sealcluster.core.facts import Snapshot
from sealcluster.core.network.pod_network import NetworkVerdict
from sealcluster.core.repair.symptoms import Part, Symptom
from sealcluster.rules.rollout.approval import closed_window, missing_approval, missing_restore, plan_digest, reason_to_await_network
from tables import in_words, table
from unit.core.views import spec, view
from unit.rules.installed import (
    BLANK,
    FLANNEL,
    IN_MAINTENANCE,
    KUBERNETES,
    OUTDATED,
    UNCONFIGURED,
    UNREACHABLE,
    application,
    kubernetes,
    view_of,
)

SATURDAYS = {"schedule": "0 22 * * sat", "duration": "6h", "timeZone": "Europe/Berlin"}
NOON = {"schedule": "0 12 * * *", "duration": "30m"}


def at(time, *windows):
    now = datetime.fromisoformat(time).replace(tzinfo=ZoneInfo("Europe/Berlin")).timestamp()
    problem = closed_window(view(spec(rollout={"windows": list(windows)}), now=now), "rollout")
    return problem.message.partition(" wait for ")[2] if problem is not None else ""


def test_without_windows_updates_begin_at_any_time():
    assert at("2026-03-04T09:00") == ""


@pytest.mark.parametrize(
    ("time", "is_open"),
    [
        ("2026-03-07T21:59", False),
        ("2026-03-07T22:00", True),
        ("2026-03-08T03:59", True),
        ("2026-03-08T04:00", False),
        ("2026-07-04T22:00", True),
    ],
)
def test_a_window_opens_in_its_time_zone_and_ends_after_its_duration(time, is_open):
    assert (at(time, SATURDAYS) == "") is is_open


def test_any_open_window_is_enough_and_the_next_one_is_named():
    assert at("2026-03-04T13:10", SATURDAYS, NOON) == ""
    assert at("2026-03-04T14:00", SATURDAYS, NOON) == "the window 0 12 * * * UTC"
    assert at("2026-03-07T20:00", SATURDAYS, NOON) == "the window 0 22 * * sat Europe/Berlin"


CONFIG = {"path": "etc/config.toml", "data": "a"}
FROM_SECRET = {"spec": {"configs": [{"path": "etc/login", "dataFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}]}}
TASK = {"spec": {"rollout": {"task": {"configMapKeyRef": {"name": "os", "key": "k"}}}}, "config_texts": {("ConfigMap", "os", "k"): "true"}}
LAST, PATCH = kubernetes("v1.37.3"), application("patch", type="patch")


@table(
    "approved, edit, holds",
    {
        "nothing changes": ({}, {}, True),
        "a host is added": ({}, {"w2": BLANK}, True),
        "an application is added": ({}, {"images": (KUBERNETES, FLANNEL)}, True),
        "the next round of the same upgrade": (
            {"images": (KUBERNETES, PATCH), "later_stages": {"amd64": (LAST,)}},
            {"images": (LAST, PATCH), "later_stages": {}},
            True,
        ),
        "another version": ({}, {"images": (LAST,)}, False),
        "a setting of the cluster": ({}, {"spec": {"kubeadm": {"kubelet": {"maxPods": 50}}}}, False),
        "a setting of a host": ({}, {"w1": {"spec": {"kubelet": {"maxPods": 50}}}}, False),
        "a variable of a host": ({}, {"w1": {"spec": {"env": {"a": "b"}}}}, False),
        "the text of a config": ({"spec": {"configs": [CONFIG]}}, {"spec": {"configs": [CONFIG | {"data": "b"}]}}, False),
        "the Secret of a config": (FROM_SECRET, {"config_texts": {("Secret", "s", "k"): "b"}}, False),
        "a host script": ({}, {"spec": {"hostScripts": [{"name": "a", "script": "true"}]}}, False),
        "a task": ({}, TASK, False),
    },
)
def test_an_approval_holds_until_the_update_changes(approved, edit, holds):
    manual = {"spec": {"rollout": {"approval": "Manual"}}, "annotations": {"sealcluster.io/approve": plan_digest(view_of(approved))}}
    problem = missing_approval(view_of(manual, approved | edit), "rollout")
    assert (problem and (problem.reason, problem.cluster)) == (None if holds else (Reason.AWAITING_APPROVAL, True))


def test_by_default_no_update_needs_an_approval():
    assert missing_approval(view_of(), "rollout") is None


def test_a_rollback_names_the_restore_its_loss_and_the_way_without_one():
    first = {"node": {"version": "v1.35.1"}, "snapshots": (Snapshot(1, 0.0, 77, 1, "v1.34.4"),)}
    problem = missing_restore(view_of({"m1": first, "m2": {"node": {"version": "v1.36.1"}}}), "rollout")
    assert (problem.reason, problem.cluster, problem.remedy.annotations) == (
        Reason.AWAITING_RESTORE,
        True,
        {"sealcluster.io/restore": "m1/77"},
    )
    assert problem.message.endswith("since 1970-01-01T00:00:00Z would be lost")
    assert problem.remedy.otherwise == "to lose nothing, set spec.images to an image of v1.36.1 or newer"


FAULT = {"network": NetworkVerdict(faults=("w1 is cut off",))}
NO_POD = {"pod_failure": "runc fails"}


@table(
    "situation, wait",
    {
        "it works": ({}, None),
        "it is being checked": ({"network": NetworkVerdict(doubt="w1 has restarted")}, "the pod network to be checked"),
        "the last update has broken it": (FAULT, "the pod network, which worked before the last update: w1 is cut off"),
        "it was broken before": (FAULT | {"state": {"network_worked_before": ""}}, None),
        "an updated host starts no pod": ({"w1": NO_POD}, "a pod to start on w1"),
        "it keeps giving no pod a network": ({"w1": {"symptoms": (Symptom(Part.POD_NETWORK, "", "", ""),)}}, "a pod to start on w1"),
        "it has yet to be tested": ({"w1": {"untested": True}}, "a pod to start on w1"),
        "it is still drained from its maintenance": ({"w1": {"untested": True, "entry": {"drained": "maintenance"}}}, None),
        "its images are still to come": ({"w1": NO_POD | OUTDATED}, None),
        "its settings are still to come": ({"w1": NO_POD | UNCONFIGURED}, None),
        "it is in maintenance": ({"w1": NO_POD | IN_MAINTENANCE}, None),
        "it does not answer": ({"w1": UNREACHABLE}, None),
    },
)
def test_a_rollout_stops_where_it_breaks_pods(situation, wait):
    assert in_words(reason_to_await_network(view_of({"state": {"network_worked_before": plan_digest(view_of())}}, situation))) == wait
