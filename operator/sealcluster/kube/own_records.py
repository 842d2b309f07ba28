"""The records of a self-managed cluster in its own API, while the command line manages it."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import replace
from typing import Any, TypeVar

from sealcluster.api import (
    API_VERSION,
    KIND,
    POWER_ANNOTATION,
    TAKEN_BACK_ANNOTATION,
    DeletionPolicy,
    InvalidSealCluster,
    SealCluster,
    parse,
)
from sealcluster.api.conditions import Reason
from sealcluster.core.errors import SealError, TerminalError, TransientError
from sealcluster.core.objects import field_at
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.core.records.sides import OF_THE_OPERATOR, Document, Side, Texts, document_of, with_subnets_of
from sealcluster.core.state import StateRecord
from sealcluster.kube import secret_data
from sealcluster.kube.client import KubeClient, on_conflict
from sealcluster.kube.errors import Conflict, NotFound, Refused
from sealcluster.kube.management import KubeManagement
from sealcluster.kube.pivot import Handover, put_text, remove_text, resource_of
from sealcluster.kube.records import CLUSTER_LABEL, FINALIZER
from sealcluster.kube.resources import DEPLOYMENTS, NAMESPACES, SEALCLUSTERS, SECRETS

ATTEMPTS = 5
"""The operator may write an object between our reading and our writing."""
PATIENCE = 360.0
"""Seconds that a namespace may take to go, or the operator to start. A kubelet waits up to five minutes between two starts."""
INTERVAL = 2.0


T = TypeVar("T")


class LaterRelease(TerminalError):
    """The operator's spec has what this release does not know. Going on with an older copy would undo it."""

    def __init__(self, name: str, detail: object) -> None:
        super().__init__(
            f"reading the spec of {name}: its operator has accepted what this command line does not know: {detail}",
            reason=Reason.STATE_UNREADABLE,
            remedy="use the operator's version of sealcluster, or a newer one",
        )


