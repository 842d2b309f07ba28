"""Finds the fields of a spec that the CRD of an older operator lacks. An API server drops them, and answers with success.

Strict field validation does not fit: the command line writes all defaults out, and an older CRD may drop those without harm.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from sealcluster.api import SealClusterSpec
from sealcluster.core.errors import invalid_spec
from sealcluster.core.objects import short_list


def refuse_dropped_fields(spec: SealClusterSpec, answer: Mapping[str, Any], doing: str, update: str = "see docs/upgrading.md") -> None:
    """Raise TerminalError if the answer to a dry run lacks a field that the spec sets. `update` says how to update the operator."""
    wanted = spec.model_dump(mode="json", by_alias=True, exclude_defaults=True)
    if dropped := list(_missing(wanted, answer["spec"], "spec")):
        raise invalid_spec(
            f"{doing}: the CRD of the operator is older than this command line, and would drop {short_list(dropped)}",
            f"leave that out of the spec, or first update the operator and its CRD: {update}",
        )


def _missing(wanted: Any, stored: Any, path: str) -> Iterator[str]:
    if wanted is not None and stored is None:
        yield path
    elif isinstance(wanted, dict) and isinstance(stored, dict):
        for key, value in wanted.items():
            yield from _missing(value, stored.get(key), f"{path}.{key}")
    elif isinstance(wanted, list) and isinstance(stored, list):
        for index, (value, kept) in enumerate(zip(wanted, stored, strict=False)):
            yield from _missing(value, kept, f"{path}[{index}]")
