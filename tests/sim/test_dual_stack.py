"""Clusters whose pods, Services and Nodes have addresses of both families."""

from sealcluster.api import validate_change
from sim.lives import cluster, live
from sim.test_firewalls import ask_for_rules

NETWORK = {"podSubnetIPv6": "fd00:64::/56", "serviceSubnetIPv6": "fd00:96::/112"}
SPEC = cluster("m1", "w1", network=NETWORK)


def test_nodes_have_both_addresses_and_a_host_without_ipv6_waits():
    async def scenario(life):
        ask_for_rules(life)
        life.machine("m1").hardware.ipv6 = "fd01::11"
        life.machine("w1").firewall = "ufw"
        report = await life.until(lambda r: r.view.initialized)
        assert [(p.host, "IPv6" in p.message) for p in report.problems] == [("w1", True), ("w1", True)]
        assert life.machine("w1").owner is None
        life.machine("w1").hardware.ipv6 = "fd01::21"
        report = await life.settled()
        assert life.kube.serving["w1"] == life.kube.nodes["w1"].addresses == {"w1", life.machine("w1").address, "fd01::21"}
        rules = life.machine("w1").firewall_rules
        assert ({"fd01::11", "fd01::21"} <= set(rules.addresses), rules.pod_subnet_ipv6) == (True, "fd00:64::/56")
        (error, _) = validate_change(report.view.state.made_from, cluster("m1", "w1"))
        assert "cannot be changed from fd00:64::/56 to nothing" in str(error)

        life.machine("w1").hardware.ipv6 = "fd02::21"
        report = await life.until(lambda r: r.blocked)
        assert "set nodeIPv6: fd02::21 for w1" in report.problems[0].remedy
        hosts = SPEC.dump()["hosts"]
        await life.wish(SPEC.model_validate({**SPEC.dump(), "hosts": [hosts[0], {**hosts[1], "nodeIPv6": "fd02::21"}]}))
        assert "fd02::21" in life.kube.nodes["w1"].addresses

    live(SPEC, scenario)
