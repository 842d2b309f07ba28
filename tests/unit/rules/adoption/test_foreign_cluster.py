"""What a look at a foreign cluster finds, and what it makes of it."""

from dataclasses import replace

import pytest
import yaml

from sealcluster.api import SealClusterSpec, made_from, validate, validate_change
from sealcluster.api.validation.immutable_fields import CONVERTED
from sealcluster.cli.input.build_spec import build
from sealcluster.cli.options import ClusterOptions
from sealcluster.cli.output import differences
from sealcluster.core.facts import EtcdFacts, Owner
from sealcluster.core.hosts.inspection import Change, Runtime
from sealcluster.host.forecast import CONTAINERD, Forecast
from sealcluster.host.inspection import parse_inspection
from sealcluster.render.clusterfile import generated
from sealcluster.render.foreign_cluster import with_edits
from sealcluster.render.kubeadm.inputs import ClusterInputs, KubeadmDocuments
from sealcluster.rules.adoption.differences import Outcome, Target
from sealcluster.rules.adoption.foreign_cluster import ForeignCluster
from tables import table
from unit.core.views import spec
from unit.rules.adoption.inspections import NODE, STORED, cluster, pod

CRI = '[plugins."io.containerd.grpc.v1.cri"'
RESTORED_BY_HAND = pod(
    "--data-dir=/var/lib/etcd",
    mounts=[{"name": "data", "mountPath": "/var/lib/etcd"}],
    volumes=[{"name": "data", "hostPath": {"path": "/var/lib/restored"}}],
)


def test_a_kubelet_setting_that_the_spec_gives_to_its_host_is_no_difference():
    found = cluster(kubelet_config="maxPods: 250\n")
    target = Target(ClusterInputs("v1.30.3", ()))
    for kubelets, is_named in (({}, True), ({"w1": {"maxPods": 250}}, True), ({"m1": {"maxPods": 250}}, False)):
        assert ("kubelet/maxPods" in str(found.differences(target._replace(kubelets=kubelets)))) == is_named


def parsed(**sections):
    text = "".join(f"\n=mark {title.replace('_', '-').replace('0', ' 0')}\n{content}" for title, content in {**sections, "end": ""}.items())
    return parse_inspection(text.encode(), "mark", cluster().first.facts)


def test_a_healthy_cluster_has_no_findings_and_keeps_its_settings():
    assert [check for check in cluster().checks() if not check.ok] == []
    assert cluster().settings() == {
        "network": {**STORED["networking"], "proxyMode": "iptables"},
        "endpoint": {"domain": "api.example", "vip": "10.203.97.2"},
    }


@pytest.mark.parametrize(
    ("changes", "said"),
    [
        ({"stored": {"etcd": {"external": {"endpoints": ["x"]}}}}, "etcd is external"),
        ({"facts": {"etcd": EtcdFacts("1", "1", healthy=False)}}, "etcd is not healthy on m1"),
        ({"node": replace(NODE, runtime="cri-o://1.30")}, "it runs cri-o://1.30"),
        ({"chains": ("ca.crt",)}, "cannot renew certificates with a chain: m1:ca.crt"),
        ({"node": replace(NODE, address="10.244.1.10")}, "networking.podSubnet 10.244.0.0/16 contains the address of m1"),
        ({"manifests": {"etcd": RESTORED_BY_HAND}}, "etcd's /var/lib/etcd is /var/lib/restored on the host"),
        ({"keys": {}}, "the CA is external"),
        ({"stored": {"kubernetesVersion": "v1.31.0"}}, "an upgrade is half done"),
        ({"node": replace(NODE, version="v1.29.1")}, "an upgrade is half done"),
        ({"node": replace(NODE, name="m2")}, "not reached"),
        ({"facts": {"owner": Owner("other", "m1")}}, "it belongs to the SealCluster with the ID other"),
        ({"documents": {"cluster": "[1"}}, "the stored configuration (cluster)"),
        ({"error": "connection refused"}, "the API does not answer: connection refused"),
    ],
)
def test_what_stands_in_the_way_is_named_with_a_remedy(changes, said):
    assert any(check.blocks and said in check.message and check.remedy for check in cluster(**changes).checks())


