"""Updates, restarts and replacements of control-plane hosts see each other: the API answers all the time."""

import asyncio

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.engine import state_store
from sealcluster.phases.certificates import API_SERVER_LIFE
from sim.lives import cluster, job_runs, live
from sim.updates import Watch, images, versions
from simulator import specs

OLD, NEW = "v1.34.4", "v1.35.2"
HOSTS = ("m1", "m2", "m3", "w1")


def lose(life, name):
    """Switch the machine off. Returns the annotations that acknowledge its loss."""
    life.world.power_off(life.machine(name))
    return {ACKNOWLEDGE_LOST_ANNOTATION: f"{name}={life.machine(name).machine_id}"}


@pytest.mark.parametrize("dead", ["m3", pytest.param("m1", marks=pytest.mark.thorough)])
def test_the_replacement_of_a_host_that_died_in_an_upgrade_joins_before_the_next_member_stops(dead):
    async def scenario(life):
        await life.settled()
        life.sim.wish(cluster(*HOSTS, images=images(NEW)))
        await life.until(lambda _: versions(life)["m1"] == {NEW})
        lost = lose(life, dead)
        await asyncio.sleep(120)
        watch = Watch(life)
        await life.wish(cluster(*(name for name in HOSTS if name != dead), "m4", images=images(NEW)), annotations=lost)
        assert watch.silent == 0
        assert set(versions(life).values()) == {frozenset({NEW})}

    live(cluster(*HOSTS, images=images(OLD)), scenario)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("when", "target"), [("before the edit", "v1.36.1"), ("while the approval is awaited", NEW), ("after the first drain", NEW)]
)
def test_the_replacement_of_a_host_that_died_before_an_upgrade_joins_with_the_version_that_runs(when, target):
    async def scenario(life):
        await life.settled()
        approval = {"rollout": {"approval": "Manual"}} if "approval" in when else {}
        if when != "before the edit":
            life.sim.wish(cluster(*HOSTS, images=images(target), **approval))
            await life.until(lambda r: r.problems if approval else r.view.updates.updating or "m1" in r.view.running)
        lost, replaced = lose(life, "m3"), ("m1", "m2", "m4", "w1")
        await asyncio.sleep(120 if when == "after the first drain" else 0)
        watch = Watch(life)
        life.sim.wish(cluster(*replaced, images=images(target), **approval), annotations=lost)
        if approval:
            await life.until(lambda r: life.voters() == ["m1", "m2", "m4"] and any(p.reason == "AwaitingApproval" for p in r.problems))
            assert set(versions(life).values()) == {frozenset({OLD})}
            life.sim.wish(cluster(*replaced, images=images(target)), annotations=lost)
        await life.settled()
        assert (watch.silent, set(versions(life).values())) == (0, {frozenset({target})})

    live(cluster(*HOSTS, images=images(OLD)), scenario)


@pytest.mark.thorough
def test_the_upgrade_and_its_settings_follow_that_join_also_with_another_operator():
    async def scenario(life):
        await life.settled()
        lost, watch = lose(life, "m1"), Watch(life)
        edited = cluster("m2", "m3", "m4", "w1", "w2", images=images(NEW), kubeadm={"kubelet": {"maxPods": 200}})
        life.sim.wish(edited, annotations=lost)
        await life.until(lambda r: r.view.state.ran.in_force)
        await life.sim.operators[-1].kill()
        life.begin()
        await life.settled()
        assert (watch.silent, set(versions(life).values())) == (0, {frozenset({NEW})})
        assert "maxPods: 200" in life.kube.settings

    live(cluster(*HOSTS, images=images(OLD)), scenario)


@pytest.mark.thorough
def test_two_members_wait_for_a_third_if_the_records_lack_what_ran_and_the_status_names_the_way_out(monkeypatch):
    monkeypatch.setattr(state_store, "before_change", lambda state, _spec: state)  # as in earlier releases

    async def scenario(life):
        await life.settled()
        watch, replaced = Watch(life), ("m1", "m2", "m4", "w1")
        life.sim.wish(cluster(*replaced, images=images(NEW)), annotations=lose(life, "m3"))
        report = await life.until(lambda r: r.blocked and r.assessment.blocked.reason == "QuorumAtRisk")
        assert f"set spec.images to an image of {OLD} until m4 has joined" in report.assessment.blocked.message
        await life.wish(cluster(*replaced, images=images(OLD)))
        await life.wish(cluster(*replaced, images=images(NEW)))
        assert watch.silent == 0

    live(cluster(*HOSTS, images=images(OLD)), scenario)


@pytest.mark.thorough
def test_the_task_of_a_drained_host_waits_while_another_member_is_down():
    async def scenario(life):
        await life.settled()
        life.kube.blocked_evictions["m1"] = "a disruption budget"
        life.sim.wish(cluster(*HOSTS, rollout=specs.OS_UPDATES))
        await life.until(lambda r: r.view.cluster.nodes["m1"].cordoned)
        await life.until(lambda r: any(a.drains for a in r.running.values()))
        life.world.power_off(life.machine("m3"))
        await asyncio.sleep(20)
        life.work()
        life.kube.blocked_evictions.clear()
        await life.until(lambda r: r.view.hosts["m1"].entry.drained_for_update, 60)
        await asyncio.sleep(300)
        assert "os-task" not in life.work().get("m1", [])
        life.world.power_on(life.machine("m3"))
        await job_runs(life.sim, "m1", "os-task")
        await life.settled()

    live(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_restarts_of_api_servers_and_updates_take_turns():
    async def scenario(life):
        await life.settled()
        await life.sim.operators[-1].kill()
        await asyncio.sleep(0.7 * API_SERVER_LIFE)
        life.sim.wish(cluster("m1", "m2", kubeadm={"cluster": {"apiServer": {"timeoutForControlPlane": "5m"}}}))
        together = []
        life.each.append(lambda r: together.append({a.host for a in r.running.values() if a.disruptive}))
        life.work()
        life.begin()
        await life.settled()
        assert all({"restart-api-server", "settings"} <= set(steps) for steps in life.work().values())
        assert max(map(len, together)) == 1

    live(cluster("m1", "m2"), scenario, limit=API_SERVER_LIFE)
