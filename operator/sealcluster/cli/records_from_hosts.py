"""Gets the records of a cluster back from its hosts, and manages it again."""

from __future__ import annotations

import asyncio
import secrets
from dataclasses import dataclass, replace
from pathlib import Path

import typer

from sealcluster.api import RESTORE_ANNOTATION, Host, SealCluster, SealClusterSpec, parse
from sealcluster.api.remedies import joined
from sealcluster.api.subnets import without_default_subnets
from sealcluster.cli import errors
from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.hosts.run_command import MAX_PARALLEL
from sealcluster.cli.hosts.targets import target_resolver
from sealcluster.cli.input.build_spec import build
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.input.credentials import secret_name
from sealcluster.cli.input.manifests import read_manifests, usable, validated
from sealcluster.cli.input.request import Request, with_credentials
from sealcluster.cli.input.ssh_keys import ConfiguredKeys, refer_to_keys
from sealcluster.cli.input.ssh_names import Target, targets
from sealcluster.cli.inspect import observe
from sealcluster.cli.options import ClusterOptions, LoginOptions, RegistryOptions, WaitOptions, warn_of_other_name
from sealcluster.cli.reconcile import converge_annotated, with_generation
from sealcluster.cli.state import cluster_lock, handover
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import SealError
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.builtin import is_built_in
from sealcluster.core.keys.key_files import KEY_FILES
from sealcluster.core.paths import RECORDS_COPY
from sealcluster.core.plan import PhasePlan
from sealcluster.core.ports import PKI, FactsQuery, HostPort
from sealcluster.core.records.records_copy import RecordsCopy
from sealcluster.core.requests import with_served
from sealcluster.core.safety.activities import Activity, cluster_activities, has_existed
from sealcluster.core.state import StateRecord
from sealcluster.core.state.images import ImageRecord
from sealcluster.engine import Ports, Report
from sealcluster.engine.records import lost_records
from sealcluster.engine.records.lost_records import refusal
from sealcluster.images.builtin.recipe import revision_up_to, revisions
from sealcluster.phases.application_images import ApplicationImages
from sealcluster.read_only import ReadOnlyManagement
from sealcluster.rules.etcd.restore_checks import lost_quorum_problems
from sealcluster.rules.rollout.progress import held_back

EFFECT = "this state directory manages it from now on, and any other manager stops"
_QUERY = FactsQuery(etcd=True, ssh_address=True)


@dataclass(frozen=True)
class _Source:
    """The control-plane host that the user has named, and how to reach it."""

    request: Request
    host: Host
    described: bool
    """True if the request's SealCluster is meant to describe the whole cluster."""


@dataclass(frozen=True)
class _Found:
    """The records that the hosts have yielded."""

    cluster: SealCluster
    state: StateRecord
    pki: PKI
    copied: bool
    """True if they are from the host's copy. Otherwise the spec is the user's, and must be compared with the hosts."""


def recover_from_host(
    context: Context,
    options: ClusterOptions,
    file: Path | None,
    login: LoginOptions,
    registries: RegistryOptions,
    wait: WaitOptions,
    *,
    named: str | None,
    yes: bool,
) -> None:
    """Writes the records, then resumes as `retry` does. `options.masters`: the host to read. `named`: the value of -c, if any."""
    source = _source(context, options, file, login, registries)
    with context.spinner(f"reading the records on {source.host.address}"):
        found = context.environment.run(_read(context, source))
    records = Records(context.common.root, found.cluster.name)
    _refuse_existing(context, records, found)
    hosts = ", ".join(f"{host.name} ({host.address})" for host in found.cluster.spec.hosts[:20])
    more = " and more" if len(found.cluster.spec.hosts) > 20 else ""
    print_message(f"found {records.name}: cluster ID {found.state.cluster_id}, Kubernetes {found.state.version}, hosts {hosts}{more}")
    if found.copied and file is not None:
        print_message(f"the spec is the one that the host keeps; to change it afterwards: sealcluster apply -f {file}")
    warn_of_other_name(named, records.name)
    confirm("recover", records.name, EFFECT, yes=yes)
    with cluster_lock.hold(records.directory, "recover"):
        _refuse_existing(context, records, found)  # another command may have used them while this one asked the user
        _store(context, records, source, found)
        print_message(f"the records of {records.name} are in {records.directory}")
        _require_referenced(records, found.cluster)
        report = observe(context, Request(found.cluster), images=False) if found.copied else _compare(context, records, found)
    for problem in lost_quorum_problems(report.view, patience=0.0):
        print_message(problem.message, problem.remedy)
        raise typer.Exit(errors.BLOCKED)
    converge_annotated(context, "recover", records, {}, wait)


