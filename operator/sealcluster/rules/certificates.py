"""Which certificates and certificate authorities the control-plane hosts must have."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import lru_cache

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION
from sealcluster.core.authorities import AUTHORITY_PATHS, in_use, replaced, rotating
from sealcluster.core.ops import File
from sealcluster.core.ports import PKI
from sealcluster.core.quorum import etcd_state
from sealcluster.core.view import ClusterView, HostView
from sealcluster.render.kubeadm.documents import render_csr
from sealcluster.rules.kubeadm_inputs import cluster_inputs, node_inputs
from sealcluster.rules.names import REPLACE_AUTHORITIES, digest_of

TRUST_JOB = "trust-authorities"
"""Journal step: the change of a host to new CAs, which ends with a restart of its control plane."""
CONTROLLERS_JOB, RESTART_JOB = "controller-certificates", "restart-controllers"
"""Journal steps: the installation of certificates that a controller loads only at its start, and the restart that must follow with the same digest."""
RESTART_TIMEOUT = 400.0
"""Seconds. After several restarts in a short time, kubelet waits for up to 5 minutes before the next one."""

PKI_DIRECTORY = "/etc/kubernetes/pki"


def authority_files(pki: PKI) -> tuple[File, ...]:
    """The CAs in use and the service-account keys, where kubeadm expects them on a control-plane host."""
    pairs = (("ca", in_use(pki.ca)), ("etcd/ca", in_use(pki.etcd)), ("front-proxy-ca", in_use(pki.proxy)))
    files = [f for name, (crt, key) in pairs for f in (_file(f"{name}.crt", crt, 0o644), _file(f"{name}.key", key))]
    public, private = pki.sa
    return (*files, _file("sa.pub", public, 0o644), _file("sa.key", private))


def _file(name: str, text: str, mode: int = 0o600) -> File:
    return File(f"{PKI_DIRECTORY}/{name}", text.encode(), mode)


def request_config(view: ClusterView, host: HostView) -> bytes:
    """kubeadm's configuration for signing requests of this host."""
    inputs = cluster_inputs(view)
    if host.name in view.updates.outdated:  # its kubeadm is older than the images of the spec
        inputs = replace(inputs, kubernetes_version=view.version_of(host))
    return render_csr(inputs, node_inputs(view, host)).encode()


def parse_requests(output: str) -> dict[str, str]:
    """Signing requests by name, from the output of `GenerateCSRs`."""
    requests: dict[str, list[str]] = {}
    current: list[str] | None = None
    for line in output.splitlines():
        if line.startswith("== "):
            current = requests.setdefault(line[3:].strip(), [])
        elif current is not None:
            current.append(line)
    return {name: "\n".join(lines) + "\n" for name, lines in requests.items()}


def restart_digest(host: HostView) -> str:
    """Identity of installed certificates that the host's controllers have not loaded yet; empty if there are none. The installation may have been
    interrupted after it had written the files."""
    installed = host.facts.journal.get(CONTROLLERS_JOB) if host.facts is not None else None
    return installed.digest if installed is not None and not host.done(RESTART_JOB, installed.digest) else ""


def distrustful(view: ClusterView) -> tuple[HostView, ...]:
    """Joined control-plane hosts that have other CAs than the cluster's, because those were replaced."""
    if view.pki is None or not _replacements(view.pki):
        return ()
    return tuple(h for h in view.control_plane if h.facts is not None and view.joined(h) and not _trusts(h, view.pki))


def retiring(view: ClusterView) -> bool:
    """True from a person's word that the former CAs may end until they are dropped."""
    rotation = view.state.rotation
    asked = not rotation.running or view.annotations.get(RETIRE_AUTHORITIES_ANNOTATION) == rotation.request
    return view.pki is not None and asked and rotating(view.pki)


def closed_to_joins(view: ClusterView) -> bool:
    """True while no host may join because the former CAs end: its kubelet could get a certificate of one of them. But hosts that leave need them too,
    and may themselves wait for others to join, so these joins come first."""
    if not retiring(view):
        return False
    return not view.leaving or any(action.phase == REPLACE_AUTHORITIES and not action.host for action in view.running.values())


def _trusts(host: HostView, pki: PKI) -> bool:
    """True if the host has the CAs in use, and its control plane has restarted since a change."""
    wanted = _replacements(pki)
    if host.facts is None or not wanted:
        return True
    change, files = host.facts.journal.get(TRUST_JOB), host.facts.files
    return (change is None or change.state == "done") and all(path not in files or files[path].actual == wanted[path] for path in wanted)


@lru_cache(maxsize=8)
def _replacements(pki: PKI) -> Mapping[str, str]:
    """Digests of the CAs in use, by path, if they have replaced others. Cached, because thousands of workers that wait to join ask for them."""
    if not replaced(pki) or rotating(pki):
        return {}
    return {file.path: digest_of(file) for file in authority_files(pki) if file.path in AUTHORITY_PATHS}


def busy_control_plane(view: ClusterView, host: HostView, *, repairs: bool) -> str:
    """What must recover before this host is touched. A silent API server is no obstacle if the action `repairs` it. Hosts that are out of reach are
    not waited for, else the certificates of the others would expire."""
    if host.name not in view.cluster.ready_control_plane:
        return "" if repairs else "its API server"
    etcd = etcd_state(view)
    for other in view.serving_control_plane:
        if other.name == host.name or view.failing(other):
            continue
        if other.name not in view.cluster.ready_control_plane:
            return f"the API server on {other.name}"
        if other.name not in etcd.healthy:
            return f"the etcd member on {other.name}"
    return ""


def certificates_ready(view: ClusterView, host: HostView) -> bool:
    """True if the control-plane host has all its certificates, and the CAs in use."""
    return view.pki is not None and not host.missing_certificates and _trusts(host, view.pki)