def test_flags_and_volumes_that_were_edited_by_hand_become_settings():
    mount = {"name": "logs", "mountPath": "/logs", "readOnly": True}
    volume = {"name": "logs", "hostPath": {"path": "/var/log/api", "type": "Directory"}}
    found = cluster(api_server=pod("--audit-log-path=/logs/a", mounts=[mount], volumes=[volume]))
    assert found.settings()["kubeadm"]["cluster"]["apiServer"] == {
        "extraArgs": {"audit-log-path": "/logs/a"},
        "extraVolumes": [{**mount, "hostPath": "/var/log/api", "pathType": "Directory"}],
    }
    assert not [check for check in found.obstacles() if check.blocks]


def test_other_edits_stop_only_the_conversion():
    found = cluster(api_server=pod(resources={"limits": {"cpu": "1"}}))
    assert [check.message for check in found.obstacles()] == [
        'the conversion would change kube-apiserver/resources from {"limits": {"cpu": "1"}} to nothing'
    ]
    assert not any(check.blocks for check in found.checks())


def test_the_name_of_a_load_balancer_at_another_port_is_not_taken():
    assert "domain" not in cluster({"controlPlaneEndpoint": "api.example:8443"}).settings().get("endpoint", {})


@table(
    "serving, order, with_role",
    {
        "no host has a registry": ((), "m1 m2 a1", ()),
        "one control-plane host has it, so all get copies": (("m2",), "m2 m1 a1", ()),
        "a worker has it": (("a1",), "m1 m2 a1", ("a1",)),
        "two control-plane hosts have it": (("m1", "m2"), "m1 m2 a1", ("m1", "m2")),
    },
)
def test_the_registry_stays_where_sealos_has_it(serving, order, with_role):
    control_plane, worker = cluster().first, cluster(facts={"manifests": frozenset()}).first
    hosts = {"a1": worker, "m1": control_plane, "m2": control_plane}
    roles = ForeignCluster(control_plane, {name: replace(hosts[name], serves_registry=name in serving) for name in hosts}, now=0.0).roles()
    assert list(roles) == order.split()
    assert roles == {name: ["worker" if name == "a1" else "control-plane"] + ["registry"] * (name in with_role) for name in hosts}


def test_sealos_registry_and_address_are_kept():
    look = parsed(registry="hub.example:5001\n", vip="10.103.97.9\n")
    found = cluster(registry=look.registry, vip=look.vip).settings()
    assert (found["registry"], found["endpoint"]["vip"]) == ({"domain": "hub.example", "port": 5001}, "10.103.97.9")


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        ("", Runtime()),
        (f'root = "/data"\n{CRI}.containerd]\nsnapshotter = "zfs"', Runtime("/data", "zfs")),
        ("[plugins.'io.containerd.cri.v1.images']\nsnapshotter = 'native'", Runtime(snapshotter="native")),
    ],
)
def test_containerd_keeps_its_data(text, wanted):
    forecast = Forecast({CONTAINERD: text})
    assert (forecast.runtime(), list(forecast.changes())) == (wanted, [])


def stops(found, accepted="", **documents):
    """Names of the differences that stop the conversion to a spec with these documents."""
    inputs = ClusterInputs("v1.33.4", (), "api.example", pod_subnet="10.244.0.0/16", service_subnet="10.96.0.0/12", proxy_mode="iptables")
    target = Target(replace(inputs, user_documents=KubeadmDocuments(**documents)), accepted=accepted)
    return [each.change.name for each in found.differences(target) if each.outcome is Outcome.STOPS]


def flags(*pairs):
    return {"extraArgs": [{"name": name, "value": value} for name, value in pairs]}


ISSUERS = (("service-account-issuer", "https://a"), ("service-account-issuer", "https://b"))
ENCRYPTION = {"name": "keys", "hostPath": "/etc/keys", "mountPath": "/etc/keys"}
ENCRYPTED = pod(
    "--encryption-provider-config=/etc/keys/config.yaml",
    mounts=[{"name": "keys", "mountPath": "/etc/keys"}],
    volumes=[{"name": "keys", "hostPath": {"path": "/etc/keys"}}],
)


def with_proxy(text):
    return {"documents": {"cluster": yaml.safe_dump(STORED), "kubeProxy": text}}


