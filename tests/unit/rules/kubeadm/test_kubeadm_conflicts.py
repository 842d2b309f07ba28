"""Which settings of `spec.kubeadm` contradict the hosts or the pod network, and for which a new cluster is refused."""

from sealcluster.api import SealClusterSpec
from sealcluster.rules.kubeadm.kubeadm_conflicts import kubeadm_conflicts
from tables import table

M1 = {"name": "m1", "address": "10.0.0.11", "roles": ["control-plane"]}
M2 = {"name": "m2", "address": "10.0.0.12", "roles": ["control-plane"]}
W1 = {"name": "w1", "address": "10.0.0.21", "roles": ["worker"]}
ROOT, FLANNEL = {"name": "k", "ref": "kubernetes:v1.34.3"}, {"name": "n", "ref": "flannel:v0.28.11"}
OTHER = {"name": "o", "ref": "registry.example/kube-router:v2"}
NO_PROXY = {"init": {"skipPhases": ["addon/kube-proxy"]}}
TAINT = {"nodeRegistration": {"taints": [{"key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule"}]}}


def cilium(**entry):
    return {"images": [ROOT, {"name": "n", "ref": "cilium:v1.20.5", **entry}]}


def flag(component, name, value):
    return {"cluster": {component: {"extraArgs": {name: value}}}}


def manager(name, value):
    return {"cluster": {"controllerManager": {"extraArgs": [{"name": name, "value": value}]}}}


def etcd(name, value):
    return {"cluster": {"etcd": {"local": {"extraArgs": {name: value}}}}}


def kubelet_flag(document, name, value):
    return {document: {"nodeRegistration": {"kubeletExtraArgs": {name: value}}}}


NO_SUBNETS = flag("controllerManager", "allocate-node-cidrs", value=False)
ADVERTISED = flag("apiServer", "advertise-address", "10.0.0.11")
HEALTH = {"kubelet": {"healthzBindAddress": "10.0.0.11"}}


