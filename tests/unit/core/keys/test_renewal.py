"""A certificate is due after two thirds of its own validity, by a clock that the control-plane hosts agree with."""

from dataclasses import replace

import pytest

from sealcluster.core.keys.renewal import is_due, renewal_time, wrong_clock
from unit.core.views import running_view

YEAR = 365 * 86400.0
CA_ENDS = 100 * YEAR


@pytest.mark.parametrize("validity", [600.0, YEAR, 10 * YEAR])
def test_two_thirds_of_its_own_validity(validity):
    begins = 5 * YEAR
    assert renewal_time(begins, begins + validity, CA_ENDS) == pytest.approx(begins + validity * 2 / 3)


def test_a_certificate_that_ends_with_its_authority_is_never_due():
    """Else it would be renewed ever more often, and never end later."""
    assert renewal_time(90 * YEAR, CA_ENDS, CA_ENDS) is None
    assert not is_due(running_view(), None)


def with_skews(*skews):
    """`skews`: seconds by which each host's clock is ahead of the operator's."""
    view = running_view(len(skews))
    hosts = {name: replace(h, facts=replace(h.facts, skew=skew)) for (name, h), skew in zip(view.hosts.items(), skews, strict=True)}
    return replace(view, hosts=hosts)


@pytest.mark.parametrize(
    ("skews", "right"), [((0, 0, 0), True), ((29, 29, 31), True), ((0, 0, 9e9), True), ((-31,), False), ((1, 40, 50), False)]
)
def test_the_median_of_the_hosts_tells_whether_the_operators_clock_is_right(skews, right):
    assert (wrong_clock(with_skews(*skews)) is None) is right


def test_the_message_says_which_way():
    assert "is 60 s behind the control-plane hosts' clocks" in wrong_clock(with_skews(60)).text
    assert "is 60 s ahead of the control-plane hosts' clocks" in wrong_clock(with_skews(-60)).text


def test_due_is_by_the_hosts_clocks():
    view = with_skews(0, 0, 0)
    assert is_due(view, view.now) and not is_due(view, view.now + 1)
    assert not is_due(with_skews(-100, -100, -100), view.now - 50)
