"""Entry of the catalogue of reasons."""

from dataclasses import dataclass
from enum import StrEnum

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.remedies import Remedy


class Nature(StrEnum):
    """What a reason means for the progress of the cluster."""

    NORMAL = "normal"
    """No problem."""

    TRANSIENT = "transient"
    """A retry can succeed. Reconciling stays True."""

    TERMINAL = "terminal"
    """A retry with the same inputs would fail again. Stalled is True until somebody removes the cause."""

    AWAITED = "awaited"
    """The spec asks to wait for a person's decision or for a time. Reconciling stays True, and Argo CD shows Suspended."""

    DEGRADED = "degraded"
    """The spec is applied, but something is unhealthy. Reconciling and Stalled are False."""


class Scope(StrEnum):
    """What a problem holds up."""

    CLUSTER = "cluster"
    """The whole cluster."""

    HOST = "host"
    """One host. The others continue."""


@dataclass(frozen=True, slots=True)
class Entry:
    """Explanation of one reason."""

    condition: C | None
    """Condition that reports the reason, besides Ready, Reconciling and Stalled. None: only events, metrics and status.lastFailure do."""

    nature: Nature
    scope: Scope

    cause: str
    """What happened, for readers who see the reason for the first time."""

    remedy: str | Remedy
    """What to do. Empty if there is nothing to do."""


def normal(condition: C, cause: str, remedy: str = "") -> Entry:
    """Returns the entry of a reason that is no problem."""
    return Entry(condition, Nature.NORMAL, Scope.CLUSTER, cause, remedy)


def for_cluster(condition: C, nature: Nature, cause: str, remedy: str | Remedy) -> Entry:
    """Returns the entry of a problem of the whole cluster."""
    return Entry(condition, nature, Scope.CLUSTER, cause, remedy)


def housekeeping(cause: str, remedy: str | Remedy) -> Entry:
    """Returns the entry of a problem that changes no condition, because the cluster matches its spec."""
    return Entry(None, Nature.TRANSIENT, Scope.CLUSTER, cause, remedy)


def for_host(condition: C, nature: Nature, cause: str, remedy: str | Remedy) -> Entry:
    """Returns the entry of a problem of one host."""
    return Entry(condition, nature, Scope.HOST, cause, remedy)


TRANSIENT = Nature.TRANSIENT
TERMINAL = Nature.TERMINAL
AWAITED = Nature.AWAITED
DEGRADED = Nature.DEGRADED
