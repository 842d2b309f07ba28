"""Formats what a conversion would change, as a diff. Hosts with the same differences share one part."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from sealcluster.rules.adoption.differences import Difference, Outcome
from sealcluster.rules.adoption.foreign_cluster import abbreviated


def lines(differences: Sequence[Difference]) -> list[str]:
    """Returns the diff; nothing if there are no differences."""
    by_host: dict[str, list[str]] = {}
    for difference in differences:
        by_host.setdefault(difference.host or "stored configuration", []).extend(_lines(difference))
    hosts: dict[tuple[str, ...], list[str]] = {}
    for host, own in by_host.items():
        hosts.setdefault(tuple(own), []).append(host)
    found = [line for own, names in hosts.items() for line in (f"@@ {abbreviated(names)} @@", *own)]
    return ["", "--- now", "+++ after the conversion", *found] if found else []


def _lines(difference: Difference) -> list[str]:
    change, stays = difference.change, difference.outcome is Outcome.CARRIED_OVER
    signed = [(" ", change.now)] if stays else [("-", change.now), ("+", change.then)]
    *first, last = [f"{sign} {change.name}: {value}" for sign, value in signed if value] or [f"! {change.name}: {change.obstacle}"]
    return [*first, f"{last}  # {difference.outcome}"]


def document(differences: Sequence[Difference]) -> list[dict[str, Any]]:
    """Returns the differences as data."""
    return [
        {
            "host": each.host or None,
            "name": each.change.name,
            "now": each.change.now or None,
            "then": each.change.then or None,
            "obstacle": each.change.obstacle or None,
            "outcome": each.outcome.value,
            "remedy": each.remedy or None,
        }
        for each in differences
    ]
