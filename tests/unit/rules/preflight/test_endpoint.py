"""An address or a name in the wrong field of spec.endpoint."""

from sealcluster.rules.preflight.checks import excluded, preflight
from tables import table
from unit.core.situations import ALL_HOSTS, Says, cluster, facts, host, spec, state, unclaimed

NETWORK = facts(ALL_HOSTS, routes=("10.0.0.0/8", "10.0.0.0/24", "10.0.1.0/24", "10.0.0.1/32", "fd00::/64"))
NEW = [unclaimed(ALL_HOSTS), state(inventory={}, made_from={}), NETWORK, facts("w2", hostname="FileServer")]
VIP, DOMAIN = {"vip": "10.0.0.100"}, {"domain": "fileserver"}
ADDRESS_MEANT = [Says("spec.endpoint.vip 10.0.0.100", "10.0.0.0/24", "spec.endpoint.address", "spec.endpoint.host")]
HOST_MEANT = [Says("spec.endpoint.domain", "host w2", "spec.endpoint.host")]


@table(
    "endpoint, changes, expected",
    {
        "the defaults": ({}, NEW, []),
        "a floating address as vip": (VIP, NEW, ADDRESS_MEANT),
        "the address of an external load balancer": (VIP | {"loadBalancer": "External"}, NEW, []),
        "a vip that only a route to other sites covers": ({"vip": "10.203.97.2"}, NEW, []),
        "the default vip in a huge network": ({}, [NEW, facts(ALL_HOSTS, routes=("10.0.0.0/8",))], []),
        "the routes are unknown": (VIP, [NEW, facts(ALL_HOSTS, routes=())], []),
        "a hostname as domain": (DOMAIN, NEW, HOST_MEANT),
        "a hostname with its domain": ({"domain": "fileserver.example"}, NEW, HOST_MEANT),
        "a hostname without its domain": (DOMAIN, [NEW, facts("w2", hostname="fileserver.example")], HOST_MEANT),
        "the name of a Node": ({"domain": "w2"}, NEW, HOST_MEANT),
        "the address of a host": ({"domain": "10.0.0.1"}, NEW, [Says("host m1")]),
        "a name that only begins like a hostname": ({"domain": "fileserver2"}, NEW, []),
        "the default domain beside a host called apiserver": ({}, [NEW, facts("w2", hostname="apiserver")], []),
        "a cluster that has hosts": (VIP | DOMAIN, [NEW, state(inventory=cluster().state.inventory)], []),
        "a cluster that is built again from a backup": (VIP | DOMAIN, [NEW, state(made_from={"spec.endpoint.vip": "10.0.0.100"})], []),
        "a cluster that has lost its records": (VIP | DOMAIN, [NEW, host("m1", facts=cluster().hosts["m1"].facts)], []),
        "a cluster that is adopted": (VIP | DOMAIN, [NEW, spec(adopt=True)], []),
    },
)
def test_a_new_cluster_is_refused_with_the_field_that_was_meant(endpoint, changes, expected):
    view = cluster(spec(endpoint=endpoint), changes)
    found = [check for check in preflight(view) if check.id.startswith("endpoint-")]
    assert [f"{check.message} {check.remedy}" for check in found] == expected
    assert excluded(found, view.hosts) == (set(view.hosts) if expected else set())
