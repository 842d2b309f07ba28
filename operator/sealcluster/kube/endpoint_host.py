"""Finds out who answers at `spec.endpoint.host`."""

import logging
import ssl
from http import HTTPStatus

import aiohttp

from sealcluster.core.cluster_facts import HostAnswer
from sealcluster.images.registry.addresses import LocalAddressBlocked, open_remote_socket

ANSWER_SECONDS = 3.0
_OUT_OF_DATE = (9, 10)
"""OpenSSL's codes for a certificate of a trusted CA that is not valid yet, and that has expired."""

log = logging.getLogger(__name__)


async def answer_at(host: str, port: int, tls: ssl.SSLContext, server_name: str, *, trusted: bool) -> HostAnswer:
    """Connect as a client with the published kubeconfig would, and return what answers.

    The connection is new, because the name may lead elsewhere by now. It takes no SSH tunnel: a tenant's host could answer for any name,
    also for that of another cluster in Argo CD. Unless specs are `trusted`, no local or link-local address is connected to.
    """
    connector = aiohttp.TCPConnector(ssl=tls, socket_factory=None if trusted else open_remote_socket)
    try:
        async with (
            aiohttp.ClientSession(connector=connector, timeout=aiohttp.ClientTimeout(total=ANSWER_SECONDS)) as session,
            session.head(f"https://{host}:{port}/readyz", server_hostname=server_name, allow_redirects=False) as response,
        ):
            # A tenant can add another cluster's CA to the records, but cannot make that cluster accept our login. A wrong clock has
            # the same symptom, so this withdraws no name.
            return HostAnswer.SILENT if response.status == HTTPStatus.UNAUTHORIZED else HostAnswer.OURS
    except (aiohttp.ClientError, OSError, UnicodeError) as error:  # the last is for a name with a label that is too long
        log.debug("connecting to %s:%s: %r", host, port, error)
        return _meaning(error)


def _meaning(error: Exception) -> HostAnswer:
    if isinstance(error, aiohttp.ClientConnectorCertificateError):
        is_out_of_date = getattr(error.certificate_error, "verify_code", None) in _OUT_OF_DATE
        return HostAnswer.SILENT if is_out_of_date else HostAnswer.FOREIGN
    if isinstance(error, aiohttp.ClientConnectorDNSError | UnicodeError):
        return HostAnswer.UNRESOLVED
    if isinstance(error, aiohttp.ClientConnectorError) and isinstance(error.os_error, LocalAddressBlocked):
        return HostAnswer.LOCAL
    return HostAnswer.SILENT
