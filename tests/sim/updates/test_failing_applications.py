"""The built-in gate: a rollout that breaks an application stops, and nothing else is held by that."""

import asyncio

import pytest

from sealcluster.api import ACCEPT_UNAVAILABLE_ANNOTATION, Reason, SealClusterSpec
from sealcluster.api.conditions import ConditionType as C
from sim.simulate import cluster, rows, simulate
from sim.updates.common import images
from simulator import add_ons, specs
from simulator.model.applications import Application, Applications
from simulator.model.control_plane import kubelet_version

HOSTS = ("m1", "w1", "w2", "w3")
NO_GATE = {"gates": [{"builtIn": "Applications", "enabled": False}]}
FAULT = "/etc/breaks-the-shop"
BREAKS, CURES = f"touch {FAULT}", f"rm {FAULT}"
MINUTE = 60.0


def is_broken(machine):
    return machine.files.exists(FAULT)


def with_script(script, hosts=HOSTS, rollout=None):
    return cluster(*hosts, rollout=rollout or {}, hostScripts=[{"name": "tune", "script": script}])


async def install(sim, app, *nodes):
    """Start the workload, and judge every report from now on."""
    apps = sim.workloads.applications = Applications(sim.model, sim.kube)
    apps.add(app, *nodes)
    sim.each.append(lambda report: [sim.model.violate(text) for text in apps.violations(report)])
    await asyncio.sleep(MINUTE)
    return apps


async def stopped(sim, spec):
    sim.submit(spec)
    generation = sim.desired.generation
    report = await sim.until(lambda report: report.view.generation == generation and report.blocked, 20 * MINUTE)
    assert report.conditions[C.STALLED].reason is Reason.GATE_CLOSED
    return report.conditions[C.STALLED].message


def broken_workers(sim):
    return [name for name in sim.nodes() if name != "m1" and is_broken(sim.machine(name))]


def test_a_script_that_breaks_an_application_stops_the_rollout_until_it_is_corrected():
    async def scenario(sim):
        await sim.settled()
        shop = Application("shop", 3, fails_on=is_broken)
        apps = await install(sim, shop, "w1", "w2", "w3")
        message = await stopped(sim, with_script(BREAKS))
        assert "(not updated yet: w3)" in message
        assert "Deployment default/shop has 1 of 3 pods" in message or "Deployment default/shop has 2 of 3 pods" in message
        assert "keeps crashing (exit code 1): cannot reach postgres://***@db" in message
        await sim.operators[-1].kill()
        sim.start()
        await asyncio.sleep(10 * MINUTE)
        assert (sim.last.blocked, broken_workers(sim)) == (True, ["w1", "w2"])
        await stopped(sim, with_script(f"echo an edit that cures nothing; {BREAKS}"))
        assert broken_workers(sim) == ["w1", "w2"]
        await sim.apply(with_script(CURES, ("m1", "w3", "w2", "w1")), 20 * MINUTE)
        assert (apps.working(shop), bool(sim.management.history[-1].moved)) == (3, False)

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_without_the_gate_the_rollout_goes_on_although_an_application_fails():
    async def scenario(sim):
        await sim.settled()
        await install(sim, Application("shop", 1, fails_on=is_broken, pinned_to="w1"), "w1")
        await sim.apply(with_script(f"{BREAKS}; sleep 60", rollout=NO_GATE))

    with pytest.raises(AssertionError, match="w3 is drained although the rollout has broken the application shop"):
        simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("kind", ["StatefulSet", "Database"])
