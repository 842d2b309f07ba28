"""Finds leaked secrets: puts a unique word into every secret of a cluster, and collects everything that leaves the operator."""

from __future__ import annotations

import base64
import contextlib
import json
import logging
import random
import traceback
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from sealcluster.core.ops import Job
from sealcluster.core.ports import FactsQuery, Fence
from sealcluster.host.jobs import JobAttempt
from sealcluster.host.operations import recipe
from sealcluster.host.scripts import Layout, assemble
from sealcluster.kube import secret_data
from sealcluster.kube.pki_store import ENCRYPTION_KEY, STAGED, SUFFIXES
from sealcluster.pki.encryption import encryption_keys
from simulator.fake_management import PKI_NAMES
from simulator.management_plane import NAMESPACE, Plane
from simulator.model import certificate_texts
from simulator.model.certs import ModelCerts
from simulator.model.host import ModelHost

PRIVATE_KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\n{}\n-----END OPENSSH PRIVATE KEY-----\n"


def canary(name: str) -> str:
    """A unique word. Equal names give equal words."""
    return f"canary{random.Random(name).getrandbits(80):020x}"


ALLOWED = {"ssh", "pull", "given", *(f"demo-{suffix}" for suffix in ("kubeconfig", STAGED, *SUFFIXES))}
"""Secrets that may contain the words."""


class Canaries:
    """Secrets that users provide."""

    def __init__(self) -> None:
        self.words = {name: canary(name) for name in ("password", "key", "passphrase", "sudo", "pull", "config")}
        self.private_key = PRIVATE_KEY.format(self.words["key"])

    def give(self, plane: Plane) -> None:
        """Create the user's Secrets. The machines must know the same credentials."""
        plane.secret(
            "ssh",
            {
                "username": "ops",
                "password": self.words["password"],
                "ssh-privatekey": self.private_key,
                "passphrase": self.words["passphrase"],
                "become-password": self.words["sudo"],
            },
        )
        auth = base64.b64encode(f"puller:{self.words['pull']}".encode()).decode()
        plane.secret("pull", {".dockerconfigjson": json.dumps({"auths": {"registry.example": {"auth": auth}}})})
        plane.secret("given", {"text": f"key: {self.words['config']}\n"})

    def made(self, plane: Plane) -> dict[str, str]:
        """Secrets that the operator created: keys of the certificate authorities, and the registry's password."""
        found = {}
        for (plural, namespace, name), body in plane.kube.store.objects.items():
            if plural == "secrets" and namespace == NAMESPACE and name.startswith("demo-"):
                for key, value in secret_data.decode(body).items():
                    if key in ("tls.key", "password"):
                        found[f"{name}/{key}"] = value.decode()
                    elif key == ENCRYPTION_KEY:
                        (found[f"{name}/{key}"],) = encryption_keys(value.decode())
        return found


class MarkedCerts(ModelCerts):
    """Remembers all created keys, even if they were never stored. A certificate authority that lost a race must stay secret too."""

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self.keys: set[str] = set()

    async def create(self, policy: Any, **options: Any) -> Any:
        pki = await super().create(policy, **options)
        # needed because the model's keys and certificates have the same body
        pairs = {
            name: (getattr(pki, name)[0], certificate_texts.write("PRIVATE KEY", secret=canary(f"{name} {self.created}")))
            for name in PKI_NAMES
        }
        pki = replace(pki, **pairs)
        self.keys |= {pair[1] for pair in (pki.ca, pki.etcd, pki.proxy, pki.sa)} | {pki.registry_password}
        return pki


class Outlets:
    """All output of the operator, as text by location."""

    def __init__(self) -> None:
        self.seen: dict[str, set[str]] = {}
        self.jobs: list[tuple[str, Job]] = []
        self.tokens: set[str] = set()

    def add(self, where: str, text: str) -> None:
        self.seen.setdefault(where, set()).add(text)

    def leaks(self, words: dict[str, str]) -> list[str]:
        """Leaked secrets and their locations. Also finds base64 and single long lines of a secret."""
        forms = [(name, form) for name, word in words.items() for form in _forms(word)]
        return sorted(
            {f"{name} in {where}" for where, texts in self.seen.items() for text in texts for name, form in forms if form in text}
        )


def _forms(word: str) -> set[str]:
    lines = [line for line in word.splitlines() if len(line) >= 16 and not line.startswith("-----")] or [word]
    return {form for line in lines for form in (line, base64.b64encode(line.encode()).decode()[:-4])}


