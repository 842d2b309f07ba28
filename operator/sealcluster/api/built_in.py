"""The names of the built-in images. Each folder of recipes is one, so that validation and the builder cannot disagree."""

from pathlib import Path

RECIPES = Path(__file__).parents[1] / "images/builtin/recipes"
"""Has a folder `NAME/rN` for each revision of each built-in image."""


def revisions_in(folder: Path) -> list[int]:
    """Return the revisions in the folder of one image, ascending."""
    return sorted(int(revision.name[1:]) for revision in folder.glob("r[0-9]*"))


_FOUND = sorted(folder.name for folder in RECIPES.iterdir() if revisions_in(folder))
NAMES = tuple(sorted(_FOUND, key=lambda name: name != "kubernetes"))
"""Kubernetes first, the others by name."""


def forms(conjunction: str) -> str:
    """Return all names for a message, such as `kubernetes:vX.Y.Z or flannel:vX.Y.Z`."""
    *others, last = (f"{name}:vX.Y.Z" for name in NAMES)
    return f"{', '.join(others)} {conjunction} {last}"
