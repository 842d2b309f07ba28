"""A control-plane host with a real registry, and a worker: their timers run when a test says so."""

import contextlib
import os
import socket
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import bcrypt
import yaml

from backup_files import records
from sealab.gobuild import binaries
from sealab.plane.ports import free_port
from sealcluster.core import paths
from sealcluster.core.ops import CopyFetch, Program, SetSafeguards, SnapshotSchedule
from sealcluster.core.ports import PKI
from sealcluster.host.scripts import program
from sealcluster.pki.backup_key import backup_keys, timer_keys
from sealcluster.pki.registry import PullKeys, pull_keys
from sealcluster.rules.etcd.copies_by_hosts import offer_with
from sealcluster.rules.etcd.snapshots import TIMER_JOB
from sshkit.sandbox import Sandbox, wait_for

RECORDS = records(cluster_id="c1")
TREE = paths.registry_tree("demo")
KEY_OF_CA = "-----BEGIN PRIVATE KEY-----\nonly the source of other keys\n-----END PRIVATE KEY-----\n"
DOMAIN = "sealos.hub"
VERSION = "v1.34.4"
SCHEDULE = SnapshotSchedule("c1", "first", interval=1 << 40, tick=600, offset=0, version=VERSION, keep=1, offers_all=True)
"""No snapshot is ever due, so the timer only offers those that `Timers.snapshot` makes up."""


def offering(pki: PKI = RECORDS.pki, series: tuple[int, ...] = (0,)) -> SetSafeguards:
    """The safeguards of the control-plane host of a cluster with these keys."""
    return SetSafeguards("", SCHEDULE, offer_with(replace(RECORDS, pki=pki), series))


def install(box: Sandbox, op: SetSafeguards) -> None:
    """Write the files of this operation, so that its script works below the host's root."""
    for path, _, content in op.inputs().placed or ():
        file = box.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        text = program(content.name, {**content.values, "R": str(box.root)}) if isinstance(content, Program) else content
        file.write_bytes(text.encode() if isinstance(text, str) else text)
    (box.state / "owner").write_text("c1 demo\n")
    (box.state / "journal").touch()


@dataclass
class Timers:
    """The two hosts."""

    first: Sandbox
    worker: Sandbox
    fetch: CopyFetch

    def snapshot(self, time: int, revision: int, content: bytes = b"etcd" * 1000, blocks: int = 1, step: str = TIMER_JOB) -> None:
        """Give the control-plane host a snapshot that this step of its journal has taken."""
        folder = self.first.state / "snapshots"
        folder.mkdir(exist_ok=True)
        number = len(list(folder.glob("*.proof"))) + 1
        with (folder / f"{number}.db").open("wb") as file:
            for _ in range(blocks):
                file.write(content)
        (folder / f"{number}.proof").write_text(f"{time} {revision} {len(content) * blocks} {VERSION}\n")
        self.note(f"done {step}")

    def note(self, *entries: str) -> None:
        """Append to the journal of the control-plane host. Each entry is a state and a step."""
        with (self.first.state / "journal").open("a") as journal:
            journal.writelines(f"j1 1000 {entry} x 1 0 .\n" for entry in entries)

    def tick(self, box: Sandbox, *prefix: str) -> subprocess.CompletedProcess[str]:
        """Run the host's service as systemd would."""
        unit = (box.root / "etc/systemd/system/sealcluster-snapshot.service").read_text()
        shell, script = unit.partition("ExecStart=")[2].split()[:2]
        command = [*prefix, shell, f"{box.root}{script}"]
        return subprocess.run(command, env={"PATH": box.layout.path}, capture_output=True, text=True, check=False)

    def renew(self, time: int, revision: int) -> None:
        """Let a snapshot go through both timers."""
        self.snapshot(time, revision)
        for box in (self.first, self.worker):
            done = self.tick(box)
            assert done.returncode == 0, done.stdout + done.stderr

    def copies(self) -> list[Path]:
        """All files among the worker's backups."""
        return sorted((self.worker.state / "backups").glob("*"))

    def blobs(self) -> list[Path]:
        """The content of the registry, the largest last."""
        return sorted((self.first.root / TREE.lstrip("/")).rglob("data"), key=lambda path: path.stat().st_size)


@contextlib.contextmanager
def timers(home: Path, *, tls: bool = True) -> Iterator[Timers]:
    """Start the registry, as recipe 5 does or as earlier ones and sealos do, and set both timers."""
    first, worker, port = Sandbox(home / "m1"), Sandbox(home / "w1"), free_port()
    keys, key = pull_keys(("", KEY_OF_CA), DOMAIN)[0], backup_keys(RECORDS.pki)[0]
    login = f"{keys.user}:{keys.password}"
    fetch = CopyFetch("c1", ("127.0.0.1",), DOMAIN, port, key.id, timer_keys(key).verifier_pem, 2, (), 0, "" if tls else login)
    for box in (first, worker):
        box.tool("df", "#!/bin/sh\necho disk 100000000 1 90000000 1% /\n")
    first.tool("renice", "#!/bin/sh\n")  # on a busy machine, the lowest priority takes minutes
    install(first, offering())
    install(worker, SetSafeguards(fetch=fetch))
    if tls:
        (worker.root / paths.REGISTRY_ACCESS.lstrip("/")).mkdir()
        for path, text in ((paths.REGISTRY_CA, keys.authority), (paths.REGISTRY_LOGIN, f"{login}\n"), (paths.REGISTRY_PORT, f"{port}\n")):
            (worker.root / path.lstrip("/")).write_text(text)
    with _registry(home, first.root / TREE.lstrip("/"), port, keys, tls=tls):
        yield Timers(first, worker, fetch)


@contextlib.contextmanager
def _registry(home: Path, tree: Path, port: int, keys: PullKeys, *, tls: bool) -> Iterator[None]:
    (tree / "docker/registry/v2").mkdir(parents=True)
    (home / "server.pem").write_text(keys.server)
    (home / "htpasswd").write_text(f"{keys.user}:{bcrypt.hashpw(keys.password.encode(), bcrypt.gensalt(4)).decode()}\n")
    http = {"addr": f"127.0.0.1:{port}"} | ({"tls": dict.fromkeys(("certificate", "key"), str(home / "server.pem"))} if tls else {})
    storage = {"filesystem": {"rootdirectory": str(tree)}} | ({} if tls else {"cache": {"blobdescriptor": "inmemory"}})
    auth = {"htpasswd": {"realm": DOMAIN, "path": str(home / "htpasswd")}}
    (home / "registry.yml").write_text(yaml.safe_dump({"version": 0.1, "storage": storage, "http": http, "auth": auth}))

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    command, env = [binaries(["registry"])["registry"], "serve", home / "registry.yml"], {**os.environ, "OTEL_TRACES_EXPORTER": "none"}
    with subprocess.Popen(command, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            wait_for(listens, "the registry to listen", 60)
            yield
        finally:
            server.kill()
