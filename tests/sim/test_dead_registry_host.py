"""The first control-plane host, which holds the registry, dies: people learn what to decide, and the registry moves by itself."""

import asyncio
import json
import re
import shlex

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.api.conditions import ConditionType
from sealcluster.rules.hosts_file import hosts_file_written
from sim.lives import cluster, live
from simulator.specs import upgraded

MINUTE = 60.0


def follow(life, message):
    """Do what the commands in the message do."""
    command = shlex.split(message[message.index("kubectl patch") :])
    spec = life.sim.desired.spec.model_dump(mode="json", by_alias=True)
    test, remove = json.loads(command[command.index("-p") + 1])
    number = int(re.fullmatch(r"/spec/hosts/(\d+)", remove["path"])[1])
    assert test == {"op": "test", "path": f"/spec/hosts/{number}/name", "value": spec["hosts"][number]["name"]}
    del spec["hosts"][number]
    key, _, value = next(word for word in command if word.startswith(ACKNOWLEDGE_LOST_ANNOTATION)).partition("=")
    life.sim.wish(type(life.sim.desired.spec).model_validate(spec), annotations={key: value})


def test_whoever_adds_another_in_its_place_learns_within_a_minute_how_to_remove_it():
    async def story(life):
        await life.settled()
        await life.sim.operators[-1].kill()
        life.world.power_off(life.machine("m1"))
        await asyncio.sleep(MINUTE)
        life.sim.wish(cluster("m1", "m2", "m3", "m4", "w1"))
        began = life.world.now()
        life.begin()  # as a new `sealcluster run` does: it knows nothing of the time before
        blocked = await life.until(lambda r: r.blocked, 5 * MINUTE)
        assert life.world.now() - began <= MINUTE
        message = blocked.assessment.blocked.message
        assert message.startswith(
            "m4 cannot join the control plane while m1 is down: waiting for more healthy etcd members: 2 of 3 are healthy"
        )
        follow(life, message)
        await life.settled()
        assert life.voters() == ["m2", "m3", "m4"]
        assert life.nodes() == life.inventory() == ["m2", "m3", "m4", "w1"]

    live(cluster("m1", "m2", "m3", "w1"), story)


def test_whoever_replaces_it_learns_within_a_minute_how_to_give_it_up_though_the_new_one_is_still_being_prepared():
    async def story(life):
        await life.settled()
        life.world.power_off(life.machine("m1"))
        await asyncio.sleep(MINUTE)
        life.sim.wish(cluster("m2", "m3", "m4", "w1"))
        life.machine("m4").slow = 20.0
        gone = f"{ACKNOWLEDGE_LOST_ANNOTATION}=m1={life.sim.management.history[-1].inventory['m1'].machine_id}"
        told = await life.until(lambda r: gone in r.conditions[ConditionType.HOSTS_REACHABLE].message, MINUTE)
        assert told.assessment.working is not None

    live(cluster("m1", "m2", "m3", "w1"), story)


def test_the_registry_moves_by_itself_and_workers_join():
    async def story(life):
        await life.settled()
        life.world.power_off(life.machine("m1"))
        life.sim.wish(cluster("m1", "m2", "m3", "w1", "w2"))
        await life.until(lambda r: (n := r.view.cluster.nodes.get("w2")) is not None and n.ready, 15 * MINUTE)
        await life.until(lambda r: all(hosts_file_written(r.view, h) for h in r.view.desired if h.facts), 5 * MINUTE)
        assert "10.0.0.12 sealos.hub" in life.machine("w1").hosts_text
        life.world.power_on(life.machine("m1"))
        await life.settled()
        assert life.voters() == ["m1", "m2", "m3"]

    live(cluster("m1", "m2", "m3", "w1"), story)


def test_a_registry_with_a_host_of_its_own_moves_only_by_an_edit_and_the_message_says_so():
    async def story(life):
        roles = ["control-plane", "registry"]
        await life.settled()
        life.world.power_off(life.machine("m1"))
        life.sim.wish(cluster("m1", "m2", "m3", "w1", "w2", roles={"m1": roles}))
        blocked = await life.until(lambda r: r.blocked, 5 * MINUTE)
        assert blocked.assessment.blocked.reason == "RegistryFailed"
        assert "hosts cannot join while m1 is down" in blocked.assessment.blocked.message
        assert "move the role registry to another host in spec.hosts" in blocked.assessment.blocked.message
        life.sim.wish(cluster("m1", "m2", "m3", "w1", "w2", roles={"m2": roles}))
        await life.until(lambda r: (n := r.view.cluster.nodes.get("w2")) is not None and n.ready, 15 * MINUTE)

    live(cluster("m1", "m2", "m3", "w1", roles={"m1": ["control-plane", "registry"]}), story)


def test_the_registry_stays_while_only_the_operator_cannot_reach_its_host():
    async def story(life):
        await life.settled()
        life.world.network.cut.add("m1")
        life.work()
        await life.until(lambda r: r.view.hosts["m1"].unreachable_for > 15 * MINUTE, 30 * MINUTE)
        assert life.work() == {}

    live(cluster("m1", "m2", "m3", "w1"), story)


def test_an_upgrade_goes_on_when_its_dead_registry_host_was_removed():
    async def story(life):
        await life.settled()
        life.world.power_off(life.machine("m1"))
        life.sim.wish(upgraded(cluster("m1", "m2", "m3", "w1")))
        await asyncio.sleep(15 * MINUTE)
        lost = f"m1={life.sim.management.history[-1].inventory['m1'].machine_id}"
        await life.wish(upgraded(cluster("m2", "m3", "w1")), annotations={ACKNOWLEDGE_LOST_ANNOTATION: lost})
        assert life.voters() == ["m2", "m3"]

    live(cluster("m1", "m2", "m3", "w1"), story)