class OwnRecords:
    """The SealCluster `name` in the operator's namespace, with its Secrets. `holder` identifies this command, and `within` is its timeout."""

    def __init__(self, client: KubeClient, name: str, cluster_id: str, holder: str, within: float | None = None) -> None:
        self._client, self._name, self._cluster_id, self._holder, self._within = client, name, cluster_id, holder, within
        self.management = KubeManagement(client, OPERATOR_NAMESPACE, name)
        self._body: dict[str, Any] | None = None
        """The SealCluster as it was last read or written."""
        self.found = Side()
        """What `take` has read."""
        self.kubeconfig: str | None = None
        self._is_foreign = False
        """True if the records of this name are those of another cluster with hosts. They are never changed."""

    async def take(self, places: Iterable[tuple[str, str]]) -> Side:
        """Stop the operator's work on the cluster, and return what it has left, with these texts and those of its specs.

        Raises LaterRelease before any change if this release cannot read the accepted spec.
        """
        before = await self._read()
        if self._body is not None and not before.was_stopped:
            # A request to switch a host that is still open would be served at the handover, whenever that is.
            mark = {"metadata": {"annotations": {TAKEN_BACK_ANNOTATION: self._holder, POWER_ANNOTATION: None}}}
            await self._client.patch(SEALCLUSTERS, self._name, mark, OPERATOR_NAMESPACE)
        if before.state is not None and not before.was_stopped:
            await self._fence()
        self.found = replace(await self.look(places), was_stopped=before.was_stopped)
        return self.found

    async def look(self, places: Iterable[tuple[str, str]]) -> Side:
        """Like `take`, but change nothing."""
        side = await self._read()
        specs = (side.document["spec"] if side.document else None, side.state.accepted if side.state else None)
        wanted = [*places, *(place for spec in specs if spec for place in self._parsed({}, spec).spec.referenced_objects())]
        texts = {}
        for kind, name in () if self._is_foreign else dict.fromkeys(wanted):
            if (found := await self._client.find(resource_of(kind), name, OPERATOR_NAMESPACE)) is not None:
                texts[kind, name] = secret_data.shared_texts(kind, found)
        self.kubeconfig = await self.management.load_kubeconfig() if side.state is not None else None
        self.found = replace(side, texts=texts)
        return self.found

    async def _read(self) -> Side:
        body, state = await self._client.find(SEALCLUSTERS, self._name, OPERATOR_NAMESPACE), (await self.management.load_state())[0]
        if state is not None and state.cluster_id != self._cluster_id:
            self._is_foreign, state = bool(state.inventory), None
        self._body = None if self._is_foreign else body
        accepted = self._accepted(state)
        try:
            pki = await self.management.load_pki() if state is not None else None
        except TerminalError as error:
            if error.reason is not Reason.PKI_MISSING:
                raise
            pki = None  # an interrupted removal has left a part of the keys; the hosts have all
        if self._body is None:
            return Side(None, state, pki)
        metadata, spec = self._body["metadata"], self._body.get("spec") or {}
        side = Side(None, state, pki, was_stopped=TAKEN_BACK_ANNOTATION in (metadata.get("annotations") or {}))
        try:
            return replace(side, document=document_of(with_subnets_of(self._parsed(metadata, spec), state)))
        except InvalidSealCluster:
            return replace(side, document=document_of(self._parsed(metadata, accepted)) if accepted else None, unreadable=spec)

    def _accepted(self, state: StateRecord | None) -> Document | None:
        if state is None or not state.accepted:
            return None
        try:
            self._parsed({}, state.accepted)
        except InvalidSealCluster as error:
            raise LaterRelease(self._name, error.errors[0]) from None
        return state.accepted

    def _parsed(self, metadata: Document, spec: Document) -> SealCluster:
        edited = {key: metadata.get(key) or {} for key in ("labels", "annotations")}
        return parse({"apiVersion": API_VERSION, "kind": KIND, "metadata": {"name": self._name, **edited}, "spec": spec})

    @on_conflict(ATTEMPTS)
    async def _fence(self) -> None:
        state, version = await self.management.load_state()
        if state is not None:
            await self.management.save_state(replace(state, fence=state.fence + 1, holder=self._holder), version)

    async def share(self, document: Document, texts: Texts) -> tuple[Document | None, Texts]:
        """Give the stopped SealCluster this document and these texts, so that kubectl and other state directories see them.

        An empty text is deleted. Returns what it holds afterwards. An older CRD drops or refuses what it does not know.
        """
        if self._body is None and self.found.state is None:
            return None, {}
        if await self._is_being_deleted():
            return self.found.document, {}
        written = {place: data for place, data in texts.items() if data != self.found.texts.get(place, {})}
        for (kind, name), data in written.items():
            if data:
                await put_text(self._client, OPERATOR_NAMESPACE, kind, name, data)
            else:
                await remove_text(self._client, OPERATOR_NAMESPACE, kind, name)
        if self._body is None or document == self.found.document:
            return self.found.document, written
        metadata = self._body["metadata"]
        kept = {key: text for key, text in (metadata.get("annotations") or {}).items() if key in OF_THE_OPERATOR}
        values = {
            "metadata/annotations": {**document["annotations"], **kept},
            "metadata/labels": document["labels"],
            "spec": document["spec"],
        }
        try:
            body = await self._patch_unless_edited(values)
        except Refused:
            return self.found.document, written
        return document_of(self._parsed(body["metadata"], body["spec"])), written

    async def _patch_unless_edited(self, values: Document) -> dict[str, Any]:
        assert self._body is not None
        patch = [{"op": "test", "path": "/metadata/generation", "value": self._body["metadata"]["generation"]}]
        patch += [{"op": "add", "path": f"/{path}", "value": value} for path, value in values.items()]
        try:
            self._body = await self._client.patch(SEALCLUSTERS, self._name, patch, OPERATOR_NAMESPACE)
        except Conflict:
            text = f"writing SealCluster {OPERATOR_NAMESPACE}/{self._name}: somebody has just changed it"
            raise TransientError(text, remedy=f"run `sealcluster retry {self._name}`") from None
        return self._body

    async def make_room(self, texts: Texts) -> None:
        """Remove the records for a handover with these texts. What would refuse that handover is raised first, so that they stay."""
        if self._body is not None or self.found.state is not None:
            await Handover(self._client, OPERATOR_NAMESPACE, self._name).check_texts(texts)
        await self.remove()

    async def remove(self) -> None:
        """Delete the SealCluster and the records that `take` has read, without an operator's help and without any effect on hosts."""
        if self._is_foreign:
            return
        if self._body is not None:
            try:
                await self._patch_unless_edited({"spec/deletionPolicy": DeletionPolicy.RETAIN, "metadata/finalizers": []})
            except NotFound:
                self._body = None  # the operator has released it meanwhile
            await self._client.delete(SEALCLUSTERS, self._name, OPERATOR_NAMESPACE)
        if await self._client.find(SEALCLUSTERS, self._name, OPERATOR_NAMESPACE) is not None:
            raise TransientError(
                f"deleting SealCluster {OPERATOR_NAMESPACE}/{self._name}: something creates it again",
                remedy=f"stop Argo CD or Flux from syncing it for a moment, then run `sealcluster retry {self._name}`",
            )
        await self.management.purge()

    async def remove_secrets(self, names: Iterable[str]) -> tuple[list[str], list[str]]:
        """Delete these Secrets, unless another SealCluster refers to them. Returns those that were deleted, and those that stay."""
        others = (
            [body.get("spec") async for body in self._client.pages(SEALCLUSTERS, OPERATOR_NAMESPACE)] if await self._is_served() else []
        )
        deleted, staying = [], []
        for name in sorted(names):
            if self._is_foreign or _names(others, name):
                staying.append(name)
            elif await self._client.delete(SECRETS, name, OPERATOR_NAMESPACE):
                deleted.append(name)
        return deleted, staying

    async def _is_served(self) -> bool:
        try:
            await self._client.first(SEALCLUSTERS, OPERATOR_NAMESPACE)
        except NotFound:
            return False
        return True

    async def _is_being_deleted(self) -> bool:
        return bool(field_at(await self._client.find(NAMESPACES, OPERATOR_NAMESPACE), "metadata", "deletionTimestamp"))

    async def bring_operator_back(self, replicas: int) -> list[str]:
        """Clear the way for an operator that somebody has taken away, and return messages for people. The caller has stored the records.

        Objects that are missing need nothing here: the engine repairs the add-on.
        """
        if await self._is_being_deleted():
            return [await self._release_namespace()]
        stopped = [
            found["metadata"]["name"] for found in await self._deployments() if replicas and field_at(found, "spec", "replicas") == 0
        ]
        for name in stopped:
            await self._client.patch(DEPLOYMENTS, name, {"spec": {"replicas": replicas}}, OPERATOR_NAMESPACE)
            await self.operator_starts()
        return [f"note: Deployment {OPERATOR_NAMESPACE}/{name} was scaled to zero, and is started again" for name in stopped]

    async def _release_namespace(self) -> str:
        """Let the deletion of the namespace end. The records of other clusters stay, because they may be the only ones."""
        await self.remove()
        secrets = [found["metadata"] async for found in self._client.pages(SECRETS, OPERATOR_NAMESPACE, labels=CLUSTER_LABEL)]
        others = sorted({each["labels"][CLUSTER_LABEL] for each in secrets if FINALIZER in (each.get("finalizers") or ())})
        if others:
            return (
                f"warning: the namespace {OPERATOR_NAMESPACE} is being deleted, and waits for the records of {', '.join(others)}; "
                f"save their Secrets and SealClusters, then remove the finalizer {FINALIZER} from them, and run this command again"
            )

        async def is_gone() -> bool:
            return not await self._is_being_deleted()

        if await _until(is_gone, self._within):
            return f"note: the namespace {OPERATOR_NAMESPACE} was deleted, so the operator is installed again"
        return f"warning: the namespace {OPERATOR_NAMESPACE} is still being deleted; `kubectl describe namespace {OPERATOR_NAMESPACE}` says why"

    async def _deployments(self) -> list[dict[str, Any]]:
        return [found async for found in self._client.pages(DEPLOYMENTS, OPERATOR_NAMESPACE, labels="app.kubernetes.io/name=sealcluster")]

    async def operator_starts(self) -> bool:
        """Wait for a replica of the operator that works. Returns False if there is no Deployment, or none comes in time."""

        async def runs() -> bool:
            return any(field_at(found, "status", "availableReplicas") for found in await self._deployments())

        return bool(await self._deployments()) and await _until(runs, self._within)


