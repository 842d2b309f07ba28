"""Pulls and pushes manifests and blobs. Resumes broken downloads and verifies the content while it arrives."""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import AsyncIterator, Mapping
from concurrent.futures import Executor
from dataclasses import dataclass
from datetime import timedelta

import aiohttp
import stamina
from yarl import URL

from sealcluster.images.digest import hex_of
from sealcluster.images.errors import DigestMismatch, ImageAuthFailed, ImageCorrupt, ImageNotFound, RegistryUnavailable
from sealcluster.images.manifest import INDEX_TYPES, MANIFEST_TYPES, Descriptor, load_json
from sealcluster.images.progress import OnBytes
from sealcluster.images.reference import RegistryReference
from sealcluster.images.registry.credentials import Login
from sealcluster.images.registry.transport import Transport, read_capped
from sealcluster.images.settings import ImageSettings
from sealcluster.images.store.content import ContentStore
from sealcluster.images.store.download import Partial
from sealcluster.images.threads import to_the_end

_BATCH = 1 << 20
_PROGRESS = 1 << 20  # bytes that an attempt must receive to count as progress
_POLL_INTERVAL = 0.2
_MAX_ROUNDS = 200
_MAX_DELAY = 60.0
_TAGS_PER_PAGE = 1_000
_MAX_TAGS = 100_000
_MAX_TAG_PAGES = 1_000  # some registries send 100 tags per page


@dataclass(slots=True)
class _Download:
    url: URL
    login: Login
    partial: Partial
    on_bytes: OnBytes
    what: str
    on_size: OnBytes | None = None


