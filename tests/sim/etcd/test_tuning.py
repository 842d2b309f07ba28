"""etcd's quota, timeouts and metrics address change member by member, and a value with which it does not start is taken back."""

import asyncio

import pytest

from sealcluster.api import APPROVE_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.status import ConditionStatus
from sealcluster.core.journal_steps import ETCD_QUOTA_JOB, SETTINGS_JOB
from sealcluster.rules.rollout.approval import plan_digest
from sim.etcd.common import MINUTE, restore, snapshot, stalled
from sim.simulate import cluster, job_runs, rows, simulate
from sim.updates.common import Watch, images, push, steps
from simulator import specs
from simulator.model import etcd_tuning, kubelet
from simulator.model.etcd import MIB

THREE = ("m1", "m2", "m3")
LARGE = {"quota-backend-bytes": str(8192 * MIB)}
REFUSED = {"heartbeat-interval": "500"}


def tuned(flags, hosts=THREE, **more):
    etcd = {"local": {"extraArgs": [{"name": name, "value": value} for name, value in flags.items()]}}
    return cluster(*hosts, kubeadm={"cluster": {"etcd": etcd}}, **more)


def have(sim, flags, hosts=THREE):
    return all(etcd_tuning.of(sim.machine(name)) == flags for name in hosts)


def test_flags_are_set_and_removed_member_by_member():
    async def scenario(sim):
        await sim.settled()
        flags = {**LARGE, **REFUSED, "election-timeout": "5000", "listen-metrics-urls": "http://0.0.0.0:2381"}
        watch = Watch(sim)
        await sim.apply(tuned(flags))
        assert have(sim, flags)
        await sim.apply(cluster(*THREE))
        watch.stop()
        assert have(sim, {})
        assert (watch.most, watch.silent) == (1, 0)
        await sim.assert_new_operator_is_idle()

    simulate(cluster(*THREE), scenario)


def test_a_new_member_gets_the_quota_that_people_have_raised_by_hand():
    async def scenario(sim):
        await sim.settled()
        for name in THREE:
            etcd_tuning.put(sim.machine(name), LARGE)
            await asyncio.sleep(MINUTE)
        sim.kube.etcd.write(3000 * MIB)
        await asyncio.sleep(2 * MINUTE)
        await sim.apply(cluster("m1", "m2", "m4"))
        sim.kube.etcd.write(1000)
        assert not sim.kube.etcd.alarms
        assert have(sim, LARGE, ("m1", "m2", "m4"))

    simulate(cluster(*THREE), scenario)


def test_a_refused_value_is_tried_once_and_a_new_host_does_not_get_it():
    async def scenario(sim):
        await sim.settled()
        sim.work()
        sim.submit(tuned(REFUSED))
        message = await stalled(sim, "m1 has returned to its former settings")
        assert "etcd keeps crashing (exit code 1): --election-timeout[1000ms] should be at least" in message
        await asyncio.sleep(20 * MINUTE)
        assert {name: steps.count(SETTINGS_JOB) for name, steps in sim.work().items() if SETTINGS_JOB in steps} == {"m1": 1}
        assert sim.last.conditions[C.AVAILABLE].status is ConditionStatus.TRUE
        sim.submit(tuned(REFUSED, (*THREE, "m4")))
        await sim.until(lambda report: "m4" in sim.voters() and not report.running)
        assert have(sim, {}, (*THREE, "m4"))
        await sim.apply(tuned(LARGE, (*THREE, "m4")))
        assert have(sim, LARGE, (*THREE, "m4"))

    simulate(cluster(*THREE), scenario)


@pytest.mark.sampled
def test_a_lone_host_that_loses_power_with_a_refused_value_comes_back():
    async def scenario(sim):
        await sim.settled()
        sim.submit(tuned(REFUSED, ["m1"]))
        await job_runs(sim, "m1", SETTINGS_JOB)
        assert have(sim, REFUSED, ["m1"])
        sim.model.power_off(sim.machine("m1"))
        await asyncio.sleep(MINUTE)
        sim.model.power_on(sim.machine("m1"))
        await stalled(sim, "has returned to its former settings")
        await sim.apply(cluster("m1"))
        assert have(sim, {}, ["m1"])

    simulate(cluster("m1"), scenario)


