"""Hosts with firewalld or ufw. The simulated firewalls let in nothing that SealCluster's rules do not allow."""

from dataclasses import replace

import pytest

from sealcluster.rules.firewall import LABEL
from sim.lives import cluster, live, rows
from simulator import specs

WORKERS = tuple(f"w{n}" for n in range(1, 7))


def turn_on(life, *names):
    """Turns on the firewalls of these machines, or of all."""
    for name in names or life.world.machines:
        life.machine(name).firewall = "firewalld" if name.startswith("m") else "ufw"


def ask_for_rules(life):
    """Gives the root file system images the label of the built-in ones."""
    for built in list(life.sim.images.images.values()):
        if built.info.type == "rootfs":
            life.sim.images.add(replace(built, info=replace(built.info, labels={**built.info.labels, LABEL: "true"})))


async def change(life, spec):
    """Applies a spec. Its new machines have their firewalls on."""
    life.work()
    life.sim.wish(spec)
    turn_on(life)
    await life.settled()


def admitted(life, name):
    addresses = life.machine(name).firewall_rules.addresses
    return sorted(life.world.network.at(address).name for address in addresses)


def watch_problems(life):
    seen = set()
    life.each.append(lambda report: seen.update(p.message for p in report.problems))
    life.each.append(lambda report: seen.update(f.problem.message for f in report.view.failures.values()))
    return seen


@pytest.mark.parametrize("seed", [1, 2])
def test_rules_follow_the_hosts_and_nothing_fails_meanwhile(seed):
    async def scenario(life):
        ask_for_rules(life)
        turn_on(life)
        problems = watch_problems(life)
        await life.settled()
        assert admitted(life, "w1") == ["m1", "w1"]
        assert [life.machine(name).firewall_rules.port for name in ("m1", "w1")] == [6443, 0]

        await change(life, cluster("m1", "m2", "m3", "w1", "w2"))
        assert life.work()["w1"].count("firewall") == 1
        assert admitted(life, "m1") == admitted(life, "w1") == ["m1", "m2", "m3", "w1", "w2"]

        await change(life, cluster("m1", "m2", "m3", "w1"))
        assert life.work()["w1"] == ["firewall"]
        assert admitted(life, "w1") == ["m1", "m2", "m3", "w1"]
        assert life.machine("w2").firewall_rules is None
        assert problems == set()

    live(cluster("m1", "w1"), scenario, seed)


def test_the_only_control_plane_host_is_replaced():
    async def scenario(life):
        ask_for_rules(life)
        turn_on(life)
        await life.settled()
        await change(life, cluster("m2", "w1"))
        assert life.voters() == ["m2"]
        assert admitted(life, "w1") == ["m2", "w1"]

    live(cluster("m1", "w1"), scenario)


def test_hosts_exchange_parts_through_their_firewalls():
    async def scenario(life):
        ask_for_rules(life)
        turn_on(life)
        await life.settled()
        assert [name for name in WORKERS if "fetch-parts" in life.machine(name).journal] == []
        assert [name for name, size in life.world.ledger.bytes_sent.items() if size > 0] == ["m1"]

    live(cluster("m1", *WORKERS), scenario)


def test_a_firewall_that_is_turned_on_later_or_loses_the_rules_is_opened():
    async def scenario(life):
        ask_for_rules(life)
        await life.settled()
        assert "firewall" not in life.machine("w1").journal
        turn_on(life, "w1")
        for _ in range(2):
            life.machine("w1").firewall_rules = None
            await life.until(lambda report: report.ready and life.machine("w1").firewall_rules is not None)

    live(cluster("m1", "w1"), scenario)


def test_a_worker_joins_while_a_control_plane_host_is_in_maintenance():
    async def scenario(life):
        ask_for_rules(life)
        turn_on(life)
        await life.settled()
        hosts = [{**row, "maintenance": row["name"] == "m3"} for row in rows("m1", "m2", "m3", "w1")]
        life.sim.wish(specs.spec(hosts=hosts))
        turn_on(life)
        await life.until(lambda report: "w1" in report.view.cluster.nodes)
        assert "w1" in admitted(life, "m3")

    live(cluster("m1", "m2", "m3"), scenario)


@pytest.mark.parametrize("labelled", [False, True], ids=["another image", "manageFirewall=false"])
def test_firewalls_are_left_alone(labelled):
    async def scenario(life):
        if labelled:
            ask_for_rules(life)
        turn_on(life)
        await life.settled()
        assert "firewall" not in life.machine("m1").journal

    live(cluster("m1", env={"manageFirewall": "false"} if labelled else {}), scenario)
