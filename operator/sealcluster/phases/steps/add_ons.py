"""Apply and remove the objects of an add-on. After an interruption at any point, the next attempt goes on.

The inventory names an object before it is created, and until it is deleted. Nothing is ever uninstalled in order to repair it.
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
    """One attempt to apply or remove the add-on `name`. `host` runs Helm and Kustomize, and is empty if neither is needed."""

    context: Context
    view: ClusterView
    name: str
    host: str = ""

    @property
    def _api(self) -> Workload:
        return self.context.executor.workload

    async def apply(self, add_on: AddOn) -> None:
        """Bring the cluster's objects to those of the add-on, unless Argo CD or Flux tracks one of them."""
        own = stages(await self._objects(add_on))
        before = await self._inventory()
        manifests = {ObjectId.of(each): each for each in (*own.definitions, *own.ordinary, *own.custom)}
        releases = frozenset((chart.namespace, chart.release) for chart in add_on.charts)
        during = Inventory("", before.objects | set(manifests) | await self._released(releases), before.releases | releases)
        existing = await self._existing(during.objects)
        if tracked := frozenset(key for key, found in existing.items() if tracking_tool(found) and not holds_data(key)):
            await self._store(replace(before, objects=before.objects | tracked))
            return
        foreign = self._foreign(add_on, existing, manifests)
        await self._refuse_second_default_class(manifests.values())
        await self._store(replace(during, objects=during.objects - foreign))
        await self._install(add_on, _without(own, foreign), existing)
        after = Inventory(add_on.digest, await self._released(releases, deployed=True) | (manifests.keys() - foreign), releases)
        await self._delete(during.objects - after.objects - foreign, during.releases, staying=after.objects)
        await self._forget_releases(during.releases - releases)
        await self._store(after)

    async def remove(self) -> None:
        """Delete the add-on's objects, except those that hold data or that another tool tracks."""
        stored = await self._api.find_object(inventory_id(self.name))
        if stored is None:
            return
        inventory = Inventory.read(stored)
        await self._store(replace(inventory, digest=""))
        await self._delete(inventory.objects | await self._released(inventory.releases), inventory.releases)
        await self._forget_releases(inventory.releases)
        await self._api.delete_object(inventory_id(self.name), stored["metadata"]["uid"])

    # --- what is to be applied -------------------------------------------------------------------------------------
    async def _objects(self, add_on: AddOn) -> list[Object]:
        """Return the objects that SealCluster applies itself: the manifests, and the definitions that Helm would never upgrade."""
        parts = {part.name: part.digest for part in add_on.image.parts}
        texts: dict[str, str] = {}
        if add_on.kustomized:
            texts[_KUSTOMIZED] = await self._kustomize(add_on)
        else:
            packed = await self.context.executor.read_part(parts["manifests"], is_manifest) if "manifests" in parts else {}
            files = {**packed, **{file.path: file.content for file in add_on.files}}
            texts |= {
                path: data.decode(errors="replace") for path, data in files.items() if is_manifest(path) and not path.endswith(".tmpl")
            }
        if add_on.charts and "charts" in parts:
            charts = await self.context.executor.read_part(parts["charts"], lambda path: "/crds/" in path or path.endswith(".tgz"))
            texts |= await asyncio.to_thread(chart_definitions, add_on.charts, charts)
        return await asyncio.to_thread(objects_in, texts)

    async def _kustomize(self, add_on: AddOn) -> str:
        path = f"{paths.application(self.view.name, self.name)}/{_KUSTOMIZED}"
        await self._run(add_on, "kustomize", [f"kubectl kustomize manifests > {_KUSTOMIZED}"])
        text = (await self.context.executor.read_files(self.host, [path])).get(path)
        if text is None or len(text.encode()) >= _READABLE:
            remedy = "put the result of `kubectl kustomize` into the image's manifests instead"
            raise _refused(f"reading what Kustomize has made of {self.name}: it is missing or larger than 4 MiB", remedy)
        return text

    def _foreign(self, add_on: AddOn, existing: dict[ObjectId, Object], manifests: Collection[ObjectId]) -> frozenset[ObjectId]:
        """Return the definitions and namespaces that belong to somebody else, and stay as they are.

        Raises TerminalError if a built-in add-on would replace an installation that somebody has made in another way.
        """
        tracked = {key for key in manifests if key in existing and tracking_tool(existing[key])}
        if not add_on_name(add_on.image.ref):
            return frozenset(tracked)
        others = {key for key in manifests if key in existing and not annotation(existing[key], ADD_ON)}
        for key in sorted(others):
            if not holds_data(key):
                remedy = f"delete that installation, or remove {self.name} from spec.images"
                raise _refused(f"installing {self.name}: the cluster already has the {key}, which SealCluster has not made", remedy)
        return frozenset(tracked | others)

    async def _refuse_second_default_class(self, manifests: Iterable[Object]) -> None:
        classes = {each["metadata"]["name"]: each for each in manifests if each["kind"] == "StorageClass"}
        if not any(map(_is_default_class, classes.values())):
            return
        present = await self._api.list_objects("storage.k8s.io/v1", "StorageClass")
        others = {each["metadata"]["name"]: each for each in present if annotation(each, ADD_ON) != self.name}
        defaults = sorted(name for name, each in {**others, **classes}.items() if _is_default_class(each))
        if len(defaults) > 1:
            remedy = f"remove the annotation {DEFAULT_CLASS} from one; for local-path, set its value defaultClass to false"
            raise _refused(f"with {self.name}, the cluster would have several default storage classes: {', '.join(defaults)}", remedy)

    # --- applying --------------------------------------------------------------------------------------------------
    async def _install(self, add_on: AddOn, own: Stages, existing: dict[ObjectId, Object]) -> None:
        """Apply definitions, charts, ordinary objects and custom ones, in this order."""
        await self._apply_all(own.definitions)
        await self._wait_for_all(_of_kind(own.definitions, DEFINITION), _reason_not_established)
        if add_on.charts:
            await self._protect_from_helm(existing)
            await self._run(add_on, "helm", [command for chart in add_on.charts for command in _helm_commands(chart)])
        await self._apply_all(own.ordinary)
        if own.custom and _of_kind(own.ordinary, *WEBHOOKS):
            await self._wait_for_all(_of_kind(own.ordinary, "Deployment"), reason_not_ready)
        await self._apply_all(own.custom)

    async def _apply_all(self, manifests: Sequence[Object]) -> None:
        for manifest in manifests:
            await self._apply_patiently(merged(manifest, {"metadata": {"annotations": {ADD_ON: self.name}}}))

    async def _apply_patiently(self, manifest: Object) -> None:
        """Apply an object. Its kind may be new, and a webhook may not answer yet."""

        async def attempt() -> str:
            try:
                await self._api.apply_object(manifest)
            except TransientError as error:
                if error.reason is not Reason.ADD_ON_FAILED:
                    raise
                return error.message
            return ""

        await self._wait(attempt)

    async def _protect_from_helm(self, existing: dict[ObjectId, Object]) -> None:
        """Keep Helm from deleting definitions, namespaces and volumes that a new version or other values lack."""
        for key, found in existing.items():
            is_exposed = holds_data(key) and annotation(found, HELM_RELEASE[1]) and not annotation(found, HELM_POLICY)
            if is_exposed and not annotation(found, ADD_ON) and not tracking_tool(found):
                metadata = {"name": key.name, "namespace": key.namespace, "annotations": {HELM_POLICY: "keep"}}
                await self._api.apply_object({"apiVersion": key.api_version, "kind": key.kind, "metadata": metadata})

    async def _run(self, add_on: AddOn, purpose: str, commands: Sequence[str]) -> None:
        """Send the add-on to the host, and run commands in its directory."""
        executor, host = self.context.executor, self.view.hosts[self.host]
        image = next(image for image in self.view.desired_images(host) if image.name == self.name)
        parts = tuple(part.digest for part in image.parts)
        await executor.refresh(self.host)  # the executor attaches to a job that it sees running
        await executor.send(self.host, sorted(await executor.missing(self.host, parts)), self.context.progress)
        workdir = paths.application(self.view.name, self.name)
        op = RunCommands(workdir, tuple(commands), {"HOME": workdir}, parts, add_on.files, fresh=True)
        await executor.run(
            self.host, Job(add_on_job(self.name), digest(add_on.digest, purpose), op, timeout=TIMEOUT), reason=Reason.ADD_ON_FAILED
        )

    # --- deleting --------------------------------------------------------------------------------------------------
    async def _delete(
        self, objects: Collection[ObjectId], releases: Collection[tuple[str, str]], staying: Collection[ObjectId] = ()
    ) -> None:
        """Delete those of the objects that are still the add-on's own."""
        existing = await self._existing([key for key in objects if not holds_data(key)])
        # Another version or namespace may name the same object.
        names = {(key.kind, key.name) for key in existing}
        same = await self._existing([key for key in staying if (key.kind, key.name) in names])
        needed = {found["metadata"]["uid"] for found in same.values()}
        doomed = [key for key, found in existing.items() if self._may_delete(found, releases) and found["metadata"]["uid"] not in needed]
        # Controllers have to run until their objects are gone. A webhook or API without its pods would refuse requests.
        defined = {key.name.partition(".")[2] for key in (*objects, *staying) if key.kind == DEFINITION}
        custom = [key for key in doomed if key.group_kind[0] in defined]
        others = sorted(
            set(doomed) - set(custom), key=lambda key: (key.kind not in (*WEBHOOKS, "APIService"), _is_needed_by_pods(key), key)
        )
        for key in custom:
            await self._api.delete_object(key, existing[key]["metadata"]["uid"])
        await self._wait(lambda: self._first_remaining(custom))
        for key in others:
            await self._api.delete_object(key, existing[key]["metadata"]["uid"])

    def _may_delete(self, found: Object, releases: Collection[tuple[str, str]]) -> bool:
        release = tuple(annotation(found, name) for name in HELM_RELEASE)
        is_ours = annotation(found, ADD_ON) == self.name or release in releases
        return is_ours and not tracking_tool(found) and annotation(found, HELM_POLICY) != "keep"

    async def _first_remaining(self, objects: Collection[ObjectId]) -> str:
        return next((f"{key} is still being deleted" for key in await self._existing(objects)), "")

    async def _forget_releases(self, releases: Iterable[tuple[str, str]]) -> None:
        """Delete Helm's records. `helm uninstall` would delete definitions and volumes too."""
        for record in await self._helm_records(releases):
            await self._api.delete_object(ObjectId.of(record), record["metadata"]["uid"])

    # --- reading ---------------------------------------------------------------------------------------------------
    async def _inventory(self) -> Inventory:
        stored = await self._api.find_object(inventory_id(self.name))
        return Inventory() if stored is None else Inventory.read(stored)

    async def _store(self, inventory: Inventory) -> None:
        await self._api.apply_object(inventory.config_map(self.name))

    async def _existing(self, objects: Collection[ObjectId]) -> dict[ObjectId, Object]:
        ordered = sorted(objects)
        found: dict[ObjectId, Object | None] = {}
        for start in range(0, len(ordered), _PARALLEL):
            batch = ordered[start : start + _PARALLEL]
            found |= dict(zip(batch, await asyncio.gather(*map(self._api.find_object, batch)), strict=True))
        return {key: each for key, each in found.items() if each is not None}

    async def _helm_records(self, releases: Iterable[tuple[str, str]]) -> list[Object]:
        selected = [await self._api.list_objects("v1", "Secret", namespace, f"owner=helm,name={name}") for namespace, name in releases]
        return [record for records in selected for record in records]

    async def _released(self, releases: Iterable[tuple[str, str]], *, deployed: bool = False) -> frozenset[ObjectId]:
        """Return the objects of these Helm releases. Unless only the `deployed` revision is asked for, unfinished ones count too."""
        found: set[ObjectId] = set()
        for record in await self._helm_records(releases):
            status = field_at(record, "metadata", "labels", "status")
            if status == "deployed" or (not deployed and status != "superseded"):
                found.update(await asyncio.to_thread(released_objects, record))
        return frozenset(found)

    async def _wait_for_all(self, manifests: Sequence[Object], obstacle: Callable[[Object], str]) -> None:
        """Wait until `obstacle` finds none in any of these objects."""

        async def first_obstacle() -> str:
            existing = await self._existing([ObjectId.of(each) for each in manifests])
            for key, found in existing.items():
                if text := obstacle(found):
                    error = await self._api.pod_error(found) if key.kind == "Deployment" else ""
                    return f"{key} {text}: {error}" if error else f"{key} {text}"
            return ""

        await self._wait(first_obstacle)

    async def _wait(self, obstacle: Callable[[], Awaitable[str]]) -> None:
        """Ask until there is no obstacle. Raises TransientError with the last one after `PATIENCE`."""
        waited = 0.0
        while text := await obstacle():
            if waited >= PATIENCE:
                raise TransientError(f"changing the add-on {self.name}: {text}", reason=Reason.ADD_ON_FAILED)
            self.context.progress(f"waiting: {text}")
            await self.context.clock.sleep(POLL)
            waited += POLL


