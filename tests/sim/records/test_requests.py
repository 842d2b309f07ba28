"""A value of an annotation that was served stays served, and a refused one does not stay armed."""

import asyncio
import importlib
from dataclasses import replace
from types import SimpleNamespace

import pytest

from sealcluster.api import (
    ACKNOWLEDGE_LOST_ANNOTATION,
    APPROVE_ANNOTATION,
    RESTORE_ANNOTATION,
    RETIRE_AUTHORITIES_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ROTATE_ENCRYPTION_KEY_ANNOTATION,
    SNAPSHOT_ANNOTATION,
)
from sealcluster.cli.context import Context
from sealcluster.cli.options import CommonOptions
from sealcluster.core.requests import UNLESS_RUNNING
from sealcluster.core.rotation.authorities import certificates, rotating
from sealcluster.core.state import StateRecord
from sim.etcd.common import MINUTE, annotate, command_in, has, restore, shown, snapshot, stalled, write
from sim.simulate import cluster, job_runs, simulate
from sim.updates.common import images
from simulator.specs import in_force


async def served(sim, annotation, value):
    retire = {RETIRE_AUTHORITIES_ANNOTATION: value} if annotation == ROTATE_AUTHORITIES_ANNOTATION else {}
    annotate(sim, {annotation: value, **retire})
    await sim.until(lambda r: r.ready and shown(sim, annotation) == [(value, "Done")])


async def restart(sim, change=lambda record: record):
    await sim.operators[-1].kill()
    sim.management.state = change(StateRecord.loads(sim.management.state)).dumps()
    sim.start()


@pytest.mark.parametrize("earlier_release", [False, True], ids=["", "first served by an earlier release"])
@pytest.mark.parametrize(
    "annotation", [SNAPSHOT_ANNOTATION, RESTORE_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION]
)
def test_an_older_value_that_is_put_back_does_nothing(annotation, earlier_release):
    async def scenario(sim):
        await sim.settled()
        prefix = f"{await snapshot(sim)}@" if annotation == RESTORE_ANNOTATION else ""
        first, second = f"{prefix}1", f"{prefix}2"
        await served(sim, annotation, first)
        if earlier_release:
            await restart(sim, lambda record: replace(record, served={}, snapshot_request=""))
        await served(sim, annotation, second)
        await restart(sim)
        sim.work()
        keys = sim.management.pki
        annotate(sim, {annotation: first})
        await asyncio.sleep(15 * MINUTE)
        assert {step for done in sim.work().values() for step in done} <= {"fence"}
        assert (sim.last.ready, sim.management.pki) == (True, keys)
        assert shown(sim, annotation) == [(second, "Done")]

    simulate(cluster("m1"), scenario)


def test_an_older_value_neither_aborts_nor_replaces_a_running_restore():
    async def scenario(sim):
        await sim.settled()
        in_git = await snapshot(sim)
        await restore(sim, in_git)
        await sim.settled()
        write(sim, "kept")
        by_hand = await snapshot(sim)
        write(sim, "lost")
        annotate(sim, {RESTORE_ANNOTATION: by_hand})
        await job_runs(sim, "m1", "etcd-restore-prepare")
        await sim.apply(sim.desired.spec, annotations={RESTORE_ANNOTATION: in_git})
        assert (has(sim, "kept"), has(sim, "lost")) == (True, False)

    simulate(cluster("m1"), scenario)


@pytest.mark.sampled
def test_hosts_remember_restores_that_old_records_do_not_know():
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        before = StateRecord.loads(sim.management.state)
        for value in (request, f"{request}@2"):
            await restore(sim, value)
            await sim.settled()
        write(sim, "later")
        await restart(sim, lambda record: replace(record, served=before.served, restore=before.restore))
        annotate(sim, {RESTORE_ANNOTATION: request})
        await stalled(sim, "this very request was carried out before")
        assert has(sim, "later")

    simulate(cluster("m1"), scenario)


def test_a_request_that_only_the_hosts_remember_is_done():
    async def scenario(sim):
        await sim.settled()
        for annotation, value in ((RESTORE_ANNOTATION, await snapshot(sim)), (SNAPSHOT_ANNOTATION, "again")):
            old = StateRecord.loads(sim.management.state)
            await served(sim, annotation, value)
            forgotten = {"served": old.served, "restore": old.restore, "snapshot_request": old.snapshot_request}
            await restart(sim, lambda record, forgotten=forgotten: replace(record, **forgotten))
            await asyncio.sleep(MINUTE)
            assert shown(sim, annotation)[-1] == (value, "Done")

    simulate(cluster("m1"), scenario)


def test_a_refused_restore_does_not_begin_hours_later():
    async def scenario(sim):
        await sim.settled()
        request = await snapshot(sim)
        sim.model.network.cut.add("m3")
        await sim.until(lambda r: r.view.hosts["m3"].facts is None)
        annotate(sim, {RESTORE_ANNOTATION: request})
        await stalled(sim, "m3 does not answer")
        assert shown(sim, RESTORE_ANNOTATION) == [(request, "Waiting")]
        await sim.operators[-1].kill()
        await asyncio.sleep(180 * MINUTE)
        write(sim, "later")
        sim.model.network.cut.clear()
        sim.start()
        message = await stalled(sim, "refused: m3 does not answer")
        await asyncio.sleep(10 * MINUTE)
        assert has(sim, "later")
        assert shown(sim, RESTORE_ANNOTATION) == [(request, "Refused")]
        await restore(sim, command_in(message)[RESTORE_ANNOTATION])
        assert not has(sim, "later")

    simulate(cluster("m1", "m2", "m3"), scenario)


