"""A healthy host leaves after pods work on the new hosts, unless they need it to go first."""

from sealcluster.rules.records.inventory import current_entry, new_entry
from sealcluster.rules.removal.removal_guards import replacement_guard
from tables import in_words, table
from unit.core.drain_situations import begun, by_person, cordoned, cut_off, drained, fails_test, renamed, sick, untested
from unit.core.situations import (
    INSTALLED,
    NOT_CREATED,
    OLDER,
    entry,
    host,
    host_spec,
    in_maintenance,
    no_node,
    node,
    not_joined,
    on,
    outdated,
    removed,
    runs_version,
    treatment,
    unclaimed,
    unreachable,
)

SWAP = [removed("w1"), unclaimed("w2")]
DOWN = [removed("w1"), node("w2", ready=False)]
STARTS = [DOWN, entry("w2", replaces_others=True)]
JOINED = [removed("w1"), entry("w2", replaces_others=True)]
RENAME = renamed("w1", "w2")
PROMOTED = host_spec("w2", roles=["control-plane"])


@table(
    "name, changes, wait",
    {
        "nobody is new": ("w1", removed("w1"), None),
        "a new worker": ("w1", SWAP, "w2 to join"),
        "a member waits for it too": ("m3", [SWAP, removed("m3")], "w2 to join"),
        "a broken member does not": ("m3", [SWAP, removed("m3"), host("m3", etcd_down_for=60)], None),
        "the new one is in maintenance": ("w1", [SWAP, in_maintenance("w2")], None),
        "no cluster yet": ("w1", [SWAP, NOT_CREATED], None),
        "the removal has begun": ("w1", [SWAP, begun("w1")], None),
        "the old one is broken, and a restart may cure it": ("w1", [SWAP, sick("w1")], "w2 to join"),
        "the old one is dead": ("w1", [SWAP, unreachable("w1"), node("w1", ready=False)], None),
        "the old one has no Node": ("w1", [SWAP, no_node("w1")], None),
        "it is NotReady for a moment": ("w1", [SWAP, node("w1", ready=False)], "w2 to join"),
        "the new Node is not Ready": ("w1", STARTS, "node w2 to be Ready"),
        "nor is the old one": ("w1", [STARTS, node("w1", ready=False)], "node w2 to be Ready"),
        "no Node is": ("w1", [STARTS, node("m1 m2 m3 w1", ready=False)], None),
        "no pod has started there": ("w1", [JOINED, untested("w2")], "a pod to work on w2"),
        "none can": ("w1", [JOINED, fails_test("w2")], "a pod to work on w2"),
        "it is cut off": ("w1", [JOINED, cut_off("w2")], "the pod network to work on w2 (is 8472/udp open?)"),
        "it is cordoned": ("w1", [JOINED, by_person("w2")], "w2 to be uncordoned"),
        "it cannot be tested": ("w1", [JOINED, unreachable("w2", 3600)], "w2 to answer"),
        "it is Ready, and its record does not say so yet": ("w1", [removed("w1"), entry("w2", replaces_others=True)], None),
        "a host that was Ready before is left to the budget": ("w1", DOWN, None),
        "unless the records lack it": ("w1", [DOWN, host("w2", entry=None)], "node w2 to be Ready"),
        "one that has just gone silent is left to the budget too": ("w1", [DOWN, unreachable("w2", 60)], None),
        "so is a new one that moves": ("w1", [STARTS, entry("w2", moved_from="10.0.9.9")], None),
        "the new one has died": ("w1", [STARTS, unreachable("w2", 3600)], "node w2 to be Ready"),
        "it was not observed yet": ("w1", [STARTS, host("w2", facts=None)], "node w2 to be Ready"),
        "it gets a corrected script": ("w1", [STARTS, drained("w2")], "node w2 to be Ready"),
        "it is being repaired": ("w1", [STARTS, treatment("w2", boot_id="boot")], "node w2 to be Ready"),
        "the new one needs its machine": ("w1", RENAME, None),
        "and refuses the login": ("w1", [RENAME, unreachable("w2")], "w2 to join"),
        "and cannot join before an upgrade": ("w1", [INSTALLED, RENAME, outdated("m1"), runs_version("m1", OLDER)], "m1 to be updated"),
        "but before an update of the same version": ("w1", [INSTALLED, RENAME, outdated("m1")], None),
        "the new one needs its address": ("w1", [SWAP, host_spec("w2", nodeIP="10.0.1.1")], None),
        "the new one needs its name": ("w2", PROMOTED, None),
        "another host comes back first": ("w1", [removed("w1"), PROMOTED], "w2 to join"),
        "unless this one has the slot": ("w1", [removed("w1"), PROMOTED, cordoned("w1")], None),
    },
)
def test_what_a_leaving_host_waits_for(name, changes, wait):
    guard = replacement_guard(*on(name, changes))
    assert (in_words(guard and guard.wait)) == wait


@table(
    "changes, replacing",
    {
        "nobody leaves": (unclaimed("w2"), False),
        "another host leaves": (SWAP, True),
        "no cluster yet": ([SWAP, NOT_CREATED], False),
        "the records are older than its join": ([DOWN, host("w2", entry=None)], True),
        "they are, but pods work on it": ([removed("w1"), host("w2", entry=None)], False),
    },
)
def test_which_new_host_is_recorded_as_a_replacement(changes, replacing):
    assert new_entry(*on("w2", changes)).replaces_others is replacing


@table(
    "changes, replacing",
    {
        "another host is dropped before its join": ([removed("w1"), not_joined("w2")], True),
        "the other one has gone before its join": ([not_joined("w2"), entry("w2", replaces_others=True)], True),
        "its Node is not Ready yet": (STARTS, True),
        "its Node is Ready": ([removed("w1"), entry("w2", replaces_others=True)], False),
        "no pod has started there": ([JOINED, untested("w2")], True),
        "its Node was Ready before": (DOWN, False),
    },
)
def test_how_long_a_host_is_on_record_as_a_replacement(changes, replacing):
    assert current_entry(*on("w2", changes)).replaces_others is replacing
