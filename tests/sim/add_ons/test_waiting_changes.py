"""An add-on whose change waits or fails gets its deleted objects back as they ran."""

import asyncio

import yaml

from sealcluster.core.add_ons.add_on import applied_id
from sealcluster.core.objects import ObjectId
from sealcluster.core.observed_cluster import NETWORK
from sim.add_ons.common import MINUTE, SOON, having, mark, refusal, simulate_with, writes
from sim.add_ons.test_released_add_ons import ENTRIES, take_up_released_add_ons
from sim.simulate import cluster, simulate
from simulator.add_ons import NAMES, api, deployment, entry, manifest, push_manifests
from simulator.model.catalog import add_on
from simulator.model.images import ROOTFS

AGENT = ObjectId("apps/v1", "DaemonSet", "kube-system", "cni")
MANUAL = {"approval": "Manual"}


def with_mesh(version):
    images = [{"name": "kubernetes", "ref": ROOTFS}, {"name": "mesh", "ref": f"registry.example/mesh:{version}"}]
    return cluster("m1", images=images, rollout=MANUAL)


async def install_mesh(sim):
    for version in ("v1", "v2"):
        agent = manifest("apps/v1", "DaemonSet", "kube-system", "cni", spec={"template": {"version": version}})
        sim.images.add(
            add_on(f"registry.example/mesh:{version}", "mesh", {"manifests/all.yaml": yaml.safe_dump(agent)}, labels={NETWORK: "true"})
        )
    await sim.settled(SOON)


async def version_after_deletion(sim, key):
    api(sim).delete(key)
    await sim.until(lambda _: api(sim).find(key), 10 * MINUTE)
    return api(sim).find(key)["spec"]["template"]["version"]


def test_a_pod_network_whose_update_awaits_its_approval_is_repaired():
    async def scenario(sim):
        sim.submit(with_mesh("v2"))
        await asyncio.sleep(200)
        assert await version_after_deletion(sim, AGENT) == "v1"
        api(sim).delete(applied_id("mesh"))
        api(sim).delete(AGENT)
        await refusal(sim, "the add-on mesh has lost DaemonSet kube-system/cni")

    simulate(with_mesh("v1"), scenario, prepare=install_mesh)


def test_an_add_on_whose_change_is_refused_halfway_is_repaired():
    async def scenario(sim):
        without_spec = manifest("apps/v1", "DaemonSet", "shop", "agent")
        workload = manifest("apps/v1", "Deployment", "shop", "shop", spec={"template": {"version": "v3"}})
        push_manifests(sim, entry("shop", "v3")["ref"], [manifest("v1", "Namespace", "", "shop"), without_spec, workload])
        sim.submit(having(entry("shop", "v3")))
        await refusal(sim, "spec: Required value")
        assert await version_after_deletion(sim, deployment("shop")) == "v1"

    simulate_with([entry("shop")], scenario)


def test_released_add_ons_get_their_manifests_stored_if_changes_may_wait():
    async def scenario(sim):
        await take_up_released_add_ons(sim)
        since = mark(sim)
        await sim.apply(having(*ENTRIES, rollout=MANUAL), SOON)
        await asyncio.sleep(2 * MINUTE)
        assert [line for line in writes(sim, since) if "sealcluster-add-on" not in line] == []
        sim.submit(having(*(entry(name, "v404") for name in NAMES), rollout=MANUAL))
        await asyncio.sleep(MINUTE)
        assert [await version_after_deletion(sim, deployment(name)) for name in NAMES] == ["v1", "v1"]

    simulate_with(ENTRIES, scenario)
