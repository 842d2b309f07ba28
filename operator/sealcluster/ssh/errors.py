"""Maps SSH failures to the errors of `core.errors`."""

from __future__ import annotations

import os

import asyncssh

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import SealError, TerminalError, TransientError
from sealcluster.core.ports import Credentials

LINK_ERRORS = (asyncssh.DisconnectError, asyncssh.ChannelOpenError, OSError, EOFError)
"""Exceptions of a connection that broke or cannot open another channel."""


def unreachable(host: str, where: str, cause: str) -> TransientError:
    """The host does not answer or stopped answering."""
    return TransientError(
        f"reaching host {host} at {where}: {cause}",
        reason=Reason.HOST_UNREACHABLE,
        host=host,
        remedy="check that the host is up, sshd is running and the port is reachable from here",
    )


def connection_lost(host: str, doing: str) -> TransientError:
    """The connection broke during a command."""
    return TransientError(f"{doing} on host {host}: connection lost", reason=Reason.HOST_UNREACHABLE, host=host)


def login_failure(host: str, where: str, credentials: Credentials, error: Exception) -> SealError:
    """The error for an exception of `asyncssh.connect`. Host key failures are handled in `link`."""
    if isinstance(error, asyncssh.PermissionDenied):
        kinds = {"key": credentials.private_key, "keys of ssh-agent": credentials.agent, "password": credentials.password}
        offered = [name for name, value in kinds.items() if value]
        return TerminalError(
            f"logging in to host {host} at {where} as {credentials.user}: permission denied ({' and '.join(offered)} offered)",
            reason=Reason.AUTHENTICATION_FAILED,
            host=host,
            remedy="check the login name (spec.ssh.user), the key or password in the credentials Secret, and the user's authorized_keys on the host",
        )
    if isinstance(error, TimeoutError):
        return unreachable(host, where, "connection timed out")
    if isinstance(error, asyncssh.ConnectionLost):
        return unreachable(host, where, "connection closed during login")
    if isinstance(error, OSError):
        known = os.strerror(error.errno) if error.errno is not None and error.errno > 0 else ""  # asyncio's text repeats the address
        return unreachable(host, where, (known or error.strerror or str(error) or type(error).__name__).lower())
    return unreachable(host, where, str(error) or type(error).__name__)


def sudo_refused(host: str, user: str, rc: int, output: str) -> TerminalError:
    """The login succeeded, but sudo failed."""
    return TerminalError(
        f"becoming root on host {host}: sudo refused user {user}: {output or f'exit code {rc}'}",
        reason=Reason.SUDO_FAILED,
        host=host,
        exit_code=rc,
        output=output,
        remedy=f"allow {user} to run /bin/sh with sudo; if sudo asks for a password, set become-password in the credentials Secret",
    )


def no_shell(host: str, user: str, rc: int, output: str) -> TerminalError:
    """The login succeeded, but no command could be run."""
    return TerminalError(
        f"starting a shell on host {host}: {output or f'exit code {rc}'}",
        reason=Reason.AUTHENTICATION_FAILED,
        host=host,
        exit_code=rc,
        output=output,
        remedy=f"give user {user} a login shell that can run commands",
    )


def output_limit_exceeded(host: str, doing: str, limit: int) -> TerminalError:
    """The command printed more than `limit` bytes, which none of our scripts does."""
    return TerminalError(
        f"{doing} on host {host}: the command printed more than {limit >> 20} MiB",
        reason=Reason.AUTHENTICATION_FAILED,
        host=host,
        remedy="check the shell start-up files of the login user for output",
    )