async def power_cut_in_trial(sim, next_spec):
    """Cuts the power of m1 while its etcd has the refused value, and edits the spec before the power is back."""
    await job_runs(sim, "m1", SETTINGS_JOB)
    assert have(sim, REFUSED, ["m1"])
    sim.model.power_off(sim.machine("m1"))
    sim.submit(next_spec)
    await asyncio.sleep(MINUTE)
    sim.model.power_on(sim.machine("m1"))


def forbid_claims_of_edits(sim):
    def check(report):
        assert not [problem.message for problem in report.problems if "was edited" in problem.message]

    sim.each.append(check)


@pytest.mark.parametrize(
    ("hosts", "kubeadm"),
    [
        pytest.param(["m1"], {}, id="a lone host"),
        pytest.param(THREE, {}, id="three hosts", marks=pytest.mark.thorough),
        pytest.param(THREE, {"kubelet": {"maxPods": 80}}, id="with a drain", marks=pytest.mark.thorough),
    ],
)
def test_etcd_comes_back_if_a_refused_value_is_undone_after_a_power_cut_in_its_trial(hosts, kubeadm):
    async def scenario(sim):
        await sim.settled()
        forbid_claims_of_edits(sim)
        sim.submit(tuned(REFUSED, hosts))
        await power_cut_in_trial(sim, cluster(*hosts, kubeadm=kubeadm))
        await sim.settled()
        assert have(sim, {}, hosts)

    simulate(cluster(*hosts), scenario)


@pytest.mark.parametrize("hosts", [["m1"], pytest.param(THREE, marks=pytest.mark.thorough)], ids=" ".join)
def test_etcd_comes_back_after_a_power_cut_in_a_trial_although_the_next_edit_needs_a_drain(hosts):
    async def scenario(sim):
        await sim.settled()
        push(sim, "v1.34.5")
        sim.submit(tuned(REFUSED, hosts))
        await power_cut_in_trial(sim, cluster(*hosts, images=images("v1.34.5")))
        assert (await sim.settled()).view.state.version == "v1.34.5"
        assert have(sim, {}, hosts)

    simulate(cluster(*hosts), scenario)


def test_other_flags_need_their_approval_also_after_a_power_cut_in_a_trial():
    manual = {"approval": "Manual"}

    async def approve(sim, flags):
        await asked(sim)
        sim.submit(tuned(flags, ["m1"], rollout=manual), annotations={APPROVE_ANNOTATION: plan_digest(sim.last.view)})

    async def asked(sim):
        generation = sim.desired.generation
        await sim.until(lambda r: r.view.generation == generation and any(p.reason == Reason.AWAITING_APPROVAL for p in r.problems))

    async def scenario(sim):
        await sim.settled()
        sim.submit(tuned(REFUSED, ["m1"], rollout=manual))
        await approve(sim, REFUSED)
        await power_cut_in_trial(sim, tuned(LARGE, ["m1"], rollout=manual))
        await asyncio.sleep(10 * MINUTE)
        assert have(sim, {}, ["m1"]) and sim.last.view.cluster.reachable
        await approve(sim, LARGE)
        await sim.settled()
        assert have(sim, LARGE, ["m1"])

    simulate(cluster("m1", rollout=manual), scenario)


