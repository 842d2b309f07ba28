"""Finds out what state a cluster is in, so that the phases can plan on facts instead of on memory.

The operator may be killed at any moment, and people change machines behind its back. So it never assumes that a step has worked or still
holds: it looks. There are three places to look at, and each has its own part in `engine/observers`:

- the manager's records: the CAs, the kubeconfig, and the Secrets and ConfigMaps that the spec refers to,
- the hosts, over SSH,
- the cluster's own API server.

This module puts the parts together and decides their order, because each needs the one before. The CAs are needed to judge a host's
certificates and to log in to the API, and the hosts tell which API servers can be asked. In another order, a plan could combine new CAs
with old findings, or believe an API server that has lost its data.

The results are kept in `Knowledge`, in which each value has one writer. The engine turns them into an immutable `ClusterView` for each pass.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from sealcluster.core.ports import Fence, HostPort
from sealcluster.core.records.generation import Generation
from sealcluster.core.rotation.service_account_keys import signing_key
from sealcluster.engine.knowledge import Knowledge
from sealcluster.engine.observers.api import ApiObserver
from sealcluster.engine.observers.hosts import HostObserver
from sealcluster.engine.observers.logins import Logins
from sealcluster.engine.observers.records import RecordObserver


@dataclass
class Observer(Knowledge):
    """The knowledge of one cluster, together with the parts that keep it current.

    Code that only reads takes a `Knowledge`. Code that needs a fresh look at one source calls its part, as in `observer.hosts.observe(name)`.
    """

    records: RecordObserver = field(init=False)
    hosts: HostObserver = field(init=False)
    api: ApiObserver = field(init=False)
    logins: Logins = field(init=False)

    def __post_init__(self) -> None:
        super().__post_init__()
        self.logins = Logins(self)
        self.records = RecordObserver(self)
        self.hosts = HostObserver(self, self.logins)
        self.api = ApiObserver(self)

    async def observe_all(self, skip: frozenset[str] = frozenset(), *, records: bool = True) -> None:
        """Observe the records (unless `records` is False), then all hosts but those in `skip`, and then the cluster's API.

        The engine skips the hosts on which an action runs. They are observed when that action ends.
        """
        if records:
            await self.records.load()
        await self.hosts.observe_all(skip)
        await self.records.keep_secrets()
        await self.api.observe()

    async def observe_first(self) -> None:
        """Observe everything for the first time after a start.

        The API of an existing cluster gets an early look, because its Nodes tell each host which others to probe over the pod network.
        Without that, every host would have to be asked twice before the cluster could be called Ready.
        """
        await self.records.load()
        if self.state.init.initialized and self.pki is not None and not self.in_force.deleting:
            await self.api.prepare_probes()
        await self.observe_all(records=False)
        # A file for the API servers that looks unfit, such as an audit policy, is accepted if one of them already runs with it. That is
        # known only now that the hosts were observed, so the records are judged again.
        if self.records.lacks_file_of_api_server:
            await self.records.load()

    def stop(self) -> None:
        """End the reads of the management API that go on beside the passes."""
        self.records.stop()
        self.secrets.stop()

    async def observe_backups(self) -> None:
        """List the cluster's backups in the S3 store. This is apart from `observe_all`, so that a slow store delays nothing else."""
        await self.backup_store.observe(self.in_force, self.state.cluster_id)

    def reset_backoff(self, *, keep_refusals: bool = False) -> None:
        """End the pauses after failed observations, and forget cached Secrets and refused BMC logins.

        The engine calls this after an edit or a request for a retry. The person may just have corrected a password, and should not wait
        minutes for the next attempt. Each host also starts a new test pod, unless `keep_refusals` says that this is only an edit.
        """
        self.secrets.forget()
        self.refused_logins.forget()
        self.api.reset_backoff()
        self.hosts.reset_backoff(keep_refusals=keep_refusals)

    def port(self, host: str) -> HostPort:
        """Return the SSH connection over which a host was observed, so that a change reaches the machine that it was planned for."""
        return self.logins.port(host)

    @property
    def fence(self) -> Fence:
        """The proof of our right to change hosts, which is sent with each job.

        A host refuses a job of another cluster ID, or with a lower fencing number than it has seen. That stops an operator that was
        replaced and does not know it yet. The host also keeps the generation of our records, by which outdated records are noticed later.
        """
        generation = Generation.parse(self.state.generation)
        if generation is not None and self.pki is not None:
            generation = generation.proven(signing_key(self.pki.sa))
        return Fence(self.state.cluster_id, self.state.fence, generation, self.in_force.name)
