"""The tests that a joined host fails, from its own facts alone. Pure.

No partition and no other host can cause such a failure, except that static pods need the other members of etcd, that
the pod network needs its DaemonSet, and that kube-proxy needs an API server.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import Enum, auto

from sealcluster.core.facts import HostFacts
from sealcluster.core.paths import MANIFESTS, PULL_UNIT

LASTING = 30.0
"""Seconds for which every observation must show a symptom before it counts. A restart or a busy moment is over by then."""
RUNTIME, SHIM, KUBELET = "containerd", "image-cri-shim", "kubelet"
STATIC_PODS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
"""The static pods of the control plane, in the order in which they need each other."""
KUBE_PROXY = "kube-proxy"
REGISTRIES = ("registry", PULL_UNIT)
DISK_TEST, DIRECTORY_TEST, POD_TEST, POD_NETWORK_TEST = "disk", "directories", "pod", "pod-network"
"""Names in `HostFacts.pending_tests`. The other tests have the name of their unit or container."""
NO_ANSWER_YET = "no answer yet"
_DISK_REMEDY = "read the kernel's log (dmesg), repair the disk or its file system, and reboot the host"
_DIRECTORY_REMEDY = "delete files on that file system or enlarge it (df -h and df -i show what has run out), or make the directory writable"


class Part(Enum):
    """What has failed its test. Each part needs those before it, so the first one that fails is the cause."""

    MOUNT = auto()
    DISK = auto()
    CLOCK = auto()
    UNIT = auto()
    RESOLVER = auto()
    DIRECTORY = auto()
    """Where the kubelet keeps the data and the logs of each pod. It reports no pressure for a disk that has only the logs."""
    POD = auto()
    MANIFEST = auto()
    STATIC_POD = auto()
    PROXY = auto()
    """A worker's load balancer, or kube-proxy."""
    POD_NETWORK = auto()
    REGISTRY = auto()
    """A registry that hangs. The kernel accepts its connections, so pulls do not go on to a copy."""
    UNANSWERED = auto()
    """Any part whose test has no answer yet. The host may only be slow, so it gets no repair, but it has not passed either."""
    LEASE = auto()
    ADMISSION = auto()


REPAIRABLE = (Part.UNIT, Part.POD, Part.PROXY, Part.POD_NETWORK, Part.REGISTRY)
"""The parts that a restart, a reboot or a rebuild may repair. Static pods crash for causes that survive these."""
ONLY_RESTARTED = (Part.PROXY, Part.REGISTRY)
"""Those of them that are never a reason to interrupt the host."""
NEEDED_BY_PODS = frozenset({Part.MOUNT, Part.DISK, Part.UNIT, Part.RESOLVER, Part.DIRECTORY, Part.POD, Part.PROXY, Part.POD_NETWORK})
"""The parts without which a new pod does not start, or reaches no new Service."""


@dataclass(frozen=True, slots=True)
class Symptom:
    """One failed test. It stays the same symptom while its words change."""

    part: Part
    subject: str
    """The unit, the container, the pod network or the unanswered test; empty for other parts."""
    text: str = field(compare=False)
    remedy: str = field(compare=False)


def symptoms(facts: HostFacts) -> Iterator[Symptom]:
    """Yield the symptoms of a joined host, the cause before what follows from it."""
    yield from _of_machine(facts)
    if facts.pod_failure and POD_TEST not in facts.pending_tests:
        yield _of_test(facts, POD_TEST)
    for pod in STATIC_PODS:
        if f"{pod}.yaml" in facts.damaged_manifests:
            yield Symptom(Part.MANIFEST, pod, f"{MANIFESTS}/{pod}.yaml is damaged", "see the condition Drifted")
        elif crash := facts.pod_crashes.get(pod):
            yield Symptom(Part.STATIC_POD, pod, crash, _read_container_log(pod))
        elif pod in facts.silent_containers:
            yield _of_test(facts, pod)
    yield from (_of_test(facts, name) for name in facts.silent_containers if name not in STATIC_PODS)
    pending_containers = set(facts.pending_tests) - {DISK_TEST, DIRECTORY_TEST, RUNTIME, KUBELET, POD_TEST, POD_NETWORK_TEST, *REGISTRIES}
    may_have_another_cause = facts.silent_containers or pending_containers  # such as a load balancer that hangs
    if facts.misses_service_changes and not may_have_another_cause:
        text = ": ".join(filter(None, ("kube-proxy does not follow changes of Services", facts.proxy_error)))
        yield Symptom(Part.PROXY, KUBE_PROXY, text, _read_container_log(KUBE_PROXY))
    if facts.pod_network_failure and POD_NETWORK_TEST not in facts.pending_tests:
        yield _of_test(facts, POD_NETWORK_TEST)
    yield from (_of_test(facts, unit) for unit in REGISTRIES if unit in facts.silent_units)
    for test in facts.pending_tests:
        feared = _of_test(facts, test)
        yield Symptom(Part.UNANSWERED, test, f"{feared.text} (the host may only be slow)", feared.remedy)


