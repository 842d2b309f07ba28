"""Where `ssh cp1` logs in to OpenSSH's server with the user's files and agent, the command line does too."""

import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest

from sshkit.sshd import Sshd, new_key

RELAY = """
import os, select, socket, sys
print("a greeting on standard error", file=sys.stderr, flush=True)
peer = socket.create_connection((sys.argv[1], int(sys.argv[2]))).detach()
while True:
    for source in select.select([0, peer], [], [])[0]:
        data = os.read(source, 65536) or sys.exit()
        os.write(peer if source == 0 else 1, data)
"""


@dataclass
class Desk:
    """A user's home, agent and host."""

    home: Path
    agent: str
    sshd: Sshd

    @property
    def env(self):
        return {**os.environ, "HOME": str(self.home), "SSH_AUTH_SOCK": self.agent}

    def key(self, name, *, accepted=False, of=None):
        """Makes a key pair. The host, or the server `of`, accepts it on request."""
        path = self.home / ".ssh" / name
        new_key(path)
        if accepted or of:
            shutil.copy(f"{path}.pub", (of or self.sshd).home / "authorized_keys")
        return path

    def certify(self, key, valid="+1h"):
        words = ["-q", "-s", self.sshd.home / "authority", "-I", "test", "-n", "root", "-V", valid, f"{key}.pub"]
        subprocess.run(["ssh-keygen", *words], check=True)

    def fill_agent(self, *last):
        subprocess.run(["ssh-add", "-q", *(self.key(f"other{number}") for number in range(7)), *last], env=self.env, check=True)

    def configure(self, lines):
        general = "Host *\n  StrictHostKeyChecking no\n  UserKnownHostsFile /dev/null\n  GlobalKnownHostsFile none\n  BatchMode yes\n"
        (self.home / ".ssh/config").write_text(f"Host cp1\n  HostName 127.0.0.1\n  Port {self.sshd.port}\n  User root\n{lines}\n{general}")

    def adopt(self, *more):
        """Returns what `adopt` says. It only logs in and looks."""
        command = [sys.executable, "-m", "sealcluster", "adopt", "--master", "cp1", *more]
        return subprocess.run(command, env=self.env, capture_output=True, text=True, check=False).stderr

    def assert_both_log_in(self):
        subprocess.run(["ssh", "-F", self.home / ".ssh/config", "cp1", "true"], env=self.env, stdin=subprocess.DEVNULL, check=True)
        assert LOGGED_IN in self.adopt()


LOGGED_IN = "no API server"
pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="logs in as root")


@pytest.fixture
def desk(needs_sshd, tmp_path, ssh_agent):
    (tmp_path / "home/.ssh").mkdir(parents=True)
    sshd = Sshd(tmp_path / "host", extra=f"TrustedUserCAKeys {tmp_path}/host/authority.pub")
    new_key(sshd.home / "authority")
    yield Desk(tmp_path / "home", ssh_agent, sshd.start())
    sshd.stop()


def certificate_beside_the_key(desk):
    desk.certify(key := desk.key("lab"))
    return f"IdentityFile {key}"


def certificate_file_for_a_key_of_the_agent(desk):
    desk.certify(key := desk.key("lab"))
    desk.fill_agent(key)
    key.unlink()
    return f"CertificateFile {Path(f'{key}-cert.pub').rename(desk.home / 'certificate')}"


def certificate_in_a_full_agent(desk):
    desk.certify(key := desk.key("lab"))
    desk.fill_agent(key)
    return f"IdentityFile {key}\nIdentitiesOnly yes"


def second_key(desk):
    return f"IdentityFile {desk.key('other')}\nIdentityFile {desk.key('lab', accepted=True)}"


def public_key_that_selects_from_a_full_agent(desk):
    desk.fill_agent(key := desk.key("lab", accepted=True))
    key.unlink()
    return f"IdentityFile {key}.pub\nIdentitiesOnly yes"


def locked_key_in_a_full_agent(desk):
    desk.fill_agent(key := desk.key("lab", accepted=True))
    subprocess.run(["ssh-keygen", "-q", "-p", "-N", "open sesame", "-f", key], check=True)
    return f"IdentityFile {key}"


def another_agent(desk):
    subprocess.run(["ssh-add", "-q", desk.key("lab", accepted=True)], env=desk.env, check=True)
    agent, desk.agent = desk.agent, ""
    return f"IdentityAgent {agent}"


LOGINS = (
    certificate_beside_the_key,
    certificate_file_for_a_key_of_the_agent,
    certificate_in_a_full_agent,
    second_key,
    public_key_that_selects_from_a_full_agent,
    locked_key_in_a_full_agent,
    another_agent,
)


@pytest.mark.parametrize("prepare", LOGINS)
def test_we_log_in_with_the_same_configuration_as_openssh(desk, prepare):
    desk.configure(prepare(desk))
    desk.assert_both_log_in()


def test_identities_only_keeps_the_other_keys_of_the_agent_back(desk):
    subprocess.run(["ssh-add", "-q", desk.key("lab", accepted=True)], env=desk.env, check=True)
    desk.configure(f"IdentityFile {desk.key('other')}\nIdentitiesOnly yes")
    assert "permission denied" in desk.adopt()


def test_a_full_agent_without_a_named_key_is_explained(desk):
    desk.fill_agent(desk.key("lab", accepted=True))
    desk.configure("")
    assert "as IdentityFile" in desk.adopt()


@pytest.mark.sshd
def test_a_proxy_command_leads_to_a_chain_of_jump_hosts_with_their_own_keys(desk, tmp_path):
    (tmp_path / "relay.py").write_text(RELAY)
    outer, inner = Sshd(tmp_path / "outer").start(), Sshd(tmp_path / "inner").start()
    try:
        desk.configure(
            f"IdentityFile {desk.key('lab', accepted=True)}\nProxyJump outer,inner\n"
            f"Host inner\n  HostName 127.0.0.1\n  Port {inner.port}\n  IdentityFile {desk.key('inner', of=inner)}\n"
            f"Host outer\n  HostName 127.0.0.1\n  IdentityFile {desk.key('outer', of=outer)}\n"
            f"  ProxyCommand {sys.executable} {tmp_path}/relay.py %h {outer.port}\n"
        )
        desk.assert_both_log_in()
    finally:
        outer.stop()
        inner.stop()


def test_a_proxy_command_that_fails_is_named(desk):
    desk.configure(f"IdentityFile {desk.key('lab')}\nProxyCommand false")
    said = desk.adopt()
    assert "the ProxyCommand in ~/.ssh/config gave no connection" in said
    assert "ssh -v cp1" in said
