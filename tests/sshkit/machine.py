"""A sandboxed host behind a real SSH server, and the host port that reaches it."""

import contextlib
import hashlib
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

import needs
from sealcluster.core.ops import Job, Op, RunScript
from sealcluster.core.ports import Credentials, Fence, HostKeyPolicy, HostTarget
from sealcluster.host.adapter import SshHost, SshHosts
from sealcluster.host.jobs import JobTimeouts
from sshkit.any_server import ThreadedServer, start_any_server, user_name
from sshkit.sandbox import Sandbox
from sshkit.sshd import Sshd

OURS = Fence("c1", 5)


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def job(op: Op, step: str = "step", name: str = "x", timeout: float = 60) -> Job:
    return Job(step, digest(name), op, timeout)


@dataclass
class Machine:
    """A host under test: its files (`box`) and its host port (`port`)."""

    box: Sandbox
    server: Sshd | ThreadedServer
    hosts: list[SshHosts] = field(default_factory=list)

    @property
    def sshd(self) -> Sshd:
        """OpenSSH's server, for tests that look into it or disturb it."""
        needs.use("sshd", "OpenSSH's server")
        assert isinstance(self.server, Sshd)
        return self.server

    @property
    def target(self) -> HostTarget:
        credentials = Credentials(user=user_name(), become=False, private_key=self.server.user_key)
        return HostTarget("m1", "127.0.0.1", self.server.port, credentials, HostKeyPolicy(True))

    def port(self, timeouts: JobTimeouts | None = None) -> SshHost:
        """A host port with its own connections, like that of another operator process."""
        hosts = SshHosts(layout=self.box.layout, timeouts=timeouts or JobTimeouts(poll=5, reconnect=10, pause=0.05))
        self.hosts.append(hosts)
        port = hosts.host(self.target)
        assert isinstance(port, SshHost)
        return port

    def shell(self, text: str) -> RunScript:
        """An operation that runs this bash script below the host's root."""
        (self.box.root / "work").mkdir(exist_ok=True)
        (self.box.root / "work/script").write_text(text)
        return RunScript("/work", "script")

    def file(self, path: str) -> Path:
        return self.box.root / path.lstrip("/")

    def own(self) -> None:
        """Claim the host, because an unclaimed one accepts no other jobs."""
        self.box.state.mkdir(parents=True, exist_ok=True, mode=0o700)
        (self.box.state / "owner").write_text("c1 m1\n")

    def free(self) -> None:
        """Release the host."""
        (self.box.state / "owner").unlink()

    async def close(self) -> None:
        for hosts in self.hosts:
            await hosts.close()


@contextlib.contextmanager
def machine(home: Path) -> Iterator[Machine]:
    """Start a host. The caller closes its ports."""
    made = Machine(Sandbox(home), start_any_server(home / "sshd"))
    made.own()
    try:
        yield made
    finally:
        made.box.power_off()
        made.server.stop()
