"""A running cluster needs no source: an operator with an empty store takes the images from the hosts, and trusts only digests."""

import asyncio
from pathlib import Path

import pytest

from labkit.age import other_warnings
from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION, SUPPLIED_IMAGES_ANNOTATION
from sealcluster.core.errors import TransientError
from sealcluster.core.registry.kept_images import supplied_text
from sealcluster.engine import Engine
from sealcluster.phases.keep_images import KeepImages
from sealcluster.rules.etcd.copies_by_hosts import NEEDS_MANAGER
from sim.add_ons.common import SOON, having, simulate_with
from sim.simulate import cluster, simulate
from sim.updates.common import images, push, versions
from simulator import add_ons, clock, invariants, scenarios
from simulator.add_ons import api, deployment, entry, greeting
from simulator.model.images import ROOTFS
from simulator.release_records import restore

ENTRIES = (entry("shop"), entry("blog"))
THREE = ("m1", "m2", "m3")


async def cut_off(sim):
    """Let all sources vanish, and replace the operator by one with an empty store."""
    await sim.operators[-1].kill()
    sim.images.offline = True
    sim.images.requests = 0
    sim.model.ledger.parts_read.clear()
    sim.start()


def without_sources(hosts, scenario):
    """Run a scenario on a cluster with two add-ons that is cut off, and check that no source was asked."""

    async def whole(sim):
        add_ons.push(sim)
        await sim.settled()
        await cut_off(sim)
        await scenario(sim)
        assert sim.images.requests == 0

    simulate(having(*ENTRIES, hosts=hosts), whole)


def descriptions(sim):
    return {sim.management.history[-1].images[entry.name].descriptions["amd64"] for entry in sim.desired.spec.images}


def rootfs_of(sim):
    return sim.images.images[ROOTFS, "amd64"].info


def test_hosts_join_and_add_ons_are_repaired_and_removed_without_any_source():
    async def scenario(sim):
        sim.work()
        await sim.settled()
        assert sim.work() == {}
        assert set(sim.model.ledger.parts_read) == descriptions(sim), "planning needs no programs and no container images"
        for name in add_ons.NAMES:
            api(sim).delete(deployment(name))
        await sim.until(lambda _: all(api(sim).find(deployment(name)) for name in add_ons.NAMES), SOON)
        await sim.apply(having(entry("shop"), entry("blog", mode="Remove"), hosts=("m1", "m2", "w1")))
        assert sim.nodes() == ["m1", "m2", "w1"]
        assert api(sim).find(deployment("blog")) is None

    without_sources(("m1",), scenario)


def test_the_only_host_with_the_images_hands_them_on_before_it_leaves():
    async def scenario(sim):
        await sim.apply(having(*ENTRIES, hosts=("m2",)))
        await cut_off(sim)
        api(sim).delete(deployment("blog"))
        await sim.apply(having(*ENTRIES, hosts=("m2", "w1")))
        await sim.until(lambda _: api(sim).find(deployment("blog")) is not None, SOON)
        assert sim.nodes() == ["m2", "w1"]

    without_sources(("m1",), scenario)


def test_a_host_joins_while_the_registry_host_is_lost():
    async def scenario(sim):
        sim.model.power_off(sim.machine("m1"))
        await cut_off(sim)
        sim.submit(having(*ENTRIES, hosts=(*THREE, "w1")))
        await sim.until(lambda _: "w1" in sim.nodes())

    without_sources(THREE, scenario)


@pytest.mark.parametrize("what", ["description", "part", "blob"])
def test_a_damaged_copy_is_passed_over_named_and_replaced(what):
    async def scenario(sim):
        rootfs = rootfs_of(sim)
        description = sim.management.history[-1].images["kubernetes"].descriptions["amd64"]
        digest = {"description": description, "part": rootfs.parts[0].digest, "blob": next(iter(rootfs.registry.places()))}[what]
        first = sim.machine("m1")
        first.damage(digest)
        await cut_off(sim)
        report = await sim.apply(having(*ENTRIES, hosts=("m1", "m2", "m3")))
        assert [text for text in other_warnings(report.view) if text.startswith("m1 has returned a damaged copy of") and what in text]
        assert first.damaged_parts | first.damaged_blobs == set()
        assert what == "blob" or digest in first.store

    without_sources(("m1", "m2"), scenario)


