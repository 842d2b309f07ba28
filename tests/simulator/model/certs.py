"""`Certs` of the model: fake certificates that hold the relevant fields as JSON."""

from __future__ import annotations

import base64
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError
from sealcluster.core.keys.renewal import renewal_time
from sealcluster.core.ports import PKI, CertificatePolicy, NodeIdentity
from sealcluster.core.rotation.authorities import certificates, in_use, keys
from sealcluster.core.rotation.service_account_keys import signing_key
from sealcluster.pki.chains import to_pem
from sealcluster.pki.custom import read_custom
from sealcluster.pki.encryption import encryption_config
from simulator.model import certificate_texts, expiry
from simulator.model.timing import Timing

_ISSUER = {
    "front-proxy-client": "proxy",
    "apiserver-etcd-client": "etcd",
    "etcd/server": "etcd",
    "etcd/peer": "etcd",
    "etcd/healthcheck-client": "etcd",
}


def _custom_fields(name: str, custom: Mapping[str, tuple[str, str]] | None) -> dict[str, object]:
    """What the model's certificate says of a user's real CA."""
    if not custom or name not in custom:
        return {}
    chain = read_custom(name, custom[name]).chain
    return {"chain": to_pem(chain), "expires": min(each.not_valid_after_utc.timestamp() for each in chain)}


@lru_cache(256)
def _signing_ca(pair: tuple[str, str]) -> dict[str, Any]:
    try:
        return certificate_texts.read(certificates(pair)[len(keys(pair)) - 1])
    except (ValueError, IndexError):
        raise TerminalError("reading a CA: tls.crt is not a PEM CA certificate", reason=Reason.PKI_INVALID) from None


def _end_of_issuer(pki: PKI, name: str) -> float:
    """When the CA of this leaf certificate ends. Only a user's CA ever does."""
    return float(_signing_ca(getattr(pki, _ISSUER.get(name, "ca"))).get("expires", "inf"))


