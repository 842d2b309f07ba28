"""Sends HTTP requests to registries: TLS, proxy, safe redirects, authentication, and our own errors."""

from __future__ import annotations

import asyncio
import errno
import os
import re
import ssl
import time
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager, nullcontext
from pathlib import Path

import aiohttp
from yarl import URL

from sealcluster.api.remedies import IN_INSECURE_SETTING, TO_EXTRA_AUTHORITIES, Remedy, worded
from sealcluster.core.ports.images import IDENTITY_TOKEN
from sealcluster.images.errors import ImageAuthFailed, ImageCorrupt, ImageNotFound, RegistryUnavailable, RegistryUntrusted
from sealcluster.images.manifest import load_json
from sealcluster.images.mirror import REMEDY as MIRROR_REMEDY
from sealcluster.images.registry.addresses import LocalAddressBlocked, bypasses_proxy, is_listed, is_local_address, open_remote_socket
from sealcluster.images.registry.credentials import Challenge, Login, parse_challenges
from sealcluster.images.settings import ImageSettings

_REDIRECTS = 5
_LONGEST_HEADER = 64 << 10
"""Bytes. Signed redirects and content security policies exceed aiohttp's default of 8,190."""
_READ_BUFFER = 1 << 20  # lets the next bytes arrive while a thread writes the last ones
_MAX_TOKEN = 1 << 20
_MAX_ERROR = 16 << 10
_CODE = re.compile(rb'"code"\s*:\s*"([A-Z_]{1,40})"')
_OUT_OF_TIME = (9, 10)
"""OpenSSL's codes for a certificate that is not valid yet, and for one that has expired."""
_OTHER_NAME = (62, 64)
"""OpenSSL's codes for a certificate that lacks the server's name or address."""
_DOCKER_HUB_NOTE = "Docker Hub gives the same answer for repositories that do not exist"


