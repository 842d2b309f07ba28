"""The manager: events of two objects with one name, in every order, and reconcilers that crash."""

import asyncio
from collections.abc import Mapping
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from sealcluster.api import FINALIZER
from sealcluster.controller import manager
from sealcluster.controller.manager import Manager
from sealcluster.controller.reconciling import resource, validation
from sealcluster.controller.sharing import ALL_SHARDS, shard_of
from sealcluster.kube.client import KubeClient
from sealcluster.kube.resources import SEALCLUSTERS
from simulator.clock import VirtualClock, run
from simulator.fake_kube import FakeKube

CRD = Path(__file__).parents[3] / "crds/sealclusters.sealcluster.io.yaml"
SPEC = {"images": [{"name": "k", "ref": "r.example/k:v1"}], "hosts": [{"name": "m1", "address": "10.0.0.1", "roles": ["control-plane"]}]}
OLD = {"namespace": "ns", "name": "a", "uid": "u1", "creationTimestamp": "2026-01-01T00:00:00Z"}
NEW = {"namespace": "ns", "name": "a", "uid": "u2", "creationTimestamp": "2026-01-01T00:00:01Z"}


async def nothing() -> None:
    pass


def adapters() -> Any:
    return SimpleNamespace(clock=VirtualClock(), close=nothing, backup_folder=lambda _namespace, _name: None)


