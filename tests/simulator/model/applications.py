"""Applications with several replicas whose pods may fail on some machines, and the judge of what a rollout does to them.

Unlike `user_pods`, they have controllers in the API and pods with conditions, and they need no task of their own: each request catches up.
"""

from __future__ import annotations

import random
from collections.abc import AsyncIterator, Callable, Iterator
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from sealcluster.core.objects import Object, ObjectId, PodProblem
from sealcluster.kube.errors import Unavailable
from simulator.model.kube import ModelKube
from simulator.model.machine import Machine
from simulator.model.model import Model
from simulator.model.objects import CONTROLLER, PERSON, WORKLOADS, StoredObject

if TYPE_CHECKING:
    from sealcluster.status.report import Report

START = 3.0
"""Seconds from a pod's binding until its container runs."""
RUNS_FOR, BACKS_OFF = 8.0, 10.0
"""A failing pod has no readiness probe, so it is Ready for a few seconds of each attempt."""
TOLERATION = 300.0
NOTICED_AFTER = 30.0
"""Seconds within which SealCluster must know of a crash."""
PASSWORD = "only-the-shop-knows"
ERROR = f"cannot reach postgres://shop:{PASSWORD}@db"
ACCEPTED = "sealcluster.io/accept-unavailable"


@dataclass(eq=False)
class Application:
    """A workload of a person."""

    name: str
    replicas: int = 2
    kind: str = "Deployment"
    """Also StatefulSet, DaemonSet, Job, or the kind of a custom controller."""
    fails_on: Callable[[Machine], bool] = lambda _machine: False
    pinned_to: str = ""
    """The Node with its local volume."""
    has_pdb: bool = False
    """True if a PDB lets one of its pods be unavailable."""
    start: float = field(default_factory=lambda: START)
    """Seconds from a pod's binding until it is Ready."""
    has_probe: bool = False
    """True if a failing pod never becomes Ready."""
    min_ready: int = 0
    """Its minReadySeconds."""
    runs_for: float = RUNS_FOR
    """Seconds after which a failing pod crashes."""
    is_spread: bool = False
    """True if an anti-affinity forbids two of its pods on one Node."""
    crashes_once: bool = False
    """True if each pod crashes while it starts, and then works."""
    namespace: str = "default"
    promised: int = 0
    """The most pods that worked when a drain of the present rollout began."""


@dataclass(eq=False)
class Replica:
    """A pod."""

    app: Application
    name: str
    node: str = ""
    started: float = 0.0
    fails: bool = False
    boot: int = 0
    """The machine's boot in which its container has started; 0 until it has."""
    moved_from: str = ""
    """The host whose update has disturbed this pod or its predecessor while that worked."""


