"""Find the first cause of what does not work. Pure.

No action waits for a diagnosis, so it cannot hold back what would fix it. `rules.repair.treatment` decides the repairs.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from sealcluster.core.host_view import HostView
from sealcluster.core.repair.symptoms import Part, Symptom
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import UPKEEP
from sealcluster.core.view import ClusterView
from sealcluster.rules.disruption.disruption import is_stopping
from sealcluster.rules.disruption.refused_pods import WAY_OUT
from sealcluster.rules.hosts.missing_data import remedy_for_missing_data

WRONG_CLOCK = 300.0
"""Seconds by which a wrong clock differs. Kubernetes dates new certificates back by as much."""
_SUSPENDING = frozenset({Activity.DELETION, Activity.RESTORE, Activity.REBUILD})
"""What stops the parts of a cluster on purpose."""
_JUDGED = UPKEEP.also_during(Activity.MISSING_DATA)
_SET_CLOCK = "set the clock, and run a time service such as chrony"


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """The first cause on one host. Without a host, it is that of the control plane as a whole."""

    host: str
    symptom: Symptom

    def __str__(self) -> str:
        return f"{self.host}: {self.symptom.text}" if self.host else self.symptom.text


def diagnoses(view: ClusterView) -> tuple[Diagnosis, ...]:
    """Return the first cause on each sick host. Those of the control plane come first, because workers depend on it."""
    if not view.initialized or view.activities & _SUSPENDING:
        return ()
    true_time = _true_time(view)
    of_control_plane = [found for host in view.control_plane if (found := _diagnose(view, host, true_time))]
    of_workers = [found for host in view.workers if (found := _diagnose(view, host, true_time))]
    of_control_plane.sort(key=lambda found: (found.symptom.part.value, found.symptom.subject))  # the others may need that host's etcd
    return (*of_control_plane, *_of_whole_cluster(view), *of_workers)


def _diagnose(view: ClusterView, host: HostView, true_time: float) -> Diagnosis | None:
    """Return the first cause on a host. One that is out of service, or that does not answer, is not judged."""
    if host.facts is None or not _JUDGED.allows(host):
        return None
    # Our own work unmounts nothing, and the journal that shows the host's join may be on the missing disk.
    if unmounted := next((symptom for symptom in host.symptoms if symptom.part is Part.MOUNT), None):
        return Diagnosis(host.name, replace(unmounted, remedy=remedy_for_missing_data(view, host)))
    found = own_symptoms(view, host)
    offset = view.clock_of(host) - true_time
    if abs(offset) > WRONG_CLOCK:
        found.append(Symptom(Part.CLOCK, "", f"its clock is {_describe(offset)}", _SET_CLOCK))
    if not found or not view.joined(host) or is_stopping(view, host):
        return None
    return Diagnosis(host.name, min(found, key=lambda symptom: symptom.part.value))


def own_symptoms(view: ClusterView, host: HostView) -> list[Symptom]:
    """Return the host's symptoms, without those for which our own work, the API or the network's DaemonSet is to blame."""
    if host.activities:  # an update, a move or a repair stops the kubelet and the static pods on purpose
        stopped = {unit for unit, state in host.facts.units.items() if state == "inactive"} if host.facts else set()
        parts = (Part.DISK, Part.UNIT, Part.DIRECTORY, Part.POD, Part.PROXY, Part.REGISTRY, Part.UNANSWERED)
        return [symptom for symptom in host.symptoms if symptom.part in parts and symptom.subject not in stopped]
    lacks_agent = not view.cluster.reachable or host.name in view.network.without_agent
    return [symptom for symptom in host.symptoms if symptom.part is not Part.POD_NETWORK or not lacks_agent]


def _of_whole_cluster(view: ClusterView) -> Iterator[Diagnosis]:
    """Yield a diagnosis for each component of which no instance works, and for an API that admits no pod."""
    for name, refusal in view.cluster.stale_leases.items():
        text = f"no {name} renews its Lease: {refusal}" if refusal else f"no {name} renews its Lease"
        remedy = "fix or delete what refuses the write" if refusal else f"read the log of {name} on the control-plane hosts"
        yield Diagnosis("", Symptom(Part.LEASE, name, text, f"{remedy}; {WAY_OUT}"))
    if view.cluster.pod_refusal:
        text = f"the API server admits no pod: {view.cluster.pod_refusal}"
        yield Diagnosis("", Symptom(Part.ADMISSION, "", text, f"fix or delete what refuses the write; {WAY_OUT}"))


def _true_time(view: ClusterView) -> float:
    """Return the median of the hosts' clocks and ours, which may be the wrong one. Ours decides a tie, except against a single host."""
    clocks = [view.clock_of(host) for host in view.desired_hosts if host.facts is not None]
    if len(clocks) == 1:
        return clocks[0]
    clocks = sorted([*clocks, view.now])
    middle = (clocks[(len(clocks) - 1) // 2], clocks[len(clocks) // 2])
    return min(middle, key=lambda clock: abs(clock - view.now))


def has_wrong_clock(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's clock differs too much from the others."""
    return abs(view.clock_of(host) - _true_time(view)) > WRONG_CLOCK


def clock_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning if the hosts' clocks differ from ours together, so that nobody can tell which is wrong."""
    offset = _true_time(view) - view.now
    if view.initialized and abs(offset) > WRONG_CLOCK:
        yield f"the hosts' clocks are {_describe(offset)}, by the clock of the machine that runs SealCluster: {_SET_CLOCK}"


def _describe(offset: float) -> str:
    """Return words such as ``about 3 hours behind``. They are coarse, so that they do not change with every measurement."""
    size, unit = next(each for each in ((86400, "days"), (3600, "hours"), (60, "minutes")) if abs(offset) >= 2 * each[0])
    return f"about {abs(offset) / size:.0f} {unit} {'ahead' if offset > 0 else 'behind'}"
