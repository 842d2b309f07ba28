"""Which minimum versions of containerd and runc change an image, and which are refused."""

import pytest

from labkit.manifests import manifest
from sealcluster.api import InvalidSealCluster, parse, validate
from sealcluster.api.runtime_versions import RUNTIMES, runtime_patches
from sealcluster.images.builtin.recipe import load_recipe, revisions
from tables import table

NEW, OLD = "kubernetes:v1.30.0", "kubernetes:v1.29.4"


def spec_with(ref, recipe, name, minimum):
    return parse(manifest({"images": [{"name": "k", "ref": ref, "recipe": recipe, "minimumVersions": {name: minimum}}]})).spec


@table(
    "ref, recipe, name, minimum, patch, is_refused",
    {
        "a later patch": (NEW, 5, "runc", "1.5.4", "1.5.4", False),
        "written as its tag": (NEW, 5, "runc", "v1.5.4", "1.5.4", False),
        "a patch with two digits": (NEW, 5, "runc", "1.5.10", "1.5.10", False),
        "an earlier patch": (NEW, 5, "runc", "1.5.2", None, False),
        "the recipe is behind": (NEW, 2, "containerd", "2.3.8", "2.3.8", False),
        "the next recipe has caught up": (NEW, 3, "containerd", "2.3.8", None, False),
        "a later minor version": (NEW, 5, "runc", "1.6.0", None, True),
        "a minor version that no recipe had": (NEW, 5, "runc", "1.4.5", None, True),
        "the containerd of an old Kubernetes": (OLD, 5, "containerd", "1.7.37", "1.7.37", False),
        "an upgrade has left that minor version": (NEW, 5, "containerd", "1.7.37", None, False),
        "containerd 2 for an old Kubernetes": (OLD, 5, "containerd", "2.3.9", None, True),
        "a Kubernetes that is not built in": ("kubernetes:v1.10.0", 5, "containerd", "2.3.9", None, False),
    },
)
def test_a_minimum_counts_only_as_a_later_patch_of_the_recipes_version(ref, recipe, name, minimum, patch, is_refused):
    spec = spec_with(ref, recipe, name, minimum)
    assert runtime_patches(ref, recipe, spec.images[0].minimums).get(name) == patch
    assert [error.field for error in validate(spec)] == [f"spec.images[0].minimumVersions.{name}"] * is_refused


@pytest.mark.parametrize("text", ["1.5", "latest", ">=1.5.4", "1.5.4-rc.1", "1.5.04", "1.5.4/..", "1.5.4\n", ""])
def test_a_text_that_is_no_release_is_refused(text):
    with pytest.raises(InvalidSealCluster, match=r"minimumVersions\.runc: must be a release with three numbers"):
        spec_with(NEW, 5, "runc", text)


@pytest.mark.parametrize("revision", [0, *revisions()])
@pytest.mark.parametrize("ref", [OLD, NEW])
def test_minimums_are_compared_with_what_the_builder_downloads(ref, revision):
    own = {each.name: each.version for each in load_recipe(revision).downloads(ref, "amd64") if each.name in RUNTIMES}
    later = {name: f"{series}.{int(patch) + 1}" for name in RUNTIMES for series, patch in [own[name].rsplit(".", 1)]}
    assert (runtime_patches(ref, revision, own), runtime_patches(ref, revision, later)) == ({}, later)