def test_the_source_serves_what_no_host_has_and_the_status_names_both():
    async def scenario(sim):
        await sim.settled()
        description = sim.management.history[-1].images["kubernetes"].descriptions["amd64"]
        sim.machine("m1").damage(description)
        await cut_off(sim)
        report = await sim.until(lambda r: bool(r.problems), SOON)
        assert report.problems[0].message == f"no host has a good copy of {ROOTFS}, and pulling {ROOTFS}: connection refused"
        sim.images.offline = False
        await sim.settled()
        await cut_off(sim)
        await sim.settled()

    simulate(cluster("m1"), scenario)


def test_a_store_that_is_emptied_under_a_running_operator_is_filled_from_hosts():
    async def scenario(sim):
        add_ons.push(sim)
        await sim.settled()
        sim.images.offline = True
        sim.images.empty_store()
        api(sim).delete(deployment("blog"))
        await sim.until(lambda _: api(sim).find(deployment("blog")) is not None, SOON)

    simulate(having(*ENTRIES), scenario)


@pytest.mark.sampled
def test_a_missing_pull_secret_holds_only_new_images():
    async def scenario(sim):
        add_ons.push(sim)
        sim.management.set("Secret", "pull", {".dockerconfigjson": '{"auths": {}}'})
        await sim.settled()
        sim.management.drop("Secret", "pull")
        await cut_off(sim)
        sim.submit(having(entry("shop"), hosts=("m1", "w1"), pullSecretRefs=[{"name": "pull"}]))
        report = await sim.until(lambda _: "w1" in sim.nodes(), SOON)
        assert "pull" in report.problems[0].message
        assert sim.images.requests == 0

    simulate(having(pullSecretRefs=[{"name": "pull"}]), scenario)


def test_an_upgrade_is_finished_and_rolled_back_without_any_source():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w1", images=images("v1.35.2")))
        await sim.until(lambda r: "m1" in r.view.updates.updating)
        await cut_off(sim)
        await sim.settled()
        assert versions(sim) == {"m1": {"v1.35.2"}, "w1": {"v1.35.2"}}
        await cut_off(sim)
        before = next(snapshot for snapshot in sim.machine("m1").snapshots if snapshot.version == "v1.34.4")
        await sim.apply(cluster("m1", "w1"), annotations={RESTORE_ANNOTATION: f"m1/{before.revision}"})
        assert versions(sim) == {"m1": {"v1.34.4"}, "w1": {"v1.34.4"}}
        assert sim.images.requests == 0

    simulate(cluster("m1", "w1"), scenario)


def test_hosts_give_up_the_images_that_nothing_needs_any_more():
    async def scenario(sim):
        add_ons.push(sim)
        await sim.settled()
        await sim.apply(having(entry("shop", mode="Remove"), entry("blog")))
        spec = having(entry("blog", "v2"), version="v1.35.2", etcd={"snapshots": {"keep": 1}})
        await sim.apply(spec)
        old = {part.digest for part in rootfs_of(sim).parts}
        assert old <= sim.machine("m1").store.keys(), "a snapshot leads back to that version"
        sim.machine("m1").snapshots = tuple(each for each in sim.machine("m1").snapshots if each.version != "v1.34.4")
        report = await sim.apply(spec, annotations={SNAPSHOT_ANNOTATION: "1"})
        needed = {part.digest for image in report.view.any_images for part in image.parts}
        assert sim.machine("m1").store.keys() == needed | descriptions(sim)

    simulate(having(*ENTRIES), scenario)


@pytest.mark.parametrize("asked", ["retry", "edit"])
def test_a_cluster_of_the_last_release_gets_its_copy_on_request_or_with_a_change(asked):
    async def main():
        sim = await restore(Path(__file__).parents[2] / "golden/releases/576c959d/highly-available")
        try:
            sim.start()
            report = await sim.until(scenarios.ready, 600)
            assert any("the hosts keep no copy of the cluster images" in text for text in other_warnings(report.view))
            before = set(sim.model.ledger.starts)
            spec = sim.desired.spec
            if asked == "retry":
                sim.submit(spec, retry="now")
            else:
                sim.submit(spec.model_validate(spec.dump() | {"rollout": {"maxUnavailable": 2}}))
            await asyncio.sleep(SOON)
            assert {key[1] for key in set(sim.model.ledger.starts) - before} - {"safeguards", "fence"} == {"keep-images"}
            await cut_off(sim)
            report = await sim.until(scenarios.ready, 600)
            assert other_warnings(report.view) == (f"{NEEDS_MANAGER}: give a control-plane host the role registry",)
            assert (sim.images.requests, invariants.violations(sim)) == (0, [])
        finally:
            await sim.end()

    clock.run(main(), limit=100_000)


