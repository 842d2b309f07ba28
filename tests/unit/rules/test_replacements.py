"""A healthy host leaves after the new hosts are Ready, unless they need it to go first."""

from sealcluster.rules.removal_guards import replacement_guard
from tables import table
from unit.core.drain_situations import begun, cordoned, drained, renamed, sick
from unit.core.situations import (
    INSTALLED,
    NOT_CREATED,
    entry,
    host,
    host_spec,
    in_maintenance,
    node,
    on,
    outdated,
    removed,
    treatment,
    unclaimed,
    unreachable,
)

SWAP = [removed("w1"), unclaimed("w2")]
STARTS = [removed("w1"), node("w2", ready=False)]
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
        "the old one is broken": ("w1", [SWAP, sick("w1")], None),
        "it is NotReady for a moment": ("w1", [SWAP, node("w1", ready=False)], "w2 to join"),
        "the new Node is not Ready": ("w1", STARTS, "node w2 to be Ready"),
        "no Node is": ("w1", [STARTS, node("w1", ready=False)], None),
        "a dead host is left to the budget": ("w1", [STARTS, unreachable("w2", 900)], None),
        "so is one that moves": ("w1", [STARTS, entry("w2", moved_from="10.0.9.9")], None),
        "the new one is rebooted": ("w1", [STARTS, unreachable("w2", 899)], "node w2 to be Ready"),
        "it was not observed yet": ("w1", [STARTS, host("w2", facts=None)], "node w2 to be Ready"),
        "it gets a corrected script": ("w1", [STARTS, drained("w2")], "node w2 to be Ready"),
        "it is being repaired": ("w1", [STARTS, treatment("w2", boot_id="boot")], "node w2 to be Ready"),
        "the new one needs its machine": ("w1", RENAME, None),
        "and refuses the login": ("w1", [RENAME, unreachable("w2")], "w2 to join"),
        "and cannot join before an upgrade": ("w1", [INSTALLED, RENAME, outdated("m1")], "m1 to be updated"),
        "the new one needs its address": ("w1", [SWAP, host_spec("w2", nodeIP="10.0.1.1")], None),
        "the new one needs its name": ("w2", PROMOTED, None),
        "another host comes back first": ("w1", [removed("w1"), PROMOTED], "w2 to join"),
        "unless this one has the slot": ("w1", [removed("w1"), PROMOTED, cordoned("w1")], None),
    },
)
def test_what_a_leaving_host_waits_for(name, changes, wait):
    guard = replacement_guard(*on(name, changes))
    assert (guard and guard.wait) == wait
