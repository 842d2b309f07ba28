"""Reads an OpenSSH configuration on a computer without `ssh`.

asyncssh's parser may refuse settings that we have no use for. So it only gets the lines that matter.
"""

from __future__ import annotations

import getpass
import re
import tempfile
from pathlib import Path
from typing import Any

from asyncssh.config import SSHClientConfig

from sealcluster.readers import user_text
from sealcluster.ssh.user_config import Values, unreadable

_SETTINGS = (
    *("Hostname", "User", "Port", "IdentityFile", "CertificateFile", "IdentitiesOnly", "IdentityAgent", "ProxyJump", "ProxyCommand"),
    *("HostKeyAlias", "UserKnownHostsFile", "GlobalKnownHostsFile", "StrictHostKeyChecking"),
)
_WANTED = re.compile(rf"(?i)\s*(Host|Match|Include|{'|'.join(_SETTINGS)})[\s=]")
_BEFORE_COMMENT = re.compile(r"""(?:"[^"]*"|'[^']*'|(?<!\s)#|[^#])*""")


class _Config(SSHClientConfig):
    """Keeps a ProxyCommand as it is written. asyncssh splits it into words, but a shell runs it, with its pipes and variables."""

    _handlers = SSHClientConfig._handlers | {
        "proxycommand": ("ProxyCommand", SSHClientConfig._set_string),
        "stricthostkeychecking": ("StrictHostKeyChecking", SSHClientConfig._set_string),
    }


def read_values(name: str, file: Path, user: str, port: int) -> Values:
    """The settings in the form in which `ssh -G` prints them. Raises TerminalError."""
    try:
        data = file.read_bytes()
        if b"\0" in data:
            raise ValueError("it is not UTF-8 text")
        lines = user_text.plain(data.decode(errors="replace")).split("\n")
        with tempfile.NamedTemporaryFile("w", prefix="sealcluster-ssh-", encoding="utf-8") as copy:
            copy.write("\n".join(map(_essence, lines)))
            copy.flush()
            given = (user or (), name, port or (), (), ())  # asyncssh takes () for "not given"; the last two are HostKeyAlias and ProxyJump
            found: Any = _Config.load(None, [copy.name], False, False, True, getpass.getuser(), *given)
    except RecursionError as error:
        raise unreadable(file, "a file includes itself") from error
    except (OSError, ValueError) as error:
        cause = re.sub(r"^\S*sealcluster-ssh-\S* ", "", str(error))
        raise unreadable(file, cause, "correct it, or install OpenSSH's client, which reads more forms") from error
    return {setting.lower(): _texts(found.get(setting)) for setting in _SETTINGS}


def _essence(line: str) -> str:
    """The line without its comment; empty for a setting that does not matter."""
    match = _BEFORE_COMMENT.match(line) if _WANTED.match(line) else None
    return match[0] if match else ""


def _texts(value: object) -> list[str]:
    if isinstance(value, list):
        return [str(item) for item in value]
    return ["yes"] if value is True else [str(value)] if value else []
