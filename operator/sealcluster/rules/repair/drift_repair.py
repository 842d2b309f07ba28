"""Find drift on joined hosts: units, static pods, files and kernel settings that differ from what we left there."""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from sealcluster.core import paths
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import File
from sealcluster.core.paths import API_SERVER_MANIFEST, ETCD_MANIFEST
from sealcluster.core.reuse import reusable
from sealcluster.core.rollout.running_spec import as_running_spec
from sealcluster.core.safety.permits import UPKEEP
from sealcluster.core.view import ClusterView
from sealcluster.rules.disruption.disruption import is_stopping
from sealcluster.rules.etcd.restore import must_resume
from sealcluster.rules.hosts.distribute_rootfs import has_lost_rootfs, known_rootfs_digest, rootfs_ready
from sealcluster.rules.hosts.rootfs_files import rootfs_files
from sealcluster.rules.keys.encryption import encryption_files_to_rewrite
from sealcluster.rules.kubeadm.kubeadm_inputs import has_addon
from sealcluster.rules.names import digest_of, running_job
from sealcluster.rules.network.hosts_file import HOSTS_JOB, entries_known, hosts_block, hosts_entries, hosts_file_written
from sealcluster.rules.registry.distribute_registry import REGISTRY_JOB
from sealcluster.rules.registry.registry_tls import ACCESS_JOB, was_given
from sealcluster.rules.repair.foreign_files import obstacle_to_start
from sealcluster.rules.repair.image_drift import KEPT, REPAIRED, image_drift

REWRITE_JOB = "rewrite-files"

UNITS = ("containerd", "image-cri-shim", "registry", paths.PULL_UNIT, "kubelet")
"""The systemd units that must run, in the order in which they need each other."""
STOPPED = ("inactive", "failed")
COPIES = "/var/lib/sealcluster/manifests"
"""The directory on a host with the copies of its static pods."""
PORTS = {"kube-controller-manager.yaml": 10257, "kube-scheduler.yaml": 10259}
"""Ports at which these static pods listen while they run."""
PROXY_PORT = 10256
"""The health port of kube-proxy, also if it runs as a static pod or a unit."""
CONTROL_PLANE_MANIFESTS = (ETCD_MANIFEST, API_SERVER_MANIFEST, *PORTS)
"""File names of the manifests of the control plane's static pods."""
GRACE_SECONDS = 300.0
"""How long a manifest must be seen missing before it is restored, or unchanged before it counts as one that works."""

LATER = f"it is restored after {GRACE_SECONDS / 60:.0f} minutes"
WITH_UPDATE = "it is restored with the host's update"


class Drift(NamedTuple):
    """One difference from what we left on a host."""

    host: str
    what: str
    outcome: str = REPAIRED
    """What we do about it."""

    def __str__(self) -> str:
        return f"{self.host}: {self.what} ({self.outcome})"


@reusable
def drift(view: ClusterView) -> tuple[Drift, ...]:
    """Return the drift of all hosts, without the missing manifests that a problem names."""
    found = [Drift("kube-system", f"{addon} was deleted") for addon in deleted_addons(view)]
    for host in view.desired_hosts:
        if host.facts is None or not view.joined(host):
            continue
        if host.name in view.updates.updating or not UPKEEP.allows(host):
            continue
        found += _drift_of_host(view, host)
    if view.adopted:  # nothing is repaired there
        return tuple(each._replace(outcome=KEPT) for each in found)
    return tuple(found)


def deleted_addons(view: ClusterView) -> list[str]:
    """Return those of kubeadm's add-ons that the spec wants, that are gone, and that nothing has replaced."""
    gone = []
    working = (host.facts for host in view.desired_hosts if host.facts and view.has_ready_node(host))  # others cannot stop their pod
    if view.network.lacks_proxy and not any(PROXY_PORT in facts.listening for facts in working):
        gone.append("kube-proxy")
    if view.network.lacks_dns and not view.cluster.has_dns_deployment:
        gone.append("coredns")
    return [addon for addon in gone if has_addon(view, addon)]


def is_dns_undecided(view: ClusterView) -> bool:
    """Return True while CoreDNS is gone, and the probes have yet to tell whether something has replaced it."""
    if view.cluster.has_dns_deployment or view.adopted or not has_addon(view, "coredns"):
        return False
    return not view.network.lacks_dns and (view.network.may_lack_dns or bool(view.network.doubt))


def _drift_of_host(view: ClusterView, host: HostView) -> Iterator[Drift]:
    """Yield the drift of a joined host that answers."""
    assert host.facts is not None
    for unit in stopped_units(view, host):
        yield Drift(host.name, f"{unit}.service is {host.facts.units[unit]}", KEPT if obstacle_to_start(host, (unit,)) else REPAIRED)
    for what, outcome in image_drift(view, host).findings:
        yield Drift(host.name, what, outcome)
    for name in restorable_manifests(view, host):
        yield Drift(host.name, f"static pod {name} is {missing_or_damaged(host, name)}", LATER)
    # Our own jobs replace a manifest before they replace its copy.
    if not is_stopping(view, host):
        for name in edited_manifests(view, host):
            yield Drift(host.name, f"static pod {name} was edited", KEPT)
    differing = {file.path for file in _differing_files(view, host)}
    kept = differing - {file.path for file in changed_files(view, host)}
    for path, file in sorted(host.facts.files.items()):
        if not file.recorded or file.actual == file.recorded:
            continue
        state = "missing" if file.actual is None else "changed"
        outcome = KEPT if path in kept else REPAIRED
        if host.name in view.updates.outdated and path.startswith(f"{paths.rootfs(view.name)}/") and path not in differing:
            outcome = WITH_UPDATE
        yield Drift(host.name, f"{path} is {state}", outcome)
    if _hosts_file_changed(view, host):
        yield Drift(host.name, "our entries in /etc/hosts are changed")


