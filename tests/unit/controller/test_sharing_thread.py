"""The thread in which an operator renews the shared Lease."""

import asyncio

from sealcluster.controller.sharing_thread import SharingThread
from sealcluster.kube.client import KubeClient
from sealcluster.kube.lease import LeaseStore
from simulator.clock import VirtualClock
from simulator.fake_kube import FakeKube


async def test_it_joins_with_its_namespaces_and_assigns_shards_in_the_main_loop():
    kube = FakeKube(VirtualClock())
    loops, losses = asyncio.Queue(), []

    async def connect():
        return kube

    def assign(_shards):
        loops.put_nowait(asyncio.get_running_loop())
        return True

    async with SharingThread(connect, ("operators", "seal"), "one", assign, losses.append, stretch=10, watched=("a", "b")) as thread:
        await thread.join()
        assert await asyncio.wait_for(loops.get(), 60) is asyncio.get_running_loop()
    lease = await LeaseStore(KubeClient(kube), "operators", "seal").read()
    assert lease.namespaces == ("a", "b")
    assert len(lease.members) == 1
    assert losses == []
