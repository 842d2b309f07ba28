"""The pods of a cluster's users, and what controllers, the scheduler and kubelets do with them.

Containers outlive their kubelet and containerd, but not a boot. Kubernetes never moves a pod that merely cannot start.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

from sealcluster.core.objects import Object, ObjectId
from sealcluster.core.ports.workload import OUT_OF_SERVICE
from simulator.model import volumes
from simulator.model.content_ops import reaches_registry
from simulator.model.kube import ModelKube, ModelNode
from simulator.model.machine import Machine
from simulator.model.model import Model
from simulator.model.objects import CONTROLLER, ObjectApi, StoredObject
from simulator.model.sickness import Sickness

TICK = 10.0
TOLERATION = 300.0
"""Seconds after which Kubernetes evicts the pods of a Node that is not Ready."""


@dataclass(frozen=True)
class App:
    """A workload with one replica."""

    name: str
    owner: str = "ReplicaSet"
    """The kind of its controller; empty for a bare pod."""
    has_pdb: bool = False
    """True if a PDB needs its pod."""
    has_empty_dir: bool = False
    volume_on: str = ""
    """The Node with its local volume."""
    selects: str = ""
    """The only Node that its nodeSelector matches."""
    imported_image: str = ""
    """Its image, if no registry has that."""
    causes: Sickness | None = None
    """What its pod does to the machine on which it has started, until it is evicted."""


@dataclass(eq=False)
class Pod:
    """A pod that is bound to a Node."""

    app: App
    name: str
    node: str
    boot: int = 0
    """The machine's boot in which its containers have started."""
    container_losses: int = 0
    """How often the machine had lost all its containers by then."""
    is_terminating: bool = False


