"""A Ready cluster with its users' pods, as faults and the judge see it."""

from __future__ import annotations

from typing import Any

from sealcluster.api import SealClusterSpec
from simulator.model.user_pods import UserPods
from simulator.scenarios import PATIENCE, tends_registry
from simulator.simulation import Simulation
from simulator.specs import in_force


class World:
    """One simulation, and the manifest that its administrator edits."""

    def __init__(self, sim: Simulation) -> None:
        kube = sim.model.kube_of(sim.state_id())
        assert kube is not None
        assert sim.desired is not None
        self.sim, self.model, self.kube = sim, sim.model, kube
        self.spec: dict[str, Any] = sim.desired.spec.dump()
        self.pods = sim.workloads.user_pods = UserPods(sim.model, kube)

    async def apply(self) -> None:
        """Apply the manifest, and wait until nothing is left to do."""
        spec = SealClusterSpec.model_validate(self.spec)
        self.sim.submit(spec)
        await self.sim.until(lambda r: r.view.spec == in_force(spec, r.view) and r.ready and not tends_registry(r), PATIENCE)

    def place_near(self, host: str) -> str:
        """Return this host if it takes users' pods, and else the first one that does."""
        nodes = self.pods.schedulable()
        return host if host in nodes else nodes[0]
