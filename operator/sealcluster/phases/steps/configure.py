"""Apply changed settings to a host."""

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import KUBEADM_CLUSTER, Remedy, worded
from sealcluster.core import paths
from sealcluster.core.errors import JobFailed, TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import SETTINGS_JOB
from sealcluster.core.ops import FILES_REFUSED, KUBELET_REFUSED, Job, KubeadmConfigure
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.render.kubeadm.documents import render_cluster, render_init
from sealcluster.rules.kubeadm.kubeadm_inputs import api_server_files, cluster_inputs, has_trial, node_inputs, patches
from sealcluster.rules.kubeadm.kubelet_flags import changed_options, flag_change
from sealcluster.rules.kubeadm.kubelet_settings import kubelet_patches, own_field, states_to_delete
from sealcluster.rules.rollout.refusals import has_refused_predecessor


async def configure(context: Context, view: ClusterView, host: HostView) -> None:
    """Run the job that brings the spec's settings to the host.

    Raises TerminalError if its API server refuses the spec's files, its etcd the flags, or its kubelet the settings.
    """
    job = Job(SETTINGS_JOB, view.updates.settings_of(host), _operation(view, host), timeout=900)
    if has_refused_predecessor(view, host):
        cause, remedy = _refusal_of_control_plane(view, host)
        text = f"{cause}; its log is in /var/lib/sealcluster/jobs on the host"
        raise TerminalError(text, reason=Reason.SETTINGS_FAILED, host=host.name, step=SETTINGS_JOB, exit_code=FILES_REFUSED, remedy=remedy)
    try:
        await context.executor.run(host.name, job, reason=Reason.SETTINGS_FAILED)
    except JobFailed as error:
        if error.exit_code not in (KUBELET_REFUSED, FILES_REFUSED):
            raise
        cause, remedy = _refusal_of_kubelet(view, host) if error.exit_code == KUBELET_REFUSED else _refusal_of_control_plane(view, host)
        raise error.for_good(f"{cause}: {error.message}", Reason.SETTINGS_FAILED, remedy) from error


def _refusal_of_control_plane(view: ClusterView, host: HostView) -> tuple[str, str | Remedy]:
    """Return the cause and the remedy for a host whose API server or etcd runs with its former settings again."""
    part = "control plane" if view.spec.kubeadm.etcd_tuning else "API server"
    texts = "the texts that spec.apiServer refers to, or of " if view.updates.api_server_files else ""
    cause = f"{host.name} has returned to its former settings, because its {part} refused the new ones"
    return cause, worded("correct or undo the change of {}{}", texts, KUBEADM_CLUSTER)


def _refusal_of_kubelet(view: ClusterView, host: HostView) -> tuple[str, str]:
    """Return the cause and the remedy for a host whose kubelet runs with its former settings again."""
    has_own_settings = bool(host.kubelet_text) or (host.facts is not None and bool(host.facts.kubelet_patch))
    fields = f"{own_field(host)} or spec.kubeadm.kubelet" if has_own_settings else "spec.kubeadm.kubelet"
    if changed_options(view, host):
        fields = f"the flags or patches in spec.kubeadm.{host.kubeadm_document}, or of {fields}"
    cause = f"the kubelet of {host.name} has returned to its former settings, because it refused the new ones"
    return cause, f"correct or undo the change of {fields}"


def _operation(view: ClusterView, host: HostView) -> KubeadmConfigure:
    """Return the operation that applies the settings. Workers need no documents: they read them in the cluster."""
    op = KubeadmConfigure(paths.rootfs(view.name), host.name, hardened=view.state.hardened, patches=patches(view, host))
    op = replace(op, kubelet=kubelet_patches(view, host), states=states_to_delete(view, host), flags=flag_change(view, host))
    if not host.is_control_plane:
        return op
    cluster = cluster_inputs(view)
    node = node_inputs(view, host)
    files = api_server_files(view)
    trial = render_cluster(cluster, node) if has_trial(view, host) else ""
    return replace(op, config=render_init(cluster, node).encode(), files=files, trial=trial.encode())
