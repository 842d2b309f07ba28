"""Which hosts exchange parts, and who downloads from whom."""

from collections import Counter
from dataclasses import replace

import pytest

from sealcluster.core.images.resolved import ImageInfo, Part, Revision
from sealcluster.phases.distribute_rootfs import EXCHANGE, EXCHANGE_PORT, FETCH, OFFER, SEND, DistributeRootfs, sources
from simulator.exchange import exchange
from tables import in_words
from unit.core.views import host, journal, spec, view

PART = "a" * 64
IMAGE = ImageInfo("registry.example/x:v1", "kubernetes", "sha256:1", "amd64", "rootfs", version="v1.34.4", parts=(Part(PART, 1),))
PARTS = Revision((IMAGE,)).parts


def planned(workers=5, registry=None, worker=None, **more):
    """Types of the actions by host. `registry` and `worker`: facts of m1 and of w1."""
    desired = spec(1, workers, **more)
    special = {"m1": registry or {}, "w1": worker or {}}
    hosts = {}
    for entry in desired.hosts:
        facts = special.get(str(entry.name), {})
        hosts[str(entry.name)] = host(entry, **{**facts, "journal": journal("claim") | facts.get("journal", {})})
    plan = DistributeRootfs().plan(view(desired, hosts, images={"amd64": (IMAGE,)}))
    found = {}
    for action in plan.actions:
        found.setdefault(action.host, []).append(action.type)
    return found


def test_many_hosts_exchange_parts_while_the_registry_host_receives_them():
    assert planned() == {"m1": [OFFER, SEND], **{f"w{n}": [EXCHANGE] for n in range(1, 6)}}


def test_nothing_is_offered_twice():
    assert planned(registry={"listening": frozenset({EXCHANGE_PORT})})["m1"] == [SEND]


@pytest.mark.parametrize(
    "case",
    [
        {"workers": 4},
        {"endpoint": {"port": EXCHANGE_PORT}},
        {"registry": {"journal": journal("offer-parts", state="failed", digest=PARTS)}},
    ],
    ids=["few hosts", "another use of the port", "the registry host could not offer them"],
)
def test_otherwise_the_registry_serves_alone(case):
    found = planned(**case)
    assert [found[f"w{n}"] for n in range(1, len(found))] == [[FETCH]] * case.get("workers", 5)
    assert OFFER not in found["m1"]


def test_a_host_that_did_not_get_all_parts_from_others_gets_them_from_the_registry():
    found = planned(6, worker={"journal": journal("exchange-parts", digest=PARTS)})
    assert found["w1"] == [FETCH]
    assert found["w2"] == [EXCHANGE]


def test_the_plan_tells_the_sources():
    desired = spec(1, 6)
    hosts = {str(entry.name): host(entry, journal=journal("claim")) for entry in desired.hosts}
    hosts["w4"] = replace(hosts["w4"], facts=None)  # nobody knows whether it will take part
    actions = DistributeRootfs().plan(view(desired, hosts, images={"amd64": (IMAGE,)})).actions
    last = next(action for action in actions if action.host == "w6")
    assert last.sources == ("w5", "w3", "w1")
    assert last.why.endswith("from w5, w3, w1")
    assert in_words(last.waiting_for) == "m1 to offer them"


@pytest.mark.parametrize("size", [5, 8, 9, 200, 2000])
def test_pieces_reach_all_hosts_in_few_steps_and_nobody_serves_many(size):
    ring = [str(n) for n in range(size)]
    found = {name: sources(ring, place) for place, name in enumerate(ring) if place}
    bound = (size - 1).bit_length()
    assert max(Counter(source for names in found.values() for source in names).values()) <= bound
    have, steps = {ring[0]}, 0
    while len(have) < size:
        have |= {name for name, names in found.items() if have & set(names)}
        steps += 1
    assert steps <= bound


def test_eight_hosts_take_little_longer_than_one():
    result = exchange(8, pieces=48)
    assert result.time <= 1.6
    assert result.uploaded <= 2
