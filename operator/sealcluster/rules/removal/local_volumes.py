"""Data of which a host has the only copy: what people are told, and when the host may not leave or be cleaned."""

import textwrap
from collections.abc import Iterable, Iterator

from sealcluster.api import ACKNOWLEDGE_DATA_ANNOTATION, LocalVolumePolicy
from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.objects import short_list
from sealcluster.core.plan import Problem
from sealcluster.core.requests import open_acknowledgements, unused_value, with_served
from sealcluster.core.state import StateRecord
from sealcluster.core.unknown import UNKNOWN, Unknown
from sealcluster.core.view import ClusterView
from sealcluster.core.volumes import LocalVolume, describe_claims
from sealcluster.rules.commands import request_command
from sealcluster.rules.hosts.missing_data import DISK_PREFIX
from sealcluster.rules.hosts.ownership import ours
from sealcluster.rules.names import CONTROL_PLANE_TAINTS

NAMES_WIDTH = 320
"""The number of characters of names in one warning. The longest name fits."""


def keeps_its_pods(view: ClusterView, host: HostView) -> bool:
    """Return True if the host is not drained for an update, because no other Node could run its pods.

    They would only wait. A Node that takes no pods at the moment counts as one that could: disruption budgets then
    decide.
    """
    others = (node for node in view.cluster.nodes.values() if node.name != host.name)
    return all(_has_control_plane_taint(node) for node in others)


def _has_control_plane_taint(node: NodeFacts) -> bool:
    return any(key in CONTROL_PLANE_TAINTS for key, _, _ in node.taints)


def volume_warnings(view: ClusterView) -> Iterator[str]:
    """Yield warnings of the claims that hosts leave behind, then of the pods that cannot move during a drain."""
    if view.deleting:
        return
    hosts_with_volumes = [host for host in view.hosts.values() if view.cluster.local_volumes.get(host.name)]
    for host in hosts_with_volumes:
        if ours(view, host):
            sentence = f"{host.name} {_describe_departure(view, host)}, and only it has the data of these PVCs"
            yield from _listed(sentence, sorted(volume.claim for volume in stranded_volumes(view, host)))
    for host in hosts_with_volumes:
        if host.leaving:
            continue
        gets_drained = host.set_aside or not keeps_its_pods(view, host)
        if gets_drained:
            sentence = f"these pods are away while {host.name} is drained, because their volumes are only there"
            yield from _listed(sentence, _pinned_pods(view, host))


def _pinned_pods(view: ClusterView, host: HostView) -> list[str]:
    """Return the pods that use a volume that is only on this host, sorted."""
    pods: set[str] = set()
    for volume in view.cluster.local_volumes[host.name]:
        if volume.hosts == (host.name,):
            pods.update(volume.pods)
    return sorted(pods)


def missing_acknowledgement(view: ClusterView, host: HostView, phase: str) -> Problem | None:
    """Return the problem of a host whose removal may not begin before a person has acknowledged its data, or None."""
    stranded = stranded_volumes(view, host)
    if not stranded or view.spec.rollout.local_volumes is LocalVolumePolicy.WARN:
        return None
    acknowledgements = open_acknowledgements(view.state, view.annotations, ACKNOWLEDGE_DATA_ANNOTATION)
    if any(_host_of(text) == host.name for text in acknowledgements):
        return None
    value = ",".join((*acknowledgements, unused_value(view.state, ACKNOWLEDGE_DATA_ANNOTATION, host.name)))
    command = request_command(view, ACKNOWLEDGE_DATA_ANNOTATION, value)
    to_keep_data = "move the data and delete the PVCs, or put its entry in spec.hosts back"
    return Problem(
        Reason.DATA_NEEDS_ACKNOWLEDGEMENT,
        f"{host.name} {_describe_departure(view, host)}, and only it has the data of {describe_claims(stranded)}",
        host.name,
        phase,
        f"{to_keep_data}; to go on and leave the data on its disk: {command}",
    )


def with_acknowledgement_served(view: ClusterView, state: StateRecord, name: str) -> StateRecord:
    """Return the state record in which the acknowledgements of this host's data are marked as served.

    They count only once, because a later host of that name has other data.
    """
    for text in open_acknowledgements(view.state, view.annotations, ACKNOWLEDGE_DATA_ANNOTATION):
        if _host_of(text) == name:
            state = with_served(state, ACKNOWLEDGE_DATA_ANNOTATION, text)
    return state


def volumes_of(view: ClusterView, host: HostView) -> tuple[LocalVolume, ...] | Unknown:
    """Return the local volumes that the host can use. A cluster that does not exist yet has none."""
    return view.cluster.local_volumes.get(host.name, UNKNOWN if view.initialized else ())


