"""New names for machines: the edit ends with all of them back, or is refused before its first step."""

import asyncio

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.rules.versions.revisions import changes
from sim.simulate import cluster, rows, simulate
from simulator import specs
from simulator.model.machine import ETCD_DATA


def named(text, **more):
    """Return a spec for hosts such as "m1 w1=db", where the machine w1 has the name db."""
    hosts = [{**rows(word.partition("=")[0])[0], "name": word.rpartition("=")[2]} for word in text.split()]
    return specs.spec(hosts=hosts, **more)


@pytest.mark.parametrize(
    ("before", "after", "policy", "field"),
    [
        ("m1 w1 w2", "m1=a w1=b w2=c", None, "spec.hosts[0].name"),
        ("m1 w1 w2", "w1 m1=a", "Never", "spec.hosts[1].name"),
        ("m1 w1 w2 w3", "m1 w2=w1 w3=w2", None, "spec.hosts[2].address"),
        ("m1 m2 m3", "m1 m3=m2", "Never", "spec.hosts[1].address"),
    ],
)
def test_an_edit_that_cannot_end_well_is_refused_by_the_engine_and_by_validate(before, after, policy, field):
    before, after = (named(text, rollout={"removalApproval": policy}) for text in (before, after))

    async def scenario(sim):
        await sim.settled()
        sim.work()
        sim.submit(after)
        await asyncio.sleep(300)
        (change,) = (change for change in changes(before, after) if change.type == "ImpossibleRemoval")
        assert sim.last.conditions["SpecValid"].message.startswith(f"{field}: {change.message}")
        assert (sim.last.view.removal, sim.work()) == (None, {})
        await sim.apply(before)
        assert sim.work() == {}

    simulate(before, scenario)


def test_names_that_shift_in_two_edits_reset_nothing():
    async def scenario(sim):
        await sim.settled()
        sim.work()
        for text in ("m1 w2=w1 w1=w2", "m1 w2=w1"):
            sim.submit(named(text))
            await asyncio.sleep(120)
        assert sim.work() == {}

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_host_may_move_to_the_address_of_a_lost_one():
    async def scenario(sim):
        await sim.settled()
        lost = sim.machine("w2")
        sim.model.power_off(lost)
        sim.model.network.renumber([(sim.machine("w1"), lost.address), (lost, "10.0.7.7")])
        await sim.apply(named("m1 w2=w1"), 1200, annotations={ACKNOWLEDGE_LOST_ANNOTATION: f"w2={lost.machine_id}"})
        assert sim.nodes() == ["m1", "w1"]
        assert "clean" not in sim.work()["w1"]

    simulate(cluster("m1", "w1", "w2"), scenario)


@pytest.mark.parametrize(
    ("before", "after", "fewest"),
    [
        ("m1 m2 m3", "m1=c m2=b m3=a", 2),
        ("m1 m2 m3", "m1=a m2 m3", 2),
        ("m1 m2 m3", "m2=a m3=b", 2),
        ("m1 m2 m3", "m4 m2=a m3=b", 3),
        ("m1 w1 w2", "m1 w1=a w2=b", 1),
        ("m1 w1 w2", "m1=a m2 w1=b w2=c", 1),
        ("m1 w1 w2", "m1 w2", 1),
    ],
)
def test_renamed_hosts_come_back_and_members_of_etcd_leave_one_at_a_time(before, after, fewest):
    async def scenario(sim):
        await sim.settled()
        copies = []
        sim.each.append(lambda _: copies.append(sum(machine.files.exists(ETCD_DATA) for machine in sim.model.machines.values())))
        await sim.apply(named(after), 1800)
        assert sim.nodes() == sorted(host.name for host in named(after).hosts)
        assert min(copies) == fewest
        assert max(steps.count("clean") for steps in sim.work().values()) == 1

    simulate(named(before), scenario)


@pytest.mark.parametrize(("before", "after"), [("m1 m2 m3", "m1=a m2=b m3=c"), ("m1 m2", "m1=a")])
def test_no_member_removes_itself(before, after):
    async def scenario(sim):
        await sim.settled()
        removals = set()
        sim.each.append(lambda r: removals.update((a.host, a.subject) for a in r.running.values() if a.type.name == "remove-member"))
        await sim.apply(named(after), 1200)
        assert removals and all(host != subject for host, subject in removals)

    simulate(named(before), scenario)


@pytest.mark.parametrize("first", [[], rows("m1"), [specs.host("a", 1, "worker")]], ids=["replaces m1", "beside m1", "swaps with m1"])
def test_a_renamed_worker_becomes_a_member(first):
    async def scenario(sim):
        await sim.settled()
        await sim.apply(specs.spec(hosts=[*first, specs.host("b", 21, "control-plane"), *rows("w2")]), 600)
        assert "b" in sim.voters() and sim.kube.nodes["w2"].ready

    simulate(cluster("m1", "w1", "w2"), scenario)
