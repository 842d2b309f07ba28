"""Maps SSH failures to the errors of `core.errors`."""

from __future__ import annotations

import errno
import os
import re

import asyncssh

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import LOGIN_SECRET, SSH_USER, SUDO_SECRET, worded
from sealcluster.core.errors import ConnectionRefused, HostAnswers, SealError, TerminalError, TransientError
from sealcluster.core.ports import Credentials

LINK_ERRORS = (asyncssh.DisconnectError, asyncssh.ChannelOpenError, OSError, EOFError)
"""Exceptions of a connection that broke or cannot open another channel."""
_EXPIRED = re.compile(r"password (has|is) expired|Password change required|required to change your password")
"""The words of OpenSSH, sudo and PAM."""
_OTHER_USER = re.compile(r'(?i)please log ?in as the (?:user )?"?([-\w.]{1,32})"?(?: user)? rather than')
_NOT_FOUND = 127
"""Exit code of a shell for a command that does not exist."""
SLOW_LOOKUPS = "find out on the host what a login waits for: usually a name server (UseDNS in sshd_config), LDAP, or a module of PAM"


def unreachable(host: str, where: str, cause: str, kind: type[TransientError] = TransientError) -> TransientError:
    """The host does not answer or stopped answering."""
    return kind(
        f"reaching host {host} at {where}: {cause}",
        reason=Reason.HOST_UNREACHABLE,
        host=host,
        remedy="check that the host is up, sshd is running and the port is reachable from here",
    )


def refused(host: str, where: str, cause: str) -> ConnectionRefused:
    """Return the error for an SSH port that refuses the connection."""
    return ConnectionRefused(
        f"reaching host {host} at {where}: {cause}",
        reason=Reason.HOST_UNREACHABLE,
        host=host,
        remedy="check that sshd is running and the port is reachable from here; a rate limit such as ufw's needs 30 s without connections",
    )


def shell_too_slow(host: str, user: str, seconds: float, output: str, *, with_sudo: bool) -> HostAnswers:
    """Return the error for a login whose root shell does not start. `output` is what the host has printed instead."""
    said = f"; the host says: {output}" if output else ""
    of_sudo = ", and that sudo does not wait for a name server or LDAP" if with_sudo else ""
    return HostAnswers(
        f"logging in to host {host} as {user}: the login worked, but no root shell started within {seconds:g} s{said}",
        reason=Reason.HOST_UNREACHABLE,
        host=host,
        remedy=f"check that the start-up files of {user}, such as ~/.bashrc, neither wait for input nor start another shell{of_sudo}",
    )


def connection_lost(host: str, doing: str) -> TransientError:
    """The connection broke during a command."""
    return TransientError(f"{doing} on host {host}: connection lost", reason=Reason.HOST_UNREACHABLE, host=host)


def closed_for_good(host: str) -> TransientError:
    """This process has closed its connections. The reason is not `HostUnreachable`, after which a job's follower would try again."""
    return TransientError(f"reaching host {host}: the connections were closed", host=host)


