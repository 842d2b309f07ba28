"""Update joined hosts to the spec's images, kubeadm settings and operating system task, and reboot those that need it.

One host after another gets everything at once, control-plane hosts first. Until its turn comes, nothing on a host changes. For other images (another
Kubernetes version, another root file system, a patch), for the task and for a reboot the host is drained first, once; for other settings only its
kubelet and its static pods restart.
Each host is judged by what it runs, so a new operator goes on where the old one stopped. While any host is unhealthy, no other one begins.

If the spec returns to an earlier version, kubelets return in the same way. Static pods that kubeadm has upgraded stay: they return only with a restore
of etcd, which a person has to ask for.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from statistics import fmean

from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core import paths
from sealcluster.core.images import version_numbers
from sealcluster.core.ops import Guest, Job, KubeadmConfigure, PutFiles
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem
from sealcluster.core.quorum import etcd_state, reason_not_to_stop
from sealcluster.core.state import MAINTENANCE, StateRecord
from sealcluster.core.updates import FILES, SETTINGS, UPDATE
from sealcluster.core.view import ClusterView, HostView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.drain import drain
from sealcluster.phases.steps.upgrade import upgrade
from sealcluster.render.kubeadm.documents import render_init
from sealcluster.rules.bootstrap import INIT, INIT_CRI, script_job
from sealcluster.rules.certificates import distrustful
from sealcluster.rules.distribute_registry import tree_ready
from sealcluster.rules.distribute_rootfs import rootfs_ready
from sealcluster.rules.drain import away, cordoned, max_unavailable, no_place, set_aside
from sealcluster.rules.drift_repair import COPIES, MANIFESTS, edited_manifests
from sealcluster.rules.etcd_snapshots import before_update
from sealcluster.rules.hosts_file import hosts_file_written
from sealcluster.rules.init_control_plane import rootfs_digests
from sealcluster.rules.kubeadm_inputs import cluster_inputs, node_inputs, patches
from sealcluster.rules.kubernetes_versions import (
    UPGRADE_JOB,
    needs_kubeadm,
    next_intermediate,
    reached_version,
    reason_not_to_return,
    stages,
    upgrade_interrupted,
    versions_ahead,
)
from sealcluster.rules.names import API_SERVER, CONTROL_PLANE_TAINTS, JOIN_JOB, running_job
from sealcluster.rules.operating_system import REBOOT_JOB, TASK_JOB, next_job, not_rebooted, os_work, task_due
from sealcluster.rules.preflight import MIN_FREE_MIB, check_cgroups
from sealcluster.rules.pull_container_images import pulled, pulled_or_failed
from sealcluster.rules.removal_guards import outdated_until_replaced
from sealcluster.rules.rollout_gate import closed_window, missing_approval, missing_restore

DRAIN = ActionType("drain", "drain for the update")
UPGRADE = ActionType("upgrade", "upgrade Kubernetes")
UPGRADE_CONTROL_PLANE = ActionType("upgrade-control-plane", "upgrade the control plane to {subject}")
CONFIGURE = ActionType("configure", "change kubeadm settings")
RUN = ActionType("run", "run the {subject} script")
TASK = ActionType("task", "run the operating system's task")
REBOOT = ActionType("reboot", "reboot")
UNCORDON = ActionType("uncordon", "uncordon")
RECORD = ActionType("record", "record the new version and settings")

RESTART_JOB = "restart-kube-proxy"
KUBE_PROXY = ("spec.kubeadm.kubeProxy", "spec.network.proxyMode")
"""Settings that only kube-proxy reads."""
POD_RESTART = 10.0
"""Seconds within which a new kubelet begins to restart the static pods. One of another version always does, because it computes other hashes of them."""


class Rollout(Phase):
    """As many hosts at a time as `spec.rollout.maxUnavailable` allows, but only one control-plane host."""

    name = "rollout"
    title = "updating hosts"
    milestone = True
    host_state = HostState.UPDATING
    stall_reason = Reason.NODES_NOT_READY
    changes_nodes = True
    exclusive_jobs = frozenset({UPGRADE_JOB, SETTINGS, TASK_JOB, REBOOT_JOB})

    def plan(self, view: ClusterView) -> PhasePlan:
        """The next step of each host whose update has begun, then the hosts that wait for theirs."""
        joined = [h for h in view.desired if view.joined(h) and h.facts is not None and not h.maintenance]
        if not view.initialized or not view.images:
            return PhasePlan(total=len(joined))
        waiting = sorted((h for h in joined if _waits(view, h)), key=lambda h: _order(view, h))
        begun = [h for h in joined if _begun(view, h)]
        actions = [action for host in begun if (action := self._next(view, host)) is not None]
        silent = [h.name for h in view.desired if h.facts is None and h.entry and h.entry.drained_for_update and not h.maintenance]
        actions += [Action(self.name, UNCORDON, name, "its update has begun", "it to answer", watch=(name,)) for name in silent]
        problems = [problem for host in waiting for problem in self._obstacles(view, host)]
        why_not = reason_not_to_return(view, view.version) if view.updates.ahead else ""
        problems += [self._too_new(view, name, why_not) for name in sorted(view.updates.ahead) if why_not]
        replaced = outdated_until_replaced(view)
        changed = [*replaced, *(h for h in waiting if _changed(view, h))]
        unapproved = missing_approval(view, self.name) if changed and not problems else None
        closed = closed_window(view, self.name) if (waiting or replaced) and not problems else None
        if closed is not None:  # reboots that the hosts ask for wait without a word: the cluster is as the spec says
            waiting = [h for h in waiting if _changed(view, h) or cordoned(view, h)]
        if not problems:
            # A host that is being replaced, perhaps because it fails, holds up nobody then.
            several = sorted((*waiting, *replaced), key=lambda h: (h.leaving and view.failing(h), _order(view, h)))
            actions += self._begin(view, several, begun, approved=unapproved is None, in_window=closed is None)
        if changed and not (begun or silent):  # an update that has begun goes on, and that is what people and commands wait for
            problems += [p for p in (unapproved, closed) if p is not None][:1]
        if view.updates.ahead and not why_not and not (waiting or begun or silent):
            problems.append(missing_restore(view, self.name))
        if _record_differs(view):
            actions.append(Action(self.name, RECORD, why="the hosts run other images or settings than on record"))
        return PhasePlan(
            tuple(actions),
            tuple(problems),
            done=len(joined) - len(waiting) - len(begun),
            total=len(joined) + len(silent),
            seconds_left=_seconds_left(view, joined, [*begun, *waiting]) if begun else 0.0,
        )

    # --- hosts that wait ---------------------------------------------------------------------------------------
    def _begin(
        self, view: ClusterView, waiting: Sequence[HostView], begun: Sequence[HostView], *, approved: bool, in_window: bool
    ) -> Iterator[Action]:
        """The first of them may begin, if the cluster can bear it."""
        busy = [h.name for h in begun]
        # Workers whose removal has begun are about to be drained. A control-plane host may still wait for one that waits for updates.
        removed = (h.name for h in view.leaving if h.entry and h.entry.leaving and not h.was_control_plane and view.node(h) and h.facts)
        taken = away(view, *busy, *set_aside(view), *(name for name in removed if name not in view.drained))
        for host in waiting:  # those that are cordoned count when it is their turn: they may wait for the control plane
            taken.pop(host.name, None)
        control_plane = [h.name for h in (*begun, *waiting) if h.is_control_plane]
        blocked, unready = _blocked(view, begun) if waiting else "", _unready(view, waiting, begun) if waiting else {}
        # The spec may have changed while a host was drained. If others come first now, it works until its turn, or two would be away.
        early = [h for h in waiting if _drained(view, h) and (not approved or (control_plane and not h.is_control_plane))]
        for host in early:
            yield Action(self.name, UNCORDON, host.name, "its update begins later", "" if view.cluster.reachable else API_SERVER)
            blocked = blocked or f"{host.name} to take pods again"
        for host in waiting:
            if host in early:
                continue
            waiting_for = blocked or next((text for name, text in unready.items() if name != host.name), "") or _not_now(view, host)
            waiting_for = waiting_for or _maintained(view, host) or ("" if approved else "its approval")
            if not waiting_for and not in_window and not cordoned(view, host):  # a host that is drained already need not wait
                waiting_for = "a maintenance window"
            if not waiting_for and control_plane and (busy or control_plane[0] != host.name):
                waiting_for = f"{busy[0] if busy else control_plane[0]} to be updated"
            waiting_for = waiting_for or no_place(view, host, taken)
            image = next_intermediate(view, host)
            drains = image is None and _needs_drain(view, host)
            if not waiting_for and drains and not begun and not view.cluster.drain_blockers:
                waiting_for = "a look at what would block its drain"  # people are told before the first drain
            if not waiting_for or cordoned(view, host):  # a drain that began takes the place of another one, also while it waits
                busy.append(host.name)
                taken[host.name] = None
            why = versions_ahead(view, host) or "it runs other images than the spec's"
            if host.name not in view.updates.other_images:
                why = "its files are made from other settings than the spec's"
            if host.name not in view.updates.outdated:
                why = os_work(view, host) if drains else "it has other settings than the spec's"
            kind, subject, job = (DRAIN, "", "") if drains else (CONFIGURE, "", SETTINGS)
            if image is not None:
                kind, subject, job = UPGRADE_CONTROL_PLANE, image.version, UPGRADE_JOB
            yield Action(self.name, kind, host.name, why, waiting_for, subject=subject, disruptive=True, drains=drains, job=job)

    def _obstacles(self, view: ClusterView, host: HostView) -> Iterator[Problem]:
        """What a person has to decide or repair before any host is touched."""
        assert host.facts is not None
        if (_unconfigured(view, host) or needs_kubeadm(view, host)) and not upgrade_interrupted(host):
            for name in edited_manifests(view, host):
                text = f"{host.name}: kubeadm would overwrite the static pod {name}, which was edited"
                remedy = f"set what you need in spec.kubeadm.cluster, then run on {host.name}: cp -p {COPIES}/{name} {MANIFESTS}/"
                yield Problem("DriftFound", text, host.name, self.name, remedy)
            if directory := _missing_patches(view, host):
                text = f"{host.name} cannot be updated: {directory} (patches.directory in spec.kubeadm) is missing"
                remedy = f"restore it on {host.name}, or create it empty to drop the patches"
                yield Problem("DriftFound", text, host.name, self.name, remedy)
        if host.name not in view.updates.outdated:
            return
        for check in check_cgroups(view, host, host.facts):
            if check.blocks:
                yield Problem(check.reason, f"{host.name} cannot be updated: {check.message}", host.name, self.name, check.remedy)
        disk = host.facts.disks.get("/var/lib")
        if disk is not None and disk.free < MIN_FREE_MIB:
            text = f"{host.name} cannot be updated: {disk.free} MiB free below /var/lib, {MIN_FREE_MIB} needed"
            yield Problem("DiskFull", text, host.name, self.name, "free or add disk space below /var/lib")

    def _too_new(self, view: ClusterView, name: str, why_not: str) -> Problem:
        running = view.version_of(view.hosts[name])
        text = f"{name} already runs {running}, and its control plane cannot go back to {view.version}: {why_not}"
        remedy = f"set spec.images to an image of {running} or newer"
        return Problem("UpgradeNotSupported", text, name, self.name, remedy, cluster=True)

    # --- hosts whose update has begun --------------------------------------------------------------------------
    def _next(self, view: ClusterView, host: HostView) -> Action | None:
        """None while other phases bring the new files."""
        why = "its update has begun"
        updating = host.name in view.updates.updating
        if updating and not rootfs_ready(view, host):
            return None
        needed = reason_not_to_stop(view, host)
        if updating and needs_kubeadm(view, host):
            waiting_for = needed or ("" if pulled(view, host) else "its container images")
            return Action(self.name, UPGRADE, host.name, why, waiting_for, disruptive=True, job=UPGRADE_JOB)
        if _unconfigured(view, host) and _settings_stored(view, host):
            return Action(self.name, CONFIGURE, host.name, why, needed, disruptive=True, job=SETTINGS)
        if updating:
            script = _next_script(view, host)
            needed = needed or ("" if pulled_or_failed(view, host) else "its container images")
            return Action(self.name, RUN, host.name, why, needed, subject=script, disruptive=True, job=script)
        job = next_job(view, host)
        if job is not None and job.step == TASK_JOB:
            return Action(self.name, TASK, host.name, why, disruptive=True, job=TASK_JOB)
        if job is not None:
            return Action(self.name, REBOOT, host.name, os_work(view, host), _not_now(view, host), disruptive=True, job=REBOOT_JOB)
        ended = "maintenance" if host.entry and host.entry.drained == MAINTENANCE else "update"
        return Action(self.name, UNCORDON, host.name, f"its {ended} has ended", _not_back(view, host), watch=(host.name,))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One step. Each is safe to repeat after a crash at any point."""
        executor = context.executor
        if action.type is RECORD:
            await self._restart_kube_proxy(context, view)
            await executor.update_state(lambda state: _recorded(view, state))
            return
        host = view.hosts[action.host]
        if action.type is DRAIN:
            await self._drain(context, view, host, action)
        elif action.type is UPGRADE:
            await upgrade(context, view, host)
        elif action.type is UPGRADE_CONTROL_PLANE:
            await upgrade(context, view, host, next(i for i in stages(view, host) if i.version == action.subject))
        elif action.type is CONFIGURE:
            config = render_init(cluster_inputs(view), node_inputs(view, host)).encode() if host.is_control_plane else b""
            configure = KubeadmConfigure(paths.rootfs(view.name), host.name, config, view.state.hardened, patches(view, host))
            await executor.run(host.name, Job(SETTINGS, view.updates.settings, configure, timeout=900), reason="KubeadmUpgradeFailed")
        elif action.type is RUN:
            await executor.run(host.name, script_job(view, host, action.subject, joined=True), reason="ScriptFailed")
        elif action.type in (TASK, REBOOT):
            if (job := next_job(view, host)) is not None:
                await executor.run(host.name, job, reason="ScriptFailed")
        else:
            if host.entry is not None and host.entry.drained:
                await executor.update_state(lambda state: state.with_drained(host.name, ""))
            if cordoned(view, host):
                await executor.workload.set_unschedulable(host.name, value=False)

    @staticmethod
    async def _drain(context: Context, view: ClusterView, host: HostView, action: Action) -> None:
        """Drain the Node, then allow the other phases to replace the host's images."""
        executor = context.executor
        if _others_can_work(view, host):
            await executor.workload.set_unschedulable(host.name, value=True)
            await drain(context, view, host, action)
        boot_id = host.facts.boot_id if host.facts is not None else ""
        await executor.update_state(lambda state: state.with_drained(host.name, boot_id))
        if host.name in view.updates.outdated:
            await executor.run(
                host.name,
                Job(UPDATE, view.updates.update_digest(host), PutFiles(), timeout=60),
                reason="ScriptFailed",
            )

    @staticmethod
    async def _restart_kube_proxy(context: Context, view: ClusterView) -> None:
        """kube-proxy reads its configuration only at its start. All hosts have their other settings by now: `kubeadm upgrade` would undo an earlier
        restart, because it applies the DaemonSet again."""
        recorded = _recorded(view, view.state).made_from
        if view.leader is None or all(recorded.get(path) == view.state.made_from.get(path) for path in KUBE_PROXY):
            return
        kubectl = "kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system"
        absent = f"{kubectl} get daemonset kube-proxy 2>&1 | grep -q NotFound"  # a cluster may go without it
        command = f"{kubectl} rollout restart daemonset kube-proxy || {absent}"
        job = Job(RESTART_JOB, view.updates.settings, Guest(paths.rootfs(view.name), (command,)), timeout=60)
        await context.executor.run(view.leader.name, job, reason="KubeadmUpgradeFailed")


