"""Decides which load balancer a worker runs and with which files, and tells whether it answers."""

from dataclasses import replace
from functools import lru_cache

from sealcluster.api import SealClusterSpec
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.errors import invalid_spec
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import ImageInfo, image_set
from sealcluster.core.ops import File
from sealcluster.core.paths import MANIFESTS
from sealcluster.core.view import ClusterView
from sealcluster.render.static_pods import haproxy_files, lvscare_files
from sealcluster.render.variables import expand
from sealcluster.rules.hosts.environment import host_env
from sealcluster.rules.hosts.ownership import ours
from sealcluster.rules.kubeadm.kubelet_settings import ends_pods_in_order
from sealcluster.rules.names import digest_of

LVSCARE = "lvscare"
HAPROXY = "haproxy"
EXTERNAL = "External"
LVSCARE_MANIFEST = "kube-sealos-lvscare.yaml"
HAPROXY_MANIFEST = "kube-sealcluster-haproxy.yaml"
ANY_NODE = "203.0.113.254"
"""Placeholder for the worker's own address, from a range reserved for documentation."""


# --- which load balancer ----------------------------------------------------------------------------------------------
def _deciding_images(view: ClusterView, host: HostView) -> tuple[ImageInfo, ...]:
    """Return the cluster images that determine the host's load balancer. Without any, the host keeps what it has.

    A host that waits for its update keeps its load balancer. If that is lost, it gets the one of the update early,
    or the former one while the update's images cannot be had. So does one that is to leave: it may know no registry any more.
    """
    images = view.images_for(host)
    if images and not host.departs:
        return images
    manifests = host.facts.pod_images if host.facts is not None else {}
    has_balancer = LVSCARE_MANIFEST in manifests or HAPROXY_MANIFEST in manifests
    return () if has_balancer else view.desired_images(host) or view.former_images.get(view.arch_of(host), ())


def balancer(view: ClusterView, host: HostView) -> str:
    """Return the kind of load balancer that the worker must run: `LVSCARE`, `HAPROXY` or `EXTERNAL`.

    `Auto` in the spec means lvscare if the kernel has IPVS and an image provides lvscare, else haproxy. Without images
    it means what the host has.
    """
    desired = str(view.spec.endpoint.load_balancer)
    if desired != "Auto":
        return desired
    images = _deciding_images(view, host)
    if host.facts is None:
        return HAPROXY
    if not images:
        return LVSCARE if LVSCARE_MANIFEST in host.facts.pod_images else HAPROXY
    provides_lvscare = any("image" in image.labels for image in images)
    return LVSCARE if host.facts.ipvs and provides_lvscare else HAPROXY


def balancer_known(view: ClusterView, host: HostView) -> bool:
    """Return whether the host's load balancer can be determined, from the images or from its own static pod.

    A new operator must repair hosts while it cannot pull: the cluster's images may be in a registry that these hosts
    serve.
    """
    if host.facts is None:
        return False
    if _deciding_images(view, host) or balancer(view, host) == EXTERNAL:
        return True
    return balancer_manifest(view, host) in host.facts.pod_images


def balancer_manifest(view: ClusterView, host: HostView) -> str:
    """Return the file name of the load balancer's static pod."""
    return LVSCARE_MANIFEST if balancer(view, host) == LVSCARE else HAPROXY_MANIFEST


def balancer_target(view: ClusterView, host: HostView) -> tuple[str, int]:
    """Return the address and the port at which the worker's load balancer listens."""
    port = int(view.spec.endpoint.port)
    if balancer(view, host) == HAPROXY:
        return "127.0.0.1", port
    return str(view.spec.endpoint.vip), port


def balancer_targets(spec: SealClusterSpec) -> tuple[tuple[str, int, str], ...]:
    """Return the address, port and manifest of each kind of load balancer, for `FactsQuery.balancers`."""
    port = int(spec.endpoint.port)
    return (("127.0.0.1", port, HAPROXY_MANIFEST), (str(spec.endpoint.vip), port, LVSCARE_MANIFEST))


def balancer_answers(view: ClusterView, host: HostView) -> bool:
    """Return whether the worker reached the API through its own load balancer at the last observation."""
    if host.facts is None:
        return False
    has_manifest = balancer_manifest(view, host) in host.facts.manifests
    return has_manifest and balancer_target(view, host) in host.facts.answers


def balancer_image(view: ClusterView, host: HostView) -> str:
    """Return the container image of the worker's load balancer.

    The spec's comes first. Without cluster images, it is the one that the host uses (see `balancer_known`).
    """
    if view.spec.endpoint.load_balancer_image:
        return str(view.spec.endpoint.load_balancer_image)
    images = _deciding_images(view, host)
    if host.facts is not None and not images:
        return host.facts.pod_images[balancer_manifest(view, host)]
    if balancer(view, host) == LVSCARE:
        defaults = {name: value for image in image_set(images) for name, value in image.env.items()}
        return expand(_lvscare_image(images), defaults | host_env(view, host))
    return f"{view.spec.registry.server}/{_haproxy_image(images)}"


