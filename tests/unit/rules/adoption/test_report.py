"""The report on a cluster that is to be adopted: each fault alone gives its own line and no other."""

from dataclasses import replace

from sealcluster.core.facts import EtcdFacts, ObservedMember, Owner
from sealcluster.core.hosts.inspection import COMPONENTS
from sealcluster.core.keys.key_files import OWN_FILES
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster, refusal, report_line
from tables import table
from unit.rules.adoption.inspections import NODE, STORED, cluster, pod

M1, M2 = ObservedMember("1", "m1", learner=False), ObservedMember("2", "m2", learner=False)
ETCD = EtcdFacts("1", "1", healthy=True, members=(M1, M2))
SECOND = replace(NODE, name="m2", address="10.0.0.2", machine_id="id2")


def findings(found):
    return [check.message if check.blocks else f"warning: {check.id}" for check in found.checks() if not check.ok]


def of_version(version):
    images = {f"{name}.yaml": f"registry.k8s.io/{name}:{version}" for name in COMPONENTS}
    return {"stored": {"kubernetesVersion": version}, "facts": {"pod_images": images}, "node": replace(NODE, version=version)}


def pods_in(subnet):
    return {"stored": {"networking": STORED["networking"] | {"podSubnet": subnet}}}


def members(*others):
    return {"facts": {"etcd": replace(ETCD, members=(M1, *others))}}


DIFFER = "etcd's voters and the control-plane hosts differ in"


@table(
    "changes, expected",
    {
        "it is a worker": ({"facts": {"manifests": frozenset()}}, ["this host runs no API server of kubeadm"]),
        "it has no Nodes": ({"nodes": ()}, ["the API does not answer: it has no Nodes"]),
        "another machine": ({"facts": {"machine_id": "other"}}, ["another machine than its Node answers at this address"]),
        "we have claimed it already": ({"facts": {"owner": Owner("", "m1")}}, []),
        "no systemd": ({"facts": {"systemd": 0}}, ["it does not run systemd"]),
        "its Node is not Ready": ({"node": replace(NODE, ready=False)}, ["warning: node"]),
        "kubeadm has stored nothing": ({"documents": {}}, ["the ConfigMap kubeadm-config is missing", "warning: endpoint"]),
        "another repository": ({"stored": {"imageRepository": "mirror.example"}}, ["warning: images"]),
        "the pod network is unknown": (pods_in(""), ["warning: networks"]),
        "dual stack": (pods_in("10.244.0.0/16,fd00::/56"), ["the cluster uses IPv6"]),
        "encrypted Secrets": ({"api_server": pod("--encryption-provider-config=/a")}, []),
        "an edit that only stops the conversion": ({"api_server": pod(resources={"limits": {"cpu": "1"}})}, ["warning: conversion"]),
        "etcd is no static pod": ({"manifests": {}}, ["etcd is external"]),
        "etcd does not answer": ({"facts": {"etcd": None}}, ["etcd is not healthy on m1"]),
        "a voter without a host": (members(M2), [f"{DIFFER} m2"]),
        "it has never started": (members(replace(M2, name="")), [f"{DIFFER} 2"]),
        "a learner": (members(replace(M2, learner=True)), [f"{DIFFER} m2"]),
        "another kind of key": ({"rsa_service_accounts": False}, ["the key of the service accounts is not RSA"]),
        "the oldest version": (of_version("v1.23.0"), []),
        "an older one": (of_version("v1.22.9"), ["Kubernetes v1.22.9 is too old"]),
        "another stored version": (
            {"stored": {"kubernetesVersion": "x"}},
            ["an upgrade is half done: the control plane has unknown, v1.30.3"],
        ),
        "a kubelet of another patch": ({"node": replace(NODE, version="v1.30.1")}, []),
        "another tool": ({"others": ("sealos",)}, ["warning: other-tools"]),
        "young certificates": ({"certificate_lifetimes": ((-50, 50),)}, []),
        "one is due for its renewal": ({"certificate_lifetimes": ((-50, 50), (-90, 10))}, ["warning: certificates"]),
    },
)
def test_a_single_host(changes, expected):
    assert findings(cluster(**changes)) == expected


def two_hosts(facts=None, node=SECOND, **changes):
    api_names = frozenset({"m1", "10.0.0.1", "10.96.0.1", "kubernetes", "all.example", "m1.example"})
    first = cluster(facts={"etcd": ETCD}, nodes=(NODE, node), api_names=api_names).first
    second = replace(first, facts=replace(first.facts, machine_id=node.machine_id, **facts or {}), **changes)
    return ForeignCluster(first, {"m1": first, "m2": second}, now=0.0)


@table(
    "changes, expected",
    {
        "they agree": ({}, []),
        "it is a clone": ({"node": replace(SECOND, machine_id="id")}, ["it has the machine ID of m2", "it has the machine ID of m1"]),
        "it has another etcd": ({"facts": {"etcd": replace(ETCD, cluster_id="2")}}, ["etcd is not healthy on m2"]),
        "its member does not answer": ({"facts": {"etcd": None}}, ["etcd is not healthy on m2"]),
        "it runs no API server": ({"facts": {"manifests": frozenset()}}, [f"{DIFFER} m2"]),
        "it has other keys": ({"keys": dict.fromkeys(OWN_FILES, "other")}, ["other CAs or keys are on m2"]),
        "it trusts another CA": ({"authority": "other"}, ["other CAs or keys are on m2"]),
    },
)
def test_a_second_host(changes, expected):
    assert findings(two_hosts(**changes)) == expected


def test_only_the_added_names_of_all_api_servers_go_into_the_spec():
    found = two_hosts(api_names=frozenset({"m2", "10.0.0.1", "10.96.0.1", "kubernetes", "all.example"}))
    assert found.settings()["certificates"] == {"extraSANs": ["10.0.0.1", "all.example"]}


def test_the_report_tells_when_the_first_certificate_expires():
    checks = cluster(certificate_lifetimes=((0, 86400), (0, 864000))).checks()
    assert [(each.value, each.scope, each.message) for each in checks if each.id == "certificates"] == [("until 1970-01-02", "host", "")]


def test_a_refusal_names_all_that_blocks_and_the_first_remedy():
    harmless = [report_line("ssh"), report_line("node", "not Ready", "wait", level="warning")]
    error = refusal([*harmless, report_line("ssh", "no answer", "connect it", host="w1"), report_line("etcd", "external", "give up")])
    assert (error.message, error.remedy) == ("adopting the cluster: w1: no answer; external", "connect it")
    assert refusal(harmless) is None