@pytest.mark.sampled
def test_a_refused_rotation_of_the_key_does_not_begin_hours_later():
    async def scenario(sim):
        await sim.settled()
        keys = sim.management.pki
        await restart(sim, lambda record: replace(record, hardened=False))
        annotate(sim, {ROTATE_ENCRYPTION_KEY_ANNOTATION: "1"})
        await stalled(sim, f"encrypt Secrets; remove the annotation {ROTATE_ENCRYPTION_KEY_ANNOTATION}")
        assert "ask again" not in sim.last.problems[0].remedy
        await restart(sim, lambda record: replace(record, hardened=True))
        await stalled(sim, "ask again")
        await asyncio.sleep(10 * MINUTE)
        assert sim.management.pki == keys
        assert shown(sim, ROTATE_ENCRYPTION_KEY_ANNOTATION) == [("1", "Refused")]

    simulate(cluster("m1"), scenario)


def test_the_acknowledgement_of_a_loss_releases_a_machine_only_once():
    async def scenario(sim):
        await sim.settled()
        w1 = sim.machine("w1")
        in_git = {ACKNOWLEDGE_LOST_ANNOTATION: f"w1={w1.machine_id}"}
        sim.model.power_off(w1)
        await sim.apply(cluster("m1"), annotations=in_git)
        sim.model.power_on(w1)
        await sim.apply(cluster("m1", "w1"), annotations=in_git)
        sim.model.power_off(w1)
        sim.submit(cluster("m1"), annotations=in_git)
        message = await stalled(sim, "must be removed and cannot be reached")
        assert "w1" in sim.inventory()
        await sim.apply(cluster("m1"), annotations=command_in(message))
        assert sim.inventory() == ["m1"]

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize("left", [{}, {ROTATE_AUTHORITIES_ANNOTATION: "1"}, {ROTATE_AUTHORITIES_ANNOTATION: "2"}], ids=str)
def test_retire_ends_the_replacement_on_record_whatever_annotations_are_left(monkeypatch, left):
    command = importlib.import_module("sealcluster.cli.commands.rotate_authorities")

    async def scenario(sim):
        await sim.settled()
        await served(sim, ROTATE_AUTHORITIES_ANNOTATION, "1")
        annotate(sim, {ROTATE_AUTHORITIES_ANNOTATION: "2"})
        await sim.until(lambda r: any(p.reason == "AwaitingApproval" for p in r.problems))
        new = certificates(sim.management.pki.ca)[-2]
        annotate(sim, left)
        manager = SimpleNamespace(name="demo", cluster=list, request=lambda wish, _wait: annotate(sim, {**left, **wish.annotations}))
        monkeypatch.setattr(command, "manager_of", lambda *_: manager)
        command.rotate_authorities(None, None, Context(sim.model, CommonOptions(), "kubectl-seal"), "demo", retire=True, yes=True)
        await sim.settled()
        await asyncio.sleep(10 * MINUTE)
        assert not rotating(sim.management.pki)
        assert certificates(sim.management.pki.ca)[0] == new, "no other replacement has followed"

    simulate(cluster("m1"), scenario)


def test_retire_at_once_ends_the_former_authorities_although_git_removes_the_annotations():
    async def scenario(sim):
        await sim.settled()
        annotate(sim, dict.fromkeys((ROTATE_AUTHORITIES_ANNOTATION, RETIRE_AUTHORITIES_ANNOTATION), f"1{UNLESS_RUNNING}"))
        await sim.until(lambda r: r.view.state.rotation.running)
        await sim.apply(sim.desired.spec)
        assert not rotating(sim.management.pki)

    simulate(cluster("m1"), scenario)


def test_an_older_approval_that_is_put_back_withdraws_no_newer_one():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w1", images=images("v1.35.2"), rollout={"approval": "Manual"}), annotations=in_git)
        report = await sim.until(lambda r: any(p.reason == "AwaitingApproval" for p in r.problems))
        annotate(sim, command_in(report.problems[0].remedy))
        await sim.until(lambda r: r.view.updates.updating)
        await sim.apply(sim.desired.spec, annotations=in_git)

    in_git = {APPROVE_ANNOTATION: "0123456789ab"}
    simulate(cluster("m1", "w1", images=images()), scenario)


@pytest.mark.thorough
def test_an_approval_and_a_retry_that_are_put_back_begin_nothing_and_a_reverted_commit_is_approved():
    def with_pods(number):
        return cluster("m1", rollout={"approval": "Manual"}, kubeadm={"kubelet": {"maxPods": number}})

    async def approval_of(sim, spec, annotations):
        sim.submit(spec, annotations=annotations)
        report = await sim.until(
            lambda r: r.view.spec == in_force(spec, r.view) and any(p.reason == "AwaitingApproval" for p in r.problems)
        )
        return command_in(report.problems[0].remedy)

    async def scenario(sim):
        await sim.settled()
        first = await approval_of(sim, with_pods(120), {})
        await sim.apply(with_pods(120), annotations=first, retry="1")
        second = await approval_of(sim, with_pods(130), first)
        await sim.apply(with_pods(130), annotations=second, retry="2")
        await sim.apply(with_pods(130), annotations=first, retry="1")
        await asyncio.sleep(10 * MINUTE)
        assert (sim.work(), "maxPods: 130" in sim.kube.settings) == ({}, True)
        await sim.apply(with_pods(120), annotations=first, retry="1")
        assert "maxPods: 120" in sim.kube.settings

    simulate(cluster("m1", kubeadm={"kubelet": {"maxPods": 110}}), scenario)
