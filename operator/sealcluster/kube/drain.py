"""Drains a node through the Eviction API, one round at a time."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from typing import Any

from sealcluster.core.objects import Object, printable, short_list
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.core.ports import DrainPods
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Conflict, Refused, Unavailable
from sealcluster.kube.resources import PODS

MIRROR = "kubernetes.io/config.mirror"
OWN_OPERATOR = "sealcluster.io/self-managed"
"""Annotation of the pods of an operator that manages the cluster in which it runs: `alone` or `replicated`."""
MAX_CONCURRENT = 8
"""Maximum number of concurrent evictions."""


def needs_eviction(pod: Mapping[str, Any]) -> bool:
    """True if a drain must evict this pod. DaemonSet pods, mirror pods of the kubelet, and finished pods stay.

    So does the cluster's only operator: it has no other host to go to, and nobody would finish the drain.
    """
    metadata = pod["metadata"]
    if _own_operator(pod) == "alone":
        return False
    if MIRROR in (metadata.get("annotations") or {}) or (pod.get("status") or {}).get("phase") in {"Succeeded", "Failed"}:
        return False
    return not _is_daemon(pod)


def _is_daemon(pod: Mapping[str, Any]) -> bool:
    return any(owner.get("controller") and owner.get("kind") == "DaemonSet" for owner in pod["metadata"].get("ownerReferences") or ())


async def daemon_pods_on(client: KubeClient, node: str) -> list[Object]:
    """Return the pods that DaemonSets have on this Node."""
    return [pod async for pod in client.pages(PODS, fields=f"spec.nodeName={node}") if _is_daemon(pod)]


def _own_operator(pod: Mapping[str, Any]) -> str:
    """Return the annotation of the cluster's own operator. Pods of other namespaces cannot exempt themselves with it."""
    metadata = pod["metadata"]
    return str((metadata.get("annotations") or {}).get(OWN_OPERATOR, "")) if metadata.get("namespace") == OPERATOR_NAMESPACE else ""


def eviction_blocker(pod: Mapping[str, Any], *, force: bool, empty_dir: bool) -> str:
    """Why this pod may only be evicted with explicit permission; empty if it may be evicted."""
    metadata = pod["metadata"]
    name = f"pod {metadata['namespace']}/{metadata['name']}"
    if not force and not any(owner.get("controller") for owner in metadata.get("ownerReferences") or ()):
        return f"{name}: no controller would recreate it; delete it, or set spec.rollout.drain.force"
    volumes = (pod.get("spec") or {}).get("volumes") or ()
    has_data = any("emptyDir" in volume for volume in volumes) and not _own_operator(pod)  # the operator's are caches
    if has_data and not empty_dir:
        return f"{name}: its emptyDir volume would be lost; delete it, or set spec.rollout.drain.deleteEmptyDirData"
    return ""


def slowest_pod(pods: Sequence[Object]) -> str:
    """Name the pod that should have ended first, and what keeps it. Return an empty text if no pod is terminating."""
    terminating = [pod["metadata"] for pod in pods if pod["metadata"].get("deletionTimestamp")]
    if not terminating:
        return ""
    metadata = min(terminating, key=lambda each: str(each["deletionTimestamp"]))
    text = f"pod {metadata['namespace']}/{metadata['name']} is still terminating (deletionTimestamp {metadata['deletionTimestamp']})"
    if finalizers := metadata.get("finalizers"):
        text += f", and its finalizers keep it: {short_list([printable(each) for each in finalizers])}"
    return text


async def evict_round(
    client: KubeClient, node: str, *, force: bool = False, empty_dir: bool = True, dry_run: bool = False, pods: DrainPods | None = None
) -> tuple[int, tuple[str, ...]]:
    """Evict every pod that must leave. Returns the number of remaining pods, terminating ones included, and why some are blocked.

    With `dry_run`, all pods stay.
    """
    found = [pod async for pod in client.pages(PODS, fields=f"spec.nodeName={node}") if needs_eviction(pod)]
    spared = pods.spared if pods is not None else frozenset()
    if pods is not None:
        if pods.uids is None:
            pods.uids = frozenset(pod["metadata"]["uid"] for pod in found)
        found = [pod for pod in found if pod["metadata"]["uid"] in pods.uids]
        pods.slowest = slowest_pod(found)
    limit = asyncio.Semaphore(MAX_CONCURRENT)

    async def one(pod: Mapping[str, Any]) -> tuple[bool, str]:
        metadata = pod["metadata"]
        if metadata.get("deletionTimestamp"):
            return True, ""
        refusal = eviction_blocker(pod, force=force, empty_dir=empty_dir)
        if refusal:
            return True, refusal
        if metadata.get("uid") in spared:
            return True, ""
        async with limit:
            try:
                return await client.evict(metadata["name"], metadata["namespace"], dry_run=dry_run), ""
            except Unavailable as error:
                if not error.answered:
                    raise
                return True, f"pod {metadata['namespace']}/{metadata['name']}: {'; '.join(error.causes) or error.message}"
            except (Refused, Conflict) as error:  # a webhook or a policy chooses its own status code, and may agree later
                return True, f"pod {metadata['namespace']}/{metadata['name']}: {error.message}"

    outcomes = await asyncio.gather(*(one(pod) for pod in found))
    return sum(remains for remains, _ in outcomes), tuple(reason for _, reason in outcomes if reason)
