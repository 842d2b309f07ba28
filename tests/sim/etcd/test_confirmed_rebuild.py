"""The records still exist when the control plane is lost. One confirmation rebuilds it from a backup on a worker."""

import asyncio
import json
import re
from dataclasses import replace

import pytest

from sealcluster.api import (
    ACKNOWLEDGE_LOST_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ROTATE_ENCRYPTION_KEY_ANNOTATION,
    SealClusterSpec,
)
from sealcluster.rules.etcd.backup_copies import usable_copies
from sim.simulate import cluster, rows, simulate
from simulator import copies, scenarios, specs
from simulator.day_two import NEW_VERSION
from simulator.model.etcd import MIB
from simulator.model.machine import Machine

ONE = cluster("m1", "w1")


async def backed_up(sim):
    await sim.until(lambda report: report.ready and bool(usable_copies(report.view)), 3000)


def offered(report):
    """The confirmation that the report offers, or None."""
    found = re.search(rf"{ACKNOWLEDGE_LOST_ANNOTATION}=(\S+@backup-\S+)", " ".join(problem.remedy for problem in report.problems))
    return found and found[1]


async def confirm(sim):
    value = offered(await sim.until(offered, 900))
    sim.submit(sim.desired.spec, annotations={ACKNOWLEDGE_LOST_ANNOTATION: value})
    return value


async def reinstall_and_rebuild(sim):
    sim.model.reinstall(sim.machine("m1"))
    await confirm(sim)
    await sim.settled(3000)


def give_new_machine(sim, old, **entry):
    """Put a new machine in the place of this host, and return the old one."""
    former, document = sim.machine(old), sim.desired.spec.dump()
    row = next(host for host in document["hosts"] if host["name"] == old)
    row |= {"address": specs.address(101), **entry}
    new = Machine(row["name"], row["address"])
    new.era, new.machine_id = former.era + 1, "f" * 32
    new.change_host_key()
    sim.model.add(new)
    sim.submit(SealClusterSpec.model_validate(document))
    return former


def test_nothing_happens_without_the_confirmation_and_it_serves_once():
    async def scenario(sim):
        await backed_up(sim)
        uids, etcd_ids = {name: node.uid for name, node in sim.kube.nodes.items()}, {sim.last.view.state.init.etcd_cluster_id}
        for _ in range(2):  # the annotation of the first round stays
            sim.model.reinstall(sim.machine("m1"))
            sim.work()
            await asyncio.sleep(900)
            assert (sim.work(), sim.machine("m1").owner) == ({}, None)
            await confirm(sim)
            await sim.settled(3000)
            assert not set(sim.work().get("w1", ())) & {"kubeadm-join", "kubeadm-reset", "init", "clean"}
            assert {name: node.uid for name, node in sim.kube.nodes.items()} == uids
            etcd_ids.add(sim.last.view.state.init.etcd_cluster_id)
        assert len(etcd_ids) == 3
        await asyncio.sleep(600)
        await sim.assert_new_operator_is_idle()

    simulate(ONE, scenario)


@pytest.mark.parametrize("name", ["m1", "m4"], ids=["the same name", "another name"])
def test_a_machine_at_a_new_address_takes_the_place(name):
    async def scenario(sim):
        await backed_up(sim)
        sim.model.power_off(sim.machine("m1"))
        await asyncio.sleep(400)
        assert offered(sim.last) is None
        assert "put new machines in their place" in " ".join(problem.remedy for problem in sim.last.problems)
        give_new_machine(sim, "m1", name=name)
        await asyncio.sleep(200)
        await confirm(sim)
        await sim.settled(3000)
        assert (sim.nodes(), sim.inventory()) == ([name, "w1"], [name, "w1"])

    simulate(ONE, scenario)


@pytest.mark.parametrize("mistake", ["a new key", "a new key and no API", "another address", "another address and no API"])
def test_a_confirmation_is_spent_while_the_old_control_plane_answers(mistake):
    async def scenario(sim):
        await backed_up(sim)
        await sim.operators[-1].kill()
        old = sim.machine("m1")
        if "no API" in mistake:
            old.files.remove("/etc/kubernetes/manifests/kube-apiserver.yaml")
            await asyncio.sleep(60)
        if "key" in mistake:
            old.change_host_key()
        else:
            sim.submit(cluster("m1", "w1", "m4"))  # the model then has the machine
            document = ONE.dump()
            document["hosts"][0]["address"] = sim.machine("m4").address
            sim.submit(SealClusterSpec.model_validate(document))
        sim.start()
        first = await confirm(sim)
        report = await sim.until(lambda report: offered(report) not in (None, first), 900)
        assert "still answered" in " ".join(problem.remedy for problem in report.problems)
        sim.model.power_off(old)
        await asyncio.sleep(600)
        assert sim.last.view.initialized

    simulate(ONE, scenario)


