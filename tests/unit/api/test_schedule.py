"""Schedules in cron's format."""

from datetime import datetime
from itertools import islice
from zoneinfo import ZoneInfo

import pytest

from sealcluster.api.schedule import starts, time_zone

BERLIN = ZoneInfo("Europe/Berlin")


def due(text: str, since: str, count: int = 3) -> list[str]:
    found = starts(text, datetime.fromisoformat(since).replace(tzinfo=BERLIN).timestamp(), BERLIN)
    return [datetime.fromtimestamp(start, BERLIN).strftime("%a %Y-%m-%d %H:%M") for start in islice(found, count)]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("0 22 * * sat", ["Sat 2026-03-07 22:00", "Sat 2026-03-14 22:00", "Sat 2026-03-21 22:00"]),
        ("0 0 1 * mon", ["Mon 2026-03-09 00:00", "Mon 2026-03-16 00:00", "Mon 2026-03-23 00:00"]),
        ("0 0 29 2 *", ["Tue 2028-02-29 00:00", "Sun 2032-02-29 00:00"]),
    ],
)
def test_when_a_schedule_is_due(text: str, expected: list[str]) -> None:
    assert due(text, "2026-03-02T00:00", len(expected)) == expected


def test_a_time_that_the_clock_skips_is_not_left_out() -> None:
    assert due("30 2 * * *", "2026-03-29T00:00", 1) == ["Sun 2026-03-29 03:00"]


@pytest.mark.parametrize("text", ["", "* * * *", "60 * * * *", "* * * * 8", "0 0 31 2 *"])
def test_other_texts_are_refused(text: str) -> None:
    with pytest.raises(ValueError, match=r"Bad|Wrong"):
        starts(text, 0.0, BERLIN)


def test_only_names_of_real_time_zones_are_found() -> None:
    assert time_zone("Europe/Berlin") == BERLIN
    assert [time_zone(name) for name in ("Europe/Atlantis", "Europe", "../etc/passwd")] == [None] * 3
