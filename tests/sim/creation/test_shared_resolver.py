"""Before v1.31, `kubeadm init` stores its host's resolvConf for all kubelets. It waits while a host lacks that file."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.phases.init_control_plane import SUITABLE_RESOLVER
from sim.simulate import rows, simulate
from sim.updates.common import images, push
from simulator import specs
from simulator.model.machine import KUBELET_CONF, REBOOT_REQUEST, RESOLVED_FILE

VERSION = "v1.30.3"
SCRIPT = {"name": "motd", "script": "set -e\necho hello >> /etc/motd"}
REBOOTS = {"name": "kernel", "script": f"set -e\ntouch {REBOOT_REQUEST}"}


def give_resolved(sim, name):
    push(sim, VERSION)
    sim.machine(name).files.write(RESOLVED_FILE, b"nameserver 10.0.0.2\n")


def assert_held(sim, first):
    assert not any("kubeadm-init" in steps for steps in sim.work().values())
    (problem,) = (problem for problem in sim.last.problems if f"{first} has systemd-resolved and w1 does not" in problem.message)
    assert "set resolvConf" in problem.remedy


def only_on(name, script):
    return script | {"hostSelector": {"host": name}}


def cluster(*names, **more):
    return specs.spec(hosts=[row | {"labels": {"host": row["name"]}} for row in rows(*names)], images=images(VERSION), **more)


@pytest.mark.parametrize(
    ("control_plane", "scripts"),
    [
        pytest.param(["m1"], [], id="nothing else"),
        pytest.param(["m1"], [SCRIPT], id="a host script defers the check"),
        pytest.param(["m1"], [only_on("w1", REBOOTS)], id="the worker reboots"),
        pytest.param(["m1", "m2"], [], id="the second host becomes the first"),
    ],
)
def test_the_creation_waits_until_the_spec_names_a_file(control_plane, scripts):
    *too_small, first = control_plane

    async def scenario(sim):
        give_resolved(sim, first)
        for machine in map(sim.machine, too_small):
            machine.hardware = replace(machine.hardware, cpus=1)
        await asyncio.sleep(400)
        assert_held(sim, first)

        await sim.apply(cluster(first, "w1", hostScripts=scripts, kubeadm={"kubelet": {"resolvConf": ""}}), 900)

    simulate(cluster(*control_plane, "w1", hostScripts=scripts), scenario)


def test_the_remedy_stays_after_an_edit_of_a_script():
    async def scenario(sim):
        give_resolved(sim, "m1")
        await asyncio.sleep(400)
        edited = SCRIPT | {"script": "set -e\necho welcome >> /etc/motd"}
        sim.submit(cluster("m1", "w1", hostScripts=[edited]))
        await asyncio.sleep(400)
        assert_held(sim, "m1")

    simulate(cluster("m1", "w1", hostScripts=[SCRIPT]), scenario)


def test_a_later_host_with_the_file_does_not_hold_the_first_one_while_that_runs_a_script():
    async def scenario(sim):
        give_resolved(sim, "m2")
        await sim.settled(1200)
        assert "kubeadm-init" in sim.work()["m1"]

    simulate(cluster("m1", "m2", "w1", hostScripts=[only_on("m1", REBOOTS)]), scenario)


def test_the_creation_goes_on_when_a_first_host_without_the_file_returns():
    async def scenario(sim):
        give_resolved(sim, "m2")
        sim.model.power_off(sim.machine("m1"))
        await asyncio.sleep(400)
        assert_held(sim, "m2")

        sim.model.power_on(sim.machine("m1"))
        await sim.settled(1200)
        assert "kubeadm-init" in sim.work()["m1"]

    simulate(cluster("m1", "m2", "w1"), scenario)


def test_no_problem_is_reported_while_a_script_may_still_solve_it():
    async def scenario(sim):
        give_resolved(sim, "m1")
        report = await sim.until(
            lambda report: any(action.waiting_for == SUITABLE_RESOLVER for action in report.plans["init-control-plane"].actions)
        )
        assert report.problems == ()

    slow = {"name": "dns", "script": "set -e\nsleep 500"}
    simulate(cluster("m1", "w1", hostScripts=[only_on("w1", slow)]), scenario)


@pytest.mark.parametrize("control_plane", [["m1"], ["m1", "m2", "m3"]])
def test_a_script_that_brings_the_named_file_runs_before_kubeadm_although_the_hosts_have_their_certificates(control_plane):
    async def scenario(sim):
        for name in control_plane:
            give_resolved(sim, name)
        await asyncio.sleep(700)
        assert_held(sim, "m1")
        assert all(sim.machine(name).files.exists(KUBELET_CONF) for name in control_plane)

        brings_file = {"name": "pods", "script": "set -e\necho nameserver 10.0.0.2 >> /etc/pods.conf"}
        setting = {"kubelet": {"resolvConf": "/etc/pods.conf"}}
        await sim.apply(cluster(*control_plane, "w1", hostScripts=[SCRIPT, brings_file], kubeadm=setting), 1800)
        for name, steps in sim.work().items():
            assert next(step for step in steps if step in ("host-script:pods", INIT_JOB, JOIN_JOB)) == "host-script:pods", name

    simulate(cluster(*control_plane, "w1", hostScripts=[SCRIPT]), scenario)


def test_the_failing_script_of_another_worker_does_not_hide_the_remedy():
    async def scenario(sim):
        give_resolved(sim, "m2")
        sim.machine("w2").files.write(RESOLVED_FILE, b"nameserver 10.0.0.2\n")
        sim.model.power_off(sim.machine("m1"))
        await asyncio.sleep(700)
        assert_held(sim, "m2")

    simulate(cluster("m1", "m2", "w1", "w2", hostScripts=[only_on("w2", {"name": "fails", "script": "exit 1"})]), scenario)


def test_no_problem_is_reported_while_another_control_plane_host_may_still_become_the_first():
    async def scenario(sim):
        give_resolved(sim, "m2")
        sim.model.power_off(sim.machine("m1"))
        report = await sim.until(
            lambda report: any(action.waiting_for == SUITABLE_RESOLVER for action in report.plans["init-control-plane"].actions)
        )
        assert report.view.hosts["m3"].preparing
        assert report.plans["init-control-plane"].problems == ()

    slow = {"name": "dns", "script": "set -e\nsleep 500"}
    simulate(cluster("m1", "m2", "m3", "w1", hostScripts=[only_on("m3", slow)]), scenario)
