"""Reads every version of a simulated SealCluster as kstatus, `kubectl wait` and Argo CD do.

Each version is checked at once. `PlaneWithReaders.wrong` lists versions that one of these tools takes for ready although the cluster is not.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from labkit import argocd
from labkit.contract import check_status
from labkit.manifests import ROOT
from labkit.oracles import kstatus, kubectl_wait
from sealcluster.api import SealClusterSpec
from simulator import clock, invariants
from simulator.fake_api import patches
from simulator.management_plane import NAMESPACE, PLURAL, Plane

CRD = ROOT / "crds" / "sealclusters.sealcluster.io.yaml"
CHECK = ROOT / "examples" / "argocd" / "health.lua"
PATIENCE = 7200.0

Object = dict[str, Any]
Reading = tuple[str, bool, str]
"""Results of kstatus, `kubectl wait --for=condition=Ready` and Argo CD."""

MAKING: Reading = ("InProgress", False, "Progressing")
DONE: Reading = ("Current", True, "Healthy")
SICK: Reading = ("InProgress", False, "Degraded")
STUCK: Reading = ("Failed", False, "Degraded")
GOING: Reading = ("Terminating", False, "Progressing")


class PlaneWithReaders(Plane):
    """A management plane whose object is read by these tools."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed, CRD)
        self.versions: list[Object] = []
        """Every version. `{}`: the object was deleted."""
        self.readings: list[Reading] = []
        self.wrong: list[str] = []
        self._tools = asyncio.create_task(self._read_versions())

    async def _read_versions(self) -> None:
        async for event, body in self.kube.watch(PLURAL, NAMESPACE):
            self.versions.append({} if event == "DELETED" else body)
            if event != "DELETED":
                self._check(body)

    def _check(self, body: Object) -> None:
        check_status(body)
        self.readings.append((kstatus(body), kubectl_wait(body, "Ready"), argocd.health(body, CHECK)[0]))
        kstatus_result, ready, health = self.readings[-1]
        if kstatus_result == "Current" or ready or health == "Healthy":
            self.wrong += [
                f"version {len(self.versions)} is {kstatus_result}, {ready}, {health}: {claim}" for claim in self._missing(body["spec"])
            ]

    def _missing(self, spec: Object) -> list[str]:
        """What is missing in the model, compared with the spec."""
        record = self.record()
        owner = record.cluster_id if record else ""
        published = ("secrets", NAMESPACE, f"{self.name}-kubeconfig") in self.kube.store.objects
        found = invariants.false_ready_claims(self.model, SealClusterSpec.model_validate(spec), owner, published=published)
        cluster = self.model.kube_of(owner)
        unready = [name for name, node in (cluster.nodes.items() if cluster else ()) if not node.ready]
        return found + [f"node {name} is not Ready" for name in unready]

    def patch(self, patch: Object) -> None:
        """Apply a merge patch."""
        self.kube.store.now = self.model.now()
        self.kube.store.update(self.kube.store.kinds[PLURAL], self.key, patches.merge(self.kube.store.get(self.key), patch))

    async def seen(self, holds: Callable[[Object], bool], limit: float = PATIENCE) -> Object:
        """Wait until the newest version fulfils a condition and all tools have read it."""

        def now() -> bool:
            newest = self.object() or {}
            return bool(self.versions) and self.versions[-1] == newest and holds(newest)

        await self.until(now, limit)
        return self.versions[-1]

    async def done(self) -> Object:
        """Wait until all tools report that the cluster is ready."""
        return await self.seen(lambda obj: bool(obj) and self.readings[-1] == DONE)

    def since(self, count: int) -> list[Reading]:
        """Results for all versions after the first `count`."""
        return self.readings[count:]

    async def end(self) -> None:
        """Stop everything. Raises the error of a failed reader."""
        self._tools.cancel()
        await asyncio.wait({self._tools})
        await super().end()
        if not self._tools.cancelled():
            self._tools.result()


def simulate_with_readers(scenario: Callable[[PlaneWithReaders], Awaitable[None]], seed: int = 1) -> PlaneWithReaders:
    """Run a scenario in a new model. Fails if any version claimed too much."""
    created: list[PlaneWithReaders] = []

    async def main() -> None:
        plane = PlaneWithReaders(seed)
        created.append(plane)
        try:
            await scenario(plane)
        finally:
            await plane.end()

    clock.run(main(), limit=20 * PATIENCE)
    assert created[0].wrong == []
    assert created[0].problems() == []
    return created[0]
