"""A joined host keeps its node address, and the status names only addresses at which the cluster has answered."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import Reason
from sealcluster.core.view import HostView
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


@pytest.mark.parametrize("field", ["nodeIP", "address"])
def test_another_node_address_is_refused_and_ssh_alone_may_move(field):
    async def scenario(life):
        await with_second_cards(life)
        life.sim.wish(edited(field))
        await asyncio.sleep(300)
        assert [(p.reason, p.host) for p in life.last.problems] == [(Reason.IMMUTABLE_FIELD, name) for name in HOSTS]
        valid = life.last.conditions["SpecValid"]
        assert f"spec.hosts[m1].{field}" in valid.message
        assert f"set nodeIP: {life.machine('m1').address} for m1" in valid.message
        assert (life.last.ready, peer_certificates_fit(life)) == (False, True)

        await life.wish(specs.spec(hosts=[{**row, "address": SECOND[row["name"]], "nodeIP": row["address"]} for row in rows(*HOSTS)]))
        assert peer_certificates_fit(life)
        assert "w1" not in life.work()

    live(cluster(*HOSTS), scenario)


def test_certificates_that_an_earlier_release_issued_for_the_other_address_are_repaired(monkeypatch):
    async def scenario(life):
        await with_second_cards(life)
        with monkeypatch.context() as earlier:
            earlier.setattr(HostView, "node_ip", property(lambda host: host.spec.node_ip or host.spec.address))
            life.sim.wish(edited("nodeIP"))
            await asyncio.sleep(300)
            await life.sim.operators[-1].kill()
        assert not peer_certificates_fit(life)
        assert life.sim.management.history[-1].inventory["m1"].node_ip == SECOND["m1"]
        life.begin()
        await asyncio.sleep(300)
        assert peer_certificates_fit(life)
        assert life.sim.management.history[-1].inventory["m1"].node_ip == life.machine("m1").address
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
