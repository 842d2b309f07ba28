"""Run `kubeadm init`. It succeeds exactly once per cluster, ever.

The state record gets the attempt and its host before anything starts there, and etcd's cluster ID after the success,
both by compare-and-swap. A failed or interrupted attempt is reset on the same host before the next one is counted.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace

from sealcluster.api import made_from
from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core import paths
from sealcluster.core.errors import TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB, RESET_JOB
from sealcluster.core.ops import File, Job, KubeadmInit, KubeadmReset
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import CLUSTER_WORK, Input, Permit
from sealcluster.core.state import StateRecord
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind, Wait, WaitCause, cause_of
from sealcluster.phases.base import Context, Phase
from sealcluster.render.kubeadm.documents import patches_directory, render_creation
from sealcluster.rules import waits
from sealcluster.rules.etcd.rebuild import confirmed_backup, has_lost_its_backup
from sealcluster.rules.etcd.unsaved import saving_first
from sealcluster.rules.etcd.versions import image_of_new_member
from sealcluster.rules.hosts.bootstrap import bootstrapped
from sealcluster.rules.joins.init_control_plane import init_digest, rootfs_digests, static_files
from sealcluster.rules.keys.certificates import certificates_ready
from sealcluster.rules.keys.encryption import own_key_file, own_key_files
from sealcluster.rules.kubeadm.dns_patch import dns_patch_for_init
from sealcluster.rules.kubeadm.kubeadm_inputs import api_server_files, cluster_inputs
from sealcluster.rules.kubeadm.kubelet_settings import kubelet_patches, patched_node_inputs
from sealcluster.rules.names import running_job
from sealcluster.rules.network.hosts_file import hosts_file_written
from sealcluster.rules.preflight.shared_resolver import booting_host_that_may_lack_resolver, lacking_first_resolver
from sealcluster.rules.records.creation_flags import with_flags_of_init
from sealcluster.rules.records.unrecorded_cluster import unrecorded_cluster_problem
from sealcluster.rules.registry.pull_container_images import pulled_or_failed
from sealcluster.rules.removal.host_removal import down_host_remedy
from sealcluster.rules.safety import authorisations

KUBEADM_INIT = ActionType("init", "initialise the control plane", Stops.NOTHING)
RECORD = ActionType("record", "record the new cluster", Stops.NOTHING)
RESET = ActionType("reset", "clean up after the failed attempt", Stops.NOTHING)
WHY = "the cluster does not exist"
SUITABLE_RESOLVER = Wait("a resolv.conf that suits all hosts", Kind.PERSON, cause=WaitCause.RESOLVER)
INIT_HOST_PATIENCE = 600.0
"""Seconds without the host of an attempt after which a person is asked."""


class InitControlPlane(Phase):
    """The phase that creates the cluster on its first control-plane host."""

    name = "init-control-plane"
    title = "initialising the control plane"
    permit = CLUSTER_WORK.also_during(Activity.REMOVAL).needing(Input.API_SERVER_FILES, Input.REGISTRY_FILES)
    milestone = True
    host_state = HostState.JOINING
    stall_reason = Reason.CONTROL_PLANE_UNHEALTHY
    changes_nodes = True
    exclusive_jobs = frozenset({INIT_JOB, RESET_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next step towards an initialised cluster, unless a host shows that the cluster exists already."""
        if view.initialized:
            return PhasePlan(done=1, total=1)
        problem = _existing_cluster(view)
        if problem is not None:
            return PhasePlan(problems=(problem,), total=1)
        action = self._next_action(view)
        if action is None:
            return PhasePlan(total=1)
        problems = _resolver_problems(view) if cause_of(action.waiting_for) is WaitCause.RESOLVER else _lost_init_host(view)
        return PhasePlan((action,), problems, total=1)

    def permit_of(self, view: ClusterView, action: Action) -> Permit:
        """Return the action's permit. A first success is recorded during a hold too, because only then can the hosts confirm the records."""
        permit = super().permit_of(view, action)
        if action.type is RECORD and not view.state.rebuild:
            return permit.without(Input.CONFIRMED_RECORDS, Input.CONFIRMED_IF_INSIDE)
        return permit

    def _next_action(self, view: ClusterView) -> Action | None:
        """Plan an attempt, the record of its success or its reset, by the host's journal and the state record."""
        host = view.init_host
        if host is None or host.facts is None:
            wait = waits.for_connection("a reachable control-plane host") if host is None else waits.answer(host.name)
            return Action(self.name, KUBEADM_INIT, why=WHY, waiting_for=wait)
        if view.state.init.attempt and host.done(INIT_JOB, _attempt_digest(view)):
            waiting_for = None if _etcd_cluster_id(host) else waits.ETCD
            why = "kubeadm init succeeded"
            return Action(self.name, RECORD, host.name, why=why, waiting_for=waiting_for, watch=(host.name,))
        if host.leaving:  # an attempt that runs may end and be recorded, but no new one begins there
            return None
        init = Action(self.name, KUBEADM_INIT, host.name, why=WHY, job=INIT_JOB, authorisation=authorisations.to_restore(view, host))
        if running_job(host, INIT_JOB):
            return init
        if _must_reset(view, host):
            why = "kubeadm init failed or was interrupted"
            given = authorisations.to_undo_attempt(view, host)
            return Action(self.name, RESET, host.name, why=why, job=RESET_JOB, undoes=init.key, authorisation=given)
        if has_lost_its_backup(view):  # the phase `rebuild` offers another
            return None
        return init.after(self._waiting_for(view, host))

    @staticmethod
    def _waiting_for(view: ClusterView, host: HostView) -> Wait | None:
        """Return what the host still needs before `kubeadm init`, or None if it has everything."""
        if confirmed_backup(view) is not None:
            return waits.for_step("the other backup to be verified", "rebuild")
        if not certificates_ready(view, host):
            return waits.ITS_CERTIFICATES
        if not bootstrapped(view, host):
            return waits.ITS_BOOTSTRAP
        if not hosts_file_written(view, host):
            return waits.ITS_HOSTS_FILE
        if not pulled_or_failed(view, host):
            return waits.ITS_CONTAINER_IMAGES
        if lacking_first_resolver(view):
            return SUITABLE_RESOLVER
        if other := booting_host_that_may_lack_resolver(view, host):
            return waits.for_connection(f"{other.name} to return from its reboot", other.name)
        return None

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Run an attempt, record its success or reset it. Each is safe to repeat after a crash at any point."""
        host = view.hosts[action.host]
        if action.type is RECORD:
            await self._record_success(context, view, host)
        elif action.type is RESET:
            job = Job(RESET_JOB, _attempt_digest(view), KubeadmReset(), timeout=300)
            await context.executor.run(host.name, job, reason=Reason.KUBEADM_INIT_FAILED)
        else:
            await self._init(context, view, host)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the hosts to observe again: the action's, and all control-plane hosts once the cluster is recorded.

        The first API server and etcd member serve then, so the other hosts can probe whether they reach them.
        """
        if action.type is RECORD:
            return {action.host, *(host.name for host in view().control_plane)}
        return super().stale_hosts(view, action)

    async def _init(self, context: Context, view: ClusterView, host: HostView) -> None:
        """Run `kubeadm init`, as a new attempt or as the one that is on record.

        If the control plane is rebuilt from a backup, the host first gets the snapshot of etcd to start from.
        """
        assert host.facts is not None
        attempt = view.state.init.attempt
        is_running = bool(running_job(host, INIT_JOB))
        needs_new_attempt = not view.state.init.host or host.done(RESET_JOB, _attempt_digest(view))
        if needs_new_attempt:
            attempt += 1
            view = replace(view, state=await self._record_attempt(context, view, host, attempt))
        elif not is_running:
            await self._record_changed_spec(context, view)
        snapshot_digest = view.state.rebuild  # empty for a new cluster
        own_keys: tuple[File, ...] = ()
        if snapshot_digest and not is_running:
            await _send_snapshot(context, view.state, host)
            own_keys = await _own_keys(context, view, host)
        inputs = cluster_inputs(view)
        etcd_image = image_of_new_member(view, host)
        node = patched_node_inputs(view, host, patches_etcd=bool(etcd_image))
        dns_patch = dns_patch_for_init(inputs.minor)
        if dns_patch:
            node = replace(node, patches=paths.KUBEADM_PATCHES)
        config = render_creation(inputs, node).encode()
        op = KubeadmInit(
            config,
            (*static_files(view, host), *own_keys, *api_server_files(view), *dns_patch),
            paths.cluster_dir(view.name),
            hardened=view.state.hardened,
            snapshot=snapshot_digest,
            member=(host.name, f"https://{host.node_ip}:2380"),
            patches=patches_directory(inputs, init=True),
            kubelet=kubelet_patches(view, host),
            etcd_image=etcd_image,
            registration=view.updates.registrations["init"].text,
        )
        job = Job(INIT_JOB, init_digest(view.state.cluster_id, attempt), op, timeout=900)
        await context.executor.run(host.name, job, reason=Reason.KUBEADM_INIT_FAILED)

    @staticmethod
    async def _record_attempt(context: Context, view: ClusterView, host: HostView, attempt: int) -> StateRecord:
        """Record a new attempt and what the cluster is made from, and return the new state record."""
        made = made_from(view.spec)
        accepted = view.spec.dump()

        def with_attempt(state: StateRecord) -> StateRecord:
            if state.init.initialized or state.init.attempt != attempt - 1:
                raise TransientError(
                    "initialising the control plane: another attempt was recorded meanwhile",
                    reason=Reason.STATE_CONFLICT,
                )
            return replace(
                with_flags_of_init(view, state),
                init=InitRecord(attempt, host.name),
                rootfs=rootfs_digests(view),
                version=view.version,
                made_from=made,
                accepted=accepted,
            )

        return await context.executor.update_state(with_attempt)

    @staticmethod
    async def _record_changed_spec(context: Context, view: ClusterView) -> None:
        """Record the spec again if it has changed since an attempt was recorded that never started."""
        made = made_from(view.spec)
        if view.state.made_from != made:
            accepted = view.spec.dump()
            await context.executor.update_state(lambda state: replace(state, made_from=made, accepted=accepted))

    @staticmethod
    async def _record_success(context: Context, view: ClusterView, host: HostView) -> None:
        """Record etcd's cluster ID, which marks the cluster as initialised."""
        etcd_cluster_id = _etcd_cluster_id(host)
        if not etcd_cluster_id:
            raise TransientError(
                "reading the new cluster's etcd id: etcd does not answer yet",
                host=host.name,
                step=INIT_JOB,
                reason=Reason.ETCD_UNHEALTHY,
            )

        def with_success(state: StateRecord) -> StateRecord:
            made = state.made_from or made_from(view.spec)  # a release that did not record it began the attempt
            init = replace(state.init, etcd_cluster_id=etcd_cluster_id, ca_hash=view.ca_hash)
            if view.rebuilding:
                state = state.with_step_back(view.now)
            return replace(state, init=init, made_from=made, rebuild="")

        await context.executor.update_state(with_success)


