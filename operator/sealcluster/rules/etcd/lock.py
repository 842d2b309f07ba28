"""Whether an unreachable host may still be changing etcd's members."""

from __future__ import annotations

from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.names import JOIN_TIMEOUT

EXPIRY = JOIN_TIMEOUT + 60.0
"""Seconds after which a change on an unreachable host has ended. The longest one, a join, is ended there after JOIN_TIMEOUT, and it began
before the first failed observation. The rest is for delays."""


def unreachable_holder(view: ClusterView) -> str:
    """Name of an unreachable host that may still be changing etcd's members; empty: none.

    That the Node of a joining host exists proves nothing: kubeadm creates the Node first and the etcd member later.
    """
    host = view.hosts.get(view.state.changing)
    return host.name if host is not None and host.facts is None and host.unreachable_for < EXPIRY else ""


def waiting_for_holder(name: str) -> str:
    """What others wait for meanwhile."""
    return waits.for_time(f"{name} to answer, for at most {EXPIRY / 60:.0f} minutes: it may still be changing etcd's members", name)
