"""Decides when to retry. The functions are pure: the caller passes the time and the jitter in."""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import SealError, TerminalError
from sealcluster.core.plan import Action, Failure, Problem

FIRST_DELAY = 2.0
LONGEST_DELAY = 60.0
PATIENCE = 6
"""Failures in a row after which a person is asked. Retries go on, slowly."""
SLOW = 300.0
SLOW_AUTHENTICATION = 600.0
CHEAP = {Reason.DRAIN_BLOCKED: 20.0, Reason.SECRET_MISSING: 15.0, Reason.IMAGE_NOT_FOUND: 30.0}
"""Seconds between retries that cost little and may succeed at any moment, by the reason of the failure."""
_AUTHENTICATION = (Reason.AUTHENTICATION_FAILED, Reason.SUDO_FAILED)
CREDENTIAL_REASONS = (*_AUTHENTICATION, Reason.SECRET_MISSING, Reason.HOST_KEY_UNKNOWN, Reason.HOST_KEY_MISMATCH)
"""Reasons for which a changed Secret or known_hosts text may help."""


def delay(reason: Reason, count: int, *, terminal: bool, jitter: float) -> float:
    """Return the seconds until the next attempt, after `count` failures in a row.

    The delay grows exponentially up to a minute. Then it is 5 minutes, or 10 for credentials, to avoid lock-outs.
    An unreachable host is retried every minute for ever, so that it joins by itself when it comes back.
    """
    if reason in CHEAP:
        return CHEAP[reason]
    keeps_failing = count >= PATIENCE and reason != Reason.HOST_UNREACHABLE
    if terminal or keeps_failing:
        return SLOW_AUTHENTICATION if reason in _AUTHENTICATION else SLOW
    doublings = min(count, PATIENCE) - 1
    seconds = min(LONGEST_DELAY, FIRST_DELAY * float(1 << doublings))
    return seconds * (0.75 + 0.5 * jitter)


def failure(
    action: Action,
    error: SealError,
    before: Failure | None,
    now: float,
    jitter: float,
    *,
    monotonic: float,
) -> Failure:
    """Return the record of a failed attempt, with the time of its retry.

    `before` is the action's previous failure. `now` is the wall clock, for people; `monotonic` decides when to retry.
    """
    count = before.count + 1 if before else 1
    is_terminal_error = isinstance(error, TerminalError)
    keeps_failing = count >= PATIENCE and error.reason != Reason.DRAIN_BLOCKED
    host = error.host or action.host
    problem = Problem(
        reason=error.reason,
        message=error.message,
        host=host,
        phase=action.phase,
        remedy=error.remedy,
        terminal=is_terminal_error or keeps_failing,
        cluster=not host,
        housekeeping=action.housekeeping,
    )
    wait = delay(error.reason, count, terminal=is_terminal_error, jitter=jitter)
    return Failure(
        count,
        problem,
        monotonic + wait,
        step=error.step or action.title,
        exit_code=error.exit_code,
        output=error.output,
        time=now,
        unit=error.unit,
        unit_log=error.unit_log,
    )
