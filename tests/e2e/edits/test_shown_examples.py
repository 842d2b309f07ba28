"""The manual's examples for feature gates, Services, CoreDNS, a cloud controller manager, Calico and NodeLocal DNSCache, in one cluster.

The YAML comes from the pages. The lab has none of the last three, so stand-ins do to the cluster what SealCluster could trip over.
"""

import json

import pytest
import yaml

from labkit.add_ons import apply, states
from labkit.age import without_age
from labkit.built_in import mirror_with
from labkit.cluster import Cluster
from labkit.docs import section_blocks
from labkit.kubelets import HOST_DIRECTORIES, start_pod
from labkit.manifests import ROOT, overlaid
from labkit.product import wait_for
from labkit.small_charts import chart_file, definition, manifest, workload, write_repository
from labkit.web_folder import served
from sealab import containers
from sealab.gobuild import binary
from sealab.machines import MachineSpec
from sealab.mirror import FLANNEL
from sealab.oci import Blobs
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]

NETWORK_IMAGE = "registry.example/lab-cni:v1"
INSTALLATION = """\
apiVersion: operator.tigera.io/v1
kind: Installation
metadata: {name: default}
spec: {{ toJson .Values.installation }}
"""
INITIALISE_NODES = """\
while sleep 3; do
  for node in $(kubectl get nodes -l '!had-taint' -o name); do
    kubectl taint node "${node#node/}" node.cloudprovider.kubernetes.io/uninitialized- && kubectl label "$node" had-taint=yes
  done
done
"""
"""Does what a cloud controller manager does last. A Node gets the label only if it had the taint."""
INTERCEPT_DNS = """\
set -e
ip link add nodelocaldns type bridge
for address in 169.254.20.10 10.96.0.10; do
  ip address add $address/32 dev nodelocaldns
  for protocol in udp tcp; do
    iptables -t raw -I PREROUTING -d $address -p $protocol --dport 53 -j NOTRACK
    iptables -t raw -I OUTPUT -d $address -p $protocol --dport 53 -j NOTRACK
    iptables -t raw -I OUTPUT -s $address -p $protocol --sport 53 -j NOTRACK
  done
done
"""
"""Takes CoreDNS' address away from kube-proxy, as NodeLocal DNSCache does. Its interface is a dummy, which the lab's kernel may lack."""


def example(page, heading):
    (text,) = section_blocks(page, heading, "yaml")
    return yaml.safe_load(text)


def cloud_chart():
    """Returns a chart whose pod runs on a Node that is neither Ready nor initialised, with the kubectl of its host."""
    mounts = [{"name": path[1:], "mountPath": path, "readOnly": True} for path in HOST_DIRECTORIES]
    container = {"name": "main", "image": "busybox:1.37.0-musl", "command": ["/bin/sh", "-c", INITIALISE_NODES], "volumeMounts": mounts}
    controller = workload("DaemonSet", "cloud")
    controller["spec"]["template"]["spec"] = {
        "hostNetwork": True,
        "nodeSelector": {"node-role.kubernetes.io/control-plane": ""},
        "tolerations": [{"operator": "Exists"}],
        "containers": [container],
        "volumes": [{"name": path[1:], "hostPath": {"path": source}} for path, source in HOST_DIRECTORIES.items()],
    }
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"}
    account = {"kind": "ServiceAccount", "name": "default", "namespace": "cloud"}
    binding = manifest("rbac.authorization.k8s.io/v1", "ClusterRoleBinding", "cloud", roleRef=role, subjects=[account])
    return {"Chart.yaml": chart_file("cloud"), "templates/all.yaml": [binding, controller]}


