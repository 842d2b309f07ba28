"""Works out how to reach each host: its address, its credentials and the host keys to accept.

The spec describes a host. For one that has left the spec, its inventory entry does.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Generic, Protocol, TypeVar

from sealcluster.api import BecomeMethod, Host, SealClusterSpec, SSHSettings
from sealcluster.api import HostKeyPolicy as Policy
from sealcluster.api.ssh import effective_ssh, jump_hosts
from sealcluster.core.errors import HostKeyMismatch, RefusedKey, SealError, TransientError
from sealcluster.core.ports import Bastion, Credentials, HostKeyPolicy, HostTarget, Management
from sealcluster.core.state import StateRecord
from sealcluster.core.state.hosts import FirstKey, InventoryEntry
from sealcluster.engine.async_utils import SharedRead, monotonic
from sealcluster.engine.ports import Desired
from sealcluster.render.fingerprint import fingerprint

CACHE_SECONDS = 5.0

K = TypeVar("K")
V = TypeVar("V")


class SecretCache:
    """Caches `Management.credentials` and `.text` for a few seconds, errors too.

    So 2,000 hosts that share a Secret read it once. While the management API refuses or hangs, the last values stay:
    hosts can be reached without it.
    """

    def __init__(self, management: Management) -> None:
        self._credentials = _Cache[str, Credentials](management.credentials)
        self._texts = _Cache[tuple[str, str, str], str](lambda place: management.text(*place))

    async def credentials(self, reference: str) -> Credentials:
        """Return the SSH credentials in a Secret, from the cache if they are recent."""
        return await self._credentials.get(reference)

    async def text(self, kind: str, reference: str, key: str) -> str:
        """Return the text under a key of a Secret or ConfigMap, from the cache if it is recent."""
        return await self._texts.get((kind, reference, key))

    def forget(self) -> None:
        """Read everything again at the next request."""
        self._credentials.forget()
        self._texts.forget()

    def stop(self) -> None:
        """End the reads that nobody waits for any more."""
        self._credentials.stop()
        self._texts.stop()


class _Cache(Generic[K, V]):
    """Caches values for `CACHE_SECONDS`. Concurrent requests for a value share one read."""

    def __init__(self, read: Callable[[K], Awaitable[V]]) -> None:
        self._read = read
        self._known: dict[K, tuple[float, V | SealError]] = {}
        self._reading: dict[K, SharedRead] = {}

    async def get(self, key: K) -> V:
        """Return the value, or raise the error of its last read."""
        if not self._is_fresh(key):
            read = self._reading.setdefault(key, SharedRead(partial(self._refresh, key)))
            has_outcome = key in self._known and not isinstance(self._known[key][1], TransientError)
            await read(to_the_end=not has_outcome)
        _, outcome = self._known[key]
        if isinstance(outcome, SealError):
            raise outcome
        return outcome

    def _is_fresh(self, key: K) -> bool:
        """Return True if the last read of this key ended at most `CACHE_SECONDS` ago. From its start, a slow read would never count."""
        if key not in self._known:
            return False
        read_at, _ = self._known[key]
        return monotonic() - read_at <= CACHE_SECONDS

    def forget(self) -> None:
        """Read everything again at the next request."""
        self._known = {key: (float("-inf"), value) for key, (_, value) in self._known.items()}

    def stop(self) -> None:
        """End the reads that are under way."""
        for read in self._reading.values():
            read.cancel()

    async def _refresh(self, key: K) -> None:
        outcome = await self._outcome(key)
        self._known[key] = (monotonic(), outcome)

    async def _outcome(self, key: K) -> V | SealError:
        """Read a value, and return it or the error. After a transient error, the last definite outcome stays."""
        try:
            return await self._read(key)
        except TransientError as error:
            _, last = self._known.get(key, (0.0, error))
            return error if isinstance(last, TransientError) else last
        except SealError as error:
            return error


def _address_with_port(address: str, port: int) -> str:
    """Return ``address:port``, under which the key of a bastion is recorded."""
    return f"{address}:{port}"


class FirstHostKeys:
    """The keys of unclaimed hosts and of bastions that were trusted on first use. No inventory entry has them.

    They go into the state record before anything else is done, so that a restart does not trust another key on
    "first use".
    """

    def __init__(self, state: Callable[[], StateRecord]) -> None:
        self._state = state
        self._hosts: dict[str, FirstKey] = {}
        self._bastions: dict[str, str] = {}

    @property
    def has_unrecorded(self) -> bool:
        """True if a key has to be recorded."""
        return bool(self._hosts or self._bastions)

    def host(self, name: str, address: str, port: int) -> str | None:
        """Return the known key of an unclaimed host at this address, or None."""
        for known in (self._state().first_keys.get(name), self._hosts.get(name)):
            if known is not None and (known.address, known.port) == (address, port):
                return known.key
        return None

    def replaced(self, name: str) -> tuple[str, ...]:
        """Return the fingerprints of the keys that an unclaimed host had before its reinstallation."""
        known = self._state().first_keys.get(name)
        return known.replaced_keys if known else ()

    def bastion(self, address: str, port: int) -> str | None:
        """Return the known key of a bastion, or None."""
        where = _address_with_port(address, port)
        return self._state().bastion_keys.get(where) or self._bastions.get(where)

    def learn(self, target: HostTarget, host_key: str, bastion_keys: Sequence[str], *, claimed: bool, has_user: bool = False) -> None:
        """Remember the keys that a host and its jump hosts showed, if this was their first use.

        An empty key means that there was no connection. `has_user`: the user's known_hosts files may have vouched for the keys.
        Then they are remembered under any policy, because an operator that gets the cluster later has no such files.
        """
        if not claimed and (target.keys.trust_on_first_use or has_user):
            is_first_use = self.host(target.name, target.address, target.port) is None
            if is_first_use and host_key:
                self._hosts[target.name] = FirstKey(target.address, target.port, host_key)
        jump = target.bastion
        for key in bastion_keys:
            assert jump is not None
            may_trust = bool(key) and (jump.keys.trust_on_first_use or has_user)
            if may_trust and self.bastion(jump.address, jump.port) is None:
                self._bastions[_address_with_port(jump.address, jump.port)] = key
            jump = jump.bastion

    def recorded(self, state: StateRecord, spec: SealClusterSpec) -> StateRecord:
        """Return the state record with the new keys, and without those of hosts that have left the spec.

        A recorded key is never replaced by another one from the same address.
        """
        unclaimed = {str(host.name) for host in spec.hosts} - state.inventory.keys()
        host_keys = {name: key for name, key in state.first_keys.items() if name in unclaimed}
        for name, key in self._hosts.items():
            if name not in unclaimed:
                continue
            known = host_keys.get(name)
            if known is None or (known.address, known.port) != (key.address, key.port):
                host_keys[name] = key
        in_spec = set(_bastions(spec))
        all_bastion_keys = {**self._bastions, **state.bastion_keys}
        bastion_keys = {where: key for where, key in all_bastion_keys.items() if where in in_spec}
        return replace(state, first_keys=host_keys, bastion_keys=bastion_keys)

    def mark_recorded(self) -> None:
        """Forget the new keys, because the state record has them now."""
        self._hosts.clear()
        self._bastions.clear()


def ssh_secrets(spec: SealClusterSpec, state: StateRecord) -> frozenset[str]:
    """Return the names of the Secrets that are needed to reach the hosts of the spec and of the inventory."""
    names = {entry.credentials_secret for entry in state.inventory.values()}
    own_settings = [effective_ssh(spec.ssh, host.ssh, host.port) for host in spec.hosts if host.ssh is not None]
    for ssh in (spec.ssh, *own_settings):
        jumps = (jump.credentials_secret_ref for jump in jump_hosts(ssh.bastion))
        references = (ssh.credentials_secret_ref, ssh.host_keys.known_hosts_secret_ref, *jumps)
        names |= {str(reference.name) for reference in references if reference is not None}
    return frozenset(names - {""})


def remedy_for_swap(error: SealError, state: StateRecord, host: Host | None) -> str | None:
    """Return what to do if another host of the cluster has answered in the place of this one, and otherwise None."""
    if host is None or not isinstance(error, HostKeyMismatch):
        return None
    for other in state.inventory.values():
        if other.name == host.name or not other.host_key:
            continue
        if fingerprint(other.host_key) == fingerprint(error.refused.key):
            return f"that is the key of {other.name}: set its address to {host.address}, and give {host.name} its own"
    return None


def own_refused_key(error: SealError, name: str) -> RefusedKey | None:
    """Return the key that this error refuses if the host has shown it, and not its jump host."""
    return error.refused if isinstance(error, HostKeyMismatch) and error.host == name else None


def _bastions(spec: SealClusterSpec) -> Iterable[str]:
    """Yield ``address:port`` of every jump host that the spec names."""
    own_bastions = [host.ssh.bastion for host in spec.hosts if host.ssh is not None]
    for bastion in (spec.ssh.bastion, *own_bastions):
        for jump in jump_hosts(bastion):
            yield _address_with_port(str(jump.address), int(jump.port))


class SecretReader(Protocol):
    """The part of `Management` that this module needs."""

    async def credentials(self, reference: str) -> Credentials:
        """Return the SSH credentials in a Secret."""

    async def text(self, kind: str, reference: str, key: str) -> str:
        """Return the text under a key of a Secret or ConfigMap."""


async def target(
    desired: Desired, management: SecretReader, host: Host | None, entry: InventoryEntry | None, seen: FirstHostKeys
) -> HostTarget:
    """Return the address, the credentials and the accepted keys of a host. Raises TerminalError SecretMissing.

    Credentials are read each time, so that a changed Secret takes effect.
    """
    common = desired.spec.ssh
    if host is not None:
        settings = effective_ssh(common, host.ssh, host.port)
        name = host.name
        address = str(host.address)
        reference = str(settings.credentials_secret_ref.name) if settings.credentials_secret_ref else ""
    else:
        assert entry is not None
        settings = effective_ssh(common, None, entry.port)
        settings = settings.model_copy(update={"user": entry.user})
        name = entry.name
        address = entry.address
        reference = entry.credentials_secret
    credentials = await management.credentials(reference)
    credentials = replace(credentials, user=str(settings.user), become=_needs_sudo(settings))
    port = int(settings.port)
    pinned = entry.host_key if entry else seen.host(str(name), address, port)
    keys = await _host_key_policy(settings, management, pinned)
    if pinned:  # without it, ignoring a listed key would lead to trust on first use
        keys = replace(keys, replaced=entry.replaced_keys if entry else seen.replaced(name))
    bastion = await _bastion(settings, management, credentials, seen)
    return HostTarget(name, address, port, credentials, keys, bastion)


def _needs_sudo(settings: SSHSettings) -> bool:
    """Return True if commands on the host run through sudo."""
    if settings.become.method is BecomeMethod.AUTO:
        return settings.user != "root"
    return settings.become.method is BecomeMethod.SUDO


async def _host_key_policy(settings: SSHSettings, management: SecretReader, pinned: str | None) -> HostKeyPolicy:
    """Return which host keys to accept. `pinned` is the key that the host has shown before, if any."""
    known = None
    if settings.host_keys.known_hosts_secret_ref is not None:
        reference = settings.host_keys.known_hosts_secret_ref
        known = await management.text("Secret", str(reference.name), str(reference.key))
    return HostKeyPolicy(settings.host_keys.policy is Policy.TRUST_ON_FIRST_USE, pinned or None, known)


async def _bastion(
    settings: SSHSettings,
    management: SecretReader,
    host_credentials: Credentials,
    seen: FirstHostKeys,
) -> Bastion | None:
    """Return the jump host next to the host, which refers to the one before it; None without jump hosts."""
    reached = None
    for jump in jump_hosts(settings.bastion):
        credentials = host_credentials
        if jump.credentials_secret_ref is not None:
            credentials = await management.credentials(str(jump.credentials_secret_ref.name))
        credentials = replace(credentials, user=str(jump.user), become=False)
        address, port = str(jump.address), int(jump.port)
        keys = await _host_key_policy(settings, management, seen.bastion(address, port))
        reached = Bastion(address, port, credentials, keys, reached)
    return reached
