"""The rows follow "Update rack by rack" in docs/upgrades.md."""

from dataclasses import replace

from sealcluster.api import validate
from sealcluster.api.conditions import Reason
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.disruption.health_gates import GateVerdict
from sealcluster.core.plan import Failure, Problem
from sealcluster.core.state.hosts import MAINTENANCE
from sealcluster.rules.disruption.drains import Budget
from sealcluster.rules.disruption.health_gates import reason_to_await_gates
from sealcluster.rules.disruption.topology import ZONE_LABEL, most_workers_together
from sealcluster.rules.rollout.update_queue import update_order
from tables import in_words, table
from unit.core import views
from unit.core.drain_situations import blocked, by_person, cordoned, drained, fails_test, renamed, sick, uncordoned
from unit.core.situations import cluster, having, host_spec, in_maintenance, no_node, node, removed, sized, spec, under_way

GATES = [{"apiVersion": "longhorn.io/v1beta2", "kind": "Volume", "condition": "Healthy"}]
ROOM = spec(rollout={"maxUnavailable": 9, "gates": GATES})
BY_RACK = spec(rollout={"maxUnavailable": 9, "gates": GATES, "topologyKey": "rack"})


def labelled(key, **values):
    return [host_spec(name, labels={key: value}) for name, value in values.items()]


TWO_RACKS, ONE_RACK = [BY_RACK, labelled("rack", w1="a", w2="b")], [BY_RACK, labelled("rack", w1="a", w2="a")]
TWO_ZONES, ONE_ZONE = [ROOM, labelled(ZONE_LABEL, w1="a", w2="b")], [ROOM, labelled(ZONE_LABEL, w1="a", w2="a")]
UPDATED = drained("w2")
STUCK = [cordoned("w2"), having(failures={"drain": Failure(9, Problem(Reason.DRAIN_BLOCKED, "a PDB refuses", "w2", terminal=True), 0.0)})]
RENAMED = [renamed("w2", "w3"), no_node("w2")]
THREE = sized(3, 3)


@table(
    "situation, awaited",
    {
        "all hosts work": (TWO_RACKS, None),
        "another rack is updated": ([TWO_RACKS, UPDATED], "w2"),
        "its own rack is": ([ONE_RACK, UPDATED], None),
        "a host of another rack is broken": ([TWO_RACKS, sick("w2")], "w2"),
        "one of its own rack is": ([ONE_RACK, sick("w2")], None),
        "a person has cordoned another rack": ([TWO_RACKS, by_person("w2")], "w2"),
        "a host without a rack is broken": ([ONE_RACK, sick("m2")], "m2"),
        "its own drain has begun": ([TWO_RACKS, UPDATED, drained("w1")], None),
        "both are broken, and need the cure": ([TWO_RACKS, sick("w1"), sick("w2")], None),
        "the Node tells the rack of a leaving host": ([ONE_RACK, removed("w2"), cordoned("w2"), node("w2", labels={"rack": "a"})], None),
        "which may be another": ([ONE_RACK, removed("w2"), cordoned("w2"), node("w2", labels={"rack": "b"})], "w2"),
        "the spec is newer than the Node": ([TWO_RACKS, UPDATED, node("w2", labels={"rack": "a"})], "w2"),
        "another zone is updated": ([TWO_ZONES, UPDATED], "w2"),
        "another zone is in maintenance": ([TWO_ZONES, in_maintenance("w2"), drained("w2", MAINTENANCE)], "w2"),
        "its own zone is updated": ([ONE_ZONE, UPDATED], None),
        "a host of another zone is broken": ([TWO_ZONES, sick("w2")], None),
        "it has stayed cordoned, broken by its update": ([TWO_ZONES, cordoned("w2"), fails_test("w2")], "w2"),
        "it was uncordoned in its update, and reboots": ([TWO_ZONES, UPDATED, uncordoned("w2"), node("w2", ready=False)], "w2"),
        "it has left for another role": ([TWO_ZONES, host_spec("w2", roles=["control-plane"]), no_node("w2")], "w2"),
        "its next name tells its zone": ([THREE, ROOM, labelled(ZONE_LABEL, w1="a", w3="b"), RENAMED], "w2"),
        "or its rack": ([THREE, BY_RACK, labelled("rack", w1="a", w3="a"), RENAMED], None),
        "a stuck drain may need this sick host": ([TWO_ZONES, STUCK, fails_test("w1")], None),
        "it does not need the drain of a healthy one": ([TWO_ZONES, STUCK], "w2"),
        "a drain that is only slow ends first": ([TWO_ZONES, cordoned("w2"), blocked("w2"), fails_test("w1")], "w2"),
        "this host has no zone": ([ROOM, labelled(ZONE_LABEL, w2="b"), UPDATED], None),
        "the other host has no zone": ([ROOM, labelled(ZONE_LABEL, w1="a"), UPDATED], None),
        "a cloud has set the zones": ([ROOM, UPDATED, node("w1", labels={ZONE_LABEL: "a"}), node("w2", labels={ZONE_LABEL: "b"})], "w2"),
    },
)
def test_a_drain_waits_for_other_racks(situation, awaited):
    view = cluster(situation)
    wait = Budget(view).reason_to_wait(view.hosts["w1"], Purpose.UPDATE)
    assert (wait and wait.host) == awaited


