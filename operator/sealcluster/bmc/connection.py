"""TLS connections to one BMC, directly or through its jump host. No request is written before the certificate was accepted."""

from __future__ import annotations

import hashlib
import socket
import ssl
from collections.abc import Awaitable, Callable

import aiohttp
from aiohttp.client_proto import ResponseHandler

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy
from sealcluster.core.errors import SealError, TerminalError, TransientError
from sealcluster.core.ports import Bastion
from sealcluster.core.ports.power import BmcTarget
from sealcluster.images.registry.addresses import LocalAddressBlocked, is_local_address, open_remote_socket
from sealcluster.tunnelling import Connect, TunnellingConnector

OpenTunnel = Callable[[Bastion, str, int], Awaitable[socket.socket]]

CHECK_ENTRY = "check the address and the port in the host's entry bmc"
_CIPHER_ERRORS = ("HANDSHAKE_FAILURE", "INSUFFICIENT_SECURITY", "DH_KEY_TOO_SMALL")
_TRY_LEGACY = "update its firmware, or set legacyCiphers: true in the host's entry bmc"


def failure(target: BmcTarget, cause: str, remedy: str | Remedy = "", kind: type[SealError] = TransientError) -> SealError:
    """Return the error for something that went wrong with this BMC."""
    message = f"asking the BMC of host {target.host} at {target.address}: {cause}"
    return kind(message, reason=Reason.BMC_UNAVAILABLE, host=target.host, remedy=remedy)


class BmcConnector(TunnellingConnector):
    """Opens a new connection for each request, because some BMCs fail on lasting ones.

    Unless the target is `trusted`, local and link-local addresses are refused. A jump host resolves names itself, so there only the address
    as written can be checked. That gives a tenant nothing new: the login to the jump host is the tenant's own.
    """

    def __init__(self, target: BmcTarget, open_tunnel: OpenTunnel, *, trusted: bool) -> None:
        self._target, self._open_tunnel, self._trusted = target, open_tunnel, trusted
        super().__init__(_tls_context(target), force_close=True, socket_factory=None if trusted else open_remote_socket)

    async def choose_way(self, request: aiohttp.ClientRequest, direct: Connect) -> ResponseHandler:
        """Connect through the jump host if the BMC has one, and check the certificate."""
        target = self._target
        try:
            if not self._trusted and is_local_address(target.address):
                raise LocalAddressBlocked
            if target.bastion is None:
                protocol = await direct()
            else:
                protocol = await self._through(target.bastion)
        except aiohttp.ClientConnectorCertificateError as error:
            raise _not_connected(target, error.certificate_error) from error
        except aiohttp.ClientConnectorError as error:
            raise _not_connected(target, error.os_error) from error
        except OSError as error:
            raise _not_connected(target, error) from error
        self._accept(protocol)
        return protocol

    async def _through(self, bastion: Bastion) -> ResponseHandler:
        target = self._target
        try:
            connected = await self._open_tunnel(bastion, target.address, target.port)
        except SealError as error:
            raise failure(target, error.message, error.remedy) from error
        return await self.handshake(connected, target.address)

    def _accept(self, protocol: ResponseHandler) -> None:
        """End the connection and raise, unless it has the certificate with the target's fingerprint, if that names one."""
        target, transport = self._target, protocol.transport
        if transport is None or transport.is_closing():
            protocol.close()
            raise failure(target, "it has closed the connection")
        presented = hashlib.sha256(transport.get_extra_info("ssl_object").getpeercert(binary_form=True) or b"").hexdigest()
        if target.fingerprint and presented != target.fingerprint:
            protocol.close()
            raise failure(
                target,
                f"its certificate has the fingerprint {presented}, not {target.fingerprint}",
                "if the BMC really has this certificate, write its fingerprint into the host's entry bmc",
                TerminalError,
            )


def _tls_context(target: BmcTarget) -> ssl.SSLContext:
    """Return settings that trust only the target's authorities. Without any, the fingerprint decides after the handshake."""
    remedy = "give the host's entry bmc a CA certificate in PEM format, or a fingerprint"
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if target.legacy_ciphers:
        context.set_ciphers("HIGH:!aNULL:!PSK:!SRP:@SECLEVEL=1")
    if target.ca:
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # the authority may be an intermediate one
        try:
            context.load_verify_locations(cadata=target.ca)
        except (ssl.SSLError, ValueError, TypeError) as error:
            raise failure(target, "the CA given for it is not a certificate", remedy, TerminalError) from error
    elif target.fingerprint:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    else:
        raise failure(target, "nothing tells which certificate to trust", remedy, TerminalError)
    return context


def _not_connected(target: BmcTarget, error: BaseException) -> SealError:
    if isinstance(error, LocalAddressBlocked):
        return failure(target, "the operator connects to no local or link-local address", CHECK_ENTRY, TerminalError)
    if isinstance(error, ssl.SSLCertVerificationError):
        remedy = "name the CA that signed it and an address that it is valid for, or its fingerprint, in the host's entry bmc"
        return failure(target, f"its certificate is not trusted: {error.verify_message}", remedy, TerminalError)
    if isinstance(error, ssl.SSLError) and str(error.reason).endswith(_CIPHER_ERRORS):
        remedy = "update its firmware, or enable newer ciphers in it" if target.legacy_ciphers else _TRY_LEGACY
        return failure(target, f"it has no TLS cipher in common with SealCluster ({error.reason})", remedy, TerminalError)
    if isinstance(error, ConnectionResetError) and not target.legacy_ciphers:  # some servers hang up without an alert
        return failure(target, "it has ended the TLS handshake, perhaps with no cipher in common", f"if that lasts, {_TRY_LEGACY}")
    if isinstance(error, ssl.SSLError):
        return failure(target, f"the TLS handshake on port {target.port} failed ({error.reason})", f"{CHECK_ENTRY}; only HTTPS is used")
    return failure(target, f"no connection to port {target.port}: {str(error) or type(error).__name__}", CHECK_ENTRY)
