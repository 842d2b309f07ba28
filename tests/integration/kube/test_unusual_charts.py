"""Promises about add-ons that only the real API server and Helm can break."""

from unittest.mock import patch

import pytest

from labkit import small_charts
from labkit.add_on_plane import PlayedJobs, add_on_plane
from labkit.small_charts import chart_file, config_map, definition, hook, manifest, owned_by, workload
from sealcluster.core.errors import JobFailed, SealError, TerminalError
from sealcluster.core.objects import ObjectId

SETTINGS = "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {{ toJson .Values }} }"


def chart(name, *objects, **files):
    return {"Chart.yaml": chart_file(name), "templates/all.yaml": list(objects), **files}


def all_charts():
    def database(group):
        return manifest(f"{group}.example/v1", "Database", "db", spec={"size": "{{ .Values.size }}"})

    def kind(group):
        return {"crds/a.yaml": [definition("Database", group=f"{group}.example")]}

    yield chart("retry", database("retry"), hook("fill", "post-install"), **kind("retry"), **{"templates/b.yaml": SETTINGS})
    yield chart("taken", database("taken"))
    yield chart("nested", database("nested"), workload("Deployment", "operator"), **kind("nested"))
    backup = hook("backup", "pre-delete")
    backup["spec"]["ttlSecondsAfterFinished"] = 0
    yield chart("brief", config_map("settings"), backup)
    yield chart("tested", config_map("settings"), manifest("v1", "Pod", "{{ .Values.name }}", {"annotations": {"helm.sh/hook": "test"}}))
    yield chart("account", manifest("v1", "ServiceAccount", "default", imagePullSecrets=[{"name": "chart"}]))
    yield chart("counted", config_map("run-{{ .Release.Revision }}"))
    yield chart("lone", config_map("settings"))
    yield chart("undone", hook("check", "post-upgrade"), database("undone"), **kind("undone"))


@pytest.fixture(scope="module")
def charts(tmp_path_factory):
    folder = tmp_path_factory.mktemp("charts")
    small_charts.write_repository(folder, all_charts())
    return folder


@pytest.fixture
async def cluster(module_plane, tmp_path, charts):
    async with add_on_plane(module_plane, tmp_path, charts) as made:
        yield made


async def apply(cluster, name, values=None, **fields):
    await cluster.want_chart(name, "1.0.0", values)
    cluster.edit(name, **fields)
    await cluster.apply(name)


async def test_corrected_values_reach_the_objects_of_a_failed_installation(cluster, module_plane):
    with PlayedJobs(module_plane) as jobs:
        jobs.failing = {"fill"}
        with pytest.raises(JobFailed):
            await apply(cluster, "retry", {"size": "wrong", "typo": "x"})
        jobs.failing = set()
        await apply(cluster, "retry", {"size": "right"})
    database = await cluster.api.find_object(ObjectId("retry.example/v1", "Database", "retry", "db"))
    settings = await cluster.api.find_object(ObjectId("v1", "ConfigMap", "retry", "settings"))
    assert [database["spec"], settings["data"]] == [{"size": "right"}] * 2, (database["spec"], settings["data"])


async def test_a_custom_resource_that_is_taken_over_gets_the_charts_fields(cluster, module_plane):
    await cluster.api.apply_object(definition("Database", group="taken.example"))
    await cluster.api.apply_object(manifest("v1", "Namespace", "taken"))
    module_plane.until_served("/apis/taken.example/v1")
    found = await cluster.api.apply_object(manifest("taken.example/v1", "Database", "db", {"namespace": "taken"}, spec={"size": "old"}))
    await apply(cluster, "taken", {"size": "new"}, takeOver="Objects")
    assert (await cluster.api.find_object(ObjectId.of(found)))["spec"] == {"size": "new"}


async def test_undoing_a_failed_upgrade_takes_the_custom_resource_back(cluster, module_plane):
    with PlayedJobs(module_plane) as jobs:
        await apply(cluster, "undone", {"size": "right"})
        jobs.failing = {"check"}
        with pytest.raises(JobFailed):
            await apply(cluster, "undone", {"size": "wrong"})
        jobs.failing = set()
        await apply(cluster, "undone", {"size": "right"})
    assert (await cluster.api.find_object(ObjectId("undone.example/v1", "Database", "undone", "db")))["spec"] == {"size": "right"}


