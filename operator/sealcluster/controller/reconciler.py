"""Looks after one SealCluster object in the operator: it connects that Kubernetes object with the engine that works on the hosts.

A usual operator reconciles inside the handler of each event. That does not fit here, because creating or upgrading a cluster takes minutes
to hours, and hosts fail without any event in Kubernetes. So each object has one task for as long as it exists. Events only replace
the task's copy of the object and wake it. The engine runs beside it all the time, and makes every decision about hosts.

Whenever it wakes, the task looks at the newest object and does one of these things:

- It passes a valid spec to the engine, or refuses an invalid one while the engine goes on with the last valid one.
- It handles the object's deletion, which our finalizer holds up.
- It does nothing, because a person has moved the cluster's management to the command line.

This module has only that loop, and decides what follows when the engine ends. The jobs themselves are in `controller/reconciling`. As one
task takes all these steps in turn, a deletion can never overlap with an edit, and an object never has two engines.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from typing import Any

from sealcluster.api import (
    TAKEN_BACK_ANNOTATION,
    InvalidSealCluster,
    RemovalApproval,
    parse,
)
from sealcluster.api.conditions import Reason
from sealcluster.controller.finalizer import Body
from sealcluster.controller.logs import log_crash
from sealcluster.controller.phase_durations import PhaseDurations
from sealcluster.controller.reconciling.deletion import Deletion
from sealcluster.controller.reconciling.last_applied import with_applied_selectors
from sealcluster.controller.reconciling.resource import Resource
from sealcluster.controller.reconciling.standby import StandBy
from sealcluster.controller.reconciling.supervisor import Adapters, Supervisor
from sealcluster.controller.reconciling.validation import Validator
from sealcluster.core.errors import Fenced, Rewound, SealError, TransientError
from sealcluster.core.safety.masking import own_mask
from sealcluster.engine import Report
from sealcluster.engine.polling import Pace
from sealcluster.kube.client import KubeClient
from sealcluster.kube.packed_status import status_in
from sealcluster.kube.status import StatusWriter

log = logging.getLogger("sealcluster.controller")

EXISTENCE_SECONDS = 300.0
"""Seconds without a change after which the object is read directly, to see whether it still exists. A watch that was interrupted does not
tell of a deletion in between."""


class Reconciler:
    """Runs one task for the object with this UID, until the object is gone, the reconciler is `outdated`, or `stop` is called."""

    def __init__(
        self,
        client: KubeClient,
        adapters: Adapters,
        instance: str,
        body: Body,
        durations: PhaseDurations,
        pace: Pace,
        on_end: Callable[[Reconciler], None],
        on_missed_event: Callable[[], None],
        *,
        inside: bool = False,
        lease: str = "",
        removal_approval: RemovalApproval = RemovalApproval.NEVER,
    ) -> None:
        """Start the task for the object `body`, in the operator with the name `instance`.

        `on_end` is called when the task ends, unless `stop` has ended it. `on_missed_event` is called when a direct reading finds a change
        that the watch has not told of. `inside` is True if this operator runs in the cluster that the object describes. `lease` names
        the Lease that it renews, for the status. `removal_approval` says which removals of hosts need an approval whatever the spec says.
        """
        self._pace = pace
        self._on_end = on_end
        self._on_missed_event = on_missed_event
        self._resource = Resource(client, adapters.clock, instance, body, durations, inside=inside, lease=lease)
        if not inside:  # that store would be lost with the cluster
            self._resource.management.backup_folder = adapters.backup_folder(self._resource.namespace, self._resource.name)
        self._supervisor = Supervisor(self._resource, adapters, pace, removal_approval)
        self._validator = Validator(self._resource, self._supervisor)
        self._deletion = Deletion(self._resource, self._supervisor, self._validator)
        self._stand_by = StandBy(self._resource, self._supervisor)
        self.namespace, self.name, self.uid = self._resource.namespace, self._resource.name, self._resource.uid
        cluster = f"{self.namespace}/{self.name}"
        with own_mask():  # the task learns this cluster's secrets, to keep them out of its logs and its status
            self._task = asyncio.create_task(self._run(), name=f"reconciler of {cluster}")
            self._task.add_done_callback(lambda task: log_crash(task, cluster))

    @property
    def body(self) -> Body:
        """The newest known version of the object."""
        return self._resource.body

    @property
    def report(self) -> Report | None:
        """The last report of the engine, or None if there is none."""
        return self._supervisor.report

    @property
    def outdated(self) -> bool:
        """True if this reconciler's memory cannot be trusted any more, as after a restore of the management cluster from a backup.

        It then ends, and a new reconciler must start from `body`.
        """
        return self._resource.outdated

    @property
    def stopped(self) -> bool:
        """True if the task has ended, for any reason."""
        return self._task.done()

    @property
    def done(self) -> bool:
        """True if the task ended without an exception."""
        return self._task.done() and not self.crashed

    @property
    def crashed(self) -> bool:
        """True if the task ended with an exception."""
        return self._task.done() and not self._task.cancelled() and self._task.exception() is not None

    def update(self, body: Body) -> None:
        """Take the newest version of the object, and wake the task. Versions that come while the task is busy replace each other."""
        self._resource.update(body)

    def stop(self) -> None:
        """Cancel the task."""
        self._task.cancel()

    async def ended(self) -> None:
        """Wait until the task has ended."""
        await asyncio.wait({self._task})

    async def _run(self) -> None:
        """Work on the object until it is gone. While another operator manages the cluster, wait instead of competing with it."""
        while await self._work():
            await self._stand_by.wait()
        self._on_end(self)

    async def _work(self) -> bool:
        """Reconcile after each change, until the object is gone or this reconciler is outdated.

        Returns True if it has ended early because another operator has taken the cluster over. Before an engine starts, the object is read
        directly, because the watch may be late, and an engine would create the cluster of a deleted object again.
        """
        await self._pace.await_turn()
        resource = self._resource
        status = status_in(resource.body)
        writer = StatusWriter(resource.client, resource.clock, self.namespace, self.name, self.uid, status, self._stand_by.is_owner)
        async with writer:
            self._resource.status.writer = writer
            try:
                while not (writer.gone or self._stand_by.fenced or self._resource.outdated):
                    self._resource.changed.clear()
                    try:
                        if not self._supervisor.has_engine and not await self._resource.is_current(has_engine=False):
                            return False
                        await self._reconcile()
                        if not await self._wait():
                            return False
                    except SealError as error:  # the API server refused or did not answer: only this object waits
                        await self._resource.retry_later(Reason(error.reason), error.message)
            finally:
                await self._supervisor.stop()
        if writer.gone:
            self._resource.outdated = True  # the next reconciler looks whether another object has taken its place
        return self._stand_by.fenced and not self._resource.outdated

    async def _wait(self) -> bool:
        """Wait until the object changes or the engine ends, and read the object from time to time in case the watch has missed something.

        Returns False if such a reading finds the object gone, or this reconciler outdated.
        """
        waiter = asyncio.create_task(self._resource.changed.wait())
        tasks: set[asyncio.Task[Any]] = {waiter}
        if self._supervisor.task is not None:
            tasks.add(self._supervisor.task)
        try:
            while not (await asyncio.wait(tasks, timeout=EXISTENCE_SECONDS * self._pace.factor(), return_when=asyncio.FIRST_COMPLETED))[0]:
                try:
                    if not await self._resource.is_current(has_engine=self._supervisor.has_engine):
                        return False
                    if self._resource.has_missed_event:
                        self._on_missed_event()
                except TransientError as error:
                    log.info("%s; the object is looked for again later", error.message, extra=self._resource.log_fields)
        finally:
            waiter.cancel()
        if self._supervisor.task is not None and self._supervisor.task.done():
            await self._engine_ended()
        return True

    async def _reconcile(self) -> None:
        """Act once on the newest version of the object: leave it alone, handle its deletion, refuse its spec, or pass that to the engine.

        The finalizer is added before the engine sees a spec. Otherwise the object could vanish while hosts are half installed.
        """
        meta = self.body["metadata"]
        generation = int(meta.get("generation", 1))
        self._resource.status.seen(generation, deleting=bool(meta.get("deletionTimestamp")))
        self._resource.management.deleting = bool(meta.get("deletionTimestamp"))
        self._resource.management.generation = generation
        if self._deletion.purged:
            await self._deletion.release()  # all else is done, but the last attempt to remove the finalizer has failed
            return
        if TAKEN_BACK_ANNOTATION in (meta.get("annotations") or {}) and not meta.get("deletionTimestamp"):
            remedy = f"to hand it over again, which replaces this object: sealcluster retry {self.name}"
            await self._supervisor.leave_to_command_line(f"the command line has taken the cluster back, so nothing is done here; {remedy}")
            return
        try:
            # Another release may have written values into the status that this one does not know.
            cluster = parse({**with_applied_selectors(self.body), "status": {}})
        except InvalidSealCluster as error:
            if meta.get("deletionTimestamp"):
                await self._deletion.handle(None, error.errors)
            else:
                await self._validator.refuse(error.errors)
            return
        if cluster.deleting:
            await self._deletion.handle(cluster)
            return
        await self._resource.update_finalizer(present=True)
        if errors := await self._validator.errors(cluster):
            await self._validator.refuse(errors)
            return
        self._validator.fall_back_to(cluster.spec)
        self._supervisor.manage(cluster.spec)

    async def _engine_ended(self) -> None:
        """Decide what follows the end of the engine. It ends without an error only when a deletion has released all hosts."""
        error = self._supervisor.collect_end()
        if error is None:
            await self._deletion.finish()
        elif isinstance(error, Rewound):
            log.warning("%s; reading the SealCluster and its records again", error.message, extra=self._resource.log_fields)
            self._resource.outdated = True
        elif isinstance(error, Fenced):
            self._stand_by.superseded(error.message)
        elif isinstance(error, SealError):
            await self._resource.retry_later(Reason(error.reason), error.message)
        else:
            log.error("the engine crashed", exc_info=error, extra=self._resource.log_fields)
            await self._resource.retry_later(Reason.INTERNAL_ERROR, f"{type(error).__name__}: {error}")
