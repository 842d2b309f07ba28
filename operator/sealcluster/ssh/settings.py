"""Settings of SSH connections with the reasons for their defaults, and the counters of a connection pool."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path


@dataclass(slots=True)
class SshCounters:
    """Counters shared by all connections of a pool. They only grow."""

    connections: int = 0
    """Successful logins."""
    commands: int = 0
    """Commands started."""


@dataclass(frozen=True, slots=True)
class SshSettings:
    """Times are in seconds, sizes in bytes."""

    connect_timeout: float = 10.0
    """Limit for the TCP connection."""
    host_key_timeout: float = 45.0
    """Limit for the host to show its key. It may look up our name first, but a host that hangs also accepts connections."""
    login_timeout: float = 120.0
    """Limit for the authentication, for the session, and for the start of a root shell, each. sshd allows as long for a login."""
    keepalive_interval: float = 15.0
    keepalive_count: int = 4
    """A connection counts as lost after this many unanswered keepalives. That is 60 s: longer than a busy host stalls."""
    channels: int = 8
    """Concurrent commands on one connection; sshd allows 10 sessions by default."""
    idle: float = 300.0
    """A connection is closed after being unused for this long."""
    distant: float = 0.02
    """A host counts as distant from this round-trip time on."""
    shell_idle: float = 10.0
    """When no command has ended for this long, all waiting shells of a connection but one end."""
    shell_life: float = 1800.0
    """A shell of this age gets no further request, so that a change of sudo's rules takes effect."""
    shell_patience: float = 180.0
    """A shell ends by itself once the connection has been silent for this long, at the latest after twice that time."""
    output_limit: int = 16 << 20
    """Maximum output of a command. A host must not fill our memory."""
    noise_limit: int = 256 << 10
    """Maximum output of shell start-up files before our script starts."""
    user_config: Path | None = None
    """The OpenSSH configuration whose ProxyCommand is run and whose known_hosts files count. It need not exist. Only the command line sets it."""
    attempts_folder: Path | None = None
    """Where the latest connections to each host are noted for later processes. Only the command line sets it."""
    ciphers: tuple[str, ...] = (
        "aes128-gcm@openssh.com",
        "aes256-gcm@openssh.com",
        "chacha20-poly1305@openssh.com",
        "aes256-ctr",
        "aes128-ctr",
    )
    """AES-GCM comes first: it has twice the throughput of asyncssh's default, and the cipher limits the speed of copies."""
