"""The three results of a timed test."""

import pytest

from sealcluster.host.health import Result, judge

PASSED, PENDING, GIVEN_UP, REFUSED = Result(), Result(is_pending=True), Result(given_up_after=240), Result("no")
CASES = {
    "a slow answer": (["240 1000 1250", "0 1000 1239"], PASSED),
    "an answer for which the kubelet has not waited": (["240 1000 1250", "0 1000 1241"], GIVEN_UP),
    "no answer yet": (["240 1000 1239"], PENDING),
    "no answer": (["240 1000 1240"], GIVEN_UP),
    "an earlier pass": (["240 1000 1017", "0 990 991"], PENDING),
    "a silence that goes on": (["240 1000 1017", "124 700 990"], GIVEN_UP),
    "a slow refusal that is repeated": (["240 1000 1017", "1 960 990", "no"], REFUSED),
    "an old refusal": (["240 1000 1017", "1 100 101", "no"], PENDING),
    "a test that was cut short": (["240 0 0", "124 0 0"], PENDING),
    "a report that cannot be read": (["240 nan inf"], PENDING),
}


@pytest.mark.parametrize(("report", "result"), CASES.values(), ids=CASES)
def test_only_an_answer_passes_and_silence_fails_when_the_kubelet_gives_up(report, result):
    assert judge(report, lambda said: said) == result