class Transport:
    """Sends requests. Keeps connections and access tokens."""

    def __init__(self, settings: ImageSettings) -> None:
        self._settings = settings
        self._sessions: dict[bool, aiohttp.ClientSession] = {}
        """The key says whether the session may connect to local addresses."""
        self._tokens: dict[tuple[str, str, str], tuple[str, float]] = {}

    async def close(self) -> None:
        """Close all connections."""
        while self._sessions:
            await self._sessions.popitem()[1].close()

    def _session(self, url: URL, login: Login) -> aiohttp.ClientSession:
        """Return the session for a request to `url`.

        A session that may not connect to local addresses checks each resolved address when it opens the connection.
        """
        explicit = self._settings.allow_local_addresses and is_listed(url, (login.host,))
        # A proxy resolves names itself.
        allow_local = explicit or is_listed(url, self._settings.plain_http) or self._proxy(url) is not None
        if allow_local not in self._sessions:
            context = _tls(self._settings.extra_ca)
            timeout = aiohttp.ClientTimeout(total=None, sock_connect=self._settings.connect_timeout, sock_read=self._settings.read_timeout)
            self._sessions[allow_local] = aiohttp.ClientSession(
                connector=aiohttp.TCPConnector(ssl=context, limit_per_host=8, socket_factory=None if allow_local else open_remote_socket),
                timeout=timeout,
                read_bufsize=_READ_BUFFER,
                max_line_size=_LONGEST_HEADER,
                max_field_size=_LONGEST_HEADER,
                auto_decompress=False,  # digests refer to the stored bytes
                cookie_jar=aiohttp.DummyCookieJar(),
                headers={"User-Agent": "sealcluster", "Accept-Encoding": "identity"},
            )
        return self._sessions[allow_local]

    def url(self, host: str, path: str) -> URL:
        """Return the URL of an API path of the registry."""
        plain = URL(f"http://{host}/v2/{path}", encoded=True)
        return plain if is_listed(plain, self._settings.plain_http) else URL(f"https://{host}/v2/{path}", encoded=True)

    @asynccontextmanager
    async def request(
        self, method: str, url: URL, login: Login, headers: Mapping[str, str], what: str, body: bytes | Path | None = None
    ) -> AsyncIterator[aiohttp.ClientResponse]:
        """Yield the response if its status is 200, 206 or 416, or for an upload 201 or 202. Raises one of our errors otherwise."""
        allowed = self._settings.allow_local_addresses or is_listed(self.url(login.host, ""), self._settings.plain_http)
        if not allowed and is_local_address(url.host or ""):
            raise _local_address_refused(what, login.host)
        with _translated_errors(what, login.host):
            response = await self._send(method, url, login, headers, what, body)
            try:
                if response.status == 401:
                    challenges = parse_challenges(response.headers.getall("WWW-Authenticate", []))
                    response.release()
                    await self._log_in(challenges, login, what)
                    response = await self._send(method, url, login, headers, what, body)
                if response.status not in ((200, 206, 416) if body is None else (201, 202)):
                    raise await self._status_error(response, login, what)
                yield response
            finally:
                response.close()

    def upload_target(self, response: aiohttp.ClientResponse, login: Login, what: str) -> URL:
        """Return the URL to which the registry wants the content of an upload."""
        if "Location" not in response.headers:
            raise RegistryUnavailable(f"pulling {what}: {login.host} names no place for the upload")
        return self._redirect_target(response.url, response.headers["Location"], login, what)

    async def _send(
        self, method: str, url: URL, login: Login, headers: Mapping[str, str], what: str, body: bytes | Path | None
    ) -> aiohttp.ClientResponse:
        authorization, origin = self._authorization(login), _origin(url)
        if not is_listed(url, (login.host,)):
            authorization = None  # a registry has named another host for an upload
        for _ in range(_REDIRECTS + 1):
            sent = dict(headers)
            if authorization and _origin(url) == origin:
                sent["Authorization"] = authorization  # never to the target of a redirect
            with body.open("rb") if isinstance(body, Path) else nullcontext(body) as data:
                session = self._session(url, login)
                response = await session.request(method, url, headers=sent, data=data, allow_redirects=False, proxy=self._proxy(url))
            location = response.headers.get("Location")
            if response.status not in (301, 302, 303, 307, 308) or not location:
                return response
            response.release()
            url = self._redirect_target(url, location, login, what)
        raise RegistryUnavailable(f"pulling {what}: more than {_REDIRECTS} redirects")

    def _redirect_target(self, url: URL, location: str, login: Login, what: str) -> URL:
        """Return the URL of a redirect. Rejects local addresses: users may name any registry, which could redirect us to our own machine."""
        try:
            target = url.join(URL(location, encoded=True))
            allowed = is_listed(target, self._settings.plain_http)
        except ValueError:
            raise RegistryUnavailable(f"pulling {what}: the redirect has an invalid URL") from None
        if target.scheme != "https" and not (target.scheme == "http" and allowed):
            raise RegistryUntrusted(
                f"pulling {what}: {url.host} redirects to {target.scheme}://{target.authority}, which is not encrypted",
                remedy=worded("if that is intended, allow plain HTTP for this host {}", IN_INSECURE_SETTING),
            )
        other_host = not allowed and not is_listed(target, (login.host,))
        if target.user is not None or target.password is not None or (other_host and is_local_address(target.host or "")):
            raise RegistryUntrusted(
                f"pulling {what}: {login.host} redirects to {target.host}, which is a local address or a URL with credentials",
                remedy="use another registry, or name this address directly in the image reference",
            )
        return target

    def _authorization(self, login: Login) -> str | None:
        value, expires = self._tokens.get(login.key, ("", 0.0))
        if time.monotonic() < expires:
            return value
        return login.basic if login.unasked else None

    def _proxy(self, url: URL) -> str | None:
        if not self._settings.proxy or bypasses_proxy(url.host or "", url.port, self._settings.no_proxy):
            return None
        return self._settings.proxy

    async def _log_in(self, challenges: list[Challenge], login: Login, what: str) -> None:
        schemes = {challenge.scheme: challenge.parameters for challenge in challenges}
        # Outside of registries, a realm may be a mere name.
        names_token_service = "//" in schemes.get("bearer", {}).get("realm", "")
        if names_token_service:
            self._tokens[login.key] = await self._token(schemes["bearer"], login, what)
        elif "basic" in schemes and login.basic:
            self._tokens[login.key] = login.basic, time.monotonic() + 3_600
        else:
            raise self._auth_error(login, what, 401)

    async def _token(self, parameters: Mapping[str, str], login: Login, what: str) -> tuple[str, float]:
        realm = self._redirect_target(URL("https://realm.invalid"), parameters["realm"], login, what)
        query = {"scope": parameters.get("scope") or f"repository:{login.repository}:pull"}
        if parameters.get("service"):
            query["service"] = parameters["service"]
        headers = {"Authorization": login.basic} if login.basic else {}
        method, url, form = "GET", realm.update_query(query), None
        if login.credentials and login.credentials[0] == IDENTITY_TOKEN:
            method, url = "POST", realm
            form = {**query, "grant_type": "refresh_token", "refresh_token": login.credentials[1], "client_id": "sealcluster"}
        session = self._session(realm, login)
        async with session.request(method, url, headers=headers, data=form, allow_redirects=False, proxy=self._proxy(realm)) as response:
            if response.status in (400, 401, 403):
                raise self._auth_error(login, what, response.status)
            if response.status != 200:
                raise _unavailable(f"pulling {what}: the token service {realm.host} returned status {response.status}", response)
            document = load_json(await read_capped(response, _MAX_TOKEN, what), f"the token for {what}")
        token, lifetime = document.get("token") or document.get("access_token"), document.get("expires_in")
        if not isinstance(token, str) or not token.isascii() or not token.isprintable():
            raise ImageAuthFailed(f"pulling {what}: the token service {realm.host} sent no valid token")
        lifetime = lifetime if isinstance(lifetime, int) and 10 <= lifetime <= 86_400 else 60
        return f"Bearer {token}", time.monotonic() + lifetime * 0.8

    def _auth_error(self, login: Login, what: str, status: int) -> ImageAuthFailed:
        self._tokens.pop(login.key, None)
        answer = f"status {status}"
        if status == 403:
            answer += ", which may also come from a firewall or proxy that blocks it"
        if login.credentials is None:
            remedy = "name a Secret of type kubernetes.io/dockerconfigjson for this registry in spec.pullSecretRefs"
            return ImageAuthFailed(
                f"pulling {what}: {login.host} requires credentials, but there are none for it ({answer})", remedy=remedy
            )
        remedy = f"check the Secret in spec.pullSecretRefs; {_DOCKER_HUB_NOTE}"
        return ImageAuthFailed(f"pulling {what}: {login.host} rejects the credentials ({answer})", remedy=remedy)

    async def _status_error(self, response: aiohttp.ClientResponse, login: Login, what: str) -> Exception:
        # Quote only an upper-case error code: users can name any host, so the response is untrusted.
        code = _CODE.search(await read_capped(response, _MAX_ERROR, what, truncate=True))
        status = f"{response.status}" + (f" {code[1].decode()}" if code else "")
        if response.status in (401, 403):
            return self._auth_error(login, what, response.status)
        if response.status == 407:
            return _proxy_refusal(what, login.host, response.status)
        if response.status == 404:
            return ImageNotFound(f"pulling {what}: {login.host} has no such image ({status})", remedy="check the name and the tag")
        if response.status in (408, 425, 429) or response.status >= 500:
            return _unavailable(f"pulling {what}: {login.host} returned status {status}", response)
        return ImageNotFound(f"pulling {what}: {login.host} returned status {status}", remedy="check that this is an image registry")


