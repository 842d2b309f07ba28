"""Reads what OpenSSH's client configuration says of a host. Only the command line does that, and it writes the result into the spec."""

from __future__ import annotations

import getpass
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from asyncssh.config import SSHClientConfig

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError


@dataclass(frozen=True, slots=True)
class HostConfig:
    """Settings of one name. Those that the file lacks are empty."""

    address: str
    user: str = ""
    port: int = 0
    key: Path | None = None
    """The first private key that exists."""
    jump: str = ""
    """``[user@]name[:port]``."""


def host_config(name: str, file: Path) -> HostConfig:
    """Raises TerminalError if the file cannot be read, or leads to the host in a way that no spec can hold."""
    if not file.is_file():
        return HostConfig(name.lower())
    try:
        found: Any = SSHClientConfig.load(None, [file], False, False, True, getpass.getuser(), (), name, ())
    except (OSError, ValueError) as error:
        raise TerminalError(f"reading {file}: {error}", reason=Reason.INVALID_SPEC, remedy="correct it, or pass addresses") from error
    jump = found.get("ProxyJump") or ""
    if found.get("ProxyCommand") or "," in jump:
        raise TerminalError(
            f"reading {file}: {name} has {'several jump hosts' if jump else 'a ProxyCommand'}, which a SealCluster cannot hold",
            reason=Reason.INVALID_SPEC,
            remedy="use ProxyJump with one jump host",
        )
    keys = (Path(path).expanduser() for path in found.get("IdentityFile") or () if not path.endswith(".pub"))
    key = next((path for path in keys if path.is_file()), None)
    return HostConfig((found.get("Hostname") or name).lower(), found.get("User") or "", found.get("Port") or 0, key, jump)
