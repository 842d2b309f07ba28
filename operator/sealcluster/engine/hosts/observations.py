"""Holds the last observation of each host, and tracks how long its pods and its Node have been as they are."""

from __future__ import annotations

import ipaddress
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.core.errors import RefusedKey
from sealcluster.core.facts import HostFacts
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.plan import Problem
from sealcluster.core.ports import FactsQuery
from sealcluster.core.repair.symptoms import LASTING, POD_NETWORK_TEST, POD_TEST, REPAIRABLE, Part, Symptom, has_passed_pod_test, symptoms
from sealcluster.engine.async_utils import monotonic
from sealcluster.rules.hosts.operating_system import SHUTDOWN_SECONDS

NODE_GRACE = 40.0
"""Seconds for which a kubelet has been silent when Kubernetes marks its Node. It is 50 from v1.32 on."""
JUST_FAILED = 5.0
"""Seconds for which a failed observation is as good as a new one."""


def _first_seen(found: list[Symptom], former: Mapping[Symptom, float], now: float) -> dict[Symptom, float]:
    """Return when each symptom was first seen. A failure continues the wait that it ends, or the host would seem well between them."""
    ended_waits = (since for each, since in former.items() if each.part is Part.UNANSWERED and each not in found)
    failing_since = min(ended_waits, default=now)
    return {each: former.get(each, now if each.part is Part.UNANSWERED else failing_since) for each in found}


@dataclass(frozen=True, slots=True)
class ReturnedFacts:
    """Facts that came with the result of a job. Their gathering began at the monotonic time `not_before`, or later."""

    query: FactsQuery
    facts: HostFacts
    not_before: float

    def answers(self, query: FactsQuery, *, since: float) -> bool:
        """Return True if these are the facts for this query, and are no older than an observation that began at `since`."""
        return self.query == query and self.not_before >= since


