"""We trust the hosts that OpenSSH's client trusts, and refuse those that it refuses. Both ask the same server, with the same files."""

import asyncio
import sys
from dataclasses import dataclass, field, replace
from pathlib import Path

import asyncssh
import pytest

from sealcluster.core.errors import TerminalError
from sealcluster.core.ports import Bastion, Credentials, HostKeyPolicy, HostTarget
from sealcluster.ssh.host_keys import line_of
from sealcluster.ssh.pool import Pool
from sealcluster.ssh.settings import SshSettings
from sshkit.inprocess import Open
from sshkit.logins import PRIVATE, TOFU

pytestmark = pytest.mark.sshd

TYPES = {"ed": "ssh-ed25519", "ec": "ecdsa-sha2-nistp256", "rsa": "ssh-rsa", "other": "ssh-ed25519", "ca": "ssh-ed25519"}
KEYS = {name: asyncssh.generate_private_key(kind) for name, kind in TYPES.items()}
LINES = {name: line_of(key) for name, key in KEYS.items()}


async def run(*words, env=None):
    pipes = {"stdin": asyncio.subprocess.DEVNULL, "stdout": asyncio.subprocess.PIPE, "stderr": asyncio.subprocess.PIPE}
    process = await asyncio.create_subprocess_exec(*words, env=env, **pipes)
    out, err = await process.communicate()
    return process.returncode, out.decode(), err.decode()


@dataclass
class Desk:
    """A user's home, and a server on loopback."""

    home: Path
    port: int = 0
    servers: list = field(default_factory=list)

    @property
    def config(self):
        return self.home / ".ssh/config"

    @property
    def known(self):
        return self.home / ".ssh/known_hosts"

    async def serve(self, keys=(KEYS["ed"], KEYS["ec"], KEYS["rsa"]), kind=Open):
        self.servers.append(
            await asyncssh.create_server(kind, "127.0.0.1", 0, server_host_keys=list(keys), process_factory=lambda p: p.exit(0))
        )
        self.port = self.servers[-1].get_port()
        return self.port

    def filled(self, text):
        return text.format(**LINES, port=self.port, here=f"[localhost]:{self.port}", home=self.home) + "\n"

    def write(self, known, config=""):
        """ssh ignores $HOME, so the last entry tells it the default file."""
        general = f"Host *\n  UserKnownHostsFile {self.known}\n  GlobalKnownHostsFile none\n  BatchMode yes\n  UpdateHostKeys no\n"
        self.config.write_text(self.filled(config) + general)
        self.known.write_text(self.filled(known))

    async def ssh_trusts(self, name, *, first_use):
        checking = ["-o", "StrictHostKeyChecking=accept-new"] if first_use else []
        code, _, said = await run("ssh", "-F", self.config, *checking, "-p", str(self.port), name, "true")
        assert code == 0 or "Host key verification failed" in said, said
        return code == 0

    async def refusal(self, policy, *, address="localhost", bastion=None, with_files=True):
        pool = Pool(SshSettings(user_config=self.config if with_files else None))
        try:
            await pool.connection(HostTarget("h1", address, self.port, Credentials(private_key=PRIVATE), policy, bastion)).link.connected()
        except TerminalError as error:
            assert error.reason in ("HostKeyUnknown", "HostKeyMismatch")
            return error
        finally:
            await pool.close()
        return None

    async def compare(self, expected, name="localhost", **way):
        """`expected`: trusted, new or refused. We go first, because ssh adds a new host to the file."""
        ours = [await self.refusal(policy, **way) is None for policy in (HostKeyPolicy(), TOFU)]
        theirs = [await self.ssh_trusts(name, first_use=first_use) for first_use in (False, True)]
        assert ours == theirs == [expected == "trusted", expected != "refused"]

    async def operator_trusts(self):
        return await self.refusal(HostKeyPolicy(known_hosts=self.known.read_text()), with_files=False) is None


@pytest.fixture
async def desk(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / ".ssh").mkdir()
    desk = Desk(tmp_path)
    yield desk
    for server in desk.servers:
        server.close()
        await server.wait_closed()


