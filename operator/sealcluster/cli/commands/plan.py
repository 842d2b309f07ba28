"""`sealcluster plan`."""

from __future__ import annotations

import typer

from sealcluster.cli import errors
from sealcluster.cli.context import emit, make_context, show
from sealcluster.cli.input.request import make_request
from sealcluster.cli.inspect import compare, observe
from sealcluster.cli.management_plane import managed_cluster
from sealcluster.cli.options import (
    ClusterArgument,
    CommonOptions,
    ExitCodeOption,
    Format,
    LoginOptions,
    ManagementOptions,
    ManifestFile,
    OutputOptions,
    RegistryOptions,
)
from sealcluster.cli.output import differences, plan_table
from sealcluster.rules.adoption.differences import Outcome


def plan(
    ctx: typer.Context,
    login: LoginOptions,
    registries: RegistryOptions,
    management: ManagementOptions,
    output: OutputOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    file: ManifestFile = None,
    exit_code: ExitCodeOption = False,
) -> None:
    """Show what SealCluster would do on each host, and what each step waits for. Connects to the hosts but changes nothing.

    With -f, shows what `apply` of that manifest would do, else the remaining steps of an existing cluster.
    """
    context = make_context(ctx, common)
    if file is None and managed_cluster.is_selected(context, management, cluster):
        if managed_cluster.plan(context, management, cluster, output.format) and exit_code:
            raise typer.Exit(errors.DIFFERENT)
        return
    request = make_request(context, cluster, file, login, registries)
    report = observe(context, request, previews=True)
    found = compare(context, request, report.view)
    stopping = [each for each in found if each.outcome is Outcome.STOPS]
    if output.format is Format.TEXT:
        remedies = dict.fromkeys(f"remedy for {each.change.name}: {each.remedy}" for each in stopping)
        show([*plan_table.lines(report), *differences.lines(found), *remedies])
    else:
        emit(plan_table.document(report) | ({"differences": differences.document(found)} if found else {}), output.format)
    if stopping:
        raise typer.Exit(errors.BLOCKED)
    steps = plan_table.steps(report)
    if any(p.terminal and p.cluster for p in report.problems) or (not steps and any(p.terminal for p in report.problems)):
        raise typer.Exit(errors.BLOCKED)
    if exit_code and (steps or report.problems):
        raise typer.Exit(errors.DIFFERENT)