def _lvscare_image(images: tuple[ImageInfo, ...]) -> str:
    """Return the label `image`, which names lvscare's container image, of the last cluster image that has it."""
    labels = [image.labels["image"] for image in images if "image" in image.labels]
    if not labels:
        raise invalid_spec(
            "choosing the workers' load balancer: spec.endpoint.loadBalancer is lvscare, but no cluster image has the label image",
            "set spec.endpoint.loadBalancerImage, or spec.endpoint.loadBalancer: Auto",
        )
    return labels[-1]


def _haproxy_image(images: tuple[ImageInfo, ...]) -> str:
    """Return the name and tag of the last haproxy that these cluster images bring to the cluster's registry."""
    reference = "haproxy:latest"
    for image in images:
        for name, tag in sorted(image.registry.tags()):
            if name.split("/")[-1] == "haproxy":
                reference = f"{name}:{tag}"
    return reference


# --- its files --------------------------------------------------------------------------------------------------------
def balancer_written(view: ClusterView, host: HostView) -> bool:
    """Return whether the files of the worker's load balancer match the current control plane."""
    assert host.facts is not None
    if any(f"{MANIFESTS}/{manifest}" in host.facts.files for manifest in other_manifests(view, host)):
        return False
    if _has_files(host.facts, balancer_files(view, host)):
        return True
    # The pods of earlier releases stay until their servers change or their host is updated. New settings may bring a period for shutdowns.
    needs_priority = host.name in view.updates.unconfigured and ends_pods_in_order(view, host)
    if needs_priority or host.name in view.updates.updating:
        return False
    earlier = (_files(view, host, starts_clean=starts_clean, ends_last=False) for starts_clean in (True, False))
    return any(_has_files(host.facts, files) for files in earlier)


def leaving_with_old_backends(view: ClusterView) -> list[HostView]:
    """Return the workers that are to leave and still serve pods, and whose load balancers do not match the control plane.

    They may wait for new hosts or a PDB until every API server that they know has gone.
    """
    workers = (host for host in view.leaving if host.departs and not host.was_control_plane and not host.foreign)
    serving = (host for host in workers if view.has_ready_node(host) and not drain_of(view, host).is_for(Purpose.REMOVAL))
    known = (host for host in serving if ours(view, host) and view.joined(host) and balancer_known(view, host))
    return [host for host in known if balancer(view, host) != EXTERNAL and not balancer_written(view, host)]


def _has_files(facts: HostFacts, files: tuple[File, ...]) -> bool:
    """Return whether the host has all these files with this content."""
    return all(file.path in facts.files and facts.files[file.path].actual == digest_of(file) for file in files)


def other_manifests(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the file names of the load balancers' static pods that the host must not run."""
    return (HAPROXY_MANIFEST,) if balancer(view, host) == LVSCARE else (LVSCARE_MANIFEST,)


def balancer_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Return the static pod of the worker's load balancer and its configuration. An external one has no files."""
    return _files(view, host, starts_clean=True, ends_last=ends_pods_in_order(view, host))


def _files(view: ClusterView, host: HostView, *, starts_clean: bool, ends_last: bool) -> tuple[File, ...]:
    """Return these files in one of the forms that releases have written."""
    kind = balancer(view, host)
    if kind == EXTERNAL:
        return ()
    port = int(view.spec.endpoint.port)
    vip = str(view.spec.endpoint.vip)
    servers = tuple(f"{backend.node_ip}:{port}" for backend in balanced_hosts(view))
    image = balancer_image(view, host)
    if kind != LVSCARE:
        return _haproxy_files(image=image, port=port, api_servers=servers, ends_last=ends_last)
    files = _lvscare_files(
        image=image, vip=vip, port=port, api_servers=servers, node_ip=ANY_NODE, starts_clean=starts_clean, ends_last=ends_last
    )
    return tuple(replace(file, content=file.content.replace(ANY_NODE.encode(), host.node_ip.encode())) for file in files)


def balanced_hosts(view: ClusterView) -> list[HostView]:
    """Return the backends of the load balancers: the control-plane hosts that serve, and those that will join.

    Load balancers check an API server's health before they use it, so none has to restart for each host that joins. A
    host that is not claimed yet is never in the list: another cluster's API server may answer there.
    """
    backends = list(view.serving_control_plane)
    for host in view.control_plane:
        if host.entry is None:
            continue
        is_claimed = host.facts is None or ours(view, host)
        if is_claimed and not view.joined(host):
            backends.append(host)
    return backends


# There may be thousands of workers, and their files differ only in the address that `ANY_NODE` stands for.
_lvscare_files = lru_cache(1024)(lvscare_files)
_haproxy_files = lru_cache(1024)(haproxy_files)
