"""Keys that a rotation has retired come back with a reverted machine or an old backup. They are replaced, or named."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.status.warnings import warnings
from sim.certificates.test_all_keys import ALL_KEYS, RETIRE, approval, keys_on
from sim.etcd.common import annotate, command_in, stalled, way
from sim.simulate import cluster, simulate
from simulator.lost_data import snapshot_vms
from simulator.model.machine import KUBELET_AUTHORITY, PKI
from simulator.scenarios import lose_control_plane, take_snapshots

SMALL, LARGE = ("m1", "w1", "w2"), ("m1", "m2", "m3", "w1")


def thorough(*values):
    return pytest.param(*values, marks=pytest.mark.thorough)


async def rotate(sim, value):
    annotate(sim, {ALL_KEYS: value, RETIRE: value})
    await sim.until(lambda report: report.ready and report.view.state.rotation.request == value, 3000)


def all_keys(sim):
    return {key for machine in sim.model.machines.values() for key in keys_on(machine)}


def key_warnings(report):
    return [text for text in warnings(report.view) if "rotation" in text]


def assert_one_ca(sim):
    trusted = {machine.files.text(KUBELET_AUTHORITY) for machine in sim.model.machines.values()}
    assert trusted == {sim.machine("m1").files.text(f"{PKI}/ca.crt")}


async def forget_fingerprints(sim):
    """Make the records those of 0.3.0."""
    await sim.operators[-1].kill()
    state, version = await sim.management.load_state()
    await sim.management.save_state(replace(state, retired_keys=()), version)
    sim.start()


@pytest.mark.parametrize(
    ("hosts", "reverted", "rotations", "has_fingerprints"),
    [
        (LARGE, "m2 w1", "1", True),
        thorough(SMALL, "m1", "12", True),
        thorough(SMALL, "m1", "1", False),
        thorough(LARGE, "m2 w1", "12", True),
        thorough(LARGE, "m1 m2 m3", "1", True),
    ],
)
def test_reverted_machines_get_new_keys_and_the_records_never_get_theirs(hosts, reverted, rotations, has_fingerprints):
    async def scenario(sim):
        await sim.settled()
        leaked, revert = all_keys(sim), snapshot_vms(sim.model, [sim.machine(name) for name in reverted.split()])
        for value in rotations:
            await rotate(sim, value)
        if not has_fingerprints:
            await forget_fingerprints(sim)
        present = sim.management.pki
        revert()
        await sim.until(key_warnings, 300)
        if "m1" in reverted:
            message = await stalled(sim, "keep the running data, from")
            assert not leaked & all_keys(sim), "they must not wait for a person"
            annotate(sim, way(message, "keep the running data"))
        await sim.until(lambda report: report.ready and not sim.kube.reverted, 900)
        assert not leaked & all_keys(sim)
        assert not any(leaked & keys.accepted for keys in sim.model.pods.token_keys.values())
        assert (sim.management.pki, key_warnings(sim.last)) == (present, [])
        assert_one_ca(sim)

    simulate(cluster(*hosts), scenario)


@pytest.mark.thorough
def test_machines_that_are_reverted_during_the_next_rotation_catch_up_with_both():
    async def scenario(sim):
        await sim.settled()
        leaked, revert = all_keys(sim), snapshot_vms(sim.model, [sim.machine("m2"), sim.machine("w1")])
        await rotate(sim, "1")
        annotate(sim, {ALL_KEYS: "2"})
        await approval(sim)
        revert()
        await asyncio.sleep(400)
        assert not leaked & all_keys(sim)
        await rotate(sim, "2")
        assert_one_ca(sim)

    simulate(cluster(*LARGE), scenario)


@pytest.mark.thorough
def test_a_service_account_key_that_is_copied_back_is_not_taken_for_a_new_one():
    async def scenario(sim):
        await sim.settled()
        files, leaked = sim.machine("m1").files, all_keys(sim)
        copies = {path: files.read(path) for path in (f"{PKI}/sa.key", f"{PKI}/sa.pub")}
        await rotate(sim, "1")
        for path, content in copies.items():
            files.force(path, content)
        await sim.until(lambda report: report.ready and not leaked & all_keys(sim), 900)

    simulate(cluster(*SMALL), scenario)


def test_after_a_rebuild_from_before_a_rotation_the_workers_follow_and_the_old_keys_are_named():
    async def scenario(sim):
        await sim.settled()
        store, first, leaked = sim.management, sim.machine("m1"), all_keys(sim)
        await take_snapshots(sim)
        backup = store.state, store.pki, store.kubeconfig, first.snapshots
        await rotate(sim, "1")
        await sim.operators[-1].kill()
        store.state, store.pki, store.kubeconfig, first.snapshots = backup
        store.version += 1
        await lose_control_plane(sim)
        sim.start()

        def follow_remedies(report):
            for problem in report.problems:
                if "delete /var/lib/sealcluster/generation" in problem.remedy:
                    sim.machine(problem.host).generation = None
            return report.ready

        (warning,) = key_warnings(await sim.until(follow_remedies, 1500))
        assert "w1, w2 had a later CA" in warning
        assert_one_ca(sim)
        assert len(sim.last.view.state.steps_back) == 1
        await rotate(sim, command_in(warning)[ALL_KEYS])
        assert (leaked & all_keys(sim), key_warnings(sim.last)) == (set(), [])

    simulate(cluster(*SMALL), scenario)
