"""Which certificates and certificate authorities the control-plane hosts must have."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import lru_cache

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION
from sealcluster.core.authorities import AUTHORITY_PATHS, certificates, in_use, replaced, rotating
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import ROOTFS_PARTS_JOB
from sealcluster.core.key_files import successor_files
from sealcluster.core.ops import File
from sealcluster.core.ports import PKI
from sealcluster.core.renewal import is_due
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.documents import render_csr
from sealcluster.rules.kubeadm_inputs import cluster_inputs, node_inputs
from sealcluster.rules.names import REPLACE_AUTHORITIES, digest_of

TRUST_JOB = "trust-authorities"
"""Journal step: the change of a host to new CAs, which ends with a restart of its control plane."""
CONTROLLERS_JOB = "controller-certificates"
"""Journal step: the installation of certificates that a controller loads only at its start."""
RESTART_CONTROLLERS_JOB = "restart-controllers"
"""Journal step: the restart that must follow, with the same digest."""
KUBELET_TRUST_JOB = "kubelet-certificates"
"""Journal step: the change of a kubelet to the new CA during a rotation."""
API_SERVER_JOB = "restart-api-server"
RESTART_TIMEOUT = 400.0
"""Seconds. After several restarts in a short time, kubelet waits for up to 5 minutes before the next one."""

PKI_DIRECTORY = "/etc/kubernetes/pki"


def authority_files(pki: PKI) -> tuple[File, ...]:
    """The CAs in use and the service-account keys, where kubeadm expects them on a control-plane host, and the CAs' successors."""
    pairs = (("ca", in_use(pki.ca)), ("etcd/ca", in_use(pki.etcd)), ("front-proxy-ca", in_use(pki.proxy)))
    files = [f for name, (crt, key) in pairs for f in (_file(f"{name}.crt", crt, 0o644), _file(f"{name}.key", key))]
    files += [File(path, text.encode(), 0o600) for path, text in successor_files(pki).items()]
    public, private = pki.sa
    return (*files, _file("sa.pub", public, 0o644), _file("sa.key", private))


def _file(name: str, text: str, mode: int = 0o600) -> File:
    return File(f"{PKI_DIRECTORY}/{name}", text.encode(), mode)


def request_config(view: ClusterView, host: HostView) -> bytes:
    """kubeadm's configuration for signing requests of this host."""
    inputs = cluster_inputs(view)
    installed = bool(view.images_for(host)) and host.done(ROOTFS_PARTS_JOB, view.updates.revision(host).parts)
    if view.joined(host) and not installed:  # its kubeadm may be older than the images of the spec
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
    return installed.digest if installed is not None and not host.done(RESTART_CONTROLLERS_JOB, installed.digest) else ""


def hosts_with_old_authorities(view: ClusterView) -> tuple[HostView, ...]:
    """Joined control-plane hosts that have other CAs than the cluster's, because those were replaced."""
    if view.pki is None or not _replacements(view.pki):
        return ()
    return tuple(h for h in view.control_plane if h.facts is not None and view.joined(h) and not _trusts(h, view.pki))


def retiring(view: ClusterView) -> bool:
    """True from a person's word that the former CAs may end until they are dropped."""
    rotation = view.state.rotation
    asked = not rotation.running or rotation.retire or view.annotations.get(RETIRE_AUTHORITIES_ANNOTATION) == rotation.request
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


def certificates_ready(view: ClusterView, host: HostView) -> bool:
    """True if the control-plane host has all its certificates, and the CAs in use."""
    return view.pki is not None and not host.missing_certificates and _trusts(host, view.pki)


def expires_soon(view: ClusterView, host: HostView) -> bool:
    """True once half of the time between the planned renewal of the host's certificates and their end has passed."""
    ends = host.soonest_expiry
    return ends is not None and bool(host.renewals) and is_due(view, (min(host.renewals.values()) + ends) / 2)


def kubelet_expired(view: ClusterView, host: HostView) -> bool:
    """True if the client certificate of a joined host's kubelet has expired. It cannot ask for a new one then."""
    return host.facts is not None and view.joined(host) and is_due(view, host.kubelet_expiry)


def successor_digest(pki: PKI) -> str:
    """Identity of the new CA during a rotation."""
    return digest(certificates(pki.ca)[1])


def kubelet_fell_back(view: ClusterView, host: HostView) -> bool:
    """True if a kubelet that had a certificate of the new CA has renewed it with the former one.

    The cluster signs with the former CA until the control plane has changed, which may take months.
    """
    if view.pki is None or host.facts is None or not host.kubelet_of_former_authority or not view.joined(host):
        return False
    return not rotating(view.pki) or host.done(KUBELET_TRUST_JOB, successor_digest(view.pki))
