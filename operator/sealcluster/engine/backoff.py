"""When to retry. Pure, but for the jitter that the caller passes in."""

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
"""Seconds between retries that cost little and may succeed at any moment: a disruption budget, a Secret, a tag in a registry."""
_AUTHENTICATION = (Reason.AUTHENTICATION_FAILED, Reason.SUDO_FAILED)
CREDENTIAL_REASONS = (*_AUTHENTICATION, Reason.SECRET_MISSING, Reason.HOST_KEY_UNKNOWN, Reason.HOST_KEY_MISMATCH)
"""Reasons for which a changed Secret or known_hosts text may help."""


def delay(reason: Reason, count: int, *, terminal: bool, jitter: float) -> float:
    """Seconds until the next attempt: exponential up to a minute, then every 5 minutes (10 for credentials, to avoid lock-outs).

    An unreachable host is retried every minute for ever, so that it joins by itself when it comes back.
    """
    if reason in CHEAP:
        return CHEAP[reason]
    if terminal or (count >= PATIENCE and reason != Reason.HOST_UNREACHABLE):
        return SLOW_AUTHENTICATION if reason in _AUTHENTICATION else SLOW
    count = min(count, PATIENCE)
    return min(LONGEST_DELAY, FIRST_DELAY * float(1 << (count - 1))) * (0.75 + 0.5 * jitter)


def failure(action: Action, error: SealError, before: Failure | None, now: float, jitter: float, *, monotonic: float) -> Failure:
    """The failure of an action. `now` is the wall clock, for people; `monotonic` decides when to retry."""
    count = (before.count if before else 0) + 1
    terminal = isinstance(error, TerminalError) or (count >= PATIENCE and error.reason != Reason.DRAIN_BLOCKED)
    problem = Problem(
        reason=error.reason,
        message=error.message,
        host=error.host or action.host,
        phase=action.phase,
        remedy=error.remedy,
        terminal=terminal,
        cluster=not (error.host or action.host),
        housekeeping=action.housekeeping,
    )
    wait = delay(error.reason, count, terminal=isinstance(error, TerminalError), jitter=jitter)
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
