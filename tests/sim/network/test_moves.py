"""Joined hosts get other addresses, and the cluster follows."""

import asyncio

import pytest

from sealcluster.api import Reason
from sim.simulate import cluster, rows, simulate
from simulator import scenarios, specs

FIVE = ("m1", "m2", "m3", "w1", "w2")
OLD = {row["name"]: row["address"] for row in rows(*FIVE)}
NEW = {name: address.replace("10.0.0.", "10.7.0.") for name, address in OLD.items()}


def moved(names, addresses, **more):
    return specs.spec(hosts=[{**row, "address": addresses.get(row["name"], row["address"])} for row in rows(*names)], **more)


def ship(model, addresses):
    """The machines lose power, and come back with these addresses."""
    machines = [model.machine(name) for name in addresses]
    for machine in machines:
        model.power_off(machine)
    model.network.renumber(list(zip(machines, addresses.values(), strict=True)))
    for machine in machines:
        model.power_on(machine)


def assert_followed(model, kube, spec):
    wanted = {host.name: host.internal_ip for host in spec.hosts}
    assert {m.name: m.peer_url for m in kube.etcd.voters()} == {h.name: f"https://{wanted[h.name]}:2380" for h in spec.control_plane()}
    assert {name: node.addresses for name, node in kube.nodes.items()} == {name: {name, address} for name, address in wanted.items()}
    assert kube.serving == {name: {name, address} for name, address in wanted.items()}, "kubectl logs verifies the kubelet's address"
    assert kube.former_etcd == [], "no data were replaced"
    for name in wanted:
        assert model.machine(name).redirects[1] == {}
        assert f"{wanted['m1']} sealos.hub" in model.machine(name).hosts_text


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
    async def scenario(sim):
        await sim.settled()
        nodes = {name: node.uid for name, node in sim.kube.nodes.items()}
        ship(sim.model, addresses)
        blocked = []
        sim.each.append(lambda report: blocked.extend(report.problems if report.blocked and report.view.generation == 2 else ()))
        report = await sim.apply(moved(names, addresses), 400)
        assert blocked == [], "the command line would have stopped"
        assert_followed(sim.model, sim.kube, report.view.spec)
        assert {name: node.uid for name, node in sim.kube.nodes.items()} == nodes
        assert report.endpoint == f"https://{sim.machine('m1').address}:6443"
        assert not any(entry.moved_from for entry in report.view.state.inventory.values())
        for name in names:
            sim.model.reboot(sim.machine(name))
        await sim.until(lambda r: not r.ready)
        await sim.settled(900)

    simulate(cluster(*names), scenario)


def test_hosts_with_both_addresses_move_one_at_a_time_while_the_cluster_serves():
    async def scenario(sim):
        await sim.settled()
        for name in FIVE:
            sim.model.network.put(NEW[name], sim.machine(name))
        seen, plans = set(), set()

        def watch(report):
            seen.add((report.view.cluster.reachable, sum(bool(e.moved_from) for e in report.view.state.inventory.values())))
            plans.update(action.why for action in report.plans["move-hosts"].actions if action.host == "m1")

        sim.each.append(watch)
        report = await sim.apply(specs.spec(hosts=[{**row, "nodeIP": NEW[row["name"]]} for row in rows(*FIVE)]))
        assert seen == {(True, 0), (True, 1)}
        assert any(why.endswith("load balancers restart; the API stays") for why in plans)
        assert not any("redirect-peers" in steps for steps in sim.work().values())
        assert_followed(sim.model, sim.kube, report.view.spec)

    simulate(cluster(*FIVE), scenario)


def test_without_a_quorum_nothing_moves_until_all_members_answer():
    async def scenario(sim):
        await sim.settled()
        ship(sim.model, NEW)
        sim.model.power_off(sim.machine("m3"))
        sim.work()
        sim.submit(moved(FIVE, NEW))
        await asyncio.sleep(200)
        assert {str(a.waiting_for) for a in sim.last.plans["move-hosts"].actions if a.host in ("m1", "m2")} == {"m3 to answer"}
        sim.model.power_on(sim.machine("m3"))
        assert_followed(sim.model, sim.kube, (await sim.settled()).view.spec)

    simulate(cluster(*FIVE), scenario)


