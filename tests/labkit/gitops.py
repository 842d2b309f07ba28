"""Runs the real Argo CD in tests, and records every version of an object in the API server."""

import json
import threading
from collections.abc import Callable, Iterator

import pytest

from labkit.gitops_checks import Object, Version
from sealab.argocd import VERSION, ArgoCD
from sealab.plane import Plane


class History:
    """Context manager that records all changes of a collection (an API path)."""

    def __init__(self, plane: Plane, collection: str) -> None:
        self._plane, self._collection = plane, collection
        self._versions: list[Version] = []
        self._failure: Exception | None = None
        self._ends = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self) -> "History":
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ends.set()
        self._thread.join(30)

    def of(self, name: str) -> list[Version]:
        """Returns all recorded versions of an object, oldest first."""
        if self._failure is not None:
            raise AssertionError(f"watching {self._collection}") from self._failure
        return [version for version in list(self._versions) if version.name == name]

    def _run(self) -> None:
        try:
            order = self._list()
            while not self._ends.is_set():
                order = self._watch(order)
        except Exception as error:  # noqa: BLE001 - `of` raises it again
            self._failure = error

    def _list(self) -> str:
        status, body = self._plane.request("GET", self._collection)
        assert status == 200, body[:300]
        found = json.loads(body)
        for item in found["items"]:
            self._note(item)
        return str(found["metadata"]["resourceVersion"])

    def _watch(self, order: str) -> str:
        """Watches for one second, so that the thread can end. Returns the resource version for the next watch."""
        connection = self._plane.connect()
        try:
            bookmarks = "allowWatchBookmarks=true&timeoutSeconds=1"
            connection.request("GET", f"{self._collection}?watch=true&{bookmarks}&resourceVersion={order}")
            for line in connection.getresponse():
                event = json.loads(line)
                assert event["type"] != "ERROR", event["object"]
                order = event["object"]["metadata"]["resourceVersion"]
                if event["type"] == "DELETED":
                    self._note(event["object"], gone=True)
                elif event["type"] != "BOOKMARK":
                    self._note(event["object"])
            return order
        finally:
            connection.close()

    def _note(self, obj: Object, *, gone: bool = False) -> None:
        metadata = obj["metadata"]
        self._versions.append(Version(int(metadata["resourceVersion"]), metadata["name"], None if gone else obj))


@pytest.fixture
def argocd(needs_binaries: None) -> Iterator[Callable[..., ArgoCD]]:
    """Provides `argocd(plane)`, which installs Argo CD's CRDs and settings. Stops its processes after the test."""
    made: list[ArgoCD] = []

    def install(plane: Plane, version: str = VERSION) -> ArgoCD:
        made.append(ArgoCD.install(plane, version))
        return made[-1]

    yield install
    for one in made:
        one.stop()
