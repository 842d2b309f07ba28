"""A reinstalled host returns under its name with the one command that the status prints."""

import asyncio
import re

import pytest

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, Reason
from sealcluster.render.fingerprint import fingerprint
from sim.simulate import cluster, simulate

STRICT = {
    "credentialsSecretRef": {"name": "ssh"},
    "hostKeys": {"policy": "Strict", "knownHostsSecretRef": {"name": "known", "key": "hosts"}},
}


def offered(report):
    return next((found[1] for each in report.problems if (found := re.search(r"acknowledge-lost=(\S+/\S+)", each.remedy))), None)


def confirm(sim, value):
    sim.submit(sim.desired.spec, annotations={ACKNOWLEDGE_LOST_ANNOTATION: value})


async def confirm_by_mistake(sim, machine):
    """Change only the host key, and type the confirmation that the status does not offer while the kubelet reports."""
    machine.change_host_key()
    report = await sim.until(lambda report: report.blocked, 200)
    assert not offered(report)
    confirm(sim, f"{machine.name}={machine.machine_id}/{fingerprint(machine.host_key)}")


def list_keys(sim, *names):
    sim.management.set("Secret", "known", {"hosts": "".join(f"{m.address} {m.host_key}\n" for m in map(sim.machine, names))})


async def reinstall(sim, name):
    machine = sim.machine(name)
    sim.model.reinstall(machine)
    value = offered(await sim.until(offered, 200))
    assert machine.host_key not in machine.login.offered_to
    confirm(sim, value)
    await sim.settled(400)
    entry = sim.management.history[-1].inventory[name]
    assert (entry.machine_id, entry.host_key) == (machine.machine_id, machine.host_key)


def test_a_worker_returns_twice_although_known_hosts_lists_its_first_key():
    async def scenario(sim):
        list_keys(sim, "m1")
        report = await sim.until(lambda report: report.blocked)
        assert [each.reason for each in report.problems] == [Reason.HOST_KEY_UNKNOWN]
        list_keys(sim, "m1", "w1")
        await sim.settled()
        await reinstall(sim, "w1")
        await reinstall(sim, "w1")
        await sim.assert_new_operator_is_idle()

    simulate(cluster("m1", "w1", ssh=STRICT, rollout={"removalApproval": "Always"}), scenario, approves_removals=False)


@pytest.mark.thorough
def test_all_control_plane_hosts_return_in_turn_and_etcd_stays_the_same():
    async def scenario(sim):
        await sim.settled()
        etcd = sim.kube.etcd
        for name in ("m1", "m2", "m3"):
            await reinstall(sim, name)
        assert sim.kube.etcd is etcd
        assert sim.voters() == ["m1", "m2", "m3"]

    simulate(cluster("m1", "m2", "m3"), scenario)


def test_a_confirmation_does_nothing_to_a_host_that_still_works():
    async def scenario(sim):
        await sim.settled()
        machine, node = sim.machine("w1"), sim.kube.nodes["w1"]
        await confirm_by_mistake(sim, machine)
        await asyncio.sleep(240)
        assert sim.last.blocked
        assert (sim.kube.nodes["w1"].uid, node.taints) == (node.uid, ())
        machine.units.sicken("kubelet", "a later fault", "a person", sim.model.now())
        await asyncio.sleep(120)
        assert sim.last.view.cluster.nodes["w1"].stale and offered(sim.last).endswith("@again")
        assert machine.host_key not in machine.login.offered_to

    simulate(cluster("m1", "w1"), scenario)


def test_a_mistaken_confirmation_ends_once_the_new_key_is_listed():
    async def scenario(sim):
        await sim.settled()
        machine, spec = sim.machine("w1"), sim.desired.spec
        await confirm_by_mistake(sim, machine)
        annotations = sim.desired.annotations
        list_keys(sim, "m1", "w1")
        await sim.apply(cluster("m1", "w1", ssh=STRICT), 200, annotations=annotations)
        machine.units.sicken("kubelet", "a later fault", "a person", sim.model.now())
        sim.submit(spec, annotations=annotations)
        await asyncio.sleep(240)
        assert sim.work() == {}
        assert offered(sim.last).endswith("@again")

    simulate(cluster("m1", "w1"), scenario)


def test_a_key_that_changes_again_after_the_confirmation_gets_no_credentials():
    async def scenario(sim):
        await sim.settled()
        machine = sim.machine("w1")
        sim.model.reinstall(machine)
        confirm(sim, offered(await sim.until(offered, 200)))
        await sim.until(lambda report: report.view.leaving, 200)
        await sim.operators[-1].kill()
        machine.change_host_key()
        sim.submit(sim.desired.spec)
        sim.start()
        await sim.until(lambda report: report.blocked and "w1" not in report.view.state.inventory, 300)
        assert machine.host_key not in machine.login.offered_to

    simulate(cluster("m1", "w1"), scenario)
