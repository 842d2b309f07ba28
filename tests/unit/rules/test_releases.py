"""The releases that `upgrade` chooses, with invented pins."""

import pytest

from sealcluster.api import ClusterImage, SealClusterSpec
from sealcluster.core.releases import Knowledge, Pins, Source
from sealcluster.core.state import ImageRecord, StateRecord
from sealcluster.rules.releases import edits, propose

ROOT = "kubernetes:v1.34.3"
PINS = {
    "kubernetes": Pins(3),
    "traefik": Pins(2, {"traefik:v3.7.15": ">=1.31.0"}, {(3, 7): ">=1.31.0"}),
    "cilium": Pins(2, {"cilium:v1.21.1": ">=1.34.0 <1.38.0"}, {(1, 20): "<1.37.0", (1, 21): ">=1.34.0 <1.38.0"}),
    "metrics-server": Pins(1, {"metrics-server:v0.9.0": ">=1.35.0", "metrics-server:v0.8.1": ">=1.31.0"}),
}
MIRROR = Source("the mirror")


def chosen(entry, newest=ROOT, recorded=1, source=MIRROR, lacking=None):
    """Returns the edits for a cluster of Kubernetes and one more entry, and the notes."""
    images = (ClusterImage(name="kubernetes", ref=ROOT), ClusterImage(name="other", **entry))
    spec = SealClusterSpec.model_construct(images=images)
    state = StateRecord("c", images={"kubernetes": ImageRecord(ROOT, recipe=3), "other": ImageRecord(entry["ref"], recipe=recorded)})
    items = propose(spec, state, newest, Knowledge(source, PINS, {}, lacking or {}))
    return edits(spec, items, source), " ".join(item.note for item in items)


@pytest.mark.parametrize(
    ("entry", "recorded", "fields", "note"),
    [
        ({"ref": "traefik:v3.7.13"}, 1, {"ref": "traefik:v3.7.15"}, ""),
        ({"ref": "traefik:v3.7.13", "recipe": 1}, 1, {"ref": "traefik:v3.7.15", "recipe": 2}, ""),
        ({"ref": "traefik:v3.7.20"}, 2, None, ""),
        ({"ref": "traefik:v3.7.20"}, 1, {"recipe": 2}, ""),
        ({"ref": "traefik:v3.7.15"}, 9, None, ""),
        ({"ref": "traefik:v3.7.13"}, 9, None, "only with the older recipe 2"),
        ({"ref": "traefik:v3.7.13"}, 0, None, "Docker Hub"),
        ({"ref": "traefik:v3.7.13", "mode": "InstallOnce"}, 1, None, "InstallOnce"),
        ({"ref": "traefik:v3.7.13", "mode": "Remove"}, 1, None, "Remove"),
        ({"ref": "chart:https://charts.example/traefik:3.7.13"}, 0, None, ""),
        ({"ref": f"traefik:v3.7.13@sha256:{'0' * 64}"}, 0, None, ""),
        ({"ref": "metrics-server:v0.7.2"}, 1, {"ref": "metrics-server:v0.8.1"}, "v0.9.0 needs Kubernetes >=1.35.0"),
        ({"ref": "cilium:v1.20.9"}, 1, {"ref": "cilium:v1.21.1"}, ""),
        ({"ref": "cilium:v1.19.9"}, 2, None, "needs v1.20 first"),
    ],
)
def test_an_add_on_goes_forward_or_stays(entry, recorded, fields, note):
    found, notes = chosen(entry, recorded=recorded)
    assert (found, note in notes) == ({1: fields} if fields else {}, True)


def test_a_minor_version_comes_with_the_add_on_that_supports_it_or_not_at_all():
    cilium, newer = {"ref": "cilium:v1.20.9"}, "kubernetes:v1.37.1"
    assert chosen(cilium, newer)[0] == {0: {"ref": newer}, 1: {"ref": "cilium:v1.21.1"}}
    found, notes = chosen(cilium, newer, lacking={"cilium:v1.21.1": "no such chart"})
    assert (found, "v1.37 is not supported by cilium:v1.20.9" in notes, "no such chart" in notes) == ({}, True, True)
    assert chosen({**cilium, "mode": "InstallOnce"}, newer)[0] == {0: {"ref": newer}}


def test_a_bundle_gives_only_what_it_has_and_no_older_recipe():
    traefik, newer = {"ref": "traefik:v3.7.13"}, "kubernetes:v1.34.9"
    found, notes = chosen(traefik, newer, source=Source("the bundle", {newer: 3}, only_bundles=True))
    assert (found, "v3.7.15 is not in the bundle" in notes) == ({0: {"ref": newer}}, True)
    assert chosen(traefik, newer, source=Source("the bundle", {newer: 2}, only_bundles=True))[0] == {}
    beside_a_server = Source("both", {newer: 2})
    assert chosen(traefik, newer, source=beside_a_server)[0][0] == {"ref": newer, "recipe": 3}


def test_a_bundle_gives_any_later_patch_of_a_known_minor_version():
    for bundled, fields in (({"traefik:v3.7.14": 2}, "v3.7.14"), ({"traefik:v3.7.30": 2, "traefik:v3.8.0": 2}, "v3.7.30")):
        source = Source("the bundle", bundled, only_bundles=True)
        assert chosen({"ref": "traefik:v3.7.13"}, source=source)[0] == {1: {"ref": f"traefik:{fields}"}}
    assert chosen({"ref": "traefik:v3.7.13"}, source=Source("the bundle", {"traefik:v3.7.30": 9}, only_bundles=True))[0] == {}


def test_an_operator_that_stays_older_gets_no_new_recipe():
    operator = ClusterImage(name="sealcluster", ref="sealcluster:v0.0.9", values={"selfManaged": {"enabled": True}})
    images = (ClusterImage(name="kubernetes", ref=ROOT, recipe=2), ClusterImage(name="traefik", ref="traefik:v3.7.13"), operator)
    spec, newer = SealClusterSpec.model_construct(images=images), "kubernetes:v1.34.9"
    pins = PINS | {"sealcluster": Pins(1, {"sealcluster:v0.1.0": ""})}
    items = propose(spec, StateRecord(""), newer, Knowledge(MIRROR, pins, {}, {"sealcluster:v0.1.0": "no base image"}))
    assert edits(spec, items, MIRROR) == {0: {"ref": newer}}
    assert [item.note for item in items[:2]] == [f"{what} waits for a newer operator than v0.0.9" for what in ("recipe 3", "v3.7.15")]
    assert all(item.changes for item in propose(spec, StateRecord(""), newer, Knowledge(MIRROR, pins, {})))
