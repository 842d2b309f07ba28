"""Labels and taints follow the spec in both directions, touch no machine, and leave alone what others put on a Node."""

import pytest

from sealcluster.api.hosts import Taint
from sim.simulate import cluster, simulate

THEIRS = ("somebody.example/gpu", "yes", "NoSchedule")
MASTER = ("node-role.kubernetes.io/control-plane", "", "NoSchedule")


def with_host(spec, name, **changes):
    hosts = tuple(h.model_copy(update=changes) if h.name == name else h for h in spec.hosts)
    return spec.model_copy(update={"hosts": hosts})


def test_labels_and_taints_come_and_go_without_touching_a_machine():
    plain = cluster("m1", "m2", "m3", "w1")

    async def scenario(sim):
        await sim.settled()
        node = sim.kube.nodes["w1"]
        node.taints = (THEIRS,)
        node.labels["theirs"] = "1"
        batch = Taint(key="only", value="batch", effect="NoSchedule")
        await sim.apply(with_host(plain, "w1", labels={"rack": "b7", "row": "2"}, taints=(batch,)))
        assert node.labels.items() >= {"rack": "b7", "row": "2", "theirs": "1"}.items()
        assert set(node.taints) == {THEIRS, ("only", "batch", "NoSchedule")}
        assert sim.work() == {}
        await sim.apply(with_host(plain, "w1", labels={"row": "3"}, taints=()))
        assert "rack" not in node.labels
        assert node.labels.items() >= {"row": "3", "theirs": "1"}.items()
        assert node.taints == (THEIRS,)
        await sim.apply(plain)
        assert "row" not in node.labels
        assert node.taints == (THEIRS,)
        assert sim.work() == {}

    simulate(plain, scenario)


@pytest.mark.sampled
def test_a_masters_own_taint_goes_only_for_an_empty_list_and_comes_back():
    plain = cluster("m1", "m2", "m3")

    async def scenario(sim):
        await sim.settled()
        node = sim.kube.nodes["m2"]
        assert node.taints == (MASTER,)
        await sim.apply(with_host(plain, "m2", taints=(Taint(key="a", effect="NoExecute"),)))
        assert set(node.taints) == {MASTER, ("a", "", "NoExecute")}
        await sim.apply(with_host(plain, "m2", taints=()))
        assert node.taints == ()
        await sim.apply(plain)
        assert node.taints == (MASTER,)

    simulate(plain, scenario)
