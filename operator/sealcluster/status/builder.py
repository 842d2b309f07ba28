"""The whole status of a SealCluster, from a report of the engine and the status before it. Pure.

Hosts, images, Nodes and annotations may hold longer texts than status has room for. Such texts are cut, never refused.
"""

from __future__ import annotations

import hashlib
import math
from collections.abc import Sequence
from datetime import datetime

from sealcluster.api import (
    MAX_PLAN_STEPS,
    RETRY_ANNOTATION,
    BackupStatus,
    CertificateExpiry,
    HostState,
    HostStatus,
    NetworkStatus,
    NodeCounts,
    PhaseStart,
    PlanStatus,
    PlanStep,
    Progress,
    Role,
    RolloutStatus,
    SealClusterStatus,
    SnapshotStatus,
)
from sealcluster.api import Failure as FailureStatus
from sealcluster.api.conditions import Reason
from sealcluster.api.status import MAX_ARCH, MAX_BACKUPS, MAX_CLUSTERFILE, MAX_HOST_STATUSES, MAX_RETRY, MAX_SNAPSHOTS, MAX_VERSION
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.etcd.retention import AnyCopy, ends_of_days
from sealcluster.core.host_view import HostView
from sealcluster.core.observed_cluster import BackupView
from sealcluster.core.plan import Action, PhasePlan, Problem, host_of_queue
from sealcluster.core.requests import retirement_value
from sealcluster.core.safety.authorisation import Basis
from sealcluster.core.view import ClusterView
from sealcluster.phases import Phase
from sealcluster.phases.maintenance import Maintenance
from sealcluster.phases.rollout import Rollout
from sealcluster.pki.backup_signature import public_key
from sealcluster.render.fingerprint import fingerprint
from sealcluster.rules.add_ons.network_updates import has_network_update
from sealcluster.rules.names import REPLACE_AUTHORITIES
from sealcluster.rules.power.messages import describe
from sealcluster.rules.rollout.approval import plan_digest
from sealcluster.rules.rollout.held_workers import describe_hold
from sealcluster.rules.versions.end_of_life import end_of_life
from sealcluster.status.backups import backup_copies
from sealcluster.status.clusterfile import clusterfile
from sealcluster.status.compact import compact
from sealcluster.status.conditions import moment, phase_word, set_conditions, shorten, timestamp
from sealcluster.status.newer_recipes import newer_recipes
from sealcluster.status.problems import with_remedy
from sealcluster.status.report import Report
from sealcluster.status.requests import requests
from sealcluster.status.runtime import last_known_runtime, runtime_status
from sealcluster.status.timeline import advance
from sealcluster.status.warnings import status_warnings

SHORT = 256
INT32 = 2**31 - 1


def make_status(
    report: Report,
    before: SealClusterStatus,
    now: datetime,
    under_way: tuple[PhaseStart, ...] | None = None,
    *,
    keep_failure: bool = False,
) -> SealClusterStatus:
    """The status after this report. `before` is needed for transition times, and for what one pass cannot observe.

    `under_way`: when the phases that are not finished began. `keep_failure`: keep the last failure until the cluster is Ready, because an
    earlier command saw it and this one did not.
    """
    view = report.view
    conditions = set_conditions(before.conditions, report.conditions, view.generation, now)
    status = SealClusterStatus(
        observed_generation=view.generation,
        conditions=conditions,
        phase=phase_word(conditions),
        progress=_progress(report, under_way),
        initialized=view.initialized,
        version=_cut(view.running_version, MAX_VERSION),
        end_of_life=_day(end_of_life(view.running_version)),
        runtime=runtime_status(view) if view.images else last_known_runtime(view, before.runtime),
        endpoint=report.endpoint,
        network=NetworkStatus(pod_subnet=view.spec.network.pods, service_subnet=view.spec.network.services),
        nodes=_counts(report),
        hosts=_hosts(report),
        plan=_plan(report),
        rollout=_rollout(report),
        removal=view.removal,
        timeline=advance(before.timeline, report.running.values(), len(view.hosts), now),
        newer_recipes=newer_recipes(view) or None,
        add_ons=(report.add_ons or None) if view.images else before.add_ons,
        warnings=status_warnings(view) or None,
        retire_authorities=_awaited_retirement(report),
        take_over=(view.hold.take_over or None) if view.hold is not None else None,
        last_failure=_last_failure(report, before.last_failure, keep=keep_failure),
        certificates=_certificates(report),
        snapshots=_snapshots(report),
        backups=_backups(report.view.backups),
        backup_copies=backup_copies(view),
        backup_signing_key=public_key(view.pki) if view.pki is not None and view.spec.etcd.backup is not None else None,
        requests=requests(view, before.requests or ()) or None,
        clusterfile=_clusterfile(report) or before.clusterfile,
        last_handled_retry_at=_retry(view.annotations.get(RETRY_ANNOTATION)),
    )
    return compact(status, view.spec.hosts)


