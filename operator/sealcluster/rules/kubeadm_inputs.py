"""Inputs for the kubeadm configuration and for certificates, from the view. Pure."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from sealcluster.api import duration
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB, RESET_JOB
from sealcluster.core.ops import File
from sealcluster.core.ports import CertificatePolicy, NodeIdentity
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.components import choose_proxy_mode
from sealcluster.render.kubeadm.documents import certificate_names, parse_documents, patches_directory
from sealcluster.render.kubeadm.inputs import ClusterInputs, KubeadmDocuments, NodeInputs, Taint, kubernetes_minor
from sealcluster.rules.environment import host_env
from sealcluster.rules.node_addresses import addresses_of_move

KUBEADM_FILE = "etc/kubeadm.yml"
AUDIT_POLICY = "statics/audit-policy.yml"


def cluster_inputs(view: ClusterView) -> ClusterInputs:
    """Values of the kubeadm configuration that all hosts share."""
    spec = view.spec
    minor = kubernetes_minor(view.version)
    facts = [h.facts for h in view.desired if h.facts is not None]
    mode, _ = choose_proxy_mode(str(spec.network.proxy_mode), minor, has_ipvs=bool(facts) and all(f.ipvs for f in facts))
    first = view.control_plane[0] if view.control_plane else None
    env: Mapping[str, str] = host_env(view, first) if first else {}
    rootfs = view.rootfs
    image_text = rootfs.small_files.get(KUBEADM_FILE, "") if rootfs else ""
    user = spec.kubeadm
    return ClusterInputs(
        kubernetes_version=view.version,
        control_plane_addresses=(),  # A certificate names only its own host, so a new host does not change the others.
        endpoint_domain=str(spec.endpoint.domain),
        endpoint_port=int(spec.endpoint.port),
        vip=str(spec.endpoint.vip),
        pod_subnet=",".join(spec.network.pod_subnets),
        service_subnet=",".join(spec.network.service_subnets),
        dns_domain=str(spec.network.dns_domain),
        proxy_mode=mode,
        extra_sans=tuple(map(str, (*spec.certificates.extra_sans, *filter(None, [spec.endpoint.address])))),
        validity=duration(spec.certificates.validity),
        ca_validity=duration(spec.certificates.ca_validity),
        single_node=len(view.desired) == 1,
        image_service_endpoint=env.get("SEALOS_SYS_IMAGE_ENDPOINT"),
        audit=view.state.hardened or image_has_audit_policy(view),
        hardened=view.state.hardened,
        api_server_files={flag: file.path for flag, file in view.updates.api_server_files.items()},
        image_documents=parse_documents(image_text, f"{rootfs.name if rootfs else ''}:{KUBEADM_FILE}")
        if image_text
        else KubeadmDocuments(),
        user_documents=KubeadmDocuments(
            cluster=dict(user.cluster),
            init=dict(user.init),
            join=dict(user.join),
            kubelet=dict(user.kubelet),
            kube_proxy=dict(user.kube_proxy),
        ),
    )


def api_server_files(view: ClusterView) -> tuple[File, ...]:
    """Return the files of `spec.apiServer`, which the configuration from `cluster_inputs` names."""
    return tuple(view.updates.api_server_files.values())


def image_has_audit_policy(view: ClusterView) -> bool:
    """True if the rootfs image brings a policy for the audit log."""
    return view.rootfs is not None and AUDIT_POLICY in view.rootfs.small_files


def node_inputs(view: ClusterView, host: HostView) -> NodeInputs:
    """Values of the kubeadm configuration of one host."""
    env = host_env(view, host)
    taints: tuple[Taint, ...] | None = ()
    if host.spec is not None and host.spec.taints is not None:
        taints = tuple(Taint(t.key, str(t.effect), t.value) for t in host.spec.taints) or None
    return NodeInputs(
        name=host.name,
        address=host.node_ip,
        cri_socket=_socket(env.get("SEALOS_SYS_CRI_ENDPOINT", "")),
        taints=taints,
        ipv6=host.node_ipv6 if view.spec.network.dual_stack else "",
    )


def patches(view: ClusterView, host: HostView) -> str:
    """Directory with the user's kubeadm patches on a joined host, from the kind of document that made it a node."""
    return patches_directory(cluster_inputs(view), init=not host.done(JOIN_JOB))


def _socket(value: str) -> str:
    """URL of the container runtime's socket. Images give a path, a URL or nothing."""
    if not value:
        return "unix:///run/containerd/containerd.sock"
    return value if "://" in value else f"unix://{value}"


def certificate_policy(view: ClusterView) -> CertificatePolicy:
    """Values that all leaf certificates share."""
    spec = view.spec
    return CertificatePolicy(
        # Not the spec's version: the group of administrators from v1.29 on has no rights until kubeadm of that version has bound it.
        version=view.running_version,
        service_subnet=str(spec.network.service_subnet),
        dns_domain=str(spec.network.dns_domain),
        validity_seconds=int(duration(spec.certificates.validity).total_seconds()),
        ca_validity_seconds=int(duration(spec.certificates.ca_validity).total_seconds()),
        endpoint=str(spec.endpoint.domain),
    )


def node_identity(view: ClusterView, host: HostView) -> NodeIdentity:
    """Names in the certificates of a control-plane host. They do not include other hosts, so a new host does not change the certificates of the others."""
    names = certificate_names(cluster_inputs(view))
    moving = addresses_of_move(view, host)
    sans = tuple(dict.fromkeys((*names.api_server, host.node_ip, host.api_address, *moving)))
    initializes = not view.initialized and view.init_host is not None and view.init_host.name == host.name
    new = _before_kubeadm(view, host, INIT_JOB if initializes else JOIN_JOB)
    return NodeIdentity(
        host.name,
        host.node_ip,
        sans,
        (*names.etcd_server, *moving),
        (*names.etcd_peer, *moving),
        new=new,
        super_admin=(initializes and new) or (host.facts is not None and "super-admin.conf" in host.facts.certificates),
    )


def with_present_names(view: ClusterView, host: HostView, names: Callable[[str], tuple[str, ...]]) -> NodeIdentity:
    """Return the identity for new certificates. In a cluster of another tool, nobody knows who uses the names that they have now.

    `names` reads those of a certificate.
    """
    node = node_identity(view, host)
    if not view.state.adopted or host.facts is None:
        return node
    api, server, peer = (names(host.facts.certificates.get(name, "")) for name in ("apiserver", "etcd/server", "etcd/peer"))
    return replace(
        node, sans=(*node.sans, *api), etcd_server_sans=(*node.etcd_server_sans, *server), etcd_peer_sans=(*node.etcd_peer_sans, *peer)
    )


def _before_kubeadm(view: ClusterView, host: HostView, step: str) -> bool:
    """True until this step, `kubeadm init` or `join`, has begun on the host, and again after its reset."""
    if view.joined(host):
        return False
    facts = host.facts
    return facts is None or step not in facts.journal or (facts.done(RESET_JOB) and facts.after(RESET_JOB, step))
