"""Decide what the built-in gate `Applications` holds: the next drain for an update, and the end of the rollout.

Evicted pods may land on hosts that are not updated yet, so a fault can show several drains later. The record therefore covers the
whole rollout. Maintenance, removals and repairs never wait for this gate. Its way out also frees the pods that `last_replicas` keeps.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from sealcluster.api import ACCEPT_UNAVAILABLE_ANNOTATION, BuiltInGate, Gate, SealClusterSpec, duration
from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.disruption.drains import drain_of, hosts_with_blocked_drain
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import ImageInfo, version_numbers
from sealcluster.core.objects import Object, short_list, uid_of
from sealcluster.core.plan import Problem
from sealcluster.core.reuse import reusable
from sealcluster.core.rollout.applications import ApplicationVerdict, Shortfall, hosts_away
from sealcluster.core.state.rollout import MovedRecord, MovedWorkload
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind, Wait, WaitCause
from sealcluster.rules.add_ons.configs import configs_digest
from sealcluster.rules.add_ons.state import current_facts
from sealcluster.rules.commands import request_command
from sealcluster.rules.hosts.host_scripts import due_scripts
from sealcluster.rules.rollout.approval import hosts_digest

KEPT_AVAILABLE = 50
"""The number of workloads that stay in the record after they were found available: those that were moved last."""
MOST_WORKLOADS = 500
"""The number of workloads above which no further drain begins before they were checked, because the record must fit into a Secret."""
_TOKEN_LENGTH = 6
_MOST_OFFERED = 20
"""The number of workloads that one command accepts."""
_DEFAULT_GATE = Gate(built_in=BuiltInGate.APPLICATIONS)


def application_gate(spec: SealClusterSpec) -> Gate | None:
    """Return the built-in gate, which every cluster has; None if its entry turns it off."""
    gate = spec.rollout.built_in_gate or _DEFAULT_GATE
    return None if gate.enabled is False else gate


def settle_seconds(spec: SealClusterSpec) -> float:
    """Return for how long a pod that has crashed must have been Ready again."""
    return duration((spec.rollout.built_in_gate or _DEFAULT_GATE).settle).total_seconds()


def reason_to_await_applications(view: ClusterView, host: HostView | None = None) -> Wait | None:
    """Return what the drain of this host waits for, or without a host the end of the rollout. None: it may go on."""
    if application_gate(view.spec) is None or not view.state.moved.workloads:
        return None
    if host is not None and _is_rolled_back(view, host):
        return None
    if _verdict(view) is None:
        return Wait("a check of the applications", Kind.TIME, cause=WaitCause.APPLICATION_GATE)
    shortfalls = _shortfalls(view)
    if not shortfalls or (host is not None and _may_cure(view, host)):
        return None
    return Wait(f"the applications: {_describe(shortfalls)}", Kind.HEALTH, cause=WaitCause.APPLICATION_GATE)


def stopped_by_applications(view: ClusterView, waiting: Sequence[HostView], phase: str, held: Sequence[str] = ()) -> Iterator[Problem]:
    """Yield the problem of a rollout in which no update is under way, and whose applications do not recover.

    There is none while a host may go on, or while the control plane has yet to be rolled back. It names the `held` workers,
    because no correction reaches them.
    """
    lasting = [shortfall for shortfall in _shortfalls(view) if shortfall.has_lasted]
    if not lasting or view.updates.ahead:
        return
    if any(drain_of(view, host).has_planned_cordon or _is_rolled_back(view, host) or _may_cure(view, host) for host in waiting):
        return
    untouched = [host.name for host in waiting]
    progress = f"not updated yet: {short_list(untouched)}" if untouched else "no host is left to update"
    if held:
        progress += f"; spec.rollout.hold keeps the update from {short_list(held)}"
    text = f"the rollout has stopped ({progress}), because an application is less available than before it: {_describe(lasting)}"
    remedy = remedy_for_workloads(view, [_token(view, shortfall.key) for shortfall in _shortfalls(view)])
    yield Problem(Reason.GATE_CLOSED, text, phase=phase, remedy=remedy, cluster=True)


def remedy_for_workloads(view: ClusterView, tokens: Sequence[str]) -> str:
    """Return the ways out of a stop, with the command that accepts the loss of the workloads that these tokens stand for."""
    still_needed = _accepted(view) & {_token(view, key) for key in view.state.moved.workloads}
    command = request_command(view, ACCEPT_UNAVAILABLE_ANNOTATION, ",".join(sorted({*tokens[:_MOST_OFFERED], *still_needed})))
    return (
        "fix the application, or correct or revert the edit that broke it, and the work goes on by itself; "
        f"to go on although it may lose all its pods: {command}"
    )


def acceptance_of(view: ClusterView, host: HostView, key: str, pod: Object) -> str:
    """Return the token that lets a workload's last pod go. In a rollout it is that of the gate, so that a person is asked once."""
    is_update = host.name in view.state.moved.hosts and not host.leaving and not host.set_aside
    return _token(view, key) if is_update else _pod_token(pod)


