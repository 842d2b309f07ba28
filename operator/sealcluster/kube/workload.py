"""The APIs of the clusters that we build (`core.ports.Workloads`, `core.ports.Workload`).

`KubeWorkloads` keeps one connection pool per cluster and closes it when idle. `KubeWorkload` sends each request to the first control-plane
host that answers, directly or else through SSH.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
import re
import socket
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial, wraps
from typing import Any, Concatenate, ParamSpec, TypeVar

from sealcluster.api.conditions import Reason
from sealcluster.core.cluster_facts import ClusterFacts, CrowdedDns, DeprecatedApi, HostAnswer, ServingRequest
from sealcluster.core.errors import SealError, TransientError
from sealcluster.core.etcd.data_identity import DataMark
from sealcluster.core.objects import Object, ObjectId
from sealcluster.core.ports import PKI, ApiServer, Clock, DrainPods, HostTarget, SshWay
from sealcluster.core.ports.workload import OFF_FOR_GOOD, Remains
from sealcluster.kube import bootstrap_tokens, discovery, token_secrets
from sealcluster.kube.canary import write_canary
from sealcluster.kube.client import KubeClient, on_conflict
from sealcluster.kube.deprecated_apis import requested_apis
from sealcluster.kube.dns import DnsPlacement, move_pod
from sealcluster.kube.drain import daemon_pods_on, evict_round
from sealcluster.kube.endpoint_host import answer_at
from sealcluster.kube.errors import Conflict, NotFound, Unavailable
from sealcluster.kube.kubelets import KUBELET_SECONDS, kubelet_error
from sealcluster.kube.leader_leases import leader_leases, lease_refusal, pod_refusal
from sealcluster.kube.lost_node import free_round, mark_silent, pods_on, remove_our_taint
from sealcluster.kube.named_images import named_images
from sealcluster.kube.network import first_pod_error, network_objects, pod_warning
from sealcluster.kube.nodes import Taint, cordon_patch, dns_ready, node_facts, node_patch, unsettled_pods
from sealcluster.kube.objects import Objects
from sealcluster.kube.resources import (
    CERTIFICATE_REQUESTS,
    CLUSTER_ROLE_BINDINGS,
    CONFIGMAPS,
    DAEMON_SETS,
    DEPLOYMENTS,
    NAMESPACES,
    NODES,
    SECRETS,
)
from sealcluster.kube.role_bindings import kubeadm_bindings
from sealcluster.kube.routes import Route
from sealcluster.kube.serving_requests import SIGNER, decision, undecided
from sealcluster.kube.transport import Transport

PROBE_SECONDS = 3.0
"""Time limit for a readiness probe of an API server."""
REQUEST_SECONDS = 15.0
ADMISSION_SECONDS = 36.0
"""An API server waits up to 30 seconds for a webhook, and gives a write up after 34."""
PATCH_ATTEMPTS = 4
"""Maximum attempts to patch a Node, because the kubelet and controllers write and taint it too."""

P = ParamSpec("P")
T = TypeVar("T")

log = logging.getLogger(__name__)


@dataclass(slots=True)
class _Pool:
    """What all handles of one cluster share."""

    transport: Transport | None = None
    opening: asyncio.Lock = field(default_factory=asyncio.Lock)
    opened: float = 0.0
    idle: asyncio.TimerHandle | None = None
    healthy: frozenset[str] = frozenset()
    """Hosts whose API server answered last time. Every use of the API has a handle of its own, which must not wait for a dead host again."""
    dns: DnsPlacement = field(default_factory=DnsPlacement)
    objects: Objects = field(default_factory=Objects)


Session = Callable[[], Awaitable[tuple[Transport, _Pool]]]
OpenTunnel = Callable[[HostTarget, str, int], Awaitable[socket.socket]]
"""(host, address, port) -> a connection from the host to the address. It raises what `routes.Route.tunnel` may raise."""


def _with_client(
    method: Callable[Concatenate[KubeWorkload, KubeClient, P], Awaitable[T]],
) -> Callable[Concatenate[KubeWorkload, P], Coroutine[Any, Any, T]]:
    """Give a method its first argument: a client for the first control-plane host that answers. See `KubeWorkload._call`."""

    @wraps(method)
    async def call(workload: KubeWorkload, /, *args: P.args, **named: P.kwargs) -> T:
        return await workload._call(lambda client: method(workload, client, *args, **named))

    return call


def _sent(request: Callable[Concatenate[KubeClient, P], Awaitable[T]]) -> Callable[Concatenate[KubeWorkload, P], Coroutine[Any, Any, T]]:
    """Make a method of a request that needs nothing but a client."""
    return lambda workload, /, *args, **named: workload._call(lambda client: request(client, *args, **named))


class KubeWorkload:
    """The API of one cluster. `session` returns its connections, which open at first use and belong to `KubeWorkloads`."""

    def __init__(
        self,
        session: Session,
        endpoints: Sequence[ApiServer],
        clock: Clock,
        open_tunnel: OpenTunnel | None = None,
        *,
        trusted: bool = False,
    ) -> None:
        self._trusted = trusted
        self._session = session
        self._open_tunnel = open_tunnel
        self._endpoints = tuple(endpoints)
        self._clock = clock

    network_objects = _sent(network_objects)
    leader_leases = _sent(leader_leases)
    lease_refusal = _sent(lease_refusal)
    mark_node_silent = _sent(on_conflict(PATCH_ATTEMPTS)(mark_silent))
    return_node = _sent(on_conflict(PATCH_ATTEMPTS)(remove_our_taint))
    dependents = _sent(discovery.dependents)
    named_images = _sent(named_images)
    api_versions = _sent(discovery.api_versions)
    pod_problem = _sent(first_pod_error)
    pod_warning = _sent(pod_warning)

    async def facts(self) -> ClusterFacts:
        try:
            ready = await self._probe()
            return await self._read_facts(ready) if ready else ClusterFacts(error=await self._obstacle())
        except TransientError as error:
            log.info("observing the cluster: %s", error)
        except SealError as error:  # the API refuses: right after `kubeadm init` its roles do not exist yet
            log.warning("observing the cluster: %s", error)
        return ClusterFacts()

    async def answer_at(self, host: str, port: int) -> HostAnswer:
        if not self._endpoints:
            raise TransientError(f"connecting to {host}: no control-plane host is known", reason=Reason.ENDPOINT_UNREACHABLE)
        transport, _ = await self._session()
        return await answer_at(host, port, transport.tls, transport.configuration.tls_server_name, trusted=self._trusted)

    async def client(self) -> KubeClient | None:
        """Return a client for an API server that is ready; None if none is."""
        ready = await self._probe()
        endpoint = next((endpoint for endpoint in self._endpoints if endpoint.host in ready), None)
        if endpoint is None:
            return None
        transport, _ = await self._session()
        return KubeClient(transport, server=_url(endpoint), timeout=REQUEST_SECONDS, attempts=2, retry_timeout=REQUEST_SECONDS)

    async def pod_refusal(self, namespace: str) -> str:
        """Return the error with which the API server fails to admit a new pod; empty if it does not."""
        return await self._call(lambda client: pod_refusal(client, namespace), attempts=1, seconds=ADMISSION_SECONDS)

    async def write_canary(self, version: str, ports: tuple[int, ...], api_port: int) -> str:
        """Create, change or delete the canary Service, and return why that is refused; empty if it is not."""
        return await self._call(lambda client: write_canary(client, version, ports, api_port), attempts=1)

    async def kubelet_error(self, host: str, node: str) -> str:
        """Return why the API server on this host does not reach the Node's kubelet; empty if it does."""
        return await kubelet_error(await self._client_of(host, "asking the API server", KUBELET_SECONDS), node)

    async def kubeadm_version(self) -> str:
        """`kubernetesVersion` in the ConfigMap kubeadm-config; empty if it names none."""
        found = await self._call(lambda client: client.find(CONFIGMAPS, "kubeadm-config", "kube-system"))
        document = ((found or {}).get("data") or {}).get("ClusterConfiguration", "")
        version = re.search(r"^kubernetesVersion: *[\"']?(v[\w.+-]+)", document, re.MULTILINE)
        return version[1] if version else ""

    async def deprecated_apis(self, host: str) -> frozenset[DeprecatedApi]:
        """Return the deprecated APIs that were requested from the API server on this host. No other one can answer for it."""
        client = await self._client_of(host, "reading the metrics", REQUEST_SECONDS)
        return requested_apis(await client.raw("/metrics"))

    async def _client_of(self, host: str, doing: str, seconds: float) -> KubeClient:
        """Return a client that asks only the API server on this host, and only once."""
        endpoint = next((endpoint for endpoint in self._endpoints if endpoint.host == host), None)
        if endpoint is None:
            raise TransientError(f"{doing} of {host}: it is no control-plane host", reason=Reason.ENDPOINT_UNREACHABLE)
        transport, _ = await self._session()
        self._offer_tunnels(transport)
        return KubeClient(transport, server=_url(endpoint), timeout=seconds, attempts=1)

    @_with_client
    async def change_kubeadm_configuration(self, client: KubeClient, change: Callable[[str], str]) -> None:
        """Change the ClusterConfiguration in the ConfigMap kubeadm-config, if the cluster has one."""
        found = await client.find(CONFIGMAPS, "kubeadm-config", "kube-system")
        stored = ((found or {}).get("data") or {}).get("ClusterConfiguration", "")
        if found is not None and (changed := change(stored)) != stored:
            patch = {"metadata": {"resourceVersion": found["metadata"]["resourceVersion"]}, "data": {"ClusterConfiguration": changed}}
            await client.patch(CONFIGMAPS, "kubeadm-config", patch, "kube-system")

    @_with_client
    async def ensure_token(self, client: KubeClient, token: str, ttl: float) -> None:
        """Make the bootstrap token valid for at least `ttl` seconds. A new or renewed token is valid for twice as long."""
        now = self._clock.now()
        wanted = bootstrap_tokens.token_secret(token, now + 2 * ttl)
        name = wanted["metadata"]["name"]
        found = await client.find(SECRETS, name, bootstrap_tokens.NAMESPACE)
        if found is None:
            await client.create(SECRETS, wanted, bootstrap_tokens.NAMESPACE)
        elif not bootstrap_tokens.lasts_until(found, wanted, now + ttl):
            await client.patch(SECRETS, name, {"data": wanted["data"]}, bootstrap_tokens.NAMESPACE)

    @_with_client
    @on_conflict(PATCH_ATTEMPTS)
    async def patch_node(self, client: KubeClient, name: str, labels: Mapping[str, str | None], taints: Sequence[Taint] | None) -> None:
        """Set labels (None removes one). With `taints`, also set the complete list of taints that we manage, including the control plane's own.

        See `nodes.node_patch` for taints of others.
        """
        if patch := node_patch(await client.get(NODES, name), labels, taints):
            await client.patch(NODES, name, patch)

    @_with_client
    @on_conflict(PATCH_ATTEMPTS)
    async def set_unschedulable(self, client: KubeClient, name: str, value: bool) -> None:
        """Cordon the Node, or end our cordon. See `nodes.cordon_patch` for that of somebody else."""
        if patch := cordon_patch(await client.get(NODES, name), unschedulable=value):
            await client.patch(NODES, name, patch)

    @_with_client
    async def unsettled_proxies(self, client: KubeClient) -> int:
        """The outdated pods of kube-proxy plus its unavailable ones; 0 in a cluster without it."""
        found = await client.find(DAEMON_SETS, "kube-proxy", "kube-system")
        return 0 if found is None else unsettled_pods(found)

    async def evict_pods(self, node: str, *, force: bool = False, empty_dir: bool = True, pods: DrainPods | None = None) -> tuple[int, str]:
        left, blocked = await self._call(lambda client: evict_round(client, node, force=force, empty_dir=empty_dir, pods=pods))
        return left, next(iter(blocked), "")

    async def drain_blockers(self, node: str, *, force: bool = False, empty_dir: bool = True) -> tuple[str, ...]:
        """Why pods of the Node could not be evicted now. The API server judges the disruption budgets in a dry run."""
        _, blocked = await self._call(lambda client: evict_round(client, node, force=force, empty_dir=empty_dir, dry_run=True))
        return blocked

    async def pods_on(self, node: str) -> list[Object]:
        return list(await self._call(lambda client: pods_on(client, node)))

    async def daemon_pods_on(self, node: str) -> list[Object]:
        return await self._call(lambda client: daemon_pods_on(client, node))

    @_with_client
    @on_conflict(PATCH_ATTEMPTS)
    async def free_node(self, client: KubeClient, name: str, uid: str, value: str = OFF_FOR_GOOD) -> Remains:
        """One round of `lost_node.free_round`."""
        return await free_round(client, name, uid, value)

    @_with_client
    async def delete_node(self, client: KubeClient, name: str, uid: str) -> None:
        """Delete the Node with this UID. Does nothing if it is gone or replaced by a new Node with the same name."""
        try:
            await client.delete(NODES, name, uid=uid)
        except Conflict:
            found = await client.find(NODES, name)
            if found is not None and found["metadata"]["uid"] == uid:
                raise

    async def move_dns_pod(self, crowded: CrowdedDns, other_nodes: int) -> None:
        _, pool = await self._session()
        try:
            await self._call(lambda client: move_pod(client, crowded, other_nodes))
        finally:
            pool.dns.forget()

    @_with_client
    async def encrypt_secrets(self, client: KubeClient) -> None:
        """Send an empty patch for each Secret. API servers write it again only if another key has encrypted it."""
        async for found in client.pages(SECRETS):
            metadata = found["metadata"]
            with suppress(NotFound):
                await client.patch(SECRETS, metadata["name"], {}, metadata["namespace"])

    async def renew_tokens(self, key_id: str) -> tuple[str, ...]:
        return await self._call(lambda client: token_secrets.renew_tokens(client, key_id))

    async def delete_bootstrap_tokens(self) -> None:
        await self._call(token_secrets.delete_bootstrap_tokens)

    @_with_client
    async def bind_roles(self, client: KubeClient, *, admins: bool) -> None:
        """Create kubeadm's bindings. One that exists stays as it is: people may have changed it."""
        for binding in kubeadm_bindings(admins=admins):
            with suppress(Conflict):
                await client.create(CLUSTER_ROLE_BINDINGS, binding)

    @_with_client
    async def serving_requests(self, client: KubeClient) -> tuple[ServingRequest, ...]:
        """Undecided requests of kubelets for serving certificates. The API server keeps decided ones for an hour."""
        found = [undecided(r) async for r in client.pages(CERTIFICATE_REQUESTS, fields=f"spec.signerName={SIGNER}")]
        return tuple(request for request in found if request is not None)

    async def decide(self, request: ServingRequest, *, approve: bool) -> None:
        """Approve or deny this request, unless somebody has decided meanwhile."""
        patch = decision(request, approve=approve)
        with suppress(Conflict):
            await self._call(lambda client: client.patch(CERTIFICATE_REQUESTS, request.name, patch, subresource="approval"))

    async def find_object(self, object_id: ObjectId) -> Object | None:
        return await self._with_objects(lambda objects, client: objects.find(client, object_id))

    async def list_objects(self, api_version: str, kind: str, namespace: str = "", labels: str = "") -> list[Object]:
        return await self._with_objects(lambda objects, client: objects.select(client, api_version, kind, namespace, labels))

    async def apply_object(self, manifest: Object) -> Object:
        return await self._with_objects(lambda objects, client: objects.apply(client, manifest))

    async def patch_object(self, object_id: ObjectId, uid: str, patch: Object) -> None:
        await self._with_objects(lambda objects, client: objects.patch(client, object_id, uid, patch))

    async def delete_object(self, object_id: ObjectId, uid: str, *, orphan: bool = False) -> None:
        await self._with_objects(lambda objects, client: objects.delete(client, object_id, uid, orphan=orphan))

    @_with_client
    async def _with_objects(self, client: KubeClient, work: Callable[[Objects, KubeClient], Awaitable[T]]) -> T:
        _, pool = await self._session()
        return await work(pool.objects, client)

    async def _probe(self) -> frozenset[str]:
        """Names of the hosts whose API server is ready. All are asked at the same time."""
        if not self._endpoints:
            return frozenset()
        transport, pool = await self._session()

        async def one(endpoint: ApiServer) -> bool:
            try:
                await KubeClient(transport, server=_url(endpoint), timeout=PROBE_SECONDS, attempts=1).raw("/readyz")
            except SealError as error:
                log.debug("probing the API server on host %s: %s", endpoint.host, error)
                return False
            return True

        tunnelled = self._offer_tunnels(transport)
        answers = await asyncio.gather(*(one(endpoint) for endpoint in self._endpoints))
        if not all(answers) and self._offer_tunnels(transport) > tunnelled:  # the control plane's own address has a tunnel only now
            answers = await asyncio.gather(*(one(endpoint) for endpoint in self._endpoints))
        pool.healthy = frozenset(endpoint.host for endpoint, up in zip(self._endpoints, answers, strict=True) if up)
        return pool.healthy

    def _offer_tunnels(self, transport: Transport) -> int:
        """Give the connection pool the current tunnel of each API server, and return their number.

        The control plane's own address only gets one where hosts need theirs. Elsewhere it must prove that clients outside reach it.
        """
        if self._open_tunnel is None:
            return 0
        routes = {e: transport.routes.setdefault((e.address, e.port), Route()) for e in self._endpoints}
        needed = any(route.tunnelled for endpoint, route in routes.items() if endpoint.host)
        for endpoint, route in routes.items():
            way = endpoint.ssh if endpoint.host or needed else None
            route.tunnel = partial(self._tunnel, way, endpoint.port) if way is not None else None
        return sum(route.tunnel is not None for route in routes.values())

    async def _tunnel(self, way: SshWay, port: int) -> socket.socket:
        assert self._open_tunnel is not None
        return await self._open_tunnel(await way.target(), way.address, port)

    async def _obstacle(self) -> str:
        """Say why SSH did not help to reach an API server; empty if nothing was wrong with SSH."""
        if not self._endpoints or self._open_tunnel is None:
            return ""
        transport, _ = await self._session()
        routes = (transport.routes.get((endpoint.address, endpoint.port)) for endpoint in self._endpoints)
        return next(
            (f"no API server answers directly; {route.obstacle}" for route in routes if route and route.tunnel and route.obstacle), ""
        )

    @staticmethod
    async def _read(work: Callable[[KubeClient], Awaitable[T]], client: KubeClient) -> T:
        """Run the request. Malformed objects count as a failure of the server, because tenants control its answers."""
        try:
            return await work(client)
        except (KeyError, TypeError, AttributeError, ValueError) as error:
            log.debug("reading the cluster's API", exc_info=True)
            raise Unavailable(
                f"reading the cluster's API at {client.server}: malformed object ({type(error).__name__})", answered=True
            ) from error

    @_with_client
    async def _read_facts(self, client: KubeClient, ready: frozenset[str]) -> ClusterFacts:
        nodes = [node_facts(node) async for node in client.pages(NODES)]
        dns = [d async for d in client.pages(DEPLOYMENTS, "kube-system", labels="k8s-app=kube-dns")]
        uid, revision = await client.uid_and_revision(NAMESPACES, "kube-system")
        _, pool = await self._session()
        return ClusterFacts(
            reachable=True,
            answered_by=next(endpoint.host for endpoint in self._endpoints if _url(endpoint) == client.server),
            data=DataMark(uid, revision),
            nodes={node.name: node for node in nodes},
            ready_control_plane=ready - {""},
            address_serves="" in ready,
            dns_ready=dns_ready(dns),
            has_dns_deployment=bool(dns),
            crowded_dns=await pool.dns.crowded(client, dns) if len(nodes) > 1 else None,
        )

    async def _call(self, work: Callable[[KubeClient], Awaitable[T]], *, attempts: int = 2, seconds: float = REQUEST_SECONDS) -> T:
        """Send the request to the first control-plane host that answers. Hosts that answered last time come first."""
        if not self._endpoints:
            raise TransientError("using the cluster's API: no control-plane host is known", reason=Reason.ENDPOINT_UNREACHABLE)
        transport, pool = await self._session()
        self._offer_tunnels(transport)
        errors: dict[str, Unavailable] = {}
        for endpoint in sorted(self._endpoints, key=lambda e: e.host not in pool.healthy):
            try:
                client = KubeClient(transport, server=_url(endpoint), timeout=seconds, attempts=attempts, retry_timeout=seconds)
                answer = await self._read(work, client)
                pool.healthy |= {endpoint.host}
                return answer
            except Unavailable as error:
                pool.healthy -= {endpoint.host}
                errors[endpoint.host or endpoint.address] = error
            except NotFound as error:
                raise TransientError(str(error), remedy="no action needed: the cluster is observed again") from error
        raise _not_served(errors)


