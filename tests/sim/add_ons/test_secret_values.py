"""Values from a Secret appear in no message, and a missing Secret holds only its own add-on."""

import asyncio

import pytest

from sealcluster.api import AddOnState, SealClusterStatus
from sealcluster.status.builder import status_of
from sim.add_ons.common import SOON, having, mark, ref, simulate_with, state_of, writes
from simulator.add_ons import api, deployment, entry, greeting, hook, manifest, push_chart
from simulator.model import helm
from simulator.model.execution import Failed

BLOG = entry("blog", valuesFrom=[{"secretKeyRef": {"name": "values", "key": "yaml"}}])


def test_other_work_goes_on_while_the_values_of_an_add_on_are_missing():
    async def scenario(sim):
        sim.management.set("Secret", "values", {"yaml": "greeting: secret"})
        await sim.apply(having(BLOG, entry("shop")), SOON)
        sim.management.drop("Secret", "values")
        await sim.operators[-1].kill()
        sim.start()
        since = mark(sim)
        api(sim).delete(deployment("blog"))
        sim.submit(having(BLOG, entry("shop", values={"greeting": "new"}), hosts=("m1", "w1")))
        await sim.until(lambda _: "w1" in sim.nodes() and greeting(sim, "shop") == "new", SOON)
        sim.machine("w1").units.stop("kubelet", sim.model.now(), failed=True)
        report = await sim.until(lambda _: sim.machine("w1").units.active("kubelet"), SOON)
        assert not report.ready and state_of(report, "blog") is AddOnState.FAILED
        assert [line for line in writes(sim, since) if "blog" in line] == ["creates Deployment blog/blog"]
        assert api(sim).find(deployment("blog"))["spec"]["template"]["greeting"] == "secret"
        sim.management.set("Secret", "values", {"yaml": "greeting: secret"})
        await sim.settled(SOON)
        assert greeting(sim, "blog") == "secret"

    simulate_with([], scenario)


@pytest.mark.parametrize("printer", ["template", "upgrade", "pod"])
def test_a_value_from_a_secret_is_masked_whoever_prints_it(monkeypatch, caplog, printer):
    line = r'Error: cannot parse "password: Canary\"8f3k2"'

    def refuse(*_arguments):
        raise Failed(1, line)

    async def scenario(sim):
        sim.management.set("Secret", "values", {"yaml": "mail: {password: 'Canary\"8f3k2'}"})
        if printer == "pod":
            sim.kube.crashing_workloads["blog"] = line
        else:
            monkeypatch.setattr(helm, printer, refuse)
        sim.submit(having(BLOG))
        report = await sim.until(lambda r: "cannot parse" in str(r.add_ons), SOON)
        await asyncio.sleep(10)
        assert "Canary" not in f"{status_of(report, SealClusterStatus()).dump()} {await sim.management.load_evidence()} {caplog.text}"

    simulate_with([], scenario)


def test_a_new_operator_masks_the_values_of_an_add_on_that_is_being_removed():
    sources = BLOG["valuesFrom"]

    async def scenario(sim):
        push_chart(sim, ref("db"), [manifest("v1", "ConfigMap", "", "settings"), hook("pre-delete", "tidy", 5)])
        sim.management.set("Secret", "values", {"yaml": "password: Canary-8f3k2"})
        await sim.apply(having(entry("db", valuesFrom=sources)), SOON)
        await sim.operators[-1].kill()
        sim.kube.crashing_workloads["tidy"] = "login refused with Canary-8f3k2"
        sim.submit(having(entry("db", valuesFrom=sources, mode="Remove", deleteHooks="Run")))
        sim.start()
        report = await sim.until(lambda r: "login refused" in str(r.problems), SOON)
        assert "Canary" not in str(status_of(report, SealClusterStatus()).dump())

    simulate_with([], scenario)
