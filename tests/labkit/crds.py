"""Fixture for a management plane with the SealCluster CRD."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from labkit.manifests import ROOT
from labkit.plane import fresh_plane
from sealab.command import run
from sealab.plane import Plane

CRDS = ROOT / "crds"
COLLECTION = "/apis/sealcluster.io/v1alpha1/namespaces/default/sealclusters"


@pytest.fixture(scope="module")
def seal_plane(needs_binaries: None) -> Iterator[Plane]:
    """Provides one plane with the CRD for all tests of a module."""
    with fresh_plane() as plane:
        install(plane)
        yield plane


def install(plane: Plane) -> None:
    """Installs the CRD and waits until the API server serves its resource."""
    plane.install(CRDS, COLLECTION)


def crd_of(release: str) -> str:
    """Returns the CRD of an earlier release. Skips the test in a clone that lacks it."""
    shown = run("git", "-C", str(ROOT), "show", f"{release}:crds/sealclusters.sealcluster.io.yaml", check=False)
    if shown.returncode:
        pytest.skip("this clone has no earlier release: git fetch --unshallow gets it")
    return shown.stdout.decode()


def send(plane: Plane, method: str, path: str, body: object = None, **options: Any) -> tuple[int, dict[str, Any]]:
    """Sends a request with strict field validation. Returns the HTTP status and the decoded response."""
    separator = "&" if "?" in path else "?"
    status, answer = plane.request(method, f"{path}{separator}fieldValidation=Strict", body, **options)
    return status, json.loads(answer)