@dataclass(slots=True)
class Observation:
    """The last observation of one host. Times are monotonic seconds."""

    facts: HostFacts | None = None
    facts_from: tuple[str, int] = ("", 0)
    """Address and port at which the facts were gathered."""
    error: Problem | None = None
    host_key: str = ""
    host_key_from: tuple[str, int] = ("", 0)
    """Address and port that showed `host_key`."""
    refused_key: RefusedKey | None = None
    observed_at: float = 0.0
    clock: float | None = None
    """What the host's clock showed at `observed_at`."""
    started: int = 0
    """Number of observations that were started. They may end in another order."""
    finished: int = 0
    """Number of the observation that these values come from."""
    failures: int = 0
    unreachable_since: float = 0.0
    """Start of the first failed observation in a row. Valid only beside `error`."""
    left_as_announced: bool = False
    """See `HostView.left_as_announced`. Valid only beside `error`."""
    failed_at: float = 0.0
    """End of the last failed observation."""
    hangs: bool = False
    """True if the last observation has failed, and took much longer than it takes to find a host down."""
    silent_since: float | None = None
    """Start of the first observation in a row that got no answer at all."""
    facts_at: float = 0.0
    """Start of the observation that gave `facts`."""
    node_stale_since: float | None = None
    """Since when the kubelet has certainly been silent without a known cause; None unless its Node is stale."""
    node_missing: int = 0
    """Observations of the cluster's API in a row that found no Node of this joined host."""
    node_missing_since: float = 0.0
    """Time of the first of them. Valid only beside `node_missing`."""
    first_subnet: str = ""
    """The pod subnet that the host's Node had first since the host's latest boot and join."""
    first_subnet_of: object = None
    """The identity of that boot and join."""
    subnet_changed_at: float | None = None
    """When another pod subnet was first observed; None: it is still the first one."""
    retry_at: float = 0.0
    login: object = None
    """What the last attempt was made with. A change ends the backoff."""
    missing_certificates: tuple[str, ...] = ()
    premature_certificates: tuple[str, ...] = ()
    expiry: float | None = None
    kubelet_expiry: float | None = None
    kubelet_of_other_authority: bool = False
    renewals: Mapping[str, float] = field(default_factory=dict)
    manifests: Mapping[str, tuple[str | None, float, float]] = field(default_factory=dict)
    """The digest of each static pod's manifest, and when that digest was first and last observed, by file name.

    The digest is None if the manifest is missing.
    """
    etcd_down: tuple[float, float] | None = None
    """When the host was first and last observed without a healthy etcd member; None if it has one or is unreachable."""
    symptoms: Mapping[Symptom, float] | None = None
    """When each symptom of the last observation was first seen. None before the first observation."""
    verdict: tuple[Symptom | None, bool] | None = None
    """The first symptom that a repair may end, and whether the host is being treated. None while it cannot be judged."""
    steady_since: float = 0.0
    """Since when every observation has had that verdict."""
    pod_tested_at: float = float("-inf")
    pod_started_in: object = None
    """The identity of the boot and join in which a test pod has started; None if none has, or that no longer proves anything."""
    node_boot_id: str = ""
    """The boot ID that the host's Node showed last."""

    @property
    def untested(self) -> bool:
        """True until a test pod has started since the host's latest boot and join."""
        return self.pod_started_in is None or self.pod_started_in != self._boot_and_join()

    def track_pod_test(self) -> None:
        """Update `untested` from facts that have the result of a new test pod.

        A host that keeps failing the test loses its former proof. Otherwise it would count as working while its failure is excused,
        as when the pod network's agent starts again.
        """
        if self.facts is not None and has_passed_pod_test(self.facts):
            self.pod_started_in = self._boot_and_join()
        elif any(symptom.part in (Part.POD, Part.POD_NETWORK) for symptom in self.lasting_symptoms):
            self.pod_started_in = None

    def forget_pod_test(self) -> None:
        """Make the host prove again that it starts pods, because anything may have happened to it."""
        self.pod_tested_at, self.pod_started_in = float("-inf"), None

    def announces_shutdown(self, now: float) -> bool:
        """Return True if the facts show a reboot or shutdown that has begun, or that is due by now."""
        if self.facts is None or self.clock is None:
            return False
        if self.facts.shutting_down or self.facts.shutdown_at is None:
            return self.facts.shutting_down
        return -SHUTDOWN_SECONDS < self.facts.shutdown_at - self.clock <= now - self.observed_at

    @property
    def lasting_symptoms(self) -> tuple[Symptom, ...]:
        """The symptoms that every observation has shown for `LASTING` seconds."""
        return tuple(symptom for symptom, since in (self.symptoms or {}).items() if self.facts_at - since >= LASTING)

    def track_symptoms(self, now: float, at_once: Collection[Part] = (), of_data: Symptom | None = None) -> None:
        """Update `symptoms` from the facts that were observed at `now`. Those of the parts in `at_once` need not last.

        Nor need those of the first observation: a command may not look again, and a new operator must not call a sick host Ready.
        `of_data` also counts for a host that does not seem to have joined, because its journal may be on the missing disk.
        """
        found: Iterable[Symptom] = symptoms(self.facts) if self.facts is not None and self._boot_and_join() is not None else ()
        if of_data is not None:
            found = (of_data, *found)
        former = self.symptoms
        since = _first_seen(list(found), former or {}, now)
        self.symptoms = {each: float("-inf") if former is None or each.part in at_once else time for each, time in since.items()}

    def track_verdict(self, now: float, *, is_treated: bool, lacks_agent: bool) -> None:
        """Update `verdict` from `symptoms`. The time in which the pod network lacks its agent does not count against the host."""
        first = next((symptom for symptom in self.symptoms or () if symptom.part in REPAIRABLE), None)
        is_excused = lacks_agent and first is not None and first.part is Part.POD_NETWORK
        if is_excused or self.verdict != (first, is_treated):
            self.verdict, self.steady_since = (first, is_treated), now

    def steady_for(self, *, is_treated: bool) -> float:
        """Return `HostView.steady_for`. Tests from before a request or a step say nothing about it."""
        return self.facts_at - self.steady_since if self.verdict is not None and self.verdict[1] == is_treated else 0.0

    def with_pod_test(self, facts: HostFacts, now: float, *, is_tested: bool) -> HostFacts:
        """Return new facts with the result of the last test pod, if they have none of their own."""
        former = self.facts
        if is_tested:
            self.pod_tested_at = now
        if is_tested or former is None or not (former.pod_failure or former.pod_network_failure):
            return facts
        pending = (test for test in former.pending_tests if test in (POD_TEST, POD_NETWORK_TEST))
        return replace(
            facts,
            pod_failure=former.pod_failure,
            pod_network_failure=former.pod_network_failure,
            has_leaked_addresses=former.has_leaked_addresses,
            pending_tests=(*facts.pending_tests, *pending),
        )

    def is_backing_off(self, login: object, now: float) -> bool:
        """Return True if an attempt with this login has failed, and the next one is not due."""
        return self.error is not None and now < self.retry_at and login == self.login

    def end_backoff(self) -> None:
        """Let the next observation try an unreachable host, unless that has failed this very moment."""
        is_unreachable = self.error is not None and not self.error.terminal
        if is_unreachable and monotonic() - self.failed_at > JUST_FAILED:
            self.retry_at = 0.0
        elif is_unreachable:
            self.retry_at = max(self.retry_at, self.failed_at + JUST_FAILED)

    def track_pods(self, now: float) -> None:
        """Update `manifests` and `etcd_down` from the facts that were observed at `now`.

        After a failed observation they begin anew: nobody knows what happened meanwhile.
        """
        if self.facts is None:
            self.etcd_down = None
            self.manifests = {}
            return
        if self.facts.etcd is not None and self.facts.etcd.healthy:
            self.etcd_down = None
        else:
            down_since = self.etcd_down[0] if self.etcd_down else now
            self.etcd_down = (down_since, now)
        manifests = {}
        for name, pod in self.facts.static_pods.items():
            former_digest, since, _ = self.manifests.get(name, (pod.actual, now, now))
            if former_digest != pod.actual:
                since = now
            manifests[name] = (pod.actual, since, now)
        self.manifests = manifests

    def restart_node_silence(self, now: float) -> None:
        """Count the time for which the host's Node has not reported from `now` on."""
        self.node_stale_since = now

    def track_node(self, node: NodeFacts | None, *, reachable: bool) -> None:
        """Update what is known of the host's Node after an observation of the cluster's API."""
        if node is None or not node.stale:
            self.node_stale_since = None
        elif self.node_stale_since is None:
            self.node_stale_since = monotonic() - NODE_GRACE
        if node is not None:
            self._track_boot(node.boot_id)
        membership = self._boot_and_join()
        is_missing = reachable and node is None and membership is not None
        if is_missing:
            if not self.node_missing:
                self.node_missing_since = monotonic()
            self.node_missing += 1
        else:
            self.node_missing = 0
        if membership is None or node is None or not node.pod_subnet:
            return
        if self.first_subnet_of != membership:
            self.first_subnet_of = membership
            self.first_subnet = node.pod_subnet
        if node.pod_subnet == self.first_subnet:
            self.subnet_changed_at = None
        elif self.subnet_changed_at is None:
            self.subnet_changed_at = monotonic()

    def _track_boot(self, boot_id: str) -> None:
        """Forget the test pod if the Node shows a new boot first. A quick reboot fits between two observations of the host."""
        is_news = self.node_boot_id not in ("", boot_id) and self.facts is not None and self.facts.boot_id != boot_id
        if is_news:
            self.forget_pod_test()
        self.node_boot_id = boot_id

    @property
    def node_replaced(self) -> bool:
        """True if the host's Node has another pod subnet now, while the host still has an address of the first one.

        Pod networks that ignore the Node's subnet have no address of it on the host, and go on working.
        """
        if self.facts is None or self.subnet_changed_at is None:
            return False
        # Only an observation after the change can tell that the host has not just booted.
        if self.observed_at <= self.subnet_changed_at or self._boot_and_join() != self.first_subnet_of:
            return False
        return any(_is_in_subnet(address, self.first_subnet) for address in self.facts.addresses)

    def _boot_and_join(self) -> object:
        """Return the identity of the host's latest boot and join; None if it has not joined or is unreachable."""
        facts = self.facts
        if facts is None or not (facts.done(JOIN_JOB) or facts.done(INIT_JOB)):
            return None
        return facts.boot_id, facts.journal.get(JOIN_JOB), facts.journal.get(INIT_JOB)


def _is_in_subnet(address: str, subnet: str) -> bool:
    """Return True if the address lies in the subnet, and False if it does not or either is malformed."""
    try:
        return ipaddress.ip_address(address) in ipaddress.ip_network(subnet)
    except ValueError:  # the cluster's API can report any text
        return False


class ObservedFacts(Mapping[str, HostFacts]):
    """The facts of every reachable host, without copying those of 2,000 hosts for each question."""

    def __init__(self, observations: Mapping[str, Observation]) -> None:
        self._observations = observations

    def __getitem__(self, name: str) -> HostFacts:
        facts = self._observations[name].facts
        if facts is None:
            raise KeyError(name)
        return facts

    def __iter__(self) -> Iterator[str]:
        return (name for name, observation in self._observations.items() if observation.facts is not None)

    def __len__(self) -> int:
        return sum(1 for _ in self)
