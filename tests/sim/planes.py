"""Scenarios with the whole operator on a management plane with one SealCluster."""

from collections.abc import Awaitable, Callable
from pathlib import Path

from sealcluster.api import SealClusterSpec
from simulator import clock
from simulator.management_plane import Plane

CRD = Path(__file__).parents[2] / "crds/sealclusters.sealcluster.io.yaml"


def simulate_operator(
    scenario: Callable[[Plane], Awaitable[None]],
    spec: SealClusterSpec,
    *,
    ready: bool = False,
    seed: int = 1,
    limit: float = 50_000,
    approves_removals: bool = True,
    **more: object,
) -> None:
    """Apply `spec`, start an operator and run the scenario. With `ready`, first wait until the cluster is ready. `limit`: virtual seconds."""

    async def main() -> None:
        plane = Plane(seed, CRD, approves_removals=approves_removals)
        try:
            plane.submit(spec, **more)
            plane.start()
            if ready:
                await plane.until(plane.ready, 3600)
            await scenario(plane)
            assert plane.problems() == [], plane.problems()
        finally:
            await plane.end()

    clock.run(main(), limit=limit)
