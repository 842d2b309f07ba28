"""Whether the cluster's registry holds all images."""

from __future__ import annotations

from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView

REGISTRY_JOB = "registry"
PARTS_JOB = "registry-parts"
TREE_JOB = "registry-tree"
COPY_JOB = "registry-copy"


def tree_ready(view: ClusterView, host: HostView) -> bool:
    """Return True if the registry on this host holds all container images of the cluster images."""
    is_content_known = bool(view.desired_images(host)) and not view.unresolved_architecture
    return is_content_known and host.done(TREE_JOB, digest(view.registry_tree.digest_source))
