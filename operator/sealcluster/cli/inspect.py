"""Observes a cluster without changing anything. Shared by `status`, `plan` and `preflight`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from sealcluster.api import InvalidSealCluster, SealCluster, parse, validate_change
from sealcluster.api.remedies import ManagedBy
from sealcluster.api.subnets import subnet_errors, with_subnets
from sealcluster.cli.context import Context
from sealcluster.cli.hosts.run_command import MAX_PARALLEL
from sealcluster.cli.hosts.targets import target_resolver
from sealcluster.cli.input.registries import settings_for
from sealcluster.cli.input.request import Request, with_credentials
from sealcluster.cli.managers.base import Plan, Subject
from sealcluster.cli.options import LoginOptions
from sealcluster.cli.output import differences, plan_table
from sealcluster.cli.reconcile import with_generation
from sealcluster.cli.session import desired_of, observe_once
from sealcluster.cli.state.records import Records
from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.inspection import HostInspection
from sealcluster.core.objects import written_by
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.core.ports import Management
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.engine import Report
from sealcluster.engine.records.state_store import immutable_values
from sealcluster.read_only import ReadOnlyManagement
from sealcluster.render.kubeadm.value_types import type_errors
from sealcluster.rules.adoption.conversion import hosts_to_compare, target, without_rewritten_parts
from sealcluster.rules.adoption.differences import Difference, Outcome
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster
from sealcluster.rules.records.running_spec import accepted_spec
from sealcluster.rules.self_managed.self_management import operator_entry
from sealcluster.status.preflight_report import StoredReport, all_checks


def from_records(context: Context, request: Request) -> Subject:
    """Returns the subject for a cluster of the state directory, or for a new one."""
    records = Records(context.common.root, request.cluster.name)
    request = with_credentials(records, request)
    cluster = with_generation(records.applied_if_readable(), request.cluster)
    return Subject(cluster, ReadOnlyManagement(records.management, request.referenced), settings_for(records, request.registries))


def in_force(cluster: SealCluster, state: StateRecord | None) -> Request:
    """Returns the request for the spec that was last accepted. The SealCluster may have a newer one, which waits or was refused."""
    return Request(cluster.model_copy(update={"spec": accepted_spec(state) or cluster.spec}))


async def from_operator(records: Management, namespace: str, body: Mapping[str, Any] | None, request: Request) -> Subject:
    """Returns the subject that the operator would have after `kubectl apply` of the request. `body` is the present object, if any."""
    state, spec = (await records.load_state())[0], request.cluster.spec
    made = immutable_values(state)
    if problems := type_errors(spec, state) or validate_change(made, spec) or subnet_errors(spec, made):
        raise InvalidSealCluster(problems)
    if request.login != LoginOptions():
        request = with_credentials(None, request)
    present = body["metadata"] if body else {}
    annotations = {**present.get("annotations", {}), **request.cluster.metadata.annotations}
    metadata = request.cluster.metadata.model_copy(update={"namespace": namespace, "annotations": annotations})
    before = parse({**body, "spec": state.accepted or body["spec"], "status": {}}) if body and state else None
    cluster = with_generation(before, request.cluster.model_copy(update={"metadata": metadata, "spec": with_subnets(spec, made)}))
    is_own = namespace == OPERATOR_NAMESPACE and operator_entry(spec) is not None
    manager = ManagedBy.OWN_OPERATOR if is_own else ManagedBy.OUTSIDE_OPERATOR
    tool = written_by(body) if body else ""
    return Subject(cluster, ReadOnlyManagement(records, request.referenced), settings_for(None, request.registries), manager, tool)


def observe(context: Context, request: Request, *, images: bool = True, backups: bool = False, previews: bool = False) -> Report:
    """Observes every host of a cluster in the state directory once."""
    return context.environment.run(
        observe_subject(context, from_records(context, request), images=images, backups=backups, previews=previews)
    )


async def observe_subject(context: Context, subject: Subject, *, images: bool, backups: bool = False, previews: bool = False) -> Report:
    """Observes every host of the subject once."""
    hosts = len(subject.cluster.spec.hosts)
    desired = replace(desired_of(subject.cluster), managed_by=subject.manager, written_by=subject.written_by)
    with context.spinner(f"checking {hosts} host{'s' if hosts != 1 else ''}{' and the cluster images' if images else ''}"):
        async with context.environment.connect(context.common.root, subject.settings) as connections:
            return await observe_once(desired, connections.ports(subject.records), images=images, backups=backups, previews=previews)


async def checks_of(context: Context, subject: Subject) -> StoredReport:
    """Runs every check on every host."""
    return StoredReport(all_checks((await observe_subject(context, subject, images=False)).view), context.environment.now(), 0)


async def plan_of(context: Context, subject: Subject) -> Plan:
    """Returns what would be done on each host, and what a conversion would change there."""
    report = await observe_subject(context, subject, images=True, previews=True)
    found, steps = await _compare(context, subject, report.view), plan_table.steps(report)
    stopping = [each for each in found if each.outcome is Outcome.STOPS]
    remedies = dict.fromkeys(f"remedy for {each.change.name}: {each.remedy}" for each in stopping)
    is_stalled = any(problem.terminal and (problem.cluster or not steps) for problem in report.problems)
    return Plan(
        lines=[*plan_table.lines(report), *differences.lines(found), *remedies],
        document=plan_table.document(report) | ({"differences": differences.document(found)} if found else {}),
        differs=bool(steps or report.problems),
        blocked=bool(stopping) or is_stalled,
    )


async def _compare(context: Context, subject: Subject, view: ClusterView) -> list[Difference]:
    """Looks at the hosts that are still to be converted, and returns what would change on them."""
    hosts = hosts_to_compare(view)
    if not hosts:
        return []
    resolve, slots = await target_resolver(subject.cluster, subject.records), asyncio.Semaphore(MAX_PARALLEL)
    with context.spinner("comparing the hosts with the image"):
        async with context.environment.connect(context.common.root, subject.settings) as connections:
            ports = connections.ports(subject.records)

            async def inspect_host(host: HostView) -> tuple[str, HostInspection]:
                assert host.spec is not None
                async with slots:
                    return host.name, without_rewritten_parts(view, host, await ports.hosts.host(await resolve(host.spec)).inspect())

            inspections = dict(await asyncio.gather(*map(inspect_host, hosts)))
    return ForeignCluster(inspections[hosts[0].name], inspections, view.now).differences(target(view))


def poll(context: Context, records: Records, draw: Callable[[Report], None], interval: float) -> None:
    """Observes a cluster every `interval` seconds, over the same connections, until the user interrupts it or the cluster is deleted."""

    async def work() -> None:
        async with context.environment.connect(context.common.root, records.settings()) as connections:
            while (cluster := records.last_applied()) is not None:
                draw(await observe_once(desired_of(cluster), connections.ports(ReadOnlyManagement(records.management))))
                await asyncio.sleep(interval)

    context.environment.run(work())
