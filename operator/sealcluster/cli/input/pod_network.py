"""Decides whether `run` adds a pod network to the images that the user named, and whether it warns that there is none."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum
from typing import TYPE_CHECKING

from sealcluster.api.built_in import add_on_name
from sealcluster.core.images.builtin import CILIUM, DEFAULT_NETWORK, KUBERNETES, POLICY_AGENT, is_built_in, newest_release
from sealcluster.core.network.network_plugins import KNOWN_PLUGINS

if TYPE_CHECKING:  # the options import this module, and --help does without the models
    from sealcluster.core.view import ClusterView


class Network(StrEnum):
    """Values of --network."""

    FLANNEL = "flannel"
    CILIUM = "cilium"
    NONE = "none"


def with_pod_network(refs: Sequence[str], asked: Network | None, existing: Sequence[str]) -> list[str]:
    """Returns the references of the command, with a pod network where it belongs. `existing`: those of the cluster, if there is one.

    The network comes right after the root file system, because applications may wait for their pods.
    """
    others = [ref for ref in refs if add_on_name(ref) in ("", CILIUM)]
    only_root = not existing and len(others) == 1 and is_built_in_root(refs[0])
    network = asked or (Network.FLANNEL if only_root else Network.NONE)
    is_present = any(ref.startswith(f"{network}:") for ref in (*refs, *existing))
    if network is Network.NONE or is_present:
        return list(refs)
    return [*refs[:1], newest_release(CILIUM) if network is Network.CILIUM else DEFAULT_NETWORK, *refs[1:]]


def is_built_in_root(ref: str) -> bool:
    """Whether the reference names the built-in Kubernetes."""
    return is_built_in(ref) and ref.startswith(KUBERNETES)


def missing_network(view: ClusterView) -> str:
    """Returns a warning if a new cluster has applications on the built-in Kubernetes, and none of them looks like a pod network."""
    applications = [image for image in view.any_images if image.type == "application"]
    if view.initialized or view.rootfs is None or not is_built_in_root(view.rootfs.ref) or not applications:
        return ""
    if any(view.is_pod_network(image) or KNOWN_PLUGINS.search(f"{image.ref} {image.registry.tags()}") for image in applications):
        return ""
    return (
        "warning: none of the images is known as a pod network, and without one no node becomes Ready. "
        f"Add {DEFAULT_NETWORK} and {newest_release(POLICY_AGENT)}, as `run --network flannel` does, "
        "or set podNetwork: true for the image that installs yours"
    )
