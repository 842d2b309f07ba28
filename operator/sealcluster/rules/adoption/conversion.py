"""The conversion of an adopted cluster to a built-in image: what forbids it, and what each host needs before the first one is updated."""

from __future__ import annotations

import base64
from collections.abc import Iterator
from dataclasses import replace

from sealcluster.api import ACCEPT_ANNOTATION, Network, Reason
from sealcluster.core.builtin import recipe_of
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.inspection import HostInspection
from sealcluster.core.journal_steps import ETCD_PATCH_JOB, INIT_SCRIPT, SETTINGS_JOB, UPGRADE_JOB
from sealcluster.core.ops import Job, PrepareConversion
from sealcluster.core.plan import Problem
from sealcluster.core.view import ClusterView
from sealcluster.render.foreign_cluster import section, stored
from sealcluster.rules import waits
from sealcluster.rules.adoption.differences import Target
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster, judged
from sealcluster.rules.distribute_registry import REGISTRY_JOB, tree_ready
from sealcluster.rules.environment import host_env, registry_user
from sealcluster.rules.hosts_file import hosts_entries, hosts_file_written
from sealcluster.rules.init_control_plane import static_files
from sealcluster.rules.kubeadm_inputs import cluster_inputs
from sealcluster.rules.load_balancer import EXTERNAL, balancer, balancer_answers, balancer_image, balancer_written
from sealcluster.rules.preflight.report_line import Check

PREPARE_JOB = "prepare-conversion"
_ADD_ONS = ("kube-proxy", "coredns/coredns", "pause")
"""Container images that a host may have to run in a newer version than its own."""


def obstacles(view: ClusterView, cluster: ForeignCluster) -> Iterator[Check]:
    """What the conversion to the spec's images would lose or break."""
    assert view.rootfs is not None
    if not recipe_of(view.rootfs):
        yield judged("images", f"{view.rootfs.ref} is no built-in image", f"set spec.images to kubernetes:{view.rootfs.version}")
    if (
        not section(stored(cluster.first, "cluster"), "networking").get("podSubnet")
        and view.spec.network.pod_subnet == Network().pod_subnet
    ):
        yield judged("networks", "the pod network is unknown", "undo the adoption, set spec.network.podSubnet, and adopt the cluster again")
    yield from host_obstacles(view, cluster)
    yield from _registry(view, cluster)


def host_obstacles(view: ClusterView, cluster: ForeignCluster) -> Iterator[Check]:
    """The differences that stop the conversion of these hosts."""
    yield from cluster.obstacles(target(view))
    for name, inspection in cluster.hosts.items():
        yield from _runtime(view, view.hosts[name], inspection)


def target(view: ClusterView) -> Target:
    """Return what the spec asks of the conversion."""
    own_balancer = view.spec.endpoint.load_balancer != EXTERNAL
    return Target(cluster_inputs(view), own_balancer, view.annotations.get(ACCEPT_ANNOTATION, ""))


def hosts_to_compare(view: ClusterView) -> list[HostView]:
    """Return the reachable hosts whose conversion is asked for and has not begun, control-plane hosts first."""
    hosts = (h for h in (*view.control_plane, *view.workers) if h.foreign and view.desired_images(h))
    return [h for h in hosts if h.name not in view.updates.updating and not h.done(INIT_SCRIPT)]


def rewritten_by_kubeadm(host: HostView) -> bool:
    """Return True once an update has begun to replace the static pods or the kubelet's configuration of a host."""
    return host.facts is not None and not host.facts.journal.keys().isdisjoint((ETCD_PATCH_JOB, UPGRADE_JOB, SETTINGS_JOB))


def still_foreign(view: ClusterView, host: HostView, inspection: HostInspection) -> HostInspection:
    """Return the look without what kubeadm has rewritten from the spec, or what cannot be compared any more for that reason."""
    if any(map(rewritten_by_kubeadm, view.control_plane)):
        inspection = replace(inspection, documents={})
    return replace(inspection, kubelet_config="") if rewritten_by_kubeadm(host) else inspection


def _runtime(view: ClusterView, host: HostView, inspection: HostInspection) -> Iterator[Check]:
    env = host_env(view, host)
    for name, has in (("criData", inspection.runtime.root), ("criSnapshotter", inspection.runtime.snapshotter)):
        would = env.get(name, has)
        same = would == has or (would, has) == ("auto", "overlayfs")
        yield judged("runtime", not same and f"containerd would lose its data ({has})", f"set {name}: {has} in the host's env", host.name)


