"""Free the pods and volumes of a host whose loss is acknowledged."""

from __future__ import annotations

import logging

from sealcluster.core.facts import NodeFacts
from sealcluster.phases.base import Context

log = logging.getLogger("sealcluster.engine")

POLL_SECONDS = 2.0
LONGEST_WAIT = 90.0
"""Seconds. A Node turns NotReady 50 s after its host's end. A storage driver that takes longer must not hold up the host's replacement."""


async def await_freed(context: Context, node: NodeFacts) -> None:
    """Free the Node until nothing is left on it. Once it is deleted, Kubernetes misses the taint and waits six minutes to detach a volume."""
    waited = 0.0  # counted, not compared with a clock: that may jump
    while not (left := await context.executor.workload.free_node(node.name, node.uid)).is_empty:
        text = f"{left.pods} pods and {left.attachments} volume attachments are left"
        if waited >= LONGEST_WAIT:
            log.warning("%s; Kubernetes frees them later", text, extra={"host": node.name})
            return
        context.progress(text)
        await context.clock.sleep(POLL_SECONDS)
        waited += POLL_SECONDS
