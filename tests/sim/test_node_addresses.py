"""Certificates fit the node addresses, and the status names only addresses at which the cluster has answered."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.core.plan import PhasePlan
from sealcluster.core.view import HostView
from sealcluster.phases.move_hosts import MoveHosts
from sim.lives import cluster, live, rows
from simulator import specs
from simulator.model import certificate_texts
from simulator.model.file_ops import certificate_path

HOSTS = ("m1", "m2", "w1")
SECOND = {name: f"10.0.9.{number}" for number, name in enumerate(HOSTS, start=1)}
"""Addresses of the hosts' second network cards."""


async def with_second_cards(life):
    for name, address in SECOND.items():
        life.world.network.put(address, life.machine(name))
    await life.settled()


def edited(field):
    return specs.spec(hosts=[{**row, field: SECOND[row["name"]]} for row in rows(*HOSTS)])


def peer_certificates_fit(life):
    names = {n: certificate_texts.read(life.machine(n).files.text(certificate_path("etcd/peer")))["sans"] for n in life.voters()}
    return all(m.peer_url.removeprefix("https://").partition(":")[0] in names[m.name] for m in life.kube.etcd.voters())


def test_ssh_alone_may_move():
    async def scenario(life):
        await with_second_cards(life)
        await life.wish(specs.spec(hosts=[{**row, "address": SECOND[row["name"]], "nodeIP": row["address"]} for row in rows(*HOSTS)]))
        assert peer_certificates_fit(life)
        work = life.work()
        assert "w1" not in work
        assert not any("move" in steps for steps in work.values())

    live(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("field", ["nodeIP", "address"])
def test_either_field_moves_a_host(field):
    async def scenario(life):
        await with_second_cards(life)
        await life.wish(edited(field))
        assert peer_certificates_fit(life)
        assert {name: life.machine(name).node_ips for name in HOSTS} == {name: [address] for name, address in SECOND.items()}

    live(cluster(*HOSTS), scenario)


def test_certificates_that_an_earlier_release_issued_for_the_other_address_are_repaired(monkeypatch):
    async def scenario(life):
        await with_second_cards(life)
        with monkeypatch.context() as earlier:
            earlier.setattr(HostView, "node_ip", property(lambda host: host.spec.node_ip or host.spec.address))
            earlier.setattr(MoveHosts, "plan", lambda *_: PhasePlan())
            life.sim.wish(edited("nodeIP"))
            await asyncio.sleep(300)
            await life.sim.operators[-1].kill()
        assert not peer_certificates_fit(life)
        assert life.sim.management.history[-1].inventory["m1"].node_ip == SECOND["m1"]
        life.begin()
        await life.settled()
        assert peer_certificates_fit(life)
        assert life.sim.management.history[-1].inventory["m1"].node_ip == life.machine("m1").node_ips[0] == SECOND["m1"]
        await life.wish(cluster(*HOSTS))

    live(cluster(*HOSTS), scenario)


def test_the_endpoint_is_never_an_address_at_which_no_api_server_has_answered():
    async def scenario(life):
        await life.settled()
        shown = set()
        life.each.append(lambda report: shown.add(report.endpoint))
        life.machine("m2").change_host_key()
        wrong = specs.spec(hosts=[{**row, "address": "10.9.9.9"} if row["name"] == "m1" else row for row in rows(*HOSTS)])
        life.sim.desired = replace(life.sim.desired, generation=2, spec=wrong)  # `wish` would put a machine there
        life.sim.operators[-1].engine.update(life.sim.desired)
        await asyncio.sleep(300)
        assert shown == {f"https://{life.machine('m1').address}:6443"}

    live(cluster(*HOSTS), scenario)
