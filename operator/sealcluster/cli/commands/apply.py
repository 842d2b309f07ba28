"""`sealcluster apply`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.cli.commands.plan import plan
from sealcluster.cli.context import make_context
from sealcluster.cli.input.manifests import read_manifests
from sealcluster.cli.input.removals import confirm_removals
from sealcluster.cli.input.request import Request
from sealcluster.cli.options import (
    AcknowledgeData,
    CommonOptions,
    LoginOptions,
    ManagementOptions,
    OutputOptions,
    RegistryOptions,
    RequiredManifestFile,
    WaitOptions,
)
from sealcluster.cli.reconcile import apply_request


def apply(
    ctx: typer.Context,
    file: RequiredManifestFile,
    login: LoginOptions,
    registries: RegistryOptions,
    wait: WaitOptions,
    output: OutputOptions,
    common: CommonOptions,
    yes: Annotated[bool, typer.Option("-y", "--yes", help="Do not ask before hosts are removed.")] = False,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Change nothing and show the plan, as `plan -f` does.")] = False,
    acknowledge_data: AcknowledgeData = None,
) -> None:
    """Bring a cluster to the state that the manifest describes. Creates the cluster if it does not exist.

    To change a cluster, edit the manifest and apply it again. Hosts that it no longer lists are named, and
    on a terminal you are asked before they are removed.
    """
    if dry_run:
        plan(ctx, login, registries, ManagementOptions(), output, common, file=file)
        return
    context = make_context(ctx, common)
    manifests = read_manifests(file)
    records = context.records(manifests.cluster.name)
    state, _ = context.environment.run(records.management.load_state())
    confirm_removals(manifests.cluster, records.applied_if_readable(), state, yes=yes)
    request = Request(manifests.cluster, manifests.referenced, login, registries)
    apply_request(context, "apply", request, wait, output.format, acknowledged=acknowledge_data or ())
