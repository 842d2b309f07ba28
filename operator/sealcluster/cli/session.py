"""Runs the engine for the command line: until a cluster is Ready, or once to observe it. The operator uses the same engine and ports."""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Callable, Mapping
from dataclasses import replace

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, RETRY_ANNOTATION, SealCluster, validate_change
from sealcluster.api.field_errors import FieldError
from sealcluster.api.remedies import ManagedBy
from sealcluster.cli.output.report_changes import waiting_for
from sealcluster.core.errors import TransientError, invalid_spec
from sealcluster.engine import Desired, Engine, Ports, Report
from sealcluster.engine.lost_records import former_cluster
from sealcluster.phases.backups import saving_keys
from sealcluster.phases.distribute_registry import copying
from sealcluster.phases.keep_images import storing_images
from sealcluster.phases.prune_registry import pruning
from sealcluster.read_only import NoImages
from sealcluster.rules.handover import can_leave_to_operator
from sealcluster.rules.host_removal import ineffective_acknowledgement


def annotated(cluster: SealCluster, annotations: Mapping[str, str]) -> SealCluster:
    """Returns the SealCluster with more annotations, for one command."""
    metadata = cluster.metadata.model_copy(update={"annotations": {**cluster.metadata.annotations, **annotations}})
    return cluster.model_copy(update={"metadata": metadata})


def desired_of(cluster: SealCluster, lost: Mapping[str, str] | None = None) -> Desired:
    """Returns the desired state for the engine. `lost`: machine IDs of the hosts that the user acknowledged as lost, by host name."""
    meta = cluster.metadata
    annotations = dict(meta.annotations)
    if lost:
        annotations |= acknowledge(annotations, lost)
    return Desired(
        name=meta.name,
        namespace=meta.namespace or "local",
        generation=meta.generation or 1,
        spec=cluster.spec,
        deleting=cluster.deleting,
        annotations=annotations,
        labels=dict(meta.labels),
        retry=annotations.get(RETRY_ANNOTATION, ""),
        managed_by=ManagedBy.COMMAND_LINE,
    )


def acknowledge(annotations: Mapping[str, str], lost: Mapping[str, str]) -> dict[str, str]:
    """Returns the annotation that also acknowledges these machines as lost."""
    pairs = [annotations.get(ACKNOWLEDGE_LOST_ANNOTATION, ""), *(f"{host}={machine}" for host, machine in lost.items())]
    return {ACKNOWLEDGE_LOST_ANNOTATION: ",".join(pair for pair in pairs if pair)}


def refuse_ineffective(name: str, machine: str, recorded: str, *, stays: bool) -> None:
    """Raises TerminalError if `--acknowledge-lost` would have no effect for this host."""
    ineffective = ineffective_acknowledgement(name, machine, recorded, stays=stays)
    if ineffective is not None:
        raise invalid_spec(f"reading --acknowledge-lost {name}={machine}: {ineffective[0]}", ineffective[1])


def holder_identity() -> str:
    """Returns the name of this process in the state record. It is unique, so that two commands are never taken for one."""
    return f"cli@{socket.gethostname()}/{os.getpid()}"


async def converge(desired: Desired, ports: Ports, listener: Callable[[Report], None], within: float | None = None) -> Report:
    """Runs the engine until the cluster is Ready or deleted, is paused, or needs the user.

    Raises TransientError after `within` seconds. Jobs that run on hosts then continue there.
    """
    last: list[Report] = []

    def listen(report: Report) -> None:
        last[:] = [report]
        listener(report)

    engine = Engine(desired, ports, holder=holder_identity(), listener=listen)
    timeout = asyncio.timeout(within)
    try:
        async with timeout:
            return await run_to_end(engine, is_finished)
    except TimeoutError:
        if not timeout.expired():
            raise
        cause = waiting_for(last[0]) if last else ""
        raise TransientError(
            f"waiting for {desired.name}: not done within {within:.0f} s{f' ({cause})' if cause else ''}",
            remedy="run the same command again to resume",
        ) from None


async def run_to_end(engine: Engine, until: Callable[[Report], bool]) -> Report:
    """Runs the engine, then its closing actions. Those that fail are among the report's problems of housekeeping."""
    report = await engine.run(until)
    return replace(report, housekeeping_problems=(*report.housekeeping_problems, *await engine.close()))


def is_finished(report: Report) -> bool:
    """Returns True if the command has nothing left to wait for."""
    if report.view.deleting:
        return report.released or _needs_user(report)
    if former_cluster(report.view) is not None:
        return True
    tends_registry = report.ready and (copying(report.view) or storing_images(report.view) or pruning(report.view))
    if saving_keys(report.view) or tends_registry:
        return False
    only_waits = report.assessment.applied and report.assessment.working is None
    if only_waits and can_leave_to_operator(report.view, report.plans):  # that waits for a host that is down, however long it takes
        return True
    return report.ready or report.unhealthy or _needs_user(report) or bool(immutable_changes(report))


def immutable_changes(report: Report) -> list[FieldError]:
    """Returns the changes that a running cluster cannot take. They occur if the spec was changed while `kubeadm init` already ran."""
    view = report.view
    return validate_change(view.state.made_from, view.spec) if view.initialized and not view.deleting else []


def _needs_user(report: Report) -> bool:
    return not report.running and (report.blocked or report.assessment.paused)


async def observe_once(desired: Desired, ports: Ports, *, images: bool = True, backups: bool = False, previews: bool = False) -> Report:
    """Observes everything once and plans. Changes nothing if `ports.management` is a ReadOnlyManagement.

    A plan depends on the images, so missing ones are pulled into the local store. With `images` False they are ignored.
    `backups`: also list the backups in the S3 store. `previews`: also find out what the steps take over and delete.
    """
    engine = Engine(
        desired, ports if images else replace(ports, images=NoImages()), holder=holder_identity(), listener=lambda _report: None
    )
    return await engine.plan(backups=backups, previews=previews)
