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
from sealcluster.core.authorities import certificates, rotating
from sealcluster.core.requests import UNLESS_RUNNING
from sealcluster.core.state import StateRecord
from sim.lives import cluster, job_runs, live
from sim.restores import MINUTE, annotate, command_in, has, restore, shown, snapshot, stalled, write
from sim.updates import images


async def served(life, annotation, value):
    retire = {RETIRE_AUTHORITIES_ANNOTATION: value} if annotation == ROTATE_AUTHORITIES_ANNOTATION else {}
    annotate(life, {annotation: value, **retire})
    await life.until(lambda r: r.ready and shown(life, annotation) == [(value, "Done")])


async def restart(life, change=lambda record: record):
    await life.sim.operators[-1].kill()
    life.sim.management.state = change(StateRecord.loads(life.sim.management.state)).dumps()
    life.begin()


@pytest.mark.parametrize("earlier_release", [False, True], ids=["", "first served by an earlier release"])
@pytest.mark.parametrize(
    "annotation", [SNAPSHOT_ANNOTATION, RESTORE_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION]
)
def test_an_older_value_that_is_put_back_does_nothing(annotation, earlier_release):
    async def scenario(life):
        await life.settled()
        prefix = f"{await snapshot(life)}@" if annotation == RESTORE_ANNOTATION else ""
        first, second = f"{prefix}1", f"{prefix}2"
        await served(life, annotation, first)
        if earlier_release:
            await restart(life, lambda record: replace(record, served={}, snapshot_request=""))
        await served(life, annotation, second)
        await restart(life)
        life.work()
        keys = life.sim.management.pki
        annotate(life, {annotation: first})
        await asyncio.sleep(15 * MINUTE)
        assert {step for done in life.work().values() for step in done} <= {"fence"}
        assert (life.last.ready, life.sim.management.pki) == (True, keys)
        assert shown(life, annotation) == [(second, "Done")]

    live(cluster("m1"), scenario)


def test_an_older_value_neither_aborts_nor_replaces_a_running_restore():
    async def scenario(life):
        await life.settled()
        in_git = await snapshot(life)
        await restore(life, in_git)
        await life.settled()
        write(life, "kept")
        by_hand = await snapshot(life)
        write(life, "lost")
        annotate(life, {RESTORE_ANNOTATION: by_hand})
        await job_runs(life.sim, "m1", "etcd-restore-prepare")
        await life.wish(life.sim.desired.spec, annotations={RESTORE_ANNOTATION: in_git})
        assert (has(life, "kept"), has(life, "lost")) == (True, False)

    live(cluster("m1"), scenario)


def test_hosts_remember_restores_that_old_records_do_not_know():
    async def scenario(life):
        await life.settled()
        request = await snapshot(life)
        before = StateRecord.loads(life.sim.management.state)
        for value in (request, f"{request}@2"):
            await restore(life, value)
            await life.settled()
        write(life, "later")
        await restart(life, lambda record: replace(record, served=before.served, restore=before.restore))
        annotate(life, {RESTORE_ANNOTATION: request})
        await stalled(life, "this very request was carried out before")
        assert has(life, "later")

    live(cluster("m1"), scenario)


def test_a_refused_restore_does_not_begin_hours_later():
    async def scenario(life):
        await life.settled()
        request = await snapshot(life)
        life.world.network.cut.add("m3")
        await life.until(lambda r: r.view.hosts["m3"].facts is None)
        annotate(life, {RESTORE_ANNOTATION: request})
        await stalled(life, "m3 does not answer")
        assert shown(life, RESTORE_ANNOTATION) == [(request, "Waiting")]
        await life.sim.operators[-1].kill()
        await asyncio.sleep(180 * MINUTE)
        write(life, "later")
        life.world.network.cut.clear()
        life.begin()
        message = await stalled(life, "refused: m3 does not answer")
        await asyncio.sleep(10 * MINUTE)
        assert has(life, "later")
        assert shown(life, RESTORE_ANNOTATION) == [(request, "Refused")]
        await restore(life, command_in(message)[RESTORE_ANNOTATION])
        assert not has(life, "later")

    live(cluster("m1", "m2", "m3"), scenario)


def test_a_refused_rotation_of_the_key_does_not_begin_hours_later():
    async def scenario(life):
        await life.settled()
        keys = life.sim.management.pki
        await restart(life, lambda record: replace(record, hardened=False))
        annotate(life, {ROTATE_ENCRYPTION_KEY_ANNOTATION: "1"})
        await stalled(life, "ask again")
        await restart(life, lambda record: replace(record, hardened=True))
        await asyncio.sleep(10 * MINUTE)
        assert life.sim.management.pki == keys
        assert shown(life, ROTATE_ENCRYPTION_KEY_ANNOTATION) == [("1", "Refused")]

    live(cluster("m1"), scenario)


