"""Decide what forbids the conversion of an adopted cluster to a built-in image, and how hosts are prepared for it.

All hosts are prepared before the first one is updated.
"""

import base64
from collections.abc import Iterator
from dataclasses import replace

from sealcluster.api import ACCEPT_ANNOTATION, Reason
from sealcluster.api.network import SEALOS_SUBNETS
from sealcluster.core.digest import digest
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.inspection import HostInspection
from sealcluster.core.images.builtin import recipe_of
from sealcluster.core.images.needs import needs_of
from sealcluster.core.journal_steps import ETCD_PATCH_JOB, INIT_SCRIPT, SETTINGS_JOB, UPGRADE_JOB
from sealcluster.core.ops import Job, PrepareConversion
from sealcluster.core.plan import Problem
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.render.clusterfile.kubeadm import section
from sealcluster.render.foreign_cluster import stored
from sealcluster.rules import waits
from sealcluster.rules.adoption.differences import Target
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster, report_line
from sealcluster.rules.disruption.drains import is_out_of_service
from sealcluster.rules.hosts.environment import host_env, registry_user
from sealcluster.rules.joins.init_control_plane import static_files
from sealcluster.rules.kubeadm.kubeadm_inputs import cluster_inputs
from sealcluster.rules.kubeadm.kubelet_settings import own_settings
from sealcluster.rules.names import CONVERSION_JOB
from sealcluster.rules.network.hosts_file import hosts_entries, hosts_file_written
from sealcluster.rules.network.load_balancer import EXTERNAL, balancer, balancer_answers, balancer_image, balancer_written
from sealcluster.rules.preflight.checks import check_cgroups
from sealcluster.rules.preflight.disk import MIN_FREE_MIB
from sealcluster.rules.preflight.report_line import Check
from sealcluster.rules.registry.distribute_registry import REGISTRY_JOB, tree_ready
from sealcluster.rules.removal.removal_guards import replacement_guard

_ADD_ONS = ("kube-proxy", "coredns/coredns", "pause")
"""Container images that a host may have to run in a newer version than its own."""


def obstacles(view: ClusterView, cluster: ForeignCluster) -> Iterator[Check]:
    """Yield the checks for what the conversion to the spec's images would lose or break."""
    assert view.rootfs is not None
    if not recipe_of(view.rootfs):
        remedy = f"set spec.images to kubernetes:{view.rootfs.version}"
        yield report_line("images", f"{view.rootfs.ref} is no built-in image", remedy)
    stored_pod_subnet = section(stored(cluster.first, "cluster"), "networking").get("podSubnet")
    spec_has_default = view.spec.network.pods == SEALOS_SUBNETS["podSubnet"]
    if spec_has_default and not stored_pod_subnet:
        remedy = "undo the adoption, set spec.network.podSubnet, and adopt the cluster again"
        yield report_line("networks", "the pod network is unknown", remedy)
    yield from host_obstacles(view, cluster)
    yield from _check_registry(view, cluster)
    for name, inspection in cluster.hosts.items():
        yield from _check_needs(view, view.hosts[name], inspection.facts)


def host_obstacles(view: ClusterView, cluster: ForeignCluster) -> Iterator[Check]:
    """Yield the checks for the differences that stop the conversion of the inspected hosts."""
    yield from cluster.obstacles(target(view))
    for name, inspection in cluster.hosts.items():
        yield from _check_runtime(view, view.hosts[name], inspection)


def target(view: ClusterView) -> Target:
    """Return what the spec asks of the conversion."""
    own_balancer = view.spec.endpoint.load_balancer != EXTERNAL
    kubelets = {host.name: own_settings(host) for host in view.desired_hosts if host.kubelet_text}
    return Target(cluster_inputs(view), own_balancer, view.annotations.get(ACCEPT_ANNOTATION, ""), kubelets)


def hosts_to_compare(view: ClusterView) -> list[HostView]:
    """Return the reachable hosts whose conversion is asked for and has not begun, control-plane hosts first."""
    foreign = (host for host in (*view.control_plane, *view.workers) if host.foreign and view.desired_images(host))
    return [host for host in foreign if host.name not in view.updates.updating and not host.done(INIT_SCRIPT)]


def rewritten_by_kubeadm(host: HostView) -> bool:
    """Return True once an update has begun to replace the static pods or the kubelet's configuration of a host."""
    return any(host.last_run(step) for step in (ETCD_PATCH_JOB, UPGRADE_JOB, SETTINGS_JOB))


