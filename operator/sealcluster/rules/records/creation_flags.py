"""The one table of the flags that turn on defaults which clusters of earlier releases lack. `StateRecord` explains each."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from sealcluster.core import paths
from sealcluster.core.facts import HostFacts
from sealcluster.core.state import StateRecord
from sealcluster.core.state.registry import RegistryTls
from sealcluster.core.view import ClusterView
from sealcluster.rules.registry.distribute_registry import COPY_JOB
from sealcluster.rules.registry.kept_images import KEEP_JOB
from sealcluster.rules.registry.registry_tls import tls_stage


@dataclass(frozen=True)
class Traces:
    """What the hosts tell of a cluster whose records are lost."""

    hosts: Sequence[HostFacts]
    """The host from which the keys are comes first."""
    has_own_encryption: bool
    """True if SealCluster has set up the encryption of Secrets."""

    @property
    def marked(self) -> bool:
        """True if the cluster was created with `protects_hosts`, and so with every flag that is older than that."""
        return any(facts.has_protection_mark for facts in self.hosts)

    def ran(self, step: str) -> bool:
        """Return whether a host has this step in its journal."""
        return any(step in facts.journal for facts in self.hosts)


@dataclass(frozen=True, kw_only=True)
class Flag:
    """How a flag gets its value."""

    created: Callable[[ClusterView], bool | str] = lambda _view: True
    kept_by_rebuild: bool = False
    """True if a rebuilt control plane keeps the value of its backup. Otherwise it gets the value of `created`."""
    recovered: Callable[[Traces], bool | str]


def _has_encryption_keys(view: ClusterView) -> bool:
    """Return False if an earlier release has created the keys."""
    return bool(view.pki and view.pki.encryption)


def _recovered_tls(traces: Traces) -> str:
    """Return how far the cluster has changed over to TLS. Registries get their list of writers only at the end."""
    if paths.REGISTRY_CA not in traces.hosts[0].files:
        return RegistryTls.OFF
    has_writers = any(paths.REGISTRY_WRITERS in facts.files for facts in traces.hosts)
    return RegistryTls.ON if has_writers else RegistryTls.CHANGING


FLAGS = {
    "hardened": Flag(created=_has_encryption_keys, recovered=lambda traces: traces.has_own_encryption),
    "balanced": Flag(recovered=lambda traces: traces.marked),
    "redundant": Flag(created=lambda view: view.redundant, recovered=lambda traces: traces.marked or traces.ran(COPY_JOB)),
    "protects_hosts": Flag(kept_by_rebuild=True, recovered=lambda traces: traces.marked),
    "keeps_images": Flag(kept_by_rebuild=True, recovered=lambda traces: traces.ran(KEEP_JOB)),
    "registry_tls": Flag(created=tls_stage, recovered=_recovered_tls),
    # Present keys stay as they are, and RSA suits every cluster.
    "ecdsa_keys": Flag(kept_by_rebuild=True, recovered=lambda _traces: False),
}


def with_flags_of_init(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record with the flags for an attempt of `kubeadm init`, in a creation or a rebuild."""
    kept = {name for name, flag in FLAGS.items() if flag.kept_by_rebuild and view.rebuilding}
    values: dict[str, Any] = {name: flag.created(view) for name, flag in FLAGS.items() if name not in kept}
    return replace(state, **values)


def with_recovered_flags(state: StateRecord, traces: Traces) -> StateRecord:
    """Return the record with the flags that the hosts show."""
    values: dict[str, Any] = {name: flag.recovered(traces) for name, flag in FLAGS.items()}
    return replace(state, **values)