def login_failure(host: str, where: str, credentials: Credentials, error: Exception, *, proxied: bool = False) -> SealError:
    """The error for an exception of `asyncssh.connect`. Host key failures are handled in `link`. `proxied`: through a ProxyCommand."""
    if isinstance(error, asyncssh.DisconnectError) and "too many authentication failures" in error.reason.lower():
        return TerminalError(
            f"logging in to host {host} at {where} as {credentials.user}: the host refused all keys that it allows to be tried",
            reason=Reason.AUTHENTICATION_FAILED,
            host=host,
            remedy=worded("check the login name ({}), and name the right key: in the {}, or as IdentityFile", SSH_USER, LOGIN_SECRET),
        )
    if proxied and isinstance(error, asyncssh.ConnectionLost | OSError):
        return TransientError(
            f"reaching host {host} at {where}: the ProxyCommand in ~/.ssh/config gave no connection",
            reason=Reason.HOST_UNREACHABLE,
            host=host,
            remedy=f"find the cause with `ssh -v {where.rpartition(':')[0]}`",
        )
    if isinstance(error, asyncssh.PermissionDenied):
        kinds = {"key": credentials.private_key, "keys of ssh-agent": credentials.agent, "password": credentials.password}
        offered = [name for name, value in kinds.items() if value]
        return TerminalError(
            f"logging in to host {host} at {where} as {credentials.user}: permission denied ({' and '.join(offered)} offered)",
            reason=Reason.AUTHENTICATION_FAILED,
            host=host,
            remedy=worded(
                "check the login name ({}), the key or password in the {}, and the user's authorized_keys on the host",
                SSH_USER,
                LOGIN_SECRET,
            ),
        )
    if isinstance(error, TimeoutError):
        return unreachable(host, where, "connection timed out")
    if isinstance(error, asyncssh.ConnectionLost):
        return unreachable(host, where, "connection closed during login", HostAnswers)
    if isinstance(error, ConnectionRefusedError):
        return refused(host, where, "connection refused")
    if isinstance(error, ConnectionResetError):
        return unreachable(host, where, os.strerror(errno.ECONNRESET).lower(), HostAnswers)
    if isinstance(error, asyncssh.ChannelOpenError) and "refused" in error.reason.lower():  # the jump host's word
        return refused(host, where, str(error))
    if isinstance(error, OSError):
        known = os.strerror(error.errno) if error.errno is not None and error.errno > 0 else ""  # asyncio's text repeats the address
        return unreachable(host, where, (known or error.strerror or str(error) or type(error).__name__).lower())
    kind = HostAnswers if isinstance(error, asyncssh.DisconnectError) else TransientError
    return unreachable(host, where, str(error) or type(error).__name__, kind)


def forwarding_failure(host: str, where: str, error: Exception) -> SealError | ConnectionRefusedError:
    """The error for a tunnel to `where` that the host did not open."""
    doing = f"connecting to {where} through host {host}"
    if not isinstance(error, asyncssh.ChannelOpenError) or error.reason == "SSH connection closed":
        return connection_lost(host, f"connecting to {where}")
    if error.code == asyncssh.OPEN_CONNECT_FAILED:
        return ConnectionRefusedError(f"{doing}: {error.reason.lower()}")
    return TransientError(
        f"{doing}: its SSH server does not forward connections",
        reason=Reason.ENDPOINT_UNREACHABLE,
        host=host,
        remedy="set `AllowTcpForwarding local` in its sshd_config, or open that port for this machine",
    )


def sudo_refused(host: str, user: str, rc: int, output: str) -> TerminalError:
    """Return the error for a user who logged in, but could not become root."""
    if rc == _NOT_FOUND and "sudo" in output:
        cause = "sudo is not installed"
        remedy = worded("install sudo and allow {} to use it, or log in as root ({})", user, SSH_USER)
    else:
        cause = f"sudo refused user {user}: {output or f'exit code {rc}'}"
        remedy = worded("allow {} to run /bin/sh with sudo; if sudo asks for a password, set become-password in the {}", user, SUDO_SECRET)
    message = f"becoming root on host {host}: {cause}"
    return TerminalError(message, reason=Reason.SUDO_FAILED, host=host, exit_code=rc, output=output, remedy=remedy)


def not_started(host: str, user: str, rc: int, output: str, *, with_sudo: bool) -> TerminalError:
    """Return the error for a host that accepted the login, but printed `output` instead of running our script."""
    message = f"logging in to host {host} as {user}: the host answers: {output}"
    if match := _OTHER_USER.search(output):  # a cloud image accepts the key, but only prints which user to take
        wanted = "the image's default user" if match[1] == "NONE" else match[1]  # cloud-init's word if it knows none
        remedy = worded("log in as {} ({})", wanted, SSH_USER)
    elif _EXPIRED.search(output):
        remedy = f"the password of {user} has expired, which also stops logins with a key: change it, or run chage -M -1 {user} on the host"
    elif with_sudo:
        return sudo_refused(host, user, rc, output)
    else:
        message = f"starting a shell on host {host}: {output or f'exit code {rc}'}"
        remedy = f"give user {user} a login shell that can run commands"
    return TerminalError(message, reason=Reason.AUTHENTICATION_FAILED, host=host, exit_code=rc, output=output, remedy=remedy)


def output_limit_exceeded(host: str, doing: str, limit: int) -> TerminalError:
    """The command printed more than `limit` bytes, which none of our scripts does."""
    return TerminalError(
        f"{doing} on host {host}: the command printed more than {limit >> 20} MiB",
        reason=Reason.AUTHENTICATION_FAILED,
        host=host,
        remedy="check the shell start-up files of the login user for output",
    )
