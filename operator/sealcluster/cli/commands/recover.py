"""`sealcluster recover`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from sealcluster.api import parse
from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.input.manifests import usable
from sealcluster.cli.options import ClusterOptions, LoginOptions, ManagementOptions, RegistryOptions, WaitOptions, warn_of_other_name
from sealcluster.core.errors import invalid_spec
from sealcluster.engine.records.lost_records import refusal
from sealcluster.status.conditions import moment, timestamp


def recover(
    management: ManagementOptions,
    context: Context,
    login: LoginOptions,
    registries: RegistryOptions,
    wait: WaitOptions,
    backup: Annotated[
        str | None,
        typer.Argument(
            metavar="BACKUP",
            help="A file, or s3://BUCKET/… as `sealcluster snapshots` lists it. A folder there stands for the newest backup in it.",
        ),
    ] = None,
    identity: Annotated[
        Path | None,
        typer.Option(
            "--identity",
            metavar="FILE",
            dir_okay=False,
            help="File with your age private key. One that `sealcluster backup` wrote also has the key that verifies the backup.",
        ),
    ] = None,
    signed_by: Annotated[
        Path | None,
        typer.Option(
            "--signed-by",
            metavar="FILE",
            dir_okay=False,
            help="File with the cluster's public key (`sealcluster snapshots --signing-key`). Default: the one in --identity.",
        ),
    ] = None,
    unverified: Annotated[
        bool, typer.Option("--unverified", help="Take the backup without verifying who made it. It may then be forged.")
    ] = False,
    rebuild: Annotated[
        bool,
        typer.Option(
            "--rebuild", help="All control-plane hosts are lost: build the control plane again from the snapshot, on new machines."
        ),
    ] = False,
    from_host: Annotated[
        str | None, typer.Option(metavar="ADDRESS", help="Instead of a backup, read this control-plane host: IP or NAME, also with :PORT.")
    ] = None,
    file: Annotated[
        Path | None, typer.Option("-f", "--file", metavar="FILE", help="With --from-host: the manifest, if the host keeps no copy of it.")
    ] = None,
    name: Annotated[
        str | None, typer.Option("-c", "--name", "--cluster", metavar="NAME", help="The name given to `run`. It renames nothing.")
    ] = None,
    user: Annotated[str | None, typer.Option("-u", "--user", metavar="USER", help="With --from-host: SSH user (default: root).")] = None,
    bastion: Annotated[
        str | None, typer.Option(metavar="[USER@]HOST[:PORT]", help="With --from-host: SSH jump host, or a chain with commas.")
    ] = None,
    yes: Annotated[bool, typer.Option("-y", "--yes", help="Do not ask for confirmation.")] = False,
) -> None:
    """Bring back the records of a cluster from a backup or from its hosts, after the state directory or the management cluster was lost.

    --from-host needs no backup. It writes the records to the state directory, and then resumes as `retry` does.

    With a backup, the hosts and everything that runs on them stay as they are. With --kubeconfig, --context or -n, writes the records
    to a management cluster. For s3://…, set AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. If the store has
    a private CA, set SSL_CERT_FILE too.
    """
    if from_host is not None:
        from sealcluster.cli.records_from_hosts import recover_from_host  # noqa: PLC0415 - it loads the recipes, which a backup does without

        _refuse_beside_host(of_backup=bool(backup or identity or signed_by or unverified or rebuild), management=management)
        options = ClusterOptions([], [from_host], name=name or ClusterOptions.name, user=user, bastion=bastion)
        recover_from_host(context, options, file, login, registries, wait, named=name, yes=yes)
        return
    if backup is None or identity is None:
        remedy = "pass BACKUP and --identity FILE or, without a backup, --from-host ADDRESS"
        raise refusal(why="--identity is missing" if backup else "no source is named", remedy=remedy)
    if (login, registries, wait) != (LoginOptions(), RegistryOptions(), WaitOptions()) or file or user or bastion:
        raise refusal(why="options for hosts and registries need --from-host", remedy="pass them to `sealcluster retry` afterwards")
    if unverified and signed_by is not None:
        raise refusal(why="--unverified cannot be combined with --signed-by", remedy="pass only one of them")
    _from_backup(context, management, backup, identity, signed_by, named=name, unverified=unverified, rebuild=rebuild, yes=yes)


def _refuse_beside_host(*, of_backup: bool, management: ManagementOptions) -> None:
    if of_backup:
        raise refusal(why="--from-host cannot be combined with a backup or its options", remedy="pass only one of them")
    if management.given:
        remedy = "leave out the options of the management cluster; afterwards, hand the cluster over with `sealcluster pivot`"
        raise refusal(why="--from-host writes them to the state directory", remedy=remedy)


def _from_backup(
    context: Context,
    management: ManagementOptions,
    backup: str,
    identity: Path,
    signed_by: Path | None,
    *,
    named: str | None,
    unverified: bool,
    rebuild: bool,
    yes: bool,
) -> None:
    from sealcluster.backup.archive import open_backup  # noqa: PLC0415 - only this command needs age
    from sealcluster.backup.signatures import read_public_keys, require_signature  # noqa: PLC0415 - as above
    from sealcluster.backup.user_keys import read_key_file  # noqa: PLC0415 - as above
    from sealcluster.cli import records_from_backup  # noqa: PLC0415 - the client is slow to load; most commands need none

    if rebuild and management.given:
        raise invalid_spec(
            "building a control plane again: only the command line can do that",
            "leave out the options of the management cluster; once the cluster runs, hand it over with `sealcluster pivot`",
        )
    key_file = read_key_file(identity)
    signers = read_public_keys(signed_by) if signed_by is not None else key_file.signers
    with (
        records_from_backup.local_file(context, backup) as (path, url),
        records_from_backup.snapshot_file(context, rebuild=rebuild) as database,
    ):
        with context.spinner("decrypting and verifying the backup"):
            found = open_backup(path, key_file.identities, database)
        if unverified:
            print_message("warning: the origin of this backup is not verified: whoever can write to its place could have made it")
        else:
            require_signature(found, signers, url or backup, stored_as=url.rpartition("/")[2])
        # Not validated: its cluster runs, and this release may refuse what an earlier one accepted.
        cluster, manifest = usable(parse(records_from_backup.manifest_of(found.records, rebuild=rebuild))), found.manifest
        if rebuild and not cluster.spec.images:
            raise invalid_spec(
                "building a control plane again: an adopted cluster has no images to build it from",
                "decrypt the backup with age, and restore its keys and its snapshot with kubeadm and etcdutl",
            )
        taken, hosts = timestamp(moment(manifest.time)), len(cluster.spec.hosts)
        print_message(
            f"a backup of {manifest.cluster} from {taken}: cluster ID {manifest.cluster_id}, {hosts} host{'s' if hosts != 1 else ''}, "
            f"Kubernetes {manifest.version}, etcd revision {manifest.revision}"
        )
        if database is not None:
            effect = f"everything that was written to its API since {taken} is lost, and keys that were rotated since are valid again"
        else:
            effect = (
                f"changes of its spec and hosts since {taken} are missing in the records; "
                "if there are any, nothing changes on the hosts until you run `sealcluster take-over`"
            )
        warn_of_other_name(named, cluster.name)
        confirm("recover", manifest.cluster, effect, yes=yes)
        if management.given:
            records_from_backup.to_management_cluster(context, management, cluster, found.records)
        else:
            records_from_backup.to_directory(context, cluster, found, database)