def metadata_patch(body: Document, annotations: Mapping[str, str | None], labels: Mapping[str, str | None]) -> list[dict[str, Any]]:
    """Return a JSON patch that fails if somebody else has changed the spec. None removes an annotation or a label."""
    metadata = body["metadata"]
    patch = [{"op": "test", "path": "/metadata/generation", "value": metadata["generation"]}]
    for field, changes in (("annotations", annotations), ("labels", labels)):
        values = {key: text for key, text in {**(metadata.get(field) or {}), **changes}.items() if text is not None}
        patch.append({"op": "add", "path": f"/metadata/{field}", "value": values})
    return patch


Reading = Callable[[OwnRecords, Iterable[tuple[str, str]]], Awaitable[Side]]
"""`OwnRecords.take` or `OwnRecords.look`."""


async def unless_down(work: Callable[[], Awaitable[T]], *, patience: float | None = 0) -> tuple[T | None, str]:
    """Return the result of some work with the API, or why it has failed: a broken API must not hold up its own repair.

    `patience`: seconds for which a transient error is retried, as for `_until`.
    """
    outcome: list[tuple[T | None, str]] = []

    async def is_settled() -> bool:
        try:
            outcome.append((await work(), ""))
        except LaterRelease:
            raise
        except SealError as error:
            outcome.append((None, error.message))
            return not isinstance(error, TransientError)
        return True

    await _until(is_settled, patience)
    return outcome[-1]


async def _until(look: Callable[[], Awaitable[bool]], within: float | None) -> bool:
    """Look again and again, and return False if the answer stays False for `PATIENCE`, or for `within` seconds if that is less."""
    clock = asyncio.get_running_loop().time
    deadline = clock() + (PATIENCE if within is None else min(within, PATIENCE))
    while not await look():
        if clock() >= deadline:
            return False
        await asyncio.sleep(INTERVAL)
    return True


def _names(value: Any, name: str) -> bool:
    """Return True if a document has this name anywhere. The spec of another cluster may be one that this release cannot read."""
    if isinstance(value, dict):
        return value.get("name") == name or _names(list(value.values()), name)
    return isinstance(value, list) and any(_names(item, name) for item in value)
