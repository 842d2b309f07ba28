"""Finds out which kinds a cluster serves, and which of its objects depend on others."""

from __future__ import annotations

import asyncio
import json
import logging
import re
from collections.abc import Awaitable, Callable, Iterable
from typing import TypeVar

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TransientError
from sealcluster.core.objects import CLAIM, MAX_TEXT, UNSEEN, Object, ObjectId, owner_references, printable
from sealcluster.kube.client import ONLY_METADATA, KubeClient
from sealcluster.kube.errors import NotFound, Refused, Unavailable
from sealcluster.kube.resources import Resource

log = logging.getLogger(__name__)

MOST_APIS = 2000
MOST_DEPENDENTS = 200_000
"""Limits of what is read from one cluster. A tenant's server could otherwise fill the operator's memory."""

_API_VERSION = re.compile(r"([a-z0-9][-a-z0-9.]*/)?[a-z][a-z0-9]*")
_PARALLEL = 8
_DATA_GROUPS = ("", "apiextensions.k8s.io")
"""The API groups of claims, volumes, namespaces and definitions."""
_Key = TypeVar("_Key")
_Answer = TypeVar("_Answer")


async def resources_in(client: KubeClient, api_version: str) -> dict[Resource, frozenset[str]]:
    """Return the resources of one API version with their verbs; none if the cluster does not serve it."""
    if not _API_VERSION.fullmatch(api_version):
        return {}
    group, _, version = api_version.rpartition("/")
    try:
        listed = json.loads(await client.raw(f"/apis/{api_version}" if group else f"/api/{version}"))["resources"]
    except NotFound:
        return {}
    whole = (entry for entry in listed or () if re.fullmatch(r"[-a-z0-9]+", entry["name"]))  # subresources have a slash
    return {
        Resource(group, version, each["name"], each["kind"], bool(each["namespaced"])): frozenset(each.get("verbs") or ()) for each in whole
    }


async def versions_beside(client: KubeClient, api_version: str) -> list[str]:
    """Return the other served versions of the same API group, the preferred one first."""
    group = api_version.rpartition("/")[0]
    if not group or not _API_VERSION.fullmatch(api_version):
        return []
    try:
        listed = json.loads(await client.raw(f"/apis/{group}"))["versions"]
    except NotFound:
        return []
    return [str(each["groupVersion"]) for each in listed[:MOST_APIS] if each["groupVersion"] != api_version]


async def api_versions(client: KubeClient) -> frozenset[str]:
    """Return the served APIs as `GROUP/VERSION` and `GROUP/VERSION/KIND`."""
    served = await _discover(client)
    kinds = (f"{version}/{resource.kind}" for version, resources in served.items() for resource in resources or ())
    return frozenset(served).union(kinds)


async def dependents(client: KubeClient) -> tuple[Object, ...]:
    """Return the kind and the metadata of all claims, and of all objects that name an owner.

    Owners whose API does not answer are among them, as `UNSEEN`. Raises TransientError if a kind with data cannot be listed.
    """
    served = await _discover(client)
    collectable: dict[tuple[str, str], Resource] = {}
    for resources in served.values():
        for resource, verbs in (resources or {}).items():
            if {"list", "delete"} <= verbs and resource.kind != "Event":
                collectable.setdefault((resource.group, resource.kind), resource)
    found: list[Object] = []

    async def collect(resource: Resource) -> bool:
        async for item in client.pages(resource, answer_type=ONLY_METADATA):
            if owner_references(item) or resource.kind == CLAIM:
                found.append(_trimmed(resource, item["metadata"]))
            if len(found) > MOST_DEPENDENTS:
                raise _unknown_consequences(f"more than {MOST_DEPENDENTS} objects have owners")
        return True

    listed = await _ask_each(collectable.values(), collect)
    silent = {version.rpartition("/")[0] for version, resources in served.items() if resources is None}
    silent |= {resource.group for resource, answer in listed.items() if answer is None}
    if not silent.isdisjoint(_DATA_GROUPS):
        raise _unknown_consequences("the API server does not list all of its own kinds")
    unseen: dict[str, Object] = {}
    for each in found:
        for owner in owner_references(each):
            group = owner["apiVersion"].rpartition("/")[0]
            if group in silent:
                metadata = {"namespace": ObjectId.of(each).namespace, "name": owner["name"], "uid": owner["uid"]}
                unseen[owner["uid"]] = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "metadata": metadata, UNSEEN: True}
    return tuple(sorted((*found, *unseen.values()), key=ObjectId.of))


async def _discover(client: KubeClient) -> dict[str, dict[Resource, frozenset[str]] | None]:
    """Return the resources of each API version, the preferred version of a group first; None for one that does not answer."""
    groups = json.loads(await client.raw("/apis"))["groups"]
    versions = ["v1", *(str(version["groupVersion"]) for group in groups for version in group["versions"])]
    if len(versions) > MOST_APIS:
        raise TransientError(f"listing the cluster's APIs: there are more than {MOST_APIS}", reason=Reason.ADD_ON_FAILED)
    return await _ask_each(versions, lambda version: resources_in(client, version))


async def _ask_each(keys: Iterable[_Key], ask: Callable[[_Key], Awaitable[_Answer]]) -> dict[_Key, _Answer | None]:
    """Ask for each key, a few at a time. The answer is None where an extension of the API fails, as one without pods does."""
    answers: dict[_Key, _Answer | None] = dict.fromkeys(keys)
    pending = iter(list(answers))

    async def work() -> None:
        for key in pending:
            try:
                answers[key] = await ask(key)
            except (Unavailable, NotFound, Refused) as error:
                log.info("%s", error)

    for outcome in await asyncio.gather(*(work() for _ in range(_PARALLEL)), return_exceptions=True):
        if outcome is not None:
            raise outcome
    return answers


def _trimmed(resource: Resource, metadata: Object) -> Object:
    """Return an object with only the metadata that tells whose it is."""
    kept = {name: metadata[name] for name in ("name", "namespace", "uid", "ownerReferences", "finalizers", "labels") if name in metadata}
    kept["annotations"] = {name: value[:MAX_TEXT] for name, value in (metadata.get("annotations") or {}).items()}
    return {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": kept}


def _unknown_consequences(cause: str) -> TransientError:
    return TransientError(printable(f"finding out what a deletion takes with it: {cause}"), reason=Reason.ADD_ON_FAILED)
