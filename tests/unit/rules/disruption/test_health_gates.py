"""The rows follow "Wait for storage between hosts" in docs/storage.md."""

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.disruption.health_gates import GateVerdict
from sealcluster.core.plan import Failure, Problem
from sealcluster.core.ports.workload import OUT_OF_SERVICE
from sealcluster.core.state.hosts import MAINTENANCE
from sealcluster.core.waits import Kind, WaitCause, cause_of
from sealcluster.rules.disruption.health_gates import reason_to_await_gates
from tables import in_words, table
from unit.core import views
from unit.core.drain_situations import sick
from unit.core.situations import (
    cluster,
    entry,
    facts,
    having,
    in_maintenance,
    no_node,
    node,
    removed,
    spec,
    unclaimed,
    under_way,
    unreachable,
)

GATED = spec(rollout={"gates": [{"apiVersion": "longhorn.io/v1beta2", "kind": "Volume", "condition": "Healthy"}]})


def verdict(awaited="", **fields):
    return lambda view: replace(view, gates=GateVerdict(view.spec.rollout.gates, awaited, **fields))


def drain(name):
    return views.action("rollout", host=name, gated=True)


def blocked(name, reason=Reason.DRAIN_BLOCKED):
    return having(failures={"drain": Failure(1, Problem(reason, "", name), 0.0)})


def cordoned(name):
    return node(name, cordoned=True, unschedulable=True)


CLOSED = verdict("a volume", unhealthy=True)
PARKED = [removed("w2"), cordoned("w2"), entry("w2", drained=MAINTENANCE)]
SILENT = [node("w1", ready=False, stale=True, boot_id="boot"), facts("w1", boot_id="boot")]
BY_HAND = node("w1", unschedulable=True)


@table(
    "situation, kind",
    {
        "the gates are open": (verdict(), None),
        "they were not read": ([], Kind.TIME),
        "other gates were read": (having(gates=GateVerdict(())), Kind.TIME),
        "they have yet to settle": (verdict("30 s"), Kind.TIME),
        "an object is unhealthy": (CLOSED, Kind.HEALTH),
        "the spec has no gates": (spec(rollout={}), None),
        "its Node is not Ready, and may serve": ([CLOSED, SILENT], Kind.HEALTH),
        "its containers outlive its kubelet": ([CLOSED, SILENT, sick("w1")], Kind.HEALTH),
        "it may only be cut off": ([CLOSED, SILENT, unreachable("w1")], Kind.HEALTH),
        "its kubelet has not reported since a boot": ([CLOSED, SILENT, facts("w1", boot_id="later")], None),
        "the Node may know the later boot": ([CLOSED, SILENT, facts("w1", boot_id="other"), node("w1", stale=False)], Kind.HEALTH),
        "its BMC or a person has said that it is off": (
            [CLOSED, SILENT, unreachable("w1"), node("w1", taints=((OUT_OF_SERVICE, "", "NoExecute"),))],
            None,
        ),
        "it has no Node": ([CLOSED, no_node("w1")], None),
        "its drain has begun": ([CLOSED, cordoned("w1")], None),
        "its drain has ended": ([CLOSED, entry("w1", drained="boot")], None),
        "a person has cordoned it": ([CLOSED, BY_HAND, blocked("w2")], Kind.HEALTH),
        "something else has failed there": ([CLOSED, BY_HAND, blocked("w1", Reason.TASK_FAILED)], Kind.HEALTH),
    },
)
def test_a_drain_waits_for_the_gates_until_it_has_begun(situation, kind):
    wait = reason_to_await_gates(cluster(GATED, situation), drain("w1"), ())
    assert (wait and wait.kind) is kind
    assert (cause_of(wait) is WaitCause.OBJECT_GATES) is (kind is not None)


@table(
    "situation, wait",
    {
        "its own drain runs": (under_way(drain("w1")), None),
        "another drain runs": (under_way(drain("w2")), "w2 to be updated"),
        "other work runs": (under_way(views.action("firewall", host="w2")), None),
        "another host is cordoned": (cordoned("w2"), "w2 to be updated"),
        "it is being drained for maintenance": ([in_maintenance("w2"), cordoned("w2")], "w2 to be drained"),
        "that has not begun": (in_maintenance("w2"), None),
        "that has ended": ([in_maintenance("w2"), cordoned("w2"), entry("w2", drained=MAINTENANCE)], None),
        "it has yet to return from maintenance": (entry("w2", drained=MAINTENANCE), "w2 to be updated"),
        "it is being removed": ([removed("w2"), cordoned("w2")], "w2 to leave"),
        "it was dropped in its maintenance": (PARKED, "w2 to leave"),
        "and awaits a new host, which may need this update": ([PARKED, unclaimed("m3")], None),
        "its removal has not begun": (removed("w2"), None),
        "it was lost in its removal": ([removed("w2"), cordoned("w2"), unreachable("w2")], None),
        "its Node is deleted": ([removed("w2"), no_node("w2")], None),
        "it is new": (unclaimed("w2"), None),
    },
)
def test_hosts_pass_the_gates_one_at_a_time(situation, wait):
    assert in_words(reason_to_await_gates(cluster(GATED, verdict(), situation), drain("w1"), ())) == wait