def without_rewritten_parts(view: ClusterView, host: HostView, inspection: HostInspection) -> HostInspection:
    """Return the inspection without what kubeadm has rewritten from the spec, which cannot be compared any more."""
    if any(rewritten_by_kubeadm(server) for server in view.control_plane):
        inspection = replace(inspection, documents={})
    if rewritten_by_kubeadm(host):
        inspection = replace(inspection, kubelet_config="")
    return inspection


def _check_runtime(view: ClusterView, host: HostView, inspection: HostInspection) -> Iterator[Check]:
    """Check that containerd keeps its data directory and its snapshotter."""
    env = host_env(view, host)
    for variable, current in (("criData", inspection.runtime.root), ("criSnapshotter", inspection.runtime.snapshotter)):
        wanted = env.get(variable, current)
        stays = wanted == current or (wanted, current) == ("auto", "overlayfs")
        failure = None if stays else f"containerd would lose its data ({current})"
        yield report_line("runtime", failure, f"set {variable}: {current} in the host's env", host=host.name)


def _check_needs(view: ClusterView, host: HostView, facts: HostFacts) -> Iterator[Check]:
    """Check that the image can be installed on the host, which has never passed preflight."""
    yield from check_cgroups(view, host, facts)
    if missing := sorted(needs_of(tuple(view.desired_images(host))).commands & facts.tools_missing):
        yield report_line("commands", f"the image needs {', '.join(missing)}", "install what is missing", host=host.name)
    if facts.read_only:
        failure = f"the image cannot write to {', '.join(sorted(facts.read_only))}"
        yield report_line("paths", failure, "make these directories writable", host=host.name)
    if facts.noexec:
        failure = f"the image's binaries cannot run in {', '.join(facts.noexec)}"
        yield report_line("paths", failure, "mount these directories without noexec", host=host.name)
    disk = facts.disks.get("/var/lib")
    if disk is not None and disk.free < MIN_FREE_MIB:
        failure = f"{disk.free} MiB are free below /var/lib, and {MIN_FREE_MIB} are needed"
        yield report_line("disk", failure, "free or add disk space below /var/lib", host=host.name)


def _check_registry(view: ClusterView, cluster: ForeignCluster) -> Iterator[Check]:
    """Check that the cluster's registry goes where the other tool has its own, or else to a host with a free port."""
    serving = [name for name, inspection in cluster.hosts.items() if inspection.serves_registry]
    port = view.spec.registry.port
    for host in view.registry_hosts:
        if serving:
            if host.name not in serving:
                failure = f"the images in the registry on {serving[0]} would be lost"
                yield report_line("registry", failure, f"give {serving[0]} the role registry")
            continue
        if host.done(REGISTRY_JOB):
            continue  # the records are older than the conversion, and the registry is ours
        inspection = cluster.hosts.get(host.name)
        if inspection is not None and inspection.registry_files and REGISTRY_JOB not in inspection.facts.journal:
            failure = f"the cluster's registry would replace {', '.join(inspection.registry_files)}"
            yield report_line("registry", failure, "give the role registry to another host", host=host.name)
        if host.facts is not None and port in host.facts.listening:
            failure = f"port {port} is in use, which the cluster's registry needs"
            yield report_line("registry", failure, "free it, or give the role registry to another host", host=host.name)


def prepare_job(view: ClusterView, host: HostView, kubelet_flags: tuple[str, ...]) -> Job:
    """Return the job that connects a foreign host to the registry and to the control plane's name.

    The job also carries these flags of the kubelet over.
    """
    spec = view.spec
    images = _images_to_pull(view, host)
    identity = _preparation_digest(view, host)
    is_prepared = host.done(CONVERSION_JOB, identity)  # then only its flags are left to carry over
    credentials = f"{registry_user(view)}:{view.registry_password}"
    op = PrepareConversion(
        f"https://{spec.endpoint.domain}:{spec.endpoint.port}",
        spec.registry.server,
        base64.b64encode(credentials.encode()).decode(),
        images,
        hosts_entries(view, host),
        static_files(view, host) if host.is_control_plane else (),
        kubelet_flags,
        keep_manifests=host.is_control_plane and not rewritten_by_kubeadm(host) and not is_prepared,
    )
    return Job(CONVERSION_JOB, identity, op, timeout=1200)


