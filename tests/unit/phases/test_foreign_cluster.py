"""What a look at a foreign cluster finds, and what it makes of it."""

from dataclasses import replace

import pytest
import yaml

from sealcluster.api import SealClusterSpec, made_from, validate, validate_change
from sealcluster.api.validation.immutable_fields import CONVERTED
from sealcluster.cli.input.build_spec import build
from sealcluster.cli.options import ClusterOptions
from sealcluster.core.facts import EtcdFacts, HostFacts, ObservedMember, Owner
from sealcluster.core.key_files import OWN_FILES
from sealcluster.core.look import COMPONENTS, ForeignNode, Look, Runtime
from sealcluster.host.look import parse_look
from sealcluster.rules.foreign_cluster import ForeignCluster
from unit.core.views import spec

STORED = {
    "apiVersion": "kubeadm.k8s.io/v1beta3",
    "kind": "ClusterConfiguration",
    "kubernetesVersion": "v1.30.3",
    "controlPlaneEndpoint": "api.example:6443",
    "networking": {"podSubnet": "10.244.0.0/16", "serviceSubnet": "10.96.0.0/12", "dnsDomain": "cluster.local"},
}
NODE = ForeignNode("m1", "10.0.0.1", "id", "v1.30.3", "containerd://1.7.0", ready=True)
CRI = '[plugins."io.containerd.grpc.v1.cri"'


def pod(*flags, mounts=(), volumes=(), **more):
    container = {"command": ["program", "--secure-port=6443", *flags], "volumeMounts": list(mounts), **more}
    return yaml.safe_dump({"spec": {"containers": [container], "volumes": list(volumes)}})


def cluster(stored=None, facts=None, node=NODE, api_server=None, **more):
    pods = dict.fromkeys(("etcd", *COMPONENTS), pod())
    usual = HostFacts(
        machine_id="id",
        hostname="m1",
        boot_id="1",
        arch="amd64",
        skew=0.0,
        systemd=252,
        manifests=frozenset(f"{name}.yaml" for name in pods),
        pod_images={f"{name}.yaml": f"registry.k8s.io/{name}:v1.30.3" for name in COMPONENTS},
        etcd=EtcdFacts("1", "1", healthy=True, members=(ObservedMember("1", "m1", learner=False),)),
    )
    look = Look(
        replace(usual, **facts or {}),
        keys=dict.fromkeys(OWN_FILES, "digest"),
        manifests={**pods, "kube-apiserver": api_server or pod()},
        rendered=pods,
        nodes=(node,),
        documents={"cluster": yaml.safe_dump({**STORED, **(stored or {})})},
    )
    look = replace(look, **more)
    return ForeignCluster(look, {"m1": look}, now=0.0)


def parsed(**sections):
    text = "".join(f"\n=mark {title.replace('_', '-').replace('0', ' 0')}\n{content}" for title, content in {**sections, "end": ""}.items())
    return parse_look(text.encode(), "mark", cluster().first.facts)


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
        ({"keys": {}}, "the authority is external"),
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
    mount, volume = {"name": "logs", "mountPath": "/logs"}, {"name": "logs", "hostPath": {"path": "/var/log/api", "type": "Directory"}}
    found = cluster(api_server=pod("--audit-log-path=/logs/a", mounts=[mount], volumes=[volume]))
    assert found.settings()["kubeadm"]["cluster"]["apiServer"] == {
        "extraArgs": {"audit-log-path": "/logs/a"},
        "extraVolumes": [{**mount, "hostPath": "/var/log/api", "pathType": "Directory"}],
    }
    assert not [check for check in found.obstacles() if check.blocks]


def test_other_edits_stop_only_the_conversion():
    found = cluster(api_server=pod(resources={"limits": {"cpu": "1"}}))
    assert [check.message for check in found.obstacles() if check.blocks] == ["kubeadm would undo edits of kube-apiserver: resources"]
    assert not any(check.blocks for check in found.checks())


def test_the_name_of_a_load_balancer_at_another_port_is_not_taken():
    assert "domain" not in cluster({"controlPlaneEndpoint": "api.example:8443"}).settings().get("endpoint", {})


def test_sealos_registry_and_address_are_kept():
    look = parsed(registry="hub.example:5001\n", vip="10.103.97.9\n")
    found = cluster(registry=look.registry, vip=look.vip).settings()
    assert (found["registry"], found["endpoint"]["vip"]) == ({"domain": "hub.example", "port": 5001}, "10.103.97.9")


@pytest.mark.parametrize(
    ("sections", "wanted"),
    [
        ({}, Runtime()),
        ({"containerd": f'root = "/data"\n{CRI}.containerd]\nsnapshotter = "zfs"'}, Runtime("/data", "zfs")),
        ({"containerd": "[plugins.'io.containerd.cri.v1.images']\nsnapshotter = 'native'"}, Runtime(snapshotter="native")),
        ({"containerd": f'{CRI}.containerd.runtimes.gpu]\ntype = "x"'}, Runtime(settings=("containerd.runtimes.gpu",))),
        (dict.fromkeys(("containerd", "drop_in0"), f'{CRI}.containerd.runtimes.gpu]\ntype = "x"'), Runtime()),
        ({"containerd": f'{CRI}.registry.configs."r:1".auth]\npassword = "secret"'}, Runtime(settings=("registry.configs.r:1",))),
        ({"containerd": f'{CRI}.registry.configs."r:1".auth]\npassword = "secret"', "registry": "r:1"}, Runtime()),
        ({"containerd": f'{CRI}.cni]\nbin_dir = "/usr/lib/cni"'}, Runtime(settings=("cni.bin_dir",))),
        ({"containerd": 'password = "secret'}, Runtime(settings=("text that is no TOML",))),
        ({"containerd": 'root = "/a; reboot"'}, Runtime(settings=("root or snapshotter",))),
    ],
)
def test_settings_of_containerd(sections, wanted):
    look = parsed(**sections)
    assert look.runtime == wanted
    assert "secret" not in repr(look)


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
