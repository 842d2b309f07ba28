"""Run `kubeadm init`. It succeeds exactly once per cluster, ever.

The state record gets {attempt, host} before anything starts on the host, and {etcd cluster id} after success, both by compare-and-swap. A failed
or interrupted attempt is reset on the same host before the next one is counted.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from sealcluster.api import made_from
from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core import paths
from sealcluster.core.errors import TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB, RESET_JOB
from sealcluster.core.ops import Job, KubeadmInit, KubeadmReset
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.state import InitRecord, StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.render.kubeadm.documents import render_init
from sealcluster.rules import waits
from sealcluster.rules.bootstrap import bootstrapped
from sealcluster.rules.certificates import certificates_ready
from sealcluster.rules.host_removal import ours
from sealcluster.rules.hosts_file import hosts_file_written
from sealcluster.rules.init_control_plane import init_digest, rootfs_digests, static_files
from sealcluster.rules.kubeadm_inputs import api_server_files, cluster_inputs, node_inputs
from sealcluster.rules.names import running_job
from sealcluster.rules.pull_container_images import pulled_or_failed

KUBEADM_INIT = ActionType("init", "initialise the control plane", Stops.NOTHING)
RECORD = ActionType("record", "record the new cluster", Stops.NOTHING)
RESET = ActionType("reset", "clean up after the failed attempt", Stops.NOTHING)


class InitControlPlane(Phase):
    """The first control-plane host."""

    name = "init-control-plane"
    title = "initialising the control plane"
    milestone = True
    host_state = HostState.JOINING
    stall_reason = Reason.CONTROL_PLANE_UNHEALTHY
    changes_nodes = True
    acts_on_leaving_hosts = True
    exclusive_jobs = frozenset({INIT_JOB, RESET_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """Initialise, record or reset, as the host's journal and the state record together require."""
        if view.initialized:
            return PhasePlan(done=1, total=1)
        outlived = next((h for h in view.hosts.values() if view.belongs_to_lost_control_plane(h)), None)
        if outlived is not None:
            return PhasePlan(problems=(_not_lost(outlived),), total=1)
        existing = next((h for h in view.hosts.values() if ours(view, h) and _created_here(view, h)), None)
        if existing is not None and not view.state.rebuild:  # workers outlive a control plane
            return PhasePlan(problems=(_record_too_old(view, existing),), total=1)
        host = view.init_host
        if host is None or host.facts is None:
            any_host = waits.for_connection("a reachable control-plane host")
            return self._one(Action(self.name, KUBEADM_INIT, why="the cluster does not exist", waiting_for=any_host))
        record = view.state.init
        tried = host.facts.journal.get(INIT_JOB)
        this = init_digest(view.state.cluster_id, record.attempt)
        if record.attempt and host.done(INIT_JOB, this):
            return self._one(
                Action(self.name, RECORD, host.name, why="kubeadm init succeeded", waiting_for=_answers(host), watch=(host.name,))
            )
        if host.leaving:
            return PhasePlan(total=1)  # an attempt that runs may end and be recorded, but no new one begins there
        started = tried is not None and tried.digest == this and tried.state != "done"
        running = bool(running_job(host, INIT_JOB))
        if record.attempt and started and not running and not host.done(RESET_JOB, this):
            return self._one(
                Action(
                    self.name,
                    RESET,
                    host.name,
                    why="kubeadm init failed or was interrupted",
                    job=RESET_JOB,
                    undoes=self.key(host.name, KUBEADM_INIT),
                )
            )
        waiting_for = "" if running else self._waiting_for(view, host)
        return self._one(
            Action(self.name, KUBEADM_INIT, host.name, why="the cluster does not exist", waiting_for=waiting_for, job=INIT_JOB)
        )

    @staticmethod
    def _one(action: Action) -> PhasePlan:
        return PhasePlan((action,), total=1)

    @staticmethod
    def _waiting_for(view: ClusterView, host: HostView) -> str:
        if not certificates_ready(view, host):
            return waits.ITS_CERTIFICATES
        if not bootstrapped(view, host):
            return waits.ITS_BOOTSTRAP
        if not hosts_file_written(view, host):
            return waits.ITS_HOSTS_FILE
        return "" if pulled_or_failed(view, host) else waits.ITS_CONTAINER_IMAGES

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Each of the three is safe to repeat after a crash at any point."""
        host = view.hosts[action.host]
        if action.type is RECORD:
            await self._state_store(context, view, host)
        elif action.type is RESET:
            this = init_digest(view.state.cluster_id, view.state.init.attempt)
            await context.executor.run(host.name, Job(RESET_JOB, this, KubeadmReset(), timeout=300), reason=Reason.KUBEADM_INIT_FAILED)
        else:
            await self._init(context, view, host)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Once the first API server and etcd member serve, the next control-plane hosts can probe whether they reach them."""
        return {action.host, *(h.name for h in view().control_plane)} if action.type is RECORD else super().stale_hosts(view, action)

    async def _init(self, context: Context, view: ClusterView, host: HostView) -> None:
        assert host.facts is not None
        record = view.state.init
        this = init_digest(view.state.cluster_id, record.attempt)
        fresh = not record.host or host.done(RESET_JOB, this)
        made, accepted = made_from(view.spec), view.spec.dump()
        if fresh:
            attempt = record.attempt + 1

            def count(state: StateRecord) -> StateRecord:
                if state.init.initialized or state.init.attempt != attempt - 1:
                    raise TransientError(
                        "initialising the control plane: another attempt was recorded meanwhile", reason=Reason.STATE_CONFLICT
                    )
                return replace(
                    state,
                    init=InitRecord(attempt, host.name),
                    rootfs=rootfs_digests(view),
                    version=view.version,
                    made_from=made,
                    accepted=accepted,
                    hardened=bool(view.pki and view.pki.encryption),  # the authorities of an earlier release came without
                    balanced=True,
                    redundant=view.redundant,
                    safeguards=True,
                    guards_volumes=state.guards_volumes or not state.rebuild,
                )

            view = replace(view, state=await context.executor.update_state(count))
            this = init_digest(view.state.cluster_id, attempt)
        elif not running_job(host, INIT_JOB) and view.state.made_from != made:  # counted but never started; the spec has changed since
            await context.executor.update_state(lambda state: replace(state, made_from=made, accepted=accepted))
        snapshot = view.state.rebuild
        if snapshot and not running_job(host, INIT_JOB):
            await context.executor.send(host.name, [snapshot], context.progress)
        config = render_init(cluster_inputs(view), node_inputs(view, host)).encode()
        op = KubeadmInit(
            config,
            (*static_files(view, host), *api_server_files(view)),
            paths.cluster_dir(view.name),
            hardened=view.state.hardened,
            snapshot=snapshot,
            member=(host.name, f"https://{host.node_ip}:2380"),
            version=view.version,
        )
        await context.executor.run(host.name, Job(INIT_JOB, this, op, timeout=900), reason=Reason.KUBEADM_INIT_FAILED)

    async def _state_store(self, context: Context, view: ClusterView, host: HostView) -> None:
        etcd = host.facts.etcd if host.facts else None
        if etcd is None or not etcd.cluster_id:
            raise TransientError(
                "reading the new cluster's etcd id: etcd does not answer yet", host=host.name, step=INIT_JOB, reason=Reason.ETCD_UNHEALTHY
            )

        def done(state: StateRecord) -> StateRecord:
            made = state.made_from or made_from(view.spec)  # a release that did not record it began the attempt
            return replace(
                state, init=replace(state.init, etcd_cluster_id=etcd.cluster_id, ca_hash=view.ca_hash), made_from=made, rebuild=""
            )

        await context.executor.update_state(done)