def test_a_reboot_in_the_middle_brings_the_redirects_back():
    async def scenario(sim):
        await sim.settled()
        ship(sim.model, NEW)
        sim.submit(moved(FIVE, NEW))
        await sim.until(lambda _: len(sim.machine("m1").redirects[1]) > 1)
        for name in FIVE:
            sim.model.reboot(sim.machine(name))
        await sim.settled()
        assert_followed(sim.model, sim.kube, sim.last.view.spec)

    simulate(cluster(*FIVE), scenario)


@pytest.mark.sampled
def test_an_address_that_the_host_lacks_changes_nothing_and_names_the_edit():
    async def scenario(sim):
        await sim.settled()
        sim.work()
        sim.submit(specs.spec(hosts=[{**row, "nodeIP": "10.9.9.9"} for row in rows("m1")]))
        (problem,) = (await sim.until(lambda r: r.blocked)).problems
        assert (problem.reason, problem.remedy) == (
            Reason.NODE_ADDRESS_MISSING,
            f"give it that address or, to move it, set nodeIP: {OLD['m1']} for m1",
        )
        assert sim.work() == {}

    simulate(cluster("m1"), scenario)


@pytest.mark.sampled
def test_hosts_that_have_swapped_unannounced_are_named():
    async def scenario(sim):
        await sim.settled()
        ship(sim.model, {"w1": OLD["w2"], "w2": OLD["w1"]})
        report = await sim.until(lambda r: r.view.hosts["w1"].error is not None and r.view.hosts["w1"].error.terminal)
        assert report.view.hosts["w1"].error.remedy == f"that is the key of w2: set its address to {OLD['w1']}, and give w1 its own"

    simulate(cluster("m1", "w1", "w2"), scenario)


def test_a_host_by_name_keeps_its_node_address_until_a_person_moves_it():
    named = [{**row, "address": f"{row['name']}.example.com"} for row in rows("m1", "w1")]

    async def scenario(sim):
        await sim.operators[-1].kill()
        sim.model.network.names.update({f"{name}.example.com": OLD[name] for name in ("m1", "w1")})
        sim.submit(specs.spec(hosts=named))
        sim.start()
        report = await sim.settled()
        assert {name: entry.node_ip for name, entry in report.view.state.inventory.items()} == {"m1": OLD["m1"], "w1": OLD["w1"]}
        assert report.endpoint == f"https://{OLD['m1']}:6443"

        ship(sim.model, {"w1": NEW["w1"]})
        sim.model.network.names["w1.example.com"] = NEW["w1"]
        sim.work()
        report = await sim.until(lambda r: any(p.reason == Reason.NODE_ADDRESS_MISSING for p in r.problems))
        assert f"set nodeIP: {NEW['w1']} for w1" in report.problems[0].remedy
        assert "move" not in sim.work().get("w1", ())
        await sim.apply(specs.spec(hosts=[named[0], {**named[1], "nodeIP": NEW["w1"]}]))
        assert sim.kube.nodes["w1"].addresses == {"w1", NEW["w1"]}

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.thorough
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("addresses", [{"m1": OLD["m2"], "m2": OLD["m1"], "m3": NEW["m3"], "w1": NEW["w1"]}])
def test_a_crash_at_every_effect_of_a_move_ends_the_same(addresses):
    after = moved(addresses, addresses)

    def run(crash_at):
        async def scenario(sim):
            await sim.run_until(scenarios.ready, scenarios.PATIENCE)
            await sim.operators[-1].kill()
            ship(sim.model, addresses)
            sim.submit(after)
            await sim.run_until(scenarios.ready, scenarios.PATIENCE, crash_at)
            assert_followed(sim.model, sim.model.kube_of(sim.state_id()), after)

        outcome = scenarios.outcome_of(1, cluster(*addresses), scenario, tested=1)
        # Any healthy member tells etcd, and the last to move may need no redirects. assert_followed has checked what these jobs leave.
        for machine in outcome.state["machines"].values():
            machine["done"] = [step for step in machine["done"] if step not in ("etcd-member", "redirect-peers")]
        return outcome

    smooth, crashes = scenarios.crashes(run, scenarios.one_side())
    assert len(smooth.effects) > 30
    assert [str(crashed) for crashed in crashes if crashed.problems] == []
