"""Clusters whose pods, Services and Nodes have addresses of both families."""

from sealcluster.api import validate_change
from sim.hosts.test_firewalls import ask_for_rules
from sim.simulate import cluster, simulate

NETWORK = {"podSubnetIPv6": "fd00:64::/56", "serviceSubnetIPv6": "fd00:96::/112"}
SPEC = cluster("m1", "w1", network=NETWORK)


def test_nodes_have_both_addresses_and_a_host_without_ipv6_waits():
    async def scenario(sim):
        ask_for_rules(sim)
        sim.machine("m1").hardware.ipv6 = "fd01::11"
        sim.machine("w1").firewall = "ufw"
        report = await sim.until(lambda r: r.view.initialized)
        assert [(p.host, "IPv6" in p.message) for p in report.problems] == [("w1", True), ("w1", True)]
        assert sim.machine("w1").owner is None
        sim.machine("w1").hardware.ipv6 = "fd01::21"
        report = await sim.settled()
        assert sim.kube.serving["w1"] == sim.kube.nodes["w1"].addresses == {"w1", sim.machine("w1").address, "fd01::21"}
        rules = sim.machine("w1").firewall_rules
        assert ({"fd01::11", "fd01::21"} <= set(rules.addresses), rules.pod_subnet_ipv6) == (True, "fd00:64::/56")
        (error, _) = validate_change(report.view.state.made_from, cluster("m1", "w1"))
        assert "cannot be changed from fd00:64::/56 to nothing" in str(error)

        sim.machine("w1").hardware.ipv6 = "fd02::21"
        report = await sim.until(lambda r: r.blocked)
        assert "set nodeIPv6: fd02::21 for w1" in report.problems[0].remedy
        hosts = SPEC.dump()["hosts"]
        await sim.apply(SPEC.model_validate({**SPEC.dump(), "hosts": [hosts[0], {**hosts[1], "nodeIPv6": "fd02::21"}]}))
        assert "fd02::21" in sim.kube.nodes["w1"].addresses

    simulate(SPEC, scenario)
