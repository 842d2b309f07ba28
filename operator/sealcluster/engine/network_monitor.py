"""Decides which host probes the pod network when, and remembers the outcomes until `core.pod_network` can judge them."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from sealcluster.api import SealClusterSpec
from sealcluster.core.facts import ClusterFacts, HostFacts
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB, NETWORK_CHANGING_JOBS
from sealcluster.core.network_facts import NetworkObjects, NetworkQuery, Outcome, UnreadyPod
from sealcluster.core.pod_network import Finding, NetworkEvidence, NetworkVerdict, Target, is_missing, judge
from sealcluster.core.state import StateRecord

ROUTINE = 40.0
"""Seconds after which the next observation of a host includes a probe, and after which the API's objects are read again."""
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
    """True if a crashing pod was ready at the last look. It is so for a moment after each restart."""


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
    """By probed address."""

    @property
    def cut_off_since(self) -> float:
        """Return since when none of its probes of other hosts has been answered; minus infinity if one is."""
        remote = [finding for finding in self.findings if finding.destination]
        if not remote or any(finding.outcome not in (Outcome.SILENT, Outcome.UNROUTED) for finding in remote):
            return float("-inf")
        return max(self.streaks[finding.address].since for finding in remote)


@dataclass(frozen=True, slots=True)
class Probe:
    """A query, and what its addresses stand for: the kind of target, and its host."""

    query: NetworkQuery
    targets: Mapping[str, tuple[Target, str]]


