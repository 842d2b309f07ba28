"""Data of which one host has the only copy: they are named, their host leaves only when told to, and cleaning spares them."""

import asyncio
import json
from dataclasses import replace

import pytest

from labkit.age import other_warnings, without_age
from sealcluster.api import ACKNOWLEDGE_DATA_ANNOTATION, ACKNOWLEDGE_LOST_ANNOTATION, Reason, SealClusterStatus
from sealcluster.cli.output import plan_table
from sealcluster.core.errors import TransientError
from sealcluster.core.objects import ObjectId
from sealcluster.engine import Engine
from sealcluster.status.builder import status_of
from sim.simulate import cluster, rows, simulate
from simulator import add_ons, specs
from simulator.model.volumes import add_local_volume
from simulator.model.workload import ModelWorkload
from simulator.specs import OS_UPDATES

MINUTE = 60.0
HOSTS = ("m1", "w1", "w2")
ACKNOWLEDGED = {ACKNOWLEDGE_DATA_ANNOTATION: "w1"}
STRANDED = "w1 is removed, and only it has the data of these PVCs: default/data"


async def with_volume(sim, **more):
    await sim.settled()
    add_local_volume(add_ons.api(sim), "w1", "data", pod="db", **more)


async def stalled(sim, reason):
    """Return the problem with this reason, once it has held the cluster for some minutes."""
    await sim.until(lambda report: any(problem.reason is reason for problem in report.problems), 5 * MINUTE)
    await asyncio.sleep(3 * MINUTE)
    assert sim.last.blocked, sim.why()
    assert not any(node.unschedulable for node in sim.kube.nodes.values())
    return next(problem for problem in sim.last.problems if problem.reason is reason)


async def plan(sim, spec):
    """Return what `sealcluster plan` prints for this spec."""
    desired = replace(sim.desired, spec=spec, generation=sim.desired.generation + 1)
    report = await Engine(desired, sim.operators[-1].engine._ports, holder="reader", listener=lambda _report: None).plan()
    return "\n".join(plan_table.lines(report))


