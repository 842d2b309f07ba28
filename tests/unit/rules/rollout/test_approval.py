"""Windows in which updates may begin."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from sealcluster.rules.rollout.approval import closed_window
from unit.core.views import spec, view

SATURDAYS = {"schedule": "0 22 * * sat", "duration": "6h", "timeZone": "Europe/Berlin"}
NOON = {"schedule": "0 12 * * *", "duration": "30m"}


def at(time, *windows):
    now = datetime.fromisoformat(time).replace(tzinfo=ZoneInfo("Europe/Berlin")).timestamp()
    problem = closed_window(view(spec(rollout={"windows": list(windows)}), now=now), "rollout")
    return problem.message.partition(" wait for ")[2] if problem is not None else ""


def test_without_windows_updates_begin_at_any_time():
    assert at("2026-03-04T09:00") == ""


@pytest.mark.parametrize(
    ("time", "is_open"),
    [
        ("2026-03-07T21:59", False),
        ("2026-03-07T22:00", True),
        ("2026-03-08T03:59", True),
        ("2026-03-08T04:00", False),
        ("2026-07-04T22:00", True),
    ],
)
def test_a_window_opens_in_its_time_zone_and_ends_after_its_duration(time, is_open):
    assert (at(time, SATURDAYS) == "") is is_open


def test_any_open_window_is_enough_and_the_next_one_is_named():
    assert at("2026-03-04T13:10", SATURDAYS, NOON) == ""
    assert at("2026-03-04T14:00", SATURDAYS, NOON) == "the window 0 12 * * * UTC"
    assert at("2026-03-07T20:00", SATURDAYS, NOON) == "the window 0 22 * * sat Europe/Berlin"
