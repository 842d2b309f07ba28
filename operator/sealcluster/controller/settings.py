"""Settings of the operator, read from environment variables: a chart can set them, and they are visible in the pod.

docs/operator.md lists them for users.
"""

from __future__ import annotations

import os
import re
import socket
from collections.abc import Callable
from pathlib import Path
from typing import Annotated, Any, Literal
from urllib.parse import urlsplit

from pydantic import AfterValidator, BeforeValidator, Field, InstanceOf, ValidationError
from pydantic_settings import BaseSettings, SettingsConfigDict

from sealcluster.api import RemovalApproval
from sealcluster.api.scalars import QUANTITY_UNITS
from sealcluster.api.validation.hosts import is_qualified
from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.images.mirror import Mirror
from sealcluster.images.settings import ImageSettings
from sealcluster.kube.argocd import is_reserved

PREFIX = "SEALCLUSTER_"
_SERVICE_LINK = re.compile(r".*_(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT(_\d+_(TCP|UDP|SCTP)(_\w+)?)?)")
"""Variables that Kubernetes sets for each Service in the namespace. Those of a Service named sealcluster-… begin with our prefix."""


def _from_text(parse: Callable[[str], Any]) -> BeforeValidator:
    """Parses the text of a variable. Defaults and arguments have their type already."""
    return BeforeValidator(lambda value: parse(value) if isinstance(value, str) else value)


def _bytes(text: str) -> int:
    match = re.fullmatch(r"([1-9][0-9]{0,17})([kMGT]|[KMGT]i)?", text)
    if match is None:
        raise ValueError("must be a size such as 40Gi")
    return int(match[1]) * QUANTITY_UNITS[match[2] or ""]


def _proxy(text: str) -> str:
    parts = urlsplit(text)
    if text and (parts.scheme != "http" or not parts.hostname):
        raise ValueError("must be the URL of an HTTP proxy, http://HOST:PORT")  # the value is not quoted, because it may contain a password
    return text


def _mirror(text: str) -> Mirror:
    try:
        return Mirror.parse([text])
    except TerminalError as error:
        raise ValueError(error.with_remedy().partition(": ")[2]) from error


def _namespaced(text: str) -> tuple[str, str] | None:
    if text and not re.fullmatch(r"[a-z0-9.-]+/[a-z0-9.-]+", text):
        raise ValueError("must be NAMESPACE/NAME")
    namespace, _, name = text.partition("/")
    return (namespace, name) if text else None


def _label_keys(keys: tuple[str, ...]) -> tuple[str, ...]:
    for key in keys:
        if not is_qualified(key):
            raise ValueError(f"{key!r} is not a label key; list whole keys without values or wildcards, such as env,example.com/region")
        if is_reserved(key):
            raise ValueError(f"{key} cannot be copied, because Argo CD or SealCluster acts on that label; remove it from the list")
    return keys


_Items = Annotated[tuple[str, ...], _from_text(lambda text: [item.strip() for item in text.split(",") if item.strip()])]
_OptionalPath = Annotated[Path | None, _from_text(lambda text: text or None)]
_Port = Annotated[int, Field(ge=0, le=65535)]


