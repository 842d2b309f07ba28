"""Runs the engine of one SealCluster as a task, gives it each valid spec, and passes its reports on to the status.

The engine knows nothing of Kubernetes objects, because the command line runs it too. This module translates in both directions. One
engine serves all generations of the object: a new one would have to observe every host again, and would raise the fencing number.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping
from typing import Protocol

from sealcluster.api import (
    RETRY_ANNOTATION,
    RemovalApproval,
    SealClusterSpec,
)
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import ManagedBy
from sealcluster.controller.preflight_log import PreflightLog
from sealcluster.controller.reconciling.resource import Resource
from sealcluster.core.objects import written_by
from sealcluster.core.plan import Problem
from sealcluster.core.ports import BackupFolder, Clock, Management
from sealcluster.engine import Desired, Engine, Ports, Report
from sealcluster.engine.polling import Pace

log = logging.getLogger("sealcluster.controller")


class Adapters(Protocol):
    """The adapters that all clusters of the process share (`wiring.Adapters`)."""

    @property
    def clock(self) -> Clock:
        """The clock."""

    def ports(self, management: Management) -> Ports:
        """Return the ports of one cluster."""

    def backup_folder(self, namespace: str, name: str) -> BackupFolder:
        """Return the place in the operator's store for the backups of one cluster."""

    def traffic(self) -> Mapping[str, int]:
        """Return the number of SSH connections and commands so far."""

    async def close(self) -> None:
        """Close all connections."""


class Supervisor:
    """Owns the engine of one cluster, of which at most one runs at a time."""

    def __init__(self, resource: Resource, adapters: Adapters, pace: Pace, removal_approval: RemovalApproval) -> None:
        self._resource = resource
        self._adapters = adapters
        self._pace = pace
        self._removal_approval = removal_approval
        self._engine: Engine | None = None
        self.task: asyncio.Task[Report] | None = None
        """The task that runs the engine."""
        self.report: Report | None = None
        """The last report of the engine."""
        self.preflight = PreflightLog(resource.management)
        self._status_error = ""
        """Why no status could be made from the last report."""

    @property
    def has_engine(self) -> bool:
        """True from the start of an engine until it is stopped, or its end is collected."""
        return self._engine is not None

    def manage(self, spec: SealClusterSpec, refused: Problem | None = None) -> None:
        """Pass the spec to the engine. Start one if none runs."""
        desired = self.desired(spec, refused)
        if self._engine is not None:
            self._engine.update(desired)
        else:
            self._start_engine(desired)

    def desired(self, spec: SealClusterSpec, refused: Problem | None) -> Desired:
        """Return the engine's input: the object's metadata with this spec. `refused` says why it is not the object's own spec."""
        meta = self._resource.body["metadata"]
        annotations = dict(meta.get("annotations") or {})
        return Desired(
            name=self._resource.name,
            namespace=self._resource.namespace,
            generation=int(meta.get("generation", 1)),
            spec=spec,
            deleting=bool(meta.get("deletionTimestamp")),
            annotations=annotations,
            labels=dict(meta.get("labels") or {}),
            retry=annotations.get(RETRY_ANNOTATION, ""),
            refused=refused,
            managed_by=ManagedBy.OWN_OPERATOR if self._resource.inside else ManagedBy.OUTSIDE_OPERATOR,
            written_by=written_by(self._resource.body),
            removal_approval=self._removal_approval,
        )

    def _start_engine(self, desired: Desired) -> None:
        ports = self._adapters.ports(self._resource.management)
        engine = Engine(desired, ports, holder=self._resource.instance, listener=self._on_report, pace=self._pace)
        self._resource.status.resume()
        self._engine = engine
        self.task = asyncio.create_task(
            engine.run(lambda report: report.released), name=f"engine {self._resource.namespace}/{self._resource.name}"
        )
        self.task.add_done_callback(lambda _task: engine.disconnect())

    async def stop(self) -> None:
        """Cancel the engine, and wait until it has ended. Jobs that run on hosts go on."""
        if self.task is not None:
            self.task.cancel()
            await asyncio.wait({self.task})
        self._engine = self.task = None

    async def leave_to_command_line(self, message: str) -> None:
        """Stop the engine, and say in the status that only the command line can go on."""
        await self.stop()
        self.report = None
        self._resource.status.stand_back(Reason.NEEDS_COMMAND_LINE, message)

    def collect_end(self) -> BaseException | None:
        """Forget the engine whose task has ended. Return its error, or None if it has released all hosts."""
        task = self.task
        assert task is not None
        self._engine = self.task = None
        return task.exception()

    def _on_report(self, report: Report) -> None:
        """Report to the status. If that fails, the engine continues: a new one would fail with the same report again."""
        self.report = report
        try:
            self._resource.status.report(report)
            self.preflight.report(report)
            self._status_error = ""
        except Exception as error:
            message = f"making the status: {type(error).__name__}: {error}"
            if message != self._status_error:
                log.exception("%s", message, extra=self._resource.log_fields)
            self._status_error = message
            self._resource.status.trouble(Reason.INTERNAL_ERROR, message)
