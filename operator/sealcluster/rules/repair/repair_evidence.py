"""Weigh the evidence for a reboot or a rebuild that no person has asked for. Pure.

Such a step needs three proofs: pods cannot start, the step discards what is to blame, and what still runs on the host can come back.
What was not observed proves nothing.
"""

import re
from collections.abc import Iterator, Sequence
from enum import Enum, auto

from sealcluster.core.etcd.quorum import etcd_state, may_vote
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.repair.symptoms import KUBELET, RUNTIME, Part, Symptom
from sealcluster.core.view import ClusterView
from sealcluster.rules.disruption.disruption import reason_to_keep_quorum
from sealcluster.rules.preflight.again import unfit_for_repair
from sealcluster.rules.registry.registry_tls import pull_service
from sealcluster.rules.repair.diagnosis import has_wrong_clock

CONFIRMED = 60.0
"""Seconds for which a host must have failed its tests before each step. The last test may be as old."""


class Blamed(Enum):
    """State of a host that an error blames. A reboot discards the first, and a rebuild discards all."""

    KERNEL = auto()
    """Its processes, locks, mounts and network devices."""
    DATABASE = auto()
    """That of containerd, which then cannot list its images."""
    IMAGES = auto()
    CHECKPOINT = auto()


_STUCK = r"no answer in \d+ s|device or resource busy"
"""A sandbox hangs, or the kernel holds on to something. A lack of files or memory is no sign: a drain would move the pod that takes them."""
_SIGNS = (
    (Part.POD, "", Blamed.KERNEL, _STUCK),
    (Part.POD_NETWORK, "", Blamed.KERNEL, _STUCK),
    (Part.POD_NETWORK, "", Blamed.KERNEL, r"already has an IP address different from|already exists but is not a bridge|exchange full"),
    (Part.POD, RUNTIME, Blamed.KERNEL, r"mkdir /sys/fs/cgroup\S*: (no space left on device|cannot allocate memory)"),
    (Part.POD, RUNTIME, Blamed.IMAGES, r"failed to stat parent: .*no such file|parent snapshot \S+ does not exist"),
    (Part.UNIT, RUNTIME, Blamed.DATABASE, r"invalid (database|page type|freelist page)|panic: freepages|Page expected to be"),
    # A checkpoint of another policy is intact: somebody has changed the kubelet's settings.
    (Part.UNIT, KUBELET, Blamed.CHECKPOINT, r"could not restore state from checkpoint(?!: configured policy)"),
)
"""Part, subject (empty: any), and what these words of its error blame."""
_IN_SETTINGS = re.compile(r"unknown flag|unrecognized feature gate|failed to load TOML|executable file not found|invalid sysctl key")
"""Errors about a setting of the host, which a reboot and a rebuild leave as it is."""
_LACKS_RUNTIME = re.compile(r"validate service connection|rpc error|containerd\.sock")


def is_confirmed(host: HostView) -> bool:
    """Return True if every test has had the same result for long enough, up to now."""
    return host.steady_for >= CONFIRMED and host.facts_age < CONFIRMED


def blamed_state(facts: HostFacts, symptom: Symptom) -> Blamed | None:
    """Return the state that the symptom's error blames, or None if nothing shows that a reboot or a rebuild would end it."""
    # A unit that has started anew and hangs again has accepted its settings, and waits for something outside itself.
    is_silent = symptom.part is Part.UNIT and symptom.subject in facts.silent_units
    if is_silent and not facts.unit_errors.get(symptom.subject) and not _fatal_error(facts, symptom):
        return Blamed.KERNEL
    words = _fatal_error(facts, symptom) or symptom.text
    for part, subject, blamed, pattern in _SIGNS:
        is_about_it = part is symptom.part and subject in ("", symptom.subject)
        if is_about_it and re.search(pattern, words):
            return blamed
    return None


def blames_settings(facts: HostFacts, symptom: Symptom) -> bool:
    """Return True if the symptom's error shows that neither a reboot nor a rebuild can end it."""
    return _IN_SETTINGS.search(_fatal_error(facts, symptom) or symptom.text) is not None


