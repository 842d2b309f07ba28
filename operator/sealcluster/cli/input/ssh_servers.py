"""Lists the SSH servers on the way to a host, and asks what the user's `ssh` knows of their keys."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from sealcluster.api import Host, SealClusterSpec
from sealcluster.api.ssh import jump_hosts
from sealcluster.ssh.user_config import user_file

if TYPE_CHECKING:
    from sealcluster.ssh.user_known_hosts import UserKnownHosts


class Server(NamedTuple):
    """A host or a jump host."""

    address: str
    port: int
    user: str
    jump: str
    """The address of the jump host before it."""

    def known_to_user(self) -> UserKnownHosts:
        """Returns what the user's files say of it."""
        from sealcluster.ssh.user_known_hosts import look_up  # noqa: PLC0415 - asyncssh is slow to load

        return look_up(user_file(), *self)


def way_to(spec: SealClusterSpec, host: Host) -> Iterator[Server]:
    """Yields the jump hosts in the order in which they are passed, and then the host."""
    ssh, before = spec.ssh_settings(host), ""
    for jump in jump_hosts(ssh.bastion):
        yield Server(jump.address, jump.port, jump.user, before)
        before = jump.address
    yield Server(host.address, ssh.port, ssh.user, before)