FILES = {
    "empty": ("", "new"),
    "by name": ("{here} {ed}", "trusted"),
    "another key": ("{here} {other}", "refused"),
    "the old key and the new one": ("{here} {other}\n{here} {ed}", "trusted"),
    "only ECDSA": ("{here} {ec}", "trusted"),
    "only RSA": ("{here} {rsa} a comment", "trusted"),
    "RSA, and an old key of a better type": ("{here} {rsa}\n{here} {other}", "refused"),
    "in capitals": ("[LOCALHOST]:{port} {ed}", "trusted"),
    "in a list": ("a,{here},b\t{ed}", "trusted"),
    "only by the address that the name resolves to": ("[127.0.0.1]:{port} {ed}", "new"),
    "another port": ("[localhost]:1 {ed}", "new"),
    "without the port": ("localhost {ed}", "trusted"),
    "another key without the port": ("localhost {other}", "new"),
    "the port decides": ("localhost {ed}\n{here} {other}", "refused"),
    "wildcards": ("[loc?l*]:* {ed}", "trusted"),
    "wildcards and another key": ("* {other}", "refused"),
    "negated": ("[*]:*,![local*]:* {ed}", "new"),
    "another host is negated": ("[*]:*,!db {ed}", "trusted"),
    "a list that ends with a comma": ("db, {ed}", "new"),
    "a comment": ("# {here} {ed}", "new"),
    "bad lines of other hosts": ("db\n|1|x|y {other}\n@marker db {other}\na/b {other}\ndb ssh-new AAAA\n{here} {ed}", "trusted"),
    "revoked": ("{here} {ed}\n@revoked * {ed}", "refused"),
    "revoked and not listed": ("@revoked {here} {ed}", "refused"),
    "revoked for another host": ("{here} {ed}\n@revoked db {ed}", "trusted"),
    "a CA and the plain key": ("@cert-authority * {ca}\n{here} {ed}", "trusted"),
}


@pytest.mark.parametrize(("text", "expected"), FILES.values(), ids=FILES)
async def test_a_line_of_known_hosts_means_what_it_means_to_ssh(desk, text, expected):
    await desk.serve()
    desk.write(text)
    assert await desk.operator_trusts() is (expected == "trusted")
    await desk.compare(expected)


CERTIFICATES = {
    "of the CA": ("@cert-authority {here} {ca}", {}, True),
    "of a CA without the port": ("@cert-authority local* {ca}", {}, True),
    "of the CA, beside an old key": ("@cert-authority * {ca}\n{here} {other}", {}, True),
    "of another CA": ("@cert-authority * {other}", {}, False),
    "of another CA, and the key is listed": ("@cert-authority * {other}\n{here} {ed}", {}, True),
    "for another name": ("@cert-authority * {ca}", {"principals": ["db"]}, False),
    "expired": ("@cert-authority * {ca}", {"valid_before": 1}, False),
    "expired, and the key is listed": ("@cert-authority * {ca}\n{here} {ed}", {"valid_before": 1}, True),
    "of a revoked key": ("@cert-authority * {ca}\n@revoked * {ed}", {}, False),
    "of a revoked CA, and the key is listed": ("@revoked * {ca}\n{here} {ed}", {}, False),
}


def certified(**fields):
    return [(KEYS["ed"], KEYS["ca"].generate_host_certificate(KEYS["ed"], "host", **{"principals": ["localhost"], **fields}))]


@pytest.mark.parametrize(("text", "fields", "is_trusted"), CERTIFICATES.values(), ids=CERTIFICATES)
async def test_a_certificate_is_judged_as_by_ssh(desk, text, fields, is_trusted):
    await desk.serve(certified(**fields))
    desk.write(text)
    ours = [await desk.operator_trusts(), await desk.refusal(HostKeyPolicy()) is None]
    assert [*ours, await desk.ssh_trusts("localhost", first_use=False)] == [is_trusted] * 3


@pytest.mark.parametrize("options", [(), ("-H",), ("-t", "rsa")], ids=["plain", "hashed", "one type"])
@pytest.mark.parametrize("address", ["localhost", "127.0.0.1"])
async def test_the_output_of_ssh_keyscan_is_taken_as_it_is(desk, address, options):
    _, keys, comments = await run("ssh-keyscan", "-4", *options, "-p", str(await desk.serve()), address)
    desk.write(comments + keys)
    assert await desk.refusal(HostKeyPolicy(known_hosts=comments + keys), address=address, with_files=False) is None
    await desk.compare("trusted", address, address=address)


