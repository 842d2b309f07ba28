"""A status that cannot be made, for whatever reason, holds up nothing on machines, and is told."""

import asyncio
from pathlib import Path

from sealcluster.controller import status_reporter
from simulator import clock, specs
from simulator.management_plane import Plane
from simulator.status_contract import condition

CRD = Path(__file__).parents[3] / "crds" / "sealclusters.sealcluster.io.yaml"


def test_the_engine_goes_on_and_the_trouble_is_told_as_our_fault(monkeypatch, caplog):
    make, broken = status_reporter.make_status, [True]

    def make_status(*args, **more):
        if broken:
            raise ValueError("it does not fit")
        return make(*args, **more)

    monkeypatch.setattr(status_reporter, "make_status", make_status)

    async def main():
        plane = Plane(1, CRD)
        try:
            plane.submit(specs.spec(1))
            plane.start()
            await plane.until(lambda: (record := plane.record()) is not None and record.init.initialized, 3600)
            found = {c["type"]: c for c in plane.object()["status"]["conditions"]}
            assert found["Reconciling"]["status"] == "True"
            assert found["Available"]["reason"] == "InternalError"
            assert found["Available"]["message"] == "making the status: ValueError: it does not fit"
            await asyncio.sleep(600)
            broken.clear()
            plane.annotate(note="anything")
            await plane.until(plane.ready, 600)
            assert condition(plane.object(), "Available")[0] == "True"
            assert [r.message for r in caplog.records].count("making the status: ValueError: it does not fit") == 1
            assert plane.processes[-1].manager.healthy
            assert plane.problems() == []
        finally:
            await plane.end()

    clock.run(main(), limit=50_000)


def test_a_status_of_another_release_does_not_make_the_spec_invalid():
    """Roles had other words before the first release: the new operator takes the cluster over and says so at once."""

    async def main():
        plane = Plane(1, CRD)
        try:
            plane.submit(specs.spec(1))
            plane.start()
            await plane.until(plane.ready, 3600)
            await plane.processes[-1].kill()
            stored = plane.kube.store.objects[plane.key]
            stored["status"]["hosts"][0]["roles"] = ["master"]
            plane.start()
            await asyncio.sleep(120)
            assert [
                body["note"] for key, body in plane.kube.store.objects.items() if key[0] == "events" and body["type"] == "Warning"
            ] == []
            assert plane.ready()
            assert plane.object()["status"]["hosts"][0]["roles"] == ["control-plane"]
        finally:
            await plane.end()

    clock.run(main(), limit=50_000)
