"""Numbers every change that an operator makes, and stops the operator before, during or after a chosen one.

Wrappers around the ports of one operator count its changes ("effects"). At the effect with the chosen number they raise `Crash`. Every later
call of that operator raises `Crash` too, so that none of its ``finally`` blocks can change the model.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Coroutine, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar

from sealcluster.core.cluster_facts import ClusterFacts, CrowdedDns, DeprecatedApi, HostAnswer, LeaderLease, ServingRequest
from sealcluster.core.evidence import Evidence
from sealcluster.core.facts import Backup, HostFacts, Snapshot
from sealcluster.core.hosts.inspection import HostInspection
from sealcluster.core.images.needs import Installation
from sealcluster.core.network.network_facts import NetworkObjects
from sealcluster.core.network.reach import Endpoint, Replies
from sealcluster.core.objects import Object, ObjectId, PodProblem
from sealcluster.core.ops import File, Job, JobResult
from sealcluster.core.ports import (
    PKI,
    ApiServer,
    BackupFolder,
    Backups,
    BackupTarget,
    Credentials,
    Database,
    DrainPods,
    FactsQuery,
    Fence,
    HostPort,
    Hosts,
    HostTarget,
    Management,
    OnStored,
    Opened,
    PullAuth,
    Records,
    Workload,
    Workloads,
)
from sealcluster.core.ports.power import Bmcs, BmcTarget, Power, System
from sealcluster.core.ports.workload import OFF_FOR_GOOD, Remains
from sealcluster.core.registry.deliveries import NamedImages
from sealcluster.core.state import StateRecord
from simulator.forks import Ask

T = TypeVar("T")
SIDES = ("before", "during", "after")
CRASH_DELAY = 1.0
"""Seconds between the start of an effect and a crash ``during`` it."""
CrashAt = int | Ask
"""The number of an effect, or a function that decides at each one."""


class Crash(BaseException):
    """The operator's process is gone. Not an `Exception`, so that no error handling of the engine catches it."""


