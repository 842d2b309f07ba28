"""Validation that the schema and its CEL rules cannot express."""

from typing import Any

import pytest

from labkit.manifests import manifest
from sealcluster.api import Reason, SealClusterSpec, made_from, parse, validate, validate_change


def spec(over: dict[str, Any] | None = None) -> SealClusterSpec:
    return parse(manifest(over or {})).spec


def host(name: str, address: str, **more: Any) -> dict[str, Any]:
    return {"name": name, "address": address, "roles": ["control-plane"], **more}


def dual(pods: str | None = "fd00:64::/56", services: str | None = "fd00:96::/112", **more: Any) -> dict[str, Any]:
    return {"network": {"podSubnetIPv6": pods, "serviceSubnetIPv6": services}, **more}


NETWORKS = {"network": {"podSubnet": "10.72.0.0/13", "serviceSubnet": "10.96.0.0/16"}}
BAD = [
    ("IPv6 for pods alone", dual(services=None), "spec.network.serviceSubnetIPv6", "needs both"),
    ("IPv6 for Services alone", dual(pods=None), "spec.network.podSubnetIPv6", "needs both"),
    ("too many IPv6 Services", dual(services="fd00:96::/64"), "spec.network.serviceSubnetIPv6", "/108"),
    ("small IPv6 pod network", dual(pods="fd00:64::/112"), "spec.network.podSubnetIPv6", "each Node gets a /64"),
    ("large IPv6 pod network", dual(pods="fd00:64::/44"), "spec.network.podSubnetIPv6", "between /48"),
    ("IPv6 networks overlap", dual(services="fd00:64::/112"), "spec.network.serviceSubnetIPv6", "overlaps"),
    ("mask without a family", dual(kubeadm={"cluster": {"controllerManager": {"extraArgs": {"node-cidr-mask-size": "25"}}}}),
     "spec.kubeadm.cluster.controllerManager.extraArgs", "node-cidr-mask-size-ipv4"),
    ("host among the IPv6 pods", dual(hosts=[host("a", "a.example", nodeIPv6="fd00:64::1")]), "spec.hosts[0].nodeIPv6", "podSubnetIPv6"),
    ("IPv6 address without dual stack", {"hosts": [host("a", "10.0.0.1", nodeIPv6="fd00::1")]}, "spec.hosts[0].nodeIPv6", "needs dual stack"),
    ("address twice", {"hosts": [host("a", "10.0.0.1"), host("b", "10.0.0.1")]}, "spec.hosts[1].address", "also the address of host a"),
    ("address twice, other port", {"hosts": [host("a", "10.0.0.1"), host("b", "10.0.0.1", port=23)]}, "spec.hosts[1].address", "forwarded: true"),
    ("forwarded address twice", {"hosts": [host(n, "10.0.0.1", forwarded=True) for n in "ab"]}, "spec.hosts[1].address", "host a"),
    ("node address twice", {"hosts": [host("a", "10.0.0.1"), host("b", "10.0.0.2", nodeIP="10.0.0.1")]}, "spec.hosts[1].nodeIP", "host a"),
    ("host among the pods", {**NETWORKS, "hosts": [host("a", "10.72.0.1")]}, "spec.hosts[0].address", "inside spec.network.podSubnet"),
    ("host among the services", {**NETWORKS, "hosts": [host("a", "10.96.0.1")]}, "spec.hosts[0].address", "inside spec.network.serviceSubnet"),
    ("host is the VIP", {"hosts": [host("a", "10.103.97.2")]}, "spec.hosts[0].address", "also spec.endpoint.vip"),
    ("name of a variable", {"env": {"A-B": "x"}}, "spec.env[A-B]", "not a valid name of an environment variable"),
    ("name of a host's variable", {"hosts": [host("a", "10.0.0.1", env={"1A": "x"})]}, "spec.hosts[0].env[1A]", "not a valid name"),
    ("password of the registry", {"env": {"registryPassword": "x"}}, "spec.env[registryPassword]", "is generated"),
    ("private key in env", {"env": {"K": "-----BEGIN OPENSSH PRIVATE KEY-----"}}, "spec.env[K]", "contains a private key"),
    ("NUL in env", {"env": {"K": "a\x00b"}}, "spec.env[K]", "NUL"),
    ("private key in a config", {"configs": [{"path": "a", "data": "-----BEGIN PRIVATE KEY-----"}]}, "spec.configs[0].data", "private key"),
    ("config for no image", {"configs": [{"path": "a", "match": "cni", "data": ""}]}, "spec.configs[0].match", "want one of kubernetes"),
    ("window in no time zone", {"rollout": {"windows": [{"schedule": "0 1 * * *", "duration": "1h", "timeZone": "Europe/Atlantis"}]}},
     "spec.rollout.windows[0].timeZone", "no known time zone"),
    ("window at no hour", {"rollout": {"windows": [{"schedule": "0 24 * * *", "duration": "1h"}]}}, "spec.rollout.windows[0].schedule", "bad hour"),
    ("window that never opens", {"rollout": {"windows": [{"schedule": "0 0 31 2 *", "duration": "1h"}]}},
     "spec.rollout.windows[0].schedule", "bad day-of-month"),
    ("k3s", {"images": [{"name": "k3s", "ref": "docker.io/labring/k3s:v1.29.0"}]}, "spec.images[0].ref", "k3s images are not supported"),
    ("key of a label", {"hosts": [host("a", "10.0.0.1", labels={"a b": "c"})]}, "spec.hosts[0].labels[a b]", "not a valid label key"),
    ("value of a label", {"hosts": [host("a", "10.0.0.1", labels={"a": "b c"})]}, "spec.hosts[0].labels[a]", "not a valid label value"),
    ("label of Kubernetes", {"hosts": [host("a", "10.0.0.1", labels={"kubernetes.io/hostname": "b"})]},
     "spec.hosts[0].labels[kubernetes.io/hostname]", "by Kubernetes"),
    ("key of a taint", {"hosts": [host("a", "10.0.0.1", taints=[{"key": "-", "effect": "NoSchedule"}])]},
     "spec.hosts[0].taints[0].key", "not a valid taint key"),
    ("taint twice", {"hosts": [host("a", "10.0.0.1", taints=[{"key": "k", "effect": "NoSchedule"}] * 2)]}, "spec.hosts[0].taints[1]", "twice"),
    ("services too many", {"network": {"serviceSubnet": "10.64.0.0/11"}, "endpoint": {"vip": "192.168.0.1"}},
     "spec.network.serviceSubnet", "between /12 and /28"),
    ("services too few", {"network": {"serviceSubnet": "10.96.0.0/29"}}, "spec.network.serviceSubnet", "between /12 and /28"),
    ("pods too few", {"network": {"podSubnet": "100.64.0.0/24"}}, "spec.network.podSubnet", "room for 1 nodes"),
    ("the workers' VIP for clients", {"endpoint": {"host": "10.103.97.2"}}, "spec.endpoint.host", "only inside each worker"),
    ("a name that DNS cannot have", {"endpoint": {"host": f"{'a' * 64}.example"}}, "spec.endpoint.host", "63 characters"),
    ("one name for two", {"registry": {"domain": "apiserver.cluster.local"}}, "spec.registry.domain", "different names"),
    ("one port for two", {"registry": {"port": 6443}}, "spec.registry.port", "different ports"),
    ("external balancer without an address", {"endpoint": {"loadBalancer": "External"}}, "spec.endpoint.vip", "address of your load balancer"),
    ("own address of a host", {"hosts": [host("a", "10.0.0.1")], "endpoint": {"address": "10.0.0.1"}}, "spec.endpoint.address", "of host a"),
    ("own address is the VIP", {"endpoint": {"address": "10.103.97.2"}}, "spec.endpoint.address", "equals spec.endpoint.vip"),
    ("own address among the pods", {**NETWORKS, "endpoint": {"address": "10.72.0.9"}}, "spec.endpoint.address", "inside spec.network.podSubnet"),
    ("leaf outlives its authority", {"certificates": {"validity": "11y", "caValidity": "10y"}}, "spec.certificates.validity", "outlive"),
    ("name in capitals", {"certificates": {"extraSANs": ["10.0.0.9", "Api.example"]}}, "spec.certificates.extraSANs[1]", "in lower case"),
    ("name without a part", {"certificates": {"extraSANs": ["a..b"]}}, "spec.certificates.extraSANs[0]", "in lower case"),
    ("name of etcd", {"kubeadm": {"cluster": {"etcd": {"local": {"peerCertSANs": ["A"]}}}}},
     "spec.kubeadm.cluster.etcd.local.peerCertSANs[0]", "in lower case"),
    ("host too long for a certificate", {"hosts": [host("a" * 53, "10.0.0.1")]}, "spec.hosts[0].name", "at most 52 characters"),
    ("config for container images", {"configs": [{"path": "registry/a", "data": ""}]}, "spec.configs[0].path", "outside of registry/"),
    ("config deep among images", {"configs": [{"path": "registry/a/b", "data": ""}]}, "spec.configs[0].path", "outside of registry/"),
    ("bootstrap tokens", {"kubeadm": {"init": {"bootstrapTokens": [{"token": "a"}]}}}, "spec.kubeadm.init.bootstrapTokens", "creates them for each cluster"),
    ("certificate key", {"kubeadm": {"init": {"certificateKey": "f" * 64}}}, "spec.kubeadm.init.certificateKey", "creates them for each cluster"),
    ("discovery", {"kubeadm": {"join": {"discovery": {"timeout": "5m"}}}}, "spec.kubeadm.join.discovery", "created for each join"),
    ("private key inside", {"kubeadm": {"kubelet": {"x": ["-----BEGIN RSA PRIVATE KEY-----"]}}}, "spec.kubeadm.kubelet.x[0]", "contains a private key"),
    ("patches as a path", {"kubeadm": {"join": {"patches": "/etc/patches"}}}, "spec.kubeadm.join.patches", "{directory: "),
    ("patches in a block scalar", {"kubeadm": {"init": {"patches": {"directory": "/etc/patches\n"}}}}, "spec.kubeadm.init.patches.directory", "on one line"),
    ("external etcd", {"kubeadm": {"cluster": {"etcd": {"external": {}}}}}, "spec.kubeadm.cluster.etcd.external", "external etcd is not supported"),
    ("version", {"kubeadm": {"cluster": {"kubernetesVersion": "v1.30.0"}}}, "spec.kubeadm.cluster.kubernetesVersion", "root file system image"),
    ("network elsewhere", {"kubeadm": {"cluster": {"networking": {}}}}, "spec.kubeadm.cluster.networking", "is spec.network"),
    ("proxy mode elsewhere", {"kubeadm": {"kubeProxy": {"mode": "ipvs"}}}, "spec.kubeadm.kubeProxy.mode", "spec.network.proxyMode"),
    ("kind", {"kubeadm": {"kubelet": {"kind": "Kubelet"}}}, "spec.kubeadm.kubelet.kind", "must be KubeletConfiguration"),
    ("old API", {"kubeadm": {"cluster": {"apiVersion": "kubeadm.k8s.io/v1beta2"}}}, "spec.kubeadm.cluster.apiVersion", "v1beta3 or kubeadm.k8s.io/v1beta4"),
    ("dual stack", {"kubeadm": {"init": {"nodeRegistration": {"kubeletExtraArgs": {"node-ip": "10.0.0.1,fd00::1"}}}}},
     "spec.kubeadm.init.nodeRegistration.kubeletExtraArgs.node-ip", "dual stack"),
    ("dual stack gate", {"kubeadm": {"cluster": {"featureGates": {"IPv6DualStack": True}}}}, "spec.kubeadm.cluster.featureGates.IPv6DualStack", "dual stack"),
]  # fmt: skip


