"""A strict API server in memory. It implements `kube.transport.Transport`, so the real `KubeClient` runs on it unchanged.

It implements the status subresource, generation, resourceVersion conflicts, ownership of server-side apply, finalizers, defaults, pruning and
validation by the CRD's schema, dry runs, pagination, and watches that expire. Its time is the event loop's, so it works in virtual time.
"""

from __future__ import annotations

import asyncio
import base64
import json
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager, nullcontext
from copy import deepcopy
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import yaml

from sealcluster.api.conditions import Reason
from sealcluster.core.ports import Clock
from sealcluster.kube.errors import ApiResponse, Unavailable
from simulator.fake_api import patches
from simulator.fake_api.errors import StatusError, not_found
from simulator.fake_api.store import Kind, Object, Store

BUILTIN = (
    Kind("secrets", "Secret", "v1"),
    Kind("configmaps", "ConfigMap", "v1"),
    Kind("events", "Event", "events.k8s.io/v1"),
    Kind("namespaces", "Namespace", "v1"),
    Kind("deployments", "Deployment", "apps/v1"),
    Kind("leases", "Lease", "coordination.k8s.io/v1"),
)


class FakeKube:
    """A `Transport`. `latency`: seconds per request.

    Faults: `down` (no response), `overloaded` (number of next requests that get 429), `broken` (number that get 500), `deaf` (number that are
    carried out but whose response is lost), `forbidden` (pairs of verb and plural that get 403), `interfere` (number of writes before which
    another client changes the object), `terminating` (namespaces that are being deleted: nothing can be created there).
    """

    server = "https://fake.invalid"

    def __init__(self, clock: Clock, crd: Path | None = None, latency: float = 0.005) -> None:
        self._clock = clock
        self.latency = latency
        self.store = Store({kind.plural: kind for kind in BUILTIN})
        self.down = False
        self.overloaded = 0
        self.broken = 0
        self.deaf = 0
        self.interfere = 0
        self.terminating: set[str] = set()
        self.forbidden: set[tuple[str, str]] = set()
        self.requests: list[tuple[str, str]] = []
        """Method and path of every request received."""
        if crd is not None:
            self.install(yaml.load(crd.read_text(), yaml.CSafeLoader))

    def install(self, crd: Object) -> None:
        """Install a CustomResourceDefinition (storage version only)."""
        spec = crd["spec"]
        version = next(v for v in spec["versions"] if v["storage"])
        kind = Kind(
            spec["names"]["plural"],
            spec["names"]["kind"],
            f"{spec['group']}/{version['name']}",
            version["schema"]["openAPIV3Schema"],
            "status" in (version.get("subresources") or {}),
        )
        self.store.kinds[kind.plural] = kind

    async def request(
        self,
        method: str,
        url: str,
        *,
        doing: str,
        content_type: str = "application/json",
        body: Any = None,
        seconds: float = 30.0,
        answer_type: str = "",
    ) -> ApiResponse:
        """Handle one request."""
        await asyncio.sleep(self.latency)
        if self.down:
            raise Unavailable(f"{doing}: no answer from {self.server} within {seconds:g} s")
        parts = urlsplit(url)
        self.requests.append((method, parts.path))
        self.store.now = self._clock.now()
        try:
            self._inject_faults(method, parts.path)
            query = dict(parse_qsl(parts.query))
            with self._dry_run() if "dryRun" in query else nullcontext():
                answer = self._serve(method, parts.path, query, content_type, json.loads(json.dumps(body)))
            if "as=PartialObjectMetadata;" in answer_type:
                answer = {"metadata": answer["metadata"]}
        except StatusError as error:
            headers = {"Retry-After": str(error.retry_after)} if error.retry_after else {}
            return ApiResponse(error.code, json.dumps(error.status()).encode(), headers)
        if self.deaf > 0:
            self.deaf -= 1
            raise Unavailable(f"{doing}: the connection was lost before the answer")
        return ApiResponse(201 if method == "POST" else 200, json.dumps(answer).encode())

    async def close(self) -> None:
        """Nothing to close."""

    def watch(self, plural: str, namespace: str | None = None, since: int = 0) -> AsyncIterator[tuple[str, Object]]:
        """Yield ADDED, MODIFIED and DELETED events after a resource version. Raises `StatusError` 410 if that version is too old."""
        return self.store.watch(plural, namespace, since)

    @contextmanager
    def _dry_run(self) -> Iterator[None]:
        """Let the block write to a copy of the store, which nobody watches."""
        real = self.store
        self.store = Store(real.kinds, dict(real.objects), deepcopy(real.owners), real.version, now=real.now)
        try:
            yield
        finally:
            self.store = real

    def _inject_faults(self, method: str, path: str) -> None:
        plural = self._parse_path(path)[0].plural
        if (method, plural) in self.forbidden:
            raise StatusError(403, "Forbidden", f"{plural} is forbidden: User cannot {method.lower()} resource")
        if self.overloaded > 0:
            self.overloaded -= 1
            raise StatusError(429, "TooManyRequests", "the server has received too many requests", retry_after=1)
        if self.broken > 0:
            self.broken -= 1
            raise StatusError(500, Reason.INTERNAL_ERROR, "etcdserver: request timed out")
        if self.interfere > 0 and method in ("PATCH", "PUT"):
            self.interfere -= 1
            self._change_object(path)

    def _change_object(self, path: str) -> None:
        kind, namespace, name, _ = self._parse_path(path)
        key = (kind.plural, namespace or "", name)
        if key in self.store.objects:
            found = self.store.get(key)
            notes = found["metadata"].setdefault("annotations", {})
            notes["touched"] = str(int(notes.get("touched", "0")) + 1)
            self.store.update(kind, key, found)

    def _parse_path(self, path: str) -> tuple[Kind, str | None, str, str]:
        words = path.strip("/").split("/")
        words = words[2:] if words[0] == "api" else words[3:]
        namespace = None
        if words[0] == "namespaces" and len(words) > 2:
            namespace, words = words[1], words[2:]
        kind = self.store.kinds.get(words[0])
        if kind is None:
            raise not_found(f"the server could not find the requested resource {words[0]}")
        return kind, namespace, words[1] if len(words) > 1 else "", words[2] if len(words) > 2 else ""

    def _serve(self, method: str, path: str, query: dict[str, str], content_type: str, body: Any) -> Object:
        kind, namespace, name, subresource = self._parse_path(path)
        key = (kind.plural, namespace or "", name)
        if subresource and not (subresource == "status" and kind.status):
            raise not_found(f"{kind.plural}/{subresource}")
        if method == "GET":
            return self.store.get(key) if name else self._list(kind, namespace, query)
        if kind.kind == "Secret" and isinstance(body, dict) and "stringData" in body:
            clear = {k: base64.b64encode(v.encode()).decode() for k, v in body.pop("stringData").items()}
            body["data"] = {**(body.get("data") or {}), **clear}
        if method == "POST" and namespace in self.terminating:
            message = f"unable to create new content in namespace {namespace} because it is being terminated"
            raise StatusError(403, "Forbidden", f"{kind.plural} is forbidden: {message}")
        is_new_lease = method == "PUT" and kind.kind == "Lease" and key not in self.store.objects  # the API server creates it
        if method == "POST" or is_new_lease:
            return self.store.create(kind, namespace or "", body)
        if method == "DELETE":
            return self.store.delete(kind, key, (body or {}).get("preconditions") or {})
        if method == "PUT":
            return self.store.update(kind, key, body, subresource)
        if method != "PATCH":
            raise StatusError(405, "MethodNotAllowed", f"{method} is not supported")
        if content_type.startswith("application/apply-patch"):
            force = query.get("force") == "true"
            return self.store.apply(kind, key, body, query.get("fieldManager", ""), force=force, subresource=subresource)
        return self._patch(kind, key, content_type, body, subresource)

    def _patch(self, kind: Kind, key: tuple[str, str, str], content_type: str, body: Any, subresource: str) -> Object:
        old = self.store.get(key)
        new = patches.json_patch(old, body) if "json-patch" in content_type else patches.merge(old, body)
        return self.store.update(kind, key, new, subresource)

    def _list(self, kind: Kind, namespace: str | None, query: dict[str, str]) -> Object:
        found = [o for o in self.store.listed(kind.plural, namespace) if _selected(o, query.get("labelSelector", ""))]
        start = int(query.get("continue") or 0)
        limit = int(query.get("limit") or 0) or len(found) or 1
        rest = start + limit < len(found)
        metadata = {"resourceVersion": str(self.store.version)} | ({"continue": str(start + limit)} if rest else {})
        return {"apiVersion": kind.api_version, "kind": f"{kind.kind}List", "metadata": metadata, "items": found[start : start + limit]}


def _selected(found: Object, selector: str) -> bool:
    labels = found["metadata"].get("labels") or {}
    terms = (term.partition("=") for term in selector.split(",") if term)
    return all(labels.get(key) == value if equals else key in labels for key, equals, value in terms)