def _seconds_left(view: ClusterView, joined: Sequence[HostView], left: Sequence[HostView]) -> float:
    """Estimate from the hosts of the same role that have been updated, or from others, without their drains. 0: none has, or control planes still take
    versions in between."""
    if any(next_intermediate(view, host) is not None for host in left):
        return 0.0
    took: dict[bool, list[float]] = {True: [], False: []}
    for host in joined:
        journal = host.facts.journal if host.facts is not None else {}
        if UPDATE in journal and host.done(INIT) and journal[INIT].time > journal[UPDATE].time:
            took[host.is_control_plane].append(journal[INIT].time - journal[UPDATE].time)
    if not any(took.values()):
        return 0.0
    control_plane = sum(host.is_control_plane for host in left)
    turns = math.ceil((len(left) - control_plane) / max_unavailable(view))
    return control_plane * fmean(took[True] or took[False]) + turns * fmean(took[False] or took[True])


def _missing_patches(view: ClusterView, host: HostView) -> str:
    """The directory of kubeadm's patches, if the host lacks it and the update's own files cannot bring it."""
    missing = host.facts.directories_missing if host.facts is not None else ()
    if not missing or (directory := patches(view, host)) not in missing:
        return ""
    return "" if host.name in view.updates.outdated and directory.startswith(f"{paths.rootfs(view.name)}/") else directory


