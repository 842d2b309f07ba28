"""A released recipe never changes: an operator with an empty store builds the images of running clusters from it again."""

import json
import os
import shutil
from pathlib import Path

from sealcluster.core.builtin import Origin
from sealcluster.images.builtin import recipe
from sealcluster.images.service import ImageService
from sealcluster.images.settings import ImageSettings
from unit.images.conftest import ANONYMOUS
from unit.images.test_built_in import opened

RELEASED = Path(__file__).parents[2] / "golden/recipes.json"


def fingerprints() -> dict[str, str]:
    return {f"r{revision}": recipe.load_recipe(revision).fingerprint() for revision in recipe.revisions()}


async def identity(service: ImageService, revision: int) -> str:
    """The recipe's files, and the images that the builder makes of them."""
    refs = ("kubernetes:v1.34.3", "flannel:v0.28.11")
    digests = [(await service.resolve("image", ref, "amd64", ANONYMOUS, origin=Origin(revision))).digest for ref in refs]
    return " ".join([recipe.load_recipe(revision).fingerprint(), *digests])


async def test_released_recipes_are_unchanged(mirrored: ImageSettings) -> None:
    """UPDATE_GOLDEN=1 adds the recipes that are new in a release. It never replaces an entry."""
    released = json.loads(RELEASED.read_text())
    async with opened(mirrored) as service:
        present = {f"r{revision}": await identity(service, revision) for revision in recipe.revisions()}
    if os.environ.get("UPDATE_GOLDEN"):
        released = {**present, **released}
        RELEASED.write_text(json.dumps(released, indent=2) + "\n")
    changed = [name for name, known in released.items() if present.get(name) != known]
    assert changed == [], "undo the change, and make it in a copy of the folder with the next number"
    assert set(list(present)[:-1]) <= set(released), "only the newest recipe may be unreleased"


def test_every_edit_changes_the_fingerprint(tmp_path: Path, monkeypatch) -> None:
    folder = shutil.copytree(recipe.RECIPES, tmp_path / "recipes") / "r1"
    seen = [fingerprints()["r1"]]
    monkeypatch.setattr(recipe, "RECIPES", folder.parent)
    assert fingerprints()["r1"] == seen[0]
    script = folder / "kubernetes/scripts/init.sh"
    for edit in (lambda: script.write_text("true\n"), lambda: script.rename(script.with_name("other.sh")), (folder / "etc").touch):
        edit()
        seen.append(fingerprints()["r1"])
    assert len(set(seen)) == len(seen)
