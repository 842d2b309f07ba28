"""What is built into a cluster stays what it was made from, whoever looks: after a restart, after Retain, and when the spec changed meanwhile."""

import asyncio
import json
from dataclasses import replace

from sealcluster.kube import secret_data
from sim.planes import simulate_operator
from simulator import specs
from simulator.management_plane import NAMESPACE
from simulator.status_contract import condition

REFUSED = ("False", "ImmutableField")


def documents(value):
    return {"kubeadm": {"init": {"nodeRegistration": {"ignorePreflightErrors": [value]}}}}


def said(plane):
    body = plane.object()
    return condition(body, "SpecValid"), condition(body, "Ready"), body["status"]["observedGeneration"] == body["metadata"]["generation"]


async def restart(plane):
    await plane.processes[-1].stop()
    plane.start()
    await asyncio.sleep(120)


def test_a_change_that_was_refused_stays_refused_after_a_restart():
    async def tell(plane):
        plane.submit(specs.spec(1, **documents("30")))
        await asyncio.sleep(30)
        before = said(plane)
        assert before == (REFUSED, REFUSED, True)
        await restart(plane)
        assert said(plane) == before
        plane.submit(specs.spec(1))
        await plane.until(plane.ready, 600)

    simulate_operator(tell, specs.spec(1), ready=True)


def test_a_retained_cluster_is_not_taken_up_under_another_pod_network():
    async def tell(plane):
        plane.delete()
        await plane.until(lambda: plane.object() is None, 600)
        plane.submit(specs.spec(1, network={"podSubnet": "192.168.0.0/16"}))
        await asyncio.sleep(120)
        assert said(plane) == (REFUSED, REFUSED, True)

    simulate_operator(tell, specs.spec(1), ready=True)


def test_a_spec_that_changed_while_kubeadm_init_ran_is_refused_once_it_has_succeeded():
    async def tell(plane):
        await plane.until(lambda: any(step == "kubeadm-init" for _, step, _, _ in plane.model.ledger.starts), 3600)
        plane.submit(specs.spec(1, **documents("30")))
        await plane.until(lambda: condition(plane.object(), "SpecValid") == REFUSED, 600)
        plane.submit(specs.spec(1))
        await plane.until(plane.ready, 1800)

    simulate_operator(tell, specs.spec(1))


def test_a_record_of_a_release_that_did_not_write_it_down_is_adopted_once():
    async def tell(plane):
        await plane.processes[-1].stop()
        key, made = ("secrets", NAMESPACE, "demo-state"), plane.record().made_from
        found = plane.kube.store.get(key)
        older = {k: v for k, v in json.loads(replace(plane.record(), made_from={}).dumps()).items() if k != "made_from"}
        found["data"] = secret_data.encode({"state.json": json.dumps(older)})
        plane.kube.store.update(plane.kube.store.kinds["secrets"], key, found)
        known, done = len(plane.kube.requests), sum(plane.jobs().values())
        plane.start()
        await asyncio.sleep(120)
        assert plane.ready()
        assert plane.record().made_from == made
        written = [path for verb, path in plane.kube.requests[known:] if verb != "GET" and path.endswith("/demo-state")]
        assert len(written) == 1, "it is taken over"
        assert sum(plane.jobs().values()) == done
        plane.submit(specs.spec(1, **documents("30")))
        await restart(plane)
        assert said(plane) == (REFUSED, REFUSED, True)

    simulate_operator(tell, specs.spec(1), ready=True)
