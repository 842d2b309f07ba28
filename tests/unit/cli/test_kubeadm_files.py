"""Clusterfiles and kubeadm files as other programs write them, through `convert` and `--config-file`."""

import pytest
import yaml

from sealcluster.api.network import SEALOS_SUBNETS
from sealcluster.cli.input.build_spec import build
from sealcluster.cli.options import ClusterOptions
from sealcluster.render.kubeadm.documents import init_documents, parse_documents
from sealcluster.render.kubeadm.inputs import ClusterInputs, KubeadmDocuments, NodeInputs

IMAGE = "registry.example/kubernetes:v1.29.3"
CLUSTER = f"""kind: Cluster
spec:
  image: ["{IMAGE}"]
  hosts: [{{ips: ["10.0.0.11:22"], roles: [master, amd64]}}]
"""
V3 = "apiVersion: kubeadm.k8s.io/v1beta3\nkind: "
GO_NAMES = f"""{V3}ClusterConfiguration
APIServer:
  CertSANs: [127.0.0.1, api.example.com]
  ExtraArgs: [{{Name: audit-log-maxage, Value: "7"}}, {{Name: feature-gates, Value: ""}}, {{Name: v, Value: "2"}}]
  ExtraVolumes:
  - &time {{Name: localtime, HostPath: /etc/localtime, MountPath: /etc/localtime, ReadOnly: true}}
  - &own {{Name: own, HostPath: /srv, MountPath: /srv}}
  - *time
  - *own
  TimeoutForControlPlane: null
CIImageRepository: ""
ComponentConfigs: null
ControlPlaneEndpoint: apiserver.cluster.local:6443
DNS: {{Disabled: false, ImageTag: "", Type: ""}}
Etcd: {{External: null, Local: {{DataDir: "", ExtraArgs: {{listen-metrics-urls: "http://0.0.0.0:2381"}}}}}}
KubernetesVersion: v1.29.3
Networking: {{DNSDomain: "", PodSubnet: 10.244.0.0/16}}
---
{V3}InitConfiguration
LocalAPIEndpoint: {{AdvertiseAddress: 10.0.0.11, BindPort: 6443}}
NodeRegistration: {{CRISocket: /run/containerd/containerd.sock, ImagePullSerial: true, Name: "", Taints: null}}
Timeouts: {{KubeletHealthCheck: 4m0s}}
"""
GENERATED_KUBELET = """kind: KubeletConfiguration
address: 0.0.0.0
authorization: {mode: Webhook, webhook: {cacheAuthorizedTTL: 5m0s}}
cgroupDriver: cgroupfs
clusterDomain: cluster.local
cpuCFSQuota: true
enableServer: true
enforceNodeAllocatable: [pods, pods, system-reserved]
failSwapOn: true
healthzBindAddress: 0.0.0.0
healthzPort: 10248
maxPods: 250
memorySwap: {}
oomScoreAdj: -999
podPidsLimit: -1
port: 10250
seccompDefault: false
shutdownGracePeriod: 0s
"""


@pytest.fixture(params=["convert", "--config-file"])
def take(request, cli):
    """Returns the spec and the notes for kubeadm documents, and what kubeadm gets in the end."""

    def take(text):
        file = cli.folder / "file"
        if request.param == "convert":
            file.write_text(f"{CLUSTER}---\n{text}")
            done = cli("convert", "-f", str(file))
        else:
            file.write_text(text)
            done = cli("gen", IMAGE, "--masters", "10.0.0.11", "--config-file", str(file))
        assert done.code == 0, done.err
        spec = yaml.safe_load(done.out)["spec"]
        if request.param == "convert":  # a Clusterfile also means sealos' networks where it names none
            assert spec["network"].keys() >= SEALOS_SUBNETS.keys()
            spec["network"] = dict(spec["network"].items() - SEALOS_SUBNETS.items())
        inputs = ClusterInputs("v1.29.3", (), hardened=True, user_documents=KubeadmDocuments.of(spec.get("kubeadm", {})))
        return spec, done.err, init_documents(inputs, NodeInputs("m1", "10.0.0.11"))

    return take


