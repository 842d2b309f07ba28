"""`run` for people who have no workers: on three machines, or only on the one where they type."""

import shlex
import sys

import pytest

from sealcluster.cli.input.this_machine import ThisMachine, this_machine
from simulator.model.images import CNI, ROOTFS

THREE = "10.0.0.11-10.0.0.13"
OF_SEALOS = "kubernetes:v1.23.8"
WARNING = "warning: no Node takes pods without a toleration"


def proposed(done):
    return shlex.split(done.err.splitlines()[-1])


def test_three_control_plane_hosts_get_a_warning_until_they_are_workers_too(cli):
    cli.machines("a", "b", "c")
    assert WARNING in cli.run(masters=THREE).err
    assert WARNING in cli("status").out
    done = cli("run", "--nodes", THREE)
    assert (done.code, WARNING in done.err) == (0, False)
    (kube,) = cli.environment.model.control_planes.by_ca.values()
    assert [node.taints for node in kube.nodes.values()] == [(), (), ()]
    status = cli("status").out
    assert (WARNING in status, status.count("control-plane,worker")) == (False, 3)


def test_the_version_in_the_first_command_of_sealos_is_built_in(cli):
    manifest = cli("gen", OF_SEALOS, "--masters", "10.0.0.11").out
    assert cli("validate", "-f", "-", stdin=manifest).code == 0


def test_without_masters_nothing_happens_and_the_printed_command_creates_the_cluster(cli):
    cli.machines("a")
    refused = cli("run", ROOTFS, CNI, "--password-file", str(cli.password), stdin="yes\n")
    assert (refused.code, cli.environment.opened, (cli.state / "default").exists()) == (2, 0, False)
    program, *words = proposed(refused)
    done = cli(*words, program=program)
    assert (done.code, WARNING in done.err) == (0, False)
    other = cli("run", CNI, "--name", "mistyped").err
    assert ("to add images to default, pass --name" in other, "this machine" in other) == (True, False)


@pytest.mark.parametrize(
    ("typed", "printed"),
    [
        (f"run {OF_SEALOS}", f"run {OF_SEALOS} --masters 10.0.0.5 --user ada"),
        ("run -u root --key 'my key'", "run -u root --key 'my key' --masters 10.0.0.5"),
        (f"gen -- {OF_SEALOS}", f"gen --masters 10.0.0.5 --user ada -- {OF_SEALOS}"),
    ],
)
def test_the_printed_command_keeps_what_was_typed(cli, typed, printed):
    cli.environment.this_machine = lambda: ThisMachine("10.0.0.5", "ada")
    assert proposed(cli(*shlex.split(typed))) == ["sealcluster", *shlex.split(printed)]


@pytest.mark.parametrize("option", ["--env=token=canary", "--set=shop.token=canary", "--mirror=https://me:canary@mirror.invalid"])
def test_a_command_that_may_hold_a_secret_is_not_repeated(cli, option):
    said = cli("run", OF_SEALOS, option).err
    assert ("add --masters 10.0.0.11" in said, "canary" in said) == (True, False)


@pytest.mark.parametrize("words", [["--nodes", "10.0.0.12"], ["--bastion", "10.0.0.9"], ["--masters", ""], ["10.0.0.12"]])
def test_this_machine_is_not_proposed_if_others_were_meant(cli, words):
    done = cli("run", OF_SEALOS, *words)
    assert (done.code, "this machine" in done.err) == (2, False)


BRIDGE = "2: docker0    inet 172.17.0.1/16 brd 172.17.255.255 scope global docker0\n"
CABLE = "3: eno1    inet 10.0.0.5/24 metric 100 brd 10.0.0.255 scope global dynamic eno1\n"


@pytest.mark.binaries
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can be a host")
@pytest.mark.parametrize(
    ("routes", "addresses", "found"),
    [
        ("default via 10.0.0.1 dev eno1 metric 100\ndefault dev docker0 metric 600", BRIDGE + CABLE, ThisMachine("10.0.0.5", "ada")),
        ("", CABLE, ThisMachine("10.0.0.5", "ada")),
        ("", BRIDGE + CABLE, None),
        ("", "", None),
    ],
)
def test_the_address_is_that_of_the_default_route_or_the_only_one(tmp_path, monkeypatch, routes, addresses, found):
    monkeypatch.setenv("PATH", str(tmp_path))
    assert this_machine() is None, "ip is missing"
    scripts = {"ip": f"case $* in *route*) echo '{routes}' ;; *) echo '{addresses}' ;; esac", "id": "echo ada"}
    for name, text in scripts.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    assert this_machine() == found
