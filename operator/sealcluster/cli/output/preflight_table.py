"""Formats the preflight report: every check on every host, then the failed ones with their remedies."""

from __future__ import annotations

from typing import Any

from sealcluster.api.remedies import on_command_line
from sealcluster.cli.output.columns import table
from sealcluster.rules.preflight.checks import CLUSTER, Check


def lines(results: list[Check]) -> list[str]:
    """Returns the table, the failed checks and a summary."""
    rows = [[c.host or "cluster", c.id, _result(c), c.value, c.limit] for c in results]
    found = table(("HOST", "CHECK", "RESULT", "VALUE", "LIMIT"), rows)
    failed = [c for c in results if not c.ok]
    if failed:
        found.append("")
    for check in failed:
        found.append(f"{_result(check)}: {f'{check.host}: ' if check.host and check.scope != CLUSTER else ''}{check.message}")
        if check.remedy:
            found.append(f"  remedy: {on_command_line(check.remedy)}")
    return [*found, "", _summary(results)]


def document(cluster: str, results: list[Check]) -> dict[str, Any]:
    """Returns the report as data."""
    return {
        "cluster": cluster,
        "passed": not any(c.blocks for c in results),
        "checks": [{**c._asdict(), "blocks": c.blocks} for c in results],
    }


def _summary(results: list[Check]) -> str:
    failed, warnings = sum(c.blocks for c in results), sum(not c.ok and not c.blocks for c in results)
    if not failed and not warnings:
        return f"{len(results)} checks passed"
    return f"{len(results)} checks: {failed} failed, {warnings} warning{'s' if warnings != 1 else ''}"


def _result(check: Check) -> str:
    if check.ok:
        return "ok"
    return "FAILED" if check.blocks else "warning"
