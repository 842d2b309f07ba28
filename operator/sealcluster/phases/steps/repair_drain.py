"""Move the pods off a sick host before its reboot or rebuild."""

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, PullAgain
from sealcluster.core.ports import DrainPods
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.phases.steps.drains import cordon_for_repair
from sealcluster.rules.commands import repair_command
from sealcluster.rules.repair import treatment
from sealcluster.rules.repair.repair_drain import has_started, other_nodes, protects_empty_dir, public_images, reasons_to_stay

DEADLINE = 180
"""Seconds after which the drain ends. A sick host may never report that its pods have stopped."""
TOLERATION = 300
"""Seconds after which Kubernetes evicts the pods of a Node that is not Ready, by default."""
POLL = 2


async def drain_sick_host(context: Context, view: ClusterView, host: HostView, step: str) -> None:
    """Cordon the Node, and evict the pods that have another place. Raises TerminalError if the step must not follow."""
    executor = context.executor
    if blockers := await executor.workload.drain_blockers(host.name, force=True):
        raise _forbidden(host, step, blockers[0])
    movable = await _movable_pods(context, view, host, step)
    if other_nodes(view, host):
        await cordon_for_repair(context, view, host)
        if blocker := await _evict(context, host, movable):
            raise _forbidden(host, step, blocker)


async def evict_from_unready_node(context: Context, view: ClusterView, host: HostView) -> None:
    """Evict the pods that have another place, without waiting for them to stop.

    A pod that a PDB or its emptyDir volume protects is left to Kubernetes, and delays the step until Kubernetes should have evicted it.
    """
    workload = context.executor.workload
    pods = await workload.pods_on(host.name)
    staying = reasons_to_stay(view, host, pods, await workload.list_objects("v1", "PersistentVolume"))
    movable = frozenset(pod["metadata"]["uid"] for pod in pods).difference(staying)
    awaited = movable | {pod["metadata"]["uid"] for pod in pods if protects_empty_dir(view, pod)}
    end = context.clock.now() + TOLERATION
    while context.clock.now() < end:
        left = awaited & {pod["metadata"]["uid"] for pod in pods if not pod["metadata"].get("deletionTimestamp")}
        if not left:
            return
        await workload.evict_pods(host.name, force=True, pods=DrainPods(movable))
        context.progress(f"draining: {len(left)} pods left")
        await context.clock.sleep(POLL)
        pods = await workload.pods_on(host.name)


async def _movable_pods(context: Context, view: ClusterView, host: HostView, step: str) -> DrainPods:
    """Return the pods to evict. Unless a person has asked, all that run must be among them, and a registry must have their images."""
    workload = context.executor.workload
    pods = [pod for pod in await workload.pods_on(host.name) if not pod["metadata"].get("deletionTimestamp")]
    staying = reasons_to_stay(view, host, pods, await workload.list_objects("v1", "PersistentVolume"))
    if not treatment.is_asked(view, host):
        running = [pod for pod in pods if has_started(pod)]
        for pod in running:
            if why := staying.get(pod["metadata"]["uid"]):
                remedy = f"move that pod, or accept that it stops with the host: {repair_command(view, host.name)}"
                raise _refusal(host, f"it gets no {step}, because {why}", remedy)
        op = PullAgain(public_images(running), all_images=step == treatment.REBUILD.name)
        job = Job("pull-again", digest(str(view.now)), op, timeout=300)
        await context.executor.run(host.name, job, reason=Reason.HOST_NEEDS_REPAIR)
    return DrainPods(frozenset(pod["metadata"]["uid"] for pod in pods).difference(staying))


async def _evict(context: Context, host: HostView, pods: DrainPods) -> str:
    """Evict these pods until they have gone or the deadline has passed. Returns why an eviction is still refused then."""
    blocker = ""
    end = context.clock.now() + DEADLINE
    while context.clock.now() < end:
        left, blocker = await context.executor.workload.evict_pods(host.name, force=True, pods=pods)
        if not left:
            break
        context.progress(f"draining: {left} pods left")
        await context.clock.sleep(POLL)
    return blocker


def _forbidden(host: HostView, step: str, blocker: str) -> TerminalError:
    return _refusal(
        host, f"a refused eviction holds its {step}: {blocker}", "relax the PDB, webhook or policy that refuses it, or delete the pod"
    )


def _refusal(host: HostView, why: str, remedy: str) -> TerminalError:
    return TerminalError(f"{host.name}: {host.symptoms[0].text}; {why}", reason=Reason.HOST_NEEDS_REPAIR, host=host.name, remedy=remedy)
