"""Old records and a second manager change nothing. A person takes the cluster over, and no key is lost on the way."""

import asyncio
import copy
from dataclasses import replace

import pytest

from sealcluster.api import (
    RESTORE_ANNOTATION,
    RETIRE_AUTHORITIES_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    SNAPSHOT_ANNOTATION,
    TAKE_OVER_ANNOTATION,
    Reason,
    SealClusterStatus,
)
from sealcluster.core.authorities import replaced, rotating
from sealcluster.core.generation import Generation
from sealcluster.core.key_files import ENCRYPTION_FILE, SERVICE_ACCOUNT_FILES
from sealcluster.core.state import StateRecord
from sealcluster.pki.encryption import encryption_config, key_names, with_first_key, with_key
from sealcluster.status.builder import status_of
from sim.lives import cluster, job_runs, live, rows
from sim.updates import images, versions
from simulator import scenarios, specs
from simulator.fake_management import FakeManagement
from simulator.model import certificate_texts
from simulator.model.file_ops import certificate_path
from simulator.model.machine import KUBELET_AUTHORITY

MORE_PODS = {"kubeadm": {"kubelet": {"maxPods": 200}}}
SOURCES = pytest.mark.parametrize("recovered", [True, False], ids=["recover", "restored management cluster"])


def backup_of(life):
    management = life.sim.management
    return management.state, management.pki, management.kubeconfig, life.sim.desired.spec


async def bring_back(life, backup, *, recovered=True, spec=None, **more):
    """Replace all records by those of the backup, and start a new operator."""
    management = life.sim.management
    await life.sim.operators[-1].kill()
    state, management.pki, management.kubeconfig, old_spec = backup
    management.state = replace(StateRecord.loads(state), from_backup=recovered).dumps()
    management.version += 1
    life.sim.wish(spec or old_spec, **more)
    life.work()
    life.begin()


async def stopped(life):
    """The problem of the hold, after a time in which nothing but snapshots has run on any machine."""
    await asyncio.sleep(600)
    assert {step for steps in life.work().values() for step in steps if not step.startswith("etcd-snapshot")} == set()
    assert life.last.blocked, life.why()
    problem = life.last.view.hold.problem
    assert problem.message in life.last.conditions["Ready"].message
    return problem


def take_over(life, **annotations):
    """Do what the status says."""
    status = status_of(life.last, SealClusterStatus())
    stalled = next(condition for condition in status.conditions if condition.type == "Stalled")
    assert f"{TAKE_OVER_ANNOTATION}={status.take_over};" in stalled.message
    desired = life.sim.desired
    annotations = {**desired.annotations, **annotations, TAKE_OVER_ANNOTATION: status.take_over}
    life.sim.wish(desired.spec, annotations=annotations, deleting=desired.deleting)
    return annotations


def keys_on(life, *names):
    return {key_names(life.machine(name).files.text(ENCRYPTION_FILE)) for name in names}


@SOURCES
def test_old_records_take_back_no_setting_and_join_no_released_machine(recovered):
    async def scenario(life):
        await life.settled()
        backup = backup_of(life)
        await life.wish(cluster("m1", "w1", **MORE_PODS))
        await bring_back(life, backup, recovered=recovered)
        problem = await stopped(life)
        assert problem.reason == Reason.RECORDS_OUTDATED
        assert "spec.hosts, another spec.kubeadm, released machines that would join again (w2)" in problem.message
        assert (life.clean("w2"), "maxPods: 200" in life.kube.settings) == ([], True)

        annotations = take_over(life)
        await life.settled()
        assert (life.nodes(), "maxPods: 200" in life.kube.settings) == (["m1", "w1", "w2"], False)

        await life.wish(cluster("m1", "w1"), annotations=annotations)
        life.world.power_off(life.machine("w2"))
        await bring_back(life, backup, recovered=recovered, annotations=annotations)  # Git still has the annotation
        assert "another manager" in (await stopped(life)).message

    live(cluster("m1", "w1", "w2"), scenario)


def test_the_records_of_a_cluster_that_was_deleted_since_claim_no_machine():
    async def scenario(life):
        await life.settled()
        backup = backup_of(life)
        life.sim.wish(life.sim.desired.spec, deleting=True)
        await life.until(lambda _: False)  # until the operator has finished
        await bring_back(life, backup, recovered=False)
        assert "released machines that would join again (m1, w1)" in (await stopped(life)).message
        assert life.clean("m1", "w1") == []

    live(cluster("m1", "w1"), scenario)


