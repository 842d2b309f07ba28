"""The Lease by which operators share their work."""

from dataclasses import replace

import pytest

from sealcluster.kube.client import KubeClient
from sealcluster.kube.errors import Conflict
from sealcluster.kube.lease import Lease, LeaseStore, Member
from simulator.clock import VirtualClock
from simulator.fake_kube import FakeKube


async def test_of_two_operators_that_have_read_the_same_lease_only_the_first_may_write():
    store = LeaseStore(KubeClient(FakeKube(VirtualClock())), "operators", "seal")
    await store.write(Lease())
    read = await store.read()
    first = replace(read, holder="first", seconds=15, members={"first": Member(frozenset({0, 3}), "now")})
    await store.write(first)
    with pytest.raises(Conflict):
        await store.write(replace(read, holder="second"))
    assert await store.read() == first
