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


async def set_finalizer(client: KubeClient, body: Body, *, present: bool) -> Body | None:
    """Adds or removes our finalizer. Returns the newest version of the object that it has seen, or None if there is no newer one.

    The patch tests the resourceVersion, so that the finalizers of others are never overwritten. A new object with the same name
    is not changed. Adding may be needed again at any time, because `kubectl replace` removes the finalizer.
    """
    meta = body["metadata"]
    if (FINALIZER in (meta.get("finalizers") or ())) == present:
        return None
    newest: Body | None = None
    for _ in range(ATTEMPTS):
        others = [finalizer for finalizer in meta.get("finalizers") or () if finalizer != FINALIZER]
        patch = [
            {"op": "test", "path": "/metadata/resourceVersion", "value": meta["resourceVersion"]},
            {"op": "add", "path": "/metadata/finalizers", "value": [*others, FINALIZER] if present else others},
        ]
        try:
            return await client.patch(SEALCLUSTERS, meta["name"], patch, meta["namespace"])
        except Conflict:
            current = await client.find(SEALCLUSTERS, meta["name"], meta["namespace"])
            if current is None or current["metadata"]["uid"] != meta["uid"]:
                return newest
            newest, meta = current, current["metadata"]
            if present and meta.get("deletionTimestamp"):
                return newest  # finalizers cannot be added during deletion; the watch event for it will follow
        except NotFound:
            return newest
    return newest