class _Listener(logging.Handler):
    def __init__(self, outlets: Outlets) -> None:
        super().__init__(logging.DEBUG)
        self._outlets = outlets

    def emit(self, record: logging.LogRecord) -> None:
        traceback_text = "".join(traceback.format_exception(*record.exc_info)) if record.exc_info else ""
        self._outlets.add("logs", f"{record.getMessage()} {record.args} {record.__dict__} {traceback_text}")


@contextlib.contextmanager
def listening(outlets: Outlets) -> Iterator[None]:
    """Collect all log records at DEBUG level before they are redacted, and every job that a machine receives."""
    root, handler = logging.getLogger(), _Listener(outlets)
    level, asyncssh = root.level, logging.getLogger("asyncssh").level
    root.addHandler(handler)
    root.setLevel(logging.DEBUG)
    logging.getLogger("asyncssh").setLevel(logging.DEBUG)
    run = ModelHost.run

    async def watched(self: ModelHost, job: Job, attempt: int, fence: Fence, query: FactsQuery | None = None) -> Any:
        outlets.jobs.append((self.target.name, job))
        outlets.add("what is logged of a job", repr(job))
        _command(outlets, JobAttempt(self.target.name, job, attempt, fence))
        try:
            result = await run(self, job, attempt, fence, query)
        except Exception as error:
            outlets.add("exceptions", "".join(traceback.format_exception(error)))
            raise
        outlets.add("results of jobs", f"{result.log} {result.output}")
        return result

    facts = ModelHost.facts

    async def observed(self: ModelHost, query: FactsQuery) -> Any:
        try:
            return await facts(self, query)
        except Exception as error:
            outlets.add("exceptions", "".join(traceback.format_exception(error)))
            raise

    ModelHost.run, ModelHost.facts = watched, observed  # type: ignore[method-assign]
    try:
        yield
    finally:
        ModelHost.run, ModelHost.facts = run, facts  # type: ignore[method-assign]
        root.removeHandler(handler)
        root.setLevel(level)
        logging.getLogger("asyncssh").setLevel(asyncssh)


def _command(outlets: Outlets, running: JobAttempt) -> None:
    """Collect the command that the real adapter would send for this job, and the files that would be on the host while it runs."""
    running.check()
    for earlier in running.job.preceded_by:
        _command(outlets, JobAttempt(running.host, earlier, running.number, running.fence))
    values = {**running.values(Layout()), "N": "mark", "wait": 1}
    outlets.add("argv", assemble(values, "base", "journal", "start"))
    prepared = recipe(running.job.op)
    for script in prepared.scripts:
        outlets.add("argv", assemble({}, script))
    names = [line.split(" ", 2) for line in _file(prepared, "in/files.list").splitlines()]
    for mode, number, path in names:
        if int(mode, 8) & 0o077:
            outlets.add(f"a file that others may read: {path}", _file(prepared, f"in/files/{number}"))
    env = getattr(running.job.op, "env", None) or {}
    outlets.add("environment", " ".join(f"{k}={v}" for k, v in env.items()))


def _file(prepared: Any, path: str) -> str:
    found: bytes = prepared.inputs._files.get(path, b"")
    return found.decode(errors="backslashreplace")


def machines(plane: Plane, outlets: Outlets) -> None:
    """Collect what is on the machines: files that other users than root can read, the journal, and the list of managed files."""
    for machine in plane.model.machines.values():
        for path, entry in machine.files.entries.items():
            if entry.mode & 0o077:
                outlets.add(f"{machine.name}:{path} of mode {entry.mode:04o}", entry.content.decode(errors="backslashreplace"))
        outlets.add("journal", repr(machine.journal))
        outlets.add("managed files", repr(machine.managed))
        outlets.add("owner file", repr(machine.owner))


def objects(plane: Plane, outlets: Outlets) -> None:
    """Collect everything stored in the API server that must not contain secrets, including the state record and the failure log."""
    for (plural, _, name), body in plane.kube.store.objects.items():
        if plural != "secrets":
            outlets.add(f"{plural}/{name}", json.dumps(body))
        elif name not in ALLOWED:
            outlets.add(f"Secret {name}", " ".join(v.decode(errors="replace") for v in secret_data.decode(body).values()))
        outlets.add("metadata", json.dumps(body["metadata"]))
