"""Decide whether a BMC is that of its host. Without that proof, nothing is switched.

The proof is the UUID of the hardware: the host reads it from its firmware, and the BMC tells it for each of its systems.
"""

from __future__ import annotations

import uuid
from collections.abc import Iterator, Sequence

from sealcluster.core.host_view import HostView
from sealcluster.core.ports.power import Power, System
from sealcluster.core.state import BmcRecord
from sealcluster.core.view import ClusterView

PROOF_LASTS = 86400.0
"""Seconds after which a proof is repeated, because people swap cables and addresses."""
DOUBT_LASTS = 600.0
"""Seconds after which a BMC without a proof is asked again."""
_PLACEHOLDERS = frozenset({uuid.UUID(int=0), uuid.UUID("f" * 32), uuid.UUID("03000200-0400-0500-0006-000700080009")})
"""What firmware reports if its maker has set no UUID."""


def _spellings(text: str) -> frozenset[uuid.UUID]:
    """Return a UUID in both byte orders that firmware uses; nothing if it identifies no machine."""
    try:
        given = uuid.UUID(text.strip())
    except ValueError:
        return frozenset()
    both = frozenset({given, uuid.UUID(bytes_le=given.bytes)})
    return frozenset() if both & _PLACEHOLDERS else both


def systems_with(identity: str, systems: Sequence[System]) -> list[System]:
    """Return the systems that have this UUID."""
    wanted = _spellings(identity)
    return [system for system in systems if wanted & _spellings(system.uuid)]


def _identities(view: ClusterView, other_than: HostView) -> Iterator[tuple[str, str]]:
    """Yield name and UUID of the other hosts. Of a silent one, only its proof tells."""
    for other in view.hosts.values():
        record = view.state.bmcs.get(other.name, BmcRecord())
        if other.name != other_than.name:
            yield other.name, other.facts.hardware_id if other.facts is not None else record.hardware_id


def reason_to_doubt(view: ClusterView, host: HostView, systems: Sequence[System]) -> str:
    """Return why the BMC with these systems is not proven to be that of a host that answers; empty if it is."""
    assert host.facts is not None
    identity = host.facts.hardware_id
    if not _spellings(identity):
        return f"the firmware of {host.name} has no UUID of its own in /sys/class/dmi/id/product_uuid"
    others = list(_identities(view, host))
    if twin := next((name for name, theirs in others if _spellings(theirs) & _spellings(identity)), None):
        return f"{host.name} has the same UUID as {twin}"
    own = systems_with(identity, systems)
    if len(own) > 1:
        return f"it has several systems with the UUID of {host.name}"
    if own:
        return f"it reports the power of {host.name} as Off, although the host answers" if own[0].power == Power.OFF else ""
    if owner := next((name for name, theirs in others if systems_with(theirs, systems)), None):
        return f"it is the BMC of {owner}"
    return f"it has no system with the UUID of {host.name}, {identity}"


def current_record(view: ClusterView, host: HostView) -> BmcRecord | None:
    """Return the result of the last check, unless the host has another BMC or other hardware by now."""
    record = view.state.bmcs.get(host.name)
    if record is None or host.spec is None or host.spec.bmc is None or record.place != host.spec.bmc.place:
        return None
    if host.facts is not None and host.facts.hardware_id != record.hardware_id:
        return None
    return record


def is_check_due(view: ClusterView, host: HostView) -> bool:
    """Return True if the host answers, and its BMC was not checked lately."""
    has_bmc = host.spec is not None and host.spec.bmc is not None
    if not has_bmc or host.facts is None or host.entry is None:
        return False
    if host.outage is not None and host.outage.may_be_off:
        return False
    record = current_record(view, host)
    if record is None:
        return True
    return abs(view.now - record.time) >= (DOUBT_LASTS if record.doubt else PROOF_LASTS)


def reason_not_to_switch(view: ClusterView, host: HostView) -> str:
    """Return why the host has no BMC that is proven to be its own; empty if it has one."""
    if host.spec is None or host.spec.bmc is None:
        return f"the entry of {host.name} in spec.hosts has no bmc"
    record = current_record(view, host)
    if record is not None and not record.doubt:
        return ""
    why = record.doubt if record is not None else "it has not been compared with the running host yet"
    return f"the BMC at {host.spec.bmc.place} is not proven to be that of {host.name}: {why}"


def reading_of(record: BmcRecord | None, place: str, systems: Sequence[System]) -> tuple[str, str]:
    """Return the power of a host by its BMC at this place, and why that BMC cannot tell it."""
    if record is None or record.place != place:
        return "Unknown", "the BMC has not been compared with the running host yet"
    own = systems_with(record.hardware_id, systems)
    if record.doubt or len(own) != 1:
        return "Unknown", f"the BMC is not proven to be the host's own: {record.doubt or 'it has other systems than at the last check'}"
    return own[0].power or "Unknown", ""
