"""Hands a cluster over to the operator inside it, and takes it back. Each gives the records a new manager, so the former one stops."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.api import TAKEN_BACK_ANNOTATION, DeletionPolicy, SealCluster
from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.management_plane import pivot
from sealcluster.cli.self_managed.access import OwnCluster, own_cluster
from sealcluster.cli.session import holder_identity
from sealcluster.cli.state import handover
from sealcluster.cli.state.handover import Destination
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import SealError, StateConflict, TransientError
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.core.state import TAKEOVERS
from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import NotFound
from sealcluster.kube.management import KubeManagement
from sealcluster.kube.pivot import put_text
from sealcluster.kube.resources import SEALCLUSTERS

ATTEMPTS = 5
"""The operator may write an object between our reading and our writing."""


def hand_over(context: Context, records: Records) -> None:
    """Writes the records and the SealCluster into the cluster itself, or finishes that. The caller holds the lock.

    A handover begins only when the hosts have just confirmed the local records. So these replace whatever the cluster still
    holds from an earlier handover, or has got back with a snapshot.
    """
    destination = Destination("", OPERATOR_NAMESPACE, records.name, inside=True)

    async def work() -> None:
        async with own_cluster(context, records) as own:
            cluster, client = own.cluster, await own.connect()
            if handover.load(records.directory) is None:
                await _remove_old_records(client, records, cluster)
            await pivot.transfer(client, records, cluster, destination, dry_run=False)
            handover.save(records.directory, replace(destination, complete=True))

    with context.spinner(f"handing {records.name} over to its operator"):
        context.environment.run(work())
    print_message(f"{records.name} is handed over to the operator inside it: SealCluster {OPERATOR_NAMESPACE}/{records.name}")
    print_message("note: its SSH keys are now in the cluster, so every cluster-admin is root on its hosts")
    pivot.warn_of_proxy_command(records.require_applied())


async def _remove_old_records(client: KubeClient, records: Records, cluster: SealCluster) -> None:
    """Removes the SealCluster and the records from the cluster. Those of another cluster with hosts stay, and stop the handover."""
    there = KubeManagement(client, OPERATOR_NAMESPACE, records.name)
    (ours, version), (old, _) = await records.management.load_state(), await there.load_state()
    assert ours is not None  # see `own_cluster`
    if old is None or (old.cluster_id != ours.cluster_id and old.inventory):
        return
    # An operator that has not noticed yet would write its record over one with a lower fencing number.
    await records.management.save_state(replace(ours, fence=max(ours.fence, old.fence) + TAKEOVERS), version)
    await _remove_object(client, records.name)
    for (kind, name), (data, _) in pivot.texts_for_operator(records, cluster, {}).items():
        await put_text(client, OPERATOR_NAMESPACE, kind, name, data)
    await there.purge()


async def _remove_object(client: KubeClient, name: str) -> None:
    """Deletes the SealCluster, without an operator's help and without any effect on hosts."""
    metadata = {"annotations": {TAKEN_BACK_ANNOTATION: holder_identity()}, "finalizers": None}
    for _ in range(ATTEMPTS):
        try:
            await client.patch(
                SEALCLUSTERS, name, {"metadata": metadata, "spec": {"deletionPolicy": DeletionPolicy.RETAIN}}, OPERATOR_NAMESPACE
            )
        except NotFound:
            return
        await client.delete(SEALCLUSTERS, name, OPERATOR_NAMESPACE)
    raise TransientError(
        f"replacing SealCluster {OPERATOR_NAMESPACE}/{name}: something creates it again",
        remedy=f"stop Argo CD or Flux from syncing it for a moment, then run `sealcluster retry {name}`",
    )


def take_back(context: Context, records: Records) -> None:
    """Makes the state directory the cluster's manager again, with the newest records that can be read. The caller holds the lock."""

    async def work() -> None:
        async with own_cluster(context, records) as own:
            try:
                await _stop_operator(own, await own.connect())
            except SealError as error:
                print_message(f"note: {error.message}; using the newest copy of the records, which the hosts will confirm")
                await own.read_hosts()
                own.state = replace(own.state, from_backup=True)
            own.state = pivot.superseded(own.state, f"take-back by {holder_identity()}")
            await own.store()

    with context.spinner(f"taking {records.name} back"):
        context.environment.run(work())
    handover.discard(records.directory)


async def _stop_operator(own: OwnCluster, client: KubeClient) -> None:
    """Tells the operator to leave the cluster alone, fences it, and reads the records that it has left."""
    await own.read(client)
    await client.patch(
        SEALCLUSTERS, own.name, {"metadata": {"annotations": {TAKEN_BACK_ANNOTATION: holder_identity()}}}, OPERATOR_NAMESPACE
    )
    there = KubeManagement(client, OPERATOR_NAMESPACE, own.name)
    for attempt in range(1, ATTEMPTS + 1):
        state, version = await there.load_state()
        if state is None:
            break  # the next reading says so
        try:
            await there.save_state(replace(state, fence=state.fence + 1, holder=holder_identity()), version)
            break
        except StateConflict:
            if attempt == ATTEMPTS:
                raise
    await own.read(client)