def _not_served(errors: Mapping[str, Unavailable]) -> TransientError:
    """Return the error for a request that failed on all these hosts. What a server has answered says more than the silence of another."""
    doing = "using the cluster's API"
    for host, error in errors.items():
        if error.answered:
            remedy = "if this lasts, look for the cause in that answer and in the log of that API server"
            return TransientError(f"{doing}: {host} answered with an error: {error}", reason=Reason.ENDPOINT_UNREACHABLE, remedy=remedy)
    *_, last = errors.values()
    return TransientError(f"{doing}: no control-plane host answered; last error: {last}", reason=Reason.ENDPOINT_UNREACHABLE)


def _url(endpoint: ApiServer) -> str:
    address = f"[{endpoint.address}]" if ":" in endpoint.address else endpoint.address
    return f"https://{address}:{endpoint.port}"


IDLE_SECONDS = 300.0
LIFETIME_SECONDS = 86400.0
"""Maximum age of a connection pool in seconds, even in constant use: its client certificate is short-lived."""
LAST_REQUESTS_SECONDS = 300.0
"""A replaced pool stays open for this many seconds, so that running operations can finish."""
KubeconfigFor = Callable[[str, ApiServer, str, PKI], str]
"""(cluster, endpoint, domain, pki) -> admin kubeconfig. It creates a key, which takes time, so it runs in a thread."""


