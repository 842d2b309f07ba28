"""Apply and remove the objects of an add-on. After an interruption at any point, the next attempt resumes.

The inventory names an object before it is created, and until it is deleted. Nothing is ever uninstalled in order to
repair it.
"""

from __future__ import annotations

import asyncio
import shlex
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, replace

from sealcluster.api.built_in import add_on_name
from sealcluster.api.conditions import Reason
from sealcluster.core import paths
from sealcluster.core.add_ons import ADD_ON, Chart, Inventory, holds_data, inventory_id, is_manifest
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.objects import DEFINITION, Object, ObjectId, annotation, condition, field_at, reason_not_ready, tracking_tool
from sealcluster.core.ops import Job, RunCommands
from sealcluster.core.ports import Workload
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.render.manifests import WEBHOOKS, Stages, merged, objects_in, released_objects, stages
from sealcluster.render.part_files import chart_definitions
from sealcluster.rules.add_on_inputs import AddOn

TIMEOUT = 1800.0
"""Seconds after which Helm is ended."""
PATIENCE = 180.0
"""Seconds for which one attempt waits for a definition, a webhook or a finalizer."""
POLL = 1.0
DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
HELM_RELEASE = ("meta.helm.sh/release-namespace", "meta.helm.sh/release-name")
HELM_POLICY = "helm.sh/resource-policy"
_KUSTOMIZED = "kustomized.yaml"
_READABLE = 4 << 20
"""Bytes that can be read from a file on a host."""
_PARALLEL = 8


def add_on_job(name: str) -> str:
    """Return the journal step in which a host runs Helm or Kustomize for an add-on."""
    return f"add-on-{name}"


