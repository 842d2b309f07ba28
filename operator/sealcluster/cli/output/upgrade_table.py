"""Formats what `upgrade` has found, for people and for scripts."""

from __future__ import annotations

from typing import Any

from sealcluster.cli.output.columns import table
from sealcluster.cli.upgrade_choice import Choice
from sealcluster.rules.releases import Item, version_in


def lines(choice: Choice) -> list[str]:
    """Returns the table, and the lines on its source and on later minor versions."""
    rows = [(item.name, _release(item.ref, item.recipe), _next(item), item.note) for item in choice.items]
    found = [*table(("IMAGE", "NOW", "NEXT", "NOTE"), rows), ""]
    if choice.resumes:
        return [*found, "an earlier change is not finished, so nothing newer was looked up"]
    found.append(f"Kubernetes is according to {choice.source.name}. Newer recipes and add-ons come with a newer SealCluster.")
    if choice.next_minor:
        found.append(f"For the newest tested minor version that the built-in add-ons allow, pass --to {choice.next_minor}.")
    if choice.holding:
        found.append(f"Later minor versions are held back by {', '.join(choice.holding)}.")
    return found


def document(cluster: str, choice: Choice) -> dict[str, Any]:
    """Returns the same for `-o json`."""
    return {
        "cluster": cluster,
        "result": _result(choice),
        "source": choice.source.name or None,
        "images": [_image(item) for item in choice.items],
        "nextMinor": choice.next_minor or None,
        "heldBackBy": list(choice.holding),
        "error": choice.error.message if choice.error else None,
    }


def _result(choice: Choice) -> str:
    if choice.error is not None:
        return "Failed"
    if choice.resumes:
        return "Unfinished"
    if choice.changes:
        return "Available"
    return "Failed" if any(item.unknown for item in choice.items) else "NothingNewer"


def _image(item: Item) -> dict[str, Any]:
    return {
        "name": item.name,
        "now": {"ref": item.ref, "recipe": item.recipe or None},
        "next": {"ref": item.next_ref, "recipe": item.next_recipe or None} if item.changes else None,
        "note": item.note or None,
        "unknown": item.unknown,
    }


def _release(ref: str, recipe: int) -> str:
    return (version_in(ref) or "?") + (f", recipe {recipe}" if recipe else "")


def _next(item: Item) -> str:
    if item.changes:
        return _release(item.next_ref, item.next_recipe)
    return "unknown" if item.unknown else "-"
