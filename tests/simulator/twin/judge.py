"""Compares the two copies of a world. It reads only the model's truth, and knows no fault."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

from simulator.model.user_pods import TICK
from simulator.twin.world import World

API, QUORUM = "the API", "etcd's quorum"
WINDOW = int(300 / TICK)
"""The number of last moments that show what serves in the end. A single one could catch a pod on its way to another Node."""


@dataclass(frozen=True)
class Moment:
    """What works at one time."""

    serving: frozenset[str]
    able: frozenset[str]
    """The hosts that can start pods."""


@dataclass
class Course:
    """What has become of one copy."""

    moments: list[Moment] = field(default_factory=list)
    """One for each tick of the fault."""
    interrupted: frozenset[str] = frozenset()
    """The hosts that were drained, rebooted or powered off since the fault."""
    left: frozenset[str] = frozenset()
    """What serves and what exists after a person has undone the fault."""


def moment(world: World) -> Moment:
    """Return what works now."""
    planes, machines = world.model.control_planes, world.model.machines.values()
    reached = (pod for pod in world.pods.pods if pod.node not in world.model.network.isolated)
    serving = {f"the pod of {pod.app.name}" for pod in reached if world.pods.runs(pod) and not pod.app.causes}
    with planes.one_moment():
        if world.kube.etcd.quorum():
            serving.add(QUORUM)
        if any(planes.api_up(machine, world.kube, world.model.now()) for machine in machines):
            serving.add(API)
        return Moment(frozenset(serving), frozenset(machine.name for machine in machines if world.pods.can_start_on(machine)))


def is_well(world: World, host: str) -> bool:
    """Return True if the host starts pods, is not cordoned, and has no part that fails."""
    machine = world.model.machine(host)
    return world.pods.can_start_on(machine) and not machine.units.cures and not world.kube.nodes[host].unschedulable


def possessions(world: World) -> Iterator[str]:
    """Yield the data that exist, and the Nodes and members that are in service."""
    kube = world.kube
    yield f"the keys of etcd {kube.etcd.id}"
    yield from (f"the {key}" for key in kube.objects if key.kind != "Pod")
    yield from (f"the member {member.name}" for member in kube.etcd.voters() if kube.etcd.alive(member))
    yield from (f"the schedulable Node {name} ({kube.nodes[name].uid})" for name in world.pods.schedulable())
    yield from (f"the emptyDir of {pod.name}" for pod in world.pods.pods if pod.app.has_empty_dir)
    for name, machine in world.model.machines.items():
        yield from (f"the image {image} on {name}" for image in machine.images)
        yield from (f"{path} on {name}" for path in machine.others_files if machine.files.exists(path))
        good = [each for each in machine.snapshots if machine.snapshot_uids.get(each.revision) == kube.etcd.uid]
        yield from (f"{count + 1} good snapshots on {name}" for count in range(len(good)))


def harms(managed: Course, alone: Course) -> Iterator[str]:
    """Yield each way in which the copy with the operator is worse off."""
    pairs = list(zip(managed.moments, alone.moments, strict=True))
    outages = Counter(what for ours, theirs in pairs for what in theirs.serving - ours.serving)
    for what in (API, QUORUM):
        if outages[what]:
            yield f"outage: {what} was down for {outages[what] * TICK:.0f} s in which it served without the operator"
    at_the_end = Counter(what for ours, theirs in pairs[-WINDOW:] for what in theirs.serving - ours.serving)
    if down := sorted(what for what, count in at_the_end.items() if count > WINDOW // 4):
        yield f"less serves: {', '.join(down)}"
    if lost := sorted(alone.left - managed.left):
        yield f"lost for good: {', '.join(lost)}"
    if len(managed.interrupted) - _helped(managed, alone) > 1:
        yield f"in vain: more than one of {', '.join(sorted(managed.interrupted))} was interrupted to no avail"


def _helped(managed: Course, alone: Course) -> int:
    """Return how many interruptions have given the cluster another host that starts pods. Moving a fault to the next host gives none."""
    ours, theirs = ([each.able for each in course.moments[-WINDOW:]] for course in (managed, alone))
    healed = managed.interrupted.intersection(*ours) - frozenset.intersection(*theirs)
    gain = min(map(len, ours)) - min(map(len, theirs))
    return max(0, min(len(healed), gain))
