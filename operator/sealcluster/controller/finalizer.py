"""Manages our finalizer on one SealCluster. It is added before any host is touched, and removed after the hosts were released."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from sealcluster.api import FINALIZER
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Conflict, NotFound
from sealcluster.kube.resources import SEALCLUSTERS

Body = Mapping[str, Any]
"""A SealCluster as the API server returned it."""

ATTEMPTS = 5


class Finalizer:
    """For the object with this UID. A new object with the same name is not changed.

    Both methods return the newest version of the object that they received; None if they received none.
    """

    def __init__(self, client: KubeClient, namespace: str, name: str, uid: str) -> None:
        self._client = client
        self._namespace, self._name, self._uid = namespace, name, uid

    async def add(self, body: Body) -> Body | None:
        """Add it if it is missing. `kubectl replace` may have removed it."""
        finalizers = list(body["metadata"].get("finalizers") or ())
        return None if FINALIZER in finalizers else await self._set(body, [*finalizers, FINALIZER])

    async def remove(self, body: Body) -> Body | None:
        """Remove it. Other finalizers stay."""
        finalizers = list(body["metadata"].get("finalizers") or ())
        return await self._set(body, [f for f in finalizers if f != FINALIZER]) if FINALIZER in finalizers else None

    async def _set(self, body: Body, finalizers: list[str]) -> Body | None:
        patch = [
            {"op": "test", "path": "/metadata/resourceVersion", "value": body["metadata"]["resourceVersion"]},
            {"op": "add", "path": "/metadata/finalizers", "value": finalizers},
        ]
        newest: Body | None = None
        for _ in range(ATTEMPTS):
            try:
                return await self._client.patch(SEALCLUSTERS, self._name, patch, self._namespace)
            except Conflict:
                current = await self._client.find(SEALCLUSTERS, self._name, self._namespace)
                if current is None or current["metadata"]["uid"] != self._uid:
                    return newest
                newest = current
                patch[0]["value"] = current["metadata"]["resourceVersion"]
                others = [f for f in current["metadata"].get("finalizers") or () if f != FINALIZER]
                if FINALIZER in finalizers and current["metadata"].get("deletionTimestamp"):
                    return newest  # finalizers cannot be added during deletion; the watch event for it will follow
                patch[1]["value"] = [*others, FINALIZER] if FINALIZER in finalizers else others
            except NotFound:
                return newest
        return newest
