"""Plain columns, as kubectl prints them: the same on every terminal, and easy to parse."""

from __future__ import annotations

from collections.abc import Sequence

GAP = "  "


def columns(rows: Sequence[Sequence[str]], indent: str = "") -> list[str]:
    """Returns the rows as aligned lines, without columns that are empty in every row."""
    if not rows:
        return []
    width = max(len(row) for row in rows)
    full = [[*row, *[""] * (width - len(row))] for row in rows]
    used = [n for n in range(width) if any(row[n] for row in full)]
    widths = {n: max(len(row[n]) for row in full) for n in used}
    return [(indent + GAP.join(row[n].ljust(widths[n]) for n in used)).rstrip() for row in full]


def table(header: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    """Like `columns`, with a header."""
    used = [n for n in range(len(header)) if any(n < len(row) and row[n] for row in rows)]
    return columns([[header[n] for n in used], *([row[n] if n < len(row) else "" for n in used] for row in rows)])
