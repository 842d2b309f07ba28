"""The drawn scenarios mix everything that can be mixed. Nothing is run here."""

from itertools import combinations

import pytest

from sealcluster.api.remedies import ManagedBy
from simulator.day_two.drawing import drawn, obstacle, why_incompatible
from simulator.day_two.runner import run
from simulator.day_two.scenario import Scenario
from simulator.day_two.table import OPERATIONS

PAIRS = list(combinations(sorted(OPERATIONS), 2))
NEED_IMAGES = {
    *("missing-proof", "cut-off-at-gate"),
    *("moved-disk", "replaced-disk", "wrong-disk", "applications", "incompatible-application", "harmful-script"),
    *("rebooting-script", "broken-join", "broken-update", "broken-reboot", "lost-control-plane", "waiting-update"),
    *("proxy-setting", "missing-text", "custom-ca", "registry-tls", "plain-registry", "host-script", "faulty-drop-in"),
    *("add-on", "add-on-value", "removed-add-on", "deleted-workload", "entry", "packed-images", "image-user", "no-image-users"),
    *("task", "dropped-gate", "tuned-etcd", "mistuned-etcd", "new-recipe", "storage", "local-volume", "lost-workloads"),
    *("closed-tunnel", "no-forwarding", "deleted-network", "damaged-copy", "damaged-member", "broken-entry", "independence"),
}
"""An adopted cluster has no images at first, so these never meet its conversion."""


@pytest.mark.parametrize("first", [1, 1_000_000])
def test_every_compatible_pair_occurs_within_6000_seeds(first):
    seen = {pair for seed in range(first, first + 6000) for pair in combinations(sorted(drawn(seed).operations), 2)}
    assert [pair for pair in PAIRS if pair not in seen and not why_incompatible(*pair)] == []


def test_only_the_conversion_has_operations_that_it_cannot_meet():
    assert {frozenset(pair) for pair in PAIRS if why_incompatible(*pair)} == {frozenset(("convert", name)) for name in NEED_IMAGES}
    for name in NEED_IMAGES:
        assert "needs the origin" in why_incompatible("convert", name)


def test_every_operation_meets_every_manager_that_it_allows():
    seen = {(name, scenario.cluster.manager) for scenario in map(drawn, range(2000)) for name in scenario.operations}
    allowed = {(name, manager) for name, operation in OPERATIONS.items() for manager in operation.managers}
    assert allowed - seen == {("convert", ManagedBy.OWN_OPERATOR)}


def test_every_drawn_scenario_can_be_run_from_its_line():
    for scenario in map(drawn, range(500)):
        assert Scenario.parse(f"{scenario}  # a comment") == scenario
        assert obstacle(scenario) == ""


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("1+0 plain 1 upgrade", "write CONTROL-PLANES"),
        ("1+0 plain nobody 1 upgrade", "'nobody' is not a valid"),
        ("1+0 plain command-line 1 upgrades", "upgrades is none of the operations"),
        ("1+0 plain command-line 1 maintenance", "maintenance needs 2 hosts"),
        ("1+1 plain command-line 1 power-off", "power-off needs bmcs before it"),
        ("1+0 plain command-line 1 bmcs,bmcs", "bmcs can happen only once"),
        ("1+0 plain command-line 1 delete,upgrade", "nothing can follow delete"),
    ],
)
def test_a_line_that_cannot_run_is_refused_with_the_reason(line, message):
    with pytest.raises(ValueError, match=message):
        run(Scenario.parse(line))
