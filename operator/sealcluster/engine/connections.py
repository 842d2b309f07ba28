"""How to reach each host: by the spec or, for a removed host, by its inventory entry; with credentials and accepted host keys."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import replace
from typing import Generic, Protocol, TypeVar

from sealcluster.api import BecomeMethod, Host, SealClusterSpec, SSHSettings
from sealcluster.api import HostKeyPolicy as Policy
from sealcluster.api.ssh import effective_ssh, jump_hosts
from sealcluster.core.errors import HostKeyMismatch, SealError, TransientError
from sealcluster.core.ports import Bastion, Credentials, HostKeyPolicy, HostTarget, Management
from sealcluster.core.state import FirstKey, InventoryEntry, StateRecord
from sealcluster.engine.async_utils import monotonic
from sealcluster.engine.ports import Desired
from sealcluster.render.fingerprint import fingerprint

CACHE_SECONDS = 5.0

K = TypeVar("K")
V = TypeVar("V")


class SecretCache:
    """Caches `Management.credentials` and `.text` for a few seconds, errors too: 2,000 hosts that share a Secret read it once.

    While the management API does not answer, the last values stay: hosts can be reached without it.
    """

    def __init__(self, management: Management) -> None:
        self._credentials = _Cache[str, Credentials](management.credentials)
        self._texts = _Cache[tuple[str, str, str], str](lambda place: management.text(*place))

    async def credentials(self, reference: str) -> Credentials:
        """As in `Management`."""
        return await self._credentials.get(reference)

    async def text(self, kind: str, reference: str, key: str) -> str:
        """As in `Management`."""
        return await self._texts.get((kind, reference, key))

    def forget(self) -> None:
        """Read everything again at the next request."""
        self._credentials.forget()
        self._texts.forget()


class _Cache(Generic[K, V]):
    """Values that were read less than CACHE_SECONDS ago. Concurrent requests for a value share one read."""

    def __init__(self, read: Callable[[K], Awaitable[V]]) -> None:
        self._read = read
        self._known: dict[K, tuple[float, V | SealError]] = {}
        self._reading: dict[K, asyncio.Event] = {}

    async def get(self, key: K) -> V:
        """Return the value, or raise the error of its last read."""
        while (known := self._known.get(key)) is None or monotonic() - known[0] > CACHE_SECONDS:
            under_way = self._reading.get(key)
            if under_way is not None:
                await under_way.wait()  # then check again: that reader may have been cancelled
                continue
            self._reading[key] = asyncio.Event()
            try:
                self._known[key] = (monotonic(), await self._outcome(key))
            finally:
                self._reading.pop(key).set()
        if isinstance(known[1], SealError):
            raise known[1]
        return known[1]

    def forget(self) -> None:
        """Read everything again at the next request."""
        self._known = {key: (float("-inf"), value) for key, (_, value) in self._known.items()}

    async def _outcome(self, key: K) -> V | SealError:
        try:
            return await self._read(key)
        except TransientError as error:
            _, last = self._known.get(key, (0.0, error))
            return error if isinstance(last, TransientError) else last
        except SealError as error:
            return error


def _place(address: str, port: int) -> str:
    """``address:port``."""
    return f"{address}:{port}"


class FirstHostKeys:
    """Host keys that were accepted on first use and are in no inventory entry: those of unclaimed hosts and of bastions.

    They go into the state record before anything else is done, so that a restart does not trust another key on "first use".
    """

    def __init__(self, state: Callable[[], StateRecord]) -> None:
        self._state = state
        self._hosts: dict[str, FirstKey] = {}
        self._bastions: dict[str, str] = {}

    @property
    def news(self) -> bool:
        """True if a key has to be recorded."""
        return bool(self._hosts or self._bastions)

    def host(self, name: str, address: str, port: int) -> str | None:
        """The known key of an unclaimed host at this address."""
        for known in (self._state().first_keys.get(name), self._hosts.get(name)):
            if known is not None and (known.address, known.port) == (address, port):
                return known.key
        return None

    def bastion(self, address: str, port: int) -> str | None:
        """The known key of a bastion."""
        where = _place(address, port)
        return self._state().bastion_keys.get(where) or self._bastions.get(where)

    def learn(self, target: HostTarget, host_key: str, bastion_keys: Sequence[str], *, claimed: bool) -> None:
        """Remember the keys that a host and its jump hosts showed, if this was their first use. An empty key means that there was no connection."""
        first = not claimed and target.keys.trust_on_first_use and self.host(target.name, target.address, target.port) is None
        if first and host_key:
            self._hosts[target.name] = FirstKey(target.address, target.port, host_key)
        jump = target.bastion
        for key in bastion_keys:
            assert jump is not None
            if key and jump.keys.trust_on_first_use and self.bastion(jump.address, jump.port) is None:
                self._bastions[_place(jump.address, jump.port)] = key
            jump = jump.bastion

    def recorded(self, state: StateRecord, spec: SealClusterSpec) -> StateRecord:
        """The state record with the new keys, without those of hosts that left the spec. Recorded keys are never replaced."""
        waiting = {str(h.name) for h in spec.hosts} - state.inventory.keys()
        hosts = {n: k for n, k in state.first_keys.items() if n in waiting}
        for name, key in self._hosts.items():
            known = hosts.get(name)
            if name in waiting and (known is None or (known.address, known.port) != (key.address, key.port)):
                hosts[name] = key
        named = set(_bastions(spec))
        bastions = {w: k for w, k in {**self._bastions, **state.bastion_keys}.items() if w in named}
        return replace(state, first_keys=hosts, bastion_keys=bastions)

    def forget_news(self) -> None:
        """The new keys are recorded."""
        self._hosts.clear()
        self._bastions.clear()


def ssh_secrets(spec: SealClusterSpec, state: StateRecord) -> frozenset[str]:
    """Names of the Secrets that are needed to reach the hosts of the spec and of the inventory."""
    names = {entry.credentials_secret for entry in state.inventory.values()}
    for ssh in (spec.ssh, *(effective_ssh(spec.ssh, host.ssh, host.port) for host in spec.hosts if host.ssh is not None)):
        jumps = (jump.credentials_secret_ref for jump in jump_hosts(ssh.bastion))
        references = (ssh.credentials_secret_ref, ssh.host_keys.known_hosts_secret_ref, *jumps)
        names |= {str(reference.name) for reference in references if reference is not None}
    return frozenset(names - {""})


def remedy_for_swap(error: SealError, state: StateRecord, host: Host | None) -> str:
    """What to do if another host of the cluster has answered in the place of this one; empty otherwise."""
    if host is None or not isinstance(error, HostKeyMismatch):
        return ""
    for other in state.inventory.values():
        if other.name != host.name and other.host_key and fingerprint(other.host_key) == error.presented:
            return f"that is the key of {other.name}: set its address to {host.address}, and give {host.name} its own"
    return ""


def _bastions(spec: SealClusterSpec) -> Iterable[str]:
    for bastion in (spec.ssh.bastion, *(h.ssh.bastion for h in spec.hosts if h.ssh is not None)):
        for jump in jump_hosts(bastion):
            yield _place(str(jump.address), int(jump.port))


class SecretReader(Protocol):
    """The part of `Management` that this module needs."""

    async def credentials(self, reference: str) -> Credentials:
        """As in `Management`."""
        ...

    async def text(self, kind: str, reference: str, key: str) -> str:
        """As in `Management`."""
        ...


async def target(
    desired: Desired, management: SecretReader, host: Host | None, entry: InventoryEntry | None, seen: FirstHostKeys
) -> HostTarget:
    """Address, credentials and host keys for a host. Raises TerminalError SecretMissing.

    Credentials are read each time, so that a changed Secret takes effect.
    """
    common = desired.spec.ssh
    if host is not None:
        settings = effective_ssh(common, host.ssh, host.port)
        name, address = host.name, str(host.address)
        reference = str(settings.credentials_secret_ref.name) if settings.credentials_secret_ref else ""
    else:
        assert entry is not None
        settings = effective_ssh(common, None, entry.port)
        settings = settings.model_copy(update={"user": entry.user})
        name, address, reference = entry.name, entry.address, entry.credentials_secret
    credentials = await management.credentials(reference)
    become = settings.become.method is BecomeMethod.SUDO or (settings.become.method is BecomeMethod.AUTO and settings.user != "root")
    credentials = replace(credentials, user=str(settings.user), become=become)
    port = int(settings.port)
    keys = await _keys(settings, management, entry.host_key if entry else seen.host(str(name), address, port))
    return HostTarget(name, address, port, credentials, keys, await _bastion(settings, management, credentials, seen))


async def _keys(settings: SSHSettings, management: SecretReader, pinned: str | None) -> HostKeyPolicy:
    known = None
    if settings.host_keys.known_hosts_secret_ref is not None:
        reference = settings.host_keys.known_hosts_secret_ref
        known = await management.text("Secret", str(reference.name), str(reference.key))
    return HostKeyPolicy(settings.host_keys.policy is Policy.TRUST_ON_FIRST_USE, pinned or None, known)


async def _bastion(settings: SSHSettings, management: SecretReader, hosts_own: Credentials, seen: FirstHostKeys) -> Bastion | None:
    """The jump host next to the host, which refers to the one before it."""
    reached = None
    for jump in jump_hosts(settings.bastion):
        credentials = hosts_own
        if jump.credentials_secret_ref is not None:
            credentials = await management.credentials(str(jump.credentials_secret_ref.name))
        credentials = replace(credentials, user=str(jump.user), become=False)
        address, port = str(jump.address), int(jump.port)
        reached = Bastion(address, port, credentials, await _keys(settings, management, seen.bastion(address, port)), reached)
    return reached
