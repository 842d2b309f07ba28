"""~/.ssh/config is read as OpenSSH reads it."""

import getpass

import pytest

from sealcluster.core.errors import TerminalError
from sealcluster.core.hosts.identity import Identity
from sealcluster.ssh.user_config import HostConfig, host_config

HOST = "Host m1\n  HostName 192.0.2.11\n  User ubuntu\n"
M1 = HostConfig("192.0.2.11", "ubuntu")


@pytest.fixture
def read(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))

    def read(content, *more):
        (tmp_path / "config").write_bytes(content if isinstance(content, bytes) else content.encode())
        (tmp_path / "config").chmod(0o600)
        return host_config(tmp_path / "config", "m1", *more)

    return read


FILES = {
    "comment after a value": HOST.replace(".11", ".11  # rack 3"),
    "comment after another setting": f"{HOST}Host *\n  ServerAliveInterval 60  # keeps NAT open\n",
    "apostrophe in a comment": f"Host nas  # the lab's disks\n  HostName 192.0.2.99\n{HOST}",
    "comment that names the host": f"Host nas # backups of m1\n  HostName 192.0.2.99\n{HOST}",
    "time with a unit": f"Host *\n  ConnectTimeout 10s\n{HOST}",
    "Latin-1": f"# B\u00fcro\n{HOST}".encode("latin-1"),
    "Windows": HOST.replace("\n", "\r\n"),
    "equals signs": "Host=m1\nhostname = 192.0.2.11\nUSER=ubuntu\n",
}


@pytest.mark.sshd
@pytest.mark.parametrize("content", FILES.values(), ids=FILES)
def test_forms_that_openssh_reads(read, content):
    assert read(content) == M1


@pytest.mark.sshd
def test_the_local_user_counts_only_if_the_file_names_it(read):
    assert read("Host m1\n  Port 23\nHost other\n  User x\n") == HostConfig("m1", port=23)
    assert read(f"Host m1\n  User {getpass.getuser()}\n").user == getpass.getuser()


@pytest.mark.sshd
def test_keys_certificates_and_the_agent(read, tmp_path):
    for name in ("ubuntu key", "agent.pub", "cert"):
        (tmp_path / name).touch()
    lines = ('IdentityFile "%d/%r key"', "IdentityFile ~/missing", "IdentityFile ~/agent", "CertificateFile ~/cert", "IdentitiesOnly yes")
    found = read(HOST + "\n".join((*lines, "IdentityAgent /run/agent\n"))).identity
    assert found == Identity((f"{tmp_path}/ubuntu key", f"{tmp_path}/agent.pub"), (f"{tmp_path}/cert",), only=True, agent="/run/agent")


@pytest.mark.sshd
def test_a_proxy_command_gets_the_user_and_port_of_the_connection(read):
    assert read(f"{HOST}  ProxyCommand connect %r@%h %p %n\n", "ops", 2222).command == "connect ops@192.0.2.11 2222 m1"


@pytest.mark.sshd
def test_a_file_that_includes_itself_is_refused(read, tmp_path):
    with pytest.raises(TerminalError, match=r"(?i)recursive|includes itself"):
        read(f"Include {tmp_path}/config\n{HOST}")


@pytest.mark.sshd
def test_a_byte_order_mark_never_leads_to_another_host(read):
    content = f"Host nas\n  HostName 192.0.2.99\n{HOST}".encode("utf-8-sig")
    with pytest.raises(TerminalError, match="byte order mark"):
        read(content)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_without_ssh_no_setting_is_ignored_in_silence(read, monkeypatch, encoding):
    monkeypatch.setenv("PATH", "")
    assert read("# nothing yet\n") == HostConfig("m1")
    with pytest.raises(TerminalError, match="needs the command ssh") as refused:
        read("Host m1\n  ProxyJump gate\n".encode(encoding))
    assert "install OpenSSH's client" in refused.value.remedy


@pytest.mark.sshd
def test_a_file_that_ssh_takes_for_one_comment_is_refused(read):
    with pytest.raises(TerminalError, match="carriage returns"):
        read(f"# lab\n{HOST}".replace("\n", "\r"))


@pytest.mark.sshd
def test_a_proxy_command_keeps_what_the_shell_reads(read):
    assert read(f"{HOST}  ProxyCommand ~/connect 'a b' $ZONE %h | cat\n").command == "~/connect 'a b' $ZONE 192.0.2.11 | cat"
