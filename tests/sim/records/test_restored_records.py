"""A state record that is older than the cluster (a restored backup): nothing is initialised again, and a person is asked."""

import asyncio

import pytest

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, ROTATE_ENCRYPTION_KEY_ANNOTATION
from sealcluster.pki.encryption import key_names
from sim.planes import simulate_operator
from sim.simulate import cluster, simulate
from simulator import specs
from simulator.management_plane import NAMESPACE
from simulator.model.machine import MANIFESTS
from simulator.simulation import released
from simulator.status_contract import condition

ETCD_MANIFEST = f"{MANIFESTS}/etcd.yaml"


@pytest.mark.parametrize("names", [("m1", "w1"), ("m1", "m2", "m3")], ids=["one master", "three masters"])
def test_a_record_from_before_init_is_no_reason_to_init_again(names):
    async def scenario(sim):
        await sim.settled()
        records = sim.management.history
        old = next(r for r in reversed(records) if r.init.attempt == 0 and "m1" in r.inventory)
        await sim.operators[-1].kill()
        sim.management.state = old.dumps()
        sim.management.version += 1
        sim.work()
        sim.start()
        await asyncio.sleep(1800)
        steps = {step for done in sim.work().values() for step in done}
        assert not steps & {"kubeadm-init", "kubeadm-reset", "kubeadm-join"}, steps
        assert sim.last.blocked
        assert [p.reason for p in sim.last.problems if p.cluster] == ["StateUnreadable"]
        assert not sim.last.ready

        sim.management.state = records[-1].dumps() if records[-1].init.initialized else _newest(records).dumps()
        sim.management.version += 1
        await sim.operators[-1].kill()
        sim.start()
        await sim.settled()

    def _newest(records):
        return next(r for r in reversed(records) if r.init.initialized)

    simulate(cluster(*names), scenario)


@pytest.mark.parametrize(
    ("spec", "is_due", "reason"),
    [
        (specs.spec(1, 1), lambda record: not record.pki_created, "StateUnreadable"),
        (specs.spec(1, 0), lambda record: not record.pki_created, "StateUnreadable"),
        (specs.spec(1, 0), lambda record: record.init.attempt, "PKIInvalid"),
    ],
    ids=["before the CAs", "before the CAs of a single host", "during kubeadm init of a single host"],
)
def test_records_from_the_creation_change_no_host_of_the_running_cluster(spec, is_due, reason):
    """The whole management cluster is restored, with its Secrets. The cluster has got other CAs since."""

    def files(plane):
        return {name: dict(machine.files.entries) for name, machine in plane.model.machines.items()}

    async def tell(plane):
        await plane.until(lambda: plane.record() and is_due(plane.record()), 600)
        old = plane.snapshot()
        await plane.until(plane.ready, 3600)
        plane.annotate(**{ROTATE_AUTHORITIES_ANNOTATION: "1"})
        await plane.until(lambda: condition(plane.object(), "Ready") == ("False", "AwaitingApproval"), 1800)
        plane.annotate(**{RETIRE_AUTHORITIES_ANNOTATION: "1"})
        await plane.until(plane.ready, 1800)
        await plane.processes[-1].kill()
        newest, before, jobs = plane.snapshot(), files(plane), set(plane.jobs())

        m1 = plane.model.machine("m1")
        m1.files.remove(ETCD_MANIFEST)
        await asyncio.sleep(60)
        plane.restore(old)
        plane.start()
        await asyncio.sleep(300)  # without etcd, not even the success of kubeadm init can be recorded
        assert condition(plane.object(), "Stalled") == ("True", "StateUnreadable")
        manifest = before["m1"][ETCD_MANIFEST]
        m1.files.write(ETCD_MANIFEST, manifest.content, manifest.mode)
        await asyncio.sleep(300)
        assert set(plane.jobs()) == jobs
        assert files(plane) == before
        assert condition(plane.object(), "Stalled") == ("True", reason)

        await plane.processes[-1].kill()
        plane.restore(newest)
        plane.start()
        await asyncio.sleep(60)
        assert plane.ready()

    simulate_operator(tell, spec)