@pytest.mark.parametrize(
    ("changes", "names", "remedy"),
    [
        (
            {"api_server": pod(*(f"--{name}={value}" for name, value in ISSUERS))},
            ["kube-apiserver/--service-account-issuer"],
            {"cluster": {"apiServer": flags(*ISSUERS)}},
        ),
        (
            {"api_server": ENCRYPTED},
            ["kube-apiserver/--encryption-provider-config", "kube-apiserver/mount:/etc/keys"],
            {"cluster": {"apiServer": {**flags(("encryption-provider-config", "/etc/keys/config.yaml")), "extraVolumes": [ENCRYPTION]}}},
        ),
        (
            {"stored": {"imageRepository": "mirror.example/k8s"}},
            ["kubeadm/imageRepository"],
            {"cluster": {"imageRepository": "mirror.example/k8s"}},
        ),
        ({"stored": {"proxy": {"disabled": True}}}, ["kubeadm/proxy.disabled"], {"cluster": {"proxy": {"disabled": True}}}),
        (
            {"stored": {"etcd": {"local": {"dataDir": "/data/etcd"}}}},
            ["kubeadm/etcd.local.dataDir"],
            {"cluster": {"etcd": {"local": {"dataDir": "/data/etcd"}}}},
        ),
        (with_proxy("ipvs: {strictARP: true}"), ["kube-proxy/ipvs.strictARP"], {"kube_proxy": {"ipvs": {"strictARP": True}}}),
    ],
    ids=["a flag twice", "encryption at rest", "a repository", "no kube-proxy", "etcd's directory", "kube-proxy's settings"],
)
def test_what_the_spec_lacks_stops_the_conversion_until_the_spec_has_it(changes, names, remedy):
    found = cluster(**changes)
    assert (stops(found), stops(found, **remedy)) == (names, [])


def test_a_difference_is_accepted_by_its_name_unless_it_is_fatal():
    found = cluster({"etcd": {"local": {"dataDir": "/data/etcd"}}}, api_server=pod("--event-ttl=7h"))
    fatal, other = "kubeadm/etcd.local.dataDir", "kube-apiserver/--event-ttl"
    assert stops(found, "m2=*, kube-scheduler/*") == [fatal, other]
    assert [stops(found, accepted) for accepted in (other, f"m1={other}", "*")] == [[fatal]] * 3
    assert stops(found, other, cluster={"etcd": {"local": {"dataDir": "/elsewhere"}}}) == [fatal]


@pytest.mark.parametrize("flag", ["encryption-provider-config", "etcd-prefix", "service-account-key-file", "of-a-later-version"])
def test_only_what_is_known_to_be_harmless_can_be_accepted(flag):
    found = cluster(api_server=pod(f"--{flag}=x", "--v=4"))
    assert stops(found, "*") == [f"kube-apiserver/--{flag}"]
    offered = [each.change.name for each in found.differences(cluster()._own_target()) if "to accept" in each.remedy]
    assert offered == ["kube-apiserver/--v"]


GENERATED = {"bindAddress": "0.0.0.0", "bindAddressHardFail": False, "enableProfiling": False, "oomScoreAdj": -999}
GENERATED |= {"iptables": {"masqueradeAll": False}, "ipvs": {"strictARP": False}, "nftables": {"masqueradeAll": False}}
GENERATED |= {"logging": {"flushFrequency": 0, "verbosity": 0}, "winkernel": {"enableDSR": False, "forwardHealthCheckVip": False}}


def test_open_metrics_of_kube_proxy_stay_open():
    found = cluster(**with_proxy(yaml.safe_dump({**GENERATED, "metricsBindAddress": "0.0.0.0:10249"})))
    assert found.settings()["kubeadm"] == {"kubeProxy": {"metricsBindAddress": "0.0.0.0:10249"}}
    assert (found.obstacles(), stops(found)) == ([], ["kube-proxy/metricsBindAddress"])


def test_a_value_of_sealos_is_a_choice_in_a_cluster_of_kubeadm():
    plain = {name: values[0] for name, values in generated.KUBELET.items() if "." not in name}
    documents = {"cluster": yaml.safe_dump(STORED), "kubelet": yaml.safe_dump(plain)}
    assert cluster(documents=documents).settings()["kubeadm"] == {"kubelet": {"healthzBindAddress": "0.0.0.0"}}
    assert stops(cluster(documents=documents)) == ["kubelet/healthzBindAddress"]
    assert stops(cluster(documents=documents, registry="sealos.hub:5000")) == []