@pytest.mark.parametrize(("name", "over", "field", "says"), BAD, ids=[row[0] for row in BAD])
def test_the_error_names_the_field(name: str, over: dict[str, Any], field: str, says: str) -> None:
    (error,) = validate(spec(over))
    assert error.field == field
    assert says in error.message
    assert error.reason is (Reason.DUPLICATE_ADDRESS if "twice" in name and "address" in name else Reason.INVALID_SPEC)


def test_errors_do_not_repeat_secrets() -> None:
    canary = "-----BEGIN PRIVATE KEY----- canary"
    errors = validate(spec({"env": {"K": canary}, "kubeadm": {"init": {"certificateKey": "canary"}}}))
    assert len(errors) == 2
    assert "canary" not in str(errors)


@pytest.mark.parametrize(
    "over",
    [
        {"hosts": [host("a", "10.0.0.1", nodeIP="10.0.0.1")]},
        {"hosts": [host("a", "10.103.97.2")], "endpoint": {"loadBalancer": "External", "vip": "10.103.97.3", "host": "10.103.97.3"}},
        {"network": {"podSubnet": "100.64.0.0/24"}, "kubeadm": {"cluster": {"controllerManager": {"extraArgs": {"node-cidr-mask-size": "26"}}}}},
        {"kubeadm": {"cluster": {"apiServer": {"extraArgs": {"token-auth-file": "/etc/tokens"}}, "etcd": {"local": {"dataDir": "/data"}}}}},
        {"kubeadm": {"kubelet": {"tlsPrivateKeyFile": "/etc/key", "tlsCipherSuites": ["A", "B"]}}},
        {"hosts": [host("a", "10.0.0.1", labels={"example.com/a": "", "b": "c.d_e-f"}, taints=[{"key": "example.com/x", "effect": "NoExecute"}])]},
        {"images": [{"name": "k", "ref": "oci-archive:k3s.tar"}]},
        {"certificates": {"extraSANs": ["*.a-b.example", "10.0.0.9"]}, "kubeadm": {"cluster": {"apiServer": {"certSANs": ["fd00::1"]}}}},
        {"hosts": [host("a" * 52, "10.0.0.1"), {**host("b" * 63, "10.0.0.2"), "roles": ["worker"]}]},
        {"configs": [{"path": "etc/registry/a", "data": ""}, {"path": "registry.yml", "data": ""}]},
    ],
)  # fmt: skip
def test_valid_specs_are_accepted(over: dict[str, Any]) -> None:
    assert validate(spec(over)) == []


