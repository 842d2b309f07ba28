"""No change of an add-on costs data without an acknowledgement. The model itself notices a lost claim or definition."""

import asyncio

import pytest

from sealcluster.api.conditions import Reason
from sealcluster.core.objects import CLAIM, ObjectId
from sim.add_ons.common import (
    MINUTE,
    SOON,
    acknowledge,
    each_form,
    having,
    mark,
    names,
    ref,
    refusal,
    refused_edit,
    simulate_with,
    writes,
)
from simulator.add_ons import (
    api,
    definition,
    entry,
    manifest,
    push_chart,
    push_manifests,
    stateful_set,
    with_metadata,
)
from simulator.model.objects import CONTROLLER, ObjectApi

KIND = definition("db", "Database")
ORDERS = manifest("db.example/v1", "Database", "default", "orders", spec={})
SETTINGS = manifest("v1", "ConfigMap", "default", "settings", data={})
DATA = manifest("v1", CLAIM, "default", "orders-1", spec={})
CHART = "chart:https://charts.example/stable/store:1.2.3"


def make_for(sim, owner, made):
    """Make an object as the controller of its owner does."""
    uid = api(sim).find(ObjectId.of(owner))["metadata"]["uid"]
    reference = {"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": owner["metadata"]["name"], "uid": uid}
    ObjectApi(sim.model, sim.kube, CONTROLLER).apply(with_metadata(made, ownerReferences=[reference]))


async def run_database(sim, push):
    """Install a Database that owns a claim, a Service, and a StatefulSet with another claim."""
    api(sim).apply(KIND)
    push(sim, ref("db"), [SETTINGS, ORDERS])
    push(sim, ref("db", "v2"), [SETTINGS])
    await sim.apply(having(entry("db")), SOON)
    for made in (DATA, manifest("v1", "Service", "default", "orders"), stateful_set("default", "log")):
        make_for(sim, ORDERS, made)


def assert_only_claims_are_left(sim):
    assert names(sim, CLAIM) == ["data-log-0", "orders-1"]
    assert names(sim, "Database") + names(sim, "Service") + names(sim, "StatefulSet") == []


@each_form
@pytest.mark.parametrize("edit", [{"mode": "Remove"}, {"version": "v2"}], ids=["removal", "pruning"])
def test_claims_outlive_their_owner_and_its_other_dependents_do_not(push, edit):
    async def scenario(sim):
        await run_database(sim, push)
        await sim.apply(having(entry("db", **edit)), SOON)
        assert_only_claims_are_left(sim)

    simulate_with([], scenario)


async def kill_operator_when(sim, has_happened):
    for _ in range(100_000):
        if has_happened():
            return await sim.operators[-1].kill()
        await asyncio.sleep(0.005)
    raise AssertionError("it never happened")


def test_a_new_operator_deletes_the_dependents_that_have_lost_their_owner():
    async def scenario(sim):
        await run_database(sim, push_chart)
        sim.submit(having(entry("db", mode="Remove")))
        await kill_operator_when(sim, lambda: not names(sim, "Database"))
        assert names(sim, "Service") == ["orders"]
        sim.start()
        await sim.settled(SOON)
        assert_only_claims_are_left(sim)

    simulate_with([], scenario)


@pytest.mark.sampled
def test_a_finalizer_beside_claims_needs_an_acknowledgement():
    async def scenario(sim):
        await run_database(sim, push_manifests)
        api(sim).apply(with_metadata(ORDERS, finalizers=["db.example/delete-volumes"]))
        text = "orders-1 may be deleted by the finalizer db.example/delete-volumes"
        await acknowledge(sim, await refused_edit(sim, having(entry("db", mode="Remove")), text))
        assert_only_claims_are_left(sim)

    simulate_with([], scenario)


@each_form
def test_an_acknowledgement_counts_only_for_the_claims_that_it_was_for(push):
    async def scenario(sim):
        for replicas in (1, 2, 3):
            push(sim, ref("db", f"v{replicas}"), [stateful_set("default", "db", replicas)])
        await sim.apply(having(entry("db", "v3")), SOON)
        await acknowledge(sim, await refused_edit(sim, having(entry("db", "v2")), "default/data-db-2 is deleted"))
        assert names(sim, CLAIM) == ["data-db-0", "data-db-1"]
        sim.submit(having(entry("db")), annotations=sim.desired.annotations)
        assert (await refusal(sim, "default/data-db-1 is deleted")).reason is Reason.ADD_ON_NEEDS_CONSENT

    simulate_with([], scenario)


