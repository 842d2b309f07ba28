"""Which copies of etcd stay in a place. The rule for the hosts and that for the managers agree on every row."""

import subprocess

import pytest

from sealcluster.core.etcd.retention import surplus
from sealcluster.core.facts import Snapshot
from sealcluster.host import scripts
from tables import table

DAY, HOUR, KIB = 86400, 3600, 1024
NOON = 20_000 * DAY + 12 * HOUR
ROOM = 1 << 40


def in_python(copies, keep, spared, spare):
    return {copy.number for copy in surplus(copies, keep, [copy for copy in copies if copy.number in spared], spare * KIB)}


def in_shell(copies, keep, spared, spare):
    lines = "".join(f"{copy.number} {copy.time} {copy.size} {'spared' * (copy.number in spared)}\n" for copy in copies)
    script = f"{scripts.source('retention')}surplus {keep} {spare}"
    done = subprocess.run(["sh", "-c", script], input=lines, capture_output=True, text=True, check=False)
    gone = set(map(int, done.stdout.split()))
    assert (done.returncode, done.stderr) == (int(spare + len(gone) < 0), "")
    return gone


BOTH = pytest.mark.parametrize("rule", [in_python, in_shell])


@BOTH
@table(
    "days_ago, keep, spared, spare, gone",
    {
        "there is none": ([], 1, (), ROOM, set()),
        "the newest stay": ([0, 0.1, 0.2], 2, (), ROOM, {2}),
        "the last of each day stays": ([0, 0.1, 1, 1.1, 2, 2.1], 1, (), ROOM, {1, 3, 5}),
        "a day ends at midnight": ([0, 0.5, 0.5 + 1 / DAY], 1, (), ROOM, {1}),
        "a week is enough": (range(11), 1, (), ROOM, {9, 10}),
        "keep reaches further": (range(12), 11, (), ROOM, {11}),
        "the day of a newest one needs no other": ([0, 1, 1.1], 2, (), ROOM, {2}),
        "spared ones stay": ([0, 0.1, *range(1, 11)], 1, (1, 11), ROOM, {10}),
        "none was made for a year": ([0, 365, 366], 1, (), ROOM, set()),
        "the clock is a year ahead": ([-365, 0, 1], 1, (), ROOM, set()),
        "the clock was set back by a day": ([1, 0, 1, 2], 1, (), ROOM, set()),
        "two hosts disagree on the date": ([0, -0.6, 0.1, -0.5, 0.2, 1], 1, (), ROOM, {2, 3, 4}),
        "the clock was set back by three days": ([2.9, 1, 2, 3], 1, (), ROOM, set()),
        "there is just room": ([0, 1, 2], 1, (), 0, set()),
        "the oldest daily one makes room": ([0, 1, 2], 1, (), -1, {2}),
        "one that goes anyway makes room": ([0, 0.1, 1, 2], 1, (), -1, {1}),
        "the newest and the spared never do": ([0, 1, 2, 3], 2, (3,), -9, {2}),
    },
)
def test_which_copies_go(rule, days_ago, keep, spared, spare, gone):
    copies = [Snapshot(place, round(NOON - ago * DAY), 1, KIB, "") for place, ago in enumerate(days_ago)]
    assert rule(copies, keep, spared, spare) == gone


@pytest.mark.parametrize("hours", [1, 6, 7, 24])
def test_at_any_time_there_is_a_copy_from_the_day_before_each_moment_of_the_last_week(hours):
    copies = []
    for number, now in enumerate(range(NOON, NOON + 20 * DAY, hours * HOUR)):
        copies.insert(0, Snapshot(number, now, number, KIB, ""))
        gone = surplus(copies, 2)
        copies = [copy for copy in copies if copy not in gone]
        moments = range(max(NOON + DAY, now - 7 * DAY), now, HOUR)
        assert all(any(0 <= moment - copy.time < DAY + hours * HOUR for copy in copies) for moment in moments)
        assert len(copies) <= 10
