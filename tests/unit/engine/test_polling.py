"""The polling interval grows with the number of hosts of all engines in the process, and ends at the next retry."""

from types import SimpleNamespace

from sealcluster.engine.polling import BATCHES, FULL_PACE, HEALTH, Pace, Polling


def test_a_few_hosts_are_polled_at_full_pace():
    pace = Pace()
    assert pace.factor() == 1.0
    pace.count("a", 1)
    pace.count("b", FULL_PACE - 1)
    assert pace.factor() == 1.0


def test_hosts_of_all_engines_are_added_and_counted_once():
    pace = Pace()
    for _ in range(3):
        pace.count("a", FULL_PACE)
        pace.count("b", 3 * FULL_PACE)
    assert pace.factor() == 4.0
    pace.count("b", FULL_PACE)
    assert pace.factor() == 2.0


def test_hosts_of_an_ended_engine_no_longer_count():
    pace = Pace()
    pace.count("a", 2 * FULL_PACE)
    pace.count("b", 3 * FULL_PACE)
    pace.forget("a")
    pace.forget("unknown")
    assert pace.factor() == 3.0


def test_counts_are_not_shared_between_paces():
    Pace().count("a", 100 * FULL_PACE)
    assert Pace().factor() == 1.0


def test_a_retry_that_is_due_and_cannot_start_does_not_hurry_the_loop():
    failures = {"waits": SimpleNamespace(retry_at=90.0), "backs off": SimpleNamespace(retry_at=105.0)}
    polling = Polling(SimpleNamespace(failures=failures, observations={}), None, None, None, Pace())
    assert polling._retry_times(100.0) == [105.0]


def test_only_slowed_clusters_wake_in_batches_and_none_wakes_late():
    pace = Pace()
    moments = [number / 8 for number in range(90 * 8)]
    assert set(map(pace.until_health_check, moments)) == {HEALTH}
    pace.count("a", 6 * FULL_PACE)
    assert len({now + pace.until_health_check(now) for now in moments}) == BATCHES
    assert all(87 < pace.until_health_check(now) <= 90 for now in moments)
