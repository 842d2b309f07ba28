"""When a host's data directories get their markers, and how a person gives missing data up. Pure."""

import posixpath

from sealcluster.api import ACKNOWLEDGE_DATA_ANNOTATION, SealClusterSpec
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.data_markers import BRING_BACK, holds_our_directory, lies_in, needed_mounts
from sealcluster.core.requests import open_acknowledgements
from sealcluster.core.view import ClusterView
from sealcluster.core.volumes import describe_claims, only_on
from sealcluster.rules.commands import request_command

_ETCD_DATA = "/var/lib/etcd"
DISK_PREFIX = "disk/"
_AWAITS_MOUNT = " waits for the disk at "
"""What the units of recipe 5 log. A released recipe never changes."""
_CONTENT = {
    "etcd": "the data of its etcd member",
    "wal": "the data of its etcd member",
    "containerd": "its container images",
    "kubelet": "the files of its kubelet and its pods",
    "images": "its cluster images and the content of its registry",
    "snapshots": "its snapshots of etcd",
    "volumes": "the data of its local volumes",
}
"""By the kind of a data directory: what a person gives up with it."""


def volume_directories(spec: SealClusterSpec) -> tuple[str, ...]:
    """Return the directories that the spec gives the built-in storage class. Hosts know its default."""
    paths = (image.values.get("path") for image in spec.images if image.values and str(image.ref).partition(":")[0] == "local-path")
    directories = (posixpath.normpath(path) for path in paths if isinstance(path, str) and path.isprintable())
    # The host's record cannot hold a space at the end of a line, and one such directory would fail the marking of all.
    return tuple(directory for directory in directories if not directory.endswith(" "))


