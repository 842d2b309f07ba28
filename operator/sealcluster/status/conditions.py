"""The conditions of a SealCluster, from the assessment of one pass. Pure, and the only place that keeps the status contract.

The contract, as kstatus (Flux, Helm), `kubectl wait` and Argo CD read it: Reconciling and Stalled are never both True. Ready is True only if
this generation is applied and was observed healthy. An object that is being deleted is never Ready. A transition time changes only with the
condition's status.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.reasons.catalog import CATALOGUE, Nature
from sealcluster.api.status import Condition, ConditionStatus
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.safety.masking import SecretMask

MAX_MESSAGE = 2048
"""Characters of a condition's message. Longer messages are cut."""

HEALTH = (
    C.SPEC_VALID,
    C.CREDENTIALS_VALID,
    C.HOSTS_REACHABLE,
    C.PREFLIGHT_PASSED,
    C.IMAGE_AVAILABLE,
    C.REGISTRY_AVAILABLE,
    C.CONTROL_PLANE_INITIALIZED,
    C.CONTROL_PLANE_HEALTHY,
    C.ETCD_HEALTHY,
    C.WORKERS_READY,
    C.ENDPOINT_REACHABLE,
    C.GUESTS_APPLIED,
    C.CERTIFICATES_VALID,
)
"""Conditions that must be True for Ready, the most important first."""

DETAILS = (C.AVAILABLE, *HEALTH, C.NETWORK_HEALTHY, C.DRIFTED)
"""Conditions that a pass reports. The others follow from them."""

_ORDER = {kind.value: number for number, kind in enumerate(C)}


@dataclass(frozen=True, slots=True)
class Cause:
    """Reason and message of the top-level conditions."""

    reason: Reason
    message: str


@dataclass(frozen=True)
class Assessment:
    """The result of one pass."""

    details: Mapping[C, ConditionValue] = field(default_factory=dict)
    """Values by condition, of those in DETAILS. A missing one is Unknown."""

    applied: bool = False
    """The plan is empty: everything that this generation of the spec asks for is done."""

    working: Cause | None = None
    """Something is being done, or will be retried by itself."""

    blocked: Cause | None = None
    """Something needs a person. `working` goes first while anything else still goes on."""

    paused: bool = False
    deleting: bool = False

    def masked(self, mask: SecretMask) -> "Assessment":
        """Return it without secrets in its messages."""
        details = {kind: ConditionValue(value.status, value.reason, mask(value.message)) for kind, value in self.details.items()}
        return replace(self, details=details, working=_masked(self.working, mask), blocked=_masked(self.blocked, mask))


def _masked(cause: Cause | None, mask: SecretMask) -> Cause | None:
    return None if cause is None else Cause(cause.reason, mask(cause.message))


def summarize(assessment: Assessment) -> dict[C, ConditionValue]:
    """All conditions of a SealCluster after one pass."""
    details = {kind: assessment.details.get(kind, ConditionValue.unknown()) for kind in DETAILS}
    working = None if assessment.paused else _scheduler(assessment)
    blocked = None if assessment.paused or working else assessment.blocked
    if blocked and CATALOGUE[blocked.reason].nature is Nature.AWAITED:
        working, blocked = blocked, None
    return {
        C.READY: _ready(assessment, details, working, blocked),
        C.RECONCILING: _from_cause(working),
        C.STALLED: _from_cause(blocked),
        C.PAUSED: ConditionValue.true(Reason.PAUSED, _paused_message(assessment)) if assessment.paused else ConditionValue.false(),
        C.DELETING: ConditionValue.true(Reason.DELETING) if assessment.deleting else ConditionValue.false(),
        **details,
    }


def begin(old: Iterable[Condition], generation: int, now: datetime) -> tuple[Condition, ...]:
    """Conditions for the first write about a new generation, before anything was observed.

    An old Ready=True beside the new observedGeneration would make tools report success too early.
    """
    known = {condition.type for condition in old}
    start = Cause(Reason.INITIALIZING, "the spec has changed; the hosts are being observed")
    fresh = {
        C.READY: ConditionValue.unknown(start.reason, start.message),
        C.RECONCILING: _from_cause(start),
        C.STALLED: ConditionValue.false(),
    }
    fresh |= {kind: ConditionValue.unknown() for kind in DETAILS if kind.value not in known}
    fresh |= {kind: ConditionValue.false() for kind in (C.PAUSED, C.DELETING) if kind.value not in known}
    return set_conditions(old, fresh, generation, now)


def set_conditions(old: Iterable[Condition], new: Mapping[C, ConditionValue], generation: int, now: datetime) -> tuple[Condition, ...]:
    """Update the conditions with `new` values, which were observed at `now` for `generation`. Other conditions stay as they are.

    lastTransitionTime changes only with the status. The order is that of ConditionType; types of others follow.
    """
    merged = {condition.type: condition for condition in old}
    for kind, finding in new.items():
        before = merged.get(kind.value)
        unchanged = before is not None and before.status == finding.status
        merged[kind.value] = Condition(
            type=kind.value,
            status=finding.status,
            reason=finding.reason.value,
            message=shorten(finding.message, MAX_MESSAGE),
            last_transition_time=before.last_transition_time if before and unchanged else timestamp(now),
            observed_generation=generation,
        )
    return tuple(sorted(merged.values(), key=lambda condition: _ORDER.get(condition.type, len(_ORDER))))


