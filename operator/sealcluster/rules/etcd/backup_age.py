"""Tell whether the backups in a place are too old to rely on."""

from collections.abc import Iterable

from sealcluster.api import duration
from sealcluster.core.facts import Backup
from sealcluster.core.view import ClusterView

LEAST_OLD = 1800.0
"""Seconds below which no backup is old, whatever the interval. Its snapshot and its way take a while."""


def are_old(view: ClusterView, backups: Iterable[Backup]) -> bool:
    """Return whether there are backups, and none is from the last two intervals.

    The clock of any control-plane host may have dated them. One from the far future says nothing of its age, and hides no warning.
    """
    limit = max(2 * duration(view.spec.etcd.snapshots.interval).total_seconds(), LEAST_OLD)
    clocks = [view.clock_of(host) for host in view.joined_control_plane if host.facts is not None] or [view.now]
    ages = [abs(clock - backup.time) for backup in backups for clock in clocks]
    return bool(ages) and min(ages) > limit
