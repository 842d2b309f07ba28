"""Creates a registry client at its first use. Its HTTP library takes longer to load than an image in the store takes to find."""

from __future__ import annotations

from concurrent.futures import Executor
from typing import TYPE_CHECKING

from sealcluster.images.settings import ImageSettings
from sealcluster.images.store.content import ContentStore

if TYPE_CHECKING:
    from sealcluster.images.registry.client import RegistryClient


class LazyClient:
    """Call it to get the client."""

    def __init__(self, settings: ImageSettings, store: ContentStore, threads: Executor) -> None:
        self._arguments = settings, store, threads
        self._client: RegistryClient | None = None

    def __call__(self) -> RegistryClient:
        """Return the client."""
        if self._client is None:
            from sealcluster.images.registry.client import RegistryClient  # noqa: PLC0415 - see above

            self._client = RegistryClient(*self._arguments)
        return self._client

    async def close(self) -> None:
        """Close all connections, if there are any."""
        if self._client is not None:
            await self._client.close()
