"""What differs on a joined host from what we left: units, static pods and files."""

from __future__ import annotations

from typing import NamedTuple

from sealcluster.core import paths
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import File
from sealcluster.core.paths import API_SERVER_MANIFEST, ETCD_MANIFEST
from sealcluster.core.view import ClusterView
from sealcluster.rules.disruption import is_stopping
from sealcluster.rules.distribute_rootfs import rootfs_ready
from sealcluster.rules.encryption import outdated_encryption
from sealcluster.rules.etcd.restore import must_resume
from sealcluster.rules.hosts_file import HOSTS_JOB, entries_known, hosts_block, hosts_entries, hosts_file_written
from sealcluster.rules.names import digest_of
from sealcluster.rules.rootfs_files import rootfs_files

REWRITE_JOB = "rewrite-files"

UNITS = ("containerd", "image-cri-shim", "registry", "kubelet")
"""In the order in which they need each other."""
STOPPED = ("inactive", "failed")
COPIES = "/var/lib/sealcluster/manifests"
PORTS = {"kube-controller-manager.yaml": 10257, "kube-scheduler.yaml": 10259}
"""Ports at which these static pods listen while they run."""
CONTROL_PLANE = (ETCD_MANIFEST, API_SERVER_MANIFEST, *PORTS)
PATIENCE = 300.0
"""Seconds for which a manifest must be observed missing before it is restored, or unchanged before it counts as one that works."""

REPAIRED = "it is being repaired"
KEPT = "it stays as it is"
LATER = f"it is restored after {PATIENCE / 60:.0f} minutes"


class Drift(NamedTuple):
    """One difference from what we left on a host."""

    host: str
    what: str
    outcome: str = REPAIRED
    """What we do about it."""

    def __str__(self) -> str:
        return f"{self.host}: {self.what} ({self.outcome})"


def drift(view: ClusterView) -> tuple[Drift, ...]:
    """Everything that differs from what we left, besides manifests that a problem names."""
    found: list[Drift] = []
    for host in view.desired:
        if host.facts is None or not view.joined(host) or host.name in view.updates.updating or host.maintenance:
            continue
        found += [Drift(host.name, f"{unit}.service is {host.facts.units[unit]}") for unit in stopped_units(view, host)]
        found += [Drift(host.name, f"static pod {name} is missing", LATER) for name in restorable_manifests(view, host)]
        found += [Drift(host.name, f"static pod {name} was edited", KEPT) for name in edited_manifests(view, host)]
        kept = {f.path for f in _differing_files(view, host)} - {f.path for f in changed_files(view, host)}
        for path, file in sorted(host.facts.files.items()):
            if file.recorded and file.actual != file.recorded:
                outcome = KEPT if path in kept else REPAIRED
                found.append(Drift(host.name, f"{path} is {'missing' if file.actual is None else 'changed'}", outcome))
        if _hosts_file_changed(view, host):
            found.append(Drift(host.name, "our entries in /etc/hosts are changed"))
    return tuple(each._replace(outcome=KEPT) for each in found) if view.adopted else tuple(found)


def _hosts_file_changed(view: ClusterView, host: HostView) -> bool:
    """True if the desired entries were written, and differ now."""
    entries = hosts_entries(view, host) if entries_known(view, host) else ()
    if host.facts is None or not entries or hosts_file_written(view, host):
        return False
    if host.done(HOSTS_JOB, digest(hosts_block(entries))):
        return True
    # A join points the API's name to the host's own load balancer or API server. The journal then still has the entries from before.
    domain = str(view.spec.endpoint.domain)
    through = (tuple((h.node_ip if name == domain else address, name) for address, name in entries) for h in view.joined_control_plane)
    return any(host.done(HOSTS_JOB, digest(block)) and block != host.facts.hosts_block for block in map(hosts_block, through))


def stopped_units(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Units that must run on a joined host and do not. Units that the image does not have are ignored."""
    if host.facts is None or not view.joined(host) or is_stopping(view, host):
        return ()
    serves = view.has_registry(host)
    return tuple(u for u in UNITS if host.facts.units.get(u) in STOPPED and (u != "registry" or serves))


def missing_manifests(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Static pods of the control plane whose files are missing. While etcd is being restored, that is no drift."""
    if view.state.restore.running or host.facts is None or not host.is_control_plane or not view.joined(host):
        return ()
    if must_resume(view, host):
        return ()
    return tuple(m for m in CONTROL_PLANE if m not in host.facts.manifests)


def restorable_manifests(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Missing manifests that we restore: those with a copy, except etcd's."""
    known = host.facts.static_pods if host.facts is not None else {}
    return tuple(m for m in missing_manifests(view, host) if m != ETCD_MANIFEST and m in known)


def edited_manifests(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Static pods of the control plane whose manifests are not as kubeadm wrote them."""
    if host.facts is None or not host.is_control_plane or not view.joined(host):
        return ()
    pods = host.facts.static_pods
    return tuple(m for m in CONTROL_PLANE if m in pods and pods[m].actual not in (None, pods[m].written))


def changed_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Encryption keys that are not the cluster's, and rendered files of the root file system that differ from what we wrote. Without those that
    an image's script had changed before: only the script could write them again."""
    files = host.facts.files if host.facts is not None else {}
    rendered = tuple(f for f in _differing_files(view, host) if files[f.path].recorded == digest_of(f))
    return (*outdated_encryption(view, host), *rendered)


def _differing_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    if host.facts is None or not rootfs_ready(view, host):
        return ()
    prefix = paths.rootfs(view.name) + "/"
    changed = {p for p, f in host.facts.files.items() if p.startswith(prefix) and f.recorded and f.actual != f.recorded}
    if not changed:
        return ()
    return tuple(File(prefix + f.path, f.content, f.mode) for f in rootfs_files(view, host) if prefix + f.path in changed)