async def test_a_failed_delete_hook_that_deletes_itself_holds_the_removal(cluster, module_plane):
    class Expiring(PlayedJobs):
        def _end(self, job):
            super()._end(job)  # and then what the controller for ttlSecondsAfterFinished does
            module_plane.request("DELETE", f"/apis/batch/v1/namespaces/brief/jobs/{job['name']}?propagationPolicy=Background")

    await apply(cluster, "brief")
    with Expiring(module_plane) as jobs, pytest.raises(SealError):
        jobs.failing = {"backup"}
        await apply(cluster, "brief", mode="Remove", deleteHooks="Run")


async def test_a_test_hook_that_never_runs_holds_neither_installation_nor_removal(cluster):
    await apply(cluster, "tested")
    await apply(cluster, "tested", mode="Remove")
    assert await cluster.api.find_object(ObjectId("v1", "ConfigMap", "tested", "settings")) is None


async def test_a_default_account_that_a_person_has_set_up_is_not_taken_silently(cluster):
    await cluster.api.apply_object(manifest("v1", "Namespace", "account"))
    mine = manifest("v1", "ServiceAccount", "default", {"namespace": "account"}, imagePullSecrets=[{"name": "mine"}])
    await cluster.api.apply_object(mine)
    with pytest.raises(TerminalError, match="ServiceAccount account/default of somebody else"):
        await apply(cluster, "account")
    assert (await cluster.api.find_object(ObjectId.of(mine)))["imagePullSecrets"] == [{"name": "mine"}]


async def test_helm_deletes_no_owner_of_a_claim_that_the_rendering_still_had(cluster):
    await apply(cluster, "counted")
    owner = await cluster.api.find_object(ObjectId("v1", "ConfigMap", "counted", "run-1"))
    claim = await cluster.api.apply_object(small_charts.claim("data", owned_by(owner)))
    await apply(cluster, "counted", {"a": 1})
    found = await cluster.api.find_object(ObjectId.of(claim))
    assert found is not None and not {"deletionTimestamp", "ownerReferences"} & found["metadata"].keys()


async def test_a_controller_stays_until_the_dependents_with_its_finalizer_are_gone(cluster):
    await apply(cluster, "nested", {"size": "a"})
    owner = await cluster.api.find_object(ObjectId("nested.example/v1", "Database", "nested", "db"))
    await cluster.api.apply_object(
        manifest("nested.example/v1", "Database", "shard", {**owned_by(owner), "finalizers": ["nested.example/tidy"]})
    )
    with patch("sealcluster.phases.steps.add_on_objects.PATIENCE", 1), pytest.raises(SealError, match="its finalizers: nested"):
        await apply(cluster, "nested", {"size": "a"}, mode="Remove")
    assert await cluster.api.find_object(ObjectId("apps/v1", "Deployment", "nested", "operator")) is not None


async def test_a_dead_conversion_webhook_holds_a_removal_only_if_data_could_go(cluster, module_plane):
    await apply(cluster, "lone")
    kind = definition("Thing", group="left.example")
    await cluster.api.apply_object(kind)
    module_plane.until_served("/apis/left.example/v1")
    thing = await cluster.api.apply_object(manifest("left.example/v1", "Thing", "one", {"namespace": "default"}))
    beside = await cluster.api.apply_object(manifest("left.example/v1", "Thing", "two", {"namespace": "lone"}))
    await cluster.api.apply_object(small_charts.claim("of-thing", owned_by(thing)))
    kind = definition("Thing", group="left.example", served=("v1", "v2"))
    webhook = {"conversionReviewVersions": ["v1"], "clientConfig": {"service": {"namespace": "default", "name": "removed"}}}
    kind["spec"]["conversion"] = {"strategy": "Webhook", "webhook": webhook}
    await cluster.api.apply_object(kind)
    module_plane.until_served("/apis/left.example/v2")
    await cluster.api.apply_object(small_charts.claim("data", owned_by(beside)))
    with pytest.raises(TerminalError, match="lone/data may be deleted with Thing lone/two, whose API does not answer"):
        await apply(cluster, "lone", mode="Remove")
    await cluster.api.apply_object(small_charts.claim("data", {"namespace": "lone"}))
    await apply(cluster, "lone", mode="Remove")
    assert await cluster.api.find_object(ObjectId("v1", "ConfigMap", "lone", "settings")) is None
