"""The questions that a built-in add-on can answer about its values and the cluster."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import Any, Protocol

from sealcluster.api.built_in import default_values
from sealcluster.api.field_errors import FieldError
from sealcluster.api.spec import SealClusterSpec
from sealcluster.api.validation.values_schema import Schema, schema_of_defaults

Values = Mapping[str, Any]


class ClusterSettings(Protocol):
    """The settings that a cluster has or will get, with all defaults."""

    def has_kube_proxy(self) -> bool:
        """Return True if kubeadm installs kube-proxy."""

    def proxy_mode(self) -> str:
        """Return the mode of kube-proxy."""

    def has_strict_arp(self) -> bool:
        """Return True if kube-proxy keeps hosts from answering ARP for the addresses of Services."""

    def signs_kubelet_certificates(self) -> bool:
        """Return True if the cluster's CA signs the kubelets' serving certificates."""


@dataclass(frozen=True, slots=True)
class Conflict:
    """Why an add-on would start, but not work in a cluster."""

    message: str
    remedy: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Addition:
    """An add-on in the spec that the command line writes from its options. Nothing of it is validated yet."""

    values: Values
    is_added: bool
    """True if `--with` of this command adds the entry."""
    is_new_cluster: bool
    may_use_ipvs: bool
    skipped_phases: tuple[str, ...]
    """The phases of `kubeadm init` that the spec skips."""


@dataclass(frozen=True)
class Demands:
    """What a built-in add-on demands. A subclass overrides the answers that differ for its add-on."""

    name: str

    def schema(self) -> Schema:
        """Return the schema of its values."""
        return schema_of_defaults(default_values(self.name))

    def required_values(self) -> Mapping[str, str]:
        """Return the values that must not be empty, each with the message for its absence."""
        return {}

    def value_errors(self, spec: SealClusterSpec, values: Values, path: str) -> Iterable[FieldError]:
        """Return the errors that a schema cannot find. The values fit the schema, but any may be missing or None."""
        return ()

    def networks(self, values: Values) -> Iterable[IPv4Network]:
        """Return the IPv4 addresses that the values give to it. The values may be invalid."""
        return ()

    def ignored_values(self, values: Values, path: str) -> Iterable[FieldError]:
        """Return the values that its chart would accept and ignore. A running cluster is only warned of them."""
        return ()

    def conflict(self, values: Values, cluster: ClusterSettings) -> Conflict | None:
        """Return why it would not work in this cluster, or None. The values include the defaults."""
        return None

    def kubeadm_settings(self, addition: Addition) -> Values:
        """Return what the command line merges into `spec.kubeadm` for it."""
        return {}
