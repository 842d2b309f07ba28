"""`Workloads` and `Workload` of the model: the API of the new cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import cast

from sealcluster.api.conditions import Reason
from sealcluster.api.scalars import is_ipv4
from sealcluster.core.cluster_facts import ClusterFacts, CrowdedDns, DeprecatedApi, HostAnswer, LeaderLease, NodeFacts, ServingRequest
from sealcluster.core.errors import TransientError
from sealcluster.core.network.network_facts import NetworkObjects
from sealcluster.core.objects import Object, ObjectId, PodProblem, owner_references
from sealcluster.core.observed_cluster import ARCH_LABEL
from sealcluster.core.ports import PKI, ApiServer, DrainPods
from sealcluster.core.ports.workload import OFF_FOR_GOOD, OFF_FOR_NOW, OUT_OF_SERVICE, Remains
from sealcluster.core.registry.deliveries import NamedImages, references_in
from sealcluster.core.rotation.authorities import in_use
from sealcluster.kube.client import KubeClient
from sealcluster.kube.drain import evict_round, needs_eviction
from sealcluster.kube.nodes import cordon_patch, is_our_cordon
from simulator.model import cordons, lost_nodes
from simulator.model.applications import Applications
from simulator.model.etcd import NO_SPACE, WRITES_PER_SECOND
from simulator.model.kube import ModelKube, ModelNode
from simulator.model.machine import Machine
from simulator.model.model import Model
from simulator.model.objects import ObjectApi
from simulator.model.programs import stored_config_map
from simulator.model.user_pods import UserPods


class ModelWorkloads:
    """Opens clusters' APIs. With `failing`, every call fails like a server that answers 503."""

    def __init__(self, model: Model) -> None:
        self.model = model
        self.failing = False
        self.incomplete_lists = False
        """True while some kind of object cannot be listed."""
        self.listings = 0
        """How often all pods were read."""
        self.connections = 0
        """How many went to a user's own name for the API. A load balancer takes its backends in turn."""
        self.user_pods: UserPods | None = None
        """Without them, a Node has only a number of pods."""
        self.applications: Applications | None = None

    def open(self, cluster: str, endpoints: Sequence[ApiServer], domain: str, pki: PKI) -> ModelWorkload:
        return ModelWorkload(self, tuple(endpoints), in_use(pki.ca)[0])