@table(
    "kubeadm, rest, found",
    {
        "nothing is set": ({}, {}, ""),
        "Flannel without kube-proxy": (NO_PROXY, {}, "fatal skipPhases"),
        "all add-ons are skipped": ({"init": {"skipPhases": ["addon"]}}, {}, "fatal skipPhases"),
        "kube-proxy is disabled": ({"cluster": {"proxy": {"disabled": True}}}, {}, "fatal disabled"),
        "only CoreDNS is skipped": ({"init": {"skipPhases": ["addon/coredns"]}}, {}, ""),
        "an image may replace kube-proxy": (NO_PROXY, {"images": [ROOT, FLANNEL, OTHER]}, "skipPhases"),
        "a command may replace it": (NO_PROXY, {"images": [ROOT, {**FLANNEL, "args": ["true"]}]}, "skipPhases"),
        "a script may replace it": (NO_PROXY, {"hostScripts": [{"name": "a", "script": "true"}]}, "skipPhases"),
        "a file may replace it": (NO_PROXY, {"configs": [{"path": "manifests/a.yaml", "data": "a: 1"}]}, "skipPhases"),
        "an unknown pod network": (NO_PROXY, {"images": [ROOT, OTHER]}, ""),
        "an adopted cluster": (NO_PROXY, {"adopt": True}, ""),
        "Cilium needs kube-proxy": (NO_PROXY, cilium(), "skipPhases"),
        "Cilium replaces it": (NO_PROXY, cilium(values={"replaceKubeProxy": True}), ""),
        "Cilium has values elsewhere": (NO_PROXY, cilium(valuesFrom=[{"secretKeyRef": {"name": "a", "key": "b"}}]), ""),
        "Nodes get no subnet": (NO_SUBNETS, {}, "fatal allocate-node-cidrs"),
        "their controller is off": (manager("controllers", "*,-nodeipam"), {}, "fatal controllers"),
        "another controller is off": (manager("controllers", "*,-ttl"), {}, ""),
        "Cilium needs their subnets": (NO_SUBNETS, cilium(), "fatal allocate-node-cidrs"),
        "Cilium has its own pool": (NO_SUBNETS, cilium(values={"chartValues": {"ipam": {"mode": "cluster-pool"}}}), ""),
        "an unknown network may have one": (NO_SUBNETS, {"images": [ROOT, OTHER]}, ""),
        "another pod network": (manager("cluster-cidr", "10.32.0.0/12"), {}, "cluster-cidr"),
        "the same pod network": (manager("cluster-cidr", "10.244.0.0/16"), {}, ""),
        "other Services": (
            flag("apiServer", "service-cluster-ip-range", "10.32.0.0/16"),
            {"network": {"serviceSubnet": "10.96.0.0/16"}},
            "service-cluster-ip-range",
        ),
        "the spec names no Services": (flag("apiServer", "service-cluster-ip-range", "10.32.0.0/16"), {}, ""),
        "another port": (flag("apiServer", "secure-port", 8443), {}, "secure-port"),
        "another domain": (kubelet_flag("join", "cluster-domain", "old.example"), {}, "cluster-domain"),
        "one subnet for two Nodes": (manager("node-cidr-mask-size", "16"), {}, "fatal node-cidr-mask-size"),
        "two subnets for two Nodes": (manager("node-cidr-mask-size", "17"), {}, ""),
        "a size that is no number": (manager("node-cidr-mask-size", "large"), {}, ""),
        "more pods than addresses": ({"kubelet": {"maxPods": 254}}, {}, "maxPods"),
        "as many pods as addresses": ({"kubelet": {"maxPods": 253}}, {}, ""),
        "larger subnets for more pods": ({"kubelet": {"maxPods": 500}, **manager("node-cidr-mask-size", "23")}, {}, ""),
        "the only control-plane host's address": (ADVERTISED, {}, ""),
        "one address for two of them": (ADVERTISED, {"hosts": [M1, M2]}, "advertise-address"),
        "a former host's address": (ADVERTISED, {"hosts": [M2]}, "advertise-address"),
        "its nodeIP": (ADVERTISED, {"hosts": [{**M2, "nodeIP": "10.0.0.11"}]}, ""),
        "its address is unknown": (ADVERTISED, {"hosts": [{**M2, "address": "m2.example"}]}, ""),
        "etcd on a former host": (etcd("listen-client-urls", "https://127.0.0.1:2379,https://10.0.0.9:2379"), {}, "listen-client-urls"),
        "etcd on every address": (etcd("listen-client-urls", "https://0.0.0.0:2379"), {}, ""),
        "one address for all kubelets": (HEALTH, {}, "healthzBindAddress"),
        "the other has its own": (HEALTH, {"hosts": [M1, {**W1, "kubelet": {"healthzBindAddress": "10.0.0.21"}}]}, ""),
        "one address for kube-proxy": ({"kubeProxy": {"metricsBindAddress": "10.0.0.11:10249"}}, {}, "metricsBindAddress"),
        "one name for kube-proxy": ({"kubeProxy": {"hostnameOverride": "m1"}}, {}, "hostnameOverride"),
        "a former name for who joins": (kubelet_flag("join", "hostname-override", "old"), {}, "hostname-override"),
        "the name of who joins": (kubelet_flag("join", "hostname-override", "w1"), {}, ""),
        "a former name of the member": (etcd("name", "old"), {}, "name"),
        "one provider ID for all": ({"kubelet": {"providerID": "a://b"}}, {}, "providerID"),
        "a provider ID for the only host": ({"kubelet": {"providerID": "a://b"}}, {"hosts": [M1]}, ""),
        "NodePorts in a former network": ({"kubeProxy": {"nodePortAddresses": ["192.168.0.0/16", "fd00::/8"]}}, {}, "nodePortAddresses"),
        "NodePorts in the hosts' network": ({"kubeProxy": {"nodePortAddresses": ["10.0.0.0/24"]}}, {}, ""),
        "NodePorts at the primary address": ({"kubeProxy": {"nodePortAddresses": ["primary"]}}, {}, ""),
        "a tainted control plane": ({"init": TAINT, "join": TAINT}, {"hosts": [M1, M2]}, ""),
        "the only host is tainted": ({"init": TAINT}, {"hosts": [M1]}, "taints"),
        "a host with both roles is tainted": ({"init": TAINT}, {"hosts": [{**M1, "roles": ["control-plane", "worker"]}, W1]}, "taints"),
        "workers are tainted": ({"join": TAINT}, {}, "taints"),
        "their entries override that": ({"join": TAINT}, {"hosts": [M1, {**W1, "taints": []}]}, ""),
    },
)
def test_a_setting_is_compared_with_the_rest_of_the_spec(kubeadm, rest, found):
    usual = {"images": [ROOT, FLANNEL], "hosts": [M1, W1], "network": {"podSubnet": "10.244.0.0/16"}, "kubeadm": kubeadm}
    conflicts = kubeadm_conflicts(SealClusterSpec.model_validate(usual | rest))
    assert ", ".join(f"{'fatal ' * each.is_fatal}{each.field.rpartition('.')[2]}" for each in conflicts) == found
