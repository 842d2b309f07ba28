"""Which load balancer a worker runs, its files, and whether it answers."""

from __future__ import annotations

from dataclasses import replace
from functools import lru_cache

from sealcluster.api import SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images import ImageInfo
from sealcluster.core.ops import File
from sealcluster.core.paths import MANIFESTS
from sealcluster.core.view import ClusterView
from sealcluster.render.static_pods import haproxy_files, lvscare_files
from sealcluster.render.variables import expand
from sealcluster.rules.environment import host_env
from sealcluster.rules.host_removal import ours
from sealcluster.rules.names import digest_of

LVSCARE = "lvscare"
HAPROXY = "haproxy"
EXTERNAL = "External"
LVSCARE_MANIFEST = "kube-sealos-lvscare.yaml"
HAPROXY_MANIFEST = "kube-sealcluster-haproxy.yaml"
ANY_NODE = "203.0.113.254"
"""Placeholder for the worker's own address, from a range reserved for documentation."""


# --- which load balancer --------------------------------------------------------------------------------------------------
def _images(view: ClusterView, host: HostView) -> tuple[ImageInfo, ...]:
    """The images that decide about the host's load balancer. A host that waits for its update keeps the one it has; if that is lost, it gets the
    next one early."""
    has_one = host.facts is not None and bool({LVSCARE_MANIFEST, HAPROXY_MANIFEST} & host.facts.pod_images.keys())
    return view.images_for(host) or (() if has_one else view.desired_images(host))


def balancer(view: ClusterView, host: HostView) -> str:
    """`Auto` means lvscare if the kernel has IPVS and an image provides lvscare, else haproxy. Without images it means what the host has."""
    desired = str(view.spec.endpoint.load_balancer)
    if desired != "Auto":
        return desired
    if host.facts is not None and not _images(view, host):
        return LVSCARE if LVSCARE_MANIFEST in host.facts.pod_images else HAPROXY
    has_image = any("image" in i.labels for i in _images(view, host))
    return LVSCARE if host.facts is not None and host.facts.ipvs and has_image else HAPROXY


def balancer_known(view: ClusterView, host: HostView) -> bool:
    """True if the images are resolved, or if the host's own static pod tells what its load balancer needs.

    A new operator must repair hosts while it cannot pull: the cluster's images may be in a registry that these hosts serve.
    """
    if host.facts is None:
        return False
    return bool(_images(view, host)) or balancer(view, host) == EXTERNAL or balancer_manifest(view, host) in host.facts.pod_images


def balancer_manifest(view: ClusterView, host: HostView) -> str:
    """File name of the load balancer's static pod."""
    return LVSCARE_MANIFEST if balancer(view, host) == LVSCARE else HAPROXY_MANIFEST


def balancer_target(view: ClusterView, host: HostView) -> tuple[str, int]:
    """Address and port at which the worker's load balancer listens."""
    port = int(view.spec.endpoint.port)
    return (str(view.spec.endpoint.vip), port) if balancer(view, host) != HAPROXY else ("127.0.0.1", port)


def balancer_targets(spec: SealClusterSpec) -> tuple[tuple[str, int, str], ...]:
    """Address, port and manifest of each kind of load balancer, as `FactsQuery.balancers` needs them."""
    port = int(spec.endpoint.port)
    return (("127.0.0.1", port, HAPROXY_MANIFEST), (str(spec.endpoint.vip), port, LVSCARE_MANIFEST))


def balancer_answers(view: ClusterView, host: HostView) -> bool:
    """True if the worker reached the API through its own load balancer at the last observation."""
    if host.facts is None:
        return False
    return balancer_manifest(view, host) in host.facts.manifests and balancer_target(view, host) in host.facts.answers


def balancer_image(view: ClusterView, host: HostView) -> str:
    """Container image of the load balancer: the spec's, the one in an image's lvscare label, or haproxy from the cluster's registry.

    Without images, it is the one that the host uses (see `balancer_known`).
    """
    if view.spec.endpoint.load_balancer_image:
        return str(view.spec.endpoint.load_balancer_image)
    if host.facts is not None and not _images(view, host):
        return host.facts.pod_images[balancer_manifest(view, host)]
    if balancer(view, host) == LVSCARE:
        labelled = [i.labels["image"] for i in _images(view, host) if "image" in i.labels]
        if not labelled:
            raise TerminalError(
                "choosing the workers' load balancer: spec.endpoint.loadBalancer is lvscare, but no cluster image has the label image",
                reason=Reason.INVALID_SPEC,
                remedy="set spec.endpoint.loadBalancerImage, or spec.endpoint.loadBalancer: Auto",
            )
        return expand(labelled[-1], host_env(view, host))
    registry = f"{view.spec.registry.domain}:{view.spec.registry.port}"
    tags = [f"{name}:{tag}" for i in _images(view, host) for name, tag in sorted(i.registry.tags()) if name.split("/")[-1] == "haproxy"]
    return f"{registry}/{tags[-1] if tags else 'haproxy:latest'}"


# --- its files ------------------------------------------------------------------------------------------------------------
def balancer_written(view: ClusterView, host: HostView) -> bool:
    """True if the worker's load balancer files match today's control plane."""
    assert host.facts is not None
    if any(f"{MANIFESTS}/{m}" in host.facts.files for m in other_manifests(view, host)):
        return False
    # lvscare's pod of the first releases stays until its servers change or its host is updated.
    forms = (True,) if host.name in view.updates.updating else (True, False)
    return any(_written(host.facts, balancer_files(view, host, starts_clean=clean)) for clean in forms)


def _written(facts: HostFacts, files: tuple[File, ...]) -> bool:
    return all(file.path in facts.files and facts.files[file.path].actual == digest_of(file) for file in files)


def other_manifests(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Static pods of the load balancers that the host must not run."""
    return (HAPROXY_MANIFEST,) if balancer(view, host) == LVSCARE else (LVSCARE_MANIFEST,)


def balancer_files(view: ClusterView, host: HostView, *, starts_clean: bool = True) -> tuple[File, ...]:
    """The static pod and its configuration; none for an external load balancer."""
    kind, port, vip = balancer(view, host), int(view.spec.endpoint.port), str(view.spec.endpoint.vip)
    if kind == EXTERNAL:
        return ()
    servers = tuple(f"{h.node_ip}:{port}" for h in balanced_hosts(view))
    node_ip = host.node_ip if kind == LVSCARE else ""
    files = _files(kind, balancer_image(view, host), vip, port, servers, starts_clean)
    return tuple(replace(f, content=f.content.replace(ANY_NODE.encode(), node_ip.encode())) for f in files)


def balanced_hosts(view: ClusterView) -> list[HostView]:
    """Control-plane hosts that serve, and those that will join. Load balancers check an API server's health before they use it.

    So no load balancer restarts for each host that joins. A host that is not ours yet is never in the list: another cluster's API server
    may answer there.
    """
    claimed = [h for h in view.control_plane if h.entry is not None and (h.facts is None or ours(view, h))]
    return [*view.serving_control_plane, *(h for h in claimed if not view.joined(h))]


@lru_cache(maxsize=1024)
def _files(kind: str, image: str, vip: str, port: int, servers: tuple[str, ...], starts_clean: bool) -> tuple[File, ...]:
    """Rendered once for all workers, of which there may be thousands: they differ only in their own address."""
    if kind == LVSCARE:
        return lvscare_files(image=image, vip=vip, port=port, api_servers=servers, node_ip=ANY_NODE, starts_clean=starts_clean)
    return haproxy_files(image=image, port=port, api_servers=servers)
