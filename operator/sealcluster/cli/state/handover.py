"""Record that a cluster was handed over to an operator. From then on, commands that change clusters refuse to change it."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from pathlib import Path

from sealcluster.api.conditions import Reason
from sealcluster.cli.state import private_files
from sealcluster.core.errors import TerminalError

FILE = "handed-over.json"


@dataclass(frozen=True, slots=True)
class Destination:
    """The SealCluster in the management cluster that took over."""

    server: str
    namespace: str
    name: str
    complete: bool = False
    """False: the pivot was interrupted. The same command finishes it."""

    def __str__(self) -> str:
        return f"SealCluster {self.namespace}/{self.name} at {self.server}"


def save(directory: Path, destination: Destination) -> None:
    """Writes the record."""
    private_files.write(directory / FILE, json.dumps(asdict(destination)).encode())


def discard(directory: Path) -> None:
    """Deletes the record, because the management cluster refused the SealCluster."""
    (directory / FILE).unlink(missing_ok=True)


def load(directory: Path) -> Destination | None:
    """Returns the record; None if the cluster was not handed over."""
    data = private_files.read(directory / FILE)
    return None if data is None else Destination(**json.loads(data))


def refuse(directory: Path, doing: str) -> None:
    """Raises TerminalError if the cluster was handed over, even in part. Two controllers would take it from each other again and again."""
    destination = load(directory)
    if destination is None:
        return
    if destination.complete:
        raise TerminalError(
            f"{doing} {destination.name}: it was handed over to {destination}",
            reason=Reason.INVALID_SPEC,
            remedy=f"change it there: kubectl -n {destination.namespace} edit sealcluster {destination.name}",
        )
    raise TerminalError(
        f"{doing} {destination.name}: its handover to {destination} is not finished",
        reason=Reason.INVALID_SPEC,
        remedy=f"finish it: sealcluster pivot {destination.name} -n {destination.namespace} "
        f"(if that SealCluster does not exist, you can delete {directory / FILE} instead)",
    )
