"""etcd membership changes run one at a time, even if one may still be running on an unreachable host."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.core.errors import JobFailed, TerminalError, TransientError
from sealcluster.core.state import StateRecord
from sealcluster.phases.remove_hosts import RemoveHosts
from sealcluster.phases.steps.etcd_lock import etcd_lock
from sealcluster.rules.etcd.lock import EXPIRY, unreachable_holder, waiting_for_holder
from unit.core.views import running_view


def cluster(changing="m3", **more):
    """Three control-plane hosts. The join of m3 is on record, and m3 has been unreachable for a minute."""
    view = running_view(3, unreachable=("m3",))
    m3 = replace(view.hosts["m3"], unreachable_for=more.pop("unreachable_for", 60.0), **more)
    return replace(view, state=replace(view.state, changing=changing), hosts={**view.hosts, "m3": m3})


def test_an_unreachable_host_holds_the_lock():
    assert unreachable_holder(cluster()) == "m3"


def test_its_node_does_not_prove_that_the_join_has_ended():
    assert "m3" in cluster().cluster.nodes
    assert unreachable_holder(cluster()) == "m3"


@pytest.mark.parametrize(
    "view",
    [cluster(changing=""), cluster(unreachable_for=EXPIRY), cluster(facts=running_view(3).hosts["m3"].facts), cluster(changing="released")],
    ids=["no change on record", "unreachable for longer than a join may take", "reachable", "released"],
)
def test_otherwise_the_lock_is_free(view):
    assert unreachable_holder(view) is None


def test_no_other_member_is_removed_meanwhile():
    view = cluster()
    leaving = replace(view.hosts["m2"], entry=replace(view.hosts["m2"].entry, leaving=True), spec=None)
    waiting_for = RemoveHosts()._wait_for_etcd_changes(replace(view, hosts={**view.hosts, "m2": leaving}), leaving, [], "m1")
    assert waiting_for == waiting_for_holder("m3")


def test_the_member_of_the_unreachable_host_can_be_removed():
    view = cluster()
    assert RemoveHosts()._wait_for_etcd_changes(view, view.hosts["m3"], [], "m1") is None


class FakeContext:
    """The parts of `Context` that the lock uses."""

    def __init__(self, changing=""):
        self.executor = self
        self.state = StateRecord("c0ffee", changing=changing)
        self.holders = []

    async def update_state(self, change):
        self.state = change(self.state)
        self.holders.append(self.state.changing)


async def hold_lock(context, error=None, meanwhile=""):
    async with etcd_lock(context, "m3"):
        assert context.state.changing == "m3"
        if meanwhile:
            context.state = replace(context.state, changing=meanwhile)
        if error is not None:
            raise error


def holder_after(error):
    context = FakeContext()
    with pytest.raises(type(error)):
        asyncio.run(hold_lock(context, error))
    return context.state.changing


def test_the_lock_is_released_if_the_end_was_observed():
    context = FakeContext()
    asyncio.run(hold_lock(context))
    assert context.holders == ["m3", ""]
    assert holder_after(JobFailed("changing: kubeadm failed", exit_code=1)) == ""


def test_the_lock_is_kept_if_the_end_was_not_observed():
    assert holder_after(TransientError("waiting: the connection was lost")) == "m3"
    assert holder_after(TransientError("waiting: the script that follows the job was ended with its sshd", exit_code=-15)) == "m3"
    assert holder_after(TerminalError("becoming root: refused", exit_code=1)) == "m3"
    assert holder_after(asyncio.CancelledError()) == "m3"


def test_the_lock_of_another_host_is_not_released():
    context = FakeContext()
    asyncio.run(hold_lock(context, meanwhile="m2"))
    assert context.state.changing == "m2"