class ModelCerts:
    """Creates certificate authorities and signs requests. `created` counts the PKIs it made."""

    def __init__(self, timing: Timing) -> None:
        self._random = timing.generator("certs")
        self.created = 0

    async def create(self, policy: CertificatePolicy, custom: Mapping[str, tuple[str, str]] | None = None) -> PKI:
        """Create certificate authorities."""
        self.created += 1
        serial = self._random.getrandbits(64)

        def pair(name: str) -> tuple[str, str]:
            public = certificate_texts.write("CERTIFICATE", ca=name, serial=serial, **_custom_fields(name, custom))
            return public, certificate_texts.write("PRIVATE KEY", ca=name, serial=serial)

        password, key = self.registry_password(), base64.b64encode(self._random.randbytes(32)).decode()
        return PKI(pair("ca"), pair("etcd"), pair("proxy"), pair("sa"), password, encryption_config(key))

    async def add_successors(self, pki: PKI, policy: CertificatePolicy, custom: Mapping[str, tuple[str, str]] | None = None) -> PKI:
        """Create new certificate authorities beside the present ones."""
        serial = self._random.getrandbits(64)

        def beside(name: str, pair: tuple[str, str]) -> tuple[str, str]:
            former = in_use(pair)
            new = certificate_texts.write("CERTIFICATE", ca=name, serial=serial, **_custom_fields(name, custom))
            link = certificate_texts.write("CERTIFICATE", ca=name, serial=serial, former=certificate_texts.identity(former[0]))
            return former[0] + new + link, former[1] + certificate_texts.write("PRIVATE KEY", ca=name, serial=serial)

        return replace(pki, ca=beside("ca", pki.ca), etcd=beside("etcd", pki.etcd), proxy=beside("proxy", pki.proxy))

    def custom_chains(self, pki: PKI) -> dict[str, str]:
        """The real certificates of the signing CAs that a user has supplied."""
        signing = {name: _signing_ca(getattr(pki, name)) for name in ("ca", "etcd", "proxy")}
        return {name: content["chain"] for name, content in signing.items() if "chain" in content}

    def succeeds(self, pair: tuple[str, str], certificate: str) -> bool:
        """True if the CA with this certificate has signed the link of this CA."""
        return certificate_texts.read(certificates(pair)[-1]).get("former") == certificate_texts.identity(certificate)

    async def service_account_key(self) -> tuple[str, str]:
        """Create a key pair for tokens."""
        serial = self._random.getrandbits(64)
        return certificate_texts.write("PUBLIC KEY", serial=serial), certificate_texts.write("PRIVATE KEY", serial=serial)

    def token_key_id(self, pki: PKI) -> str:
        """The ID of the first private key."""
        return certificate_texts.key_ids(pki.sa[1])[0]

    def registry_password(self) -> str:
        """A random password."""
        return f"{self._random.getrandbits(96):024x}"

    def encryption_key(self) -> str:
        """A random key for the encryption of Secrets."""
        return base64.b64encode(self._random.randbytes(32)).decode()

    async def sign_kubelet(
        self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, requests: Mapping[str, str], now: float
    ) -> dict[str, str]:
        """Sign the requests of a kubelet."""
        validity = {"begins": now, "expires": min(now + policy.validity_seconds, _end_of_issuer(pki, "client"))}
        return {
            name: certificate_texts.write("CERTIFICATE", name=name, node=node.name, **self._signature(pki, name), **validity)
            for name in requests
        }

    def _names(self, node: NodeIdentity) -> tuple[str, ...]:
        more = (("kubelet.conf", node.new), ("super-admin.conf", node.super_admin))
        return (*certificate_texts.LEAVES, *(name for name, needed in more if needed))

    @staticmethod
    def _sans(node: NodeIdentity, name: str) -> set[str]:
        more = {"apiserver": node.sans, "etcd/server": node.etcd_server_sans, "etcd/peer": node.etcd_peer_sans}
        return {node.name, node.address, *more[name]} if name in more else set()

    def renewals(self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, found: Mapping[str, str]) -> dict[str, float]:
        """When each of these certificates is to be renewed. Those that end with their CA are left out."""
        times = {name: self._renewal(found[name], _end_of_issuer(pki, name)) for name in self._names(node) if name in found}
        return {name: time for name, time in times.items() if time is not None}

    def is_of_other_authority(self, pki: PKI, pem: str) -> bool:
        """True if the CA that signs now has not signed this certificate."""
        return bool(certificate_texts.read(pem)["issuer"] != self._signature(pki, "client")["issuer"])

    def is_premature(self, pki: PKI, pem: str, now: float) -> bool:
        """True if the certificate begins later. The model's CAs have no beginning."""
        return expiry.beginning(pem) > now

    def kubeconfig_renewal(self, pki: PKI, text: str, now: float) -> float | None:
        """The same for the client certificate in an admin kubeconfig."""
        content = certificate_texts.read(text[text.index("-----BEGIN") :])
        if content["issuer"] != self._signature(pki, "admin.conf")["issuer"] or certificate_texts.identity(in_use(pki.ca)[0]) not in text:
            return 0.0
        if self.is_premature(pki, text[text.index("-----BEGIN") :], now):
            return 0.0
        return self._renewal(text[text.index("-----BEGIN") :], _end_of_issuer(pki, "admin.conf"))

    @staticmethod
    def _renewal(pem: str, authority_ends: float) -> float | None:
        content = certificate_texts.read(pem)
        return renewal_time(content["begins"], content["expires"], authority_ends)

    def missing(self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, found: Mapping[str, str], now: float) -> tuple[str, ...]:
        """Names of certificates that are absent, expired, issued by another CA, or lack a subject alternative name."""
        return tuple(name for name in self._names(node) if not self._good(pki, node, name, found.get(name), now))

    def _good(self, pki: PKI, node: NodeIdentity, name: str, pem: str | None, now: float) -> bool:
        if pem is None:
            return False
        content = certificate_texts.read(pem)
        right = content["issuer"] == self._signature(pki, name)["issuer"] and content["expires"] > now
        return right and self._sans(node, name) <= set(content["sans"])

    @staticmethod
    @lru_cache(256)
    def _signature(pki: PKI, name: str) -> dict[str, str]:
        """The CA that signs now, and the former one that the link leads to."""
        pair: tuple[str, str] = getattr(pki, _ISSUER.get(name, "ca"))
        if len(certificates(pair)) == 1:
            return {"issuer": certificate_texts.identity(pair[0]), "link": ""}
        serial = certificate_texts.read(keys(pair)[-1])["serial"]
        own = [text for text in certificates(pair) if certificate_texts.read(text)["serial"] == serial]
        return {"issuer": certificate_texts.identity(own[0]), "link": certificate_texts.read(own[1])["former"] if len(own) > 1 else ""}

    async def sign(
        self, pki: PKI, node: NodeIdentity, policy: CertificatePolicy, requests: Mapping[str, str], now: float
    ) -> dict[str, str]:
        """Sign the requests for certificates that this node needs."""
        signed = {}
        for name in self._names(node):
            if name not in requests:
                continue
            request = certificate_texts.read(requests[name])
            signed[name] = certificate_texts.write(
                "CERTIFICATE",
                name=name,
                node=node.name,
                key=request["key"],
                **self._signature(pki, name),
                sans=sorted(self._sans(node, name)),
                begins=now,
                expires=min(now + policy.validity_seconds, _end_of_issuer(pki, name)),
            )
        return signed

    def expiry(self, pem: str) -> float:
        """Expiry as Unix time in seconds."""
        return float(certificate_texts.read(pem).get("expires", "inf"))

    def names(self, pem: str) -> tuple[str, ...]:
        """Subject alternative names."""
        return tuple(certificate_texts.read(pem)["sans"]) if pem else ()

    def covers(self, pem: str, issuer: str, names: Sequence[str]) -> bool:
        """True if this CA issued the certificate and it contains all these names."""
        content = certificate_texts.read(pem)
        return bool(certificate_texts.identity(issuer) in (content["issuer"], content["link"]) and set(names) <= set(content["sans"]))

    def verify(self, pki: PKI) -> None:
        """Raise ValueError if a key is missing."""
        for text in (*in_use(pki.ca), *in_use(pki.etcd), *in_use(pki.proxy), signing_key(pki.sa)):
            certificate_texts.read(text)

    def ca_hash(self, pki: PKI) -> str:
        """CA hash that kubeadm's discovery compares."""
        return certificate_texts.ca_hash(in_use(pki.ca)[0])

    def kubeconfig(self, pki: PKI, name: str, address: str, port: int, domain: str, policy: CertificatePolicy, now: float) -> str:
        client = certificate_texts.write(
            "CERTIFICATE",
            name=name,
            **self._signature(pki, "admin.conf"),
            begins=now,
            expires=min(now + policy.validity_seconds, _end_of_issuer(pki, "admin.conf")),
            sans=[],
        )
        trusted = certificate_texts.identity(in_use(pki.ca)[0])
        return f"cluster: {name}\nserver: https://{address}:{port}\ntls-server-name: {domain}\ntrusted: {trusted}\n{client}"
