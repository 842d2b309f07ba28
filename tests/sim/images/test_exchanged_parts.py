"""Many hosts that lack parts of the images download them from one another. Whatever a host does, the others get their parts."""

import os

import pytest

from sealcluster.phases.distribute_rootfs import EXCHANGE_PORT
from sim.simulate import cluster, job_runs, simulate
from simulator import scenarios
from simulator.model.catalog import VERSION, with_layers

ALL = bool(os.environ.get("SEALCLUSTER_EVERY_EFFECT"))
WORKERS = tuple(f"w{n}" for n in range(1, 7))
MINUTE = 60.0


def ways(sim, *names):
    """How these hosts got their parts."""
    steps = ("exchange-parts", "fetch-parts")
    return {name: [step for step in steps if sim.machine(name).journal.get(step)] for name in names}


def test_many_hosts_download_from_one_another():
    async def scenario(sim):
        await sim.settled()
        assert ways(sim, *WORKERS) == {name: ["exchange-parts"] for name in WORKERS}
        assert [name for name, size in sim.model.ledger.bytes_sent.items() if size > 0] == ["m1"]

    simulate(cluster("m1", *WORKERS), scenario)


def test_few_hosts_download_from_the_registry():
    async def scenario(sim):
        await sim.settled()
        assert ways(sim, *WORKERS[:4]) == {name: ["fetch-parts"] for name in WORKERS[:4]}
        assert "offer-parts" not in sim.machine("m1").journal

    simulate(cluster("m1", *WORKERS[:4]), scenario)


def test_new_hosts_of_a_running_cluster_do_so_too():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1", "w1", *WORKERS[1:]))
        assert ways(sim, *WORKERS[1:]) == {name: ["exchange-parts"] for name in WORKERS[1:]}

    simulate(cluster("m1", "w1"), scenario)


def push_layers(sim):
    for built in list(sim.images.images.values()):
        sim.images.add(with_layers(built))


@pytest.mark.parametrize("before", [WORKERS, (), WORKERS[:1]], ids=["new cluster", "one host", "running cluster"])
def test_many_new_workers_get_no_layer_from_the_registry(before):
    async def scenario(sim):
        push_layers(sim)
        await sim.settled()
        await sim.apply(cluster("m1", *WORKERS))
        alone = 1 if len(before) == 1 else 0
        pulled = sim.model.ledger.layers_pulled
        assert (pulled[f"kube-proxy:{VERSION}"], pulled["cni/cni:v1"]) == (1 + alone, 0), "the registry host pulls from itself"
        assert pulled["labring/lvscare:v4.3.7"] + pulled["library/haproxy:3.0"] == alone
        assert "cni/cni:v1" in sim.machine("w6").images
        assert not any(sim.machine(name).store for name in WORKERS)

    simulate(cluster("m1", *before), scenario)


def test_where_a_firewall_closes_the_port_the_registry_serves():
    async def scenario(sim):
        push_layers(sim)
        sim.model.network.closed_ports.add(EXCHANGE_PORT)
        await sim.settled()
        assert ways(sim, *WORKERS) == {name: ["exchange-parts", "fetch-parts"] for name in WORKERS}

    simulate(cluster("m1", *WORKERS), scenario)


def test_where_the_registry_host_can_offer_nothing_the_registry_serves():
    async def scenario(sim):
        sim.machine("m1").hardware.busy_ports = frozenset({EXCHANGE_PORT})
        await sim.settled()
        assert all("fetch-parts" in steps for steps in ways(sim, *WORKERS).values())

    simulate(cluster("m1", *WORKERS), scenario)


@pytest.mark.parametrize("fault", ["lies", "is slow", "dies"])
def test_a_bad_host_holds_up_nobody(fault):
    async def scenario(sim):
        push_layers(sim)
        bad = sim.machine("w3")
        bad.sends_wrong_pieces = fault == "lies"
        bad.slow = 50.0 if fault == "is slow" else 1.0
        if fault == "dies":
            await job_runs(sim, "w3", "exchange-parts")
            sim.model.power_off(bad)
        others = [name for name in WORKERS if name != "w3"]
        await sim.until(lambda r: all((node := r.view.cluster.nodes.get(name)) is not None and node.ready for name in others), 10 * MINUTE)
        assert ways(sim, *others) == {name: ["exchange-parts"] for name in others}

    simulate(cluster("m1", *WORKERS), scenario)


@pytest.mark.timeout(3600)
def test_a_creation_survives_the_operators_death_at_any_effect():
    spec = cluster("m1", *WORKERS[:5])
    sides = scenarios.all_sides() if ALL else scenarios.one_side(9)
    smooth, crashes = scenarios.crashes(lambda crash_at: scenarios.create(spec, 5, crash_at), sides)
    assert any("exchange-parts" in effect for effect in smooth.effects)
    assert [str(crashed) for crashed in crashes if crashed.problems] == []