def _helm_commands(chart: Chart) -> list[str]:
    """Return the commands that install or upgrade a release. Helm refuses that while it has the record of an interrupted run."""
    interrupted = f"owner=helm,name={chart.release},status in (pending-install,pending-upgrade,pending-rollback)"
    return [
        shlex.join(["kubectl", "delete", "secret", "--namespace", chart.namespace, "--selector", interrupted]),
        shlex.join(["helm", "upgrade", "--install", *chart.arguments, "--create-namespace", "--reset-values", "--history-max", "5"]),
    ]


def _without(own: Stages, foreign: Collection[ObjectId]) -> Stages:
    def ours(manifests: Sequence[Object]) -> tuple[Object, ...]:
        return tuple(each for each in manifests if ObjectId.of(each) not in foreign)

    return Stages(ours(own.definitions), ours(own.ordinary), own.custom)


def _of_kind(manifests: Sequence[Object], *kinds: str) -> list[Object]:
    return [each for each in manifests if each["kind"] in kinds]


def _reason_not_established(definition: Object) -> str:
    return "" if condition(definition, "Established").get("status") == "True" else "is not established"


def _is_default_class(storage_class: Object) -> bool:
    return annotation(storage_class, DEFAULT_CLASS) == "true"


def _is_needed_by_pods(object_id: ObjectId) -> bool:
    return object_id.group_kind[0] not in ("apps", "batch")


def _refused(message: str, remedy: str) -> TerminalError:
    return TerminalError(message, reason=Reason.ADD_ON_FAILED, remedy=remedy)
