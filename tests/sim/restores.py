"""What the scenarios of restores and other requests share."""

import re

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION, SealClusterStatus
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sealcluster.status.builder import status_of

MINUTE = 60.0


def annotate(life, annotations):
    """Replace all annotations."""
    life.sim.wish(life.sim.desired.spec, annotations=annotations)


async def snapshot(life, host="m1"):
    """Let all control-plane hosts take a snapshot. Returns the name of this host's."""
    machines = [life.machine(str(h.name)) for h in life.sim.desired.spec.control_plane()]
    before = [machine.snapshots for machine in machines]
    annotate(life, {**life.sim.desired.annotations, SNAPSHOT_ANNOTATION: str(life.world.now())})
    await life.until(lambda _: all(m.snapshots != old for m, old in zip(machines, before, strict=True)))
    return f"{host}/{life.machine(host).snapshots[0].revision}"


def snapshot_of(life, version, host="m1"):
    """Name of the host's newest snapshot of this Kubernetes version."""
    return f"{host}/{next(s.revision for s in life.machine(host).snapshots if s.version == version)}"


async def restore(life, request):
    """Ask for a restore and wait until all members have joined."""
    annotate(life, {RESTORE_ANNOTATION: request})
    await life.until(lambda r: r.view.state.restore.request == request and not r.view.state.restore.running)
    assert not life.last.view.state.restore.aborted, life.why()


async def stalled(life, text):
    """Wait until the condition Stalled has this text. Returns its message."""
    report = await life.until(lambda r: r.conditions[C.STALLED].status is ConditionStatus.TRUE and text in r.conditions[C.STALLED].message)
    return report.conditions[C.STALLED].message


def command_in(message):
    """The annotations that the command in this message sets."""
    return dict(re.findall(r"(sealcluster\.io/\S+?)=([^\s;]+)", message))


def shown(life, annotation):
    """Values and states of this annotation in `status.requests`."""
    requests = status_of(life.last, SealClusterStatus()).requests or ()
    return [(r.value, str(r.state)) for r in requests if r.annotation == annotation]


def write(life, key):
    """A client writes to the cluster's API."""
    life.kube.nodes["m1"].labels[key] = "yes"


def has(life, key):
    """True if the cluster's API has what `write` wrote."""
    return key in life.kube.nodes["m1"].labels
