"""Observes a cluster without changing anything. Shared by `status`, `plan` and `preflight`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from sealcluster.cli.context import Context
from sealcluster.cli.hosts.run_command import MAX_PARALLEL
from sealcluster.cli.hosts.targets import target_resolver
from sealcluster.cli.input.request import Request, with_credentials
from sealcluster.cli.reconcile import with_generation
from sealcluster.cli.session import desired_of, observe_once
from sealcluster.cli.state.readonly import ReadOnlyManagement
from sealcluster.cli.state.records import Records
from sealcluster.core.host_view import HostView
from sealcluster.core.inspection import HostInspection
from sealcluster.core.view import ClusterView
from sealcluster.engine import Report
from sealcluster.rules.adoption.conversion import hosts_to_compare, target, without_rewritten_parts
from sealcluster.rules.adoption.differences import Difference
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster


def observe(context: Context, request: Request, *, images: bool = True, backups: bool = False, previews: bool = False) -> Report:
    """Observes every host once. Credentials from options are used but not stored."""
    records = Records(context.common.root, request.cluster.name)
    request = with_credentials(records, request)
    cluster = with_generation(records.applied_if_readable(), request.cluster)
    settings = records.settings().updated(request.registries.insecure_registry, request.registries.registry_ca, request.registries.mirror)
    management = ReadOnlyManagement(records.management, request.referenced)

    async def work() -> Report:
        async with context.environment.connect(context.common.root, settings) as connections:
            return await observe_once(desired_of(cluster), connections.ports(management), images=images, backups=backups, previews=previews)

    hosts = len(cluster.spec.hosts)
    with context.spinner(f"checking {hosts} host{'s' if hosts != 1 else ''}{' and the cluster images' if images else ''}"):
        return context.environment.run(work())


def compare(context: Context, request: Request, view: ClusterView) -> list[Difference]:
    """Looks at the hosts that are still to be converted, and returns what would change on them."""
    hosts = hosts_to_compare(view)
    if not hosts:
        return []
    records = Records(context.common.root, request.cluster.name)
    request = with_credentials(records, request)
    management = ReadOnlyManagement(records.management, request.referenced)

    async def work() -> dict[str, HostInspection]:
        resolve, slots = await target_resolver(request.cluster, management), asyncio.Semaphore(MAX_PARALLEL)
        async with context.environment.connect(context.common.root, records.settings()) as connections:
            ports = connections.ports(management)

            async def inspect_host(host: HostView) -> tuple[str, HostInspection]:
                assert host.spec is not None
                async with slots:
                    return host.name, without_rewritten_parts(view, host, await ports.hosts.host(await resolve(host.spec)).inspect())

            return dict(await asyncio.gather(*map(inspect_host, hosts)))

    with context.spinner("comparing the hosts with the image"):
        inspections = context.environment.run(work())
    return ForeignCluster(inspections[hosts[0].name], inspections, view.now).differences(target(view))


def poll(context: Context, records: Records, draw: Callable[[Report], None], interval: float) -> None:
    """Observes a cluster every `interval` seconds, over the same connections, until the user interrupts it or the cluster is deleted."""

    async def work() -> None:
        async with context.environment.connect(context.common.root, records.settings()) as connections:
            while (cluster := records.last_applied()) is not None:
                draw(await observe_once(desired_of(cluster), connections.ports(ReadOnlyManagement(records.management))))
                await asyncio.sleep(interval)

    context.environment.run(work())
