"""Certificate authorities are replaced while the cluster serves, and whatever dies meanwhile."""

import asyncio
import os

import pytest

import sampling
from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, SealClusterStatus
from sealcluster.api.conditions import Reason
from sealcluster.core.rotation.authorities import in_use, replaced, rotating
from sealcluster.status.builder import status_of
from sim.simulate import cluster, rows, simulate
from simulator import scenarios, specs
from simulator.model import certificate_texts
from simulator.model.file_ops import certificate_path
from simulator.model.machine import KUBELET_AUTHORITY, KUBELET_CERTIFICATE, PKI

HOSTS = ("m1", "m2", "m3", "w1", "w2")


def ask(sim, *, retire=False, value="1"):
    more = {RETIRE_AUTHORITIES_ANNOTATION: value} if retire else {}
    sim.submit(sim.desired.spec, annotations={ROTATE_AUTHORITIES_ANNOTATION: value, **more})


def accepts(ca, certificate):
    """Would somebody who trusts only this CA accept the certificate, with the link that comes with it?"""
    content = certificate_texts.read(certificate)
    return certificate_texts.identity(ca) in (content["issuer"], content["link"])


def refusals(sim):
    """Connections that fail, of those between kubelets, API servers, etcd members and the holder of the published kubeconfig."""
    found = []
    machines = [m for m in sim.model.machines.values() if m.files.exists(KUBELET_CERTIFICATE)]
    servers = [m for m in machines if m.files.exists(certificate_path("apiserver"))]
    kubeconfig = sim.management.kubeconfig
    for server in servers:
        ca, serving = server.files.text(f"{PKI}/ca.crt"), server.files.text(certificate_path("apiserver"))
        if not accepts(ca, kubeconfig[kubeconfig.index("-----BEGIN") :]):
            found.append(f"{server.name} refuses the kubeconfig")
        for machine in machines:
            if not accepts(ca, machine.files.text(KUBELET_CERTIFICATE)):
                found.append(f"{server.name} refuses the kubelet of {machine.name}")
            if not accepts(machine.files.text(KUBELET_AUTHORITY), serving):
                found.append(f"the kubelet of {machine.name} refuses {server.name}")
        etcd = server.files.text(f"{PKI}/etcd/ca.crt")
        found += [
            f"etcd on {server.name} refuses {m.name}" for m in servers if not accepts(etcd, m.files.text(certificate_path("etcd/peer")))
        ]
    return found


def watch(sim):
    """Collect every refusal and every moment without an API from now on."""
    found = []

    def look(report):
        """A lone API server restarts without another one in its place."""
        found.extend(refusals(sim))
        if len(report.view.joined_control_plane) > 1 and not report.view.cluster.reachable:
            found.append("the API does not answer")

    sim.each.append(look)
    return found


def ended(sim, former):
    """Nothing on any host belongs to the former CAs."""
    pki = sim.management.pki
    assert replaced(pki) and not rotating(pki)
    assert in_use(pki.ca)[0] != former
    for machine in sim.model.machines.values():
        assert machine.files.text(f"{PKI}/ca.crt") == in_use(pki.ca)[0]
        assert certificate_texts.read(machine.files.text(KUBELET_CERTIFICATE))["issuer"] == certificate_texts.identity(in_use(pki.ca)[0])
    assert certificate_texts.identity(in_use(pki.ca)[0]) in sim.management.kubeconfig


def test_former_authorities_stay_accepted_until_a_person_says_otherwise():
    async def scenario(sim):
        await sim.settled()
        former, refused = in_use(sim.management.pki.ca)[0], watch(sim)
        ask(sim)
        report = await sim.until(lambda r: any(p.reason == Reason.AWAITING_APPROVAL for p in r.problems))
        assert "kubectl annotate" in next(p.remedy for p in report.problems if p.reason == Reason.AWAITING_APPROVAL)
        assert status_of(report, SealClusterStatus()).retire_authorities == "1"
        await asyncio.sleep(3600)
        assert {m.files.text(f"{PKI}/ca.crt") for m in sim.model.machines.values() if m.name.startswith("m")} == {former}
        ask(sim, retire=True)
        report = await sim.until(lambda r: not r.view.state.rotation.running and r.ready)
        assert status_of(report, SealClusterStatus()).retire_authorities is None
        ended(sim, former)
        assert set(refused) == set()
        sim.work()
        await asyncio.sleep(3600)
        assert {step for done in sim.work().values() for step in done} <= {"etcd-snapshot"}, "the annotations are still there"

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("hosts", [("m1",), ("m1", "w1")], ids=["one host", "one control-plane host"])
def test_a_lone_control_plane_too(hosts):
    async def scenario(sim):
        await sim.settled()
        former = in_use(sim.management.pki.ca)[0]
        ask(sim, retire=True)
        await sim.until(lambda r: r.view.state.rotation.request == "1" and not r.view.state.rotation.running and r.ready)
        ended(sim, former)

    simulate(cluster(*hosts), scenario)


