"""Free the pods and volumes of a host that is off, or whose loss is acknowledged."""

import logging
from collections.abc import Awaitable, Callable

from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.phases.base import Context

log = logging.getLogger("sealcluster.engine")

POLL_SECONDS = 2.0
LONGEST_WAIT = 90.0
"""The seconds for which we wait until the Node is empty.

A Node turns NotReady 50 s after its host's end. A storage driver that takes longer must not hold up the replacement.
"""


async def _is_off_for_good() -> bool:
    """Return True. A person has acknowledged the loss of the host, so there is nobody else to ask."""
    return True


async def await_freed(context: Context, node: NodeFacts, taint: str, is_off: Callable[[], Awaitable[bool]] = _is_off_for_good) -> bool:
    """Free the Node of its pods and volume attachments while its host is off, for at most `LONGEST_WAIT`. Return True if none is left.

    This must happen before the Node is deleted. Afterwards, Kubernetes misses its out-of-service taint and waits six
    minutes to detach a volume.
    """
    waited = 0.0  # counted, not compared with a clock: that may jump
    while (left := await context.executor.free_node_if(is_off, node, taint)) is not None:
        if left.is_empty:
            return True
        text = f"{left.pods} pods and {left.attachments} volume attachments are left"
        if waited >= LONGEST_WAIT:
            log.warning("%s; Kubernetes frees them later", text, extra={"host": node.name})
            break
        context.progress(text)
        await context.clock.sleep(POLL_SECONDS)
        waited += POLL_SECONDS
    return False
