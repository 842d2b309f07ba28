"""Reads SealClusters in a management cluster, in which an operator does the work: `kubectl seal status`, `plan`, `logs` and `kubeconfig`.

Changes nothing, except that `retry`, `restore`, `rotate-authorities`, `rotate-encryption-key` and `snapshots --take` annotate the object.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, TypeVar

from sealcluster.api import ACKNOWLEDGE_DATA_ANNOTATION, RETRY_ANNOTATION, Host, RequestState, SealClusterStatus
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.cli.context import Context, emit, show
from sealcluster.cli.environment import default_kubeconfigs, read_kubeconfig
from sealcluster.cli.errors import print_message
from sealcluster.cli.options import Format, ManagementOptions
from sealcluster.cli.output import failure_details, status_tree
from sealcluster.cli.output.columns import columns
from sealcluster.cli.output.newer_recipes import recipe_lines
from sealcluster.cli.session import acknowledge, refuse_ineffective
from sealcluster.cli.state import handover
from sealcluster.cli.state.records import cluster_names
from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.evidence import Evidence
from sealcluster.core.ports import PKI
from sealcluster.kube.resources import SEALCLUSTERS
from sealcluster.status.conditions import moment, timestamp
from sealcluster.status.display import planned
from sealcluster.status.preflight_report import StoredReport, loads

if TYPE_CHECKING:
    from sealcluster.kube.client import KubeClient

T = TypeVar("T")
Body = dict[str, Any]


def is_selected(context: Context, management: ManagementOptions, cluster: str | None) -> bool:
    """Returns True if a command should use the management cluster instead of local records.

    That is so if the user passed one of its options, or runs kubectl-seal for a cluster without local records or one that was handed over.
    """
    if management.given:
        return True
    if cluster in cluster_names(context.common.root) and handover.is_inside(context.common.root / str(cluster)):
        return False  # the local records lead to its operator
    local = [name for name in cluster_names(context.common.root) if handover.load(context.common.root / name) is None]
    return context.program.startswith("kubectl") and (cluster not in local if cluster else not local)


def status(context: Context, management: ManagementOptions, cluster: str | None, output: Format) -> SealClusterStatus:
    """Prints the status of the object and returns it."""
    body = _read(context, management, cluster)
    shown = view_of(body)
    if output is Format.TEXT:
        show(status_tree.lines(shown))
    else:
        emit(body, output)
    return shown.status


def watch(
    context: Context, management: ManagementOptions, cluster: str | None, draw: Callable[[status_tree.StatusView], None], interval: float
) -> None:
    """Draws the status every `interval` seconds, until the object is deleted or the user interrupts. Continues if the API server is away."""

    async def follow(client: KubeClient, namespace: str) -> None:
        shown: status_tree.StatusView | None = None
        while True:
            try:
                shown = view_of(await find_object(client, namespace, shown.name if shown else cluster))
                draw(shown)
            except TransientError as error:
                if shown is None:
                    raise
                draw(replace(shown, note=f"{error.message}; showing the last known status"))
            except TerminalError:
                if shown is None:
                    raise
                draw(replace(shown, note="the SealCluster was deleted"))
                return
            await asyncio.sleep(interval)

    _ask(context, management, follow)


def view_of(body: Body) -> status_tree.StatusView:
    """Returns what is shown of a SealCluster."""
    hosts = [Host.model_validate(host) for host in body["spec"]["hosts"]]
    found = SealClusterStatus.model_validate(body.get("status") or {})
    return status_tree.StatusView(body["metadata"]["name"], found, hosts, rewrite=str)  # no flag reaches an operator


def plan(context: Context, management: ManagementOptions, cluster: str | None, output: Format) -> int:
    """Prints the plan of the operator (status.plan) and returns the number of its steps."""
    body = _read(context, management, cluster)
    reported = SealClusterStatus.model_validate(body.get("status") or {})
    found, recipes = reported.plan, reported.newer_recipes or ()
    problems = [c.message for c in reported.conditions or () if (c.type, c.status) == (ConditionType.STALLED, "True")]
    if output is not Format.TEXT:
        document = found.dump() if found else {"total": 0, "steps": []}
        document |= {"stalled": problems[0]} if problems else {}
        document |= {"warnings": list(reported.warnings)} if reported.warnings else {}
        if recipes:
            document["newerRecipes"] = [newer.dump() for newer in recipes]
        emit(document, output)
        return found.total if found else 0
    name = body["metadata"]["name"]
    notes = [*(f"stalled: {text}" for text in problems), *(f"warning: {text}" for text in reported.warnings or ()), *recipe_lines(recipes)]
    if found is None:
        show([f"plan for {name}: {'no step can run' if problems else 'nothing to do'}", *notes])
        return 0
    rows = [[step.host or "cluster", step.phase, planned(step)] for step in found.steps]
    more = [f"  … and {found.total - len(rows)} more"] if found.total > len(rows) else []
    show([f"plan for {name}: {found.total} steps", *columns(rows, "  "), *more, *notes])
    return found.total


def evidence(context: Context, management: ManagementOptions, cluster: str | None) -> tuple[str, tuple[Evidence, ...]]:
    """Returns the name of the cluster and the evidence of failed steps. Without access to that Secret, returns the last failure in the status."""
    from sealcluster.kube.errors import Refused  # noqa: PLC0415 - the client is slow to load; most commands need none
    from sealcluster.kube.management import KubeManagement  # noqa: PLC0415 - the client is slow to load; most commands need none

    async def read(client: KubeClient, namespace: str) -> tuple[str, tuple[Evidence, ...]]:
        body = await find_object(client, namespace, cluster)
        name = str(body["metadata"]["name"])
        try:
            found = await KubeManagement(client, namespace, name).load_evidence()
        except Refused as error:
            print_message(f"{error.message}; showing the last failure in the status instead")
            found = ()
        return name, found or failure_details.evidence_from_status(SealClusterStatus.model_validate(body.get("status") or {}))

    return _ask(context, management, read)


def preflight(context: Context, management: ManagementOptions, cluster: str | None) -> tuple[str, StoredReport]:
    """Returns the name of the cluster and the operator's last preflight report, from the Secret `<name>-preflight`."""
    from sealcluster.kube.management import KubeManagement  # noqa: PLC0415 - the client is slow to load; most commands need none

    async def read(client: KubeClient, namespace: str) -> tuple[str, StoredReport]:
        name = str((await find_object(client, namespace, cluster))["metadata"]["name"])
        found = await KubeManagement(client, namespace, name).load_preflight()
        source = f"reading Secret {namespace}/{name}-preflight"
        if found is None:
            raise TerminalError(
                f"{source}: it does not exist",
                reason=Reason.SECRET_MISSING,
                remedy=f"wait until the operator has checked the hosts; if it does not, see kubectl seal status {name} -n {namespace}",
            )
        try:
            return name, loads(found)
        except ValueError as error:
            raise TerminalError(
                f"{source}: {error}", reason=Reason.INVALID_SPEC, remedy="delete it; the operator writes it again"
            ) from error

    return _ask(context, management, read)