def _cut(text: str | None, limit: int) -> str | None:
    return shorten(text, limit) if text else None


def _day(time: datetime | None) -> str | None:
    return time.date().isoformat() if time else None


def _clusterfile(report: Report) -> str | None:
    """None while the images are unknown: the last Clusterfile then stays. One that does not fit is replaced by a comment, which is YAML too."""
    text = clusterfile(report.view, ready=report.ready)
    if text is None or len(text) <= MAX_CLUSTERFILE:
        return text
    return f"# left out: it has {len(text)} characters, status has room for {MAX_CLUSTERFILE}\n"


def _retry(value: str | None) -> str | None:
    """A long value is cut and gets a digest, so that different values stay different and people see when theirs was handled."""
    if value is None or len(value) <= MAX_RETRY:
        return value
    digest = "…" + hashlib.sha256(value.encode()).hexdigest()[:16]
    return value[: MAX_RETRY - len(digest)] + digest


def _progress(report: Report, under_way: tuple[PhaseStart, ...] | None) -> Progress | None:
    if report.step is None:
        return None
    return Progress(
        phase=report.step.phase,
        done=report.step.done,
        total=max(report.step.total, report.step.done),
        message=shorten(str(report.step), SHORT),
        under_way=under_way,
    )


def _counts(report: Report) -> NodeCounts:
    view = report.view
    control_plane = sum(map(view.has_ready_node, view.control_plane))
    workers = sum(map(view.has_ready_node, view.workers))
    return NodeCounts(
        control_plane=f"{control_plane}/{len(view.control_plane)}",
        workers=f"{workers}/{len(view.workers)}",
        ready=control_plane + workers,
        desired=len(view.desired_hosts),
    )


def _hosts(report: Report) -> tuple[HostStatus, ...]:
    problems = {p.host: p for p in reversed(report.problems)}  # the first one of each host counts
    actions = {a.host: a for a in reversed(list(report.running.values()))}
    shown = list(report.view.hosts.values())[:MAX_HOST_STATUSES]  # those of the spec come first
    notes = {host_of_queue(queue): note for queue, note in report.notes.items()}  # an upload may run beside the host's other actions
    return tuple(_host(report, h, problems.get(h.name), actions.get(h.name), notes.get(h.name)) for h in shown)


def _host(report: Report, host: HostView, problem: Problem | None, action: Action | None, note: str | None) -> HostStatus:
    node = report.view.node(host)
    message = problem.message if problem else (note or (action.title if action else None))
    if host.outage is not None and problem is None:
        message = describe(host.name, host.outage)
    if message is None and host.set_aside and _awaits_drain(report.view, host):
        message = _why_undrained(report, host)
    message = message or describe_hold(report.view, host)
    host_key = host.host_key or (host.entry.host_key if host.entry else "")
    return HostStatus(
        name=host.name,
        address=host.address,
        roles=host.spec.roles if host.spec else tuple(Role(r) for r in host.roles),
        state=_host_state(report, host, problem, report.phases[action.phase] if action else None),
        reason=str(problem.reason) if problem else None,
        message=_cut(message, SHORT),
        node_ready=node.ready if node else None,
        version=_cut(node.version, MAX_VERSION) if node else None,
        machine_id=host.entry.machine_id if host.entry else (host.facts.machine_id if host.facts else None),
        host_key_fingerprint=fingerprint(host_key) or None,
        arch=_cut(host.facts.arch, MAX_ARCH) if host.facts else None,
    )