def test_an_older_backup_needs_a_new_confirmation():
    async def scenario(sim):
        await backed_up(sim)
        await asyncio.sleep(10)
        await scenarios.take_snapshots(sim)
        await sim.until(lambda report: len(usable_copies(report.view)) == 2, 900)
        copies.forge(sim, "w1")
        sim.model.reinstall(sim.machine("m1"))
        first = await confirm(sim)
        await asyncio.sleep(600)
        assert sim.last.view.initialized
        assert "the newer one on w1 is damaged or forged" in " ".join(problem.remedy for problem in sim.last.problems)
        assert await confirm(sim) != first
        await sim.settled(3000)

    simulate(ONE, scenario)


@pytest.mark.parametrize("harm", ["damaged", "deleted", "damaged on a worker that leaves"])
def test_the_next_backup_is_offered_if_the_confirmed_one_is_lost_after_the_begin(harm):
    async def scenario(sim):
        await backed_up(sim)
        await asyncio.sleep(10)
        await scenarios.take_snapshots(sim)
        newest, older = usable_copies((await sim.until(lambda report: len(usable_copies(report.view)) == 2, 900)).view)
        sim.model.reinstall(sim.machine("m1"))
        if "leaves" in harm:
            await sim.until(offered, 900)
            sim.submit(cluster("m1", "w2"))
        await confirm(sim)
        await sim.until(lambda report: report.view.rebuilding, 300)
        if harm == "deleted":
            del sim.machine("w1").backups[newest.backup.file]
        else:
            copies.damage(sim, "w1")
        await asyncio.sleep(600)
        assert sim.last.view.rebuilding, "nobody has given up the writes between the two"
        assert (await confirm(sim)).endswith(older.id)
        await sim.settled(3000)
        assert sim.last.view.state.restore.backup == older.id

    simulate(ONE, scenario)


def test_three_hosts_do_not_wait_for_the_former_nodes_and_keep_them():
    async def scenario(sim):
        await backed_up(sim)
        uids = {name: node.uid for name, node in sim.kube.nodes.items()}
        for name in ("m1", "m2", "m3"):
            sim.model.reinstall(sim.machine(name))
        await confirm(sim)
        await sim.until(lambda report: report.view.rebuilding, 300)
        await sim.until(lambda report: report.view.cluster.reachable and "nodes" not in report.view.state.restore.pending, 900)
        assert [sim.kube.nodes[name].ready for name in ("m2", "m3")] == [False, False]
        await sim.settled(3000)
        assert {name: node.uid for name, node in sim.kube.nodes.items()} == uids

    simulate(cluster("m1", "m2", "m3", "w1"), scenario)


def test_the_backup_of_an_etcd_whose_objects_fill_its_quota_comes_back_with_a_higher_one():
    async def scenario(sim):
        await backed_up(sim)
        for content in sim.model.snapshots.values():
            content["space"] = replace(content["space"], objects=2048 * MIB)
        sim.model.reinstall(sim.machine("m1"))
        await confirm(sim)
        await sim.until(lambda report: any("raise quota-backend-bytes" in problem.message for problem in report.problems), 900)
        etcd = {"local": {"extraArgs": [{"name": "quota-backend-bytes", "value": str(4096 * MIB)}]}}
        sim.submit(cluster("m1", "w1", kubeadm={"cluster": {"apiVersion": "kubeadm.k8s.io/v1beta4", "etcd": etcd}}))
        await sim.settled(3000)

    simulate(ONE, scenario)


def test_a_cluster_that_was_created_without_backups_gets_one_without_a_job_and_comes_back_from_it():
    async def scenario(sim):
        await backed_up(sim)
        await sim.operators[-1].kill()
        sim.management.state = json.dumps(json.loads(sim.management.state) | {"backs_up": False})
        sim.machine("w1").backups.clear()
        sim.work()
        sim.start()
        await asyncio.sleep(900)
        assert {step for steps in sim.work().values() for step in steps} <= {"fence"}
        await reinstall_and_rebuild(sim)

    simulate(ONE, scenario)


