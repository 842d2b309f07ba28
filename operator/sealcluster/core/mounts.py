"""Compare the mounts of a host's data directories with those on record. Pure.

A host that boots without a disk has an empty directory in its place, which looks like lost data. Only the record tells the difference.
"""

from collections.abc import Mapping

from sealcluster.core.facts import MountFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.paths import IGNORED_MOUNTS
from sealcluster.core.symptoms import Part, Symptom

_OUR_DIRECTORY = "/var/lib/sealcluster"


def missing_mounts(host: HostView) -> tuple[str, ...]:
    """Return the mount points that held data of this host and are not mounted as before. There are none unless its machine answers."""
    entry, facts = host.entry, host.facts
    if entry is None or facts is None or entry.machine_id != facts.machine_id:
        return ()
    changed = (point for point, source in entry.mounts.items() if facts.mounts.mounted.get(point) != source)
    return tuple(sorted(point for point in changed if _is_needed(facts.mounts, point)))


def holds_our_directory(point: str) -> bool:
    """Return True if the owner file and the journal are at or below this mount point."""
    return f"{_OUR_DIRECTORY}/".startswith(f"{point}/")


def mounts_to_record(host: HostView) -> Mapping[str, str]:
    """Return what `InventoryEntry.mounts` is to be. Nothing is learned from a host that lacks a mount, or from another machine."""
    assert host.entry is not None
    if host.facts is None or host.facts.machine_id != host.entry.machine_id or missing_mounts(host):
        return host.entry.mounts
    observed = host.facts.mounts
    return {point: source for point, source in observed.mounted.items() if _is_needed(observed, point)}


def mount_symptom(host: HostView) -> Symptom | None:
    """Return the symptom of a host that lacks a mount, with its remedy."""
    missing = missing_mounts(host)
    if not missing:
        return None
    remedy = (
        "mount it, make sure that /etc/fstab does so at boot, and reboot the host, because running containers keep the empty directory; "
        f"if the data were moved on purpose or the disk is lost, add the line {missing[0]} to {IGNORED_MOUNTS} on the host"
    )
    return Symptom(Part.MOUNT, "", f"the disk that held data is not mounted at {', '.join(missing)}", remedy)


def _is_needed(observed: MountFacts, point: str) -> bool:
    """Return True if a data directory is at or below this mount point, and no person has said to ignore it."""
    return point not in observed.ignored and any(f"{directory}/".startswith(f"{point}/") for directory in observed.directories)