def test_the_restart_of_a_kubelet_waits_for_no_drain_in_another_rack():
    view = cluster(TWO_RACKS, UPDATED)
    assert Budget(view).reason_to_wait(view.hosts["w1"], Purpose.RESTART) is None
    assert in_words(Budget(view).reason_to_wait(view.hosts["w1"], Purpose.MAINTENANCE)) == "w2 to be updated: it has another rack"


@table(
    "situation, awaited",
    {"two racks": (TWO_RACKS, "w2"), "one rack": (ONE_RACK, None), "two zones, which only keep drains apart": (TWO_ZONES, None)},
)
def test_kubelets_restart_rack_by_rack(situation, awaited):
    view = cluster(situation)
    budget = Budget(view)
    budget.take(view.hosts["w2"], Purpose.RESTART)
    wait = budget.reason_to_wait(view.hosts["w1"], Purpose.RESTART)
    assert (wait and wait.host) == awaited


@table("limit", {"two racks": (TWO_RACKS,), "two zones": (TWO_ZONES,), "a budget of one": ([],)})
def test_one_of_two_broken_hosts_begins_its_maintenance(limit):
    view = cluster(limit, sick("w1 w2"), in_maintenance("w1 w2"))
    found = [Budget(view).reason_to_wait(host, Purpose.MAINTENANCE) for host in view.workers]
    assert [wait and wait.host for wait in found] == [None, "w1"]


def test_a_broken_host_waits_for_a_maintenance_that_has_begun():
    view = cluster(TWO_RACKS, sick("w1 w2"), in_maintenance("w1 w2"), cordoned("w2"))
    assert Budget(view).reason_to_wait(view.hosts["w1"], Purpose.MAINTENANCE).host == "w2"


def drain(name):
    return views.action("rollout", host=name, gated=True)


@table(
    "situation, starting, wait",
    {
        "a worker of its rack begins in this pass": (ONE_RACK, "w2", None),
        "one of another rack does": (TWO_RACKS, "w2", "w2 to be updated"),
        "a control-plane host of its rack does": ([ONE_RACK, labelled("rack", m2="a")], "m2", "m2 to be updated"),
        "the batch has begun": ([ONE_RACK, under_way(drain("w2"))], "", "w2 to be updated"),
        "a zone promises nothing of the storage": (ONE_ZONE, "w2", "w2 to be updated"),
    },
)
def test_a_batch_passes_the_gates_together(situation, starting, wait):
    view = cluster(situation, lambda view: replace(view, gates=GateVerdict(view.spec.rollout.gates)))
    assert in_words(reason_to_await_gates(view, drain("w1"), [drain(name) for name in starting.split()])) == wait


def test_workers_go_rack_by_rack():
    view = cluster(sized(1, 5), BY_RACK, labelled("rack", w1="b", w2="a", w3="b", w4="a", w5="b"))
    assert [host.name for host in sorted(view.workers, key=lambda host: update_order(view, host))] == ["w2", "w4", "w1", "w3", "w5"]
    assert most_workers_together(view) == 3


@table(
    "key, error",
    {
        "all workers have it": ("rack", None),
        "it is mistyped": ("rak", "the worker w1 has no label rak, and 1 more lack it"),
        "it has a value": ("rack=a", "is not a valid label key"),
        "only Nodes have it": ("kubernetes.io/hostname", "is a label of Nodes only"),
    },
)
def test_a_key_that_names_no_racks_is_refused(key, error):
    found = [str(each) for each in validate(cluster(TWO_RACKS, spec(rollout={"topologyKey": key})).spec) if "topologyKey" in str(each)]
    assert [each.startswith(f"spec.rollout.topologyKey: {error}") for each in found] == ([True] if error else [])
