"""The Secret with the manifests that SealCluster has last applied for an add-on. Helm keeps those of charts in the same way."""

import base64
import json
import zlib
from collections.abc import Sequence

from sealcluster.core.add_ons.add_on import applied_id
from sealcluster.core.objects import Object
from sealcluster.render.manifests import MAX_SIZE

_LARGEST_SECRET = 1 << 20


def applied_secret(name: str, manifests: Sequence[Object]) -> Object | None:
    """Return the Secret with these manifests of an add-on; None if there are none, or the API server would refuse their size."""
    packed = zlib.compress(json.dumps(manifests).encode())
    if not manifests or len(packed) > _LARGEST_SECRET:
        return None
    place = applied_id(name)
    metadata = {"namespace": place.namespace, "name": place.name}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {"manifests": base64.b64encode(packed).decode()}}


def applied_manifests(secret: Object) -> list[Object]:
    """Return the manifests in that Secret. A damaged one has none, so the objects that it lacks are reported as lost."""
    try:
        manifests = json.loads(zlib.decompressobj().decompress(base64.b64decode(secret["data"]["manifests"]), MAX_SIZE))
        return [dict(each) for each in manifests]
    except (KeyError, TypeError, ValueError, RecursionError, zlib.error):
        return []