def _created_here(view: ClusterView, host: HostView) -> bool:
    """True if this cluster was created on a host of ours although the state record knows of no such init."""
    entry = host.facts.journal.get(INIT_JOB) if host.facts is not None else None
    known = {init_digest(view.state.cluster_id, attempt) for attempt in range(view.state.init.attempt + 1)}
    return host.done(JOIN_JOB) or (entry is not None and entry.state in ("started", "done") and entry.digest not in known)


def _not_lost(host: HostView) -> Problem:
    return Problem(
        Reason.RESTORE_FAILED,
        f"building the control plane again from a backup: {host.name} still belongs to the old one, and its etcd may go on with the old data",
        host.name,
        InitControlPlane.name,
        "if only the records were lost, use `sealcluster recover` without --rebuild; otherwise reinstall this host first",
        cluster=True,
    )


def _record_too_old(view: ClusterView, host: HostView) -> Problem:
    return Problem(
        Reason.STATE_UNREADABLE,
        f"{host.name} is already part of this cluster, but the state record {view.name}-state does not say so: the record is older than the cluster",
        host.name,
        InitControlPlane.name,
        "restore the newest backup of the state record; until then nothing is changed on any host",
        cluster=True,
    )


def _answers(host: HostView) -> str:
    return "" if host.facts is not None and host.facts.etcd is not None and host.facts.etcd.cluster_id else waits.ETCD