def _hosts_file_changed(view: ClusterView, host: HostView) -> bool:
    """Return True if the desired entries were written to /etc/hosts, and differ now."""
    if host.facts is None or not entries_known(view, host):
        return False
    entries = hosts_entries(view, host)
    if not entries or hosts_file_written(view, host):
        return False
    if host.done(HOSTS_JOB, digest(hosts_block(entries))):
        return True
    # A join points the API's name to the host's own load balancer or API server. The journal then still has the
    # entries from before, in which that name pointed to one of the control-plane hosts.
    domain = str(view.spec.endpoint.domain)
    for server in view.joined_control_plane:
        before_join = tuple((server.node_ip if name == domain else address, name) for address, name in entries)
        block = hosts_block(before_join)
        if host.done(HOSTS_JOB, digest(block)) and block != host.facts.hosts_block:
            return True
    return False


def stopped_units(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the units that must run on a joined host and do not. Units that the image does not have are ignored."""
    if host.facts is None or not view.joined(host) or is_stopping(view, host):
        return ()
    required = list(UNITS)
    if not view.has_registry(host) or running_job(host, REGISTRY_JOB):  # that job installs the unit, and then starts it
        required.remove("registry")
    has_key_in_use = was_given(host, paths.REGISTRY_KEY) and host.done(ACCESS_JOB)
    if "registry" not in required or not has_key_in_use:
        required.remove(paths.PULL_UNIT)
    return tuple(unit for unit in required if host.facts.units.get(unit) in STOPPED)


def missing_manifests(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the static pods of the control plane whose files are missing or damaged.

    While etcd is being restored, or the host's member replaced, that is no drift.
    """
    if host.facts is None or not host.is_control_plane or not view.joined(host):
        return ()
    if view.restoring or must_resume(view, host) or host.treatment.member:
        return ()
    intact = host.facts.manifests - host.facts.damaged_manifests
    return tuple(name for name in CONTROL_PLANE_MANIFESTS if name not in intact)


def missing_or_damaged(host: HostView, manifest: str) -> str:
    """Return the word for one of the `missing_manifests`."""
    return "damaged" if host.facts is not None and manifest in host.facts.damaged_manifests else "missing"


def restorable_manifests(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the missing manifests that we restore: those with a copy, except etcd's."""
    copied = host.facts.static_pods if host.facts is not None else {}
    return tuple(name for name in missing_manifests(view, host) if name != ETCD_MANIFEST and name in copied)


def edited_manifests(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the static pods of the control plane whose manifests are not as kubeadm wrote them."""
    if host.facts is None or not host.is_control_plane or not view.joined(host):
        return ()
    edited = {name for name, pod in host.facts.static_pods.items() if pod.actual not in (None, pod.written)}
    return tuple(name for name in CONTROL_PLANE_MANIFESTS if name in edited - host.facts.damaged_manifests)


def changed_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Return the files to write again: encryption keys that are not the cluster's, and rendered files that differ.

    Files that an image's script had changed before are left out, because only the script could write them again.
    """
    on_host = host.facts.files if host.facts is not None else {}
    rendered = [file for file in _differing_files(view, host) if on_host[file.path].recorded == digest_of(file)]
    return (*encryption_files_to_rewrite(view, host), *rendered)


def _differing_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Return the rendered files of the root file system that differ from their recorded digest, with absolute paths."""
    if host.facts is None or host.foreign or has_lost_rootfs(view, host):
        return ()
    prefix = paths.rootfs(view.name) + "/"
    changed = set()
    for path, state in host.facts.files.items():
        differs = bool(state.recorded) and state.actual != state.recorded
        if differs and path.startswith(prefix):
            changed.add(path)
    if not changed:
        return ()
    rendered = [file for file in _rendered_files(view, host) if prefix + file.path in changed]
    return tuple(File(prefix + file.path, file.content, file.mode) for file in rendered)


def _rendered_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Return the rendered files that the host has had.

    While it lacks its update, those are the files of the spec and of the running spec that have the digest which the host has recorded.
    """
    assert host.facts is not None
    if rootfs_ready(view, host):
        return rootfs_files(view, host)
    if view.images_for(host):  # its root file system is being installed
        return ()
    running = replace(view, spec=as_running_spec(view.spec, view.state), images=view.images or view.former_images)
    renderings = (rootfs_files(each, host) for each in (view, running) if known_rootfs_digest(each, host))
    recorded = {(path, file.recorded) for path, file in host.facts.files.items()}
    root = paths.rootfs(view.name)
    return tuple(
        {file.path: file for files in renderings for file in files if (f"{root}/{file.path}", digest_of(file)) in recorded}.values()
    )