def test_a_removal_waits_for_an_acknowledgement_that_names_the_host_and_counts_once():
    async def scenario(sim):
        await with_volume(sim)
        assert STRANDED in await plan(sim, cluster("m1", "w2"))
        sim.submit(cluster("m1", "w2"), annotations={ACKNOWLEDGE_DATA_ANNOTATION: "w2,true"})
        await stalled(sim, Reason.DATA_NEEDS_ACKNOWLEDGEMENT)
        assert without_age(status_of(sim.last, SealClusterStatus()).warnings) == (STRANDED,)
        await sim.apply(cluster(*HOSTS))
        assert sim.work() == {}, "putting it back costs nothing"
        await sim.apply(cluster("m1", "w2"), annotations=ACKNOWLEDGED)
        assert (sim.nodes(), sim.clean("w1")) == (["m1", "w2"], [])

        await sim.apply(cluster(*HOSTS), annotations=ACKNOWLEDGED)
        sim.submit(cluster("m1", "w2"), annotations=ACKNOWLEDGED)
        assert (await stalled(sim, Reason.DATA_NEEDS_ACKNOWLEDGEMENT)).remedy.endswith(f"{ACKNOWLEDGE_DATA_ANNOTATION}=w1@again")
        await sim.apply(cluster("m1", "w2"), annotations={ACKNOWLEDGE_DATA_ANNOTATION: "w1@again"})

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("spec", "change"),
    [
        (cluster(*HOSTS, roles={"w1": ["control-plane"]}), "gets another role"),
        (specs.spec(hosts=[{**row, "name": row["name"].replace("w1", "db")} for row in rows(*HOSTS)]), "is renamed to db"),
    ],
    ids=["role", "name"],
)
def test_another_role_or_name_waits_too(spec, change):
    async def scenario(sim):
        await with_volume(sim)
        sim.submit(spec)
        problem = await stalled(sim, Reason.DATA_NEEDS_ACKNOWLEDGEMENT)
        assert problem.message == f"w1 {change}, and only it has the data of the PVC default/data"
        await sim.apply(spec, annotations=ACKNOWLEDGED)

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize(("policy", "waits"), [(None, True), ("Warn", False)])
def test_a_cluster_that_was_created_without_the_guard_waits_too_unless_its_spec_says_warn(policy, waits):
    async def scenario(sim):
        await with_volume(sim)
        await sim.operators[-1].kill()
        sim.management.state = json.dumps(json.loads(sim.management.state) | {"guards_volumes": False})
        sim.submit(cluster("m1", "w2", rollout={"localVolumes": policy}))
        sim.start()
        first = await sim.until(lambda report: report.plans["remove-hosts"].actions or report.problems)
        assert other_warnings(first.view) == (STRANDED,)
        await (stalled(sim, Reason.DATA_NEEDS_ACKNOWLEDGEMENT) if waits else sim.settled())

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_hosts_without_claims_lost_hosts_and_deleted_nodes_need_no_acknowledgement():
    async def scenario(sim):
        await with_volume(sim)
        await sim.apply(cluster("m1", "w1"))
        del sim.kube.nodes["w1"]
        await sim.until(lambda report: report.view.leaving)
        await sim.settled()
        sim.model.power_off(sim.machine("w1"))
        await sim.apply(cluster("m1"), annotations={ACKNOWLEDGE_LOST_ANNOTATION: f"w1={sim.machine('w1').machine_id}"})

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_no_removal_begins_while_the_volumes_cannot_be_read(monkeypatch):
    async def refuse(*_arguments):
        raise TransientError("listing: 500")

    async def scenario(sim):
        await sim.settled()
        with monkeypatch.context() as patched:
            patched.setattr(ModelWorkload, "list_objects", refuse)
            sim.submit(cluster("m1"))
            report = await sim.until(lambda report: report.blocked)
            assert "waiting for a check of its PersistentVolumes" in report.problems[0].message
        await sim.settled()

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("deleting", [False, True], ids=["removal", "deletion"])
def test_a_host_is_not_cleaned_while_that_would_delete_a_volume(deleting):
    async def scenario(sim):
        await with_volume(sim, path="/var/lib/kubelet/volumes/data")
        sim.work()
        sim.submit(cluster(*HOSTS) if deleting else cluster("m1", "w2"), deleting=deleting, annotations=ACKNOWLEDGED)
        problem = await stalled(sim, Reason.DATA_IN_THE_WAY)
        assert "would delete /var/lib/kubelet, and with it the volume pv-data of the PVC default/data" in problem.message
        assert not any("clean" in steps for steps in sim.work().values())
        add_ons.api(sim).delete(ObjectId("v1", "PersistentVolume", "", "pv-data"))
        await sim.until(lambda report: "w1" not in report.view.state.inventory)

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_a_volume_holds_a_deletion_while_the_api_or_its_host_is_out_of_sight():
    async def scenario(sim):
        await with_volume(sim, path="/var/lib/kubelet/volumes/data")
        sim.work()
        sim.submit(cluster(*HOSTS), deleting=True)
        await stalled(sim, Reason.DATA_IN_THE_WAY)
        sim.workloads.failing = True
        await asyncio.sleep(3 * MINUTE)
        sim.workloads.failing = False
        sim.model.network.cut.add("w1")
        await asyncio.sleep(3 * MINUTE)
        assert not any("clean" in steps for steps in sim.work().values())

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_without_the_api_a_volume_holds_a_deletion_over_a_retry_and_a_restart_until_it_is_given_up():
    async def scenario(sim):
        await with_volume(sim, path="/var/lib/kubelet/volumes/data")
        sim.work()
        sim.submit(cluster(*HOSTS), deleting=True)
        await stalled(sim, Reason.DATA_IN_THE_WAY)
        sim.workloads.failing = True
        sim.submit(cluster(*HOSTS), deleting=True, retry="now")
        await asyncio.sleep(3 * MINUTE)
        assert not any("clean" in steps for steps in sim.work().values()), "after a retry"
        await sim.operators[-1].kill()
        sim.start()
        await asyncio.sleep(3 * MINUTE)
        assert not any("clean" in steps for steps in sim.work().values()), "after a restart"

        problem = await stalled(sim, Reason.DATA_IN_THE_WAY)
        sim.submit(cluster(*HOSTS), deleting=True, annotations={ACKNOWLEDGE_DATA_ANNOTATION: problem.remedy.rpartition("=")[2]})
        await sim.until(lambda report: report.released)

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_pods_that_cannot_move_are_named_and_the_only_worker_is_not_said_to_be_drained():
    away = "these pods are away while w1 is drained, because their volumes are only there: default/db"

    async def scenario(sim):
        await with_volume(sim)
        assert away in await plan(sim, cluster(*HOSTS, rollout=OS_UPDATES))
        sim.submit(cluster(*HOSTS, rollout=OS_UPDATES))
        report = await sim.until(lambda report: any(a.host == "w1" and a.type.name == "reboot" for a in report.running.values()))
        assert other_warnings(report.view) == (away,)
        assert other_warnings((await sim.settled()).view) == ()

        await sim.apply(cluster("m1", "w1"))
        sim.kube.blocked_evictions["w1"] = "pod default/db: its disruption budget allows none"
        upgraded = specs.upgraded(cluster("m1", "w1"))
        shown = await plan(sim, upgraded)
        assert "begin the update without a drain: its pods stay and may restart" in shown
        assert "will be blocked" not in shown
        assert away not in shown
        await sim.apply(upgraded)

    simulate(cluster(*HOSTS), scenario)
