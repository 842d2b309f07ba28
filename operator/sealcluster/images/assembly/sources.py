"""Reaches the sources of a build, or their mirrors: files by their address (``HOST/PATH``), and container images by their reference."""

from __future__ import annotations

import copy
import re
from collections.abc import Iterator
from concurrent.futures import Executor
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from sealcluster.api.remedies import Remedy, worded
from sealcluster.core.errors import SealError
from sealcluster.core.ports import PullAuth
from sealcluster.images.errors import ImageAuthFailed, ImageCorrupt, ImageNotFound, InvalidReference, RegistryUnavailable
from sealcluster.images.manifest import Descriptor
from sealcluster.images.mirror import NONE, REMEDY, Mirror, Server
from sealcluster.images.progress import OnBytes
from sealcluster.images.reference import RegistryReference
from sealcluster.images.registry.credentials import Login, credentials_for_url, login_for
from sealcluster.images.registry.lazy import LazyClient
from sealcluster.images.settings import ImageSettings
from sealcluster.images.store.content import ContentStore

if TYPE_CHECKING:
    from sealcluster.images.registry.client import RegistryClient

_URL = re.compile(r"(https?)://([-a-zA-Z0-9._]+(?::[0-9]{1,5})?)/((?![^?]*(?:\.\.|%2[eE]))[!-~]+)")
_CHECKSUM = re.compile(r"([0-9a-fA-F]{64})(?:[ \t]+\*?(\S+))?")


