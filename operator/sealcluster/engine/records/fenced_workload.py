"""Keeps an operator that was superseded from changing the cluster's API.

Unlike a host, the API knows no fencing number. An operator that was suspended wakes up with an old view, and would drain a Node
that its successor has put back into service, or delete an add-on that is wanted again. So each change first asks the state record.
"""

import asyncio
import math
from collections.abc import Awaitable, Callable
from typing import Any, cast

from sealcluster.core.errors import TransientError
from sealcluster.core.ports import Workload
from sealcluster.engine.async_utils import monotonic

READS = frozenset(
    {
        "api_versions",
        "dependents",
        "deprecated_apis",
        "drain_blockers",
        "facts",
        "find_object",
        "kubeadm_version",
        "kubelet_error",
        "leader_leases",
        "lease_refusal",
        "list_objects",
        "named_images",
        "network_objects",
        "pod_problem",
        "pod_refusal",
        "pod_warning",
        "pods_on",
        "serving_requests",
        "unsettled_proxies",
    }
)
"""The methods of `Workload` that change nothing. Any other one counts as a change, so a new method cannot be forgotten."""
PATIENCE = 60.0
"""Seconds for which a change waits for records that cannot be read.

A short outage of the management cluster must not count as a failed round of a drain. In a long one, the action has to end,
because its host gets no repair while it runs.
"""
PAUSE = 2.0
"""Seconds between two attempts to read them."""
LONGEST_DELAYS = {"free_node": 10.0}
"""The changes that rest on a check just before them, and the seconds for which that check holds.

The pods and volumes of a host may be freed only while it is off. A host that is powered on needs longer than this to start a pod.
"""


def fenced(workload: Workload, confirm_holder: Callable[[], Awaitable[None]]) -> Workload:
    """Return a client that calls `confirm_holder` before each change. That function raises Fenced if another operator has taken over."""
    return cast("Workload", _FencedWorkload(workload, confirm_holder))


class _FencedWorkload:
    """Passes each call on to a `Workload`: a read at once, and a change after a confirmation."""

    def __init__(self, workload: Workload, confirm_holder: Callable[[], Awaitable[None]]) -> None:
        self._workload = workload
        self._confirm_holder = confirm_holder

    def __getattr__(self, name: str) -> Callable[..., Awaitable[Any]]:
        method: Callable[..., Awaitable[Any]] = getattr(self._workload, name)
        if name in READS:
            return method

        async def change(*args: object, **options: object) -> object:
            asked = monotonic()
            await self._await_confirmation()
            delay = monotonic() - asked
            if delay > LONGEST_DELAYS.get(name, math.inf):
                raise TransientError(
                    f"reading the state record took {delay:.0f} s, so the host is checked again before its Node is changed",
                    remedy="if this lasts, find out why the management cluster's API answers so slowly",
                )
            return await method(*args, **options)

        return change

    async def _await_confirmation(self) -> None:
        """Ask until the records answer. After `PATIENCE`, raise the error of the last attempt."""
        end = monotonic() + PATIENCE
        while True:
            try:
                await self._confirm_holder()
            except TransientError:
                if monotonic() >= end:
                    raise
                await asyncio.sleep(PAUSE)
            else:
                return
