"""What a request must have brought about in the model once the cluster is Ready."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from sealcluster.api import (
    RESTORE_ANNOTATION,
    ROTATE_ALL_KEYS_ANNOTATION,
    ROTATE_AUTHORITIES_ANNOTATION,
    ROTATE_ENCRYPTION_KEY_ANNOTATION,
    SNAPSHOT_ANNOTATION,
    RequestState,
)
from sealcluster.core.requests import UNLESS_RUNNING
from sealcluster.render.kubeadm.hardening import ENCRYPTION_PATH
from sealcluster.rules.etcd.restore import RESTORE_JOB
from sealcluster.rules.etcd.snapshots import REQUESTED_JOB
from sealcluster.status.report import Report
from sealcluster.status.requests import requests
from simulator.day_two.checks import keys_in
from simulator.model.certificate_texts import key_ids
from simulator.model.machine import KUBELET_AUTHORITY, PKI, Machine
from simulator.simulation import Simulation
from simulator.true_ready import hosts_in_service

Missing = Callable[[], str]
"""Returns what is missing of an outcome; empty if nothing is."""


def _in_service(sim: Simulation) -> list[Machine]:
    assert sim.desired is not None
    return [sim.model.machine(str(host.name)) for host in hosts_in_service(sim, sim.desired.spec)]


def _replaced(sim: Simulation, read: Callable[[Machine], str], complaint: str) -> Missing:
    """Expect that no host in service keeps what one of them has now."""
    former = {read(machine) for machine in _in_service(sim)} - {""}
    return lambda: next((f"{machine.name} {complaint}" for machine in _in_service(sim) if read(machine) in former), "")


def _another_job(sim: Simulation, job: str, complaint: str) -> Missing:
    """Expect that this job succeeds once more."""

    def count() -> int:
        return sum(times for (_, step, _), times in sim.model.ledger.successes.items() if step == job)

    before = count()
    return lambda: "" if count() > before else complaint


def _oldest_token_key(machine: Machine) -> str:
    return next(iter(key_ids(machine.files.text(f"{PKI}/sa.pub"))), "")


def _encrypting_key(machine: Machine) -> str:
    return next(iter(keys_in(machine.files.text(ENCRYPTION_PATH))), "")


_EXPECTATIONS: dict[str, Callable[[Simulation], Missing]] = {
    ROTATE_AUTHORITIES_ANNOTATION: lambda sim: _replaced(sim, lambda m: m.files.text(KUBELET_AUTHORITY), "still trusts the former CA"),
    ROTATE_ALL_KEYS_ANNOTATION: lambda sim: _replaced(sim, _oldest_token_key, "still accepts the former service-account key"),
    ROTATE_ENCRYPTION_KEY_ANNOTATION: lambda sim: _replaced(sim, _encrypting_key, "still encrypts with the former key"),
    SNAPSHOT_ANNOTATION: lambda sim: _another_job(sim, REQUESTED_JOB, "no snapshot was taken"),
    RESTORE_ANNOTATION: lambda sim: _another_job(sim, RESTORE_JOB, "etcd was not restored"),
}


@dataclass
class _Request:
    value: str
    missing: Missing
    has_begun: bool = False


class Outcomes:
    """Follows the newest request of each kind. It is owed while its annotation is set, and once it has begun, unless the status refuses it."""

    def __init__(self, sim: Simulation) -> None:
        self._sim = sim
        self._open: dict[str, _Request] = {}
        self._made: set[tuple[str, str]] = set()
        self.awaits_snapshot = False
        """True while the status says that requested snapshots are still to come. Ready does not wait for them."""

    def expect(self, annotation: str, value: str) -> None:
        """Remember the state before a request."""
        if value.endswith(UNLESS_RUNNING):  # `rotate-authorities --retire` only goes on with the rotation that is expected already
            return
        if annotation in _EXPECTATIONS and (annotation, value) not in self._made:
            self._made.add((annotation, value))
            self._open[annotation] = _Request(value, _EXPECTATIONS[annotation](self._sim))

    def forget_beginnings(self) -> None:
        """Owe only the requests whose annotations are still set, because the records that knew of the others are lost."""
        for request in self._open.values():
            request.has_begun = False

    def report(self, report: Report) -> None:
        """Record a violation for each outcome that is missing although this report says Ready."""
        self.awaits_snapshot = False
        if not self._open:
            return
        for entry in requests(report.view):
            request = self._open.get(entry.annotation)
            if request is None or request.value != entry.value:
                continue
            if entry.annotation == SNAPSHOT_ANNOTATION:
                self.awaits_snapshot = entry.state is not RequestState.DONE
            elif entry.state in (RequestState.REFUSED, RequestState.ABORTED):
                del self._open[entry.annotation]
            elif entry.state is not RequestState.WAITING:
                request.has_begun = True
        for annotation, request in list(self._open.items()) if report.ready else ():
            is_owed = request.has_begun or report.view.annotations.get(annotation) == request.value
            if is_owed and not (annotation == SNAPSHOT_ANNOTATION and self.awaits_snapshot):
                del self._open[annotation]
                if missing := request.missing():
                    self._sim.model.violate(f"Ready after {annotation}={request.value} although {missing}")
