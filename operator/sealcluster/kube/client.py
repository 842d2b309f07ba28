"""A thin client for one API server. Objects are dictionaries, and errors name the object and the verb.

Temporary failures (no answer, 429, 5xx) are retried here with growing delays and within a time limit. Errors that this module raises are
for the caller to handle.
"""

from __future__ import annotations

import json
import time
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from typing import Any, ParamSpec, TypeVar
from urllib.parse import urlencode

import stamina

from sealcluster.core.errors import StateConflict
from sealcluster.kube.errors import ApiResponse, Conflict, Refused, Unavailable, error_of
from sealcluster.kube.resources import PODS, Resource
from sealcluster.kube.transport import Transport

FIELD_MANAGER = "sealcluster"
MERGE_PATCH = "application/merge-patch+json"
JSON_PATCH = "application/json-patch+json"
APPLY_PATCH = "application/apply-patch+yaml"
OBJECT_METADATA = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json"
ONLY_METADATA = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json"
"""Asks for a list whose items have nothing but their metadata, from a server that can do that."""
MOST_PAGES = 400
"""Limit of a list: 100,000 objects. A tenant's server could otherwise send pages without end."""
PAGE = 250
"""Objects per page of a list. A Node is about 10 KiB, and a page should stay far below tens of MiB."""

Object = dict[str, Any]

P = ParamSpec("P")
T = TypeVar("T")


def should_retry(error: Exception) -> bool | float:
    """Retry decision for stamina: False, True (stamina's own delay), or the delay in seconds that the server asked for."""
    if not isinstance(error, Unavailable) or not error.retryable:
        return False
    return error.retry_after if error.retry_after is not None else True


