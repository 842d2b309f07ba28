"""Writes docs/reasons.md from the catalogue of reasons. With `--check`, only tests whether the file is up to date."""

import sys
from pathlib import Path

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.reasons.catalog import CATALOGUE, Nature, Scope
from sealcluster.api.remedies import for_operator

TARGET = Path(__file__).resolve().parent.parent / "docs" / "reasons.md"
INTRODUCTION = """\
# Reasons

Every condition, event and failure has one of these reasons. They are stable, so tools can match on them. `Ready`, `Reconciling` and
`Stalled` repeat the reason of the condition that decided them.

| Mark | Meaning |
|---|---|
| *Retried* | SealCluster retries by itself |
| *Manual action* | you must remove the cause, and `Stalled` is True |
| *Waiting* | nothing is wrong: the spec asks to wait, and `Reconciling` is True |
| *Degraded* | the spec is applied, but something is unhealthy |
| *one host* | the problem is that of one host |

<!-- Written by hack/gen_reasons.py from operator/sealcluster/api/reasons. -->
"""
NATURES = {Nature.TRANSIENT: "Retried", Nature.TERMINAL: "Manual action", Nature.AWAITED: "Waiting", Nature.DEGRADED: "Degraded"}
SUMMARY = (ConditionType.READY, ConditionType.RECONCILING, ConditionType.STALLED)
"""Which of them is True follows from the nature of a reason, so they share one group."""


def text() -> str:
    """Returns the page."""
    groups: dict[str, list[str]] = {heading(condition): [] for condition in (*ConditionType, None)}
    for reason in Reason:
        groups[heading(CATALOGUE[reason].condition)] += section(reason)
    lines = [INTRODUCTION]
    for title, sections in groups.items():
        lines += [f"## {title}", "", *sections] if sections else []
    return "\n".join(lines).rstrip() + "\n"


def heading(condition: ConditionType | None) -> str:
    """Returns the title of a group. It is never the bare name: `#paused` and `#deleting` must lead to the reasons."""
    if condition is None:
        return "No condition: the cluster stays Ready"
    return "The cluster as a whole" if condition in SUMMARY else f"Condition {condition.value}"


def section(reason: Reason) -> list[str]:
    """Returns the lines about one reason."""
    entry = CATALOGUE[reason]
    scope = ", one host" if entry.scope is Scope.HOST else ""
    mark = "" if entry.nature is Nature.NORMAL else f"*{NATURES[entry.nature]}{scope}.* "
    remedy = [f"**Remedy:** {for_operator(entry.remedy)}", ""] if entry.remedy else []
    return [f"### {reason.value}", "", mark + entry.cause, "", *remedy]


def main() -> int:
    """Writes or checks the file."""
    if "--check" not in sys.argv[1:]:
        TARGET.parent.mkdir(exist_ok=True)
        TARGET.write_text(text())
        return 0
    if TARGET.exists() and TARGET.read_text() == text():
        return 0
    print(f"{TARGET.name} is out of date: run make docs", file=sys.stderr)
    return 1


if __name__ == "__main__":
    sys.exit(main())
