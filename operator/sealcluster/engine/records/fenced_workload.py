"""Keeps an operator that was superseded from changing the cluster's API.

Unlike a host, the API knows no fencing number. An operator that was suspended wakes up with an old view, and would drain a Node
that its successor has put back into service, or delete an add-on that is wanted again. So each change first asks the state record.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, cast

from sealcluster.core.errors import TransientError
from sealcluster.core.ports import Workload
from sealcluster.rules.names import READ_RECORD_STEP

READS = frozenset(
    {
        "answer_at",
        "api_versions",
        "daemon_pods_on",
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


def fenced(workload: Workload, confirm_holder: Callable[[], Awaitable[None]]) -> Workload:
    """Return a client that calls `confirm_holder` before each change. That function raises Fenced if another operator has taken over."""
    return cast("Workload", _FencedWorkload(workload, confirm_holder))


async def await_confirmation(confirm_holder: Callable[[], Awaitable[None]]) -> None:
    """Call `confirm_holder` until the records answer. Raises TransientError after `PATIENCE`, also if a call still hangs."""
    last = TransientError(f"reading the state record: no answer within {PATIENCE:.0f} s")
    try:
        async with asyncio.timeout(PATIENCE):
            while True:
                try:
                    return await confirm_holder()
                except TransientError as error:
                    last = error
                await asyncio.sleep(PAUSE)
    except TimeoutError:
        raise TransientError(last.message, reason=last.reason, remedy=last.remedy, step=READ_RECORD_STEP) from last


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
            await await_confirmation(self._confirm_holder)
            return await method(*args, **options)

        return change
