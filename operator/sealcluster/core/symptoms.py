"""The tests that a joined host fails, from its own facts alone. Pure.

No partition and no other host can cause such a failure, except that static pods need the other members of etcd, and that
the pod network needs its DaemonSet.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import Enum, auto

from sealcluster.core.facts import HostFacts
from sealcluster.core.paths import MANIFESTS

LASTING = 30.0
"""Seconds for which every observation must show a symptom before it counts. A restart or a busy moment is over by then."""
RUNTIME, SHIM, KUBELET = "containerd", "image-cri-shim", "kubelet"
STATIC_PODS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
"""The static pods of the control plane, in the order in which they need each other."""


class Part(Enum):
    """What has failed its test. Each part needs those before it, so the first one that fails is the cause."""

    MOUNT = auto()
    DISK = auto()
    CLOCK = auto()
    UNIT = auto()
    RESOLVER = auto()
    POD = auto()
    MANIFEST = auto()
    STATIC_POD = auto()
    POD_NETWORK = auto()
    LEASE = auto()
    ADMISSION = auto()


REPAIRABLE = (Part.UNIT, Part.POD, Part.POD_NETWORK)
"""The parts that a restart, a reboot or a rebuild may repair. Static pods crash for causes that survive these."""


@dataclass(frozen=True, slots=True)
class Symptom:
    """One failed test. It stays the same symptom while its words change."""

    part: Part
    subject: str
    """The unit, the static pod or the pod network; empty for other parts."""
    text: str = field(compare=False)
    remedy: str = field(compare=False)


def symptoms(facts: HostFacts) -> Iterator[Symptom]:
    """Yield the symptoms of a joined host, the cause before what follows from it."""
    if facts.unwritable:
        remedy = "read the kernel's log (dmesg), repair the disk or its file system, and reboot the host"
        yield Symptom(Part.DISK, "", f"the disk is not writable at {', '.join(facts.unwritable)}", remedy)
    for unit in (RUNTIME, SHIM, KUBELET):
        if text := unit_failure(facts, unit):
            yield Symptom(Part.UNIT, unit, text, f"read its log on the host: journalctl -u {unit}")
    if facts.missing_resolver:
        text = f"the kubelet starts no pod without {facts.missing_resolver}, which is missing"
        yield Symptom(Part.RESOLVER, "", text, "restore that file, or start the service that writes it")
    if facts.pod_failure:
        yield Symptom(Part.POD, RUNTIME, f"a pod cannot start: {facts.pod_failure}", f"read the log on the host: journalctl -u {RUNTIME}")
    for pod in STATIC_PODS:
        if f"{pod}.yaml" in facts.damaged_manifests:
            yield Symptom(Part.MANIFEST, pod, f"{MANIFESTS}/{pod}.yaml is damaged", "see the condition Drifted")
        elif crash := facts.pod_crashes.get(pod):
            yield Symptom(Part.STATIC_POD, pod, crash, f"read its log on the host: crictl logs $(crictl ps -a -q -l --name {pod})")
    if facts.pod_network_failure:
        remedy = "check /etc/cni/net.d on the host, and the log of the pod network's pod there"
        yield Symptom(Part.POD_NETWORK, "the pod network", f"a pod gets no network: {facts.pod_network_failure}", remedy)


def unit_failure(facts: HostFacts, unit: str) -> str:
    """Return how a unit fails, with its last error; empty if it works or does not exist."""
    state = facts.units.get(unit)
    if state == "activating":  # systemd never calls a unit failed that it restarts for ever
        what = "does not stay up"
    elif state == "failed" or (state == "inactive" and unit != SHIM):  # an adopted cluster may do without the shim
        what = f"is {state}"
    elif state == "active" and unit in facts.silent_units:
        what = "runs but does not answer"
    elif state == "active" and unit in facts.unit_errors:
        what = "does not stay up"
    else:
        return ""
    error = facts.unit_errors.get(unit)
    return f"{unit}.service {what}: {error}" if error else f"{unit}.service {what}"