def test_hosts_can_join_in_the_middle_and_after_it():
    async def scenario(sim):
        await sim.settled()
        former, refused = in_use(sim.management.pki.ca)[0], watch(sim)
        ask(sim)
        await sim.until(lambda r: r.view.state.rotation.running)
        annotations = {ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"}
        await sim.apply(cluster("m1", "m2", "m3", "w1", "w2"), annotations=annotations)
        await sim.until(lambda r: not r.view.state.rotation.running and r.ready)
        await sim.apply(cluster("m1", "m2", "m3", "w1", "w2", "w3"), annotations=annotations)
        assert sim.nodes() == ["m1", "m2", "m3", "w1", "w2", "w3"]
        assert set(refused) == set()
        assert sim.machine("w3").files.text(f"{PKI}/ca.crt") != former

    simulate(cluster("m1", "w1"), scenario)


@pytest.mark.parametrize("seconds", range(17, 30, 3))
def test_a_worker_that_joins_while_the_former_ones_end_is_not_locked_out(seconds):
    """Its kubelet gets a certificate from whatever authority signs at that moment."""

    async def scenario(sim):
        await sim.settled()
        refused = watch(sim)
        ask(sim, retire=True)
        await asyncio.sleep(seconds)
        await sim.apply(cluster(*HOSTS, "w3"), annotations={ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"})
        await sim.until(lambda r: r.view.state.rotation.request == "1" and not r.view.state.rotation.running and r.ready)
        assert (set(refused), refusals(sim)) == (set(), [])

    simulate(cluster(*HOSTS), scenario)


def test_a_control_plane_host_is_replaced_while_the_former_ones_end():
    """The new host joins first, then the old one leaves, and then the former authorities."""

    async def scenario(sim):
        await sim.settled()
        refused = watch(sim)
        ask(sim)
        await sim.until(lambda r: any(p.reason == Reason.AWAITING_APPROVAL for p in r.problems))
        sim.submit(cluster("m1", "m2", "m4"), annotations={ROTATE_AUTHORITIES_ANNOTATION: "1"})
        await asyncio.sleep(10)
        ask(sim, retire=True)
        report = await sim.until(lambda r: any(a.type.name == "retire" for a in r.plans["replace-authorities"].actions))
        assert report.view.leaving
        await sim.until(lambda r: not r.view.state.rotation.running and r.ready)
        assert sim.voters() == ["m1", "m2", "m4"]
        assert set(refused) == set()

    simulate(cluster("m1", "m2", "m3"), scenario)


@pytest.mark.parametrize(
    ("after", "leaving"), [(("m1", "m2", "m4", "w1"), "m3"), (("m1", "m2", "m3"), "w1")], ids=["control-plane host", "worker"]
)
def test_kubelets_wait_only_for_a_leaving_host_that_has_an_api_server(after, leaving):
    """It gets no new certificates, and serves with the old ones for as long as a PDB holds its drain."""

    async def scenario(sim):
        await sim.settled()
        former, refused = in_use(sim.management.pki.ca)[0], watch(sim)
        sim.kube.blocked_evictions[leaving] = "a disruption budget"
        ask(sim, retire=True)
        await sim.until(lambda r: r.view.state.rotation.running)
        sim.submit(cluster(*after), annotations=sim.desired.annotations)
        await asyncio.sleep(400)
        assert set(refused) == set()
        is_renewed = sim.machine("m1").files.text(KUBELET_AUTHORITY) != former
        assert is_renewed == (leaving == "w1")
        sim.kube.blocked_evictions.clear()
        await sim.until(lambda r: not r.view.state.rotation.running and r.ready)
        assert (sim.nodes(), set(refused)) == (list(after), set())

    simulate(cluster("m1", "m2", "m3", "w1"), scenario)


@pytest.mark.timeout(3600)
def test_the_operators_death_at_any_effect_changes_nothing():
    spec = cluster("m1", "m2", "m3", "w1")
    sides = scenarios.one_side(1 if os.environ.get("SEALCLUSTER_EVERY_EFFECT") else 7)
    for crashed in scenarios.crashes(lambda crash_at: scenarios.replace_authorities(spec, 14, crash_at), sides)[1]:
        assert crashed.outcome.problems == [], str(crashed)


@pytest.mark.parametrize("seed", sampling.rotating(range(1, 7)))
def test_the_operator_dies_again_and_again(seed):
    async def scenario(sim):
        await sim.settled()
        former, refused = in_use(sim.management.pki.ca)[0], watch(sim)
        ask(sim, retire=True)
        for _ in range(25):
            await asyncio.sleep(sim.model.timing.generator("kill").uniform(0.5, 15))
            await sim.operators[-1].kill()
            sim.start()
        await sim.until(lambda r: r.view.state.rotation.request == "1" and not r.view.state.rotation.running and r.ready)
        ended(sim, former)
        assert set(refused) == set()

    simulate(cluster(*HOSTS), scenario, seed=seed)


@pytest.mark.parametrize(
    ("hosts", "aside"), [(("m1", "w1", "w2"), "w1"), pytest.param(("m1", "m2", "m3"), "m2", marks=pytest.mark.thorough)]
)
def test_a_host_in_maintenance_stalls_the_replacement_until_it_is_back(hosts, aside):
    async def scenario(sim):
        await sim.settled()
        await sim.apply(specs.spec(hosts=[{**row, "maintenance": row["name"] == aside} for row in rows(*hosts)]))
        former = in_use(sim.management.pki.ca)[0]
        ask(sim, retire=True)
        report = await sim.until(lambda r: r.view.state.rotation.running and (r.blocked or r.ready), 500)
        (problem,) = report.problems
        assert problem.message == f"rotating the CAs cannot finish while {aside} is in maintenance"
        assert problem.remedy.startswith(f"remove maintenance: true from the entry of {aside}")
        await sim.apply(cluster(*hosts), 1500, annotations=sim.desired.annotations)
        ended(sim, former)

    simulate(cluster(*hosts), scenario)
