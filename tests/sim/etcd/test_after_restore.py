"""After a restore, everything that SealCluster keeps in etcd is brought up to date."""

import asyncio

import pytest

from sealcluster.api import ROTATE_ENCRYPTION_KEY_ANNOTATION
from sim.etcd.common import MINUTE, annotate, restore, snapshot, snapshot_of
from sim.simulate import cluster, simulate
from sim.updates.common import images, push, versions
from simulator.model.kube import ModelNode

OLD, NEW = "v1.34.4", "v1.35.2"


def max_pods(number):
    return {"kubeadm": {"kubelet": {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "maxPods": number}}}


def test_hosts_that_join_after_a_restore_from_before_an_upgrade_get_the_new_version():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", images=images(NEW)))
        await restore(sim, snapshot_of(sim, OLD))
        await sim.apply(cluster("m1", "m2", images=images(NEW)))
        assert sim.kube.version == NEW
        assert versions(sim) == {"m1": {NEW}, "m2": {NEW}}

    simulate(cluster("m1", images=images(OLD)), scenario)


@pytest.mark.parametrize(("source", "target"), [("m1", NEW), ("m3", NEW), ("m1", "v1.36.1")])
def test_an_upgrade_goes_on_after_a_restore_in_its_middle(source, target):
    hosts = ("m1", "m2", "m3", "w1")

    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*hosts, images=images(target)))
        await sim.until(lambda _: NEW in versions(sim)["m1"])
        await restore(sim, snapshot_of(sim, OLD, source))
        assert versions(sim)["m3"] == {OLD}
        sim.each.append(lambda report: failures.update(report.view.failures))
        await sim.settled()
        assert set(versions(sim).values()) == {frozenset({target})}
        assert not failures, "no upgrade begins with the configuration of the snapshot"

    failures = {}
    simulate(cluster(*hosts, images=images(OLD)), scenario)


@pytest.mark.thorough
def test_administrators_get_the_role_that_a_snapshot_from_before_v129_lacks_but_none_that_was_revoked():
    async def scenario(sim):
        push(sim, "v1.28.15", "v1.29.9")
        await sim.settled()
        await sim.apply(cluster("m1", images=images("v1.29.9")))
        await restore(sim, snapshot_of(sim, "v1.28.15"))
        await sim.settled(20 * MINUTE)
        assert (sim.kube.admins_bound, sim.kube.version) == (True, "v1.29.9")

        sim.kube.admins_bound = False
        await restore(sim, await snapshot(sim))
        await sim.until(lambda r: any(f.problem.reason == "RestoreFailed" for f in r.view.failures.values()))
        assert not sim.kube.admins_bound

    simulate(cluster("m1", images=images("v1.28.15")), scenario)


def test_settings_are_written_again_but_none_that_wait_for_their_approval():
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        await sim.apply(cluster("m1", **max_pods(120)))
        await restore(sim, request)
        await sim.settled()
        assert "maxPods: 120" in sim.kube.settings

        sim.submit(cluster("m1", rollout={"approval": "Manual"}, **max_pods(130)))
        await restore(sim, f"{request}@again")
        await asyncio.sleep(10 * MINUTE)
        assert "maxPods: 130" not in sim.kube.settings
        await sim.apply(cluster("m1", **max_pods(120)))
        assert "maxPods: 120" in sim.kube.settings

    simulate(cluster("m1"), scenario)


def test_nodes_follow_the_hosts_that_have_left_and_joined_since_and_those_of_others_stay():
    async def scenario(sim):
        await sim.settled()
        sim.kube.nodes["virtual"] = ModelNode("virtual", "uid-virtual", "", OLD, control_plane=False)
        sim.on_report = lambda _report: None  # its check of Ready knows no Nodes of others
        request = await snapshot(sim)
        former = sim.kube.nodes["w2"].uid
        await sim.apply(cluster("m1"))
        await sim.apply(cluster("m1", "m2", "w2"))
        await restore(sim, request)
        await sim.settled()
        assert sim.nodes() == ["m1", "m2", "virtual", "w2"]
        assert sim.kube.nodes["w2"].uid != former
        assert sim.voters() == ["m1", "m2"]

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.sampled
def test_secrets_are_encrypted_with_the_newest_key_again():
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        annotate(sim, {ROTATE_ENCRYPTION_KEY_ANNOTATION: "1"})
        await sim.until(lambda r: r.view.state.encryption.request and r.ready)
        rotated = sim.kube.encrypted_at
        await restore(sim, request)
        await sim.settled()
        assert sim.kube.encrypted_at > rotated > 0

    simulate(cluster("m1"), scenario)