@pytest.mark.parametrize(
    ("flag", "file", "is_shared"),
    [
        ("--oidc-issuer-url=https://api.example:5556/dex", "", True),
        ("--oidc-issuer-url=https://api.example/dex", "", True),
        ("--v=1", 'server = "http://me:secret@api.example:5000"', True),
        ("--service-account-issuer=https://api.example", "NO_PROXY=api.example https://api.example:6443 my.api.example:80", False),
    ],
)
def test_a_name_that_also_has_other_services_does_not_become_that_of_the_control_plane(flag, file, is_shared):
    found = cluster(api_server=pod(flag), addresses=Forecast({"/etc/default/kubelet": file}).addresses())
    assert ("domain" not in found.settings()["endpoint"], "names/api.example" in stops(found)) == (is_shared, is_shared)
    assert "secret" not in str(found.first.addresses)


def test_no_setting_of_one_host_becomes_one_of_all():
    first, second = (cluster(api_server=pod(f"--event-ttl={hours}h")).first for hours in (1, 2))
    found = ForeignCluster(first, {"m1": first, "m2": second}, 0.0)
    assert "kubeadm" not in found.settings()
    assert stops(found, cluster={"apiServer": flags(("event-ttl", "1h"))}) == ["kube-apiserver/--event-ttl"]
    alone = cluster(manifests={**first.rendered, "etcd": pod("--listen-metrics-urls=http://127.0.0.1:2381,http://10.0.0.1:2381")})
    assert "10.0.0.1" not in str(alone.settings())


def test_a_newer_etcd_than_kubeadm_knows_is_no_difference():
    usual = cluster().first.rendered
    running, written = ({**usual, "etcd": pod(image=f"registry.k8s.io/etcd:{tag}")} for tag in ("3.5.21-0", "3.5.12-0"))
    assert stops(cluster(manifests=running, rendered=written)) == []


def test_the_former_repository_is_left_behind():
    found = cluster({"imageRepository": "k8s.gcr.io"})
    assert ("kubeadm" in found.settings(), stops(found), with_edits([found.first]).get("imageRepository")) == (False, [], None)


def test_the_name_of_a_host_does_not_become_that_of_the_control_plane():
    assert "domain" not in cluster({"controlPlaneEndpoint": "m1.example:6443"}).settings().get("endpoint", {})
    assert stops(cluster(node=replace(NODE, name="api"))) == ["names/api.example"]


def test_the_diff_shows_hosts_with_the_same_differences_once():
    carried = replace(
        cluster().first, carried_flags=("--v=2",), changes=(Change("containerd/cni.bin_dir", "/usr/lib/cni", "/opt/cni/bin"),)
    )
    worker = replace(carried, facts=replace(carried.facts, manifests=frozenset()))
    assert differences.lines(ForeignCluster(carried, {"w1": worker, "w2": worker}, 0.0).differences()) == [
        "",
        "--- now",
        "+++ after the conversion",
        "@@ w1, w2 @@",
        "- containerd/cni.bin_dir: /usr/lib/cni",
        "+ containerd/cni.bin_dir: /opt/cni/bin  # stops the conversion",
        "  kubelet/--v: 2  # carried over",
    ]


@pytest.mark.parametrize("line", ["m1", "M 1|10.0.0.1|id|v1|r|True", "m1|10.0.0.1|id|v1|\x1b[2J|True"])
def test_a_node_that_makes_no_sense_is_an_error(line):
    with pytest.raises(ValueError, match="this is no Node"):
        parsed(nodes=line)


def test_what_a_spec_may_say_before_and_after_the_conversion():
    def edited(**changes):
        return SealClusterSpec.model_validate({**spec().dump(), "adopt": True, "images": [], **changes})

    images, settings = spec().dump()["images"], {"kubelet": {"maxPods": 5}}
    adopted = made_from(edited())
    assert [error.field for error in validate(edited(rollout={"reboot": "IfRequired"}))] == ["spec.rollout.reboot"]
    assert [error.field for error in validate_change(adopted, edited(kubeadm=settings))] == ["spec.kubeadm.kubelet"]
    assert validate_change(adopted, edited(kubeadm=settings, images=images)) == []
    assert [error.field for error in validate_change(adopted | CONVERTED, edited())] == ["spec.images"]
    assert [error.field for error in validate_change(made_from(spec()), edited(images=images))] == ["spec.adopt"]


def test_run_adds_no_pod_network_to_an_adopted_cluster():
    before = {"metadata": {"name": "ha"}, "spec": {**spec().dump(), "adopt": True, "images": []}}
    document = build(ClusterOptions(["kubernetes:v1.34.3"], []), before)
    assert [image["ref"] for image in document["spec"]["images"]] == ["kubernetes:v1.34.3"]
