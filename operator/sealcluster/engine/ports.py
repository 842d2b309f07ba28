"""Defines what the engine is given: the desired state of one cluster, and the adapters for everything outside."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from sealcluster.api import RemovalApproval, RemovalStatus, SealClusterSpec
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.plan import Problem
from sealcluster.core.ports import Backups, Certs, Clock, Hosts, Images, Management, Workloads
from sealcluster.core.ports.power import Bmcs


@dataclass(frozen=True, slots=True)
class Desired:
    """One generation of one SealCluster. The engine gets a new one when the object changes."""

    name: str
    namespace: str
    generation: int
    spec: SealClusterSpec
    deleting: bool = False
    annotations: Mapping[str, str] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    retry: str = ""
    """Value of the retry annotation. A new value retries all failed actions at once."""
    refused: Problem | None = None
    """Why the desired spec was refused. `spec` is then an earlier one, which stays in force."""
    managed_by: ManagedBy = ManagedBy.OUTSIDE_OPERATOR
    written_by: str = ""
    """See `ClusterView.written_by`."""
    removal_approval: RemovalApproval = RemovalApproval.NEVER
    """The operator's own policy, which no spec can loosen."""
    removal: RemovalStatus | None = None
    """The removal whose approval the desired spec waits for. The engine sets it together with `refused`."""


@dataclass(frozen=True, slots=True)
class Ports:
    """The adapters of one cluster."""

    hosts: Hosts
    images: Images
    certs: Certs
    management: Management
    workloads: Workloads
    backups: Backups
    bmcs: Bmcs
    clock: Clock
    random: Callable[[], float]
    """Returns a number in [0, 1), for jitter."""
    token: Callable[[], str]
    """Creates a bootstrap token, ``abcdef.0123456789abcdef``."""
    new_id: Callable[[], str]
    """Creates a cluster id."""
    secrets_of_settings: tuple[str, ...] = field(default=(), repr=False)
    """The logins of the proxy and the mirrors, which the adapters use for all clusters."""
    boot_id: str = ""
    """Boot ID of the machine on which this process runs; empty: unknown."""
