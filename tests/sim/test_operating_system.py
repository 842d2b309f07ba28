"""Tasks for the operating system and reboots: one drain per host, and no reboot twice."""

import asyncio

import pytest

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sim.lives import cluster, live
from simulator.fake_management import OS_UPDATE, UPDATES
from simulator.model.machine import REBOOT_REQUIRED
from simulator.specs import OS_UPDATES, upgraded

MINUTE = 60.0
HOSTS = ("m1", "m2", "m3", "w1", "w2")


def drains(life):
    """Hosts in the order in which their drains begin, from now on."""
    seen, running = [], set()

    def observe(report):
        now = {a.host for a in report.running.values() if a.type.name == "drain"}
        seen.extend(sorted(now - running))
        running.clear()
        running.update(now)

    life.each.append(observe)
    return seen


def boots(life, *names):
    return [life.machine(name).boots for name in names]


@pytest.mark.thorough
def test_a_version_a_setting_a_task_and_a_reboot_share_one_drain():
    async def story(life):
        await life.settled()
        seen = drains(life)
        most = 0

        def count(_):
            nonlocal most
            most = max(most, sum(node.unschedulable or not node.ready for node in life.kube.nodes.values()))

        life.each.append(count)
        life.each.append(lambda r: life.world.violate("told to be finished in the middle") if r.unhealthy or r.blocked else None)
        life.each.append(lambda r: life.world.violate(f"told as a fault: {r.problems}") if r.problems else None)
        await life.wish(upgraded(cluster(*HOSTS, rollout=OS_UPDATES)))
        assert (seen, most) == (list(HOSTS), 1)
        assert boots(life, *HOSTS) == [2] * 5
        assert [life.machine(name).files.text(UPDATES) for name in HOSTS] == ["updated\n"] * 5
        assert not any(node.unschedulable for node in life.kube.nodes.values())
        life.work()
        await life.sim.operators[-1].kill()
        life.begin()
        await life.settled()
        assert life.work() == {}, "a new operator has nothing to do"
        await life.wish(upgraded(cluster(*HOSTS, "w3", rollout=OS_UPDATES)))
        assert seen == [*HOSTS, "w3"], "a host that joins later gets the task too"

    live(cluster(*HOSTS), story)


def test_hosts_whose_system_asks_are_rebooted_only_if_the_spec_allows_it():
    async def story(life):
        await life.settled()
        for name in ("w1", "w2"):
            life.machine(name).files.write(REBOOT_REQUIRED, b"")
        await asyncio.sleep(30 * MINUTE)
        assert boots(life, "m1", "w1", "w2") == [1, 1, 1]
        await life.wish(cluster("m1", "w1", "w2", rollout={"reboot": "IfRequired"}))
        assert boots(life, "m1", "w1", "w2") == [1, 2, 2]
        life.machine("m1").files.write(REBOOT_REQUIRED, b"")
        await life.until(lambda r: not r.ready)
        await life.settled()
        assert boots(life, "m1", "w1", "w2") == [2, 2, 2]

    live(cluster("m1", "w1", "w2"), story)


def test_a_system_that_asks_again_after_its_reboot_is_not_rebooted_again():
    async def story(life):
        await life.settled()
        life.machine("w1").files.write(REBOOT_REQUIRED, b"")
        life.machine("w2").files.write(REBOOT_REQUIRED, b"")
        life.sim.wish(cluster("m1", "w1", "w2", rollout={"reboot": "IfRequired"}))
        await life.until(lambda _: life.machine("w1").boots == 2 and life.machine("w1").powered)
        life.machine("w1").files.write(REBOOT_REQUIRED, b"")
        report = await life.until(lambda r: r.conditions[C.STALLED].status is ConditionStatus.TRUE)
        assert "to stop asking for a reboot" in report.conditions[C.STALLED].message
        assert boots(life, "w1", "w2") == [2, 1]
        life.machine("w1").files.remove(REBOOT_REQUIRED)
        await life.settled()
        assert boots(life, "w1", "w2") == [2, 2]

    live(cluster("m1", "w1", "w2"), story)


def test_a_task_that_fails_stops_at_the_first_host_until_it_is_repaired():
    async def story(life):
        await life.settled()
        life.sim.management.set("ConfigMap", "os", {"update.sh": "echo no such package && exit 100"})
        life.sim.wish(cluster("m1", "w1", "w2", rollout=OS_UPDATES))
        report = await life.until(lambda r: any(p.reason == "TaskFailed" for p in r.problems))
        assert "exit code 100" in next(p.message for p in report.problems if p.reason == "TaskFailed")
        await asyncio.sleep(20 * MINUTE)
        assert not any(life.kube.nodes[name].unschedulable for name in ("w1", "w2"))
        seen = drains(life)
        life.sim.management.set("ConfigMap", "os", {"update.sh": OS_UPDATE})
        await life.settled()
        assert boots(life, "m1", "w1", "w2") == [2, 2, 2]
        assert seen == ["w1", "w2"], "the first host was drained before"
        life.sim.management.set("ConfigMap", "os", {"update.sh": f"echo more >> {UPDATES}"})
        await life.until(lambda r: not r.ready)
        await life.settled()
        assert life.machine("w2").files.text(UPDATES) == "updated\nmore\n"
        assert boots(life, "m1", "w1", "w2") == [2, 2, 2]

    live(cluster("m1", "w1", "w2"), story)


def test_a_host_that_was_rebooted_by_hand_in_the_middle_is_not_rebooted_again():
    async def story(life):
        await life.settled()
        life.sim.wish(cluster("m1", "w1", "w2", rollout=OS_UPDATES))
        await life.until(lambda _: life.machine("w1").files.exists(REBOOT_REQUIRED))
        life.world.reboot(life.machine("w1"))
        await life.settled()
        assert boots(life, "m1", "w1", "w2") == [2, 2, 2]

    live(cluster("m1", "w1", "w2"), story)


def test_a_host_is_not_rebooted_while_packages_are_installed():
    async def story(life):
        await life.settled()
        w1, w2 = life.machine("w1"), life.machine("w2")
        for machine in (w1, w2):
            machine.files.write(REBOOT_REQUIRED, b"")
        w1.installing = True
        life.sim.wish(cluster("m1", "w1", "w2", rollout={"reboot": "IfRequired"}))
        await life.until(lambda _: w2.boots == 2)
        await asyncio.sleep(10 * MINUTE)
        assert (w1.boots, life.kube.nodes["w1"].unschedulable) == (1, False)
        w1.installing = False
        await life.until(lambda r: not r.ready)
        await life.settled()
        assert boots(life, "m1", "w1", "w2") == [1, 2, 2]

    live(cluster("m1", "w1", "w2"), story)


def test_a_reboot_that_was_refused_is_ordered_again():
    async def story(life):
        await life.settled()
        w1 = life.machine("w1")
        w1.files.write(REBOOT_REQUIRED, b"")
        life.sim.wish(cluster("m1", "w1", "w2", rollout={"reboot": "IfRequired"}))
        await life.until(lambda _: w1.journal.get("reboot") is not None and w1.journal["reboot"].state == "done")
        assert w1.boots == 1, "it goes down two seconds after the job"
        w1.installing = True
        await asyncio.sleep(10 * MINUTE)
        assert w1.boots == 1
        w1.installing = False
        await life.settled()
        assert boots(life, "m1", "w1", "w2") == [1, 2, 1]

    live(cluster("m1", "w1", "w2"), story)