def test_a_pod_with_a_local_volume_is_judged_when_its_host_is_back_and_a_person_may_accept_its_loss_once(kind):
    async def scenario(sim):
        await sim.settled()
        await install(sim, Application("db", 1, kind, is_broken, pinned_to="w1"), "w1")
        message = await stopped(sim, with_script(BREAKS))
        assert (f"{kind} default/db has 0 of 1 pods" in message, broken_workers(sim)) == (True, ["w1"])
        accepted = {ACCEPT_UNAVAILABLE_ANNOTATION: message.rpartition("=")[2]}
        await sim.apply(with_script(BREAKS), annotations=accepted)
        await sim.apply(with_script(CURES), annotations=accepted)
        await asyncio.sleep(MINUTE)
        sim.submit(with_script(BREAKS), annotations=accepted)
        await sim.until(lambda report: report.blocked, 20 * MINUTE)
        assert broken_workers(sim) == ["w1"]

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_a_daemon_set_that_fails_on_the_first_updated_worker_stops_the_rollout_until_the_script_is_corrected():
    async def scenario(sim):
        await sim.settled()
        apps = await install(sim, ingress := Application("ingress", kind="DaemonSet", fails_on=is_broken))
        message = await stopped(sim, with_script(BREAKS))
        assert ("DaemonSet default/ingress has 0 of 1 pods available on w1" in message, broken_workers(sim)) == (True, ["w1"])
        await sim.apply(with_script(CURES), 20 * MINUTE)
        assert apps.working(ingress) == 3

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("rollout", [{}, {"gates": [{"builtIn": "Applications", "settle": "6m"}]}], ids=["by default", "a long settle"])
def test_a_pod_that_crashes_once_and_then_works_stops_no_rollout(rollout):
    async def scenario(sim):
        await sim.settled()
        await install(sim, Application("db", 1, "StatefulSet", pinned_to="w1", start=20, crashes_once=True), "w1")
        await asyncio.sleep(6 * MINUTE)
        await sim.apply(with_script("true", rollout=rollout))
        assert not any(report.blocked for report in sim.operators[-1].reports)

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_a_pod_that_crashes_within_its_min_ready_seconds_never_counts():
    async def scenario(sim):
        await sim.settled()
        await install(sim, Application("db", 1, "StatefulSet", is_broken, pinned_to="w1", runs_for=40, min_ready=50), "w1")
        await stopped(sim, with_script(BREAKS))
        assert broken_workers(sim) == ["w1"]

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_a_drain_that_the_broken_application_blocks_gives_way_to_the_cure():
    def on_workers(script):
        hosts = [{**row, "labels": {"pool": "web"}} if row["name"] != "m1" else row for row in rows(*HOSTS[:3])]
        return specs.spec(hosts=hosts, hostScripts=[{"name": "tune", "hostSelector": {"pool": "web"}, "script": script}])

    async def scenario(sim):
        await sim.settled()
        shop = Application("shop", fails_on=is_broken, has_pdb=True)
        apps = await install(sim, shop, "w1", "w2")
        sim.submit(on_workers(BREAKS))
        report = await sim.until(lambda report: report.blocked, 20 * MINUTE)
        assert (report.conditions[C.STALLED].reason, broken_workers(sim)) == (Reason.DRAIN_BLOCKED, ["w1"])
        await sim.apply(on_workers(CURES), 20 * MINUTE)
        assert apps.working(shop) == 2

    simulate(cluster(*HOSTS[:3]), scenario)