def _needs_drain(view: ClusterView, host: HostView) -> bool:
    """True if the host has to be drained for an update, and was not drained yet."""
    return host.name in view.updates.outdated or (
        host.name not in view.updates.updating and not (host.entry and host.entry.drained_for_update) and bool(os_work(view, host))
    )


def _waits(view: ClusterView, host: HostView) -> bool:
    """True if the host needs an update that has not begun."""
    return _needs_drain(view, host) or (_unconfigured(view, host) and not _begun(view, host))


def _begun(view: ClusterView, host: HostView) -> bool:
    """True if the update of the host has begun and not ended."""
    if _needs_drain(view, host):
        return False
    settings = host.facts.journal.get(SETTINGS) if host.facts is not None else None
    configuring = (
        _unconfigured(view, host) and settings is not None and settings.digest == view.updates.settings and _settings_stored(view, host)
    )
    drained = host.entry is not None and bool(host.entry.drained)
    return host.name in view.updates.updating or configuring or drained or cordoned(view, host)


def _unconfigured(view: ClusterView, host: HostView) -> bool:
    """True if the host needs other settings now. kubeadm cannot change those of a control plane that is newer than itself."""
    return host.name in view.updates.unconfigured and not view.updates.ahead


def _settings_stored(view: ClusterView, host: HostView) -> bool:
    """True if the cluster has the spec's settings, or gets them from this host. Workers read them there, and control-plane hosts store them."""
    return host.is_control_plane or not any(h.name in view.updates.unconfigured for h in view.control_plane)


