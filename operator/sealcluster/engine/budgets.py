"""Limits how many observations and actions run at the same time."""

from __future__ import annotations

import asyncio

from sealcluster.core.plan import Action

HOSTS = 50
"""Hosts of one cluster that are observed or changed at the same time."""
UPLOADS = 4
"""Hosts that receive image content from this process at the same time."""
DOWNLOADS = 2000
"""Hosts that download content from one another at the same time.

All take part at once, because they serve one another only while they download.
"""


class Budgets:
    """The semaphores for observations, for uploads, for downloads between hosts and for all other actions, and the lock for evictions."""

    def __init__(self) -> None:
        self.observe = asyncio.Semaphore(HOSTS)
        self.evict = asyncio.Lock()
        self._upload = asyncio.Semaphore(UPLOADS)
        self._download = asyncio.Semaphore(DOWNLOADS)
        self._other = asyncio.Semaphore(HOSTS)

    def of(self, action: Action) -> asyncio.Semaphore:
        """Return the semaphore that the action must hold while it runs."""
        if action.sources:
            return self._download
        if action.upload:
            return self._upload
        return self._other
