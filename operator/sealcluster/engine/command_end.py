"""When a command that runs the engine has ended, and what it says then. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from sealcluster.api import POWER_ANNOTATION, RequestState, RequestStatus, validate_change
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.field_errors import FieldError
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import PhasePlan, Problem
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind
from sealcluster.engine.records.lost_records import former_cluster
from sealcluster.phases.backups import copying_backups, renewing_store, saving_keys
from sealcluster.phases.distribute_registry import copying
from sealcluster.phases.drift_repair import DriftRepair
from sealcluster.phases.keep_images import storing_images
from sealcluster.phases.prune_registry import pruning
from sealcluster.phases.repair_hosts import RepairHosts
from sealcluster.rules.disruption.trial import awaits_verdict
from sealcluster.rules.joins.missing_nodes import is_node_undecided
from sealcluster.rules.names import PULL_IMAGES
from sealcluster.rules.repair.drift_repair import is_dns_undecided
from sealcluster.rules.self_managed.handover import can_leave_to_operator, waits_only_for_workers
from sealcluster.rules.self_managed.self_management import operator_entry
from sealcluster.status.display import Audience
from sealcluster.status.outcome import ended_power_request
from sealcluster.status.report import Report
from sealcluster.status.requests import requests

LAST_LINES = 20
"""Lines of a failed step's output with which a command ends."""
TIME_FOR_REPAIRS = 1800.0
"""Seconds for which a command waits for repairs while an update needs a person. No wait is reported as overdue beside that problem."""
AFTER_STOP = Audience(ManagedBy.COMMAND_LINE, resume="the command again")


def is_finished(report: Report, *, is_new: bool = False, asked: Mapping[str, str] | None = None) -> bool:
    """Returns True if the command has nothing left to wait for.

    `is_new`: the cluster's first `run` is unfinished. `asked`: the annotations that this command has set.
    """
    if asked and POWER_ANNOTATION in asked:
        return _needs_user(report) or _ends_power_command(report, ended_power_request(requests(report.view), asked))
    if report.view.deleting:
        return report.released or _needs_user(report)
    if former_cluster(report.view) is not None:
        return True
    if _awaits_backups(report.view) or _tends_registry(report):
        return False
    if report.ready and is_dns_undecided(report.view):  # otherwise every command would end before it may create CoreDNS again
        return False
    only_waits = report.assessment.applied and report.assessment.working is None
    is_held_up = not (is_new or report.running) and waits_only_for_workers(report.view, report.plans, report.problems)
    if (only_waits or is_held_up) and can_leave_to_operator(report.view, report.plans):  # that waits for hosts as long as it takes
        return True
    return report.ready or report.unhealthy or _needs_user(report) or bool(immutable_changes(report))


def _awaits_backups(view: ClusterView) -> bool:
    """Returns True while a backup that cannot wait for the next command is stored, or the S3 store must still answer."""
    return saving_keys(view) or copying_backups(view) or renewing_store(view) or _remedy_awaits_store(view)


def _tends_registry(report: Report) -> bool:
    """Returns True while a Ready cluster still copies, stores or prunes images."""
    return report.ready and (copying(report.view) or storing_images(report.view) or pruning(report.view))


def _remedy_awaits_store(view: ClusterView) -> bool:
    """Returns True while the remedy for lost data cannot name the newest backup, because the store is still being asked."""
    return bool(view.without_data) and view.spec.etcd.backup is not None and view.backups is None


def _ends_power_command(report: Report, request: RequestStatus | None) -> bool:
    """Returns True once the request has ended, unless waiting may still let a self-managed cluster be handed over."""
    is_to_be_handed_over = operator_entry(report.view.spec) is not None and not report.view.deleting
    if request is None or not is_to_be_handed_over or can_leave_to_operator(report.view, report.plans):
        return request is not None
    is_pulling = any(action.phase == PULL_IMAGES for action in report.running.values())
    is_starting = request.state is RequestState.DONE and report.assessment.working is not None
    return not is_pulling and not is_starting


