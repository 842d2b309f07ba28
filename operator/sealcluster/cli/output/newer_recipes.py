"""Formats what newer recipes of the built-in images mend, for `status` and `plan`."""

from __future__ import annotations

from collections.abc import Iterable

from sealcluster.api.status import NewerRecipe


def recipe_lines(recipes: Iterable[NewerRecipe]) -> list[str]:
    """Returns a paragraph for each image."""
    found = []
    for newer in recipes:
        found += ["", f"recipe {newer.recipe} of the image {newer.image} fixes:", *(f"  - {text}" for text in newer.mends)]
        found.append(f"  to take it, set `recipe: {newer.recipe}` for this image in spec.images, which updates the hosts")
    return found