LABELLED = specs.spec(hosts=[{**row, "labels": {"zone": "a"}} for row in rows("m1", "w1")])


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("later", "difference"),
    [
        (LABELLED, "another spec.hosts"),
        (cluster("m1", "m2", "m3", "w1"), "Nodes that the records lack (m2, m3)"),
        (cluster("m1", "w1", images=images("v1.35.2")), "another spec.images"),
    ],
    ids=["label", "members", "upgrade"],
)
def test_old_records_go_on_by_themselves_once_they_have_the_newest_spec(later, difference):
    async def scenario(life):
        await life.settled()
        backup = backup_of(life)
        await life.wish(later)
        before = life.nodes(), life.voters(), versions(life)
        await bring_back(life, backup, recovered=False)
        assert difference in (await stopped(life)).message
        await life.wish(later)
        assert (life.nodes(), life.voters(), versions(life)) == before
        assert life.inventory() == life.nodes()

    live(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
def test_hosts_that_old_records_lack_are_taken_up_while_they_wait_for_an_upgrade():
    async def scenario(life):
        await life.settled()
        backup = backup_of(life)
        await life.wish(cluster("m1", "m2", "w1"))
        await bring_back(life, backup, spec=cluster("m1", "m2", "w1", images=images("v1.35.2")))
        await life.until(lambda r: r.blocked)
        take_over(life)
        await life.settled(1800)
        assert (life.inventory(), set(versions(life).values())) == (["m1", "m2", "w1"], {frozenset({"v1.35.2"})})

    live(cluster("m1"), scenario)


def second_manager(life):
    """Recover the records into a new management cluster. Returns the simulation of the old one."""
    old = copy.copy(life.sim)
    old.operators, old.on_report = [], lambda _report: None
    new = life.sim.management = FakeManagement(life.sim.name)
    new.state = replace(StateRecord.loads(old.management.state), from_backup=True).dumps()
    new.pki, new.kubeconfig = old.management.pki, old.management.kubeconfig
    return old


@pytest.mark.parametrize("settings", [{}, MORE_PODS], ids=["same spec", "other spec"])
def test_a_manager_that_comes_back_takes_snapshots_and_shuts_nobody_out(settings):
    async def scenario(life):
        await life.settled()
        await life.sim.operators[-1].kill()
        old = second_manager(life)
        life.begin()
        await life.wish(cluster("m1", "w1", **settings))
        life.work()
        old.management.state = replace(StateRecord.loads(old.management.state), fence=500).dumps()  # many restarts
        old.wish(old.desired.spec, annotations={SNAPSHOT_ANNOTATION: "now"})
        returned = old.start()
        try:
            await asyncio.sleep(600)
            assert life.work() == {"m1": ["etcd-snapshot-request"]}
            assert "another manager (operator-2." in returned.last.conditions["Ready"].message
            await life.wish(cluster("m1", "w1", "w2", **settings), annotations={SNAPSHOT_ANNOTATION: "another"})

            await asyncio.sleep(200)
            old.wish(old.desired.spec, deleting=True)
            await asyncio.sleep(600)
            assert (returned.last.blocked, life.last.ready, life.nodes()) == (True, True, ["m1", "w1", "w2"])
            assert len(life.machine("m1").snapshots) == 2
        finally:
            await returned.kill()

    live(cluster("m1", "w1"), scenario)


async def rotate_by_hand(life):
    management = life.sim.management
    for edit in (lambda text: with_key(text, "mine", life.sim.certs.encryption_key()), lambda text: with_first_key(text, "mine")):
        management.pki = replace(management.pki, encryption=edit(management.pki.encryption))
        await asyncio.sleep(120)
    assert keys_on(life, "m1") == {("mine", "key1")}


@pytest.mark.parametrize("restored", ["all records", "only the keys", "all records of an earlier release"])
def test_the_key_in_use_stays_on_the_hosts_and_is_imported(restored):
    async def scenario(life):
        await life.settled()
        state, *rest = backup_of(life)
        await rotate_by_hand(life)
        if restored == "only the keys":
            state = life.sim.management.state
        elif restored == "all records of an earlier release":
            state = replace(StateRecord.loads(state), generation="", earlier_generations=()).dumps()
            for machine in life.world.machines.values():
                machine.generation = None
        await bring_back(life, (state, *rest), recovered=False)
        problem = await stopped(life)
        assert (problem.reason, f"keys on m1: {ENCRYPTION_FILE}" in problem.message) == (Reason.PKI_INVALID, True)
        take_over(life)
        await life.settled()
        assert {key_names(life.sim.management.pki.encryption)} == keys_on(life, "m1", "m2") == {("mine", "key1")}

    live(cluster("m1", "m2"), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("records", ["recovered", "the newest"])
def test_a_service_account_key_that_a_person_has_replaced_on_the_hosts_is_imported(records):
    async def scenario(life):
        await life.settled()
        backup = backup_of(life)
        new = tuple(certificate_texts.write(kind, by="a person") for kind in ("PUBLIC KEY", "PRIVATE KEY"))
        for name in ("m1", "m2"):
            for path, text in zip(SERVICE_ACCOUNT_FILES, new, strict=True):
                life.machine(name).files.write(path, text.encode())
        await bring_back(life, backup, recovered=records == "recovered")
        problem = await stopped(life)
        assert (problem.reason, "keys on m1: /etc/kubernetes/pki/sa.key" in problem.message) == (Reason.PKI_INVALID, True)
        annotations = take_over(life)
        await life.wish(cluster("m1", "m2", "m3"), annotations=annotations)
        on_hosts = {tuple(map(life.machine(name).files.text, SERVICE_ACCOUNT_FILES)) for name in life.voters()}
        assert on_hosts == {life.sim.management.pki.sa} == {new}

    live(cluster("m1", "m2"), scenario)


def test_a_key_that_a_person_removes_keeps_a_copy_on_the_hosts():
    async def scenario(life):
        await life.settled()
        await rotate_by_hand(life)
        management, files = life.sim.management, life.machine("m1").files
        both = management.pki.encryption
        secret = both.partition("name: mine")[2].split()[1]
        management.pki = replace(management.pki, encryption=encryption_config(secret).replace("key1", "mine"))
        await asyncio.sleep(120)
        assert (keys_on(life, "m1"), life.last.ready) == ({("mine",)}, True)
        assert both in [files.text(path) for path in files.entries if path.startswith(f"{ENCRYPTION_FILE}.replaced-")]

    live(cluster("m1"), scenario)


def failing_handshakes(life):
    """Pairs of a kubelet and an API server whose certificate it does not trust."""
    served = {n: certificate_texts.read(life.machine(n).files.text(certificate_path("apiserver"))) for n in life.voters()}
    trusted = {m.name: certificate_texts.identity(m.files.text(KUBELET_AUTHORITY)) for m in life.world.machines.values()}
    return [(k, s) for k, ca in trusted.items() for s, found in served.items() if ca not in (found["issuer"], found["link"])]


@pytest.mark.thorough
@pytest.mark.parametrize("stage", ["before the retirement", "one host has changed", "after the retirement"])
def test_new_authorities_are_imported_at_each_stage_of_their_rotation(stage):
    rotate, retire = {ROTATE_AUTHORITIES_ANNOTATION: "1"}, {RETIRE_AUTHORITIES_ANNOTATION: "1"}

    async def scenario(life):
        await life.settled()
        backup, spec = backup_of(life), life.sim.desired.spec
        life.sim.wish(spec, annotations=rotate)
        await life.until(lambda r: any(p.reason == Reason.AWAITING_APPROVAL for p in r.problems))
        if stage != "before the retirement":
            life.sim.wish(spec, annotations=rotate | retire)
            await life.until(lambda r: r.view.hosts["m1"].done("trust-authorities"))
        if stage == "after the retirement":
            await life.settled()
        newest = life.sim.management.pki
        await bring_back(life, backup, annotations=rotate)
        assert (await stopped(life)).reason == Reason.PKI_INVALID
        assert failing_handshakes(life) == []

        annotations = take_over(life)
        await asyncio.sleep(600)
        assert (life.sim.management.pki, failing_handshakes(life)) == (newest, [])
        await life.wish(cluster("m1", "m2", "m3", "w1", "w2"), annotations=annotations | retire)
        await life.until(lambda r: r.ready and not rotating(r.view.pki))
        assert (replaced(life.sim.management.pki), failing_handshakes(life)) == (True, [])
        assert life.sim.management.pki.ca[1] in newest.ca[1], "the request was served before"

    live(cluster("m1", "m2", "m3", "w1"), scenario)


@pytest.mark.thorough
def test_a_restore_that_newer_records_have_served_does_not_run_again():
    async def scenario(life):
        await life.settled()
        annotations = {RESTORE_ANNOTATION: await scenarios.take_snapshots(life.sim)}
        backup = backup_of(life)
        life.sim.wish(life.sim.desired.spec, annotations=annotations)
        await life.until(lambda r: r.ready and r.view.state.restore.request and not r.view.state.restore.running)
        await bring_back(life, backup)
        assert "a later restore of etcd" in (await stopped(life)).message
        take_over(life)
        await life.settled()
        life.sim.wish(life.sim.desired.spec, annotations=annotations)  # Git comes later
        await asyncio.sleep(300)
        assert [step for step in life.work().get("m1", ()) if "restore" in step] == []
        assert (life.last.ready, life.last.view.state.init.etcd_cluster_id) == (True, life.kube.etcd.id)

    live(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("step", "known"), [("etcd-restore-stop", True), ("etcd-restore-start", True), ("etcd-restore", False), ("etcd-restore-refresh", False)]
)
def test_a_restore_that_newer_records_have_begun_comes_to_its_end(step, known):
    async def scenario(life):
        await life.settled()
        request = await scenarios.take_snapshots(life.sim)
        backup = backup_of(life)
        life.sim.wish(life.sim.desired.spec, annotations={RESTORE_ANNOTATION: request})
        await job_runs(life.sim, "m2" if step == "etcd-restore-start" else "m1", step)
        await bring_back(life, backup, annotations={RESTORE_ANNOTATION: request} if known else {})
        await life.until(lambda r: r.view.hold and r.view.hold.take_over and r.blocked)
        annotations = take_over(life)
        if step == "etcd-restore":
            await life.until(lambda r: any("ask for one again: sealcluster restore" in p.remedy for p in r.problems), 600)
            life.sim.wish(life.sim.desired.spec, annotations=annotations | {RESTORE_ANNOTATION: f"{request}@again"})
        await life.settled(1200)
        assert (life.voters(), life.last.view.state.init.etcd_cluster_id) == (["m1", "m2", "m3"], life.kube.etcd.id)
        assert "etcd-restore-refresh" in life.work()["m1"]

    live(cluster("m1", "m2", "m3"), scenario)


@pytest.mark.thorough
def test_a_lagging_host_is_no_difference_and_does_not_hide_one():
    async def scenario(life):
        await life.settled()
        backup = backup_of(life)
        life.world.network.cut.add("m3")
        life.sim.wish(cluster("m1", "m2", "m3", "w1", etcd={"snapshots": {"keep": 9}}))
        await asyncio.sleep(120)
        assert life.machine("m3").generation.number < life.machine("m1").generation.number
        await bring_back(life, backup, recovered=False)
        assert "another spec.etcd" in (await stopped(life)).message

        life.world.network.cut.clear()
        life.world.network.cut.update(("m1", "m2"))
        await life.sim.operators[-1].kill()
        life.begin()
        assert "another spec.etcd" in (await stopped(life)).message
        life.world.network.cut.clear()
        life.world.network.cut.add("m3")
        await asyncio.sleep(400)
        take_over(life)
        await life.until(lambda r: r.view.hold is None)
        life.world.network.cut.clear()
        await life.settled()
        await asyncio.sleep(120)
        assert life.machine("m3").generation == life.machine("m1").generation

    live(cluster("m1", "m2", "m3", "w1"), scenario)


def test_a_worker_cannot_stop_the_cluster_with_a_generation_of_its_own():
    async def scenario(life):
        await life.settled()
        life.machine("w1").generation = Generation(900, "somebody", proof=life.machine("m1").generation.proof)
        await asyncio.sleep(120)
        assert (life.last.ready, life.last.view.hold) == (True, None)
        life.sim.wish(cluster("m1", "w1", **MORE_PODS))
        report = await life.until(lambda r: r.problems)
        assert ([p.host for p in report.problems], "maxPods: 200" in life.kube.settings) == (["w1"], True)

    live(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("effect", range(2, 7))
def test_a_take_over_survives_a_crash_at_any_effect(effect):
    async def scenario(life):
        await life.settled()
        backup = backup_of(life)
        await rotate_by_hand(life)
        await life.wish(cluster("m1", **MORE_PODS))
        await bring_back(life, backup)
        await life.until(lambda r: r.blocked)
        await life.sim.operators[-1].kill()
        take_over(life)
        await life.sim.run_until(lambda r: r.ready, 3600, effect, "after")
        assert (keys_on(life, "m1"), "maxPods: 200" in life.kube.settings) == ({("mine", "key1")}, False)

    live(cluster("m1"), scenario)
