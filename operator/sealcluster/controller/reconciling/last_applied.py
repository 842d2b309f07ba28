"""Finds the nulls that a client-side `kubectl apply` has dropped from the selectors of host scripts.

An unset variable of a template leaves such a null, and without it the script would run on more hosts. The CRD lets the API server keep it,
but kubectl drops it before it sends the object. Only its annotation still has it.
"""

import json
from collections.abc import Mapping
from typing import Any

from sealcluster.api.base import without_nulls
from sealcluster.api.cluster import LAST_APPLIED


def with_applied_selectors(body: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the object with each selector as it was applied, so that parsing refuses its nulls. One that was edited since stays."""
    scripts = (body.get("spec") or {}).get("hostScripts")
    if not scripts:
        return body
    applied = _applied_selectors(body)

    def as_applied(script: Mapping[str, Any]) -> Mapping[str, Any]:
        is_unchanged = script["name"] in applied and without_nulls(applied[script["name"]]) == script.get("hostSelector")
        return {**script, "hostSelector": applied[script["name"]]} if is_unchanged else script

    return {**body, "spec": {**body["spec"], "hostScripts": [as_applied(script) for script in scripts]}}


def _applied_selectors(body: Mapping[str, Any]) -> dict[str, Any]:
    """Return the selectors in the annotation, by the script's name. There are none if it is absent, or anything but a manifest with scripts."""
    try:
        scripts = json.loads(body["metadata"]["annotations"][LAST_APPLIED])["spec"]["hostScripts"]
        return {script["name"]: script["hostSelector"] for script in scripts if "hostSelector" in script}
    except (KeyError, TypeError, ValueError):
        return {}