class NetworkMonitor:
    """The evidence of one cluster. Like all observations, it can be lost at any time. Times are monotonic seconds."""

    __slots__ = (
        "_established", "_hosts", "_inputs", "_objects", "_objects_at", "_places", "_pods", "_probed_at", "_ring",
        "_verdict", "changing", "conclusive",
    )  # fmt: skip

    def __init__(self) -> None:
        self.changing = False
        """True while the engine changes the cluster, and shortly after."""
        self.conclusive = False
        """True for a command that looks once: it takes a probe's own repetitions as proof."""
        self._inputs: tuple[SealClusterSpec, StateRecord, ClusterFacts, bool] | None = None
        self._ring: list[str] = []
        """The hosts whose network should work, in the order in which they choose their peers."""
        self._places: dict[str, int] = {}
        self._hosts: dict[str, _Host] = {}
        self._objects: NetworkObjects | None = None
        self._objects_at = self._probed_at = float("-inf")
        self._pods: dict[tuple[str, str], _Streak] = {}
        self._established = False
        self._verdict: NetworkVerdict | None = None

    def follow(self, spec: SealClusterSpec, state: StateRecord, cluster: ClusterFacts, *, built_in: bool) -> None:
        """Take the present spec, records and Nodes, which decide whose network should work."""
        inputs, before = (spec, state, cluster, built_in), self._inputs
        if before is not None and all(new is old for new, old in zip(inputs, before, strict=True)):
            return
        self._inputs, self._verdict = inputs, None
        if before is not None and before[1].restore != state.restore:
            self._forget_probes()
        if before is not None and before[3] != built_in:
            self._established = False
        ring = sorted(_hosts_at_work(spec, state, cluster))
        if ring != self._ring:
            self._established = self._established and self._places.keys() >= set(ring)
            for name in self._places.keys() - set(ring):
                self._forget_probe(name)
            self._ring, self._places = ring, {name: place for place, name in enumerate(ring)}

    def _forget_probes(self) -> None:
        for name in self._hosts:
            self._forget_probe(name)
        self._objects, self._pods, self._established = None, {}, False

    def _forget_probe(self, name: str) -> None:
        if (host := self._hosts.get(name)) is not None:
            self._hosts[name] = _Host(host.identity, host.addresses, host.changed_at)

    # --- the API's objects -------------------------------------------------------------------------------------
    def objects_due(self, now: float) -> bool:
        """Return True if the next observation of the cluster's API has to read the network's objects."""
        if self._inputs is None or not self._inputs[2].nodes:
            return False
        age = now - self._objects_at
        if self._objects is None or self.conclusive:
            return True
        if age < len(self._ring) / NODES_PER_SECOND:
            return False
        unsettled = not self._established or bool(self._pods) or any(self._suspects())
        return unsettled or (age >= ROUTINE and self._probed_at > self._objects_at)

    def saw_objects(self, objects: NetworkObjects, now: float) -> None:
        """Take the network's objects, as they were at `now`."""
        assert self._inputs is not None
        self._objects, self._objects_at, self._verdict = objects, now, None
        patience = {(pod.daemon_set, pod.node): self._patience_with(pod) for pod in objects.unready_pods if self._counts(pod)}
        if is_missing(objects, built_in=self._inputs[3]):
            patience[_MISSING] = PATIENCE
        for key, streak in list(self._pods.items()):
            if key not in patience and (streak.passed or not self._established):
                del self._pods[key]
            streak.passed = key not in patience
        for key, seconds in patience.items():
            self._failed(self._pods.setdefault(key, _Streak(now)), now, seconds)

    def _patience_with(self, pod: UnreadyPod) -> float:
        return self._patience if pod.error else PATIENCE_WITHOUT_ERROR

    def _counts(self, pod: UnreadyPod) -> bool:
        """Return True if the pod should be ready. On a Node that is not Ready, only its own error can be the cause."""
        assert self._inputs is not None
        entry = self._inputs[1].inventory.get(pod.node)
        if entry is None:
            return False
        return pod.node in self._places or (bool(pod.error) and not entry.drained and not entry.leaving)

    @property
    def _patience(self) -> float:
        return PATIENCE if self._established and not self.changing else PATIENCE_STARTING

    def _failed(self, streak: _Streak, now: float, patience: float) -> None:
        streak.count += 1
        enough = streak.count >= FAILURES and now - streak.since >= patience
        at_once = self.conclusive and patience < PATIENCE_WITHOUT_ERROR
        streak.lasting = streak.lasting or enough or at_once

    # --- probes ------------------------------------------------------------------------------------------------
    def probe_for(self, name: str, now: float) -> Probe | None:
        """Return what this host has to probe with its next observation; None if nothing is due."""
        if self._inputs is None or self._objects is None or name not in self._places:
            return None
        host = self._hosts.get(name)
        recent = host is not None and now - host.probed_at < ROUTINE
        if recent and not self.conclusive and not self._needs_another(name, now):
            return None
        if self._waits_for_pods(name):
            return None
        spec, objects = self._inputs[0], self._objects
        targets = dict(self._remote_targets(name))
        service = str(ipaddress.ip_network(spec.network.service_subnet)[1])
        query = NetworkQuery(tuple(targets), service, self._dns_address, f"kubernetes.default.svc.{spec.network.dns_domain}")
        targets[service] = Target.SERVICE, ""
        if query.dns:
            targets[objects.dns_address] = Target.DNS, ""
        return Probe(query, targets)

    @property
    def _dns_address(self) -> str:
        """The address of cluster DNS, while that has a ready pod. Another condition reports when it has none."""
        assert self._inputs is not None and self._objects is not None
        return self._objects.dns_address if self._inputs[2].dns_ready else ""

    def _waits_for_pods(self, name: str) -> bool:
        """Return True if a probe would only wait for its timeouts, and tell nothing new."""
        assert self._objects is not None
        return any((daemon_set, name) in self._pods for daemon_set in self._objects.daemon_sets) and not self._established

    def _remote_targets(self, name: str) -> Iterator[tuple[str, tuple[Target, str]]]:
        """Yield a few addresses on other hosts: both neighbours in the ring, the host opposite, and pods of cluster DNS."""
        assert self._objects is not None
        place, size = self._places[name], len(self._ring)
        for distance in (1, -1, size // 2):
            peer = self._ring[(place + distance) % size]
            if peer != name and (address := self._own_pod_address(peer)):
                yield address, (Target.PEER, peer)
        pods = [(address, node) for address, node in self._objects.dns_pods if node != name and node in self._places]
        for number in range(min(PROBED_DNS_PODS, len(pods))):
            address, node = pods[(place + number) % len(pods)]
            yield address, (Target.DNS_POD, node)

    def _own_pod_address(self, name: str) -> str:
        """Return the address of the host's tunnel or bridge: the first or the second of its Node's pod network."""
        assert self._inputs is not None
        host, node = self._hosts.get(name), self._inputs[2].nodes[name]
        first = node.pod_subnet.partition("/")[0]
        prefix, _, last = first.rpartition(".")
        if host is None or not last.isdecimal():
            return ""
        return next((address for address in (first, f"{prefix}.{int(last[:3]) + 1}") if address in host.addresses), "")

    def saw_host(self, name: str, facts: HostFacts | None, probe: Probe | None, now: float) -> None:
        """Take an observation of a host that began at `now`. `facts` is None if it has failed."""
        if facts is None or not (facts.done(JOIN_JOB) or facts.done(INIT_JOB)):
            if self._hosts.pop(name, None) is not None:
                self._verdict = None
            return
        identity = hash((facts.boot_id, facts.node_address, *(facts.journal.get(step) for step in NETWORK_CHANGING_JOBS)))
        host = self._hosts.get(name)
        if host is None or host.identity != identity:
            is_first_sight = host is None and not self._established and self._probed_at == float("-inf")
            host = self._hosts[name] = _Host(identity, facts.addresses, float("-inf") if is_first_sight else now)
            self._established, self._verdict = False, None
        host.addresses = facts.addresses
        if probe is not None and facts.network_probe is not None:
            self._saw_probe(name, host, probe, facts.network_probe, now)

    def _saw_probe(self, name: str, host: _Host, probe: Probe, outcomes: Mapping[str, Outcome], now: float) -> None:
        findings, streaks = [], {}
        for address, (target, destination) in probe.targets.items():
            outcome = outcomes.get(address, Outcome.SILENT)
            if outcome is not Outcome.ANSWERED:
                streaks[address] = host.streaks.get(address) or _Streak(now)
                self._failed(streaks[address], now, self._patience)
            lasting = address in streaks and streaks[address].lasting
            findings.append(Finding(name, target, address, outcome, destination, lasting))
        recovered = {address for address, streak in host.streaks.items() if streak.lasting and address not in streaks}
        host.findings, host.streaks, host.probed_at = tuple(findings), streaks, now
        self._probed_at, self._verdict = now, None
        if recovered:
            self._doubt_failures({address for address, (_, owner) in probe.targets.items() if owner and address in recovered})

    def _doubt_failures(self, addresses: set[str]) -> None:
        """Let other hosts probe again what has begun to answer. Their earlier failures would now look like broken paths."""
        for host in self._hosts.values():
            for address in addresses & host.streaks.keys():
                host.streaks[address] = _Streak(self._probed_at)
            host.findings = tuple(replace(f, lasting=False) if f.address in addresses else f for f in host.findings)

    def _needs_another(self, name: str, now: float) -> bool:
        """Return True if the host's last probe is incomplete or has failed, and the pause after it is over."""
        host = self._hosts[name]
        if now - host.probed_at < (RECHECK if self._established else RECHECK_STARTING):
            return False
        return bool(host.streaks) or self._is_unprobed(host)

    def _is_unprobed(self, host: _Host) -> bool:
        targets = {finding.target for finding in host.findings}
        return not targets or (bool(self._dns_address) and Target.DNS not in targets)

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
        due = {name for name in self._ring if name in self._hosts and self._is_unprobed(self._hosts[name])}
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
            self._established = self._established or self._verdict.works
        return self._verdict

    def _judge(self) -> NetworkVerdict:
        if self._inputs is None or not self._inputs[2].reachable or self._inputs[1].restore.running:
            return NetworkVerdict()
        built_in = self._inputs[3]
        hosts = {name: self._hosts[name] for name in self._ring if name in self._hosts}
        if self._objects is None:
            return NetworkVerdict(doubt="its objects have not been read yet" if hosts else "", built_in=built_in)
        pods = ((pod, self._pods.get((pod.daemon_set, pod.node))) for pod in self._objects.unready_pods)
        evidence = NetworkEvidence(
            self._objects,
            built_in,
            hosts=tuple(hosts),
            unprobed=[name for name, host in hosts.items() if self._is_unprobed(host)],
            findings=[f for host in hosts.values() for f in host.findings if self._still_holds(f, host, hosts)],
            unready_pods=[
                (pod, streak.lasting) for pod, streak in pods if streak is not None and pod.node in self._hosts and self._counts(pod)
            ],
            missing_is_lasting=_MISSING in self._pods and self._pods[_MISSING].lasting,
        )
        return judge(evidence, established=self._established)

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
        is_outdated_answer = finding.outcome is Outcome.ANSWERED and destination.streaks and destination.cut_off_since > source.probed_at
        return not is_outdated_answer


def _hosts_at_work(spec: SealClusterSpec, state: StateRecord, cluster: ClusterFacts) -> Iterator[str]:
    """Yield the hosts whose Node is Ready, unless they are being updated, moved, maintained or removed."""
    if state.restore.running:
        return
    for host in spec.hosts:
        entry, node = state.inventory.get(host.name), cluster.nodes.get(host.name)
        if entry is None or node is None or not node.ready:
            continue
        if not (host.maintenance or entry.leaving or entry.drained or entry.moved_from):
            yield str(host.name)