def test_the_acknowledgement_of_a_loss_releases_a_machine_only_once():
    async def scenario(life):
        await life.settled()
        w1 = life.machine("w1")
        in_git = {ACKNOWLEDGE_LOST_ANNOTATION: f"w1={w1.machine_id}"}
        life.world.power_off(w1)
        await life.wish(cluster("m1"), annotations=in_git)
        life.world.power_on(w1)
        await life.wish(cluster("m1", "w1"), annotations=in_git)
        life.world.power_off(w1)
        life.sim.wish(cluster("m1"), annotations=in_git)
        message = await stalled(life, "must be removed and cannot be reached")
        assert "w1" in life.inventory()
        await life.wish(cluster("m1"), annotations=command_in(message))
        assert life.inventory() == ["m1"]

    live(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize("left", [{}, {ROTATE_AUTHORITIES_ANNOTATION: "1"}, {ROTATE_AUTHORITIES_ANNOTATION: "2"}], ids=str)
def test_retire_ends_the_replacement_on_record_whatever_annotations_are_left(monkeypatch, left):
    command = importlib.import_module("sealcluster.cli.commands.rotate_authorities")

    async def scenario(life):
        await life.settled()
        await served(life, ROTATE_AUTHORITIES_ANNOTATION, "1")
        annotate(life, {ROTATE_AUTHORITIES_ANNOTATION: "2"})
        await life.until(lambda r: any(p.reason == "AwaitingApproval" for p in r.problems))
        new = certificates(life.sim.management.pki.ca)[-2]
        annotate(life, left)
        managed = SimpleNamespace(
            is_selected=lambda *_: True,
            read_annotations=lambda *_: ("demo", left),
            annotate=lambda _context, _management, _name, wanted, _lost: annotate(life, {**left, **wanted}),
        )
        monkeypatch.setattr(command, "managed_cluster", managed)
        monkeypatch.setattr(command, "make_context", lambda *_: SimpleNamespace(environment=life.world))
        command.rotate_authorities(None, SimpleNamespace(lost_hosts={}), None, None, "demo", retire=True, yes=True)
        await life.settled()
        await asyncio.sleep(10 * MINUTE)
        assert not rotating(life.sim.management.pki)
        assert certificates(life.sim.management.pki.ca)[0] == new, "no other replacement has followed"

    live(cluster("m1"), scenario)


def test_retire_at_once_ends_the_former_authorities_although_git_removes_the_annotations():
    async def scenario(life):
        await life.settled()
        annotate(life, dict.fromkeys((ROTATE_AUTHORITIES_ANNOTATION, RETIRE_AUTHORITIES_ANNOTATION), f"1{UNLESS_RUNNING}"))
        await life.until(lambda r: r.view.state.rotation.running)
        await life.wish(life.sim.desired.spec)
        assert not rotating(life.sim.management.pki)

    live(cluster("m1"), scenario)


def test_an_older_approval_that_is_put_back_withdraws_no_newer_one():
    async def scenario(life):
        await life.settled()
        life.sim.wish(cluster("m1", "w1", images=images("v1.35.2"), rollout={"approval": "Manual"}), annotations=in_git)
        report = await life.until(lambda r: any(p.reason == "AwaitingApproval" for p in r.problems))
        annotate(life, command_in(report.problems[0].remedy))
        await life.until(lambda r: r.view.updates.updating)
        await life.wish(life.sim.desired.spec, annotations=in_git)

    in_git = {APPROVE_ANNOTATION: "0123456789ab"}
    live(cluster("m1", "w1", images=images()), scenario)


@pytest.mark.thorough
def test_an_approval_and_a_retry_that_are_put_back_begin_nothing_and_a_reverted_commit_is_approved():
    def with_pods(number):
        return cluster("m1", rollout={"approval": "Manual"}, kubeadm={"kubelet": {"maxPods": number}})

    async def approval_of(life, spec, annotations):
        life.sim.wish(spec, annotations=annotations)
        report = await life.until(lambda r: r.view.spec == spec and any(p.reason == "AwaitingApproval" for p in r.problems))
        return command_in(report.problems[0].remedy)

    async def scenario(life):
        await life.settled()
        first = await approval_of(life, with_pods(120), {})
        await life.wish(with_pods(120), annotations=first, retry="1")
        second = await approval_of(life, with_pods(130), first)
        await life.wish(with_pods(130), annotations=second, retry="2")
        await life.wish(with_pods(130), annotations=first, retry="1")
        await asyncio.sleep(10 * MINUTE)
        assert (life.work(), "maxPods: 130" in life.kube.settings) == ({}, True)
        await life.wish(with_pods(120), annotations=first, retry="1")
        assert "maxPods: 120" in life.kube.settings

    live(cluster("m1", kubeadm={"kubelet": {"maxPods": 110}}), scenario)