def test_immutable_fields_cannot_be_changed() -> None:
    old = spec(NETWORKS)
    new = spec(
        {"network": {"podSubnet": "100.65.0.0/16"}, "endpoint": {"port": 7443}, "certificates": {"caValidity": "50y"}, "paused": True}
    )
    errors = validate_change(made_from(old), new)
    assert [error.field for error in errors] == ["spec.network.podSubnet", "spec.endpoint.port", "spec.certificates.caValidity"]
    assert {error.reason for error in errors} == {Reason.IMMUTABLE_FIELD}
    assert "from 10.72.0.0/13 to 100.65.0.0/16" in errors[0].message
    assert validate_change(made_from(old), spec({"deletionPolicy": "Reset", "certificates": {"extraSANs": ["a.example"]}})) == []


def test_only_kubeadm_documents_that_init_alone_uses_are_fixed() -> None:
    changeable = {"kind": "InitConfiguration", "nodeRegistration": {"kubeletExtraArgs": {"v": "2"}}, "patches": {"directory": "/p"}}
    assert validate_change(made_from(spec()), spec({"kubeadm": {"init": changeable}})) == []
    new = spec({"kubeadm": {"kubelet": {"maxPods": 9}, "join": {"skipPhases": ["preflight"]}, "init": {"skipPhases": ["preflight"]}}})
    assert [error.field for error in validate_change(made_from(spec()), new)] == ["spec.kubeadm.init"]


