"""Decides which certificates and certificate authorities (CAs) the hosts must have."""

from collections.abc import Mapping
from dataclasses import replace
from functools import lru_cache

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_ALL_KEYS_ANNOTATION
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import ROOTFS_PARTS_JOB
from sealcluster.core.keys.key_files import SERVICE_ACCOUNT_FILES, successor_files
from sealcluster.core.keys.renewal import is_due
from sealcluster.core.ops import File
from sealcluster.core.ports import PKI
from sealcluster.core.requests import UNLESS_RUNNING, retirement_value
from sealcluster.core.rotation.authorities import AUTHORITY_PATHS, certificates, in_use, replaced, rotating, without_former
from sealcluster.core.rotation.retired_keys import is_retired
from sealcluster.core.rotation.service_account_keys import Stage, stage_of
from sealcluster.core.safety.activities import Activity
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.documents import allows_ecdsa_keys, render_csr
from sealcluster.render.kubeadm.inputs import ClusterInputs
from sealcluster.rules.kubeadm.kubeadm_inputs import cluster_inputs, node_inputs
from sealcluster.rules.names import REPLACE_AUTHORITIES, RESTART_CONTROLLERS_JOB, TRUST_JOB, digest_of
from sealcluster.rules.requests import requested

CONTROLLERS_JOB = "controller-certificates"
"""Journal step: the installation of certificates that a controller loads only at its start."""
KUBELET_TRUST_JOB = "kubelet-certificates"
"""Journal step: the change of a kubelet to the new CA during a rotation."""
RESTART_TIMEOUT = 400.0
"""Seconds that a restart may take.

After several restarts in a short time, kubelet waits for up to 5 minutes before the next one.
"""

KUBELET_CLIENT = "kubelet-client"
"""The name of the kubelet's client certificate in `HostView.premature_certificates`."""
PKI_DIRECTORY = "/etc/kubernetes/pki"


def authority_files(pki: PKI) -> tuple[File, ...]:
    """Return the key files of a control-plane host: the CAs in use, their successors and the service-account keys.

    The CAs in use and the service-account keys lie where kubeadm expects them.
    """
    files = []
    for name, authority in (("ca", pki.ca), ("etcd/ca", pki.etcd), ("front-proxy-ca", pki.proxy)):
        certificate, key = in_use(authority)
        files += [_pki_file(f"{name}.crt", certificate, 0o644), _pki_file(f"{name}.key", key)]
    files += [File(path, text.encode(), 0o600) for path, text in successor_files(pki).items()]
    return (*files, *service_account_files(pki))


def service_account_files(pki: PKI) -> tuple[File, File]:
    """Return the files with the public and the private service-account keys, in the order in which they must be written."""
    public, private = pki.sa
    return _pki_file("sa.pub", public, 0o644), _pki_file("sa.key", private)


def has_other_service_account_key(host: HostView, pki: PKI) -> bool:
    """Return whether the host's file is not that of the present stage, while the service-account key is replaced."""
    if host.facts is None or stage_of(pki.sa) is Stage.SETTLED:
        return False
    _, wanted = service_account_files(pki)
    found = host.facts.files.get(wanted.path)
    return found is not None and found.actual != digest_of(wanted)


def new_key_set(pki: PKI, host: HostView, *, renewal: bool) -> str:
    """Return the name of the new leaf keys that a host's next certificates are for; empty if it keeps its keys.

    A new CA must never certify a key that is older than itself: a server shows its certificate to whoever has copied
    the key. After the rotation, only a valid certificate proves that a key is new: the host may have been reverted.
    """
    has_certified_keys = renewal and not host.missing_certificates
    may_have_older_keys = rotating(pki) if has_certified_keys else replaced(pki)
    return digest(in_use(without_former(pki).ca)[0])[-16:] if may_have_older_keys else ""


def _pki_file(name: str, text: str, mode: int = 0o600) -> File:
    return File(f"{PKI_DIRECTORY}/{name}", text.encode(), mode)


