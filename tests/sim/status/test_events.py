"""What `kubectl describe` tells of a cluster: few events, each about something else."""

import asyncio
from collections import Counter

import pytest

from sim.planes import simulate_operator
from simulator import specs
from simulator.management_plane import NAMESPACE


def events(plane):
    found = [o for k, o in plane.kube.store.objects.items() if k[:2] == ("events", NAMESPACE)]
    return sorted(found, key=lambda e: e["eventTime"])


def test_a_creation_is_told_in_milestones():
    async def tell(plane):
        await plane.until(plane.ready, 3600)
        await asyncio.sleep(600)
        found = events(plane)
        assert [(e["type"], e["reason"]) for e in found][-1] == ("Normal", "ClusterReady")
        notes = [e["note"] for e in found]
        assert [n for n in notes if n.startswith(("initialising", "joining workers", "running the images"))] == [
            "initialising the control plane: done (1 of 1)",
            "running the images' commands: done (1 of 1)",  # only the pod network, which waits for no worker
            "joining workers: done (2 of 2)",
        ]
        assert len(found) < 12
        assert max(Counter((e["reason"], e["note"]) for e in found).values()) == 1
        assert {e["regarding"]["uid"] for e in found} == {plane.object()["metadata"]["uid"]}

    simulate_operator(tell, specs.spec(1, 2))


def test_a_machine_that_comes_and_goes_for_hours_is_told_seldom():
    async def tell(plane):
        await plane.until(plane.ready, 3600)
        before = len(events(plane))
        for _ in range(30):
            plane.model.network.cut.add("w1")
            await asyncio.sleep(120)
            plane.model.network.cut.discard("w1")
            await asyncio.sleep(120)
        told = Counter(e["reason"] for e in events(plane)[before:])
        assert told["HostUnreachable"] <= 4
        assert sum(told.values()) <= 12

    simulate_operator(tell, specs.spec(1, 2))


@pytest.mark.parametrize("whole", [False, True], ids=["a removed host", "a deleted cluster"])
def test_what_a_cleaned_host_still_differs_in_is_reported_once_and_holds_nothing_up(whole):
    async def tell(plane):
        plane.model.machines["w2"].differences = ("/usr/bin/agent (new)", "/etc/fstab (changed)")
        if whole:
            plane.delete()
            await plane.until(lambda: plane.object() is None, 600)
        else:
            plane.submit(specs.spec(1, 1))
            await plane.until(lambda: "w2" not in plane.record().inventory, 600)
        await asyncio.sleep(60)
        notes = [(e["type"], e["note"]) for e in events(plane) if e["reason"] == "HostCleaned"]
        assert len(notes) == 1
        assert notes[0][0] == "Normal"
        assert notes[0][1].startswith("w2 ")
        assert notes[0][1].endswith("/usr/bin/agent (new), /etc/fstab (changed)")

    simulate_operator(tell, specs.spec(1, 2, deletionPolicy="Reset"), ready=True)
