"""Why a host is drained, as far as its entry in the state record tells.

Views of hosts and types of actions need this much. What also takes the Node into account is in `core.disruption.drains`, which builds on those views.
"""

from __future__ import annotations

from enum import Enum, auto

from sealcluster.core.state.hosts import MAINTENANCE, InventoryEntry


class Purpose(Enum):
    """The work for which a host is taken out of service. Powering it off on request is a maintenance."""

    MAINTENANCE = auto()
    UPDATE = auto()
    REMOVAL = auto()
    REPAIR = auto()
    RESTART = auto()
    """Of the kubelet. Nothing is drained, but the host's pods are unready for a moment."""
    REJOIN = auto()
    """Of a worker whose Node was deleted."""


def drained_for(entry: InventoryEntry | None) -> Purpose | None:
    """Return the maintenance or the update in which the host may go down, from the end of its drain until it is put back."""
    if entry is None or not entry.drained:
        return None
    return Purpose.MAINTENANCE if entry.drained == MAINTENANCE else Purpose.UPDATE


def was_drained_in_boot(entry: InventoryEntry, boot_id: str) -> bool:
    """Return True if the host had this boot ID when it was drained for its update."""
    return entry.drained == boot_id
