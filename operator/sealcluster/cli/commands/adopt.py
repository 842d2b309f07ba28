"""`sealcluster adopt`."""

from __future__ import annotations

import asyncio
from copy import deepcopy
from typing import Annotated, Any

import typer

from sealcluster.api import Host, SealCluster
from sealcluster.api.roles import Role
from sealcluster.cli import errors
from sealcluster.cli.context import Context, emit
from sealcluster.cli.errors import print_message
from sealcluster.cli.hosts.run_command import MAX_PARALLEL
from sealcluster.cli.hosts.targets import target_resolver
from sealcluster.cli.input.build_spec import build
from sealcluster.cli.input.manifests import validated
from sealcluster.cli.input.request import Request, with_credentials
from sealcluster.cli.input.ssh_keys import refer_to_keys
from sealcluster.cli.options import ClusterOptions, Format, LoginOptions, OutputOptions
from sealcluster.cli.output import differences, preflight_table
from sealcluster.cli.output.terminal import echo
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import SealError, TerminalError
from sealcluster.core.hosts.inspection import ForeignNode, HostInspection, Runtime
from sealcluster.read_only import ReadOnlyManagement
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster


def adopt(
    login: LoginOptions,
    output: OutputOptions,
    context: Context,
    master: Annotated[
        str, typer.Option("--master", "--masters", metavar="ADDRESS", help="One control-plane host: IP or NAME, also with :PORT.")
    ],
    name: Annotated[str, typer.Option("-c", "--name", "--cluster", metavar="NAME", help="Name of the SealCluster.")] = "default",
    user: Annotated[str | None, typer.Option("-u", "--user", metavar="USER", help="SSH user (default: root).")] = None,
    port: Annotated[int | None, typer.Option(metavar="PORT", help="SSH port of all hosts (default: 22).", min=1, max=65535)] = None,
    bastion: Annotated[str | None, typer.Option(metavar="[USER@]HOST[:PORT]", help="SSH jump host, or a chain with commas.")] = None,
    strict_host_keys: Annotated[bool, typer.Option("--strict-host-keys", help="Refuse host keys that no known_hosts file lists.")] = False,
) -> None:
    """Look at a running cluster of kubeadm or sealos, and print the SealCluster that adopts it. Changes nothing and stores nothing.

    The report, with a diff of what a later conversion would change, goes to standard error.
    Exits with code 3 if something stands in the way. To adopt the cluster, apply the manifest.

    Example: sealcluster adopt --master 10.0.0.11 > cluster.yaml
    """
    options = ClusterOptions([], [master], name=name, user=user, port=port, bastion=bastion, strict_host_keys=strict_host_keys)
    document = build(options, None)
    spec = document["spec"] = {"adopt": True, "hosts": document["spec"]["hosts"][:1], "ssh": document["spec"]["ssh"]}
    reach = deepcopy(document)  # the printed manifest must not refer to Secrets that nobody has stored
    keys = refer_to_keys(reach["spec"], options, login, new=True)
    request = with_credentials(Records(context.common.root, name), Request(validated(reach), login=login, keys=keys))
    with context.spinner("looking at the cluster"):
        cluster = context.environment.run(_look(context, request))
    checks = cluster.checks()
    echo("\n".join(preflight_table.lines(checks)), err=True)
    if any(check.blocks for check in checks):
        raise typer.Exit(errors.BLOCKED)
    echo("\n".join(differences.lines(cluster.differences())), err=True)
    nodes = {node.name: node for node in cluster.first.nodes}
    hosts = [_host(nodes[name], roles, cluster, spec["hosts"][0]) for name, roles in cluster.roles().items()]
    spec.update(cluster.settings(), hosts=hosts)
    validated(document)
    emit(document, Format.YAML if output.format is Format.TEXT else output.format)
    if keys.files:
        print_message(f"note: `apply` does not look up the keys in ~/.ssh/config ({', '.join(keys.files)}): pass --key, or use ssh-agent")
    print_message("nothing was changed; to adopt the cluster, save the manifest and run: sealcluster apply -f FILE")


async def _look(context: Context, request: Request) -> ForeignCluster:
    """Looks at the one host of the request, then at all Nodes that it knows."""
    records, cluster = Records(context.common.root, request.cluster.name), request.cluster
    management = ReadOnlyManagement(records.management, request.referenced)
    resolve, slots = await target_resolver(cluster, management), asyncio.Semaphore(MAX_PARALLEL)
    async with context.environment.connect(context.common.root, records.settings()) as connections:
        hosts = connections.ports(management).hosts
        first = await hosts.host(await resolve(cluster.spec.hosts[0])).inspect()

        async def inspect_host(node: ForeignNode) -> HostInspection | str:
            if node.machine_id == first.facts.machine_id:
                return first
            try:
                async with slots:
                    return await hosts.host(await resolve(_reach(cluster, node))).inspect()
            except SealError as error:
                return error.message

        inspections = await asyncio.gather(*map(inspect_host, first.nodes))
    state = (await management.load_state())[0]
    by_name = {node.name: inspection for node, inspection in zip(first.nodes, inspections, strict=True)}
    return ForeignCluster(first, by_name, context.environment.now(), state.cluster_id if state else "")


def _reach(cluster: SealCluster, node: ForeignNode) -> Host:
    if not node.address:
        raise TerminalError("its Node has no internal IPv4 address")
    return cluster.spec.hosts[0].model_copy(update={"name": node.name, "address": node.address, "port": None, "forwarded": None})


def _host(node: ForeignNode, roles: list[Role], cluster: ForeignCluster, given: dict[str, Any]) -> dict[str, Any]:
    """Returns the entry of spec.hosts. `given`: how the user reaches the first host."""
    inspection = cluster.hosts[node.name]
    host: dict[str, Any] = {"name": node.name, "address": node.address, "roles": [role.value for role in roles]}
    if (inspection.runtime.root, inspection.runtime.snapshotter) != (Runtime().root, Runtime().snapshotter):
        host["env"] = {"criData": inspection.runtime.root, "criSnapshotter": inspection.runtime.snapshotter}
    if inspection is not cluster.first:
        return host
    return {**given, **host, "address": given["address"], **({"nodeIP": node.address} if given["address"] != node.address else {})}