@contextmanager
def _translated_errors(what: str, host: str) -> Iterator[None]:
    """Converts aiohttp's exceptions into our errors."""
    try:
        yield
    except (aiohttp.ClientError, TimeoutError, ConnectionError) as error:
        if isinstance(error, aiohttp.ClientConnectorError) and isinstance(error.os_error, LocalAddressBlocked):
            raise _local_address_refused(what, error.host) from None
        if isinstance(error, aiohttp.ClientHttpProxyError):
            raise _proxy_refusal(what, host, error.status) from None
        if isinstance(error, aiohttp.ClientProxyConnectionError):
            message = f"pulling {what}: the proxy {error.host}:{error.port} cannot be reached: {_cause(error)}"
            raise RegistryUnavailable(message, remedy="check that the proxy runs, and that its URL is right") from None
        if isinstance(error, aiohttp.ClientConnectorCertificateError):
            raise RegistryUntrusted(
                f"pulling {what}: the certificate of {host} is not trusted: {error.certificate_error}",
                remedy=_certificate_remedy(error.certificate_error),
            ) from None
        if isinstance(error, aiohttp.ClientSSLError):
            remedy = worded("if the registry uses plain HTTP, allow it for this host {}; for a mirror, write http://", IN_INSECURE_SETTING)
            raise RegistryUnavailable(f"pulling {what}: the TLS handshake with {host} failed", remedy=remedy) from None
        if isinstance(error, aiohttp.InvalidURL):
            raise ImageCorrupt(f"pulling {what}: {host} sent an invalid URL") from None
        cause = "timeout" if isinstance(error, TimeoutError) else _cause(error)
        raise RegistryUnavailable(f"pulling {what}: {host}: {cause}") from None


