"""What the scenarios of restores and other requests share."""

import re

from sealcluster.api import RESTORE_ANNOTATION, SNAPSHOT_ANNOTATION, SealClusterStatus
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sealcluster.status.builder import status_of

MINUTE = 60.0


def annotate(sim, annotations):
    """Replace all annotations."""
    sim.submit(sim.desired.spec, annotations=annotations)


async def snapshot(sim, host="m1"):
    """Let all control-plane hosts take a snapshot. Returns the name of this host's."""
    machines = [sim.machine(str(h.name)) for h in sim.desired.spec.control_plane()]
    before = [machine.snapshots for machine in machines]
    annotate(sim, {**sim.desired.annotations, SNAPSHOT_ANNOTATION: str(sim.model.now())})
    await sim.until(lambda _: all(m.snapshots != old for m, old in zip(machines, before, strict=True)))
    return f"{host}/{sim.machine(host).snapshots[0].revision}"


def snapshot_of(sim, version, host="m1"):
    """Name of the host's newest snapshot of this Kubernetes version."""
    return f"{host}/{next(s.revision for s in sim.machine(host).snapshots if s.version == version)}"


async def restore(sim, request):
    """Ask for a restore and wait until all members have joined."""
    annotate(sim, {RESTORE_ANNOTATION: request})
    await sim.until(lambda r: r.view.state.restore.request == request and not r.view.state.restore.running)
    assert not sim.last.view.state.restore.aborted, sim.why()


async def stalled(sim, text):
    """Wait until the condition Stalled has this text. Returns its message."""
    report = await sim.until(lambda r: r.conditions[C.STALLED].status is ConditionStatus.TRUE and text in r.conditions[C.STALLED].message)
    return report.conditions[C.STALLED].message


def command_in(message):
    """The annotations that the command in this message sets."""
    return dict(re.findall(r"(sealcluster\.io/\S+?)=([^\s;]+)", message))


def way(message, words):
    """The annotations of the way with these words, among those that the message offers."""
    return command_in(message[message.index(words) :].partition(";")[0])


def shown(sim, annotation):
    """Values and states of this annotation in `status.requests`."""
    requests = status_of(sim.last, SealClusterStatus()).requests or ()
    return [(r.value, str(r.state)) for r in requests if r.annotation == annotation]


def write(sim, key):
    """A client writes to the cluster's API."""
    sim.kube.nodes["m1"].labels[key] = "yes"


def has(sim, key):
    """True if the cluster's API has what `write` wrote."""
    return key in sim.kube.nodes["m1"].labels