def request_config(view: ClusterView, host: HostView) -> bytes:
    """Return the kubeadm configuration from which this host creates its certificate signing requests."""
    return render_csr(_request_inputs(view, host), node_inputs(view, host)).encode()


def creates_ecdsa_keys(view: ClusterView, host: HostView) -> bool:
    """Return whether the host's new keys are P-256 keys, which take no time to create. Clusters of earlier releases keep RSA."""
    is_new_cluster = not view.initialized and Activity.REBUILD not in view.activities
    return (is_new_cluster or view.state.ecdsa_keys) and allows_ecdsa_keys(_request_inputs(view, host))


def _request_inputs(view: ClusterView, host: HostView) -> ClusterInputs:
    """Return the cluster's inputs for the kubeadm that this host has."""
    inputs = cluster_inputs(view)
    has_desired_rootfs = bool(view.images_for(host)) and host.done(ROOTFS_PARTS_JOB, view.updates.revision(host).parts)
    if view.joined(host) and not has_desired_rootfs:  # its kubeadm may be older than the images of the spec
        inputs = replace(inputs, kubernetes_version=view.version_of(host))
    return inputs


def parse_requests(output: str) -> dict[str, str]:
    """Parse the output of `GenerateCSRs` into certificate signing requests by name."""
    requests: dict[str, list[str]] = {}
    current: list[str] | None = None
    for line in output.splitlines():
        if line.startswith("== "):
            current = requests.setdefault(line[3:].strip(), [])
        elif current is not None:
            current.append(line)
    return {name: "\n".join(lines) + "\n" for name, lines in requests.items()}


def pending_restart_digest(host: HostView) -> str | None:
    """Return the digest of installed certificates that the host's controllers have not loaded yet, or None.

    An interrupted installation counts too, because it may have written the files.
    """
    installation = host.last_run(CONTROLLERS_JOB)
    if installation is None or host.done(RESTART_CONTROLLERS_JOB, installation.digest):
        return None
    return installation.digest


def hosts_with_old_authorities(view: ClusterView) -> tuple[HostView, ...]:
    """Return the reachable, joined control-plane hosts that use CAs or a service-account key which the cluster has replaced."""
    if view.pki is None or not replaced(view.pki):
        return ()
    observed = [host for host in view.control_plane if host.facts is not None and view.joined(host)]
    return tuple(host for host in observed if _has_retired_files(view, host) or not _uses_current_authorities(host, view.pki))


def _has_retired_files(view: ClusterView, host: HostView) -> bool:
    """Return whether the host has retired keys, or has not restarted since they were replaced. That also counts during a later rotation."""
    return host.unfinished(TRUST_JOB) or any(has_retired_file(view, host, path) for path in (*AUTHORITY_PATHS, SERVICE_ACCOUNT_FILES[1]))


def has_retired_file(view: ClusterView, host: HostView, path: str) -> bool:
    """Return whether this file of the host holds a retired CA or key, and the records have another one."""
    assert view.pki is not None and host.facts is not None
    found = host.facts.files.get(path)
    if found is None or not is_retired(view.state, found.actual or ""):
        return False
    return all(found.actual != digest_of(file) for file in authority_files(view.pki))


def is_rotation_under_way(view: ClusterView) -> bool:
    """Return whether a rotation has begun, and one of its steps is left."""
    if view.state.rotation.running or view.state.rotation.unfinished:
        return True
    has_former_authorities = view.pki is not None and rotating(view.pki)
    return has_former_authorities or bool(hosts_with_old_authorities(view))


def retiring(view: ClusterView) -> bool:
    """Return whether a person has approved the removal of the former CAs, and these are still stored."""
    if view.pki is None:
        return False
    rotation = view.state.rotation
    value = view.annotations.get(RETIRE_AUTHORITIES_ANNOTATION)
    # A command that retires all keys also ends the rotation behind which its own one waits.
    next_request = requested(view, ROTATE_ALL_KEYS_ANNOTATION)
    is_overtaken = value == next_request and next_request.endswith(UNLESS_RUNNING)
    annotated = is_overtaken or value == retirement_value(view.state)
    removal_began = not rotation.running  # the record changes before the stored CAs do
    approved = removal_began or rotation.retire or annotated
    return approved and rotating(view.pki)


