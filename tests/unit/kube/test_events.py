"""Repetitions and rate limit of events."""

from typing import Any

import pytest

from sealcluster.core.errors import TransientError
from sealcluster.kube.errors import Conflict, NotFound
from sealcluster.kube.events import BURST, MAX_NOTE, REFILL_SECONDS, REPEAT_WINDOW, SERIES_INTERVAL, EventRecorder
from unit.kube.manual_clock import ManualClock


class FakeClient:
    def __init__(self) -> None:
        self.created: list[dict[str, Any]] = []
        self.patched: list[tuple[str, dict[str, Any]]] = []
        self.failure: Exception | None = None
        self.taken: set[str] = set()

    async def create(self, resource: object, body: dict[str, Any], namespace: str) -> None:
        if self.failure:
            raise self.failure
        if body["metadata"]["name"] in self.taken:
            raise Conflict("creating Event: it exists")
        self.created.append(body)

    async def patch(self, resource: object, name: str, patch: dict[str, Any], namespace: str) -> None:
        if self.failure:
            raise self.failure
        self.patched.append((name, patch))


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
def client() -> FakeClient:
    return FakeClient()


@pytest.fixture
def recorder(client: Any, clock: ManualClock) -> EventRecorder:
    return EventRecorder(client, clock, "ns", "demo", "u1", "pod-a")


async def test_an_event_is_complete(recorder: EventRecorder, client: FakeClient) -> None:
    await recorder.record("HostUnreachable", "host w1 does not answer", warning=True)
    (event,) = client.created
    assert event["metadata"]["namespace"] == "ns"
    assert event["metadata"]["name"].startswith("demo.")
    assert event["eventTime"] == "1970-01-12T13:46:40.000000Z"
    assert event["regarding"] == {
        "apiVersion": "sealcluster.io/v1alpha1",
        "kind": "SealCluster",
        "namespace": "ns",
        "name": "demo",
        "uid": "u1",
    }
    assert (event["type"], event["reason"], event["note"]) == ("Warning", "HostUnreachable", "host w1 does not answer")
    assert event["reportingInstance"] == "pod-a"
    assert event["action"]


async def test_repetitions_are_counted_in_one_event(recorder: EventRecorder, client: FakeClient, clock: ManualClock) -> None:
    for _ in range(10):
        await recorder.record("Provisioning", "same")
        clock.time += SERIES_INTERVAL / 4
    assert len(client.created) == 1
    name = client.created[0]["metadata"]["name"]
    assert [(n, patch["series"]["count"]) for n, patch in client.patched] == [(name, 5), (name, 9)]


async def test_a_repetition_after_the_window_is_a_new_event(recorder: EventRecorder, client: FakeClient, clock: ManualClock) -> None:
    await recorder.record("Provisioning", "same")
    clock.time += REPEAT_WINDOW
    await recorder.record("Provisioning", "same")
    assert len(client.created) == 2


async def test_an_expired_event_is_created_again(recorder: EventRecorder, client: FakeClient, clock: ManualClock) -> None:
    await recorder.record("Provisioning", "same")
    clock.time += SERIES_INTERVAL
    client.failure = NotFound("expired")
    await recorder.record("Provisioning", "same")
    client.failure = None
    await recorder.record("Provisioning", "same")
    assert len(client.created) == 2


async def test_events_of_an_earlier_process_are_counted(client: Any, clock: ManualClock) -> None:
    await EventRecorder(client, clock, "ns", "demo", "u1", "pod-a").record("HostUnreachable", "same", warning=True)
    name = client.created[0]["metadata"]["name"]
    client.taken.add(name)
    await EventRecorder(client, clock, "ns", "demo", "u1", "pod-b").record("HostUnreachable", "same", warning=True)
    assert len(client.created) == 1
    assert [(n, patch["series"]["count"]) for n, patch in client.patched] == [(name, 2)]


async def test_the_rate_of_events_is_limited(recorder: EventRecorder, client: FakeClient, clock: ManualClock) -> None:
    for n in range(BURST * 2):
        await recorder.record("Provisioning", f"note {n}")
    assert len(client.created) == BURST
    clock.time += REFILL_SECONDS
    await recorder.record("Provisioning", "later")
    await recorder.record("Provisioning", "too soon")
    assert len(client.created) == BURST + 1


async def test_a_failure_is_logged_and_not_raised(recorder: EventRecorder, client: FakeClient, caplog: pytest.LogCaptureFixture) -> None:
    client.failure = TransientError("creating Event: etcd is down")
    await recorder.record("Provisioning", "same")
    assert "etcd is down" in caplog.text


async def test_a_long_note_is_cut(recorder: EventRecorder, client: FakeClient) -> None:
    await recorder.record("Provisioning", "x" * 5000)
    assert len(client.created[0]["note"]) == MAX_NOTE


async def test_events_go_on_after_the_clock_was_set_back(recorder: EventRecorder, client: FakeClient, clock: ManualClock) -> None:
    await recorder.record("HostUnreachable", "w1", warning=True)
    clock.time -= 6 * 3600
    await recorder.record("HostUnreachable", "w1", warning=True)
    await recorder.record("HostUnreachable", "w2", warning=True)
    assert [event["note"] for event in client.created] == ["w1", "w1", "w2"]


async def test_repetitions_are_counted_after_the_clock_was_set_back(
    recorder: EventRecorder, client: FakeClient, clock: ManualClock
) -> None:
    await recorder.record("HostUnreachable", "w1", warning=True)
    clock.time += SERIES_INTERVAL
    await recorder.record("HostUnreachable", "w1", warning=True)
    clock.time -= SERIES_INTERVAL / 2
    await recorder.record("HostUnreachable", "w1", warning=True)
    assert [patch["series"]["count"] for _, patch in client.patched] == [2, 3]
