"""A selector whose value is missing, as from an unset variable of a template, reaches the operator as it is, and is refused there."""

import json

import pytest

from labkit.crds import COLLECTION, install, send
from labkit.manifests import manifest
from sealcluster.api import InvalidSealCluster, parse
from sealcluster.controller.reconciling.last_applied import with_applied_selectors

pytestmark = pytest.mark.timeout(900)  # with empty caches, it waits for builds

WAYS = {"client": ["apply"], "server": ["apply", "--server-side"]}
SELECTORS = {"nothing": None, "one-of-two": {"pool": "storage", "rack": None}}


@pytest.fixture(scope="module")
def plane(module_plane):
    install(module_plane)
    return module_plane


@pytest.mark.parametrize("selector", SELECTORS)
@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("exists", ["new", "edited"])
def test_a_script_never_gets_more_hosts_because_a_null_was_dropped(plane, exists, way, selector):
    name = f"{exists}-{way}-{selector}"

    def apply(scripts):
        plane.kubectl(*WAYS[way], "-f", "-", input=json.dumps(manifest({"hostScripts": scripts}, name=name)))

    if exists == "edited":
        apply([])
    apply([{"name": "format-disk", "script": "true", "hostSelector": SELECTORS[selector]}])
    with pytest.raises(InvalidSealCluster, match="hostSelector: "):
        parse(with_applied_selectors(send(plane, "GET", f"{COLLECTION}/{name}")[1]))
