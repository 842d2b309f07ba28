"""SSH settings of the cluster, and settings of single hosts that override them field by field."""

from enum import StrEnum
from typing import Annotated

from pydantic import Field

from sealcluster.api.base import ApiModel
from sealcluster.api.messages import matching
from sealcluster.api.references import KeyRef, SecretRef
from sealcluster.api.scalars import DnsName, Port

MAX_JUMPS = 8
"""Most jump hosts on the way to one host."""

UserName = Annotated[
    str,
    matching(
        r"^[a-zA-Z0-9_][-a-zA-Z0-9_.@]*\$?$",
        "must be a login name: letters, digits and '_', and after the first character also '-', '.' and '@'",
        max_length=128,
    ),
]
"""Login name on a host."""


class HostKeyPolicy(StrEnum):
    """Whether to accept an unknown host key. Both policies refuse a changed key."""

    STRICT = "Strict"
    TRUST_ON_FIRST_USE = "TrustOnFirstUse"


class BecomeMethod(StrEnum):
    """How to become root after login."""

    AUTO = "Auto"
    SUDO = "Sudo"
    NONE = "None"


class HostKeys(ApiModel):
    """How host keys are verified. Verification cannot be turned off."""

    policy: HostKeyPolicy = HostKeyPolicy.STRICT
    """Which host keys to accept. Strict: keys that knownHostsSecretRef lists, keys signed by a CA listed there, and
    keys recorded earlier. TrustOnFirstUse: also the key that a new host shows on the first connection, which is then recorded. Both
    refuse a changed key."""

    known_hosts_secret_ref: KeyRef | None = None
    """Key of a Secret with host keys in OpenSSH's known_hosts format. @cert-authority lines are supported."""


class Become(ApiModel):
    """How the login user becomes root."""

    method: BecomeMethod = BecomeMethod.AUTO
    """How to become root. Auto: with sudo, unless the user is root. Sudo: always with sudo. None: not at all, so the user must be root.
    If sudo asks for a password, SealCluster uses the key become-password of the credentials Secret, or else its key password."""


class JumpHost(ApiModel):
    """SSH jump host. Its host key is verified like those of the hosts."""

    address: DnsName
    """IPv4 address or DNS name of the jump host."""

    port: Port = 22
    """Port of the SSH server on the jump host."""

    user: UserName = "root"
    """Login name on the jump host."""

    credentials_secret_ref: SecretRef | None = None
    """Secret with the credentials for the jump host, with the same keys as spec.ssh.credentialsSecretRef. Default: the credentials of the
    host behind it."""


class Bastion(JumpHost):
    """SSH jump host that connects to the hosts. Its host key is verified like those of the hosts."""

    via: Annotated[tuple[JumpHost, ...], Field(max_length=MAX_JUMPS - 1)] | None = None
    """Jump hosts through which this one is reached, in the order of ssh's ProxyJump: SealCluster connects to the first one directly."""


def jump_hosts(bastion: Bastion | None) -> tuple[JumpHost, ...]:
    """Returns all jump hosts on the way to a host, in the order in which they are passed."""
    return () if bastion is None else (*(bastion.via or ()), bastion)


class SSHSettings(ApiModel):
    """SSH settings of all hosts. A host can override them."""

    user: UserName = "root"
    """Login name on the hosts."""

    port: Port = 22
    """Port of the SSH servers on the hosts."""

    credentials_secret_ref: SecretRef | None = None
    """Secret with the login credentials: the key ssh-privatekey (with passphrase and ssh-certificate if needed), the key password, or both.
    The key become-password holds the password for sudo if it differs. The operator requires this field; the CLI can use your own SSH
    keys instead."""

    host_keys: HostKeys = HostKeys()
    """How host keys are verified."""

    become: Become = Become()
    """How the login user becomes root."""

    bastion: Bastion | None = None
    """Jump host through which SealCluster connects to the hosts. Default: a direct connection."""


class HostKeysOverride(ApiModel):
    """Host-key settings of one host."""

    policy: HostKeyPolicy | None = None
    """Overrides spec.ssh.hostKeys.policy for this host."""

    known_hosts_secret_ref: KeyRef | None = None
    """Overrides spec.ssh.hostKeys.knownHostsSecretRef for this host."""


class BecomeOverride(ApiModel):
    """How the login user becomes root on one host."""

    method: BecomeMethod | None = None
    """Overrides spec.ssh.become.method for this host."""


class SSHOverride(ApiModel):
    """SSH settings of one host. Absent fields are taken from spec.ssh. The port is the field port of the host."""

    user: UserName | None = None
    """Overrides spec.ssh.user for this host."""

    credentials_secret_ref: SecretRef | None = None
    """Overrides spec.ssh.credentialsSecretRef for this host."""

    host_keys: HostKeysOverride | None = None
    """Overrides single fields of spec.ssh.hostKeys for this host."""

    become: BecomeOverride | None = None
    """Overrides single fields of spec.ssh.become for this host."""

    bastion: Bastion | None = None
    """Replaces all of spec.ssh.bastion for this host."""


def effective_ssh(common: SSHSettings, override: SSHOverride | None, port: int | None) -> SSHSettings:
    """Returns the SSH settings of one host: `common`, overridden field by field."""
    own = override or SSHOverride()
    keys = own.host_keys or HostKeysOverride()
    become = own.become or BecomeOverride()
    return SSHSettings(
        user=own.user or common.user,
        port=port or common.port,
        credentials_secret_ref=own.credentials_secret_ref or common.credentials_secret_ref,
        host_keys=HostKeys(
            policy=keys.policy or common.host_keys.policy,
            known_hosts_secret_ref=keys.known_hosts_secret_ref or common.host_keys.known_hosts_secret_ref,
        ),
        become=Become(method=become.method or common.become.method),
        bastion=own.bastion or common.bastion,
    )
