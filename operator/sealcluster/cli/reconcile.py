"""Changes a cluster: validates a request, stores it, runs the engine and reports the result. Shared by `run`, `apply`, `retry` and `delete`."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import NoReturn

import typer

from sealcluster.api import (
    ACKNOWLEDGE_DATA_ANNOTATION,
    ACKNOWLEDGE_LOST_ANNOTATION,
    POWER_ANNOTATION,
    RETRY_ANNOTATION,
    InvalidSealCluster,
    SealCluster,
    validate_change,
)
from sealcluster.api.field_errors import FieldError
from sealcluster.api.subnets import subnet_errors, with_subnets
from sealcluster.cli import errors
from sealcluster.cli.context import Context, emit
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.packages import wants_packages
from sealcluster.cli.input.personal_keys import refuse_for_own_operator
from sealcluster.cli.input.registries import settings_for
from sealcluster.cli.input.request import Request, generation, refuse_wrong_types, with_credentials
from sealcluster.cli.options import Format, WaitOptions
from sealcluster.cli.output.proxy_note import mention_proxy
from sealcluster.cli.session import annotated, converge, desired_of, refuse_ineffective
from sealcluster.cli.state import cluster_lock, handover, lost_control_plane, taken_back
from sealcluster.cli.state.lost_control_plane import ImagesAndSnapshot
from sealcluster.cli.state.records import Records, to_manifest
from sealcluster.cli.state.settings import Settings
from sealcluster.core.add_ons.add_on import ACKNOWLEDGEMENT_PREFIX
from sealcluster.core.errors import TransientError, invalid_spec
from sealcluster.core.host_view import HostView
from sealcluster.core.requests import is_served, unused_value
from sealcluster.engine import Report
from sealcluster.engine.command_end import AFTER_STOP, how_to_clean, why_stopped
from sealcluster.engine.records.state_store import immutable_values
from sealcluster.rules.add_ons.single_network import refused_networks
from sealcluster.rules.etcd.snapshots import without_snapshot
from sealcluster.rules.hosts.missing_data import DISK_PREFIX
from sealcluster.rules.kubeadm.refused_settings import refused_settings
from sealcluster.rules.removal.host_removal import what_is_left
from sealcluster.rules.self_managed.handover import requests_for_operator
from sealcluster.rules.self_managed.self_management import operator_entry
from sealcluster.status.builder import History
from sealcluster.status.outcome import ended_power_request, left_to_user, power_result, undone_request
from sealcluster.status.preflight_report import all_checks, dumps
from sealcluster.status.requests import requests

STATUS_INTERVAL = 1.0
"""Minimum seconds between two records of the status while a command works. `sealcluster ui` shows them."""
PREFLIGHT_INTERVAL = 10.0
"""The same for the preflight report, which is made of thousands of checks in a large cluster."""


def apply_request(
    context: Context,
    command: str,
    request: Request,
    wait: WaitOptions,
    output: Format,
    stored: Callable[[], None] = lambda: None,
    *,
    acknowledged: Sequence[str] = (),
) -> None:
    """Brings the cluster to the requested state, then exits with a code that tells the result. Calls `stored` once the request is on record.

    `acknowledged`: hosts that may leave with their data.
    """
    records = Records(context.common.root, request.cluster.name)
    handover.refuse(records.directory, "changing")
    with cluster_lock.hold(records.directory, command):
        before = records.applied_if_readable() if request.based_on is None else records.last_applied()
        request = check_request(context, records, before, request, wait)
        listed = request.hosts if command != "retry" else ()
        if listed:
            previewed(context, records, request, listed, quiet=True)
        cluster = _store(context, records, before, request)
        if acknowledged:
            cluster = _with_acknowledged_data(context, records, cluster, acknowledged)
        if command == "retry":
            cluster = annotated(cluster, {RETRY_ANNOTATION: context.timestamp()})
        if command not in ("run", "retry"):  # a manifest has declared all of it
            records.settle()
        stored()
        report = _reconcile(context, records, cluster, wait, output, listed)
    _end(context, command, records, report, wait, {})


def previewed(context: Context, records: Records, request: Request, listed: Sequence[str], *, quiet: bool = False) -> Request:
    """Returns the request with what is newer in a cluster that was taken back. Raises TerminalError if that removes a `listed` host."""
    if not taken_back.is_taken_back(records.directory) or records.applied_if_readable() is None:
        return request
    from sealcluster.cli.self_managed import transfer  # noqa: PLC0415 - the client is slow to load; most commands need none

    return transfer.preview(context, records, request, listed, quiet=quiet)


def _end(context: Context, command: str, records: Records, report: Report, wait: WaitOptions, asked: Mapping[str, str]) -> NoReturn:
    """Hands the cluster over if it is to manage itself and its operator works, then exits with a code that tells the result."""
    if command == "run" and report.ready:
        print_message('before you use the cluster in production, follow the page "Production checklist" of the manual')
    switched = ended_power_request(requests(report.view), asked)
    undone = undone_request(requests(report.view), asked) if report.ready and switched is None else ""
    if undone:
        print_message(undone, "when the cause is gone, run the same command again")
    has_succeeded = report.ready and not undone if switched is None else power_result(switched)[1]
    if operator_entry(report.view.spec) is None or report.view.deleting:
        raise typer.Exit(0 if has_succeeded else errors.BLOCKED)
    from sealcluster.cli.self_managed import access, transfer  # noqa: PLC0415 - the client is slow to load; most commands need none

    if not transfer.may_hand_over(context, records, report, wait.timeout_seconds):
        raise typer.Exit(errors.BLOCKED)
    with cluster_lock.hold(records.directory, command):
        if context.environment.run(records.management.load_state())[0] != report.view.state:
            raise TransientError(f"handing over {records.name}: another command has just changed it", remedy="run the same command again")
        transfer.hand_over(context, records)
    operator = access.remote_operator(context, records)
    if switched is not None or undone:
        raise typer.Exit(0 if has_succeeded else errors.BLOCKED)
    if (unserved := requests_for_operator(asked)) and not report.ready:
        operator.annotate(unserved, wait)
    raise typer.Exit(operator.follow({} if report.ready else unserved, wait.timeout_seconds, Format.TEXT))


def check_request(context: Context, records: Records, before: SealCluster | None, request: Request, wait: WaitOptions) -> Request:
    """Returns the request with its networks, or raises an error if the cluster cannot take it. `before` is the SealCluster that it replaces."""
    if _is_outdated(context, records, before, request):
        raise TransientError(f"changing {records.name}: another command has just changed it", remedy="run the same command again")
    cluster = validate_request(context, records, before, request.cluster)
    check_lost_hosts(context, records, cluster, wait)
    return replace(request, cluster=cluster)


def request_for_operator(context: Context, records: Records, request: Request, acknowledged: Sequence[str]) -> Request:
    """Stores the settings of a request for the operator inside the cluster, and returns it as that operator needs it."""
    records.store_settings(_settings(records, request))
    if acknowledged:
        request = replace(request, cluster=_with_acknowledged_data(context, records, request.cluster, acknowledged))
    return _with_checked_credentials(context, records, request)


def _with_checked_credentials(context: Context, records: Records, request: Request) -> Request:
    """Returns the request with its credentials. Raises TerminalError if an operator inside the cluster must not get them."""
    request = with_credentials(records, request)
    state, _ = context.environment.run(records.management.load_state())
    refuse_for_own_operator(records, state, request.cluster, request.referenced)
    return request


def converge_annotated(
    context: Context, command: str, records: Records, annotations: Mapping[str, str], wait: WaitOptions, *, without: Sequence[str] = ()
) -> None:
    """Runs the engine with annotations that ask for something once, then exits with a code that tells the result.

    `without`: lost hosts to remove from the spec first.
    """
    handover.refuse(records.directory, "changing")
    with cluster_lock.hold(records.directory, command):
        cluster = records.require_applied()  # another command may have changed it while this one asked the user
        if POWER_ANNOTATION not in annotations:  # a deletion may need a host that is off
            _refuse_deleting(cluster)
        if without:
            spec = cluster.spec.model_copy(update={"hosts": tuple(host for host in cluster.spec.hosts if host.name not in without)})
            cluster = with_generation(cluster, cluster.model_copy(update={"spec": spec}))
        check_lost_hosts(context, records, cluster, wait)
        if without:
            records.store_applied(cluster)
        report = _reconcile(context, records, annotated(cluster, annotations), wait, Format.TEXT, asked=annotations)
    _end(context, command, records, report, wait, annotations)


def delete_cluster(context: Context, request: Request, wait: WaitOptions, annotations: Mapping[str, str] | None = None) -> None:
    """Cleans and releases every host, then deletes the records. `annotations` hold for this command only."""
    records = Records(context.common.root, request.cluster.name)
    handover.refuse(records.directory, "deleting")
    with cluster_lock.hold(records.directory, "delete"):
        cluster = records.require_applied()  # another command may have changed it while this one asked the user
        when = cluster.metadata.deletion_timestamp or context.timestamp()
        deleted = cluster.model_copy(update={"metadata": cluster.metadata.model_copy(update={"deletion_timestamp": when})})
        check_lost_hosts(context, records, deleted, wait)
        deleted = _store(context, records, cluster, replace(request, cluster=deleted))
        state = context.environment.run(records.management.load_state())[0]
        report = _reconcile(context, records, annotated(deleted, annotations or {}), wait, Format.TEXT)
        if not report.released:
            raise typer.Exit(errors.BLOCKED)
        context.environment.run(records.management.purge())
        records.remove()
    hosts = what_is_left(report.view, state.inventory if state else {})
    print_message(f"{cluster.name} is deleted: {hosts}, its records are removed", how_to_clean(report.view))


def with_generation(before: SealCluster | None, cluster: SealCluster) -> SealCluster:
    """Returns the SealCluster with the generation that an API server would give it."""
    number = generation(before) + (before is None or before.spec != cluster.spec)
    return cluster.model_copy(update={"metadata": cluster.metadata.model_copy(update={"generation": number})})


def _is_outdated(context: Context, records: Records, before: SealCluster | None, request: Request) -> bool:
    """True if the records have changed since the request was derived from them. A host that it forgets may be in use by now."""
    if request.based_on is not None and request.based_on != generation(before):
        return True
    version = request.draft.state_version if request.draft else None
    return version is not None and version != context.environment.run(records.management.load_state())[1]


def validate_request(context: Context, records: Records, before: SealCluster | None, cluster: SealCluster) -> SealCluster:
    """Returns the SealCluster with its networks. Raises TerminalError or InvalidSealCluster if the cluster with these records cannot take it."""
    if before is not None and not cluster.deleting:
        _refuse_deleting(before)
    refuse_wrong_types(context, cluster)
    state, _ = context.environment.run(records.management.load_state())
    made_from = immutable_values(state)
    problems = validate_change(made_from, cluster.spec) or subnet_errors(cluster.spec, made_from)
    problems = problems or (refused_settings(state, cluster.spec) if state else [])
    if problems := problems or _second_networks(context, records, before, cluster):
        raise InvalidSealCluster(problems)
    return cluster.model_copy(update={"spec": with_subnets(cluster.spec, made_from)})


def _second_networks(context: Context, records: Records, before: SealCluster | None, cluster: SealCluster) -> list[FieldError]:
    """Returns an error for each pod network that this request would add to the installed one."""
    if before is None or before.spec.images == cluster.spec.images:
        return []
    state, _ = context.environment.run(records.management.load_state())
    return [] if state is None else refused_networks(state, cluster.spec)


def _refuse_deleting(cluster: SealCluster) -> None:
    if cluster.deleting:
        raise invalid_spec(
            f"changing {cluster.name}: it is being deleted", f"finish the deletion first: sealcluster delete {cluster.name} --reset --yes"
        )


def check_lost_hosts(context: Context, records: Records, cluster: SealCluster, wait: WaitOptions) -> None:
    """Refuses an acknowledgement without effect. A host that is not on record may have been released by the same command before."""
    state = context.environment.run(records.management.load_state())[0] if wait.lost_hosts else None
    specs = {str(host.name): host for host in cluster.spec.hosts}
    for name, machine in wait.lost_hosts.items():
        is_resumed = state is not None and "/" in machine and is_served(state, ACKNOWLEDGE_LOST_ANNOTATION, f"{name}={machine}")
        if is_resumed:  # the reinstalled machine may be on record by now
            continue
        host = HostView(name, specs.get(name), state.inventory.get(name) if state else None)
        stays = host.spec is not None and not host.leaving and not cluster.deleting
        refuse_ineffective(name, machine, host.entry.machine_id if host.entry else "", stays=stays)
        if host.entry is None:
            print_message(f"--acknowledge-lost {name}: {cluster.name} has no such host, or has released it already")


def _with_acknowledged_data(context: Context, records: Records, cluster: SealCluster, options: Sequence[str]) -> SealCluster:
    """Returns the SealCluster with the annotation for these hosts and add-ons.

    An option is always meant now, also if an earlier host had the same name.
    """
    state = context.environment.run(records.management.load_state())[0]
    values = [cluster.metadata.annotations.get(ACKNOWLEDGE_DATA_ANNOTATION, "")]
    for text in (text.strip() for option in options for text in option.split(",")):
        name = text.partition("@")[0]
        if name.startswith((ACKNOWLEDGEMENT_PREFIX, DISK_PREFIX)) and name != text:
            values.append(text)
        elif name.startswith(DISK_PREFIX):
            print_message(f"--acknowledge-data {name}: give disk/HOST@DIGEST as `sealcluster status` prints it")
        elif state is not None and name in state.inventory:
            values.append(unused_value(state, ACKNOWLEDGE_DATA_ANNOTATION, name))
        elif cluster.spec.image(name.removeprefix(ACKNOWLEDGEMENT_PREFIX)) is not None:
            print_message(f"--acknowledge-data {name}: for an add-on, give add-on/NAME@DIGEST as `sealcluster plan` prints it")
        else:
            print_message(f"--acknowledge-data {name}: {cluster.name} has no such host, or has released it already")
    return annotated(cluster, {ACKNOWLEDGE_DATA_ANNOTATION: ",".join(filter(None, values))})


def _store(context: Context, records: Records, before: SealCluster | None, request: Request) -> SealCluster:
    """Stores everything that this command and later ones need. Returns the SealCluster as it is stored."""
    request = _with_checked_credentials(context, records, request)
    cluster = with_generation(before, request.cluster)
    for (kind, name), data in request.referenced.items():
        context.environment.run(records.management.put(kind, name, data))
    records.store_settings(_settings(records, request))
    if request.draft:
        records.store_before_run(cluster, request.draft.settled)
    records.store_applied(cluster)
    return cluster


def _settings(records: Records, request: Request) -> Settings:
    return settings_for(records, request.registries, afresh=bool(request.draft and request.draft.afresh))


def _reconcile(
    context: Context,
    records: Records,
    cluster: SealCluster,
    wait: WaitOptions,
    output: Format,
    listed: Sequence[str] = (),
    asked: Mapping[str, str] | None = None,
) -> Report:
    """Runs the engine to its end, stores the status and reports the result.

    `listed`: hosts that the request wants to stay. `asked`: the annotations that this command has set.
    """
    from sealcluster.cli.self_managed import transfer  # noqa: PLC0415 - the client is slow to load; most commands need none

    history = History(records.status())
    try:
        run = partial(_run_engine, context, records, wait=wait, history=history, asked=asked)
        report, cluster = transfer.with_newest(context, records, cluster, run, wait.timeout_seconds, listed)
        if not report.ready and wants_packages(report.view):  # the answer holds for this command only
            allowed = cluster.model_copy(update={"spec": cluster.spec.model_copy(update={"install_packages": True})})
            report = _run_engine(context, records, allowed, wait, history, asked)
    except KeyboardInterrupt:
        print_message("interrupted; jobs that already run on hosts continue to their end", "run the same command again to resume")
        raise typer.Exit(errors.INTERRUPTED) from None
    status = history.status(report)
    records.store_status(status)
    _store_preflight(records, report)
    if output is not Format.TEXT:
        emit(to_manifest(cluster, status), output)
    for problem in report.housekeeping_problems if report.ready or report.assessment.paused else ():
        print_message(f"warning: {problem.message}", AFTER_STOP.remedy(problem.reason, problem.remedy))
    if report.ready and (names := without_snapshot(report.view)):
        print_message(
            f"warning: {', '.join(names)} {'has' if len(names) == 1 else 'have'} no snapshot of etcd",
            f"try again, which also shows why: sealcluster snapshots {cluster.name} --take",
        )
    if (switched := ended_power_request(status.requests, asked or {})) is not None:
        print_message(power_result(switched)[0])
    elif report.ready:
        records.settle()
        print_message(f"to use the cluster: kubectl --kubeconfig {records.directory / 'kubeconfig'} get nodes")
        mention_proxy(cluster)
        for line in left_to_user(status.requests, asked or {}):
            print_message(line)
    elif not report.released:
        print_message(*why_stopped(report))
    return report


def _run_engine(
    context: Context, records: Records, cluster: SealCluster, wait: WaitOptions, history: History, asked: Mapping[str, str] | None
) -> Report:
    with context.progress(cluster.name) as progress:
        status_at = preflight_at = float("-inf")

        def listen(report: Report) -> None:
            nonlocal status_at, preflight_at
            history.tell(report)
            progress.update(report)
            if report.view.monotonic - status_at >= STATUS_INTERVAL:
                status_at = report.view.monotonic
                records.store_status(history.status(report))
            if report.view.monotonic - preflight_at >= PREFLIGHT_INTERVAL:
                preflight_at = report.view.monotonic
                _store_preflight(records, report)

        async def work() -> Report:
            async with context.environment.connect(context.common.root, records.settings()) as connections:
                ports = connections.ports(records.management)
                ports = replace(ports, images=ImagesAndSnapshot(ports.images, records.directory))
                desired = desired_of(cluster, wait.lost_hosts)
                return await converge(desired, ports, listen, wait.timeout_seconds, is_new=records.is_new(), asked=asked)

        report = context.environment.run(work())
        if not report.view.rebuilding:
            lost_control_plane.forget(records.directory)
        if report.ready and POWER_ANNOTATION not in (asked or {}):
            count = len(report.view.desired_hosts)
            nodes = f"{count} node{'s' if count != 1 else ''}, Kubernetes {report.view.version}"
            progress.print(f"{cluster.name} is ready: {nodes}{'' if history.worked else ' (nothing to do)'}", "bold green")
        return report


def _store_preflight(records: Records, report: Report) -> None:
    records.store_preflight(dumps(all_checks(report.view), report.view.now))