def network_chart(name, version):
    """Returns a chart that makes a custom resource of its values, as Calico's does, and runs the lab's own pod network."""
    template = (ROOT / "hack/lab/images/lab-cni/manifests/lab-cni.yaml.tmpl").read_text()
    image = template[template.index("{{") : template.index("/lab-cni:v1")] + "/lab-cni:v1"
    return {
        "Chart.yaml": chart_file(name, version),
        "crds/installation.yaml": [definition("Installation", group="operator.tigera.io")],
        "templates/installation.yaml": INSTALLATION,
        "templates/agent.yaml": template.replace(image, NETWORK_IMAGE).replace("kube-system", "{{ .Release.Namespace }}"),
    }


def publish_network_image(folder):
    (container,) = containers.lab_cni(Blobs(folder / "blobs"))
    tag = folder / "tags" / NETWORK_IMAGE.replace(":", "/")
    tag.parent.mkdir(parents=True)
    tag.write_text(container.image.digest)


class Examples:
    """A cluster that the command line manages."""

    def __init__(self, site, document, repository):
        self.site, self.document, self.repository = site, document, repository
        self.cluster = Cluster(site.kubeconfig())

    def apply(self, edit=None):
        self.document = overlaid(self.document, edit or {})
        file = self.site.folder / "cluster.yaml"
        file.write_text(yaml.safe_dump(self.document))
        options = ["--timeout", "6m", "--insecure-registry", self.repository, *self.site.flags()]
        assert self.site.cli("apply", "-f", str(file), *options, check=False).returncode == 0, self.diagnosis()

    def diagnosis(self):
        questions = ("get pods -A -o wide", "-n cloud logs daemonset/cloud --tail=10", "get events -A --field-selector type=Warning")
        return "\n".join(self.cluster.kubectl(*question.split(), check=False) for question in questions)

    def status(self):
        return json.loads(self.site.cli("status", "-o", "json", "--state", str(self.site.folder / "state")).stdout)["status"]

    def wait_for_answer(self, host):
        def answers():
            return "hello from" in self.cluster.kubectl("exec", "deployment/hello", "--", "/hello", "get", f"http://{host}/", check=False)

        wait_for(f"a pod to reach {host}", answers, 45, every=2)

    def expose_at(self, name, address):
        self.cluster.kubectl("expose", "deployment/hello", f"--name={name}", f"--cluster-ip={address}", "--port=80", "--target-port=8080")


@pytest.fixture(scope="module")
def here(module_site, tmp_path_factory):
    # The stand-in for the cache listens on port 53 of all addresses, which systemd-resolved would prevent.
    site = module_site(MachineSpec("m1", system="debian-12"), MachineSpec("m2", system="debian-12"), images=["hello:v1"])
    document = site.document(["m1"], ["m2"], images=["hello:v1"])
    (hello,) = document["spec"]["images"]
    document = overlaid(document, example("kubelet.md", "Kubelet flags and a cloud controller manager"))
    for heading in ("Choose the networks", "Use Calico", "NodeLocal DNSCache"):
        document = overlaid(document, example("pod-network.md", heading))
    kubernetes, calico = document["spec"]["images"]
    chart = calico["ref"].rpartition("/")[2]
    charts, images = tmp_path_factory.mktemp("charts"), tmp_path_factory.mktemp("images")
    write_repository(charts, [cloud_chart(), network_chart(*chart.split(":"))])
    publish_network_image(images)
    with (
        mirror_with([f"kubernetes:{KUBERNETES}", FLANNEL], more=[images]) as mirror,
        served(charts, "127.0.0.1") as url,
        pytest.MonkeyPatch.context() as patch,
    ):
        patch.setenv("SEALCLUSTER_MIRROR", mirror.url)
        document["spec"]["images"] = [
            kubernetes | {"ref": f"kubernetes:{KUBERNETES}"},
            {"name": "cloud", "ref": f"chart:{url}/cloud:1.0.0"},
            calico | {"ref": f"chart:{url}/{chart}"},
            hello,
        ]
        made = Examples(site, document, url.removeprefix("http://"))
        made.apply()
        yield made