def needs_markers(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's markers are out of date, and its data are proved to be the cluster's."""
    if host.facts is None or host.entry is None or host.foreign:
        return False
    is_due = host.facts.data.is_outdated or bool(host.entry.mounts)
    return is_due and _is_at_rest(view, host) and _works(view, host)


def _is_at_rest(view: ClusterView, host: HostView) -> bool:
    """Return True if nothing is about to change the host's data or its disks."""
    assert host.facts is not None
    return not (view.activities or host.activities or host.facts.reboot_requested)


def _works(view: ClusterView, host: HostView) -> bool:
    """Return True if the host serves the cluster, and passes its tests."""
    return _serves(view, host) and not host.symptoms


def _serves(view: ClusterView, host: HostView) -> bool:
    """Return True if the host serves the cluster with the data that it has now."""
    assert host.facts is not None
    has_sound_member = host.facts.etcd is not None and host.facts.etcd.healthy
    if host.was_control_plane and not has_sound_member:
        return False
    node = view.node(host)
    is_ready_in_this_boot = node is not None and node.ready and node.boot_id in ("", host.facts.boot_id)
    return view.owns(host) and view.joined(host) and is_ready_in_this_boot


def mounts_to_record(view: ClusterView) -> dict[str, dict[str, str]]:
    """Return the changed mounts of adopted hosts, which get no markers. A disk counts only once its host serves with it."""
    changed = {}
    for host in view.hosts.values():
        if not host.foreign or host.entry is None or host.facts is None:
            continue
        mounts = needed_mounts(host.facts.mounts)
        is_intact = host.facts.machine_id == host.entry.machine_id and not host.missing_data
        if mounts != host.entry.mounts and is_intact and _serves(view, host):
            changed[host.name] = mounts
    return changed


def awaits_former_mount(host: HostView) -> bool:
    """Return True if a unit of recipe 5 waits for a mount, although the markers show that all data are there."""
    if host.facts is None or host.missing_data:
        return False
    needed = {"kubelet", "containerd", "images", *(["etcd"] if host.was_control_plane else [])}
    is_waiting = any(_AWAITS_MOUNT in error for error in host.facts.unit_errors.values())
    return is_waiting and needed <= host.facts.data.present


def lacks_journal(host: HostView) -> bool:
    """Return True if the host shows no owner file, and the data that had it are missing. No job can run there."""
    return not host.claimed and any(holds_our_directory(directory) for directory in host.missing_data)


def acknowledgement(host: HostView) -> str:
    """Return the value that gives up what the host lacks now. It fits no other loss, and no later boot."""
    assert host.facts is not None
    return f"{DISK_PREFIX}{host.name}@{digest(host.facts.boot_id, host.facts.data.token or '', *host.missing_data)[:8]}"


def is_given_up(view: ClusterView, host: HostView) -> bool:
    """Return True if a person has acknowledged the loss of the data that the host lacks."""
    return bool(host.missing_data) and acknowledgement(host) in _acknowledgements(view)


def remedy_for_missing_data(view: ClusterView, host: HostView) -> str:
    """Return both ways on for a host that lacks data. The one that loses nothing comes first."""
    return f"{BRING_BACK}; {way_without_data(view, host)}"


def way_without_data(view: ClusterView, host: HostView) -> str:
    """Return how a person goes on without the missing data, and what that gives up."""
    assert host.facts is not None
    if not lacks_journal(host):
        content = dict.fromkeys(_CONTENT.get(host.facts.data.missing.get(each, ""), f"what was in {each}") for each in host.missing_data)
        cannot_rejoin = _CONTENT["kubelet"] in content and _is_only_member(view, host)
        warning = ", so that the cluster then needs a backup" if cannot_rejoin else ""
        lost = f"{' and '.join(content)}{_with_claims(view, host, host.missing_data)}"
        return f"to go on with what is there now, which gives up {lost}{warning}: {_command(view, host)}"
    reinstall = f"reinstall the host, which gives up all data on it{_with_claims(view, host, ())}"
    if not _is_only_member(view, host):
        return f"if that disk is lost, {reinstall}"
    # No job runs there, so no command can save etcd's data.
    has_data = "etcd" not in host.facts.data.missing.values() and not any(lies_in(_ETCD_DATA, each) for each in host.missing_data)
    first = f"copy {_ETCD_DATA} to another machine, because it is newer than any backup, and only then " if has_data else ""
    return f"if that disk is lost, {first}{reinstall}, also the only member of etcd: the cluster then needs a backup"


def _with_claims(view: ClusterView, host: HostView, directories: tuple[str, ...]) -> str:
    """Return the words that name the PVCs with data in these directories, or anywhere on the host. They are empty if none is known."""
    volumes = only_on(host.name, view.cluster.endangered_volumes.get(host.name, ()), directories)
    return f" ({describe_claims(volumes)})" if volumes else ""


def has_lost_kubelet(view: ClusterView, host: HostView) -> bool:
    """Return True if the kubelet's files were given up. Only a join writes them again, and the deletion of its Node begins one."""
    if host.facts is None or host.facts.data.token is None or host.activities:
        return False
    has_files = "kubelet" in host.facts.data.present or bool(host.facts.node_address)
    return not has_files and view.joined(host) and not host.node_missing


def remedy_for_lost_kubelet(view: ClusterView, host: HostView, first: str) -> str:
    """Return how such a host gets its kubelet back. `first` is what people must do before they reinstall it."""
    if _is_only_member(view, host):
        return f"restore /var/lib/kubelet from a copy; without one, {first}reinstall the host: the status then tells how to rebuild the control plane"
    return f"let it join again, which keeps its other data: kubectl delete node {host.name}"


def _is_only_member(view: ClusterView, host: HostView) -> bool:
    return host.was_control_plane and sum(each.was_control_plane for each in view.hosts.values()) == 1


def _command(view: ClusterView, host: HostView) -> str:
    """Return the command that acknowledges this loss, and keeps the acknowledgements that are still needed."""
    kept = [text for text in _acknowledgements(view) if _is_still_needed(view, text)]
    return request_command(view, ACKNOWLEDGE_DATA_ANNOTATION, ",".join(dict.fromkeys([*kept, acknowledgement(host)])))


def _is_still_needed(view: ClusterView, text: str) -> bool:
    if not text.startswith(DISK_PREFIX):
        return True
    host = view.hosts.get(text.removeprefix(DISK_PREFIX).partition("@")[0])
    return host is not None and bool(host.missing_data) and text == acknowledgement(host)


def _acknowledgements(view: ClusterView) -> list[str]:
    return open_acknowledgements(view.state, view.annotations, ACKNOWLEDGE_DATA_ANNOTATION)
