"""Data of which a host has the only copy: what people are told, and when the host may not leave or be cleaned. Pure."""

from __future__ import annotations

import posixpath
import textwrap
from collections.abc import Iterable, Iterator

from sealcluster.api import ACKNOWLEDGE_DATA_ANNOTATION, LocalVolumePolicy
from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Problem
from sealcluster.core.requests import is_served, unused_value, with_served
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.volumes import LocalVolume
from sealcluster.rules.host_removal import ours
from sealcluster.rules.names import CONTROL_PLANE_TAINTS

SHOWN = 3
"""Claims that a problem names. The warnings name all."""
NAMES_WIDTH = 320
"""Characters of names in one warning. The longest name fits."""


def keeps_its_pods(view: ClusterView, host: HostView) -> bool:
    """Return True if the host is not drained for an update, because no other Node could run its pods: they would only wait.

    A Node that takes no pods at the moment counts too. Disruption budgets then decide.
    """
    others = (node for node in view.cluster.nodes.values() if node.name != host.name)
    return all(any(key in CONTROL_PLANE_TAINTS for key, _, _ in node.taints) for node in others)


def volume_warnings(view: ClusterView) -> Iterator[str]:
    """Yield the claims that hosts leave behind, then the pods that cannot move while their host is drained."""
    if view.deleting:
        return
    observed = [host for host in view.hosts.values() if view.cluster.local_volumes.get(host.name)]
    for host in (h for h in observed if ours(view, h)):
        yield from _listed(f"{host.name} {_change(view, host)}, and only it has the data of these claims", _stranded(view, host))
    for host in (h for h in observed if not h.leaving and (h.maintenance or not keeps_its_pods(view, h))):
        pods = {pod for volume in view.cluster.local_volumes[host.name] if volume.hosts == (host.name,) for pod in volume.pods}
        yield from _listed(f"these pods are away while {host.name} is drained, because their volumes are only there", sorted(pods))


def missing_acknowledgement(view: ClusterView, host: HostView, phase: str) -> Problem | None:
    """Return the problem of a host whose removal may not begin before a person has acknowledged its data; None if it may."""
    claims = _stranded(view, host)
    if not claims or not _asks(view) or host.name in map(_host_of, _open_acknowledgements(view)):
        return None
    value = ",".join((*_open_acknowledgements(view), unused_value(view.state, ACKNOWLEDGE_DATA_ANNOTATION, host.name)))
    command = f"kubectl annotate sealcluster {view.name} -n {view.namespace} --overwrite {ACKNOWLEDGE_DATA_ANNOTATION}={value}"
    return Problem(
        Reason.DATA_NEEDS_ACKNOWLEDGEMENT,
        f"{host.name} {_change(view, host)}, and only it has the data of {_some(claims)}",
        host.name,
        phase,
        f"move the data and delete the claims, or put its entry in spec.hosts back; to go on and leave the data on its disk: {command}",
    )


def with_acknowledgement_served(view: ClusterView, state: StateRecord, name: str) -> StateRecord:
    """Return the record in which the acknowledgements of this host are used up. A later host of that name has other data."""
    for text in _open_acknowledgements(view):
        if _host_of(text) == name:
            state = with_served(state, ACKNOWLEDGE_DATA_ANNOTATION, text)
    return state


def data_in_the_way(view: ClusterView, host: HostView, phase: str) -> Problem | None:
    """Return the problem of a host whose cleaning would delete the data of a volume; None if it would not."""
    directories = _cleaned_directories(view, host)
    for volume in view.cluster.local_volumes.get(host.name, ()):
        if directory := next((each for each in directories if _lies_in(volume, each)), ""):
            owner = f" of the claim {volume.claim}" if volume.claim else ""
            return Problem(
                Reason.DATA_IN_THE_WAY,
                f"{host.name} is not cleaned: that would delete {directory}, and with it the volume {volume.name}{owner} in {volume.path}",
                host.name,
                phase,
                f"copy the data to another place, then delete the claim and the PersistentVolume {volume.name}",
            )
    return None


def _cleaned_directories(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the directories that cleaning empties. The clean scripts of images get theirs from two variables."""
    env = host.entry.clean_env if host.entry is not None else {}
    of_image = (env.get("criData", ""), env.get("registryData", ""))
    return (*paths.CLEANED, paths.cluster_dir(view.name), *filter(None, of_image))


def _lies_in(volume: LocalVolume, directory: str) -> bool:
    return f"/{posixpath.normpath(volume.path).strip('/')}/".startswith(f"{directory.rstrip('/')}/")


def _stranded(view: ClusterView, host: HostView) -> list[str]:
    """Return the claims that no host can serve once this one and the others that go have gone."""
    if not _goes(host):
        return []
    volumes = (volume for volume in view.cluster.local_volumes.get(host.name, ()) if volume.claim)
    return sorted(volume.claim for volume in volumes if not any(_stays(view, name) for name in volume.hosts))


def _goes(host: HostView) -> bool:
    """Return True if the host leaves, and does not return as what it was."""
    return host.leaving and (host.spec is None or host.is_control_plane != host.was_control_plane)


def _stays(view: ClusterView, name: str) -> bool:
    return not _goes(view.hosts[name]) if name in view.hosts else name in view.cluster.nodes


def _change(view: ClusterView, host: HostView) -> str:
    if host.spec is not None:
        return "gets another role"
    machine = host.entry.machine_id if host.entry is not None else ""
    renamed = next((h.name for h in view.hosts.values() if h.spec and h.facts and h.facts.machine_id == machine), "")
    return f"is renamed to {renamed}" if renamed else "is removed"


def _asks(view: ClusterView) -> bool:
    policy = view.spec.rollout.local_volumes
    return view.state.guards_volumes if policy is None else policy is LocalVolumePolicy.ACKNOWLEDGE


def _open_acknowledgements(view: ClusterView) -> list[str]:
    texts = (text.strip() for text in view.annotations.get(ACKNOWLEDGE_DATA_ANNOTATION, "").split(","))
    return [text for text in texts if text and not is_served(view.state, ACKNOWLEDGE_DATA_ANNOTATION, text)]


def _host_of(acknowledgement: str) -> str:
    return acknowledgement.partition("@")[0]


def _some(claims: list[str]) -> str:
    more = f" and {len(claims) - SHOWN} more" if len(claims) > SHOWN else ""
    return f"the claim{'s' if len(claims) > 1 else ''} {', '.join(claims[:SHOWN])}{more}"


def _listed(sentence: str, names: Iterable[str]) -> Iterator[str]:
    """Yield the sentence with the names, as often as it takes to name all."""
    for line in textwrap.wrap(", ".join(names), NAMES_WIDTH, break_on_hyphens=False):
        yield f"{sentence}: {line.rstrip(',')}"
