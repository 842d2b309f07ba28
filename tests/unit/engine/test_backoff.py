"""Delays between attempts, and when a failure becomes terminal."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.plan import Action, ActionType, Stops
from sealcluster.engine.backoff import LONGEST_DELAY, PATIENCE, SLOW, SLOW_AUTHENTICATION, delay, failure

ACTION = Action("join-workers", ActionType("join", "join", Stops.NOTHING), "w1")


@given(st.integers(1, PATIENCE - 1), st.floats(0, 1))
def test_delays_of_the_first_attempts_grow_up_to_a_limit(count, jitter):
    seconds = delay("ScriptFailed", count, terminal=False, jitter=jitter)
    assert 1 <= seconds <= LONGEST_DELAY * 1.25
    assert seconds < delay("ScriptFailed", count + 1, terminal=False, jitter=jitter) or seconds >= LONGEST_DELAY * 0.75


@pytest.mark.parametrize(
    ("reason", "terminal", "count", "seconds"),
    [
        ("ScriptFailed", False, PATIENCE, SLOW),
        ("ScriptFailed", True, 1, SLOW),
        ("AuthenticationFailed", True, 1, SLOW_AUTHENTICATION),
        ("SudoFailed", True, 9, SLOW_AUTHENTICATION),
    ],
)
def test_failures_that_need_a_person_are_retried_slowly(reason, terminal, count, seconds):
    assert delay(reason, count, terminal=terminal, jitter=0.5) == seconds


def test_repeated_transient_failures_become_terminal():
    latest = None
    for number in range(1, PATIENCE + 1):
        error = TransientError("joining: no", reason="KubeadmJoinFailed", host="w1", exit_code=1)
        latest = failure(ACTION, error, latest, 5000.0, 0.5, monotonic=100.0)
        assert latest.count == number
        assert latest.problem.terminal is (number >= PATIENCE)
    assert (latest.problem.host, latest.problem.phase, latest.exit_code) == ("w1", "join-workers", 1)
    assert (latest.retry_at, latest.time) == (100.0 + SLOW, 5000.0)


def test_a_terminal_error_is_terminal_at_once():
    assert failure(ACTION, TerminalError("no such image", reason="ImageNotFound"), None, 0.0, 0.5, monotonic=0.0).problem.terminal
