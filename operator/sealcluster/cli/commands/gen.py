"""`sealcluster gen`."""

from __future__ import annotations

from sealcluster.api import InvalidSealCluster
from sealcluster.cli.context import Context, emit
from sealcluster.cli.input.built_in_versions import version_errors
from sealcluster.cli.input.corrections import draft
from sealcluster.cli.input.manifests import validated
from sealcluster.cli.input.own_operator import pass_settings
from sealcluster.cli.input.registries import settings_for
from sealcluster.cli.input.request import refuse_wrong_types
from sealcluster.cli.input.versions import has_only_bundles, leaves_version_open
from sealcluster.cli.options import ClusterOptions, Format, OutputOptions, RegistryOptions, given_options, refuse_options


def gen(options: ClusterOptions, registries: RegistryOptions, output: OutputOptions, context: Context) -> None:
    """Print the SealCluster manifest that `run` would apply. Contacts no host and stores nothing."""
    asks_bundles = bool(options.add_ons or options.network) and has_only_bundles(settings_for(None, registries))
    if not options.self_managed and not leaves_version_open(options) and not asks_bundles:
        refuse_options("no version is looked up", given_options(registries), "pass it to the command that applies the manifest")
    remedy = "put the CA into a Secret, and name that in spec.certificates.caSecretRef"
    refuse_options("no Secret is printed", {"--ca-dir": options.ca_dir is not None}, remedy)
    document = draft(context, options, registries).document
    if options.self_managed:
        records = context.records(options.name)
        pass_settings(document["spec"], settings_for(records, registries), records.applied_if_readable())
    cluster = validated(document)
    refuse_wrong_types(context, cluster)
    if problems := list(version_errors(cluster.spec, only=options.images or ())):  # an existing cluster may keep what it has
        raise InvalidSealCluster(problems)
    if not cluster.spec.paused:  # from Git, `paused: false` would end every pause
        document["spec"].pop("paused", None)
    emit(document, Format.YAML if output.format is Format.TEXT else output.format)