def _changed(view: ClusterView, host: HostView) -> bool:
    """True if the spec asks for other images, settings or another task than the host has."""
    return host.name in view.updates.outdated or _unconfigured(view, host) or task_due(view, host)


def _drained(view: ClusterView, host: HostView) -> bool:
    """True if the host is or is being drained for an update, although it could take pods."""
    node = view.node(host)
    if node is None or not node.ready or (host.entry is not None and host.entry.drained == MAINTENANCE):
        return False
    return node.cordoned or bool(host.entry and host.entry.drained) or Rollout.key(host.name, DRAIN) in view.running_keys


def _given_up(view: ClusterView, host: HostView) -> bool:
    """True if an update to other images or settings began here and did not succeed. The spec has changed since, to repair it."""
    assert host.facts is not None
    journal = host.facts.journal
    updated = UPDATE not in journal or (host.done(INIT) and host.facts.after(INIT, UPDATE))
    return not updated or (SETTINGS in journal and not host.done(SETTINGS) and journal[SETTINGS].digest != view.updates.settings)


def _order(view: ClusterView, host: HostView) -> tuple[bool, bool, tuple[int, ...], bool]:
    """Control-plane hosts first, and the oldest control plane first. Among equals, those that an earlier update left unfinished or cordoned."""
    image = next_intermediate(view, host)
    unfinished = _given_up(view, host) or cordoned(view, host)
    return not host.is_control_plane, image is None, version_numbers(image.version) if image else (), not unfinished