def _source(context: Context, options: ClusterOptions, file: Path | None, login: LoginOptions, registries: RegistryOptions) -> _Source:
    """The host is reached as the manifest says, which may be that of a `run` that the hosts have refused; else as the options say."""
    named = targets(options, "--masters")
    if len(named) != 1:
        raise refusal(why="--from-host takes one address", remedy="name one control-plane host that answers")
    manifests = read_manifests(file) if file is not None else None
    cluster = manifests.cluster if manifests else Records(context.common.root, options.name).applied_if_readable()
    if cluster is not None and manifests is None:  # the refused command took it for a new cluster
        cluster = cluster.model_copy(update={"spec": without_default_subnets(cluster.spec)})
    host = _named_host(cluster.spec, named[0]) if cluster else None
    if file is not None and host is None:
        raise refusal(why=f"{file} has no host with the address {named[0].address}", remedy="name one of its control-plane hosts")
    described, keys = host is not None, ConfiguredKeys(named[0].identity)
    if cluster is None or host is None:
        document = build(options, None)
        document["spec"] = {"adopt": True, "hosts": document["spec"]["hosts"], "ssh": document["spec"]["ssh"]}
        keys = refer_to_keys(document["spec"], options, login, new=True)
        cluster = validated(document)
        host = cluster.spec.hosts[0]
    request = Request(usable(cluster), manifests.referenced if manifests else {}, login, registries, keys=keys)
    return _Source(with_credentials(Records(context.common.root, cluster.name), request), host, described)


def _named_host(spec: SealClusterSpec, named: Target) -> Host | None:
    """Returns the host with this address. The port decides between several."""
    hosts = [host for host in spec.hosts if host.address == named.address]
    if len(hosts) > 1:
        hosts = [host for host in hosts if (host.port or spec.ssh.port) == (named.port or spec.ssh.port)]
    return next(iter(hosts), None)


async def _read(context: Context, source: _Source) -> _Found:
    cluster, address = source.request.cluster, source.host.address
    records = Records(context.common.root, cluster.name)
    management = ReadOnlyManagement(records.management, source.request.referenced)
    resolve = await target_resolver(cluster, management)
    async with context.environment.connect(context.common.root, records.settings()) as connections:
        ports = connections.ports(management)
        port = ports.hosts.host(await resolve(source.host))
        facts = await port.facts(_QUERY)
        if facts.owner is None or not lost_records.is_member(facts):
            remedy = "name a control-plane host of the cluster; for a cluster of another tool, use `sealcluster adopt`"
            raise refusal(why=f"{address} is not a member of a cluster that SealCluster manages", remedy=remedy)
        files = await port.read_files([*KEY_FILES, RECORDS_COPY], facts.owner.cluster_id)
        pki = lost_records.keys_in(files, "", ports.certs.succeeds)
        ports.certs.verify(pki)
        if copy := _copy(files.get(RECORDS_COPY, ""), facts.owner.cluster_id, address):
            copy = lost_records.with_newest_password(copy, files)
            state = replace(copy.state, fence=facts.fence)
            return _Found(usable(parse(copy.cluster)), state, replace(pki, registry_password=copy.registry_password), copied=True)
        if not source.described:
            remedy = "pass the cluster's manifest with -f FILE; `sealcluster gen` makes one from the arguments of your `run`"
            raise refusal(why=f"{address} keeps no copy of them, so the spec is unknown", remedy=remedy)
        manifests = await port.read_files([lost_records.CONTROLLER_MANAGER], facts.owner.cluster_id)
        cluster = cluster.model_copy(update={"spec": lost_records.with_subnets_in_use(cluster.spec, manifests)})
        pki = replace(pki, registry_password=await _password(port, facts, cluster))
        slots = asyncio.Semaphore(MAX_PARALLEL)

        async def look_at(host: Host) -> HostView:
            async with slots:
                return await _observed(ports.hosts.host(await resolve(host)), host)

        hosts = {host.name: host for host in await asyncio.gather(*map(look_at, cluster.spec.hosts))}
    state = lost_records.rebuilt_state(cluster.name, cluster.spec, hosts, facts, pki)
    # The hosts know only their latest restore, and an earlier one that ran again would lose all writes since its snapshot.
    state = with_served(state, RESTORE_ANNOTATION, cluster.metadata.annotations.get(RESTORE_ANNOTATION, ""))
    return _Found(cluster, _with_hash(state, ports, pki), pki, copied=False)


def _copy(text: str, cluster_id: str, address: str) -> RecordsCopy | None:
    if not text:
        return None
    try:
        copy = RecordsCopy.loads(text)
    except ValueError as error:
        print_message(f"warning: the copy of the records on {address} is not used: {error}")
        return None
    return copy if copy.state.cluster_id == cluster_id else None


async def _password(port: HostPort, facts: HostFacts, cluster: SealCluster) -> str:
    """Returns the password of the cluster's registry. An adopted cluster uses none of ours before its conversion."""
    assert facts.owner is not None
    if not cluster.spec.images:
        return secrets.token_urlsafe(24)
    paths = lost_records.password_files(facts)
    texts = await port.read_files(paths, facts.owner.cluster_id)
    password = lost_records.password_in(texts.get(path, "") for path in paths)
    if not password:
        raise refusal(why="no file of the image on the host has the password of the cluster's registry", remedy="recover from a backup")
    return password


