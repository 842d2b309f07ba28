"""Decides whether `run` adds a pod network to the images that the user named."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum

from sealcluster.core.builtin import DEFAULT_NETWORK, FLANNEL, KUBERNETES, is_built_in


class Network(StrEnum):
    """Values of --network."""

    FLANNEL = "flannel"
    NONE = "none"


def with_pod_network(refs: Sequence[str], asked: Network | None, existing: Sequence[str]) -> list[str]:
    """Returns the references of the command, with Flannel where it belongs. `existing`: those of the cluster, if there is one.

    Flannel comes right after the root file system, because applications may wait for their pods.
    """
    has_flannel = any(ref.startswith(f"{FLANNEL}:") for ref in (*refs, *existing))
    only_root = not existing and len(refs) == 1 and is_built_in_root(refs[0])
    if has_flannel or asked is Network.NONE or not (only_root or asked is Network.FLANNEL):
        return list(refs)
    return [refs[0], DEFAULT_NETWORK, *refs[1:]]


def is_built_in_root(ref: str) -> bool:
    """Whether the reference names the built-in Kubernetes."""
    return is_built_in(ref) and ref.startswith(KUBERNETES)
