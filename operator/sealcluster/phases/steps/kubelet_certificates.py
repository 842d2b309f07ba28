"""Give a kubelet new keys and certificates, which SealCluster signs itself, and restart it."""

from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import File, InstallKubeletCertificates, Job, RequestKubeletCertificates
from sealcluster.core.ports import NodeIdentity
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.rules.certificates import PKI_DIRECTORY, parse_requests, request_config
from sealcluster.rules.kubeadm_inputs import certificate_policy

REQUEST_JOB = "kubelet-requests"


async def renew_kubelet(
    context: Context,
    view: ClusterView,
    host: HostView,
    *,
    step: str,
    identity: str,
    ca: str,
) -> None:
    """Let the kubelet's host create signing requests, sign them, and install the certificates there.

    The journal records the installation as `step`, with the digest `identity`. The kubelet trusts `ca` from then on.
    """
    assert view.pki is not None
    request = RequestKubeletCertificates(paths.rootfs(view.name), request_config(view, host))
    job = Job(REQUEST_JOB, identity, request, timeout=120)
    result = await context.executor.run(host.name, job, reason=Reason.CERTIFICATE_FAILED)
    requests = parse_requests(result.output)
    node = NodeIdentity(host.name, host.node_ip)
    signed = await context.certs.sign_kubelet(view.pki, node, certificate_policy(view), requests, context.clock.now())
    # Control-plane hosts have this file for their API server too. It changes there when a former authority is dropped.
    files = () if host.is_control_plane else (File(f"{PKI_DIRECTORY}/ca.crt", ca.encode(), 0o644),)
    job = Job(step, identity, InstallKubeletCertificates(signed, ca, files), timeout=120)
    await context.executor.run(host.name, job, reason=Reason.CERTIFICATE_FAILED)