class Sources:
    """Downloads into one content store."""

    def __init__(self, settings: ImageSettings, store: ContentStore, threads: Executor) -> None:
        self.mirror = settings.mirror
        # A client of its own: the addresses come from recipes and from the administrator, so what they may reach is not open to all references.
        own = replace(settings, plain_http=settings.plain_http | set(self.mirror.plain_http), allow_local_addresses=True)
        self._client = LazyClient(own, store, threads)
        self._guarded = LazyClient(settings, store, threads)
        self._plain_http = settings.plain_http
        self._for_users = False

    async def close(self) -> None:
        """Close all connections."""
        await self._client.close()
        await self._guarded.close()

    def for_users(self) -> Sources:
        """Return sources for addresses that users name. Except through the mirror, they reach only what references of images may."""
        guarded = copy.copy(self)
        guarded._for_users = True
        return guarded

    def _client_for(self, host: str) -> RegistryClient:
        return self._guarded() if self._for_users and self.mirror.server(host) is None else self._client()

    async def read_url(self, url: str, auth: PullAuth, limit: int, index: str = "") -> bytes:
        """Return a file of at most `limit` bytes that a user has named. The logins of registries apply.

        `index` is the URL of the list that names the file. Its login serves for all files of the same server.
        """
        parts, what = _URL.fullmatch(url), url.partition("?")[0]  # a query may be a token
        if parts is None:
            raise InvalidReference(f"pulling {what[:200]!a}: it is no plain URL of a file")
        scheme, host, path = parts.groups()
        there, login = self._place(f"{host}/{path}")
        if self.mirror.server(host) is None:
            if scheme == "http" and host not in self._plain_http:
                raise InvalidReference(
                    f"pulling {what}: it is not encrypted", remedy="use https://, or allow plain HTTP for this host as for a registry"
                )
            credentials = credentials_for_url(auth, url)
            if index.startswith(f"{scheme}://{host}/"):
                credentials = credentials or credentials_for_url(auth, index)
            there, login = url, Login(host, path, credentials)
        client = self._client_for(host)
        loses_encryption = index.startswith("https:") and scheme == "http"
        with self._explained_file(f"{host}/{path}"):
            if login.credentials is None or loses_encryption:
                return await client.read(there, login, what, limit)
            try:
                return await client.read(there, replace(login, unasked=True), what, limit)
            except (ImageAuthFailed, ImageNotFound):
                # A public repository may refuse the login of a registry on the same host. If it is not public, the first error counts.
                with suppress(ImageAuthFailed, ImageNotFound):
                    return await client.read(there, replace(login, credentials=None), what, limit)
                raise

    def without_mirror(self) -> Sources:
        """Return sources that use the same connections, but no mirror."""
        direct = copy.copy(self)
        direct.mirror = Mirror()
        return direct

    async def read(self, address: str) -> bytes:
        """Return a small file."""
        url, login = self._place(address)
        with self._explained_file(address):
            return await self._client().read(url, login, address)

    async def probe(self, address: str) -> None:
        """Raise an error unless the file can be downloaded."""
        url, login = self._place(address)
        with self._explained_file(address):
            await self._client().probe(url, login, address)

    async def checksum(self, address: str, of: str) -> str:
        """Return the SHA-256 (hex) that a file of checksums states for the file at the address `of`."""
        text = (await self.read(address)).decode(errors="replace")
        rows = [found for line in text.splitlines() if (found := _CHECKSUM.fullmatch(line.strip()))]
        name = of.rpartition("/")[2]
        for row in rows:
            if (row[2] is None and len(rows) == 1) or (row[2] or "").rpartition("/")[2] == name:
                return row[1].lower()
        raise ImageCorrupt(
            f"reading {address}: it contains no SHA-256 checksum of {name}",
            remedy="check that no mirror or proxy answers with a page of its own",
        )

    async def download(self, address: str, digest: str, on_bytes: OnBytes, on_size: OnBytes) -> None:
        """Download a file into the store and verify it. The caller's `Usage` must protect it."""
        url, login = self._place(address)
        with self._explained_file(address):
            await self._client().file(url, login, digest, on_bytes, on_size, address)

    async def manifest(self, ref: RegistryReference, tag_or_digest: str, auth: PullAuth) -> tuple[str, bytes]:
        """Return the digest (hex) and content of a manifest or index."""
        there, credentials = self._repository(ref, auth)
        with self._explained(ref.registry):
            return await self._client_for(ref.registry).manifest(there, tag_or_digest, credentials)

    async def blob(self, ref: RegistryReference, blob: Descriptor, auth: PullAuth, on_bytes: OnBytes) -> None:
        """Pull a blob into the store. The caller's `Usage` must protect it."""
        there, credentials = self._repository(ref, auth)
        with self._explained(ref.registry):
            await self._client_for(ref.registry).blob(there, blob, credentials, on_bytes)

    async def tags(self, ref: RegistryReference, auth: PullAuth) -> list[str]:
        """Return the tags of the reference's repository."""
        there, credentials = self._repository(ref, auth)
        with self._explained(ref.registry):
            return await self._client_for(ref.registry).tags(there, credentials)

    def _server(self, host: str) -> Server | None:
        """The mirror of a host."""
        if self.mirror.only_archives:
            raise InvalidReference(
                f"downloading from {host}: the mirror setting names only archives ({', '.join(self.mirror.archives) or NONE})",
                remedy="use the archives with `run`, `apply` or the operator, or name a server too",
            )
        return self.mirror.server(host)

    def _place(self, address: str) -> tuple[str, Login]:
        host, _, path = address.partition("/")
        server = self._server(host) or Server("https", host)
        url = f"{server.scheme}://{server.host}/{server.path}{path}"
        return url, Login(server.host, server.path, server.credentials)

    def _repository(self, ref: RegistryReference, auth: PullAuth) -> tuple[RegistryReference, tuple[str, str] | None]:
        """A registry's API is always at /v2/, so the path of a mirror becomes the beginning of the repository's name."""
        server = self._server(ref.registry)
        if server is None:
            return ref, login_for(auth, ref)
        there = replace(ref, registry=server.host, repository=server.path + ref.repository)
        return there, server.credentials or login_for(auth, there)

    @contextmanager
    def _explained_file(self, address: str) -> Iterator[None]:
        try:
            with self._explained(address.partition("/")[0]):
                yield
        except ImageNotFound as error:
            remedy = error.remedy
            if self.mirror.server(address.partition("/")[0]) is None:
                remedy = "check the address and the version; a private server may also answer so if its login is missing or wrong"
            raise ImageNotFound(error.message.replace("no such image", "no such file"), remedy=remedy) from None

    @contextmanager
    def _explained(self, host: str) -> Iterator[None]:
        """Adds to errors what can be done about the source."""
        try:
            yield
        except (RegistryUnavailable, ImageNotFound, ImageAuthFailed) as error:
            error.remedy = self._remedy(error, host)
            if isinstance(error, ImageAuthFailed):
                error.from_mirror = self.mirror.server(host) is not None
            raise

    def _remedy(self, error: SealError, host: str) -> str | Remedy:
        server = self.mirror.server(host)
        if isinstance(error, RegistryUnavailable) and error.remedy:  # the cause is known, and it is not the way to the server
            return error.remedy
        if server is None:
            other_way = worded("if {} cannot be reached from here, set a proxy, or {}", host, REMEDY)
            return other_way if isinstance(error, RegistryUnavailable) else error.remedy
        if isinstance(error, ImageAuthFailed):
            return f"put user and password into the mirror's URL: {server.scheme}://USER:PASSWORD@{server.host}"
        if isinstance(error, RegistryUnavailable):
            return f"check that the mirror {server.host} runs and can be reached from here, and that its URL is right"
        return f"check the version, and that the mirror {server.host} delivers the content of {host}"
