"""HTTP connections to one API server, using the REST and configuration layers of `kubernetes.aio`. Only this file imports that library.

Its typed models are not used, because they reject answers of servers newer than themselves. Next to kopf these two layers cost 1 MiB of
memory.
"""

from __future__ import annotations

import asyncio
import base64
import copy
import ssl
import tempfile
import time
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

import aiohttp
import yaml
from kubernetes.aio.client.configuration import Configuration
from kubernetes.aio.client.rest import RESTClientObject
from kubernetes.aio.config import ConfigException, load_incluster_config, load_kube_config, load_kube_config_from_dict

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.kube.errors import ApiResponse, Unavailable, error_of
from sealcluster.kube.routes import Route, RoutingConnector

USER_AGENT = "sealcluster"
ANSWER_LIMIT = 32 << 20
"""Maximum size of an answer in bytes. The largest answer that we request, a page of Nodes, has a tenth of it. A tenant's server could send more."""
STARTING_SECONDS = 60.0
"""Time after a broken connection in which a server may be starting. Until it has read its roles, it forbids every request."""


class _Rest(RESTClientObject):
    """The library's REST layer with our connection pool."""

    def __init__(self, configuration: Any) -> None:
        super().__init__(configuration)
        self.routes: dict[tuple[str, int], Route] = {}

    def _create_connector(self) -> aiohttp.TCPConnector:
        return RoutingConnector(self.routes, self.ssl_context, self.maxsize)


class Transport:
    """A connection pool with one client identity. URLs may name any server that accepts this identity.

    Create it with `from_file`, `from_text` or `in_cluster`, and close it. Requests beyond the size of the pool wait for a free connection; this
    time does not count towards their timeout.
    """

    def __init__(self, configuration: Any) -> None:
        self.configuration = configuration
        session = configuration.client_session_kwargs or {}
        # Otherwise the library reads the environment and ~/.netrc for each request, in a thread.
        configuration.client_session_kwargs = {**session, "middlewares": (_refuse_redirects,), "trust_env": False}
        configuration.disable_strict_ssl_verification = True  # as kubectl: Python 3.13 refuses authorities without keyUsage
        self._rest: Any = _Rest(configuration)
        self.routes: dict[tuple[str, int], Route] = self._rest.routes
        """Servers that can also be reached through a tunnel, by address and port."""
        self._free_connections = asyncio.Semaphore(configuration.connection_pool_maxsize)
        self._closed = False
        self._token = ""
        self._broken_at: dict[str, float] = {}
        """When a connection was last refused, lost or silent, by the server's address and port."""
        self.server: str = configuration.host.rstrip("/")

    @classmethod
    async def from_file(cls, path: Path | str | None = None, context: str | None = None) -> Transport:
        """Read a kubeconfig file (None: $KUBECONFIG or ~/.kube/config) and use `context` or the current one.

        Embedded keys are written to files with mode 0600 in the temporary directory, which are removed when the process ends.
        """
        load: Any = load_kube_config
        return await _load(cls, f"reading kubeconfig {path or 'of the environment'}", load, config_file=path and str(path), context=context)

    @classmethod
    async def from_text(cls, text: str) -> Transport:
        """Use the current context of this kubeconfig. Ignores HTTP proxies in the environment, because they are not the way to a cluster's hosts.

        Its keys are on disk only while they are loaded.
        """
        load: Any = load_kube_config_from_dict
        with tempfile.TemporaryDirectory(prefix="sealcluster-kube-") as directory:
            try:
                config = _data_in_files(yaml.safe_load(text), Path(directory))
            except (yaml.YAMLError, ValueError, TypeError, AttributeError, KeyError, RecursionError) as error:
                raise TerminalError(
                    f"reading kubeconfig: {type(error).__name__}", reason=Reason.STORAGE_REFUSED, remedy="provide a valid kubeconfig"
                ) from error
            return await _load(cls, "reading kubeconfig", load, proxied=False, config_dict=config)

    @classmethod
    def in_cluster(cls) -> Transport:
        """Use the pod's ServiceAccount. Its token is read again every minute."""
        configuration = Configuration()
        load: Any = load_incluster_config
        try:
            load(client_configuration=configuration)
        except ConfigException as error:
            raise TerminalError(
                f"reading the ServiceAccount of this pod: {error}",
                reason=Reason.STORAGE_REFUSED,
                remedy="outside of a cluster, provide a kubeconfig",
            ) from error
        configuration.proxy = configuration.proxy or _proxy(configuration.host)
        return cls(configuration)

    async def request(
        self,
        method: str,
        url: str,
        *,
        doing: str,
        content_type: str = "application/json",
        body: Any = None,
        seconds: float = 30.0,
        answer_type: str = "application/json",
    ) -> ApiResponse:
        """Send one request and read the complete answer, whatever its status.

        Raises Unavailable without an answer within `seconds`, and if a server finds no role for the request just after it was down.
        """
        async with self._free_connections:
            answer = await self._request(method, url, doing, {"Content-Type": content_type, "Accept": answer_type}, body, seconds)
        if answer.lacks_role and self._may_be_starting(url):
            message = f"{error_of(answer, doing).message}; the API server was just down, and may not have read its roles yet"
            raise Unavailable(message, answered=True, remedy="if this lasts, grant this verb in the operator's Role")
        return answer

    def _record_break(self, url: str) -> None:
        self._broken_at[urllib.parse.urlsplit(url).netloc] = time.monotonic()

    def _may_be_starting(self, url: str) -> bool:
        broken_at = self._broken_at.get(urllib.parse.urlsplit(url).netloc)
        return broken_at is not None and time.monotonic() - broken_at < STARTING_SECONDS

    async def _request(self, method: str, url: str, doing: str, types: dict[str, str], body: Any, seconds: float) -> ApiResponse:
        headers = {**types, "User-Agent": USER_AGENT, **await self.authorization()}
        limits = aiohttp.ClientTimeout(total=seconds, sock_connect=min(seconds, 10.0))
        closed = Unavailable(f"{doing}: the connections to {self.server} were closed", retryable=False)
        if self._closed:
            raise closed  # the library would open new connections
        try:
            reply = await self._rest.request(method, url, headers=headers, body=body, _request_timeout=limits)
            try:
                return ApiResponse(reply.status, await _body(reply.response, doing), {k.title(): v for k, v in reply.headers.items()})
            finally:
                reply.response.release()
        except aiohttp.ClientConnectorCertificateError as error:
            raise Unavailable(f"{doing}: the server's certificate is not valid: {error.certificate_error}", retryable=False) from error
        except TimeoutError as error:
            self._record_break(url)
            raise Unavailable(f"{doing}: no answer from {self.server} within {seconds:g} s") from error
        except (aiohttp.ClientError, OSError) as error:
            self._record_break(url)
            raise Unavailable(f"{doing}: {str(error) or type(error).__name__}") from error
        except RuntimeError as error:
            if not self._closed:
                raise
            raise closed from error

    @property
    def tls(self) -> ssl.SSLContext:
        """The CA that the connections trust, and their client certificate."""
        context: ssl.SSLContext = self._rest.ssl_context
        return context

    def anonymous(self) -> Transport:
        """Other connections to the same server, without our identity. A client certificate of ours would count more than a token."""
        ours = self.configuration
        return Transport(
            Configuration(
                host=ours.host,
                ssl_ca_cert=ours.ssl_ca_cert,
                verify_ssl=ours.verify_ssl,
                tls_server_name=ours.tls_server_name,
                proxy=ours.proxy,
            )
        )

    def with_token(self, token: str) -> Transport:
        """The same connections in the name of somebody else. Only for `anonymous` transports."""
        theirs = copy.copy(self)
        theirs._token = token
        return theirs

    async def authorization(self) -> dict[str, str]:
        """Returns the header that proves who we are, with a token that is still valid."""
        if self._token:
            return {"authorization": f"Bearer {self._token}"}
        return {setting["key"]: setting["value"] for setting in (await self.configuration.auth_settings()).values()}

    async def close(self) -> None:
        """Close all connections. Later requests raise Unavailable."""
        self._closed = True
        await self._rest.close()