def _images_to_pull(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the container images that a foreign host may have to run before it is converted itself."""
    final = [image for image in view.desired_images(host) if image.type == "rootfs"]
    images = set()
    for rootfs in (*view.intermediate_for(host), *final):
        images |= {f"registry.k8s.io/{name}:{tag}" for name, tag in rootfs.registry.tags() if name in _ADD_ONS}
    if not host.is_control_plane and balancer(view, host) != EXTERNAL:
        images.add(balancer_image(view, host))
    return tuple(sorted(images))


def _preparation_digest(view: ClusterView, host: HostView) -> str:
    """Return the identity of the host's preparation for the spec's images and for those on the way to them."""
    return digest(view.updates.revision(host).parts, *(image.digest for image in view.intermediate_for(host)))


def needs_preparation(view: ClusterView, host: HostView) -> bool:
    """Return True for a foreign host that is not prepared for the spec's images."""
    if not host.foreign or host.name not in view.updates.outdated:
        return False
    return not host.done(CONVERSION_JOB, _preparation_digest(view, host))


def reason_not_to_prepare(view: ClusterView, host: HostView) -> Wait | None:
    """Return what the preparation of a host waits for, or None if it may begin."""
    if view.registry is None or not tree_ready(view, view.registry):
        return waits.for_step("the registry to hold the images", "distribute-registry")
    for server in view.control_plane:
        may_lack_certificates = server.facts is None or bool(server.missing_certificates)
        if server.foreign and may_lack_certificates:
            return waits.certificates(server.name)
    if not hosts_file_written(view, host):
        return waits.ITS_HOSTS_FILE
    return None


def prepared(host: HostView) -> bool:
    """Return True unless the host is foreign and cannot pull from the cluster's registry yet."""
    return not host.foreign or host.done(CONVERSION_JOB)


def ready_for_conversion(view: ClusterView, host: HostView) -> bool:
    """Return True unless the host is foreign and would notice the update of another one."""
    if not host.foreign or host.set_aside or host.name not in view.updates.outdated:
        return True
    if not _load_balancer_is_ready(view, host) or needs_preparation(view, host):
        return False
    return hosts_file_written(view, host)


def _load_balancer_is_ready(view: ClusterView, host: HostView) -> bool:
    """Return True if the host needs no load balancer of its own, or has one that answers."""
    if host.is_control_plane or balancer(view, host) == EXTERNAL:
        return True
    return balancer_written(view, host) and balancer_answers(view, host)


def replacement_problems(view: ClusterView, phase: str) -> Iterator[Problem]:
    """Yield a problem for each host of an adopted cluster that waits for a new machine to replace it.

    That machine joins only after the conversion, which in turn waits until the host has left.
    """
    for host in view.leaving:
        drain_has_begun = host.entry is not None and host.entry.has_begun_to_leave and is_out_of_service(view, host)
        guard = None if drain_has_begun else replacement_guard(view, host)
        if guard is None or view.node(view.hosts[guard.host]) is not None:
            continue
        text = f"{host.name} cannot be replaced in the edit that begins the conversion, because {guard.host} can join only after it"
        remedy = f"put {host.name} back into spec.hosts, and remove it once the cluster is converted"
        yield Problem(Reason.ADOPTION_REFUSED, text, phase=phase, remedy=remedy, cluster=True)


def undo_refused_problem(phase: str = "") -> Problem:
    """Return the problem that says why an adoption is not undone during a restore."""
    text = "etcd is being restored, and the cluster's static pods and snapshots lie in the directory that undoing the adoption deletes"
    remedy = (
        "let the restore end first: run `sealcluster retry`; if the resource is being deleted, set deletionPolicy: Retain and apply it anew"
    )
    return Problem(Reason.ADOPTION_REFUSED, text, phase=phase, remedy=remedy, cluster=True)


def reset_refused_problem(phase: str = "") -> Problem:
    """Return the problem that says why a converted cluster is not deleted with its data while the spec has `adopt`."""
    text = "the conversion has begun, so the adoption cannot be undone, and a cluster with spec.adopt is never reset"
    remedy = "to delete all its data, remove spec.adopt; to keep it running, delete it with the policy Retain"
    return Problem(Reason.ADOPTION_REFUSED, text, phase=phase, remedy=remedy, cluster=True)
