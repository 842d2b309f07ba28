"""The preflight report as HTML: as content of the live page, and as one page that loads nothing from elsewhere, to be mailed or printed."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from sealcluster.rules.preflight.checks import CLUSTER, Check
from sealcluster.ui.rendering import STATIC, render

MAX_OPEN_HOSTS = 40
"""In a larger report, only the tables of hosts with a problem are open."""


@dataclass(frozen=True, slots=True)
class HostReport:
    """Checks of one host; name "": checks that concern the whole cluster."""

    name: str
    checks: Sequence[Check]

    @property
    def failed(self) -> int:
        """Number of failed checks."""
        return sum(c.blocks for c in self.checks)

    @property
    def warnings(self) -> int:
        """Number of warnings."""
        return sum(not c.ok and not c.blocks for c in self.checks)


def content(cluster: str, results: Sequence[Check], when: str) -> str:
    """Returns the report. `when`: time of the checks, as text."""
    by_host: dict[str, list[Check]] = {}
    for check in results:
        by_host.setdefault(check.host, []).append(check)
    return render(
        "preflight",
        cluster=cluster,
        when=when,
        total=HostReport("", results),
        problems=sorted((c for c in results if not c.ok), key=lambda check: not check.blocks),  # errors before warnings
        reports=[HostReport(name, checks) for name, checks in sorted(by_host.items(), key=lambda item: bool(item[0]))],
        hosts=sum(bool(name) for name in by_host),
        all_open=len(by_host) <= MAX_OPEN_HOSTS,
        CLUSTER=CLUSTER,
    )


def page(cluster: str, results: Sequence[Check], when: str) -> str:
    """Returns the report as a whole page."""
    css = (STATIC / "page.css").read_text(encoding="utf-8")
    return render("preflight_page", cluster=cluster, content=content(cluster, results, when), css=css)
