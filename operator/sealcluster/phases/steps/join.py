"""The steps of a join that control-plane hosts and workers share: `kubeadm join`, and the reset after a failure."""

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.errors import TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import JOIN_JOB, RESET_JOB, UNDO_JOIN_JOB
from sealcluster.core.ops import Job, KubeadmJoin, KubeadmReset, UndoJoin
from sealcluster.core.plan import ActionType, Stops
from sealcluster.core.rotation.authorities import in_use
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.render.kubeadm.documents import patches_directory, render_discovery, render_join
from sealcluster.render.kubeadm.inputs import Discovery
from sealcluster.rules.etcd.quota import quota_of_new_member
from sealcluster.rules.etcd.versions import image_of_new_member
from sealcluster.rules.joins.init_control_plane import static_files
from sealcluster.rules.kubeadm.dns_patch import dns_patch_for_join
from sealcluster.rules.kubeadm.kubeadm_inputs import api_server_files, cluster_inputs
from sealcluster.rules.kubeadm.kubelet_settings import kubelet_patches, patched_node_inputs
from sealcluster.rules.names import JOIN_TIMEOUT, digest_role
from sealcluster.rules.network.load_balancer import HAPROXY, balancer, balancer_files
from sealcluster.rules.registry.pull_container_images import network_images

RESET = ActionType("reset", "clean up after the failed join", Stops.NOTHING)

TOKEN_TTL = 1800.0
"""Seconds for which a bootstrap token is valid: one join, with room for a slow host."""
TRIAL_TOKEN_TTL = 60.0
"""The same for a token that nobody gets."""
LOCAL_API_SERVER_MINOR = 33
"""Since v1.33, kubeadm lets kubelet on a joining control-plane host use that host's own API server."""
MAX_NETWORK_IMAGES = 2
"""A pod network with more container images than an agent and a plugin has some that not every host runs. Those are left to the kubelet."""


async def join(context: Context, view: ClusterView, host: HostView) -> None:
    """Create a bootstrap token, and run `kubeadm join` on the host as a journalled job."""
    leader = view.leader
    if leader is None or view.pki is None:
        raise TransientError(
            "joining: no API server answers",
            host=host.name,
            step=JOIN_JOB,
            reason=Reason.CONTROL_PLANE_UNHEALTHY,
        )
    token = context.token()
    await context.executor.workload.ensure_token(token, TOKEN_TTL)
    # A worker's kubelet keeps this name. /etc/hosts resolves it to the leader now, and later to the worker's own load
    # balancer.
    address = leader.node_ip if host.is_control_plane else view.spec.endpoint.domain
    # `in_use` returns the certificate and the key of the CA that hosts trust, also while a rotation keeps two CAs.
    discovery = Discovery(f"{address}:{view.spec.endpoint.port}", in_use(view.pki.ca)[0], token)
    job = Job(JOIN_JOB, _membership_digest(view, host), _join_operation(view, host, discovery), timeout=JOIN_TIMEOUT)
    await context.executor.run(host.name, job, reason=Reason.KUBEADM_JOIN_FAILED)


def _join_operation(view: ClusterView, host: HostView, discovery: Discovery) -> KubeadmJoin:
    """Return the operation that joins the host, with kubeadm's configuration and the files that its role needs."""
    inputs = cluster_inputs(view)
    etcd_image = image_of_new_member(view, host)
    etcd_quota = quota_of_new_member(view) if host.is_control_plane else 0
    node = patched_node_inputs(view, host, patches_etcd=bool(etcd_image or etcd_quota))
    config = render_join(inputs, node, discovery, control_plane=host.is_control_plane)
    kubelet_server = ""
    local_api_address = ""  # if set, /etc/hosts resolves the control plane's name to it before kubelet starts
    if host.is_control_plane:
        role = "control-plane"
        files = (*static_files(view, host), *api_server_files(view), *dns_patch_for_join(view))
        if inputs.minor >= LOCAL_API_SERVER_MINOR:
            kubelet_server = f"https://{host.node_ip}:{inputs.endpoint_port}"
            local_api_address = host.node_ip
    else:
        role = "worker"
        # kubelet starts static pods at once if they are there when it starts, otherwise up to 20 seconds later.
        files = balancer_files(view, host)
        if balancer(view, host) == HAPROXY:  # until lvscare runs, packets to its address would leave the host
            local_api_address = "127.0.0.1"
    cni_config_last = any(image.installs_cni_config_last for image in view.images_for(host))
    # Beside an API server that starts, kube-proxy is slow. Other agents wait 30 seconds for the API's Service if they overtake it.
    may_start_early = cni_config_last or not host.is_control_plane
    images = network_images(view, host) if may_start_early else ()
    most_images = MAX_NETWORK_IMAGES + 1 if cni_config_last else MAX_NETWORK_IMAGES  # its installer may have an image of its own
    return KubeadmJoin(
        config=config.encode(),
        role=role,
        etcd_image=etcd_image,
        etcd_quota=etcd_quota,
        files=files,
        discovery=render_discovery(discovery).encode(),
        server=kubelet_server,
        hardened=view.state.hardened,
        own_api=(local_api_address, inputs.endpoint_domain, inputs.endpoint_port),
        patches=patches_directory(inputs, init=False),
        kubelet=kubelet_patches(view, host),
        network_images=images if len(images) <= most_images else (),
        cni_config_last=cni_config_last,
        registration=view.updates.registrations["join"].text,
    )


async def reset(context: Context, view: ClusterView, host: HostView) -> None:
    """Undo a failed join. A host that has been in service may have other people's files where `kubeadm reset` deletes all."""
    op = _undo_operation(view, host, discard=True) if host.done(UNDO_JOIN_JOB) else KubeadmReset()
    attempt = host.facts.attempts(JOIN_JOB) if host.facts else 0
    job = Job(RESET_JOB, digest(_membership_digest(view, host), attempt), op, timeout=300)
    await context.executor.run(host.name, job, reason=Reason.KUBEADM_JOIN_FAILED)


async def check_cluster_takes_joins(context: Context, host: HostView) -> None:
    """Raise a SealError unless the cluster has kubeadm's configuration, and stores a bootstrap token."""
    workload = context.executor.workload
    if not await workload.kubeadm_version():
        text = f"{host.name} cannot join again: the cluster lacks the ConfigMap kubeadm-config"
        raise TransientError(text, host=host.name, reason=Reason.KUBEADM_JOIN_FAILED, remedy="check that etcd has its data")
    await workload.ensure_token(context.token(), TRIAL_TOKEN_TTL)


async def undo_join(context: Context, view: ClusterView, host: HostView) -> None:
    """Make a joined host ready to join again. It keeps its data."""
    attempt = host.facts.attempts(JOIN_JOB) if host.facts else 0
    job = Job(UNDO_JOIN_JOB, digest(_membership_digest(view, host), attempt), _undo_operation(view, host, discard=False), timeout=900)
    await context.executor.run(host.name, job, reason=Reason.HOST_CHANGE_FAILED)


def _undo_operation(view: ClusterView, host: HostView, *, discard: bool) -> UndoJoin:
    vip = host.entry.clean_env.get("defaultVIP", "") if host.entry else ""
    return UndoJoin(view.spec.network.pod_subnets, vip, discard)


def _membership_digest(view: ClusterView, host: HostView) -> str:
    """Return the digest of this host's membership in this cluster, with which the journal records its join."""
    return digest(view.state.cluster_id, JOIN_JOB, host.name, digest_role(host))