async def _refuse_redirects(request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType) -> aiohttp.ClientResponse:
    """Refuse redirects. API servers never redirect, and a tenant's server could otherwise point us to targets inside the management cluster."""
    response = await send(request)
    if response.status in (301, 302, 303, 307, 308):
        response.close()
        raise aiohttp.ClientError("the server sent a redirect, which an API server never does")
    return response


async def _body(response: aiohttp.ClientResponse, doing: str) -> bytes:
    body = bytearray()
    async for chunk in response.content.iter_any():
        body += chunk
        if len(body) > ANSWER_LIMIT:
            response.close()
            raise Unavailable(f"{doing}: the answer is longer than {ANSWER_LIMIT >> 20} MiB", answered=True, retryable=False)
    return bytes(body)


def _proxy(server: str) -> str | None:
    """The proxy that the environment defines for this server."""
    url = urllib.parse.urlsplit(server)
    if urllib.request.proxy_bypass(url.hostname or ""):
        return None
    return urllib.request.getproxies().get(url.scheme)


async def _load(cls: type[Transport], doing: str, load: Any, *, proxied: bool = True, **where: Any) -> Transport:
    configuration = Configuration()
    try:
        await load(client_configuration=configuration, **where)
        if proxied:
            configuration.proxy = configuration.proxy or _proxy(configuration.host)
        return await asyncio.to_thread(cls, configuration)
    except (ConfigException, OSError, ValueError, TypeError, AttributeError, KeyError, yaml.YAMLError) as error:
        cause = str(error) if isinstance(error, ConfigException | OSError) else f"{type(error).__name__}: not a valid kubeconfig"
        raise TerminalError(
            f"{doing}: {cause}", reason=Reason.STORAGE_REFUSED, remedy="check the kubeconfig, its context and its certificates"
        ) from error


def _data_in_files(config: dict[str, Any], directory: Path) -> dict[str, Any]:
    """The kubeconfig with its `*-data` fields written to files: OpenSSL loads keys only from files, and the library would cache the files."""
    for kind, entry in (("clusters", "cluster"), ("users", "user")):
        for number, item in enumerate(config[kind]):
            for key in [k for k in item[entry] if k.endswith("-data")]:
                file = directory / f"{entry}-{number}-{key}"
                file.touch(mode=0o600)
                file.write_bytes(base64.b64decode(item[entry].pop(key)))
                item[entry][key.removesuffix("-data")] = str(file)
    return config
