"""The CRD on a real API server lets a manifest leave the networks out, also over an object that has the defaults of 0.5.0's CRD."""

import json

import pytest

from eventually import eventually
from labkit.crds import COLLECTION, crd_of, install, send
from labkit.manifests import manifest
from sealcluster.api.network import SEALOS_SUBNETS

pytestmark = pytest.mark.timeout(900)  # with empty caches, it waits for builds

WAYS = {"client": ["apply"], "server": ["apply", "--server-side", "--field-manager=argocd-controller"], "replace": ["replace"]}
OTHER = {"podSubnet": "10.72.0.0/13"}


def write(plane, way, name, network=None):
    document = manifest({"network": network} if network else {}, name=name)
    return plane.kubectl(*way, "-f", "-", input=json.dumps(document), check=False)


def report(plane, name, **status):
    patch = {"status": {"initialized": True, **status}}
    code, answer = send(plane, "PATCH", f"{COLLECTION}/{name}/status", patch, content_type="application/merge-patch+json")
    assert code == 200, answer


def stored(plane, name):
    body = send(plane, "GET", f"{COLLECTION}/{name}")[1]
    return body["metadata"]["generation"], {key: value for key, value in body["spec"]["network"].items() if key in SEALOS_SUBNETS}


async def test_a_manifest_without_networks_applies_before_and_after_the_crd_is_updated(module_plane, tmp_path):
    plane, former = module_plane, tmp_path / "crd.yaml"
    former.write_text(crd_of("1c82659a"))
    plane.install(former, COLLECTION)
    for name, way in WAYS.items():
        assert write(plane, ["create"] if name == "replace" else way, name).returncode == 0
        report(plane, name)
    install(plane)

    async def has_no_default():
        return "podSubnet" not in send(plane, "POST", f"{COLLECTION}?dryRun=All", manifest())[1]["spec"]["network"]

    await eventually(has_no_default, "the new CRD")
    for name, way in WAYS.items():
        assert "cannot be changed from 100.64.0.0/10: " in write(plane, way, name, OTHER).stderr, "before the operator has reported"
        assert write(plane, way, name).stderr == ""
        assert stored(plane, name) == ((2, {}) if name == "replace" else (1, SEALOS_SUBNETS))
        report(plane, name, network=SEALOS_SUBNETS)
        for network in (SEALOS_SUBNETS, None):
            assert write(plane, way, name, network).stderr == ""
            assert "cannot be changed from 100.64.0.0/10: " in write(plane, way, name, OTHER).stderr


def test_an_object_that_was_made_again_with_a_wrong_network_can_be_corrected(module_plane):
    plane = module_plane
    install(plane)
    for name, correction in (("written-out", SEALOS_SUBNETS), ("left-out", None)):
        assert write(plane, ["apply"], name, OTHER).returncode == 0
        report(plane, name, network=SEALOS_SUBNETS)
        assert write(plane, ["apply"], name, correction).stderr == ""
        assert stored(plane, name) == (2, correction or {})
