"""Settings of the image service, as configured by the operator or the CLI."""

from __future__ import annotations

from dataclasses import dataclass, field
from pathlib import Path

from sealcluster.images.limits import GIB, Limits
from sealcluster.images.mirror import Mirror


@dataclass(frozen=True, slots=True)
class ImageSettings:
    """Settings of the image service."""

    store: Path
    """Directory of the content store."""
    store_limit: int = 40 * GIB
    """Maximum size of the store in bytes."""
    archive_directory: Path | None = None
    """Directory that archive references are restricted to. None allows any path (CLI, with the user's own rights)."""
    allow_local_addresses: bool = True
    """False rejects references to loopback and link-local addresses. In the operator, users who write references do not own its machine."""
    extra_ca: str = ""
    """PEM certificates to trust in addition to the system's."""
    plain_http: frozenset[str] = frozenset()
    """Registries (`host` or `host:port`) that are accessed over plain HTTP."""
    proxy: str = field(default="", repr=False)
    """URL of an HTTP proxy. May contain a password."""
    no_proxy: frozenset[str] = frozenset()
    """Hosts, domains and networks that bypass the proxy."""
    mirror: Mirror = field(default_factory=Mirror.from_environment)
    """Replacements for the sources of built-in images."""
    connect_timeout: float = 10.0
    read_timeout: float = 30.0
    """Seconds without data after which a response times out."""
    min_rate: int = 16 << 10
    """Minimum average download rate in bytes per second. A slower download is aborted and later resumed."""
    attempts: int = 5
    """Number of attempts for a request, and for a download that makes no progress."""
    first_wait: float = 0.5
    """Seconds before the second attempt. Doubles for each further attempt, up to `max_wait`."""
    max_wait: float = 20.0
    limits: Limits = field(default_factory=Limits)
