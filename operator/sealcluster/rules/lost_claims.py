"""The PersistentVolumeClaims whose volumes only a lost host could use.

They are listed until a person deals with them, and never deleted. Pure.
"""

import shlex
from collections.abc import Iterator
from dataclasses import replace
from itertools import islice

from sealcluster.core.host_view import HostView
from sealcluster.core.state import LostClaim, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.volumes import LocalVolume
from sealcluster.rules.host_removal import acknowledged, acknowledged_lost, ours, out_of_reach

MAX_RECORDED = 1000
MAX_SHOWN = 20
"""The number of claims that get a warning each. The others move up as these are deleted."""
MAX_PODS = 3
"""The number of pods that a command names."""


def with_lost_claims(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record with the claims of hosts that are acknowledged as lost, and without those that are settled.

    They are recorded because only the host's Node tells which volumes it could use, and that is deleted.
    """
    claims = dict(without_settled_claims(view, state).lost_claims)
    for host in view.leaving:
        if not acknowledged_lost(view, host):
            continue
        for volume in _volumes_lost_with(view, host):
            claims.setdefault(volume.name, LostClaim(volume.claim, host.name, volume.pods[:MAX_PODS]))
    return replace(state, lost_claims=dict(islice(claims.items(), MAX_RECORDED)))


def without_settled_claims(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record without claims that were deleted, and without those of hosts that are back.

    The data of such a host may be back too.
    """
    hosts_back = {lost.host for lost in state.lost_claims.values() if _is_back(view, lost.host)}
    unsettled = {}
    for volume, lost in state.lost_claims.items():
        is_settled = lost.host in hosts_back or volume in view.cluster.unbound_volumes
        if not is_settled:
            unsettled[volume] = lost
    if len(unsettled) == len(state.lost_claims):
        return state
    return replace(state, lost_claims=unsettled)


def _is_back(view: ClusterView, name: str) -> bool:
    """Return True if a host of this name answers and belongs to the cluster."""
    return name in view.hosts and ours(view, view.hosts[name])


def lost_claims(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each claim that only a lost host could use, also before the loss is acknowledged."""
    recorded = with_lost_claims(view, view.state).lost_claims
    texts = [_warning_with_remedy(lost) for _, lost in sorted(recorded.items())]
    for host in view.leaving:
        if out_of_reach(host) and not acknowledged(view, host):
            sentence = f"only {host.name}, which is out of reach, can use the volume of the PVC"
            texts += [f"{sentence} {volume.claim}" for volume in _volumes_lost_with(view, host)]
    yield from texts[:MAX_SHOWN]
    if len(texts) > MAX_SHOWN:
        yield f"{len(texts) - MAX_SHOWN} more PVCs have their volumes only on hosts that are out of reach"


def _volumes_lost_with(view: ClusterView, host: HostView) -> list[LocalVolume]:
    """Return the claimed volumes that this host can use, and no other one except those that are lost with it."""
    claimed = (volume for volume in view.cluster.local_volumes.get(host.name, ()) if volume.claim)
    return [volume for volume in claimed if all(_is_lost(view.hosts.get(name)) for name in volume.hosts)]


def _is_lost(host: HostView | None) -> bool:
    """Return True if the host is known, must leave, and is out of reach."""
    return host is not None and host.leaving and out_of_reach(host)


def _warning_with_remedy(lost: LostClaim) -> str:
    """Return the warning about a lost claim, with the commands that give its data up."""
    namespace, _, name = lost.claim.partition("/")
    commands = [["kubectl", "delete", "pvc", "-n", namespace, name]]
    if lost.pods:  # a StatefulSet makes the new claim together with a new pod
        pod_names = [pod.partition("/")[2] for pod in lost.pods]
        commands.append(["kubectl", "delete", "pod", "-n", namespace, "--ignore-not-found", *pod_names])
    return (
        f"only the lost host {lost.host} could use the volume of the PVC {lost.claim}; "
        f"to give its data up and start afresh: {' && '.join(map(shlex.join, commands))}"
    )
