"""Logins to hosts that are slow, that ask for no authentication, or that limit the rate of connections."""

import asyncio
import contextlib
import time

import asyncssh
import pytest

from sealcluster.core.errors import HostAnswers, TerminalError
from sealcluster.core.ports import Bastion, Credentials, HostKeyPolicy
from sealcluster.ssh import pacing
from sealcluster.ssh.pool import Pool
from sealcluster.ssh.settings import SshSettings
from sealcluster.ssh.tunnel import open_tunnel
from sshkit.logins import PRIVATE, PUBLIC, TOFU, say, target
from sshkit.rate_limit import RateLimit

OPS = Credentials(user="ops", private_key=PRIVATE)
SHORT = 2.0
"""The limit for the TCP connection and for a script. Each slow step takes longer."""


@contextlib.asynccontextmanager
async def pool_with(**settings):
    pool = Pool(SshSettings(**settings))
    try:
        yield pool
    finally:
        await pool.close()


def through(server):
    return Bastion("127.0.0.1", server.port, OPS, TOFU)


def delay_authentication(monkeypatch, seconds):
    async def slowly(*_):
        await asyncio.sleep(seconds)
        return True

    monkeypatch.setattr(asyncssh.SSHServer, "begin_auth", slowly)


def delay_session(monkeypatch, seconds):
    """Let the server read nothing for a while after each login, as sshd does while PAM opens the session."""

    def pause(login):
        transport = login.connection._transport
        transport.pause_reading()
        asyncio.get_running_loop().call_later(seconds, transport.resume_reading)

    monkeypatch.setattr(asyncssh.SSHServer, "auth_completed", pause)


def delay_sudo(server, seconds):
    server.sudo()
    sudo = server.home / "sudo"
    sudo.write_text(sudo.read_text().replace("mode=\n", f"echo 'unable to resolve host' >&2; sleep {seconds}; mode=\n", 1))


@pytest.mark.parametrize("delay", [delay_authentication, delay_session])
async def test_a_slow_login_counts_neither_against_the_connection_nor_against_the_script(server, monkeypatch, delay):
    delay(monkeypatch, 1.2 * SHORT)
    server.sudo()
    async with pool_with(connect_timeout=SHORT) as pool:
        connection = pool.connection(target(server, bastion=through(server)))
        assert (await connection.execute("echo hello", within=2 * SHORT)).stdout == b"hello\n"


async def test_a_slow_sudo_does_not_count_against_the_script(server):
    delay_sudo(server, 2.2 * SHORT)
    async with pool_with() as pool:
        assert (await pool.connection(target(server, OPS)).execute("echo hello", within=2 * SHORT)).stdout == b"hello\n"


async def test_a_login_goes_on_for_the_next_caller_if_one_gives_up(server, pool, monkeypatch):
    delay_authentication(monkeypatch, 0.5)
    link, tunnel = pool.connection(target(server)).link, None
    async with asyncio.timeout(20):
        while tunnel is None:
            with contextlib.suppress(TimeoutError):
                tunnel = await asyncio.wait_for(open_tunnel(link, "127.0.0.1", server.port), 0.3)
    tunnel.close()
    assert pool.counters.connections == 1


async def test_a_login_that_never_ends_is_named_with_the_words_of_the_host(server, monkeypatch):
    async def ask_for_a_browser(login, _user):
        login.connection.send_auth_banner("To authenticate, visit:\nhttps://login.example/a\n")
        await asyncio.sleep(60)

    monkeypatch.setattr(asyncssh.SSHServer, "begin_auth", ask_for_a_browser)
    async with pool_with(login_timeout=4) as pool:
        with pytest.raises(HostAnswers, match="neither accepted nor refused the login within 4 s; it says: To authenticate, visit: https"):
            await say(pool.connection(target(server)))


async def test_a_root_shell_that_never_starts_is_named_with_the_words_of_the_host(server):
    delay_sudo(server, 60)
    async with pool_with(login_timeout=4) as pool:
        with pytest.raises(HostAnswers, match="no root shell started within 4 s; the host says: unable to resolve host") as caught:
            await say(pool.connection(target(server, OPS)))
    assert "sudo" in str(caught.value.remedy)


async def test_a_server_that_asks_for_no_authentication_is_used_only_with_the_right_host_key(server, pool, monkeypatch):
    monkeypatch.setattr(asyncssh.SSHServer, "begin_auth", lambda *_: False)
    assert (await say(pool.connection(target(server)))).stdout == b"hello\n"
    with pytest.raises(TerminalError) as caught:
        await say(pool.connection(target(server, keys=HostKeyPolicy(pinned=PUBLIC))))
    assert caught.value.reason == "HostKeyMismatch"


async def test_callers_share_a_login_that_fails(server, pool):
    connection = pool.connection(target(server, Credentials(password="wrong words")))
    errors = await asyncio.gather(*(say(connection) for _ in range(6)), return_exceptions=True)
    assert ({error.reason for error in errors}, len(server.connections)) == ({"AuthenticationFailed"}, 1)


async def test_the_sixth_command_in_a_row_waits_for_the_rate_limit(server, tmp_path, monkeypatch):
    """The limit's 30 seconds are 2 here, and begin when the fifth command has ended."""
    moment = {"began": None}

    def now():
        return 0.0 if moment["began"] is None else time.monotonic() - moment["began"]

    limit, connect = RateLimit(now, seconds=2), asyncssh.connect

    def through_firewall(*arguments, **options):
        if not limit.admits():
            raise ConnectionRefusedError
        return connect(*arguments, **options)

    monkeypatch.setattr(asyncssh, "connect", through_firewall)
    monkeypatch.setattr(pacing, "WINDOW", 2.1)
    monkeypatch.setattr(pacing, "PAUSES", (0.1,))
    monkeypatch.setattr("sealcluster.ssh.pool.Pace", lambda file: pacing.Pace(file, now))
    for number in range(6):
        if number == 5:
            moment["began"] = time.monotonic()
        async with pool_with(attempts_folder=tmp_path / "attempts") as pool:
            assert (await say(pool.connection(target(server)))).rc == 0
    assert limit.refusals == 1