def test_of_a_document_with_gos_names_only_the_users_changes_are_left(take):
    spec, notes, (_, cluster, *_) = take(GO_NAMES)
    assert spec["network"] == {"podSubnet": "10.244.0.0/16"}
    assert (list(spec["kubeadm"]), list(spec["kubeadm"]["cluster"].keys() - {"kind"})) == (["cluster"], ["apiServer"])
    assert spec["kubeadm"]["cluster"]["apiServer"]["extraVolumes"] == [{"name": "own", "hostPath": "/srv", "mountPath": "/srv"}]
    flags = cluster["apiServer"]["extraArgs"]
    assert (flags["v"], flags["audit-log-maxage"], "feature-gates" in flags) == ("2", "30", False)
    assert "api.example.com" in yaml.safe_dump(spec)
    assert "values that sealos generated are dropped" in notes


def test_a_generated_volume_stays_if_a_flag_of_the_user_needs_it(take):
    text = f"""{V3}ClusterConfiguration
APIServer:
  ExtraArgs: {{oidc-ca-file: /etc/kubernetes/oidc.crt}}
  ExtraVolumes: [{{Name: audit, HostPath: /etc/kubernetes, MountPath: /etc/kubernetes}}]
"""
    assert [volume["name"] for volume in take(text)[0]["kubeadm"]["cluster"]["apiServer"]["extraVolumes"]] == ["audit"]


def test_generated_defaults_of_the_kubelet_do_not_survive(take):
    spec, _, (_, _, kubelet, _) = take(GENERATED_KUBELET)
    assert spec["kubeadm"]["kubelet"].keys() - {"kind"} == {"maxPods", "enforceNodeAllocatable"}
    assert (kubelet["cgroupDriver"], kubelet["podPidsLimit"], kubelet["seccompDefault"]) == ("systemd", 4096, True)
    assert (kubelet["maxPods"], kubelet["enforceNodeAllocatable"]) == (250, ["pods", "system-reserved"])


def test_a_zero_that_replaces_a_generated_default_stays(take):
    spec, _, _ = take(GENERATED_KUBELET + "streamingConnectionIdleTimeout: 0s\nresolvConf: ''\n")
    kubelet = spec["kubeadm"]["kubelet"]
    assert (kubelet["streamingConnectionIdleTimeout"], kubelet["resolvConf"]) == ("0s", "")


@pytest.mark.parametrize(("address", "kept"), [("169.254.20.10", ["169.254.20.10"]), ("10.96.0.10", None)])
def test_only_a_chosen_name_server_stays(take, address, kept):
    networks = f"{V3}ClusterConfiguration\nnetworking: {{serviceSubnet: 10.111.0.0/16}}"
    _, _, (_, _, kubelet, _) = take(f"kind: KubeletConfiguration\nclusterDNS: [{address}]\n---\n{networks}")
    assert kubelet.get("clusterDNS") == kept


def test_a_few_typed_values_stay_but_not_the_wrong_cgroup_driver(take):
    flag = "---\nkind: InitConfiguration\nnodeRegistration: {kubeletExtraArgs: {cgroup-driver: cgroupfs}}"
    spec, notes, (_, _, kubelet, _) = take(f"kind: KubeletConfiguration\ncgroupDriver: cgroupfs\npodPidsLimit: -1\n{flag}")
    assert (kubelet["cgroupDriver"], kubelet["podPidsLimit"], list(spec["kubeadm"])) == ("systemd", -1, ["kubelet"])
    assert "cgroupfs is dropped" in notes
    assert "podPidsLimit turns off a hardened default" in notes


def test_cgroupfs_stays_if_containerd_gets_it_too(take):
    config = "kind: Config\nspec: {path: ./etc/config.toml, data: SystemdCgroup = false}"
    spec, _, (_, _, kubelet, _) = take(f"kind: KubeletConfiguration\ncgroupDriver: cgroupfs\n---\n{config}")
    assert (kubelet["cgroupDriver"], spec["configs"][0]["path"]) == ("cgroupfs", "etc/config.toml")


