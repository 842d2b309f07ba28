"""Limits how many observations and actions run at the same time."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

from sealcluster.core.plan import Action


@dataclass(frozen=True, slots=True)
class Limits:
    """The limits of concurrency for one cluster."""

    hosts: int = 50
    """Hosts that are observed or changed at the same time."""
    uploads: int = 4
    """Hosts that receive image content from this process at the same time."""
    downloads: int = 2000
    """Hosts that download content from one another at the same time.

    All take part at once, because they serve one another only while they download.
    """


class Budgets:
    """The semaphores for observations, for uploads, for downloads between hosts, and for all other actions."""

    def __init__(self, limits: Limits) -> None:
        self.observe = asyncio.Semaphore(limits.hosts)
        self._upload = asyncio.Semaphore(limits.uploads)
        self._download = asyncio.Semaphore(limits.downloads)
        self._other = asyncio.Semaphore(limits.hosts)

    def of(self, action: Action) -> asyncio.Semaphore:
        """Return the semaphore that the action must hold while it runs."""
        if action.sources:
            return self._download
        if action.upload:
            return self._upload
        return self._other