@dataclass
class Effects:
    """Effect counter of one operator. `crash_at` counts from 1; 0: never."""

    crash_at: CrashAt = 0
    side: str = "before"
    count: int = 0
    names: list[str] = field(default_factory=list)
    dead: bool = False
    on_death: Callable[[], None] = lambda: None
    running: asyncio.Event = field(default_factory=asyncio.Event)
    """Cleared while this operator is paused, like a stopped container, a swapping machine or a migrating virtual machine."""

    def __post_init__(self) -> None:
        self.running.set()

    def die(self) -> None:
        """Stop this operator now. Tests may call this too."""
        if not self.dead:
            self.dead = True
            self.on_death()
        raise Crash(f"at effect {self.count} ({self.names[-1] if self.names else 'none yet'}), {self.side}")

    def alive(self) -> None:
        """Raise `Crash` if this operator is dead."""
        if self.dead:
            raise Crash("dead")

    async def read(self, call: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Run a call that changes nothing."""
        self.alive()
        await self.running.wait()
        result = await call()
        await self.running.wait()
        self.alive()
        return result

    async def change(self, name: str, call: Callable[[], Coroutine[Any, Any, T]]) -> T:
        """Run a call that changes something, and count it."""
        self.alive()
        await self.running.wait()
        self.count += 1
        self.names.append(name)
        if callable(self.crash_at) and (side := self.crash_at(self.count)):
            self.crash_at, self.side = self.count, side
        crash_here = self.count == self.crash_at
        if crash_here and self.side == "before":
            self.die()
        if crash_here and self.side == "during":
            await self._crash_during(call)
        result = await call()
        await self.running.wait()
        self.alive()
        if crash_here:
            self.die()
        return result

    async def _crash_during(self, call: Callable[[], Coroutine[Any, Any, T]]) -> None:
        task = asyncio.ensure_future(call())
        await asyncio.wait({task}, timeout=CRASH_DELAY)
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError, Exception):
            await task
        self.die()


class CountedHosts:
    """`Hosts` that counts changes as effects."""

    def __init__(self, inner: Hosts, effects: Effects) -> None:
        self._inner = inner
        self._effects = effects

    def host(self, target: HostTarget) -> HostPort:
        return _CountedHost(self._inner.host(target), self._effects, target.name)

    async def close(self) -> None:
        """Close the connections, unless the operator is dead."""
        if not self._effects.dead:
            await self._inner.close()


class _CountedHost:
    def __init__(self, inner: HostPort, effects: Effects, name: str) -> None:
        self._inner = inner
        self._effects = effects
        self._name = name

    @property
    def host_key(self) -> str:
        return self._inner.host_key

    @property
    def bastion_keys(self) -> tuple[str, ...]:
        return self._inner.bastion_keys

    @property
    def parallel_sends(self) -> int:
        return self._inner.parallel_sends

    def disconnect(self) -> None:
        self._inner.disconnect()

    async def facts(self, query: FactsQuery) -> HostFacts:
        return await self._effects.read(lambda: self._inner.facts(query))

    async def run(self, job: Job, attempt: int, fence: Fence, query: FactsQuery | None = None) -> JobResult:
        name = f"{self._name}: run {job.step} #{attempt}"
        return await self._effects.change(name, lambda: self._inner.run(job, attempt, fence, query))

    async def install(self, installation: Installation) -> JobResult:
        return await self._effects.change(f"{self._name}: install packages", lambda: self._inner.install(installation))

    async def announce(self, fence: Fence) -> None:
        await self._effects.change(f"{self._name}: announce", lambda: self._inner.announce(fence))

    async def try_ports(self, endpoints: Sequence[Endpoint], seconds: int) -> Replies:
        return await self._effects.read(lambda: self._inner.try_ports(endpoints, seconds))

    async def inspect(self) -> HostInspection:
        return await self._effects.read(self._inner.inspect)

    async def read_files(self, paths: Sequence[str], cluster_id: str) -> dict[str, str]:
        return await self._effects.read(lambda: self._inner.read_files(paths, cluster_id))

    async def render(self, parts: Sequence[bytes], files: Sequence[File], command: str, cluster_id: str) -> JobResult:
        return await self._effects.read(lambda: self._inner.render(parts, files, command, cluster_id))

    async def send(self, digest: str, source: Path, cluster_id: str, on_stored: OnStored = lambda _count: None) -> int:
        name = f"{self._name}: send {digest[:8]}"
        return await self._effects.change(name, lambda: self._inner.send(digest, source, cluster_id, on_stored))

    async def missing(self, digests: Sequence[str], tree: str = "") -> frozenset[str]:
        return await self._effects.read(lambda: self._inner.missing(digests, tree))

    def read_content(self, digest: str, tree: str, cluster_id: str) -> contextlib.AbstractAsyncContextManager[AsyncIterator[bytes] | None]:
        self._effects.alive()
        return self._inner.read_content(digest, tree, cluster_id)

    def read_snapshot(self, number: int, cluster_id: str) -> contextlib.AbstractAsyncContextManager[Database]:
        self._effects.alive()
        return self._inner.read_snapshot(number, cluster_id)

    async def write_backup(self, file: str, blocks: AsyncIterator[bytes], fence: Fence, *, size_mib: int, reserve_mib: int) -> None:
        name = f"{self._name}: store a backup"
        await self._effects.change(name, lambda: self._inner.write_backup(file, blocks, fence, size_mib=size_mib, reserve_mib=reserve_mib))

    def read_backup(self, file: str, cluster_id: str) -> contextlib.AbstractAsyncContextManager[AsyncIterator[bytes]]:
        self._effects.alive()
        return self._inner.read_backup(file, cluster_id)


class CountedFolder:
    """`BackupFolder` that counts changes as effects."""

    def __init__(self, inner: BackupFolder, effects: Effects) -> None:
        self._inner = inner
        self._effects = effects

    async def list(self) -> tuple[Backup, ...]:
        return await self._effects.read(self._inner.list)

    async def write(self, file: str, blocks: AsyncIterator[bytes], needed_mib: int) -> None:
        await self._effects.change("state directory: store a backup", lambda: self._inner.write(file, blocks, needed_mib))

    def read(self, file: str) -> contextlib.AbstractAsyncContextManager[AsyncIterator[bytes]]:
        self._effects.alive()
        return self._inner.read(file)

    async def delete(self, files: Sequence[str]) -> None:
        await self._effects.change("state directory: delete backups", lambda: self._inner.delete(files))


class CountedManagement:
    """`Management` that counts changes as effects."""

    def __init__(self, inner: Management, effects: Effects, *, is_directory: bool = False) -> None:
        self._inner = inner
        self._effects = effects
        self.backup_folder = CountedFolder(inner.backup_folder, effects) if is_directory and inner.backup_folder else None

    async def load_state(self) -> tuple[StateRecord | None, str]:
        return await self._effects.read(self._inner.load_state)

    async def state_version(self) -> str:
        return await self._effects.read(self._inner.state_version)

    async def save_state(self, record: StateRecord, version: str) -> str:
        return await self._effects.change("management: save state", lambda: self._inner.save_state(record, version))

    async def load_pki(self) -> PKI | None:
        return await self._effects.read(self._inner.load_pki)

    async def create_pki(self, pki: PKI) -> None:
        await self._effects.change("management: create PKI", lambda: self._inner.create_pki(pki))

    async def replace_pki(self, pki: PKI) -> None:
        await self._effects.change("management: replace PKI", lambda: self._inner.replace_pki(pki))

    async def replace_encryption(self, former: str, new: str) -> None:
        await self._effects.change("management: replace encryption keys", lambda: self._inner.replace_encryption(former, new))

    async def save_kubeconfig(self, text: str) -> None:
        await self._effects.change("management: save kubeconfig", lambda: self._inner.save_kubeconfig(text))

    async def load_kubeconfig(self) -> str | None:
        return await self._effects.read(self._inner.load_kubeconfig)

    async def credentials(self, reference: str) -> Credentials:
        return await self._effects.read(lambda: self._inner.credentials(reference))

    async def text(self, kind: str, reference: str, key: str) -> str:
        return await self._effects.read(lambda: self._inner.text(kind, reference, key))

    async def keep_secrets(self, names: frozenset[str]) -> None:
        """Not counted: it has no effect on a healthy cluster."""
        await self._effects.read(lambda: self._inner.keep_secrets(names))

    async def pull_auth(self, references: Sequence[str]) -> PullAuth:
        return await self._effects.read(lambda: self._inner.pull_auth(references))

    async def stamp(self, kind: str, reference: str) -> str:
        return await self._effects.read(lambda: self._inner.stamp(kind, reference))

    async def load_evidence(self) -> tuple[Evidence, ...]:
        return await self._effects.read(self._inner.load_evidence)

    async def save_evidence(self, entries: tuple[Evidence, ...]) -> None:
        """Not counted: nothing depends on this record."""
        await self._effects.read(lambda: self._inner.save_evidence(entries))

    async def confirm_spec(self) -> None:
        await self._effects.read(self._inner.confirm_spec)

    async def purge(self) -> None:
        await self._effects.change("management: purge", self._inner.purge)


class CountedBackups:
    """`Backups` that counts changes as effects."""

    def __init__(self, inner: Backups, effects: Effects) -> None:
        self._inner = inner
        self._effects = effects

    async def list(self, target: BackupTarget) -> tuple[Backup, ...]:
        return await self._effects.read(lambda: self._inner.list(target))

    async def save(self, target: BackupTarget, records: Records, snapshot: Snapshot, database: Database) -> None:
        await self._effects.change("store: save", lambda: self._inner.save(target, records, snapshot, database))

    async def delete(self, target: BackupTarget, names: Sequence[str]) -> frozenset[str]:
        return await self._effects.change("store: delete", lambda: self._inner.delete(target, names))

    def sealed(
        self, records: Records, snapshot: Snapshot, database: Database
    ) -> contextlib.AbstractAsyncContextManager[AsyncIterator[bytes]]:
        return self._inner.sealed(records, snapshot, database)

    async def unseal(self, blocks: AsyncIterator[bytes], pki: PKI, name: str, database: Path | None) -> Opened:
        return await self._effects.read(lambda: self._inner.unseal(blocks, pki, name, database))


class CountedBmcs:
    """`Bmcs` that counts orders as effects."""

    def __init__(self, inner: Bmcs, effects: Effects) -> None:
        self._inner = inner
        self._effects = effects

    async def systems(self, target: BmcTarget) -> tuple[System, ...]:
        return await self._effects.read(lambda: self._inner.systems(target))

    async def switch(self, target: BmcTarget, system: System, power: Power) -> None:
        await self._effects.change(f"BMC: {target.host} {power}", lambda: self._inner.switch(target, system, power))


class CountedWorkloads:
    """`Workloads` that counts changes as effects."""

    def __init__(self, inner: Workloads, effects: Effects) -> None:
        self._inner = inner
        self._effects = effects

    def open(self, cluster: str, endpoints: Sequence[ApiServer], domain: str, pki: PKI) -> Workload:
        return _CountedWorkload(self._inner.open(cluster, endpoints, domain, pki), self._effects)


class _CountedWorkload:
    def __init__(self, inner: Workload, effects: Effects) -> None:
        self._inner = inner
        self._effects = effects

    async def facts(self) -> ClusterFacts:
        return await self._effects.read(self._inner.facts)

    async def change_kubeadm_configuration(self, change: Callable[[str], str]) -> None:
        await self._effects.change("workload: kubeadm's configuration", lambda: self._inner.change_kubeadm_configuration(change))

    async def ensure_token(self, token: str, ttl: float) -> None:
        await self._effects.change("workload: token", lambda: self._inner.ensure_token(token, ttl))

    async def patch_node(self, name: str, labels: Mapping[str, str | None], taints: Sequence[tuple[str, str, str]] | None) -> None:
        await self._effects.change(f"workload: patch {name}", lambda: self._inner.patch_node(name, labels, taints))

    async def set_unschedulable(self, name: str, value: bool) -> None:
        await self._effects.change(f"workload: cordon {name} {value}", lambda: self._inner.set_unschedulable(name, value))

    async def evict_pods(self, node: str, *, force: bool = False, empty_dir: bool = True, pods: DrainPods | None = None) -> tuple[int, str]:
        return await self._effects.change(
            f"workload: evict {node}", lambda: self._inner.evict_pods(node, force=force, empty_dir=empty_dir, pods=pods)
        )

    async def unsettled_proxies(self) -> int:
        return await self._effects.read(self._inner.unsettled_proxies)

    async def drain_blockers(self, node: str, *, force: bool = False, empty_dir: bool = True) -> tuple[str, ...]:
        return await self._effects.read(lambda: self._inner.drain_blockers(node, force=force, empty_dir=empty_dir))

    async def pods_on(self, node: str) -> list[Object]:
        return await self._effects.read(lambda: self._inner.pods_on(node))

    async def daemon_pods_on(self, node: str) -> list[Object]:
        return await self._effects.read(lambda: self._inner.daemon_pods_on(node))

    async def free_node(self, name: str, uid: str, value: str = OFF_FOR_GOOD) -> Remains:
        return await self._effects.change(f"workload: free {name}", lambda: self._inner.free_node(name, uid, value))

    async def mark_node_silent(self, name: str, boot_id: str) -> None:
        await self._effects.change(f"workload: mark {name} as silent", lambda: self._inner.mark_node_silent(name, boot_id))

    async def return_node(self, name: str) -> None:
        await self._effects.change(f"workload: return {name}", lambda: self._inner.return_node(name))

    async def deprecated_apis(self, host: str) -> frozenset[DeprecatedApi]:
        return await self._effects.read(lambda: self._inner.deprecated_apis(host))

    async def delete_node(self, name: str, uid: str) -> None:
        await self._effects.change(f"workload: delete {name}", lambda: self._inner.delete_node(name, uid))

    async def move_dns_pod(self, crowded: CrowdedDns, other_nodes: int) -> None:
        await self._effects.change("workload: move CoreDNS", lambda: self._inner.move_dns_pod(crowded, other_nodes))

    async def encrypt_secrets(self) -> None:
        await self._effects.change("workload: encrypt Secrets", self._inner.encrypt_secrets)

    async def renew_tokens(self, key_id: str) -> tuple[str, ...]:
        return await self._effects.change("workload: renew tokens", lambda: self._inner.renew_tokens(key_id))

    async def delete_bootstrap_tokens(self) -> None:
        await self._effects.change("workload: delete bootstrap tokens", self._inner.delete_bootstrap_tokens)

    async def bind_roles(self, *, admins: bool) -> None:
        await self._effects.change("workload: bind roles", lambda: self._inner.bind_roles(admins=admins))

    async def network_objects(self) -> NetworkObjects:
        return await self._effects.read(self._inner.network_objects)

    async def leader_leases(self) -> Mapping[str, LeaderLease]:
        return await self._effects.read(self._inner.leader_leases)

    async def lease_refusal(self, name: str) -> str:
        return await self._effects.read(lambda: self._inner.lease_refusal(name))

    async def answer_at(self, host: str, port: int) -> HostAnswer:
        return await self._effects.read(lambda: self._inner.answer_at(host, port))

    async def pod_refusal(self, namespace: str) -> str:
        return await self._effects.read(lambda: self._inner.pod_refusal(namespace))

    async def write_canary(self, version: str, ports: tuple[int, ...], api_port: int) -> str:
        """Write without counting a crash point: it recurs for ever, and no record or later step depends on it."""
        return await self._effects.read(lambda: self._inner.write_canary(version, ports, api_port))

    async def kubelet_error(self, host: str, node: str) -> str:
        return await self._effects.read(lambda: self._inner.kubelet_error(host, node))

    async def kubeadm_version(self) -> str:
        return await self._effects.read(self._inner.kubeadm_version)

    async def serving_requests(self) -> tuple[ServingRequest, ...]:
        return await self._effects.read(self._inner.serving_requests)

    async def decide(self, request: ServingRequest, *, approve: bool) -> None:
        verb = "approve" if approve else "deny"
        await self._effects.change(f"workload: {verb} {request.node}", lambda: self._inner.decide(request, approve=approve))

    async def find_object(self, object_id: ObjectId) -> Object | None:
        return await self._effects.read(lambda: self._inner.find_object(object_id))

    async def list_objects(self, api_version: str, kind: str, namespace: str = "", labels: str = "") -> list[Object]:
        return await self._effects.read(lambda: self._inner.list_objects(api_version, kind, namespace, labels))

    async def apply_object(self, manifest: Object) -> Object:
        return await self._effects.change(f"workload: apply {ObjectId.of(manifest)}", lambda: self._inner.apply_object(manifest))

    async def patch_object(self, object_id: ObjectId, uid: str, patch: Object) -> None:
        await self._effects.change(f"workload: patch {object_id}", lambda: self._inner.patch_object(object_id, uid, patch))

    async def delete_object(self, object_id: ObjectId, uid: str, *, orphan: bool = False) -> None:
        await self._effects.change(f"workload: delete {object_id}", lambda: self._inner.delete_object(object_id, uid, orphan=orphan))

    async def dependents(self) -> tuple[Object, ...]:
        return await self._effects.read(self._inner.dependents)

    async def named_images(self) -> NamedImages:
        return await self._effects.read(self._inner.named_images)

    async def api_versions(self) -> frozenset[str]:
        return await self._effects.read(self._inner.api_versions)

    async def pod_warning(self, pod: Object) -> str:
        return await self._effects.read(lambda: self._inner.pod_warning(pod))

    async def pod_problem(self, workload: Object) -> PodProblem | None:
        return await self._effects.read(lambda: self._inner.pod_problem(workload))
