"""A refused edit changes nothing: the cluster is observed and managed by the last accepted spec, and one condition reports the refusal."""

import asyncio

import pytest

from sim.planes import simulate_operator
from simulator import specs
from simulator.status_contract import condition

DOCUMENTS = {"kubeadm": {"init": {"nodeRegistration": {"ignorePreflightErrors": ["Mem"]}}}}
REPORTS_REFUSAL = {"Ready", "SpecValid", "Stalled"}


def statuses(plane):
    return {c["type"]: c["status"] for c in plane.object()["status"]["conditions"]}


def is_refused(plane):
    body = plane.object()
    current = body["status"]["observedGeneration"] == body["metadata"]["generation"]
    return current and condition(body, "SpecValid")[0] == "False" and condition(body, "Stalled")[0] == "True"


@pytest.mark.parametrize("restart", [False, True])
def test_a_refused_edit_changes_only_the_conditions_about_the_refusal(restart):
    async def tell(plane):
        healthy, done = statuses(plane), sum(plane.jobs().values())
        plane.submit(specs.spec(1, 2, **DOCUMENTS))  # also asks for a new worker
        await plane.until(lambda: is_refused(plane), 60)
        if restart:
            await plane.processes[-1].stop()
            plane.start()
        for _ in range(200):
            await asyncio.sleep(1)
            now = statuses(plane)
            assert {kind for kind in now if now[kind] != healthy[kind]} == REPORTS_REFUSAL
        assert sum(plane.jobs().values()) == done
        plane.model.power_off(plane.model.machine("m1"))
        await plane.until(lambda: statuses(plane)["Available"] == "False", 120)
        plane.model.power_on(plane.model.machine("m1"))
        await plane.until(lambda: statuses(plane)["Available"] == "True", 600)
        plane.submit(specs.spec(1, 2))
        await plane.until(plane.ready, 1200)

    simulate_operator(tell, specs.spec(1, 1), ready=True)


@pytest.mark.thorough
def test_a_value_that_kubeadm_cannot_read_is_refused_before_any_host_is_updated():
    async def tell(plane):
        done = sum(plane.jobs().values())
        plane.submit(specs.spec(1, 0, kubeadm={"kubelet": {"maxPods": "200"}}))
        await plane.until(lambda: is_refused(plane), 60)
        assert "spec.kubeadm.kubelet.maxPods: must be a whole number" in str(plane.object()["status"]["conditions"])
        await asyncio.sleep(60)
        assert sum(plane.jobs().values()) == done

    simulate_operator(tell, specs.spec(1, 0), ready=True)


def test_an_invalid_edit_does_not_stop_a_creation():
    async def tell(plane):
        await plane.until(lambda: any(step == "claim" for _, step, _, _ in plane.model.ledger.starts), 600)
        body = plane.object()
        hosts = [{**host, "address": "10.0.0.11"} for host in body["spec"]["hosts"]]
        plane._apply(plane.key, {"metadata": {"name": plane.name}, "spec": {**body["spec"], "hosts": hosts}})
        await plane.until(lambda: is_refused(plane), 1800)
        assert (statuses(plane)["Available"], statuses(plane)["WorkersReady"]) == ("True", "True")
        assert condition(plane.object(), "SpecValid") == ("False", "DuplicateAddress")
        plane.submit(specs.spec(1, 1))
        await plane.until(plane.ready, 600)

    simulate_operator(tell, specs.spec(1, 1))


BUILT_IN = {
    "network": {"podSubnet": "10.128.0.0/16", "serviceSubnet": "10.97.0.0/22", "dnsDomain": "other.local", "proxyMode": "iptables"},
    "endpoint": {"domain": "api.example", "port": 7443, "vip": "10.103.97.3"},
}


def test_immutable_fields_may_change_until_the_first_host_is_touched():
    async def tell(plane):
        plane.secret("ssh", {"username": "root", "password": "wrong"})
        await plane.until(lambda: plane.object().get("status", {}).get("phase") == "Stalled", 600)
        plane.submit(specs.spec(1, 1, **BUILT_IN))
        plane.secret("ssh", {"username": "root", "password": "secret"})
        await plane.until(plane.ready, 1800)
        assert plane.record().made_from["spec.network.podSubnet"] == "10.128.0.0/16"

    simulate_operator(tell, specs.spec(1, 1))


@pytest.mark.parametrize("moment", ["registry", "init", "kubeadm-init"])
def test_a_creation_goes_on_when_a_field_that_is_built_into_its_hosts_is_changed(moment):
    async def tell(plane):
        await plane.until(lambda: any(step == moment for _, step, _, _ in plane.model.ledger.starts), 600)
        plane.submit(specs.spec(1, 1, **BUILT_IN))
        await plane.until(lambda: is_refused(plane), 1800)
        assert condition(plane.object(), "SpecValid") == ("False", "ImmutableField")
        assert statuses(plane)["WorkersReady"] == "True"
        plane.submit(specs.spec(1, 1))
        await plane.until(plane.ready, 600)

    simulate_operator(tell, specs.spec(1, 1))


def test_an_object_that_became_unreadable_is_cleaned_by_the_last_accepted_spec():
    async def tell(plane):
        plane.kube.store.objects[plane.key]["spec"]["network"]["podSubnet"] = "nonsense"
        plane.delete()
        await plane.until(lambda: plane.object() is None, 1800)
        assert [m.name for m in plane.model.machines.values() if m.leftovers() or m.owner] == []

    simulate_operator(tell, specs.spec(1, 1), ready=True, deletionPolicy="Reset")
