"""`sealcluster gen`."""

from __future__ import annotations

import typer

from sealcluster.cli.context import emit, make_context
from sealcluster.cli.input.corrections import draft
from sealcluster.cli.input.manifests import validated
from sealcluster.cli.input.own_operator import pass_settings
from sealcluster.cli.input.request import refuse_wrong_types
from sealcluster.cli.options import ClusterOptions, CommonOptions, Format, OutputOptions


def gen(ctx: typer.Context, options: ClusterOptions, output: OutputOptions, common: CommonOptions) -> None:
    """Print the SealCluster manifest that `run` would apply. Contacts no host and stores nothing."""
    context = make_context(ctx, common)
    document = draft(context, options).document
    if options.self_managed:
        records = context.records(options.name)
        pass_settings(document["spec"], records.settings(), records.applied_if_readable())
    refuse_wrong_types(context, validated(document))
    emit(document, Format.YAML if output.format is Format.TEXT else output.format)
