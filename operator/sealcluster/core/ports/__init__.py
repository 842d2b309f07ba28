"""Ports: the interfaces through which the engine uses outside systems. Adapters implement them.

All failures are errors of `core.errors`: TransientError (retried), TerminalError (a person must act) and Fenced.
"""

from sealcluster.core.ports.clock import Clock
from sealcluster.core.ports.hosts import (
    Bastion,
    Credentials,
    Database,
    FactsQuery,
    Fence,
    HostKeyPolicy,
    HostPort,
    Hosts,
    HostTarget,
    OnStored,
)
from sealcluster.core.ports.images import Images, PartFiles, Progress, PullAuth
from sealcluster.core.ports.pki import PKI, CertificatePolicy, Certs, NodeIdentity
from sealcluster.core.ports.records import Backups, BackupTarget, Management, Records
from sealcluster.core.ports.workload import ApiServer, DrainPods, SshWay, Workload, Workloads

__all__ = [
    "PKI",
    "ApiServer",
    "BackupTarget",
    "Backups",
    "Bastion",
    "CertificatePolicy",
    "Certs",
    "Clock",
    "Credentials",
    "Database",
    "DrainPods",
    "FactsQuery",
    "Fence",
    "HostKeyPolicy",
    "HostPort",
    "HostTarget",
    "Hosts",
    "Images",
    "Management",
    "NodeIdentity",
    "OnStored",
    "PartFiles",
    "Progress",
    "PullAuth",
    "Records",
    "SshWay",
    "Workload",
    "Workloads",
]
