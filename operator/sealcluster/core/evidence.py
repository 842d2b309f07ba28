"""Records of failed steps: enough to understand them later, limited in size, without secrets.

There is one record per host and step, of the latest attempt.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass, fields

MAX_ENTRIES = 20
MAX_OUTPUT = 16_000
"""Characters of a step's output. The end is kept."""
MAX_UNIT_LOG = 8_000
"""Characters of a unit's log. The end is kept."""


@dataclass(frozen=True, slots=True)
class Evidence:
    """One failed step."""

    phase: str
    step: str
    reason: str
    message: str
    time: float
    """Time of the latest attempt, in seconds since the epoch."""
    host: str = ""
    """Empty: the step concerns the cluster."""
    remedy: str = ""
    count: int = 1
    """Number of consecutive failed attempts."""
    exit_code: int | None = None
    output: str = ""
    """Last lines of the step's output."""
    unit: str = ""
    """Systemd unit whose log may explain the failure; empty: none."""
    unit_log: str = ""
    """Last lines of the unit's log at the time of the failure."""

    @property
    def key(self) -> tuple[str, str, str]:
        """Identity: host, phase and step."""
        return self.host, self.phase, self.step


def add_evidence(entries: Iterable[Evidence], new: Evidence) -> tuple[Evidence, ...]:
    """Returns the entries with the new one at the end. It replaces the entry of the same step. The oldest are dropped beyond `MAX_ENTRIES`."""
    limited = Evidence(**{**asdict(new), "output": _tail(new.output, MAX_OUTPUT), "unit_log": _tail(new.unit_log, MAX_UNIT_LOG)})
    return (*(e for e in entries if e.key != new.key), limited)[-MAX_ENTRIES:]


def dumps(entries: Iterable[Evidence]) -> str:
    """Serializes to JSON."""
    return json.dumps({"entries": [asdict(e) for e in entries]}, indent=1, ensure_ascii=False)


def loads(text: str) -> tuple[Evidence, ...]:
    """Parses the output of `dumps` of any release, of which the first called the remedy `hint`. Raises ValueError for anything else."""
    known = {item.name for item in fields(Evidence)}
    try:
        entries = [{"remedy": entry.get("hint", ""), **entry} for entry in json.loads(text)["entries"]]
        return tuple(Evidence(**{k: v for k, v in entry.items() if k in known}) for entry in entries)
    except (TypeError, KeyError, AttributeError) as error:
        raise ValueError(f"reading the records of failed steps: {error}") from error


def _tail(text: str, limit: int) -> str:
    return text if len(text) <= limit else "[…]\n" + text[-limit:].partition("\n")[2]