def _blocked(view: ClusterView, begun: Sequence[HostView]) -> str:
    """What every further update waits for."""
    if view.leader is None or not view.cluster.reachable:
        return API_SERVER
    if view.registry is None or not tree_ready(view, view.registry):
        return "the registry to hold the new images"
    failing = next((h.name for h in begun if view.failing(h)), "")
    if failing:
        return f"{failing} to be repaired"
    joining = next((h.name for h in view.desired if running_job(h, JOIN_JOB)), "")
    if joining:
        return f"{joining} to join"
    return "" if view.cluster.dns_ready else "CoreDNS"


def _unready(view: ClusterView, waiting: Sequence[HostView], begun: Sequence[HostView]) -> dict[str, str]:
    """Unhealthy hosts, and what the updates of all others wait for. A host that the last update broke needs the next one, so it holds up nobody."""
    exempt = {*(h.name for h in begun), *(h.name for h in waiting if _given_up(view, h))}
    found = {}
    for host in view.desired:
        node = view.node(host)
        if host.maintenance or host.name in exempt or not view.joined(host):
            continue
        if host.facts is None or node is None or not node.ready:
            found[host.name] = f"node {host.name} to be Ready"
    return found


def _not_now(view: ClusterView, host: HostView) -> str:
    """What only the update of this host waits for: a control-plane host needs a snapshot, and the others to keep the quorum."""
    if not host.is_control_plane:
        return ""
    if host.leaving and not hosts_file_written(view, host):
        return "its entries in /etc/hosts"
    etcd = etcd_state(view)
    sick = [m.name or m.id for m in etcd.members if m.name != host.name and (m.learner or m.name not in etcd.healthy)]
    if sick:
        return f"etcd on {sick[0]} to be healthy"
    others = [h for h in view.control_plane if h.name != host.name and view.joined(h)]
    silent = next((h.name for h in others if h.name not in view.cluster.ready_control_plane), "")
    if silent:
        return f"the API server on {silent}"
    joining = next((h.name for h in view.control_plane if _will_join(view, h)), "")
    if joining and not etcd.redundant and not host.leaving:  # else that one waits for this host
        return f"{joining} to join"
    changing = distrustful(view)
    if changing and not view.updates.updating_control_plane and host.name in view.cluster.ready_control_plane:
        return f"{changing[0].name} to change its certificate authorities"  # which waits for updates that have begun, and for silent API servers
    # All hosts take theirs before the first update begins. Those in maintenance are waited for anyway.
    without = next((h.name for h in (host, *others) if not (h.maintenance or h.leaving) and before_update(view, h)), "")
    return f"a snapshot of etcd on {without}" if without else ""