@pytest.mark.parametrize("servers", [["169.254.20.10", "fd00::a"], "169.254.20.10", ["dns.example"], [1], ["0.0.0.0"]], ids=str)
def test_cluster_dns_takes_addresses(servers) -> None:
    errors = [error.field for error in validate(spec({"kubeadm": {"kubelet": {"clusterDNS": servers}}}))]
    assert errors == ([] if "fd00::a" in servers else ["spec.kubeadm.kubelet.clusterDNS"])


NAMES = {"apiServer": {"certSANs": ["api.example"]}, "etcd": {"local": {"serverCertSANs": ["e.example"], "peerCertSANs": ["10.0.0.9"]}}}


def test_names_in_certificates_may_change() -> None:
    assert validate_change(made_from(spec()), spec({"kubeadm": {"cluster": NAMES}})) == []
    assert validate_change(made_from(spec({"kubeadm": {"cluster": NAMES}})), spec()) == []
    other = {**NAMES, "etcd": {"local": {"dataDir": "/data"}}}
    assert [error.field for error in validate_change(made_from(spec()), spec({"kubeadm": {"cluster": other}}))] == [
        "spec.kubeadm.cluster.etcd"
    ]


def test_a_document_that_an_earlier_release_recorded_with_its_names_is_the_same() -> None:
    made = {**made_from(spec()), "spec.kubeadm.cluster": "sha256:f20f9f69c6224cf632b265a784b17d10bd5d16c778a7e04a174508f7622692e5"}
    assert validate_change(made, spec({"kubeadm": {"cluster": NAMES}})) == []