def phase_word(conditions: Iterable[Condition]) -> str:
    """One word for the printed column Phase."""
    by_type = {condition.type: condition for condition in conditions}
    true = {kind for kind, condition in by_type.items() if condition.status is ConditionStatus.TRUE}
    for kind in (C.DELETING, C.PAUSED, C.STALLED):
        if kind.value in true:
            return kind.value
    if C.RECONCILING.value in true:
        is_created = C.CONTROL_PLANE_INITIALIZED.value in true and not _is_being_created(by_type)
        return "Updating" if is_created else "Provisioning"
    return "Ready" if C.READY.value in true else "Degraded"


def _is_being_created(conditions: Mapping[str, Condition]) -> bool:
    """Return True if the cluster has not been Ready since its control plane was initialised."""
    ready, initialized = conditions.get(C.READY.value), conditions.get(C.CONTROL_PLANE_INITIALIZED.value)
    if ready is None or initialized is None or ready.status is ConditionStatus.TRUE:
        return False
    return ready.last_transition_time < initialized.last_transition_time


def moment(seconds: float) -> datetime:
    """Seconds since the epoch as a time in UTC."""
    return datetime.fromtimestamp(seconds, UTC)


def timestamp(moment: datetime) -> str:
    """A time as the Kubernetes API writes it: UTC, whole seconds."""
    if moment.tzinfo is None:
        raise ValueError("writing a time: it has no time zone")
    return moment.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def parse_time(text: str) -> datetime | None:
    """The time that a status holds; None for a text that is no time, because anybody may write a status."""
    try:
        return datetime.fromisoformat(text).astimezone(UTC)
    except (ValueError, OverflowError):
        return None


def shorten(text: str, limit: int) -> str:
    """Cut the text to `limit` characters, with an ellipsis."""
    return text if len(text) <= limit else text[: limit - 1] + "…"


def _scheduler(assessment: Assessment) -> Cause | None:
    if assessment.working:
        return assessment.working
    if assessment.applied or assessment.blocked:
        return None
    if assessment.deleting:
        return Cause(Reason.DELETING, "the hosts are being cleaned")
    return Cause(Reason.PROVISIONING, "there is work left to do")


def _from_cause(note: Cause | None) -> ConditionValue:
    return ConditionValue.true(note.reason, note.message) if note else ConditionValue.false()


def _ready(assessment: Assessment, details: Mapping[C, ConditionValue], working: Cause | None, blocked: Cause | None) -> ConditionValue:
    if assessment.deleting:
        return ConditionValue.false(Reason.DELETING, _first_message(working, blocked) or "the SealCluster is being deleted")
    for note in (working, blocked):
        if note:
            return ConditionValue.false(note.reason, note.message)
    if (kind := first_failing(details)) is not None:
        finding = details[kind]
        return ConditionValue(finding.status, finding.reason, finding.message or f"{kind.value} is {finding.status.value}")
    if not assessment.applied:
        return ConditionValue.false(Reason.PAUSED, _paused_message(assessment))
    return ConditionValue.true(Reason.CLUSTER_READY, "everything is applied and healthy")


def first_failing(details: Mapping[C, ConditionValue], kinds: Iterable[C] = HEALTH) -> C | None:
    """Return the condition that best explains why the cluster is not Ready; None if none prevents that.

    NetworkHealthy prevents Ready only while it is False: of a foreign pod network, little can be known. A broken network is the cause of
    Nodes and CoreDNS pods that are not Ready, so it goes before them.
    """
    network = details.get(C.NETWORK_HEALTHY, ConditionValue.unknown())
    failing = next((kind for kind in kinds if details[kind].status is not ConditionStatus.TRUE), None)
    is_about_nodes = failing is C.WORKERS_READY and details[C.WORKERS_READY].reason is not Reason.HOST_UNHEALTHY
    if is_about_nodes and network.reason is Reason.NETWORK_UNHEALTHY:
        return C.NETWORK_HEALTHY
    if failing is None and network.status is ConditionStatus.FALSE:
        return C.NETWORK_HEALTHY
    return failing


def _first_message(*notes: Cause | None) -> str:
    return next((note.message for note in notes if note), "")


def _paused_message(assessment: Assessment) -> str:
    blocked = assessment.blocked
    if blocked is not None and blocked.reason is Reason.AWAITING_REMOVAL_APPROVAL:
        return f"changes are paused, and an edit that waits cannot end a pause: {blocked.message}"
    if assessment.deleting:
        return "the deletion is paused by spec.paused"
    return "the cluster is paused; there is nothing to change" if assessment.applied else "changes are paused by spec.paused"
