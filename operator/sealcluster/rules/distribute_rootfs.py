"""Which parts and files of the root file system a host must have, and whether it has them."""

from __future__ import annotations

from sealcluster.core import paths
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.images import image_set
from sealcluster.core.journal_steps import ROOTFS_FILES_JOB, ROOTFS_PARTS_JOB
from sealcluster.core.ops import Job, PrepareUpdate
from sealcluster.core.view import ClusterView
from sealcluster.rules.load_balancer import EXTERNAL, balancer, balancer_image
from sealcluster.rules.rootfs_files import files_digest, rootfs_files

PARTS_REPOSITORY = "sealcluster/parts"
"""Repository of the cluster's registry that offers the parts."""

FETCH_JOB = "fetch-parts"
OFFER_JOB = "offer-parts"
EXCHANGE_JOB = "exchange-parts"
PREPARE_JOB = "prepare-update"


def common_layers(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Layers of the container images that every worker runs: kube-proxy, the load balancer and the pod network.

    They are the same for all hosts of an architecture, because hosts pass on only what they download themselves.
    """
    names = {"kube-proxy"}
    worker = next((h for h in view.workers if view.images_for(h)), None)
    if worker is not None and balancer(view, worker) != EXTERNAL:
        names.add(balancer_image(view, worker).partition("@")[0].split("/")[-1].partition(":")[0])
    images = view.desired_images(host)
    found = [layer for i in image_set(images) for name, layer in i.registry.layers() if name.split("/")[-1] in names]
    found += [layer for i in images if view.is_pod_network(i) for _, layer in i.registry.layers()]
    return tuple(dict.fromkeys(found))


def rootfs_ready(view: ClusterView, host: HostView) -> bool:
    """True if the root file system on the host is the desired one."""
    if not view.images_for(host) or not host.done(ROOTFS_PARTS_JOB, parts_digest(view, host)):
        return False
    return host.done(ROOTFS_FILES_JOB, view.updates.rootfs_digests.get(host.name) or rootfs_digest(view, host))


def rootfs_digest(view: ClusterView, host: HostView) -> str:
    """Digest of the root file system that the host must have: its parts and its rendered files."""
    parts = [p.digest for i in image_set(view.desired_images(host)) for p in i.parts]
    return digest(*parts, files_digest(rootfs_files(view, host)))


def known_rootfs_digest(view: ClusterView, host: HostView) -> str:
    """`rootfs_digest`; empty while something is unknown that the files contain."""
    if host.spec is None or view.pki is None or any(place not in view.config_texts for place in view.spec.referenced_texts()):
        return ""
    try:
        return rootfs_digest(view, host)
    except TerminalError:  # the phases report it
        return ""


def part_digests(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Parts of the rootfs and patch images for this host's architecture, in order."""
    return tuple(p.digest for i in image_set(view.images_for(host)) for p in i.parts)


def parts_digest(view: ClusterView, host: HostView) -> str:
    """Digest of all parts that hosts of this architecture need."""
    return view.updates.revision(host).parts


def parts_present(view: ClusterView, host: HostView) -> bool:
    """True if no part has to be sent: all are in the host's store, installed, or being installed."""
    identity = parts_digest(view, host)
    if host.done(ROOTFS_PARTS_JOB, identity) or host.running(ROOTFS_PARTS_JOB, identity):
        return True
    return host.facts is not None and set(part_digests(view, host)) <= host.facts.parts


def registry_serves(view: ClusterView, registry: HostView) -> bool:
    """True if the registry on this host was installed and listens."""
    return registry.facts is not None and registry.done("registry") and view.spec.registry.port in registry.facts.listening


def next_rootfs(view: ClusterView, host: HostView) -> PrepareUpdate:
    """Return the operation that unpacks the spec's root file system beside the one that the host runs."""
    parts = tuple(part.digest for image in view.updates.revision(host).images for part in image.parts)
    return PrepareUpdate(f"{paths.rootfs(view.name)}.new", parts, view.version, "control-plane" if host.is_control_plane else "worker")


def preparation_job(op: PrepareUpdate) -> Job:
    """Return the job of a preparation."""
    return Job(PREPARE_JOB, digest(*op.parts), op, timeout=1200)
