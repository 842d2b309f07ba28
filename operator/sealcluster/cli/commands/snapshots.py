"""`sealcluster snapshots`."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated

import typer

from sealcluster.api import SNAPSHOT_ANNOTATION, SealCluster, SealClusterStatus
from sealcluster.api.conditions import Reason
from sealcluster.cli import errors
from sealcluster.cli.context import Context, emit, make_context, show
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.request import Request
from sealcluster.cli.inspect import observe
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import ClusterArgument, CommonOptions, Format, ManagementOptions, OutputOptions, WaitOptions
from sealcluster.cli.output.columns import table
from sealcluster.cli.session import annotated, desired_of, holder_identity, run_to_end
from sealcluster.cli.state import cluster_lock, handover
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import TerminalError
from sealcluster.engine import Engine, Report
from sealcluster.phases.backups import StoreBackups, backups_finished
from sealcluster.phases.etcd_snapshots import EtcdSnapshots, request_served
from sealcluster.pki.backup_signature import public_key
from sealcluster.status.builder import status_of
from sealcluster.status.conditions import moment, timestamp

INSIDE_TIMEOUT = "15m"
"""How long to wait for the operator inside a cluster. It retries a snapshot that fails without end."""


def snapshots(
    ctx: typer.Context,
    management: ManagementOptions,
    output: OutputOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    take: Annotated[bool, typer.Option("--take", help="First take a new snapshot on each control-plane host.")] = False,
    schedule: Annotated[
        bool,
        typer.Option("--schedule", help="Give a cluster that was adopted, or made by an earlier release, the timer that takes snapshots."),
    ] = False,
    signing_key: Annotated[
        bool, typer.Option("--signing-key", help="Only print the public key that verifies the backups, for `recover --signed-by`.")
    ] = False,
) -> None:
    """List the snapshots of etcd on the control-plane hosts and the backups in the S3 store, the newest first.

    Each snapshot was restored on trial when it was taken.

    With --take and a management cluster, asks the operator to take new ones, and does not wait for them.
    """
    context = make_context(ctx, common)
    if signing_key:
        if take or schedule:
            raise TerminalError(
                f"reading --signing-key: it cannot be combined with {'--take' if take else '--schedule'}",
                reason=Reason.INVALID_SPEC,
                remedy="run one after the other",
            )
        show([_signing_key(context, management, cluster)])
        return
    if managed_cluster.is_selected(context, management, cluster):
        if schedule:
            raise TerminalError(
                "reading --schedule: the operator takes snapshots on schedule by itself", reason=Reason.INVALID_SPEC, remedy="leave it out"
            )
        if take:
            where = managed_cluster.annotate(
                context, management, cluster, {SNAPSHOT_ANNOTATION: timestamp(moment(context.environment.now()))}, lost={}
            )
            print_message(f"asked the operator to take snapshots of {where} now")
            return
        _print(managed_cluster.read_status(context, management, cluster)[1], output.format)
        return
    records = context.records(cluster)
    applied = records.require_applied()
    take = take or schedule
    if take and handover.is_inside(records.directory):
        _take_inside(context, records, output.format)
        return
    report = _take(context, records, applied, schedule=schedule) if take else observe(context, Request(applied), images=False, backups=True)
    _print(status_of(report, SealClusterStatus()), output.format)
    if report.view.initialized and not report.view.state.safeguards and not take and not handover.is_inside(records.directory):
        print_message(
            "no snapshots are taken between commands", f"to set a timer on the hosts: sealcluster snapshots {records.name} --schedule"
        )
    silent = [(f"{h.name} cannot be reached: {h.error.message}", h.error.remedy) for h in report.view.control_plane if h.error is not None]
    if take and report.view.state.restore.running:
        silent.append(("no snapshots are taken while etcd is being restored", f"finish that first: sealcluster retry {records.name}"))
    problems = [*((p.message, p.remedy) for p in report.housekeeping_problems), *silent]
    for message, remedy in problems:
        print_message(message, remedy)
    if problems:
        raise typer.Exit(errors.BLOCKED)


def _signing_key(context: Context, management: ManagementOptions, cluster: str | None) -> str:
    if managed_cluster.is_selected(context, management, cluster):
        where, status = managed_cluster.read_status(context, management, cluster)
        key = status.backup_signing_key
    else:
        records = context.records(cluster)
        where, pki = records.require_applied().name, context.environment.run(records.management.load_pki())
        key = public_key(pki) if pki is not None else None
    if not key:
        remedy = "set spec.etcd.backup, and wait until the cluster is created"
        raise TerminalError(
            f"reading the key that verifies the backups of {where}: it has none yet", reason=Reason.INVALID_SPEC, remedy=remedy
        )
    return key


def _take_inside(context: Context, records: Records, output: Format) -> None:
    """Lets the operator inside the cluster take the snapshots, and prints its list."""
    from sealcluster.cli.self_managed import changes  # noqa: PLC0415 - the client is slow to load; most commands need none

    ready = changes.ask(
        context, records, {SNAPSHOT_ANNOTATION: timestamp(moment(context.environment.now()))}, WaitOptions(timeout=INSIDE_TIMEOUT)
    )
    _print(records.status(), output)
    if not ready:
        raise typer.Exit(errors.BLOCKED)


def _take(context: Context, records: Records, cluster: SealCluster, *, schedule: bool) -> Report:
    """Takes a snapshot on each control-plane host that answers, and changes nothing else but their safeguards."""
    handover.refuse(records.directory, "taking snapshots of")
    phases = (EtcdSnapshots(), StoreBackups(at_once=True))
    desired = desired_of(annotated(cluster, {SNAPSHOT_ANNOTATION: timestamp(moment(context.environment.now()))}))

    async def work() -> Report:
        state, version = await records.management.load_state()
        if schedule and state is not None:
            await records.management.save_state(replace(state, safeguards=True), version)
        async with context.environment.connect(context.common.root, records.settings()) as connections:
            ports = connections.ports(records.management)
            engine = Engine(desired, ports, holder=holder_identity(), listener=lambda _report: None, phases=phases)
            return await run_to_end(engine, _finished)

    with cluster_lock.hold(records.directory, "snapshots"), context.spinner("taking snapshots of etcd and restoring them on trial"):
        return context.environment.run(work())


def _finished(report: Report) -> bool:
    view = report.view
    return view.state.restore.running or (request_served(view) and backups_finished(view))


def _print(status: SealClusterStatus, output: Format) -> None:
    snapshots, backups = status.snapshots or (), status.backups or ()
    if output is not Format.TEXT:
        emit({"snapshots": [s.dump() for s in snapshots], "backups": [b.dump() for b in backups]}, output)
        return
    rows = [[s.name, s.time, f"{s.size / (1 << 20):.1f} MiB", s.version] for s in snapshots]
    show(table(("SNAPSHOT", "TIME", "SIZE", "KUBERNETES"), rows) if rows else ["there are no snapshots of etcd yet"])
    if backups:
        rows = [[b.name, b.time, f"{b.size / (1 << 20):.1f} MiB", b.version, str(b.revision)] for b in backups]
        show(["", *table(("BACKUP", "TIME", "SIZE", "KUBERNETES", "REVISION"), rows)])
