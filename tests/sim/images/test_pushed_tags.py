"""A reference means what it meant when the cluster first used it, until its text changes."""

import asyncio
import json
from dataclasses import replace

import pytest

from sealcluster.core.state import StateRecord
from sim.simulate import cluster, simulate
from simulator.model.catalog import application, rootfs
from simulator.model.images import CNI, HELLO, ROOTFS

APPLICATION = "guest-cni"
LISTS = ["registry-tree", "keep-images"]
"""The jobs that tell a registry host which images are known. They delete and restart nothing."""


def push_again(images):
    """Other images under the same tags, as after a rebuild."""
    images.add(application(CNI, "cni", script="model apply cni\n# rebuilt\n", labels={"sealcluster.io/network": "true"}))
    new = rootfs(ROOTFS)
    images.add(replace(new, info=replace(new.info, digest="sha256:" + "f" * 64)))


async def restart(sim):
    await sim.operators[-1].kill()
    sim.start()
    return await sim.settled()


def test_a_tag_that_is_pushed_again_changes_nothing_at_the_next_start():
    async def scenario(sim):
        await sim.settled()
        before = sim.management.history[-1].images
        assert set(before) == {"kubernetes", "cni"}
        sim.work()
        push_again(sim.images)
        report = await restart(sim)
        assert sim.work() == {}
        assert not report.blocked
        assert sim.management.history[-1].images == before
        await sim.apply(cluster("m1", "w1"))
        assert "w1" in sim.nodes(), "a host that is added gets the image that the others have"

    simulate(cluster("m1"), scenario)


def test_another_reference_is_resolved_anew():
    async def scenario(sim):
        await sim.settled()
        push_again(sim.images)
        digest = sim.images.images[CNI, "amd64"].info.digest
        changed = application(f"{CNI}@{digest}", "cni", script="model apply cni\n# rebuilt\n", labels={"sealcluster.io/network": "true"})
        sim.images.add(changed)
        images = [{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": changed.info.ref}]
        sim.work()
        await sim.apply(cluster("m1", images=images))
        assert sim.work() == {"m1": ["keep-images", APPLICATION, "keep-images"]}, "the former image stays until the new one runs"

    simulate(cluster("m1"), scenario)


@pytest.mark.sampled
def test_an_image_that_is_gone_from_the_hosts_too_is_reported_and_nothing_runs_again():
    async def scenario(sim):
        await sim.settled()
        digest = sim.images.images[CNI, "amd64"].info.digest
        push_again(sim.images)
        gone = sim.images.untagged.pop(digest)
        sim.work()
        await sim.operators[-1].kill()
        del sim.machine("m1").store[sim.management.history[-1].images["cni"].descriptions["amd64"]]
        sim.start()
        report = await sim.until(lambda r: r.blocked)
        assert report.assessment.blocked.reason == "ImageNotFound"
        assert digest in report.assessment.blocked.message
        assert sim.work() == {"m1": ["fence", *LISTS]}
        sim.images.untagged[digest] = gone
        await sim.settled()
        assert sim.work() == {"m1": LISTS}

    simulate(cluster("m1"), scenario)


def test_a_record_of_a_release_that_did_not_write_digests_down_takes_those_of_today_once():
    async def scenario(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        known = sim.management.history[-1].images
        older = {name: value for name, value in json.loads(sim.management.state).items() if name != "images"}
        sim.management.state = StateRecord.loads(json.dumps(older)).dumps()
        sim.work()
        sim.start()
        await sim.settled()
        await asyncio.sleep(60)  # the timers get the new records after Ready
        assert sim.management.history[-1].images == known
        push_again(sim.images)
        await restart(sim)
        assert sim.work() == {}

    simulate(cluster("m1"), scenario)


def test_an_application_runs_once_although_its_image_differs_by_architecture():
    images = [{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": CNI}, {"name": "hello", "ref": HELLO}]

    async def scenario(sim):
        sim.machine("m1").hardware.arch = "arm64"
        for name, ref in (("cni", CNI), ("hello", HELLO)):
            sim.images.add(application(ref, name, "arm64", script=f"model apply {name}\n# arm64\n"))
        await sim.settled()
        assert sim.work()["m1"].count("guest-hello") == 1
        await restart(sim)
        assert sim.work() == {}

    simulate(cluster("m1", "w1", images=images), scenario)


def test_only_images_of_the_newest_spec_keep_their_content_and_only_while_the_cluster_is_managed():
    images = [{"name": "kubernetes", "ref": ROOTFS}, {"name": "hello", "ref": HELLO}]

    async def scenario(sim):
        await sim.settled()
        assert list(sim.images.held.values()) == [{("kubernetes", ROOTFS), ("cni", CNI)}]
        await sim.apply(cluster("m1", images=images))
        assert list(sim.images.held.values()) == [{("kubernetes", ROOTFS), ("hello", HELLO)}]
        sim.submit(cluster("m1", images=images, deletionPolicy="Reset"), deleting=True)
        await sim.until(lambda r: r.released)
        await sim.operators[-1].task
        assert sim.images.held == {}

    simulate(cluster("m1"), scenario)


def test_an_image_that_is_removed_from_the_spec_while_it_is_pulled_does_not_run():
    async def scenario(sim):
        await sim.settled()
        images, real = sim.images, sim.images.resolve

        async def resolve(name, ref, *rest, **more):
            if ref == HELLO:
                sim.submit(cluster("m1"))
                await asyncio.sleep(10)
            return await real(name, ref, *rest, **more)

        images.resolve = resolve
        sim.work()
        with_hello = [{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": CNI}, {"name": "hello", "ref": HELLO}]
        sim.submit(cluster("m1", images=with_hello))
        await asyncio.sleep(300)
        await sim.settled()
        assert sim.work() == {}

    simulate(cluster("m1"), scenario)