def data_in_the_way(view: ClusterView, host: HostView, phase: str) -> Problem | Unknown | None:
    """Return the problem of a host whose cleaning would delete the data of a volume; None if it would not.

    A cluster that is being deleted may never get its API back, so a person can give the volumes up there.
    """
    volumes = volumes_in_the_way(view, host)
    if volumes is UNKNOWN:
        return UNKNOWN
    if not volumes:
        return None
    volume = volumes[0]
    remedy = f"copy the data to another place, then delete the PVC and the PersistentVolume {volume.name}"
    if view.deleting:
        given = open_acknowledgements(view.state, view.annotations, ACKNOWLEDGE_DATA_ANNOTATION)
        value = f"{DISK_PREFIX}{host.name}@{digest(view.state.cluster_id, *sorted(each.name for each in volumes))[:8]}"
        if value in given:
            return None
        command = request_command(view, ACKNOWLEDGE_DATA_ANNOTATION, ",".join((*given, value)))
        remedy += f"; if the API is down, let the cleaning erase what is left in {short_list([each.path for each in volumes])}: {command}"
    directory = next(filter(volume.lies_in, _cleaned_directories(view, host)))
    owner = f" of the PVC {volume.claim}" if volume.claim else ""
    victim = f"the volume {volume.name}{owner} in {volume.path}"
    message = f"{host.name} is not cleaned: that would delete {directory}, and with it {victim}"
    return Problem(Reason.DATA_IN_THE_WAY, message, host.name, phase, remedy)


def volumes_in_the_way(view: ClusterView, host: HostView) -> list[LocalVolume] | Unknown:
    """Return the volumes that the host's cleaning would erase. If the API has not listed them, those on record count."""
    volumes = volumes_of(view, host)
    if volumes is UNKNOWN:
        recorded = host.entry.volumes_in_the_way if host.entry is not None and view.deleting else {}
        return [LocalVolume(name, "", (host.name,), path) for name, path in recorded.items()] or UNKNOWN
    directories = _cleaned_directories(view, host)
    return [volume for volume in volumes if any(map(volume.lies_in, directories))]


def volumes_to_record(view: ClusterView) -> dict[str, dict[str, str]]:
    """Return `InventoryEntry.volumes_in_the_way` for the hosts whose entries have something else."""
    changed = {}
    for host in view.hosts.values():
        volumes = volumes_in_the_way(view, host)
        if host.entry is None or volumes is UNKNOWN:
            continue
        paths_by_name = {volume.name: volume.path for volume in volumes}
        if paths_by_name != host.entry.volumes_in_the_way:
            changed[host.name] = paths_by_name
    return changed


def _cleaned_directories(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the directories that cleaning empties. The clean scripts of images get theirs from two variables."""
    env = host.entry.clean_env if host.entry is not None else {}
    of_image = (env.get("criData", ""), env.get("registryData", ""))
    return (*paths.CLEANED, paths.cluster_dir(view.name), *filter(None, of_image))


def stranded_volumes(view: ClusterView, host: HostView) -> list[LocalVolume]:
    """Return the claimed volumes that no host can serve once this one, and the others that depart, have gone."""
    if not host.departs:
        return []
    claimed = (volume for volume in view.cluster.local_volumes.get(host.name, ()) if volume.claim)
    return [volume for volume in claimed if not _stays_available(view, volume)]


def _stays_available(view: ClusterView, volume: LocalVolume) -> bool:
    """Return True if a Node that can use the volume remains in the cluster."""
    return any(_stays(view, name) for name in volume.hosts)


def _stays(view: ClusterView, name: str) -> bool:
    """Return True if the Node of this name remains in the cluster. It need not be one of our hosts."""
    if name in view.hosts:
        return not view.hosts[name].departs
    return name in view.cluster.nodes


def _describe_departure(view: ClusterView, host: HostView) -> str:
    """Return the words after the host's name that say why it leaves, such as ``is removed``."""
    if host.spec is not None:
        return "gets another role"
    machine_id = host.entry.machine_id if host.entry is not None else ""
    for other in view.hosts.values():
        if other.spec is not None and other.facts is not None and other.facts.machine_id == machine_id:
            return f"is renamed to {other.name}"
    return "is removed"


def _host_of(acknowledgement: str) -> str:
    """Return the host name in an acknowledgement, which reads ``NAME[@SUFFIX]``."""
    return acknowledgement.partition("@")[0]


def _listed(sentence: str, names: Iterable[str]) -> Iterator[str]:
    """Yield the sentence with the names, as often as it takes to name all."""
    for line in textwrap.wrap(", ".join(names), NAMES_WIDTH, break_on_hyphens=False):
        yield f"{sentence}: {line.rstrip(',')}"