def test_a_claim_that_is_a_hook_is_not_replaced_without_an_acknowledgement():
    async def scenario(sim):
        push_chart(sim, ref("db"), [with_metadata(DATA, annotations={"helm.sh/hook": "pre-install,pre-upgrade"})])
        await sim.apply(having(entry("db")), SOON)
        await acknowledge(sim, await refused_edit(sim, having(entry("db", values={"a": 1})), "orders-1 is deleted when a hook"))

    simulate_with([], scenario)


def test_another_namespace_is_not_an_update_and_undoing_it_changes_nothing():
    async def scenario(sim):
        push_chart(sim, CHART, [manifest("v1", "Secret", "", "key"), stateful_set("", "db")])
        before, moved = having({"name": "store", "ref": CHART, "chart": {"namespace": "web"}}), having({"name": "store", "ref": CHART})
        await sim.apply(before, SOON)
        since = mark(sim)
        await refused_edit(sim, moved, "the Helm release web/store is uninstalled")
        await sim.apply(before, SOON)
        assert writes(sim, since) == []
        await acknowledge(sim, await refused_edit(sim, moved, "starts with empty volumes"))
        assert [key.kind for key in sim.kube.objects if key.namespace == "web"] == [CLAIM]

    simulate_with([], scenario)


def test_a_renamed_chart_says_that_it_is_a_second_installation():
    async def scenario(sim):
        push_chart(sim, CHART, [stateful_set("", "db")])
        await sim.apply(having({"name": "store", "ref": CHART}), SOON)
        report = await sim.apply(having({"name": "market", "ref": CHART}), SOON)
        assert "beside that of the deleted entry store" in report.add_ons[0].message
        assert names(sim, "StatefulSet") == ["db", "db"]

    simulate_with([], scenario)


def test_a_definition_moves_between_templates_and_crds_with_its_objects():
    async def scenario(sim):
        push_chart(sim, ref("db"), [SETTINGS, KIND])
        push_chart(sim, ref("db", "v2"), [SETTINGS], {"crds/kind.yaml": definition("db", "Database", newer=True)})
        await sim.apply(having(entry("db")), SOON)
        await sim.until(lambda _: sim.kube.objects[ObjectId.of(KIND)].works_at <= sim.model.now(), SOON)
        api(sim).apply(ORDERS)
        sim.submit(having(entry("db", "v2")))
        await kill_operator_when(sim, lambda: "newer" in api(sim).find(ObjectId.of(KIND))["spec"])
        sim.start()
        await sim.settled(SOON)
        await sim.apply(having(entry("db")), SOON)
        assert names(sim, "Database") == ["orders"]

    simulate_with([], scenario)


def test_a_custom_resource_that_is_not_ready_ends_ready():
    async def scenario(sim):
        await run_database(sim, push_chart)
        conditions = [{"type": "Ready", "status": "False", "message": "failing over"}]
        api(sim).apply({**ORDERS, "status": {"conditions": conditions}})
        report = await sim.until(lambda r: not r.ready, 2 * MINUTE)
        assert report.add_ons[0].message == "Database default/orders is not ready: failing over"
        api(sim).apply({**ORDERS, "status": {"conditions": [{"type": "Ready", "status": "True"}]}})
        await sim.settled(2 * MINUTE)

    simulate_with([], scenario)


@pytest.mark.sampled
def test_a_custom_resource_that_reports_another_condition_first_is_not_ready_at_once():
    async def scenario(sim):
        initialized = {**ORDERS, "status": {"conditions": [{"type": "Initialized", "status": "True"}]}}
        push_manifests(sim, ref("db"), [KIND, initialized])
        sim.submit(having(entry("db")))
        report = await sim.until(lambda r: "db" in r.view.cluster.add_ons and r.view.cluster.add_ons["db"].silent, SOON)
        assert not report.ready
        api(sim).apply({**ORDERS, "status": {"conditions": [{"type": "Ready", "status": "False", "message": "no instance"}]}})
        assert not (await sim.until(lambda r: r.ready or "no instance" in str(r.add_ons), SOON)).ready

    simulate_with([], scenario)