@pytest.mark.parametrize(
    ("events", "calls"),
    [
        ([(None, OLD), ("MODIFIED", OLD), ("DELETED", OLD)], ["u1", "u1", "ns/a gone"]),
        ([("ADDED", OLD), ("DELETED", OLD), ("ADDED", NEW)], ["u1", "ns/a gone", "u2"]),
        ([("ADDED", OLD), ("ADDED", NEW), ("DELETED", OLD)], ["u1", "u2"]),
        ([("ADDED", NEW), ("MODIFIED", OLD), ("DELETED", OLD), ("MODIFIED", NEW)], ["u2", "u2"]),
        ([("DELETED", OLD)], ["ns/a gone"]),
        ([(None, OLD), (None, OLD)], ["u1", "u1"]),
    ],
)
def test_the_registrar_follows_the_newest_object_in_any_order_of_events(
    events: list[tuple[str | None, dict[str, str]]], calls: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    registrar: list[str] = []
    updates: list[str] = []
    running: list[str] = []

    class Registrar:
        def __init__(self, *_: Any) -> None:
            pass

        def update(self, body: Mapping[str, Any]) -> None:
            registrar.append(body["metadata"]["uid"])

        def delete(self, namespace: str, name: str) -> None:
            registrar.append(f"{namespace}/{name} gone")

    class Reconciler:
        done = False

        def __init__(self, _client: Any, _adapters: Any, _instance: str, body: Mapping[str, Any], *_: Any, **_how: Any) -> None:
            self.uid, self.created = body["metadata"]["uid"], body["metadata"]["creationTimestamp"]
            running.append(self.uid)

        def update(self, body: Mapping[str, Any]) -> None:
            assert body["metadata"]["uid"] == self.uid
            updates.append(self.uid)

        def stop(self) -> None:
            running.remove(self.uid)

    monkeypatch.setattr(manager, "ArgoCDRegistrar", Registrar)
    monkeypatch.setattr(manager, "Reconciler", Reconciler)
    managed = Manager(KubeClient(FakeKube(VirtualClock(), CRD)), adapters(), "operator-1", "argocd")
    for event_type, metadata in events:
        managed.on_event(event_type, {"metadata": metadata})
    assert registrar == calls
    assert updates == [call for call in calls if call != "ns/a gone"]
    assert running == [call for call in calls[-1:] if call != "ns/a gone"]


def test_only_clusters_of_our_shards_are_managed_and_others_are_left_alone() -> None:
    async def main() -> None:
        client = KubeClient(FakeKube(VirtualClock(), CRD))
        managed = Manager(client, adapters(), "operator-1")
        invalid = SPEC | {
            "hosts": [{"name": name, "address": "10.0.0.1", "roles": ["control-plane"]} for name in ("m1", "m2")]
        }  # so that no engine is needed
        body = await client.create(SEALCLUSTERS, {"metadata": {"name": "demo"}, "spec": invalid}, "tenant")
        mine = frozenset({shard_of(body["metadata"]["uid"])})

        async def finalizers() -> list[str]:
            return (await client.get(SEALCLUSTERS, "demo", "tenant"))["metadata"].get("finalizers", [])

        assert managed.assign(ALL_SHARDS - mine)
        managed.on_event("ADDED", body)
        await asyncio.sleep(5)
        assert await finalizers() == []
        managed.assign(mine)
        await asyncio.sleep(5)
        assert await finalizers() == [FINALIZER]
        assert managed.healthy
        assert not managed.assign(ALL_SHARDS - mine), "its task cannot have ended yet"
        await asyncio.sleep(5)
        assert managed.assign(ALL_SHARDS - mine)
        await managed.close()
        assert managed.assign(mine), "an operator that ends began to work again"

    run(main(), limit=100_000)


def test_a_reconciler_that_crashes_is_logged_once_with_its_traceback(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def validate(_: Any) -> None:
        raise RuntimeError("a bug")

    monkeypatch.setattr(validation, "validate", validate)

    async def main() -> None:
        client = KubeClient(FakeKube(VirtualClock(), CRD))
        managed = Manager(client, adapters(), "operator-1")
        body = await client.create(SEALCLUSTERS, {"metadata": {"name": "demo"}, "spec": SPEC}, "tenant")
        managed.on_event("ADDED", body)
        assert managed.healthy
        await asyncio.sleep(1)
        assert len(crashes()) == 1, "before anybody asks for the health"
        assert not managed.healthy
        managed.on_event("MODIFIED", body)
        await managed.close()

    def crashes() -> list[Any]:
        return [record for record in caplog.records if record.exc_info]

    run(main(), limit=100_000)
    (crash,) = crashes()
    assert (crash.getMessage(), crash.cluster) == ("reconciler of tenant/demo crashed", "tenant/demo")
    assert "in validate" in caplog.text
    assert "RuntimeError: a bug" in caplog.text


@pytest.mark.parametrize(
    ("generation", "version", "expected"),
    [
        pytest.param(5, "100", False, id="the same object again"),
        pytest.param(6, "1000", False, id="an edit"),
        pytest.param(5, "99", True, id="an earlier status"),
        pytest.param(4, "1000", True, id="an earlier spec with a later status"),
        pytest.param(5, "0f", False, id="a server whose versions are no numbers"),
    ],
)
def test_a_restored_object_is_told_from_a_later_one(generation: int, version: str, expected: bool) -> None:
    known = {"metadata": {"generation": 5, "resourceVersion": "100"}}
    assert resource.went_back(known, {"metadata": {"generation": generation, "resourceVersion": version}}) is expected


@pytest.mark.parametrize(
    ("metadata", "spec", "has_engine", "expected"),
    [
        pytest.param({}, "known", False, False, id="the same object"),
        pytest.param({"resourceVersion": "101"}, "known", False, False, id="a later status"),
        pytest.param({"uid": "b"}, "known", True, True, id="another object of the same name"),
        pytest.param({"resourceVersion": "99"}, "known", True, True, id="an earlier version"),
        pytest.param({"resourceVersion": "101"}, "other", False, True, id="another spec before an engine starts"),
        pytest.param({"resourceVersion": "101"}, "other", True, False, id="another spec that the watch will bring to the engine"),
        pytest.param({"annotations": {"a": "1"}}, "known", False, True, id="other requests before an engine starts"),
        pytest.param({"annotations": {"a": "1"}}, "known", True, False, id="other requests that the watch will bring to the engine"),
    ],
)
def test_a_reading_shows_whether_a_reconciler_is_outdated(metadata, spec, has_engine, expected):
    known = {"metadata": {"uid": "a", "generation": 5, "resourceVersion": "100"}, "spec": "known"}
    read = {"metadata": known["metadata"] | metadata, "spec": spec}
    assert resource.is_outdated(known, read, has_engine=has_engine) is expected