def closed_to_joins(view: ClusterView) -> bool:
    """Return whether joins must wait until the former CAs are removed.

    The kubelet of a joining host could get a certificate from one of them. But the removal waits for leaving hosts,
    which may themselves wait for others to join. So joins stay open while a host leaves, unless the removal runs.
    """
    if not retiring(view):
        return False
    if not view.leaving:
        return True
    return any(action.phase == REPLACE_AUTHORITIES and not action.host for action in view.running.values())


def _uses_current_authorities(host: HostView, pki: PKI) -> bool:
    """Return whether the host has the CAs in use, and its control plane has restarted since it got them."""
    wanted = _new_authority_digests(pki)
    if host.facts is None or not wanted:
        return True
    if host.unfinished(TRUST_JOB):
        return False
    files = host.facts.files
    return all(files[path].actual == wanted[path] for path in wanted if path in files)


@lru_cache(maxsize=8)
def _new_authority_digests(pki: PKI) -> Mapping[str, str]:
    """Return the digests of the CAs in use by path, if they have replaced others. Otherwise the mapping is empty.

    The result is cached, because thousands of workers that wait to join ask for it.
    """
    if not replaced(pki) or rotating(pki):
        return {}
    return {file.path: digest_of(file) for file in authority_files(pki) if file.path in AUTHORITY_PATHS}


def certificates_ready(view: ClusterView, host: HostView) -> bool:
    """Return whether the control-plane host has all its certificates, and the CAs in use."""
    if view.pki is None or host.missing_certificates:
        return False
    would_join_with_former_key = has_other_service_account_key(host, view.pki) and not view.joined(host)
    return _uses_current_authorities(host, view.pki) and not would_join_with_former_key


def expires_soon(view: ClusterView, host: HostView) -> bool:
    """Return whether the host's certificates are at least halfway from their planned renewal to their expiry."""
    expiry = host.soonest_expiry
    if expiry is None or not host.renewals:
        return False
    first_renewal = min(host.renewals.values())
    return is_due(view, (first_renewal + expiry) / 2)


def kubelet_expired(view: ClusterView, host: HostView) -> bool:
    """Return whether the client certificate of a joined host's kubelet has expired.

    The kubelet cannot request a new one then.
    """
    return host.facts is not None and view.joined(host) and is_due(view, host.kubelet_expiry)


def lacks_begun_certificate(host: HostView) -> bool:
    """Return whether a certificate that this control-plane host needs is not valid yet. That is as urgent as one that has expired."""
    return not set(host.premature_certificates).isdisjoint(host.missing_certificates)


def kubelet_is_premature(view: ClusterView, host: HostView) -> bool:
    """Return whether the client certificate of a joined host's kubelet is not valid yet. The kubelet cannot request another one with it."""
    return KUBELET_CLIENT in host.premature_certificates and view.joined(host)


def successor_digest(pki: PKI) -> str:
    """Return the digest of the new CA's certificate during a rotation."""
    return digest(certificates(pki.ca)[1])


def kubelet_fell_back(view: ClusterView, host: HostView) -> bool:
    """Return whether a kubelet has a certificate of another CA than the cluster's, and no rotation is about to replace that.

    It may have renewed it with the former CA, which signs until the control plane has changed. Or its host, or the control
    plane, has gone back to before a rotation.
    """
    if view.pki is None or host.facts is None:
        return False
    if not host.kubelet_of_other_authority or not view.joined(host):
        return False
    if rotating(view.pki):
        return host.done(KUBELET_TRUST_JOB, successor_digest(view.pki))
    if replaced(view.pki):
        return True
    may_have_own_signer = view.state.adopted or "client-ca-file" in view.spec.kubeadm.api_server_flags
    is_of_later_ca = host.done(KUBELET_TRUST_JOB) or not may_have_own_signer
    return is_of_later_ca and view.cluster.reachable  # otherwise it may be the records that have gone back
