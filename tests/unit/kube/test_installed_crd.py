"""What an installed CRD lacks of this release."""

import copy

import pytest
import yaml

from labkit.manifests import ROOT
from sealcluster.kube.installed_crd import lacking

CRD = yaml.load((ROOT / "crds/sealclusters.sealcluster.io.yaml").read_text(), yaml.CSafeLoader)
HOST = "status/properties/hosts/items/properties"
CHANGES = {
    "none": ("spec", lambda _: None, []),
    "a later release has another field": ("status/properties", lambda found: found.update(later={"type": "string"}), []),
    "it has another value": (f"{HOST}/state/enum", lambda found: found.append("Later"), []),
    "it takes any value": (f"{HOST}/state", lambda found: found.pop("enum"), []),
    "it has no limit": (f"{HOST}/roles", lambda found: found.pop("maxItems"), []),
    "a field of the status is missing": ("status/properties", lambda found: found.pop("network"), ["status.network"]),
    "a field of the spec": ("spec/properties/hosts/items/properties", lambda found: found.pop("bmc"), ["spec.hosts[].bmc"]),
    "a value": (f"{HOST}/state/enum", lambda found: found.remove("Updating"), ["the value Updating of status.hosts[].state"]),
    "a list is shorter": (f"{HOST}/roles", lambda found: found.update(maxItems=1), ["the maxItems 3 of status.hosts[].roles"]),
}


@pytest.mark.parametrize(("path", "change", "expected"), CHANGES.values(), ids=CHANGES)
def test_a_crd_is_outdated_only_if_it_allows_less(path, change, expected):
    schema = copy.deepcopy(CRD["spec"]["versions"][0]["schema"]["openAPIV3Schema"])
    part = schema["properties"]
    for key in path.split("/"):
        part = part[key]
    change(part)
    assert lacking(schema) == expected
