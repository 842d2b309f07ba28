"""The claims whose volumes only a lost host could use. They are listed until a person deals with them, and never deleted. Pure."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import replace
from itertools import islice

from sealcluster.core.host_view import HostView
from sealcluster.core.state import LostClaim, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.volumes import LocalVolume
from sealcluster.rules.host_removal import acknowledged, ours, out_of_reach

MAX_RECORDED = 1000
MAX_SHOWN = 20
"""Claims that get a warning each. The others move up as these are deleted."""
MAX_PODS = 3
"""Pods that a command names."""


def with_lost_claims(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record with the claims of hosts that are acknowledged as lost, and without those that are settled.

    They are recorded because only the host's Node tells which volumes it could use, and that is deleted.
    """
    claims = dict(without_settled_claims(view, state).lost_claims)
    for host in view.leaving:
        for volume in _only_there(view, host) if out_of_reach(host) and acknowledged(view, host) else ():
            claims.setdefault(volume.name, LostClaim(volume.claim, host.name, volume.pods[:MAX_PODS]))
    return replace(state, lost_claims=dict(islice(claims.items(), MAX_RECORDED)))


def without_settled_claims(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record without claims that were deleted, and without those of hosts that are back: their data may be back too."""
    back = {lost.host for lost in state.lost_claims.values() if lost.host in view.hosts and ours(view, view.hosts[lost.host])}
    left = {name: lost for name, lost in state.lost_claims.items() if lost.host not in back and name not in view.cluster.unbound_volumes}
    return state if len(left) == len(state.lost_claims) else replace(state, lost_claims=left)


def lost_claims(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each such claim, also before the acknowledgement."""
    texts = [_start_afresh(lost) for _, lost in sorted(with_lost_claims(view, view.state).lost_claims.items())]
    for host in view.leaving:
        if out_of_reach(host) and not acknowledged(view, host):
            texts += [
                f"only {host.name}, which is out of reach, can use the volume of the claim {v.claim}" for v in _only_there(view, host)
            ]
    yield from texts[:MAX_SHOWN]
    if len(texts) > MAX_SHOWN:
        yield f"{len(texts) - MAX_SHOWN} more claims have their volumes only on hosts that are out of reach"


def _only_there(view: ClusterView, host: HostView) -> list[LocalVolume]:
    """Return the claimed volumes that this host can use, and no other one except those that are lost with it."""
    claimed = (volume for volume in view.cluster.local_volumes.get(host.name, ()) if volume.claim)
    return [volume for volume in claimed if all(_is_lost(view.hosts.get(name)) for name in volume.hosts)]


def _is_lost(host: HostView | None) -> bool:
    return host is not None and host.leaving and out_of_reach(host)


def _start_afresh(lost: LostClaim) -> str:
    namespace, _, name = lost.claim.partition("/")
    commands = [["kubectl", "delete", "pvc", "-n", namespace, name]]
    if lost.pods:  # a StatefulSet makes the new claim together with a new pod
        commands.append(["kubectl", "delete", "pod", "-n", namespace, "--ignore-not-found", *(pod.partition("/")[2] for pod in lost.pods)])
    return (
        f"only the lost host {lost.host} could use the volume of the claim {lost.claim}; "
        f"to give its data up and start afresh: {' && '.join(map(shlex.join, commands))}"
    )
