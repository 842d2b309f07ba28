"""Decides which host probes the pod network when, and remembers the outcomes for `core.network.pod_network` to judge."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from ipaddress import ip_address, ip_network
from typing import NamedTuple

from sealcluster.api import SealClusterSpec
from sealcluster.api.scalars import is_ipv4
from sealcluster.core.cluster_facts import ClusterFacts
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB, NETWORK_CHANGING_JOBS
from sealcluster.core.network.network_facts import COREDNS, KUBE_PROXY, Canary, NetworkObjects, NetworkQuery, Outcome, PodProbe, UnreadyPod
from sealcluster.core.network.pod_network import Finding, NetworkEvidence, NetworkVerdict, Target, is_missing, judge
from sealcluster.core.safety.activities import running_restore
from sealcluster.core.state import StateRecord
from sealcluster.pki.leaf_certificates import service_address

ROUTINE = 40.0
"""Seconds after which a host's next observation includes a probe, and the API's objects are read again."""
RECHECK = 1.0
"""Seconds between probes of a host whose last one failed, in a network that has worked."""
RECHECK_STARTING = 0.5
"""The same in a network that is starting."""
FAILURES = 3
"""Failures in a row from which one can be lasting."""
PATIENCE = 10.0
"""Seconds for which these must go on in a network that has worked."""
PATIENCE_STARTING = 60.0
"""The same after a change: pods back off while they wait for one another."""
PATIENCE_WITHOUT_ERROR = 120.0
"""The same for a pod that is not ready and has no error. It may be pulling its image."""
DNS_START = 15.0
"""Seconds after the first Node has become Ready for which probes wait for cluster DNS. After that, they may tell why it does not start."""
NODES_PER_SECOND = 100
"""Reading the objects may list a pod for each Node, so it is repeated at most at this rate."""
PROBED_DNS_PODS = 2
_MISSING = ("", "")
"""Stands for the missing DaemonSet among the (DaemonSet, Node) of unready pods."""


@dataclass(slots=True)
class _Streak:
    """Failures of one thing in a row."""

    since: float
    count: int = 0
    lasting: bool = False
    passed: bool = False
    """True if a crashing pod was ready at the last observation. It is so for a moment after each restart."""


@dataclass(slots=True)
class _Host:
    """What is known of one joined host that answers. It is dropped when the host changes."""

    identity: int
    """Hash of its boot, its addresses and its jobs that restart something."""
    addresses: frozenset[str]
    changed_at: float
    probed_at: float = float("-inf")
    findings: tuple[Finding, ...] = ()
    streaks: dict[str, _Streak] = field(default_factory=dict)
    """By the key of the finding."""
    misses_changes: bool = False
    is_suspected: bool = False
    """True if another host has begun to fail to reach it since its last probe. Only its own probe tells which end is broken."""

    @property
    def cut_off_since(self) -> float:
        """Return since when none of its probes of other hosts has been answered; minus infinity if one is."""
        remote = [finding for finding in self.findings if finding.destination and not finding.of_pods]
        all_unanswered = all(finding.outcome in (Outcome.SILENT, Outcome.UNROUTED) for finding in remote)
        if not remote or not all_unanswered:
            return float("-inf")
        return max(self.streaks[finding.address].since for finding in remote)


@dataclass(frozen=True, slots=True)
class Probe:
    """A query, and what its addresses stand for: the kind of target, and its host."""

    query: NetworkQuery
    targets: Mapping[str, tuple[Target, str]]


class _Inputs(NamedTuple):
    """What decides on which hosts the network should work."""

    spec: SealClusterSpec
    state: StateRecord
    cluster: ClusterFacts
    built_in: bool


class NetworkMonitor:
    """Collects the evidence on one cluster's pod network.

    Like all observations, it can be lost at any time. Times are monotonic seconds.
    """

    __slots__ = (
        "_established", "_hosts", "_inputs", "_objects", "_objects_at", "_places", "_pods", "_probed_at", "_ring",
        "_unreached", "_verdict", "_without_hosts_at", "changing", "conclusive",
    )  # fmt: skip

    def __init__(self) -> None:
        self.changing = False
        """True while the engine changes the cluster, and shortly after."""
        self.conclusive = False
        """True for a command that observes once: it takes a probe's own repetitions as proof."""
        self._inputs: _Inputs | None = None
        self._ring: list[str] = []
        """The hosts whose network should work, in the order in which they choose their peers."""
        self._places: dict[str, int] = {}
        self._hosts: dict[str, _Host] = {}
        self._objects: NetworkObjects | None = None
        self._objects_at = self._probed_at = float("-inf")
        self._without_hosts_at = float("-inf")
        """When the objects were last read while no host was in service."""
        self._pods: dict[tuple[str, str], _Streak] = {}
        self._unreached: Mapping[str, str] = {}
        """By host, why an API server does not reach its kubelet."""
        self._established = False
        """True once the network was seen to work, until a host is added or changes."""
        self._verdict: NetworkVerdict | None = None

    def follow(self, spec: SealClusterSpec, state: StateRecord, cluster: ClusterFacts, *, built_in: bool) -> None:
        """Take the present spec, records and Nodes, which decide whose network should work."""
        before = self._inputs
        inputs = _Inputs(spec, state, cluster, built_in)
        if before is not None and all(new is old for new, old in zip(inputs, before, strict=True)):
            return
        self._inputs = inputs
        self._verdict = None
        if before is not None and before.state.restore != state.restore:
            self._forget_probes()
        if before is not None and before.built_in != built_in:
            self._established = False
        ring = sorted(_hosts_in_service(spec, state, cluster))
        if ring == self._ring:
            return
        if not self._places.keys() >= set(ring):  # the network has yet to work on a new host
            self._established = False
        for name in self._places.keys() - set(ring):
            self._forget_probe(name)
        self._ring = ring
        self._places = {name: place for place, name in enumerate(ring)}

    def _forget_probes(self) -> None:
        """Forget the outcomes of all probes, and the network's objects."""
        for name in self._hosts:
            self._forget_probe(name)
        self._objects = None
        self._pods = {}
        self._established = False

    def _forget_probe(self, name: str) -> None:
        """Forget the outcome of one host's probe, but not its identity and addresses."""
        if (host := self._hosts.get(name)) is not None:
            self._hosts[name] = _Host(host.identity, host.addresses, host.changed_at)

    @property
    def hosts_in_service(self) -> list[str]:
        """The hosts that answer, and whose network should work."""
        return [name for name in self._ring if name in self._hosts]

    def saw_kubelets(self, unreached: Mapping[str, str]) -> None:
        """Record, by host, why an API server keeps failing to reach its kubelet."""
        if unreached != self._unreached:
            self._unreached = unreached
            self._verdict = None

    # --- the API's objects -------------------------------------------------------------------------------------
    def objects_due(self, now: float) -> bool:
        """Return True if the next observation of the cluster's API has to read the network's objects."""
        if self._inputs is None or not self._inputs.cluster.nodes:
            return False
        age = now - self._objects_at
        if self._objects is None or self.conclusive:
            return True
        if age < len(self._ring) / NODES_PER_SECOND:
            return False
        if not self._established or self._pods or any(self._suspects()):
            return True
        if not self._inputs.cluster.dns_ready:
            return True
        if any(host.misses_changes for host in self._hosts.values()):  # somebody may have changed or deleted the canary
            return True
        return age >= ROUTINE and self._probed_at > self._objects_at

    def saw_objects(self, objects: NetworkObjects, now: float) -> None:
        """Record the network's objects as they were at `now`, and count the failures of its pods."""
        assert self._inputs is not None
        self._objects = objects
        self._objects_at = now
        if not self._ring:
            self._without_hosts_at = now
        self._verdict = None
        patience_by_pod = {}
        for pod in (*objects.unready_pods, *objects.failing_dns_pods):
            if self._should_be_ready(pod):
                patience_by_pod[pod.daemon_set, pod.node] = self._patience if pod.error else PATIENCE_WITHOUT_ERROR
        if is_missing(objects, built_in=self._inputs.built_in):
            patience_by_pod[_MISSING] = PATIENCE
        for key, streak in list(self._pods.items()):
            is_ready = key not in patience_by_pod
            has_recovered = is_ready and (streak.passed or not self._established)
            if has_recovered:
                del self._pods[key]
            streak.passed = is_ready
        for key, patience in patience_by_pod.items():
            self._count_failure(self._pods.setdefault(key, _Streak(now)), now, patience)

    def _should_be_ready(self, pod: UnreadyPod) -> bool:
        """Return True if the pod should be ready. On a Node that is not Ready, only its own error can be the cause."""
        assert self._inputs is not None
        entry = self._inputs.state.inventory.get(pod.node)
        if entry is None:
            return False
        if pod.node in self._places or self._is_dns_in_update(pod):
            return True
        return bool(pod.error) and not drained_for(entry) and not entry.has_begun_to_leave

    def _is_dns_in_update(self, pod: UnreadyPod) -> bool:
        """Return True for a crashing pod of CoreDNS on a Ready host that is updated without a drain. It may be the only host."""
        assert self._inputs is not None
        entry, node = self._inputs.state.inventory.get(pod.node), self._inputs.cluster.nodes.get(pod.node)
        if pod.daemon_set != COREDNS or entry is None or node is None:
            return False
        return bool(pod.error) and drained_for(entry) is Purpose.UPDATE and node.ready

    @property
    def _patience(self) -> float:
        """The seconds for which failures must go on before they count as lasting."""
        return PATIENCE if self._established and not self.changing else PATIENCE_STARTING

    def _count_failure(self, streak: _Streak, now: float, patience: float) -> None:
        """Add a failure to the streak, and mark it as lasting once it has gone on for long enough."""
        streak.count += 1
        enough = streak.count >= FAILURES and now - streak.since >= patience
        at_once = self.conclusive and patience < PATIENCE_WITHOUT_ERROR
        if enough or at_once:
            streak.lasting = True

    # --- probes ------------------------------------------------------------------------------------------------
    def probe_for(self, name: str, now: float) -> Probe | None:
        """Return what this host has to probe with its next observation; None if nothing is due."""
        if self._inputs is None or self._objects is None or name not in self._places:
            return None
        if not self._is_probe_due(name, now) or self._waits_for_pods(name):
            return None
        network = self._inputs.spec.network
        targets = dict(self._remote_targets(name))
        service = service_address(network.services)
        dns_name = f"kubernetes.default.svc.{network.dns_domain}"
        query = NetworkQuery(tuple(targets), service, self._dns_address, dns_name, self._objects.policy_namespaces, self._canary(now))
        targets[service] = Target.SERVICE, ""
        if query.dns:
            targets[self._objects.dns_address] = Target.DNS, ""
        return Probe(query, targets)

    def should_serve_pods(self, name: str) -> bool:
        """Return True if the host is in service, and a test pod would not just be too early for the network's own pods."""
        return name in self._places and (self._objects is None or not self._waits_for_pods(name))

    def _canary(self, now: float) -> Canary | None:
        """Return the canary if every host has had the time to learn one of its ports."""
        assert self._inputs is not None and self._objects is not None
        canary = self._objects.canary
        if canary is None or not canary.address or len(canary.ports) < 2:
            return None
        is_wanted = self._inputs.spec.checks.services and KUBE_PROXY in self._objects.daemon_sets
        may_have_changed_twice = self.conclusive and now - self._objects_at >= ROUTINE  # by an operator beside this command
        return canary if is_wanted and not may_have_changed_twice else None

    def _is_probe_due(self, name: str, now: float) -> bool:
        """Return True unless the host has a recent probe that needs no repetition yet."""
        host = self._hosts.get(name)
        if host is None or now - host.probed_at >= ROUTINE:
            return True
        return self.conclusive or host.misses_changes or host.is_suspected or self._needs_another(name, now)

    @property
    def _dns_address(self) -> str:
        """The address of cluster DNS, while that has a ready pod. Another condition reports when it has none."""
        assert self._inputs is not None and self._objects is not None
        return self._objects.dns_address if self._inputs.cluster.dns_ready else ""

    def _waits_for_pods(self, name: str) -> bool:
        """Return True while the network is starting and its pod on this host, or the first one of cluster DNS, is not ready.

        A probe would then only wait for its timeouts, or have to be repeated.
        """
        assert self._objects is not None
        has_unready_pod = any((daemon_set, name) in self._pods for daemon_set in self._objects.daemon_sets)
        has_just_begun = self.changing and self._objects_at - self._without_hosts_at < DNS_START
        is_dns_starting = has_just_begun and self._waits_for_dns
        return (has_unready_pod or is_dns_starting) and not self._established

    def _remote_targets(self, name: str) -> Iterator[tuple[str, tuple[Target, str]]]:
        """Yield a few addresses on other hosts: both neighbours in the ring, the host opposite, and DNS pods."""
        assert self._objects is not None
        place = self._places[name]
        size = len(self._ring)
        for distance in (1, -1, size // 2):
            peer = self._ring[(place + distance) % size]
            if peer == name:
                continue
            if address := self._own_pod_address(peer):
                yield address, (Target.PEER, peer)
        pods = [(address, node) for address, node in self._objects.dns_pods if node != name and node in self._places]
        for number in range(min(PROBED_DNS_PODS, len(pods))):
            address, node = pods[(place + number) % len(pods)]
            yield address, (Target.DNS_POD, node)

    def _own_pod_address(self, name: str) -> str | None:
        """Return the address of the host's tunnel or bridge, or None. It is the first or second of its pod subnet."""
        assert self._inputs is not None
        host = self._hosts.get(name)
        node = self._inputs.cluster.nodes[name]
        first = node.pod_subnet.partition("/")[0]
        prefix, _, last_octet = first.rpartition(".")
        if host is None or not last_octet.isdecimal():
            return None
        second = f"{prefix}.{int(last_octet[:3]) + 1}"
        return next((address for address in (first, second) if address in host.addresses), None)

    def saw_host(self, name: str, facts: HostFacts | None, probe: Probe | None, now: float) -> None:
        """Record an observation of a host that began at `now`. `facts` is None if it has failed."""
        if facts is None or not (facts.done(JOIN_JOB) or facts.done(INIT_JOB)):
            if self._hosts.pop(name, None) is not None:
                self._verdict = None
            return
        jobs = (facts.journal.get(step) for step in NETWORK_CHANGING_JOBS)
        identity = hash((facts.boot_id, facts.node_address, *jobs))
        host = self._hosts.get(name)
        if host is None or host.identity != identity:
            is_first_sight = host is None and not self._established and self._probed_at == float("-inf")
            changed_at = float("-inf") if is_first_sight else now
            host = self._hosts[name] = _Host(identity, facts.addresses, changed_at)
            self._established = False
            self._verdict = None
        host.addresses = facts.addresses
        host.misses_changes = facts.misses_service_changes
        # A host that has left the ring during its probe never repeats it, so its failures would stay undecided.
        if probe is not None and facts.network_probe is not None and name in self._places:
            self._saw_probe(host, probe, _findings(name, probe, facts.network_probe, facts.pod_probe or PodProbe()), now)

    def _saw_probe(self, host: _Host, probe: Probe, found: Iterable[Finding], now: float) -> None:
        """Replace the host's findings by those of this probe, and count those that have failed."""
        findings = []
        streaks = {}
        for finding in found:
            if finding.outcome is Outcome.ANSWERED:
                findings.append(finding)
                continue
            if finding.key not in host.streaks and finding.destination in self._hosts:
                self._hosts[finding.destination].is_suspected = True
            streak = streaks[finding.key] = host.streaks.get(finding.key) or _Streak(now)
            self._count_failure(streak, now, self._patience)
            findings.append(replace(finding, lasting=streak.lasting))
        recovered = {address for address, streak in host.streaks.items() if streak.lasting and address not in streaks}
        host.findings = tuple(findings)
        host.streaks = streaks
        host.is_suspected = False
        host.probed_at = self._probed_at = now
        self._verdict = None
        if recovered:
            on_other_hosts = {address for address, (_, destination) in probe.targets.items() if destination}
            self._doubt_failures(recovered & on_other_hosts)

    def _doubt_failures(self, addresses: set[str]) -> None:
        """Make other hosts probe again the addresses that have begun to answer.

        Their earlier failures would now look like broken paths.
        """
        for host in self._hosts.values():
            for address in addresses & host.streaks.keys():
                host.streaks[address] = _Streak(self._probed_at)
            host.findings = tuple(replace(f, lasting=False) if f.key in addresses else f for f in host.findings)

    def _needs_another(self, name: str, now: float) -> bool:
        """Return True if the host's last probe is incomplete or has failed, and the pause after it is over."""
        host = self._hosts[name]
        pause = RECHECK if self._established else RECHECK_STARTING
        if now - host.probed_at < pause:
            return False
        return bool(host.streaks) or self._is_unprobed(name)

    def _is_unprobed(self, name: str) -> bool:
        """Return True if the host has no findings, none on cluster DNS although that is ready, or too few to replace others."""
        targets = {finding.target for finding in self._hosts[name].findings}
        if not targets or self._is_replacement_without_path(name):
            return True
        return bool(self._dns_address) and Target.DNS not in targets

    def _is_replacement_without_path(self, name: str) -> bool:
        """Return True for a host that replaces others, and has no finding on a path to another host although it could probe one.

        The first probe of a new process does not know the addresses of the others, and a finding ends when its target boots.
        """
        assert self._inputs is not None
        if not self._inputs.state.inventory[name].replaces_others:
            return False
        host = self._hosts[name]
        can_probe = any(peer in self._hosts for _, (_, peer) in self._remote_targets(name))
        of_paths = (finding for finding in host.findings if finding.destination in self._places)
        return can_probe and not any(self._still_holds(finding, host, self._hosts) for finding in of_paths)

    def _suspects(self) -> Iterator[Finding]:
        """Yield the failures that are too new to count."""
        for host in self._hosts.values():
            if host.streaks:
                yield from (f for f in host.findings if f.outcome is not Outcome.ANSWERED and not f.lasting)

    def hosts_to_observe(self, now: float) -> set[str]:
        """Return the hosts whose probe cannot wait for their next routine observation.

        A host that does not answer a probe is among them, because it may be down or have booted.
        """
        if self._objects is None:
            return set()
        due = {name for name in self._ring if name in self._hosts and self._is_unprobed(name)}
        due = {name for name in due if not self._waits_for_pods(name)}
        for finding in self._suspects():
            if self._needs_another(finding.source, now):
                due |= {finding.source, finding.destination}
        return due & self._places.keys()

    @property
    def undecided(self) -> bool:
        """Return True while more observations within seconds will change the verdict or confirm it."""
        new_pods = any(not streak.lasting for streak in self._pods.values())
        return bool(self.verdict().doubt) or new_pods or any(self._suspects())

    # --- the verdict -------------------------------------------------------------------------------------------
    def verdict(self) -> NetworkVerdict:
        """Return the verdict on all that is known."""
        if self._verdict is None:
            self._verdict = self._judge()
            if self._verdict.works and not self._waits_for_dns:
                self._established = True
        return self._verdict

    @property
    def _waits_for_dns(self) -> bool:
        """True while the cluster has a Service for DNS, but no pod that a probe could ask."""
        return self._objects is not None and bool(self._objects.dns_address) and not self._dns_address

    def _judge(self) -> NetworkVerdict:
        """Gather the evidence that still holds, and return the verdict on it."""
        inputs = self._inputs
        if inputs is None or not inputs.cluster.reachable or running_restore(inputs.state):
            return NetworkVerdict()
        hosts = {name: self._hosts[name] for name in self.hosts_in_service}
        if self._objects is None:
            doubt = "its objects have not been read yet" if hosts else ""
            return NetworkVerdict(doubt=doubt, built_in=inputs.built_in, unproved_on=frozenset(hosts))
        findings: list[Finding] = []
        for host in hosts.values():
            findings.extend(finding for finding in host.findings if self._still_holds(finding, host, hosts))
        unready_pods = []
        for pod in self._objects.unready_pods:
            streak = self._pods.get((pod.daemon_set, pod.node))
            if streak is not None and pod.node in self._hosts and self._should_be_ready(pod):
                unready_pods.append((pod, streak.lasting))
        dns_pods = (pod for pod in self._objects.failing_dns_pods if pod.node in hosts or self._is_dns_in_update(pod))
        evidence = NetworkEvidence(
            self._objects,
            inputs.built_in,
            hosts=tuple(hosts),
            unprobed=list(filter(self._is_unprobed, hosts)),
            findings=findings,
            unready_pods=unready_pods,
            missing_is_lasting=self._is_lasting(_MISSING),
            failing_dns_pods=[pod for pod in dns_pods if self._is_lasting((pod.daemon_set, pod.node))],
            kubelet_faults=[fault for name, fault in self._unreached.items() if name in hosts],
            overlaps=list(_overlaps(inputs, hosts)) if any(host.streaks for host in hosts.values()) else (),
            dns_blames_nobody=self._does_dns_blame_nobody(),
        )
        return judge(evidence, established=self._established)

    def _does_dns_blame_nobody(self) -> bool:
        """Return True if all ready pods of cluster DNS are on hosts out of service, and DNS is not the only test of a replacement's tunnel."""
        assert self._inputs is not None and self._objects is not None
        if len(self._ring) == 1 and self._inputs.state.inventory[self._ring[0]].replaces_others:
            return False
        return bool(self._objects.dns_pods) and not any(node in self._places for _, node in self._objects.dns_pods)

    def _is_lasting(self, pod: tuple[str, str]) -> bool:
        """Return True if this (workload, Node) has failed for long enough to count."""
        return pod in self._pods and self._pods[pod].lasting

    def _still_holds(self, finding: Finding, source: _Host, hosts: Mapping[str, _Host]) -> bool:
        """Return False for the outcome of a probe whose target has changed, gone or been cut off since."""
        assert self._objects is not None
        if finding.target is Target.DNS:
            return finding.address == self._dns_address
        if finding.target is Target.DNS_POD and (finding.address, finding.destination) not in self._objects.dns_pods:
            return False
        if not finding.destination:
            return True
        destination = hosts.get(finding.destination)
        if destination is None or destination.changed_at > source.probed_at:
            return False
        if finding.outcome is not Outcome.ANSWERED or not destination.streaks:
            return True
        return destination.cut_off_since <= source.probed_at


def _overlaps(inputs: _Inputs, hosts: Mapping[str, _Host]) -> Iterator[tuple[str, str]]:
    """Yield `NetworkEvidence.overlaps`."""
    pod_network = ip_network(inputs.spec.network.pods)
    for name, host in hosts.items():
        try:
            own_range = ip_network(inputs.cluster.nodes[name].pod_subnet, strict=False)
        except ValueError:  # its Node has no range yet, so nothing tells the network's own addresses from others
            continue
        addresses = map(ip_address, filter(is_ipv4, sorted(host.addresses)))
        yield from ((name, str(address)) for address in addresses if address in pod_network and address not in own_range)


def _findings(name: str, probe: Probe, outcomes: Mapping[str, Outcome], pods: PodProbe) -> Iterator[Finding]:
    """Yield what one probe has found for the host and for its pods."""
    for address, (target, destination) in probe.targets.items():
        yield Finding(name, target, address, outcomes.get(address, Outcome.SILENT), destination)
        if address in pods.outcomes:
            yield Finding(name, target, address, pods.outcomes[address], destination, of_pods=True)
    if not pods.forwards:
        yield Finding(name, Target.FORWARDING, "", Outcome.WRONG, of_pods=True)
    if pods.missing:
        yield Finding(name, Target.NEW_PODS, ", ".join(pods.missing), Outcome.WRONG, of_pods=True)


def _hosts_in_service(spec: SealClusterSpec, state: StateRecord, cluster: ClusterFacts) -> Iterator[str]:
    """Yield the hosts whose Node is Ready, unless they are being updated, moved, maintained or removed."""
    if running_restore(state):
        return
    for host in spec.hosts:
        entry = state.inventory.get(host.name)
        node = cluster.nodes.get(host.name)
        if entry is None or node is None or not node.ready:
            continue
        is_out_of_service = drained_for(entry) or HostView(host.name, host, entry).activities
        if not is_out_of_service:
            yield str(host.name)
