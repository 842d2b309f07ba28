"""A jump host never has more than ten unfinished logins from us, beyond which sshd drops connections."""

import asyncio
import contextlib

import asyncssh
import pytest

from sealcluster.core.ports import Bastion, Credentials, HostTarget
from sealcluster.ssh.login_limit import AT_ONCE
from sealcluster.ssh.pool import Pool
from sealcluster.ssh.settings import SshSettings
from sealcluster.ssh.tunnel import splice
from sshkit.inprocess import Open
from sshkit.logins import PRIVATE, TOFU, eventually

HOSTS = 24
MAX_STARTUPS = 10
RELAY = "exec 3<>/dev/tcp/127.0.0.1/{} 4<&0 2>/dev/null; cat <&4 >&3 & cat <&3; kill $!"


class Gate:
    """Holds connections as unfinished logins until it is opened, and then passes them on to a server."""

    def __init__(self, port):
        self.port, self.waiting, self.opened, self.tasks = port, 0, asyncio.Event(), []

    async def hold(self, reader, writer):
        self.tasks.append(asyncio.current_task())
        self.waiting += 1
        with contextlib.closing(writer):
            await self.opened.wait()
            behind = await asyncio.open_connection("127.0.0.1", self.port)
            with contextlib.closing(behind[1]):
                await splice((reader, writer), behind)


@pytest.fixture
async def gate(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    keys = {"server_host_keys": [asyncssh.generate_private_key("ssh-ed25519")]}
    server = await asyncssh.create_server(Open, "127.0.0.1", 0, max_startups=None, **keys)  # it stands for all hosts
    gate = Gate(server.get_port())
    async with server, await asyncio.start_server(gate.hold, "127.0.0.1", 0) as listener:
        gate.own_port = listener.sockets[0].getsockname()[1]
        (tmp_path / "config").write_text(f"Host *\n  ProxyCommand bash -c '{RELAY.format(gate.own_port)}'\n")
        yield gate
        for task in gate.tasks:
            task.cancel()
        await asyncio.wait(gate.tasks)


def proxied(number, _gate):
    return HostTarget(f"w{number}", "127.0.0.1", 2000 + number, Credentials(private_key=PRIVATE), TOFU)


def with_own_secret(number, gate):
    login = Credentials(private_key=PRIVATE, version=str(number))
    return HostTarget(f"w{number}", "127.0.0.1", gate.port, login, TOFU, Bastion("127.0.0.1", gate.own_port, login, TOFU))


@pytest.mark.parametrize("target", [pytest.param(proxied, marks=pytest.mark.sshd), with_own_secret])
async def test_all_hosts_are_reached_below_the_limit_of_the_jump_host(gate, tmp_path, target):
    pool = Pool(SshSettings(user_config=tmp_path / "config" if target is proxied else None))
    logins = asyncio.gather(*(pool.connection(target(number, gate)).link.connected() for number in range(HOSTS)))
    try:
        await eventually(lambda: gate.waiting >= AT_ONCE, 60)
        await asyncio.sleep(1)  # time for further logins to show
        assert gate.waiting < MAX_STARTUPS
    finally:
        gate.opened.set()
        reached = await logins
        await pool.close()
    assert [isinstance(each, asyncssh.SSHClientConnection) for each in reached] == [True] * HOSTS


@pytest.mark.sshd
async def test_silent_hosts_behind_a_proxy_command_do_not_hold_up_the_others(gate, tmp_path):
    pool = Pool(SshSettings(user_config=tmp_path / "config", host_key_timeout=0.2))
    logins = asyncio.gather(*(pool.connection(proxied(number, gate)).link.connected() for number in range(AT_ONCE + 1)))
    try:
        await eventually(lambda: gate.waiting > AT_ONCE, 60)
    finally:
        gate.opened.set()
        reached = await logins
        await pool.close()
    assert len(reached) == AT_ONCE + 1