def is_accepted(view: ClusterView, key: str, pod: Object) -> bool:
    """Return True if a person has accepted that the workload with this key loses this pod, its last working one."""
    return _pod_token(pod) in _accepted(view) or (bool(view.state.moved) and _token(view, key) in _accepted(view))


def has_former_update(view: ClusterView, host: HostView) -> bool:
    """Return True if the spec was edited during this rollout, and the host has got what it asked before.

    A host that has joined meanwhile was not drained for that. It shows only by pods that keep failing on it.
    """
    moved = view.state.moved
    if host.name in moved.hosts:
        return moved.hosts[host.name] != _plan(view)
    is_edited = bool(moved) and moved.first_plan != _plan(view)
    return is_edited and any(shortfall.has_lasted and host.name in shortfall.nodes for shortfall in _shortfalls(view))


def gives_way_to_cure(view: ClusterView, host: HostView, waiting: Sequence[HostView]) -> bool:
    """Return True if the host's drain is blocked while other hosts await the latest edit. Its PDB may need the pods that fail there."""
    is_blocked = host.name in hosts_with_blocked_drain(view)
    may_go_first = (other for other in waiting if other.name != host.name and other.was_control_plane == host.was_control_plane)
    return is_blocked and any(has_former_update(view, other) for other in may_go_first)