class UserPods:
    """All such pods of one cluster. They are also objects in its API."""

    def __init__(self, model: Model, kube: ModelKube) -> None:
        self._model, self._kube = model, kube
        self.pods: list[Pod] = []
        self.drained: set[str] = set()
        """The Nodes on which a client of the API has evicted a running pod."""
        self._last_nodes: dict[App, str] = {}
        self._pulled: set[tuple[App, str]] = set()
        self._unready_since: dict[str, float] = {}
        self._returning: set[str] = set()
        """The Nodes that were stale at the last tick. Each read of the API updates Nodes, which must not make one return sooner."""
        self._made = 0
        model.spawn(self._run(), "user-pods")

    @property
    def apps(self) -> list[App]:
        """The workloads that exist."""
        return list(self._last_nodes)

    def add(self, app: App, node: str) -> None:
        """Create a workload whose pod runs on this Node."""
        machine = self._model.machine(node)
        if app.volume_on:
            volumes.add_local_volume(ObjectApi(self._model, self._kube), node, app.name)
            machine.leave_file(f"{volumes.LOCAL_PATH}/{app.name}/rows")
        if app.imported_image:
            machine.images.add(app.imported_image)
        self._start(self._bind(app, node))

    def delete(self, app: App) -> None:
        """Delete a workload."""
        del self._last_nodes[app]
        for pod in self.pods:
            if pod.app == app:
                self._terminate(pod)

    def runs(self, pod: Pod) -> bool:
        """Return True if the pod's containers run, and Kubernetes has not given it up."""
        machine = self._model.machine(pod.node)
        has_containers = (pod.boot, pod.container_losses) == (machine.boots, machine.units.container_losses)
        return machine.powered and has_containers and not pod.is_terminating

    def can_start_on(self, machine: Machine) -> bool:
        """Return True if the machine would start a pod whose image it has."""
        planes = self._model.control_planes
        agent = planes.pod_network.agents.get(machine.name)
        has_network = agent is not None and agent.life[0] == machine.boots and "network" not in machine.units.refusals
        starts_pods = machine.units.starts_sandboxes() and not machine.directory_failure()
        return has_network and starts_pods and planes.kubelet_reports(machine, self._kube, self._model.now())

    def schedulable(self) -> list[str]:
        """Return the Nodes that the scheduler uses."""
        return sorted(name for name, node in self._kube.nodes.items() if node.ready and not node.unschedulable and not node.taints)

    def evict(
        self, node: str, *, force: bool, empty_dir: bool, dry_run: bool = False, uids: frozenset[str] | None = None
    ) -> tuple[int, tuple[str, ...]]:
        """Do one round of a drain. Return the number of pods that remain, and why some are blocked."""
        pods, blockers = [pod for pod in self.pods if pod.node == node and (uids is None or pod.name in uids)], []
        for pod in (pod for pod in pods if not pod.is_terminating):
            if why := self._blocker(pod, force=force, empty_dir=empty_dir):
                blockers.append(f"pod default/{pod.name}: {why}")
            elif not dry_run:
                if self.runs(pod):
                    self.drained.add(node)
                self._terminate(pod)
        return len(pods), tuple(blockers)

    def _blocker(self, pod: Pod, *, force: bool, empty_dir: bool) -> str:
        if not pod.app.owner and not force:
            return "no controller would recreate it"
        if pod.app.has_empty_dir and not empty_dir:
            return "its emptyDir volume would be lost"
        return f"the PDB {pod.app.name} needs 1 healthy pod" if pod.app.has_pdb and pod.boot else ""

    async def _run(self) -> None:
        planes = self._model.control_planes
        while True:
            await asyncio.sleep(TICK)
            now = self._model.now()
            with planes.one_moment():
                planes.sync_nodes(self._kube, now)
                if any(planes.api_up(machine, self._kube, now) for machine in self._model.machines.values()):
                    self._evict_from_unready_nodes(now)
                    self._replace_pods()
                    self._run_kubelets(now)
            self._returning = {name for name, node in self._kube.nodes.items() if node.stale}

    def _evict_from_unready_nodes(self, now: float) -> None:
        """Evict as the node controller does, which stops while no Node is Ready."""
        unready = [name for name, node in self._kube.nodes.items() if not node.ready]
        is_disrupted = len(unready) == len(self._kube.nodes)
        self._unready_since = {} if is_disrupted else {name: self._unready_since.get(name, now) for name in unready}
        for pod in list(self.pods):
            if _is_given_up(self._kube.nodes.get(pod.node)):
                self._remove(pod)
            elif now - self._unready_since.get(pod.node, now) >= TOLERATION:
                self._terminate(pod)

    def _replace_pods(self) -> None:
        """Give each controller's missing pod to the next Node that fits. A StatefulSet waits until the former one is gone."""
        present = {pod.app for pod in self.pods if not pod.is_terminating or pod.app.owner == "StatefulSet"}
        for app, last in self._last_nodes.items():
            if app in present or not app.owner:
                continue
            only = app.volume_on or app.selects
            if fitting := [name for name in self.schedulable() if only in ("", name) and name not in self._returning]:
                self._bind(app, next((name for name in fitting if name > last), fitting[0]))

    def _run_kubelets(self, now: float) -> None:
        """Start and stop pods in the worst order: those that do harm come first."""
        for pod in sorted(self.pods, key=lambda pod: pod.app.causes is None):
            machine = self._model.machine(pod.node)
            if pod.is_terminating:
                if self._model.control_planes.kubelet_reports(machine, self._kube, now):
                    self._remove(pod)
            elif not self.runs(pod) and self.can_start_on(machine) and self._gets_image(pod.app, machine):
                self._start(pod)

    def _gets_image(self, app: App, machine: Machine) -> bool:
        if app.imported_image:
            return app.imported_image in machine.images
        return (app, machine.name) in self._pulled or reaches_registry(self._model, machine)

    def _bind(self, app: App, node: str) -> Pod:
        self._made += 1
        pod = Pod(app, f"{app.name}-{self._made}", node)
        self.pods.append(pod)
        self._last_nodes[app] = node
        self._publish(pod, "is bound")
        return pod

    def _start(self, pod: Pod) -> None:
        machine = self._model.machine(pod.node)
        pod.boot, pod.container_losses = machine.boots, machine.units.container_losses
        self._pulled.add((pod.app, pod.node))
        self._publish(pod, "starts")
        if pod.app.causes and pod.app.causes.part not in machine.units.cures:
            pod.app.causes.befall(machine, self._model.now())

    def _terminate(self, pod: Pod) -> None:
        if pod.is_terminating:
            return
        pod.is_terminating = True
        self._publish(pod, "is evicted")
        if sickness := pod.app.causes:
            self._model.machine(pod.node).units.cure(sickness.cure, self._model.now(), [sickness.part])

    def _remove(self, pod: Pod) -> None:
        self._terminate(pod)
        self.pods.remove(pod)
        self._kube.objects.pop(ObjectId.of(_manifest(pod)), None)

    def _publish(self, pod: Pod, event: str) -> None:
        manifest = _manifest(pod)
        self._kube.objects[ObjectId.of(manifest)] = StoredObject(pod.name, {CONTROLLER: manifest})
        self._model.note(f"{pod.node}: pod {pod.name} {event}")


def _is_given_up(node: ModelNode | None) -> bool:
    return node is None or (not node.ready and any(key == OUT_OF_SERVICE for key, _, _ in node.taints))


def _manifest(pod: Pod) -> Object:
    app = pod.app
    owners = [{"apiVersion": "apps/v1", "kind": app.owner, "name": app.name, "uid": app.name, "controller": True}] if app.owner else []
    deletion = {"deletionTimestamp": "2027-01-15T08:00:00Z"} if pod.is_terminating else {}
    claims = [{"name": "data", "persistentVolumeClaim": {"claimName": app.name}}] if app.volume_on else []
    scratch = [{"name": "scratch", "emptyDir": {}}] if app.has_empty_dir else []
    policy = "Never" if app.imported_image else "IfNotPresent"
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"namespace": "default", "name": pod.name, "ownerReferences": owners, **deletion},
        "spec": {
            "nodeName": pod.node,
            "nodeSelector": {"kubernetes.io/hostname": app.selects} if app.selects else {},
            "containers": [{"name": "main", "image": app.imported_image or f"{app.name}:1", "imagePullPolicy": policy}],
            "volumes": [*claims, *scratch],
        },
        "status": {"phase": "Running" if pod.boot else "Pending"},
    }