def _fatal_error(facts: HostFacts, symptom: Symptom) -> str:
    if symptom.part is not Part.UNIT or facts.next_boot is None:
        return ""
    return facts.next_boot.fatal_errors.get(symptom.subject, "")


def doubts(view: ClusterView, host: HostView, symptoms: Sequence[Symptom], *, rebuilds: bool) -> Iterator[str]:
    """Yield what is missing from the proof that all comes back after the step. The first of the `symptoms` is the cause."""
    assert host.facts is not None
    if has_wrong_clock(view, host):
        yield "its clock is wrong, so it might trust no certificate afterwards"
    yield from _doubts_about_units(host.facts, symptoms)
    yield from (check.message for check in unfit_for_repair(view, host))
    yield from _doubts_about_api(view, host, host.facts)
    if not reaches_a_registry(view, host):
        yield "no registry could give it its images again"
    if rebuilds and host.facts.next_boot is not None and host.facts.next_boot.was_adopted:
        yield "it was adopted, and may have images that no registry has"


def _doubts_about_units(facts: HostFacts, symptoms: Sequence[Symptom]) -> Iterator[str]:
    """Yield why containerd and the kubelet might start no pod after a boot."""
    boot = facts.next_boot
    if boot is None:
        yield "it has not reported whether its units would start again"
        return
    if KUBELET not in boot.enabled_units:
        yield f"{KUBELET}.service is not enabled"
    if RUNTIME not in boot.enabled_units:
        yield f"{RUNTIME}.service is not enabled"
    for unit, path in boot.unread_files.items():
        yield f"{path} has changed since {unit}.service started, which might not start again"
    if not boot.runtime_root:
        yield "containerd cannot read its configuration"
    if facts.content.containerd.breaks_at_restart:
        yield facts.content.containerd.complaint
    if facts.missing_resolver:
        yield f"{facts.missing_resolver} is missing"
    if facts.directory_failure:
        yield f"its pods could get no directories in {facts.directory_failure}"
    for symptom in symptoms[1:]:
        if _is_second_fault(facts, symptom):
            yield f"that would not end its other fault: {symptom.text}"


def _is_second_fault(facts: HostFacts, symptom: Symptom) -> bool:
    """Return True for a kubelet that ends with an error of its own, which neither containerd nor a checkpoint explains."""
    error = _fatal_error(facts, symptom)
    is_explained = _LACKS_RUNTIME.search(error) is not None or blamed_state(facts, symptom) is not None
    return symptom.subject == KUBELET and bool(error) and not is_explained


def _doubts_about_api(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[str]:
    """Yield why the API might not outlast a host that never returns, or might not tell the host its pods."""
    others = [other for other in view.joined_control_plane if other.name != host.name]
    if not view.cluster.reachable:
        voters = len(etcd_state(view).voters) or len(others) + 1
        brings_quorum = not may_vote(host) and 2 * (sum(map(may_vote, others)) + 1) > voters
        if not brings_quorum:
            yield "no API server answers, and nothing shows that this would bring one back"
        return
    if may_vote(host) and (wait := reason_to_keep_quorum(view, host)):
        yield f"the API still serves, and to do so without this host it needs {wait}"
    serving = (other for other in others if other.name in view.cluster.ready_control_plane and not other.set_aside)
    if not any((other.node_ip, view.spec.endpoint.port) in facts.answers for other in serving):
        yield "it reaches no API server on another host"


def reaches_a_registry(view: ClusterView, host: HostView) -> bool:
    """Return True if this very host has connected to a filled registry of the cluster at its last observation."""
    answers = host.facts.answers if host.facts else frozenset()
    unit, port = pull_service(view.spec, view.state)
    reached = (each.facts for each in (*view.registry_hosts, *view.registry_copies) if (each.node_ip, port) in answers)
    answering = (facts for facts in reached if facts is not None and unit not in (*facts.silent_units, *facts.pending_tests))
    return any(facts.units.get(unit) == "active" and not facts.registry_empty for facts in answering)
