"""systemd units of one machine that a cluster depends on."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass
class Unit:
    """One service."""

    state: str = "inactive"
    enabled: bool = False
    since: float = 0.0
    """Virtual time of the last change of `state`."""
    error: str = ""
    """A fault: it ends with this line at every start, and systemd starts it again for ever."""
    hangs: bool = False
    """A fault: it stays active and answers nothing."""

    def run(self, now: float) -> None:
        """Start its process."""
        self.state, self.since = ("activating" if self.error else "active"), now


@dataclass
class Units:
    """All services by name."""

    table: dict[str, Unit] = field(default_factory=dict)

    def install(self, name: str) -> None:
        """Create a unit file, unless it exists."""
        self.table.setdefault(name, Unit())

    def start(self, name: str, now: float, *, enable: bool = True) -> bool:
        """Start (and enable) a service. Returns False if there is no such unit."""
        unit = self.table.get(name)
        if unit is None:
            return False
        if unit.state != "active":
            unit.run(now)
        unit.enabled = unit.enabled or enable
        return True

    def stop(self, name: str, now: float, *, failed: bool = False) -> None:
        """Stop a service if it runs."""
        unit = self.table.get(name)
        if unit is not None and unit.state == "active":
            unit.state, unit.since = ("failed" if failed else "inactive"), now

    def crash(self, name: str, error: str, now: float) -> None:
        """Let a service end with this error from now on. An empty one ends the fault."""
        self.table[name].error = error
        self.table[name].run(now)

    def remove(self, name: str) -> None:
        """Stop a service and remove its unit file."""
        self.table.pop(name, None)

    def active(self, name: str) -> bool:
        """True if the service runs."""
        unit = self.table.get(name)
        return unit is not None and unit.state == "active"

    def since(self, name: str) -> float:
        """Time at which the service started. Infinity if it does not run."""
        unit = self.table.get(name)
        return unit.since if unit is not None and unit.state == "active" else float("inf")

    def power_lost(self, now: float) -> None:
        """Stop all services."""
        for unit in self.table.values():
            unit.state, unit.since = "inactive", now

    def booted(self, now: float) -> None:
        """Start all enabled services."""
        for unit in self.table.values():
            if unit.enabled:
                unit.run(now)
