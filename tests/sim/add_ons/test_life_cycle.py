"""An add-on is installed in the right order, watched, changed, repaired and removed."""

import asyncio

import pytest

from sealcluster.api import AddOnState
from sealcluster.api.conditions import Reason
from sealcluster.core.objects import DEFINITION
from sim.add_ons.common import MINUTE, SOON, having, kinds_of, mark, ready_condition, reasons_in_plans, simulate_with, state_of, writes
from sim.etcd.common import restore, snapshot
from simulator.add_ons import NAMES, api, deployment, entry, greeting, settings
from simulator.model.objects import WEBHOOK

BOTH = [entry(name) for name in NAMES]


def test_a_new_cluster_is_ready_once_its_add_ons_work():
    async def scenario(sim):
        assert all(api(sim).is_ready(deployment(name)) for name in NAMES)
        assert [state_of(sim.last, name) for name in NAMES] == [AddOnState.READY] * 2
        kinds = [line.split()[1] for line in writes(sim)]
        assert kinds.index(DEFINITION) < kinds.index("Deployment") < kinds.index(WEBHOOK) < kinds.index("Shelf")
        reports = sim.operators[-1].reports
        starting = [report for report in reports if state_of(report, "blog") is AddOnState.STARTING]
        assert starting and not any(report.ready for report in starting)
        assert not any(report.problems for report in reports)

        await sim.assert_new_operator_is_idle()
        await asyncio.sleep(6 * MINUTE)
        assert sim.operators[-1].effects.names[1:] == []

    simulate_with(BOTH, scenario)


def test_a_crashing_workload_ends_ready_and_is_not_applied_again():
    async def scenario(sim):
        since = mark(sim)
        sim.kube.crashing_workloads["shop"] = "no such database"
        report = await sim.until(lambda r: not r.ready, 2 * MINUTE)
        assert state_of(report, "shop") is AddOnState.DEGRADED
        assert ready_condition(report).reason is Reason.ADD_ON_UNHEALTHY
        assert "no such database" in ready_condition(report).message
        sim.kube.crashing_workloads.clear()
        await sim.settled(2 * MINUTE)
        assert writes(sim, since) == []

    simulate_with([entry("shop")], scenario)


def test_a_value_that_mends_a_crashing_add_on_arrives_while_its_webhook_is_awaited():
    async def scenario(sim):
        sim.kube.crashing_workloads["shop"] = "unknown greeting"
        sim.submit(having(entry("shop")))
        report = await sim.until(lambda r: state_of(r, "shop") is AddOnState.FAILED, SOON)
        assert "unknown greeting" in report.add_ons[0].message
        sim.submit(having(entry("shop", values={"greeting": "known"})))
        await sim.until(lambda _: greeting(sim, "shop") == "known", 5 * MINUTE)
        sim.kube.crashing_workloads.clear()
        await sim.settled(SOON)

    simulate_with([], scenario)


@pytest.mark.parametrize("name", NAMES)
def test_values_arrive_from_the_spec_a_secret_and_a_config_map(name):
    async def scenario(sim):
        reasons = reasons_in_plans(sim)
        await sim.apply(having(entry(name, values={"greeting": "from the spec"})), SOON)
        assert greeting(sim, name) == "from the spec"
        for kind, field in (("Secret", "secretKeyRef"), ("ConfigMap", "configMapKeyRef")):
            sim.management.set(kind, "values", {"yaml": f"greeting: first {kind}"})
            await sim.apply(having(entry(name, valuesFrom=[{field: {"name": "values", "key": "yaml"}}])), SOON)
            assert greeting(sim, name) == f"first {kind}"
            sim.management.set(kind, "values", {"yaml": f"greeting: second {kind}"})
            await sim.until(lambda r, kind=kind: r.ready and greeting(sim, name) == f"second {kind}", SOON)
        assert "changed values: greeting" in reasons
        assert "second" not in sim.management.state

    simulate_with([entry(name)], scenario)


def test_values_stay_while_their_secret_is_missing():
    async def scenario(sim):
        sim.management.set("Secret", "values", {"yaml": "greeting: secret"})
        await sim.apply(having(entry("shop", valuesFrom=[{"secretKeyRef": {"name": "values", "key": "yaml"}}])), SOON)
        since = mark(sim)
        sim.management.drop("Secret", "values")
        await sim.operators[-1].kill()
        sim.start()
        await sim.until(lambda r: r.problems, SOON)
        sim.submit(having(*(image.dump() for image in sim.desired.spec.images[2:]), entry("blog")))
        await asyncio.sleep(3 * MINUTE)
        assert not [line for line in writes(sim, since) if "shop" in line]

    simulate_with([], scenario)


def test_a_new_version_deletes_what_it_lacks_except_data():
    async def scenario(sim):
        reasons, since = reasons_in_plans(sim), mark(sim)
        await sim.apply(having(*(entry(name, "v2") for name in NAMES)), SOON)
        assert "the spec has another image" in reasons
        assert [line for line in writes(sim, since) if "deletes" in line] == [f"deletes Service {name}/legacy" for name in NAMES]

    simulate_with(BOTH, scenario)


def test_deleted_objects_come_back():
    async def scenario(sim):
        since = mark(sim)
        for place, limit in ((deployment, 3 * MINUTE), (settings, 7 * MINUTE)):
            for name in NAMES:
                api(sim).delete(place(name))
            await sim.until(lambda r, place=place: r.ready and all(api(sim).find(place(name)) for name in NAMES), limit)
        assert not [line for line in writes(sim, since) if "deletes" in line]

    simulate_with(BOTH, scenario)


def test_mode_remove_keeps_only_data_and_can_be_taken_back():
    async def scenario(sim):
        report = await sim.apply(having(*(entry(name, mode="Remove") for name in NAMES)), SOON)
        assert [state_of(report, name) for name in NAMES] == [AddOnState.REMOVED] * 2
        assert kinds_of(sim, "shop") == [DEFINITION, DEFINITION, "Namespace", "PersistentVolumeClaim"]
        assert kinds_of(sim, "blog") == [DEFINITION, "Namespace", "PersistentVolumeClaim"]
        await sim.assert_new_operator_is_idle()
        await sim.apply(having(*BOTH), SOON)
        assert all(api(sim).is_ready(deployment(name)) for name in NAMES)

    simulate_with(BOTH, scenario)


def test_deleting_the_entry_removes_nothing():
    async def scenario(sim):
        since = mark(sim)
        report = await sim.apply(having(), SOON)
        await asyncio.sleep(6 * MINUTE)
        assert report.add_ons == ()
        assert writes(sim, since) == []

    simulate_with(BOTH, scenario)


def test_ready_after_a_restore_means_that_the_add_ons_follow_the_spec_again():
    async def scenario(sim):
        earlier = await snapshot(sim)
        await sim.apply(having(entry("shop", values={"greeting": "later"}), entry("blog")), SOON)
        await restore(sim, earlier)
        await sim.settled(SOON)
        assert [greeting(sim, name) for name in NAMES] == ["later", "hello"]

    simulate_with([entry("shop")], scenario)


def test_an_add_on_that_a_restore_brings_back_is_removed_again():
    async def scenario(sim):
        earlier = await snapshot(sim)
        await sim.apply(having(entry("shop", mode="Remove")), SOON)
        await restore(sim, earlier)
        await sim.settled(SOON)
        assert greeting(sim, "shop") is None

    simulate_with([entry("shop")], scenario)
