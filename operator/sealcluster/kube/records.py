"""Converts our own records to and from Secrets. Pure functions."""

from __future__ import annotations

import base64
import gzip
import json
import zlib
from collections.abc import Mapping
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.core.state import StateRecord
from sealcluster.kube.secret_data import encode

FINALIZER = "sealcluster.io/finalizer"
CLUSTER_LABEL = "sealcluster.io/cluster"
MANAGED_BY = {"app.kubernetes.io/managed-by": "sealcluster"}
CAPI_LABEL = "cluster.x-k8s.io/cluster-name"
CAPI_TYPE = "cluster.x-k8s.io/secret"

STATE_KEY = "state.json"
PACKED_KEY = "state.json.gz"
PACK_ABOVE = 256 * 1024
"""Size in bytes above which the record is compressed. A Secret can hold 1 MiB. With RSA host keys, 2,000 hosts need more; compressed, a third."""


UNPACKED_LIMIT = 32 << 20
"""Maximum uncompressed size in bytes; the record of 2,000 hosts has 4 MiB."""


def secret(cluster: str, suffix: str, data: Mapping[str, str | None], *, kind: str = "Opaque", protected: bool = True) -> dict[str, Any]:
    """The Secret `<cluster>-<suffix>`. `data` is base64. `protected`: add our finalizer.

    It never has an ownerReference: deleting the SealCluster must not delete data that its running hosts still need.
    """
    labels = {**MANAGED_BY, CLUSTER_LABEL: cluster} | ({CAPI_LABEL: cluster} if kind == CAPI_TYPE else {})
    metadata = {"name": f"{cluster}-{suffix}", "labels": labels} | ({"finalizers": [FINALIZER]} if protected else {})
    return {"metadata": metadata, "type": kind, "data": {k: v for k, v in data.items() if v is not None}}


def is_ours(found: Mapping[str, Any], cluster: str) -> bool:
    """True if SealCluster created this Secret for this cluster."""
    labels = found["metadata"].get("labels") or {}
    return all(labels.get(key) == value for key, value in (*MANAGED_BY.items(), (CLUSTER_LABEL, cluster)))


def pack_state(record: StateRecord) -> dict[str, str | None]:
    """`data` of the state Secret as a merge patch. Exactly one of its two keys has a value."""
    text = record.dumps()
    if len(text) <= PACK_ABOVE:
        return {**encode({STATE_KEY: text}), PACKED_KEY: None}
    return {STATE_KEY: None, PACKED_KEY: base64.b64encode(gzip.compress(text.encode(), mtime=0)).decode()}


def unpack_state(data: Mapping[str, bytes], source: str) -> StateRecord:
    """Parse the record. Raises TerminalError StateUnreadable if it is damaged or from a newer release."""
    try:
        raw = _unpacked(data[PACKED_KEY]) if PACKED_KEY in data else data[STATE_KEY]
        return StateRecord.loads(raw.decode())
    except KeyError as error:
        raise _unreadable(source, f"it has no key {STATE_KEY!r}") from error
    except (ValueError, zlib.error) as error:
        raise _unreadable(source, str(error)) from error


def unpack_copies(raw: bytes) -> dict[str, Any]:
    """Copies of the user's Secrets by name. Leaves out what is damaged: the next read of the original replaces it."""
    try:
        found = json.loads(raw)
    except (ValueError, RecursionError):
        return {}
    return {name: copy for name, copy in found.items() if _is_copy(copy)} if isinstance(found, dict) else {}


def _is_copy(copy: Any) -> bool:
    match copy:
        case {"metadata": {"resourceVersion": str()}, "data": dict() as data}:
            return all(isinstance(value, str) for value in data.values())
    return False


def _unpacked(packed: bytes) -> bytes:
    """Decompress with a size limit: a Secret of 1 MiB could expand to 1 GiB."""
    unpacker = zlib.decompressobj(zlib.MAX_WBITS | 16)
    raw = unpacker.decompress(packed, UNPACKED_LIMIT)
    if not unpacker.eof:
        raise ValueError(f"it is truncated, or larger than {UNPACKED_LIMIT >> 20} MiB uncompressed")
    return raw


def _unreadable(source: str, cause: str) -> TerminalError:
    return TerminalError(
        f"reading {source}: {cause}",
        reason=Reason.STATE_UNREADABLE,
        remedy="restore the Secret from a backup, or recover the records with `sealcluster recover`",
    )
