"""The user's own key files and agent, which only the command line uses."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from enum import StrEnum

from sealcluster.core.digest import digest

NO_AGENT = "none"
AGENT = "ssh-agent"
IDENTITY = "ssh-identity"
ORIGIN = "ssh-key-origin"
OF_THIS_COMPUTER = (AGENT, IDENTITY, ORIGIN)
"""Keys of a Secret that name the user's agent and key files, and tell how its key came there. The cluster has no say in them."""


class KeyOrigin(StrEnum):
    """How a private key came into a Secret of the state directory."""

    NAMED = "named"
    """By an option or a manifest."""
    FOUND = "found"
    """As a default key, or through ~/.ssh/config."""


def with_origin(data: Mapping[str, str], origin: KeyOrigin | None) -> dict[str, str]:
    """Returns the data of a Secret with a note of how its key came there. The note names the key, so it does not hold for a successor."""
    rest = {name: text for name, text in data.items() if name != ORIGIN}
    key = data.get("ssh-privatekey")
    return {**rest, ORIGIN: f"{origin} {digest(key)}"} if key and origin else rest


def origin_of(data: Mapping[str, str]) -> KeyOrigin | None:
    """Returns what `with_origin` has noted; None for a key from the cluster or from a release that kept no notes."""
    return next((origin for origin in KeyOrigin if data.get(ORIGIN) == f"{origin} {digest(data.get('ssh-privatekey', ''))}"), None)


@dataclass(frozen=True, slots=True)
class Identity:
    """What `ssh` would log in with. The files are read at each login, because certificates are often renewed daily."""

    keys: tuple[str, ...] = ()
    """Paths of private keys, or of public ones that select a key of the agent."""
    certificates: tuple[str, ...] = ()
    """Paths of user certificates."""
    only: bool = False
    """True if other keys of the agent must not be offered."""
    agent: str = ""
    """Path of the agent's socket, or NO_AGENT. Empty: $SSH_AUTH_SOCK."""

    def socket(self, usual: str) -> str:
        """Returns the path of the agent's socket; empty if there is no agent. `usual`: the value of $SSH_AUTH_SOCK."""
        return "" if self.agent == NO_AGENT else self.agent or usual

    def dumps(self) -> str:
        """Returns the identity as JSON."""
        return json.dumps(asdict(self))

    @classmethod
    def loads(cls, text: str) -> Identity:
        """Reads what `dumps` has written. Raises ValueError."""
        match json.loads(text):
            case {"keys": list(keys), "certificates": list(certificates), "only": bool(only), "agent": str(agent)}:
                return cls(tuple(map(str, keys)), tuple(map(str, certificates)), only, agent)
        raise ValueError("it is no list of key files")