class KubeWorkloads:
    """Opens the APIs of new clusters (`core.ports.Workloads`). Every API server of a cluster accepts the same client certificate. Must be closed.

    `trusted`: whoever writes the specs may connect to this machine. Tenants of an operator may not.
    """

    def __init__(
        self,
        kubeconfig_for: KubeconfigFor,
        clock: Clock,
        idle: float = IDLE_SECONDS,
        open_tunnel: OpenTunnel | None = None,
        *,
        trusted: bool = False,
    ) -> None:
        self._trusted = trusted
        self._open_tunnel = open_tunnel
        self._kubeconfig_for = kubeconfig_for
        self._clock = clock
        self._idle = idle
        self._pools: dict[tuple[str, str, str], _Pool] = {}
        self._retired: dict[Transport, asyncio.TimerHandle] = {}
        self._closing: set[asyncio.Task[None]] = set()

    def open(self, cluster: str, endpoints: Sequence[ApiServer], domain: str, pki: PKI) -> KubeWorkload:
        """A handle for the cluster's API. It connects at first use and shares the connection pool of its cluster, domain and CA."""
        key = (cluster, domain, hashlib.sha256(pki.ca[0].encode()).hexdigest())

        async def session() -> tuple[Transport, _Pool]:
            return await self._session(key, endpoints[0], pki)

        return KubeWorkload(session, endpoints, self._clock, self._open_tunnel, trusted=self._trusted)

    async def close(self) -> None:
        """Close every pool."""
        for key in list(self._pools):
            await self._drop(key)
        for transport, timer in list(self._retired.items()):
            timer.cancel()
            self._end(transport)
        await asyncio.gather(*self._closing)

    async def _session(self, key: tuple[str, str, str], endpoint: ApiServer, pki: PKI) -> tuple[Transport, _Pool]:
        cluster, domain, _ = key
        pool = self._pools.setdefault(key, _Pool())
        async with pool.opening:
            # After the clock was set back, the client certificate may not be valid yet.
            if pool.transport is not None and not 0 <= self._clock.now() - pool.opened <= LIFETIME_SECONDS:
                old, pool.transport = pool.transport, None
                self._retired[old] = asyncio.get_running_loop().call_later(LAST_REQUESTS_SECONDS, self._end, old)
            if pool.transport is None:
                text = await asyncio.to_thread(self._kubeconfig_for, cluster, endpoint, domain, pki)
                pool.transport, pool.opened = await Transport.from_text(text), self._clock.now()
            transport = pool.transport
        if pool.idle is not None:
            pool.idle.cancel()
        pool.idle = asyncio.get_running_loop().call_later(self._idle, lambda: self._run_in_background(self._drop(key)))
        return transport, pool

    def _end(self, transport: Transport) -> None:
        del self._retired[transport]
        self._run_in_background(transport.close())

    def _run_in_background(self, work: Coroutine[None, None, None]) -> None:
        task = asyncio.create_task(work)
        self._closing.add(task)
        task.add_done_callback(self._closing.discard)

    async def _drop(self, key: tuple[str, str, str]) -> None:
        pool = self._pools.pop(key, None)
        if pool is None:
            return
        if pool.idle is not None:
            pool.idle.cancel()
        if pool.transport is not None:
            await pool.transport.close()
