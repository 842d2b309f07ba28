"""The printed commands and the manual's pause outlast the next apply of Flux, which undoes the edits of kubectl."""

import json
import re
import shlex
from pathlib import Path

import pytest

from labkit.crds import install
from labkit.manifests import manifest
from sealcluster.api import APPROVE_ANNOTATION, RESTORE_ANNOTATION
from sealcluster.rules.commands import annotate_command

pytestmark = pytest.mark.timeout(900)  # with empty caches, it waits for builds

FLUX = "kustomize-controller"


def stored(plane):
    return json.loads(plane.kubectl("get", "sealcluster", "demo", "-o", "json", "--show-managed-fields").stdout)


def apply(plane):
    plane.kubectl(
        "apply", "--server-side", "--force-conflicts", f"--field-manager={FLUX}", "-f", "-", input=json.dumps(manifest({}, name="demo"))
    )


def reconcile(plane):
    """Does what Flux does: it makes the fields of each manager whose name begins with kubectl its own, and applies the file, which lacks them."""
    entries = stored(plane)["metadata"]["managedFields"]
    own = next(entry for entry in entries if entry["manager"] == FLUX)
    taken = [entry for entry in entries if entry["manager"].startswith("kubectl")]
    for entry in taken:
        add_fields(own["fieldsV1"], entry["fieldsV1"])
    patch = [{"op": "replace", "path": "/metadata/managedFields", "value": [entry for entry in entries if entry not in taken]}]
    plane.kubectl("patch", "sealcluster", "demo", f"--field-manager={FLUX}", "--type=json", "-p", json.dumps(patch))
    apply(plane)


def add_fields(fields, more):
    for name, inner in more.items():
        add_fields(fields.setdefault(name, {}), inner)


def test_an_approval_a_restore_and_a_pause_stay(module_plane):
    plane = module_plane
    install(plane)
    apply(plane)
    requests = {APPROVE_ANNOTATION: "3f1c9a27b6d0", RESTORE_ANNOTATION: "m1/48213"}
    (pause,) = re.findall(r"(?m)^kubectl -n clusters (patch sealcluster .*)", (Path(__file__).parents[3] / "docs/gitops.md").read_text())
    plane.kubectl("annotate", "sealcluster", "demo", "sealcluster.io/retry=without-a-field-manager")
    for annotation, value in requests.items():
        plane.kubectl(*shlex.split(annotate_command("demo", "default", annotation, value))[1:])
    plane.kubectl(*shlex.split(pause))
    reconcile(plane)
    after = stored(plane)
    assert (after["metadata"]["annotations"], after["spec"]["paused"]) == (requests, True)