def test_secrets_from_before_a_new_encryption_key_do_not_destroy_it():
    """One operator works all the time between the backup and the loss, so no other fencing number tells that the records are old."""

    def on_host(sim):
        return key_names(sim.machine("m2").files.text("/etc/kubernetes/pki/encryption.yaml"))

    async def scenario(sim):
        await sim.settled()
        management = sim.management
        old = management.state, management.pki
        sim.submit(sim.desired.spec, annotations={ROTATE_ENCRYPTION_KEY_ANNOTATION: "1"})
        await sim.until(lambda r: r.view.state.encryption.request == "1" and not r.view.state.encryption.key and r.ready)
        new = management.pki
        await sim.operators[-1].kill()
        management.state, management.pki = old
        management.version += 1
        sim.submit(sim.desired.spec, annotations={})
        sim.model.network.cut.update(("m1", "m2", "m3"))
        for _ in range(3):  # operators that reach no host take the cluster over
            sim.start()
            await asyncio.sleep(60)
            await sim.operators[-1].kill()
        sim.model.network.cut.clear()
        sim.start()
        await asyncio.sleep(1800)
        assert [p.reason for p in sim.last.problems if p.cluster] == ["PKIInvalid"]
        assert on_host(sim) == ("key2", "key1")

        management.pki = new
        await sim.settled()
        assert on_host(sim) == ("key2", "key1")
        assert not sim.last.view.state.from_backup

    simulate(cluster("m1", "m2", "m3"), scenario)


def test_an_older_record_that_is_restored_beside_a_running_operator_is_replaced_by_the_newer_one():
    async def tell(plane):
        key = ("secrets", NAMESPACE, "demo-state")
        backup = plane.kube.store.get(key)["data"]
        await plane.processes[-1].stop()
        plane.start()
        plane.submit(specs.spec(1, 2))
        await plane.until(plane.ready, 1800)
        newest = plane.record()

        restored = plane.kube.store.get(key) | {"data": backup}
        plane.kube.store.update(plane.kube.store.kinds["secrets"], key, restored)
        assert plane.record().fence < newest.fence
        plane.submit(specs.spec(1, 1))  # w2 leaves, which only the newer record knows
        await plane.until(plane.ready, 240)
        await plane.until(lambda: plane.model.machine("w2").owner is None, 600)
        assert plane.record().fence == newest.fence

    simulate_operator(tell, specs.spec(1, 1), ready=True)


@pytest.mark.parametrize(
    ("listed", "reason"),
    [("m1", "RecordsOutdated"), ("m3", "RecordsOutdated"), ("m2", "StateUnreadable")],
    ids=["the spec of that time", "a new host", "the present spec"],
)
def test_records_of_the_first_minute_create_no_second_cluster_after_their_host_has_left(listed, reason):
    async def scenario(sim):
        store = sim.management
        await sim.until(lambda report: report.view.pki is not None and report.view.hosts["m1"].done("rootfs"), 600)
        backup = store.state, store.pki, store.kubeconfig
        await sim.settled()
        await sim.apply(cluster("m2"))
        await sim.operators[-1].kill()
        (store.state, store.pki, store.kubeconfig), store.version = backup, store.version + 1
        sim.submit(cluster(listed))
        sim.work()
        sim.start()
        await asyncio.sleep(600)
        assert (sim.work(), [problem.reason for problem in sim.last.problems if problem.cluster]) == ({}, [reason])
        assert list(store.history[-1].inventory) == ["m1"]

    simulate(cluster("m1"), scenario)


def test_the_deletion_ends_the_wait_for_a_host_that_was_reset_during_the_creation():
    async def scenario(sim):
        await sim.until(lambda report: any(entry.seen_claimed for entry in report.view.state.inventory.values()), 600)
        await sim.operators[-1].kill()
        machine = sim.machine("m1")
        identity = machine.machine_id, machine.host_key
        sim.model.reinstall(machine)
        machine.machine_id, machine.host_key = identity
        sim.start()
        report = await sim.until(lambda report: report.blocked, 600)
        assert "set spec.deletionPolicy to Reset" in report.view.hold.problem.remedy
        sim.submit(sim.desired.spec, deleting=True)
        await sim.until(released, 600)
        assert sim.clean("m1", "w1") == []

    simulate(cluster("m1", "w1"), scenario)