def _awaits_drain(view: ClusterView, host: HostView) -> bool:
    """Return True if a host in maintenance may still have pods. People power it off once its state is Maintenance."""
    has_no_node = view.node(host) is None and (view.cluster.reachable or not view.joined(host))
    return not has_no_node and not drain_of(view, host).holds_for(Purpose.MAINTENANCE)


def _why_undrained(report: Report, host: HostView) -> str:
    drains = (action for action in report.plans.get(Maintenance.name, PhasePlan()).actions if action.host == host.name)
    wait = next((action.waiting_for for action in drains), None)
    return f"not drained for its maintenance yet: waiting for {wait}" if wait else "not drained for its maintenance yet"


def _host_state(report: Report, host: HostView, problem: Problem | None, phase: Phase | None) -> HostState:
    view = report.view
    if host.set_aside and problem is None and not view.deleting and not _awaits_drain(view, host):
        return HostState.MAINTENANCE
    if host.error is not None and not host.error.terminal and not host.booting:
        return HostState.UNREACHABLE
    if problem is not None and not problem.only_waits:
        return HostState.EXCLUDED if problem.excludes else HostState.FAILED
    if host.leaving or (view.deleting and host.entry is not None):
        return HostState.LEAVING
    if host.name in view.updates.updating or drained_for(host.entry):
        return HostState.UPDATING
    if view.joined(host):  # its kubelet may have yet to register the Node
        return HostState.READY if view.has_ready_node(host) else HostState.NOT_READY
    return _state_before_join(host, phase)


def _state_before_join(host: HostView, phase: Phase | None) -> HostState:
    if phase is not None and phase.host_state is not HostState.PREPARING:
        return phase.host_state
    if host.claimed:
        return HostState.PREPARING
    return HostState.CHECKING if host.facts is not None else HostState.PENDING


def _why(action: Action) -> str:
    """Return the action's reason with its authorisation. Retention is left out, or every creation would speak of old snapshots."""
    is_routine = action.authorisation is not None and action.authorisation.basis is Basis.RETENTION
    return action.why if is_routine else action.justification


def _plan(report: Report) -> PlanStatus | None:
    actions = [a for p in report.plans.values() for a in p.actions]
    if not actions:
        return None
    texts = [f"{a.key} {a.waiting_for or ''}" for a in actions]
    steps = tuple(
        PlanStep(
            host=a.host or None,
            phase=a.phase,
            what=shorten(a.title, SHORT),
            why=_cut(_why(a), SHORT),
            waiting_for=_cut(str(a.waiting_for or ""), SHORT),
            blocked_by=_cut(report.blocked_by(a), SHORT),
        )
        for a in actions[:MAX_PLAN_STEPS]
    )
    return PlanStatus(digest="sha256:" + hashlib.sha256("\n".join(texts).encode()).hexdigest(), total=len(actions), steps=steps)


def _rollout(report: Report) -> RolloutStatus | None:
    plan = report.plans.get(Rollout.name)
    if plan is None or not report.view.images:  # without the images nobody knows what is up to date
        return None
    if plan.done >= plan.total and not has_network_update(report.view):
        return None
    minutes = math.ceil(plan.seconds_left / 60) or None
    return RolloutStatus(digest=plan_digest(report.view), updated=plan.done, total=plan.total, minutes_left=minutes)


def _awaited_retirement(report: Report) -> str | None:
    """The value that approves the end of the old CAs, while a rotation waits for it. One that is too long cannot be shown."""
    plan = report.plans.get(REPLACE_AUTHORITIES)
    if plan is None or not any(problem.reason is Reason.AWAITING_APPROVAL for problem in plan.problems):
        return None
    value = retirement_value(report.view.state)
    return value if len(value) <= SHORT else None


