"""Take a Node out of service, and put it back. No other module cordons, or writes the marks that `core.disruption.drains` reads."""

import asyncio

from sealcluster.api import duration
from sealcluster.api.conditions import Reason
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.disruption.drains import AWAIT_ADMISSION, Cordon, drain_of
from sealcluster.core.errors import SealError, TerminalError, TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action
from sealcluster.core.safety.activities import Activity
from sealcluster.core.state.hosts import MAINTENANCE
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.phases.steps.last_replicas import CarefulEviction
from sealcluster.rules.disruption.drains import repeats_drain
from sealcluster.rules.disruption.refused_pods import WAY_OUT, needs_admission
from sealcluster.rules.disruption.trial import keeps_cordon_of_repair

DRAIN_POLL = 1.0
"""Seconds between two attempts to evict the pods of a Node."""
DRAIN_ROUND = 40.0
"""Seconds after which a drain that has not ended fails and says why."""
DRAIN_PAUSE = 20.0
"""Seconds until such a drain is retried (see `engine.backoff`)."""
REPLICA_PATIENCE = 60.0
"""Seconds by which a drain's first round is longer while it waits for replicas to start, which is no failure yet."""
PROXY_START_SECONDS = 2.0
"""A pod of kube-proxy counts as available before it has read the Services, which takes up to this long."""
PROXY_STALL_SECONDS = 30.0
"""A rollout of kube-proxy that has not moved for this long holds up no drain: the drain may be part of its repair."""


async def take_out(context: Context, view: ClusterView, action: Action, purpose: Purpose, *, keeps_pods: bool = False) -> None:
    """Drain the Node of the action's host for a maintenance, an update or a removal, and note that."""
    host = view.hosts[action.host]
    if purpose is Purpose.REMOVAL:  # its cordon is an action of its own
        await _evict(context, view, host, action)
        context.remember_drained(host.name)
        return
    if purpose is Purpose.MAINTENANCE and drained_for(host.entry) is purpose:  # a person has uncordoned it since
        await _record(context, host, "")
    if not keeps_pods:
        await cordon(context, host)
        await _evict(context, view, host, action)
    boot_id = host.facts.boot_id if host.facts is not None else ""
    await _record(context, host, MAINTENANCE if purpose is Purpose.MAINTENANCE else boot_id)


async def confirm_admission(context: Context, view: ClusterView, action: Action) -> None:
    """Raise an error if the action begins a drain and pods are refused now.

    The drain before it may have just evicted the webhook. And many webhooks select namespaces, so those of the host's pods are tried too.
    """
    if not needs_admission(view, action):
        return
    api = context.executor.workload
    namespaces = sorted({"default", *(pod["metadata"]["namespace"] for pod in await api.pods_on(action.host))})
    refusals = await asyncio.gather(*map(api.pod_refusal, namespaces))
    for namespace, refusal in zip(namespaces, refusals, strict=True):
        if refusal:
            text = f"{action.host} is not drained, because the API server admits no pod in the namespace {namespace}: {refusal}"
            remedy = f"fix the webhook that is named; {WAY_OUT}"
            raise TransientError(text, reason=Reason.CONTROL_PLANE_UNHEALTHY, host=action.host, step=AWAIT_ADMISSION, remedy=remedy)


async def drain_again(context: Context, view: ClusterView, action: Action) -> None:
    """Evict the pods that a drained Node has taken since, if the action needs that. Usually it only finds that there are none."""
    if repeats_drain(view, action):
        host = view.hosts[action.disrupted_host]
        await cordon(context, host)
        await _evict(context, view, host, action)


async def cordon(context: Context, host: HostView) -> None:
    """Keep new pods off the host's Node."""
    await context.executor.workload.set_unschedulable(host.name, value=True)


async def cordon_for_repair(context: Context, view: ClusterView, host: HostView) -> None:
    """Cordon the Node of a sick host. The record comes first, so that a new operator knows whose cordon it finds."""
    is_ours = not drain_of(view, host).has_planned_cordon  # other work keeps its own, and a person's stays anyway
    begun = {"cordoned": is_ours, "interrupted_for": host.treatment.cause, "interrupted_at": view.now}
    await context.executor.update_state(lambda state: state.with_treatment(host.name, **begun))
    await cordon(context, host)


async def begin_trial(context: Context, host: HostView) -> None:
    """End the record of the host's drain, so that it is tested. Its Node stays cordoned."""
    await _record(context, host, "")