def _registry(view: ClusterView, cluster: ForeignCluster) -> Iterator[Check]:
    serving = [name for name, inspection in cluster.hosts.items() if inspection.serves_registry]
    for host in view.registry_hosts:
        if serving and host.name not in serving:
            yield judged("registry", f"the images in the registry on {serving[0]} would be lost", f"give {serving[0]} the role registry")
        elif host.done(REGISTRY_JOB):
            continue  # the records are older than the conversion, and the registry is ours
        elif not serving and host.facts is not None and view.spec.registry.port in host.facts.listening:
            text = f"port {view.spec.registry.port} is in use, which the cluster's registry needs"
            yield judged("registry", text, "free it, or give the role registry to another host", host.name)


def prepare_job(view: ClusterView, host: HostView, kubelet_flags: tuple[str, ...]) -> Job:
    """The job that connects a foreign host to the registry and to the control plane's name, and carries these flags over."""
    spec = view.spec
    versions = (*view.intermediate_for(host), *(image for image in view.desired_images(host) if image.type == "rootfs"))
    images = {f"registry.k8s.io/{name}:{tag}" for image in versions for name, tag in image.registry.tags() if name in _ADD_ONS}
    if not host.is_control_plane and balancer(view, host) != EXTERNAL:
        images.add(balancer_image(view, host))
    needs_only_flags = host.done(PREPARE_JOB, _digest(view, host))
    op = PrepareConversion(
        f"https://{spec.endpoint.domain}:{spec.endpoint.port}",
        f"{spec.registry.domain}:{spec.registry.port}",
        base64.b64encode(f"{registry_user(view)}:{view.registry_password}".encode()).decode(),
        tuple(sorted(images)),
        hosts_entries(view, host),
        static_files(view, host) if host.is_control_plane else (),
        kubelet_flags,
        keep_manifests=host.is_control_plane and not rewritten_by_kubeadm(host) and not needs_only_flags,
    )
    return Job(PREPARE_JOB, _digest(view, host), op, timeout=1200)


def _digest(view: ClusterView, host: HostView) -> str:
    return digest(view.updates.revision(host).parts, *(image.digest for image in view.intermediate_for(host)))


def needs_preparation(view: ClusterView, host: HostView) -> bool:
    """True for a foreign host that is not prepared for the spec's images."""
    return host.foreign and host.name in view.updates.outdated and not host.done(PREPARE_JOB, _digest(view, host))


def reason_not_to_prepare(view: ClusterView, host: HostView) -> str:
    """What the preparation of a host waits for."""
    if view.registry is None or not tree_ready(view, view.registry):
        return waits.for_step("the registry to hold the images", "distribute-registry")
    if lacking := next((h.name for h in view.control_plane if h.foreign and (h.facts is None or h.missing_certificates)), ""):
        return waits.certificates(lacking)
    return "" if hosts_file_written(view, host) else waits.ITS_HOSTS_FILE


def prepared(host: HostView) -> bool:
    """False for a foreign host that cannot pull from the cluster's registry yet."""
    return not host.foreign or host.done(PREPARE_JOB)


def ready_for_conversion(view: ClusterView, host: HostView) -> bool:
    """False for a foreign host that would notice the update of another one."""
    if not host.foreign or host.maintenance or host.name not in view.updates.outdated:
        return True
    balanced = host.is_control_plane or balancer(view, host) == EXTERNAL or (balancer_written(view, host) and balancer_answers(view, host))
    return not needs_preparation(view, host) and balanced and hosts_file_written(view, host)


def undo_refused(phase: str = "") -> Problem:
    """Why an adoption is not undone during a restore."""
    text = "etcd is being restored, and the cluster's static pods and snapshots lie in the directory that undoing the adoption deletes"
    remedy = (
        "let the restore end first: run `sealcluster retry`; if the resource is being deleted, set deletionPolicy: Retain and apply it anew"
    )
    return Problem(Reason.ADOPTION_REFUSED, text, phase=phase, remedy=remedy, cluster=True)


def reset_refused(phase: str = "") -> Problem:
    """Why a converted cluster is not deleted with its data while the spec has `adopt`."""
    text = "the conversion has begun, so the adoption cannot be undone, and a cluster with spec.adopt is never reset"
    remedy = "to delete all its data, remove spec.adopt; to keep it running, delete it with the policy Retain"
    return Problem(Reason.ADOPTION_REFUSED, text, phase=phase, remedy=remedy, cluster=True)