class ModelWorkload:
    """One cluster's API, through any endpoint that answers."""

    def __init__(self, parent: ModelWorkloads, endpoints: tuple[ApiServer, ...], ca: str) -> None:
        self._parent = parent
        self._model = parent.model
        self._endpoints = endpoints
        self._ca = ca

    async def facts(self) -> ClusterFacts:
        """Nodes, and control-plane hosts whose API server answers."""
        await self._latency()
        kube = self._model.control_planes.by_ca.get(self._ca)
        with self._model.control_planes.one_moment():
            ready = self._ready(kube)
            if kube is None or not ready or self._parent.failing:
                return ClusterFacts(error="no control-plane host answered")
            self._model.control_planes.sync_nodes(kube, self._model.now())
        host, machine = next(iter(ready.items()))
        data = self._model.control_planes.etcd_of(machine, kube).mark(self._model.now())
        kube = self._model.control_planes.stray_on(machine) or kube
        nodes = {name: _facts(node) for name, node in kube.nodes.items()}
        pods = self._model.control_planes.pod_network
        dns = any(node.ready for node in kube.nodes.values()) and not pods.dns_starting and not pods.dns_crash
        return ClusterFacts(
            crowded_dns=_crowded_dns(kube),
            reachable=True,
            answered_by=host,
            data=data,
            nodes=nodes,
            ready_control_plane=frozenset(ready) - {""},
            address_serves="" in ready,
            dns_ready=dns or "coredns" in kube.deleted_addons,
            has_dns_deployment="coredns" not in kube.deleted_addons,
        )

    async def answer_at(self, host: str, port: int) -> HostAnswer:
        """Who answers at a name or an address: a machine, the holder of a VIP, or the next healthy backend of a load balancer."""
        await self._latency()
        network, planes = self._model.network, self._model.control_planes
        address = network.names.get(host, host)
        if not is_ipv4(address):
            return HostAnswer.UNRESOLVED
        backends = network.external.get(address, (address,))
        machines = (network.at(each) or self._model.holder(each) for each in backends)
        behind = [(machine, planes.of(machine)) for machine in machines if machine and network.operator_reaches(machine)]
        serving = [kube for machine, kube in behind if kube and kube.port == port and planes.api_up(machine, kube, self._model.now())]
        answers = [HostAnswer.OURS if kube is planes.by_ca.get(self._ca) else HostAnswer.FOREIGN for kube in serving]
        answers += [HostAnswer.FOREIGN for each in backends if each in network.strangers]
        self._parent.connections += 1
        return answers[self._parent.connections % len(answers)] if answers else HostAnswer.SILENT

    def _ready(self, kube: ModelKube | None) -> dict[str, Machine]:
        if kube is None:
            return {}
        ready = {}
        for endpoint in self._endpoints:
            machine = self._model.network.at(endpoint.address) if endpoint.host else self._model.holder(endpoint.address)
            if machine is None or endpoint.port != kube.port or not self._model.network.operator_reaches(machine):
                continue
            if self._model.control_planes.api_up(machine, kube, self._model.now()):
                ready[endpoint.host] = machine
        return ready

    async def _latency(self) -> None:
        await asyncio.sleep(self._model.timing.sample("api-call"))

    async def _kube(self, what: str, *, reads_nodes: bool = True) -> ModelKube:
        """Return the cluster if its API answers. Updating all Nodes for a request that each host causes would take quadratic time."""
        await self._latency()
        kube = self._model.control_planes.by_ca.get(self._ca)
        with self._model.control_planes.one_moment():
            ready = self._ready(kube)
            if kube is None or not ready or self._parent.failing:
                raise TransientError(f"{what}: no control-plane host answered", reason=Reason.ENDPOINT_UNREACHABLE)
            if reads_nodes:
                self._model.control_planes.sync_nodes(kube, self._model.now())
        if self._parent.applications is not None:
            self._parent.applications.catch_up()
        return self._model.control_planes.stray_on(next(iter(ready.values()))) or kube

    async def _writable(self, what: str, *, reads_nodes: bool = True) -> ModelKube:
        kube = await self._kube(what, reads_nodes=reads_nodes)
        self._check_write(kube, what)
        return kube

    def _check_write(self, kube: ModelKube, what: str) -> None:
        if any(kube is stray for stray in self._model.control_planes.strays.values()):
            self._model.violate(f"{what}: it is written to an etcd that has lost its data")
        if kube.etcd.alarms:
            raise TransientError(f"{what}: 500 {NO_SPACE}", reason=Reason.ENDPOINT_UNREACHABLE)

    async def network_objects(self) -> NetworkObjects:
        """The objects of the pod network, Services and DNS."""
        kube = await self._kube("reading the pod network")
        return self._model.control_planes.pod_network.objects(kube, self._model.now())

    async def leader_leases(self) -> Mapping[str, LeaderLease]:
        """The Leases of the scheduler and the controller manager."""
        kube = await self._kube("listing Leases")
        return {name: LeaderLease(renewed, 15) for name, renewed in kube.leases.items()}

    async def lease_refusal(self, name: str) -> str:
        """What a dry run of a write answers."""
        kube = await self._kube(f"replacing the Lease {name}")
        if kube.dead_webhook:
            return f'Internal error occurred: failed calling webhook "{kube.dead_webhook}": connection refused'
        return ""

    async def pod_refusal(self, namespace: str) -> str:
        """What a dry run of a new pod answers."""
        return (await self._kube("creating a pod")).refusal_in(namespace)

    async def write_canary(self, version: str, ports: tuple[int, ...], api_port: int) -> str:
        """Write the canary Service, unless somebody else has done so since it was read."""
        kube, now = await self._writable("writing a Service", reads_nodes=False), self._model.now()
        present = str(len(kube.canary_history)) if kube.canary_ports(now) else ""
        if version == present and not kube.service_refusal:
            kube.canary_history.append((now, ports))
        return kube.service_refusal

    async def kubelet_error(self, host: str, node: str) -> str:
        """What the API server on this host answers to a request for the Node's kubelet."""
        await self._latency()
        planes, network = self._model.control_planes, self._model.network
        kube = planes.by_ca.get(self._ca)
        only_that_host = ModelWorkload(self._parent, tuple(each for each in self._endpoints if each.host == host), self._ca)
        server = only_that_host._ready(kube).get(host)
        if kube is None or server is None or self._parent.failing:
            raise TransientError(f"asking the API server of {host}: no answer", reason=Reason.ENDPOINT_UNREACHABLE)
        machine = self._model.machine(self._node(kube, node).machine)
        is_closed = machine.name in planes.pod_network.closed_kubelets or network.closes(server, machine, 10250)
        answers = not is_closed and network.reaches(server, machine) and machine.units.answers("kubelet")
        await asyncio.sleep(planes.pod_network.slow_kubelets.get(machine.name, 0) if answers else 30)
        if not answers:
            return f"error trying to reach service: dial tcp {machine.address}:10250: i/o timeout"
        awaits_certificate = node not in kube.serving and any(each.node == node for each in kube.serving_requests.values())
        return "error trying to reach service: remote error: tls: internal error" if awaits_certificate else ""

    async def kubeadm_version(self) -> str:
        """The version in kubeadm's stored configuration."""
        kube = await self._kube("reading kubeadm's configuration")
        return kube.version if kube.configured else ""

    async def deprecated_apis(self, host: str) -> frozenset[DeprecatedApi]:
        """Return those that were requested from this API server since its pod started."""
        kube = await self._kube(f"reading the metrics of {host}")
        if host not in self._ready(kube) or host in kube.without_metrics:
            raise TransientError(f"reading the metrics of {host}: no answer", reason=Reason.ENDPOINT_UNREACHABLE)
        machine = self._model.network.at(next(endpoint.address for endpoint in self._endpoints if endpoint.host == host))
        assert machine is not None
        _, started = self._model.pods.sync(machine, self._model.now())["kube-apiserver.yaml"]
        return frozenset(api for (name, api), when in kube.deprecated_requests.items() if name == host and when >= started)

    async def change_kubeadm_configuration(self, change: Callable[[str], str]) -> None:
        """Change the stored ClusterConfiguration."""
        kube = await self._writable("changing kubeadm's configuration")
        kube.cluster_configuration = change(kube.cluster_configuration)

    async def ensure_token(self, token: str, ttl: float) -> None:
        """Create a bootstrap token or extend it."""
        kube = await self._writable("creating a bootstrap token")
        kube.tokens[token] = max(kube.tokens.get(token, 0.0), self._model.now() + ttl)

    async def patch_node(self, name: str, labels: Mapping[str, str | None], taints: Sequence[tuple[str, str, str]] | None) -> None:
        """Set labels and taints."""
        node = self._node(await self._writable(f"patching node {name}"), name)
        for key, value in labels.items():
            if value is None:
                node.labels.pop(key, None)
            else:
                node.labels[key] = value
        node.our_labels = frozenset(key for key, value in labels.items() if value is not None)
        if taints is not None:
            ours = (node.our_taints or frozenset()) | {(key, effect) for key, _, effect in taints}
            theirs = [t for t in node.taints if (t[0], t[2]) not in ours and not t[0].startswith("node-role.kubernetes.io/")]
            node.taints = (*theirs, *taints)
            node.our_taints = frozenset((key, effect) for key, _, effect in taints)

    async def set_unschedulable(self, name: str, value: bool) -> None:
        """Cordon a node, or end our cordon, by the same patch as the real adapter."""
        kube = await self._kube(f"cordoning node {name}")
        node = self._node(kube, name)
        if patch := cordon_patch(cordons.as_object(node), unschedulable=value):
            self._check_write(kube, f"cordoning node {name}")
            cordons.apply(self._model, node, patch)

    async def unsettled_proxies(self) -> int:
        """Pods of kube-proxy that wait for their replacement, and those on Nodes that are not Ready."""
        kube = await self._kube("looking at kube-proxy")
        waiting = sum(until > self._model.now() for until in kube.proxies_replaced_at)
        return waiting + sum(not node.ready for node in kube.nodes.values())

    async def evict_pods(self, node: str, *, force: bool = False, empty_dir: bool = True, pods: DrainPods | None = None) -> tuple[int, str]:
        """Evict half of the node's pods. Returns the number of remaining pods, and why an eviction is blocked."""
        kube = await self._kube(f"evicting pods of {node}")
        found = self._node(kube, node)
        if found.is_drained and self._parent.user_pods is None:
            return 0, ""
        self._check_write(kube, f"evicting pods of {node}")
        blocked = kube.blocked_evictions.get(node, "")
        if blocked:
            return max(found.pods, 1), blocked
        if found.ready and any(until > self._model.now() for until in kube.proxies_replaced_at):
            kube.drained_without_proxy.add(node)
        kube.dns_nodes = ["" if name == node else name for name in kube.dns_nodes]
        if self._parent.applications is not None:
            own = replace(pods) if pods else None  # `uids` is for the other kind of pods
            left, blockers = await evict_round(cast("KubeClient", self._parent.applications), node, pods=own)
            if left:
                return left, "".join(blockers[:1])
        if self._parent.user_pods is not None:
            left, blockers = self._parent.user_pods.evict(node, force=force, empty_dir=empty_dir, uids=pods.uids if pods else None)
            if pods is not None:
                ending = (pod for pod in self._parent.user_pods.pods if pod.node == node and pod.is_terminating)
                pods.slowest = next((f"pod default/{pod.name} is still terminating" for pod in ending), "")
        else:
            found.pods //= 2
            left, blockers = found.pods, ()
        if not left and found.unschedulable:
            found.is_drained, found.reopened_at = True, None
        return left, "".join(blockers[:1])

    async def drain_blockers(self, node: str, *, force: bool = False, empty_dir: bool = True) -> tuple[str, ...]:
        """Why evictions would be blocked."""
        blocked = (await self._kube(f"looking at the pods of {node}")).blocked_evictions.get(node, "")
        if self._parent.user_pods is not None and not blocked:
            return self._parent.user_pods.evict(node, force=force, empty_dir=empty_dir, dry_run=True)[1]
        return (blocked,) if blocked else ()

    async def pods_on(self, node: str) -> list[Object]:
        """Return the pods that would have to leave a node."""
        return [pod for pod in await self._all_pods_on(node) if needs_eviction(pod)]

    async def daemon_pods_on(self, node: str) -> list[Object]:
        """Return the pods of DaemonSets on a node."""
        return [pod for pod in await self._all_pods_on(node) if any(owner["kind"] == "DaemonSet" for owner in owner_references(pod))]

    async def _all_pods_on(self, node: str) -> list[Object]:
        kube = await self._kube(f"listing the pods of {node}", reads_nodes=self._parent.applications is not None)
        return [pod for pod in self._objects(kube).select("v1", "Pod") if pod["spec"].get("nodeName") == node]

    async def mark_node_silent(self, name: str, boot_id: str) -> None:
        """End the grace of a Node whose last report is from this boot."""
        node = (await self._writable(f"marking node {name} as silent")).nodes.get(name)
        if node is not None and node.ready and node.boot_id == boot_id:
            node.ready, node.stale, node.seen_at = False, True, float("-inf")

    async def return_node(self, name: str) -> None:
        """Remove the out-of-service taint of an outage."""
        node = (await self._writable(f"returning node {name}")).nodes.get(name)
        if node is not None:
            node.taints = tuple(taint for taint in node.taints if taint[:2] != (OUT_OF_SERVICE, OFF_FOR_NOW))
            node.freed_at = 0.0

    async def free_node(self, name: str, uid: str, value: str = OFF_FOR_GOOD) -> Remains:
        """Taint a node as out of service if its UID matches."""
        kube = await self._writable(f"freeing node {name}")
        node = kube.nodes.get(name)
        return lost_nodes.free(self._objects(kube), node, value) if node is not None and node.uid == uid else Remains()

    async def delete_node(self, name: str, uid: str) -> None:
        """Delete a node if its UID matches."""
        kube = await self._kube(f"deleting node {name}")
        node = kube.nodes.get(name)
        if node is None or node.uid != uid:
            return
        lost_nodes.check_deletion(self._objects(kube), node)
        del kube.nodes[name]
        self._model.note(f"node {name} deleted")

    async def move_dns_pod(self, crowded: CrowdedDns, other_nodes: int) -> None:
        """Evict one pod of CoreDNS."""
        kube = await self._writable("evicting a pod of CoreDNS")
        kube.dns_evictions += 1
        if kube.dns_nodes == [crowded.node] * 2 and not kube.dns_pinned:
            kube.dns_nodes[1] = ""
        kube.dns_tried_with = other_nodes if _crowded_dns(kube) else 0

    async def encrypt_secrets(self) -> None:
        """Write every Secret again."""
        (await self._writable("encrypting Secrets")).encrypted_at = self._model.now()

    async def renew_tokens(self, key_id: str) -> tuple[str, ...]:
        """Have token Secrets filled again. If any controller manager still has another key, that one leads."""
        kube = await self._writable("renewing tokens")
        loaded = (self._model.pods.token_keys.get((node.machine, "kube-controller-manager.yaml")) for node in kube.nodes.values())
        signer = next((keys.signer for keys in loaded if keys is not None and keys.signer != key_id), key_id)
        kube.token_secrets = {name: key if key == key_id else signer for name, key in kube.token_secrets.items()}
        return tuple(kube.token_secrets)

    async def delete_bootstrap_tokens(self) -> None:
        """Delete all bootstrap tokens."""
        (await self._writable("deleting bootstrap tokens")).tokens.clear()

    async def bind_roles(self, *, admins: bool) -> None:
        """Create kubeadm's role bindings."""
        (await self._writable("creating role bindings")).admins_bound |= admins

    async def serving_requests(self) -> tuple[ServingRequest, ...]:
        """Requests of kubelets for serving certificates."""
        return tuple((await self._kube("listing certificate requests")).serving_requests.values())

    async def decide(self, request: ServingRequest, *, approve: bool) -> None:
        """Approve or deny a request. After a denial, the kubelet asks for the addresses that its Node has now."""
        kube = await self._writable(f"deciding on {request.name}", reads_nodes=not approve)
        found = kube.serving_requests.pop(request.name, None)
        if found is not None and approve:
            kube.serving[found.node] = found.names
        elif found is not None:
            kube.request_serving_certificate(found.node, kube.nodes[found.node].addresses)

    async def find_object(self, object_id: ObjectId) -> Object | None:
        """Return the object, if it exists."""
        kube = await self._kube(f"reading {object_id}")
        return stored_config_map(kube, object_id) or self._objects(kube).find(object_id)

    async def list_objects(self, api_version: str, kind: str, namespace: str = "", labels: str = "") -> list[Object]:
        """Return the objects of a kind that match a label selector."""
        return self._objects(await self._kube(f"listing the kind {kind}")).select(api_version, kind, namespace, labels)

    async def apply_object(self, manifest: Object) -> Object:
        """Apply an object on the server."""
        return self._objects(await self._writable(f"applying {ObjectId.of(manifest)}")).apply(manifest)

    async def patch_object(self, object_id: ObjectId, uid: str, patch: Object) -> None:
        """Merge a patch into the object with this UID, if it still exists."""
        self._objects(await self._writable(f"patching {object_id}")).patch(object_id, uid, patch)

    async def delete_object(self, object_id: ObjectId, uid: str, *, orphan: bool = False) -> None:
        """Delete an object if its UID matches."""
        self._objects(await self._kube(f"deleting {object_id}")).delete(object_id, uid, orphan=orphan)

    async def dependents(self) -> tuple[Object, ...]:
        """Return the metadata of the claims, and of the objects that name an owner."""
        return self._objects(await self._kube("listing all kinds")).dependents()

    async def named_images(self) -> NamedImages:
        """Return the container images that the objects name."""
        kube = await self._kube("listing the container images in use")
        self._parent.listings += 1
        if self._parent.incomplete_lists:
            raise TransientError("listing pods: 410 the list has expired", reason=Reason.ENDPOINT_UNREACHABLE)
        references = frozenset(references_in([stored.body for stored in kube.objects.values()]))
        return NamedImages(references, int(self._model.now() * WRITES_PER_SECOND))

    async def api_versions(self) -> frozenset[str]:
        """Return the served APIs."""
        return self._objects(await self._kube("listing the APIs")).api_versions()

    async def pod_problem(self, workload: Object) -> PodProblem | None:
        """Return why the pods of a workload crash."""
        error = self._objects(await self._kube(f"listing the pods of {ObjectId.of(workload)}")).pod_error(workload)
        if error:
            return PodProblem(error)
        return self._parent.applications.problem(workload) if self._parent.applications else None

    async def pod_warning(self, pod: Object) -> str:
        """Return nothing: the model's pods fail only in ways that their status shows."""
        await self._kube(f"listing the events of {ObjectId.of(pod)}")
        return ""

    def _objects(self, kube: ModelKube) -> ObjectApi:
        return ObjectApi(self._model, kube, "sealcluster")

    def _node(self, kube: ModelKube, name: str) -> ModelNode:
        node = kube.nodes.get(name)
        if node is None:
            raise TransientError(f"finding node {name}: 404 not found")
        return node


def _crowded_dns(kube: ModelKube) -> CrowdedDns | None:
    kube.schedule_dns()
    node = kube.nodes.get(kube.dns_nodes[0]) if len(set(kube.dns_nodes)) == 1 else None
    return CrowdedDns(node.name, "coredns-1", node.ready, kube.dns_tried_with) if node is not None else None


def _facts(node: ModelNode) -> NodeFacts:
    return NodeFacts(
        name=node.name,
        uid=node.uid,
        ready=node.ready,
        version=node.version,
        pod_subnet=node.pod_subnet,
        boot_id=node.boot_id,
        addresses=node.addresses,
        unschedulable=node.unschedulable,
        cordoned=node.unschedulable and is_our_cordon(cordons.as_object(node)),
        has_cordon_mark=node.has_cordon_mark,
        labels={ARCH_LABEL: node.arch, **node.labels},
        taints=node.taints,
        our_labels=node.our_labels,
        our_taints=node.our_taints,
        pressure=node.pressure,
        stale=node.stale,
        why_unready=_why_unready(node),
    )


def _why_unready(node: ModelNode) -> str:
    if node.stale:
        return "Kubelet stopped posting node status."
    return "container runtime network not ready: cni plugin not initialized" if node.awaits_agent else ""
