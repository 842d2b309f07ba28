"""Proof comes before exposure. The judges of `simulator.proofs` watch each of these scenarios too."""

import asyncio

import pytest

from sealcluster.api import APPROVE_ANNOTATION
from sealcluster.rules.rollout.approval import plan_digest
from sim.simulate import cluster, rows, simulate
from sim.updates.common import images, push
from simulator import add_ons, specs
from simulator.model.applications import Application, Applications
from simulator.model.images import FLANNEL, ROOTFS
from simulator.model.machine import REBOOT_REQUIRED
from simulator.model.sickness import INCURABLE
from simulator.model.user_pods import App, UserPods
from simulator.proofs import DEAD_WEBHOOK, use_doomed_api

WITH_FLANNEL = {"images": [{"name": "kubernetes", "ref": ROOTFS}, {"name": "cni", "ref": FLANNEL}], "rollout": {"reboot": "IfRequired"}}
THREE = cluster("m1", "w1", "w2", **WITH_FLANNEL)


async def until_true(condition):
    for _ in range(4000):
        if condition():
            return
        await asyncio.sleep(0.5)
    raise AssertionError("the moment never came")


def break_network(sim, name):
    INCURABLE["mistyped-plugin"].befall(sim.machine(name), sim.model.now())


def with_maintenance(name):
    hosts = [row | {"maintenance": row["name"] == name} for row in rows("m1", "w1", "w2")]
    return specs.spec(hosts=hosts, **WITH_FLANNEL)


def cordoned(sim):
    return [node.name for node in sim.kube.nodes.values() if node.cordoned]


def waits(report):
    return " ".join(f"{action.waiting_for}" for plan in report.plans.values() for action in plan.actions if action.waiting_for)


async def cure_ends_the_cordon(sim, name):
    assert cordoned(sim) == [name]
    assert "invalid sysctl key" in sim.last.conditions["Ready"].message
    sim.machine(name).units.cure("person", sim.model.now())
    await sim.settled()
    assert cordoned(sim) == []


def test_a_host_that_returns_broken_from_its_reboot_takes_no_pods():
    async def scenario(sim):
        await sim.settled()
        pods = sim.workloads.user_pods = UserPods(sim.model, sim.kube)
        pods.add(App("shop"), "w2")
        sim.machine("w1").files.write(REBOOT_REQUIRED, b"")
        await until_true(lambda: sim.machine("w1").boots > 1)
        break_network(sim, "w1")
        await asyncio.sleep(400)
        pods.evict("w2", force=False, empty_dir=True)  # its owner restarts the application
        await asyncio.sleep(300)
        assert any(map(pods.runs, pods.pods)), sim.model.ledger.violations
        await cure_ends_the_cordon(sim, "w1")

    simulate(THREE, scenario)


def test_a_host_that_is_broken_after_its_maintenance_takes_no_pods_and_holds_up_no_cure():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(with_maintenance("w1"))
        break_network(sim, "w1")
        await asyncio.sleep(20)
        sim.submit(THREE)
        await asyncio.sleep(200)
        assert cordoned(sim) == ["w1"], sim.model.ledger.violations

        sim.work()
        sim.submit(cluster("m1", "w1", "w2", kubeadm={"kubelet": {"maxPods": 200}}, **WITH_FLANNEL))
        await asyncio.sleep(300)
        assert {name for name, steps in sim.work().items() if "settings" in steps} == {"m1", "w1"}, sim.why()
        await cure_ends_the_cordon(sim, "w1")

    simulate(THREE, scenario)


def test_a_broken_host_that_awaits_its_replacement_takes_no_pods():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(with_maintenance("w1"))
        break_network(sim, "w1")
        sim.submit(THREE)
        await asyncio.sleep(100)
        await sim.operators[-1].kill()
        sim.submit(cluster("m1", "w2", "w3", **WITH_FLANNEL))
        sim.start()
        await sim.settled()
        assert sim.nodes() == ["m1", "w2", "w3"]

    simulate(THREE, scenario)


def test_workers_that_are_cut_off_from_the_control_plane_wait_at_a_closed_gate():
    workers = ("w1", "w2", "w3", "w4")
    gate = {"apiVersion": "v1", "kind": "ConfigMap", "name": "health", "field": "data.state", "values": ["good"]}

    def spec(**rollout):
        return cluster("m1", *workers, rollout={"maxUnavailable": 4, "gates": [gate], **rollout})

    async def scenario(sim):
        def storage_is(state):
            add_ons.api(sim).apply(add_ons.manifest("v1", "ConfigMap", "default", "health", data={"state": state}))

        await sim.settled()
        storage_is("good")
        sim.submit(spec(**specs.OS_UPDATES))
        await until_true(lambda: not sim.machine("m1").powered)
        storage_is("bad")
        await asyncio.sleep(300)
        sim.model.network.partitions.update(frozenset((name, "m1")) for name in workers)
        await asyncio.sleep(120)
        sim.model.network.partitions.clear()
        await asyncio.sleep(300)
        assert [sim.machine(name).boots for name in workers] == [1] * 4, sim.model.ledger.violations

    simulate(spec(), scenario)