@pytest.mark.thorough
def test_a_cluster_is_not_ready_after_its_only_worker_has_broken_the_application():
    async def scenario(sim):
        await sim.settled()
        await install(sim, Application("shop", fails_on=is_broken), "w1", "w1")
        assert "(no host is left to update)" in await stopped(sim, with_script(BREAKS, HOSTS[:2]))
        await sim.apply(with_script(CURES, HOSTS[:2]), 20 * MINUTE)

    simulate(cluster(*HOSTS[:2]), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize("case", ["broken before", "a Job", "scaled down", "deleted", "scaled up"])
def test_what_the_rollout_has_not_broken_holds_nothing(case):
    async def scenario(sim):
        await sim.settled()
        fails_on = {"broken before": lambda _machine: True, "scaled up": lambda machine: machine.name == "w3"}.get(case, is_broken)
        shop = Application("shop", 1, "Job" if case == "a Job" else "Deployment", fails_on, pinned_to="w1")
        apps = await install(sim, shop, "w1")
        sim.submit(with_script(BREAKS))
        await sim.until(lambda _report: sim.kube.nodes["w1"].cordoned)
        if case == "deleted":
            apps.delete(shop)
        elif case == "scaled up":
            shop.replicas = 2
            apps.catch_up()
            apps.pods[-1].node = "w3"
        elif case == "scaled down":
            shop.replicas = 0
        await sim.settled(20 * MINUTE)
        assert broken_workers(sim) == ["w1", "w2", "w3"]

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_a_stopped_rollout_holds_no_removal_and_the_cure_reaches_a_host_that_has_joined_with_the_fault():
    async def scenario(sim):
        await sim.settled()
        shop = Application("shop", 3, fails_on=is_broken)
        apps = await install(sim, shop, "w1", "w2", "w3")
        await stopped(sim, with_script(BREAKS))
        later = ("m1", "w2", "w3", "w4")
        sim.submit(with_script(BREAKS, later))
        await sim.until(lambda report: sim.nodes() == list(later) and not report.view.leaving, 20 * MINUTE)
        await sim.apply(with_script(CURES, later), 30 * MINUTE)
        assert apps.working(shop) == 3

    simulate(cluster(*HOSTS), scenario)


def test_the_stop_names_a_held_worker_that_the_correction_does_not_reach():
    async def scenario(sim):
        await sim.settled()
        await install(sim, Application("shop", fails_on=is_broken), "w1", "w1")
        await stopped(sim, with_script(BREAKS, HOSTS[:2]))
        held = with_script(CURES, HOSTS[:2], {"hold": {"stage": "later"}}).dump()
        held["hosts"][1]["labels"] = {"stage": "later"}
        assert "spec.rollout.hold keeps the update from w1" in await stopped(sim, SealClusterSpec.model_validate(held))
        await sim.apply(with_script(CURES, HOSTS[:2]), 20 * MINUTE)

    simulate(cluster(*HOSTS[:2]), scenario)


# --- upgrades, and applications on the control plane -----------------------------------------------------------------------------
OLD, NEW = "v1.34.4", "v1.35.2"
MEMBERS = ("m1", "m2")


def compact(version, *workers, blog="v1", **shop):
    """Return a spec whose control-plane hosts take pods, with two add-ons."""
    hosts = rows(*MEMBERS, **dict.fromkeys(MEMBERS, ("control-plane", "worker")))
    entries = [*images(version), add_ons.entry("blog", values={"greeting": blog}), add_ons.entry("shop", values=shop)]
    return specs.spec(hosts=[*hosts, *workers], images=entries)


@pytest.mark.thorough
def test_an_upgrade_that_breaks_an_application_stops_with_the_smallest_manifest():
    async def scenario(sim):
        await sim.settled()
        apps = await install(
            sim, shop := Application("shop", 3, fails_on=lambda machine: kubelet_version(machine) == NEW), "w1", "w2", "w3"
        )
        await stopped(sim, cluster(*HOSTS, images=images(NEW)))
        assert (apps.working(shop) > 0, kubelet_version(sim.machine("w3"))) == (True, OLD)

    simulate(cluster(*HOSTS, images=images(OLD)), scenario)


def upgraded(sim):
    return [name for name in MEMBERS if kubelet_version(sim.machine(name)) == NEW]


@pytest.mark.thorough
def test_only_the_edit_that_may_cure_passes_a_stop_between_two_control_plane_hosts():
    async def scenario(sim):
        def needs_new_settings(machine):
            return kubelet_version(machine) == NEW and add_ons.greeting(sim, "shop") != "cured"

        add_ons.push(sim)
        await sim.settled()
        await install(sim, Application("db", 1, "StatefulSet", needs_new_settings, pinned_to="m1"), "m1")
        await stopped(sim, compact(NEW, blog="v2"))
        worker = rows("w1")[0] | {"env": {"ZONE": "b"}}
        sim.submit(compact(NEW, worker, blog="v2"))
        await asyncio.sleep(3 * MINUTE)
        assert (upgraded(sim), add_ons.greeting(sim, "blog")) == (["m1"], "v1")
        sim.submit(compact(NEW, blog="v2", greeting="cured"))
        await sim.until(lambda _: add_ons.greeting(sim, "shop") == "cured", MINUTE)
        report = await sim.until(lambda report: report.ready or (report.blocked and not report.running), 20 * MINUTE)
        assert report.ready, "a command would end before the cure has taken effect"
        assert (upgraded(sim), add_ons.greeting(sim, "blog")) == (["m1", "m2"], "v2")

    simulate(compact(OLD), scenario)
