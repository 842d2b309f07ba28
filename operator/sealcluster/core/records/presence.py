"""Whether an operator holds a cluster. A status is only as fresh as that."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from sealcluster.api.remedies import Remedy, on_command_line


class Operator(StrEnum):
    """What is known of the operator that wrote a status."""

    PRESENT = "present"
    ABSENT = "absent"
    UNKNOWN = "unknown"


@dataclass(frozen=True, slots=True)
class Presence:
    """The answer, with a sentence for people unless the operator is present."""

    operator: Operator = Operator.PRESENT
    message: str = ""
    remedy: str = ""
    is_starting: bool = False
    """True if the operator is absent, but its Deployment wants a pod. A command then gives it time."""

    @property
    def is_absent(self) -> bool:
        """True if it is certain that nobody looks after the cluster."""
        return self.operator is Operator.ABSENT

    @property
    def is_gone(self) -> bool:
        """True if it is absent, and nothing is known to bring it back."""
        return self.is_absent and not self.is_starting


def absent(why: str, remedy: str) -> Presence:
    """Return the answer for a cluster that no operator holds."""
    return Presence(Operator.ABSENT, f"no operator holds this cluster: {why}", remedy)


def unknown(why: str, remedy: str | Remedy = "") -> Presence:
    """Return the answer for a cluster whose operator cannot be seen."""
    return Presence(Operator.UNKNOWN, f"it is not known whether an operator holds this cluster: {why}", on_command_line(remedy))
