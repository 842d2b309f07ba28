"""Drain a Node for its removal, its update or its maintenance."""

from __future__ import annotations

from sealcluster.api import duration
from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action
from sealcluster.core.ports import DrainPods
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context

DRAIN_POLL = 2.0
"""Seconds between two looks at a node that is being drained."""
DRAIN_ROUND = 40.0
"""Seconds after which a drain that makes no progress says why."""
DRAIN_PAUSE = 20.0
"""Seconds until it is retried (see `engine.backoff`)."""
PROXY_STALL_SECONDS = 30.0
"""A rollout of kube-proxy that has not moved for this long holds up no drain: the drain may be part of its repair."""


async def drain(context: Context, view: ClusterView, host: HostView, action: Action) -> None:
    """After kube-proxy's rollout, one round of at most DRAIN_ROUND seconds. It names what blocks it; after
    spec.rollout.drain.timeout a person is asked."""
    node = view.node(host)
    if node is not None and node.ready:
        await _await_proxies(context, view)
    waited = 0.0  # counted, not compared with a clock: that may jump
    rules = view.spec.rollout.drain
    pods = DrainPods()
    while True:
        left, blocked = await context.executor.workload.evict_pods(
            host.name, force=rules.force, empty_dir=rules.delete_empty_dir_data, pods=pods
        )
        if left == 0 or (not blocked and node is not None and not node.ready):
            return  # without its kubelet nobody reports that the pods have ended; what follows ends them
        if waited >= DRAIN_ROUND:
            break
        context.progress(f"draining: {left} pods left{': ' + blocked if blocked else ''}")
        await context.clock.sleep(DRAIN_POLL)
        waited += DRAIN_POLL
    why = blocked or "they take long to end"
    before = view.failures.get(action.key)
    took = ((before.count if before else 0) + 1) * (DRAIN_ROUND + DRAIN_PAUSE)
    kind = TerminalError if took >= duration(view.spec.rollout.drain.timeout).total_seconds() else TransientError
    raise kind(f"draining {host.name}: {left} pods are left: {why}", reason=Reason.DRAIN_BLOCKED, host=host.name, step="drain")


async def _await_proxies(context: Context, view: ClusterView) -> None:
    """Wait while kube-proxy's pods are replaced. A Node without one still sends requests to pods that have ended."""
    on_unready_nodes = sum(not node.ready for node in view.cluster.nodes.values())
    fewest: int | None = None
    stalled = 0.0
    while (left := await context.executor.workload.unsettled_proxies()) > on_unready_nodes and stalled < PROXY_STALL_SECONDS:
        if fewest is None or left < fewest:
            fewest, stalled = left, 0.0
        context.progress("waiting for the restart of kube-proxy")
        await context.clock.sleep(DRAIN_POLL)
        stalled += DRAIN_POLL
    if fewest is not None:
        await context.clock.sleep(DRAIN_POLL)  # its last pod counts as available before it has read the Services
