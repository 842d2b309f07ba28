"""`sealcluster run`, the counterpart of `sealos run`."""

from __future__ import annotations

import typer

from sealcluster.cli.context import make_context
from sealcluster.cli.input.build_spec import build
from sealcluster.cli.input.manifests import validated
from sealcluster.cli.input.request import Request
from sealcluster.cli.input.ssh_names import refer_to_keys
from sealcluster.cli.options import ClusterOptions, CommonOptions, LoginOptions, OutputOptions, RegistryOptions, WaitOptions
from sealcluster.cli.reconcile import apply_request, generation
from sealcluster.cli.state.records import Records, to_manifest


def run(
    ctx: typer.Context,
    options: ClusterOptions,
    login: LoginOptions,
    registries: RegistryOptions,
    wait: WaitOptions,
    output: OutputOptions,
    common: CommonOptions,
) -> None:
    """Create a cluster on bare machines. For an existing cluster, resume, and add new images and hosts.

    If the command is interrupted or fails, run it again: it resumes. To remove hosts or images, edit the manifest and use `apply`.
    """
    context = make_context(ctx, common)
    before = Records(common.root, options.name).last_applied()
    document = build(options, to_manifest(before) if before else None)
    key, own_keys = refer_to_keys(document["spec"], options, login, new=before is None)
    request = Request(validated(document), login=login, registries=registries, based_on=generation(before), key=key, own_keys=own_keys)
    apply_request(context, "run", request, wait, output.format)