@pytest.mark.parametrize(
    "kind", ["ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "ssh-ed448", "ecdsa-sha2-1.3.132.0.10", "ssh-mldsa44-ed25519"]
)
async def test_each_type_of_key_can_be_listed_recorded_and_met_first(desk, kind):
    key = asyncssh.generate_private_key(kind)
    await desk.serve([KEYS["ed"], key])
    assert await desk.refusal(HostKeyPolicy(known_hosts=f"localhost {line_of(key)}")) is None
    assert await desk.refusal(HostKeyPolicy(pinned=line_of(key))) is None
    await desk.serve([key])
    assert await desk.refusal(TOFU) is None


CP1 = "Host cp1\n  HostName localhost\n  Port {port}\n"
CONFIGURATIONS = {
    "an alias is not looked up": (CP1, "cp1 {other}\n{here} {ed}", "trusted"),
    "HostKeyAlias": (CP1 + "  HostKeyAlias one", "one {ed}", "trusted"),
    "two names that agree": (CP1 + "  HostKeyAlias one", "one {ed}\n{here} {other}\n{here} {ed}", "trusted"),
    "a CA for all beside HostKeyAlias": (CP1 + "  HostKeyAlias one", "one {ed}\n@cert-authority * {ca}", "trusted"),
    "a pattern": ("Host c?*\n  HostName localhost\n  UserKnownHostsFile {home}/cp1.hosts", "", "refused"),
    "a name within a pattern": ("Host cp1\n  HostKeyAlias one\nHost cp*\n  HostName localhost", "one {other}", "refused"),
    "KnownHostsCommand": (CP1 + "  KnownHostsCommand /bin/cat {home}/cp1.hosts", "", "refused"),
    "HostKeyAlias and another key": (CP1 + "  HostKeyAlias one", "one {other}\n{here} {ed}", "refused"),
    "the port is an option": ("Host cp1\n  HostName localhost\n  HostKeyAlias one", "one {other}", "refused"),
    "UserKnownHostsFile": (CP1 + "  UserKnownHostsFile /dev/null {home}/%n.hosts", "", "refused"),
    "a path with a space": (CP1 + '  UserKnownHostsFile "{home}/my hosts"', "", "refused"),
    "GlobalKnownHostsFile": (CP1 + "  GlobalKnownHostsFile {home}/cp1.hosts", "", "refused"),
    "an included alias": ("Include {home}/*.conf", "one {other}", "refused"),
    "the alias of another port": (CP1 + "Host db\n  HostName localhost\n  Port 1\n  HostKeyAlias db", "db {other}", "new"),
    "the alias of another network": (CP1 + "Host db\n  HostName localhost\n  ProxyJump j\n  HostKeyAlias db", "db {other}", "new"),
}


@pytest.mark.parametrize(("config", "text", "expected"), CONFIGURATIONS.values(), ids=CONFIGURATIONS)
async def test_the_settings_of_the_alias_that_leads_to_an_address_count(desk, config, text, expected):
    await desk.serve()
    desk.write(text, config)
    (desk.home / "more.conf").write_text(desk.filled(CP1 + "  HostKeyAlias one"))
    for name in ("cp1.hosts", "my hosts"):
        (desk.home / name).write_text(desk.filled("{here} {other}"))
    await desk.compare(expected, "cp1")


ONE, FORMER = CP1 + "  HostKeyAlias one\n", "Host former\n  HostName localhost\n  Port {port}\n  HostKeyAlias old\n"
CONTRADICTIONS = {
    "two aliases": (ONE + FORMER, "one {other}\nold {ed}", "cp1"),
    "the address refuses": (ONE, "one {ed}\n{here} {other}", "localhost"),
    "the alias refuses": (ONE, "one {other}\n{here} {ed}", "cp1"),
    "an alias that needs the port refuses": ("Host cp1\n  HostName localhost\n  HostKeyAlias one", "one {other}\n{here} {ed}", "cp1"),
}


@pytest.mark.parametrize("policy", [TOFU, HostKeyPolicy(pinned=LINES["ed"])], ids=["new", "recorded"])
@pytest.mark.parametrize(("config", "text", "refusing"), CONTRADICTIONS.values(), ids=CONTRADICTIONS)
async def test_a_key_that_ssh_refuses_under_one_name_is_refused_until_the_outdated_line_is_gone(desk, config, text, refusing, policy):
    await desk.serve()
    desk.write(text, config)
    assert not await desk.ssh_trusts(refusing, first_use=True)
    error = await desk.refusal(policy)
    assert "--known-hosts" in error.remedy
    assert await desk.refusal(replace(policy, known_hosts=desk.filled("{here} {ed}"))) is None
    assert (await run("sh", "-c", error.remedy.partition("from it: ")[2]))[0] == 0
    assert await desk.refusal(HostKeyPolicy()) is None


@pytest.mark.parametrize(("revoked", "expected"), [("ed", "refused"), ("other", "trusted")])
async def test_a_key_in_revoked_host_keys_is_refused(desk, revoked, expected):
    await desk.serve()
    desk.write("{here} {ed}", "RevokedHostKeys {home}/revoked")
    (desk.home / "revoked").write_text(f"# stolen\n{LINES[revoked]} a comment\n")
    await desk.compare(expected)


async def test_no_key_is_trusted_on_first_use_beside_a_binary_revocation_list(desk):
    await desk.serve()
    desk.write("", "RevokedHostKeys {home}/revoked")
    (desk.home / "key.pub").write_text(desk.filled("{ed}"))
    await run("ssh-keygen", "-k", "-f", desk.home / "revoked", desk.home / "key.pub")
    await desk.compare("refused")


async def test_a_strict_name_must_know_the_key_itself(desk):
    await desk.serve()
    desk.write("{here} {ed}", ONE + "  StrictHostKeyChecking yes")
    assert not await desk.ssh_trusts("cp1", first_use=False)
    assert "`ssh cp1` refuses" in (await desk.refusal(TOFU)).message


async def test_an_alias_is_found_through_its_pattern_and_a_certificate_names_its_host_key_alias(desk):
    await desk.serve(certified(principals=["one"]))
    desk.write("@cert-authority one {ca}", "Host loc*\n  HostName %hhost\n  HostKeyAlias one")
    await desk.compare("trusted", "local")


async def test_nothing_is_trusted_on_first_use_if_a_strict_configuration_cannot_be_read(desk, monkeypatch):
    await desk.serve()
    desk.config.write_text("StrictHostKeyChecking yes\n")
    monkeypatch.setenv("PATH", "")
    pool = Pool(SshSettings(user_config=desk.config))
    with pytest.raises(TerminalError, match="needs the command ssh"):
        await pool.connection(HostTarget("h1", "localhost", desk.port, Credentials(private_key=PRIVATE), TOFU)).link.connected()
    await pool.close()


async def test_nothing_is_trusted_on_first_use_if_ssh_is_strict(desk):
    await desk.serve()
    desk.write("", CP1 + "  StrictHostKeyChecking yes\n  HostKeyAlias one")
    assert "your ssh does not trust it either" in (await desk.refusal(TOFU)).remedy
    desk.known.write_text(desk.filled("one {ed}"))
    assert await desk.refusal(TOFU) is None


@pytest.mark.parametrize(
    ("of_jump", "of_host", "expected"), [("ec", "ed", "trusted"), ("other", "ed", "refused"), ("ec", "other", "refused")]
)
async def test_a_jump_host_and_the_host_behind_it_are_both_checked(desk, of_jump, of_host, expected):
    jump = Bastion("localhost", await desk.serve([KEYS["ec"]]), Credentials(private_key=PRIVATE), TOFU)
    await desk.serve()
    gate = f"Host gate\n  HostName localhost\n  Port {jump.port}\n"
    desk.write(f"[localhost]:{jump.port} {LINES[of_jump]}\none {LINES[of_host]}", f"{CP1}  ProxyJump gate\n  HostKeyAlias one\n{gate}")
    await desk.compare(expected, "cp1", bastion=jump)


@pytest.mark.parametrize("policy", [TOFU, HostKeyPolicy(pinned=LINES["ed"])], ids=["new", "recorded"])
async def test_the_remedy_for_an_outdated_hashed_line_works(desk, policy):
    await desk.serve()
    desk.write("{here} {other}")
    await run("ssh-keygen", "-H", "-f", desk.known)
    error = await desk.refusal(policy)
    assert error.reason == "HostKeyMismatch"
    assert (await run("sh", "-c", error.remedy.partition("from it: ")[2]))[0] == 0
    assert await desk.refusal(policy) is None


async def test_run_sends_no_password_to_a_machine_that_ssh_refuses(desk):
    received = []

    class Stranger(asyncssh.SSHServer):
        def password_auth_supported(self):
            return True

        def validate_password(self, _user, password):
            received.append(password)
            return False

    await desk.serve(kind=Stranger)
    desk.known.write_text(desk.filled("[127.0.0.1]:{port} {other}"))
    (desk.home / "password").write_text("only-for-my-machines\n")
    words = ["run", "kubernetes:v1.37.3", "--masters", f"127.0.0.1:{desk.port}", "--password-file", desk.home / "password"]
    code, _, said = await run(sys.executable, "-m", "sealcluster", *words, "--timeout", "20s")
    assert (bool(code), received) == (True, [])
    assert "ssh-keygen -f" in said
