"""The preflight check of free disk space. Below its eviction threshold, the kubelet evicts pods and takes no more."""

import re
from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import KUBEADM_KUBELET, Remedy, worded
from sealcluster.api.scalars import QUANTITY_UNITS
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.components import KUBELET_DEFAULTS
from sealcluster.render.kubeadm.defaults import audit_log_mib
from sealcluster.rules.kubeadm.kubeadm_inputs import KUBEADM_FILE, parse_once
from sealcluster.rules.kubeadm.kubelet_settings import effective_setting
from sealcluster.rules.preflight.report_line import Check

MIN_FREE_MIB = 2048
"""The room for the installation itself."""
REGISTRY_MIB = 300
"""What a host with the cluster's registry needs on top of that."""
DATA = "/var/lib"
ETCD_DATA = "/var/lib/etcd"
LOGS = "/var/log"
OWN_DISKS_MIB = {
    "/var/lib/kubelet": 0,
    "/var/lib/containerd": 200,
    ETCD_DATA: 128,
    "/var/lib/sealos": 200,
    "/var/lib/sealcluster": 100,
    LOGS: 50,
}
"""The least that an installation writes to each directory that may have a file system of its own. etcd begins with two logs of 64 MB."""
ETCD_ROOM = "disk-etcd-database"
"""The ID of the check of the room for a new member's database."""

_SIGNALS = {"nodefs.available": "/var/lib/kubelet", "imagefs.available": "/var/lib/containerd"}
"""The directory whose file system each eviction signal measures."""
_THRESHOLD = re.compile(rf"([0-9]{{1,15}}(?:\.[0-9]{{1,9}})?)(%|{'|'.join(QUANTITY_UNITS)})")


def check_disks(view: ClusterView, host: HostView, facts: HostFacts, registry_mib: int = REGISTRY_MIB) -> Iterator[Check]:
    """Check that /var/lib, and the directories for data that have file systems of their own, have room for an installation."""
    is_registry_host = any(other.name == host.name for other in view.registry_hosts)
    room = {**OWN_DISKS_MIB, DATA: MIN_FREE_MIB + (registry_mib if is_registry_host else 0)}
    if not host.is_blank:  # an update writes few logs, and many boards keep all of theirs in 50 MiB of memory
        room[LOGS] = 1
    elif host.is_control_plane:
        room[LOGS] += audit_log_mib(view.spec.kubeadm.api_server_flags)
    return check_room(view, host, facts, room)


def check_room_for_etcd(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that a host that is to join the control plane has room for the database. A line is only added for a finding."""
    if not host.is_control_plane or host.is_past_preparation or view.joined(host):
        return
    members = (each.facts.etcd for each in view.joined_control_plane if each.facts is not None)
    size = max((etcd.database.size >> 20 for etcd in members if etcd is not None), default=0)
    if size <= OWN_DISKS_MIB[ETCD_DATA]:  # the room for the installation covers it
        return
    path = ETCD_DATA if ETCD_DATA in facts.disks else DATA
    room = size + OWN_DISKS_MIB[ETCD_DATA] + (MIN_FREE_MIB if path == DATA and host.is_blank else 0)
    for check in check_room(view, host, facts, {path: room}):
        if check.id == _check_id(path) and not check.ok:
            yield check._replace(id=ETCD_ROOM, message=f"etcd's database does not fit: {check.message}")


def _check_id(path: str) -> str:
    return "disk" if path == DATA else f"disk-{path.rpartition('/')[2]}"


def check_room(view: ClusterView, host: HostView, facts: HostFacts, room: Mapping[str, int]) -> Iterator[Check]:
    """Check that each of these disks stays above the kubelet's eviction threshold. `room`: the MiB that will be written, by directory."""
    thresholds = _eviction_thresholds(view, host)
    for path in (DATA, *OWN_DISKS_MIB):
        disk = facts.disks.get(path)
        if disk is None or (path == ETCD_DATA and not host.is_control_plane):
            continue
        signals = _signals_that_measure(path, facts)
        reserved = max((threshold_mib(str(thresholds.get(signal)), disk.total) for signal in signals), default=0)
        needed = reserved + room.get(path, 0)
        message = f"{disk.free} MiB free below {path}, {needed} needed"
        remedy: str | Remedy = f"free or add disk space below {path}"
        if reserved:
            message += f", because the kubelet evicts pods below {reserved}"
            remedy = worded("{}, or lower evictionHard in {}", remedy, KUBEADM_KUBELET)
        yield Check(
            host.name,
            _check_id(path),
            ok=disk.free >= needed,
            reason=Reason.DISK_FULL,
            value=f"{disk.free} MiB",
            limit=f"{needed} MiB",
            message=message,
            remedy=remedy,
        )


def check_inodes(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the kubelet's file system has more free inodes than its eviction threshold. A line is only added for a finding."""
    total, free = facts.inodes
    if not total:
        return
    needed = _threshold(str(_eviction_thresholds(view, host).get("nodefs.inodesFree")), total)
    if free < needed:
        yield Check(
            host.name,
            "inodes",
            ok=False,
            reason=Reason.DISK_FULL,
            value=str(free),
            limit=str(needed),
            message=f"{free} inodes are free for {_SIGNALS['nodefs.available']}, and the kubelet evicts pods below {needed}",
            remedy=worded("delete files on that file system, or lower evictionHard in {}", KUBEADM_KUBELET),
        )


def _signals_that_measure(path: str, facts: HostFacts) -> Iterator[str]:
    """Yield the eviction signals that measure the file system at this path."""
    for signal, directory in _SIGNALS.items():
        file_system = directory if directory in facts.disks else DATA
        if file_system == path:
            yield signal


@lru_cache(256)
def threshold_mib(threshold: str, total: int) -> int:
    """Return a threshold such as ``10%`` or ``5Gi`` in MiB, for a disk of `total` MiB."""
    return _threshold(threshold, total << 20) >> 20


def _threshold(threshold: str, total: int) -> int:
    """Return a threshold in bytes or inodes, for a disk that has `total` of them."""
    found = _THRESHOLD.fullmatch(threshold)
    if found is None or threshold == "100%":  # the kubelet takes 100% for no threshold
        return 0
    number, unit = found.groups()
    if unit == "%":
        return int(total * float(number) / 100)
    return int(float(number) * QUANTITY_UNITS[unit])


def kubelet_settings_of_image(view: ClusterView) -> dict[str, Any]:
    """Return the kubelet's settings in the root file system image. There are none while the image is unknown."""
    if view.rootfs is None:
        return {}
    return dict(parse_once(view.rootfs.small_files.get(KUBEADM_FILE, ""), KUBEADM_FILE).kubelet)


def _eviction_thresholds(view: ClusterView, host: HostView) -> dict[str, Any]:
    """Merge evictionHard as the kubelet's configuration does: our defaults, the image, the cluster, then the host."""
    thresholds = effective_setting(view, host, "evictionHard", KUBELET_DEFAULTS, kubelet_settings_of_image(view))
    return thresholds if isinstance(thresholds, dict) else {}
