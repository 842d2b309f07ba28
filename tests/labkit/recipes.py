"""The files of the built-in images' recipes, each revision with what it inherits."""

import shutil
from pathlib import Path

from sealcluster.images.builtin.recipe import load_recipe


def recipe_files(name: str, revision: int = 0) -> dict[str, Path]:
    """Returns the files of a revision (default: the newest), by their path in the image."""
    return dict(load_recipe(revision, name).paths)


def copy_recipe(name: str, folder: Path, revision: int = 0) -> Path:
    """Writes all files of a revision (default: the newest) into a folder, and returns that."""
    for path, file in recipe_files(name, revision).items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, folder / path)
    return folder
