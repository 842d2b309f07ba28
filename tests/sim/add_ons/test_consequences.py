"""The checks of a change also cover what Helm deletes, and what only Helm's records tell."""

import json

import pytest

from sealcluster.core.objects import DEFINITION, ObjectId
from sim.add_ons.common import SOON, each_form, having, mark, names, ref, refused_edit, simulate_with, writes
from sim.add_ons.test_data import KIND, ORDERS, SETTINGS
from sim.add_ons.test_edits_by_people import PASSWORD
from simulator.add_ons import api, definition, entry, manifest, push_chart, push_manifests, with_metadata
from simulator.model.helm import release_record
from simulator.model.objects import ObjectApi

FINALIZERS = ["db.example/tidy"]


@each_form
def test_a_version_that_drops_a_controller_deletes_the_resources_with_its_finalizer_first(push):
    async def scenario(sim):
        api(sim).apply(KIND)
        push(sim, ref("db"), [SETTINGS, manifest("apps/v1", "Deployment", "default", "operator", spec={}), ORDERS])
        push(sim, ref("db", "v2"), [SETTINGS])
        await sim.apply(having(entry("db")), SOON)
        api(sim).apply(with_metadata(ORDERS, finalizers=FINALIZERS))
        since = mark(sim)
        await sim.apply(having(entry("db", "v2")), SOON)
        deletions = [line for line in writes(sim, since) if "deletes" in line]
        assert deletions == ["deletes Database default/orders", "deletes Deployment default/operator"]

    simulate_with([], scenario)


@pytest.mark.parametrize("edit", [{"mode": "Remove"}, {"version": "v2"}], ids=["removal", "pruning"])
def test_what_a_chart_asks_to_keep_stays_although_its_annotations_were_replaced(edit):
    async def scenario(sim):
        push_chart(sim, ref("db"), [SETTINGS, with_metadata(PASSWORD, annotations={"helm.sh/resource-policy": "keep"})])
        push_chart(sim, ref("db", "v2"), [SETTINGS])
        await sim.apply(having(entry("db")), SOON)
        del sim.kube.objects[ObjectId.of(PASSWORD)].fields["helm"]["metadata"]["annotations"]  # as `kubectl replace` does
        await sim.apply(having(entry("db", **edit)), SOON)
        assert "password" in names(sim, "Secret")

    simulate_with([], scenario)


@pytest.mark.sampled
def test_a_hook_does_not_replace_that_of_a_release_that_was_installed_by_hand():
    async def scenario(sim):
        theirs = with_metadata({**PASSWORD, "data": {"of": "them"}}, annotations={"helm.sh/hook": "pre-install"})
        api(sim).apply(theirs)
        hooks = [{"events": ["pre-install"], "manifest": json.dumps(theirs)}]
        api(sim).apply(release_record("default", "theirs", 1, {"info": {"status": "deployed"}, "hooks": hooks}))
        push_chart(sim, ref("db"), [{**theirs, "data": {"of": "us"}}])
        await refused_edit(sim, having(entry("db")), "(a hook replaces it) of the Helm release default/theirs")

    simulate_with([], scenario)


@pytest.mark.sampled
def test_a_definition_that_lacks_a_stored_version_is_left_and_named(monkeypatch):
    served = ObjectApi._served

    def with_stored_versions(self, key):
        found = served(self, key)
        if key.kind == DEFINITION:
            found["status"]["storedVersions"] = [each["name"] for each in found["spec"]["versions"]]
        return found

    async def scenario(sim):
        versions = [{"name": name, "served": True} for name in ("v1", "v2")]
        for number in (1, 2):
            push_manifests(sim, ref("db", f"v{number}"), [SETTINGS, definition("db", "Database", versions=versions[:number])])
        await sim.apply(having(entry("db", "v2")), SOON)
        report = await sim.apply(having(entry("db")), SOON)
        assert "lack a stored version: databases.db.example" in report.add_ons[0].message
        assert api(sim).find(ObjectId.of(KIND))["spec"]["versions"] == versions

    monkeypatch.setattr(ObjectApi, "_served", with_stored_versions)
    simulate_with([], scenario)
