"""Preflight's warnings as lines for a command that changes a cluster."""

from __future__ import annotations

from sealcluster.api.remedies import on_command_line
from sealcluster.core.objects import short_list
from sealcluster.core.view import ClusterView
from sealcluster.rules.preflight.checks import preflight
from sealcluster.rules.preflight.reach import check_reach
from sealcluster.rules.preflight.report_line import Check

NAMED_HOSTS = 5


class PreflightWarnings:
    """Remembers the warnings that were shown, so that each is shown once."""

    def __init__(self) -> None:
        self._shown: set[tuple[str, str]] = set()

    def next(self, view: ClusterView) -> list[str]:
        """Returns the new warnings about hosts that are about to be claimed, and about their cluster. Hosts with the same one share a line."""
        # Before the images are known, checks warn of what these may not need.
        new = {host.name for host in view.desired_hosts if not host.claimed and view.desired_images(host)}
        if view.deleting or view.adopted:
            return []
        alike: dict[tuple[str, str], list[Check]] = {}
        checks = [check for check in preflight(view) if not check.host or check.host in new] if new else []
        if view.rootfs is not None:  # ports behind a firewall are tested only after the claim
            checks += check_reach(view)
        for check in checks:
            warns = not check.ok and not check.blocks
            if warns and (check.host, check.id) not in self._shown:
                self._shown.add((check.host, check.id))
                alike.setdefault((check.message, on_command_line(check.remedy)), []).append(check)
        lines = []
        for (message, remedy), checks in alike.items():
            lines += [f"warning: {_hosts(checks)}{message}", f"  remedy: {remedy}"]
        return lines


def _hosts(checks: list[Check]) -> str:
    names = short_list([check.host for check in checks], NAMED_HOSTS)
    return f"{names}: " if names else ""
