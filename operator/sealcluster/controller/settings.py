"""Settings of the operator, read from environment variables: a chart can set them, and they are visible in the pod.

docs/operator.md lists them for users.
"""

from __future__ import annotations

import dataclasses
import os
import re
import socket
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from sealcluster.core.errors import TerminalError
from sealcluster.images.mirror import Mirror

PREFIX = "SEALCLUSTER_"
_SERVICE_LINK = re.compile(r".*_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT(_\d+_(TCP|UDP|SCTP)(_\w+)?)?)")
"""Variables that Kubernetes sets for each Service in the namespace. Those of a Service named sealcluster-… begin with our prefix."""


def _list(text: str) -> tuple[str, ...]:
    return tuple(part.strip() for part in text.split(",") if part.strip())


def _path(text: str) -> Path | None:
    return Path(text) if text else None


def _one_of(*choices: str) -> Callable[[str], str]:
    def parse(text: str) -> str:
        if text not in choices:
            raise ValueError(f"must be one of {', '.join(choices)}")
        return text

    return parse


def _port(text: str) -> int:
    if not 0 <= int(text) < 65536:
        raise ValueError("must be a port, 0 to 65535")
    return int(text)


_UNITS = {"": 1, "k": 10**3, "M": 10**6, "G": 10**9, "T": 10**12, "Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40}


def _bytes(text: str) -> int:
    match = re.fullmatch(r"([1-9][0-9]{0,17})([kMGT]|[KMGT]i)?", text)
    if match is None:
        raise ValueError("must be a size such as 40Gi")
    return int(match[1]) * _UNITS[match[2] or ""]


def _proxy(text: str) -> str:
    parts = urlsplit(text)
    if text and (parts.scheme != "http" or not parts.hostname):
        raise ValueError("must be the URL of an HTTP proxy, http://HOST:PORT")  # the value is not quoted, because it may contain a password
    return text


def _mirror(text: str) -> Mirror:
    try:
        return Mirror.parse([text])
    except TerminalError as error:
        raise ValueError(f"{error.message.partition(': ')[2]}; {error.remedy}") from error


def _lease(text: str) -> tuple[str, str] | None:
    if text and not re.fullmatch(r"[a-z0-9.-]+/[a-z0-9.-]+", text):
        raise ValueError("must be NAMESPACE/NAME")
    namespace, _, name = text.partition("/")
    return (namespace, name) if text else None


_PARSERS: Mapping[str, Callable[[str], Any]] = {
    "namespaces": _list,
    "kubeconfig": _path,
    "listen_port": _port,
    "log_format": _one_of("json", "console"),
    "log_level": _one_of("DEBUG", "INFO", "WARNING", "ERROR"),
    "store": Path,
    "archives": Path,
    "insecure_registries": _list,
    "extra_ca": _path,
    "store_limit": _bytes,
    "proxy": _proxy,
    "no_proxy": _list,
    "mirror": _mirror,
    "exit_seconds": float,
    "ui_tls": _path,
    "ui_port": _port,
    "lease": _lease,
}
"""Parsers by field. Other fields take the text unchanged."""


@dataclass(frozen=True, slots=True)
class Settings:
    """Each field is read from the variable ``SEALCLUSTER_<NAME>``. Items of lists are separated by commas."""

    namespaces: tuple[str, ...] = ()
    """Namespaces to watch. Default: all."""
    kubeconfig: Path | None = None
    """Kubeconfig of the management cluster. Default: the pod's ServiceAccount."""
    listen_address: str = "0.0.0.0"  # nosec B104  # kubelet and Prometheus connect to the pod's address
    """Listen address for probes and metrics. Kubelet and Prometheus connect to the pod's address."""
    listen_port: int = 8080
    """Port for probes and metrics. 0 selects a free port."""
    log_format: str = "json"
    """``json`` (one object per line) or ``console`` (for people)."""
    log_level: str = "INFO"
    """Minimum level: ``DEBUG``, ``INFO``, ``WARNING`` or ``ERROR``."""
    store: Path = Path("/var/lib/sealcluster")
    """Directory of the content store. It is only a cache and can be deleted."""
    store_limit: int = 40 << 30
    """Maximum size of the content store in bytes, or with a unit (``40Gi``). The oldest content that no cluster needs is removed first."""
    archives: Path = Path("/var/lib/sealcluster/archives")
    """The only directory from which image archives (`oci-archive:`, `docker-archive:`) are read."""
    insecure_registries: tuple[str, ...] = ()
    """Registries and S3 stores without TLS, as ``host:port``."""
    extra_ca: Path | None = None
    """PEM file with certificate authorities to trust for registries, in addition to the system's."""
    proxy: str = field(default="", repr=False)
    """HTTP proxy for registries and S3 stores, ``http://HOST:PORT``. The URL may contain a user and password."""
    no_proxy: tuple[str, ...] = ()
    """Registries and S3 stores to reach without the proxy: hosts, domains (including subdomains) and networks (``10.0.0.0/8``)."""
    mirror: Mirror = field(default_factory=Mirror)
    """Replacements for the sources of built-in images: ``URL``, ``HOST=URL``, or the name of an archive in `archives`."""
    argocd_namespace: str = ""
    """Namespace of Argo CD. Ready SealClusters with the label ``sealcluster.io/argocd=true`` are registered there. Default: none."""
    ui_tls: Path | None = None
    """Directory with ``tls.crt`` and ``tls.key``. With it, the live page is served. Viewers send tokens, so there is no page without TLS."""
    ui_port: int = 8443
    """Port of the live page. 0 selects a free port."""
    exit_seconds: float = 20.0
    """Maximum time for a shutdown, in seconds. Must be less than the pod's terminationGracePeriodSeconds."""
    lease: tuple[str, str] | None = None
    """Lease in the management cluster, as ``NAMESPACE/NAME``. Of all operators with the same Lease, one is active. Default: no leader election."""
    instance: str = field(default_factory=socket.gethostname)
    """Name of this process in state records and events. Default: the host name, which is the pod's name."""

    @classmethod
    def from_environment(cls, environment: Mapping[str, str] = os.environ) -> Settings:
        """Read the settings. Raises TerminalError for an invalid value, and for an unknown variable: a typing error must not go unnoticed."""
        known = {PREFIX + item.name.upper(): item.name for item in dataclasses.fields(cls)}
        values: dict[str, Any] = {}
        for variable in sorted(v for v in environment if v.startswith(PREFIX)):
            if variable not in known and _SERVICE_LINK.fullmatch(variable):
                continue
            if variable not in known:
                raise _wrong(variable, "unknown setting. Known settings: " + ", ".join(sorted(known)))
            try:
                values[known[variable]] = _PARSERS.get(known[variable], str)(environment[variable])
            except ValueError as error:
                raise _wrong(variable, str(error)) from error
        return cls(**values)


def _wrong(variable: str, cause: str) -> TerminalError:
    return TerminalError(f"reading the setting {variable}: {cause}", reason="InvalidSpec", remedy="correct the environment of the operator")