def registry_on(worker, version="v1.34.4"):
    return cluster("m1", worker, roles={worker: ["worker", "registry"]}, images=images(version))


def test_an_upgrade_in_two_stages_is_finished_without_any_source():
    async def scenario(sim):
        push(sim, "v1.37.3", "v1.38.0")
        await sim.settled()
        sim.submit(cluster("m1", images=images("v1.38.0")))
        await sim.until(lambda r: "m1" in r.view.updates.updating)
        await cut_off(sim)
        await sim.settled()
        assert (versions(sim), sim.images.requests) == ({"m1": {"v1.38.0"}}, 0)

    simulate(cluster("m1"), scenario)


def test_an_add_on_whose_entry_was_deleted_is_removed_without_any_source():
    async def scenario(sim):
        await sim.apply(having())
        await cut_off(sim)
        sim.submit(having(entry("blog", mode="Remove")))
        await sim.until(lambda _: api(sim).find(deployment("blog")) is None, SOON)

    simulate_with([entry("blog")], scenario)


def test_a_chart_is_applied_although_its_kept_copy_on_the_host_is_damaged():
    async def scenario(sim):
        for part in sim.images.images[entry("blog")["ref"], "amd64"].info.parts:
            sim.machine("m1").damage(part.digest)
        sim.submit(having(entry("blog", values={"greeting": "hi"})))
        await sim.until(lambda _: greeting(sim, "blog") == "hi", 2 * SOON)

    simulate_with([entry("blog")], scenario)


def test_the_only_copy_stays_while_its_successor_cannot_get_one(monkeypatch):
    keep = KeepImages._keep

    async def fails_on_w2(self, context, view, host):
        if host.name == "w2":
            raise TransientError("sending a part: the disk may be full", host="w2")
        await keep(self, context, view, host)

    async def scenario(sim):
        await sim.settled()
        await cut_off(sim)
        sim.submit(registry_on("w2"))
        await asyncio.sleep(2 * SOON)
        description = sim.management.history[-1].images["kubernetes"].descriptions["amd64"]
        assert [name for name in ("m1", "w1", "w2") if description in sim.machine(name).store] == ["w1"]
        assert "w1 is not reset: it has the only copy" in str(sim.last.problems)

    monkeypatch.setattr(KeepImages, "_keep", fails_on_w2)
    simulate(registry_on("w1"), scenario)


def test_a_command_brings_the_images_for_the_successor_of_a_lost_registry_host():
    async def scenario(sim):
        await sim.settled()
        sim.model.power_off(sim.machine("w1"))
        operator = sim.operators[-1]
        await operator.kill()
        operator.effects.dead = False  # the command uses the ports of the operator that has ended
        sim.submit(registry_on("w2"))
        supplied, _ = await Engine(sim.desired, operator.engine._ports, holder="command", listener=lambda _: None).supply()
        assert {image.name for image in supplied} == {"kubernetes", "cni"}
        sim.submit(registry_on("w2"), annotations={SUPPLIED_IMAGES_ANNOTATION: supplied_text(supplied)})
        await cut_off(sim)
        await sim.until(lambda _: descriptions(sim) <= sim.machine("w2").kept.keys() & sim.machine("w2").store.keys(), 2 * SOON)

    simulate(registry_on("w1"), scenario)


def test_the_way_back_is_not_forgotten_while_the_host_with_its_snapshot_and_the_api_are_silent():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", images=images("v1.35.2")))
        await sim.apply(cluster("m1", "m2", images=images("v1.35.2")))
        await sim.until(lambda _: descriptions(sim) <= sim.machine("m2").store.keys(), SOON)
        sim.model.power_off(sim.machine("m1"))
        await cut_off(sim)
        await sim.until(lambda report: report.view.images, SOON)
        await asyncio.sleep(SOON / 3)
        assert "v1.34.4" in sim.management.history[-1].former_rootfs

    simulate(cluster("m1"), scenario)