def _will_join(view: ClusterView, host: HostView) -> bool:
    """True if a host is to join without an update of the others: they do not wait for one that waits for them, or whose join fails."""
    if host.maintenance or view.joined(host) or view.updates.outdated_control_plane:
        return False
    return host.error is not None or not view.failing(host)


def _maintained(view: ClusterView, host: HostView) -> str:
    """A control-plane host in maintenance may stop at any time, and no kubelet may be newer than its API server."""
    for other in view.control_plane:
        node = view.node(other)
        if other.maintenance and node and (host.is_control_plane or version_numbers(node.version)[:2] < version_numbers(view.version)[:2]):
            return f"the maintenance of {other.name} to end"
    return ""


def _not_back(view: ClusterView, host: HostView) -> str:
    """What is missing until an updated host can take pods again."""
    node = view.node(host)
    installed = host.facts.journal.get(INIT) if host.facts is not None else None
    if host.is_control_plane and installed is not None and 0 <= view.clock_of(host) - installed.time < POD_RESTART:
        return "its static pods to restart"
    if host.is_control_plane and host.name not in view.cluster.ready_control_plane:
        return "its API server to answer"
    if node is None or not node.ready:
        return "its Node to be Ready"
    if version_numbers(node.version)[:2] != version_numbers(view.version)[:2]:
        return f"its kubelet to report {view.version} instead of {node.version}"
    return not_rebooted(view, host)


def _others_can_work(view: ClusterView, host: HostView) -> bool:
    """True if there is another node for pods, even one that takes none at the moment: disruption budgets then decide. A lone node keeps its pods: they
    would only wait."""
    others = [n for n in view.cluster.nodes.values() if n.name != host.name]
    return any(not any(key in CONTROL_PLANE_TAINTS for key, _, _ in node.taints) for node in others)


def _next_script(view: ClusterView, host: HostView) -> str:
    """The next of the images' scripts that has not run since the new files were installed. `check` is for hosts without Kubernetes."""
    revision = view.updates.revision(host)
    done = host.facts is not None and host.done(INIT_CRI, revision.script(INIT_CRI)) and host.facts.after(INIT_CRI, FILES)
    return INIT if INIT_CRI not in revision.scripts or done else INIT_CRI


def _record_differs(view: ClusterView) -> bool:
    """True once the record can follow: the control plane runs the spec's images, or all hosts have its settings."""
    return _recorded(view, view.state) != view.state


def _recorded(view: ClusterView, state: StateRecord) -> StateRecord:
    if not view.cluster.reachable:  # without the Nodes, an unreachable host does not count as joined
        return state
    unknown = [h for h in view.desired if view.joined(h) and h.facts is None]
    if any(h.is_control_plane or not h.maintenance for h in unknown):
        return state
    if view.updates.outdated_control_plane:
        state = replace(state, version=reached_version(view, [h for h in view.control_plane if view.joined(h)]))
    else:
        known = {arch: installed for arch, installed in rootfs_digests(view).items() if arch in state.rootfs}
        state = replace(state, rootfs={**state.rootfs, **known}, version=view.version)
    if unknown:
        return state
    if state.upgrade_path and not any(_waits(view, h) or _begun(view, h) for h in view.desired if view.joined(h)):
        passed = version_numbers(view.version)[:2]
        ahead = {number: image for number, image in state.upgrade_path.items() if version_numbers(f"{number}.0")[:2] > passed}
        state = replace(state, upgrade_path=ahead)
    if not view.updates.unconfigured:
        known = {path: value for path, value in view.updates.spec_settings.items() if path in state.made_from}
        state = replace(state, made_from={**state.made_from, **known})
    return state
