"""Which networks a spec means if it names none."""

from ipaddress import IPv4Network
from itertools import product

import pytest

from labkit.manifests import manifest
from sealcluster.api import Endpoint, made_from, parse, validate, validate_change
from sealcluster.api.network import DEFAULT_SUBNETS, SEALOS_SUBNETS
from sealcluster.api.scalars import MAX_HOSTS
from sealcluster.api.subnets import subnet_errors, with_subnets

PODS, SERVICES = "10.72.0.0/13", "10.96.0.0/16"
OTHER_PODS, OTHER_SERVICES = "10.56.0.0/13", "10.111.0.0/16"
RECORDED = {f"spec.network.{name}": subnet for name, subnet in SEALOS_SUBNETS.items()}


def spec(**over):
    return parse(manifest(over)).spec


def host(address, **more):
    return {"hosts": [{"name": "a", "address": address, "roles": ["control-plane"], **more}]}


def flag(component, name, value):
    return {"kubeadm": {"cluster": {component: {"extraArgs": {name: value}}}}}


def metallb(addresses, **more):
    entry = {"name": "metallb", "ref": "metallb:v0.15.2", "values": {"addresses": addresses}, **more}
    return {"images": [{"name": "kubernetes", "ref": "kubernetes:v1.34.4"}, entry]}


def test_every_default_lasts():
    pods, services = ([IPv4Network(text) for text in DEFAULT_SUBNETS[name]] for name in ("podSubnet", "serviceSubnet"))
    assert all(network.num_addresses // 256 >= MAX_HOSTS for network in pods)
    assert all(network.num_addresses - 2 >= 65_000 for network in services)
    assert all(network.is_private for network in (*pods, *services))
    others = [IPv4Network(text) for text in ("100.64.0.0/10", "172.17.0.0/16", "10.66.0.0/16", Endpoint().vip)]
    assert [pair for pair in (*product(pods, services), *product(pods + services, others)) if pair[0].overlaps(pair[1])] == []


NEW = {
    "nothing is named": ({}, PODS, SERVICES),
    "both are named": ({"network": SEALOS_SUBNETS}, "100.64.0.0/10", "10.96.0.0/22"),
    "Services in the default for pods": ({"network": {"serviceSubnet": "10.73.0.0/16"}}, OTHER_PODS, "10.73.0.0/16"),
    "pods in the default for Services": ({"network": {"podSubnet": "10.96.128.0/17"}}, "10.96.128.0/17", OTHER_SERVICES),
    "pods in all of 10.0.0.0/8": (
        {"network": {"podSubnet": "10.0.0.0/8"}, "endpoint": {"vip": "192.168.0.9"}, **host("192.168.0.1")},
        "10.0.0.0/8",
        "172.23.0.0/16",
    ),
    "the internal VIP": ({"endpoint": {"vip": "10.96.9.9"}}, PODS, OTHER_SERVICES),
    "the floating VIP": ({"endpoint": {"address": "10.79.0.9"}}, OTHER_PODS, SERVICES),
    "a host": (host("10.72.0.1"), OTHER_PODS, SERVICES),
    "a node address": (host("a.example", nodeIP="10.96.4.1"), PODS, OTHER_SERVICES),
    "a host in Tailscale": (host("100.101.102.103"), PODS, SERVICES),
    "a range of MetalLB": (metallb(["fd00::/120", "10.71.255.250-10.72.0.3"]), OTHER_PODS, SERVICES),
    "a network of MetalLB": (metallb(["10.96.8.0/28"]), PODS, OTHER_SERVICES),
    "a MetalLB that is removed": (metallb(["10.96.8.0/28"], mode="Remove"), PODS, SERVICES),
    "a flag for pods": (flag("controllerManager", "cluster-cidr", "10.96.128.0/17"), "10.96.128.0/17", OTHER_SERVICES),
    "a flag for Services": (flag("apiServer", "service-cluster-ip-range", "10.96.0.0/22"), PODS, "10.96.0.0/22"),
    "a flag that is no network": (flag("controllerManager", "cluster-cidr", "x"), PODS, SERVICES),
    "an adoption": ({"adopt": True}, "100.64.0.0/10", "10.96.0.0/22"),
}


@pytest.mark.parametrize(("over", "pods", "services"), NEW.values(), ids=NEW)
def test_a_new_cluster_gets_defaults_that_fit_its_spec(over, pods, services):
    given = spec(**over)
    assert with_subnets(given, {}).network.given_subnets == {"podSubnet": pods, "serviceSubnet": services}
    assert validate(given) == subnet_errors(given, {}) == []


@pytest.mark.parametrize("addresses", ["10.96.8.0/28", ["nonsense", 5], None])
def test_wrong_values_of_metallb_are_left_to_the_validation(addresses):
    assert with_subnets(spec(**metallb(addresses)), {}).network.service_subnet == SERVICES


def test_an_overlap_with_every_default_is_named():
    hosts = [
        {"name": f"h{n}", "address": text[:-4] + "1", "roles": ["control-plane"]} for n, text in enumerate(DEFAULT_SUBNETS["podSubnet"])
    ]
    (error,) = subnet_errors(spec(hosts=hosts), {})
    assert "10.72.0.1 of host h0 lies inside spec.network.podSubnet" in error.message


def test_an_absent_network_is_the_recorded_one_and_no_other_is_accepted():
    created = spec(network=SEALOS_SUBNETS)
    made = made_from(created)
    for network in ({}, {"podSubnet": "100.64.0.0/10"}, SEALOS_SUBNETS):
        assert (with_subnets(spec(network=network), made), validate_change(made, spec(network=network))) == (created, [])
    (error,) = validate_change(made, spec(network={"serviceSubnet": SERVICES}))
    assert f"cannot be changed from 10.96.0.0/22 to {SERVICES}" in error.message


@pytest.mark.parametrize(
    ("over", "field"),
    [
        (host("100.64.0.1"), "spec.hosts[0].address"),
        ({"endpoint": {"vip": "10.96.0.9"}}, "spec.endpoint.vip"),
        ({"endpoint": {"address": "10.96.0.9"}}, "spec.endpoint.address"),
        (metallb(["10.96.1.0/28"]), "spec.images[1].values.addresses[0]"),
    ],
)
def test_only_the_records_tell_that_an_address_lies_in_an_absent_network(over, field):
    assert validate(spec(**over)) == []
    assert [error.field for error in subnet_errors(spec(**over), RECORDED)] == [field]
