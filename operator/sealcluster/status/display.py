"""How people see a status, on a terminal and on the live page: what is good, under way or wrong, and the texts of hosts and planned steps."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from sealcluster.api import CATALOGUE, HostState, SealClusterStatus
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.hosts import Host
from sealcluster.api.remedies import ManagedBy, Remedy, is_retried, written_for
from sealcluster.api.status import Condition, ConditionStatus, HostStatus, PlanStep
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.records.presence import Presence
from sealcluster.status.conditions import moment, parse_time, phase_word, set_conditions
from sealcluster.status.outcome import is_ready, true_condition

STOPPED = (HostState.FAILED, HostState.UNREACHABLE, HostState.EXCLUDED)
"""States in which the steps of a host do not run."""
UNDER_WAY = (Reason.INITIALIZING, Reason.PROVISIONING, Reason.UPDATING)
"""Reasons of conditions that are not True yet although nothing is wrong."""
_GOOD_WHEN_FALSE = (ConditionType.RECONCILING, ConditionType.STALLED, ConditionType.PAUSED, ConditionType.DELETING, ConditionType.DRIFTED)


class Tone(StrEnum):
    """What something means for a person. Terminals show a mark for it, pages a colour and a word."""

    BAD = "bad"
    WARNING = "warning"
    BUSY = "busy"
    UNKNOWN = "unknown"
    GOOD = "good"


_HOSTS = {
    HostState.READY: Tone.GOOD,
    HostState.PENDING: Tone.UNKNOWN,
    HostState.NOT_READY: Tone.WARNING,
    HostState.MAINTENANCE: Tone.WARNING,
    **dict.fromkeys(STOPPED, Tone.BAD),
}


def host_tone(state: HostState) -> Tone:
    """Tone of a host. States that are missing in the table pass by themselves."""
    return _HOSTS.get(state, Tone.BUSY)


def condition_tone(condition: Condition) -> Tone:
    """GOOD if the condition is as it should be, BUSY if work is in progress, BAD if it is not as it should be."""
    if condition.status is ConditionStatus.UNKNOWN:
        return Tone.UNKNOWN
    if condition.status is (ConditionStatus.FALSE if condition.type in _GOOD_WHEN_FALSE else ConditionStatus.TRUE):
        return Tone.GOOD
    under_way = condition.type in (ConditionType.RECONCILING, ConditionType.PAUSED, ConditionType.DELETING) or condition.reason in UNDER_WAY
    return Tone.BUSY if under_way else Tone.BAD


@dataclass(frozen=True, slots=True)
class HostRow:
    """A host as people see it."""

    name: str
    address: str
    roles: tuple[str, ...]
    state: HostState
    node: str
    """Whether its Node is Ready; empty if it has none."""
    version: str
    """Version of the kubelet, if it differs from the cluster's."""
    why: str
    """Current activity or problem, with its reason."""


def host_row(host: HostStatus, spec: Host | None, status: SealClusterStatus) -> HostRow:
    """`spec`: its entry in spec.hosts, because the status of a large cluster leaves out addresses and roles."""
    roles = host.roles if host.roles is not None else (spec.roles if spec else ())
    return HostRow(
        name=host.name,
        address=host.address or (spec.address if spec else ""),
        roles=tuple(role.value for role in roles),
        state=host.state,
        node={True: "node Ready", False: "node not Ready", None: ""}[host.node_ready],
        version=(host.version if host.version != status.version else "") or "",
        why=f"{host.reason}: {host.message}" if host.reason and host.message else host.reason or host.message or "",
    )


def explanation(status: SealClusterStatus) -> str:
    """The message of the condition Ready, without the part that is also the message of the progress."""
    ready = next((c for c in status.conditions if c.type == ConditionType.READY), None)
    text = ready.message if ready is not None else ""
    if status.progress is not None and text.startswith(status.progress.message):
        return text.removeprefix(status.progress.message).lstrip(": ")
    return text


def planned(step: PlanStep) -> str:
    """One planned action, such as: join the control plane (waiting for kubeadm init)."""
    if step.blocked_by:
        return f"{step.what} (will be blocked by {step.blocked_by})"
    if step.waiting_for:
        return f"{step.what} (waiting for {step.waiting_for})"
    return f"{step.what}: {step.why}" if step.why else step.what


@dataclass(frozen=True, slots=True)
class Audience:
    """Those who read the remedies of a cluster."""

    manager: ManagedBy = ManagedBy.OUTSIDE_OPERATOR
    resume: str = ""
    """The command that somebody must run before anything is retried; empty while a command or an operator is at work."""

    def remedy(self, reason: str | None, given: str | Remedy | None = None) -> str:
        """Return the given remedy, or else that of the reason. A reason that only a newer operator knows has none."""
        general = CATALOGUE[Reason(reason)].remedy if reason in set(Reason) else ""
        text = written_for(self.manager, given or general)
        if self.resume and is_retried(general):
            return f"{text.rstrip('.')}. Nothing is retried until you run {self.resume}."
        return text


def without_operator(status: SealClusterStatus, presence: Presence, *, is_observed: bool = False) -> SealClusterStatus:
    """Return the status as people and scripts must see it: if no operator holds the cluster, it is Stalled and never Ready.

    `is_observed`: the reader has made the status from the hosts, so a fault that it names is one of the present.
    """
    if not presence.is_absent:
        return status
    values = {ConditionType.RECONCILING: ConditionValue.false()}
    if not (is_observed and true_condition(status, ConditionType.STALLED)):
        values[ConditionType.STALLED] = ConditionValue.true(Reason.NO_OPERATOR, f"{presence.message}; {presence.remedy}")
    if is_ready(status) or not is_observed:
        values[ConditionType.READY] = ConditionValue.unknown(Reason.NO_OPERATOR, "no operator looks after the cluster")
    # Nobody has recorded when the operator went. The newest time in the status keeps the result the same for the same input.
    times = filter(None, (parse_time(condition.last_transition_time) for condition in status.conditions))
    conditions = set_conditions(status.conditions, values, max(status.observed_generation, 0), max(times, default=moment(0)))
    return status.model_copy(update={"conditions": conditions, "phase": phase_word(conditions)})
