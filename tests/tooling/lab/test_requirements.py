"""The lab installs packages on the host without starting their services."""

import shutil
import subprocess
from types import SimpleNamespace

import pytest

from sealab import requirements
from sealab.errors import LabError


@pytest.fixture
def asked(monkeypatch, tmp_path):
    """Records commands instead of running them, with the exit code of Debian's service policy at that moment."""
    seen = []
    policy = tmp_path / "policy-rc.d"
    monkeypatch.setattr(requirements, "POLICY", policy)
    monkeypatch.setattr(requirements.paths, "APT", tmp_path / "apt.lock")
    (tmp_path / "apt-get").touch(mode=0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")

    def run(*command, **_):
        told = subprocess.run([policy], check=False).returncode if policy.exists() else None
        seen.append((" ".join(command), told))

    monkeypatch.setattr(requirements, "run", run)
    return seen


def test_nothing_is_started_while_packages_are_installed(asked):
    requirements.install(["openssh-server"], print)
    ((words, told),) = [row for row in asked if "install" in row[0]]
    assert words.endswith(" openssh-server")
    assert told == 101
    assert not requirements.POLICY.exists()


def test_the_policy_of_somebody_else_stays(asked):
    requirements.POLICY.write_text("#!/bin/sh\nexit 104\n")
    requirements.POLICY.chmod(0o755)
    requirements.install(["openssh-server"], print)
    assert asked[-1][1] == 104
    assert "104" in requirements.POLICY.read_text()


def test_the_policy_goes_when_installing_fails(asked, monkeypatch):
    def broken(*command, **_):
        if "install" in command:
            raise LabError("no such package")

    monkeypatch.setattr(requirements, "run", broken)
    with pytest.raises(LabError):
        requirements.install(["nonsense"], print)
    assert not requirements.POLICY.exists()


def test_a_server_that_is_there_is_used_as_it_is(asked):
    assert requirements.find_or_install("sh", "dash", "dash", print) == shutil.which("sh")
    assert asked == []


def test_a_package_without_its_program_is_told(asked):
    with pytest.raises(LabError, match="does not contain it"):
        requirements.find_or_install("no-such-server", "openssh-server", "ssh", print)


@pytest.fixture
def locked(asked, monkeypatch):
    """Provides a list of apt's commands. Each finds apt locked as often as it is listed."""
    refusals, run = [], requirements.run

    def busy(*command, **options):
        if refusals and refusals[0] in command:
            refusals.pop(0)
            raise LabError("exit code 100: E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 7 (apt-get)")
        run(*command, **options)

    monkeypatch.setattr(requirements, "run", busy)
    return refusals


@pytest.mark.parametrize("command", ["update", "install"])
def test_it_waits_for_another_apt_and_lets_that_start_its_services(asked, locked, monkeypatch, command):
    blocked, said = [], []
    clock = SimpleNamespace(monotonic=lambda: 0, sleep=lambda _: blocked.append(requirements.POLICY.exists()))
    monkeypatch.setattr(requirements, "time", clock)
    locked += [command, command]
    requirements.install(["runc"], said.append)
    assert asked[-1][0].endswith(" runc")
    assert blocked == [False, False]
    assert "waiting for apt" in said[-1]


def test_a_lock_that_stays_is_named_with_its_holder(locked, monkeypatch):
    monkeypatch.setattr(requirements, "APT_WAIT_SECONDS", 0)
    locked.append("install")
    with pytest.raises(LabError, match=r"process 7 .*try again"):
        requirements.install(["runc"], print)
