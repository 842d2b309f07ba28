"""Drain a Node for its removal, its update or its maintenance."""

from __future__ import annotations

from sealcluster.api import duration
from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.plan import Action
from sealcluster.core.ports import DrainPods
from sealcluster.core.view import ClusterView, HostView
from sealcluster.phases.base import Context

DRAIN_POLL = 2.0
"""Seconds between two looks at a node that is being drained."""
DRAIN_ROUND = 40.0
"""Seconds after which a drain that makes no progress says why."""
DRAIN_PAUSE = 20.0
"""Seconds until it is retried (see `engine.backoff`)."""


async def drain(context: Context, view: ClusterView, host: HostView, action: Action) -> None:
    """One round of at most DRAIN_ROUND seconds. It names what blocks it; after spec.rollout.drain.timeout a person is asked."""
    node = view.node(host)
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
    raise kind(f"draining {host.name}: {left} pods are left: {why}", reason="DrainBlocked", host=host.name, step="drain")
