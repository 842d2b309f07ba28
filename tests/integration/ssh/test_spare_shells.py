"""Shells that wait on a distant host. Here every host counts as distant."""

import asyncio
import hashlib
import os

import pytest

from sealcluster.core.errors import TransientError
from sealcluster.core.ports import Credentials, HostTarget
from sealcluster.host.adapter import SshHosts
from sealcluster.host.uplink import Uplink
from sealcluster.ssh.pool import Pool
from sealcluster.ssh.settings import SshSettings
from sshkit.logins import PRIVATE, TOFU, eventually, say, target
from sshkit.machine import OURS, machine
from sshkit.sshd import Sshd

OPS = Credentials(user="ops", private_key=PRIVATE, become_password="open sesame")


@pytest.fixture
async def far():
    pool = Pool(SshSettings(distant=0, spare_idle=600))
    yield pool
    await pool.close()


async def busy(pool, host):
    """A connection that has had two commands in a row."""
    connection = pool.connection(host)
    await say(connection)
    await say(connection)
    return connection


@pytest.mark.parametrize("sudo", [None, "", "open sesame"], ids=["root", "sudo", "sudo with password"])
async def test_a_waiting_shell_runs_script_and_input_as_a_command_does(server, far, sudo):
    if sudo is not None:
        server.sudo(sudo)
    connection = await busy(far, target(server) if sudo is None else target(server, OPS))
    output = await say(connection, "cat; printf '%s\\n' \"ä\\\\ $# ${script-}\"\necho oops >&2; exit 7", b"some\0bytes\n\xff")
    assert (output.rc, output.stdout, output.stderr) == (7, b"some\0bytes\n\xff" + "ä\\ 0 \n".encode(), "oops\n")
    assert not any("oops" in command for command in server.commands)
    assert connection.commands == 3


async def test_a_single_command_leaves_no_shell(server, far):
    await say(far.connection(target(server)))
    await eventually(lambda: server.sessions == 0)
    assert len(server.commands) == 1


async def test_a_near_host_gets_no_shells(server):
    pool = Pool(SshSettings(distant=600, spare_idle=600))
    await say(await busy(pool, target(server)), "echo third")
    assert "third" in server.commands[-1]
    assert len(server.commands) == 3
    await pool.close()


async def test_the_shells_end_when_the_host_is_idle(server):
    pool = Pool(SshSettings(distant=0, spare_idle=0.1))
    connection = pool.connection(target(server))
    async with connection.open("cat", within=60, doing="waiting"):
        await say(connection)
        await eventually(lambda: server.sessions == 3)
    await eventually(lambda: server.sessions == 0)
    assert connection.link.live is not None
    await pool.close()


async def test_shells_of_a_lost_connection_are_not_used(server, far):
    connection = await busy(far, target(server))
    await eventually(lambda: server.sessions == 2)
    server.cut()
    await eventually(lambda: connection.link.live is None)
    assert (await say(connection)).stdout == b"hello\n"


async def test_a_link_that_breaks_under_a_waiting_shell_is_no_success(server, far, tmp_path):
    running = asyncio.ensure_future(say(await busy(far, target(server)), f"touch {tmp_path}/begun; sleep 600"))
    await eventually((tmp_path / "begun").exists)
    server.cut()
    with pytest.raises(TransientError) as caught:
        await running
    assert caught.value.reason == "HostUnreachable"


@pytest.mark.parametrize("sessions", [1, 2, 10])
@pytest.mark.sshd
async def test_commands_get_through_however_few_sessions_sshd_allows(far, tmp_path, sessions):
    sshd = Sshd(tmp_path, f"MaxSessions {sessions}").start()
    try:
        connection = await busy(far, HostTarget("h1", "127.0.0.1", sshd.port, Credentials(private_key=sshd.user_key), TOFU))
        outputs = await asyncio.gather(*(say(connection, f"echo {number}") for number in range(12)))
        assert [int(output.stdout) for output in outputs] == list(range(12))
    finally:
        sshd.stop()


async def test_sudo_that_needs_a_terminal_gets_no_shells_but_compressed_parts(server, tmp_path, monkeypatch):
    monkeypatch.setattr(Uplink, "level", 1)
    server.sudo("open sesame", tty=True)
    file = tmp_path / "part"
    file.write_bytes(os.urandom(1000) * 2500)
    digest = hashlib.sha256(file.read_bytes()).hexdigest()
    with machine(tmp_path) as m1:
        m1.hosts.append(SshHosts(SshSettings(distant=0, spare_idle=600), layout=m1.box.layout))
        port = m1.hosts[0].host(target(server, OPS))
        assert await port.missing([digest]) == {digest}
        assert await port.send(digest, file, OURS.cluster_id) == 2_500_000
        assert await port.missing([digest]) == frozenset()
        assert len(server.commands) == 4  # sudo refused the first one
        await m1.close()
