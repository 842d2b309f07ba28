"""Joined hosts get other addresses, and the cluster follows."""

import asyncio

import pytest

from sealcluster.api import Reason
from sim.lives import cluster, live, rows
from simulator import scenarios, specs

FIVE = ("m1", "m2", "m3", "w1", "w2")
OLD = {row["name"]: row["address"] for row in rows(*FIVE)}
NEW = {name: address.replace("10.0.0.", "10.7.0.") for name, address in OLD.items()}


def moved(names, addresses, **more):
    return specs.spec(hosts=[{**row, "address": addresses.get(row["name"], row["address"])} for row in rows(*names)], **more)


def ship(world, addresses):
    """The machines lose power, and come back with these addresses."""
    machines = [world.machine(name) for name in addresses]
    for machine in machines:
        world.power_off(machine)
    world.network.renumber(list(zip(machines, addresses.values(), strict=True)))
    for machine in machines:
        world.power_on(machine)


def assert_followed(world, kube, spec):
    wanted = {host.name: host.internal_ip for host in spec.hosts}
    assert {m.name: m.peer_url for m in kube.etcd.voters()} == {h.name: f"https://{wanted[h.name]}:2380" for h in spec.control_plane()}
    assert {name: node.addresses for name, node in kube.nodes.items()} == {name: {name, address} for name, address in wanted.items()}
    assert kube.former_etcd == [], "no data were replaced"
    for name in wanted:
        assert world.machine(name).redirects[1] == {}
        assert f"{wanted['m1']} sealos.hub" in world.machine(name).hosts_text


CASES = {
    "all hosts": (FIVE, NEW),
    "the only host": (("m1",), {"m1": NEW["m1"]}),
    "the only control-plane host": (("m1", "w1"), {"m1": NEW["m1"]}),
    "one of three, and a worker": (FIVE, {"m1": NEW["m1"], "w2": NEW["w2"]}),
    "two of three": (FIVE, {"m2": NEW["m2"], "m3": NEW["m3"]}),
    "both of two": (("m1", "m2"), {"m1": NEW["m1"], "m2": NEW["m2"]}),
    "two members swap": (FIVE, {"m1": OLD["m2"], "m2": OLD["m1"]}),
    "both of two swap": (("m1", "m2"), {"m1": OLD["m2"], "m2": OLD["m1"]}),
    "a member swaps with a worker": (FIVE, {"m1": OLD["w1"], "w1": OLD["m1"]}),
    "three members go round": (FIVE, {"m1": OLD["m2"], "m2": OLD["m3"], "m3": OLD["m1"]}),
}


@pytest.mark.parametrize(("names", "addresses"), CASES.values(), ids=CASES)
def test_machines_come_back_with_other_addresses(names, addresses):
    async def scenario(life):
        await life.settled()
        nodes = {name: node.uid for name, node in life.kube.nodes.items()}
        ship(life.world, addresses)
        blocked = []
        life.each.append(lambda report: blocked.extend(report.problems if report.blocked and report.view.generation == 2 else ()))
        report = await life.wish(moved(names, addresses), 400)
        assert blocked == [], "the command line would have stopped"
        assert_followed(life.world, life.kube, report.view.spec)
        assert {name: node.uid for name, node in life.kube.nodes.items()} == nodes
        assert report.endpoint == f"https://{life.machine('m1').address}:6443"
        assert not any(entry.moved_from for entry in report.view.state.inventory.values())
        for name in names:
            life.world.reboot(life.machine(name))
        await life.until(lambda r: not r.ready)
        await life.settled(900)

    live(cluster(*names), scenario)


def test_hosts_with_both_addresses_move_one_at_a_time_while_the_cluster_serves():
    async def scenario(life):
        await life.settled()
        for name in FIVE:
            life.world.network.put(NEW[name], life.machine(name))
        seen, plans = set(), set()

        def watch(report):
            seen.add((report.view.cluster.reachable, sum(bool(e.moved_from) for e in report.view.state.inventory.values())))
            plans.update(action.why for action in report.plans["move-hosts"].actions if action.host == "m1")

        life.each.append(watch)
        report = await life.wish(specs.spec(hosts=[{**row, "nodeIP": NEW[row["name"]]} for row in rows(*FIVE)]))
        assert seen == {(True, 0), (True, 1)}
        assert any(why.endswith("load balancers restart; the API stays") for why in plans)
        assert not any("redirect-peers" in steps for steps in life.work().values())
        assert_followed(life.world, life.kube, report.view.spec)

    live(cluster(*FIVE), scenario)


