"""A cluster with a user's CA is checked before it is made, and gets its next CA only from the user."""

import asyncio

import pytest
from cryptography import x509

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION, SealClusterStatus
from sealcluster.api.conditions import Reason
from sealcluster.status.builder import status_of
from sim.simulate import cluster, simulate
from simulator.custom_cas import ROOT, issue
from simulator.model import certificate_texts
from simulator.model.machine import PKI

FIRST, NEXT = issue("first", ROOT), issue("next", ROOT)
ROTATE = {ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"}


def custom(*hosts, field="caSecretRef", secret="company"):
    return cluster(*hosts, certificates={field: {"name": secret}})


def supply(sim, ca):
    sim.management.set("Secret", "company", ca.secret)


def forbidding(name):
    return issue("narrow", ROOT, extensions=[x509.NameConstraints(None, [x509.DNSName(name)])])


def trusts(sim, host, ca, file="ca.crt"):
    return certificate_texts.read(sim.machine(host).files.text(f"{PKI}/{file}")).get("chain") == ca.pair[0]


def status(sim):
    return status_of(sim.last, SealClusterStatus()).model_dump_json()


async def refused(sim, cause):
    await sim.until(lambda report: any(cause in problem.message for problem in report.problems), 400)


async def rotated(sim):
    await sim.until(lambda report: report.view.state.rotation.request == "1" and report.ready)


def test_a_rotation_waits_for_the_users_next_ca_and_holds_nothing_else():
    async def scenario(sim):
        supply(sim, FIRST)
        await sim.settled()
        before = sim.management.pki
        sim.submit(cluster("m1"), annotations=ROTATE)
        await refused(sim, "does not replace your CA")
        sim.submit(custom("m1", "w1"), annotations=ROTATE)
        await refused(sim, "needs the next CA")
        await sim.until(lambda _: "w1" in sim.nodes())
        assert sim.management.pki == before
        supply(sim, NEXT)
        await sim.until(lambda report: report.view.pki != before, 400)
        sim.management.drop("Secret", "company")
        await sim.operators[-1].kill()
        sim.start()
        await rotated(sim)
        assert trusts(sim, "m1", NEXT) and trusts(sim, "w1", NEXT)
        assert "SecretRef" not in str(status_of(sim.last, SealClusterStatus()).warnings)

    simulate(custom("m1"), scenario)


@pytest.mark.parametrize(
    ("field", "ca", "cause"),
    [
        ("caSecretRef", None, "company"),
        ("proxySecretRef", issue("short", ROOT, days=5), "expires on"),
        ("caSecretRef", forbidding("svc"), "forbid kubernetes.default.svc"),
        ("etcdSecretRef", forbidding("localhost"), "forbid localhost"),
    ],
)
def test_no_host_is_touched_until_the_secret_is_corrected(field, ca, cause):
    async def scenario(sim):
        if ca is not None:
            supply(sim, ca)
        await refused(sim, cause)
        await asyncio.sleep(700)
        assert (sim.work(), sim.management.pki, sim.clean("m1", "w1")) == ({}, None, [])
        supply(sim, FIRST)
        await sim.until(lambda report: report.view.pki is not None, 60)
        await sim.settled()

    simulate(custom("m1", "w1", field=field), scenario)


def test_a_secret_of_the_records_is_no_source():
    async def scenario(sim):
        await refused(sim, "writes the Secret demo-ca itself")

    simulate(custom("m1", secret="demo-ca"), scenario)


def test_without_the_secret_hosts_join_unless_the_ca_forbids_their_name():
    async def scenario(sim):
        supply(sim, forbidding("m2"))
        await sim.settled()
        sim.management.drop("Secret", "company")
        await sim.assert_new_operator_is_idle()
        sim.submit(custom("m1", "m2", "w1"))
        await refused(sim, "forbid m2")
        await sim.until(lambda _: "w1" in sim.nodes())
        assert sim.clean("m2") == []

    simulate(custom("m1"), scenario)


def test_a_running_cluster_changes_to_the_ca_only_by_a_rotation_and_warns_of_its_end():
    async def scenario(sim):
        await sim.settled()
        short = issue("short", ROOT, days=81)
        supply(sim, short)
        await sim.apply(custom("m1"))
        assert not trusts(sim, "m1", short)
        assert "rotate the CAs to change to it" in status(sim)
        sim.submit(custom("m1"), annotations=ROTATE)
        await rotated(sim)
        assert trusts(sim, "m1", short)
        assert "expires in 80 days" in status(sim) and Reason.CERTIFICATE_EXPIRING in status(sim)
        assert "does not use the CA" not in status(sim)

    simulate(cluster("m1"), scenario)


@pytest.mark.thorough
def test_the_cluster_stops_with_its_ca_and_the_status_says_so():
    async def scenario(sim):
        supply(sim, issue("short", ROOT, days=40))
        await sim.settled()
        await sim.operators[-1].kill()
        await asyncio.sleep(40 * 86400)
        sim.start()
        await asyncio.sleep(120)
        assert not sim.last.view.cluster.reachable
        assert "caSecretRef has expired" in status(sim)

    simulate(custom("m1"), scenario, limit=41 * 86400)