@dataclass
class AddOnChange:
    """One attempt to apply or remove the add-on `name`."""

    context: Context
    view: ClusterView
    name: str
    host: str = ""
    """The host that runs Helm and Kustomize. It is empty if neither is needed."""

    @property
    def _api(self) -> Workload:
        return self.context.executor.workload

    async def apply(self, add_on: AddOn) -> None:
        """Reconcile the cluster's objects with those of the add-on, unless Argo CD or Flux tracks one of them."""
        staged = stages(await self._manifests(add_on))
        before = await self._inventory()
        manifests = {ObjectId.of(each): each for each in (*staged.definitions, *staged.ordinary, *staged.custom)}
        releases = frozenset((chart.namespace, chart.release) for chart in add_on.charts)
        helm_objects = await self._objects_of_releases(releases)
        # While the change is under way, the inventory has no digest, and names both the old and the new objects.
        during = Inventory("", before.objects | set(manifests) | helm_objects, before.releases | releases)

        existing = await self._existing(during.objects)
        tracked = frozenset(key for key, found in existing.items() if tracking_tool(found) and not holds_data(key))
        if tracked:
            await self._store(replace(before, objects=before.objects | tracked))
            return
        not_ours = self._owned_by_others(add_on, existing, manifests)
        await self._refuse_second_default_class(manifests.values())

        await self._store(replace(during, objects=during.objects - not_ours))
        await self._install(add_on, _without(staged, not_ours), existing)

        deployed = await self._objects_of_releases(releases, only_deployed=True)
        after = Inventory(add_on.digest, deployed | (manifests.keys() - not_ours), releases)
        await self._delete(during.objects - after.objects - not_ours, during.releases, staying=after.objects)
        await self._forget_releases(during.releases - releases)
        await self._store(after)

    async def remove(self) -> None:
        """Delete the add-on's objects, except those that hold data or that another tool tracks."""
        stored = await self._api.find_object(inventory_id(self.name))
        if stored is None:
            return
        inventory = Inventory.read(stored)
        await self._store(replace(inventory, digest=""))
        helm_objects = await self._objects_of_releases(inventory.releases)
        await self._delete(inventory.objects | helm_objects, inventory.releases)
        await self._forget_releases(inventory.releases)
        await self._api.delete_object(inventory_id(self.name), stored["metadata"]["uid"])

    # --- what is to be applied -------------------------------------------------------------------------------------
    async def _manifests(self, add_on: AddOn) -> list[Object]:
        """Return the objects that SealCluster applies itself: the manifests, and the charts' CustomResourceDefinitions.

        Helm would never upgrade those definitions.
        """
        executor = self.context.executor
        parts = {part.name: part.digest for part in add_on.image.parts}
        texts: dict[str, str] = {}
        if add_on.kustomized:
            texts[_KUSTOMIZED] = await self._kustomize(add_on)
        else:
            packed = await executor.read_part(parts["manifests"], is_manifest) if "manifests" in parts else {}
            rendered = {file.path: file.content for file in add_on.files}
            for path, content in (packed | rendered).items():
                if is_manifest(path) and not path.endswith(".tmpl"):
                    texts[path] = content.decode(errors="replace")
        if add_on.charts and "charts" in parts:
            chart_files = await executor.read_part(parts["charts"], _may_hold_definitions)
            texts |= await asyncio.to_thread(chart_definitions, add_on.charts, chart_files)
        return await asyncio.to_thread(objects_in, texts)

    async def _kustomize(self, add_on: AddOn) -> str:
        """Run Kustomize on the host, and return the manifests that it has made."""
        path = f"{paths.application(self.view.name, self.name)}/{_KUSTOMIZED}"
        await self._run(add_on, "kustomize", [f"kubectl kustomize manifests > {_KUSTOMIZED}"])
        files = await self.context.executor.read_files(self.host, [path])
        text = files.get(path)
        if text is None or len(text.encode()) >= _READABLE:
            raise _refused(
                f"reading what Kustomize has made of {self.name}: it is missing or larger than 4 MiB",
                "put the result of `kubectl kustomize` into the image's manifests instead",
            )
        return text

    def _owned_by_others(
        self,
        add_on: AddOn,
        existing: dict[ObjectId, Object],
        manifests: Collection[ObjectId],
    ) -> frozenset[ObjectId]:
        """Return the definitions and namespaces that belong to somebody else, and stay as they are.

        Raises TerminalError if a built-in add-on would replace an installation that somebody has made in another way.
        """
        present = [key for key in manifests if key in existing]
        tracked = {key for key in present if tracking_tool(existing[key])}
        is_built_in = bool(add_on_name(add_on.image.ref))
        if not is_built_in:
            return frozenset(tracked)
        made_by_others = {key for key in present if not annotation(existing[key], ADD_ON)}
        for key in sorted(made_by_others):
            if not holds_data(key):
                raise _refused(
                    f"installing {self.name}: the cluster already has the {key}, which SealCluster has not made",
                    f"delete that installation, or remove {self.name} from spec.images",
                )
        return frozenset(tracked | made_by_others)

    async def _refuse_second_default_class(self, manifests: Iterable[Object]) -> None:
        """Raise TerminalError if the add-on brings a default StorageClass, and the cluster would then have several."""
        classes = {each["metadata"]["name"]: each for each in manifests if each["kind"] == "StorageClass"}
        if not any(map(_is_default_class, classes.values())):
            return
        present = await self._api.list_objects("storage.k8s.io/v1", "StorageClass")
        others = {each["metadata"]["name"]: each for each in present if annotation(each, ADD_ON) != self.name}
        defaults = sorted(name for name, each in (others | classes).items() if _is_default_class(each))
        if len(defaults) > 1:
            raise _refused(
                f"with {self.name}, the cluster would have several default storage classes: {', '.join(defaults)}",
                f"remove the annotation {DEFAULT_CLASS} from one; for local-path, set its value defaultClass to false",
            )

    # --- applying --------------------------------------------------------------------------------------------------
    async def _install(self, add_on: AddOn, staged: Stages, existing: dict[ObjectId, Object]) -> None:
        """Apply definitions, charts, ordinary objects and custom resources, in this order."""
        await self._apply_all(staged.definitions)
        await self._wait_for_all(_of_kind(staged.definitions, DEFINITION), _reason_not_established)
        if add_on.charts:
            await self._protect_from_helm(existing)
            commands = []
            for chart in add_on.charts:
                commands += _helm_commands(chart)
            await self._run(add_on, "helm", commands)
        await self._apply_all(staged.ordinary)
        # The add-on's own webhooks may have to admit its custom resources.
        if staged.custom and _of_kind(staged.ordinary, *WEBHOOKS):
            await self._wait_for_all(_of_kind(staged.ordinary, "Deployment"), reason_not_ready)
        await self._apply_all(staged.custom)

    async def _apply_all(self, manifests: Sequence[Object]) -> None:
        """Apply the objects one after another, each with the annotation that names this add-on."""
        for manifest in manifests:
            await self._apply_with_retries(merged(manifest, {"metadata": {"annotations": {ADD_ON: self.name}}}))

    async def _apply_with_retries(self, manifest: Object) -> None:
        """Apply an object, and retry for a while: its kind may be new, and a webhook may not answer yet."""

        async def attempt() -> str | None:
            """Apply the object once. Return the error's message if another attempt may succeed."""
            try:
                await self._api.apply_object(manifest)
            except TransientError as error:
                if error.reason is not Reason.ADD_ON_FAILED:
                    raise
                return error.message
            return None

        await self._poll(attempt)

    async def _protect_from_helm(self, existing: dict[ObjectId, Object]) -> None:
        """Keep Helm from deleting definitions, namespaces and volumes that a new version or other values lack."""
        for key, found in existing.items():
            if not holds_data(key):
                continue
            helm_may_delete = annotation(found, HELM_RELEASE[1]) and not annotation(found, HELM_POLICY)
            if not helm_may_delete:
                continue
            has_other_manager = annotation(found, ADD_ON) or tracking_tool(found)
            if has_other_manager:
                continue
            metadata = {"name": key.name, "namespace": key.namespace, "annotations": {HELM_POLICY: "keep"}}
            await self._api.apply_object({"apiVersion": key.api_version, "kind": key.kind, "metadata": metadata})

    async def _run(self, add_on: AddOn, purpose: str, commands: Sequence[str]) -> None:
        """Send the add-on to the host, and run commands in its directory."""
        executor = self.context.executor
        host = self.view.hosts[self.host]
        image = next(image for image in self.view.desired_images(host) if image.name == self.name)
        parts = tuple(part.digest for part in image.parts)
        await executor.refresh(self.host)  # the executor attaches to a job that it sees running
        missing = await executor.missing(self.host, parts)
        await executor.send(self.host, sorted(missing), self.context.progress)
        workdir = paths.application(self.view.name, self.name)
        op = RunCommands(workdir, tuple(commands), {"HOME": workdir}, parts, add_on.files, fresh=True)
        job = Job(add_on_job(self.name), digest(add_on.digest, purpose), op, timeout=TIMEOUT)
        await executor.run(self.host, job, reason=Reason.ADD_ON_FAILED)

    # --- deleting --------------------------------------------------------------------------------------------------
    async def _delete(
        self,
        objects: Collection[ObjectId],
        releases: Collection[tuple[str, str]],
        staying: Collection[ObjectId] = (),
    ) -> None:
        """Delete those of the objects that are still the add-on's own, hold no data, and are not among the `staying`.

        The add-on's custom resources go first, because its controllers have to run until those are gone.
        """
        existing = await self._existing([key for key in objects if not holds_data(key)])
        # Another API version or namespace may name the same object, so only the UID tells whether it stays.
        names = {(key.kind, key.name) for key in existing}
        namesakes = await self._existing([key for key in staying if (key.kind, key.name) in names])
        staying_uids = {found["metadata"]["uid"] for found in namesakes.values()}
        obsolete = []
        for key, found in existing.items():
            if self._may_delete(found, releases) and found["metadata"]["uid"] not in staying_uids:
                obsolete.append(key)

        own_api_groups = {key.name.partition(".")[2] for key in (*objects, *staying) if key.kind == DEFINITION}
        custom = [key for key in obsolete if key.group_kind[0] in own_api_groups]
        others = sorted(set(obsolete) - set(custom), key=_deletion_order)
        for key in custom:
            await self._api.delete_object(key, existing[key]["metadata"]["uid"])
        await self._poll(lambda: self._reason_not_deleted(custom))
        for key in others:
            await self._api.delete_object(key, existing[key]["metadata"]["uid"])

    def _may_delete(self, found: Object, releases: Collection[tuple[str, str]]) -> bool:
        """Return True if the add-on or one of its Helm releases has made the object, and nothing protects it."""
        release = tuple(annotation(found, name) for name in HELM_RELEASE)
        is_ours = annotation(found, ADD_ON) == self.name or release in releases
        if not is_ours:
            return False
        is_protected = tracking_tool(found) or annotation(found, HELM_POLICY) == "keep"
        return not is_protected

    async def _reason_not_deleted(self, objects: Collection[ObjectId]) -> str | None:
        """Return a text that names the first of these objects that still exists; None if all are gone."""
        remaining = list(await self._existing(objects))
        return f"{remaining[0]} is still being deleted" if remaining else None

    async def _forget_releases(self, releases: Iterable[tuple[str, str]]) -> None:
        """Delete Helm's records of these releases. `helm uninstall` would delete definitions and volumes too."""
        for record in await self._helm_records(releases):
            await self._api.delete_object(ObjectId.of(record), record["metadata"]["uid"])

    # --- reading ---------------------------------------------------------------------------------------------------
    async def _inventory(self) -> Inventory:
        """Return the add-on's stored inventory, or an empty one."""
        stored = await self._api.find_object(inventory_id(self.name))
        return Inventory() if stored is None else Inventory.read(stored)

    async def _store(self, inventory: Inventory) -> None:
        await self._api.apply_object(inventory.config_map(self.name))

    async def _existing(self, objects: Collection[ObjectId]) -> dict[ObjectId, Object]:
        """Read these objects from the cluster, a few at a time, and return those that exist, in sorted order."""
        ordered = sorted(objects)
        found: dict[ObjectId, Object | None] = {}
        for start in range(0, len(ordered), _PARALLEL):
            batch = ordered[start : start + _PARALLEL]
            answers = await asyncio.gather(*map(self._api.find_object, batch))
            found.update(zip(batch, answers, strict=True))
        return {key: each for key, each in found.items() if each is not None}

    async def _helm_records(self, releases: Iterable[tuple[str, str]]) -> list[Object]:
        """Return the Secrets in which Helm stores the revisions of these releases."""
        records: list[Object] = []
        for namespace, name in releases:
            records += await self._api.list_objects("v1", "Secret", namespace, f"owner=helm,name={name}")
        return records

    async def _objects_of_releases(
        self,
        releases: Iterable[tuple[str, str]],
        *,
        only_deployed: bool = False,
    ) -> frozenset[ObjectId]:
        """Return the objects of these Helm releases. Unfinished revisions count too, unless `only_deployed` is set."""
        found: set[ObjectId] = set()
        for record in await self._helm_records(releases):
            status = field_at(record, "metadata", "labels", "status")
            if status == "superseded":
                continue
            if only_deployed and status != "deployed":
                continue
            found.update(await asyncio.to_thread(released_objects, record))
        return frozenset(found)

    async def _wait_for_all(self, manifests: Sequence[Object], find_obstacle: Callable[[Object], str | None]) -> None:
        """Wait until `find_obstacle` finds none in any of these objects."""

        async def first_obstacle() -> str | None:
            existing = await self._existing([ObjectId.of(each) for each in manifests])
            for key, found in existing.items():
                obstacle = find_obstacle(found)
                if not obstacle:
                    continue
                pod_error = await self._api.pod_error(found) if key.kind == "Deployment" else None
                if pod_error:
                    return f"{key} {obstacle}: {pod_error}"
                return f"{key} {obstacle}"
            return None

        await self._poll(first_obstacle)

    async def _poll(self, find_obstacle: Callable[[], Awaitable[str | None]]) -> None:
        """Call `find_obstacle` until it finds none. Raises TransientError with the last one after `PATIENCE`."""
        waited = 0.0
        while obstacle := await find_obstacle():
            if waited >= PATIENCE:
                raise TransientError(f"changing the add-on {self.name}: {obstacle}", reason=Reason.ADD_ON_FAILED)
            self.context.progress(f"waiting: {obstacle}")
            await self.context.clock.sleep(POLL)
            waited += POLL


