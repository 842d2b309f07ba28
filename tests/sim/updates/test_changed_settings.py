"""Changed settings reach running hosts one after another, without a drain."""

import asyncio

import pytest

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sim.simulate import cluster, simulate
from sim.updates.common import HOSTS, MINUTE, Watch, images, push, versions
from simulator.model.kubelet import UNKNOWN_GATE


def kubelet(**settings):
    return {"kubelet": settings}


def applied(sim, text):
    """Hosts whose kubelet runs with settings that contain this text."""
    return {name for name in sim.nodes() if text in sim.machine(name).files.text("/var/lib/kubelet/config.yaml")}


def test_changed_settings_reach_every_host_without_a_drain():
    async def scenario(sim):
        await sim.settled()
        watch = Watch(sim)
        await sim.apply(cluster(*HOSTS, kubeadm=kubelet(maxPods=200)))
        watch.stop()
        assert applied(sim, "maxPods: 200") == set(HOSTS)
        assert (watch.order, watch.most, watch.silent) == (list(HOSTS), 1, 0)
        assert not [line for line in sim.model.ledger.trace if "evict" in line]
        sim.work()
        await sim.apply(cluster(*HOSTS, "w3", kubeadm=kubelet(maxPods=200)))
        assert set(sim.work()) == {"w3"}, "a host that joins later has the settings from the beginning"

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.sampled
def test_kube_proxy_restarts_once_all_hosts_have_its_new_mode():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "w1", network={"proxyMode": "nftables"}))
        trace = [line for line in sim.model.ledger.trace if "rollout restart daemonset kube-proxy" in line or "end settings" in line]
        assert len(trace) == 3
        assert "rollout restart" in trace[-1]
        await sim.apply(cluster("m1", "w1", network={"proxyMode": "nftables"}, kubeadm=kubelet(maxPods=99)))
        assert len([line for line in sim.model.ledger.trace if "rollout restart daemonset kube-proxy" in line]) == 1

    simulate(cluster("m1", "w1"), scenario)


def test_settings_that_kubelet_refuses_are_taken_back_and_stop_at_the_first_host():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "m2", "m3", "w1", kubeadm=kubelet(featureGates={UNKNOWN_GATE: True})))
        report = await sim.until(lambda r: any(p.reason == "SettingsFailed" for p in r.problems))
        assert UNKNOWN_GATE in next(p.message for p in report.problems if p.reason == "SettingsFailed")
        await asyncio.sleep(20 * MINUTE)
        assert applied(sim, UNKNOWN_GATE) == set()
        assert [name for name, steps in sim.work().items() for step in steps if step == "settings"] == ["m1"]
        assert sim.machine("m1").units.active("kubelet")
        assert sim.last.conditions[C.AVAILABLE].status is ConditionStatus.TRUE
        await sim.apply(cluster("m1", "m2", "m3", "w1"))

    simulate(cluster("m1", "m2", "m3", "w1"), scenario)


def test_images_and_settings_in_one_edit_disturb_each_host_once():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        drains = []
        sim.each.append(lambda r: drains.extend(a.host for a in r.running.values() if a.type.name == "drain" and a.host not in drains[-1:]))
        await sim.apply(cluster("m1", "w1", "w2", images=images("v1.35.2"), kubeadm=kubelet(maxPods=200)))
        assert drains == ["m1", "w1", "w2"]
        assert applied(sim, "maxPods: 200") == {"m1", "w1", "w2"}
        assert versions(sim) == dict.fromkeys(("m1", "w1", "w2"), frozenset({"v1.35.2"}))

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)


def test_settings_that_change_while_a_worker_is_updated_reach_it_too():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w1", "w2", images=images("v1.35.2")))
        await sim.until(lambda r: "w1" in r.view.updates.updating)
        await sim.apply(cluster("m1", "w1", "w2", images=images("v1.35.2"), kubeadm=kubelet(maxPods=200)))
        assert applied(sim, "maxPods: 200") == {"m1", "w1", "w2"}

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)