def may_end_stop(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if workloads keep failing, and the change of this application may cure them. It then does not wait for the rollout.

    That is so if it was edited since the first drain, or lacks pods itself. Any other change may need the newer control plane.
    """
    if not any(shortfall.has_lasted for shortfall in _shortfalls(view)):
        return False
    facts = current_facts(view, image.name)
    lacks_pods = facts is not None and bool(facts.unready)
    return lacks_pods or view.state.moved.applications.get(image.name) != _entry_digest(view, image)


def is_drain_recorded(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's drain has begun with a record of its workloads. Another reading would miss those that have left."""
    return view.state.moved.hosts.get(host.name) == _plan(view) and drain_of(view, host).has_planned_cordon


def with_drain(view: ClusterView, moved: MovedRecord, host: str, workloads: Mapping[str, MovedWorkload]) -> MovedRecord | None:
    """Return the record with a drain that moves these workloads; None if drains that have begun since this view have filled it.

    Only workloads that were found available are ever dropped. The drain is planned again, and then waits at the gate for the others.
    A workload keeps its highest number of available pods, so that the drains cannot lower it step by step.
    """
    verdict = _verdict(view)
    proved = verdict.moved.workloads.keys() - verdict.postponed - {each.key for each in verdict.shortfalls} if verdict else set()
    unchanged = (key for key in proved if moved.workloads.get(key) == view.state.moved.workloads[key] and key not in workloads)
    dropped = set(sorted(unchanged, key=lambda key: (moved.workloads[key].time, key))[:-KEPT_AVAILABLE])
    merged = {key: workload for key, workload in moved.workloads.items() if key not in dropped}
    for key, workload in workloads.items():
        merged[key] = workload.with_best_of(merged.get(key))
    if len(merged) > MOST_WORKLOADS and moved.hosts != view.state.moved.hosts:
        return None
    begun = moved or MovedRecord(
        view.now, _plan(view), applications={image.name: _entry_digest(view, image) for image in view.applications}
    )
    return replace(begun, hosts={**moved.hosts, host: _plan(view)}, workloads=merged)


def _entry_digest(view: ClusterView, image: ImageInfo) -> str:
    """Return the digest of what a person can edit of one application: its entry, its referenced values and its configs."""
    entry = view.spec.image(image.name)
    if entry is None:
        return ""
    values = (view.config_texts.get(source.place, "") for source in entry.values_from or ())
    return digest(json.dumps(entry.dump(), sort_keys=True), configs_digest(view, image), *values)


@reusable
def _plan(view: ClusterView) -> str:
    return hosts_digest(view)


@reusable
def _verdict(view: ClusterView) -> ApplicationVerdict | None:
    """Return the last check, unless a drain has begun or a host has come back since."""
    verdict = view.moved_workloads
    if verdict is None or application_gate(view.spec) is None:
        return None
    return verdict if (verdict.moved, verdict.away) == (view.state.moved, hosts_away(view.state)) else None


@reusable
def _shortfalls(view: ClusterView) -> tuple[Shortfall, ...]:
    """Return the workloads that lack pods, without those that a person has accepted."""
    verdict = _verdict(view)
    if verdict is None:
        return ()
    accepted = _accepted(view)
    return tuple(shortfall for shortfall in verdict.shortfalls if _token(view, shortfall.key) not in accepted)


def _accepted(view: ClusterView) -> set[str]:
    return {token.strip() for token in view.annotations.get(ACCEPT_UNAVAILABLE_ANNOTATION, "").split(",")}


def _token(view: ClusterView, key: str) -> str:
    """Return the value that accepts the loss of one workload in this rollout and in no other. Its letter keeps YAML from reading a number."""
    return "w" + digest(key, str(view.state.moved.began))[:_TOKEN_LENGTH]


def _pod_token(pod: Object) -> str:
    return "p" + digest(uid_of(pod))[:_TOKEN_LENGTH]


def _is_rolled_back(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's update goes back to an earlier version of Kubernetes."""
    node = view.node(host)
    return node is not None and version_numbers(node.version) > version_numbers(view.version)


def _may_cure(view: ClusterView, host: HostView) -> bool:
    """Return True if the spec was edited since the drains, and the host's update may be what ends the fault.

    That holds for the hosts with the former update, and for the control plane while such a worker waits behind it. Other hosts
    keep waiting, because the edit may cure nothing. So do all hosts if pods fail only where the edit has arrived.
    """
    precedes_a_cure = host.was_control_plane and _has_worker_to_cure(view)
    if not has_former_update(view, host) and not precedes_a_cure:
        return False
    with_the_edit = {name for name, plan in view.state.moved.hosts.items() if plan == _plan(view)}
    return any(not shortfall.nodes or not shortfall.nodes <= with_the_edit for shortfall in _shortfalls(view))


@reusable
def _has_worker_to_cure(view: ClusterView) -> bool:
    """Return True if a worker with the former update waits for the latest edit. An edit may also concern other hosts only."""
    changed = view.updates.outdated | view.updates.unconfigured
    for host in view.desired_hosts:
        is_held = host.spec is not None and view.spec.rollout.holds(host.spec)
        if host.was_control_plane or host.facts is None or host.set_aside or is_held:
            continue
        if has_former_update(view, host) and (host.name in changed or due_scripts(view, host)):
            return True
    return False


def _describe(shortfalls: Sequence[Shortfall]) -> str:
    """Return the first shortfall, and the number of the others."""
    return f"{shortfalls[0]} (and {len(shortfalls) - 1} more workloads)" if len(shortfalls) > 1 else str(shortfalls[0])
