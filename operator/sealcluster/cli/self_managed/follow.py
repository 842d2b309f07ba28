"""Follows the work of the operator inside a cluster, through restarts of API servers and of the operator."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Iterator, Mapping
from contextlib import aclosing, contextmanager
from dataclasses import replace

import typer
from rich.console import Console

from sealcluster.api import RETRY_ANNOTATION, ConditionStatus, ConditionType, RequestState, SealClusterStatus
from sealcluster.api.conditions import Reason
from sealcluster.api.reasons.catalog import CATALOGUE
from sealcluster.api.reasons.entry import Nature
from sealcluster.api.status import Condition
from sealcluster.cli import errors
from sealcluster.cli.context import Context, emit
from sealcluster.cli.errors import print_message
from sealcluster.cli.management_plane.managed_cluster import view_of
from sealcluster.cli.options import Format
from sealcluster.cli.output import status_tree
from sealcluster.cli.output.progress import ProgressLines
from sealcluster.cli.output.status_tree import StatusView
from sealcluster.cli.output.watch import TerminalScreen
from sealcluster.cli.self_managed.access import Body, OwnCluster, own_cluster
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import SealError, TransientError
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.engine.polling import SETTLING
from sealcluster.kube.errors import Refused
from sealcluster.status.display import remedy_of

INTERVAL = 2.0
"""Seconds between two reads of the SealCluster."""
PATIENCE = 600.0
"""Seconds for which a command waits for an API server, or for the operator's first answer. A lone host may be rebooting."""
STOPPED_FOR = 15.0
"""Seconds for which the operator must have stopped before a command ends. Its first status may still hold what it saw before."""
MAX_HOSTS = 30
"""Hosts that the live view shows."""
_AWAITED = frozenset(str(reason) for reason, entry in CATALOGUE.items() if entry.nature is Nature.AWAITED)


async def versions(own: OwnCluster) -> AsyncGenerator[Body | SealError, None]:
    """Yields the SealCluster every few seconds, or why it cannot be read at the moment."""
    client = None
    while True:
        try:
            client = client or await own.connect()
            yield await own.find(client)
        except (TransientError, Refused) as error:  # a server that has new authorities refuses our certificate
            client = None
            yield error
        await asyncio.sleep(INTERVAL)


def watch(context: Context, records: Records, draw: Callable[[StatusView], None]) -> None:
    """Draws the operator's status until the user interrupts."""

    async def work() -> None:
        shown = StatusView(records.name, records.status())
        async with own_cluster(context, records) as own, aclosing(versions(own)) as found:
            async for body in found:
                shown = (
                    replace(shown, note=f"{body.message}; showing the last known status") if isinstance(body, SealError) else view_of(body)
                )
                draw(shown)

    context.environment.run(work())


def follow(context: Context, records: Records, asked: Mapping[str, str], within: float | None, output: Format) -> bool:
    """Shows the operator's progress until it has done what these annotations ask for, or needs a person. Returns True if the cluster is Ready."""

    async def work(draw: Callable[[StatusView], None]) -> Body:
        async with own_cluster(context, records) as own:
            timeout = asyncio.timeout(within)
            try:
                async with timeout:
                    body = await _outcome(context, own, asked, draw)
            except TimeoutError:
                if not timeout.expired():
                    raise
                raise TransientError(f"waiting for {own.name}: not done within {within:.0f} s", remedy=_goes_on(own.name)) from None
            try:
                await own.read(await own.connect())
                await own.store_copy()
            except SealError as error:
                print_message(f"warning: the local copy of the records is not up to date: {error.message}")
            return body

    try:
        with _progress(context) as draw:
            body = context.environment.run(work(draw))
    except KeyboardInterrupt:
        print_message("interrupted", _goes_on(records.name))
        raise typer.Exit(errors.INTERRUPTED) from None
    if output is not Format.TEXT:
        emit(body, output)
    return _tell_outcome(view_of(body))


def _goes_on(name: str) -> str:
    return f"the operator goes on; to follow it: sealcluster status {name} --watch"


