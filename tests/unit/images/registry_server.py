"""An in-process registry with configurable faults."""

from __future__ import annotations

import asyncio
import base64
import ssl
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

from aiohttp import web

from unit.images.builders import INDEX, MANIFEST, Image, index, sha

_SOME = 100_000


@dataclass
class Faults:
    """Faults to produce. Numbers count down."""

    cut_after: dict[str, int] = field(default_factory=dict)
    """Blob digest -> number of bytes after which the connection is closed, every time."""
    cuts: int = 0
    """Number of times that `cut_after` applies."""
    wrong: dict[str, bytes] = field(default_factory=dict)
    """Digest -> wrong content."""
    length: dict[str, int] = field(default_factory=dict)
    """Digest -> wrong Content-Length."""
    endless: set[str] = field(default_factory=set)
    fail_status: list[int] = field(default_factory=list)
    """Status codes of the next responses."""
    ignore_range: bool = False
    retry_after: str = ""
    header: str = ""
    """Value of a further header in every response."""


class Registry:
    """Serves images. Requires credentials if `auth` is "basic" or "bearer"."""

    def __init__(self, auth: str = "", user: tuple[str, str] = ("user", "pa:ss")) -> None:
        self.auth = auth
        self.user = user
        self.faults = Faults()
        self.requests: Counter[str] = Counter()
        self.sent = 0
        self.sent_some = asyncio.Event()
        self.authorizations: list[str] = []
        self.blobs: dict[str, bytes] = {}
        self.manifests: dict[str, tuple[str, bytes]] = {}
        self.redirect_blobs_to = ""
        self.address = ""
        self.tls: ssl.SSLContext | None = None
        self._runner: web.AppRunner | None = None

    async def __aenter__(self) -> Registry:
        app = web.Application(client_max_size=64 * 2**20)  # the layer with the operator's package is larger than aiohttp's 1 MiB
        self.routes(app.router)
        app.on_response_prepare.append(self._add_header)
        self._runner = web.AppRunner(app, shutdown_timeout=0.1)
        await self._runner.setup()
        site = web.TCPSite(self._runner, "127.0.0.1", 0, ssl_context=self.tls)
        await site.start()
        host, port = self._runner.addresses[0][:2]
        self.address = f"{host}:{port}"
        return self

    async def _add_header(self, _: web.Request, response: web.StreamResponse) -> None:
        if self.faults.header:
            response.headers["Content-Security-Policy"] = self.faults.header

    def routes(self, router: web.UrlDispatcher) -> None:
        router.add_get("/token", self._token)
        router.add_get("/v2/{repository:.+}/manifests/{wanted}", self._manifest)
        router.add_get("/v2/{repository:.+}/tags/list", self._tags)
        router.add_get("/v2/{repository:.+}/blobs/{digest}", self._blob)
        router.add_get("/elsewhere/{digest}", self._elsewhere)

    async def __aexit__(self, *_: object) -> None:
        if self._runner is not None:
            await self._runner.cleanup()

    def add(self, images: Sequence[Image], tag: str = "v1", *, as_index: bool = True) -> str:
        """Publish images under a tag and return the reference."""
        for image in images:
            self.blobs |= image.blobs()
            self.manifests[f"sha256:{sha(image.manifest())}"] = (MANIFEST, image.manifest())
        data, media_type = (index(images), INDEX) if as_index else (images[0].manifest(), MANIFEST)
        self.manifests[tag] = self.manifests[f"sha256:{sha(data)}"] = (media_type, data)
        return f"{self.address}/labring/kubernetes:{tag}"

    def _refusal(self, request: web.Request) -> web.Response | None:
        if self.faults.fail_status:
            headers = {"Retry-After": self.faults.retry_after} if self.faults.retry_after else {}
            return web.json_response({"errors": [{"code": "TOOMANYREQUESTS"}]}, status=self.faults.fail_status.pop(0), headers=headers)
        given = request.headers.get("Authorization", "")
        self.authorizations.append(given)
        basic = "Basic " + base64.b64encode(":".join(self.user).encode()).decode()
        wanted = {"": given, "basic": basic, "bearer": "Bearer good-token"}[self.auth]
        if given == wanted:
            return None
        scope = f'scope="repository:{request.match_info.get("repository")}:pull"'
        bearer = f'Bearer realm="http://{self.address}/token",service="test, registry",{scope}'
        return web.Response(status=401, headers={"WWW-Authenticate": 'Basic realm="x"' if self.auth == "basic" else bearer})

    async def _token(self, request: web.Request) -> web.Response:
        self.requests["token"] += 1
        given = request.headers.get("Authorization", "")
        basic = "Basic " + base64.b64encode(":".join(self.user).encode()).decode()
        if given != basic:
            return web.Response(status=401)
        assert request.query["service"] == "test, registry"
        assert request.query["scope"] == "repository:labring/kubernetes:pull"
        return web.json_response({"token": "good-token", "expires_in": 300})

    async def _manifest(self, request: web.Request) -> web.Response:
        self.requests["manifest"] += 1
        if (refusal := self._refusal(request)) is not None:
            return refusal
        wanted = request.match_info["wanted"]
        if wanted not in self.manifests:
            return web.json_response({"errors": [{"code": "MANIFEST_UNKNOWN", "message": "s3cret internal detail"}]}, status=404)
        media_type, data = self.manifests[wanted]
        data = self.faults.wrong.get(wanted, data)
        return web.Response(
            body=data, content_type=media_type, headers={"Docker-Content-Digest": f"sha256:{sha(self.manifests[wanted][1])}"}
        )

    async def _tags(self, request: web.Request) -> web.Response:
        """Two tags per page. The links name another host, as registries behind a proxy do."""
        self.requests["tags"] += 1
        if (refusal := self._refusal(request)) is not None:
            return refusal
        rest = sorted(tag for tag in self.manifests if not tag.startswith("sha256:") and tag > request.query.get("last", ""))
        headers = {"Link": f'<http://inside.invalid/v2/x/tags/list?last={rest[1]}&n=2>; rel="next"'} if len(rest) > 2 else {}
        return web.json_response({"name": "labring/kubernetes", "tags": rest[:2]}, headers=headers)

    async def _blob(self, request: web.Request) -> web.StreamResponse:
        self.requests["blob"] += 1
        if (refusal := self._refusal(request)) is not None:
            return refusal
        digest = request.match_info["digest"].removeprefix("sha256:")
        if self.redirect_blobs_to:
            raise web.HTTPTemporaryRedirect(f"{self.redirect_blobs_to}/elsewhere/{digest}")
        return await self._content(request, digest)

    async def _elsewhere(self, request: web.Request) -> web.StreamResponse:
        self.requests["elsewhere"] += 1
        self.authorizations.append(request.headers.get("Authorization", ""))
        return await self._content(request, request.match_info["digest"])

    async def _content(self, request: web.Request, digest: str) -> web.StreamResponse:
        data = self.faults.wrong.get(digest, self.blobs.get(digest))
        if data is None:
            return web.Response(status=404)
        if request.method == "HEAD":
            return web.Response()
        start, status, headers = 0, 200, {}
        if (wanted := request.headers.get("Range")) and not self.faults.ignore_range:
            self.requests["range"] += 1
            start = int(wanted.removeprefix("bytes=").rstrip("-"))
            status, headers = 206, {"Content-Range": f"bytes {start}-{len(data) - 1}/{len(data)}"}
        response = web.StreamResponse(status=status, headers=headers)
        endless = digest in self.faults.endless
        if not endless:
            response.content_length = self.faults.length.get(digest, len(data) - start)
        await response.prepare(request)
        stop = len(data)
        if digest in self.faults.cut_after and self.faults.cuts > 0:
            self.faults.cuts -= 1
            stop = min(stop, start + self.faults.cut_after[digest])
        try:
            await response.write(data[start:stop])
            self.sent += stop - start
            if stop - start >= _SOME:
                self.sent_some.set()
            while endless:
                await response.write(b"\0" * 65_536)
        except ConnectionError:
            return response
        if stop < len(data) and request.transport is not None:
            request.transport.close()
        return response