@pytest.mark.parametrize("is_reported", [True, False], ids=["the status names the webhook", "it has only just failed"])
def test_an_upgrade_drains_nothing_while_no_pod_is_admitted(is_reported):
    spec = cluster("m1", "w1", "w2", "w3")

    async def scenario(sim):
        await sim.settled()
        shop = Application("shop", 3)
        apps = sim.workloads.applications = Applications(sim.model, sim.kube)
        apps.add(shop, "w1", "w2", "w3")
        if is_reported:
            sim.kube.pod_refusal = DEAD_WEBHOOK
            await sim.until(lambda report: "admits no pod" in report.conditions["Ready"].message, 300)
        sim.submit(specs.upgraded(spec))

        def fail_at_the_first_uncordon(report):  # in the report itself, because the next drain follows within a moment
            if any(action.phase == "rollout" and action.type.name == "uncordon" for action in report.running.values()):
                sim.kube.pod_refusal = DEAD_WEBHOOK

        sim.each.append(fail_at_the_first_uncordon)
        await until_true(lambda: sim.kube.pod_refusal)
        sim.each.remove(fail_at_the_first_uncordon)
        await asyncio.sleep(600)
        apps.catch_up()
        assert (apps.working(shop), cordoned(sim)) == (3, []), sim.model.ledger.violations
        assert "pods.policy.example" in waits(sim.last)
        sim.kube.pod_refusal = ""
        await sim.settled()

    simulate(spec, scenario)


def test_a_host_is_not_drained_while_a_dead_webhook_refuses_pods_in_the_namespace_of_one_of_its_own():
    async def scenario(sim):
        await sim.settled()
        apps = sim.workloads.applications = Applications(sim.model, sim.kube)
        apps.add(shop := Application("shop", 1, namespace="web"), "w2")
        sim.kube.namespace_refusals["web"] = DEAD_WEBHOOK
        sim.submit(cluster("m1", "w1", "w2", "w3", hostScripts=[{"name": "tune", "script": "true"}]))
        await asyncio.sleep(400)
        apps.catch_up()
        assert (apps.working(shop), cordoned(sim)) == (1, [])
        for words in ("w2 is not drained", "namespace web", "pods.policy.example", "healthChecks.admission"):
            assert words in sim.last.conditions["Stalled"].message
        sim.kube.namespace_refusals.clear()
        await sim.settled(600)

    simulate(cluster("m1", "w1", "w2", "w3"), scenario)


def test_a_maintenance_and_a_removal_wait_for_admission_until_a_person_turns_the_check_off():
    async def scenario(sim):
        await sim.settled()
        sim.kube.pod_refusal = DEAD_WEBHOOK
        await sim.until(lambda report: "admits no pod" in report.conditions["Ready"].message, 300)
        for spec in (with_maintenance("w1"), cluster("m1", "w1", **WITH_FLANNEL)):
            sim.submit(spec)
            await asyncio.sleep(120)
            assert cordoned(sim) == []
            assert "pods.policy.example" in waits(sim.last), sim.model.ledger.violations
        sim.submit(cluster("m1", "w1", healthChecks={"admission": False}, **WITH_FLANNEL))
        await sim.until(lambda report: "w2" not in report.view.hosts)
        sim.kube.pod_refusal = ""

    simulate(THREE, scenario)


def test_an_upgrade_past_an_api_in_use_waits_for_its_approval_although_the_api_server_forgets():
    old, new = "v1.34.4", "v1.35.2"

    async def scenario(sim):
        await sim.settled()
        push(sim, old, new)
        use_doomed_api(sim.kube)
        sim.submit(cluster("m1", "w1", images=images(new)))
        await asyncio.sleep(600)
        assert sim.last.view.state.version == old, sim.model.ledger.violations

        await sim.operators[-1].kill()
        sim.kube.deprecated_requests = {}
        sim.start()
        await asyncio.sleep(600)
        (problem,) = sim.last.problems
        assert problem.reason == "AwaitingApproval"
        assert "widgets of example.k8s.io/v1beta1" in problem.message
        assert f"{APPROVE_ANNOTATION}={plan_digest(sim.last.view)}" in problem.remedy

        report = await sim.apply(sim.desired.spec, annotations={APPROVE_ANNOTATION: plan_digest(sim.last.view)})
        assert (report.view.state.version, report.view.state.removed_apis) == (new, {})

    simulate(cluster("m1", "w1", images=images(old)), scenario)
