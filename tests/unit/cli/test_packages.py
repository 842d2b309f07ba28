"""The command line prints preflight's warnings, and installs missing packages by option or after a question."""

import pytest

from labkit.age import without_age
from sealcluster.cli.input import packages
from sealcluster.cli.state.records import Records
from simulator.model.images import CNI, ROOTFS

QUESTION = "Install these packages now?"


@pytest.fixture
def minimal(cli):
    machine = cli.machines("a")["a"]
    machine.hardware.tools_missing = frozenset({"tar"})
    return machine


def test_without_a_terminal_the_remedy_names_the_option_and_that_installs(cli, minimal):
    refused = cli.run()
    assert (refused.code, minimal.hardware.tools_missing) == (3, {"tar"})
    assert "--install-packages" in refused.err and QUESTION not in refused.err
    done = cli.run("--install-packages")
    assert (done.code, minimal.hardware.tools_missing) == (0, set())
    assert "default-m1: install tar" in done.err


@pytest.mark.parametrize(("answer", "code"), [("y\n", 0), ("\n", 3)])
def test_a_terminal_is_asked_and_the_answer_is_not_stored(cli, minimal, monkeypatch, answer, code):
    monkeypatch.setattr(packages, "at_terminal", lambda: True)
    file = cli.folder / "cluster.yaml"
    file.write_text(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out)
    done = cli("apply", "-f", str(file), "--password-file", str(cli.password), stdin=answer)
    assert "default-m1 (10.0.0.11) needs: apt-get install tar" in done.err and QUESTION in done.err
    assert (done.code, bool(minimal.hardware.tools_missing)) == (code, bool(code))
    assert Records(cli.state, "default").last_applied().spec.install_packages is None


def test_a_manifest_that_says_no_is_not_questioned(cli, minimal, monkeypatch):
    monkeypatch.setattr(packages, "at_terminal", lambda: True)
    file = cli.folder / "cluster.yaml"
    manifest = cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11", "--install-packages").out
    file.write_text(manifest.replace("installPackages: true", "installPackages: false"))
    done = cli("apply", "-f", str(file), "--password-file", str(cli.password), stdin="y\n")
    assert (done.code, QUESTION in done.err) == (3, False)


def test_a_repository_that_does_not_answer_ends_the_command_with_the_managers_words(cli, minimal):
    minimal.hardware.repository = False
    done = cli.run("--install-packages")
    assert (done.code, minimal.owner) == (3, None)
    assert "stopped: installing tar on default-m1: E: Unable to locate package tar" in done.err


def test_a_warning_is_printed_once_for_all_its_hosts(cli):
    for machine in cli.machines("a", "b").values():
        machine.hardware.modules_missing = frozenset({"vxlan"})
    done = cli.run(nodes="10.0.0.12")
    assert done.code == 0
    assert [line for line in without_age(done.err.splitlines()) if "warning:" in line] == [
        "warning: default-m1, default-w1: kernel modules not found: vxlan"
    ]
    assert "warning:" not in "".join(without_age(cli.run(nodes="10.0.0.12").err.splitlines()))