def test_a_reverted_machine_is_confirmed_with_the_key_that_it_still_has():
    async def scenario(sim):
        await backed_up(sim)
        machine = sim.machine("m1")
        identity = {"machine_id": machine.machine_id, "host_key": machine.host_key}
        sim.model.reinstall(machine)
        vars(machine).update(identity)
        await confirm(sim)
        await sim.settled(3000)

    simulate(ONE, scenario)


@pytest.mark.parametrize("edit", ["removed", "promoted", "renamed"])
def test_the_worker_with_the_only_copy_is_not_reset_before_the_control_plane_is_rebuilt(edit):
    edited = {
        "removed": cluster("m4", "w2"),
        "promoted": cluster("w1", roles={"w1": ["control-plane"]}),
        "renamed": specs.spec(hosts=[{**rows("w1")[0], "name": "m5", "roles": ["control-plane"]}]),
    }

    async def scenario(sim):
        await backed_up(sim)
        sim.model.power_off(sim.machine("m1"))
        await asyncio.sleep(400)
        sim.submit(edited[edit])
        await asyncio.sleep(200)
        await confirm(sim)
        if edit != "removed":
            await asyncio.sleep(300)
            assert "list w1 as a worker again" in " ".join(problem.remedy for problem in sim.last.problems)
            sim.submit(cluster("m4", "w1"))
        await sim.settled(3000)
        assert sim.nodes() == ["m4", "w2" if edit == "removed" else "w1"]

    simulate(ONE, scenario)


def test_a_damaged_copy_on_a_worker_that_stays_does_not_free_the_one_that_leaves():
    async def scenario(sim):
        await sim.until(lambda report: report.ready and len(usable_copies(report.view)) == 2, 3000)
        copies.damage(sim, "w2")
        sim.model.reinstall(sim.machine("m1"))
        await asyncio.sleep(200)
        sim.submit(cluster("m1", "w2"))
        await confirm(sim)
        await sim.settled(3000)

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_hosts_that_came_and_went_after_the_backup_stay_as_they_are_now():
    async def scenario(sim):
        await backed_up(sim)
        await sim.apply(cluster("m1", "w1", "w3"))
        await reinstall_and_rebuild(sim)
        assert sim.nodes() == ["m1", "w1", "w3"]

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.parametrize("change", ["upgrade", "waiting upgrade", ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION])
def test_the_version_and_the_keys_of_today_stay(change):
    async def scenario(sim):
        await backed_up(sim)
        oldest, document = usable_copies(sim.last.view)[0].id, ONE.dump()
        document["images"][0]["ref"] = f"{document['images'][0]['ref'].rpartition(':')[0]}:{NEW_VERSION}"
        if change == "upgrade":
            await sim.apply(SealClusterSpec.model_validate(document))
        elif change == "waiting upgrade":
            document["rollout"]["approval"] = "Manual"
            sim.submit(SealClusterSpec.model_validate(document))
        else:
            sim.submit(ONE, annotations={change: "now"})
        await asyncio.sleep(1800)
        version, pki = sim.kube.nodes["m1"].version, sim.management.pki
        sim.model.reinstall(sim.machine("m1"))
        value = offered(await sim.until(offered, 900))
        if oldest in {copy.id for copy in usable_copies(sim.last.view)}:
            value = f"{value.partition('@')[0]}@backup-{oldest}"
        sim.submit(sim.desired.spec, annotations={ACKNOWLEDGE_LOST_ANNOTATION: value})
        await sim.until(lambda report: report.view.healthy and not report.running and not report.view.state.restore.pending, 3000)
        assert (sim.kube.nodes["m1"].version, sim.management.pki) == (version, pki)

    simulate(ONE, scenario)


def test_the_operator_may_die_at_any_effect():
    def rebuild(effect, side):
        async def scenario(sim):
            await sim.run_until(lambda report: report.ready and bool(usable_copies(report.view)), 3000)
            sim.model.reinstall(sim.model.machine("m1"))
            value = offered(await sim.until(offered, 900))
            await sim.operators[-1].kill()
            sim.submit(ONE, annotations={ACKNOWLEDGE_LOST_ANNOTATION: value})
            await sim.run_until(scenarios.ready, 3000, effect, side)

        return scenarios.outcome_of(1, ONE, scenario, tested=1)

    _, runs = scenarios.crashes(lambda effect: rebuild(effect, "before"), scenarios.one_side(3))
    assert [str(crashed) for crashed in runs if crashed.problems] == []