def starts_no_pod(facts: HostFacts | None) -> bool:
    """Return True if the host's last test pod has failed, however recently."""
    if facts is None:
        return False
    results = {POD_TEST: facts.pod_failure, POD_NETWORK_TEST: facts.pod_network_failure}
    return any(words and test not in facts.pending_tests for test, words in results.items())


def has_passed_pod_test(facts: HostFacts) -> bool:
    """Return True if the test pod of these facts has started, and nothing else that pods need has failed beside it."""
    is_pending = POD_TEST in facts.pending_tests or POD_NETWORK_TEST in facts.pending_tests
    return not is_pending and not any(symptom.part in NEEDED_BY_PODS for symptom in symptoms(facts))


def _of_machine(facts: HostFacts) -> Iterator[Symptom]:
    """Yield the symptoms of what every pod needs: the disk, the units, the resolver and its directories."""
    if facts.unwritable:
        yield Symptom(Part.DISK, "", f"the disk is not writable at {', '.join(facts.unwritable)}", _DISK_REMEDY)
    elif facts.has_silent_disk:
        yield _of_test(facts, DISK_TEST)
    for unit in (RUNTIME, SHIM, KUBELET):
        if text := unit_failure(facts, unit):
            yield Symptom(Part.UNIT, unit, text, f"read its log on the host: journalctl -u {unit}")
    if facts.missing_resolver:
        text = f"the kubelet starts no pod without {facts.missing_resolver}, which is missing"
        yield Symptom(Part.RESOLVER, "", text, "restore that file, or start the service that writes it")
    if facts.directory_failure:
        yield Symptom(Part.DIRECTORY, "", f"the kubelet can make no directory for a pod in {facts.directory_failure}", _DIRECTORY_REMEDY)
    elif facts.has_silent_directory:
        yield _of_test(facts, DIRECTORY_TEST)


def _of_test(facts: HostFacts, test: str) -> Symptom:
    """Return the symptom of a host that fails this timed test."""
    if test == DISK_TEST:
        return Symptom(Part.DISK, "", "the disk of /var/lib does not answer", _DISK_REMEDY)
    if test == DIRECTORY_TEST:
        return Symptom(Part.DIRECTORY, "", "the disk with the data or the logs of pods does not answer", _DISK_REMEDY)
    if test == POD_TEST:
        return Symptom(Part.POD, RUNTIME, f"a pod cannot start: {facts.pod_failure}", f"read the log on the host: journalctl -u {RUNTIME}")
    if test == POD_NETWORK_TEST:
        remedy = "check /etc/cni/net.d on the host, and the log of the pod network's pod there"
        return Symptom(Part.POD_NETWORK, "the pod network", f"a pod gets no network: {facts.pod_network_failure}", remedy)
    if test in (RUNTIME, KUBELET, *REGISTRIES):
        part = Part.REGISTRY if test in REGISTRIES else Part.UNIT
        return Symptom(part, test, f"{test}.service runs but does not answer", f"read its log on the host: journalctl -u {test}")
    part = Part.STATIC_POD if test in STATIC_PODS else Part.PROXY
    return Symptom(part, test, f"{test} runs but does not answer", _read_container_log(test))


def _read_container_log(name: str) -> str:
    return f"read its log on the host: crictl logs $(crictl ps -a -q -l --name {name})"


def unit_failure(facts: HostFacts, unit: str) -> str:
    """Return how a unit fails, with its last error; empty if it works or does not exist."""
    state = facts.units.get(unit)
    not_up = "has not finished starting" if unit in facts.starting_units else "does not stay up"
    if state == "activating":  # systemd never calls a unit failed that it restarts for ever
        what = not_up
    elif state == "failed" or (state == "inactive" and unit != SHIM):  # an adopted cluster may do without the shim
        what = f"is {state}"
    elif state == "active" and unit in facts.silent_units:
        what = "runs but does not answer"
    elif state == "active" and unit in facts.unit_errors:
        what = not_up
    else:
        return ""
    error = facts.unit_errors.get(unit)
    return f"{unit}.service {what}: {error}" if error else f"{unit}.service {what}"