def test_the_defaults_that_an_old_kubeadm_prints_are_accepted(take):
    spec, notes, (init, cluster, *_) = take("""apiVersion: kubeadm.k8s.io/v1beta2
kind: InitConfiguration
bootstrapTokens: [{token: abcdef.0123456789abcdef}]
localAPIEndpoint: {advertiseAddress: 1.2.3.4, bindPort: 6443}
nodeRegistration:
  criSocket: /var/run/dockershim.sock
  name: node
  taints: [{effect: NoSchedule, key: node-role.kubernetes.io/master}]
---
apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
apiServer: {extraArgs: {emulated-version: 1.20}, timeoutForControlPlane: 4m0s}
certificatesDir: /etc/kubernetes/pki
clusterName: kubernetes
dns: {type: CoreDNS}
kubernetesVersion: 1.20
networking: {dnsDomain: cluster.local, serviceSubnet: 10.96.0.0/12}
---
kind: JoinConfiguration
discovery: {bootstrapToken: {token: abcdef.0123456789abcdef}, timeout: 9m0s}
---
kind: ResetConfiguration
""")
    assert spec["network"] == {"dnsDomain": "cluster.local", "serviceSubnet": "10.96.0.0/12"}
    assert spec["endpoint"] == {"vip": "10.203.97.2"}
    assert spec["kubeadm"]["join"]["timeouts"] == {"discovery": "9m0s"}
    assert "taints" not in init["nodeRegistration"]
    assert cluster["apiServer"]["extraArgs"]["emulated-version"] == "1.20"
    assert "abcdef" not in f"{spec}{notes}"
    for dropped in ("bootstrapTokens", "criSocket", "nodeRegistration.name", "kubernetesVersion", "ResetConfiguration"):
        assert f"{dropped} is dropped" in notes


@pytest.mark.parametrize(
    ("text", "section", "expected"),
    [
        ("controlPlaneEndpoint: API.example.com", "endpoint", {"domain": "api.example.com"}),
        ("controlPlaneEndpoint: api.example.com:8443", "endpoint", {"domain": "api.example.com", "port": 8443}),
        (
            "controlPlaneEndpoint: lb:8443\n---\nkind: InitConfiguration\nlocalAPIEndpoint: {bindPort: 6443}",
            "endpoint",
            {"domain": "lb", "port": 6443},
        ),
        ("networking: {dnsDomain: '', podSubnet: 10.244.0.0/16}", "network", {"podSubnet": "10.244.0.0/16"}),
        ("caCertificateValidityPeriod: 876000h0m0s", "certificates", {"caValidity": "100y"}),
        (
            "---\nkind: KubeProxyConfiguration\nmode: iptables\nclusterCIDR: 10.244.0.0/16",
            "network",
            {"proxyMode": "iptables", "podSubnet": "10.244.0.0/16"},
        ),
        ("---\nkind: KubeletConfiguration\nclusterDomain: k8s.example", "network", {"dnsDomain": "k8s.example"}),
    ],
)
def test_a_setting_moves_to_its_field(take, text, section, expected):
    spec, _, _ = take(f"kind: ClusterConfiguration\n{text}")
    assert (spec[section], spec.get("kubeadm", {})) == (expected, {})


def test_an_address_as_the_endpoint_is_not_taken_for_a_name(take):
    spec, notes, _ = take("kind: ClusterConfiguration\ncontrolPlaneEndpoint: 10.0.0.100:8443")
    assert ("endpoint" in spec, "10.0.0.100" in yaml.safe_dump(spec), "loadBalancer: External" in notes) == (
        False,
        True,
        True,
    )


def test_a_mistyped_field_of_a_clusterfile_is_pointed_out(cli):
    config = "---\nkind: Config\nspec: {path: a, data: b, stategy: merge, match: docker.io/registry.example/kubernetes:v1.29.3}"
    done = cli("convert", "-f", "-", stdin=f"{CLUSTER}  envs: [A=1]\n  env: [registryPassword=s3cret]\n{config}")
    assert (done.code, "s3cret" in done.out + done.err) == (0, False)
    for dropped in ("spec.envs", "spec.stategy", "registryPassword"):
        assert f"{dropped} is dropped" in done.err


def test_a_document_that_a_cluster_has_already_stays_as_it_is(tmp_path):
    document = {"kind": "KubeletConfiguration", "cgroupDriver": "cgroupfs"}
    (tmp_path / "file").write_text(yaml.safe_dump(document))
    before = build(ClusterOptions([IMAGE], masters=["10.0.0.11"]), None)
    before["spec"]["kubeadm"] = {"kubelet": document}
    assert build(ClusterOptions([IMAGE], config_file=[tmp_path / "file"]), before)["spec"]["kubeadm"] == {"kubelet": document}


def test_the_documents_of_an_image_may_be_v1beta2():
    documents = parse_documents("apiVersion: kubeadm.k8s.io/v1beta2\nkind: InitConfiguration\nskipPhases: [addon/kube-proxy]")
    init = init_documents(ClusterInputs("v1.31.0", (), image_documents=documents), NodeInputs("m1", "10.0.0.11"))[0]
    assert init["skipPhases"] == ["addon/kube-proxy"]
