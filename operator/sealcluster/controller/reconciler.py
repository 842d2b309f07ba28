"""Reconciles one SealCluster: validates it, passes its spec to an engine, reports the engine's results and manages the finalizer.

Decisions about hosts are the engine's.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, Protocol

from sealcluster.api import (
    FINALIZER,
    RETRY_ANNOTATION,
    TAKEN_BACK_ANNOTATION,
    DeletionPolicy,
    InvalidSealCluster,
    RemovalApproval,
    SealCluster,
    SealClusterSpec,
    parse,
)
from sealcluster.api.conditions import Reason
from sealcluster.api.field_errors import FieldError
from sealcluster.api.remedies import ManagedBy
from sealcluster.api.validation.immutable_fields import validate_change
from sealcluster.api.validation.spec import validate
from sealcluster.controller.finalizer import Body, set_finalizer
from sealcluster.controller.logs import log_crash
from sealcluster.controller.phase_durations import PhaseDurations
from sealcluster.controller.preflight_log import PreflightLog
from sealcluster.controller.status_reporter import StatusReporter
from sealcluster.core.errors import Fenced, Rewound, SealError, TerminalError, TransientError
from sealcluster.core.masking import own_mask
from sealcluster.core.plan import Problem
from sealcluster.core.ports import Clock, Management
from sealcluster.core.state import StateRecord
from sealcluster.engine import Desired, Engine, Ports, Report
from sealcluster.engine.admission import is_admitted
from sealcluster.engine.polling import Pace
from sealcluster.engine.state_store import created_from, has_accepted_reset, immutable_values, record_retention
from sealcluster.kube.client import KubeClient, is_earlier
from sealcluster.kube.events import EventRecorder
from sealcluster.kube.management import KubeManagement
from sealcluster.kube.packed_status import status_in
from sealcluster.kube.resources import SEALCLUSTERS
from sealcluster.kube.status import StatusWriter
from sealcluster.render.kubeadm.value_types import type_errors
from sealcluster.rules.running_spec import accepted_spec
from sealcluster.rules.self_management import command_line_remedy, refused_inside
from sealcluster.status.report import superseded

log = logging.getLogger("sealcluster.controller")

RETRY_SECONDS = 10.0
EXISTENCE_SECONDS = 300.0
"""Seconds until an object without a change is looked for: a watch that was interrupted does not tell of deletions in between."""
STAND_BY_SECONDS = 300.0
"""A superseded operator takes the cluster over again after nobody has changed the state record or the status for this long."""


class Adapters(Protocol):
    """The adapters that all clusters of the process share (`wiring.Adapters`)."""

    @property
    def clock(self) -> Clock:
        """The clock."""

    def ports(self, management: Management) -> Ports:
        """Return the ports of one cluster."""

    def traffic(self) -> Mapping[str, int]:
        """Return the number of SSH connections and commands so far."""

    async def close(self) -> None:
        """Close all connections."""


@dataclass(eq=False, repr=False)
class Reconciler:
    """Runs one task for the object with this UID, until the object is gone, the reconciler is `outdated`, or `stop` is called.

    `on_end` is called unless `stop` has ended it. `on_missed_event` is called when a reading finds a change that the watch has not told of.
    `inside`: this operator runs in the cluster. `lease`: the Lease that it renews, for the status.
    `removal_approval`: the removals of hosts that need an approval whatever the spec says.
    """

    client: KubeClient
    adapters: Adapters
    instance: str
    body: Body
    durations: PhaseDurations
    pace: Pace
    on_end: Callable[[Reconciler], None]
    on_missed_event: Callable[[], None]
    _: KW_ONLY
    inside: bool = False
    lease: str = ""
    removal_approval: RemovalApproval = RemovalApproval.NEVER

    def __post_init__(self) -> None:
        meta = self.body["metadata"]
        self.namespace, self.name, self.uid = str(meta["namespace"]), str(meta["name"]), str(meta["uid"])
        self.report: Report | None = None
        """The last report of the engine."""
        self.outdated = False
        """True if what it remembers may not lead to what is stored, as after a restore. A new reconciler must then start from `body`."""
        self._changed = asyncio.Event()
        self._management = KubeManagement(self.client, self.namespace, self.name)
        self._events = EventRecorder(self.client, self.adapters.clock, self.namespace, self.name, self.uid, self.instance)
        self._status = StatusReporter(self.body, self._events, self.adapters.clock, self.durations, self.lease)
        self._preflight = PreflightLog(self._management)
        self._engine: Engine | None = None
        self._engine_task: asyncio.Task[Report] | None = None
        self._created_from: Mapping[str, str] = {}
        """The immutable parts of the spec that the cluster was created from; empty until the first host is touched."""
        self._accepted: SealClusterSpec | None = None
        """The last accepted spec, if known."""
        self._status_error = ""
        """Why no status could be made from the last report."""
        self._fenced = False
        """True from the take-over by another operator until we take the cluster over again."""
        self._checked_version = ""
        """The object's version when the record was last found not to be restored."""
        self._purged = False
        """True after all hosts were released and the cluster's records were deleted."""
        cluster = f"{self.namespace}/{self.name}"
        self._log_fields = {"cluster": cluster}
        with own_mask():
            self._task = asyncio.create_task(self._run(), name=f"reconciler of {cluster}")
            self._task.add_done_callback(lambda task: log_crash(task, cluster))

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
        """Take the newest version of the object."""
        self.body = body
        if self._status.writer is not None:
            self._status.writer.seen(body)
        self._changed.set()

    def stop(self) -> None:
        """Cancel the task."""
        self._task.cancel()

    async def ended(self) -> None:
        """Wait until the task has ended."""
        await asyncio.wait({self._task})

    # --- the task ----------------------------------------------------------------------------------------------
    async def _run(self) -> None:
        while await self._work():
            await self._stand_by()
        self.on_end(self)

    async def _work(self) -> bool:
        """Reconcile until the object is gone or this reconciler is outdated. Returns True if another operator took the cluster over before."""
        await self.pace.await_turn()
        writer = StatusWriter(self.client, self.adapters.clock, self.namespace, self.name, self.uid, status_in(self.body), self._is_owner)
        async with writer:
            self._status.writer = writer
            try:
                while not (writer.gone or self._fenced or self.outdated):
                    self._changed.clear()
                    try:
                        if self._engine is None and not await self._is_current():
                            return False
                        await self._reconcile()
                        if not await self._wait():
                            return False
                    except SealError as error:  # the API server refused or did not answer: only this object waits
                        await self._retry_later(Reason(error.reason), error.message)
            finally:
                await self._stop_engine()
        if writer.gone:
            self.outdated = True  # the next reconciler looks whether another object has taken its place
        return self._fenced and not self.outdated

    async def _is_current(self) -> bool:
        """Read the object once, and return False if it is gone or this reconciler is outdated.

        The watch may not have told us yet. An engine without an object would create the cluster again. With a spec from before a restore,
        the restored records would seem to have caught up with the hosts.
        """
        known = self.body
        found = await self.client.find(SEALCLUSTERS, self.name, self.namespace)
        if found is None:
            return False
        if is_outdated(known, found, has_engine=self._engine is not None) or await self._is_record_rewound(found):
            self.outdated = True
            if self.body is known:  # an event that arrived meanwhile may be newer, and would not come again
                self.body = found
        return not self.outdated

    async def _is_record_rewound(self, found: Body) -> bool:
        """Return True if the stored record was restored. Only a changed object can hide that, so idle clusters cost no request."""
        version = str(found["metadata"]["resourceVersion"])
        if version == self._checked_version:
            return False
        if await self._management.is_rewound():
            return True
        self._checked_version = version
        return False

    async def _wait(self) -> bool:
        """Wait until the object changes or the engine ends. Returns False if a reading finds it gone, or this reconciler outdated."""
        waiter = asyncio.create_task(self._changed.wait())
        tasks: set[asyncio.Task[Any]] = {waiter}
        if self._engine_task is not None:
            tasks.add(self._engine_task)
        try:
            while not (await asyncio.wait(tasks, timeout=EXISTENCE_SECONDS * self.pace.factor(), return_when=asyncio.FIRST_COMPLETED))[0]:
                try:
                    if not await self._is_current():
                        return False
                    if self._checked_version != self.body["metadata"]["resourceVersion"]:
                        self.on_missed_event()
                except TransientError as error:
                    log.info("%s; the object is looked for again later", error.message, extra=self._log_fields)
        finally:
            waiter.cancel()
        if self._engine_task is not None and self._engine_task.done():
            await self._engine_ended()
        return True

    async def _reconcile(self) -> None:
        meta = self.body["metadata"]
        generation = int(meta.get("generation", 1))
        self._status.seen(generation, deleting=bool(meta.get("deletionTimestamp")))
        self._management.deleting = bool(meta.get("deletionTimestamp"))
        self._management.generation = generation
        if self._purged:
            await self._release()  # the API server did not accept it the first time
            return
        if TAKEN_BACK_ANNOTATION in (meta.get("annotations") or {}) and not meta.get("deletionTimestamp"):
            remedy = f"to hand it over again, which replaces this object: sealcluster retry {self.name}"
            await self._leave_to_command_line(f"the command line has taken the cluster back, so nothing is done here; {remedy}")
            return
        try:
            cluster = parse({**self.body, "status": {}})  # another release may have written values that this one does not know
        except InvalidSealCluster as error:
            if meta.get("deletionTimestamp"):
                await self._delete(None, error.errors)
            else:
                await self._refuse(error.errors)
            return
        if cluster.deleting:
            await self._delete(cluster)
            return
        await self._update_finalizer(present=True)
        if errors := await self._errors(cluster):
            await self._refuse(errors)
            return
        self._accepted = cluster.spec
        self._manage(cluster.spec)

    def _manage(self, spec: SealClusterSpec, refused: Problem | None = None) -> None:
        """Pass the spec to the engine. Start one if none runs."""
        desired = self._desired(spec, refused)
        if self._engine is not None:
            self._engine.update(desired)
        else:
            self._start_engine(desired)

    async def _retry_later(self, reason: Reason, message: str) -> None:
        """Report a failure that may be temporary, and reconcile again after a pause."""
        log.warning("%s; retrying in %g s", message, RETRY_SECONDS, extra=self._log_fields)
        self._status.trouble(reason, message)
        await self.adapters.clock.sleep(RETRY_SECONDS)
        self._changed.set()

    # --- other operators ---------------------------------------------------------------------------------------
    async def _is_owner(self) -> bool:
        """Return False, and stop working, if another operator has taken the cluster over."""
        known = self.report.view.state if self.report is not None else None
        record, _ = await self._management.load_state() if known is not None else (None, "")
        if known is None or record is None or record.fence <= known.fence or record.holder == self.instance:
            return True
        self._superseded(f"another operator ({record.holder}) now manages this cluster, with fencing number {record.fence}")
        return False

    def _superseded(self, message: str) -> None:
        """Another operator has taken the cluster over. The status says so unless that operator has written it since."""
        if self._fenced:
            return
        self._fenced = True
        self._changed.set()
        message = f"{message}; this one resumes after {STAND_BY_SECONDS / 60:g} minutes without a change by the other one"
        log.warning("%s", message, extra=self._log_fields)
        self._status.superseded(message)
        if self.report is not None:
            self.report = superseded(self.report, message)

    async def _stand_by(self) -> None:
        """Wait until the other operator seems to be gone: it may have run by mistake for a moment, and then nobody looks after the cluster.

        If it only had nothing to do, no harm is done: hosts refuse the older fencing number, and whoever notices the newer one stands by in turn.
        """
        before = None
        while (now := await self._traces()) is None or now != before:
            before = now
            await self.adapters.clock.sleep(STAND_BY_SECONDS)
        log.warning("resuming work on the cluster: nobody has worked on it for %g s", STAND_BY_SECONDS, extra=self._log_fields)
        # It continues from the other one's status.
        self._status = StatusReporter(self.body, self._events, self.adapters.clock, self.durations, self.lease)
        self._fenced = False

    async def _traces(self) -> tuple[str, Any] | None:
        """Read what an operator changes while it works: the state record and the status. None if the API server does not answer."""
        try:
            _, version = await self._management.load_state()
            found = await self.client.find(SEALCLUSTERS, self.name, self.namespace)
        except SealError as error:
            log.warning("looking for another operator: %s", error.message, extra=self._log_fields)
            return None
        self.body = found or self.body  # the watch may be late, and our next status continues from this one
        return version, status_in(self.body)

    # --- validation --------------------------------------------------------------------------------------------
    async def _errors(self, cluster: SealCluster) -> list[FieldError]:
        """Return why the spec is refused; empty if it is accepted."""
        errors = validate(cluster.spec) or await self._type_errors(cluster) or await self._immutable_field_errors(cluster)
        if errors or not self.inside or cluster.spec == self._accepted:
            return errors
        record, _ = await self._management.load_state()
        before = accepted_spec(record)
        return [] if record is None or before is None else list(refused_inside(self.name, before, cluster.spec, record))

    async def _leave_to_command_line(self, message: str) -> None:
        await self._stop_engine()
        self.report = None
        self._status.stand_back(Reason.NEEDS_COMMAND_LINE, message)

    async def _refuse(self, errors: Sequence[FieldError]) -> None:
        """Report an invalid spec. The last accepted one stays in force; if there is none, nothing is done until the spec changes."""
        more = f" (and {len(errors) - 3} more)" if len(errors) > 3 else ""
        message = "; ".join(str(error) for error in errors[:3]) + more
        spec = await self._last_accepted()
        if spec is None:
            await self._stop_engine()
            self._status.refuse(errors[0].reason, message)
            return
        if (self.body.get("spec") or {}).get("paused") is True:  # a pause holds whatever else is wrong
            spec = spec.model_copy(update={"paused": True})
        self._manage(spec, Problem(errors[0].reason, f"{message}; the previous spec stays in force", cluster=True))

    async def _last_accepted(self) -> SealClusterSpec | None:
        """The last accepted spec that fits the cluster; None if there is none. One that was changed during `kubeadm init` may not fit."""
        if self._accepted is None or validate_change(self._created_from, self._accepted):
            record, _ = await self._management.load_state()
            self._accepted = accepted_spec(record)
        return self._accepted

    async def _type_errors(self, cluster: SealCluster) -> list[FieldError]:
        """Find values that kubeadm cannot read. Only then is the state record needed, for the documents that the cluster has already."""
        if not type_errors(cluster.spec):
            return []
        return type_errors(cluster.spec, (await self._management.load_state())[0])

    async def _immutable_field_errors(self, cluster: SealCluster) -> list[FieldError]:
        """Compare the spec with the one that the cluster was created from. That one is in the state record, whatever specs came in between."""
        if self._engine is None:
            self._created_from = await created_from(self._management, cluster.spec)
        elif self.report is not None:
            self._created_from = immutable_values(self.report.view.state)
        return validate_change(self._created_from, cluster.spec)

    # --- deletion ----------------------------------------------------------------------------------------------
    async def _delete(self, cluster: SealCluster | None, errors: Sequence[FieldError] = ()) -> None:
        """Handle the object's deletion. `cluster` is None if the object is unreadable because of these `errors`.

        A spec that waits or is refused may keep the hosts. Only an accepted one has them cleaned.
        """
        wants_reset = (self.body.get("spec") or {}).get("deletionPolicy") == DeletionPolicy.RESET
        is_paused = cluster is not None and cluster.spec.paused
        if not wants_reset and not is_paused:
            await self._retain()
            return
        record, _ = await self._management.load_state()
        if record is None and self._engine is None:
            await self._delete_untouched(is_paused=is_paused)
            return
        if record is not None and record.inventory:
            errors = errors if cluster is None else await self._errors(cluster)
            if not is_paused and not self._may_reset(None if errors else cluster, record):
                await self._retain("deletionPolicy Reset is part of a spec that was never accepted, so ")
                return
        if self.inside and wants_reset:
            reset = command_line_remedy(self.name, f"sealcluster delete {self.name} --reset")
            keep = "to keep the cluster and delete only this object, set spec.deletionPolicy to Retain"
            await self._leave_to_command_line(f"the operator cannot clean the hosts on which it runs; {reset}; {keep}")
        elif cluster is None or errors:
            self._accepted = accepted_spec(record)  # the last valid spec may be one that waits
            await self._refuse(errors)
        else:
            self._manage(cluster.spec)

    def _may_reset(self, valid: SealCluster | None, record: StateRecord) -> bool:
        """Return True if the spec in force asks for the reset too, or if the engine will accept the `valid` object, which asks for it."""
        if has_accepted_reset(record):
            return True
        return valid is not None and is_admitted(self._desired(valid.spec, None), record, self.adapters.clock.now())

    async def _delete_untouched(self, *, is_paused: bool) -> None:
        """Handle the deletion if no host was ever touched, or if an earlier operator was killed after purging the records.

        An engine would first create a state record, which the API server refuses in a namespace that is being deleted.
        """
        if is_paused:
            self._status.deleting(paused=True)
        else:
            await self._purge()
            await self._release()

    async def _purge(self) -> None:
        await self._preflight.stop()
        await self._management.purge()

    async def _retain(self, why: str = "") -> None:
        self._status.deleting()  # before the first await, so that it is written together with the new generation
        await self._stop_engine()
        await self._management.keep_secrets(frozenset())  # nothing will be cleaned
        if FINALIZER in (self.body["metadata"].get("finalizers") or ()):
            await self._record_retention()
            await self._events.record(
                "Retained",
                f"{why}the cluster keeps running. Its state record and CAs stay in Secrets: apply the same object to manage it again",
            )
        await self._release()

    async def _record_retention(self) -> None:
        try:
            await record_retention(self._management)
        except TerminalError as error:  # an unreadable record must not keep the object for ever
            log.warning("recording that the cluster is retained: %s", error.message, extra=self._log_fields)

    async def _release(self) -> None:
        """Remove our finalizer. The status is reported as well, because another finalizer may keep the object."""
        self._status.deleting()
        await self._stop_engine()
        await self._update_finalizer(present=False)

    async def _update_finalizer(self, *, present: bool) -> None:
        """Continue with the object that the API server returned, unless a watch event arrived first: it may have a later version."""
        before = self.body
        changed = await set_finalizer(self.client, before, present=present)
        if changed is not None and self.body is before:
            self.body = changed

    # --- the engine --------------------------------------------------------------------------------------------
    def _desired(self, spec: SealClusterSpec, refused: Problem | None) -> Desired:
        meta = self.body["metadata"]
        annotations = dict(meta.get("annotations") or {})
        return Desired(
            name=self.name,
            namespace=self.namespace,
            generation=int(meta.get("generation", 1)),
            spec=spec,
            deleting=bool(meta.get("deletionTimestamp")),
            annotations=annotations,
            labels=dict(meta.get("labels") or {}),
            retry=annotations.get(RETRY_ANNOTATION, ""),
            refused=refused,
            managed_by=ManagedBy.OWN_OPERATOR if self.inside else ManagedBy.OUTSIDE_OPERATOR,
            removal_approval=self.removal_approval,
        )

    def _start_engine(self, desired: Desired) -> None:
        ports = self.adapters.ports(self._management)
        engine = Engine(desired, ports, holder=self.instance, listener=self._on_report, pace=self.pace)
        self._status.resume()
        self._engine = engine
        self._engine_task = asyncio.create_task(engine.run(lambda report: report.released), name=f"engine {self.namespace}/{self.name}")
        self._engine_task.add_done_callback(lambda _task: engine.disconnect())

    async def _stop_engine(self) -> None:
        if self._engine_task is not None:
            self._engine_task.cancel()
            await asyncio.wait({self._engine_task})
        self._engine = self._engine_task = None

    async def _engine_ended(self) -> None:
        """The engine ends by itself only after it has released all hosts. Otherwise it failed, and is started again."""
        task = self._engine_task
        assert task is not None
        self._engine = self._engine_task = None
        error = task.exception()
        if error is None:
            try:
                await self._purge()
            except SealError as failure:
                log.warning("%s; retrying in %g s", failure.message, RETRY_SECONDS, extra=self._log_fields)
                await self.adapters.clock.sleep(RETRY_SECONDS)
                self._changed.set()
                return
            self._purged = True
            await self._events.record("Released", "no host belongs to this SealCluster any more")
            await self._release()
        elif isinstance(error, Rewound):
            log.warning("%s; reading the SealCluster and its records again", error.message, extra=self._log_fields)
            self.outdated = True
        elif isinstance(error, Fenced):
            self._superseded(error.message)
        elif isinstance(error, SealError):
            await self._retry_later(Reason(error.reason), error.message)
        else:
            log.error("the engine crashed", exc_info=error, extra=self._log_fields)
            await self._retry_later(Reason.INTERNAL_ERROR, f"{type(error).__name__}: {error}")

    def _on_report(self, report: Report) -> None:
        """Report to the status. If that fails, the engine continues: a new one would fail with the same report again."""
        self.report = report
        try:
            self._status.report(report)
            self._preflight.report(report)
            self._status_error = ""
        except Exception as error:
            message = f"making the status: {type(error).__name__}: {error}"
            if message != self._status_error:
                log.exception("%s", message, extra=self._log_fields)
            self._status_error = message
            self._status.trouble(Reason.INTERNAL_ERROR, message)


def is_outdated(known: Body, read: Body, *, has_engine: bool) -> bool:
    """Return True if a reconciler must not go on with the known object, given the one that was read after it.

    A restored spec that was edited since looks like any later edit. A running engine notices the restore at its next write, but a new one would not.
    Nor would it notice that the restore has withdrawn a request, which the restored record has not served.
    """
    if read["metadata"]["uid"] != known["metadata"]["uid"]:
        return True
    if went_back(known, read):
        return True
    if has_engine:
        return False
    has_other_requests = (read["metadata"].get("annotations") or {}) != (known["metadata"].get("annotations") or {})
    return has_other_requests or read.get("spec") != known.get("spec")


def went_back(known: Body, read: Body) -> bool:
    """Return True if an object that was read after the known one is an earlier version of it, or was edited from one."""
    before, after = known["metadata"], read["metadata"]
    if before.get("deletionTimestamp") and not after.get("deletionTimestamp"):
        return True
    if int(after.get("generation", 1)) < int(before.get("generation", 1)):
        return True
    return is_earlier(after.get("resourceVersion", ""), before.get("resourceVersion", ""))
