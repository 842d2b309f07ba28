"""Checks that the installed CRD can store all that this release reads and writes.

An API server drops a field of the spec that its CRD lacks, and refuses a whole status for one such field or value. The operator may not
read CRDs, so it reads the schema that the API server publishes for every authenticated client.
"""

import json
from collections.abc import Iterator, Mapping
from typing import Any

from sealcluster.api import GROUP, KIND, PLURAL, VERSION, SealCluster
from sealcluster.api.crd import structural
from sealcluster.core.errors import TransientError
from sealcluster.core.objects import field_at, short_list
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import UPDATE_CRD, NotFound

SCHEMA_PATH = f"/openapi/v3/apis/{GROUP}/{VERSION}"
SCHEMA_NAME = ".".join((*reversed(GROUP.split(".")), VERSION, KIND))
_LIMITS = ("maxItems", "maxLength", "maxProperties", "maximum")


async def require_served(client: KubeClient) -> None:
    """Raise SealError unless the API server serves SealClusters."""
    if f'"{PLURAL}"'.encode() not in await client.raw(f"/apis/{GROUP}/{VERSION}"):
        raise NotFound(f"{PLURAL} is not served")


async def require_current(client: KubeClient) -> None:
    """Raise SealError unless the API server serves SealClusters with a CRD that lacks nothing. One that allows more is accepted."""
    await require_served(client)
    installed = field_at(json.loads(await client.raw(SCHEMA_PATH)), "components", "schemas", SCHEMA_NAME)
    if installed is None:
        raise NotFound(f"the schema of {PLURAL} is not published")
    if missing := lacking(installed):
        raise TransientError(f"its CRD is not that of this release, and lacks {short_list(missing)}", remedy=UPDATE_CRD)


def lacking(installed: Mapping[str, Any]) -> list[str]:
    """Return what the spec and the status of this release may have, and this schema of a SealCluster does not allow."""
    wanted = structural(SealCluster)["properties"]
    return [text for part in ("spec", "status") for text in _lacking(wanted[part], field_at(installed, "properties", part), part)]


def _lacking(wanted: Mapping[str, Any], installed: Mapping[str, Any] | None, path: str) -> Iterator[str]:
    if installed is None:
        yield path
        return
    if "enum" in installed:
        yield from (f"the value {value} of {path}" for value in wanted.get("enum", ()) if value not in installed["enum"])
    for limit in _LIMITS:
        if limit in wanted and installed.get(limit, wanted[limit]) < wanted[limit]:
            yield f"the {limit} {wanted[limit]} of {path}"
    for name, field in wanted.get("properties", {}).items():
        yield from _lacking(field, field_at(installed, "properties", name), f"{path}.{name}")
    for keyword in ("items", "additionalProperties"):
        if keyword in wanted:
            yield from _lacking(wanted[keyword], installed.get(keyword), f"{path}[]")
