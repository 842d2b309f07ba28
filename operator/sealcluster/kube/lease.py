"""The Lease by which the operators of one installation share the SealClusters."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Conflict, Refused
from sealcluster.kube.resources import LEASES

MEMBERS = "sealcluster.io/members"
"""Annotation with all operators that take part."""
NAMESPACES = "sealcluster.io/namespaces"
"""Annotation with the namespaces that they watch, with commas. Empty if they watch all."""


@dataclass(frozen=True, slots=True)
class Member:
    """What the Lease says about one operator."""

    shards: frozenset[int]
    """The shards that belong to it."""
    renewed: str = ""
    """When it wrote this, by its own clock. Others only notice that it changes."""


@dataclass(frozen=True, slots=True)
class Lease:
    """Content of a Lease. Its times come from the writers' clocks, so they only inform people."""

    holder: str = ""
    """Identity of one of the members. Empty: no operator is at work."""
    seconds: int = 0
    """How long an operator remains a member after its last renewal."""
    acquired: str | None = None
    renewed: str | None = None
    transitions: int = 0
    """How often the holder has changed."""
    members: Mapping[str, Member] = field(default_factory=dict)
    """By identity."""
    metadata: Mapping[str, Any] = field(default_factory=dict, compare=False, repr=False)
    """With the resourceVersion that was read. Empty: the Lease does not exist."""
    namespaces: tuple[str, ...] = field(default=(), compare=False)
    """Those that the operators watch; empty: all."""


class LeaseStore:
    """Reads and writes one Lease. `watched`: the namespaces that the writer watches; empty: all."""

    def __init__(self, client: KubeClient, namespace: str, name: str, watched: Sequence[str] = ()) -> None:
        self._watched = watched
        self._client = client
        self._namespace = namespace
        self._name = name

    def __str__(self) -> str:
        return f"Lease {self._namespace}/{self._name}"

    async def read(self) -> Lease | None:
        """The Lease; None if it does not exist."""
        found = await self._client.find(LEASES, self._name, self._namespace)
        if found is None:
            return None
        spec, annotations = found.get("spec") or {}, found["metadata"].get("annotations") or {}
        return Lease(
            holder=spec.get("holderIdentity") or "",
            seconds=spec.get("leaseDurationSeconds") or 0,
            acquired=spec.get("acquireTime"),
            renewed=spec.get("renewTime"),
            transitions=spec.get("leaseTransitions") or 0,
            members=_parse(annotations.get(MEMBERS, "")),
            namespaces=tuple(filter(None, annotations.get(NAMESPACES, "").split(","))),
            metadata=found["metadata"],
        )

    async def write(self, lease: Lease) -> None:
        """Replace the version that was read, or create the Lease. Raises Conflict if someone else has written it since.

        The API server creates a Lease also for a PUT. Unlike a POST, that needs no permission for other names.
        """
        spec = {
            "holderIdentity": lease.holder,
            "leaseDurationSeconds": lease.seconds,
            "acquireTime": lease.acquired,
            "renewTime": lease.renewed,
            "leaseTransitions": lease.transitions,
        }
        members = {name: {"renewed": member.renewed, "shards": sorted(member.shards)} for name, member in sorted(lease.members.items())}
        annotations = {**(lease.metadata.get("annotations") or {}), MEMBERS: json.dumps(members), NAMESPACES: ",".join(self._watched)}
        metadata = {**lease.metadata, "name": self._name, "namespace": self._namespace, "annotations": annotations}
        try:
            await self._client.replace(LEASES, {"metadata": metadata, "spec": spec}, self._namespace)
        except Refused as error:
            if error.status == 422 and not lease.metadata:  # it exists meanwhile, so a resourceVersion is required
                raise Conflict(error.message) from error
            raise


def micro_time(date: datetime) -> str:
    """Return a time in UTC as a Lease holds it."""
    return date.strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def _parse(text: str) -> dict[str, Member]:
    """Read the annotation. If it is missing or unreadable, the Lease has no members: its holder then works on everything."""
    try:
        return {name: Member(frozenset(map(int, found["shards"])), str(found["renewed"])) for name, found in json.loads(text).items()}
    except (ValueError, TypeError, KeyError, AttributeError):
        return {}