async def _send_snapshot(context: Context, state: StateRecord, host: HostView) -> None:
    """Send the host the snapshot for a rebuild. It comes from one of the cluster's own backups, or `recover` has kept it."""
    if not state.restore.backup:
        await context.executor.send(host.name, [state.rebuild], context.progress)
    elif await context.executor.missing(host.name, [state.rebuild]):
        await context.executor.send_backup(host.name, state.restore.backup, state.rebuild, context.progress)


async def _own_keys(context: Context, view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Return the files with the user's own keys, without which no API server can read the Secrets in the snapshot."""
    path = own_key_file(view.spec, view.state)
    if not path:
        return ()
    on_host = await context.executor.read_files(host.name, [path])
    return own_key_files(path, await context.executor.keys_in_backup(), on_host.get(path, ""))


def _attempt_digest(view: ClusterView) -> str:
    """Return the digest of the attempt that is on record."""
    return init_digest(view.state.cluster_id, view.state.init.attempt)


def _must_reset(view: ClusterView, host: HostView) -> bool:
    """Return whether the attempt on record has begun on the host, but has neither succeeded nor been reset."""
    entry = host.last_run(INIT_JOB)
    if not view.state.init.attempt or entry is None:
        return False
    identity = _attempt_digest(view)
    unfinished = entry.digest == identity and entry.state != "done"
    return unfinished and not host.done(RESET_JOB, identity)


def _existing_cluster(view: ClusterView) -> Problem | None:
    """Return a problem if a host shows that the cluster exists, although the state record says that it does not."""
    for host in view.hosts.values():
        if view.belongs_to_lost_control_plane(host):
            return _not_lost_problem(view, host)
    return unrecorded_cluster_problem(view)


def _lost_init_host(view: ClusterView) -> tuple[Problem, ...]:
    """Return a problem if the host of an attempt stays away, and another could take its place. Only a person may give the attempt up."""
    host = view.init_host
    if host is None or host.leaving or len(view.control_plane) < 2:
        return ()
    if host.error is None or host.error.terminal or host.unreachable_for < INIT_HOST_PATIENCE:
        return ()
    text = f"kubeadm init has begun on {host.name}, which does not answer, so no other host may create the cluster"
    return (Problem(Reason.CONTROL_PLANE_UNHEALTHY, text, host.name, InitControlPlane.name, down_host_remedy(view, host), cluster=True),)


def _resolver_problems(view: ClusterView) -> tuple[Problem, ...]:
    """Return a problem for each host that lacks the first one's resolv.conf, unless preflight reports it or a script may still solve it."""
    if any(host.preparing for host in view.control_plane):  # it may become the first one
        return ()
    unreported = [check for check in lacking_first_resolver(view) if not check.blocks and not view.hosts[check.host].preparing]
    return tuple(
        Problem(check.reason, check.message, phase=InitControlPlane.name, remedy=check.remedy, cluster=True) for check in unreported
    )


def _not_lost_problem(view: ClusterView, host: HostView) -> Problem:
    """Return the problem of a host that was declared lost for a rebuild, but still belongs to the old control plane."""
    return Problem(
        Reason.RESTORE_FAILED,
        f"building the control plane again from a backup: {host.name} still belongs to the old one, and its etcd may go on with the old data",
        host.name,
        InitControlPlane.name,
        f"if only the records were lost, use `sealcluster recover` without --rebuild; if not, {saving_first(view, [host])}reinstall this host",
        cluster=True,
    )


def _etcd_cluster_id(host: HostView) -> str | None:
    """Return the cluster ID that etcd on this host reports, or None while it does not answer."""
    if host.facts is None or host.facts.etcd is None:
        return None
    return host.facts.etcd.cluster_id or None