def test_each_node_waits_for_the_cloud_controller_whose_chart_comes_before_the_pod_network(here):
    labels = {node["metadata"]["name"]: node["metadata"]["labels"].get("had-taint") for node in here.cluster.get("nodes")["items"]}
    assert labels == {"m1": "yes", "m2": "yes"}


def test_a_chart_is_the_pod_network_and_gets_its_values(here):
    assert states(here.status()) == {"cloud": "Ready", "calico": "Ready"}
    (pool,) = here.cluster.get("-n", "tigera-operator", "installation", "default")["spec"]["calicoNetwork"]["ipPools"]
    assert pool["cidr"] == here.document["spec"]["network"]["podSubnet"]
    here.wait_for_answer("hello.default.svc.cluster.local")


def test_a_service_works_at_the_end_of_the_default_network(here):
    here.expose_at("last", "10.96.255.254")
    here.wait_for_answer("10.96.255.254")


def test_a_service_works_in_a_range_that_is_added_later(here):
    (command,) = section_blocks("pod-network.md", "Choose the networks")
    _, *lines, _ = command.splitlines()
    apply(here.cluster, "\n".join(lines))
    here.cluster.kubectl("wait", "--for=condition=Ready", "--timeout=30s", "servicecidr", "--all")
    here.expose_at("added", "10.97.0.20")
    here.wait_for_answer("10.97.0.20")
    here.apply()
    assert len(here.cluster.get("servicecidrs")["items"]) == 2


def test_a_feature_gate_reaches_the_api_server_and_the_kubelets_of_a_running_cluster(here):
    def log(query=""):
        path = f"/api/v1/namespaces/default/pods/talker/log{query}"
        return sorted(here.cluster.kubectl("get", "--raw", path, check=False).split())

    start_pod(here.cluster, "talker", "m2", "echo out; echo err >&2; sleep 3600")
    wait_for("the pod to write to both streams", lambda: log() == ["err", "out"], 45, every=2)
    assert log("?stream=Stderr") == [], "without the gate, the API server refuses that"
    here.apply(example("kubelet.md", "Feature gates"))
    wait_for("only one stream", lambda: log("?stream=Stderr") == ["err"], 45, every=2)


def test_coredns_keeps_its_number_of_pods(here):
    (command,) = section_blocks("pod-network.md", "Run more CoreDNS pods")
    here.cluster.kubectl(*command.split()[1:])
    here.cluster.kubectl("-n", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=50s")
    here.apply()
    assert here.cluster.get("-n", "kube-system", "deployment", "coredns")["status"]["readyReplicas"] == 3


def test_a_cache_on_each_host_answers_at_the_address_of_coredns_and_the_cluster_stays_ready(here):
    warnings = without_age(here.status().get("warnings", ()))
    here.cluster.kubectl("-n", "kube-system", "expose", "service/kube-dns", "--name=kube-dns-upstream", "--port=53", "--protocol=TCP")
    upstream = here.cluster.get("-n", "kube-system", "service", "kube-dns-upstream")["spec"]["clusterIP"]
    hello = here.cluster.get("service", "hello")["spec"]["clusterIP"]
    corefile = f"cache.example {{\n hosts {{\n  {hello} only.cache.example\n }}\n}}\n. {{\n cache 30\n forward . {upstream} {{\n  force_tcp\n }}\n}}\n"
    for machine in here.site.lab.machines.values():
        machine.exec("cat >/opt/node-cache && chmod +x /opt/node-cache", input=binary("coredns").read_bytes())
        machine.exec("cat >/opt/Corefile && systemd-run /opt/node-cache -conf /opt/Corefile", input=corefile.encode())
        machine.exec(INTERCEPT_DNS)
    here.wait_for_answer("only.cache.example.")
    here.wait_for_answer("hello.default.svc.cluster.local")
    here.apply()
    status = here.status()
    assert {found["type"] for found in status["conditions"] if found["status"] == "True"} >= {"Ready", "NetworkHealthy"}
    assert without_age(status.get("warnings", ())) == warnings