class RegistryClient:
    """Pulls images and files into one content store."""

    def __init__(self, settings: ImageSettings, store: ContentStore, threads: Executor) -> None:
        self._settings = settings
        self._store = store
        self._threads = threads
        self._transport = Transport(settings)

    async def close(self) -> None:
        """Close all connections."""
        await self._transport.close()

    def _retries(self) -> AsyncIterator[stamina.Attempt]:
        def should_retry(error: Exception) -> bool | timedelta:
            if not isinstance(error, RegistryUnavailable):
                return False
            return True if error.delay is None else timedelta(seconds=min(error.delay, _MAX_DELAY))

        settings = self._settings
        return stamina.retry_context(
            on=should_retry,
            attempts=settings.attempts,
            timeout=None,
            wait_initial=settings.first_wait,
            wait_max=settings.max_wait,
            wait_jitter=settings.first_wait,
        )

    async def _send(self, method: str, url: URL, login: Login, headers: Mapping[str, str], what: str, body: bytes | None = None) -> None:
        """Send a request of whose answer only the status matters."""
        async for attempt in self._retries():
            with attempt:
                async with self._transport.request(method, url, login, headers, what, body):
                    pass

    async def manifest(self, ref: RegistryReference, tag_or_digest: str, credentials: tuple[str, str] | None) -> tuple[str, bytes]:
        """Return the digest (hex) and content of a manifest or index, by tag or digest (`sha256:…`)."""
        what = str(ref)
        url = self._transport.url(ref.host, f"{ref.repository}/manifests/{tag_or_digest}")
        headers = {"Accept": ", ".join((*MANIFEST_TYPES, *INDEX_TYPES))}
        login = Login(ref.host, ref.repository, credentials)
        data, header_digest = b"", ""
        async for attempt in self._retries():
            with attempt:
                async with self._transport.request("GET", url, login, headers, what) as response:
                    header_digest = response.headers.get("Docker-Content-Digest", "")
                    data = await read_capped(response, self._settings.limits.manifest, what)
        digest = hashlib.sha256(data).hexdigest()
        expected = tag_or_digest if tag_or_digest.startswith("sha256:") else header_digest
        if expected and hex_of(expected) != digest:
            raise DigestMismatch(f"pulling {what}: the manifest has digest sha256:{digest}, expected {expected}")
        load_json(data, f"the manifest of {what}")
        return digest, data

    async def tags(self, ref: RegistryReference, credentials: tuple[str, str] | None) -> list[str]:
        """Return the tags of the reference's repository."""
        what = f"the tags of {ref.registry}/{ref.repository}"
        first = url = self._transport.url(ref.host, f"{ref.repository}/tags/list?n={_TAGS_PER_PAGE}")
        login = Login(ref.host, ref.repository, credentials)
        tags: list[str] = []
        for _ in range(_MAX_TAG_PAGES):
            async for attempt in self._retries():
                with attempt:
                    async with self._transport.request("GET", url, login, {}, what) as response:
                        page = load_json(await read_capped(response, self._settings.limits.manifest, what), what).get("tags")
                        link = response.links.get("next")
            tags += [tag for tag in page if isinstance(tag, str)] if isinstance(page, list) else []
            if len(tags) > _MAX_TAGS:
                break
            if link is None:
                return tags
            url = first.with_query(URL(str(link["url"])).query)  # only the query: a link must not lead to another host
        raise ImageCorrupt(f"pulling {what}: there are more than {_MAX_TAGS} tags, or {_MAX_TAG_PAGES} pages of them")

    async def blob(self, ref: RegistryReference, blob: Descriptor, credentials: tuple[str, str] | None, on_bytes: OnBytes) -> None:
        """Pull a blob into the store unless it is there. The caller's `Usage` must protect the blob.

        The number of attempts starts again whenever an attempt makes progress. Concurrent pulls of one blob from one repository wait for
        each other. Pulls from another registry do not, because that registry may be slow on purpose.
        """
        url = self._transport.url(ref.host, f"{ref.repository}/blobs/sha256:{blob.digest}")
        partial = Partial(self._store, blob.digest, blob.size, f"{ref.host}/{ref.repository}")
        login = Login(ref.host, ref.repository, credentials)
        await self._download(_Download(url, login, partial, on_bytes, f"{ref} (blob {blob.digest[:12]})"))

    async def file(self, url: str, login: Login, digest: str, on_bytes: OnBytes, on_size: OnBytes, what: str) -> None:
        """Download a file of which only the digest (hex) is known, like a blob. `on_size` is told its size once the server has named it."""
        await self._download(_Download(URL(url, encoded=True), login, Partial(self._store, digest, None, url), on_bytes, what, on_size))

    async def read(self, url: str, login: Login, what: str, limit: int = 0) -> bytes:
        """Return a small file. Without a `limit`, that of manifests applies."""
        data = b""
        async for attempt in self._retries():
            with attempt:
                async with self._transport.request("GET", URL(url, encoded=True), login, {}, what) as response:
                    data = await read_capped(response, limit or self._settings.limits.manifest, what)
        return data

    async def probe(self, url: str, login: Login, what: str) -> None:
        """Ask for the first byte of a file. Some servers that deliver a file refuse HEAD."""
        await self._send("GET", URL(url, encoded=True), login, {"Range": "bytes=0-0"}, what)

    async def has_blob(self, ref: RegistryReference, blob: Descriptor, credentials: tuple[str, str] | None) -> bool:
        """Return whether the repository has a blob. Some registries refuse to answer for a repository that does not exist yet."""
        url = self._transport.url(ref.host, f"{ref.repository}/blobs/sha256:{blob.digest}")
        try:
            await self._send("HEAD", url, Login(ref.host, ref.repository, credentials), {}, str(ref))
        except (ImageNotFound, ImageAuthFailed):
            return False
        return True

    async def begin_upload(self, ref: RegistryReference, credentials: tuple[str, str] | None) -> None:
        """Open an upload and leave it empty, which only those who may push can do. Registries discard such uploads."""
        start = self._transport.url(ref.host, f"{ref.repository}/blobs/uploads/")
        await self._send("POST", start, Login(ref.host, ref.repository, credentials), {}, str(ref), b"")

    async def put_blob(self, ref: RegistryReference, blob: Descriptor, credentials: tuple[str, str] | None) -> None:
        """Upload a blob of the store."""
        what, login = f"{ref} (blob {blob.digest[:12]})", Login(ref.host, ref.repository, credentials)
        start = self._transport.url(ref.host, f"{ref.repository}/blobs/uploads/")
        async for attempt in self._retries():
            with attempt:
                async with self._transport.request("POST", start, login, {}, what, b"") as response:
                    url = self._transport.upload_target(response, login, what).extend_query(digest=f"sha256:{blob.digest}")
                headers = {"Content-Type": "application/octet-stream"}
                async with self._transport.request("PUT", url, login, headers, what, self._store.path(blob.digest)):
                    pass

    async def put_manifest(
        self, ref: RegistryReference, tag_or_digest: str, media_type: str, data: bytes, credentials: tuple[str, str] | None
    ) -> None:
        """Upload a manifest or index."""
        url = self._transport.url(ref.host, f"{ref.repository}/manifests/{tag_or_digest}")
        login = Login(ref.host, ref.repository, credentials)
        await self._send("PUT", url, login, {"Content-Type": media_type}, str(ref), data)

    async def _download(self, download: _Download) -> None:
        partial = download.partial
        while not await to_the_end(self._threads, self._store.exists, partial.digest, partial.size):
            try:
                if not await to_the_end(self._threads, partial.open):
                    await asyncio.sleep(_POLL_INTERVAL)  # another task or process is pulling it
                    continue
                if await to_the_end(self._threads, self._store.exists, partial.digest, partial.size):
                    continue  # another task or process has just finished it
                download.on_bytes(partial.offset)
                await self._pull(download)
            finally:
                await to_the_end(self._threads, partial.close)
            return
        download.on_bytes(partial.size or 0)

    async def _pull(self, download: _Download) -> None:
        for _ in range(_MAX_ROUNDS):
            done = False
            async for attempt in self._retries():
                with attempt:
                    done = await self._attempt(download)
            if done:
                return
        raise RegistryUnavailable(f"pulling {download.what}: the connection broke {_MAX_ROUNDS} times")

    async def _attempt(self, download: _Download) -> bool:
        """Pull the rest of the content. Returns False if the connection broke after some progress."""
        partial, what = download.partial, download.what
        start = partial.offset
        headers = {"Range": f"bytes={start}-"} if start else {}
        try:
            if not partial.size or start < partial.size:
                async with self._transport.request("GET", download.url, download.login, headers, what) as response:
                    await self._receive(response, download)
            if partial.size is not None and partial.offset < partial.size:
                raise RegistryUnavailable(f"pulling {what}: {download.login.host} sent {partial.offset} of {partial.size} bytes")
            await to_the_end(self._threads, partial.finish, what)
        except DigestMismatch:
            download.on_bytes(-partial.offset)
            await to_the_end(self._threads, partial.restart)
            if not start:
                raise
            # The first part may come from an earlier process and be corrupt. Only a download in one piece proves that the registry is wrong.
            raise RegistryUnavailable(f"pulling {what}: the resumed download is corrupt, starting over") from None
        except RegistryUnavailable:
            if partial.offset - start < _PROGRESS:
                raise
            return False
        return True

    async def _receive(self, response: aiohttp.ClientResponse, download: _Download) -> None:
        partial, what = download.partial, download.what
        resumed = response.status == 206 and response.headers.get("Content-Range", "").startswith(f"bytes {partial.offset}-")
        if partial.offset and not resumed:
            download.on_bytes(-partial.offset)
            await to_the_end(self._threads, partial.restart)
            if response.status != 200:
                raise RegistryUnavailable(f"pulling {what}: the registry cannot resume downloads, starting over")
        left = self._bytes_left(response, download)
        async with asyncio.timeout(60 + left / self._settings.min_rate):
            chunks: list[bytes] = []
            written_at = left
            try:
                async for chunk in response.content.iter_any():
                    left -= len(chunk)
                    if left < 0:
                        limit = "was announced or is allowed" if partial.size is None else f"the {partial.size} bytes in the manifest"
                        raise DigestMismatch(f"pulling {what}: the registry sends more than {limit}")
                    chunks.append(chunk)
                    if written_at - left >= _BATCH:
                        written_at = left
                        await self._write(download, chunks)
            finally:
                await self._write(download, chunks)  # also when the connection breaks

    def _bytes_left(self, response: aiohttp.ClientResponse, download: _Download) -> int:
        """The most that the response may contain."""
        partial, announced = download.partial, response.content_length
        if partial.size is None:
            allowed = self._settings.limits.file - partial.offset
            if announced is None:
                return allowed
            if download.on_size is not None:
                download.on_size(partial.offset + announced)
                download.on_size = None
            return min(announced, allowed)
        left = partial.size - partial.offset
        if announced not in (None, left):
            raise DigestMismatch(f"pulling {download.what}: the registry announces {announced} bytes, the manifest says {left}")
        return left

    async def _write(self, download: _Download, chunks: list[bytes]) -> None:
        data = b"".join(chunks)
        chunks.clear()
        await to_the_end(self._threads, download.partial.write, data)
        download.on_bytes(len(data))