def _tls(extra_ca: str) -> ssl.SSLContext:
    context = ssl.create_default_context()
    # Python 3.13 refuses authorities without keyUsage, such as those of Harbor's manual. containerd, Docker and browsers accept them.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    if extra_ca:
        try:
            context.load_verify_locations(cadata=extra_ca.encode("ascii", "ignore").decode())  # comments may have other characters
        except (ssl.SSLError, ValueError) as error:
            raise RegistryUntrusted(
                "reading the CA certificates for registries: the file contains no valid certificate",
                remedy=worded("add the registry's CA in PEM format {}", TO_EXTRA_AUTHORITIES),
            ) from error
    return context


def _certificate_remedy(error: Exception) -> str | Remedy:
    code = getattr(error, "verify_code", 0)
    if code in _OUT_OF_TIME:
        return "check the clock of the machine that runs SealCluster; if it is right, the server needs a new certificate"
    if code in _OTHER_NAME:
        return "use a name of the server that its certificate has"
    return worded("add the registry's CA {}", TO_EXTRA_AUTHORITIES)


def _local_address_refused(what: str, host: str) -> RegistryUntrusted:
    return RegistryUntrusted(
        f"pulling {what}: {host} is an address of the operator's own machine",
        remedy=worded("use the registry's network address, or allow this one {}", IN_INSECURE_SETTING),
    )


def _origin(url: URL) -> tuple[str, str, int | None]:
    return url.scheme, (url.host or "").lower(), url.port


def _proxy_refusal(what: str, host: str, status: int) -> RegistryUnavailable:
    remedy = worded("let the proxy reach {} and the sites that it redirects to, or {}", host, MIRROR_REMEDY)
    if status == 407:
        remedy = "check user and password in the proxy's URL"
    return RegistryUnavailable(f"pulling {what}: the proxy refuses the connection to {host} with status {status}", remedy=remedy)


def _unavailable(message: str, response: aiohttp.ClientResponse) -> RegistryUnavailable:
    """Return the error for a server that answers, but does not deliver now."""
    remedy: str | Remedy = "the server answers, but has a fault: try again later, or tell those who run it"
    if response.status == 429:
        remedy = worded("the server's rate limit is used up: wait, add a login for it to spec.pullSecretRefs, or {}", MIRROR_REMEDY)
    return RegistryUnavailable(message, delay=_delay(response), remedy=remedy)


def _cause(error: BaseException) -> str:
    if isinstance(error, aiohttp.ClientResponseError):  # its text has a whole URL, which may be the proxy's with its password
        return "the answer is not valid HTTP"
    if isinstance(error, aiohttp.ClientConnectorDNSError):  # the name may be that of the proxy, or of a redirect
        return f"the name {error.host} cannot be resolved"
    reason = getattr(error, "os_error", None)
    number = getattr(reason, "errno", 0)
    if number in errno.errorcode:  # asyncio says "Connect call failed" for all of them
        return os.strerror(number)
    return (str(reason or error) or type(error).__name__)[:200]


def _delay(response: aiohttp.ClientResponse) -> float | None:
    text = response.headers.get("Retry-After", "")
    return float(text) if text.isascii() and text.isdigit() and len(text) < 5 else None


async def read_capped(response: aiohttp.ClientResponse, limit: int, what: str, *, truncate: bool = False) -> bytes:
    """Read a body of at most `limit` bytes. A longer one is truncated or raises ImageCorrupt."""
    chunks: list[bytes] = []
    total = 0
    async with asyncio.timeout(120):
        async for chunk in response.content.iter_chunked(64 << 10):
            total += len(chunk)
            chunks.append(chunk)
            if total > limit:
                if truncate:
                    break
                raise ImageCorrupt(f"pulling {what}: the response exceeds {limit} bytes")
    return b"".join(chunks)[:limit]
