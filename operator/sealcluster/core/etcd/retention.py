"""Decide which copies of etcd stay in one place: the newest ones, and the last one of each day, back to a week ago.

A mistake is often noticed days later, when the newest copies all have it. Days are counted where the date changes from one
copy to the next, and no copy is compared with the present. So a clock that jumps, however far, counts as one more day, and
nothing is deleted while no copies are made. `host/scripts/libraries/retention.sh` has the same rule for the hosts.
"""

import math
from collections.abc import Container, Sequence
from typing import TypeVar

from sealcluster.core.facts import Backup, Snapshot

T = TypeVar("T", Snapshot, Backup)
DAY = 86400
DAYS = 9
"""The day of the newest copy, and eight before it: the last copy of the seventh is not yet a week old."""


def surplus(copies: Sequence[T], keep: int, spared: Container[T] = (), spare: float = math.inf) -> list[T]:
    """Return the copies to delete. `copies` has the newest first; the first `keep` and the `spared` ones always stay.

    `spare` is the room that is left, in bytes. While it is negative, daily copies go too, the oldest first.
    """
    gone: list[T] = []
    daily: list[T] = []
    days = 0
    for place, copy in enumerate(copies):
        ends_day = place == 0 or copy.time // DAY != copies[place - 1].time // DAY
        days += ends_day
        if place < keep or copy in spared:
            continue
        if ends_day and days <= DAYS:
            daily.append(copy)
        else:
            gone.append(copy)
    while daily and spare + sum(copy.size for copy in gone) < 0:
        gone.append(daily.pop())
    return gone
