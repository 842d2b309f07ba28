"""After a restore, everything that SealCluster keeps in etcd is brought up to date."""

import asyncio

import pytest

from sealcluster.api import ROTATE_ENCRYPTION_KEY_ANNOTATION
from sim.lives import cluster, live
from sim.restores import MINUTE, annotate, restore, snapshot, snapshot_of
from sim.updates import images, push, versions
from simulator.model.kube import ModelNode

OLD, NEW = "v1.34.4", "v1.35.2"


def max_pods(number):
    return {"kubeadm": {"kubelet": {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "maxPods": number}}}


def test_hosts_that_join_after_a_restore_from_before_an_upgrade_get_the_new_version():
    async def scenario(life):
        await life.settled()
        await life.wish(cluster("m1", images=images(NEW)))
        await restore(life, snapshot_of(life, OLD))
        await life.wish(cluster("m1", "m2", images=images(NEW)))
        assert life.kube.version == NEW
        assert versions(life) == {"m1": {NEW}, "m2": {NEW}}

    live(cluster("m1", images=images(OLD)), scenario)


@pytest.mark.parametrize(("source", "target"), [("m1", NEW), ("m3", NEW), ("m1", "v1.36.1")])
def test_an_upgrade_goes_on_after_a_restore_in_its_middle(source, target):
    hosts = ("m1", "m2", "m3", "w1")

    async def scenario(life):
        await life.settled()
        life.sim.wish(cluster(*hosts, images=images(target)))
        await life.until(lambda _: NEW in versions(life)["m1"])
        await restore(life, snapshot_of(life, OLD, source))
        assert versions(life)["m3"] == {OLD}
        life.each.append(lambda report: failures.update(report.view.failures))
        await life.settled()
        assert set(versions(life).values()) == {frozenset({target})}
        assert not failures, "no upgrade begins with the configuration of the snapshot"

    failures = {}
    live(cluster(*hosts, images=images(OLD)), scenario)


@pytest.mark.thorough
def test_administrators_get_the_role_that_a_snapshot_from_before_v129_lacks_but_none_that_was_revoked():
    async def scenario(life):
        push(life, "v1.28.15", "v1.29.9")
        await life.settled()
        await life.wish(cluster("m1", images=images("v1.29.9")))
        await restore(life, snapshot_of(life, "v1.28.15"))
        await life.settled(20 * MINUTE)
        assert (life.kube.admins_bound, life.kube.version) == (True, "v1.29.9")

        life.kube.admins_bound = False
        await restore(life, await snapshot(life))
        await life.until(lambda r: any(f.problem.reason == "RestoreFailed" for f in r.view.failures.values()))
        assert not life.kube.admins_bound

    live(cluster("m1", images=images("v1.28.15")), scenario)


def test_settings_are_written_again_but_none_that_wait_for_their_approval():
    async def scenario(life):
        await life.settled()
        request = await snapshot(life)
        await life.wish(cluster("m1", **max_pods(120)))
        await restore(life, request)
        await life.settled()
        assert "maxPods: 120" in life.kube.settings

        life.sim.wish(cluster("m1", rollout={"approval": "Manual"}, **max_pods(130)))
        await restore(life, f"{request}@again")
        await asyncio.sleep(10 * MINUTE)
        assert "maxPods: 130" not in life.kube.settings
        await life.wish(cluster("m1", **max_pods(120)))
        assert "maxPods: 120" in life.kube.settings

    live(cluster("m1"), scenario)


def test_nodes_follow_the_hosts_that_have_left_and_joined_since_and_those_of_others_stay():
    async def scenario(life):
        await life.settled()
        life.kube.nodes["virtual"] = ModelNode("virtual", "uid-virtual", "", OLD, control_plane=False)
        life.sim.on_report = lambda _report: None  # its check of Ready knows no Nodes of others
        request = await snapshot(life)
        former = life.kube.nodes["w2"].uid
        await life.wish(cluster("m1"))
        await life.wish(cluster("m1", "m2", "w2"))
        await restore(life, request)
        await life.settled()
        assert life.nodes() == ["m1", "m2", "virtual", "w2"]
        assert life.kube.nodes["w2"].uid != former
        assert life.voters() == ["m1", "m2"]

    live(cluster("m1", "w1", "w2"), scenario)


def test_secrets_are_encrypted_with_the_newest_key_again():
    async def scenario(life):
        await life.settled()
        request = await snapshot(life)
        annotate(life, {ROTATE_ENCRYPTION_KEY_ANNOTATION: "1"})
        await life.until(lambda r: r.view.state.encryption.request and r.ready)
        rotated = life.kube.encrypted_at
        await restore(life, request)
        await life.settled()
        assert life.kube.encrypted_at > rotated > 0

    live(cluster("m1"), scenario)