async def _observed(port: HostPort, host: Host) -> HostView:
    try:
        facts = await port.facts(_QUERY)
    except SealError as error:
        print_message(f"warning: {host.name} is recorded although it could not be observed: {error.message}")
        return HostView(str(host.name), host)
    return HostView(str(host.name), host, facts=facts, host_key=port.host_key)


def _with_hash(state: StateRecord, ports: Ports, pki: PKI) -> StateRecord:
    return replace(state, init=replace(state.init, ca_hash=ports.certs.ca_hash(pki)))


def _refuse_existing(context: Context, records: Records, found: _Found) -> None:
    """Only records that hold nothing of their own are replaced: those without hosts, and unconfirmed ones with the host's keys."""
    handover.refuse(records.directory, "recovering")
    state = context.environment.run(records.management.load_state())[0]
    if state is None or not (state.inventory or has_existed(state)):
        return
    same = state.cluster_id == found.state.cluster_id
    unconfirmed = same and state.from_backup and Activity.REBUILD not in cluster_activities(state)
    if unconfirmed and context.environment.run(records.management.load_pki()) in (None, found.pki):
        return
    why = f"{records.directory} holds the records of {'this' if same else 'another'} cluster"
    remedy = f"go on with `sealcluster retry {records.name}`" if same else "use another state directory (--state)"
    raise refusal(why=why, remedy=f"{remedy}, or move this one away if its content is damaged")


def _store(context: Context, records: Records, source: _Source, found: _Found) -> None:
    """The state record marks the directory as that of an unused recovery, so that an interrupted command can run again."""
    request, management, run = source.request, records.management, context.environment.run
    given = Records(context.common.root, request.cluster.name)
    name = secret_name(request.cluster)
    login = request.referenced.get(("Secret", name)) or given.secret(name)
    for (kind, reference), data in {**request.referenced, ("Secret", secret_name(found.cluster)): login}.items():
        run(management.put(kind, reference, data))
    registries = request.registries
    records.store_settings(given.settings().updated(registries.insecure_registry, registries.registry_ca, registries.mirror))
    records.forget_applied()
    run(management.purge())
    run(management.save_state(replace(found.state, from_backup=True, holder=""), ""))
    run(management.create_pki(found.pki))
    records.store_applied(with_generation(None, found.cluster))


def _require_referenced(records: Records, cluster: SealCluster) -> None:
    missing = [f"{kind} {name}" for kind, name in cluster.spec.needed_objects() if records.data(kind, name) is None]
    if missing:
        remedy = f"add them to a copy of {records.directory / 'cluster.yaml'}, and run `sealcluster apply -f` on it"
        print_message(f"the hosts do not keep your own {', '.join(missing)}", remedy)
        raise typer.Exit(errors.BLOCKED)


def _compare(context: Context, records: Records, found: _Found) -> Report:
    """Ends the command if the hosts run something else than the spec. Hosts do not tell the recipe of built-in images, so each is tried."""
    spec, management, run = found.cluster.spec, records.management, context.environment.run
    newest, *older = reversed(revisions())
    unknown = any(is_built_in(str(image.ref)) and image.recipe is None for image in spec.images)
    # If none fits, the newest one stays on record.
    for recipe in (newest, *older, newest) if unknown else (newest,):
        state, version = run(management.load_state())
        assert state is not None
        run(management.save_state(_with_recipe(state, spec, recipe), version))
        report = observe(context, Request(found.cluster))
        if report.view.images and report.view.updates.other_images <= held_back(report.view):
            break
    if spec.images and not report.view.images:
        cause = next((failure.problem for failure in report.view.failures.values()), None)
        text = f"comparing the hosts with the images: {cause.message if cause else 'no host answers'}"
        print_message(text, joined(cause.remedy if cause else "", "run the same command again", by="; then "))
        raise typer.Exit(errors.BLOCKED)
    if differing := [*lost_records.mismatches(report.view), *_other_applications(report)]:
        remedy = (
            f"correct a copy of {records.directory / 'cluster.yaml'}, and run this command again with -f FILE; or, if the "
            f"difference is what you want, read `sealcluster plan {records.name}`, then run `sealcluster retry {records.name}`"
        )
        print_message(f"stopped before any change: the cluster has what the manifest does not: {', '.join(differing)}", remedy)
        raise typer.Exit(errors.BLOCKED)
    return report


def _with_recipe(state: StateRecord, spec: SealClusterSpec, recipe: int) -> StateRecord:
    """Returns the record in which the built-in images are of this recipe, unless the spec names one."""
    built_in = [(str(image.name), str(image.ref), image.recipe) for image in spec.images if is_built_in(str(image.ref))]
    return replace(state, images={name: ImageRecord(ref, recipe=own or revision_up_to(recipe, ref)) for name, ref, own in built_in})


def _other_applications(report: Report) -> list[str]:
    """Returns the applications whose commands would run again although a host has them as done."""
    view = report.view
    planned = {action.subject for action in report.plans.get(ApplicationImages.name, PhasePlan()).actions}
    applications = (image.name for image in view.any_images if image.type == "application")
    return [f"another version of {name}" for name in applications if name in planned and name in view.state.guests]
