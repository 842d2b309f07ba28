"""The user's own name for the API, and the user's own load balancer for the workers."""

import asyncio

import pytest

from sealcluster.status.warnings import warnings
from sim.simulate import cluster, simulate
from simulator.model import certificate_texts
from simulator.model.file_ops import certificate_path

FIRST, SECOND = "api.example", "k8s.example"
BALANCER, STRANGER = "10.0.0.250", "10.0.0.99"
CONTROL_PLANE = ("m1", "m2", "m3")
BACKENDS = ("10.0.0.11", "10.0.0.12", "10.0.0.13")


def named(host):
    return cluster(*CONTROL_PLANE, endpoint={"host": host})


def balance(sim, *names, backends=BACKENDS):
    sim.model.network.external[BALANCER] = backends
    sim.model.network.names.update(dict.fromkeys(names, BALANCER))


def at(host):
    return {f"https://{host}:6443"}


def published(sim):
    """Return the servers in the kubeconfig and the status, and the one for Argo CD, which keeps its last one if there is none."""
    server = next(line.split()[-1] for line in sim.management.kubeconfig.splitlines() if "server:" in line)
    return {server, sim.last.endpoint, sim.last.verified_endpoint} - {None}


def follow(sim):
    """Return a set that collects all that is published from now on."""
    seen = set()
    sim.each.append(lambda report: seen.update({report.endpoint, report.verified_endpoint} - {None}))
    return seen


async def warned(sim, words):
    await sim.until(lambda r: r.ready and any(words in each for each in warnings(r.view)), 600)


async def moves_to(sim, host):
    await sim.until(lambda r: r.ready and {r.verified_endpoint} == at(host), 600)
    assert published(sim) == at(host)


def test_a_name_is_added_changed_and_removed_without_a_restart():
    async def scenario(sim):
        await sim.settled()
        balance(sim, FIRST)
        await sim.apply(named(FIRST))
        assert published(sim) == at(FIRST)
        assert all(step.startswith("cert") for steps in sim.work().values() for step in steps)
        for name in CONTROL_PLANE:
            assert FIRST in str(certificate_texts.read(sim.machine(name).files.text(certificate_path("apiserver"))))

        seen = follow(sim)
        await sim.apply(named(SECOND))
        await warned(sim, f"{SECOND} is not published, because it does not resolve")
        assert published(sim) == at(FIRST)
        balance(sim, SECOND)
        await moves_to(sim, SECOND)
        assert seen == at(FIRST) | at(SECOND)

        await sim.apply(cluster(*CONTROL_PLANE))
        assert published(sim) == at("10.0.0.11")

    simulate(cluster(*CONTROL_PLANE), scenario)


def test_a_name_stays_while_it_is_down_and_is_withdrawn_when_a_stranger_answers():
    async def scenario(sim):
        await sim.settled()
        balance(sim, FIRST)
        await sim.apply(named(FIRST))
        seen = follow(sim)
        balance(sim, backends=())
        await warned(sim, f"{FIRST} stays published")
        await sim.operators[-1].kill()
        sim.management.kubeconfig = None
        sim.start()
        await sim.until(lambda r: r.ready and sim.management.kubeconfig, 600)
        assert (published(sim), sim.last.verified_endpoint) == (at(FIRST), None)
        assert seen == at(FIRST)

        sim.model.network.strangers.add(STRANGER)
        balance(sim, backends=(STRANGER,))
        await moves_to(sim, "10.0.0.11")
        seen.clear()
        balance(sim, backends=(*BACKENDS, STRANGER))
        await asyncio.sleep(900)
        assert seen == at("10.0.0.11"), "a stranger among the backends is enough"
        await warned(sim, "not this cluster's")
        balance(sim)
        await moves_to(sim, FIRST)

    simulate(cluster(*CONTROL_PLANE), scenario)


@pytest.mark.thorough
def test_workers_and_clients_use_an_external_load_balancer_while_each_host_reboots():
    spec = cluster(*CONTROL_PLANE, "w1", endpoint={"loadBalancer": "External", "vip": BALANCER, "host": BALANCER})

    async def scenario(sim):
        balance(sim)
        await moves_to(sim, BALANCER)
        seen, kubeconfig, worker = follow(sim), sim.management.kubeconfig, sim.machine("w1")
        planes = sim.model.control_planes
        assert sim.model.network.resolve(worker, spec.endpoint.domain) == BALANCER
        assert not planes.load_balancer_backends(worker, BALANCER, 6443, sim.model.now())
        for name in CONTROL_PLANE:
            sim.model.power_off(sim.machine(name))
            await sim.until(lambda r, name=name: name not in r.view.cluster.ready_control_plane, 600)
            assert planes.api_at(worker, spec.endpoint.domain, 6443, planes.of(worker), sim.model.now())
            sim.model.power_on(sim.machine(name))
            await sim.settled()
        assert (seen, sim.management.kubeconfig) == (at(BALANCER), kubeconfig)
        assert "w1" in sim.last.view.cluster.nodes and sim.last.view.cluster.nodes["w1"].ready

    simulate(spec, scenario)