async def _outcome(context: Context, own: OwnCluster, asked: Mapping[str, str], draw: Callable[[StatusView], None]) -> Body:
    """Returns the SealCluster once the operator has finished or stopped."""
    shown = StatusView(own.name, SealClusterStatus())
    heard_at = working_at = context.environment.now()
    async with aclosing(versions(own)) as found:
        while True:
            body, now = await anext(found), context.environment.now()
            if isinstance(body, SealError):
                working_at = now
                draw(replace(shown, note="waiting for an API server"))
            elif _has_seen(body, asked):
                shown, heard_at = view_of(body), now
                patience = _patience(shown.status, asked)
                if patience is None:
                    working_at = now
                elif now - working_at >= patience:
                    return body
                draw(shown)
            else:
                working_at = now
                draw(replace(view_of(body), note="waiting for the operator"))
            if now - heard_at > PATIENCE:
                raise TransientError(
                    f"waiting for the operator inside {own.name}: no answer for {PATIENCE / 60:.0f} minutes",
                    remedy=f"see `kubectl -n {OPERATOR_NAMESPACE} get pods`, or go on without it: sealcluster take-back {own.name}",
                )


def _has_seen(body: Body, asked: Mapping[str, str]) -> bool:
    """Returns True if the status is from after the command's change. Every command sets a new value for a retry, which the status repeats."""
    metadata, status = body["metadata"], view_of(body).status
    if status.observed_generation != metadata["generation"]:
        return False
    stalled = _true(status, ConditionType.STALLED)
    if stalled is not None and stalled.reason == Reason.NEEDS_COMMAND_LINE:
        return True
    newest = (metadata.get("annotations") or {}).get(RETRY_ANNOTATION)
    return RETRY_ANNOTATION not in asked or status.last_handled_retry_at == newest


def _patience(status: SealClusterStatus, asked: Mapping[str, str]) -> float | None:
    """Returns the seconds for which this status must last until the command ends; None while the operator works."""
    if working := _true(status, ConditionType.RECONCILING):
        return STOPPED_FOR if working.reason in _AWAITED else None
    if _true(status, ConditionType.STALLED) or _true(status, ConditionType.PAUSED):
        return STOPPED_FOR
    if _true(status, ConditionType.READY) is None:
        return SETTLING  # a replica that has just taken over does not know that pods are still starting
    ours = (request for request in status.requests or () if asked.get(request.annotation) == request.value)
    return None if any(request.state in (RequestState.WAITING, RequestState.RUNNING) for request in ours) else 0.0


def _true(status: SealClusterStatus, kind: ConditionType) -> Condition | None:
    return next((c for c in status.conditions if c.type == kind and c.status is ConditionStatus.TRUE), None)


def _tell_outcome(shown: StatusView) -> bool:
    status = shown.status
    if _true(status, ConditionType.READY) is not None:
        count = len(shown.hosts)
        print_message(f"{shown.name} is ready and manages itself: {count} node{'s' if count != 1 else ''}, Kubernetes {status.version}")
        return True
    kinds = (ConditionType.PAUSED, ConditionType.STALLED, ConditionType.RECONCILING)
    causes = (*(_true(status, kind) for kind in kinds), *(c for c in status.conditions if c.type == ConditionType.READY))
    cause = next(filter(None, causes))
    print_message(f"{shown.name} is not ready: {cause.message}", remedy_of(cause.reason))
    print_message(_goes_on(shown.name))
    return False


@contextmanager
def _progress(context: Context) -> Iterator[Callable[[StatusView], None]]:
    """Yields a function that shows a status on standard error: live on a terminal, else a line for each step that begins."""
    console = Console(stderr=True, highlight=False)
    if console.is_terminal and not console.is_dumb_terminal and not context.common.verbose:
        with TerminalScreen(console, keep_last=False) as screen:
            yield lambda shown: screen.draw(status_tree.lines(shown, MAX_HOSTS))
        return
    printer = ProgressLines(Console(stderr=True, highlight=False, soft_wrap=True))
    before: list[str] = []

    def draw(shown: StatusView) -> None:
        steps = shown.status.plan.steps if shown.status.plan else ()
        now = [shown.note] if shown.note else [f"{step.host or 'cluster'}: {step.what}" for step in steps if not step.waiting_for]
        for line in now:
            if line not in before:
                printer.print(line)
        before[:] = now

    yield draw