def test_without_a_quorum_nothing_moves_until_all_members_answer():
    async def scenario(life):
        await life.settled()
        ship(life.world, NEW)
        life.world.power_off(life.machine("m3"))
        life.work()
        life.sim.wish(moved(FIVE, NEW))
        await asyncio.sleep(200)
        assert {a.waiting_for for a in life.last.plans["move-hosts"].actions if a.host in ("m1", "m2")} == {"m3 to answer"}
        life.world.power_on(life.machine("m3"))
        assert_followed(life.world, life.kube, (await life.settled()).view.spec)

    live(cluster(*FIVE), scenario)


def test_a_reboot_in_the_middle_brings_the_redirects_back():
    async def scenario(life):
        await life.settled()
        ship(life.world, NEW)
        life.sim.wish(moved(FIVE, NEW))
        await life.until(lambda _: len(life.machine("m1").redirects[1]) > 1)
        for name in FIVE:
            life.world.reboot(life.machine(name))
        await life.settled()
        assert_followed(life.world, life.kube, life.last.view.spec)

    live(cluster(*FIVE), scenario)


def test_an_address_that_the_host_lacks_changes_nothing_and_names_the_edit():
    async def scenario(life):
        await life.settled()
        life.work()
        life.sim.wish(specs.spec(hosts=[{**row, "nodeIP": "10.9.9.9"} for row in rows("m1")]))
        (problem,) = (await life.until(lambda r: r.blocked)).problems
        assert (problem.reason, problem.remedy) == (
            Reason.NODE_ADDRESS_MISSING,
            f"give it that address or, to move it, set nodeIP: {OLD['m1']} for m1",
        )
        assert life.work() == {}

    live(cluster("m1"), scenario)


def test_hosts_that_have_swapped_unannounced_are_named():
    async def scenario(life):
        await life.settled()
        ship(life.world, {"w1": OLD["w2"], "w2": OLD["w1"]})
        report = await life.until(lambda r: r.view.hosts["w1"].error is not None and r.view.hosts["w1"].error.terminal)
        assert report.view.hosts["w1"].error.remedy == f"that is the key of w2: set its address to {OLD['w1']}, and give w1 its own"

    live(cluster("m1", "w1", "w2"), scenario)


def test_a_host_by_name_keeps_its_node_address_until_a_person_moves_it():
    named = [{**row, "address": f"{row['name']}.example.com"} for row in rows("m1", "w1")]

    async def scenario(life):
        await life.sim.operators[-1].kill()
        life.world.network.names.update({f"{name}.example.com": OLD[name] for name in ("m1", "w1")})
        life.sim.wish(specs.spec(hosts=named))
        life.begin()
        report = await life.settled()
        assert {name: entry.node_ip for name, entry in report.view.state.inventory.items()} == {"m1": OLD["m1"], "w1": OLD["w1"]}
        assert report.endpoint == f"https://{OLD['m1']}:6443"

        ship(life.world, {"w1": NEW["w1"]})
        life.world.network.names["w1.example.com"] = NEW["w1"]
        life.work()
        report = await life.until(lambda r: any(p.reason == Reason.NODE_ADDRESS_MISSING for p in r.problems))
        assert f"set nodeIP: {NEW['w1']} for w1" in report.problems[0].remedy
        assert "move" not in life.work().get("w1", ())
        await life.wish(specs.spec(hosts=[named[0], {**named[1], "nodeIP": NEW["w1"]}]))
        assert life.kube.nodes["w1"].addresses == {"w1", NEW["w1"]}

    live(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("addresses", [{"m1": OLD["m2"], "m2": OLD["m1"], "m3": NEW["m3"], "w1": NEW["w1"]}])
def test_a_crash_at_every_effect_of_a_move_ends_the_same(addresses):
    after = moved(addresses, addresses)

    def run(crash_at):
        async def scenario(sim):
            await sim.run_until(scenarios.ready, scenarios.PATIENCE)
            await sim.operators[-1].kill()
            ship(sim.world, addresses)
            sim.wish(after)
            await sim.run_until(scenarios.ready, scenarios.PATIENCE, crash_at)
            assert_followed(sim.world, sim.world.kube_of(sim.state_id()), after)

        outcome = scenarios.outcome_of(1, cluster(*addresses), scenario, tested=1)
        # Any healthy member tells etcd, and the last to move may need no redirects. assert_followed has checked what these jobs leave.
        for machine in outcome.state["machines"].values():
            machine["done"] = [step for step in machine["done"] if step not in ("etcd-member", "redirect-peers")]
        return outcome

    smooth, crashes = scenarios.crashes(run, scenarios.one_side())
    assert len(smooth.effects) > 30
    assert [str(crashed) for crashed in crashes if crashed.problems] == []
