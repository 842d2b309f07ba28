"""Formats the evidence of failed steps, for `sealcluster logs`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict
from datetime import datetime
from typing import Any

from sealcluster.api import SealClusterStatus
from sealcluster.core.evidence import Evidence
from sealcluster.status.conditions import moment, timestamp
from sealcluster.status.display import Audience


def evidence_from_status(status: SealClusterStatus) -> tuple[Evidence, ...]:
    """Returns the last failure in the status, for when the full evidence is not available."""
    failure = status.last_failure
    if failure is None:
        return ()
    return (
        Evidence(
            phase=failure.phase,
            step=failure.step,
            reason=failure.reason,
            message=failure.message,
            time=datetime.fromisoformat(failure.time).timestamp(),
            host=failure.host or "",
            remedy=failure.remedy or "",
            exit_code=failure.exit_code,
            output=failure.output or "",
        ),
    )


def of_host(entries: Sequence[Evidence], host: str | None) -> tuple[Evidence, ...]:
    """Returns the entries of one host; None: all."""
    return tuple(e for e in entries if host is None or e.host == host)


def lines(entries: Sequence[Evidence], tail: int, audience: Audience) -> list[str]:
    """Returns the text, oldest entry first, with the last `tail` lines of each output (0: all)."""
    found: list[str] = []
    for entry in entries:
        found += [*([""] if found else []), *_entry(entry, tail, audience)]
    return found or ["no failed steps"]


def document(cluster: str, entries: Sequence[Evidence]) -> dict[str, Any]:
    """Returns the entries as data."""
    return {"cluster": cluster, "failures": [{**asdict(entry), "time": timestamp(moment(entry.time))} for entry in entries]}


def _entry(entry: Evidence, tail: int, audience: Audience) -> list[str]:
    where = ", ".join(dict.fromkeys((entry.host or "cluster", entry.phase, entry.step)))
    code = [f"exit code {entry.exit_code}"] if entry.exit_code is not None else []
    attempts = [f"{entry.count} attempts"] if entry.count > 1 else []
    found = ["  ".join((timestamp(moment(entry.time)), where, ", ".join([*code, *attempts]))).rstrip()]
    found.append(f"  {entry.reason}: {entry.message}")
    if entry.remedy:
        found.append(f"  remedy: {audience.remedy(entry.reason, entry.remedy)}")
    found += _block("output", entry.output, tail)
    found += _block(f"log of {entry.unit}.service at that time", entry.unit_log, tail)
    return found


def _block(title: str, text: str, tail: int) -> list[str]:
    all_lines = text.rstrip().splitlines()
    if not all_lines:
        return []
    shown = all_lines[-tail:] if tail else all_lines
    omitted = f" (last {len(shown)} of {len(all_lines)} lines)" if len(shown) < len(all_lines) else ""
    return [f"  {title}{omitted}:", *(f"    {line}" for line in shown)]
