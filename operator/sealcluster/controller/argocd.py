"""Registers Ready clusters in Argo CD, if both the operator's setting and the object's label request it.

It follows the object's status like any other client. The engine does not know of it, and a failure here delays nothing else.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import dataclass, field

from sealcluster.api.cluster import ARGOCD_LABEL
from sealcluster.controller.finalizer import Body
from sealcluster.controller.logs import log_crash
from sealcluster.core.errors import SealError
from sealcluster.core.ports import Clock
from sealcluster.kube.argocd import ArgoClusters
from sealcluster.kube.client import KubeClient
from sealcluster.kube.management import KubeManagement
from sealcluster.kube.packed_status import status_in
from sealcluster.kube.resources import SEALCLUSTERS

RETRY_SECONDS = 30.0
"""Seconds until a failed attempt is repeated."""
REFRESH_SECONDS = 600.0
"""Seconds until a registration is compared with the kubeconfig again, because its certificate is renewed from time to time."""

CLEANUP = "cleanup of registrations in Argo CD"

log = logging.getLogger("sealcluster.controller")


@dataclass
class _Registration:
    """Desired registration of one SealCluster."""

    desired: bool = False
    """True if the cluster should be registered."""
    unwanted: bool = False
    """True if a registration must be removed. With neither this nor `desired`, one by an earlier operator stays and gets the labels."""
    labels: dict[str, str] = field(default_factory=dict)
    """The labels of the SealCluster that its cluster Secret gets."""
    server: str = ""
    """The last known API address of the cluster."""
    inputs: tuple[object, ...] = ()
    """What the registration depends on. Events that do not change it are ignored."""
    changed: asyncio.Event = field(default_factory=asyncio.Event)
    task: asyncio.Task[None] | None = None


@dataclass(eq=False, repr=False)
class ArgoCDRegistrar:
    """Runs one task per SealCluster that is, was, or may have been registered.

    `endpoint` returns the API address of a cluster, by namespace and name, as its engine observed it (empty: not yet). So users who may write the
    object's status or the Secret with its kubeconfig cannot choose the server that Argo CD connects to.

    Only labels with a key in `label_keys` are copied, because ApplicationSets decide by them what a cluster receives.
    """

    client: KubeClient
    clock: Clock
    argocd_namespace: str
    endpoint: Callable[[str, str], str]
    namespaces: Sequence[str] = ()
    label_keys: Sequence[str] = ()

    def __post_init__(self) -> None:
        self._clusters = ArgoClusters(self.client, self.argocd_namespace)
        self._registrations: dict[tuple[str, str], _Registration] = {}
        """By namespace and name."""
        self._cleanup = _start(self._remove_orphans(), CLEANUP)

    def update(self, body: Body) -> None:
        """Take the current version of a SealCluster."""
        metadata, status = body["metadata"], status_in(body)
        key = (str(metadata["namespace"]), str(metadata["name"]))
        labels = metadata.get("labels") or {}
        requested = labels.get(ARGOCD_LABEL) == "true" and "deletionTimestamp" not in metadata
        ready = any(c.get("type") == "Ready" and c.get("status") == "True" for c in status.get("conditions") or ())
        registration = self._registrations.setdefault(key, _Registration())
        desired = requested and (ready or registration.desired)  # a cluster that is temporarily not Ready stays registered
        registration.server = self.endpoint(*key) or registration.server
        registration.labels = {label: labels[label] for label in self.label_keys if label in labels}
        inputs = (metadata["uid"], requested, desired, registration.server if desired else "", registration.labels)
        # Requested but not Ready yet: a registration by an earlier operator stays.
        self._set(key, registration, inputs, desired=desired, undecided=requested and not desired)

    def delete(self, namespace: str, name: str) -> None:
        """The SealCluster was deleted."""
        registration = self._registrations.setdefault((namespace, name), _Registration())
        registration.server = ""  # the next object with this name is another cluster
        self._set((namespace, name), registration, ("deleted",), desired=False)

    def release(self, namespace: str, name: str) -> None:
        """Another operator maintains this registration from now on."""
        registration = self._registrations.pop((namespace, name), None)
        if registration is not None and registration.task is not None:
            registration.task.cancel()

    def remove_orphans(self) -> None:
        """Remove registrations whose SealCluster was deleted when no operator was responsible for it."""
        if self._cleanup.done():
            self._cleanup = _start(self._remove_orphans(), CLEANUP)

    async def close(self) -> None:
        """Stop all tasks. Registrations in Argo CD stay."""
        tasks = [self._cleanup, *(r.task for r in self._registrations.values() if r.task is not None)]
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)

    def _set(
        self, key: tuple[str, str], registration: _Registration, inputs: tuple[object, ...], *, desired: bool, undecided: bool = False
    ) -> None:
        if inputs == registration.inputs:
            return
        registration.inputs, registration.desired = inputs, desired
        if not undecided:
            registration.unwanted = not desired
        registration.changed.set()
        if registration.task is None or registration.task.done():
            registration.task = _start(self._maintain(key, registration), f"registration of {'/'.join(key)} in Argo CD", "/".join(key))

    async def _maintain(self, key: tuple[str, str], registration: _Registration) -> None:
        """Keep the registration up to date. Ends after it was removed."""
        while registration.changed.is_set() or registration.desired:
            registration.changed.clear()
            pause = REFRESH_SECONDS
            try:
                registration.server = self.endpoint(*key) or registration.server
                if not await self._apply(key, registration):
                    pause = RETRY_SECONDS
                elif not registration.desired:
                    continue
            except SealError as error:
                log.warning("%s; retrying in %g s", error.message, RETRY_SECONDS, extra={"cluster": "/".join(key)})
                pause = RETRY_SECONDS
            try:
                async with asyncio.timeout(pause):
                    await registration.changed.wait()
            except TimeoutError:
                registration.changed.set()

    async def _apply(self, key: tuple[str, str], registration: _Registration) -> bool:
        """Register, relabel or remove the cluster. Returns False if its kubeconfig or API address is not known yet."""
        if registration.unwanted:
            if await self._clusters.remove(*key):
                log.info("removed from Argo CD", extra={"cluster": "/".join(key)})
            return True
        # The labels come first, because they must also change while the cluster does not answer.
        if await self._clusters.relabel(*key, registration.labels):
            log.info("labels changed in Argo CD", extra={"cluster": "/".join(key)})
        if not registration.desired:
            return True
        server, labels = registration.server, registration.labels
        kubeconfig = await KubeManagement(self.client, *key).load_kubeconfig()
        if kubeconfig is None or not server:
            return False
        if await self._clusters.put(*key, server, kubeconfig, labels):
            log.info("registered in Argo CD", extra={"cluster": "/".join(key)})
        return True

    async def _remove_orphans(self) -> None:
        """Find the registrations without a SealCluster."""
        while True:
            try:
                async for namespace, name in self._clusters.registered():
                    watched = not self.namespaces or namespace in self.namespaces
                    if watched and await self.client.find(SEALCLUSTERS, name, namespace) is None:
                        await self._clusters.remove(namespace, name)
                return
            except SealError as error:
                log.warning("listing registrations in Argo CD: %s; retrying in %g s", error.message, RETRY_SECONDS)
                await self.clock.sleep(RETRY_SECONDS)


def _start(work: Coroutine[None, None, None], name: str, cluster: str = "") -> asyncio.Task[None]:
    task = asyncio.create_task(work, name=name)
    task.add_done_callback(lambda ended: log_crash(ended, cluster))
    return task
