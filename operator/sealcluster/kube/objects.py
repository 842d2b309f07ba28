"""Reads and writes objects of any kind. The API server tells which resource a kind is."""

from __future__ import annotations

import json
import re
from contextlib import suppress

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError, TransientError, UnknownKind
from sealcluster.core.objects import Object, ObjectId, printable
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Conflict, NotFound, Refused, Unavailable
from sealcluster.kube.resources import Resource

_API_VERSION = re.compile(r"([a-z0-9][-a-z0-9.]*/)?[a-z][a-z0-9]*")


class Objects:
    """The objects of one cluster. It remembers the resources of the kinds that it was asked for."""

    def __init__(self) -> None:
        self._resources: dict[tuple[str, str], Resource] = {}

    async def find(self, client: KubeClient, object_id: ObjectId) -> Object | None:
        """Return the object; None if it does not exist, or the cluster does not know its kind."""
        try:
            resource = await self._resource(client, object_id.api_version, object_id.kind)
        except UnknownKind:
            return None
        return await client.find(resource, object_id.name, object_id.namespace or "default")

    async def select(self, client: KubeClient, api_version: str, kind: str, namespace: str, labels: str) -> list[Object]:
        """Return the objects that match a label selector. The items of a list lack their kind, so it is added."""
        resource = await self._resource(client, api_version, kind)
        try:
            return [
                {"apiVersion": api_version, "kind": kind, **item} async for item in client.pages(resource, namespace or None, labels=labels)
            ]
        except NotFound as error:
            raise self._forget(api_version, kind) from error

    async def apply(self, client: KubeClient, manifest: Object) -> Object:
        """Apply an object on the server. A failure of the object is told from one of the API server, after which another one is asked."""
        object_id = ObjectId.of(manifest)
        resource = await self._resource(client, object_id.api_version, object_id.kind)
        try:
            return await client.apply(resource, dict(manifest), object_id.namespace or "default")
        except Unavailable as error:
            if "webhook" not in error.message:
                raise
            raise TransientError(error.message, reason=Reason.ADD_ON_FAILED) from error
        except NotFound as error:
            self._forget(object_id.api_version, object_id.kind)
            raise TransientError(error.message, reason=Reason.ADD_ON_FAILED) from error
        except Refused as error:
            raise TerminalError(error.message, reason=Reason.ADD_ON_FAILED) from error

    async def delete(self, client: KubeClient, object_id: ObjectId, uid: str) -> None:
        """Delete the object with this UID, unless it is gone or another one has its name."""
        with suppress(UnknownKind, Conflict):
            resource = await self._resource(client, object_id.api_version, object_id.kind)
            await client.delete(resource, object_id.name, object_id.namespace or "default", uid=uid)

    async def _resource(self, client: KubeClient, api_version: str, kind: str) -> Resource:
        if (api_version, kind) in self._resources:
            return self._resources[api_version, kind]
        if not _API_VERSION.fullmatch(api_version):
            raise self._forget(api_version, kind)
        group, _, version = api_version.rpartition("/")
        try:
            listed = json.loads(await client.raw(f"/apis/{api_version}" if group else f"/api/{version}"))["resources"]
        except NotFound:
            listed = []
        for entry in listed:
            if entry["kind"] == kind and re.fullmatch(r"[-a-z0-9]+", entry["name"]):  # subresources have a slash
                self._resources[api_version, kind] = Resource(group, version, entry["name"], kind, bool(entry["namespaced"]))
                return self._resources[api_version, kind]
        raise self._forget(api_version, kind)

    def _forget(self, api_version: str, kind: str) -> UnknownKind:
        """Forget the resource of a kind, and return the error for it."""
        self._resources.pop((api_version, kind), None)
        return UnknownKind(printable(f"the cluster has no kind {kind} in {api_version}"), reason=Reason.ADD_ON_FAILED)