def kubeconfig(context: Context, management: ManagementOptions, cluster: str | None) -> str:
    """Returns the kubeconfig in the Secret `<name>-kubeconfig`."""
    from sealcluster.kube.management import KubeManagement  # noqa: PLC0415 - the client is slow to load; most commands need none

    async def read(client: KubeClient, namespace: str) -> str:
        name = str((await find_object(client, namespace, cluster))["metadata"]["name"])
        found = await KubeManagement(client, namespace, name).load_kubeconfig()
        if found is None:
            raise TerminalError(
                f"reading Secret {namespace}/{name}-kubeconfig: it does not exist",
                reason=Reason.SECRET_MISSING,
                remedy="wait until the control plane runs; the operator then creates it",
            )
        return found

    return _ask(context, management, read)


def authorities(context: Context, management: ManagementOptions, cluster: str | None) -> tuple[str, PKI | None]:
    """Returns the name of the cluster, and its certificate authorities from their Secrets."""
    from sealcluster.kube.management import KubeManagement  # noqa: PLC0415 - the client is slow to load; most commands need none

    async def read(client: KubeClient, namespace: str) -> tuple[str, PKI | None]:
        name = str((await find_object(client, namespace, cluster))["metadata"]["name"])
        return name, await KubeManagement(client, namespace, name).load_pki()

    return _ask(context, management, read)


def retry(
    context: Context, management: ManagementOptions, cluster: str | None, lost: Mapping[str, str], acknowledged: Sequence[str] = ()
) -> None:
    """Annotates the object. The operator then retries failed steps at once, and releases `lost` hosts (machine IDs by host name).

    `acknowledged`: hosts that may leave with their data.
    """
    annotations = {RETRY_ANNOTATION: timestamp(moment(context.environment.now()))}
    if acknowledged:
        annotations[ACKNOWLEDGE_DATA_ANNOTATION] = ",".join(acknowledged)
    where = annotate(context, management, cluster, annotations, lost)
    print_message(f"asked the operator to retry {where} now")


def annotate(
    context: Context, management: ManagementOptions, cluster: str | None, annotations: Mapping[str, str], lost: Mapping[str, str]
) -> str:
    """Annotates the object, which asks the operator for something, and acknowledges `lost` hosts. Returns namespace and name."""

    async def ask(client: KubeClient, namespace: str) -> str:
        body = await find_object(client, namespace, cluster)
        name, wanted = str(body["metadata"]["name"]), dict(annotations)
        if lost:
            _check_lost_hosts(body, lost)
            wanted |= acknowledge(body["metadata"].get("annotations") or {}, lost)
        await client.patch(SEALCLUSTERS, name, {"metadata": {"annotations": wanted}}, namespace)
        return f"{namespace}/{name}"

    return _ask(context, management, ask)


