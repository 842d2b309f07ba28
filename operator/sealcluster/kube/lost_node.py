"""Frees the pods and volumes of a Node whose host is lost or off, one round at a time, and ends that."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from sealcluster.core.objects import field_at
from sealcluster.core.ports.workload import OFF_FOR_NOW, OUT_OF_SERVICE, Remains
from sealcluster.kube.client import KubeClient
from sealcluster.kube.drain import MAX_CONCURRENT, needs_eviction
from sealcluster.kube.errors import Conflict
from sealcluster.kube.nodes import node_facts
from sealcluster.kube.resources import NODES, PODS, VOLUME_ATTACHMENTS


async def free_round(client: KubeClient, name: str, uid: str, value: str) -> Remains:
    """Taint the Node as out of service, delete its pods unless its kubelet still reports, and return what is left.

    With the taint, Kubernetes evicts the pods and detaches their volumes without waiting for the kubelet. A kubelet that still runs stops its pods
    itself. Deleting those would let a second instance write to the same data.
    """
    node = await client.find(NODES, name)
    if node is None or node["metadata"]["uid"] != uid:
        return Remains()
    taints = field_at(node, "spec", "taints") or []
    if all(taint["key"] != OUT_OF_SERVICE for taint in taints):
        await _set_taints(client, node, [*taints, {"key": OUT_OF_SERVICE, "value": value, "effect": "NoExecute"}])
    pods = await pods_on(client, name)
    if not node_facts(node).ready:
        await _delete_at_once(client, pods)
        pods = []
    attachments = [each async for each in client.pages(VOLUME_ATTACHMENTS) if each["spec"]["nodeName"] == name]
    return Remains(len(pods), len(attachments))


async def pods_on(client: KubeClient, name: str) -> list[dict[str, Any]]:
    """Return the pods that the Node still holds and that could run elsewhere."""
    return [pod async for pod in client.pages(PODS, fields=f"spec.nodeName={name}") if needs_eviction(pod) and not _is_given_up(pod)]


async def mark_silent(client: KubeClient, name: str, boot_id: str) -> None:
    """Set the condition Ready to Unknown, unless a kubelet has reported from another boot than this one."""
    node = await client.find(NODES, name)
    if node is None or not (facts := node_facts(node)).ready or facts.boot_id != boot_id:
        return
    unknown = {"status": "Unknown", "reason": "NodeStatusUnknown", "message": "Its machine was given up as lost."}
    conditions = [each | unknown if each["type"] == "Ready" else each for each in node["status"]["conditions"]]
    patch = {"metadata": {"resourceVersion": node["metadata"]["resourceVersion"]}, "status": {"conditions": conditions}}
    await client.patch(NODES, name, patch, subresource="status")


async def remove_our_taint(client: KubeClient, name: str) -> None:
    """Put the Node into service again, unless somebody else has taken it out."""
    node = await client.find(NODES, name)
    taints = field_at(node or {}, "spec", "taints") or []
    others = [taint for taint in taints if (taint["key"], taint.get("value")) != (OUT_OF_SERVICE, OFF_FOR_NOW)]
    if node is not None and others != taints:
        await _set_taints(client, node, others)


async def _set_taints(client: KubeClient, node: Mapping[str, Any], taints: list[dict[str, Any]]) -> None:
    patch = {"metadata": {"resourceVersion": node["metadata"]["resourceVersion"]}, "spec": {"taints": taints}}
    await client.patch(NODES, node["metadata"]["name"], patch)


def _is_given_up(pod: Mapping[str, Any]) -> bool:
    """Return True if only finalizers keep the pod."""
    return bool(pod["metadata"].get("deletionGracePeriodSeconds") == 0)


async def _delete_at_once(client: KubeClient, pods: list[dict[str, Any]]) -> None:
    limit = asyncio.Semaphore(MAX_CONCURRENT)

    async def one(metadata: Mapping[str, Any]) -> None:
        async with limit:
            with suppress(Conflict):  # its StatefulSet has made another pod of this name meanwhile
                await client.delete(PODS, metadata["name"], metadata["namespace"], uid=metadata["uid"], at_once=True)

    await asyncio.gather(*(one(pod["metadata"]) for pod in pods))
