"""Builds the command line that starts a root shell through a host's login shell.

The line is short and always the same, because sudo logs it. All code follows on standard input. sudo gets a password only after it
prints our own prompt, and only once. So a wrong password costs one attempt, and code is never sent as a password.

The login shell may be tcsh or fish, which read quotes in their own ways. So the line has no character that one of them treats
specially between single quotes.
"""

from __future__ import annotations

import secrets
from dataclasses import dataclass, field

from sealcluster.core.ports import Credentials

READY = b"SealCluster awaits its requests"
"""What the root shell prints before it reads `shell.sh`."""

_ROOT_SHELL = """/bin/sh -c 'echo "$0 awaits its requests"; eval "$(timeout 120 sed -u /^exit/q)"' SealCluster"""
_LAUNCH = 'export LC_ALL=C; exec "$@" $PPID'
"""Adds the ID of the process that serves the connection. sudo's refusal for want of a terminal is only recognised in English.
`env` in Rust would take sudo's -S for its own."""
_LAUNCH_ON_TERMINAL = f"stty raw -echo; {_LAUNCH} < <(exec cat)"
"""sudo gets a pipe as its input. With `use_pty`, it spins for ever if its command ends while input from a terminal is unread."""


def quote(value: str) -> str:
    """Quote a value as one word for a POSIX shell. NUL characters cannot be quoted."""
    if "\0" in value:
        raise ValueError("quoting for a shell: the value contains a NUL character")
    return "'" + value.replace("'", "'\\''") + "'"


@dataclass(frozen=True, slots=True)
class Become:
    """How to become root."""

    sudo: bool = False
    password: str | None = field(default=None, repr=False)

    @classmethod
    def of(cls, credentials: Credentials) -> Become:
        """No sudo for root. Other users need sudo, with the login password unless there is a separate sudo password."""
        if credentials.user == "root" or not credentials.become:
            return cls()
        return cls(True, credentials.become_password or credentials.password)


@dataclass(frozen=True, slots=True)
class Command:
    """A command line that starts a root shell."""

    line: str
    prompt: bytes = b""
    """sudo's password prompt; empty if no password will be sent."""


def compose(become: Become, *, terminal: bool = False) -> Command:
    """Return the command line for this way to become root. A terminal is needed for sudo's `requiretty`."""
    launcher = f"/bin/bash -c {quote(_LAUNCH_ON_TERMINAL)}" if terminal else f"/bin/sh -c {quote(_LAUNCH)}"
    if not become.sudo:
        return Command(f"exec {launcher} sh {_ROOT_SHELL}")
    if become.password is None:
        return Command(f"exec {launcher} sh sudo -n -- {_ROOT_SHELL}")
    prompt = f"??{secrets.token_hex(8)}"
    return Command(f"exec {launcher} sh sudo -S -p '{prompt}' -- {_ROOT_SHELL}", prompt.encode())