def read_annotations(context: Context, management: ManagementOptions, cluster: str | None) -> tuple[str, Mapping[str, str]]:
    """Returns name and annotations of the object."""
    metadata = _read(context, management, cluster)["metadata"]
    return str(metadata["name"]), metadata.get("annotations") or {}


def unfinished_request(context: Context, management: ManagementOptions, cluster: str | None, annotation: str, phase: str) -> str:
    """Returns the value of an annotation with which the operator has begun something that is not finished; else an empty text."""
    body = _read(context, management, cluster)
    status = view_of(body).status
    if status.requests is not None:  # Git may have put an older value back
        return next((r.value for r in status.requests if r.annotation == annotation and r.state == RequestState.RUNNING), "")
    plan = status.plan  # an operator of an earlier release
    unfinished = plan is not None and any(step.phase == phase for step in plan.steps)
    return str((body["metadata"].get("annotations") or {}).get(annotation, "")) if unfinished else ""


def read_status(context: Context, management: ManagementOptions, cluster: str | None) -> tuple[str, SealClusterStatus]:
    """Returns name and status of the object."""
    shown = view_of(_read(context, management, cluster))
    return shown.name, shown.status


def read_object(context: Context, management: ManagementOptions, cluster: str | None) -> Body:
    """Returns the object as the API server has it."""
    return _read(context, management, cluster)


def _check_lost_hosts(body: Body, lost: Mapping[str, str]) -> None:
    """Refuses an acknowledgement without effect, by the status of the object."""
    known = {host.name: host for host in view_of(body).status.hosts}
    wanted = set() if body["metadata"].get("deletionTimestamp") else {host["name"] for host in body["spec"]["hosts"]}
    for name, machine in lost.items():
        host = known.get(name)
        leaves = host is not None and host.reason == Reason.LOST_HOST_NEEDS_ACKNOWLEDGEMENT  # also a host whose role changed
        refuse_ineffective(name, machine, (host.machine_id or "") if host else "", stays=name in wanted and not leaves)


def objects(context: Context, management: ManagementOptions, *, all_namespaces: bool) -> list[Body]:
    """Returns the SealClusters of the selected namespace, or of all."""

    async def read(client: KubeClient, namespace: str) -> list[Body]:
        return [body async for body in client.pages(SEALCLUSTERS, None if all_namespaces else namespace)]

    return _ask(context, management, read)


def _read(context: Context, management: ManagementOptions, cluster: str | None) -> Body:
    async def read(client: KubeClient, namespace: str) -> Body:
        return await find_object(client, namespace, cluster)

    return _ask(context, management, read)


def _ask(context: Context, management: ManagementOptions, request: Callable[[KubeClient, str], Awaitable[T]]) -> T:
    """Runs the request with a client and the namespace that the user selected."""

    async def work() -> T:
        async with context.environment.management_client(management.kubeconfig, management.context) as client:
            return await request(client, management.namespace or selected_namespace(management))

    return context.environment.run(work())


async def find_object(client: KubeClient, namespace: str, cluster: str | None) -> Body:
    """Returns the named SealCluster, or the only one in the namespace."""
    if cluster is not None:
        found = await client.find(SEALCLUSTERS, cluster, namespace)
        if found is None:
            raise TerminalError(
                f"reading SealCluster {namespace}/{cluster}: it does not exist",
                reason=Reason.INVALID_SPEC,
                remedy="check the name and the namespace",
            )
        return {"apiVersion": "sealcluster.io/v1alpha1", "kind": "SealCluster", **found}
    names = [str(item["metadata"]["name"]) async for item in client.pages(SEALCLUSTERS, namespace)]
    if len(names) != 1:
        remedy = f"name one of {', '.join(names)}" if names else "pass the namespace with -n"
        problem = "there are several" if names else "there are none"
        raise TerminalError(f"choosing a SealCluster in namespace {namespace}: {problem}", reason=Reason.INVALID_SPEC, remedy=remedy)
    return await find_object(client, namespace, names[0])


def selected_namespace(management: ManagementOptions) -> str:
    """Returns the namespace of the kubeconfig's context, like kubectl without -n."""
    context = management.context
    for path in [management.kubeconfig] if management.kubeconfig else default_kubeconfigs():
        if not path.is_file():
            continue
        config = read_kubeconfig(path)
        context = context or config.get("current-context")
        for entry in config.get("contexts") or ():
            if entry.get("name") == context:
                return str((entry.get("context") or {}).get("namespace") or "default")
    return "default"
