"""The BMC of a host, and the automatic repair of dead and sick hosts."""

from typing import Annotated, ClassVar

from sealcluster.api.base import ApiModel, Rule
from sealcluster.api.messages import matching
from sealcluster.api.references import KeyRef, SecretRef
from sealcluster.api.scalars import DnsName, Duration, Flag, Port

Fingerprint = Annotated[
    str,
    matching(
        r"^[0-9a-fA-F]{2}(:?[0-9a-fA-F]{2}){31}$",
        "must be the SHA-256 fingerprint of a certificate: 64 hexadecimal digits, with or without colons",
        max_length=95,
    ),
]
SystemPath = Annotated[str, matching(r"^/[!-~]+$", "must be the path of a Redfish system, such as /redfish/v1/Systems/1", max_length=300)]


class Bmc(ApiModel):
    """Baseboard management controller that powers a host on and off. SealCluster speaks Redfish over HTTPS with it."""

    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(
            cel="has(self.caSecretRef) != has(self.fingerprint)",
            holds=lambda bmc: (bmc.ca_secret_ref is None) != (bmc.fingerprint is None),
            message="needs exactly one of caSecretRef and fingerprint, so that the password goes to no other server",
        ),
    )

    address: DnsName
    """IPv4 address or DNS name of the BMC, without https:// and without a path."""

    port: Port = 443
    """Port of its Redfish service."""

    credentials_secret_ref: SecretRef
    """Secret with the keys username and password. The account must be allowed to control the power."""

    ca_secret_ref: KeyRef | None = None
    """Key of a Secret with the CA certificates (PEM) that verify the BMC's certificate. The certificate must have address as a name."""

    fingerprint: Fingerprint | None = None
    """SHA-256 fingerprint of the BMC's certificate, for one that is self-signed."""

    direct: Flag | None = None
    """Whether to connect to the BMC directly although the host has a bastion. Default: through the host's bastion, if it has one."""

    system: SystemPath | None = None
    """Path of the Redfish system that is this host, such as /redfish/v1/Systems/1. Set it only if neither UUID nor serial number proves
    that: a wrong one powers off another machine. It is refused if the UUIDs contradict it."""

    legacy_ciphers: Flag | None = None
    """Whether to also accept TLS 1.2 ciphers with SHA-1 or without forward secrecy, and keys of 1024 bits, as old firmware needs."""

    @property
    def place(self) -> str:
        """Address and port, and the path of the system if the entry states one."""
        return f"{self.address}:{self.port}{(self.system or '').rstrip('/')}"


class HostRepair(ApiModel):
    """Which repairs of hosts may interrupt their pods."""

    after: Duration = "10m"
    """How long both the kubelet and the SSH server must have been silent before a host with a bmc is fenced, at least 1m. Choose more than your
    slowest host needs for a reboot. Numbers with units, such as 1h30m: y (365 days), w, d, h, m (minutes) or s."""

    rebuild: Flag | None = None
    """Whether to reboot a host that answers over SSH but cannot start pods, or to rebuild the state of its container runtime and kubelet.
    Either needs evidence that it can help, and that what runs there can come back.
    It also replaces an etcd member with damaged data. It needs no bmc. Local volumes and the Node's labels stay. Default: false."""