def _last_failure(report: Report, before: FailureStatus | None, *, keep: bool) -> FailureStatus | None:
    """The newest failure. One that lasts keeps the time at which it was first reported: a new time each pass would be a write each pass."""
    now = _failure(report)
    if now is None:
        return before if keep and not report.ready else None
    if before is not None and before == now.model_copy(update={"time": before.time}):
        return before
    return now


def _failure(report: Report) -> FailureStatus | None:
    failures = report.view.failures.values()
    if failures:
        last = max(failures, key=lambda f: f.time)
        status = _problem(with_remedy(report.view, last.problem), last.step, last.time)
        details = {
            "exit_code": None if last.exit_code is None else max(-INT32, min(last.exit_code, INT32)),
            "output": last.output[-8000:] or None,
            "evidence": f"{report.view.name}-evidence",
        }
        return status.model_copy(update=details)
    return _problem(report.problems[0], "observe", report.view.now) if report.problems else None


def _problem(problem: Problem, step: str, time: float) -> FailureStatus:
    reason = problem.reason
    return FailureStatus(
        host=problem.host or None,
        phase=problem.phase or "observe",
        step=shorten(step, SHORT),
        reason=str(reason),
        message=shorten(problem.message, 2048),
        remedy=shorten(problem.written_remedy, 1024) or None,
        time=timestamp(moment(time)),
    )


def _certificates(report: Report) -> CertificateExpiry | None:
    known = [(h.soonest_expiry, h.name) for h in report.view.control_plane if h.soonest_expiry is not None]
    if not known:
        return None
    soonest, host = min(known)
    return CertificateExpiry(soonest_expiry=timestamp(moment(soonest)), host=host, name="leaf certificates of a control-plane host")


def _listed(found: Sequence[tuple[AnyCopy, str]], limit: int) -> list[tuple[AnyCopy, str]]:
    """Return at most `limit` of these copies with their names, the newest first. The daily ones are among them, or nobody could choose one."""
    daily = ends_of_days([copy for copy, _ in found])
    places = sorted(range(len(found)), key=lambda place: place not in daily)[:limit]
    return [found[place] for place in sorted(places)]


def _snapshots(report: Report) -> tuple[SnapshotStatus, ...] | None:
    """By revision, because the hosts' clocks may differ."""
    found = [(s, f"{host.name}/{s.revision}") for host in report.view.hosts.values() if host.facts for s in host.facts.snapshots]
    found.sort(key=lambda entry: (-entry[0].revision, entry[1]))
    shown = tuple(
        SnapshotStatus(name=name, time=timestamp(moment(s.time)), size=s.size, version=shorten(s.version, MAX_VERSION))
        for s, name in _listed(found, MAX_SNAPSHOTS)
    )
    return shown or None


def _backups(store: BackupView | None) -> tuple[BackupStatus, ...] | None:
    """The newest backups. While the store does not answer, those that it had before."""
    if store is None or not store.found:
        return None
    return tuple(
        BackupStatus(name=f"{store.url}/{name}", time=timestamp(moment(b.time)), size=b.size, revision=b.revision, version=b.version)
        for b, name in _listed([(each, each.name) for each in store.found], MAX_BACKUPS)
    )


def status_of(report: Report, before: SealClusterStatus) -> SealClusterStatus:
    """The status as of the report's own time, for the command line."""
    return make_status(report, before, moment(report.view.now), keep_failure=True)


class History:
    """Follows the conditions and the timeline through all reports of a command, so that their times are right."""

    def __init__(self, before: SealClusterStatus) -> None:
        self._status = before
        self.worked = False
        """True once anything outside the local content store was changed."""

    def tell(self, report: Report) -> None:
        """Take one report."""
        view = report.view
        self.worked = self.worked or any(not report.phases[a.phase].local for a in report.running.values())
        conditions = set_conditions(self._status.conditions, report.conditions, view.generation, moment(view.now))
        timeline = advance(self._status.timeline, report.running.values(), len(view.hosts), moment(view.now))
        self._status = self._status.model_copy(update={"conditions": conditions, "timeline": timeline})

    def status(self, report: Report) -> SealClusterStatus:
        """The status after this report."""
        return status_of(report, self._status)
