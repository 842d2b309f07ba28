"""Types the printed commands: those of kubectl change the manifest or its annotations, and the others run the real command line.

A command reads its options, observes the hosts and makes its checks as it does for a user. Where it would start the engine, the
scenario's manager does that with the same request, so that all invariants are checked. A command configures the log of its process,
so use this only in a fork.
"""

from __future__ import annotations

import asyncio
import json
import queue
import re
import shlex
import tempfile
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from concurrent.futures import Future
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any, NoReturn
from unittest import mock

import yaml
from typer.testing import CliRunner, Result

from sealcluster.api import RETRY_ANNOTATION, parse
from sealcluster.api.subnets import with_subnets
from sealcluster.cli import reconcile
from sealcluster.cli.main import app
from sealcluster.cli.state.records import Records
from sealcluster.core.ports import Management
from sealcluster.core.state import StateRecord
from sealcluster.engine.ports import Desired, Ports
from simulator.clock import VirtualClock
from simulator.day_two.administrator import Administrator
from simulator.model.host import ModelHosts
from simulator.simulation import Simulation


class _EngineStarts(BaseException):
    """Ends a command at the moment at which it has accepted the request."""

    def __init__(self, desired: Desired) -> None:
        self.desired = desired


def _hand_over(desired: Desired, *_arguments: object, **_options: object) -> NoReturn:
    raise _EngineStarts(desired)


class _Environment:
    """The world of one command. The command blocks, so it has a thread, which takes turns with the scenario's loop."""

    def __init__(self, sim: Simulation) -> None:
        self._sim, self._now = sim, sim.model.now()
        self._calls: queue.Queue[tuple[Awaitable[Any], Future[Any]] | None] = queue.Queue()

    async def serve(self, command: Callable[[], Result]) -> Result:
        """Run the command, and await what it passes to `run`."""
        ended: Future[Result] = Future()
        thread = threading.Thread(target=self._run_command, args=(command, ended), daemon=True)
        thread.start()
        while (call := self._calls.get()) is not None:
            work, answer = call
            outcome: object = (await asyncio.gather(work, return_exceptions=True))[0]
            self._now = self._sim.model.now()
            if isinstance(outcome, BaseException):
                answer.set_exception(outcome)
            else:
                answer.set_result(outcome)
        thread.join()
        return ended.result()

    def _run_command(self, command: Callable[[], Result], ended: Future[Result]) -> None:
        try:
            ended.set_result(command())
        except BaseException as error:  # noqa: BLE001 - `serve` raises it
            ended.set_exception(error)
        self._calls.put(None)

    def run(self, work: Awaitable[Any]) -> Any:
        answer: Future[Any] = Future()
        self._calls.put((work, answer))
        return answer.result()

    def now(self) -> float:
        return self._now

    @asynccontextmanager
    async def connect(self, _root: Path, _settings: object) -> AsyncIterator[_Environment]:
        yield self

    def ports(self, management: Management) -> Ports:
        sim = self._sim
        return Ports(
            hosts=ModelHosts(sim.model),
            images=sim.images,
            certs=sim.certs,
            management=management,
            workloads=sim.workloads,
            backups=sim.store,
            bmcs=sim.bmcs,
            clock=VirtualClock(),
            random=sim.random.random,
            token=str,
            new_id=str,
        )


async def type_steps(admin: Administrator, steps: Sequence[str]) -> None:
    """Do these steps of a remedy. Raises AssertionError if one is refused, or is nothing that a person could type."""
    output = ""
    for step in steps:
        if step.startswith("kubectl "):
            _kubectl(admin, shlex.split(step))
        elif step.startswith("sealcluster take-back "):
            await admin.manager.take_back()
        elif step.startswith("sealcluster "):
            piped = re.sub(r"-f \S+\.yaml", "-f -", step.partition(" > ")[0])
            output = await _sealcluster(admin, shlex.split(piped)[1:], output)
        elif found := re.fullmatch(r"delete (\S+) in that file", step):
            manifest = yaml.safe_load(output)
            manifest["spec"]["hosts"] = [host for host in manifest["spec"]["hosts"] if host["name"] != found[1]]
            output = json.dumps(manifest)
        elif found := re.fullmatch(r'add the annotation (\S+): "(\S+)" to the SealCluster, and apply it again', step):
            await _sealcluster(admin, ["apply", "-f", "-"], json.dumps(_manifest(admin, annotations={found[1]: found[2]})))
        elif step == "create it again":  # the ending checks that the deletion leaves what a creation needs: clean machines, and no records
            assert admin.manager.deleting, "the cluster still exists"
        else:
            raise AssertionError(f"nobody can type {step!r}")


