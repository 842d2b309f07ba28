"""Many hosts that lack parts of the images download them from one another. Whatever a host does, the others get their parts."""

import os

import pytest

from sealcluster.phases.distribute_rootfs import EXCHANGE_PORT
from sim.lives import cluster, job_runs, live
from simulator import scenarios
from simulator.model.catalog import VERSION, with_layers

ALL = bool(os.environ.get("SEALCLUSTER_EVERY_EFFECT"))
WORKERS = tuple(f"w{n}" for n in range(1, 7))
MINUTE = 60.0


def ways(life, *names):
    """How these hosts got their parts."""
    steps = ("exchange-parts", "fetch-parts")
    return {name: [step for step in steps if life.machine(name).journal.get(step)] for name in names}


def test_many_hosts_download_from_one_another():
    async def story(life):
        await life.settled()
        assert ways(life, *WORKERS) == {name: ["exchange-parts"] for name in WORKERS}
        assert [name for name, size in life.world.ledger.bytes_sent.items() if size > 0] == ["m1"]

    live(cluster("m1", *WORKERS), story)


def test_few_hosts_download_from_the_registry():
    async def story(life):
        await life.settled()
        assert ways(life, *WORKERS[:4]) == {name: ["fetch-parts"] for name in WORKERS[:4]}
        assert "offer-parts" not in life.machine("m1").journal

    live(cluster("m1", *WORKERS[:4]), story)


def test_new_hosts_of_a_running_cluster_do_so_too():
    async def story(life):
        await life.settled()
        await life.wish(cluster("m1", "w1", *WORKERS[1:]))
        assert ways(life, *WORKERS[1:]) == {name: ["exchange-parts"] for name in WORKERS[1:]}

    live(cluster("m1", "w1"), story)


def push_layers(life):
    for built in list(life.sim.images.images.values()):
        life.sim.images.add(with_layers(built))


@pytest.mark.parametrize("before", [WORKERS, (), WORKERS[:1]], ids=["new cluster", "one host", "running cluster"])
def test_many_new_workers_get_no_layer_from_the_registry(before):
    async def story(life):
        push_layers(life)
        await life.settled()
        await life.wish(cluster("m1", *WORKERS))
        alone = 1 if len(before) == 1 else 0
        pulled = life.world.ledger.layers_pulled
        assert (pulled[f"kube-proxy:{VERSION}"], pulled["cni/cni:v1"]) == (1 + alone, 0), "the registry host pulls from itself"
        assert pulled["labring/lvscare:v4.3.7"] + pulled["library/haproxy:3.0"] == alone
        assert "cni/cni:v1" in life.machine("w6").images
        assert not any(life.machine(name).store for name in WORKERS)

    live(cluster("m1", *before), story)


def test_where_a_firewall_closes_the_port_the_registry_serves():
    async def story(life):
        push_layers(life)
        life.world.network.closed_ports.add(EXCHANGE_PORT)
        await life.settled()
        assert ways(life, *WORKERS) == {name: ["exchange-parts", "fetch-parts"] for name in WORKERS}

    live(cluster("m1", *WORKERS), story)


def test_where_the_registry_host_can_offer_nothing_the_registry_serves():
    async def story(life):
        life.machine("m1").hardware.busy_ports = frozenset({EXCHANGE_PORT})
        await life.settled()
        assert all("fetch-parts" in steps for steps in ways(life, *WORKERS).values())

    live(cluster("m1", *WORKERS), story)


@pytest.mark.parametrize("fault", ["lies", "is slow", "dies"])
def test_a_bad_host_holds_up_nobody(fault):
    async def story(life):
        push_layers(life)
        bad = life.machine("w3")
        bad.sends_wrong_pieces = fault == "lies"
        bad.slow = 50.0 if fault == "is slow" else 1.0
        if fault == "dies":
            await job_runs(life.sim, "w3", "exchange-parts")
            life.world.power_off(bad)
        others = [name for name in WORKERS if name != "w3"]
        await life.until(lambda r: all((node := r.view.cluster.nodes.get(name)) is not None and node.ready for name in others), 10 * MINUTE)
        assert ways(life, *others) == {name: ["exchange-parts"] for name in others}

    live(cluster("m1", *WORKERS), story)


@pytest.mark.timeout(3600)
def test_a_creation_survives_the_operators_death_at_any_effect():
    spec = cluster("m1", *WORKERS[:5])
    sides = scenarios.all_sides() if ALL else scenarios.one_side(9)
    smooth, crashes = scenarios.crashes(lambda crash_at: scenarios.create(spec, 5, crash_at), sides)
    assert any("exchange-parts" in effect for effect in smooth.effects)
    assert [str(crashed) for crashed in crashes if crashed.problems] == []
