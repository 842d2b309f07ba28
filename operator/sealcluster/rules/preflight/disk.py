"""Preflight's check of free disk space. Below its eviction threshold, the kubelet evicts pods and takes no new ones."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.components import KUBELET_DEFAULTS
from sealcluster.render.kubeadm.documents import parse_documents
from sealcluster.rules.kubeadm_inputs import KUBEADM_FILE
from sealcluster.rules.preflight.report_line import Check

MIN_FREE_MIB = 2048
"""Room for the installation itself."""
REGISTRY_MIB = 300
"""What a host with the cluster's registry needs on top of that."""
DATA = "/var/lib"

_SIGNALS = {"nodefs.available": "/var/lib/kubelet", "imagefs.available": "/var/lib/containerd"}
"""The directory whose file system each eviction signal measures."""
_UNITS = {"": 1, "k": 10**3, "M": 10**6, "G": 10**9, "T": 10**12, "Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40}
_THRESHOLD = re.compile(rf"([0-9]{{1,15}}(?:\.[0-9]{{1,9}})?)(%|{'|'.join(_UNITS)})")


def check_disks(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check /var/lib, and the directories of the kubelet and containerd if they have file systems of their own."""
    thresholds = _eviction_thresholds(view)
    for path in (DATA, *_SIGNALS.values()):
        disk = facts.disks.get(path)
        if disk is None:
            continue
        signals = [signal for signal, directory in _SIGNALS.items() if path == (directory if directory in facts.disks else DATA)]
        reserved = max((threshold_mib(str(thresholds.get(signal)), disk.total) for signal in signals), default=0)
        needed = reserved + (_installation_mib(view, host) if path == DATA else 0)
        why = f", because the kubelet evicts pods below {reserved}" if reserved else ""
        otherwise = ", or lower evictionHard in spec.kubeadm.kubelet" if reserved else ""
        yield Check(
            host.name, "disk" if path == DATA else f"disk-{path.rpartition('/')[2]}", ok=disk.free >= needed,
            reason=Reason.DISK_FULL, value=f"{disk.free} MiB", limit=f"{needed} MiB",
            message=f"{disk.free} MiB free below {path}, {needed} needed{why}", remedy=f"free or add disk space below {path}{otherwise}",
        )  # fmt: skip


@lru_cache(256)
def threshold_mib(threshold: str, total: int) -> int:
    """Convert a threshold such as ``10%`` or ``5Gi`` to MiB of a disk with `total` MiB. The kubelet takes 100% for none."""
    found = _THRESHOLD.fullmatch(threshold)
    if found is None or threshold == "100%":
        return 0
    if found[2] == "%":
        return int(total * float(found[1]) / 100)
    return int(float(found[1]) * _UNITS[found[2]]) >> 20


@lru_cache(16)
def image_kubelet(documents: str) -> dict[str, Any]:
    """Return the kubelet's settings in an image's kubeadm documents. Cached: they are the same for all hosts."""
    return dict(parse_documents(documents, KUBEADM_FILE).kubelet)


def _installation_mib(view: ClusterView, host: HostView) -> int:
    serves = any(h.name == host.name for h in view.registry_hosts)
    return MIN_FREE_MIB + (REGISTRY_MIB if serves else 0)


def _eviction_thresholds(view: ClusterView) -> dict[str, Any]:
    """Merge evictionHard as the kubelet's configuration does: our defaults, then the image, then the spec."""
    image = image_kubelet(view.rootfs.small_files.get(KUBEADM_FILE, "")) if view.rootfs is not None else {}
    layers = (settings.get("evictionHard") for settings in (KUBELET_DEFAULTS, image, view.spec.kubeadm.kubelet))
    return {signal: value for layer in layers if isinstance(layer, dict) for signal, value in layer.items()}