def immutable_changes(report: Report) -> list[FieldError]:
    """Returns the changes that a running cluster cannot take. They occur if the spec was changed while `kubeadm init` already ran."""
    view = report.view
    return validate_change(view.state.made_from, view.spec) if view.initialized and not view.deleting else []


def _needs_user(report: Report) -> bool:
    if report.running or not (report.blocked or report.assessment.paused):
        return False
    return not _awaits_repair(report) and not any(awaits_verdict(report.view, host) for host in report.view.desired_hosts)


def _awaits_repair(report: Report) -> bool:
    """Returns True while a repair only waits for time to pass, and all that needs a person is an update. The next command would wait anew."""
    if report.assessment.paused or report.view.observed_for >= TIME_FOR_REPAIRS:
        return False
    if not all(_holds_only_update(problem) for problem in report.problems if problem.terminal):
        return False
    repairs = (action for name in (DriftRepair.name, RepairHosts.name) for action in report.plans.get(name, PhasePlan()).actions)
    is_timed = any(action.awaited is not None and action.awaited.kind is Kind.TIME for action in repairs)
    return is_timed or (report.view.cluster.reachable and (is_dns_undecided(report.view) or is_node_undecided(report.view)))


def _holds_only_update(problem: Problem) -> bool:
    """Returns True for an approval, a window, or an image that cannot be had. What runs is repaired without them."""
    return problem.reason in (Reason.AWAITING_APPROVAL, Reason.OUTSIDE_MAINTENANCE_WINDOW) or problem.phase == PULL_IMAGES


def how_to_clean(view: ClusterView) -> str:
    """Returns what to do about hosts that the deleted records did not cover; empty if there are none."""
    host = next((h for h in view.control_plane if h.claimed), None)
    return "" if host is None else f"if the records of that cluster are lost, get them back, then delete it: {_recover_command(view, host)}"


def _recover_command(view: ClusterView, host: HostView) -> str:
    name = "" if view.name == "default" else f" --name {view.name}"
    port = f":{host.spec.port}" if host.spec is not None and host.spec.port else ""
    return f"sealcluster recover --from-host {host.address}{port}{name}"


def why_stopped(report: Report) -> tuple[str, str, list[str]]:
    """Returns the message, the remedy and the failed step's last lines for a command that ended before the cluster was Ready."""
    for error in immutable_changes(report):
        return f"stopped: {error}", "apply the manifest without this change", []
    if (host := former_cluster(report.view)) is not None:
        text = (
            f"stopped: {host.name} ({host.address}) belongs to another SealCluster, or to one whose records are lost; nothing was changed"
        )
        return text, f"choose other machines or, if the records are lost, get them back: {_recover_command(report.view, host)}", []
    if report.assessment.paused and report.view.refused is None:  # an edit that is not accepted cannot end the pause
        return "stopped: the cluster is paused", "set spec.paused to false and apply the manifest again", []
    first = next((p for p in sorted(report.problems, key=lambda p: not p.cluster) if p.terminal), None)
    if first is None:
        remedy = "`sealcluster status` shows more; when the cause is gone, run the same command again"
        message, fault = report.conditions[ConditionType.READY].message, report.view.network.fault
        cause = f"; the pod network: {fault}" if fault and fault not in message else ""
        return f"stopped: {message}{cause}", remedy, []
    more = sum(p.terminal for p in report.problems) - 1
    others = f" (and {more} more problem{'s' if more != 1 else ''}: see `sealcluster status`)" if more else ""
    return f"stopped: {first.message}{others}", AFTER_STOP.remedy(first.reason, first.remedy), last_output(report, first, LAST_LINES)


def last_output(report: Report, problem: Problem, count: int) -> list[str]:
    """Returns the last lines that the failed step printed."""
    failures = report.view.failures.values()  # their problems lack the remedy that the report takes from the catalogue
    failure = next((f for f in failures if replace(f.problem, remedy=problem.remedy) == problem), None)
    return failure.output.rstrip().splitlines()[-count:] if failure else []
