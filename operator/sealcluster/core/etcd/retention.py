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
    """Return the places of the daily copies among these, of which the newest comes first."""
    days = [copy.time // DAY for copy in copies]
    return [place for place, day in enumerate(days) if place == 0 or day != days[place - 1]][:DAYS]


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