class Applications:
    """All such workloads of one cluster."""

    def __init__(self, model: Model, kube: ModelKube) -> None:
        self._model, self._kube = model, kube
        self.apps: list[Application] = []
        self.pods: list[Replica] = []
        self._made = 0
        self._unready_since: dict[str, float] = {}
        self._draining: set[str] = set()
        self._touched: set[str] = set()
        self._outages: list[tuple[Replica, set[str]]] = []
        """The last working pods that were evicted since the last report, each with the other Nodes that its workload could use."""
        self._repaired: set[str] = set()

    def add(self, app: Application, *nodes: str) -> None:
        """Create a workload, with its first pods on these Nodes."""
        self.apps.append(app)
        self.pods += [self._new_pod(app, node) for node in nodes]
        self.catch_up()

    def add_random(self, rng: random.Random) -> None:
        """Create one or two workloads with several replicas, which start slowly and may be bound to their hosts."""
        usable = sorted(name for name, node in self._kube.nodes.items() if not node.taints)
        for number in range(rng.choice((1, 2))):
            kind = rng.choice(("Deployment", "Deployment", "StatefulSet", "Database", "DaemonSet"))
            app = Application(f"drawn-{number}", rng.choice((2, 2, 3)), kind, start=rng.choice((START, 20.0, 70.0)))
            app.has_probe, app.min_ready, app.is_spread = rng.random() < 0.5, rng.choice((0, 0, 30)), rng.random() < 0.25
            if usable and kind == "StatefulSet" and rng.random() < 0.3:
                app.pinned_to = rng.choice(usable)
            self.add(app)

    def is_short_of_room(self) -> bool:
        """Return True if a workload's only working pod is on a cordoned Node, while another one of its pods has no Node."""
        waiting = {pod.app for pod in self.pods if not pod.node and self.working(pod.app) == 1}
        return any(pod.app in waiting and self._works(pod) and self._kube.nodes[pod.node].cordoned for pod in self.pods)

    def delete(self, app: Application) -> None:
        """Delete a workload and its pods."""
        app.replicas = 0
        self.catch_up()
        self.apps.remove(app)
        self._kube.objects.pop(ObjectId.of(_workload(app)), None)

    async def pages(self, _resource: object, _namespace: str | None = None, *, fields: str) -> AsyncIterator[Object]:
        """List the pods of a Node. With `evict`, this is the client on which the product's own drain runs."""
        for pod in [pod for pod in self.pods if fields == f"spec.nodeName={pod.node}"]:
            yield self._manifest(pod)

    async def evict(self, name: str, _namespace: str, *, dry_run: bool = False) -> bool:
        """Evict a pod unless its PDB forbids that, and return False because it is gone. Its controller replaces it at once."""
        pod = next(pod for pod in self.pods if pod.name == name)
        app = pod.app
        if app.has_pdb and self.working(app) - self._works(pod) < app.replicas - 1:
            raise Unavailable(f"the PDB {app.name} needs {app.replicas - 1} healthy pods", answered=True)
        if not dry_run:
            if app.replicas > 1 and app.kind != "Job" and self._works(pod) and self.working(app) == 1:
                self._outages.append((pod, self._places(app) - {pod.node}))
            self._remove(pod)
            if not self._kube.refusal_in(app.namespace):
                self.pods.append(self._new_pod(app, moved_from=pod.moved_from if pod.moved_from == pod.node else ""))
            self.catch_up()
        return False

    def working(self, app: Application) -> int:
        """Count the pods that run and will not crash."""
        return sum(pod.app is app and self._works(pod) for pod in self.pods)

    def problem(self, workload: Object) -> PodProblem | None:
        """Return what the API tells of a pod of this workload that is not Ready at this moment."""
        unready = [pod for pod in self.pods if pod.app.name == workload["metadata"]["name"] and self._ready_since(pod) is None]
        if crashed := next((pod for pod in unready if self._has_crashed(pod)), None):
            return PodProblem(f"the pod {crashed.name} keeps crashing (exit code 1): {ERROR}")
        if (refusal := self._kube.refusal_in(workload["metadata"]["namespace"])) and not unready:
            return PodProblem(f"no pod can be created: {refusal}")
        pending = next((pod for pod in unready if not pod.node), None)
        return PodProblem(f"the pod {pending.name} cannot be scheduled: no Node fits", is_error=False) if pending else None

    def catch_up(self) -> None:
        """Do what controllers, the scheduler and kubelets have done since the last call, and store the objects."""
        now, nodes = self._model.now(), self._kube.nodes
        self._unready_since = {name: self._unready_since.get(name, now) for name, node in nodes.items() if not node.ready}
        for pod in [pod for pod in self.pods if pod.node]:
            is_given_up = pod.app.kind != "DaemonSet" and now - self._unready_since.get(pod.node, now) >= TOLERATION
            if pod.node not in nodes or is_given_up:
                self._remove(pod)
        for app in self.apps:
            self._control(app)
            self._store(_workload(app), PERSON)
        for pod in self.pods:
            self._run(pod, now)
            self._store(self._manifest(pod), CONTROLLER)

    def _control(self, app: Application) -> None:
        """Delete the pods that the workload has too many, and create those that it lacks if admission lets them in."""
        own = sorted((pod for pod in self.pods if pod.app is app), key=lambda pod: not self._works(pod))
        places = [""] * (app.replicas - len(own))
        if app.kind == "DaemonSet" and app.replicas:
            wanted = {name for name, node in self._kube.nodes.items() if not node.taints}
            places = sorted(wanted - {pod.node for pod in own})
            app.replicas = max(1, len(own) + len(places))
        for pod in own[app.replicas :]:
            self._remove(pod)
        if not self._kube.refusal_in(app.namespace):
            self.pods += [self._new_pod(app, node) for node in places]

    def outages(self, report: Report) -> Iterator[str]:
        """Yield the workloads with several replicas whose last working pod a planned drain has evicted, although the hosts allow better."""
        view, outages, repaired = report.view, self._outages, self._repaired
        self._outages, self._repaired = [], {action.host for action in report.running.values() if action.phase == "repair-hosts"}
        staying = {host.name for host in view.spec.hosts if not host.maintenance} if outages else set()
        for pod, places in outages:
            if places & staying and ACCEPTED not in view.annotations and pod.node not in repaired | self._repaired:
                yield f"the drain of {pod.node} has evicted the last working pod of {pod.app.name}"

    def _places(self, app: Application) -> set[str]:
        """Return the Nodes that take its pods, or will do so when SealCluster's work on them has ended."""
        usable = (
            node for node in self._kube.nodes.values() if not node.taints and (node.cordoned or (node.ready and not node.unschedulable))
        )
        return {node.name for node in usable if app.pinned_to in ("", node.name)}

    def violations(self, report: Report) -> Iterator[str]:
        """Yield what this report shows of a rollout that goes on, or has ended, although it has broken an application."""
        self.catch_up()
        draining = {action.host for action in report.running.values() if action.phase == "rollout" and action.drains}
        begun, self._draining = draining - self._draining, draining
        is_excused = ACCEPTED in report.view.annotations or report.view.hold is not None  # old records know of no drain
        harmed = [] if is_excused else [app.name for app in self.apps if self._is_harmed(app)]
        if harmed and report.ready:
            yield f"Ready although the rollout has broken the application {harmed[0]}"
        for name in sorted(begun - self._touched):
            if harmed and self._is_sound_worker(name):
                yield f"{name} is drained although the rollout has broken the application {harmed[0]}"
        self._touched |= begun
        for pod in self.pods:
            if pod.node in begun and self._works(pod):
                pod.moved_from, pod.app.promised = pod.node, max(pod.app.promised, self.working(pod.app))
        if report.ready or is_excused:
            self._forget_rollout()
        if any(PASSWORD in condition.message for condition in report.conditions.values()):
            yield "the status shows an application's password"

    def _forget_rollout(self) -> None:
        self._touched.clear()
        for pod in self.pods:
            pod.moved_from, pod.app.promised = "", 0

    def _is_harmed(self, app: Application) -> bool:
        """Return True if a pod that the rollout has moved has been crashing for a while, and no other one makes up for it."""
        moved = (pod for pod in self.pods if pod.app is app and pod.moved_from and pod.fails)
        has_victim = any(self._model.now() - pod.started >= NOTICED_AFTER for pod in moved)
        return has_victim and app.kind != "Job" and self.working(app) < min(app.promised, app.replicas)

    def _is_sound_worker(self, name: str) -> bool:
        node = self._kube.nodes.get(name)
        if node is None or not node.ready or node.control_plane or node.cordoned:
            return False
        return not any(app.fails_on(self._model.machine(node.machine)) for app in self.apps)

    def _run(self, pod: Replica, now: float) -> None:
        """Bind the pod as the scheduler does, to the Node with the fewest pods of its own and then of all, and start it."""
        if not pod.node:
            fitting = [name for name, node in self._kube.nodes.items() if node.ready and not node.unschedulable and not node.taints]
            fitting = [name for name in sorted(fitting) if pod.app.pinned_to in ("", name)]
            fitting = [name for name in fitting if not (pod.app.is_spread and self._load(name, pod.app)[0])]
            pod.node = min(fitting, key=lambda name: self._load(name, pod.app), default="")
            pod.started = now + pod.app.start
        if not pod.node:
            return
        node = self._kube.nodes[pod.node]
        machine = self._model.machine(node.machine)
        fails = pod.app.fails_on(machine)
        if fails != pod.fails or not node.ready or not machine.powered or pod.boot not in (0, machine.boots):
            pod.fails, pod.started, pod.boot = fails, now + pod.app.start, 0
        if not pod.boot and machine.units.starts_sandboxes() and "network" not in machine.units.refusals:
            pod.boot = machine.boots
        elif not pod.boot:  # Kubernetes never moves a pod that merely cannot start
            pod.started = now + pod.app.start

    def _load(self, node: str, app: Application) -> tuple[int, int]:
        there = [pod for pod in self.pods if pod.node == node]
        return sum(pod.app is app for pod in there), len(there)

    def _works(self, pod: Replica) -> bool:
        return not pod.fails and self._ready_since(pod) is not None

    def _has_crashed(self, pod: Replica) -> bool:
        is_due = pod.fails and self._model.now() - pod.started >= pod.app.runs_for
        return is_due or (pod.app.crashes_once and bool(pod.boot))

    def _ready_since(self, pod: Replica) -> float | None:
        age = self._model.now() - pod.started
        if not pod.boot or age < 0 or (pod.fails and pod.app.has_probe):
            return None
        if not pod.fails:
            return pod.started
        attempt = age % (pod.app.runs_for + BACKS_OFF)
        return self._model.now() - attempt if attempt < pod.app.runs_for else None

    def _new_pod(self, app: Application, node: str = "", moved_from: str = "") -> Replica:
        self._made += 1
        started = self._model.now() + (app.start if app.kind == "DaemonSet" else 0.0)
        return Replica(app, f"{app.name}-{self._made}", node, started, moved_from=moved_from)

    def _remove(self, pod: Replica) -> None:
        self.pods.remove(pod)
        self._kube.objects.pop(ObjectId("v1", "Pod", pod.app.namespace, pod.name), None)

    def _store(self, manifest: Object, manager: str) -> None:
        self._kube.objects[ObjectId.of(manifest)] = StoredObject(manifest["metadata"]["name"], {manager: manifest})

    def _manifest(self, pod: Replica) -> Object:
        app, since = pod.app, self._ready_since(pod)
        owner = {"apiVersion": _workload(app)["apiVersion"], "kind": app.kind, "name": app.name, "uid": app.name, "controller": True}
        labels = {"app": app.name}
        if app.kind == "Deployment":
            owner |= {"kind": "ReplicaSet", "name": f"{app.name}-5d4f"}
            labels["pod-template-hash"] = "5d4f"
        ready = {"type": "Ready", "status": str(since is not None)}
        ready["lastTransitionTime"] = datetime.fromtimestamp(since or pod.started, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        scheduled = {"type": "PodScheduled", "status": str(bool(pod.node))}
        last_state = {"terminated": {"exitCode": 1}} if self._has_crashed(pod) else {}
        return {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"namespace": app.namespace, "name": pod.name, "uid": pod.name, "labels": labels, "ownerReferences": [owner]},
            "spec": {"nodeName": pod.node, "restartPolicy": "Never" if app.kind == "Job" else "Always", "containers": []},
            "status": {
                "phase": "Running" if pod.node else "Pending",
                "conditions": [ready, scheduled],
                "containerStatuses": [{"lastState": last_state}],
            },
        }


def _workload(app: Application) -> Object:
    api_version = "apps/v1" if app.kind in WORKLOADS else {"Job": "batch/v1"}.get(app.kind, "db.example/v1")
    spec: dict[str, object] = {"minReadySeconds": app.min_ready, "selector": {"matchLabels": {"app": app.name}}}
    if app.kind != "DaemonSet":
        spec["replicas"] = app.replicas
    return {"apiVersion": api_version, "kind": app.kind, "metadata": {"namespace": app.namespace, "name": app.name}, "spec": spec}
