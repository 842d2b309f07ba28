"""Faults that last until the status names them, and how a person recognises them there."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.status.report import Report

Sign = Callable[[Report], bool]


@dataclass(eq=False)
class Fault:
    """Something that only a person ends. The administrator does not know of it until the status shows its sign."""

    name: str
    sign: Sign
    fix: Callable[[], object]
    lasts: Callable[[], bool] = lambda: True
    """False once it has gone in another way, such as a repair by SealCluster."""
    prevents_ready: Callable[[], bool] = lambda: False
    """True while a Ready status only means that SealCluster has not noticed it."""
    is_wanted: bool = False
    """True for what the administrator has asked for, such as a maintenance. It also ends once the cluster is Ready with it."""
    delay: float = 0.0
    """Seconds after the first sign for which the administrator leaves it to SealCluster."""
    withholds: str = ""
    """The input that is missing while it lasts."""
    repair_reads: tuple[str, ...] = ()
    """The inputs without which SealCluster cannot repair it."""
    seen_at: float | None = None


def mentions(text: str, word: str) -> bool:
    """Return True if the text has this whole word."""
    return re.search(rf"(?<![\w-]){re.escape(word)}(?![\w-])", text) is not None


def names_host(name: str) -> Sign:
    """Return the sign of a problem that concerns this host, or of a cluster that stands still and mentions it as the cause."""

    def shows(report: Report) -> bool:
        if any(name == each.host or mentions(f"{each.message} {each.written_remedy}", name) for each in report.problems):
            return True
        return not (report.ready or report.running) and mentions(report.conditions[ConditionType.READY].message, name)

    return shows


def has_reason(*reasons: Reason, host: str = "") -> Sign:
    """Return the sign of a problem or a condition with one of these reasons. With `host`, only a problem of that host counts."""

    def shows(report: Report) -> bool:
        problems = (*report.problems, *report.housekeeping_problems)
        in_condition = not host and any(condition.reason in reasons for condition in report.conditions.values())
        return in_condition or any(each.reason in reasons and host in ("", each.host) for each in problems)

    return shows


def network_names(name: str) -> Sign:
    """Return the sign of a broken pod network whose message mentions this host."""

    def shows(report: Report) -> bool:
        condition = report.conditions[ConditionType.NETWORK_HEALTHY]
        return condition.reason is Reason.NETWORK_UNHEALTHY and mentions(condition.message, name)

    return shows
