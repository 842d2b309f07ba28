"""The registry loses what neither the spec, a pod, a rollback nor a kept snapshot needs, and nothing else."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import SNAPSHOT_ANNOTATION
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.objects import ObjectId
from sealcluster.core.plan import PhasePlan, Problem
from sealcluster.engine.command_end import is_finished
from sealcluster.phases.prune_registry import LIST_AGAIN, PRUNE_JOB, PruneFormerImages, pruning
from sealcluster.rules.etcd.snapshots import DAY, ROLLBACK_PERIOD
from sealcluster.rules.registry.prune_registry import registries_to_check
from sim.etcd.common import annotate, restore, snapshot, snapshot_of
from sim.etcd.test_backups import STORE, tell_login
from sim.simulate import cluster, simulate
from sim.updates.common import images, push
from simulator import add_ons, former_images
from simulator.effects import SIDES
from simulator.former_images import database_image, entry, operator_image, workload
from simulator.model.machine import MANIFESTS

OLD, NEW = database_image("v1"), database_image("v2")


def spec(*entries, hosts=("m1",), version="v1.34.4", keep=1, **etcd):
    return cluster(*hosts, images=[*images(version), *entries], etcd={"snapshots": {"keep": keep}, **etcd})


def served(sim, image):
    """Names of the machines whose registry has this container image."""
    return [m.name for m in sim.model.machines.values() if (tree := m.registry.served()) and tree.has_image(image)]


async def rotate(sim):
    """Take a snapshot on every control-plane host, and give the operator the time to act on that."""
    await snapshot(sim)
    await asyncio.sleep(120)


def play(scenario, first=None, *, packs_operator=True):
    async def started(sim):
        former_images.push(sim, packs_operator=packs_operator)
        tell_login(sim)
        await sim.settled()
        await scenario(sim)

    simulate(first or spec(entry("v1")), started, limit=30 * DAY)


def test_a_former_version_leaves_every_copy_with_the_last_older_snapshot():
    hosts = ("m1", "m2", "m3")

    async def scenario(sim):
        await sim.apply(spec(entry("v2"), hosts=hosts, keep=2))
        await rotate(sim)
        assert served(sim, OLD) == list(hosts)
        readiness, at_once = [], []
        sim.each += [lambda r: readiness.append(r.ready), lambda r: at_once.append([a.job for a in r.view.running.values()])]
        await rotate(sim)
        assert (served(sim, OLD), served(sim, operator_image("v1")), served(sim, NEW)) == ([], [], list(hosts))
        assert all(readiness)
        assert max(jobs.count(PRUNE_JOB) for jobs in at_once) <= 1
        assert PruneFormerImages().plan(sim.last.view) == PhasePlan()
        await sim.assert_new_operator_is_idle()
        await sim.apply(spec(entry("v1"), hosts=hosts, keep=2))
        assert served(sim, OLD) == list(hosts)

    play(scenario, spec(entry("v1"), hosts=hosts, keep=2))


@pytest.mark.parametrize(
    ("kind", "image"),
    [
        ("Pod", f"sealos.hub:5000/{OLD}"),
        ("Pod", "digest"),
        ("Deployment", f"quay.io/{OLD}"),
        ("CronJob", OLD),
        ("ReplicaSet", f"ghcr.io/{operator_image('v1')}"),
        ("ControllerRevision", f"docker.io/{OLD}"),
    ],
)
def test_an_image_stays_while_an_object_names_it_and_a_snapshot_has_that_object(kind, image):
    async def scenario(sim):
        pinned = f"quay.io/acme/database:other@{sim.machine('m1').registry.served().digest_of(OLD)}"
        user = workload(kind, "user", pinned if image == "digest" else image, replicas=0)
        add_ons.api(sim).apply(user)
        await sim.apply(spec(entry("v2")))
        await rotate(sim)
        await rotate(sim)
        add_ons.api(sim).delete(ObjectId.of(user))
        await sim.apply(spec(entry("v2")))
        assert served(sim, OLD) == ["m1"]
        await rotate(sim)
        assert served(sim, OLD) == []

    play(scenario)


def test_the_image_of_a_static_pod_stays():
    async def scenario(sim):
        sim.machine("w1").files.write(f"{MANIFESTS}/own.yaml", f"    image: {OLD}\n".encode())
        await sim.apply(spec(entry("v2"), hosts=("m1", "w1")))
        await rotate(sim)
        await rotate(sim)
        assert served(sim, OLD) == ["m1"]

    play(scenario, spec(entry("v1"), hosts=("m1", "w1")))


def test_all_images_of_an_add_on_stay_while_it_is_installed():
    async def scenario(sim):
        await sim.apply(spec())
        await rotate(sim)
        await rotate(sim)
        assert served(sim, OLD) == ["m1"]
        await sim.apply(spec(entry("v1", mode="Remove")))
        await sim.apply(spec())
        await rotate(sim)
        assert served(sim, OLD) == []

    play(scenario, packs_operator=False)


def test_a_restore_brings_back_a_pod_whose_image_then_stays():
    async def scenario(sim):
        user = workload("Deployment", "user", OLD)
        add_ons.api(sim).apply(user)
        await sim.apply(spec(entry("v2")))
        before = await snapshot(sim)
        add_ons.api(sim).delete(ObjectId.of(user))
        await sim.apply(spec(entry("v3")))
        assert sim.machine("m1").registry.served().unneeded
        await restore(sim, before)
        await sim.settled()
        await rotate(sim)
        await rotate(sim)
        assert add_ons.api(sim).is_ready(ObjectId.of(user))
        assert (served(sim, OLD), served(sim, NEW)) == (["m1"], [])

    play(scenario)


@pytest.mark.sampled
def test_a_backup_keeps_images_and_so_does_a_store_that_does_not_answer():
    backup = {**STORE, "keep": 2}

    async def scenario(sim):
        await rotate(sim)
        await sim.apply(spec(entry("v2"), backup=backup))
        await rotate(sim)
        assert served(sim, OLD) == ["m1"]
        sim.store.unreachable = True
        sim.store.objects.clear()
        await rotate(sim)
        assert served(sim, OLD) == ["m1"]
        sim.store.unreachable = False
        await asyncio.sleep(120)
        assert served(sim, OLD) == []

    play(scenario, spec(entry("v1"), backup=backup))


def test_a_former_kubernetes_stays_for_a_rollback_however_many_upgrades_follow():
    async def scenario(sim):
        push(sim, "v1.35.2", "v1.36.1")
        await sim.apply(spec(version="v1.35.2"))
        await sim.apply(spec(version="v1.36.1"))
        add_ons.api(sim).apply(workload("ControllerRevision", "kube-proxy", "registry.k8s.io/kube-proxy:v1.35.2"))
        await rotate(sim)
        assert snapshot_of(sim, "v1.34.4")
        assert served(sim, "kube-apiserver:v1.34.4") == ["m1"]
        await sim.operators[-1].kill()
        await asyncio.sleep(ROLLBACK_PERIOD)
        sim.start()
        await sim.settled()
        await rotate(sim)
        kept = [(name, version) for name in ("kube-apiserver", "kube-proxy") for version in ("v1.34.4", "v1.35.2", "v1.36.1")]
        kept = [f"{name}:{version}" for name, version in kept if served(sim, f"{name}:{version}")]
        assert kept == ["kube-apiserver:v1.36.1", "kube-proxy:v1.35.2", "kube-proxy:v1.36.1"]
        await sim.apply(spec(version="v1.36.1", hosts=("m1", "w1")))

    play(scenario, spec())


def test_what_a_person_has_pushed_stays():
    async def scenario(sim):
        tree = sim.machine("m1").registry.served()
        tree.push("acme/own:v1")
        tree.push(OLD)
        await sim.apply(spec(entry("v2")))
        await rotate(sim)
        assert [served(sim, image) for image in ("acme/own:v1", OLD, operator_image("v1"))] == [["m1"], ["m1"], []]

    play(scenario)


def test_nothing_is_deleted_while_the_pods_cannot_be_listed():
    async def scenario(sim):
        await sim.apply(spec(entry("v2")))
        sim.workloads.incomplete_lists = True
        await rotate(sim)
        assert sim.last.ready and is_finished(sim.last)
        assert served(sim, OLD) == ["m1"]
        sim.workloads.incomplete_lists = False
        await asyncio.sleep(LIST_AGAIN + 60)
        assert served(sim, OLD) == []

    play(scenario)


def test_no_registry_is_pruned_while_anything_is_unknown_or_changes():
    async def scenario(sim):
        view = (await sim.apply(spec(entry("v2"), hosts=("m1", "w1")))).view
        assert registries_to_check(view)
        state, (*others, last) = view.state, view.any_images
        changes = [
            {"images": {"amd64": tuple(others)}},
            {"images": {"amd64": (*others, replace(last, ref=entry("v1")["ref"]))}},
            {"cluster": replace(view.cluster, reachable=False)},
            {"hosts": {**view.hosts, "w1": replace(view.hosts["w1"], facts=None)}},
            {"state": replace(state, restore=replace(state.restore, running=True))},
            {"state": replace(state, ran=replace(state.ran, spec={"images": []}))},
            {"state": replace(state, from_backup=True)},
            {"problems": (Problem("SecretMissing", "a Secret is missing"),)},
        ]
        assert [change for change in changes if registries_to_check(replace(view, **change))] == []

    play(scenario, spec(entry("v1"), hosts=("m1", "w1")))


def test_an_idle_cluster_gets_no_writes_and_its_pods_are_listed_only_after_snapshots():
    async def scenario(sim):
        await rotate(sim)
        assert sim.workloads.listings == 0
        await sim.apply(spec(entry("v2"), snapshots={"keep": 5, "interval": "30m"}))
        effects = list(sim.operators[-1].effects.names)
        await asyncio.sleep(2 * LIST_AGAIN)
        assert (sim.workloads.listings, sim.operators[-1].effects.names) == (1, effects)
        sim.work()
        await asyncio.sleep(2 * LIST_AGAIN)
        assert (sim.workloads.listings, sim.work()) == (2, {"m1": ["etcd-snapshot"]})

    play(scenario)


@pytest.mark.parametrize("has_own_backup", [False, True])
def test_a_command_prunes_before_it_ends(has_own_backup):
    async def command(sim):
        sim.submit(spec(entry("v2"), automaticBackups=has_own_backup), managed_by=ManagedBy.COMMAND_LINE)
        sim.start()
        await sim.until(is_finished)
        await sim.operators[-1].kill()

    async def scenario(sim):
        await sim.operators[-1].kill()
        await command(sim)
        assert sim.machine("m1").registry.served().unneeded
        await asyncio.sleep(DAY)
        sim.machine("m1").snapshots = (max(sim.machine("m1").snapshots, key=lambda each: each.time),)  # only the timer's newest one stays
        await command(sim)  # it also replaces the old backup in the state directory, which needs the image
        assert served(sim, OLD) == []

    play(scenario)


def test_a_host_that_cannot_prune_is_retried_and_keeps_neither_others_nor_ready_waiting():
    hosts = ("m1", "m2", "m3")

    async def scenario(sim):
        await sim.apply(spec(entry("v2"), hosts=hosts))
        sim.machine("m1").registry.served().read_only = True
        await rotate(sim)
        assert served(sim, OLD) == ["m1"]
        assert sim.last.ready and sim.last.housekeeping_problems and not pruning(sim.last.view)
        sim.machine("m1").registry.served().read_only = False
        await asyncio.sleep(LIST_AGAIN)
        assert served(sim, OLD) == []

    play(scenario, spec(entry("v1"), hosts=hosts))


def test_a_pod_whose_image_was_deleted_cannot_start():
    async def scenario(sim):
        await sim.apply(spec(entry("v2")))
        await rotate(sim)
        late = workload("Deployment", "late", OLD)
        await sim.operators[-1].kill()
        add_ons.api(sim).apply(late)
        await asyncio.sleep(LIST_AGAIN)
        assert not add_ons.api(sim).is_ready(ObjectId.of(late))
        assert list(former_images.lost_images(sim)) == [f"m1 has deleted {OLD}, which the cluster needs"]

    play(scenario)


def test_the_invariant_notices_an_image_that_is_deleted_in_spite_of_a_snapshot(monkeypatch):
    async def scenario(sim):
        user = workload("Pod", "user", OLD)
        add_ons.api(sim).apply(user)
        await sim.apply(spec(entry("v2")))
        await snapshot(sim)
        add_ons.api(sim).delete(ObjectId.of(user))
        await sim.apply(spec(entry("v2")))

    monkeypatch.setattr("sealcluster.rules.registry.prune_registry._may_return", lambda *_: False)
    with pytest.raises(AssertionError, match=f"m1 has deleted {OLD}, which the snapshot"):
        play(scenario)


@pytest.mark.parametrize("side", SIDES)
@pytest.mark.parametrize("attempt", [1, 2], ids=["recording", "deleting"])
def test_an_operator_may_die_at_any_step_of_the_pruning(attempt, side):
    async def scenario(sim):
        await sim.operators[-1].kill()
        sim.submit(spec(entry("v2")))
        doomed = sim.start(lambda _number: side if doomed.effects.names[-1] == f"m1: run {PRUNE_JOB} #{attempt}" else "")
        if attempt == 2:
            await sim.settled()
            annotate(sim, {SNAPSHOT_ANNOTATION: "now"})
        await doomed.died.wait()
        await doomed.kill()
        sim.start()
        await sim.settled()
        if attempt == 1:
            await rotate(sim)
        assert (served(sim, OLD), served(sim, NEW)) == ([], ["m1"])
        await sim.assert_new_operator_is_idle()

    play(scenario)