@pytest.mark.thorough
def test_the_raise_of_a_full_etcds_quota_is_repeated_after_a_power_cut():
    async def scenario(sim):
        await sim.settled()
        forbid_claims_of_edits(sim)
        sim.kube.etcd.alarm = True
        await stalled(sim, "Or raise quota-backend-bytes")
        machine = sim.machine("m1")
        former = machine.manifest_copies["etcd.yaml"]
        sim.submit(tuned(LARGE))
        await job_runs(sim, "m1", ETCD_QUOTA_JOB)
        for _ in range(3000):
            if have(sim, LARGE, ["m1"]):
                break
            await asyncio.sleep(0.05)
        sim.model.power_off(machine)
        assert (have(sim, LARGE, ["m1"]), machine.manifest_copies["etcd.yaml"]) == (True, former)
        await asyncio.sleep(MINUTE)
        sim.model.power_on(machine)
        await job_runs(sim, "m1", SETTINGS_JOB)
        assert etcd_tuning.in_manifest(machine.manifest_copies["etcd.yaml"]) == LARGE, "that job would return to the former quota"
        report = await sim.settled()
        assert (have(sim, LARGE), report.view.hosts["m1"].done(ETCD_QUOTA_JOB)) == (True, True)

    simulate(cluster(*THREE), scenario)


@pytest.mark.thorough
def test_a_host_that_was_drained_for_kubelet_settings_takes_pods_again_after_its_etcd_has_refused():
    def edited(flags):
        etcd = {"local": {"extraArgs": [{"name": name, "value": value} for name, value in flags.items()]}}
        hosts = [row | {"kubelet": {"maxPods": 80} if row["name"] == "m1" else None} for row in rows(*THREE, "w1")]
        return specs.spec(hosts=hosts, kubeadm={"cluster": {"etcd": etcd}})

    async def scenario(sim):
        await sim.settled()
        taken = steps(sim)
        sim.submit(edited(REFUSED))
        await stalled(sim, "m1 has returned to its former settings")
        await asyncio.sleep(10 * MINUTE)
        assert (taken, sim.kube.nodes["m1"].unschedulable) == (["drain m1", "configure m1"], False)
        assert not any(map(sim.machine("m1").files.exists, (kubelet.OWN_PATCH, kubelet.FORMER)))
        await sim.apply(edited(LARGE))
        assert taken[2:4] == ["drain m1", "configure m1"]

    simulate(cluster(*THREE, "w1"), scenario)


def test_a_full_etcd_gets_a_higher_quota_which_outlasts_an_upgrade_in_the_same_edit_and_a_restore():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        sim.kube.etcd.alarm = True
        await stalled(sim, "Or raise quota-backend-bytes")
        sim.work()
        watch = Watch(sim)
        await sim.apply(tuned(LARGE, images=images("v1.35.2")))
        watch.stop()
        assert [steps.count(ETCD_QUOTA_JOB) for steps in sim.work().values()] == [1, 1, 1]
        assert (sim.kube.etcd.alarm, have(sim, LARGE), watch.silent) == (False, True, 0)
        await restore(sim, await snapshot(sim))
        await sim.settled()
        assert have(sim, LARGE)

    simulate(cluster(*THREE, images=images()), scenario)


def test_no_member_restarts_while_another_is_off():
    async def scenario(sim):
        await sim.settled()
        sim.model.power_off(sim.machine("m3"))
        sim.kube.etcd.alarm = True
        await sim.until(lambda report: report.view.hosts["m3"].facts is None)
        sim.submit(tuned(LARGE))
        await asyncio.sleep(10 * MINUTE)
        assert have(sim, {})
        sim.model.power_on(sim.machine("m3"))
        await sim.settled()
        assert have(sim, LARGE)

    simulate(cluster(*THREE), scenario)


def test_a_quota_that_the_database_does_not_fit_is_refused():
    async def scenario(sim):
        await sim.settled()
        sim.kube.etcd.write(3000 * MIB)
        await sim.until(lambda report: report.view.hosts["m1"].facts.etcd.database.size > 3000 * MIB)
        sim.submit(cluster("m1"))
        await stalled(sim, "the database of etcd on m1 would take 90% or more of a quota of 2147483648 bytes")
        assert (sim.last.conditions[C.STALLED].reason, have(sim, LARGE, ["m1"])) == (Reason.INVALID_SPEC, True)

    simulate(tuned(LARGE, ["m1"]), scenario)