def on_conflict(attempts: int, *others: type[Exception]) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Return a decorator that repeats a reading and its write at once, if somebody else has written in between.

    `others` are further errors that mean so. The error of the last attempt is raised.
    """
    return stamina.retry(on=(StateConflict, *others), attempts=attempts, timeout=None, wait_initial=0, wait_jitter=0)


class KubeClient:
    """Reads and writes objects. `attempts` and `retry_timeout` (seconds) limit a call with its retries; `timeout` limits one request."""

    def __init__(
        self, transport: Transport, *, server: str | None = None, timeout: float = 30.0, attempts: int = 5, retry_timeout: float = 60.0
    ) -> None:
        self._transport = transport
        self.server = (server or transport.server).rstrip("/")
        self._timeout = timeout
        self._attempts = attempts
        self._retry_timeout = retry_timeout

    async def get(self, resource: Resource, name: str, namespace: str | None = None) -> Object:
        """The object. Raises NotFound if it does not exist."""
        return await self._call("GET", resource, namespace, name)

    async def find(self, resource: Resource, name: str, namespace: str | None = None) -> Object | None:
        """The object; None if it does not exist."""
        answer = await self._send("GET", resource, namespace, name, accept=(404,))
        return None if answer.status == 404 else _object(answer, f"getting {resource.kind} {name}")

    async def version(self, resource: Resource, name: str, namespace: str | None = None) -> str:
        """The `resourceVersion` of the object, whose content is not fetched; empty if it does not exist."""
        answer = await self._send("GET", resource, namespace, name, accept=(404,), answer_type=OBJECT_METADATA)
        return "" if answer.status == 404 else str(_object(answer, f"getting {resource.kind} {name}")["metadata"]["resourceVersion"])

    async def pages(
        self, resource: Resource, namespace: str | None = None, *, labels: str = "", fields: str = "", page: int = PAGE, **how: Any
    ) -> AsyncIterator[Object]:
        """Every object that matches the selectors, with one page in memory at a time. Raises Unavailable if the list expires between pages."""
        token = ""
        for _ in range(MOST_PAGES):
            query = {"limit": str(page), "labelSelector": labels, "fieldSelector": fields, "continue": token}
            answer = await self._call("GET", resource, namespace, query={k: v for k, v in query.items() if v}, **how)
            for item in answer.get("items") or ():
                yield item
            token = (answer.get("metadata") or {}).get("continue") or ""
            if not token:
                return
        raise Unavailable(f"listing {resource.plural}: more than {MOST_PAGES} pages", answered=True, retryable=False)

    async def first(self, resource: Resource, namespace: str | None = None) -> Object | None:
        """Any one object of the resource; None if there is none."""
        answer = await self._call("GET", resource, namespace, query={"limit": "1"})
        return next(iter(answer.get("items") or ()), None)

    async def revision(self, resource: Resource) -> int:
        """Return the current revision of the etcd that stores this resource. It is the `resourceVersion` of a list."""
        answer = await self._call("GET", resource, None, query={"limit": "1"}, answer_type=ONLY_METADATA)
        return int(answer["metadata"]["resourceVersion"])

    async def uid_and_revision(self, resource: Resource, name: str) -> tuple[str, int]:
        """Return the UID of a cluster-scoped object, which is empty if there is none, and the `revision` from the same answer."""
        answer = await self._call("GET", resource, None, query={"fieldSelector": f"metadata.name={name}"})
        uids = (str(item["metadata"]["uid"]) for item in answer.get("items") or ())
        return next(uids, ""), int(answer["metadata"]["resourceVersion"])

    async def create(self, resource: Resource, body: Object, namespace: str | None = None, *, dry_run: bool = False) -> Object:
        """Create an object. Raises Conflict (`exists`) if the name is taken."""
        query = {"fieldManager": FIELD_MANAGER} | ({"dryRun": "All"} if dry_run else {})
        return await self._call("POST", resource, namespace, body=_typed(resource, body), query=query)

    async def replace(self, resource: Resource, body: Object, namespace: str | None = None, *, dry_run: bool = False) -> Object:
        """Replace an object whose `resourceVersion` is in `body`. Raises Conflict if it is no longer current."""
        query = {"fieldManager": FIELD_MANAGER} | ({"dryRun": "All"} if dry_run else {})
        return await self._call("PUT", resource, namespace, body["metadata"]["name"], body=_typed(resource, body), query=query)

    async def patch(
        self,
        resource: Resource,
        name: str,
        patch: Mapping[str, Any] | Sequence[Mapping[str, Any]],
        namespace: str | None = None,
        *,
        subresource: str | None = None,
        dry_run: bool = False,
    ) -> Object:
        """Patch an object: with a merge patch (a mapping) or a JSON patch (a sequence).

        Raises Conflict also if a `test` of a JSON patch fails.
        """
        kind = MERGE_PATCH if isinstance(patch, Mapping) else JSON_PATCH
        query = {"fieldManager": FIELD_MANAGER} | ({"dryRun": "All"} if dry_run else {})
        try:
            return await self._call("PATCH", resource, namespace, name, subresource=subresource, body=patch, content_type=kind, query=query)
        except Refused as error:
            # A failed test or a missing path gives a 422 without details; a schema error names its field.
            tests = not isinstance(patch, Mapping) and any(step.get("op") == "test" for step in patch)
            if tests and error.status == 422 and not error.named:
                raise Conflict(f"{error.message} (a test of the patch failed)") from error
            raise

    async def apply(
        self,
        resource: Resource,
        body: Object,
        namespace: str | None = None,
        *,
        subresource: str | None = None,
        manager: str = FIELD_MANAGER,
    ) -> Object:
        """Server-side apply: we become the owner of the fields in `body`. Fields that we applied before and left out now are removed."""
        query = {"fieldManager": manager, "force": "true"}
        name = body["metadata"]["name"]
        return await self._call(
            "PATCH", resource, namespace, name, subresource=subresource, body=_typed(resource, body), content_type=APPLY_PATCH, query=query
        )

    async def delete(
        self,
        resource: Resource,
        name: str,
        namespace: str | None = None,
        *,
        uid: str | None = None,
        version: str | None = None,
        at_once: bool = False,
        orphan: bool = False,
    ) -> bool:
        """Delete an object, with `at_once` without its grace period. Returns False if it did not exist. Raises Conflict if UID or resourceVersion
        differ. With `orphan`, what it owns stays."""
        preconditions = {k: v for k, v in (("uid", uid), ("resourceVersion", version)) if v}
        body: Object = {"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": preconditions, "propagationPolicy": "Background"}
        body |= {"propagationPolicy": "Orphan"} if orphan else {}
        body |= {"gracePeriodSeconds": 0} if at_once else {}
        return (await self._send("DELETE", resource, namespace, name, body=body, accept=(404,))).status != 404

    async def evict(self, name: str, namespace: str, *, dry_run: bool = False) -> bool:
        """Evict a pod through the Eviction API. Returns False if it did not exist. With `dry_run`, the pod stays.

        There are no retries. Raises Unavailable with `causes` if a disruption budget forbids the eviction now.
        """
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name, "namespace": namespace}}
        query = {"dryRun": "All"} if dry_run else None
        answer = await self._send("POST", PODS, namespace, name, subresource="eviction", body=body, query=query, accept=(404,), attempts=1)
        return answer.status != 404

    async def raw(self, path: str, attempts: int | None = None) -> bytes:
        """GET a path that is not an object, such as ``/readyz``."""
        return (await self._request("GET", path, f"getting {path} of {self.server}", attempts=attempts)).body

    async def _call(self, verb: str, resource: Resource, namespace: str | None = None, name: str | None = None, **how: Any) -> Object:
        answer = await self._send(verb, resource, namespace, name, **how)
        return _object(answer, _doing(verb, resource, namespace, name or _name_of(how.get("body")), how.get("subresource")))

    async def _send(
        self,
        verb: str,
        resource: Resource,
        namespace: str | None,
        name: str | None = None,
        *,
        subresource: str | None = None,
        body: Any = None,
        query: Mapping[str, str] | None = None,
        **how: Any,
    ) -> ApiResponse:
        path = resource.path(namespace, name, subresource)
        doing = _doing(verb, resource, namespace, name or _name_of(body), subresource)
        return await self._request(verb, path + ("?" + urlencode(query) if query else ""), doing, body=body, **how)

    async def _request(
        self, verb: str, path: str, doing: str, *, accept: tuple[int, ...] = (), attempts: int | None = None, **how: Any
    ) -> ApiResponse:
        """Send the request until an answer is final. A Conflict after a lost answer is marked: an earlier attempt may have succeeded."""

        async def send() -> ApiResponse:
            answer = await self._transport.request(verb, self.server + path, doing=doing, seconds=self._timeout, **how)
            if answer.status >= 300 and answer.status not in accept:
                raise error_of(answer, doing)
            return answer

        # stamina leaves kilobytes of reference cycles behind, so only a request that has failed goes through it.
        deadline = time.monotonic() + self._retry_timeout
        try:
            return await send()
        except Unavailable as error:
            failure, seconds_left = error, deadline - time.monotonic()
            if seconds_left <= 0:
                raise
        retries = stamina.retry_context(
            on=should_retry, attempts=attempts or self._attempts, timeout=seconds_left, wait_initial=0.2, wait_max=5.0, wait_jitter=0.3
        )
        try:
            async for attempt in retries:
                with attempt:
                    if attempt.num == 1:
                        raise failure
                    answer = await send()
        except Conflict as error:
            error.after_lost_reply = True
            raise
        return answer


def _object(answer: ApiResponse, doing: str) -> Object:
    try:
        data = json.loads(answer.body)
    except (ValueError, RecursionError) as error:
        raise Unavailable(
            f"{doing}: the answer is not JSON; check for a proxy between operator and API server", answered=True, retryable=False
        ) from error
    if not isinstance(data, dict):
        raise Unavailable(f"{doing}: the answer is not a JSON object", answered=True, retryable=False)
    return data


def _typed(resource: Resource, body: Object) -> Object:
    return {"apiVersion": resource.api_version, "kind": resource.kind, **body}


def _name_of(body: Any) -> str:
    return str(body.get("metadata", {}).get("name") or "") if isinstance(body, Mapping) else ""


_VERBS = {"GET": "getting", "POST": "creating", "PUT": "replacing", "PATCH": "patching", "DELETE": "deleting"}


def _doing(verb: str, resource: Resource, namespace: str | None, name: str | None, subresource: str | None) -> str:
    if not name:
        doing = "listing" if verb == "GET" else _VERBS[verb]
        return f"{doing} {resource.plural}" + (f" in {namespace}" if namespace else "")
    what = f"{resource.kind} {namespace}/{name}" if namespace and resource.namespaced else f"{resource.kind} {name}"
    return f"{_VERBS[verb]} {what}" if subresource is None else f"{_VERBS[verb]} the {subresource} of {what}"


def is_earlier(version: str, other: str) -> bool:
    """Return True if the first of two resourceVersions of one object is the earlier one, and False if they are no numbers.

    Every write raises the version. Only a restore of etcd brings an earlier one back.
    """
    return version.isdecimal() and other.isdecimal() and int(version) < int(other)
