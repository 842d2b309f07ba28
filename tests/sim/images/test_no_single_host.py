"""With three control-plane hosts, neither pulls nor DNS depend on one of them."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.status import ConditionStatus
from sealcluster.core.observed_cluster import ObservedCluster
from sealcluster.core.ops import FetchParts
from sealcluster.core.state import StateRecord
from sealcluster.phases.distribute_registry import COPY
from sealcluster.phases.init_control_plane import KUBEADM_INIT
from sealcluster.phases.join_control_plane import JOIN
from sealcluster.phases.keep_images import KeepImages
from sim.creation.test_adoption import BUILT_IN, adopt, adopted, with_names
from sim.simulate import cluster, simulate
from simulator.model import content_ops, etc_hosts
from simulator.model.images import FLANNEL, ROOTFS
from simulator.model.kube import ModelKube
from simulator.specs import upgraded

HOSTS = ("m1", "m2", "m3", "w1")
BOTH = ["control-plane", "registry"]


def registries(sim):
    """The content of each registry that runs."""
    machines = (m for m in sim.model.machines.values() if m.units.active("registry"))
    return {m.name: set(m.registry.served().links) for m in machines}


def addresses(sim, name):
    return [sim.model.network.at(address).name for address in etc_hosts.addresses(sim.machine(name).hosts_text, "sealos.hub")]


def uploads(sim):
    """Names of the hosts to which SealCluster itself sends anything from now on, apart from what their copies of the images lack."""
    seen = set()
    sim.each.append(lambda report: seen.update(a.host for a in report.view.running.values() if a.upload and a.phase != KeepImages.name))
    return seen


def test_a_worker_joins_through_a_copy_of_the_registry_while_its_first_host_is_off():
    async def scenario(sim):
        sent = uploads(sim)
        await sim.settled()
        assert sent == {"m1"}
        rootfs = sim.last.view.rootfs
        large = {f"{name}: send {part.digest[:8]}" for name in ("m2", "m3") for part in (*rootfs.parts, *rootfs.registry.blobs)}
        assert large.isdisjoint(sim.operators[-1].effects.names)
        assert registries(sim) == dict.fromkeys(("m1", "m2", "m3"), registries(sim)["m1"])
        assert [addresses(sim, name) for name in HOSTS] == [["m1", "m2", "m3"]] * 4
        assert len(set(sim.kube.dns_nodes)) == 2

        sim.model.power_off(sim.machine("m1"))
        found = (await sim.until(lambda r: r.view.hosts["m1"].error is not None, 120)).conditions[C.REGISTRY_AVAILABLE]
        assert (found.status, found.message) == (ConditionStatus.TRUE, "served by m2, m3; m1 does not answer")
        sim.submit(cluster(*HOSTS, "w2"))
        await sim.until(lambda r: (node := r.view.cluster.nodes.get("w2")) is not None and node.ready, 900)

    simulate(cluster(*HOSTS), scenario)


def test_copies_and_coredns_follow_an_upgrade():
    async def scenario(sim):
        await sim.settled()
        before = registries(sim)["m1"]
        await sim.apply(upgraded(cluster(*HOSTS[:3])))
        assert registries(sim)["m2"] == registries(sim)["m3"] == registries(sim)["m1"] != before
        assert len(set(sim.kube.dns_nodes)) == 2
        await sim.assert_new_operator_is_idle()

    simulate(cluster(*HOSTS[:3]), scenario)


def delay_copies(monkeypatch, seconds):
    """Lets each download of a copy of the registry take this much longer."""
    fetch = content_ops.fetch_parts

    async def slowly(run, op: FetchParts):
        await asyncio.sleep(seconds if op.places else 0)
        await fetch(run, op)

    monkeypatch.setattr(content_ops, "fetch_parts", slowly)


def test_a_slow_copy_delays_neither_a_join_nor_ready(monkeypatch):
    async def scenario(sim):
        report = await sim.until(lambda r: r.ready, 600)
        assert report.conditions[C.REGISTRY_AVAILABLE].message == "served by m1; the registry on m2 is not filled yet"
        await sim.settled()
        assert set(registries(sim)) == {"m1", "m2"}

    delay_copies(monkeypatch, 900)
    simulate(cluster("m1", "m2"), scenario)


def test_a_slow_copy_does_not_postpone_the_probe_that_ready_waits_for(monkeypatch):
    async def scenario(sim):
        await sim.until(lambda r: r.view.initialized and "m2" in sim.kube.proxies, 600)
        proxy_starts = sim.kube.proxies["m2"] = sim.model.now() + 120  # a host does not probe before its kube-proxy is ready
        await sim.until(lambda r: any(action.type is COPY for action in r.view.running.values()), 600)
        report = await sim.until(lambda r: r.ready, 600)
        assert report.view.network.works
        assert sim.model.now() - proxy_starts < 30
        assert set(registries(sim)) == {"m1"}

    delay_copies(monkeypatch, 3000)
    simulate(cluster("m1", "m2", images=[{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": FLANNEL}]), scenario)


def copies_beside(sim):
    """The types of the actions that run beside a download of a copy, or begin after one, from now on."""
    beside, has_begun = set(), []

    def note(report):
        has_begun.extend(action for action in report.view.running.values() if action.type is COPY)
        beside.update(action.type for action in report.view.running.values() if has_begun)

    sim.each.append(note)
    return beside


def test_an_operator_makes_the_copies_when_the_creation_ends():
    async def scenario(sim):
        beside = copies_beside(sim)
        await sim.settled()
        assert COPY in beside
        assert beside.isdisjoint({KUBEADM_INIT, JOIN})
        assert set(registries(sim)) == {"m1", "m2", "m3"}

    simulate(cluster(*HOSTS), scenario)


def test_the_copies_yield_to_the_last_probe_of_a_creation_but_not_for_ever():
    async def scenario(sim):
        beside = copies_beside(sim)
        sim.model.control_planes.pod_network.small_packets_only.add("m2")
        await sim.until(lambda r: any(host.facts and host.facts.snapshots for host in r.view.joined_control_plane), 600)
        await asyncio.sleep(10)
        assert COPY not in beside
        await sim.until(lambda _: COPY in beside, 120)

    simulate(cluster("m1", "m2", images=[{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": FLANNEL}]), scenario)


def test_a_creation_that_is_stuck_keeps_no_copy_from_being_made():
    async def scenario(sim):
        await sim.until(lambda r: r.view.initialized, 600)
        sim.model.power_off(sim.machine("w1"))
        report = await sim.until(lambda r: r.conditions[C.REGISTRY_AVAILABLE].message == "served by m1, m2, m3", 600)
        assert not report.ready
        assert not any(host.facts.snapshots for host in report.view.joined_control_plane)

    simulate(cluster(*HOSTS), scenario)


def test_a_named_registry_host_is_the_only_one_and_the_condition_says_when_it_is_off():
    async def scenario(sim):
        await sim.settled()
        assert (list(registries(sim)), addresses(sim, "m1")) == (["w1"], ["w1"])
        sim.model.power_off(sim.machine("w1"))
        report = await sim.until(lambda r: r.conditions[C.REGISTRY_AVAILABLE].status is ConditionStatus.FALSE, 180)
        found = report.conditions[C.REGISTRY_AVAILABLE]
        assert (found.reason, found.message) == (Reason.REGISTRY_FAILED, "no host is known to serve the registry: w1 does not answer")

    simulate(cluster("m1", "m2", "w1", roles={"w1": ["worker", "registry"]}), scenario)


@pytest.mark.parametrize("named", [(), pytest.param(("m1", "m2"), marks=pytest.mark.thorough)])
def test_a_cluster_of_an_earlier_release_is_left_alone_until_its_next_change(monkeypatch, named):
    async def scenario(sim):
        with monkeypatch.context() as earlier:
            earlier.setattr(ObservedCluster, "redundant", False)
            await sim.settled()
            await sim.operators[-1].kill()
        sim.management.state = replace(StateRecord.loads(sim.management.state), redundant=False).dumps()
        sim.start()
        await sim.settled()
        await sim.assert_new_operator_is_idle()
        assert (addresses(sim, "m3"), sim.kube.dns_evictions) == (["m1"], 0)

        sent = uploads(sim)
        edit = {"roles": dict.fromkeys(HOSTS[:3], BOTH)} if named else {"certificates": {"extraSANs": ["api.example"]}}
        await sim.apply(cluster(*HOSTS[:3], **edit))
        assert (list(registries(sim)), addresses(sim, "m3")) == (["m1", "m2", "m3"],) * 2
        assert len(set(sim.kube.dns_nodes)) == 2
        assert sent == set()

    simulate(cluster(*HOSTS[:3], roles=dict.fromkeys(named, BOTH)), scenario)


def test_an_adopted_cluster_gets_its_copies_with_the_conversion():
    async def scenario(sim):
        await adopt(sim, *HOSTS)
        await sim.settled()
        sim.kube.dns_nodes = ["m1", "m1"]
        await asyncio.sleep(300)
        assert sim.kube.dns_nodes == ["m1", "m1"], "an adoption restarts nothing"
        await sim.apply(with_names(adopted(*HOSTS, images=BUILT_IN)))
        assert (list(registries(sim)), addresses(sim, "w1")) == (["m1", "m2", "m3"],) * 2
        assert len(set(sim.kube.dns_nodes)) == 2

    simulate(cluster(*HOSTS), scenario)


def test_the_first_host_of_an_adoption_stays_the_registry_when_the_hosts_are_sorted_for_the_conversion():
    async def scenario(sim):
        await adopt(sim, "m2", "m1", "m3", "w1")
        await sim.settled()
        await sim.apply(with_names(adopted(*HOSTS, images=BUILT_IN)))
        assert addresses(sim, "w1") == ["m2", "m1", "m3"]

    simulate(cluster(*HOSTS), scenario)


def test_a_converted_cluster_gets_its_copies_when_its_only_registry_host_loses_the_role():
    async def scenario(sim):
        hosts = cluster(*HOSTS, roles={"m2": BOTH}).dump()["hosts"]
        await adopt(sim, *HOSTS, hosts=hosts)
        await sim.settled()
        await sim.apply(with_names(adopted(*HOSTS, hosts=hosts, images=BUILT_IN)))
        assert addresses(sim, "w1") == ["m2"]
        await sim.apply(with_names(adopted(*HOSTS, images=BUILT_IN)))
        assert addresses(sim, "w1") == ["m2", "m1", "m3"]

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize(("taint", "effect"), [("not-ready", "NoExecute"), ("network-unavailable", "NoSchedule")])
def test_a_run_does_not_end_while_a_new_node_that_is_ready_still_keeps_coredns_away(monkeypatch, taint, effect):
    add_node = ModelKube.add_node

    def add_tainted(kube, name, machine, *, taints, **others):
        return add_node(kube, name, machine, taints=(*taints, (f"node.kubernetes.io/{taint}", "", effect)), **others)

    async def scenario(sim):
        await sim.settled()
        monkeypatch.setattr(ModelKube, "add_node", add_tainted)
        sim.submit(cluster("m1", "w1"))
        await sim.until(lambda r: (node := r.view.cluster.nodes.get("w1")) is not None and node.ready, 900)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(sim.settled(), 120)
        assert sim.kube.dns_evictions == 0

        sim.kube.nodes["w1"].taints = ()
        await asyncio.wait_for(sim.settled(), 20)
        assert len(set(sim.kube.dns_nodes)) == 2

    simulate(cluster("m1"), scenario)


def test_coredns_is_evicted_only_where_that_can_help():
    async def scenario(sim):
        await sim.settled()
        assert sim.kube.dns_evictions == 0
        sim.kube.dns_pinned = True
        await sim.apply(cluster("m1", "w1"))
        await asyncio.sleep(300)
        assert sim.kube.dns_evictions == 1
        sim.kube.dns_pinned = False
        await sim.apply(cluster("m1", "w1", "w2"))
        assert len(set(sim.kube.dns_nodes)) == 2

    simulate(cluster("m1"), scenario)