class Settings(BaseSettings):
    """Each field is read from the variable ``SEALCLUSTER_<NAME>``. Items of lists are separated by commas."""

    model_config = SettingsConfigDict(env_prefix=PREFIX, enable_decoding=False, frozen=True, hide_input_in_errors=True)

    namespaces: _Items = ()
    """Namespaces to watch. Default: all."""
    kubeconfig: _OptionalPath = None
    """Kubeconfig of the management cluster. Default: the pod's ServiceAccount."""
    listen_address: str = "0.0.0.0"  # nosec B104  # kubelet and Prometheus connect to the pod's address
    """Listen address for probes and metrics. Kubelet and Prometheus connect to the pod's address."""
    listen_port: _Port = 8080
    """Port for probes and metrics. 0 selects a free port."""
    log_format: Literal["json", "console"] = "json"
    """``json`` (one object per line) or ``console`` (for people)."""
    log_level: Literal["DEBUG", "INFO", "WARNING", "ERROR"] = "INFO"
    """Minimum level: ``DEBUG``, ``INFO``, ``WARNING`` or ``ERROR``."""
    store: Path = Path("/var/lib/sealcluster")
    """Directory of the content store. It is a cache, but also has the backups of clusters with a single host."""
    store_limit: Annotated[int, _from_text(_bytes)] = 40 << 30
    """Maximum size of the content store in bytes, or with a unit (``40Gi``). The oldest content that no cluster needs is removed first."""
    archives: Path = Path("/var/lib/sealcluster/archives")
    """The only directory from which image archives (`oci-archive:`, `docker-archive:`) are read."""
    insecure_registries: _Items = ()
    """Registries and S3 stores without TLS, as ``host:port``."""
    extra_ca: _OptionalPath = None
    """PEM file with certificate authorities to trust for registries, in addition to the system's."""
    proxy: Annotated[str, AfterValidator(_proxy)] = Field(default="", repr=False)
    """HTTP proxy for registries and S3 stores, ``http://HOST:PORT``. The URL may contain a user and password."""
    no_proxy: _Items = ()
    """Registries and S3 stores to reach without the proxy: hosts, domains (including subdomains) and networks (``10.0.0.0/8``)."""
    mirror: Annotated[InstanceOf[Mirror], _from_text(_mirror)] = Field(default_factory=Mirror)
    """Replacements for the sources of built-in images: ``URL``, ``HOST=URL``, or the name of an archive in `archives`."""
    argocd_namespace: str = ""
    """Namespace of Argo CD. Ready SealClusters with the label ``sealcluster.io/argocd=true`` are registered there. Default: none."""
    removal_approval: RemovalApproval = RemovalApproval.NEVER
    """The least ``spec.rollout.removalApproval`` of all clusters: ``Never``, ``Large`` or ``Always``. A spec can only be stricter."""
    argocd_labels: Annotated[_Items, AfterValidator(_label_keys)] = ()
    """Keys of the labels that are copied from a SealCluster to its cluster Secret in Argo CD. Default: none."""
    ui_tls: _OptionalPath = None
    """Directory with ``tls.crt`` and ``tls.key``. With it, the live page is served. Viewers send tokens, so there is no page without TLS."""
    ui_port: _Port = 8443
    """Port of the live page. 0 selects a free port."""
    exit_seconds: float = 20.0
    """Maximum time for a shutdown, in seconds. Must be less than the pod's terminationGracePeriodSeconds."""
    lease: Annotated[tuple[str, str] | None, _from_text(_namespaced)] = None
    """Lease in the management cluster, as ``NAMESPACE/NAME``. Operators with the same Lease share the clusters. Default: this one manages all."""
    heartbeat: Annotated[tuple[str, str] | None, _from_text(_namespaced)] = None
    """Lease that an operator without `lease` renews, as ``NAMESPACE/NAME``, so that readers can tell that it runs. Default: none."""
    own_cluster: Annotated[tuple[str, str] | None, _from_text(_namespaced)] = None
    """SealCluster of the cluster in which this operator runs, as ``NAMESPACE/NAME``. Default: none."""
    instance: str = Field(default_factory=socket.gethostname)
    """Name of this process in state records and events. Default: the host name, which is the pod's name."""

    @classmethod
    def from_environment(cls) -> Settings:
        """Read the settings. Raises TerminalError for an invalid value, and for an unknown variable: a typing error must not go unnoticed."""
        known = {PREFIX + name.upper() for name in cls.model_fields}
        for variable in sorted(os.environ.keys() - known):
            if variable.startswith(PREFIX) and not _SERVICE_LINK.fullmatch(variable):
                raise _wrong(variable, "unknown setting. Known settings: " + ", ".join(sorted(known)))
        try:
            return cls()
        except ValidationError as error:
            first = error.errors()[0]
            raise _wrong(PREFIX + str(first["loc"][0]).upper(), first["msg"].removeprefix("Value error, ")) from error

    def for_images(self, read_ca: Callable[[Path], str]) -> ImageSettings:
        """The settings of the adapters. Specs come from tenants, so they may name neither local addresses nor other files."""
        return ImageSettings(
            store=self.store,
            archive_directory=self.archives,
            allow_local_addresses=False,
            plain_http=frozenset(self.insecure_registries),
            extra_ca=read_ca(self.extra_ca) if self.extra_ca else "",
            store_limit=self.store_limit,
            proxy=self.proxy,
            no_proxy=frozenset(self.no_proxy),
            mirror=self.mirror,
        )


def _wrong(variable: str, cause: str) -> TerminalError:
    return invalid_spec(f"reading the setting {variable}: {cause}", "correct the environment of the operator")
