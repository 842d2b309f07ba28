"""Passes the request of a command on to the operator inside the cluster."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from sealcluster.api import SUPPLIED_IMAGES_ANNOTATION, InvalidSealCluster, SealCluster, parse
from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.own_operator import needs_supply
from sealcluster.cli.input.request import Request
from sealcluster.cli.management_plane.pivot import for_operator, texts_for_operator
from sealcluster.cli.managers.operator import retry_annotation, with_lost
from sealcluster.cli.options import WaitOptions
from sealcluster.cli.self_managed.access import OwnCluster, own_cluster
from sealcluster.cli.self_managed.new_host_keys import refuse_first_use, with_new_host_keys
from sealcluster.cli.session import desired_of, holder_identity
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import TransientError
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.core.plan import Problem
from sealcluster.core.registry.kept_images import Supplied, supplied_text
from sealcluster.engine import Engine
from sealcluster.kube.client import KubeClient
from sealcluster.kube.dropped_fields import refuse_dropped_fields
from sealcluster.kube.errors import Conflict
from sealcluster.kube.own_records import metadata_patch
from sealcluster.kube.pivot import put_text, resource_of
from sealcluster.kube.resources import SEALCLUSTERS
from sealcluster.read_only import ReadOnlyManagement
from sealcluster.rules.self_managed.self_management import refused_inside


def change(context: Context, records: Records, request: Request, wait: WaitOptions, stored: Callable[[], None]) -> dict[str, str]:
    """Gives the operator the requested SealCluster and its Secrets. Returns the annotation by which its answer is recognised."""
    if (state := context.environment.run(records.management.load_state())[0]) is not None:
        request = with_new_host_keys(records, state, request)
        refuse_first_use(request.cluster.spec, state, {**records.texts(), **request.referenced})
    before, desired = records.require_applied(), request.cluster
    annotations: dict[str, str | None] = dict(desired.metadata.annotations)
    labels: dict[str, str | None] = dict(desired.metadata.labels)
    if request.based_on is not None:  # it was made from the present object, so what it lacks was removed
        annotations = dict.fromkeys(before.metadata.annotations) | annotations
        labels = dict.fromkeys(before.metadata.labels) | labels
    asked = retry_annotation(context)
    annotations[SUPPLIED_IMAGES_ANNOTATION] = _supply(context, records, request) if needs_supply(desired.spec, records.settings()) else None

    async def work() -> None:
        async with own_cluster(context, records) as own:
            client = await own.connect()
            body = await own.read(client)
            patch = metadata_patch(body, with_lost(annotations | asked, body, wait), labels)
            patch += await _checked_spec_patch(own, client, before, desired)
            for (kind, name), (data, given) in texts_for_operator(records, desired, request.referenced).items():
                if given or await client.find(resource_of(kind), name, OPERATOR_NAMESPACE) is None:
                    await put_text(client, OPERATOR_NAMESPACE, kind, name, data)
            try:
                await client.patch(SEALCLUSTERS, own.name, patch, OPERATOR_NAMESPACE)
            except Conflict:
                raise _changed_meanwhile(own.name) from None
            stored()
            await own.read(client)
            await own.store_copy()

    context.environment.run(work())
    return asked


async def _checked_spec_patch(own: OwnCluster, client: KubeClient, before: SealCluster, desired: SealCluster) -> list[dict[str, Any]]:
    """Returns the JSON patch for the spec that `own` has just read. Raises an error if the operator or its CRD cannot take it."""
    if own.cluster.spec != parse(for_operator(before)).spec:
        raise _changed_meanwhile(own.name)
    in_force = parse({**for_operator(before), "spec": own.state.accepted}).spec
    if problems := list(refused_inside(own.name, in_force, desired.spec, own.state)):
        raise InvalidSealCluster(problems)
    if parse(for_operator(desired)).spec == own.cluster.spec:  # the same spec with its defaults written out would count as a change
        return []
    patch = [{"op": "replace", "path": "/spec", "value": for_operator(desired)["spec"]}]
    answer = await client.patch(SEALCLUSTERS, own.name, patch, OPERATOR_NAMESPACE, dry_run=True)
    refuse_dropped_fields(desired.spec, answer, f"changing {own.name}", f"sealcluster run --name {own.name} --self-managed")
    return patch


def _supply(context: Context, records: Records, request: Request) -> str:
    """Puts the images of the request on the cluster's hosts, and returns the annotation with which the operator finds them."""
    management = ReadOnlyManagement(records.management, request.referenced)

    async def work() -> tuple[list[Supplied], list[Problem]]:
        async with own_cluster(context, records) as own:  # a request that will be refused must put nothing on the hosts
            client = await own.connect()
            await own.read(client)
            await _checked_spec_patch(own, client, records.require_applied(), request.cluster)
        async with context.environment.connect(context.common.root, records.settings()) as connections:
            ports = connections.ports(management)
            return await Engine(desired_of(request.cluster), ports, holder=holder_identity(), listener=lambda _report: None).supply()

    with context.spinner(f"bringing the images into {records.name}"):
        supplied, problems = context.environment.run(work())
    for problem in problems:
        print_message(f"warning: {problem.message}", problem.remedy)
    return supplied_text(supplied)


def _changed_meanwhile(name: str) -> TransientError:
    return TransientError(f"changing {name}: somebody else has just changed it", remedy="run the same command again")