def _helm_commands(chart: Chart) -> list[str]:
    """Return the commands that install or upgrade a Helm release.

    The first one deletes the record of an interrupted run, because Helm refuses to work while it has one.
    """
    interrupted = f"owner=helm,name={chart.release},status in (pending-install,pending-upgrade,pending-rollback)"
    options = ["--create-namespace", "--reset-values", "--history-max", "5"]
    return [
        shlex.join(["kubectl", "delete", "secret", "--namespace", chart.namespace, "--selector", interrupted]),
        shlex.join(["helm", "upgrade", "--install", *chart.arguments, *options]),
    ]


def _may_hold_definitions(path: str) -> bool:
    """Return True if this file of a chart is in a folder `crds`, or is a packed chart, which may have one."""
    return "/crds/" in path or path.endswith(".tgz")


def _without(staged: Stages, excluded: Collection[ObjectId]) -> Stages:
    """Return the stages without the excluded definitions and ordinary objects."""

    def remaining(manifests: Sequence[Object]) -> tuple[Object, ...]:
        return tuple(each for each in manifests if ObjectId.of(each) not in excluded)

    return Stages(remaining(staged.definitions), remaining(staged.ordinary), staged.custom)


def _of_kind(manifests: Sequence[Object], *kinds: str) -> list[Object]:
    return [each for each in manifests if each["kind"] in kinds]


def _reason_not_established(definition: Object) -> str | None:
    """Return why the API server does not serve a CustomResourceDefinition yet; None if it does."""
    if condition(definition, "Established").get("status") == "True":
        return None
    return "is not established"


def _is_default_class(storage_class: Object) -> bool:
    return annotation(storage_class, DEFAULT_CLASS) == "true"


def _deletion_order(object_id: ObjectId) -> tuple[bool, bool, ObjectId]:
    """Return a sort key that puts webhooks and APIServices first, then workloads, and then what their pods need.

    A webhook or an APIService without its pods would refuse requests.
    """
    is_served_by_pods = object_id.kind in (*WEBHOOKS, "APIService")
    is_workload = object_id.group_kind[0] in ("apps", "batch")
    return not is_served_by_pods, not is_workload, object_id


def _refused(message: str, remedy: str) -> TerminalError:
    return TerminalError(message, reason=Reason.ADD_ON_FAILED, remedy=remedy)