def _kubectl(admin: Administrator, words: list[str]) -> None:
    assert not admin.manager.by_commands, "no operator reads what kubectl changes"
    assert (words[3], words[words.index("-n") + 1]) == (admin.sim.name, "default"), "kubectl finds no such SealCluster"
    if words[1] == "patch":
        test, removal = json.loads(words[words.index("-p") + 1])
        removed = admin.hosts.pop(int(removal["path"].rpartition("/")[2]))
        assert removed["name"] == test["value"], "the test in the patch fails"
        admin.apply()
        return
    assert "--field-manager=sealcluster" in words, "Flux would remove the annotation"
    pairs = [word for word in words[4:] if word not in ("-n", "default", "--overwrite", "--field-manager=sealcluster")]
    assert all("=" in pair for pair in pairs), f"kubectl cannot read {pairs}"
    asked = dict(pair.split("=", 1) for pair in pairs)
    assert "--overwrite" in words or asked.keys().isdisjoint(admin.manager.annotations), "kubectl needs --overwrite"
    admin.apply(asked)


async def _sealcluster(admin: Administrator, words: list[str], stdin: str) -> str:
    """Run a command on a state directory with the cluster's records, and return its output. Its question is answered with yes."""
    environment = _Environment(admin.sim)
    with tempfile.TemporaryDirectory() as root, mock.patch.object(reconcile, "converge", _hand_over):
        await _store_records(admin, Records(Path(root), admin.sim.name))
        variables = {"SEALCLUSTER_STATE": root, "HOME": root, "SSH_AUTH_SOCK": ""}

        def command() -> Result:
            result = CliRunner().invoke(app, words, stdin, variables, obj=environment)
            asks = "there is no terminal to confirm on" in result.stderr
            return CliRunner().invoke(app, [*words, "--yes"], stdin, variables, obj=environment) if asks else result

        try:
            result = await environment.serve(command)
        except _EngineStarts as start:
            kept = {host.name for host in start.desired.spec.hosts}
            admin.spec["hosts"] = [host for host in admin.hosts if host["name"] in kept]
            started, wanted = (with_subnets(spec, {}) for spec in (start.desired.spec, parse(_manifest(admin)).spec))
            assert started == wanted, "the command changes more of the spec than its hosts"
            admin.manager.deleting = start.desired.deleting
            asked = dict(start.desired.annotations)
            admin.manager.retry = asked.pop(RETRY_ANNOTATION, admin.manager.retry)
            admin.apply(asked)
            return ""
    assert result.exit_code == 0, f"the command is refused: {result.stderr or result.exception!r}"
    return result.stdout


def _manifest(admin: Administrator, **metadata: object) -> dict[str, object]:
    metadata["name"] = admin.sim.name
    return {"apiVersion": "sealcluster.io/v1alpha1", "kind": "SealCluster", "metadata": metadata, "spec": admin.spec}


async def _store_records(admin: Administrator, records: Records) -> None:
    source, target = admin.sim.management, records.management
    assert source.state is not None and source.pki is not None
    await target.save_state(StateRecord.loads(source.state), "")
    await target.create_pki(source.pki)
    for (kind, name), (data, _) in source.users.items():
        await target.put(kind, name, {key: value.decode() for key, value in data.items()})
    deletion = {"deletionTimestamp": "2027-01-01T00:00:00Z"} if admin.manager.deleting else {}
    records.store_applied(parse(_manifest(admin, **deletion)))
