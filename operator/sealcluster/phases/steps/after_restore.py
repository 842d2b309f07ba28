"""Write again what a restore of etcd has rolled back. `rules.etcd.after_restore` decides what that is."""

from collections.abc import Collection
from dataclasses import replace
from functools import partial

from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.journal_steps import HOST_PODS_JOB
from sealcluster.core.ops import Job, RefreshConfiguration, RestartHostPods
from sealcluster.core.power import held_up
from sealcluster.core.rotation.authorities import in_use, replaced
from sealcluster.core.state import StateRecord
from sealcluster.core.state.etcd import Pending
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.pki.leaf_certificates import SUPER_ADMIN_MINOR
from sealcluster.render.kubeadm.documents import render_init
from sealcluster.rules.etcd.after_restore import Refresh, former_nodes, host_pods_digest, inherited_ready_nodes
from sealcluster.rules.joins.missing_nodes import with_rejoins_allowed
from sealcluster.rules.kubeadm.kubeadm_inputs import api_server_files, cluster_inputs, node_inputs
from sealcluster.rules.kubeadm.kubernetes_versions import kubeadm_parts
from sealcluster.rules.power.outages import hosts_left_off, with_pods_back
from sealcluster.rules.rollout.kube_proxy import with_proxy_change_begun
from sealcluster.rules.rotation.all_keys import reason_to_refuse_all_keys

REFRESH_JOB = "etcd-restore-refresh"


async def refresh_configuration(context: Context, view: ClusterView, refresh: Refresh) -> None:
    """Write kubeadm's configuration, with the kubeadm of the version that the control plane runs."""
    assert view.pki is not None
    if Pending.VERSION in refresh.parts:
        await _bind_roles(context)
    host = refresh.host
    config = b""
    image_parts: tuple[str, ...] = ()
    if refresh.parts != {Pending.VERSION}:
        inputs = replace(cluster_inputs(view), kubernetes_version=refresh.version)
        config = render_init(inputs, node_inputs(view, host)).encode()
        image_parts = _intermediate_kubeadm_parts(view, host, refresh.version)
    identity = digest(view.state.restore.request, refresh.version, *sorted(refresh.parts))
    if image_parts and not host.running(REFRESH_JOB, identity):
        missing = await context.executor.missing(host.name, image_parts)
        await context.executor.send(host.name, sorted(missing), context.progress)
    op = RefreshConfiguration(
        paths.rootfs(view.name),
        host.name,
        refresh.version,
        in_use(view.pki.ca)[0],
        config,
        addons=Pending.ADDONS in refresh.parts,
        parts=image_parts,
        files=api_server_files(view) if config else (),
        rotated=replaced(view.pki),
    )
    begun = partial(with_proxy_change_begun, view, replaces_pods=True)
    if op.addons and begun(view.state) != view.state:
        await context.executor.update_state(begun)
    await context.executor.run(host.name, Job(REFRESH_JOB, identity, op, timeout=300), reason=Reason.RESTORE_FAILED)
    await record_done(context, view, refresh.parts)


def _intermediate_kubeadm_parts(view: ClusterView, host: HostView, version: str) -> tuple[str, ...]:
    """Return the image parts with the kubeadm of this version, if it is an intermediate version of an upgrade."""
    parts: list[str] = []
    for image in view.intermediate_for(host):
        if image.version == version:
            parts.extend(kubeadm_parts(image))
    return tuple(parts)


async def _bind_roles(context: Context) -> None:
    """Create the role bindings that a snapshot of an earlier version lacks.

    Certificates of later versions get their rights from them, and kubeadm itself needs one. If a snapshot of such a
    later version lacks the binding of admin.conf, a person has revoked it on purpose, so it is not created again.
    """
    workload = context.executor.workload
    restored = version_numbers(await workload.kubeadm_version())
    predates_admin_binding = bool(restored) and restored < (1, SUPER_ADMIN_MINOR)
    await workload.bind_roles(admins=predates_admin_binding)


async def delete_former_nodes(context: Context, view: ClusterView) -> None:
    """Delete the Nodes that the snapshot has brought back, and let the hosts whose Nodes it lacks join again."""
    for node in former_nodes(view):
        await context.executor.workload.delete_node(node.name, node.uid)
    for node in inherited_ready_nodes(view):
        await context.executor.workload.mark_node_silent(node.name, node.boot_id)
    if with_rejoins_allowed(view, view.state) != view.state:
        await context.executor.update_state(lambda state: with_rejoins_allowed(view, state))
    await _free_hosts_again(context, view)
    await record_done(context, view, {Pending.NODES})


async def _free_hosts_again(context: Context, view: ClusterView) -> None:
    """Hand the hosts that are off to the phase `power` again, if the snapshot has pods on them that Kubernetes would never replace."""
    workload = context.executor.workload
    names = [name for name in hosts_left_off(view.state) if held_up(name, await workload.pods_on(name), ()).pods]
    if names:
        await context.executor.update_state(lambda state: with_pods_back(state, names, context.clock.now()))


async def restart_host_pods(context: Context, view: ClusterView, host: HostView) -> None:
    """Restart the pods in the host's network. They write its present address into the API when they start."""
    job = Job(HOST_PODS_JOB, host_pods_digest(view, host), RestartHostPods(), timeout=600)
    await context.executor.run(host.name, job, reason=Reason.RESTORE_FAILED)


async def encrypt_secrets(context: Context, view: ClusterView) -> None:
    """Write all Secrets again: the snapshot may have them encrypted, and their tokens signed, with keys that were replaced since."""
    await context.executor.workload.encrypt_secrets()
    if view.state.has_rotated_all_keys and not reason_to_refuse_all_keys(view):
        assert view.pki is not None
        await context.executor.workload.renew_tokens(context.certs.token_key_id(view.pki))
    await record_done(context, view, {Pending.SECRETS})


async def record_done(context: Context, view: ClusterView, parts: Collection[Pending]) -> None:
    """Remove these parts from what the state record lists as pending after the restore."""

    def without(state: StateRecord) -> StateRecord:
        if state.restore.request != view.state.restore.request:  # another restore has begun meanwhile
            return state
        left = tuple(part for part in state.restore.pending if part not in parts)
        return replace(state, restore=replace(state.restore, pending=left))

    await context.executor.update_state(without)
