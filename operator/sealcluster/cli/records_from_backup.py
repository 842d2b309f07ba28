"""Writes the records of a backup to the state directory or to a management cluster. Existing records are never replaced."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from sealcluster.api import SealCluster
from sealcluster.cli.context import Context, show
from sealcluster.cli.environment import selected_namespace
from sealcluster.cli.errors import print_message
from sealcluster.cli.options import ManagementOptions
from sealcluster.cli.output.columns import columns
from sealcluster.cli.state import cluster_lock, lost_control_plane
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.core.etcd.backup_content import SNAPSHOT, own_keys_digest
from sealcluster.core.ports import Opened
from sealcluster.core.ports import Records as BackupRecords
from sealcluster.folders import make_folder
from sealcluster.kube.pivot import Handover, Parcel
from sealcluster.rules.records.running_spec import as_in_snapshot


def manifest_of(found: BackupRecords, *, rebuild: bool) -> dict[str, Any]:
    """The SealCluster to bring back. An update that waited at the time of the backup waits again, except in a rebuild."""
    waited = bool(found.state.ran.spec) and not rebuild
    return {**found.cluster, "spec": found.state.accepted} if waited else dict(found.cluster)


@contextmanager
def local_file(context: Context, backup: str) -> Iterator[tuple[Path, str]]:
    """The backup as a local file, and its URL if it comes from an S3 store. That file is deleted afterwards."""
    if not backup.startswith("s3://"):
        yield Path(backup), ""
        return
    make_folder(context.common.root)
    with tempfile.TemporaryDirectory(dir=context.common.root, prefix=".backup-") as folder:
        path = Path(folder) / "backup.age"
        with context.spinner(f"downloading {backup}"):
            name = context.environment.download_backup(backup, path)
        print_message(f"using {name}")
        yield path, name


@contextmanager
def snapshot_file(context: Context, *, rebuild: bool) -> Iterator[Path | None]:
    """Where to write the snapshot of etcd; None if it is not needed."""
    if not rebuild:
        yield None
        return
    make_folder(context.common.root)
    with tempfile.TemporaryDirectory(dir=context.common.root, prefix=".backup-") as folder:
        yield Path(folder) / "etcd.db"


def to_directory(context: Context, cluster: SealCluster, backup: Opened, database: Path | None) -> None:
    """Writes the records to the state directory. The SealCluster comes last, so that an interrupted command can run again.

    `database`: the snapshot of etcd from which the next command has to build the control plane again.
    """
    found = backup.records
    wanted = replace(found.state, from_backup=True)
    if database is not None:
        wanted = as_in_snapshot(wanted, cluster.spec, backup.manifest.version)
        wanted = wanted.without_control_plane(backup.manifest.files[SNAPSHOT].sha256)
        wanted = replace(wanted, restore=replace(wanted.restore, own_keys=own_keys_digest(backup.manifest)))
    records = Records(context.common.root, str(cluster.metadata.name))
    management, run = records.management, context.environment.run
    state, _ = run(management.load_state())
    pki = run(management.load_pki())
    if state is not None and state.cluster_id != found.state.cluster_id:
        raise _exists(records, "holds the records of another cluster")
    if pki is not None and replace(pki, encryption=found.pki.encryption) != found.pki:
        raise _exists(records, "holds the CAs of another cluster")
    if records.last_applied() is not None or (database is not None and state not in (None, wanted)):
        raise _exists(records, "still holds the records of this cluster")
    with cluster_lock.hold(records.directory, "recover"):
        if pki is None:
            run(management.create_pki(found.pki))
        if database is not None:
            lost_control_plane.keep(records.directory, wanted.rebuild, database)
            lost_control_plane.keep_keys(records.directory, wanted.restore.own_keys, found.own_keys)
        if state is None:
            run(management.save_state(wanted, ""))
        if found.kubeconfig:
            run(management.save_kubeconfig(found.kubeconfig))
        records.store_applied(cluster)
    missing = [f"{kind} {name}" for kind, name in cluster.spec.needed_objects() if records.data(kind, name) is None]
    print_message(f"the records of {records.name} are in {records.directory}")
    if database is not None:
        print_message(
            f"to build the control plane again: sealcluster retry {records.name}, or edit the hosts in a manifest first and apply it"
        )
    if missing:
        print_message(
            f"your own {', '.join(missing)} {'is' if len(missing) == 1 else 'are'} not part of a backup",
            f"pass the SSH credentials with `sealcluster retry {records.name} --key FILE`, others with `sealcluster apply -f FILE`",
        )


def _exists(records: Records, what: str) -> TerminalError:
    return invalid_spec(
        f"recovering {records.name}: {records.directory} {what}",
        "use another state directory (--state), or move this one away if its content is damaged",
    )


def to_management_cluster(context: Context, management: ManagementOptions, cluster: SealCluster, found: BackupRecords) -> None:
    """Writes the records to a namespace of a management cluster, where an operator takes the cluster over."""
    namespace = management.namespace or selected_namespace(management)
    name = str(cluster.metadata.name)
    parcel = Parcel(replace(found.state, from_backup=True), found.pki, found.kubeconfig or None, {}, manifest_of(found, rebuild=False))

    async def work() -> list[list[str]]:
        async with context.environment.management_client(management.kubeconfig, management.context) as client:
            pieces = await Handover(client, namespace, name, doing="recovering").write(parcel)
            return [[piece.todo, piece.kind, f"{namespace}/{piece.name}", piece.what] for piece in pieces]

    show(columns(context.environment.run(work())))
    needed = ", ".join(f"{kind} {needed}" for kind, needed in cluster.spec.needed_objects())
    if needed:
        print_message(f"the operator also needs your own {needed} in the namespace {namespace}: they are not part of a backup")
    print_message(f"to follow the operator: kubectl seal status {name} -n {namespace} --watch")
