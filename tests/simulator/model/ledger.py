"""Record of what really happened in the model. Invariants are checked against it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field

Start = tuple[str, str, str, int]
"""Machine and its era, step, digest, attempt."""


@dataclass
class Ledger:
    """Counts events that may happen only once, and lists violations."""

    starts: Counter[Start] = field(default_factory=Counter)
    successes: Counter[tuple[str, str, str]] = field(default_factory=Counter)
    """Machine and its era, step, digest: number of successful attempts."""
    init_successes: Counter[str] = field(default_factory=Counter)
    """By cluster ID in the machine's owner file."""
    init_starts: Counter[str] = field(default_factory=Counter)
    first_issuers: dict[str, str] = field(default_factory=dict)
    """By leaf key: the CA that has certified it first."""
    ca_certificates: dict[str, set[str]] = field(default_factory=dict)
    """By cluster ID: CA certificates that were ever written to a machine."""
    bytes_sent: Counter[str] = field(default_factory=Counter)
    """By machine, over SSH."""
    parts_read: Counter[str] = field(default_factory=Counter)
    """By digest, from machines over SSH."""
    layers_pulled: Counter[str] = field(default_factory=Counter)
    """By container image: how many machines got its layer from the registry before they joined."""
    calls: Counter[str] = field(default_factory=Counter)
    """By machine: round trips of the operator."""
    logged_in: set[str] = field(default_factory=set)
    """The hosts to which an operator has connected, and from which it has not disconnected since."""
    trace: list[str] = field(default_factory=list)
    """One line per event, in order. Equal seeds give equal traces."""
    on_freeing: Callable[[str], None] = lambda _machine: None
    """Called whenever the pods of a machine are freed without its kubelet."""
    on_cordon: Callable[[str], None] = lambda _node: None
    """Called just before SealCluster cordons a Node."""
    on_uncordon: Callable[[str], None] = lambda _node: None
    on_job: Callable[[str, str], None] = lambda _machine, _step: None
    on_order: Callable[[str, str], None] = lambda _machine, _power: None
    """Like `on_job`, it is called when one arrives."""
    violations: list[str] = field(default_factory=list)

    def note(self, now: float, text: str) -> None:
        """Add an event to the trace."""
        self.trace.append(f"{now:12.3f} {text}")

    def violate(self, now: float, text: str) -> None:
        """Record a violation."""
        self.note(now, "VIOLATION " + text)
        self.violations.append(text)

    def started(self, now: float, start: Start) -> None:
        """Record the start of a job."""
        self.starts[start] += 1
        if self.starts[start] > 1:
            self.violate(now, f"attempt started {self.starts[start]} times: {start}")
