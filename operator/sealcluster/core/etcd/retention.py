"""Decide which copies of etcd stay in one place: the newest ones, and the last one of each day, back to a week ago.

A mistake is often noticed days later, when the newest copies all have it. Days are counted where the date changes from one
copy to the next, and no copy is compared with the present. So a clock that jumps, however far, counts as one more day, and
nothing is deleted while no copies are made. `host/scripts/libraries/retention.sh` has the same rule for the hosts.
"""

import math
from collections.abc import Container, Sequence
from typing import TypeVar

from sealcluster.core.facts import Backup, Snapshot

AnyCopy = TypeVar("AnyCopy", Snapshot, Backup)
DAY = 86400
DAYS = 9
"""The day of the newest copy, and eight before it: the last copy of the seventh is not yet a week old."""


def ends_of_days(copies: Sequence[Snapshot | Backup]) -> list[int]:
    """Return the places of the daily copies among these, of which the newest comes first.

    The copies of hosts whose clocks disagree go back and forth between two dates, and each of these counts once.
    """
    ends: dict[int, float] = {}
    for place, copy in enumerate(copies):
        day, times = copy.time // DAY, list(ends.values())
        is_same_day = any(time // DAY == day for time in times[-1:])
        has_swung_back = any(time // DAY == day and copy.time < time for time in times[-2:-1])
        if not is_same_day and not has_swung_back and len(ends) < DAYS:
            ends[place] = copy.time
    return list(ends)


def surplus(copies: Sequence[AnyCopy], keep: int, spared: Container[AnyCopy] = (), spare: float = math.inf) -> list[AnyCopy]:
    """Return the copies to delete. `copies` has the newest first; the first `keep` and the `spared` ones always stay.

    `spare` is the room that is left, in bytes. While it is negative, daily copies go too, the oldest first.
    """
    ends = ends_of_days(copies)
    others = [(place, copy) for place, copy in enumerate(copies) if place >= keep and copy not in spared]
    daily = [copy for place, copy in others if place in ends]
    gone = [copy for place, copy in others if place not in ends]
    while daily and spare + sum(copy.size for copy in gone) < 0:
        gone.append(daily.pop())
    return gone