def test_a_field_that_was_not_recorded_may_have_any_value() -> None:
    made = {path: text for path, text in made_from(spec()).items() if path != "spec.endpoint.vip"}
    assert validate_change(made, spec({"endpoint": {"vip": "10.103.97.3"}})) == []


def test_the_normalisation_of_an_api_server_does_not_change_a_document() -> None:
    written, given_back = {"kubelet": {"a": 1.0, "b": None, "c": [2.5, True]}}, {"kubelet": {"c": [2.5, True], "a": 1}}
    assert made_from(spec({"kubeadm": written})) == made_from(spec({"kubeadm": given_back}))


def test_the_recorded_values_do_not_reveal_documents() -> None:
    assert "canary" not in str(made_from(spec({"kubeadm": {"cluster": {"a": "canary"}}})))


@pytest.mark.parametrize("flags", [{"bind-address": "10.0.0.1"}, [{"name": "bind-address", "value": "10.0.0.1"}]], ids=["map", "list"])
def test_api_servers_with_a_bind_address_cannot_serve_the_address_of_the_control_plane(flags):
    kubeadm = {"cluster": {"apiServer": {"extraArgs": flags}}}
    assert validate(spec({"kubeadm": kubeadm})) == []
    (error,) = validate(spec({"kubeadm": kubeadm, "endpoint": {"address": "10.0.0.100"}}))
    assert "do not answer at spec.endpoint.address" in str(error)


@pytest.mark.parametrize("everywhere", ["0.0.0.0", "::", "::0", "0:0:0:0:0:0:0:0", "::ffff:0.0.0.0"])
def test_api_servers_that_listen_on_all_addresses_can_serve_it(everywhere):
    kubeadm = {"cluster": {"apiServer": {"extraArgs": {"bind-address": everywhere}}}}
    assert validate(spec({"kubeadm": kubeadm, "endpoint": {"address": "10.0.0.100"}})) == []


def test_flags_that_move_the_api_server_or_its_data_are_fixed():
    def with_flags(**flags):
        return spec({"kubeadm": {"cluster": {"apiServer": {"extraArgs": {k.replace("_", "-"): v for k, v in flags.items()}}}}})

    made = made_from(with_flags(v="2"))
    assert validate_change(made, with_flags(v="4")) == []
    for changed in (with_flags(etcd_prefix="/other"), with_flags(advertise_address="10.0.9.1"), with_flags(secure_port="443")):
        assert [error.field for error in validate_change(made, changed)] == ["spec.kubeadm.cluster.apiServer.extraArgs"]


def test_a_second_family_cannot_be_added_and_leaves_the_record_of_other_clusters_as_it_is() -> None:
    made = made_from(spec())
    assert not any("IPv6" in path for path in made)
    assert [error.field for error in validate_change(made, spec(dual()))] == [
        "spec.network.podSubnetIPv6",
        "spec.network.serviceSubnetIPv6",
    ]