async def put_back(context: Context, view: ClusterView, host: HostView, purpose: Purpose) -> None:
    """End the drain for this purpose. The Node stays cordoned if a person has done that, or if other work still needs it."""
    drain = drain_of(view, host)
    if purpose is Purpose.REPAIR:
        is_needed = not host.activities.isdisjoint((Activity.MAINTENANCE, Activity.REMOVAL, Activity.UPDATE))
        if drain.cordon is Cordon.OURS and not is_needed and not keeps_cordon_of_repair(view, host):
            await uncordon(context, host)
        await context.executor.update_state(lambda state: state.with_treatment(host.name, cordoned=False))
        return
    if drained_for(host.entry):
        await _record(context, host, "")
    if drain.has_planned_cordon:
        await uncordon(context, host)


async def uncordon(context: Context, host: HostView) -> None:
    """End our cordon of the host's Node, or remove the mark that is left of it."""
    await context.executor.workload.set_unschedulable(host.name, value=False)


async def _record(context: Context, host: HostView, mark: str) -> None:
    await context.executor.update_state(lambda state: state.with_drained(host.name, mark))


async def _evict(context: Context, view: ClusterView, host: HostView, action: Action) -> None:
    """Evict the pods of a host's Node, for one round of at most `DRAIN_ROUND` seconds.

    If pods are left, raise an error that names what blocks them. It is transient, so that another round follows, until
    the rounds add up to `spec.rollout.drain.timeout`, or until replicas that are waited for keep failing. Then a person is asked.
    """
    node = view.node(host)
    drain = drain_of(view, host)
    expects_pods = not drain.purposes or drain.is_reopened
    if expects_pods and view.has_ready_node(host):
        await _await_kube_proxy(context, view)
    is_repeated = action.key in view.failures
    if not drain.purposes and not is_repeated:
        context.remember_last_replicas(host.name, ())
    kubelet_is_down = node is not None and not node.ready
    eviction = CarefulEviction(context, view, host)
    waited = 0.0  # counted, not compared with a clock: that may jump
    limit = DRAIN_ROUND
    while True:
        left, refusal = await eviction.evict(waited)
        if left == 0:
            return
        if kubelet_is_down and not refusal and not eviction.step:
            return  # without its kubelet nobody reports that the pods have ended; what follows ends them
        if eviction.step and not refusal and not is_repeated:
            limit = DRAIN_ROUND + REPLICA_PATIENCE
        if waited >= (DRAIN_ROUND if eviction.others_fail else limit):
            raise _blocked(view, action, eviction, left, refusal)
        context.progress(f"draining: {left} pods left{_cause(eviction, refusal)}")
        await context.clock.sleep(DRAIN_POLL)
        waited += DRAIN_POLL


def _blocked(view: ClusterView, action: Action, eviction: CarefulEviction, left: int, refusal: str) -> SealError:
    """Return the error of a round that has left pods."""
    keeps_failing = action.key in view.failures and eviction.others_fail
    is_overdue = _has_timed_out(view, action) and (bool(refusal) or not eviction.others_are_new)
    error = TerminalError if keeps_failing or is_overdue else TransientError
    remedy = eviction.remedy() if error is TerminalError and not refusal else ""
    text = f"draining {eviction.host.name}: {left} pods are left{_cause(eviction, refusal)}"
    return error(text, reason=Reason.DRAIN_BLOCKED, host=eviction.host.name, step=eviction.step or "drain", remedy=remedy)


def _cause(eviction: CarefulEviction, refusal: str) -> str:
    """Return what keeps pods on the Node, as the end of a sentence; empty if nothing is known."""
    why = refusal or eviction.describe() or eviction.pods.slowest
    return f": {why}" if why else ""


def _has_timed_out(view: ClusterView, action: Action) -> bool:
    """Return True if the failed rounds of this drain, with the current one, add up to `spec.rollout.drain.timeout`."""
    failure = view.failures.get(action.key)
    earlier_rounds = failure.count if failure is not None else 0
    seconds = (earlier_rounds + 1) * (DRAIN_ROUND + DRAIN_PAUSE)
    return seconds >= duration(view.spec.rollout.drain.timeout).total_seconds()


async def _await_kube_proxy(context: Context, view: ClusterView) -> None:
    """Wait while kube-proxy's pods are replaced. A Node without one still sends requests to pods that have ended."""
    unready_nodes = sum(not node.ready for node in view.cluster.nodes.values())  # their pods never settle
    fewest_unsettled: int | None = None
    stalled = 0.0
    while True:
        unsettled = await context.executor.workload.unsettled_proxies()
        if unsettled <= unready_nodes or stalled >= PROXY_STALL_SECONDS:
            break
        if fewest_unsettled is None or unsettled < fewest_unsettled:
            fewest_unsettled = unsettled
            stalled = 0.0
        context.progress("waiting for the restart of kube-proxy")
        await context.clock.sleep(DRAIN_POLL)
        stalled += DRAIN_POLL
    has_waited = fewest_unsettled is not None
    if has_waited:
        await context.clock.sleep(PROXY_START_SECONDS)
