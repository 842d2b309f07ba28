"""Reads and writes objects of any kind. The API server tells which resource a kind is."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError, TransientError, UnknownKind
from sealcluster.core.objects import Object, ObjectId, printable, uid_of
from sealcluster.kube.client import KubeClient
from sealcluster.kube.discovery import resources_in, versions_beside
from sealcluster.kube.errors import Conflict, NotFound, Refused, Unavailable
from sealcluster.kube.resources import Resource


@contextmanager
def _failures_of_the_object() -> Iterator[None]:
    """Tell a write that was not admitted from a failure of the API server, after which another one is asked."""
    try:
        yield
    except Unavailable as error:
        if "webhook" not in error.message:
            raise
        raise TransientError(error.message, reason=Reason.ADD_ON_FAILED) from error
    except Refused as error:
        raise TerminalError(error.message, reason=Reason.ADD_ON_FAILED) from error


class Objects:
    """The objects of one cluster. It remembers the resources of the kinds that it was asked for."""

    def __init__(self) -> None:
        self._resources: dict[tuple[str, str], Resource] = {}

    async def find(self, client: KubeClient, object_id: ObjectId) -> Object | None:
        """Return the object; None if it does not exist, or the cluster does not know its kind.

        If its version is not served, it is read in another one, because objects outlive the versions of their kind.
        """
        with suppress(UnknownKind):
            return await self._find_in(client, object_id.api_version, object_id)
        for api_version in await versions_beside(client, object_id.api_version):
            with suppress(UnknownKind):
                return await self._find_in(client, api_version, object_id)
        return None

    async def _find_in(self, client: KubeClient, api_version: str, object_id: ObjectId) -> Object | None:
        """Return the object in this version; None if it does not exist. Raises UnknownKind if the version is not served."""
        resource = await self._resource(client, api_version, object_id.kind)
        try:
            return await client.get(resource, object_id.name, object_id.namespace or "default")
        except NotFound as error:
            if error.named:
                return None
            raise self._forget(api_version, object_id.kind) from error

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
        """Apply an object on the server."""
        object_id = ObjectId.of(manifest)
        resource = await self._resource(client, object_id.api_version, object_id.kind)
        try:
            with _failures_of_the_object():
                return await client.apply(resource, dict(manifest), object_id.namespace or "default")
        except NotFound as error:
            self._forget(object_id.api_version, object_id.kind)
            raise TransientError(error.message, reason=Reason.ADD_ON_FAILED) from error

    async def patch(self, client: KubeClient, object_id: ObjectId, uid: str, patch: Object) -> None:
        """Merge a patch into the object with this UID, unless it is gone or another one has its name."""
        found = await self.find(client, object_id)
        if found is None or uid_of(found) != uid:
            return
        resource = await self._resource(client, found["apiVersion"], object_id.kind)
        with _failures_of_the_object():
            await client.patch(
                resource, object_id.name, {**patch, "metadata": {**patch.get("metadata", {}), "uid": uid}}, object_id.namespace or "default"
            )

    async def delete(self, client: KubeClient, object_id: ObjectId, uid: str, *, orphan: bool = False) -> None:
        """Delete the object with this UID, unless it is gone or another one has its name."""
        with suppress(UnknownKind, Conflict):
            resource = await self._resource(client, object_id.api_version, object_id.kind)
            with _failures_of_the_object():
                await client.delete(resource, object_id.name, object_id.namespace or "default", uid=uid, orphan=orphan)

    async def _resource(self, client: KubeClient, api_version: str, kind: str) -> Resource:
        if (api_version, kind) in self._resources:
            return self._resources[api_version, kind]
        for resource in await resources_in(client, api_version):
            if resource.kind == kind:
                self._resources[api_version, kind] = resource
                return resource
        raise self._forget(api_version, kind)

    def _forget(self, api_version: str, kind: str) -> UnknownKind:
        """Forget the resource of a kind, and return the error for it."""
        self._resources.pop((api_version, kind), None)
        return UnknownKind(printable(f"the cluster has no kind {kind} in {api_version}"), reason=Reason.ADD_ON_FAILED)
