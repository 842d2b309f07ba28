"""Finds out whether an operator holds a SealCluster, from the Lease that its status names. Only reads."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any

from sealcluster.core.errors import SealError
from sealcluster.core.records.presence import Operator, Presence, absent, unknown
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Refused
from sealcluster.kube.lease import Lease, LeaseStore
from sealcluster.kube.resources import DEPLOYMENTS

RENEWALS = 4
"""Every operator renews its Lease at least so often within the Lease's duration."""
LOOK_AGAIN = 1.0
"""Seconds between two reads of a Lease that seems to have expired."""

Body = Mapping[str, Any]


class PresenceReader:
    """Remembers when it saw each Lease change, so that a wrong clock on either side raises no false alarm. `now` is the wall clock."""

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._seen: dict[str, tuple[str | None, float, bool]] = {}
        """By Lease: the time in it, when that was read first, and whether it had another time before."""

    async def of_all(self, client: KubeClient, bodies: Sequence[Body]) -> list[Presence]:
        """Return the answer for each SealCluster. Each Lease is read once."""
        leases: dict[str, Lease | Presence] = {}
        for name in {lease_of(body) for body in bodies}:
            found = await self._living_lease(client, name)
            if isinstance(found, Presence) and found.is_absent:  # the chart gives the Deployment the name of the Lease
                namespace, _, short_name = name.partition("/")
                deployment = await by_deployment(client, namespace, short_name)
                found = replace(found, is_starting=deployment.is_starting or deployment.operator is Operator.PRESENT)
            leases[name] = found
        return [_for_object(body, leases[lease_of(body)]) for body in bodies]

    async def _living_lease(self, client: KubeClient, name: str) -> Lease | Presence:
        """Return the Lease if an operator renews it, and otherwise what is known instead."""
        if not name:
            return unknown("its status names no Lease")
        namespace, _, short_name = name.partition("/")
        remedy = _look_at_operator(namespace)
        while True:
            try:
                lease = await LeaseStore(client, namespace, short_name).read()
            except Refused:
                return unknown(f"you may not read the Lease {name}", f"ask for the right to get that Lease in the namespace {namespace}")
            except SealError as error:
                return unknown(error.message)
            if lease is None:
                return absent(f"its Lease {name} does not exist", remedy)
            if not lease.holder:
                return absent(f"the last one has given up the Lease {name}", remedy)
            unchanged_for, has_changed = self._watch(name, lease)
            if self._is_recent(lease) or (has_changed and unchanged_for <= lease.seconds):
                return lease
            if unchanged_for > lease.seconds / RENEWALS + LOOK_AGAIN:
                return absent(f"nobody has renewed the Lease {name} since {(lease.renewed or 'its creation')[:19]} UTC", remedy)
            await asyncio.sleep(LOOK_AGAIN)

    def _watch(self, name: str, lease: Lease) -> tuple[float, bool]:
        """Return for how many seconds the Lease was seen with this time in it, and whether it was seen with another one before."""
        now = asyncio.get_running_loop().time()
        if name not in self._seen or self._seen[name][0] != lease.renewed:
            self._seen[name] = lease.renewed, now, name in self._seen
        _, since, has_changed = self._seen[name]
        return now - since, has_changed

    def _is_recent(self, lease: Lease) -> bool:
        return lease.renewed is not None and abs(self._now() - datetime.fromisoformat(lease.renewed).timestamp()) <= lease.seconds


def lease_of(body: Body) -> str:
    """Return the Lease of the operator that wrote the status, as NAMESPACE/NAME; empty if it named none."""
    return str((body.get("status") or {}).get("operatorLease") or "")


async def by_deployment(client: KubeClient, namespace: str, name: str) -> Presence:
    """Return what its Deployment tells of an operator. One of an earlier release, or one that has not started yet, names no Lease."""
    try:
        found = await client.find(DEPLOYMENTS, name, namespace)
    except SealError as error:
        return unknown(error.message)
    if found is None or not (found.get("status") or {}).get("readyReplicas"):
        answer = absent(f"no pod of the Deployment {namespace}/{name} is ready", _look_at_operator(namespace))
        return replace(answer, is_starting=found is not None and found["spec"].get("replicas") != 0)
    return Presence()


def _for_object(body: Body, lease: Lease | Presence) -> Presence:
    if isinstance(lease, Presence):
        return lease
    namespace = body["metadata"]["namespace"]
    if lease.namespaces and namespace not in lease.namespaces:
        return absent(f"its operator no longer watches the namespace {namespace}", "add it to watch.namespaces of the operator's chart")
    return Presence()


def _look_at_operator(namespace: str) -> str:
    return f"start the operator again, or read in its log what it waits for; see `kubectl -n {namespace} get deployments,pods`"
