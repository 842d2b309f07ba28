"""The preflight report as text, for people who cannot connect to the hosts themselves. Holds no secrets."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import NamedTuple

from sealcluster.api.remedies import for_operator, written_for
from sealcluster.core.view import ClusterView
from sealcluster.rules.preflight.checks import Check, preflight
from sealcluster.status.conditions import shorten

MAX_BYTES = 400_000
"""Size of the text. It holds every check of some hundred hosts. A Secret may hold 1 MiB, and base64 adds a third."""
MAX_FIELD = 500
"""Characters of each field of a check."""


class StoredReport(NamedTuple):
    """A report that `dumps` wrote."""

    checks: list[Check]
    time: float
    """Seconds since the epoch."""
    omitted: int
    """Number of results that did not fit."""


def all_checks(view: ClusterView) -> list[Check]:
    """Returns all results by host. The first check of each host tells whether it could be reached."""
    unreachable = [
        Check(host.name, "connect", ok=False, message=host.error.message, reason=host.error.reason, remedy=host.error.remedy)
        for host in view.desired_hosts
        if host.error is not None
    ]
    reachable = [
        Check(
            host.name,
            "connect",
            ok=True,
            message="the host answers",
            value=f"{host.address}:{(host.spec and host.spec.port) or view.spec.ssh.port}",
        )
        for host in view.desired_hosts
        if host.facts is not None
    ]
    order = {name: number for number, name in enumerate(["", *view.hosts])}
    checks = (_masked(view, check) for check in (*unreachable, *reachable, *preflight(view)))
    return sorted(checks, key=lambda check: order.get(check.host, len(order)))


def _masked(view: ClusterView, check: Check) -> Check:
    """Returns the check without secrets. Only one that has failed quotes what a program has said."""
    if check.ok:
        return check._replace(remedy=for_operator(check.remedy)) if check.remedy else check
    remedy = written_for(view.managed_by, check.remedy)
    return check._replace(message=view.mask(check.message), value=view.mask(check.value), remedy=view.mask(remedy))


def dumps(checks: Sequence[Check], time: float) -> str:
    """Returns the report as JSON of at most `MAX_BYTES`. Failed checks have priority."""
    kept: dict[int, str] = {}
    left = MAX_BYTES - 100
    for number in sorted(range(len(checks)), key=lambda number: checks[number].ok):
        fields = {name: shorten(value, MAX_FIELD) if isinstance(value, str) else value for name, value in checks[number]._asdict().items()}
        text = json.dumps({name: value for name, value in fields.items() if value != Check._field_defaults.get(name)})
        left -= len(text) + 2
        if left < 0:
            break
        kept[number] = text
    rows = ",\n".join(kept[number] for number in sorted(kept))
    return f'{{"time": {time:.0f}, "omitted": {len(checks) - len(kept)}, "checks": [\n{rows}\n]}}'


def loads(text: str) -> StoredReport:
    """Parses the text that `dumps` of any release wrote. Raises ValueError if it is something else."""
    try:
        found = json.loads(text)
        checks = [Check(**{name: value for name, value in row.items() if name in Check._fields}) for row in found["checks"]]
        return StoredReport(checks, float(found["time"]), int(found["omitted"]))
    except (TypeError, KeyError, AttributeError) as error:
        raise ValueError(f"reading the preflight report: {error}") from error
