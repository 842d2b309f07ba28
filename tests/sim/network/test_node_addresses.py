"""Certificates fit the node addresses, and the status names only addresses at which the cluster has answered."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.core.host_view import HostView
from sealcluster.core.plan import PhasePlan
from sealcluster.phases.move_hosts import MoveHosts
from sim.simulate import cluster, rows, simulate
from simulator import specs
from simulator.model import certificate_texts
from simulator.model.file_ops import certificate_path

HOSTS = ("m1", "m2", "w1")
SECOND = {name: f"10.0.9.{number}" for number, name in enumerate(HOSTS, start=1)}
"""Addresses of the hosts' second network cards."""


async def with_second_cards(sim):
    for name, address in SECOND.items():
        sim.model.network.put(address, sim.machine(name))
    await sim.settled()


def edited(field):
    return specs.spec(hosts=[{**row, field: SECOND[row["name"]]} for row in rows(*HOSTS)])


def peer_certificates_fit(sim):
    names = {n: certificate_texts.read(sim.machine(n).files.text(certificate_path("etcd/peer")))["sans"] for n in sim.voters()}
    return all(m.peer_url.removeprefix("https://").partition(":")[0] in names[m.name] for m in sim.kube.etcd.voters())


def test_ssh_alone_may_move():
    async def scenario(sim):
        await with_second_cards(sim)
        await sim.apply(specs.spec(hosts=[{**row, "address": SECOND[row["name"]], "nodeIP": row["address"]} for row in rows(*HOSTS)]))
        assert peer_certificates_fit(sim)
        work = sim.work()
        assert "w1" not in work
        assert not any("move" in steps for steps in work.values())

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("field", ["nodeIP", "address"])
def test_either_field_moves_a_host(field):
    async def scenario(sim):
        await with_second_cards(sim)
        await sim.apply(edited(field))
        assert peer_certificates_fit(sim)
        assert {name: sim.machine(name).node_ips for name in HOSTS} == {name: [address] for name, address in SECOND.items()}

    simulate(cluster(*HOSTS), scenario)


def test_certificates_that_an_earlier_release_issued_for_the_other_address_are_repaired(monkeypatch):
    async def scenario(sim):
        await with_second_cards(sim)
        with monkeypatch.context() as earlier:
            earlier.setattr(HostView, "node_ip", property(lambda host: host.spec.node_ip or host.spec.address))
            earlier.setattr(MoveHosts, "plan", lambda *_: PhasePlan())
            sim.submit(edited("nodeIP"))
            await asyncio.sleep(300)
            await sim.operators[-1].kill()
        assert not peer_certificates_fit(sim)
        assert sim.management.history[-1].inventory["m1"].node_ip == SECOND["m1"]
        sim.start()
        await sim.settled()
        assert peer_certificates_fit(sim)
        assert sim.management.history[-1].inventory["m1"].node_ip == sim.machine("m1").node_ips[0] == SECOND["m1"]
        await sim.apply(cluster(*HOSTS))

    simulate(cluster(*HOSTS), scenario)


def test_the_endpoint_is_never_an_address_at_which_no_api_server_has_answered():
    async def scenario(sim):
        await sim.settled()
        shown = set()
        sim.each.append(lambda report: shown.add(report.endpoint))
        sim.machine("m2").change_host_key()
        wrong = specs.spec(hosts=[{**row, "address": "10.9.9.9"} if row["name"] == "m1" else row for row in rows(*HOSTS)])
        sim.desired = replace(sim.desired, generation=2, spec=wrong)  # `submit` would put a machine there
        sim.operators[-1].engine.update(sim.desired)
        await asyncio.sleep(300)
        assert shown == {f"https://{sim.machine('m1').address}:6443"}

    simulate(cluster(*HOSTS), scenario)
